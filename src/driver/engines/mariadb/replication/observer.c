/*
 * observer.c - MariaDB's part of the observer (engines/server/replication/observer.h).
 *
 * The port check is a complete login, because the server logs an abandoned handshake and counts it
 * towards max_connect_errors. Failure mode: the login lacks the PROCESS privilege, as on a primary
 * of an older release -> it sees no other sessions, so the log never appears to stall.
 */
#include "driver/engines/mariadb/replication/observer.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <errmsg.h>
#include <mysqld_error.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_login.h"
#include "driver/engines/mariadb/copy_senders.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/server/pace.h"

/* A commit copies the whole transaction to the binary log, and shows no progress meanwhile. That
 * may take this many times as long as the transaction has run. */
#define COPY_FACTOR 3U

enum step { SETUP, ANY_SLOW, DETAILS };
enum { COMMITTING, LARGE_MS, COMMITS, REPLICA_WAITS, REDO_WRITTEN, REDO_FLUSHED, FACTS };

struct session {
    struct hf_mariadb_login *login; /* in progress, or NULL */
    struct hf_mariadb connection;
    enum step step;
};

/* By member, from its last greeting. Connector/C 3.4 rejects such a server unless TLS is turned
 * off. */
static _Thread_local bool lacks_tls[HF_MEMBERS_MAX];
/* From the last login. Unverified TLS is used only if needed, because the library then loads all of
 * the system's authorities for each connection. */
static _Thread_local bool needs_tls;

#define RUN_MS HF_SQL("TIME_MS", "TIME * 1000")
#define SLOW                                                                                       \
    "COMMAND IN ('Query', 'Execute', 'Bulk_execute') AND" RUN_MS "> 200 AND ID <> CONNECTION_ID()"
/* The time of such a commit, and of those behind it, says nothing about their size. */
#define SLEEPS "'Waiting for someone to free space'"
#define HELD(lock) "SUM(ID = IS_USED_LOCK(" lock ") AND USER = '" HF_MARIADB_ACCOUNT "')"
#define STATUS(mariadb, mysql)                                                                     \
    "MAX(IF(VARIABLE_NAME IN ('" mariadb "', '" mysql "'), VARIABLE_VALUE, NULL))"

/* clang-format off */
static const char *const questions[] = {
    [SETUP] = "SET SESSION sql_mode = '', autocommit = 1, time_zone = 'SYSTEM', wait_timeout = 10, "
              HF_SQL_TIME_LIMIT "= 0",
    [ANY_SLOW] = "SELECT CASE WHEN " HELD(HF_MARIADB_CLOSED_LOCK) " THEN 'closed' "
                 "WHEN " HELD(HF_MARIADB_FULL_LOCK) " THEN 'full' "
                 "ELSE COUNT(IF(" SLOW ", 1, NULL)) END FROM information_schema.PROCESSLIST",
    [DETAILS] =
        "SELECT CONCAT_WS(' ', (SELECT CONCAT_WS(' ', COUNT(*), "
        "IFNULL(MIN(STATE <> " SLEEPS ") * ROUND(MAX(CASE "
        "WHEN trx_id IS NULL THEN" RUN_MS "WHEN trx_rows_modified >= 20 THEN "
        "GREATEST(" RUN_MS ", 1000 * (TIMESTAMPDIFF(SECOND, trx_started, NOW()) - 1)) END)), 0)) "
        "FROM information_schema.PROCESSLIST LEFT JOIN information_schema.INNODB_TRX ON "
        "trx_mysql_thread_id = ID WHERE " SLOW " AND STATE IN ('Commit', 'Writing to binlog', "
        SLEEPS ", 'waiting for handler commit')), "
        STATUS("BINLOG_COMMITS", "RPL_SEMI_SYNC_SOURCE_YES_TX") ", "
        STATUS("RPL_SEMI_SYNC_MASTER_WAIT_SESSIONS", "RPL_SEMI_SYNC_SOURCE_WAIT_SESSIONS") ", "
        "IF(@@innodb_flush_log_at_timeout <= 1, "
        STATUS("INNODB_LSN_CURRENT", "INNODB_REDO_LOG_CURRENT_LSN") ", 0), "
        STATUS("INNODB_LSN_FLUSHED", "INNODB_REDO_LOG_FLUSHED_TO_DISK_LSN") ") FROM" HF_SQL_STATUS,
};
/* clang-format on */

