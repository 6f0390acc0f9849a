/*
 * backlog.c - the job backlog: a former primary archives the log files that were still waiting at
 * the switchover, and every member those that it has received and the archive lacks.
 *
 * The job also checks that the member could archive after a promotion.
 *
 * The files first go to a spool directory on the same disk, where the server cannot recycle them.
 * For an external archive, INSTANCE/backlog/MEMBER in the backup
 * directory names the first waiting file. That note stays if the spool is lost.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "ship/jobs.h"

#define RETRY_MS 5000u
#define CHECK_MS 60000U /* a replica learns of a new timeline while it runs */

json_t *hf_backlog_notes(const struct hf_ship *ship)
{
    struct hf_ship_path directory = hf_ship_path("%s/backlog", ship->home);
    json_auto_t *names =
        ship->by_commands && ship->folder[0] ? hf_repo_names(ship->user, directory.text) : NULL;
    json_t *notes = json_array();
    for (size_t n = 0; n < json_array_size(names); n++) {
        struct hf_ship_path path =
            hf_ship_path("%s/%s", directory.text, json_string_value(json_array_get(names, n)));
        json_t *note = hf_repo_read(ship->user, path.text);
        hf_ship_set_text(note, "path", path.text);
        (void)json_array_append_new(notes, note);
    }
    return notes;
}

bool hf_backlog_blocks(struct hf_ship *ship, const json_t *base, const json_t *cut)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *notes = hf_backlog_notes(ship);
    json_int_t line;
    for (size_t n = 0; shipper && n < json_array_size(notes); n++) {
        const json_t *note = json_array_get(notes, n);
        if (shipper->sequence(hf_json_text(note, "first"), &line) <=
                shipper->sequence(hf_json_text(cut, "file"), &line) &&
            shipper->sequence(hf_json_text(note, "last"), &line) >=
                shipper->sequence(hf_json_text(base, "first"), &line))
            return true;
    }
    return false;
}

/* A failure must not stop the archiving; the next run tries again. */
static void write_note(struct hf_ship *ship, const json_t *names)
{
    struct hf_ship_path directory = hf_ship_path("%s/backlog", ship->home);
    json_auto_t *note = json_pack("{s:O, s:O}", "first", json_array_get(names, 0), "last",
                                  json_array_get(names, json_array_size(names) - 1));
    if (ship->by_commands && ship->folder[0] && hf_store_make(ship, directory.text, 0700) == 0)
        (void)hf_repo_write(note, directory.text, hf_json_text(ship->order, "serves"), true, NULL);
}

static int archive_backlog(struct hf_ship *ship, const struct hf_shipper *shipper, json_t *ret)
{
    struct hf_ship_path spool = hf_ship_path("%s/%s", ship->data, shipper->spool);
    hf_archiver_publish(ship);
    int r = shipper->fill_spool(ship);
    if (r < 0)
        return r;
    json_auto_t *names = hf_ship_names(NULL, spool.text);
    if (!names)
        return errno == ENOENT ? 0 : hf_ship_fail(ship, "%s: %s", spool.text, strerror(errno));
    hf_ship_set_number(ret, "files", json_array_size(names));
    if (json_array_size(names))
        write_note(ship, names);
    hf_job_say(ret);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_ship_path relative = hf_ship_path("%s/%s", shipper->spool, name);
        struct hf_ship_path path = hf_ship_path("%s/%s", spool.text, name);
        r = ship->by_commands ? hf_ship_shell(ship, "archive", ship->data,
                                              (const char *[]){"p", relative.text, "f", name, NULL})
                              : shipper->put(ship, path.text);
        if (r < 0)
            return hf_ship_fail(ship, "%s: %s", path.text, ship->error.text);
        (void)unlink(path.text);
        hf_ship_set_number(ret, "files", json_array_size(names) - n - 1);
    }
    if (ship->by_commands && ship->folder[0]) /* the new primary may have missed these files */
        hf_recheck_external(ship);
    struct hf_ship_path note =
        hf_ship_path("%s/backlog/%s", ship->home, hf_json_text(ship->order, "serves"));
    if (ship->by_commands && ship->folder[0] && (r = hf_repo_unlink(note.text)) < 0)
        return hf_ship_fail(ship, "%s: %s", note.text, hf_repo_strerror(-r));
    (void)rmdir(spool.text);
    return 0;
}

int hf_job_backlog(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    int r = shipper && shipper->archive_received ? hf_ship_become(ship) : 0;
    if (r == 0 && shipper && shipper->fill_spool)
        r = archive_backlog(ship, shipper, ret);
    uint64_t next_ms = r < 0 ? RETRY_MS : CHECK_MS;
    /* The primary reports an unavailable repository, and a gap that remains. */
    if (geteuid() != 0 && shipper && shipper->archive_received) {
        struct hf_error error = ship->error;
        int received = shipper->archive_received(ship);
        next_ms = r < 0 || (received < 0 && received != -EPERM) ? RETRY_MS : CHECK_MS;
        ship->error = error;
    }
    if (r == 0 && ship->folder[0] && !ship->by_commands && hf_archive_check(ship) < 0) {
        hf_ship_set_text(ret, "access_fault", ship->error.text);
        next_ms = RETRY_MS;
    }
    hf_ship_set_number(ret, "next_ms", next_ms);
    return r;
}
