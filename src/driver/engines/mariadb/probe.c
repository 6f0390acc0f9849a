/*
 * probe.c - what is MariaDB's own in the probe of a server (engines/server/probe.h).
 */
#include "driver/engines/server/probe.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/mariadb.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include <mysqld_error.h>

#include "base/child.h"
#include "driver/engines/mariadb/settle.h"

static const char log_question[] =
    "SELECT VARIABLE_VALUE FROM" HF_SQL_STATUS
    "WHERE VARIABLE_NAME IN ('INNODB_CHECKPOINT_AGE', 'INNODB_REDO_LOG_LOGICAL_SIZE')";

/* Recovery reads each page that became dirty since the checkpoint, and writes it after the start.
 * InnoDB does not count redo records, so 40 bytes count as one (fitted to bench/busy). */
/* clang-format off */
static const char work_question[] =
    "SELECT CONCAT_WS(' ', " HF_INNODB("CHECKPOINT_AGE") ", " HF_INNODB("LSN_CURRENT") ", "
    HF_INNODB("LSN_CURRENT") " DIV 40, CAST(" HF_INNODB("BUFFER_POOL_PAGES_DIRTY") " + "
    HF_INNODB("PAGES_WRITTEN") " AS UNSIGNED) * @@GLOBAL.innodb_page_size, 0) "
    "FROM information_schema.GLOBAL_STATUS";
/* clang-format on */

/* One connection above the limit is kept for administrators. */
static const char connections_question[] =
    "SELECT IF(VARIABLE_VALUE >= @@GLOBAL.max_connections, "
    "CONCAT(VARIABLE_VALUE, ' of ', @@GLOBAL.max_connections), '') "
    "FROM" HF_SQL_STATUS "WHERE VARIABLE_NAME='THREADS_CONNECTED'";

/* A replica of another server is read-only on purpose. DDL that waits for a backup blocks no
 * commit. Reading INFO needs a temporary table on disk, so that happens only if a session waits. */
#define WAITING                                                                                    \
    "FROM information_schema.PROCESSLIST WHERE (STATE LIKE 'Waiting for semi-sync ACK%' OR STATE " \
    "IN ('Commit', 'Waiting for backup lock', 'Waiting for someone to free space'))"
static const char commits_question[] =
    "SELECT CASE WHEN CONCAT(@@GLOBAL.read_only) NOT IN ('0', 'OFF') THEN "
    "(SELECT 'read_only is on' FROM information_schema.GLOBAL_STATUS "
    "WHERE VARIABLE_NAME = 'SLAVES_RUNNING' AND VARIABLE_VALUE = 0) "
    "WHEN @@GLOBAL.innodb_read_only THEN 'innodb_read_only is on' "
    "WHEN EXISTS (SELECT ID " WAITING ") THEN "
    "(SELECT CONCAT('writes are stuck in the state: ', STATE, '#', QUERY_ID) " WAITING " AND "
    "COALESCE(INFO, '') NOT RLIKE "
    "'^[[:space:]]*(ALTER|ANALYZE|BACKUP|CREATE|DROP|OPTIMIZE|RENAME|REPAIR|TRUNCATE)' "
    "ORDER BY QUERY_ID LIMIT 1) END";

/* MySQL has no query id, so only a statement that has run for a while counts as the same one. */
static const char mysql_commits_question[] =
    "SELECT CASE WHEN @@GLOBAL.read_only THEN (SELECT 'read_only is on' FROM DUAL WHERE NOT EXISTS "
    "(SELECT 1 FROM performance_schema.replication_connection_configuration)) "
    "WHEN @@GLOBAL.innodb_read_only THEN 'innodb_read_only is on' ELSE "
    "(SELECT CONCAT('writes are stuck in the state: ', STATE, '#', ID) FROM "
    "information_schema.PROCESSLIST WHERE TIME > 1 AND USER <> 'system user' AND (STATE LIKE "
    "'Waiting for semi-sync ACK%' OR STATE IN ('waiting for handler commit', 'Waiting for global "
    "read lock', 'Waiting for commit lock')) ORDER BY TIME DESC, ID LIMIT 1) END";

static const char doubts_question[] =
    "SELECT CONCAT(IF(@@GLOBAL.innodb_flush_log_at_trx_commit IN (0, 2), 'log', ''), "
    "IF(@@GLOBAL.log_bin AND @@GLOBAL.sync_binlog <> 1, 'binlog', ''))";