static enum hf_contact pending(struct hf_channel *channel)
{
    const struct hf_mariadb *connection = &((struct session *)channel->state)->connection;
    channel->wait.fd = mysql_get_socket(connection->client);
    channel->wait.events = connection->wants & MYSQL_WAIT_WRITE ? POLLOUT : POLLIN;
    return HF_CONTACT_PENDING;
}

/* The event with which the library can continue, or 0. */
static int ready(const struct hf_channel *channel)
{
    if (hf_file_wait(channel->wait.fd, channel->wait.events, 0) <= 0)
        return 0;
    return channel->wait.events == POLLOUT ? MYSQL_WAIT_WRITE : MYSQL_WAIT_READ;
}

static unsigned member_of(const struct hf_channel *channel)
{
    const struct hf_driver_copy *copy = &channel->request->copy;
    for (unsigned k = 1; k < copy->count; k++) {
        if (strcmp(copy->nodes[k], channel->host) == 0)
            return k;
    }
    return 0;
}

static void begin_login(struct hf_channel *channel)
{
    struct session *session = channel->state;
    const unsigned no_files = 0;
    MYSQL *client = mysql_init(NULL);
    HF_ASSERT(client);
    bool encrypts = hf_tls_policy(channel->request, "").encrypts;
    if (lacks_tls[member_of(channel)] && !encrypts)
        hf_mariadb_without_tls(client);
    else if (needs_tls || encrypts)
        hf_mariadb_tls_client(channel->request, client);
    (void)mysql_options(client, MYSQL_OPT_LOCAL_INFILE, &no_files);
    session->login = hf_mariadb_login_begin(client, channel);
}

static enum hf_contact log_in(struct hf_channel *channel)
{
    struct session *session = channel->state;
    struct hf_mariadb *connection = &session->connection;
    if (!session->login)
        begin_login(channel);
    if (!session->login) /* this node's trouble is no evidence against the server */
        return HF_CONTACT_REJECTED;
    connection->client = hf_mariadb_login_poll(&session->login, channel);
    if (!connection->client)
        return HF_CONTACT_PENDING;
    unsigned error = mysql_errno(connection->client);
    unsigned long offers = connection->client->server_capabilities;
    if (offers)
        lacks_tls[member_of(channel)] = !(offers & CLIENT_SSL);
    needs_tls |= error == ER_ACCESS_DENIED_ERROR || error == HF_MARIADB_TLS_REQUIRED;
    if (!error) {
        connection->state = HF_MARIADB_IDLE;
        return HF_CONTACT_ANSWERED;
    }
    /* Newer libraries wrap an error that comes instead of the greeting in one of their own. */
    bool spoke = offers || error < CR_MIN_ERROR ||
                 strstr(mysql_error(connection->client), "Received error packet");
    return spoke ? HF_CONTACT_REJECTED : HF_CONTACT_FAILED;
}

static enum hf_contact check_login(struct hf_channel *channel)
{
    enum hf_contact result = log_in(channel);
    MYSQL *client = ((struct session *)channel->state)->connection.client;
    if (!client || result == HF_CONTACT_ANSWERED || mysql_errno(client) == ER_CON_COUNT_ERROR)
        return result;
    hf_cut(channel->error, sizeof(channel->error), "%s", mysql_error(client));
    return HF_CONTACT_FAILED;
}

/* Commits also queue behind one that waits for the replica. InnoDB flushes its redo log every
 * second even then, and even if sessions hang before they reach their commit. */
