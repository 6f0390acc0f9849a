/*
 * ship_received.c - archives the WAL that a member received before a promotion.
 *
 * PostgreSQL assumes that the former primary has archived it. That is wrong if the repository was
 * unavailable or archiving was behind. Every member therefore supplies the missing files of earlier
 * timelines. It then records the timeline in SUPPLIED. Until the primary has done so for its
 * current timeline, it holds back the slot that keeps those files on all members (copy_slots.c).
 * Failure modes: the repository cannot be read or written -> the backlog job tries again.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/shipper.h"

#define TIMELINE_DIGITS 8
#define SUPPLIED "holdfast.supplied" /* in the data directory */

static bool is_history(const char *name)
{
    return strcmp(strchrnul(name, '.'), ".history") == 0;
}

/* A replica's segment is complete once it is marked as done. The segment with the switch point is
 * archived as part of the next timeline. */
static bool is_inherited(const struct hf_ship *ship, const char *history, const char *name)
{
    struct hf_segment_header header;
    uint32_t timeline = (uint32_t)strtoul(hf_ship_path("%.8s", name).text, NULL, 16);
    uint64_t end = hf_postgresql_timeline_end(history, timeline);
    if (!end || is_history(name))
        return end != 0;
    return hf_postgresql_is_segment(name) &&
           hf_theirs_access(ship->user,
                            hf_ship_path("%s/pg_wal/archive_status/%s.done", ship->data, name).text,
                            F_OK) == 0 &&
           hf_postgresql_read_segment(
               ship->user, hf_ship_path("%s/pg_wal/%s", ship->data, name).text, &header) &&
           hf_postgresql_position_of(name, header.segment_bytes) + header.segment_bytes <= end;
}

/* Older segments have expired, or precede the first backup. */
static const char *oldest_segment(const json_t *archived)
{
    const char *oldest = NULL;
    for (size_t n = 0; n < json_array_size(archived); n++) {
        const char *name = json_string_value(json_array_get(archived, n));
        if (hf_postgresql_is_segment(hf_ship_path("%.24s", name).text) &&
            (!oldest || strcmp(name + TIMELINE_DIGITS, oldest + TIMELINE_DIGITS) < 0))
            oldest = name;
    }
    return oldest;
}

static int put_missing(struct hf_ship *ship, const json_t *names, const char *history)
{
    uint64_t system = hf_postgresql_system_in(ship, ship->data);
    json_auto_t *point =
        json_pack("{s:o}", "layout", json_sprintf("/%llu", (unsigned long long)system));
    hf_archive_forget();
    json_auto_t *archived = hf_archive_names(ship, HF_ARCHIVE_LOG);
    if (!archived && errno != ENOENT)
        return hf_ship_fail(ship, "cannot list %s: %s", ship->home, hf_repo_strerror(errno));
    const char *oldest = oldest_segment(archived);
    int r = 0;
    for (size_t n = 0; oldest && r == 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (is_inherited(ship, history, name) &&
            (is_history(name) || strcmp(name + TIMELINE_DIGITS, oldest + TIMELINE_DIGITS) > 0) &&
            !hf_archive_has(ship, hf_postgresql_stored_name(ship, point, name).text))
            r = hf_postgresql_put(ship, hf_ship_path("%s/pg_wal/%s", ship->data, name).text);
    }
    return r;
}

static bool has_checked(const struct hf_ship *ship, const char *path, const char *digest)
{
    char text[128];
    return hf_theirs_text(ship->user, path, text, sizeof(text)) >= 0 && strcmp(text, digest) == 0;
}

static void note_checked(const struct hf_ship *ship, const char *path, const char *digest)
{
    int fd = hf_theirs_open(ship->user, path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (fd >= 0)
        (void)!write(fd, digest, strlen(digest));
    hf_ship_close(&fd);
}

static bool is_supplied(const struct hf_driver_engine *engine, uint32_t timeline)
{
    json_auto_t *record =
        hf_ship_read(engine->user, hf_ship_path("%s/" SUPPLIED, engine->data).text);
    return timeline <= 1 || hf_json_uint(record, "timeline") == timeline;
}

bool hf_postgresql_has_unarchived_history(const struct hf_driver_engine *engine)
{
    return !is_supplied(engine, hf_postgresql_timelines(engine).history);
}

int hf_postgresql_archive_received(struct hf_ship *ship)
{
    static char history[1U << 18];
    struct hf_driver_engine engine;
    hf_postgresql_ship_engine(ship, &engine);
    json_auto_t *names = hf_ship_names(NULL, hf_ship_path("%s/pg_wal", ship->data).text);
    const char *newest = "";
    for (size_t n = 0; n < json_array_size(names); n++)
        if (is_history(json_string_value(json_array_get(names, n))))
            newest = json_string_value(json_array_get(names, n));
    /* A promotion creates the new timeline's first segment before its history file. */
    uint32_t timeline = (uint32_t)strtoul(newest, NULL, 16);
    history[0] = '\0';
    if (newest[0] && !ship->by_commands)
        (void)hf_theirs_text(ship->user, hf_ship_path("%s/pg_wal/%s", ship->data, newest).text,
                             history, sizeof(history));
    struct hf_ship_path digest =
        hf_ship_path("%s", hf_ship_digest_of(history, strlen(history)).hex);
    struct hf_ship_path checked =
        hf_scratch_path(hf_ship_path("%s %s", ship->home, ship->data).text, "received");
    if (history[0] && !has_checked(ship, checked.text, digest.text)) {
        int r = hf_ship_mounted(ship->folder, &ship->error);
        if (r == 0)
            r = put_missing(ship, names, history);
        if (r < 0)
            return r;
        note_checked(ship, checked.text, digest.text);
    }
    json_auto_t *record = json_pack("{s:I}", "timeline", (json_int_t)timeline);
    return is_supplied(&engine, timeline)
               ? 0
               : hf_ship_write(record, ship->data, SUPPLIED, true, &ship->error);
}
