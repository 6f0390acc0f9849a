/*
 * range.c - the times to which an instance can be restored.
 *
 * A time means the data that production had at that time. It is reached from the last base backup
 * before it, so a history that a restore has abandoned stays reachable. A base backup's range ends
 * when the last log file of its unbroken history was archived.
 */
#include <string.h>
#include <time.h>

#include "base/theirs.h"
#include "daemon/words/orders.h"
#include "ship/jobs.h"

struct archive {
    struct hf_ship ship;
    const struct hf_shipper *shipper;
    json_t *part; /* borrowed */
    json_t *order, *bases, *names;
    json_t *ends;       /* for each usable base backup: its extended point, with "to_ms" */
    uint64_t newest_ms; /* of any log file */
};

static void close_archive(struct archive *archive)
{
    json_decref(archive->order);
    json_decref(archive->bases);
    json_decref(archive->names);
    json_decref(archive->ends);
}

static uint64_t archived_ms(const struct archive *archive, const json_t *name)
{
    struct stat found;
    if (stat(hf_ship_path("%s/log/%s", archive->ship.home, json_string_value(name)).text, &found) <
        0)
        return 0;
    return (uint64_t)found.st_mtim.tv_sec * 1000 + (uint64_t)found.st_mtim.tv_nsec / 1000000;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Returns 0 if the log that was written during the base backup is not archived. */
static uint64_t end_ms(struct archive *archive, const json_t *point, const json_t *damaged)
{
    json_auto_t *files = json_array();
    uint64_t last_ms = 0;
    archive->shipper->needs(point, hf_json_text(point, "first"), files);
    if (archive->shipper->stored_names)
        archive->shipper->stored_names(&archive->ship, point, files);
    for (size_t n = 0; n < json_array_size(files); n++) {
        const json_t *name = json_array_get(files, n);
        uint64_t time_ms = archived_ms(archive, name);
        if (!time_ms ||
            json_object_get(damaged, hf_ship_path("log/%s", json_string_value(name)).text))
            return last_ms >= hf_json_uint(point, "time_ms") ? last_ms : 0;
        last_ms = later(last_ms, time_ms);
    }
    return last_ms ? later(last_ms, hf_json_uint(point, "time_ms")) : 0;
}

/* Runs as the engine's user. */
static int find_ends(void *argument)
{
    struct archive *archive = argument;
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, &archive->ship, HF_VERIFY_QUICK);
    for (size_t n = 0; n < json_array_size(archive->names); n++)
        archive->newest_ms =
            later(archive->newest_ms, archived_ms(archive, json_array_get(archive->names, n)));
    for (size_t b = 0; b < json_array_size(archive->bases); b++) {
        json_auto_t *point = json_deep_copy(json_array_get(archive->bases, b));
        archive->shipper->extend(&archive->ship, archive->names, point);
        uint64_t to_ms = end_ms(archive, point, json_object_get(verifier.last, "damaged"));
        hf_ship_set_number(point, "to_ms", to_ms);
        if (to_ms && hf_verify_base(&verifier, point))
            (void)json_array_append(archive->ends, point);
    }
    return 0;
}

static int open_archive(struct hf_ship *cluster, const char *name, struct archive *archive)
{
    struct hf_ship *ship = &archive->ship;
    archive->part = json_object_get(json_object_get(cluster->order, "archived"), name);
    if (!archive->part)
        return hf_ship_fail(cluster, "%s is not an instance with `ship` in cluster.yaml", name);
    archive->order = hf_order_marked(cluster->order, name, archive->part);
    hf_ship_init(ship, archive->order);
    archive->shipper = hf_store_shipper(ship);
    archive->bases = hf_store_bases(ship);
    if (!archive->shipper || !archive->bases ||
        (!json_array_size(archive->bases) && hf_ship_mounted(ship->folder, &ship->error) < 0))
        return hf_ship_fail(cluster, "%s: %s", name, ship->error.text);
    archive->names = hf_ship_names(ship->user, hf_ship_path("%s/log", ship->home).text);
    archive->ends = json_array();
    if (!ship->by_commands && hf_theirs_do(ship->user, find_ends, archive) < 0)
        return hf_ship_fail(cluster, "cannot read %s: %s", ship->home, strerror(errno));
    return 0;
}

