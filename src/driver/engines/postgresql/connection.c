#include "driver/engines/postgresql/connection.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/environment.h"
#include "base/file.h"
#include "driver/process/process.h"

/* The server's own log has its notices; libpq would write them into the daemon's. */
static void pass_over(void *context, const char *notice)
{
    (void)context;
    (void)notice;
}

void hf_connection_init(struct hf_connection *connection)
{
    memset(connection, 0, sizeof(*connection));
    connection->state = HF_CONNECTION_CLOSED;
}

void hf_connection_close(struct hf_connection *connection)
{
    PQfinish(connection->pg);
    connection->pg = NULL;
    connection->state = HF_CONNECTION_CLOSED;
    connection->prepared = (struct hf_prepared){0};
}

/* libpq gives the SQLSTATE of a refused connection only inside its verbose message, as in
 * "FATAL:  57P03: the database system is starting up". */
static void find_sqlstate(const char *message, char ret[6])
{
    ret[0] = '\0';
    for (const char *p = strstr(message, ":  "); p; p = strstr(p + 1, ":  ")) {
        const char *code = p + 3;
        size_t n = 0;
        while (n < 5 && (isdigit((unsigned char)code[n]) || isupper((unsigned char)code[n])))
            n++;
        if (n == 5 && code[5] == ':') {
            memcpy(ret, code, 5);
            ret[5] = '\0';
            return;
        }
    }
}

/* First line of libpq's message: the others repeat where in its source the server said it. */
static void keep_error(struct hf_connection *connection)
{
    const char *message = PQerrorMessage(connection->pg);
    find_sqlstate(message, connection->sqlstate);
    connection->unauthenticated =
        PQconnectionNeedsPassword(connection->pg) || strstr(message, ", auth.c:");
    (void)snprintf(connection->text, sizeof(connection->text), "%.*s", (int)strcspn(message, "\n"),
                   message);
}

static enum hf_answer fail(struct hf_connection *connection)
{
    keep_error(connection);
    hf_connection_close(connection);
    return HF_ANSWER_ERROR;
}

static enum hf_answer begin(struct hf_connection *connection, const char *directory, uint16_t port,
                            const char *user)
{
    char number[8];
    (void)snprintf(number, sizeof(number), "%u", port);
    const char *const names[] = {"host",    "port",        "user",     "dbname",
                                 "sslmode", "gssencmode",  "passfile", "application_name",
                                 "options", "replication", NULL};
    const char *database = connection->database ? connection->database : "postgres";
    const char *options = connection->read_only ? "-c default_transaction_read_only=on"
                                                : HF_SESSION_OPTIONS
                              " -cdefault_transaction_isolation=read\\ committed";
    const char *sender = connection->as_sender ? "database" : NULL;
    const char *const values[] = {directory,  number,     user,    database, "disable", "disable",
                                  HF_NO_FILE, "holdfast", options, sender,   NULL};
    connection->pg =
        connection->conninfo
            ? PQconnectStartParams((const char *const[]){"dbname", "replication", NULL},
                                   (const char *const[]){connection->conninfo, sender, NULL}, 1)
            : PQconnectStartParams(names, values, 0);
    if (!connection->pg || PQstatus(connection->pg) == CONNECTION_BAD)
        return fail(connection);
    (void)PQsetErrorVerbosity(connection->pg, PQERRORS_VERBOSE);
    (void)PQsetNoticeProcessor(connection->pg, pass_over, NULL);
    connection->sqlstate[0] = '\0';
    connection->wants = PGRES_POLLING_WRITING;
    connection->state = HF_CONNECTION_OPENING;
    return HF_ANSWER_NOT_YET;
}

static enum hf_answer open_once(struct hf_connection *connection, const char *directory,
                                uint16_t port, const char *user, uint64_t until_ms)
{
    HF_ASSERT(connection->state <= HF_CONNECTION_OPENING);
    if (connection->state == HF_CONNECTION_CLOSED &&
        begin(connection, directory, port, user) == HF_ANSWER_ERROR)
        return HF_ANSWER_ERROR;
    for (;;) {
        short events = connection->wants == PGRES_POLLING_READING ? POLLIN : POLLOUT;
        if (!hf_file_wait(PQsocket(connection->pg), events, until_ms))
            return HF_ANSWER_NOT_YET;
        connection->wants = PQconnectPoll(connection->pg);
        if (connection->wants == PGRES_POLLING_FAILED)
            return fail(connection);
        if (connection->wants == PGRES_POLLING_OK)
            break;
    }
    if (PQsetnonblocking(connection->pg, 1) < 0)
        return fail(connection);
    connection->state = HF_CONNECTION_IDLE;
    return HF_ANSWER_YES;
}

