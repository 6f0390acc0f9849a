/*
 * ship.c - MariaDB has no archiver: its binary log is shipped from here; base backups, marks.
 *
 * How far that has come stands in the data directory, and so moves with it. A commit is in the
 * binary log before anybody learns of it, so a cut is the length of the newest file while the
 * server is frozen. A transaction of which only a part was written by then is rolled back by the
 * restore.
 */
#include <endian.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/shipper.h"

#define RECORD HF_MARIADB_RECORD
/* A new line begins with files of this age, because no base backup needs older ones. */
#define RECENT_S 600
#define PUSH_MS 10000U /* after which a push reports how far it is */
#define EMPTY 4u       /* bytes before a file's first event */

static struct {
    struct hf_ship_path stem;      /* of the files' paths */
    unsigned server, line, number; /* of the newest file */
    uint64_t offset;
} log_now;

unsigned hf_mariadb_file_number(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot && !dot[1 + strspn(dot + 1, "0123456789")] ? (unsigned)strtoul(dot + 1, NULL, 10)
                                                          : 0;
}

struct hf_ship_path hf_mariadb_ship_directory(const struct hf_ship *ship)
{
    struct hf_ship_path directory = {""};
    (void)hf_server_directory(hf_json_text(ship->order, "serves"), directory.text,
                              sizeof(directory.text));
    return directory;
}

static int connect_to(struct hf_ship *ship)
{
    int r = hf_mariadb_ship_open(ship, hf_mariadb_ship_directory(ship).text, NULL);
    return r < 0 ? r : hf_ship_become(ship);
}

static unsigned line_from(const struct timespec *time)
{
    return ((unsigned)time->tv_sec * 2654435761U + (unsigned)time->tv_nsec + log_now.server) |
           1U << 31;
}

/* A directory made by mariadb-backup numbers its logs from 1 again, so it gets a line of its own.
 * Jobs that run before the line is recorded all derive the same one. */
static unsigned find_line(const struct hf_ship *ship)
{
    struct stat found;
    json_auto_t *record = hf_ship_read(NULL, hf_ship_path("%s/" RECORD, ship->data).text);
    if (hf_json_int(record, json_object_get(record, "server") ? "server" : "line") ==
        log_now.server)
        return (unsigned)hf_json_int(record, "line");
    if (hf_theirs_stat(ship->user, hf_ship_path("%s/backup-my.cnf", ship->data).text, &found) == 0)
        return line_from(&found.st_ctim);
    return log_now.server;
}

static int find_log(struct hf_ship *ship)
{
    json_auto_t *rows = json_array();
    int r =
        hf_mariadb_ship_ask(ship,
                            "SELECT @@log_bin_basename, @@global.server_id," HF_SQL_ENCRYPTS HF_SQL(
                                "", ", @@gtid_mode = 'ON'"),
                            rows);
    if (r < 0 || (r = hf_mariadb_ship_ask(ship, hf_dialect_log_status(ship->connection), rows)) < 0)
        return r;
    if (json_array_size(rows) < 2)
        return hf_ship_fail(
            ship, "the server was started without a binary log; make sure that my.cnf does not "
                  "disable log_bin, then restart the instance");
    if (hf_ship_cell(rows, 0, 2)[0] == '1')
        return hf_ship_fail(ship, "an encrypted binary log cannot be restored; turn off "
                                  "encrypt_binlog or binlog_encryption");
    if (hf_ship_cell(rows, 1, 2)[0] || hf_ship_cell(rows, 1, 3)[0])
        return hf_ship_fail(ship, "binlog_do_db or binlog_ignore_db excludes changes from the "
                                  "binary log; remove the setting");
    if (json_array_size(json_array_get(rows, 0)) > 3 && hf_ship_cell(rows, 0, 3)[0] == '0')
        return hf_ship_fail(ship, "the server was started without GTIDs; restart the instance");
    log_now.stem = hf_ship_path("%s", hf_ship_cell(rows, 0, 0));
    log_now.server = (unsigned)strtoul(hf_ship_cell(rows, 0, 1), NULL, 10);
    log_now.line = find_line(ship);
    log_now.number = hf_mariadb_file_number(hf_ship_cell(rows, 1, 0));
    log_now.offset = strtoull(hf_ship_cell(rows, 1, 1), NULL, 10);
    return 0;
}

