/*
 * copy_rewind_relay.c - hides the source's WAL and server logs from pg_rewind.
 *
 * pg_rewind copies every file that is not part of a relation, and has no option to exclude any. It
 * therefore connects to this process, which passes its statements to the source and edits one
 * result: the list of files. Only the messages that libpq sends for such statements are supported
 * (documentation 15, 55.7).
 * Failure modes: the list is not recognized -> pg_rewind copies everything, and cannot be resumed.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_rewind.h"

#define MESSAGE_MAX (4U << 20)
#define VALUES_MAX 8U
#define EXIT_MS 10000U

enum { PATH, SIZE, IS_DIRECTORY, LINK_TARGET, LIST_COLUMNS };

struct relay {
    const struct hf_driver_request *request;
    struct hf_connection source;
    FILE *in, *out;
    struct hf_ship_path logs; /* the source's log directory, relative to its data; "" = unknown */
    enum hf_relay_end end;
    char *at, *limit; /* the unread part of the message */
};

/* ---- To pg_rewind ---- */

static void put_number(FILE *out, uint32_t value, unsigned bytes)
{
    while (bytes--)
        (void)putc((int)(value >> 8 * bytes & 0xff), out);
}

static void put_header(FILE *out, char type, size_t length)
{
    (void)putc(type, out);
    put_number(out, (uint32_t)length + 4, 4);
}

static void put_message(FILE *out, char type, const char *body, size_t length)
{
    put_header(out, type, length);
    (void)fwrite(body, 1, length, out);
}

static bool put_ready(FILE *out)
{
    put_message(out, 'Z', "I", 1);
    return fflush(out) == 0;
}

/* pg_rewind uses no column names. */
static void put_columns(FILE *out, const PGresult *result)
{
    put_header(out, 'T', 2 + 19 * (size_t)PQnfields(result));
    put_number(out, (uint32_t)PQnfields(result), 2);
    for (int c = 0; c < PQnfields(result); c++) {
        (void)fwrite((char[7]){0}, 1, 7, out); /* name, table and column number */
        put_number(out, PQftype(result, c), 4);
        put_number(out, (uint32_t)PQfsize(result, c), 2);
        put_number(out, (uint32_t)PQfmod(result, c), 4);
        put_number(out, (uint32_t)PQfformat(result, c), 2);
    }
}

static void put_row(FILE *out, const PGresult *result)
{
    size_t length = 2;
    for (int c = 0; c < PQnfields(result); c++)
        length += 4 + (size_t)PQgetlength(result, 0, c);
    put_header(out, 'D', length);
    put_number(out, (uint32_t)PQnfields(result), 2);
    for (int c = 0; c < PQnfields(result); c++) {
        uint32_t bytes = (uint32_t)PQgetlength(result, 0, c);
        put_number(out, PQgetisnull(result, 0, c) ? UINT32_MAX : bytes, 4);
        (void)fwrite(PQgetvalue(result, 0, c), 1, bytes, out);
    }
}

static bool list_if_kept(void *out, const char *name)
{
    static const char rest[] = {0, 0, 0, 1, '0', 0, 0, 0, 1, 'f', 0, 0, 0, 0}; /* an empty file */
    struct hf_ship_path path = hf_ship_path("pg_wal/%s", name);
    if (!strstr(name, HF_REWIND_KEPT))
        return true;
    put_header(out, 'D', 6 + strlen(path.text) + sizeof(rest));
    put_number(out, LIST_COLUMNS, 2);
    put_number(out, (uint32_t)strlen(path.text), 4);
    (void)fputs(path.text, out);
    (void)fwrite(rest, 1, sizeof(rest), out);
    return true;
}

/* Class 57 is a shutdown or a cancellation, and class 40 a conflict with a standby's replay. */
static bool fail(struct relay *relay, const char *code, const char *text)
{
    if (!code || !code[0] || strncmp(code, "57", 2) == 0 || strncmp(code, "40", 2) == 0)
        relay->end = HF_RELAY_LOST;
    else if (strcmp(code, HF_SERVER_FULL) == 0)
        relay->end = HF_RELAY_FULL;
    put_header(relay->out, 'E', strlen(text) + 3);
    (void)fprintf(relay->out, "M%s%c%c", text, 0, 0);
    (void)put_ready(relay->out);
    return false;
}

/* ---- From the source ---- */

