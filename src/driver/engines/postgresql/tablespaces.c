/*
 * tablespaces.c - those for temporary files (temp_tablespaces), which may be on a fast disk of the
 * node: nothing in them outlives the server.
 *
 * In such a folder PG_VERSION_CATALOGUE has pgsql_tmp, and a folder for each database, whose
 * temporary tables are called t3_16401, others 16401. That counts where the server runs, or ran
 * last. A node to which the instance comes has no such folder, or one from an earlier time: there
 * counts what the last owner's server said, and without its word there may have been tables.
 *
 * Without its folder a server sorts elsewhere, but has no temporary tables; and a recovery that
 * comes by the making of the tablespace ends there. So the folder is made before a start.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/copy.h"

/* ---- What is in one ---- */

static bool is_no_table(void *user, const char *name)
{
    (void)user;
    return !isdigit((unsigned char)name[0]);
}

struct folder {
    const char *as, *path;
};

static bool has_only(const struct folder *above, const char *name,
                     bool (*each)(void *user, const char *name))
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", above->path, name);
    return hf_postgresql_each_entry(above->as, path, each, &(struct folder){above->as, path});
}

static bool database_has_none(void *user, const char *name)
{
    return has_only(user, name, is_no_table);
}

static bool version_has_none(void *user, const char *name)
{
    return strncmp(name, "PG_", 3) != 0 || has_only(user, name, database_has_none);
}

/* What the server says of each, in the words of request->needs: no path begins there, so that
 * nobody takes it for a file that a node must have. */
#define TEMPORARY "tablespace temporary "
#define TABLES "tablespace tables "

/* Fails where it cannot look into one: then nothing is said. */
static const char read_tablespaces[] =
    "SELECT pg_catalog.concat(CASE WHEN EXISTS (SELECT FROM "
    "pg_catalog.pg_tablespace_databases(t.oid) d, pg_catalog.pg_ls_dir(pg_catalog.concat("
    "'pg_tblspc/', t.oid, '/', v, '/', d), true, false) f WHERE f ~ '^[0-9]') THEN '" TABLES
    "' ELSE '" TEMPORARY "' END, pg_catalog.pg_tablespace_location(t.oid)) FROM "
    "pg_catalog.pg_tablespace t, pg_catalog.pg_ls_dir(pg_catalog.concat('pg_tblspc/', t.oid), "
    "true, false) v WHERE v ~ pg_catalog.concat('^PG_', pg_catalog.current_setting("
    "'server_version_num')::int / 10000, '_') ORDER BY 1";

static bool was_told(const char *needs, const char *what, const char *path)
{
    char line[PATH_MAX + 32];
    (void)snprintf(line, sizeof(line), "%s%s\n", what, path);
    return path[0] && strstr(needs, line);
}

/* Where a link leads; "": it is none. */
static void read_link(const char *user, const char *place, char ret[PATH_MAX])
{
    ssize_t length = hf_theirs_readlink(user, place, ret, PATH_MAX - 1);
    ret[length > 0 ? length : 0] = '\0';
}

bool hf_postgresql_is_temporary(const struct hf_driver_request *request, const char *tablespace)
{
    char place[PATH_MAX], path[PATH_MAX];
    (void)snprintf(place, sizeof(place), "%s/pg_tblspc/%s", request->engine.data, tablespace);
    const char *user = request->engine.user;
    read_link(user, place, path);
    return was_told(request->needs, TEMPORARY, path) ||
           (!was_told(request->needs, TABLES, path) && hf_theirs_access(user, place, F_OK) == 0 &&
            hf_postgresql_each_entry(user, place, version_has_none, &(struct folder){user, place}));
}