static struct hf_ship_path path_of(unsigned number)
{
    return hf_ship_path("%s.%06u", log_now.stem.text, number);
}

static struct hf_ship_path shipped_name(unsigned number)
{
    return hf_ship_path(HF_MARIADB_SHIPPED, log_now.line, number);
}

/* Returns the time of the file's first event, or 0 if it cannot be read. */
static uint32_t creation_time(const struct hf_ship *ship, const char *stem, unsigned number)
{
    uint32_t seconds = 0;
    int fd = hf_theirs_open(ship->user, hf_ship_path("%s.%06u", stem, number).text, O_RDONLY, 0);
    if (fd < 0)
        return 0;
    bool complete = pread(fd, &seconds, sizeof(seconds), EMPTY) == (ssize_t)sizeof(seconds);
    (void)close(fd);
    return complete ? le32toh(seconds) : 0;
}

/* "created" has its own file number, because an older version advances "next" without it. */
static int write_record(struct hf_ship *ship, json_t *record)
{
    unsigned next = (unsigned)hf_json_int(record, "next");
    if (hf_json_int(record, "created_file") != next) {
        hf_ship_set_number(record, "created_file", next);
        hf_ship_set_number(record, "created", creation_time(ship, log_now.stem.text, next));
    }
    return hf_ship_write(record, ship->data, RECORD, true, &ship->error);
}

bool hf_mariadb_log_was_replaced(const struct hf_ship *ship, const json_t *record, const char *stem)
{
    uint32_t found = creation_time(ship, stem, (unsigned)hf_json_int(record, "created_file"));
    return found && hf_json_uint(record, "created") && found != hf_json_uint(record, "created");
}

/* "next": the first file that is not shipped. What went elsewhere does not count. */
static json_t *read_record(const struct hf_ship *ship)
{
    struct stat found;
    json_t *record = hf_ship_read(NULL, hf_ship_path("%s/" RECORD, ship->data).text);
    const char *to = ship->by_commands ? hf_json_text(ship->order, "archive") : ship->home;
    if (!hf_json_is(record, "to", to) || hf_json_int(record, "line") != log_now.line ||
        hf_json_int(record, "next") > log_now.number) {
        json_decref(record);
        record = json_pack("{s:s, s:I}", "to", to, "line", (json_int_t)log_now.line);
    }
    hf_ship_set_number(record, "server", log_now.server);
    hf_ship_set_text(record, "stem", log_now.stem.text);
    unsigned next = log_now.number;
    while (!hf_json_int(record, "next") && next > 1 &&
           hf_theirs_stat(ship->user, path_of(next - 1).text, &found) == 0 &&
           (ship->by_commands || found.st_mtime + RECENT_S > time(NULL)))
        next--;
    if (!hf_json_int(record, "next"))
        hf_ship_set_number(record, "next", next);
    return record;
}

static int look(struct hf_ship *ship, json_t *ret)
{
    int r = find_log(ship);
    if (r < 0)
        return r;
    json_auto_t *record = read_record(ship);
    uint64_t bytes = 0, lag_ms = 0, now_ms = hf_wall_ms();
    struct stat found;
    for (unsigned n = (unsigned)hf_json_int(record, "next"); n < log_now.number; n++) {
        if (hf_theirs_stat(ship->user, path_of(n).text, &found) < 0)
            continue;
        if (!bytes && now_ms > (uint64_t)found.st_mtime * 1000)
            lag_ms = now_ms - (uint64_t)found.st_mtime * 1000;
        bytes += (uint64_t)found.st_size;
    }
    hf_ship_set_number(ret, "waiting_bytes", bytes);
    hf_ship_set_number(ret, "lag_ms", lag_ms);
    hf_ship_set_text(ret, "last", hf_json_text(record, "last"));
    hf_ship_set_number(ret, "shipped_ms", hf_json_uint(record, "shipped_ms"));
    return 0;
}

