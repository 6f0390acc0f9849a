/*
 * gaps.c - closes or reports the gaps in the log between consecutive base backups.
 *
 * INSTANCE/joined.json has a record for the last base backup of each former line that was examined:
 *   file      the line's new last file, or the first missing one; absent if there is nothing to add
 *   until_ms  the time of the base backup that this file leads to
 *   tried     the line of the primary that could not continue it; `file` is then the missing one
 *
 * A restore or an upgrade begins another history, which is no gap in this sense.
 */
#include <string.h>

#include "base/clock.h"
#include "ship/jobs.h"

#define MISSING "is missing, so some times before the next base backup cannot be restored"

static const char *name_of(const json_t *base)
{
    return basename(hf_json_text(base, "path"));
}

static struct hf_ship_path line_of(const json_t *base)
{
    return hf_ship_path("%lld", (long long)hf_json_int(base, "line"));
}

/* Whether retention keeps all of the log that precedes a base backup. */
static bool is_retained(const struct hf_ship *ship, const json_t *base)
{
    return hf_json_uint(base, "time_ms") + hf_json_uint(ship->order, "keep_ms") > hf_wall_ms();
}

static json_t *read_joined(const struct hf_ship *ship, const json_t *bases)
{
    json_auto_t *stored = hf_auth_read(ship, HF_SHIP_JOINED);
    json_t *joined = json_object();
    for (size_t b = 0; b < json_array_size(bases); b++) {
        const char *name = name_of(json_array_get(bases, b));
        (void)json_object_set(joined, name, json_object_get(stored, name));
    }
    return joined;
}

/* The file of a restore point after that end, or "". Its position would mean something else in
 * another server's file, so the gap has to stay. */
static const char *later_cut(const struct hf_shipper *shipper, const json_t *cuts,
                             const json_t *end)
{
    json_int_t line = 0;
    uint64_t last = shipper->sequence(hf_json_text(end, "file"), &line);
    for (size_t c = 0; c < json_array_size(cuts); c++)
        if (shipper->sequence(hf_json_text(json_array_get(cuts, c), "file"), &line) > last &&
            line == hf_json_int(end, "line"))
            return hf_json_text(json_array_get(cuts, c), "file");
    return "";
}

/* The first file that the archive lacks before that end, or "". A former primary leaves such a hole
 * until it has archived all its other files. */
static struct hf_ship_path first_hole(struct hf_ship *ship, const json_t *end)
{
    json_auto_t *names = json_array();
    hf_store_shipper(ship)->needs(end, hf_json_text(end, "first"), names);
    for (size_t n = 0; n < json_array_size(names); n++)
        if (!hf_archive_has(ship, json_string_value(json_array_get(names, n))))
            return hf_ship_path("%s", json_string_value(json_array_get(names, n)));
    return (struct hf_ship_path){""};
}

/* The former primary can still archive a missing file. The line is then continued after it. */
static bool is_settled(const struct hf_ship *ship, const json_t *record, const json_t *base)
{
    const char *file = hf_json_text(record, "file");
    if (!file[0])
        return record != NULL;
    if (!json_object_get(record, "tried"))
        return hf_archive_has(ship, file);
    return !hf_archive_has(ship, file) && hf_json_int(record, "tried") == hf_json_int(base, "line");
}

/* Continues the line of the backup `former` up to `base`. */
static int join(struct hf_ship *ship, const json_t *cuts, const json_t *former, const json_t *base,
                json_t *joined)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *names = hf_archive_names(ship, HF_ARCHIVE_LOG);
    json_auto_t *end = json_deep_copy(former);
    if (!names)
        return hf_store_fail(ship, ship->home);
    shipper->extend(ship, names, end);
    struct hf_ship_path missing = first_hole(ship, end);
    if (!missing.text[0])
        missing = hf_ship_path("%s", later_cut(shipper, cuts, end));
    (void)json_object_del(joined, name_of(former));
    int r = missing.text[0] ? 0 : shipper->join(ship, end, base, joined, &missing);
    if (r < 0 || json_object_get(joined, name_of(former)))
        return r;
    bool lost = missing.text[0] && json_object_get(former, "cluster_id");
    (void)json_object_set_new(joined, name_of(former),
                              json_pack("{s:s*, s:O}", "file", lost ? missing.text : NULL, "tried",
                                        json_object_get(base, "line")));
    return hf_auth_write(joined, ship->home, HF_SHIP_JOINED, true, &ship->error);
}