enum hf_answer hf_connection_open(struct hf_connection *connection, const char *directory,
                                  uint16_t port, const char *user, uint64_t until_ms)
{
    connection->as_sender &= connection->state != HF_CONNECTION_CLOSED;
    enum hf_answer answer = open_once(connection, directory, port, user, until_ms);
    if (answer != HF_ANSWER_ERROR || !connection->reserved || connection->as_sender ||
        strcmp(connection->sqlstate, HF_SERVER_FULL) != 0)
        return answer;
    connection->as_sender = true;
    return open_once(connection, directory, port, user, until_ms);
}

/* A new session reports a full disk with an untranslated internal error. */
bool hf_connection_found_disk_full(const struct hf_connection *connection)
{
    return strcmp(connection->sqlstate, "53100") == 0 ||
           strstr(connection->text, "could not write init file");
}

/* The code also stands for a missing privilege, whose message names no file. */
bool hf_connection_found_file_denied(const struct hf_connection *connection)
{
    return strcmp(connection->sqlstate, "42501") == 0 && strstr(connection->text, "global/");
}

static void keep_value(struct hf_connection *connection, const PGresult *result)
{
    if (PQntuples(result) > 0 && PQnfields(result) > 0)
        (void)snprintf(connection->value, sizeof(connection->value), "%s",
                       PQgetvalue(result, 0, 0));
    for (int field = 1; connection->conninfo && PQntuples(result) > 0 && field < PQnfields(result);
         field++) {
        size_t used = strlen(connection->value);
        (void)snprintf(connection->value + used, sizeof(connection->value) - used, " %s",
                       PQgetvalue(result, 0, field));
    }
    for (int row = 0; connection->rows && PQnfields(result) > 0 && row < PQntuples(result); row++)
        hf_strbuf_addf(connection->rows, "%s\n", PQgetvalue(result, row, 0));
}

/* Takes all results of the statement that has come back. */
static enum hf_answer take_results(struct hf_connection *connection)
{
    enum hf_answer answer = HF_ANSWER_YES;
    PGresult *result;
    connection->value[0] = '\0';
    while ((result = PQgetResult(connection->pg)) != NULL) {
        ExecStatusType status = PQresultStatus(result);
        if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) {
            const char *code = PQresultErrorField(result, PG_DIAG_SQLSTATE);
            keep_error(connection);
            if (code)
                (void)snprintf(connection->sqlstate, sizeof(connection->sqlstate), "%s", code);
            answer = HF_ANSWER_ERROR;
        }
        keep_value(connection, result);
        PQclear(result);
    }
    connection->state = HF_CONNECTION_IDLE;
    if (PQstatus(connection->pg) != CONNECTION_BAD)
        return answer;
    if (answer == HF_ANSWER_YES)
        keep_error(connection);
    hf_connection_close(connection);
    return HF_ANSWER_ERROR;
}

static bool send_query(struct hf_connection *connection, const char *statement)
{
    struct hf_strbuf HF_STRBUF_CLEANUP buffer;
    hf_strbuf_init(&buffer);
    if (connection->polls)
        statement = hf_prepared_text(&connection->prepared, statement, &buffer);
    return PQsendQuery(connection->pg, statement);
}

enum hf_answer hf_connection_ask(struct hf_connection *connection, const char *statement,
                                 uint64_t until_ms)
{
    HF_ASSERT(connection->state >= HF_CONNECTION_IDLE);
    if (connection->state == HF_CONNECTION_IDLE) {
        if (!send_query(connection, statement))
            return fail(connection);
        connection->state = HF_CONNECTION_ASKING;
    }
    for (;;) {
        int unsent = PQflush(connection->pg);
        if (unsent < 0)
            return fail(connection);
        if (!PQisBusy(connection->pg)) {
            enum hf_answer answer = take_results(connection);
            connection->prepared.failed |= answer == HF_ANSWER_ERROR && connection->pg;
            return answer;
        }
        if (!hf_file_wait(PQsocket(connection->pg), unsent ? POLLIN | POLLOUT : POLLIN, until_ms))
            return HF_ANSWER_NOT_YET;
        if (!PQconsumeInput(connection->pg))
            return fail(connection);
    }
}

void hf_connection_rest(struct hf_connection *connection, uint64_t until_ms)
{
    int fd = connection->state == HF_CONNECTION_IDLE ? PQsocket(connection->pg) : -1;
    while (hf_file_wait(fd, POLLIN, until_ms) > 0) {
        /* A notice or a changed setting is no reason to end it; the end of the stream is. */
        if (!PQconsumeInput(connection->pg)) {
            (void)fail(connection);
            return;
        }
    }
}
