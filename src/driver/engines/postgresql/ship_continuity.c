/* ship_continuity.c - keeps the WAL archive continuous across switchovers and major upgrades. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"

#define TIMELINE_DIGITS 8
#define SHARED_FILE ".shared" /* in log/: segment names of different systems have collided */

void hf_postgresql_ship_engine(const struct hf_ship *ship, struct hf_driver_engine *ret)
{
    *ret = (struct hf_driver_engine){0};
    hf_cut(ret->data, sizeof(ret->data), "%s", ship->data);
    hf_cut(ret->user, sizeof(ret->user), "%s", ship->user);
    hf_cut(ret->bindir, sizeof(ret->bindir), "%s", hf_json_text(ship->order, "bindir"));
}

int hf_postgresql_ship_control(const struct hf_ship *ship, struct hf_postgresql_control *ret)
{
    struct hf_driver_engine engine;
    hf_postgresql_ship_engine(ship, &engine);
    return hf_postgresql_ask_control(&engine, ret);
}

static bool has_timeline(const struct hf_ship *ship, const char *log, const char *history,
                         uint64_t system)
{
    json_auto_t *names = hf_ship_names(NULL, log);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_segment_header header;
        if (hf_postgresql_is_segment(name) && strncmp(name, history, TIMELINE_DIGITS) == 0 &&
            hf_postgresql_read_segment(ship->user, hf_ship_path("%s/%s", log, name).text,
                                       &header) &&
            header.system == system)
            return true;
    }
    return !names;
}

static bool is_plain(const struct hf_ship *ship, const char *name)
{
    return !hf_ship_is_remote(ship->home) &&
           hf_theirs_access(ship->user, hf_ship_path("%s/log/%s", ship->home, name).text, F_OK) ==
               0;
}

/* The system identifier of an archived segment; 0 for any other file. */
static uint64_t system_of_file(const struct hf_ship *ship, const char *name)
{
    struct hf_segment_header header;
    struct hf_stored stored;
    const char *suffix = name + strspn(name, "0123456789ABCDEF");
    if (hf_archive_parse(name, &stored))
        return suffix[0] == '.' && suffix[1 + strspn(suffix + 1, "0123456789")] == '-'
                   ? strtoull(suffix + 1, NULL, 10)
                   : 0;
    return !hf_ship_is_remote(ship->home) &&
                   hf_postgresql_read_segment(
                       ship->user, hf_ship_path("%s/log/%s", ship->home, name).text, &header)
               ? header.system
               : 0;
}

static bool is_foreign(const struct hf_ship *ship, const char *name, uint64_t system)
{
    uint64_t found = system_of_file(ship, name);
    return found && found != system;
}

static uint64_t system_of_point(const json_t *point)
{
    const char *slash = strchr(hf_json_text(point, "layout"), '/');
    return slash ? strtoull(slash + 1, NULL, 10) : 0;
}

struct hf_ship_path hf_postgresql_identify(const json_t *base)
{
    uint64_t system = system_of_point(base);
    return system ? hf_ship_path("%" PRIu64, system) : (struct hf_ship_path){""};
}

/* pg_upgrade continues at the old WAL position. Backups from Holdfast 0.1 record no version. */
bool hf_postgresql_continues(const json_t *base, const json_t *preceding)
{
    uint64_t major = hf_json_uint(preceding, "major");
    return (!major || hf_json_uint(base, "major") > major) &&
           hf_json_uint(base, "position") > hf_json_uint(preceding, "position");
}

/* Whether a plain file of this name, with other contents, is from another system. */
static bool may_share_name(struct hf_ship *ship, const char *name, uint64_t system)
{
    struct hf_ship_path log = hf_ship_path("%s/log", ship->home);
    json_auto_t *empty = json_object();
    if (strstr(name, ".history"))
        return hf_archive_has(ship, hf_ship_path("%s.%" PRIu64, name, system).text) ||
               !has_timeline(ship, log.text, name, system);
    return strstr(name, ".backup") ||
           (is_foreign(ship, name, system) &&
            (is_plain(ship, SHARED_FILE) ||
             hf_ship_write(empty, log.text, SHARED_FILE, true, &ship->error) == 0));
}

static void add_file(json_t *files, const char *path, uint64_t system)
{
    (void)json_array_append_new(
        files, json_pack("[s, o]", path, json_sprintf("%s.%" PRIu64, basename(path), system)));
}

