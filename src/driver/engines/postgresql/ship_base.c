/*
 * ship_base.c - takes a base backup with the replication protocol's BASE_BACKUP command.
 *
 * pg_basebackup can stream only a database without tablespaces. The server sends the positions, the
 * list of tablespaces, and a tar archive for each. Before version 15, every archive is a COPY of
 * its own and lacks the end marker. Since then, one COPY has messages that begin with a type byte.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <libpq-fe.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/ship/stream.h"

#define TYPED_MESSAGES 150000
#define TAR_END 1024
#define DATA_CORRUPTED "XX001"
#define BAD_PAGE "checksum verification failed in file \""
#define MANIFEST "backup_manifest"

struct backup {
    struct hf_ship *ship;
    const char *directory;
    json_t *manifest;
    PGconn *connection;
    struct hf_base_stream stream;
};

static int server_failed(const struct backup *backup)
{
    return hf_ship_fail(backup->ship, "the server cannot send a base backup: %s",
                        PQerrorMessage(backup->connection));
}

static int begin_stream(struct backup *backup, const char *name)
{
    int r = hf_base_close(backup->ship, &backup->stream, true, backup->manifest);
    return r < 0 ? r : hf_base_open(backup->ship, backup->directory, name, &backup->stream);
}

static int write_stream(struct backup *backup, const char *data, size_t size)
{
    int r = hf_stream_write_fd(&backup->stream.fd, data, size);
    return r < 0 ? hf_ship_fail(backup->ship, "cannot write to %s: %s", backup->directory,
                                strerror(-r))
                 : 0;
}

static int handle_message(struct backup *backup, const char *data, size_t size)
{
    if (PQserverVersion(backup->connection) < TYPED_MESSAGES)
        return write_stream(backup, data, size);
    if (data[0] == 'n' || data[0] == 'm')
        return begin_stream(backup, data[0] == 'n' ? basename(data + 1) : MANIFEST);
    return data[0] == 'd' ? write_stream(backup, data + 1, size - 1) : 0;
}

static int receive_copy(struct backup *backup)
{
    for (;;) {
        char *data = NULL;
        int size = PQgetCopyData(backup->connection, &data, 0);
        if (size < 0)
            return size == -1 ? 0 : server_failed(backup);
        int r = handle_message(backup, data, (size_t)size);
        PQfreemem(data);
        if (r < 0)
            return r;
    }
}

/* The n-th COPY is for the n-th tablespace, and the manifest follows them. */
static int receive_untyped(struct backup *backup, const PGresult *tablespaces, int n)
{
    static const char end[TAR_END];
    bool tar = n < PQntuples(tablespaces);
    const char *oid = tar ? PQgetvalue(tablespaces, n, 0) : "";
    int r =
        begin_stream(backup, tar ? hf_ship_path("%s.tar", oid[0] ? oid : "base").text : MANIFEST);
    if (r == 0)
        r = receive_copy(backup);
    return r == 0 && tar ? write_stream(backup, end, sizeof(end)) : r;
}

static uint64_t position_in(const PGresult *result)
{
    char *low = NULL;
    uint64_t high = strtoull(PQgetvalue(result, 0, 0), &low, 16);
    return high << 32 | strtoull(low + (*low == '/'), NULL, 16);
}

static void note_start(const struct backup *backup, const PGresult *start)
{
    hf_ship_set_number(backup->manifest, "start_position", position_in(start));
    hf_ship_set_number(backup->manifest, "start_line", strtoull(PQgetvalue(start, 0, 1), NULL, 10));
}

static void note_tablespaces(const struct backup *backup, const PGresult *tablespaces)
{
    struct hf_strbuf HF_STRBUF_CLEANUP map;
    hf_strbuf_init(&map);
    for (int n = 0; n < PQntuples(tablespaces); n++)
        if (!PQgetisnull(tablespaces, n, 0))
            hf_strbuf_addf(&map, "%s %s\n", PQgetvalue(tablespaces, n, 0),
                           PQgetvalue(tablespaces, n, 1));
    (void)json_object_set_new(backup->manifest, "tablespace_map", json_string(map.data));
}

/* The server reports bad pages with an error, after it has sent the complete backup. */
static bool only_reports_pages(const struct backup *backup, const PGresult *result)
{
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    return state && strcmp(state, DATA_CORRUPTED) == 0 &&
           json_object_get(backup->manifest, "corrupt") &&
           json_object_get(backup->manifest, "end_position");
}

static int receive_archives(struct backup *backup, const PGresult *tablespaces)
{
    bool typed = PQserverVersion(backup->connection) >= TYPED_MESSAGES;
    int r = 0;
    for (int n = 0; r == 0; n++) {
        PGresult *result = PQgetResult(backup->connection);
        ExecStatusType status =
            only_reports_pages(backup, result) ? PGRES_COMMAND_OK : PQresultStatus(result);
        if (status == PGRES_TUPLES_OK && PQntuples(result) == 1)
            hf_ship_set_number(backup->manifest, "end_position", position_in(result));
        PQclear(result);
        if (!result)
            break;
        if (status == PGRES_COPY_OUT)
            r = typed ? receive_copy(backup) : receive_untyped(backup, tablespaces, n);
        else if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK)
            r = server_failed(backup);
    }
    return r;
}

