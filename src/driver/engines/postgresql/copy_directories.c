/*
 * copy_directories.c - a member's tablespaces and WAL directory, which keep their paths on all
 * nodes.
 *
 * A full copy may empty such a directory only if the member's data links to it, or if it was empty
 * before an interrupted copy. HF_CLAIMED_FILE records both cases while there are no links. The
 * paths come from the database, so only the engine's user creates them, never root.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/server/replacing.h"

struct claims {
    const struct hf_driver_request *request;
    json_t *paths; /* the keys are removed; "DIRECTORY/." is only emptied */
};

struct hf_ship_path hf_postgresql_wal_directory(const struct hf_driver_engine *engine)
{
    struct hf_ship_path link = hf_ship_path("%s/pg_wal", engine->data), target = {""};
    if (hf_theirs_readlink(engine->user, link.text, target.text, sizeof(target.text) - 1) > 0 &&
        target.text[0] != '/' && !hf_theirs_realpath(engine->user, link.text, target.text))
        target.text[0] = '\0';
    return target;
}

int hf_postgresql_make_directory(const struct hf_driver_request *request, const char *path,
                                 struct hf_error *error)
{
    const char *user = request->engine.user;
    if (hf_copy_make_directory(user, path) && hf_theirs_access(user, path, W_OK) == 0)
        return 0;
    hf_error_set(error, "cannot create directory %s: %s; run `install -d -o %s -m 700 %s`", path,
                 strerror(errno), user, path);
    return -EACCES;
}

static int remove_if_empty(void *path)
{
    return rmdir(path) < 0 && (errno == ENOTEMPTY || errno == EEXIST);
}

struct hf_ship_path hf_postgresql_find_kept(const struct hf_driver_engine *engine, bool with_data)
{
    json_auto_t *oids =
        hf_ship_names(engine->user, hf_ship_path("%s/pg_tblspc", engine->data).text);
    json_auto_t *prefixes = json_pack("[s, s*]", "pg_wal/", with_data ? "" : NULL);
    for (size_t n = 0; n < json_array_size(oids); n++)
        hf_ship_add(prefixes, "pg_tblspc/%s/", json_string_value(json_array_get(oids, n)));
    for (size_t n = 0; n < json_array_size(prefixes); n++) {
        struct hf_ship_path path = hf_ship_path("%s/%s" HF_REPLACE_INSIDE, engine->data,
                                                json_string_value(json_array_get(prefixes, n)));
        if (hf_theirs_do(engine->user, remove_if_empty, path.text) > 0)
            return path;
    }
    return (struct hf_ship_path){""};
}

static bool claim_tablespace(void *argument, const char *oid)
{
    const struct claims *claims = argument;
    const struct hf_driver_engine *engine = &claims->request->engine;
    struct hf_postgresql_control control;
    char location[PATH_MAX];
    if (hf_theirs_realpath(engine->user, hf_ship_path("%s/pg_tblspc/%s", engine->data, oid).text,
                           location) &&
        hf_postgresql_ask_control(engine, &control) == 0)
        (void)json_object_set_new(claims->paths,
                                  hf_ship_path("%s/PG_%u_%u", location,
                                               hf_postgresql_data_version(claims->request),
                                               control.catalogue)
                                      .text,
                                  json_true());
    return true;
}

static int save(const struct claims *claims, struct hf_error *error)
{
    if (!json_object_size(claims->paths))
        return 0;
    char *text = json_dumps(claims->paths, JSON_COMPACT);
    int r = text ? hf_copy_data_write(claims->request, HF_CLAIMED_FILE, text) : -ENOMEM;
    free(text);
    if (r < 0)
        hf_error_set(error, "cannot write to %s: %s", claims->request->engine.data, strerror(-r));
    return r;
}

static int remove_claimed(void *paths)
{
    for (void *at = json_object_iter(paths); at; at = json_object_iter_next(paths, at))
        (void)hf_ship_remove(json_object_iter_key(at));
    return 0;
}

