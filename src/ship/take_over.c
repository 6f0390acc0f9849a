/*
 * take_over.c - makes this cluster the writer of an instance's directory (driver/ship/owner.c).
 *
 * The checks come first, so that a refusal leaves the other cluster archiving.
 */
#include <string.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "ship/configuration.h"

#define AWAITED_MS 1800000U /* for the administrator to check the restored data */

void hf_take_over_note(struct hf_ship *ship, json_t *ret)
{
    struct stat record;
    struct hf_error before = ship->error;
    if (hf_theirs_stat(ship->user, hf_ship_path("%s/" HF_OWNER_RESTORED, ship->data).text,
                       &record) == 0 &&
        hf_wall_ms() < (uint64_t)record.st_mtime * 1000 + AWAITED_MS &&
        hf_owner_check(ship) == -EPERM)
        (void)json_object_set(ret, "awaits_take_over", json_true());
    ship->error = before;
}

/* When the last log file that can have a commit was closed. */
static uint64_t last_change_ms(struct hf_ship *ship, const json_t *names)
{
    uint64_t last_ms = 0;
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_stored stored;
        (void)hf_archive_find(ship, HF_ARCHIVE_LOG, name, &stored);
        if (!hf_store_shipper(ship)->sequence(name, &(json_int_t){0}) ||
            strcmp(stored.note, HF_NOTE_ORDINARY) == 0)
            continue;
        uint64_t closed_ms = hf_histories_closed_ms(ship, name);
        struct stat found;
        if (!closed_ms && /* version 0.1 recorded no time */
            hf_repo_stat(ship->user, hf_ship_path("%s/log/%s", ship->home, stored.file).text,
                         &found) == 0)
            closed_ms = (uint64_t)found.st_ctime * 1000;
        last_ms = closed_ms > last_ms ? closed_ms : last_ms;
    }
    return last_ms;
}

static bool has_written(struct hf_ship *ship)
{
    json_auto_t *bases = hf_store_bases(ship);
    for (size_t b = 0; b < json_array_size(bases); b++)
        if (hf_json_is(json_array_get(bases, b), "cluster_id", hf_owner_id(ship)))
            return true;
    return false;
}

/* Only the record of a restore can prove that the data has every archived commit. */
static int compare(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *names = hf_archive_names(ship, HF_ARCHIVE_LOG);
    if (!names && errno != ENOENT)
        return hf_store_fail(ship, ship->home);
    if (shipper->check_continuation && shipper->check_continuation(ship, names) < 0)
        return hf_ship_fail(
            ship,
            "cannot archive to %s: %s. Nothing was changed. To keep this cluster's data, give it "
            "another backup.repository, or rename that directory. To replace that data with the "
            "archive's, take the primary offline and restore to `latest`",
            ship->home, ship->error.text);
    uint64_t restored_ms = hf_owner_restored_ms(ship);
    uint64_t last_ms = last_change_ms(ship, names);
    if (last_ms > restored_ms)
        hf_ship_set_number(ret, "newer_ms", last_ms);
    if (restored_ms && !has_written(ship))
        hf_ship_set_number(ret, "restored_ms", restored_ms);
    return 0;
}

int hf_job_take_over(struct hf_ship *ship, json_t *ret)
{
    const json_t *request = json_object_get(ship->order, "request");
    if (!hf_owner_id(ship)[0])
        return hf_ship_fail(ship,
                            "some nodes run an older version of Holdfast; upgrade them first");
    int r = hf_store_shipper(ship) ? hf_store_make_home(ship) : -EIO;
    if (r == 0)
        r = hf_owner_check(ship);
    bool foreign = r == -EPERM;
    if (foreign)
        r = compare(ship, ret);
    if (r < 0 || hf_json_bool(request, "dry_run") ||
        (json_object_get(ret, "newer_ms") && !hf_json_bool(request, "confirmed")))
        return r;
    /* After a manual restore, this is the last chance: this cluster then saves its authority.
     * A former owner that takes its directory back must not accept a test cluster's tokens. */
    if (foreign && (hf_owner_restored_ms(ship) || !has_written(ship)) &&
        (r = hf_saved_authority_inherit(ship, ret)) < 0)
        return r;
    /* Otherwise an instance that this cluster no longer has could hold on to cluster.yaml. */
    (void)hf_repo_unlink(
        hf_ship_path("%s/" HF_OWNER_OF_CLUSTER, hf_json_text(ship->order, "cluster_home")).text);
    return hf_ship_become(ship) < 0 ? -EIO : hf_owner_take_over(ship);
}