/* The files that the archiver will ask for next. */
static void add_ready(const char *path, uint64_t system, json_t *files)
{
    int length = (int)(basename(path) - path);
    json_auto_t *names = hf_ship_names(NULL, hf_ship_path("%.*sarchive_status", length, path).text);
    for (size_t n = 0; n < json_array_size(names) && json_array_size(files) < HF_ARCHIVE_BATCH;
         n++) {
        const char *name = json_string_value(json_array_get(names, n));
        const char *suffix = strstr(name, ".ready");
        struct hf_ship_path next =
            hf_ship_path("%.*s%.*s", length, path, suffix ? (int)(suffix - name) : 0, name);
        if (suffix && strcmp(next.text, path) > 0 && !strstr(name, ".history"))
            add_file(files, next.text, system);
    }
}

/* initdb and pg_upgrade start again at timeline 1, with a new system identifier. An encoded file is
 * therefore named NAME.IDENTIFIER, and so is a plain file whose name an earlier system has taken.
 */
int hf_postgresql_put(struct hf_ship *ship, const char *path)
{
    const char *name = basename(path);
    uint64_t system = hf_postgresql_system_in(ship, ship->data);
    json_auto_t *files = json_array();
    int r = hf_owner_renew(ship);
    if (r < 0)
        return r;
    /* Every member must archive the same bytes, also one that has been promoted since. */
    r = strstr(name, ".history") ? hf_postgresql_untag_history(ship->user, path) : 0;
    if (r < 0)
        return hf_ship_fail(ship, "%s: %s", path, strerror(-r));
    /* The comparison with a plain file writes an unencrypted draft, so a forged one must not count.
     */
    if (!hf_archive_encodes(ship) || (is_plain(ship, name) && hf_archive_has(ship, name))) {
        r = hf_ship_put(path, hf_ship_path("%s/log", ship->home).text, name, &ship->error);
        hf_archive_forget();
        bool needs_tag = r == 0 && hf_archive_encodes(ship) && hf_access_encrypts();
        if (!needs_tag && (r != -EEXIST || !system || !may_share_name(ship, name, system)))
            return r;
    }
    if (!system)
        return hf_ship_fail(ship, "cannot read %s/global/pg_control", ship->data);
    add_file(files, path, system);
    if (hf_ship_is_remote(ship->home))
        add_ready(path, system, files);
    return hf_archive_put(ship, HF_ARCHIVE_LOG, files, hf_postgresql_summarize);
}

/* Whether the archive has a history file of this database, under the name that it sets. */
static bool has_history(const struct hf_ship *ship, uint32_t timeline, uint64_t system,
                        struct hf_ship_path *ret_stored)
{
    *ret_stored = hf_ship_path("%08X.history.%" PRIu64, timeline, system);
    if (hf_archive_has(ship, ret_stored->text))
        return true;
    *ret_stored = hf_ship_path("%08X.history", timeline);
    return is_plain(ship, ret_stored->text) &&
           has_timeline(ship, hf_ship_path("%s/log", ship->home).text, ret_stored->text, system);
}

int hf_postgresql_archive_conflicts(struct hf_ship *ship, uint32_t timeline, uint64_t system)
{
    static char local[1U << 18];
    static char archived[sizeof(local)];
    struct hf_ship_path stored;
    struct hf_ship_path wal = hf_ship_path("%s/pg_wal", ship->data);
    if (!has_history(ship, timeline, system, &stored))
        return 0;
    if (hf_theirs_text(ship->user, hf_ship_path("%s/%08X.history", wal.text, timeline).text, local,
                       sizeof(local)) < 0)
        return 0;
    int fd = hf_archive_open(ship, HF_ARCHIVE_LOG, stored.text);
    if (fd == -ENOKEY)
        return fd;
    ssize_t length = fd < 0 ? -1 : pread(fd, archived, sizeof(archived) - 1, 0);
    hf_ship_close(&fd);
    if (length < 0)
        return hf_ship_fail(ship, "cannot read %s in %s/log", stored.text, ship->home);
    archived[length] = '\0';
    return hf_postgresql_histories_conflict(local, archived);
}

/* Returns 1 if another server has archived that timeline, 0 if not, or a negative errno. Two
 * restores to the same point have equal history files, but the second one is still queued. */
