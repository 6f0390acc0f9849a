/*
 * probe.c - what is PostgreSQL's own in the probe of a server (engines/server/probe.h).
 *
 * The worker becomes the engine's user for good, for peer authentication. HF_DRV_FAILED: it cannot.
 */
#include <stdio.h>
#include <string.h>

#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/connection.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/probe.h"
#include "driver/process/process.h"

/* Others are refused as soon as only reserved connections are left: those for administrators, and
 * from version 16 on those for the members of pg_use_reserved_connections. */
static const char connections_question[] =
    "SELECT CASE WHEN pg_catalog.current_setting('max_connections')::int - pg_catalog.count(*) <= "
    "pg_catalog.current_setting('superuser_reserved_connections')::int + "
    "coalesce(pg_catalog.current_setting('reserved_connections', true)::int, 0) THEN "
    "pg_catalog.count(*)::text || ' of ' || pg_catalog.current_setting('max_connections') ELSE '' "
    "END FROM pg_catalog.pg_stat_get_activity(NULL) WHERE backend_type = 'client backend'";

/* A standby with an upstream server is read-only on purpose. The server stops assigning transaction
 * IDs three million before wraparound. */
static const char commits_question[] =
    "SELECT CASE WHEN pg_catalog.pg_is_in_recovery() THEN CASE WHEN "
    "pg_catalog.current_setting('primary_conninfo') = '' AND "
    "pg_catalog.current_setting('restore_command') = '' THEN 'the server is in recovery' END "
    "WHEN pg_catalog.current_setting('default_transaction_read_only')::bool AND "
    "(SELECT source IN ('configuration file', 'command line', 'global') FROM "
    "pg_catalog.pg_show_all_settings() WHERE name = 'default_transaction_read_only') "
    "THEN 'default_transaction_read_only is on' "
    "WHEN pg_catalog.current_setting('synchronous_standby_names') <> '' AND "
    "pg_catalog.current_setting('synchronous_commit') NOT IN ('off', 'local') AND NOT EXISTS "
    "(SELECT FROM pg_catalog.pg_stat_get_wal_senders() WHERE sync_priority > 0) "
    "THEN 'no standby in synchronous_standby_names is connected' "
    "WHEN EXISTS (SELECT FROM pg_catalog.pg_database WHERE "
    "pg_catalog.age(datfrozenxid) >= 2144483647) THEN 'transaction IDs are exhausted; run VACUUM' "
    "ELSE (SELECT CASE wait_event WHEN 'SyncRep' "
    "THEN 'commits are waiting for a synchronous standby#' || backend_xid::text "
    "ELSE 'WAL writes do not complete#' || pg_catalog.pg_current_wal_flush_lsn()::text END "
    "FROM pg_catalog.pg_stat_get_activity(NULL) WHERE backend_xid IS NOT NULL AND "
    "pg_catalog.lower(wait_event) IN ('syncrep', 'walwrite', 'walsync') "
    "ORDER BY query_start, pid LIMIT 1) END";

/* pg_control_checkpoint reads the file of pg_control.h; the insert position is in shared memory. */
#define LOG                                                                                        \
    "SELECT pg_catalog.pg_wal_lsn_diff(CASE WHEN pg_catalog.pg_is_in_recovery() THEN "             \
    "pg_catalog.pg_last_wal_replay_lsn() ELSE pg_catalog.pg_current_wal_insert_lsn() END, "        \
    "redo_lsn) "                                                                                   \
    "FROM pg_catalog.pg_control_checkpoint()"

#define DOUBTS                                                                                     \
    "SELECT pg_catalog.concat(nullif(pg_catalog.current_setting('fsync'), 'on'), "                 \
    "nullif(pg_catalog.current_setting('full_page_writes'), 'on'), "                               \
    "nullif(pg_catalog.current_setting('synchronous_commit'), 'on'), (SELECT "                     \
    "pg_catalog.sum(pg_catalog.hashtext(setconfig::text)) FROM pg_catalog.pg_db_role_setting))"

static const char log_question[] = LOG;
static const char doubts_question[] = DOUBTS;
static const char both_question[] = "SELECT pg_catalog.concat((" LOG "), ' ', (" DOUBTS "))";

/* Recovery reads no data pages, because the WAL has an image of each page that it changes. */
static const char work_question[] =
    "SELECT pg_catalog.concat_ws(' ', (" LOG "), wal_bytes, wal_records, 0, wal_fpi * "
    "pg_catalog.current_setting('block_size')::pg_catalog.int8) FROM pg_catalog.pg_stat_wal";

static enum hf_probe_state state(const void *of)
{
    switch (((const struct hf_connection *)of)->state) {
    case HF_CONNECTION_CLOSED:
        return HF_PROBE_CLOSED;
    case HF_CONNECTION_OPENING:
        return HF_PROBE_OPENING;
    case HF_CONNECTION_IDLE:
        return HF_PROBE_IDLE;
    case HF_CONNECTION_ASKING:
        break;
    }
    return HF_PROBE_ASKING;
}

