/* replace_rollback.c - finds the data, or the end of the backup, from before the last upgrade. */
#include <libgen.h>
#include <string.h>

#include "ship/replace.h"

#define DIGITS "0123456789"

static unsigned version_in(const struct hf_replacement *job, const char *suffix)
{
    return hf_replace_version(job, hf_location_files(job->locations, suffix).text);
}

/* The suffix of the newest directory with data from before an upgrade or a rollback, or "". */
static struct hf_ship_path find_kept(const struct hf_replacement *job, const char *prefix)
{
    struct hf_ship_path stem = job->locations->stem;
    struct hf_ship_path wanted = hf_ship_path("%s.%s", strrchr(stem.text, '/') + 1, prefix);
    json_auto_t *names = hf_ship_names(NULL, dirname(stem.text));
    for (size_t n = json_array_size(names); n-- > 0;) {
        const char *name = json_string_value(json_array_get(names, n));
        if (strstr(name, wanted.text) != name)
            continue;
        struct hf_ship_path suffix = hf_ship_path("%s%s", prefix, name + strlen(wanted.text));
        if (version_in(job, suffix.text))
            return suffix;
    }
    return (struct hf_ship_path){""};
}

/* The end of the last recoverable range that began before the upgrade, or 0. */
static uint64_t end_of_backup(const struct hf_replacement *job, uint64_t stopped_ms)
{
    struct hf_ship cluster;
    uint64_t end_ms = 0;
    hf_ship_init(&cluster, json_object_get(job->ship->order, "cluster"));
    json_auto_t *list = hf_range_list(&cluster, job->ship->name);
    const json_t *ranges = json_object_get(list, "ranges");
    for (size_t n = 0; n < json_array_size(ranges); n++)
        if (hf_json_uint(json_array_get(ranges, n), "from_ms") <= stopped_ms)
            end_ms = hf_json_uint(json_array_get(ranges, n), "to_ms");
    return end_ms;
}

/* A second rollback changes nothing, even if the data from an earlier upgrade still exists. */
int hf_replace_find_rollback(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *last =
        hf_ship_read(ship->user, hf_ship_path("%s/" HF_REPLACE_RECORD, ship->data).text);
    const json_t *upgraded =
        hf_json_is(last, "kind", "upgrade") ? json_object_get(last, "result") : NULL;
    struct hf_ship_path kept = find_kept(job, "before-upgrade-");
    struct hf_ship_path undone = find_kept(job, "before-rollback-");
    unsigned current = hf_replace_version(job, ship->data);
    unsigned version = version_in(job, kept.text);
    if (hf_json_is(last, "kind", "rollback") ||
        (!upgraded && version_in(job, undone.text) > current &&
         strcmp(undone.text + strcspn(undone.text, DIGITS),
                kept.text + strcspn(kept.text, DIGITS)) > 0))
        return json_object_set(job->result, "rolled_back", json_true());
    json_auto_t *origin = hf_replace_origin(job, kept.text);
    if (origin && version && version < current &&
        (!upgraded || hf_json_is(last, "kept", kept.text))) {
        json_auto_t *earlier = json_deep_copy(json_object_get(origin, "locations"));
        hf_ship_set_text(job->result, "kept", kept.text);
        hf_ship_set_text(job->result, "bindir", hf_json_text(origin, "bindir"));
        hf_ship_set_number(job->result, "version", version);
        return hf_replace_locate(job, job->request, earlier);
    }
    uint64_t end_ms = upgraded ? end_of_backup(job, hf_json_uint(last, "stopped_ms")) : 0;
    if (end_ms) {
        hf_ship_set_number(job->result, "target_ms", end_ms);
        hf_ship_set_text(job->result, "bindir", hf_json_text(last, "previous_bindir"));
        (void)json_object_set(job->result, "version",
                              json_object_get(upgraded, "previous_version"));
    }
    return 0;
}
