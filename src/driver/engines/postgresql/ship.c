/*
 * ship.c - PostgreSQL's log is shipped by its own archiver, which this watches; base backups,
 * marks.
 *
 * A cut is the position of the first record that is not in the mark. The server tells a position
 * before the freeze; the records from there on are read from its files (wal.h), so an idle server's
 * cut is that very position. After the thaw it writes a restore point, at or behind the cut, and
 * finishes the file: a recovery has a record to stop before, and that the reading reaches this one
 * shows that the reading is right.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <libpq-fe.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/preload.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/server.h"

#define BYTES(setting) "pg_size_bytes(current_setting('" setting "'))"
#define PREPARED "SELECT gid FROM pg_prepared_xacts ORDER BY prepared LIMIT 50"
#define READY "FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'"

static struct hf_wal wal; /* of the one mark that a process takes part in */

static void disable_timeouts(PGconn *connection)
{
    int version = PQserverVersion(connection);
    if (version >= 140000)
        PQclear(PQexec(connection, version >= 170000
                                       ? "SET idle_session_timeout = 0; SET transaction_timeout = 0"
                                       : "SET idle_session_timeout = 0"));
}

int hf_postgresql_ship_open(struct hf_ship *ship, const char *sockets, unsigned port,
                            const char *database)
{
    char number[16];
    (void)snprintf(number, sizeof(number), "%u", port);
    const char *const names[] = {"host",    "port", "user", "dbname", "application_name",
                                 "options", NULL};
    const char *const values[] = {
        sockets,    number,
        ship->user, database ? database : "postgres",
        "holdfast", "-c statement_timeout=0 -c lock_timeout=0 -c client_encoding=UTF8",
        NULL};
    PQfinish(ship->connection);
    ship->connection = PQconnectdbParams(names, values, 0);
    disable_timeouts(ship->connection);
    return PQstatus(ship->connection) == CONNECTION_OK
               ? 0
               : hf_ship_fail(ship, "%s", PQerrorMessage(ship->connection));
}

int hf_postgresql_ship_ask(struct hf_ship *ship, const char *statement, json_t *rows)
{
    PGresult *result = PQexecParams(ship->connection, statement, 0, NULL, NULL, NULL, NULL, 0);
    if (ship->reconnects && PQstatus(ship->connection) == CONNECTION_BAD) {
        PQclear(result);
        PQreset(ship->connection);
        disable_timeouts(ship->connection);
        result = PQexecParams(ship->connection, statement, 0, NULL, NULL, NULL, NULL, 0);
    }
    ExecStatusType status = PQresultStatus(result);
    int r = status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK
                ? 0
                : hf_ship_fail(ship, "%s", PQerrorMessage(ship->connection));
    for (int row = 0; r == 0 && rows && row < PQntuples(result); row++) {
        json_t *cells = json_array();
        for (int c = 0; c < PQnfields(result); c++)
            (void)json_array_append_new(cells, PQgetisnull(result, row, c)
                                                   ? json_null()
                                                   : hf_ship_string(PQgetvalue(result, row, c)));
        (void)json_array_append_new(rows, cells);
    }
    PQclear(result);
    return r;
}

static uint64_t number(const json_t *rows, size_t column)
{
    return strtoull(hf_ship_cell(rows, 0, column), NULL, 10);
}

struct hf_ship_path hf_postgresql_ship_sockets(const struct hf_ship *ship)
{
    struct hf_ship_path path = {""};
    (void)hf_server_directory(hf_json_text(ship->order, "serves"), path.text, sizeof(path.text));
    return path;
}

static int connect_to(struct hf_ship *ship)
{
    int r = hf_ship_become(ship);
    return r < 0 ? r
                 : hf_postgresql_ship_open(ship, hf_postgresql_ship_sockets(ship).text,
                                           (unsigned)hf_json_int(ship->order, "port"), NULL);
}

static int check(struct hf_ship *ship)
{
    json_auto_t *rows = json_array();
    int r =
        hf_postgresql_ship_ask(ship,
                               "SELECT current_setting('archive_command'), pg_is_in_recovery(), "
                               "coalesce(current_setting('archive_library', true), '')",
                               rows);
    if (r < 0)
        return r;
    if (strcmp(hf_ship_cell(rows, 0, 0), hf_json_text(ship->order, "command")) != 0)
        return hf_ship_fail(ship, "the server was started before the archiving settings changed; "
                                  "restart the instance to apply them");
    if (hf_ship_cell(rows, 0, 2)[0])
        return hf_ship_fail(
            ship, "archive_library overrides Holdfast's archive_command; remove that setting");
    return hf_ship_cell(rows, 0, 1)[0] == 't'
               ? hf_ship_fail(ship, "the server is a standby and does not archive WAL")
               : 0;
}

