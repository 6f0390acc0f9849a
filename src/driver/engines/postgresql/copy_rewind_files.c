/*
 * copy_rewind_files.c - what must survive pg_rewind, which deletes all files that the source lacks.
 *
 *     DATA.rewind/incomplete   the data directory must not be started
 *     DATA.rewind/state        with sizes and pg_control: see copy_rewind_resume.c
 *     DATA.rewind/discarded/   WAL that the last rewind undid, for pg_waldump
 *     DATA.rewind/unarchived/  WAL from before the fork that the archive still needs
 *     DATA.rewind/settings/    the member's own configuration files
 *     DATA.rewind/aside/       server logs, links and read-only files; `\` stands for `/` in a name
 *     DATA.rewind/log/         copies of the server logs, if the data directory is a mount point
 *
 * Only the first two are essential. Another file that cannot be saved does not prevent the rewind.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/theirs.h"
#include "driver/disk/folder.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/copy_rewind.h"
#include "driver/engines/postgresql/wal.h"

#define MARKER "incomplete"
#define DISCARDED_MAX (UINT64_C(256) << 20)

struct hf_ship_path hf_rewind_path(const struct hf_driver_engine *engine, const char *name)
{
    size_t length = strlen(engine->data);
    while (length > 1 && engine->data[length - 1] == '/')
        length--;
    return hf_ship_path("%.*s.rewind%s%s", (int)length, engine->data, name[0] ? "/" : "", name);
}

static void sync_directory(const struct hf_driver_engine *engine, const char *name)
{
    int fd =
        hf_theirs_open(engine->user, hf_rewind_path(engine, name).text, O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0)
        return;
    (void)fsync(fd);
    (void)close(fd);
}

/* On shared storage, the marker has to move to other nodes with the data. */
static bool make_home(const struct hf_driver_request *request)
{
    struct hf_ship_path home = hf_rewind_path(&request->engine, "");
    struct hf_strbuf HF_STRBUF_CLEANUP ignored;
    struct hf_server_places places;
    struct hf_process_user user;
    hf_strbuf_init(&ignored);
    if (hf_server_places_begin(&places, request, &ignored, NULL) < 0 ||
        !hf_server_places_has(&places, home.text) ||
        hf_process_find_user(request->engine.user, &user) < 0)
        return false;
    return hf_copy_make_directory(user.name, home.text) ||
           hf_folder_make(home.text, user.uid, user.gid) == 0;
}

int hf_postgresql_mark_rewind(const struct hf_driver_request *request, struct hf_error *error)
{
    struct hf_ship_path marker = hf_rewind_path(&request->engine, MARKER);
    int r = make_home(request) ? hf_copy_file_write(request, marker.text, "") : -ENOENT;
    sync_directory(&request->engine, "..");
    if (r < 0)
        hf_error_set(error, "cannot create %s on the instance's storage", marker.text);
    return r;
}

bool hf_postgresql_is_rewinding(const struct hf_driver_request *request)
{
    return hf_theirs_access(request->engine.user, hf_rewind_path(&request->engine, MARKER).text,
                            F_OK) == 0;
}

void hf_postgresql_unmark_rewind(const struct hf_driver_request *request)
{
    if (hf_theirs_unlink(request->engine.user, hf_rewind_path(&request->engine, MARKER).text) < 0)
        return;
    hf_postgresql_abandon_rewind(request);
    sync_directory(&request->engine, "");
}

/* ---- These functions run as the engine's user ---- */

struct saving {
    const struct hf_driver_request *request;
    uint64_t fork, end, segment_bytes;
};

static bool copy_file(const char *user, const char *from, const char *to, const char *name)
{
    struct hf_error error;
    (void)hf_theirs_mkdir(user, to, 0700);
    return hf_ship_put(hf_ship_path("%s/%s", from, name).text, to, name, &error) == 0;
}

static bool copy_all(const char *user, const char *from, const char *to)
{
    json_auto_t *names = hf_ship_names(user, from);
    bool ok = true;
    for (size_t n = 0; n < json_array_size(names); n++)
        ok &= copy_file(user, from, to, json_string_value(json_array_get(names, n)));
    return ok;
}

static bool save_segment(const struct saving *saving, const char *name, uint64_t *budget)
{
    const struct hf_driver_engine *engine = &saving->request->engine;
    struct hf_ship_path wal = hf_ship_path("%s/pg_wal", engine->data);
    char first[HF_WAL_NAME_MAX], last[HF_WAL_NAME_MAX];
    hf_wal_name(0, saving->fork, saving->segment_bytes, first);
    hf_wal_name(0, saving->end - 1, saving->segment_bytes, last);
    if (strcmp(name + 8, first + 8) < 0)
        return engine->ship[0] &&
               hf_postgresql_has_file(engine,
                                      hf_ship_path("pg_wal/archive_status/%s.ready", name).text) &&
               copy_file(engine->user, wal.text, hf_rewind_path(engine, "unarchived").text, name);
    if (strcmp(name + 8, last + 8) > 0 || *budget < saving->segment_bytes)
        return false;
    *budget -= saving->segment_bytes;
    return copy_file(engine->user, wal.text, hf_rewind_path(engine, "discarded").text, name);
}