static int is_taken(struct hf_ship *ship, uint32_t timeline, uint64_t system)
{
    struct hf_ship_path stored;
    struct hf_ship_path ready =
        hf_ship_path("%s/pg_wal/archive_status/%08X.history.ready", ship->data, timeline);
    return hf_theirs_access(ship->user, ready.text, F_OK) == 0
               ? has_history(ship, timeline, system, &stored)
               : hf_postgresql_archive_conflicts(ship, timeline, system);
}

/* A promotion takes the next timeline number without asking the archive. */
int hf_postgresql_check_continuation(struct hf_ship *ship, const json_t *names)
{
    struct hf_driver_engine engine;
    struct hf_ship_path stored;
    hf_postgresql_ship_engine(ship, &engine);
    uint32_t own = hf_postgresql_timelines(&engine).written;
    uint64_t system = hf_postgresql_system_in(ship, ship->data);
    for (size_t n = 0; n < json_array_size(names); n++) {
        char *suffix = NULL;
        uint32_t timeline =
            (uint32_t)strtoul(json_string_value(json_array_get(names, n)), &suffix, 16);
        if (strncmp(suffix, ".history", strlen(".history")) != 0)
            continue;
        int r = timeline > own ? has_history(ship, timeline, system, &stored)
                               : is_taken(ship, timeline, system);
        /* This cluster will never write on an earlier timeline, whose key may be gone. */
        if (r != 0 && !(r == -ENOKEY && timeline < own))
            return r < 0 ? r
                         : hf_ship_fail(ship,
                                        "another cluster has archived timeline %u, which this "
                                        "cluster needs %s",
                                        timeline, timeline > own ? "for a later promotion" : "now");
    }
    return 0;
}

struct hf_ship_path hf_postgresql_name_suffix(const struct hf_ship *ship, const json_t *cut)
{
    struct hf_ship_path suffix = hf_ship_path(".%" PRIu64, system_of_point(cut));
    struct hf_ship_path history =
        hf_ship_path("%08X.history%s", (unsigned)hf_json_int(cut, "line"), suffix.text);
    return is_plain(ship, SHARED_FILE) || is_plain(ship, history.text) ? suffix
                                                                       : (struct hf_ship_path){""};
}

/* Without a collision so far, only the last file can be foreign: it may be about to cause the
 * first.
 */
void hf_postgresql_stored_names(const struct hf_ship *ship, const json_t *point, json_t *names)
{
    uint64_t system = system_of_point(point);
    bool may_collide = true;
    bool shared = is_plain(ship, SHARED_FILE);
    for (size_t n = json_array_size(names); system && n-- > 0;) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_ship_path own = hf_ship_path("%s.%" PRIu64, name, system);
        if (hf_archive_has(ship, own.text) ||
            (may_collide && hf_archive_has(ship, name) && is_foreign(ship, name, system)))
            (void)json_string_set(json_array_get(names, n), own.text);
        else
            may_collide = shared;
    }
}

struct hf_ship_path hf_postgresql_stored_name(const struct hf_ship *ship, const json_t *point,
                                              const char *name)
{
    json_auto_t *names = json_pack("[s]", name);
    hf_postgresql_stored_names(ship, point, names);
    return hf_ship_path("%s", names ? json_string_value(json_array_get(names, 0)) : "");
}

bool hf_postgresql_is_orphan(const struct hf_ship *ship, const json_t *bases, const char *name)
{
    struct hf_postgresql_control control;
    uint64_t system = system_of_file(ship, name);
    for (size_t b = 0; b < json_array_size(bases); b++) {
        const json_t *base = json_array_get(bases, b);
        if (json_object_get(base, "kept") && system_of_point(base) == system)
            return false;
    }
    return system && json_array_size(bases) && hf_postgresql_ship_control(ship, &control) == 0 &&
           control.system != system;
}

/* After a rewind, pg_control is the source's, and recovery begins at the earlier backup_label. */
static bool is_before_redo(const struct hf_ship *ship, const char *path, uint64_t redo)
{
    struct hf_segment_header header;
    char needed[HF_WAL_NAME_MAX];
    if (!hf_postgresql_is_segment(basename(path)) ||
        hf_theirs_access(ship->user, hf_ship_path("%s/backup_label", ship->data).text, F_OK) == 0 ||
        !hf_postgresql_read_segment(ship->user, path, &header))
        return false;
    hf_wal_name(0, redo, header.segment_bytes, needed);
    return strcmp(basename(path) + TIMELINE_DIGITS, needed + TIMELINE_DIGITS) < 0;
}