static int push_one(struct hf_ship *ship, unsigned number)
{
    struct hf_ship_path path = path_of(number), name = shipped_name(number);
    if (!ship->by_commands)
        return hf_mariadb_archive(ship, path.text, name.text);
    /* Tools store a file by the name that it has. */
    struct hf_ship_path folder = hf_mariadb_ship_directory(ship);
    struct hf_ship_path named = hf_ship_path("%s/%s", folder.text, name.text);
    (void)hf_theirs_unlink(ship->user, named.text);
    int r = hf_ship_run(ship, NULL, json_pack("[s, s, s, s]", "ln", "-s", path.text, named.text));
    if (r == 0)
        r = hf_ship_shell(ship, "archive", ship->data,
                          (const char *[]){"p", named.text, "f", name.text, NULL});
    (void)hf_theirs_unlink(ship->user, named.text);
    return r;
}

/* MariaDB logs only the start time of an autocommit statement. If it commits in a file that was
 * begun later, a restore can at least tell that it ran for long (restore_time.c). Statements
 * that wait for a replica or a backup do not count, because a rotation could wait too. */
static bool has_long_statement(struct hf_ship *ship, uint64_t file_age_ms)
{
    json_auto_t *rows = json_array();
    if (hf_ship_dialect(ship)->kind == HF_ENGINE_MARIADB)
        (void)hf_mariadb_ship_ask(
            ship,
            hf_ship_path("SELECT 1 FROM information_schema.processlist WHERE command IN ('Query', "
                         "'Execute') AND time_ms BETWEEN 2000 AND %llu AND info RLIKE "
                         "'(?is)^([[:space:]]|/[*].*?[*]/)*(insert|update|delete|replace|load)' "
                         "AND NOT EXISTS (SELECT 1 FROM information_schema.processlist WHERE state "
                         "RLIKE 'semi-sync|backup lock') LIMIT 1",
                         (unsigned long long)file_age_ms + 2000)
                .text,
            rows);
    return json_array_size(rows) > 0;
}

/* Finishes a file that has something in it, once it is old enough. */
static int switch_file(struct hf_ship *ship, json_t *record, bool *ret_changed)
{
    json_auto_t *rows = json_array();
    uint64_t now_ms = hf_wall_ms(), then_ms = hf_json_uint(record, "switched_ms");
    int r = hf_mariadb_ship_ask(
        ship, "SELECT MD5(" HF_SQL("@@gtid_binlog_state", "@@global.gtid_executed") ")", rows);
    bool due = strcmp(hf_ship_cell(rows, 0, 0), hf_json_text(record, "state")) != 0 &&
               now_ms - then_ms >= HF_SHIP_SWITCH_S * 1000u;
    if (r < 0 || (!due && !has_long_statement(ship, now_ms - then_ms)))
        return r;
    hf_ship_set_text(record, "state", hf_ship_cell(rows, 0, 0));
    hf_ship_set_number(record, "switched_ms", now_ms);
    *ret_changed = true;
    r = hf_mariadb_ship_rotate(ship);
    return r < 0 ? r : find_log(ship);
}

/* Removes archived files after the server's expiry, or after a day if it has none. From 11.4 on, a
 * server does not apply its own expiry unless a replica is connected. While a replica needs older
 * files, only copy_purge.c removes any. */
