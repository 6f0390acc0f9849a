/*
 * copy_space.c - disk space on a replica: for a full copy, and for further WAL.
 *
 * A standby removes old WAL only after it has received another checkpoint, so it cannot recover
 * from a full disk. Segments from before its last checkpoint are therefore removed here, oldest
 * first. Failure modes: there are none -> copy_follow.c asks for a rebuild; pg_rewind needed them
 * -> a full copy replaces the rewind.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/copy_previous.h"

#define LOW_SEGMENTS 3U
#define SMALL_FILES_BYTES (1U << 20)
#define SEGMENT_MAX (UINT64_C(1) << 30)

/* The share of the file system that has the directory; a new one if necessary. */
static struct hf_copy_share *share_of(const char *user, const char *path,
                                      struct hf_copy_share *shares, size_t *count)
{
    struct stat directory;
    struct stat other;
    if (hf_theirs_stat(user, path, &directory) < 0)
        return NULL;
    for (size_t n = 0; n < *count; n++) {
        if (hf_theirs_stat(user, shares[n].path, &other) == 0 && other.st_dev == directory.st_dev)
            return &shares[n];
    }
    shares[*count].path = path;
    return &shares[(*count)++];
}

enum hf_data_space hf_postgresql_copy_space(const struct hf_driver_request *request,
                                            const json_t *locations, json_t *sizes,
                                            struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_copy_share *shares = calloc(json_object_size(sizes) + 2, sizeof(*shares));
    size_t count = 0;
    hf_error_set(error, "out of memory");
    if (!shares)
        return HF_SPACE_NONE;
    for (void *at = json_object_iter(sizes); at; at = json_object_iter_next(sizes, at)) {
        const char *oid = json_object_iter_key(at);
        const char *path =
            oid[0] && request->copy.replicated ? hf_json_text(locations, oid) : engine->data;
        struct hf_copy_share *share = share_of(engine->user, path, shares, &count);
        if (!share)
            continue;
        share->new_bytes += (uint64_t)json_integer_value(json_object_iter_value(at));
        share->present_bytes += (uint64_t)hf_copy_data_bytes(
            engine, hf_ship_path("%s%s", oid[0] ? "pg_tblspc/" : "", oid).text);
    }
    struct hf_ship_path wal = hf_postgresql_wal_directory(engine);
    struct hf_copy_share *share =
        wal.text[0] ? share_of(engine->user, wal.text, shares, &count) : NULL;
    if (share)
        share->present_bytes += (uint64_t)hf_copy_data_bytes(engine, "pg_wal");
    enum hf_data_space space = hf_previous_space(request, shares, count, error);
    free(shares);
    return space;
}

struct wal_disk {
    const struct hf_driver_engine *engine;
    struct hf_ship_path path;
    struct hf_file_room room;
    uint64_t segment_bytes, redo;
};

static bool find_segment_size(void *argument, const char *name)
{
    struct wal_disk *disk = argument;
    struct hf_segment_header header;
    if (hf_postgresql_is_segment(name) &&
        hf_postgresql_read_segment(disk->engine->user,
                                   hf_ship_path("%s/%s", disk->path.text, name).text, &header))
        disk->segment_bytes = header.segment_bytes;
    return !disk->segment_bytes;
}

static bool has_fewer_free(const struct hf_driver_engine *engine, unsigned segments,
                           struct wal_disk *ret)
{
    *ret = (struct wal_disk){.engine = engine, .path = hf_ship_path("%s/pg_wal", engine->data)};
    if (hf_theirs_room(engine->user, ret->path.text, &ret->room) < 0 ||
        ret->room.free >= segments * SEGMENT_MAX)
        return false;
    (void)hf_postgresql_each_entry(engine->user, ret->path.text, find_segment_size, ret);
    return ret->room.free < segments * ret->segment_bytes;
}

/* Runs as the engine's user. */
static int remove_segments(void *argument)
{
    struct wal_disk *disk = argument;
    const char *user = disk->engine->user;
    json_auto_t *names = hf_ship_names(user, disk->path.text);
    uint64_t enough = disk->room.size / 4 + LOW_SEGMENTS * disk->segment_bytes;
    char first[HF_WAL_NAME_MAX];
    hf_wal_name(0, disk->redo, disk->segment_bytes, first);
    for (size_t n = 0; n < json_array_size(names) && disk->room.free < enough; n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_ship_path status = hf_ship_path("%s/archive_status/%s", disk->path.text, name);
        if (!hf_postgresql_is_segment(name) || strcmp(name + 8, first + 8) >= 0 ||
            (disk->engine->ship[0] &&
             hf_theirs_access(user, hf_ship_path("%s.ready", status.text).text, F_OK) == 0))
            continue;
        if (hf_theirs_unlink(user, hf_ship_path("%s/%s", disk->path.text, name).text) == 0)
            disk->room.free += disk->segment_bytes;
        (void)hf_theirs_unlink(user, hf_ship_path("%s.ready", status.text).text);
        (void)hf_theirs_unlink(user, hf_ship_path("%s.done", status.text).text);
    }
    return 0;
}

/* During an election the member may yet become the primary, and its slots would need the WAL. */
void hf_postgresql_free_wal(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_postgresql_control control;
    struct wal_disk disk;
    if (request->copy.detach || !has_fewer_free(engine, LOW_SEGMENTS, &disk) ||
        hf_postgresql_has_file(engine, "backup_label") ||
        hf_postgresql_ask_control(engine, &control) < 0)
        return;
    disk.redo = control.redo;
    (void)hf_theirs_do(engine->user, remove_segments, &disk);
}

bool hf_postgresql_is_full_of_wal(const struct hf_driver_request *request)
{
    struct wal_disk disk;
    json_auto_t *unarchived = hf_ship_names(
        request->engine.user, hf_ship_path("%s/" HF_POSTGRESQL_SPOOL, request->engine.data).text);
    return !request->copy.delay_ms && !json_array_size(unarchived) &&
           has_fewer_free(&request->engine, 1, &disk) &&
           (uint64_t)hf_copy_data_bytes(&request->engine, "pg_wal") > disk.room.size / 4;
}

bool hf_postgresql_has_no_space(const struct hf_driver_engine *engine)
{
    struct hf_file_room room;
    return hf_theirs_room(engine->user, engine->data, &room) == 0 && room.free < SMALL_FILES_BYTES;
}

/* Newest first, so that the rest can still be compared with the primary after an interruption. */
void hf_postgresql_make_space_to_erase(const struct hf_driver_engine *engine,
                                       struct hf_data_verdict verdict)
{
    if (verdict.action != HF_VERDICT_ERASE || hf_postgresql_wal_directory(engine).text[0])
        return;
    json_auto_t *names = hf_ship_names(engine->user, hf_ship_path("%s/pg_wal", engine->data).text);
    for (size_t n = json_array_size(names); n-- > 0 && hf_postgresql_has_no_space(engine);) {
        const char *name = json_string_value(json_array_get(names, n));
        if (hf_postgresql_is_segment(name))
            (void)hf_postgresql_remove_file(engine, hf_ship_path("pg_wal/%s", name).text);
    }
}
