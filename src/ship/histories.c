/*
 * histories.c - tells an instance's own history from those that other clusters have archived.
 *
 * A cluster stops writing one history before it takes a base backup of the next. A log that
 * continues after the base backup of another history therefore proves that two clusters wrote.
 * Versions up to 0.3.0 allowed that. A base backup with a "cluster_id" is from a cluster that
 * driver/ship/owner.c has admitted, which decides the question. Otherwise it stays open.
 */
#include "ship/jobs.h"

static json_t *at(const json_t *histories, size_t n)
{
    return json_array_get(histories, n);
}

static bool same(const json_t *a, const json_t *b, const char *key)
{
    return hf_json_is(a, key, hf_json_text(b, key));
}

/* A base backup vouches for the others on its line, and for those that lead to it. */
static const char *cluster_of(const json_t *histories, size_t b)
{
    const json_t *one = at(histories, b);
    for (size_t n = b; n < json_array_size(histories); n++)
        if (same(at(histories, n), one, "history") &&
            hf_json_text(at(histories, n), "cluster_id")[0])
            return hf_json_text(at(histories, n), "cluster_id");
    for (size_t n = b; n-- > 0;)
        if (same(at(histories, n), one, "line") && hf_json_text(at(histories, n), "cluster_id")[0])
            return hf_json_text(at(histories, n), "cluster_id");
    return "";
}

/* The rollback of an upgrade continues the old version's log, and takes a base backup of it. */
static bool was_rolled_back(const json_t *histories, size_t earlier, size_t later)
{
    const json_t *old = at(histories, earlier);
    const json_t *upgraded = at(histories, later);
    for (size_t n = later + 1; !same(old, upgraded, "database") && at(histories, n); n++)
        if (same(at(histories, n), old, "history"))
            return hf_json_uint(at(histories, n), "time_ms") > hf_json_uint(upgraded, "ended_ms");
    return false;
}

static bool overlap(const json_t *histories, size_t earlier, size_t later)
{
    const json_t *a = at(histories, earlier);
    const json_t *b = at(histories, later);
    return !same(a, b, "history") && hf_json_uint(a, "ended_ms") > hf_json_uint(b, "time_ms") &&
           !(hf_json_text(a, "cluster")[0] && same(a, b, "cluster")) &&
           !was_rolled_back(histories, earlier, later);
}

static void exclude(json_t *histories, size_t own, const json_t *other)
{
    if (hf_json_is(at(histories, own), "promoted_to", hf_json_text(other, "history")))
        (void)json_object_set(at(histories, own), "stays", json_true());
    for (size_t n = own + 1; n < json_array_size(histories); n++)
        if (same(at(histories, n), other, "history") &&
            !hf_json_text(at(histories, n), "cluster")[0])
            (void)json_object_set(at(histories, n), "foreign", json_true());
}

static void settle(json_t *histories, size_t earlier, size_t later)
{
    bool first = hf_json_text(at(histories, earlier), "cluster")[0];
    bool second = hf_json_text(at(histories, later), "cluster")[0];
    if (first && second)
        (void)json_object_set(at(histories, later), "ambiguous", json_true());
    else if (first)
        exclude(histories, earlier, at(histories, later));
    else if (second)
        exclude(histories, later, at(histories, earlier));
}

void hf_histories_judge(json_t *histories)
{
    size_t count = json_array_size(histories);
    bool shared = false;
    for (size_t b = 0; b < count; b++)
        hf_ship_set_text(at(histories, b), "cluster", cluster_of(histories, b));
    for (size_t b = 0; b < count; b++) {
        for (size_t earlier = 0; earlier < b; earlier++) {
            if (!overlap(histories, earlier, b))
                continue;
            shared = true;
            settle(histories, earlier, b);
        }
        /* Either cluster may have begun a later history. */
        if (shared && !hf_json_text(at(histories, b), "cluster")[0])
            (void)json_object_set(at(histories, b), "ambiguous", json_true());
    }
    for (size_t b = 0; b < count; b++)
        if (hf_json_bool(at(histories, b), "outlives") && !hf_json_bool(at(histories, b), "stays"))
            (void)json_object_set(at(histories, b), "ambiguous", json_true());
}