static void purge(struct hf_ship *ship, unsigned next)
{
    json_auto_t *rows = json_array();
    struct stat found;
    if (hf_theirs_stat(ship->user, path_of(next).text, &found) < 0 ||
        hf_mariadb_ship_ask(ship,
                            "SELECT" HF_SQL_EXPIRY_S "FROM DUAL WHERE IS_FREE_LOCK(" HF_GATE_RULE
                            ") OR IS_USED_LOCK(" HF_GATE_NEAR ")",
                            rows) < 0 ||
        !json_array_size(rows))
        return;
    uint64_t expiry_s = strtoull(hf_ship_cell(rows, 0, 0), NULL, 10);
    uint64_t before_s = hf_wall_ms() / 1000 - (expiry_s ? expiry_s : HF_MARIADB_KEEP_S);
    if ((uint64_t)found.st_mtime < before_s)
        before_s = (uint64_t)found.st_mtime;
    if (hf_mariadb_ship_ask(ship, "SET time_zone = '+00:00'", NULL) == 0)
        (void)hf_mariadb_ship_ask(ship,
                                  hf_ship_path("PURGE BINARY LOGS BEFORE FROM_UNIXTIME(%llu)",
                                               (unsigned long long)before_s)
                                      .text,
                                  NULL);
}

/* The server reuses archived file numbers, for example after RESET MASTER or a reverted snapshot.
 * A new line leaves the old files alone and causes a new base backup. */
static int start_new_line(struct hf_ship *ship)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    log_now.line = line_from(&now);
    json_auto_t *record = read_record(ship);
    hf_ship_set_number(record, "next", log_now.number);
    return write_record(ship, record);
}

/* Another primary may have continued this line (ship_join.c), and this server may have purged its
 * own file of that number since. */
static bool was_continued(const struct hf_ship *ship, unsigned next)
{
    return !ship->by_commands && hf_theirs_access(ship->user, path_of(next).text, F_OK) < 0 &&
           errno == ENOENT && hf_archive_has(ship, shipped_name(next).text);
}

/* True if the server's current file number is archived already, or if a different file has taken
 * the number of one that was not archived yet. */
static bool number_is_reused(const struct hf_ship *ship)
{
    json_auto_t *record = hf_ship_read(NULL, hf_ship_path("%s/" RECORD, ship->data).text);
    return (hf_json_int(record, "line") == log_now.line &&
            (hf_json_int(record, "next") > log_now.number ||
             hf_mariadb_log_was_replaced(ship, record, log_now.stem.text) ||
             was_continued(ship, (unsigned)hf_json_int(record, "next")))) ||
           (!ship->by_commands && hf_archive_has(ship, shipped_name(log_now.number).text));
}

static int check_line(struct hf_ship *ship)
{
    int r = find_log(ship);
    return r == 0 && number_is_reused(ship) ? start_new_line(ship) : r;
}

/* A file that the server has removed by itself is a gap: only a newer base backup gets over it, and
 * "gap" makes the layout another one, so that one is taken. */
static int push_all(struct hf_ship *ship)
{
    bool changed = false;
    int r = check_line(ship);
    if (r < 0)
        return r;
    json_auto_t *record = read_record(ship);
    unsigned first = (unsigned)hf_json_int(record, "next"), next = first;
    r = switch_file(ship, record, &changed);
    if (r == 0 && changed)
        r = write_record(ship, record);
    uint64_t until_ms = hf_monotonic_ms() + PUSH_MS;
    for (; r == 0 && next < log_now.number && hf_left_ms(until_ms); next++) {
        if (hf_theirs_access(ship->user, path_of(next).text, F_OK) < 0 && errno == ENOENT)
            hf_ship_set_text(record, "gap", shipped_name(next).text);
        else if ((r = push_one(ship, next)) < 0)
            break;
        hf_ship_set_number(record, "next", next + 1);
        hf_ship_set_text(record, "last", shipped_name(next).text);
        hf_ship_set_number(record, "shipped_ms", hf_wall_ms());
        r = write_record(ship, record);
    }
    if (r == 0 && next > first)
        purge(ship, next);
    if (r == 0)
        return next < log_now.number;
    return r == -EEXIST ? start_new_line(ship) : r;
}