static int save(void *argument)
{
    static const char *const settings[] = {"postgresql.conf", "postgresql.auto.conf", "pg_hba.conf",
                                           "pg_ident.conf"};
    const struct saving *saving = argument;
    const struct hf_driver_engine *engine = &saving->request->engine;
    json_auto_t *names = hf_ship_names(engine->user, hf_ship_path("%s/pg_wal", engine->data).text);
    struct hf_file_room room = {0};
    (void)hf_ship_remove(hf_rewind_path(engine, "discarded").text);
    (void)hf_ship_remove(hf_rewind_path(engine, "settings").text);
    for (size_t n = 0; n < sizeof(settings) / sizeof(settings[0]); n++)
        (void)copy_file(engine->user, engine->data, hf_rewind_path(engine, "settings").text,
                        settings[n]);
    (void)copy_all(engine->user, hf_ship_path("%s/" HF_POSTGRESQL_SPOOL, engine->data).text,
                   hf_rewind_path(engine, "unarchived").text);
    (void)hf_theirs_room(engine->user, hf_rewind_path(engine, "").text, &room);
    uint64_t budget = room.free / 10 < DISCARDED_MAX ? room.free / 10 : DISCARDED_MAX;
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (hf_postgresql_is_segment(name))
            (void)save_segment(saving, name, &budget);
    }
    return 0;
}

static struct hf_ship_path translate(const char *name, char from, char to)
{
    struct hf_ship_path result = hf_ship_path("%s", name);
    for (char *c = strchr(result.text, from); c; c = strchr(c, from))
        *c = to;
    return result;
}

struct aside {
    const struct hf_driver_engine *engine;
    struct hf_postgresql_collected log;
    bool for_rewind;
};

static bool is_log(const struct aside *aside, const char *path, const char *name)
{
    return strcmp(name, "log") == 0 || strcmp(name, "pg_log") == 0 ||
           (aside->log.path[0] && hf_path_within(path, aside->log.path));
}

/* What cannot be moved is made writable or deleted, because pg_rewind replaces it anyway. */
static bool move_aside(void *argument, const char *path, const char *name, mode_t mode)
{
    const struct aside *aside = argument;
    const struct hf_driver_engine *engine = aside->engine;
    struct hf_ship_path directory = hf_rewind_path(engine, "aside");
    bool log = is_log(aside, path, name);
    if (strstr(name, "holdfast") || strcmp(name, "base") == 0 || strcmp(name, "global") == 0)
        return false;
    if (!log && (!aside->for_rewind || S_ISDIR(mode) ||
                 (S_ISREG(mode) && hf_theirs_access(engine->user, path, W_OK) == 0)))
        return true;
    (void)mkdir(directory.text, 0700);
    if (rename(path,
               hf_ship_path("%s/\\%s", directory.text, translate(name, '/', '\\').text).text) == 0)
        return false;
    if (S_ISDIR(mode) && errno != ENOTEMPTY) {
        (void)hf_ship_remove(hf_rewind_path(engine, "log").text);
        (void)copy_all(engine->user, path, hf_rewind_path(engine, "log").text);
    } else if (!S_ISREG(mode) || chmod(path, mode | S_IWUSR) < 0) {
        (void)unlink(path);
    }
    return false;
}

static bool move_back(void *argument, const char *name)
{
    const struct hf_driver_engine *engine = &((const struct saving *)argument)->request->engine;
    struct hf_ship_path path = hf_ship_path("%s%s", engine->data, translate(name, '\\', '/').text);
    if (name[0] == '\\' && name[1]) {
        (void)hf_ship_remove(path.text);
        (void)rename(hf_rewind_path(engine, hf_ship_path("aside/%s", name).text).text, path.text);
    }
    return true;
}

static bool restore_setting(void *argument, const char *name)
{
    const struct hf_driver_request *request = ((const struct saving *)argument)->request;
    struct hf_ship_path path =
        hf_rewind_path(&request->engine, hf_ship_path("settings/%s", name).text);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (hf_copy_data_read(request, path.text, &text) == 0)
        (void)hf_copy_data_write(request, name, text.data);
    return true;
}

static int restore(void *argument)
{
    const struct hf_driver_engine *engine = &((const struct saving *)argument)->request->engine;
    struct hf_ship_path settings = hf_rewind_path(engine, "settings"),
                        wal = hf_rewind_path(engine, "unarchived");
    (void)hf_postgresql_each_entry(engine->user, settings.text, restore_setting, argument);
    (void)hf_ship_remove(settings.text);
    (void)hf_postgresql_each_entry(engine->user, hf_rewind_path(engine, "aside").text, move_back,
                                   argument);
    if (copy_all(engine->user, wal.text,
                 hf_ship_path("%s/" HF_POSTGRESQL_SPOOL, engine->data).text))
        (void)hf_ship_remove(wal.text);
    return 0;
}

void hf_postgresql_save_files(const struct hf_driver_request *request, uint64_t fork, uint64_t end,
                              uint64_t segment_bytes)
{
    if (make_home(request))
        (void)hf_theirs_do(request->engine.user, save,
                           &(struct saving){request, fork, end, segment_bytes});
}

void hf_postgresql_set_aside(const struct hf_driver_request *request, bool for_rewind)
{
    struct aside aside = {.engine = &request->engine, .for_rewind = for_rewind};
    hf_postgresql_find_collected(&request->engine, &aside.log);
    /* After a failed rewind, the logs in the data directory are the primary's. */
    bool original = for_rewind || !hf_postgresql_has_file(&request->engine, "backup_label");
    if (original && hf_postgresql_data_version(request) && make_home(request))
        hf_postgresql_walk(&request->engine, move_aside, &aside);
}

void hf_postgresql_restore_files(const struct hf_driver_request *request)
{
    (void)hf_theirs_do(request->engine.user, restore, &(struct saving){.request = request});
}