/* Runs as the engine's user. A file that recovery still needs is copied instead of moved. */
static int spool_file(struct hf_ship *ship, const char *name, uint64_t redo)
{
    struct hf_ship_path spool = hf_ship_path("%s/" HF_POSTGRESQL_SPOOL, ship->data);
    struct hf_ship_path path = hf_ship_path("%s/pg_wal/%s", ship->data, name);
    if (mkdir(spool.text, 0700) < 0 && errno != EEXIST)
        return hf_ship_fail(ship, "cannot create %s: %s", spool.text, strerror(errno));
    if (is_before_redo(ship, path.text, redo) &&
        rename(path.text, hf_ship_path("%s/%s", spool.text, name).text) == 0)
        return 0;
    int r = hf_ship_put(path.text, spool.text, name, &ship->error);
    return r == -ENOENT ? 0 : r; /* an interrupted run may have moved it */
}

/* A standby marks the WAL that it receives as done, so a .ready file dates from its time as the
 * primary. It does not archive such a segment, and recycles it at its next restartpoint. */
static int spool_ready(struct hf_ship *ship, uint64_t redo)
{
    struct hf_ship_path status = hf_ship_path("%s/pg_wal/archive_status", ship->data);
    json_auto_t *names = hf_ship_names(NULL, status.text), *flags = json_array();
    if (hf_theirs_access(ship->user, hf_ship_path("%s/standby.signal", ship->data).text, F_OK) < 0)
        return 0;
    if (!names || !redo)
        return hf_ship_fail(ship, "cannot read pg_control or %s", status.text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        const char *suffix = strstr(name, ".ready");
        if (!suffix)
            continue;
        int r = spool_file(ship, hf_ship_path("%.*s", (int)(suffix - name), name).text, redo);
        if (r < 0)
            return r;
        hf_ship_add(flags, "%s/%s", status.text, name);
    }
    int r = json_array_size(flags)
                ? hf_ship_sync(hf_ship_path("%s/" HF_POSTGRESQL_SPOOL, ship->data).text)
                : 0;
    if (r < 0)
        return hf_ship_fail(ship, "cannot sync %s/" HF_POSTGRESQL_SPOOL ": %s", ship->data,
                            strerror(-r));
    for (size_t n = 0; n < json_array_size(flags); n++)
        (void)hf_theirs_unlink(ship->user, json_string_value(json_array_get(flags, n)));
    return 0;
}

int hf_postgresql_fill_spool(struct hf_ship *ship)
{
    struct hf_postgresql_control control;
    return spool_ready(ship, hf_postgresql_ship_control(ship, &control) == 0 ? control.redo : 0);
}

struct spooling {
    struct hf_ship ship;
    struct hf_postgresql_control control;
};

static int fill_spool(void *argument)
{
    struct spooling *spooling = argument;
    return spool_ready(&spooling->ship, spooling->control.redo);
}

/* pg_control is read first, because hf_theirs_do cannot run pg_controldata. */
void hf_postgresql_save_unarchived(const struct hf_driver_engine *engine)
{
    struct spooling spooling = {.ship = {.user = engine->user, .data = engine->data}};
    if (hf_postgresql_ask_control(engine, &spooling.control) == 0)
        (void)hf_theirs_do(engine->user, fill_spool, &spooling);
}

void hf_postgresql_queue_history(const char *user, const char *data)
{
    json_auto_t *names = hf_ship_names(user, hf_ship_path("%s/pg_wal", data).text);
    for (size_t n = json_array_size(names); n-- > 0;) {
        const char *name = json_string_value(json_array_get(names, n));
        if (strcmp(strchrnul(name, '.'), ".history") != 0)
            continue;
        struct hf_ship_path status = hf_ship_path("%s/pg_wal/archive_status/%s", data, name);
        if (hf_theirs_access(user, hf_ship_path("%s.done", status.text).text, F_OK) == 0)
            return;
        int fd = hf_theirs_open(user, hf_ship_path("%s.ready", status.text).text,
                                O_WRONLY | O_CREAT, 0600);
        if (fd >= 0)
            (void)close(fd);
        return;
    }
}
