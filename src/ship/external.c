/*
 * external.c - verifies an external archive by fetching and checking each new log file once.
 *
 * INSTANCE/fetched.json names the last file that was checked. All nodes share it, so a promoted
 * replica finds the files that its lost primary never archived. A file counts as missing only if a
 * later one can be fetched; otherwise the archive may just be unreachable or slow. Each gap becomes
 * a backlog note (backlog.c), which lasts until the files appear or no base backup needs them.
 */
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "ship/jobs.h"

#define PROGRESS_FILE "fetched.json"
#define RUN_MS 30000u
#define AGAIN_MS 10000u
#define UNREACHABLE_MS 900000u

static const char *name_at(const json_t *names, size_t n)
{
    return json_string_value(json_array_get(names, n));
}

static bool is_intact(struct hf_ship *ship, const char *name)
{
    struct hf_ship_path relative =
        hf_ship_path("%s.fetched/%s", hf_store_shipper(ship)->spool, name);
    struct hf_ship_path path = hf_ship_path("%s/%s", ship->data, relative.text);
    int r = hf_ship_shell(ship, "fetch", ship->data,
                          (const char *[]){"p", relative.text, "f", name, NULL});
    if (r == 0 && hf_store_shipper(ship)->log_is_corrupt(ship, path.text))
        r = hf_ship_fail(ship, "%s is truncated or corrupt", name);
    (void)unlink(path.text);
    return r == 0;
}

static uint64_t sequence(struct hf_ship *ship, const json_t *object, const char *key)
{
    return hf_store_shipper(ship)->sequence(hf_json_text(object, key), &(json_int_t){0});
}

/* Empties `missing`. */
static int record_gap(struct hf_ship *ship, json_t *missing)
{
    size_t count = json_array_size(missing);
    if (!count)
        return 0;
    struct hf_ship_path directory = hf_ship_path("%s/backlog", ship->home);
    json_auto_t *note = json_pack("{s:s, s:s, s:O}", "first", name_at(missing, 0), "last",
                                  name_at(missing, count - 1), "missing", missing);
    int r = hf_store_make(ship, directory.text, 0700);
    if (r == 0)
        r = hf_repo_write(note, directory.text, hf_ship_path("gap.%s", name_at(missing, 0)).text,
                          true, &ship->error);
    (void)json_array_clear(missing);
    return r;
}

/* Returns whether a gap remains. */
static bool recheck_gaps(struct hf_ship *ship)
{
    json_auto_t *notes = hf_backlog_notes(ship),
                *bases = hf_store_has_bases(ship) ? hf_store_bases(ship) : NULL;
    bool remains = false;
    for (size_t n = 0; n < json_array_size(notes); n++) {
        const json_t *note = json_array_get(notes, n), *missing = json_object_get(note, "missing");
        size_t found = 0;
        if (!missing)
            continue;
        while (found < json_array_size(missing) && is_intact(ship, name_at(missing, found)))
            found++;
        if (found == json_array_size(missing) ||
            sequence(ship, note, "last") < sequence(ship, json_array_get(bases, 0), "first"))
            (void)hf_repo_unlink(hf_json_text(note, "path"));
        else
            remains = true;
    }
    return remains;
}

/* names[0] was checked before. Returns 1 if files remain, 0, or a negative errno. */
static int check_new(struct hf_ship *ship, const json_t *names, json_t *progress)
{
    json_auto_t *missing = json_array();
    uint64_t until_ms = hf_monotonic_ms() + RUN_MS;
    size_t count = json_array_size(names), n = 1;
    if (count > 1 && !is_intact(ship, name_at(names, count - 1)))
        return hf_wall_ms() < hf_json_uint(progress, "time_ms") + UNREACHABLE_MS
                   ? 1
                   : hf_ship_fail(ship, "cannot verify the archive: %s", ship->error.text);
    for (; n < count && (n == 1 || hf_monotonic_ms() < until_ms); n++) {
        if (n + 1 < count && !is_intact(ship, name_at(names, n)))
            hf_ship_add(missing, "%s", name_at(names, n));
        else if (record_gap(ship, missing) < 0)
            return -EIO;
        hf_ship_set_text(progress, "file", name_at(names, n));
    }
    hf_ship_set_number(progress, "time_ms", hf_wall_ms());
    if (record_gap(ship, missing) < 0 ||
        hf_repo_write(progress, ship->home, PROGRESS_FILE, true, &ship->error) < 0)
        return -EIO;
    return n < count;
}

/* Another archive, another database, or a restore to an earlier point starts from the present. */
static json_t *load_progress(struct hf_ship *ship, const json_t *last)
{
    json_auto_t *saved = hf_repo_read(NULL, hf_ship_path("%s/" PROGRESS_FILE, ship->home).text);
    struct hf_ship_path identity = hf_store_identity(last);
    if (hf_json_is(saved, "identity", identity.text) && sequence(ship, saved, "file") &&
        sequence(ship, saved, "file") <= sequence(ship, last, "file"))
        return json_incref(saved);
    return json_pack("{s:s, s:s}", "identity", identity.text, "file", hf_json_text(last, "file"));
}

void hf_recheck_external(struct hf_ship *ship)
{
    struct hf_ship_path scratch =
        hf_ship_path("%s/%s.fetched", ship->data, hf_store_shipper(ship)->spool);
    if (hf_store_make(ship, scratch.text, 0700) == 0)
        (void)recheck_gaps(ship);
    (void)hf_ship_remove(scratch.text);
}

int hf_verify_external(struct hf_ship *ship, uint64_t *next_ms)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    struct hf_ship_path scratch = hf_ship_path("%s/%s.fetched", ship->data, shipper->spool);
    json_auto_t *last = json_object(), *names = json_array();
    if (shipper->archived(ship, last) < 0 || hf_store_make(ship, scratch.text, 0700) < 0)
        return -EIO;
    json_auto_t *progress = load_progress(ship, last);
    shipper->needs(last, hf_json_text(progress, "file"), names);
    int r = check_new(ship, names, progress);
    if (r >= 0 && (recheck_gaps(ship) || r > 0) && *next_ms > AGAIN_MS)
        *next_ms = AGAIN_MS;
    (void)hf_ship_remove(scratch.text);
    return r < 0 ? r : 0;
}