/* A mark ships as well: one at a time. */
static int locked(struct hf_ship *ship, int (*work)(struct hf_ship *ship))
{
    struct hf_ship_path lock =
        hf_ship_path("%s/" HF_MARIADB_SOCKET ".ship", hf_mariadb_ship_directory(ship).text,
                     hf_engine(hf_ship_dialect(ship)->kind)->word);
    int fd = hf_theirs_open(ship->user, lock.text, O_RDWR | O_CREAT, 0600);
    if (fd < 0)
        return hf_ship_fail(ship, "%s: %s", lock.text, strerror(errno));
    int r = flock(fd, LOCK_EX) < 0 ? hf_ship_fail(ship, "%s: %s", lock.text, strerror(errno))
                                   : work(ship);
    (void)close(fd);
    return r;
}

static int push(struct hf_ship *ship)
{
    return locked(ship, push_all);
}

/* A base backup or a restore point must not be on a line that the archiver is about to leave. The
 * lock is taken only in that case, because a slow archive command can hold it for a long time. */
static int aim(struct hf_ship *ship)
{
    int r = find_log(ship);
    return r == 0 && number_is_reused(ship) ? locked(ship, check_line) : r;
}

static void tell_point(const struct hf_ship *ship, json_t *ret)
{
    json_auto_t *record = read_record(ship);
    hf_ship_set_number(ret, "line", log_now.line);
    hf_ship_set_number(ret, "position",
                       (uint64_t)log_now.number << HF_MARIADB_OFFSET_BITS | log_now.offset);
    hf_ship_set_text(ret, "file", shipped_name(log_now.number).text);
    hf_ship_set_layout(ship, "", hf_json_text(record, "gap"), ret);
}

static int point(struct hf_ship *ship, json_t *ret)
{
    int r = aim(ship);
    if (r == 0)
        tell_point(ship, ret);
    return r;
}

static int cut(struct hf_ship *ship)
{
    struct stat found;
    while (hf_theirs_stat(ship->user, path_of(log_now.number + 1).text, &found) == 0)
        log_now.number++;
    if (errno != ENOENT || hf_theirs_stat(ship->user, path_of(log_now.number).text, &found) < 0)
        return hf_ship_fail(ship, "%s: %s", path_of(log_now.number).text, strerror(errno));
    log_now.offset = (uint64_t)found.st_size > EMPTY ? (uint64_t)found.st_size : EMPTY;
    return 0;
}

static int describe(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    int r = hf_mariadb_ship_ask(ship,
                                "SELECT @@lower_case_table_names," HF_SQL(
                                    "@@gtid_slave_pos <> '' AND @@report_host <> ''", "FALSE"),
                                rows);
    (void)json_object_set_new(ret, "was_replica", json_boolean(hf_ship_cell(rows, 0, 1)[0] == '1'));
    hf_ship_set_text(ret, "lower_case", hf_ship_cell(rows, 0, 0));
    return r < 0 ? r : hf_mariadb_record_settings(ship, ret);
}

/* A replica that was built from a dump has its own system tables. Backups from Holdfast 0.1 do not
 * record whether the server was a replica. */
static bool continues(const json_t *backup, const json_t *preceding)
{
    (void)preceding;
    return !json_is_false(json_object_get(backup, "was_replica"));
}

static int seal(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *prepared = json_array();
    int r = hf_mariadb_ship_ask(ship, "XA RECOVER", prepared);
    if (r == 0)
        r = hf_mariadb_ship_rotate(ship);
    if (r == 0)
        r = describe(ship, ret);
    if (r < 0)
        return r;
    tell_point(ship, ret);
    return json_object_update_new(ret, json_pack("{s:o, s:O}", "at",
                                                 json_sprintf("%s:%llu", hf_json_text(ret, "file"),
                                                              (unsigned long long)log_now.offset),
                                                 "prepared", prepared));
}

static unsigned next_to_push(const struct hf_ship *ship)
{
    json_auto_t *record = read_record(ship);
    return (unsigned)hf_json_int(record, "next");
}