static struct hf_log_sample interpret(const uint64_t *facts)
{
    bool commits = facts[COMMITTING] && !facts[REPLICA_WAITS];
    return (struct hf_log_sample){.waits = commits || facts[REDO_WRITTEN] > facts[REDO_FLUSHED],
                                  .position = commits ? facts[COMMITS] : facts[REDO_FLUSHED],
                                  .needed_ms = COPY_FACTOR * facts[LARGE_MS]};
}

static enum hf_contact sample(struct hf_channel *channel, struct hf_log_sample *ret)
{
    struct session *session = channel->state;
    struct hf_mariadb *connection = &session->connection;
    uint64_t facts[FACTS];
    enum hf_contact login =
        connection->state < HF_MARIADB_IDLE ? log_in(channel) : HF_CONTACT_ANSWERED;
    if (login != HF_CONTACT_ANSWERED)
        return login;
    for (;; session->step++) {
        enum hf_answer answer = hf_mariadb_ask(connection, questions[session->step], 0);
        if (answer == HF_ANSWER_NOT_YET)
            return pending(channel);
        if (answer == HF_ANSWER_ERROR)
            return hf_mariadb_shows_life(connection) ? HF_CONTACT_REJECTED : HF_CONTACT_FAILED;
        if (session->step == ANY_SLOW && strcmp(connection->value, "closed") == 0)
            ret->reported = HF_STALL_REFUSES;
        if (session->step == ANY_SLOW && strcmp(connection->value, "full") == 0)
            ret->reported = HF_STALL_FULL;
        if (session->step == DETAILS || connection->value[0] == '0' || ret->reported)
            break;
    }
    if (session->step == DETAILS && hf_pace_numbers(connection->value, facts, FACTS))
        *ret = interpret(facts);
    session->step = ANY_SLOW;
    return HF_CONTACT_ANSWERED;
}

static enum hf_contact ping(struct hf_channel *channel)
{
    struct hf_mariadb *connection = &((struct session *)channel->state)->connection;
    int failed = 0, event = connection->wants ? ready(channel) : 0;
    hf_mariadb_set_blocking(connection->client, false);
    if (!connection->wants)
        connection->wants = mysql_ping_start(&failed, connection->client);
    else if (event)
        connection->wants = mysql_ping_cont(&failed, connection->client, event);
    connection->state = connection->wants ? HF_MARIADB_ASKING : HF_MARIADB_IDLE;
    if (connection->wants)
        return pending(channel);
    return failed ? HF_CONTACT_FAILED : HF_CONTACT_ANSWERED;
}

static void close_channel(struct hf_channel *channel)
{
    struct session *session = channel->state;
    hf_mariadb_login_abandon(&session->login);
    hf_mariadb_close(&session->connection);
}

bool hf_mariadb_directory_is_closed(const struct hf_driver_engine *engine)
{
    hf_theirs_glance(true);
    bool closed =
        hf_theirs_access(engine->user, engine->data, R_OK | W_OK | X_OK) < 0 && errno == EACCES;
    hf_theirs_glance(false);
    return closed;
}

static uint16_t find_link(const struct hf_driver_request *request, unsigned k)
{
    struct hf_mariadb own;
    struct hf_replica replica;
    struct hf_senders senders = {0};
    uint16_t link = 0;
    hf_mariadb_init(&own);
    if (request->copy.role != HF_COPY_PRIMARY)
        link = hf_mariadb_replica_status(&own, request, &replica) && replica.receives &&
               strcmp(replica.source, request->copy.source) == 0;
    else if (hf_senders_list(&own, request, &senders))
        link = senders.of[k].port;
    hf_mariadb_close(&own);
    return link;
}

const struct hf_observer_kind hf_mariadb_observer = {.state_size = sizeof(struct session),
                                                     .log_directory = ".",
                                                     .heartbeats = true,
                                                     .login = hf_mariadb_copy_login,
                                                     .find_link = find_link,
                                                     .check_port = log_in,
                                                     .check_login = check_login,
                                                     .sample = sample,
                                                     .ping = ping,
                                                     .close = close_channel};
