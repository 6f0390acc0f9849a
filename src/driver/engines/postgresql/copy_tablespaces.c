/*
 * copy_tablespaces.c - keeps a replica's tablespaces on its own disk, in DATA.tablespaces.
 *
 * A new replica gets them there through the tablespace mapping of pg_basebackup. A later CREATE
 * TABLESPACE record names a path on the primary's disk, which this node has not mounted, so replay
 * stops the server. Before the restart, that path becomes a link to the replica's directory. After
 * replay, the entry in pg_tblspc is pointed directly at that directory, so it works on every node.
 *
 * The path comes from the WAL. Root therefore creates links only below the members' mount points.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/disk/folder.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

static bool is_below(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return length && strncmp(path, directory, length) == 0 && path[length] == '/';
}

/* Outside the data directory if possible, because pgBackRest rejects tablespaces inside it. */
static struct hf_ship_path home_of(const struct hf_driver_request *request)
{
    for (uint32_t d = 0; d < request->disk_count; d++)
        if (strcmp(request->disks[d].mount, request->engine.data) == 0)
            return hf_ship_path("%s/.holdfast.tablespaces", request->engine.data);
    return hf_ship_path("%s.tablespaces", request->engine.data);
}

static struct hf_ship_path target_of(const struct hf_driver_request *request, const char *location)
{
    uint64_t hash = UINT64_C(14695981039346656037); /* FNV-1a */
    for (; *location; location++)
        hash = (hash ^ (uint8_t)*location) * UINT64_C(1099511628211);
    return hf_ship_path("%s/%016" PRIx64, home_of(request).text, hash);
}

static int make_target(const struct hf_driver_request *request, const char *target,
                       struct hf_error *error)
{
    struct hf_ship_path home = home_of(request);
    struct hf_process_user user;
    const char *name = request->engine.user;
    if (hf_theirs_mkdir(name, home.text, 0700) < 0 && errno != EEXIST &&
        hf_process_find_user(name, &user) == 0)
        (void)hf_folder_make(home.text, user.uid, user.gid);
    if (hf_theirs_mkdir(name, target, 0700) == 0 || errno == EEXIST)
        return 0;
    hf_error_set(error, "cannot create tablespace directory %s: %s", target, strerror(errno));
    return -EIO;
}

static void add_escaped(struct hf_strbuf *out, const char *path)
{
    hf_strbuf_add(out, "=");
    for (; *path; path++)
        hf_strbuf_addf(out, "%s%c", *path == '=' ? "\\" : "", *path);
}

int hf_postgresql_map_tablespace(const struct hf_driver_request *request, const char *location,
                                 struct hf_server_command *command, struct hf_error *error)
{
    struct hf_ship_path target = target_of(request, location);
    struct hf_strbuf HF_STRBUF_CLEANUP paths;
    hf_strbuf_init(&paths);
    add_escaped(&paths, location);
    add_escaped(&paths, target.text);
    if (hf_strbuf_ok(&paths) && hf_server_add(command, "-T%s", paths.data + 1))
        return make_target(request, target.text, error);
    hf_error_set(error, "cannot build the replica: the primary has too many tablespaces");
    return -E2BIG;
}

static bool exists(const char *user, const char *path)
{
    return hf_theirs_access(user, path, F_OK) == 0;
}

