/* libpq.c - the drill's client for PostgreSQL. */
#include <inttypes.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "cli/drill/protocol.h"

/* Waits for the socket until end_ms. */
static bool ready(PGconn *conn, short events, uint64_t end_ms)
{
    struct pollfd fd = {.fd = PQsocket(conn), .events = events};
    int left = hf_left_ms(end_ms);
    return left > 0 && poll(&fd, 1, left) > 0;
}

/* The drill stops and kills the server on purpose, so its notices are expected. */
static void ignore_notice(void *user, const char *message)
{
    (void)user;
    (void)message;
}

static PGconn *connect_within(const char *conninfo, unsigned wait_ms)
{
    uint64_t begin_ms = hf_monotonic_ms();
    PGconn *conn = PQconnectStart(conninfo);
    (void)PQsetNoticeProcessor(conn, ignore_notice, NULL);
    PostgresPollingStatusType step = PGRES_POLLING_WRITING;
    while (conn && PQstatus(conn) != CONNECTION_BAD && step != PGRES_POLLING_OK &&
           step != PGRES_POLLING_FAILED) {
        unsigned most_ms = PQstatus(conn) == CONNECTION_STARTED ? HF_DRILL_REACH_MS : wait_ms;
        if (!ready(conn, step == PGRES_POLLING_READING ? POLLIN : POLLOUT, begin_ms + most_ms))
            break;
        step = PQconnectPoll(conn);
    }
    return conn;
}

/* Sends a statement and waits for its end. False: it failed, or no answer came in time. */
static bool ask(PGconn *conn, const char *sql, unsigned wait_ms)
{
    uint64_t end_ms = hf_monotonic_ms() + wait_ms;
    bool good = PQsendQuery(conn, sql) == 1;
    for (PGresult *result = NULL; good;) {
        while (good && PQisBusy(conn))
            good = ready(conn, POLLIN, end_ms) && PQconsumeInput(conn);
        result = good ? PQgetResult(conn) : NULL;
        if (!result)
            return good;
        ExecStatusType status = PQresultStatus(result);
        good = status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
        PQclear(result);
    }
    return false;
}

static bool fail(struct hf_drill_session *session)
{
    return hf_drill_fail(session, session->connection ? PQerrorMessage(session->connection)
                                                      : "out of memory");
}

static bool open_session(struct hf_drill_session *session, const char *conninfo)
{
    session->connection = connect_within(conninfo, HF_DRILL_CONNECT_MS);
    return PQstatus(session->connection) == CONNECTION_OK || fail(session);
}

static bool create(struct hf_drill_session *session)
{
    char sql[160];
    (void)snprintf(sql, sizeof(sql), "CREATE TABLE IF NOT EXISTS %s (id bigint PRIMARY KEY)",
                   session->table);
    return ask(session->connection, sql, HF_DRILL_ANSWER_MS) || fail(session);
}

static bool insert(struct hf_drill_session *session, int64_t id)
{
    char sql[160];
    (void)snprintf(sql, sizeof(sql), "INSERT INTO %s VALUES (%" PRId64 ") ON CONFLICT DO NOTHING",
                   session->table, id);
    return ask(session->connection, sql, HF_DRILL_ANSWER_MS) || fail(session);
}

static int64_t count(struct hf_drill_session *session, int64_t last_id)
{
    char sql[160];
    (void)snprintf(sql, sizeof(sql), "SELECT count(*) FROM %s WHERE id <= %" PRId64, session->table,
                   last_id);
    PGresult *result = PQexec(session->connection, sql);
    bool good =
        (PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) == 1) || fail(session);
    int64_t present = good ? strtoll(PQgetvalue(result, 0, 0), NULL, 10) : -1;
    PQclear(result);
    return present;
}

static bool drop(struct hf_drill_session *session)
{
    char sql[96];
    (void)snprintf(sql, sizeof(sql), "DROP TABLE IF EXISTS %s", session->table);
    PGresult *result = PQexec(session->connection, sql);
    bool good = PQresultStatus(result) == PGRES_COMMAND_OK;
    PQclear(result);
    return good || fail(session);
}

static void close_session(struct hf_drill_session *session)
{
    PQfinish(session->connection);
    session->connection = NULL;
}

const struct hf_drill_protocol hf_drill_libpq = {.password_file = "~/.pgpass",
                                                 .open = open_session,
                                                 .create = create,
                                                 .insert = insert,
                                                 .count = count,
                                                 .drop = drop,
                                                 .close = close_session};