/* Only folders of the server's own user: root makes them on the next node. */
int hf_postgresql_tablespaces(const struct hf_driver_request *request, hf_server_ask_fn ask,
                              uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_process_user user;
    struct hf_strbuf HF_STRBUF_CLEANUP all;
    struct stat found;
    const char *line;
    hf_strbuf_init(&all);
    int r = hf_process_find_user(request->engine.user, &user);
    if (r == 0)
        r = hf_server_files(request, ask, read_tablespaces, until_ms, &all);
    char *rest = r == 0 && all.length ? all.data : NULL;
    while ((line = strsep(&rest, "\n")) != NULL)
        if (line[0] && hf_theirs_stat(user.name, strchr(line, '/'), &found) == 0 &&
            found.st_uid == user.uid)
            hf_strbuf_addf(out, "%s\n", line);
    return r;
}

/* ---- Making one ---- */

struct making {
    const struct hf_driver_request *request;
    const struct hf_process_user *user;
    char version[32]; /* PG_15_202209061 */
};

/* mkdir -p that follows no link. Returns a descriptor of the directory, or -1. */
static int open_as_root(const char *path, bool *ret_made)
{
    char parts[PATH_MAX];
    char *rest = parts;
    const char *part;
    (void)snprintf(parts, sizeof(parts), "%s", path + 1);
    int at = strstr(path, "/..") ? -1 : open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    while (at >= 0 && (part = strsep(&rest, "/")) != NULL) {
        *ret_made = mkdirat(at, part, 0755) == 0;
        int next = openat(at, part, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        (void)close(at);
        at = next;
    }
    return at;
}

bool hf_postgresql_link_as_root(const char *target, const char *path)
{
    char parent[PATH_MAX];
    const char *name = strrchr(path, '/') + 1;
    (void)snprintf(parent, sizeof(parent), "%.*s", (int)(name - path - 1), path);
    int at = parent[0] ? open_as_root(parent, &(bool){false}) : -1;
    if (at < 0)
        return false;
    (void)unlinkat(at, name, readlinkat(at, name, parent, sizeof(parent)) < 0 ? AT_REMOVEDIR : 0);
    bool linked = symlinkat(target, at, name) == 0;
    (void)close(at);
    return linked;
}

/* The previous owner has checked that the directory belonged to this user. */
static bool make_as_root(const struct hf_process_user *user, const char *path)
{
    bool made = false;
    int at = open_as_root(path, &made);
    made = made && at >= 0 && fchown(at, user->uid, user->gid) == 0 && fchmod(at, 0700) == 0;
    if (at >= 0)
        (void)close(at);
    return made;
}

static bool make_one(void *user, const char *name)
{
    const struct making *making = user;
    const char *data = making->request->engine.data;
    char place[PATH_MAX], path[PATH_MAX], whole[PATH_MAX + 40];
    (void)snprintf(place, sizeof(place), "%s/pg_tblspc/%s", data, name);
    read_link(making->user->name, place, path);
    (void)snprintf(whole, sizeof(whole), "%s/%s", path, making->version);
    if (was_told(making->request->needs, TEMPORARY, path) &&
        hf_theirs_access(making->user->name, whole, F_OK) < 0 &&
        !hf_copy_make_directory(making->user->name, whole) && make_as_root(making->user, path))
        (void)hf_copy_make_directory(making->user->name, whole);
    return true;
}

void hf_postgresql_make_temporary(const struct hf_driver_request *request,
                                  const struct hf_process_user *user)
{
    const char *data = request->engine.data;
    struct making making = {.request = request, .user = user};
    struct hf_postgresql_control control;
    char folder[PATH_MAX];
    unsigned version = 0;
    if (hf_postgresql_read_version(&request->engine, &version) < 0 ||
        hf_postgresql_ask_control(&request->engine, &control) < 0)
        return;
    (void)snprintf(making.version, sizeof(making.version), "PG_%u_%u", version, control.catalogue);
    (void)snprintf(folder, sizeof(folder), "%s/pg_tblspc", data);
    (void)hf_postgresql_each_entry(user->name, folder, make_one, &making);
}
