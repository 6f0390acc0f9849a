/*
 * replace_stage.c - the two passes of a restore to `latest` (core/operation/staging.h).
 *
 * The first pass leaves data whose recovery is unfinished, with a record in the state "staged". The
 * second continues it, and sets "resumed" in its record. If it cannot, it starts from the backup.
 */
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "ship/replace.h"

#define BRIEF_MS 10000U

bool hf_stage_is_outdated(const struct hf_replacement *job, const json_t *record)
{
    return hf_json_is(record, "state", "staged") && hf_json_bool(job->ship->order, "stopped");
}

static int run_restore(struct hf_replacement *job, const json_t *order)
{
    struct hf_ship cluster;
    hf_ship_init(&cluster, order);
    return hf_restore_into(&cluster, job->ship->into, job->result) < 0
               ? hf_ship_fail(job->ship, "%s", cluster.error.text)
               : 0;
}

/* The base backup was verified before it was unpacked. */
static int resume(struct hf_replacement *job, json_t *order, const char *base)
{
    json_auto_t *own = json_copy(order);
    hf_ship_set_text(own, "staged_base", base);
    (void)json_object_set(own, "quick", json_true());
    (void)unlink(hf_ship_path("%s/log", job->ship->into).text);
    hf_repo_refresh();
    bool waited = hf_repo_wait_for_store(true); /* a failure discards the staged data */
    int r = run_restore(job, own);
    (void)hf_repo_wait_for_store(waited);
    if (r == 0)
        return 0;
    json_auto_t *line =
        json_pack("{s:o}", "text",
                  hf_ship_string(hf_ship_path("%s: starting again from the base backup: %s",
                                              job->ship->name, job->ship->error.text)
                                     .text));
    hf_job_say(line);
    return -EIO;
}

static int start_over(struct hf_replacement *job, const json_t *order)
{
    return hf_replace_begin_work(job) < 0 ? -EIO : run_restore(job, order);
}

/* Replays what was archived during the previous round, for as long as the rounds get shorter. */
int hf_stage_build(struct hf_replacement *job, json_t *order)
{
    (void)json_object_set(order, "stages", json_true());
    for (uint64_t before_ms = UINT64_MAX;;) {
        uint64_t began_ms = hf_monotonic_ms();
        if ((before_ms == UINT64_MAX ||
             resume(job, order, hf_json_text(job->result, "base")) < 0) &&
            start_over(job, order) < 0)
            return -EIO;
        uint64_t took_ms = hf_monotonic_ms() - began_ms;
        if (took_ms < BRIEF_MS || took_ms >= before_ms)
            break;
        before_ms = took_ms;
    }
    return hf_links_note_staged(job) < 0 ? -EIO : hf_replace_save(job, "staged");
}

/* The sizes are those in the newest base backup, which may be later than the first pass. */
static json_t *without_sizes(const json_t *locations)
{
    json_t *copy = json_deep_copy(locations);
    for (void *at = json_object_iter(copy); at; at = json_object_iter_next(copy, at))
        (void)json_object_del(json_object_iter_value(at), "bytes");
    return copy;
}

/* The record goes first, because a job that is repeated must not replay the same log twice. */
int hf_stage_finish(struct hf_replacement *job, json_t *order)
{
    json_auto_t *staged = hf_replace_read(job, job->work.text);
    struct hf_ship_path path = hf_ship_path("%s/" HF_REPLACE_RECORD, job->work.text);
    int r =
        staged ? hf_durable_file_rename(path.text, hf_ship_path("%s.staged", path.text).text) : 0;
    if (r < 0)
        return hf_ship_fail(job->ship, "cannot rename %s: %s", path.text, strerror(-r));
    json_auto_t *before = without_sizes(json_object_get(staged, "locations"));
    json_auto_t *now = without_sizes(job->described);
    if (json_equal(before, now) &&
        resume(job, order, hf_json_text(json_object_get(staged, "result"), "base")) == 0)
        return json_object_set(job->record, "resumed", json_true());
    return start_over(job, order);
}