static enum hf_probe_state state(const void *of)
{
    switch (((const struct hf_mariadb *)of)->state) {
    case HF_MARIADB_CLOSED:
        return HF_PROBE_CLOSED;
    case HF_MARIADB_OPENING:
        return HF_PROBE_OPENING;
    case HF_MARIADB_IDLE:
        return HF_PROBE_IDLE;
    case HF_MARIADB_ASKING:
    case HF_MARIADB_READING:
        break;
    }
    return HF_PROBE_ASKING;
}

static enum hf_answer open_one(void *of, const struct hf_driver_request *request, uint64_t until_ms)
{
    enum hf_answer answer = hf_mariadb_open(of, request->instance, until_ms);
    if (answer != HF_ANSWER_YES)
        return answer;
    hf_mariadb_end_flush(of, request, until_ms);
    if (((const struct hf_mariadb *)of)->state == HF_MARIADB_IDLE)
        return HF_ANSWER_YES;
    hf_mariadb_close(of);
    return HF_ANSWER_NOT_YET;
}

static enum hf_answer ask(void *of, const char *statement, uint64_t until_ms)
{
    return hf_mariadb_ask(of, statement, until_ms);
}

static void rest(void *of, uint64_t until_ms)
{
    hf_mariadb_rest(of, until_ms);
}

static void close_one(void *of)
{
    hf_mariadb_close(of);
}

static void restrain(void *of, const char *database)
{
    struct hf_mariadb *connection = of;
    connection->database = database[0] ? database : NULL;
    connection->read_only = true;
}

static enum hf_driver_status judge(const void *of)
{
    if (!hf_mariadb_shows_life(of))
        return HF_DRV_NO_ANSWER;
    return hf_mariadb_is_exhausted(of) ||
                   ((const struct hf_mariadb *)of)->error == ER_CANT_CREATE_THREAD
               ? HF_DRV_EXHAUSTED
               : HF_DRV_OK;
}

static pid_t main_process(const struct hf_driver_request *request)
{
    return hf_server_main_process(request->instance, 0);
}

static bool has_made(const struct hf_driver_request *request, const char *suffix)
{
    char folder[HF_DRIVER_PATH_MAX], path[PATH_MAX];
    (void)hf_server_directory(request->instance, folder, sizeof(folder));
    (void)snprintf(path, sizeof(path), "%s/%s.%s", folder, request->engine.type, suffix);
    return access(path, F_OK) == 0;
}

/* A crash ends all of it, so only a start recovers: one whose daemon ended meanwhile. Its socket
 * and its pid file come after that. */
static void recoverers(const void *of, const struct hf_driver_request *request,
                       struct hf_recoverers *ret)
{
    const char *instance = request->instance;
    (void)of;
    if (!hf_mariadb_has_served(instance) && !has_made(request, "sock") && !has_made(request, "pid"))
        ret->replays = main_process(request);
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
                                          .commits_question = commits_question,
                                          .other_database = ""};

void hf_mariadb_probe(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct hf_mariadb own[2];
    struct hf_probe_connection connections[2];
    for (int i = 0; i < 2; i++) {
        hf_mariadb_init(&own[i]);
        connections[i] = (struct hf_probe_connection){&own[i], own[i].value, own[i].text};
    }
    struct hf_probe_kind questions = kind;
    pid_t syncer = 0;
    if (hf_dialect(request)->kind == HF_ENGINE_MYSQL) {
        questions.work_question = NULL;
        questions.commits_question = mysql_commits_question;
    } else {
        syncer = hf_mariadb_sync_definitions(&request->engine);
    }
    pid_t keeper = hf_mariadb_keep_login(request);
    hf_server_probe(request, &questions, connections, send, user);
    (void)hf_child_stop(&(struct hf_child){.pid = keeper});
    (void)hf_child_stop(&(struct hf_child){.pid = syncer});
}

int hf_mariadb_try_checks(const struct hf_driver_request *request, uint64_t until_ms,
                          struct hf_strbuf *out)
{
    struct hf_mariadb own;
    hf_mariadb_init(&own);
    return hf_server_probe_try(
        request, &kind, &(struct hf_probe_connection){&own, own.value, own.text}, until_ms, out);
}
