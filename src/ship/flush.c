/* flush.c - the job flush: finishes the current log file, and waits while archiving advances. */
#include "base/advance.h"
#include "base/clock.h"
#include "driver/process/process.h"
#include "ship/jobs.h"

#define STALL_MS 900000U /* longer than an outage that an upload survives */
#define BRIEF_MS 15000U
#define PAUSE_MAX_MS 1000U

struct wait {
    struct hf_ship *ship;
    const json_t *cut;
    uint64_t target_ms; /* of a restore to a time, which can do without the later files; or 0 */
    struct hf_advance files;
    struct hf_ship_path last;
    bool at_target; /* the oldest waiting file was finished after the target */
    bool covered;   /* and it has been archived since */
};

/* Files that the server has finished after the cut do not count. */
static uint64_t bytes_left(const struct wait *wait, const json_t *state)
{
    json_auto_t *files = json_array();
    hf_store_shipper(wait->ship)->needs(wait->cut, wait->last.text, files);
    uint64_t needed = json_array_size(files) * hf_json_uint(wait->cut, "file_bytes");
    uint64_t waiting = hf_json_uint(state, "waiting_bytes");
    return needed && needed < waiting ? needed : waiting;
}

static void note(struct wait *wait, const json_t *state)
{
    bool moved = !hf_json_is(state, "last", wait->last.text);
    hf_advance_note(&wait->files, wait->files.done + moved, 0, hf_monotonic_ms());
    wait->last = hf_ship_path("%s", hf_json_text(state, "last"));
    wait->covered |= wait->at_target && moved;
    wait->at_target =
        wait->target_ms && hf_wall_ms() - hf_json_uint(state, "lag_ms") > wait->target_ms;
    hf_ship_stage_left(bytes_left(wait, state));
}

/* Only a remote repository is expected to recover from errors without an administrator. */
static uint64_t limit_ms(const struct wait *wait, bool fails)
{
    if (fails && (wait->target_ms || !hf_ship_is_remote(wait->ship->home)))
        return BRIEF_MS;
    return wait->target_ms ? 4 * BRIEF_MS : STALL_MS;
}

static int await_archived(struct hf_ship *ship, const struct hf_shipper *shipper, const json_t *cut)
{
    struct wait wait = {.ship = ship,
                        .cut = cut,
                        .target_ms =
                            hf_json_uint(json_object_get(ship->order, "request"), "until_ms")};
    uint64_t brief_ms = hf_monotonic_ms() + BRIEF_MS;
    hf_ship_stage("archiving the log", 0, NULL);
    for (uint64_t pause_ms = 10; !shipper->is_shipped(ship, cut);) {
        json_auto_t *state = json_object();
        struct hf_error pushed = ship->error;
        if (shipper->look(ship, state) < 0)
            return -EIO;
        note(&wait, state);
        if (wait.covered && !hf_left_ms(brief_ms))
            break;
        const char *fault = shipper->push ? pushed.text : hf_json_text(state, "fault");
        /* After a push without an error, the file has been lost, for example by RESET MASTER. */
        if ((shipper->push && !fault[0]) ||
            !hf_left_ms(hf_advance_due_ms(&wait.files, limit_ms(&wait, fault[0]))))
            return hf_ship_fail(ship,
                                "log file %s is not archived yet; check `holdfast status`%s%s",
                                hf_json_text(cut, "file"), fault[0] ? ": " : "", fault);
        hf_process_sleep(hf_monotonic_ms() + pause_ms);
        pause_ms += pause_ms < PAUSE_MAX_MS ? pause_ms / 2 : 0;
        ship->error.text[0] = '\0';
    }
    return 0;
}

int hf_job_flush(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *cut = json_object();
    hf_repo_use_cache(NULL);
    if (!shipper || shipper->connect(ship) < 0 || shipper->check(ship) < 0 ||
        (!ship->by_commands && hf_owner_renew(ship) < 0) || shipper->point(ship, cut) < 0 ||
        shipper->seal(ship, cut) < 0)
        return -EIO;
    hf_ship_set_text(ret, "file", hf_json_text(cut, "file"));
    (void)hf_config_files_archive(ship, 0); /* the look job reports a failure */
    ship->reconnects = true;
    return await_archived(ship, shipper, cut);
}