/* ---- Reading the archive ---- */

uint64_t hf_histories_closed_ms(const struct hf_ship *ship, const char *name)
{
    struct hf_stored stored;
    if (hf_archive_find(ship, HF_ARCHIVE_LOG, name, &stored) || hf_ship_is_remote(ship->home))
        return stored.closed_ms;
    json_auto_t *record = hf_ship_read(
        ship->user, hf_ship_path("%s/log/" HF_SHIP_CHECKSUMS "/%s", ship->home, name).text);
    return hf_json_uint(record, "closed_ms");
}

json_t *hf_histories_without_promotions(const struct hf_shipper *shipper, const json_t *names)
{
    json_t *files = json_array();
    for (size_t n = 0; n < json_array_size(names); n++)
        if (shipper->sequence(json_string_value(json_array_get(names, n)), &(json_int_t){0}))
            (void)json_array_append(files, json_array_get(names, n));
    return files;
}

static uint64_t end_of(struct hf_ship *ship, const json_t *point)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *names = json_pack("[s]", hf_json_text(point, "file"));
    if (shipper->stored_names)
        shipper->stored_names(ship, point, names);
    return names ? hf_histories_closed_ms(ship, json_string_value(json_array_get(names, 0))) : 0;
}

static json_t *line_of(const json_t *point)
{
    return json_sprintf("%s %lld", hf_store_identity(point).text,
                        (long long)hf_json_int(point, "line"));
}

static json_t *describe(struct hf_ship *ship, const json_t *base, const json_t *names,
                        const json_t *unpromoted)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *own = json_deep_copy(base);
    json_auto_t *followed = json_deep_copy(base);
    json_auto_t *files = json_array();
    shipper->extend(ship, unpromoted, own);
    shipper->extend(ship, names, followed);
    shipper->needs(followed, hf_json_text(own, "file"), files);
    bool diverged = hf_json_int(own, "line") != hf_json_int(followed, "line") &&
                    !hf_json_contains(files, hf_json_text(own, "file"));
    const json_t *end = diverged ? own : followed;
    return json_pack("{s:s, s:I, s:s, s:o, s:o, s:s, s:I, s:o*, s:b}", "cluster_id",
                     hf_json_text(base, "cluster_id"), "time_ms",
                     (json_int_t)hf_json_int(base, "time_ms"), "database",
                     hf_store_identity(base).text, "line", line_of(base), "history", line_of(end),
                     "file", hf_json_text(end, "file"), "ended_ms", (json_int_t)end_of(ship, end),
                     "promoted_to", diverged ? line_of(followed) : NULL, "outlives",
                     diverged && end_of(ship, own) > end_of(ship, followed));
}

json_t *hf_histories_read(struct hf_ship *ship, const json_t *bases, const json_t *names,
                          const json_t *joined)
{
    json_auto_t *unpromoted = hf_histories_without_promotions(hf_store_shipper(ship), names);
    json_t *histories = json_array();
    for (size_t b = 0; b < json_array_size(bases); b++) {
        const json_t *base = json_array_get(bases, b);
        const json_t *former = json_array_get(bases, b - 1);
        const json_t *record = json_object_get(joined, basename(hf_json_text(former, "path")));
        /* The files after this time are copies of a later primary's. */
        for (size_t n = 0; json_object_get(record, "until_ms") && n < b; n++)
            if (same(at(histories, n), at(histories, b - 1), "line"))
                hf_ship_set_number(at(histories, n), "ended_ms", hf_json_uint(base, "time_ms"));
        (void)json_array_append_new(histories, describe(ship, base, names, unpromoted));
    }
    hf_histories_judge(histories);
    return histories;
}