/* The .ready files tell the replica which WAL it has to keep for the archive. */
static bool is_hidden(const struct relay *relay, const PGresult *row)
{
    const char *path = PQgetvalue(row, 0, PATH);
    for (const char *const *directory = HF_ARGV("pg_wal", "log", "pg_log", relay->logs.text);
         *directory; directory++) {
        size_t length = strlen(*directory);
        if (strncmp(path, *directory, length) == 0 && path[length] == '/')
            return PQgetvalue(row, 0, IS_DIRECTORY)[0] != 't' && !strstr(path, ".ready");
    }
    return false;
}

static bool pass_result(struct relay *relay, PGresult *result, bool first)
{
    const struct hf_driver_engine *engine = &relay->request->engine;
    ExecStatusType status = PQresultStatus(result);
    bool list =
        PQnfields(result) == LIST_COLUMNS && PQfnumber(result, "link_target") == LINK_TARGET;
    if (status != PGRES_SINGLE_TUPLE && status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK)
        return fail(relay, PQresultErrorField(result, PG_DIAG_SQLSTATE),
                    PQresultErrorMessage(result));
    if (first && status != PGRES_COMMAND_OK)
        put_columns(relay->out, result);
    if (first && list)
        (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_wal", engine->data).text,
                                       list_if_kept, relay->out);
    if (status != PGRES_SINGLE_TUPLE)
        put_message(relay->out, 'C', PQcmdStatus(result), strlen(PQcmdStatus(result)) + 1);
    else if (!list || !is_hidden(relay, result))
        put_row(relay->out, result);
    return !ferror(relay->out);
}

static bool pass_results(struct relay *relay, bool sent)
{
    PGconn *pg = relay->source.pg;
    bool ok = (sent && PQsetSingleRowMode(pg)) || fail(relay, NULL, PQerrorMessage(pg));
    for (bool first = true; ok; first = false) {
        PGresult *result = PQgetResult(pg);
        if (!result)
            break;
        ok = pass_result(relay, result, first);
        PQclear(result);
    }
    return ok;
}

/* ---- From pg_rewind ---- */

static bool read_message(struct relay *relay)
{
    static char message[MESSAGE_MAX + 1];
    uint32_t length = 0;
    for (int n = 0; n < 4; n++)
        length = length << 8 | (uint8_t)getc(relay->in);
    length -= 4;
    if (length > MESSAGE_MAX || fread(message, 1, length, relay->in) != length)
        return false;
    message[length] = '\0';
    relay->at = message;
    relay->limit = message + length;
    return true;
}

static char *take(struct relay *relay, size_t bytes)
{
    char *start = relay->at;
    relay->at = bytes < (size_t)(relay->limit - start) ? start + bytes : relay->limit;
    return start;
}

static const char *take_text(struct relay *relay)
{
    return take(relay, strlen(relay->at) + 1);
}

static uint32_t take_number(struct relay *relay, unsigned bytes)
{
    uint32_t value = 0;
    while (bytes--)
        value = value << 8 | (uint8_t)*take(relay, 1);
    return value;
}

static bool prepare(struct relay *relay)
{
    const char *name = take_text(relay);
    PGresult *result = PQprepare(relay->source.pg, name, take_text(relay), 0, NULL);
    bool ok = PQresultStatus(result) == PGRES_COMMAND_OK || pass_result(relay, result, false);
    PQclear(result);
    if (ok)
        put_header(relay->out, '1', 0);
    return ok;
}

/* All parameters are text. Each is followed by the high byte of a small number, which ends it. */
static bool execute(struct relay *relay)
{
    const char *values[VALUES_MAX] = {0};
    (void)take_text(relay); /* the portal */
    const char *name = take_text(relay);
    uint32_t formats = take_number(relay, 2), count = take_number(relay, 2);
    if (formats || count > VALUES_MAX)
        return false;
    for (uint32_t n = 0; n < count; n++)
        values[n] = take(relay, take_number(relay, 4));
    if (take_number(relay, 2) != 1)
        return false;
    put_header(relay->out, '2', 0);
    return pass_results(relay, PQsendQueryPrepared(relay->source.pg, name, (int)count, values, NULL,
                                                   NULL, (int)take_number(relay, 2)));
}

static bool serve_message(struct relay *relay)
{
    int type = getc(relay->in);
    if (type == EOF || !read_message(relay))
        return false;
    switch (type) {
    case 'Q':
        return pass_results(relay, PQsendQuery(relay->source.pg, relay->at)) &&
               put_ready(relay->out);
    case 'P':
        return prepare(relay);
    case 'B':
        return execute(relay);
    case 'S':
        return put_ready(relay->out);
    default:
        return type == 'D' || type == 'E'; /* answered together with 'B' */
    }
}

/* ---- The process ---- */