bool hf_postgresql_same_file(const char *user, const char *first, const char *second)
{
    struct stat a, b;
    return hf_theirs_stat(user, first, &a) == 0 && hf_theirs_stat(user, second, &b) == 0 &&
           a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

int hf_postgresql_redirect_tablespace(const struct hf_driver_request *request, const char *location,
                                      struct hf_error *error)
{
    const struct hf_driver_copy *copy = &request->copy;
    const char *user = request->engine.user;
    struct hf_ship_path target = target_of(request, location);
    bool allowed = false;
    if (copy->replicated && exists(user, location))
        return 0;
    if (copy->replicated)
        return hf_postgresql_make_directory(request, location, error) < 0 ? -ENOENT : 1;
    if (exists(user, target.text)
            ? hf_postgresql_same_file(user, location, target.text)
            : exists(user, location) || !hf_postgresql_has_file(&request->engine, "standby.signal"))
        return 0;
    for (size_t m = 0; m < sizeof(copy->mounts) / sizeof(copy->mounts[0]); m++)
        allowed |= is_below(location, copy->mounts[m]);
    if (allowed && make_target(request, target.text, error) < 0)
        return -EIO;
    if (allowed && hf_postgresql_link_as_root(target.text, location) &&
        hf_postgresql_same_file(user, location, target.text))
        return 1;
    hf_error_set(error,
                 "cannot replay CREATE TABLESPACE: %s is not available on this node, so the "
                 "replica must be rebuilt",
                 location);
    return -ENOENT;
}

struct walk {
    const struct hf_driver_request *request;
    json_t *obsolete; /* directories to remove */
};

static struct hf_ship_path location_of(const struct hf_driver_engine *engine, const char *oid)
{
    struct hf_ship_path location = {""};
    (void)hf_theirs_readlink(engine->user, hf_ship_path("%s/pg_tblspc/%s", engine->data, oid).text,
                             location.text, sizeof(location.text) - 1);
    return location;
}

static void each_tablespace(struct walk *walk, bool (*each)(void *walk, const char *oid))
{
    const struct hf_driver_engine *engine = &walk->request->engine;
    (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_tblspc", engine->data).text,
                                   each, walk);
}

/* Runs as the engine's user. */
static bool relink(void *argument, const char *oid)
{
    const struct walk *walk = argument;
    const struct hf_driver_engine *engine = &walk->request->engine;
    struct hf_ship_path location = location_of(engine, oid);
    struct hf_ship_path target = target_of(walk->request, location.text);
    struct hf_ship_path draft = hf_ship_path("%s/link", home_of(walk->request).text);
    if (!exists(engine->user, target.text) ||
        (exists(engine->user, location.text) &&
         !hf_postgresql_same_file(engine->user, location.text, target.text)))
        return true;
    (void)unlink(draft.text);
    if (symlink(target.text, draft.text) == 0)
        (void)rename(draft.text, hf_ship_path("%s/pg_tblspc/%s", engine->data, oid).text);
    return true;
}

static int relink_all(void *walk)
{
    each_tablespace(walk, relink);
    return 0;
}

void hf_postgresql_relink_tablespaces(const struct hf_driver_request *request)
{
    if (request->copy.role != HF_COPY_NONE && !request->copy.replicated)
        (void)hf_theirs_do(request->engine.user, relink_all, &(struct walk){.request = request});
}

/* A former primary has tablespaces at their original locations. */
static bool list_original(void *argument, const char *oid)
{
    const struct walk *walk = argument;
    const struct hf_driver_request *request = walk->request;
    struct hf_ship_path location = location_of(&request->engine, oid);
    struct hf_postgresql_control control;
    for (uint32_t d = 0; d < request->disk_count; d++)
        if (is_below(location.text, request->disks[d].mount) &&
            hf_postgresql_ask_control(&request->engine, &control) == 0)
            hf_ship_add(walk->obsolete, "%s/PG_%u_%u", location.text,
                        hf_postgresql_data_version(request), control.catalogue);
    return true;
}

static int remove_obsolete(void *argument)
{
    const struct walk *walk = argument;
    for (size_t n = 0; n < json_array_size(walk->obsolete); n++)
        (void)hf_ship_remove(json_string_value(json_array_get(walk->obsolete, n)));
    return 0;
}

int hf_postgresql_clear_data(const struct hf_driver_request *request,
                             struct hf_data_verdict verdict, const char *cause,
                             const struct hf_process_user *user, struct hf_error *error)
{
    json_auto_t *obsolete = json_pack("[s]", home_of(request).text);
    struct walk walk = {request, obsolete};
    each_tablespace(&walk, list_original);
    int r = hf_copy_data_begin(request, verdict, cause, user, error);
    if (r == 0)
        (void)hf_theirs_do(user->name, remove_obsolete, &walk);
    return r;
}
