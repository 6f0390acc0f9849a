/*
 * observer.c - PostgreSQL's part of the observer (engines/server/replication/observer.h).
 *
 * Failure mode: the login lacks pg_read_all_stats, as on a primary of an older release -> it sees
 * no wait events, so the log never appears to stall.
 */
#include "driver/engines/postgresql/replication/observer.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/server/copy_member.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/tls.h"

#define ASK_MS 1000U
#define FILE_WAITS 2U /* consecutive samples */

enum { FLUSHED, WAITS_FOR_WAL, WAITS_FOR_FILE, REPORT, FACTS };

/* A primary's node reports a stall to the replicas as the application_name of its session. */
#define FULL_NAME "holdfast-disk-full"
#define CLOSED_NAME "holdfast-admits-nobody"
#define SENDER_NAME "holdfast-sender-hangs"
enum { REPORT_NONE, REPORT_FULL, REPORT_CLOSED, REPORT_SENDER, REPORTS };
static const struct {
    const char *name;
    enum hf_stall_cause cause;
} reports[REPORTS] = {{"holdfast", HF_STALL_NONE},
                      {FULL_NAME, HF_STALL_FULL},
                      {CLOSED_NAME, HF_STALL_REFUSES},
                      {SENDER_NAME, HF_STALL_SENDER}};

struct session {
    struct hf_connection connection;
    bool bare, prepared; /* bare: a socket without libpq */
    uint64_t flushed;
    unsigned file_waits;
};

#define SAMPLE "EXECUTE observe"

/* The WAL writer may leave an incomplete page unflushed, so the positions alone prove nothing.
 * An empty catalog means that the server's files were deleted, which counts as REPORT_CLOSED. */
static const char first_sample[] =
    "PREPARE observe AS SELECT CASE WHEN NOT pg_is_in_recovery() THEN concat_ws(' ', "
    "pg_current_wal_flush_lsn() - '0/0', (pg_current_wal_insert_lsn() > pg_current_wal_flush_lsn() "
    "AND bool_or(lower(wait_event) IN ('walwrite', 'walsync', 'walinitwrite', 'walinitsync', "
    "'walinsert', 'walbufmapping')) IS TRUE)::int, "
    "count(backend_xid) FILTER (WHERE wait_event IN ('DataFileExtend', 'DataFileWrite')), "
    "coalesce(nullif(2 * (pg_relation_size('pg_database') = 0)::int, 0), "
    "max(CASE WHEN application_name NOT LIKE 'holdfast-%' THEN 0 "
    "WHEN pg_has_role(usesysid, 'pg_write_server_files', 'USAGE') THEN array_position("
    "'{" FULL_NAME "," CLOSED_NAME "," SENDER_NAME "}'::text[], application_name) END), 0)) END "
    "FROM pg_stat_get_activity(NULL) WHERE backend_type IN ('client backend', "
    "'walwriter'); " SAMPLE;

/* Writers can hang on a data file before they produce WAL. An empty asynchronous commit then gives
 * the WAL writer something to flush, which distinguishes a hung disk from a busy one. */
static const char sample_with_commit[] = "SELECT txid_current(); " SAMPLE;

static const char options[] =
    "-csearch_path=pg_catalog -cjit=off -csynchronous_commit=off -clock_timeout=300 "
    "-cstatement_timeout=0 -cdefault_transaction_isolation=read\\ committed "
    "-ctcp_keepalives_idle=5 -ctcp_keepalives_interval=1 -ctcp_user_timeout=10s";

/* The postmaster forks a backend, which closes an empty connection without logging an error.
 * The postmaster itself answers only if it cannot fork. */
static enum hf_contact check_port(struct hf_channel *channel)
{
    struct session *session = channel->state;
    struct pollfd *wait = &channel->wait;
    char byte;
    if (!session->bare) {
        struct sockaddr_storage address = {0};
        socklen_t length = hf_server_socket_address(channel->host, channel->port, &address);
        wait->fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        wait->events = POLLOUT;
        session->bare = wait->fd >= 0;
        if (wait->fd < 0 ||
            (connect(wait->fd, (struct sockaddr *)&address, length) < 0 && errno != EINPROGRESS))
            return HF_CONTACT_FAILED;
    }
    if (hf_file_wait(wait->fd, wait->events, 0) <= 0)
        return HF_CONTACT_PENDING;
    if (wait->events == POLLIN)
        return recv(wait->fd, &byte, 1, 0) != 0 ? HF_CONTACT_FAILED : HF_CONTACT_ANSWERED;
    wait->events = POLLIN;
    return shutdown(wait->fd, SHUT_WR) < 0 ? HF_CONTACT_FAILED : HF_CONTACT_PENDING;
}