static enum hf_answer open_one(void *of, const struct hf_driver_request *request, uint64_t until_ms)
{
    char directory[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(request->instance, directory, sizeof(directory));
    struct hf_connection *connection = of;
    enum hf_answer answer =
        hf_connection_open(of, directory, request->engine.port, request->engine.user, until_ms);
    if (answer != HF_ANSWER_ERROR || !connection->unauthenticated || connection->read_only ||
        !hf_postgresql_admit_self(request))
        return answer;
    return hf_connection_open(of, directory, request->engine.port, request->engine.user, until_ms);
}

static enum hf_answer ask(void *of, const char *statement, uint64_t until_ms)
{
    return hf_connection_ask(of, statement, until_ms);
}

static void rest(void *of, uint64_t until_ms)
{
    hf_connection_rest(of, until_ms);
}

static void close_one(void *of)
{
    hf_connection_close(of);
}

static void restrain(void *of, const char *database)
{
    struct hf_connection *connection = of;
    connection->database = database[0] ? database : NULL;
    connection->read_only = true;
}

/* Class 57P: it was told to end, has crashed, or is starting up. Class 53: insufficient resources;
 * a full disk (53100) is looked for by the disk check. Classes 58 and XX: system and internal
 * errors. */
static enum hf_driver_status judge(const void *of)
{
    const char *sqlstate = ((const struct hf_connection *)of)->sqlstate;
    if (((const struct hf_connection *)of)->unauthenticated)
        return HF_DRV_OK; /* a request for a password has no SQLSTATE */
    if (!sqlstate[0] || strncmp(sqlstate, "57P", 3) == 0)
        return HF_DRV_NO_ANSWER;
    if (hf_connection_found_disk_full(of))
        return HF_DRV_DISK_FULL;
    if (hf_connection_found_file_denied(of))
        return HF_DRV_UNWELL;
    if (strncmp(sqlstate, "53", 2) == 0)
        return HF_DRV_EXHAUSTED;
    return strncmp(sqlstate, "58", 2) == 0 || strncmp(sqlstate, "XX", 2) == 0 ? HF_DRV_UNWELL
                                                                              : HF_DRV_OK;
}

/* What follows "postgres: " and the cluster_name, if that begins with this word; else NULL. */
static const char *role_in(const char *title, const char *word)
{
    const char *role = strrchr(title, ':');
    size_t length = strlen(word);
    if (!role || role[1] != ' ' || strncmp(role + 2, word, length) != 0)
        return NULL;
    return role[2 + length] == ' ' || role[2 + length] == '\0' ? role + 2 : NULL;
}

/* 57P03 is also said during a shutdown, but then there is no startup process. That one waits at its
 * end while the checkpointer writes. */
static void recoverers(const void *of, const struct hf_driver_request *request,
                       struct hf_recoverers *ret)
{
    pid_t pids[HF_SERVER_WORK_MAX];
    char title[256];
    if (strcmp(((const struct hf_connection *)of)->sqlstate, "57P03") != 0)
        return;
    int count = hf_server_processes(request->instance, pids, HF_SERVER_WORK_MAX);
    for (int i = 0; i < count; i++) {
        hf_server_title(pids[i], title, sizeof(title));
        const char *role = role_in(title, "startup");
        if (role_in(title, "checkpointer"))
            ret->writes = pids[i];
        if (!role)
            continue;
        size_t length = strlen(role);
        while (role[length - 1] == ' ')
            length--;
        ret->replays = pids[i];
        (void)snprintf(ret->says, sizeof(ret->says), "%.*s", (int)length, role);
    }
}

static pid_t main_process(const struct hf_driver_request *request)
{
    return hf_postgresql_find_pid(&request->engine, request->instance);
}

static int take_user(const struct hf_driver_request *request)
{
    struct hf_process_user user;
    int r = hf_process_find_user(request->engine.user, &user);
    return r < 0 ? r : hf_process_become(&user);
}

static const struct hf_probe_kind kind = {.state = state,
                                          .open = open_one,
                                          .ask = ask,
                                          .rest = rest,
                                          .close = close_one,
                                          .restrain = restrain,
                                          .judge = judge,
                                          .recoverers = recoverers,
                                          .main_process = main_process,
                                          .connections_question = connections_question,
                                          .log_question = log_question,
                                          .work_question = work_question,
                                          .doubts_question = doubts_question,
                                          .both_question = both_question,
                                          .commits_question = commits_question,
                                          .other_database = "template1"};

void hf_postgresql_probe(const struct hf_driver_request *request, hf_driver_reply_fn send,
                         void *user)
{
    struct hf_connection own[2];
    struct hf_probe_connection connections[2];
    for (int i = 0; i < 2; i++) {
        hf_connection_init(&own[i]);
        connections[i] = (struct hf_probe_connection){&own[i], own[i].value, own[i].text};
    }
    int r = take_user(request);
    if (r == 0) {
        hf_server_probe(request, &kind, connections, send, user);
        return;
    }
    struct hf_driver_reply reply = {
        .id = request->id, .op = request->op, .status = HF_DRV_FAILED, .error = -r};
    (void)snprintf(reply.text, sizeof(reply.text), "cannot switch to user %s: %s",
                   request->engine.user, strerror(-r));
    (void)send(user, &reply);
}

int hf_postgresql_try_checks(const struct hf_driver_request *request, uint64_t until_ms,
                             struct hf_strbuf *out)
{
    struct hf_connection own;
    struct hf_process_user user;
    int r = hf_process_find_user(request->engine.user, &user);
    if (r < 0 || (r = hf_process_borrow(&user)) < 0)
        return r;
    hf_connection_init(&own);
    r = hf_server_probe_try(
        request, &kind, &(struct hf_probe_connection){&own, own.value, own.text}, until_ms, out);
    hf_process_give_back();
    return r;
}