static int claim_empty(const struct claims *claims, const char *path, struct hf_error *error)
{
    int r = hf_postgresql_make_directory(claims->request, path, error);
    if (r < 0)
        return r;
    DIR *directory = hf_theirs_opendir(claims->request->engine.user, path);
    unsigned entries = 0; /* including . and .. */
    while (directory && entries <= 2 && readdir(directory))
        entries++;
    if (directory)
        (void)closedir(directory);
    if (entries == 2)
        return json_object_set_new(claims->paths, hf_ship_path("%s/.", path).text, json_true());
    hf_error_set(error, "cannot build the replica: %s is not empty; move or delete its contents",
                 path);
    return -ENOTEMPTY;
}

/* Fails if the directory would not be empty after the claimed paths are removed. */
static int check_claimable(const struct claims *claims, const char *path, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &claims->request->engine;
    char real[PATH_MAX];
    if (!path[0] || hf_path_within(engine->data, path) ||
        json_object_get(claims->paths, hf_ship_path("%s/.", path).text))
        return 0;
    int r = hf_postgresql_make_directory(claims->request, path, error);
    json_auto_t *names = r == 0 && hf_theirs_realpath(engine->user, path, real)
                             ? hf_ship_names(engine->user, path)
                             : NULL;
    for (size_t n = 0; n < json_array_size(names); n++) {
        struct hf_ship_path entry =
            hf_ship_path("%s/%s", real, json_string_value(json_array_get(names, n)));
        if (!json_object_get(claims->paths, entry.text)) {
            hf_error_set(error, "cannot rebuild the replica: %s is in the way; move or delete it",
                         entry.text);
            return -ENOTEMPTY;
        }
    }
    return r;
}

static int check_destinations(const struct claims *claims, json_t *tablespaces, const char *wal,
                              struct hf_error *error)
{
    if (!hf_postgresql_data_version(claims->request))
        return 0;
    int r = check_claimable(claims, wal, error);
    for (void *at = json_object_iter(tablespaces); at && r == 0;
         at = json_object_iter_next(tablespaces, at))
        r = check_claimable(claims, json_string_value(json_object_iter_value(at)), error);
    return r;
}

int hf_postgresql_clear_member(const struct hf_driver_request *request,
                               struct hf_data_verdict verdict, const char *cause,
                               json_t *tablespaces, const char *wal, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_t *saved =
        hf_ship_read(engine->user, hf_ship_path("%s/" HF_CLAIMED_FILE, engine->data).text);
    json_auto_t *paths = saved ? saved : json_object();
    struct claims claims = {request, paths};
    struct hf_ship_path own_wal = hf_postgresql_wal_directory(engine);
    struct hf_process_user user;
    int r = hf_process_find_user(engine->user, &user);
    if (r < 0) {
        hf_error_set(error, "user %s does not exist on this node", engine->user);
        return r;
    }
    /* pg_basebackup requires empty WAL and tablespace directories. */
    struct hf_ship_path kept = hf_postgresql_find_kept(engine, false);
    if (kept.text[0]) {
        hf_error_set(error,
                     "cannot build the replica: %s has data from before a restore or upgrade; move "
                     "or delete it",
                     kept.text);
        return -ENOTEMPTY;
    }
    (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_tblspc", engine->data).text,
                                   claim_tablespace, &claims);
    if (own_wal.text[0] && !hf_path_within(engine->data, own_wal.text))
        (void)json_object_set_new(paths, hf_ship_path("%s/.", own_wal.text).text, json_true());
    if (check_destinations(&claims, tablespaces, wal, error) < 0 || save(&claims, error) < 0 ||
        hf_copy_data_begin(request, verdict, cause, &user, error) < 0)
        return -EIO;
    (void)hf_theirs_do(engine->user, remove_claimed, paths);
    r = wal[0] ? claim_empty(&claims, wal, error) : 0;
    for (void *at = json_object_iter(tablespaces); at && r == 0;
         at = json_object_iter_next(tablespaces, at))
        r = claim_empty(&claims, json_string_value(json_object_iter_value(at)), error);
    return r < 0 ? r : save(&claims, error);
}
