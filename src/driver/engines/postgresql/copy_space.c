/*
 * copy_space.c - disk space on a replica: for a full copy, and for further WAL.
 *
 * A standby removes old WAL only after it has received another checkpoint, so it cannot recover
 * from a full disk. Segments from before its last checkpoint are therefore removed here, oldest
 * first. Failure modes: there are none -> copy_follow.c asks for a rebuild; pg_rewind needed them
 * -> a full copy replaces the rewind.
 */
#include <string.h>
#include <unistd.h>

#include "base/size.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/wal.h"

#define LOW_SEGMENTS 3U
#define SMALL_FILES_BYTES (1U << 20)
#define SEGMENT_MAX (UINT64_C(1) << 30)

bool hf_postgresql_copy_fits(const struct hf_driver_request *request, const json_t *locations,
                             json_t *sizes, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *missing = json_object(); /* by file system: [bytes, a directory on it] */
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach(sizes, key, value)
    {
        const char *path =
            key[0] && request->copy.replicated ? hf_json_text(locations, key) : engine->data;
        struct hf_file_room room;
        struct stat directory;
        if (hf_theirs_stat(engine->user, path, &directory) < 0 ||
            hf_theirs_room(engine->user, path, &room) < 0)
            continue;
        struct hf_ship_path device = hf_ship_path("%llu", (unsigned long long)directory.st_dev);
        const json_t *before = json_array_get(json_object_get(missing, device.text), 0);
        json_int_t bytes =
            (before ? json_integer_value(before) : -(json_int_t)room.free) +
            json_integer_value(value) -
            hf_copy_data_bytes(engine, hf_ship_path("%s%s", key[0] ? "pg_tblspc/" : "", key).text);
        (void)json_object_set_new(missing, device.text, json_pack("[I, s]", bytes, path));
    }
    json_object_foreach(missing, key, value)
    {
        double bytes = json_number_value(json_array_get(value, 0));
        if (bytes <= 0)
            continue;
        hf_error_set(error,
                     "cannot rebuild the replica: the file system of %s needs %s more free space",
                     json_string_value(json_array_get(value, 1)), hf_size_up(bytes).text);
        return false;
    }
    return true;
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
void hf_postgresql_make_space_to_erase(const struct hf_driver_engine *engine)
{
    if (hf_postgresql_wal_directory(engine).text[0])
        return;
    json_auto_t *names = hf_ship_names(engine->user, hf_ship_path("%s/pg_wal", engine->data).text);
    for (size_t n = json_array_size(names); n-- > 0 && hf_postgresql_has_no_space(engine);) {
        const char *name = json_string_value(json_array_get(names, n));
        if (hf_postgresql_is_segment(name))
            (void)hf_postgresql_remove_file(engine, hf_ship_path("pg_wal/%s", name).text);
    }
}