/* A restore point has to be recorded promptly, so it leaves a backlog to the look job. */
static bool is_shipped(struct hf_ship *ship, const json_t *at)
{
    unsigned number = hf_mariadb_file_number(hf_json_text(at, "file"));
    int r = aim(ship);
    if (r == 0 && (!json_object_get(at, "frozen_ms") || next_to_push(ship) == number))
        r = push(ship);
    while (r > 0 && next_to_push(ship) <= number)
        r = push(ship);
    if (r < 0)
        return false;
    json_auto_t *now = json_object();
    tell_point(ship, now);
    return next_to_push(ship) > number && hf_json_int(at, "line") == log_now.line &&
           hf_json_is(now, "layout", hf_json_text(at, "layout"));
}

static uint64_t sequence(const char *file, json_int_t *ret_line)
{
    *ret_line = (json_int_t)strtoul(file, NULL, 10);
    return hf_mariadb_file_number(hf_archive_name_of(file).text);
}

static int base(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    return hf_ship_dialect(ship)->base(ship, directory, manifest);
}

static int base_request(struct hf_ship *ship, json_t *at)
{
    int r = hf_mariadb_summarize_tables(ship, at);
    return r < 0 ? r : hf_ship_dialect(ship)->base_request(ship, at);
}

static int has_replayed(struct hf_ship *ship, const json_t *request)
{
    if (hf_theirs_access(ship->user, hf_ship_path("%s/" HF_MARIADB_FILTERED, ship->data).text,
                         F_OK) == 0)
        return hf_ship_fail(ship, "the replica has had a replication filter");
    if (hf_theirs_access(ship->user, hf_ship_path("%s/" HF_MARIADB_SKIPPED, ship->data).text,
                         F_OK) == 0)
        return hf_ship_fail(ship, "the replica has skipped changes");
    int r = hf_ship_dialect(ship)->has_replayed(ship, request);
    return r > 0 && hf_mariadb_compare_tables(ship, request) < 0 ? -EIO : r;
}

static int adopt_base(struct hf_ship *ship, const json_t *request, json_t *manifest)
{
    int r = hf_mariadb_ship_ask(ship, "DO 0", NULL); /* replaces a lost session */
    return r < 0 ? r : hf_ship_dialect(ship)->adopt_base(ship, request, manifest);
}

const struct hf_shipper hf_mariadb_shipper = {
    .connect = connect_to,
    .check = find_log,
    .look = look,
    .push = push,
    .point = point,
    .base = base,
    .base_request = base_request,
    .has_replayed = has_replayed,
    .adopt_base = adopt_base,
    .config_files = hf_mariadb_config_files,
    .archive_received = hf_mariadb_archive_missing,
    .join = hf_mariadb_join,
    .identify = hf_mariadb_identify,
    .continues = continues,
    .log_is_corrupt = hf_mariadb_log_is_corrupt,
    .base_is_corrupt = hf_mariadb_base_is_corrupt,
    .verify_external = hf_mariadb_verify_external,
    .aim = aim,
    .cut = cut,
    .seal = seal,
    .is_shipped = is_shipped,
    .sequence = sequence,
    .needs = hf_mariadb_needs,
    .by_hand = hf_mariadb_by_hand,
    .describe = describe,
    .extend = hf_mariadb_extend,
    .locate = hf_mariadb_locate,
    .archive_rest = hf_mariadb_archive_rest,
    .stopped_line = hf_mariadb_stopped_line,
    .keep_settings = hf_mariadb_keep_settings,
    .serves = hf_mariadb_serves,
    .classify = hf_mariadb_classify_data,
    .has_no_commits = hf_mariadb_has_no_commits,
    .unpack = hf_mariadb_unpack,
    .recover = hf_mariadb_recover,
    .command = hf_mariadb_configure_restored,
    .reach = hf_mariadb_reach,
    .query = hf_mariadb_query,
    .databases = "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN "
                 "('information_schema', 'performance_schema', 'sys', 'mysql') ORDER BY 1",
    .prepared = "XA RECOVER",
    .stop_signal = SIGTERM,
};
