/* The job part: one instance in a mark (daemon/modules/backups/restore_points.c). It says {} when
 * it is ready and when the instance is frozen, and each time waits for a line; its last one has the
 * cut. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "driver/process/process.h"
#include "driver/ship/freeze.h"
#include "ship/jobs.h"

#define SHIPPED_MS 15000u
#define PAUSE_MOST_MS 1000u
#define PREPARED_MAX 50u

static int step(struct hf_ship *ship)
{
    char line[16];
    json_auto_t *nothing = json_object();
    hf_job_say(nothing);
    return fgets(line, sizeof(line), stdin)
               ? 0
               : hf_ship_fail(ship, "lost the connection to holdfastd");
}

/* Returns for how many ms it stood still. */
static int freeze_and_cut(struct hf_ship *ship, const struct hf_shipper *shipper, int guard,
                          json_t *ret)
{
    int r = shipper->cut(ship); /* so that little is left to read while clients wait */
    if (r < 0)
        return r;
    int frozen = hf_freeze(guard);
    if (frozen == 0 && ((r = shipper->cut(ship)) < 0 || (r = step(ship)) < 0))
        return r;
    if (frozen == 0)
        frozen = hf_thaw(guard);
    if (frozen >= 0)
        return frozen;
    if (frozen != -ETIMEDOUT)
        return hf_ship_fail(ship,
                            "cannot pause the instance for the restore point (cgroup freeze): %s",
                            strerror(-frozen));
    hf_ship_set_text(ret, "again", "late");
    return hf_ship_fail(
        ship,
        "cannot pause all instances within %u ms for the restore point; a disk or a node is slow",
        HF_FREEZE_MS);
}

static bool wait_shipped(struct hf_ship *ship, const struct hf_shipper *shipper, const json_t *cut)
{
    uint64_t until_ms = hf_monotonic_ms() + SHIPPED_MS;
    for (uint64_t pause_ms = 10; !shipper->is_shipped(ship, cut);) {
        if (hf_monotonic_ms() >= until_ms)
            return false;
        hf_process_sleep(hf_monotonic_ms() + pause_ms);
        pause_ms += pause_ms < PAUSE_MOST_MS ? pause_ms / 2 : 0;
    }
    return true;
}

int hf_job_part(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    if (!shipper)
        return -ENOTSUP;
    hf_repo_use_cache(NULL);
    int guard = hf_freeze_guard(hf_json_text(ship->order, "serves"), HF_FREEZE_MS), r;
    if (guard < 0)
        return hf_ship_fail(
            ship, "cannot start the process that pauses the instance for the restore point: %s",
            strerror(-guard));
    if ((r = shipper->connect(ship)) < 0 || (r = shipper->check(ship)) < 0 ||
        (r = ship->folder[0] ? hf_owner_renew(ship) : 0) < 0 || (r = shipper->aim(ship)) < 0 ||
        (r = step(ship)) < 0 || (r = freeze_and_cut(ship, shipper, guard, ret)) < 0)
        return r;
    hf_process_be_ordinary(0);
    json_auto_t *cut =
        json_pack("{s:s, s:s, s:s, s:i}", "type", hf_json_text(ship->order, "type"), "user",
                  ship->user, "way", hf_json_text(ship->order, "way"), "frozen_ms", r);
    if (hf_json_text(ship->order, "bindir")[0])
        hf_ship_set_text(cut, "bindir", hf_json_text(ship->order, "bindir"));
    if (shipper->put)
        hf_archiver_publish(ship); /* the archiver is about to store this restore point's file */
    if ((r = shipper->seal(ship, cut)) < 0)
        return r;
    while (json_array_remove(json_object_get(cut, "prepared"), PREPARED_MAX) == 0)
        continue;
    bool shipped = wait_shipped(ship, shipper, cut);
    (void)json_object_set_new(cut, "shipped", json_boolean(shipped));
    hf_archive_forget();
    if (shipped && !ship->by_commands && !hf_verify_fingerprint(ship, cut).text[0]) {
        hf_repo_refresh();
        hf_archive_forget();
    }
    if (shipped && !ship->by_commands)
        hf_ship_set_text(cut, "fingerprint", hf_verify_fingerprint(ship, cut).text);
    return json_object_set(ret, "cut", cut);
}
