/* replace.c - prepares the replacement of a PostgreSQL data directory. */
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/server.h"

#define READ_MAP_MS 60000U

/* What the server or Holdfast creates in a data directory, apart from *.conf. */
#define GENERATED                                                                                  \
    "@(base|global|log|pg_*|PG_VERSION|postmaster.*|backup_*|tablespace_map*|current_logfiles|*."  \
    "signal|holdfast[.-]*|lost+found|core*)"

/* Where an entry of the data directory leads if it is a link or a mount point; otherwise "". */
static struct hf_ship_path target_of(const struct hf_ship *ship, const char *name)
{
    struct hf_ship_path entry = hf_ship_path("%s/%s", ship->data, name);
    struct hf_ship_path target = {""};
    struct stat own;
    struct stat data;
    if (hf_theirs_readlink(ship->user, entry.text, target.text, sizeof(target.text) - 1) > 0)
        return target.text[0] == '/' || hf_theirs_realpath(ship->user, entry.text, target.text)
                   ? target
                   : entry;
    bool mounted = hf_theirs_stat(ship->user, entry.text, &own) == 0 &&
                   hf_theirs_stat(ship->user, ship->data, &data) == 0 && own.st_dev != data.st_dev;
    return mounted ? entry : target;
}

/* The role is the directory that hf_postgresql_unpack fills. */
static int add_tablespace(struct hf_ship *ship, const json_t *request, const char *oid,
                          const char *path, const char *trusted, json_t *ret)
{
    struct stat tar = {0};
    json_t *about = json_pack("{s:s, s:o, s:o, s:b, s:s*}", "path", path, "link",
                              json_sprintf("pg_tblspc/%s", oid), "files",
                              json_sprintf("PG_%u_*", hf_postgresql_version_in(ship, ship->data)),
                              "logged", true, "trusted", trusted);
    if (hf_json_is(request, "action", "upgrade"))
        (void)json_object_set_new(about, "converted",
                                  json_sprintf("PG_%d_*", (int)hf_json_int(request, "version")));
    if (hf_json_is(request, "action", "restore")) {
        const char *base = hf_json_text(request, "base");
        json_auto_t *manifest = hf_base_manifest(ship, base);
        const json_t *stream =
            json_object_get(json_object_get(manifest, "streams"), hf_ship_path("%s.tar", oid).text);
        (void)hf_repo_stat(ship->user, hf_ship_path("%s/%s.tar", base, oid).text, &tar);
        hf_ship_set_number(about, "bytes",
                           stream ? hf_json_uint(stream, "bytes") : (uint64_t)tar.st_size);
    }
    return json_object_set_new(ret, hf_ship_path("tablespace-%s", oid).text, about) < 0
               ? hf_ship_fail(ship, "the path of tablespace %s is not UTF-8", oid)
               : 0;
}

/* The backup may be from another member, and a newer tablespace may have taken the directory. */
static bool is_available(const struct hf_ship *ship, const json_t *request, const char *path)
{
    json_auto_t *names = hf_ship_names(ship->user, path);
    return path[0] == '/' && !strchr(path, '\\') &&
           json_array_size(names) == hf_json_contains(names, "lost+found") &&
           (!json_array_size(json_object_get(request, "mounts")) ||
            hf_ship_on_disks(request, path));
}

/* The backup's tablespace_map in a static buffer, or NULL. */
static char *read_map(struct hf_ship *ship, const char *base)
{
    static char map[1U << 18];
    struct hf_server_command tar = {0};
    json_auto_t *manifest = hf_base_manifest(ship, base);
    if (!manifest)
        return NULL;
    if (json_object_get(manifest, "tablespace_map")) {
        hf_cut(map, sizeof(map), "%s", hf_json_text(manifest, "tablespace_map"));
        return map;
    }
    for (const char *const *word = HF_ARGV("/bin/tar", "-xO", "--occurrence", "tablespace_map");
         *word; word++)
        (void)hf_server_add(&tar, "%s", *word);
    return hf_server_add(&tar, "--file=%s/base.tar", base) &&
                   hf_server_ask_program(&tar, ship->user, hf_monotonic_ms() + READ_MAP_MS, map,
                                         sizeof(map)) == 0
               ? map
               : NULL;
}

/* Adds the backup's tablespaces that have been dropped or lost. */
static int add_missing(struct hf_ship *ship, const json_t *request, json_t *ret)
{
    const char *base = hf_json_text(request, "base");
    bool whole = hf_json_contains(json_object_get(request, "mounts"), ship->data);
    char *map = read_map(ship, base);
    if (!map)
        return hf_ship_fail(ship, "%s has no readable tablespace_map", base);
    for (char *rest = map; rest;) {
        char *path = strsep(&rest, "\n");
        const char *oid = strsep(&path, " ");
        if (!path || oid[strspn(oid, "0123456789")] ||
            json_object_get(ret, hf_ship_path("tablespace-%s", oid).text))
            continue;
        struct hf_ship_path home =
            hf_ship_path("%s%s.tablespaces", ship->data, whole ? "/.holdfast" : "");
        struct hf_ship_path other = hf_ship_path("%s/%s", home.text, oid);
        bool moves = hf_path_within(path, home.text) || !is_available(ship, request, path);
        if (add_tablespace(ship, request, oid, moves ? other.text : path, moves ? home.text : NULL,
                           ret) < 0)
            return -EIO;
    }
    return 0;
}