json_t *hf_range_list(struct hf_ship *cluster, const char *name)
{
    __attribute__((cleanup(close_archive))) struct archive archive = {0};
    if (open_archive(cluster, name, &archive) < 0)
        return NULL;
    json_t *ranges = json_array();
    json_t *last = NULL;
    for (size_t b = 0; b < json_array_size(archive.ends); b++) {
        const json_t *end = json_array_get(archive.ends, b);
        if (!last || hf_json_int(end, "time_ms") > hf_json_int(last, "to_ms")) {
            last = json_pack("{s:O}", "from_ms", json_object_get(end, "time_ms"));
            (void)json_array_append_new(ranges, last);
        }
        hf_ship_set_number(last, "to_ms", hf_json_uint(end, "to_ms"));
    }
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, &archive.ship, HF_VERIFY_QUICK);
    bool intact = !json_object_size(json_object_get(verifier.last, "damaged"));
    return json_pack("{s:s, s:O?, s:O?, s:O?, s:O?, s:I, s:s, s:o}", "name", name, "from_ms",
                     json_object_get(json_array_get(ranges, 0), "from_ms"), "to_ms",
                     json_object_get(last, "to_ms"), "verified_ms",
                     json_object_get(verifier.last, "full_ms"), "verified_ok",
                     verifier.last ? json_boolean(intact) : NULL, "bases",
                     (json_int_t)json_array_size(archive.bases), "way",
                     hf_json_text(archive.part, "way"), "ranges", ranges);
}

static struct hf_ship_path utc_text(uint64_t time_ms)
{
    char text[32] = "";
    struct tm utc;
    if (gmtime_r(&(time_t){(time_t)(time_ms / 1000)}, &utc))
        (void)strftime(text, sizeof(text), "%F %T", &utc);
    return hf_ship_path("%s.%03u UTC", text, (unsigned)(time_ms % 1000));
}

static int find_cut(struct archive *archive, uint64_t target_ms, json_t *cut)
{
    struct hf_ship *ship = &archive->ship;
    size_t b = json_array_size(archive->ends);
    if (ship->by_commands)
        return hf_ship_fail(ship, "an external archive (`ship: commands`) cannot be searched by "
                                  "time; name a restore point, or use your backup tool");
    if (!b)
        return hf_ship_fail(ship, "%s has no usable base backup", ship->home);
    while (b > 0 && hf_json_uint(json_array_get(archive->ends, b - 1), "time_ms") > target_ms)
        b--;
    if (!b)
        return hf_ship_fail(
            ship, "the earliest recoverable time is %s; see `holdfast backup --list`",
            utc_text(hf_json_uint(json_array_get(archive->ends, 0), "time_ms")).text);
    (void)json_object_update(cut, json_array_get(archive->ends, b - 1));
    (void)json_object_update(cut, archive->part);
    uint64_t to_ms = hf_json_uint(cut, "to_ms");
    int found = archive->shipper->locate(ship, target_ms, cut);
    if (found == 0 && target_ms != HF_SHIP_LATEST && target_ms > to_ms)
        return hf_ship_fail(ship,
                            "the archive does not cover %s: the preceding range ends at %s. Choose "
                            "a time from `holdfast backup --list`, or `latest`",
                            utc_text(target_ms).text, utc_text(to_ms).text);
    if (target_ms == HF_SHIP_LATEST && archive->newest_ms > to_ms)
        (void)json_object_set_new(
            cut, "warnings",
            json_pack("[{s:s, s:o}]", "code", "newer-log", "text",
                      json_sprintf("the restore ends at %s. The archive has newer files, but no "
                                   "usable base backup for them.",
                                   utc_text(to_ms).text)));
    return found;
}

static int add_cut(struct hf_ship *cluster, const char *name, json_t *mark)
{
    __attribute__((cleanup(close_archive))) struct archive archive = {0};
    json_auto_t *cut = json_object();
    uint64_t target_ms = hf_json_uint(cluster->order, "target_ms");
    if (open_archive(cluster, name, &archive) < 0)
        return -EIO;
    if (find_cut(&archive, target_ms, cut) < 0)
        return hf_ship_fail(cluster, "%s: %s", name, archive.ship.error.text);
    if (target_ms == HF_SHIP_LATEST)
        target_ms = later(hf_json_uint(mark, "time_ms"), hf_json_uint(cut, "to_ms"));
    hf_ship_set_number(mark, "time_ms", target_ms);
    return json_object_set(json_object_get(mark, "instances"), name, cut);
}

json_t *hf_range_target(struct hf_ship *cluster)
{
    const char *name = hf_json_text(cluster->order, "mark");
    const json_t *only = json_object_get(cluster->order, "only");
    if (!json_object_get(cluster->order, "target_ms"))
        return hf_store_mark(cluster, name);
    json_auto_t *mark = json_pack("{s:s, s:{}}", "name", name, "instances");
    for (size_t n = 0; n < json_array_size(only); n++)
        if (add_cut(cluster, json_string_value(json_array_get(only, n)), mark) < 0)
            return NULL;
    return json_incref(mark);
}