/* An earlier primary may have failed before it closed its own gap, or even before it archived the
 * log of its base backup. Of the lines from older versions, only the preceding one is continued. */
int hf_gaps_close(struct hf_ship *ship, const json_t *cuts, const json_t *now)
{
    bool joins = hf_store_shipper(ship)->join && !ship->by_commands && cuts && hf_owner_id(ship)[0];
    json_auto_t *bases = joins ? hf_store_bases(ship) : NULL;
    size_t b = json_array_size(bases);
    while (b > 0 && hf_json_int(json_array_get(bases, b - 1), "line") == hf_json_int(now, "line"))
        b--;
    const json_t *base = json_array_get(bases, b);
    if (!base || !b || hf_json_is(now, "file", hf_json_text(base, "file")))
        return 0;
    json_auto_t *joined = read_joined(ship, bases);
    json_auto_t *lines = json_pack("{s:b}", line_of(base).text, true);
    hf_archive_forget();
    for (int r = 0; b-- > 0;) {
        const json_t *former = json_array_get(bases, b);
        if (json_object_get(lines, line_of(former).text) ||
            !hf_archive_has(ship, hf_json_text(former, "first")))
            continue;
        (void)json_object_set(lines, line_of(former).text, json_true());
        bool ours = json_object_get(former, "cluster_id")
                        ? hf_json_is(former, "cluster_id", hf_owner_id(ship))
                        : json_object_size(lines) == 2;
        if (ours && is_retained(ship, json_array_get(bases, b + 1)) &&
            !is_settled(ship, json_object_get(joined, name_of(former)), base))
            r = join(ship, cuts, former, base, joined);
        if (r < 0)
            return r;
    }
    return 0;
}

/* Whether the log of one backup should lead to the next. A restored server does not archive at
 * first, and while the other site had the primary, it may have archived into a directory of its
 * own. */
static bool leads_to(struct hf_ship *ship, const json_t *before, const json_t *base)
{
    if (!hf_base_serves(before, base) ||
        (hf_json_text(ship->order, "site")[0] &&
         hf_json_count(base, "line") > hf_json_count(before, "line") + 1))
        return false;
    if (hf_json_int(before, "line") == hf_json_int(base, "line"))
        return true;
    json_auto_t *end = json_deep_copy(before);
    json_auto_t *names = hf_archive_names(ship, HF_ARCHIVE_LOG);
    hf_store_shipper(ship)->extend(ship, names, end);
    return hf_json_int(end, "line") >= hf_json_int(base, "line");
}

void hf_gaps_report(struct hf_verifier *verifier, const json_t *bases)
{
    struct hf_ship *ship = verifier->ship;
    json_auto_t *joined = ship->by_commands ? NULL : read_joined(ship, bases);
    for (size_t b = 1; joined && b < json_array_size(bases); b++) {
        const json_t *before = json_array_get(bases, b - 1);
        const json_t *base = json_array_get(bases, b);
        const char *last = hf_json_text(json_object_get(joined, name_of(before)), "file");
        if (!is_retained(ship, base))
            continue;
        if (last[0] && !hf_archive_has(ship, last))
            hf_ship_set_text(verifier->damaged, hf_ship_path("log/%s", last).text, MISSING);
        else if (leads_to(ship, before, base))
            (void)hf_verify_log(verifier, before, base);
    }
}