static int locations(struct hf_ship *ship, const json_t *request, json_t *ret)
{
    json_auto_t *oids = hf_ship_names(ship->user, hf_ship_path("%s/pg_tblspc", ship->data).text);
    struct hf_ship_path wal = target_of(ship, "pg_wal");
    bool in_backup = strchr(hf_json_text(request, "layout"), ' ') != NULL;
    /* An external tool, or a log that cannot be scanned, could overwrite the current tablespaces.
     */
    if (hf_json_is(request, "action", "restore") && (in_backup || json_array_size(oids)) &&
        (ship->by_commands || !hf_json_text(request, "base")[0]))
        return hf_ship_fail(ship, "the database has tablespaces and uses `backup: commands`");
    if (wal.text[0] &&
        json_object_set_new(
            ret, "pg_wal",
            json_pack("{s:s, s:s, s:s, s:i}", "path", wal.text, "link", "pg_wal", "files",
                      "@(+([0-9A-F])?(.*)|archive_status|summaries|RECOVERY*|xlogtemp.*|holdfast*)",
                      "bytes", 0)) < 0)
        return hf_ship_fail(ship, "the path of pg_wal is not UTF-8");
    for (size_t n = 0; n < json_array_size(oids); n++) {
        const char *oid = json_string_value(json_array_get(oids, n));
        struct hf_ship_path path = target_of(ship, hf_ship_path("pg_tblspc/%s", oid).text);
        if (path.text[0] && add_tablespace(ship, request, oid, path.text, NULL, ret) < 0)
            return -EIO;
    }
    return in_backup ? add_missing(ship, request, ret) : 0;
}

static int distribute(struct hf_ship *ship)
{
    if (!target_of(ship, "pg_wal").text[0])
        return 0;
    if (hf_ship_run(ship, ship->into,
                    json_pack("[s, s, s, s]", "cp", "-a", "data/pg_wal/.", "pg_wal/")) < 0)
        return -EIO;
    (void)hf_ship_remove(hf_ship_path("%s/data/pg_wal", ship->into).text);
    return hf_ship_run(ship, ship->into,
                       json_pack("[s, s, s, s]", "ln", "-sT", "../pg_wal", "data/pg_wal"));
}

const struct hf_data_layout hf_postgresql_layout = {locations, distribute, "pgsql_tmp"};

/* Only a clean shutdown finishes the current segment. */
int hf_postgresql_archive_rest(struct hf_ship *ship)
{
    struct hf_postgresql_control control;
    struct hf_ship_path status = hf_ship_path("%s/pg_wal/archive_status", ship->data);
    json_auto_t *names = hf_ship_names(NULL, status.text);
    if (!names)
        return errno == ENOENT ? 0 : hf_ship_fail(ship, "%s: %s", status.text, strerror(errno));
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        const char *suffix = strstr(name, ".ready");
        if (suffix &&
            hf_postgresql_put(
                ship, hf_ship_path("%s/pg_wal/%.*s", ship->data, (int)(suffix - name), name).text) <
                0)
            return -EIO;
    }
    if (hf_postgresql_ship_control(ship, &control) == 0 && control.crashed)
        return hf_ship_fail(ship, "the server did not shut down cleanly, so its last WAL segment "
                                  "is unfinished");
    return 0;
}

json_int_t hf_postgresql_stopped_line(struct hf_ship *ship)
{
    struct hf_postgresql_control control;
    return hf_postgresql_ship_control(ship, &control) == 0 ? control.timeline : 0;
}

/* Other files are copied too, because the settings can refer to certificates and include files. */
int hf_postgresql_copy_settings(struct hf_ship *ship)
{
    json_auto_t *names = hf_ship_names(NULL, ship->data);
    int r = 0;
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (fnmatch("*.@(conf|d)", name, FNM_EXTMATCH) == 0 ||
            fnmatch(GENERATED, name, FNM_EXTMATCH) != 0 ||
            (strcmp(name, HF_OWNER_RESTORED) == 0 && hf_json_is(ship->order, "kind", "upgrade")))
            r = hf_ship_run(ship, ship->data,
                            json_pack("[s, s, s, s, s, o]", "cp", "-a", "--remove-destination",
                                      "--", name, json_sprintf("%s/data", ship->into)));
    }
    return r;
}