/* The login may not read log_directory. A directory that can hold data is never hidden. */
static void find_logs(struct relay *relay)
{
    const char *data = relay->request->engine.data;
    PGresult *result = PQexec(relay->source.pg,
                              "SELECT substring(encode(pg_read_binary_file('current_logfiles', 0, "
                              "4096, true), 'escape') FROM '(?n)^[a-z]+ (?:[.]/)?(.*)/')");
    const char *path = PQntuples(result) == 1 ? PQgetvalue(result, 0, 0) : "";
    if (path[0] == '/' && hf_path_within(data, path))
        path += strlen(data) + strspn(path + strlen(data), "/");
    if (strncmp(path, "pg_", 3) != 0 && strncmp(path, "base", 4) != 0 &&
        strncmp(path, "global", 6) != 0)
        relay->logs = hf_ship_path("%s", path);
    PQclear(result);
}

static void serve(struct relay *relay)
{
    PGconn *pg = relay->source.pg;
    (void)PQsetnonblocking(pg, 0);
    PQclear(PQexec(pg, "SET tcp_user_timeout = " HF_TRANSFER_TIMEOUT_MS));
    find_logs(relay);
    put_message(relay->out, 'R', (char[4]){0}, 4);
    for (bool going = put_ready(relay->out); going;)
        going = serve_message(relay);
    /* The replica needs the WAL up to the insert position. A commit record gets that flushed. */
    if (PQtransactionStatus(pg) == PQTRANS_IDLE)
        PQclear(PQexec(pg, "SET synchronous_commit = local; SELECT CASE WHEN pg_is_in_recovery() "
                           "THEN 0 ELSE txid_current() END"));
}

static int accept_user(int listener, uid_t uid)
{
    for (;;) {
        struct ucred peer;
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0 ||
            (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)}) == 0 &&
             peer.uid == uid))
            return fd;
        (void)close(fd);
    }
}

static int run(void *argument, int listener)
{
    struct relay *relay = argument;
    struct hf_process_user user;
    bool open = hf_postgresql_primary_session(relay->request, HF_TRANSFER_OPTIONS, &relay->source);
    if (hf_process_find_user(relay->request->engine.user, &user) < 0 ||
        hf_process_become(&user) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        return HF_RELAY_DONE;
    int fd = accept_user(listener, user.uid);
    relay->in = fd < 0 ? NULL : fdopen(fd, "r");
    relay->out = fd < 0 ? NULL : fdopen(fd, "w");
    if (!relay->in || !relay->out || !read_message(relay))
        return HF_RELAY_DONE;
    if (open)
        serve(relay);
    else
        (void)fail(relay, relay->source.sqlstate, relay->source.text);
    hf_connection_close(&relay->source);
    /* libpq gives no SQLSTATE when it has no password to send. */
    return !open && relay->source.unauthenticated ? HF_RELAY_DONE : (int)relay->end;
}

static struct sockaddr_un socket_address(const struct hf_driver_request *request)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    hf_cut(address.sun_path, sizeof(address.sun_path),
           HF_SERVER_RUN "/%s/.s.PGSQL." HF_REWIND_RELAY_PORT, request->instance);
    return address;
}

static int listen_at(void *argument)
{
    const struct sockaddr_un *address = argument;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    (void)unlink(address->sun_path);
    if (fd >= 0 && (bind(fd, argument, sizeof(*address)) < 0 || listen(fd, 1) < 0))
        hf_ship_close(&fd);
    return fd;
}

int hf_rewind_relay_begin(const struct hf_driver_request *request, struct hf_child *ret)
{
    struct relay relay = {.request = request};
    struct sockaddr_un address = socket_address(request);
    int listener = hf_theirs_do(request->engine.user, listen_at, &address);
    if (listener < 0)
        return -errno;
    const struct hf_child_spec spec = {.run = run,
                                       .user = &relay,
                                       .name = "hf:rewind",
                                       .fd = listener,
                                       .flags = HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE};
    int r = hf_child_spawn(&spec, ret);
    (void)close(listener);
    return r;
}

enum hf_relay_end hf_rewind_relay_end(const struct hf_driver_request *request,
                                      struct hf_child *child)
{
    int status = hf_child_wait(child, hf_monotonic_ms() + EXIT_MS);
    (void)hf_child_stop(child);
    (void)hf_theirs_unlink(request->engine.user, socket_address(request).sun_path);
    return status == HF_RELAY_LOST || status == HF_RELAY_FULL ? (enum hf_relay_end)status
                                                              : HF_RELAY_DONE;
}