static void ignore_notice(void *user, const char *notice)
{
    (void)user;
    (void)notice;
}

/* libpq ignores a parameter without a value. */
static bool begin_login(const struct hf_channel *channel, struct hf_connection *connection,
                        bool as_replica)
{
    const struct hf_credentials *login = channel->login;
    struct hf_tls_policy tls = hf_tls_policy(channel->request, "");
    char port[8];
    hf_cut(port, sizeof(port), "%u", channel->port);
    const char *mode = tls.verify == HF_VERIFY_NOTHING ? (tls.encrypts ? "require" : NULL)
                       : tls.verify == HF_VERIFY_FULL  ? "verify-full"
                                                       : "verify-ca";
    const char *authorities = tls.verify != HF_VERIFY_NOTHING ? tls.authorities.text : NULL;
    const char *replication = as_replica ? "true" : NULL;
    const char *const names[] = {"host",    "port",        "user",        "password",
                                 "dbname",  "gssencmode",  "options",     "application_name",
                                 "sslmode", "sslrootcert", "replication", NULL};
    const char *const values[] = {channel->host, port,        login->login, login->password,
                                  "postgres",    "disable",   options,      "holdfast",
                                  mode,          authorities, replication,  NULL};
    connection->pg = PQconnectStartParams(names, values, 0);
    connection->wants = PGRES_POLLING_WRITING;
    connection->state = HF_CONNECTION_OPENING;
    (void)PQsetErrorVerbosity(connection->pg, PQERRORS_VERBOSE);
    (void)PQsetNoticeProcessor(connection->pg, ignore_notice, NULL);
    return PQstatus(connection->pg) != CONNECTION_BAD;
}

static enum hf_contact result_of(struct hf_channel *channel, enum hf_answer answer)
{
    const struct hf_connection *connection = &((struct session *)channel->state)->connection;
    channel->wait.fd = PQsocket(connection->pg);
    channel->wait.events = connection->wants == PGRES_POLLING_WRITING ? POLLOUT : POLLIN;
    if (answer != HF_ANSWER_ERROR)
        return answer == HF_ANSWER_YES ? HF_CONTACT_ANSWERED : HF_CONTACT_PENDING;
    /* A server that cannot be verified has still answered. libpq gives that no code. */
    if (strstr(connection->text, "certificate") || strstr(connection->text, "does not support SSL"))
        return HF_CONTACT_REJECTED;
    /* 57P01: the session was terminated, so a new one is worth trying at once. */
    return connection->sqlstate[0] && strcmp(connection->sqlstate, "57P01") != 0
               ? HF_CONTACT_REJECTED
               : HF_CONTACT_FAILED;
}

static enum hf_contact check_login(struct hf_channel *channel)
{
    struct hf_connection *connection = &((struct session *)channel->state)->connection;
    if (!connection->pg && !begin_login(channel, connection, true))
        return HF_CONTACT_FAILED;
    enum hf_answer answer = hf_connection_open(connection, NULL, 0, NULL, 0);
    if (answer != HF_ANSWER_ERROR || strcmp(connection->sqlstate, "57P03") == 0 ||
        strcmp(connection->sqlstate, HF_SERVER_FULL) == 0)
        return result_of(channel, answer);
    const char *cause = strstr(connection->text, "failed: ");
    hf_cut(channel->error, sizeof(channel->error), "%s",
           cause ? cause + strlen("failed: ") : connection->text);
    return HF_CONTACT_FAILED;
}

static unsigned find_report(const struct hf_driver_engine *engine, bool sender_hangs)
{
    struct hf_postgresql_pidfile postmaster;
    if (hf_postgresql_has_no_space(engine))
        return REPORT_FULL;
    if (hf_postgresql_read_pidfile(engine, &postmaster) == 0 && postmaster.pid > 0 &&
        (!postmaster.serving || hf_server_is_stopped(postmaster.pid)))
        return REPORT_CLOSED;
    return sender_hangs ? REPORT_SENDER : REPORT_NONE;
}