/* An encoded backup has checksums of its own, so the server need not compute a manifest. */
static int receive(struct backup *backup)
{
    const char *manifest = hf_archive_encodes(backup->ship) ? "no" : "yes";
    struct hf_ship_path command =
        PQserverVersion(backup->connection) >= TYPED_MESSAGES
            ? hf_ship_path("BASE_BACKUP (LABEL 'holdfast', CHECKPOINT 'fast', WAIT false, "
                           "TABLESPACE_MAP, MANIFEST '%s')",
                           manifest)
            : hf_ship_path("BASE_BACKUP LABEL 'holdfast' FAST NOWAIT TABLESPACE_MAP MANIFEST '%s'",
                           manifest);
    if (PQstatus(backup->connection) != CONNECTION_OK ||
        !PQsendQuery(backup->connection, command.text))
        return server_failed(backup);
    PGresult *start = PQgetResult(backup->connection);
    PGresult *tablespaces = PQntuples(start) == 1 ? PQgetResult(backup->connection) : NULL;
    int r = PQntuples(tablespaces) > 0 ? 0 : server_failed(backup);
    if (r == 0) {
        note_start(backup, start);
        note_tablespaces(backup, tablespaces);
        r = receive_archives(backup, tablespaces);
    }
    PQclear(start);
    PQclear(tablespaces);
    return r;
}

/* Only the server's warnings name the files with bad pages. */
static void note_corruption(void *user, const char *message)
{
    const char *name = strstr(message, BAD_PAGE);
    if (!name)
        return;
    name += strlen(BAD_PAGE);
    hf_base_note_corrupt(user, hf_ship_path("%.*s", (int)strcspn(name, "\""), name).text);
}

/* Another history of this timeline in the archive means that the WAL there is not this server's.
 * A history file never expires, so this also stores it again with the current key and a tag. */
static int check_history(struct hf_ship *ship)
{
    json_auto_t *point = json_object();
    if (hf_postgresql_shipper.point(ship, point) < 0)
        return -EIO;
    struct hf_ship_path history =
        hf_ship_path("%s/pg_wal/%08X.history", ship->data, (unsigned)hf_json_int(point, "line"));
    bool archived =
        hf_archive_has(ship, hf_postgresql_stored_name(ship, point, basename(history.text)).text);
    if (ship->by_commands)
        return 0;
    if (!archived || hf_theirs_access(ship->user, history.text, F_OK) != 0)
        return errno == ENOENT ? 0
                               : hf_ship_fail(ship, "cannot check %s: %s", basename(history.text),
                                              hf_repo_strerror(errno));
    return hf_postgresql_put(ship, history.text) < 0 ? -EIO : 0;
}

int hf_postgresql_base(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    struct hf_ship_path port = hf_ship_path("%u", (unsigned)hf_json_int(ship->order, "port"));
    struct backup backup = {ship, directory, manifest, NULL, {.fd = -1}};
    bool on_replica = json_object_get(json_object_get(ship->order, "request"), "checkpoint");
    if (!on_replica && check_history(ship) < 0)
        return -EIO;
    backup.connection = PQconnectdbParams(
        HF_ARGV("host", "port", "user", "replication", "application_name", "options"),
        HF_ARGV(hf_postgresql_ship_sockets(ship).text, port.text, ship->user, "true",
                "holdfast backup", "-c lc_messages=C -c client_min_messages=warning"),
        0);
    (void)PQsetNoticeProcessor(backup.connection, note_corruption, manifest);
    int r = receive(&backup);
    PQfinish(backup.connection);
    int closed = hf_base_close(ship, &backup.stream, r == 0, manifest);
    return r < 0 ? r : closed;
}

/* ---- From a replica ---- */

/* A replica's backup begins at the last checkpoint that it has replayed. Without a new one, that
 * could precede the archive. */
int hf_postgresql_base_request(struct hf_ship *ship, json_t *point)
{
    json_auto_t *rows = json_array();
    if (check_history(ship) < 0 || hf_postgresql_ship_ask(ship, "CHECKPOINT", NULL) < 0 ||
        hf_postgresql_ship_ask(ship, "SELECT checkpoint_lsn - '0/0' FROM pg_control_checkpoint()",
                               rows) < 0)
        return -EIO;
    hf_ship_set_number(point, "checkpoint", strtoull(hf_ship_cell(rows, 0, 0), NULL, 10));
    return 0;
}

int hf_postgresql_has_replayed(struct hf_ship *ship, const json_t *request)
{
    json_auto_t *rows = json_array();
    if (hf_postgresql_ship_ask(ship,
                               "SELECT pg_last_wal_replay_lsn() - '0/0', system_identifier FROM "
                               "pg_control_system() WHERE pg_is_in_recovery()",
                               rows) < 0)
        return -EIO;
    if (strtoull(hf_ship_cell(rows, 0, 1), NULL, 10) !=
        strtoull(hf_postgresql_identify(request).text, NULL, 10))
        return hf_ship_fail(ship, "the server is not a replica of the primary");
    return strtoull(hf_ship_cell(rows, 0, 0), NULL, 10) > hf_json_uint(request, "checkpoint");
}

int hf_postgresql_adopt_base(struct hf_ship *ship, const json_t *request, json_t *manifest)
{
    if (hf_json_int(manifest, "start_line") != hf_json_int(request, "line") ||
        hf_json_uint(manifest, "start_position") < hf_json_uint(request, "position"))
        return hf_ship_fail(ship, "the backup does not begin in the primary's current WAL");
    /* A primary's own backup ends with the same switch. */
    return hf_postgresql_ship_ask(ship, "SELECT pg_switch_wal()", NULL);
}