/* pg_control begins with the system identifier in every version. */
uint64_t hf_postgresql_system_in(const struct hf_ship *ship, const char *data)
{
    uint64_t identifier = 0;
    int fd =
        hf_theirs_open(ship->user, hf_ship_path("%s/global/pg_control", data).text, O_RDONLY, 0);
    if (fd < 0)
        return 0;
    bool complete = read(fd, &identifier, sizeof(identifier)) == (ssize_t)sizeof(identifier);
    (void)close(fd);
    return complete ? identifier : 0;
}

/* The settings of another database or major version might not fit the restored data. */
int hf_postgresql_keep_settings(struct hf_ship *ship)
{
    bool same = hf_postgresql_system_in(ship, ship->data) ==
                hf_postgresql_system_in(ship, hf_ship_path("%s/data", ship->into).text);
    return same || hf_json_is(ship->order, "kind", "upgrade") ? hf_postgresql_copy_settings(ship)
                                                              : 0;
}

/* After a clean shutdown, the redo position is that of the last record. */
int hf_postgresql_fingerprint(struct hf_ship *ship, const char *data, json_t *ret)
{
    struct hf_postgresql_control control;
    struct hf_ship other = *ship;
    other.data = data;
    if (hf_postgresql_ship_control(&other, &control) < 0)
        return hf_ship_fail(ship, "cannot read %s/global/pg_control", data);
    hf_ship_set_text(ret, "system", hf_ship_path("%" PRId64, (int64_t)control.system).text);
    hf_ship_set_number(ret, "timeline", control.timeline);
    hf_ship_set_number(ret, "redo", control.redo);
    return 0;
}

/* A restore begins a timeline that the previous data cannot have, and an upgrade a new system. The
 * checkpoint after a promotion can take minutes, so the timeline comes from the current file. */
int hf_postgresql_serves(struct hf_ship *ship, const json_t *fingerprint)
{
    json_auto_t *rows = json_array();
    if (hf_postgresql_ship_ask(
            ship,
            "SELECT system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8), "
            "pg_current_wal_lsn() - '0/0' "
            "FROM pg_control_system()",
            rows) < 0)
        return -EIO;
    if (hf_json_is(fingerprint, "system", hf_ship_cell(rows, 0, 0)) &&
        strtoull(hf_ship_cell(rows, 0, 1), NULL, 16) >= hf_json_uint(fingerprint, "timeline") &&
        strtoull(hf_ship_cell(rows, 0, 2), NULL, 10) > hf_json_uint(fingerprint, "redo"))
        return 0;
    return hf_ship_fail(ship, "the server runs system %s on timeline %s, which is not the new data",
                        hf_ship_cell(rows, 0, 0), hf_ship_cell(rows, 0, 1));
}

enum hf_ship_data hf_postgresql_classify_data(const struct hf_ship *ship, const char *data)
{
    struct hf_postgresql_control control;
    struct hf_ship other = *ship;
    other.data = data;
    if (!hf_postgresql_system_in(ship, data))
        return HF_SHIP_NO_DATABASE;
    return hf_postgresql_ship_control(&other, &control) == 0 && control.stopped ? HF_SHIP_CLEAN
                                                                                : HF_SHIP_UNCLEAN;
}

static bool stop_at_commit(void *context, const struct hf_wal_record *record)
{
    bool *found = context;
    *found = record->commit || record->changes_prepared;
    return !*found;
}

/* Reads the WAL from the installed checkpoint on, across any promotions. It has to reach the latest
 * checkpoint, because segments before that one may have been removed. */
bool hf_postgresql_has_no_commits(struct hf_ship *ship, const json_t *fingerprint)
{
    struct hf_postgresql_control control;
    struct hf_segment_header header = {0};
    bool found = false;
    uint32_t first = (uint32_t)hf_json_uint(fingerprint, "timeline");
    uint32_t last = first;
    json_auto_t *names = hf_ship_names(NULL, hf_ship_path("%s/pg_wal", ship->data).text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (!hf_postgresql_is_segment(name))
            continue;
        uint32_t timeline = (uint32_t)strtoul(hf_ship_path("%.8s", name).text, NULL, 16);
        last = timeline > last ? timeline : last;
        if (!header.page_bytes &&
            !hf_postgresql_read_segment(
                ship->user, hf_ship_path("%s/pg_wal/%s", ship->data, name).text, &header))
            header.page_bytes = 0;
    }
    struct hf_wal wal = {.user = ship->user,
                         .data = ship->data,
                         .timeline = last,
                         .earlier = last - first,
                         .file_bytes = header.segment_bytes,
                         .page_bytes = header.page_bytes,
                         .next = hf_json_uint(fingerprint, "redo"),
                         .on_record = stop_at_commit,
                         .context = &found};
    return header.page_bytes && hf_postgresql_ship_control(ship, &control) == 0 &&
           hf_wal_advance(&wal) == 0 && !found && wal.next > control.redo;
}
