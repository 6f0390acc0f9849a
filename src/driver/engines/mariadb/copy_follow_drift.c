/*
 * copy_follow_drift.c - describes a replica that has skipped changes or keeps failing to apply one.
 *
 * The core decides from these facts whether the replica is rebuilt (core/replication/repair.h).
 * Normal sequence: the error outlasts the restarts of replication, and the disk is then checked
 * regularly. Failure mode: the free space cannot be read -> the copy counts as not fitting.
 */
#include "base/clock.h"
#include "base/json.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_follow.h"
#include "driver/engines/server/copy_previous.h"

#define REST_FACTOR 20U /* limits the time for measuring a directory with many files */

static bool primary_answers(const struct hf_driver_request *request)
{
    struct hf_error error;
    MYSQL *source = NULL;
    bool answers =
        hf_mariadb_source_open(request, BRIEF_S, BRIEF_S, &source, &error) == HF_SOURCE_ADMITS;
    mysql_close(source);
    return answers;
}

/* The stream restarts replication meanwhile, so a receiver that stays stopped cannot start. */
static void note_receiver(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    struct follow_drift *drift = &f->drift;
    if (replica->receives || replica->connects || !f->failed_ms) {
        drift->stopped_ms = drift->reached_ms = 0;
    } else if (now_ms >= drift->reached_ms + AGAIN_MS) {
        drift->reached_ms = now_ms;
        if (!primary_answers(f->request))
            drift->stopped_ms = 0;
        else if (!drift->stopped_ms)
            drift->stopped_ms = now_ms;
    }
}

void hf_follow_note_drift(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    if (!replica->applies && replica->apply_error)
        f->drift.error_ms = hf_applier_has_drifted(replica) ? now_ms : 0;
    note_receiver(f, replica, now_ms);
}

/* A retry that is still running may be about to succeed, so the error must be recent. */
static bool keeps_failing(const struct follow *f, uint64_t now_ms)
{
    return f->failed_ms && f->drift.error_ms >= f->failed_ms + REPAIR_MS &&
           now_ms < f->drift.error_ms + REPAIR_MS;
}

static bool has_relapsed(struct follow *f)
{
    json_t *list = hf_previous_list(f->request, f->drift.set_aside);
    bool found = false;
    json_decref(f->drift.set_aside);
    f->drift.set_aside = list;
    for (size_t n = 0; n < json_array_size(list); n++)
        found |= hf_json_is(json_array_get(list, n), "cause", HF_DRIFT_SET_ASIDE);
    return found;
}

/* A full disk can cause any error, and a clone would omit MySQL's tables of other engines. */
static uint64_t check_disk(struct follow *f)
{
    const struct hf_driver_engine *engine = &f->request->engine;
    struct hf_error error;
    if (hf_mariadb_disk_is_full(engine) ||
        (f->dialect == &hf_mysql_dialect && !hf_mariadb_is_crash_safe(engine)))
        return 0;
    if (has_relapsed(f))
        return HF_SAID_DRIFTED | HF_SAID_RELAPSED;
    const struct hf_copy_share share = {engine->data, 0, (uint64_t)hf_copy_data_bytes(engine, "")};
    bool fits = hf_previous_space(f->request, &share, 1, &error) == HF_SPACE_BESIDE;
    return HF_SAID_DRIFTED | (fits ? 0 : HF_SAID_NO_SPACE);
}

uint64_t hf_follow_describe_drift(struct follow *f, uint64_t now_ms)
{
    struct follow_drift *drift = &f->drift;
    if (!f->skipped && !keeps_failing(f, now_ms))
        return 0;
    if (now_ms >= drift->check_ms) {
        uint64_t began_ms = hf_monotonic_ms();
        drift->disk = check_disk(f);
        drift->check_ms = began_ms + AGAIN_MS + REST_FACTOR * (hf_monotonic_ms() - began_ms);
    }
    bool cut_off = drift->stopped_ms && drift->reached_ms >= drift->stopped_ms + AGAIN_MS + TELL_MS;
    return drift->disk | (drift->disk && cut_off ? HF_SAID_CANNOT_RECEIVE : 0);
}