/* The archiver's command has said why in the server's log. */
static void tell_fault(const struct hf_ship *ship, const char *file, json_t *ret)
{
    static char text[HF_SERVER_LOG_MAX + 1];
    char log[HF_DRIVER_PATH_MAX] = "";
    const char *said = "";
    (void)hf_server_log(hf_json_text(ship->order, "serves"), "postgresql", log, sizeof(log));
    text[hf_server_read_log(log, 0, text)] = '\0';
    const char *before = "";
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;
         before = line[0] ? line : before)
        if (strstr(line, "archive command ") && strstr(line, "LOG: ") && !strstr(before, ":  "))
            said = before;
    hf_ship_set_text(ret, "fault",
                     hf_ship_path("the archive command failed for %s%s%.400s (see %s)", file,
                                  said[0] ? ": " : "", said, log)
                         .text);
}

/* The checkpointer enforces archive_timeout. If it went to sleep while the server was starting, it
 * sleeps for the whole checkpoint_timeout. SIGUSR1 only wakes it, whereas a reload would also
 * apply pending edits of the configuration. */
static void wake_checkpointer(struct hf_ship *ship)
{
    json_auto_t *rows = json_array();
    (void)hf_postgresql_ship_ask(
        ship, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'", rows);
    pid_t pid = (pid_t)number(rows, 0);
    if (pid > 0)
        (void)kill(pid, SIGUSR1);
}

/* Reports only where the command is set, because it may contain a password. */
static void find_replaced_command(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    (void)hf_postgresql_ship_ask(ship,
                                 "SELECT setting, sourcefile || ':' || sourceline, setting ~ "
                                 "'^(|:|cd [.]|(/usr)?(/bin/)?true)$' FROM pg_file_settings WHERE "
                                 "lower(name) = 'archive_command' ORDER BY seqno DESC LIMIT 1",
                                 rows);
    if (hf_ship_cell(rows, 0, 2)[0] == 'f' &&
        strcmp(hf_ship_cell(rows, 0, 0), hf_json_text(ship->order, "command")) != 0)
        hf_ship_set_text(ret, "replaced_command", hf_ship_cell(rows, 0, 1));
}

static int look(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    int r = hf_postgresql_ship_ask(
        ship,
        "SELECT files * " BYTES(
            "wal_segment_size") ", (1000 * extract(epoch FROM greatest(now() - "
                                "oldest, '0')))::bigint, last_archived_wal, (1000 * extract(epoch "
                                "FROM last_archived_time))"
                                "::bigint, files > 0 AND last_failed_time > "
                                "coalesce(last_archived_time, '-infinity'), "
                                "last_failed_wal FROM pg_stat_archiver, (SELECT count(*) AS files, "
                                "min(modification) AS "
                                "oldest " READY ") AS ready",
        rows);
    if (r < 0)
        return r;
    hf_ship_set_number(ret, "waiting_bytes", number(rows, 0));
    hf_ship_set_number(ret, "lag_ms", number(rows, 1));
    hf_ship_set_text(ret, "last", hf_ship_cell(rows, 0, 2));
    hf_ship_set_number(ret, "shipped_ms", number(rows, 3));
    if (hf_ship_cell(rows, 0, 4)[0] == 't')
        tell_fault(ship, hf_ship_cell(rows, 0, 5), ret);
    wake_checkpointer(ship);
    find_replaced_command(ship, ret);
    return 0;
}

static int point(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    int r = hf_postgresql_ship_ask(
        ship,
        "SELECT pg_walfile_name(at), at - '0/0', (SELECT string_agg(oid::text, ' ' ORDER BY oid) "
        "FROM pg_tablespace WHERE oid >= 16384), " BYTES(
            "wal_segment_size") ", "
                                "current_setting('wal_block_size'), (SELECT system_identifier FROM "
                                "pg_control_system()) FROM "
                                "pg_current_wal_insert_lsn() AS at",
        rows);
    if (r < 0)
        return r;
    wal = (struct hf_wal){.user = ship->user,
                          .data = ship->data,
                          .next = number(rows, 1),
                          .file_bytes = number(rows, 3),
                          .page_bytes = number(rows, 4)};
    if (sscanf(hf_ship_cell(rows, 0, 0), "%8X", &wal.timeline) != 1 || !wal.file_bytes)
        return hf_ship_fail(ship, "cannot determine the current WAL position");
    hf_ship_set_number(ret, "line", wal.timeline);
    hf_ship_set_number(ret, "position", wal.next);
    hf_ship_set_text(ret, "file", hf_ship_cell(rows, 0, 0));
    hf_ship_set_number(ret, "file_bytes", wal.file_bytes);
    hf_ship_set_layout(ship, hf_ship_cell(rows, 0, 5), hf_ship_cell(rows, 0, 2), ret);
    return 0;
}

static int config_files(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    int r = hf_postgresql_ship_ask(ship, hf_postgresql_files_sql, rows);
    (void)json_object_update_new(ret, json_loads(hf_ship_cell(rows, 0, 0), 0, NULL));
    return r;
}

static int cut(struct hf_ship *ship)
{
    int r = hf_wal_advance(&wal);
    return r < 0 ? hf_ship_fail(ship, "cannot read %s/pg_wal: %s", ship->data, strerror(-r)) : 0;
}

static int aim(struct hf_ship *ship)
{
    json_auto_t *rows = json_array(), *now = json_object();
    int r = hf_postgresql_ship_ask(ship, "SHOW synchronous_commit", rows);
    if (r == 0 && strcmp(hf_ship_cell(rows, 0, 0), "off") == 0)
        return hf_ship_fail(ship, "with synchronous_commit = off, a restore point could miss "
                                  "acknowledged commits; remove that setting");
    return r < 0 ? r : point(ship, now);
}

/* Each line of a history file has a timeline, and where the next one left it. */
static json_t *forks(const struct hf_ship *ship)
{
    static char text[1 << 18];
    json_t *found = json_object();
    unsigned line, high, low;
    text[0] = '\0';
    (void)hf_theirs_text(ship->user,
                         hf_ship_path("%s/pg_wal/%08X.history", ship->data, wal.timeline).text,
                         text, sizeof(text));
    for (char *rest = text, *row; (row = strsep(&rest, "\n")) != NULL;)
        if (sscanf(row, "%u %X/%X", &line, &high, &low) == 3)
            hf_ship_set_number(found, hf_ship_path("%u", line).text, (uint64_t)high << 32 | low);
    return found;
}

/* The segment before the oldest one that is still being written or waits for the archiver. */
static int archived(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    char name[HF_WAL_NAME_MAX];
    unsigned high, low;
    int r = point(ship, ret);
    if (r == 0)
        r = hf_postgresql_ship_ask(ship,
                                   "SELECT least(min(substr(name, 9, 16) COLLATE \"C\"), "
                                   "substr(pg_walfile_name(pg_current_wal_insert_lsn()), 9)) " READY
                                   " AND length(name) = 30",
                                   rows);
    if (r < 0 || sscanf(hf_ship_cell(rows, 0, 0), "%8X%8X", &high, &low) != 2)
        return -EIO;
    hf_wal_name(wal.timeline, ((uint64_t)high << 32) + low * wal.file_bytes - 1, wal.file_bytes,
                name);
    hf_ship_set_text(ret, "file", name);
    return json_object_set_new(ret, "forks", forks(ship));
}

/* What a server needs to replay this log, and to answer about its data. */
static int note_settings(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    json_t *settings = json_object();
    int r = hf_postgresql_ship_ask(
        ship,
        "SELECT name, " HF_WITHOUT_MODULE_SQL " FROM pg_settings WHERE name IN ("
        "'max_prepared_transactions', 'max_locks_per_transaction', "
        "'max_connections', 'shared_preload_libraries') OR (source <> 'default' AND name IN ("
        "'dynamic_library_path', 'extension_control_path', 'allow_in_place_tablespaces'))",
        rows);
    for (size_t row = 0; row < json_array_size(rows); row++)
        hf_ship_set_text(settings, hf_ship_cell(rows, row, 0), hf_ship_cell(rows, row, 1));
    (void)json_object_set_new(ret, "settings", settings);
    return r;
}

static int describe(struct hf_ship *ship, json_t *ret)
{
    (void)json_object_set_new(ret, "forks", forks(ship));
    hf_ship_set_number(ret, "major", (unsigned)PQserverVersion(ship->connection) / 10000);
    return note_settings(ship, ret);
}

static int seal(struct hf_ship *ship, json_t *ret)
{
    char file[HF_WAL_NAME_MAX];
    json_auto_t *rows = json_array(), *prepared = json_array();
    struct hf_wal at = wal, check = wal;
    int r = hf_postgresql_ship_ask(ship, PREPARED, prepared);
    if (r == 0)
        r = hf_postgresql_ship_ask(ship, "SELECT pg_create_restore_point('holdfast') - '0/0'",
                                   rows);
    if (r == 0)
        r = hf_postgresql_ship_ask(ship, "SELECT pg_switch_wal()", NULL);
    if (r < 0)
        return r;
    uint64_t end = number(rows, 0);
    if (hf_wal_advance(&check) < 0 || check.next < end || at.next >= end)
        return hf_ship_fail(ship, "cannot read the WAL that follows the restore point");
    if ((r = point(ship, ret)) < 0 || (r = note_settings(ship, ret)) < 0)
        return r;
    hf_wal_name(at.timeline, end - 1, at.file_bytes, file);
    hf_ship_set_text(ret, "file", file);
    hf_ship_set_number(ret, "position", at.next);
    return json_object_update_new(
        ret, json_pack("{s:o, s:o, s:O}", "at",
                       json_sprintf("%X/%X", (unsigned)(at.next >> 32), (unsigned)at.next), "forks",
                       forks(ship), "prepared", prepared));
}

/* The server notes a finished file as ready before it answers who finished it. */
static bool is_shipped(struct hf_ship *ship, const json_t *at)
{
    json_auto_t *rows = json_array();
    struct hf_ship_path question = hf_ship_path(
        "SELECT count(*) %s AND name COLLATE \"C\" <= '%s.ready'", READY, hf_json_text(at, "file"));
    return hf_postgresql_ship_ask(ship, question.text, rows) == 0 && number(rows, 0) == 0;
}

/* Also of FILE.partial and FILE.OFFSET.backup; TIMELINE.history has none. */
static uint64_t sequence(const char *file, json_int_t *ret_line)
{
    uint64_t found = 0;
    *ret_line = 0;
    return strspn(file, "0123456789ABCDEF") == 24 && sscanf(file + 8, "%16" SCNx64, &found) == 1
               ? found
               : 0;
}

const struct hf_shipper hf_postgresql_shipper = {
    .connect = connect_to,
    .check = check,
    .look = look,
    .point = point,
    .base = hf_postgresql_base,
    .base_request = hf_postgresql_base_request,
    .has_replayed = hf_postgresql_has_replayed,
    .adopt_base = hf_postgresql_adopt_base,
    .config_files = config_files,
    .put = hf_postgresql_put,
    .fill_spool = hf_postgresql_fill_spool,
    .archive_received = hf_postgresql_archive_received,
    .archived = archived,
    .spool = HF_POSTGRESQL_SPOOL,
    .check_continuation = hf_postgresql_check_continuation,
    .stored_names = hf_postgresql_stored_names,
    .is_orphan = hf_postgresql_is_orphan,
    .identify = hf_postgresql_identify,
    .continues = hf_postgresql_continues,
    .log_is_corrupt = hf_postgresql_log_is_corrupt,
    .base_is_corrupt = hf_postgresql_base_is_corrupt,
    .verify_external = hf_postgresql_verify_external,
    .aim = aim,
    .cut = cut,
    .seal = seal,
    .is_shipped = is_shipped,
    .sequence = sequence,
    .needs = hf_postgresql_needs,
    .by_hand = hf_postgresql_by_hand,
    .describe = describe,
    .extend = hf_postgresql_extend,
    .locate = hf_postgresql_locate,
    .archive_rest = hf_postgresql_archive_rest,
    .stopped_line = hf_postgresql_stopped_line,
    .keep_settings = hf_postgresql_keep_settings,
    .fingerprint = hf_postgresql_fingerprint,
    .serves = hf_postgresql_serves,
    .classify = hf_postgresql_classify_data,
    .has_no_commits = hf_postgresql_has_no_commits,
    .upgrade = &hf_postgresql_upgrader,
    .version = hf_postgresql_version_in,
    .unpack = hf_postgresql_unpack,
    .recover = hf_postgresql_recover,
    .command = hf_postgresql_restored,
    .reach = hf_postgresql_reach,
    .query = hf_postgresql_query,
    .databases = "SELECT datname FROM pg_database WHERE NOT datistemplate ORDER BY 1",
    .prepared = PREPARED,
    .stop_signal = SIGINT,
};