void hf_postgresql_report_stall(const struct hf_driver_request *request, struct hf_connection *own,
                                bool sender_hangs)
{
    const char *name = PQparameterStatus(own->pg, "application_name");
    const char *wanted = reports[find_report(&request->engine, sender_hangs)].name;
    char statement[64];
    hf_cut(statement, sizeof(statement), "SET application_name = '%s'", wanted);
    if (name && strcmp(name, wanted) != 0)
        (void)hf_postgresql_own_ask(own, statement, hf_monotonic_ms() + ASK_MS);
}

static enum hf_stall_cause cause_of_error(const struct hf_connection *connection)
{
    if (hf_connection_found_disk_full(connection))
        return HF_STALL_FULL;
    bool file_missing = strcmp(connection->sqlstate, "58P01") == 0;
    return strcmp(connection->sqlstate, "57P03") == 0 ||
                   hf_connection_found_file_denied(connection) ||
                   (file_missing && strstr(connection->text, "global/"))
               ? HF_STALL_REFUSES
               : HF_STALL_NONE;
}

static enum hf_contact sample(struct hf_channel *channel, struct hf_log_sample *ret)
{
    struct session *session = channel->state;
    struct hf_connection *connection = &session->connection;
    const char *next = session->file_waits == FILE_WAITS ? sample_with_commit : SAMPLE;
    enum hf_answer answer = HF_ANSWER_YES;
    uint64_t facts[FACTS];
    if (!connection->pg && !begin_login(channel, connection, false))
        return HF_CONTACT_FAILED;
    if (connection->state == HF_CONNECTION_OPENING)
        answer = hf_connection_open(connection, NULL, 0, NULL, 0);
    if (answer == HF_ANSWER_YES)
        answer = hf_connection_ask(connection, session->prepared ? next : first_sample, 0);
    session->prepared |= answer == HF_ANSWER_YES;
    if (answer == HF_ANSWER_YES && hf_pace_numbers(connection->value, facts, FACTS)) {
        bool stuck = facts[WAITS_FOR_FILE] && facts[FLUSHED] == session->flushed;
        session->file_waits = stuck ? session->file_waits + 1 : 0;
        session->flushed = facts[FLUSHED];
        *ret = (struct hf_log_sample){.waits = facts[WAITS_FOR_WAL],
                                      .position = facts[FLUSHED],
                                      .reported = reports[facts[REPORT] % REPORTS].cause};
    }
    if (answer == HF_ANSWER_ERROR)
        ret->reported = cause_of_error(connection);
    return result_of(channel, answer);
}

static enum hf_contact ping(struct hf_channel *channel)
{
    struct hf_connection *connection = &((struct session *)channel->state)->connection;
    if (connection->state == HF_CONNECTION_IDLE &&
        !PQsendDescribePrepared(connection->pg, "observe"))
        return HF_CONTACT_FAILED;
    connection->state = HF_CONNECTION_ASKING;
    return result_of(channel, hf_connection_ask(connection, "", 0));
}

static void close_channel(struct hf_channel *channel)
{
    struct session *session = channel->state;
    if (session->bare)
        (void)close(channel->wait.fd);
    hf_connection_close(&session->connection);
}

static uint16_t find_link(const struct hf_driver_request *request, unsigned k)
{
    struct hf_connection own = {0};
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS, port = 0;
    char query[256];
    if (request->copy.role == HF_COPY_PRIMARY)
        hf_cut(query, sizeof(query),
               "SELECT client_port FROM pg_stat_replication WHERE application_name = '%s' AND "
               "flush_lsn IS NOT NULL AND NOT pg_is_in_recovery()",
               request->copy.members[k]);
    else
        hf_cut(query, sizeof(query), "SELECT 1 FROM pg_stat_wal_receiver WHERE sender_host = '%s'",
               request->copy.source);
    if (hf_postgresql_own_session(request, &own, until_ms) &&
        hf_postgresql_own_ask(&own, query, until_ms))
        (void)hf_pace_numbers(own.value, &port, 1);
    hf_connection_close(&own);
    return (uint16_t)port;
}

struct hf_idle hf_postgresql_idle(const struct hf_driver_request *request)
{
    return (struct hf_idle){.user = request->engine.user,
                            .directory = hf_ship_path("%s/pg_wal", request->engine.data)};
}

const struct hf_observer_kind hf_postgresql_observer = {.state_size = sizeof(struct session),
                                                        .log_directory = "pg_wal",
                                                        .login = hf_copy_login,
                                                        .find_link = find_link,
                                                        .check_port = check_port,
                                                        .check_login = check_login,
                                                        .sample = sample,
                                                        .ping = ping,
                                                        .close = close_channel};
