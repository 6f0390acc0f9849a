/*
 * copy_build.c - creates, compares and rebuilds the data of a MariaDB member.
 *
 * A replica is built from a physical backup (copy_backup.c). If that is not possible, for example
 * because the primary's node runs 0.1.0, a dump is loaded into an empty server.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/child.h"
#include "base/clock.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/copy_start.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/server/copy.h"

#define LOGIN_FILE "copies.cnf"
#define ASK_MS 30000u
#define CONNECT_S 3u
#define ANSWER_S 20u
#define SCAN_S 300U /* for a query that reads a whole binary log */

/* clang-format off */
/* Obstacles to any replica. A dump silently omits what its login cannot see. */
static const char obstacles[] =
    "SELECT CONCAT_WS('; ', "
    "IF(@@log_bin, NULL, 'the binary log is off (restart the primary)'), "
    "IF(@@encrypt_binlog, 'turn off encrypt_binlog', NULL), "
    "IF(COUNT(DISTINCT privilege_type) = 6, NULL, 'the login in replicas.credentials needs "
    "GRANT " HF_MARIADB_PRIVILEGES " ON *.*')) FROM "
    "information_schema.user_privileges WHERE REPLACE(grantee, CHAR(39), '') = CURRENT_USER() AND "
    "privilege_type IN ('SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT', 'BINLOG MONITOR', "
    "'REPLICATION SLAVE')";
/* clang-format on */

static bool write_login(struct hf_mariadb_start *start, const struct hf_credentials *login)
{
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    hf_strbuf_add(&file, "[client]\nuser = ");
    hf_mariadb_quote(login->login, &file);
    hf_strbuf_add(&file, "\npassword = ");
    hf_mariadb_quote(login->password, &file);
    hf_strbuf_add(&file, "\n");
    hf_mariadb_tls_client_options(start->request, &file);
    int r = hf_strbuf_ok(&file)
                ? hf_server_write_own(start->request->instance, &start->owner, LOGIN_FILE, &file)
                : -ENOMEM;
    if (r < 0)
        hf_error_set(&start->error, "cannot write " LOGIN_FILE ": %s", strerror(-r));
    return r >= 0;
}

/* After a backup has failed midway, a dump is preferred to another attempt. */
static bool choose_method(struct hf_mariadb_start *start, MYSQL *source)
{
    struct hf_error dump;
    start->backup.bytes = hf_mariadb_estimate_size(source);
    start->physical =
        !start->backup_failed &&
        hf_mariadb_backup_open(start->request, source, &start->backup, &start->backup_error);
    start->backup_failed = false;
    if (start->physical ||
        hf_mariadb_can_dump(&start->request->engine, source, start->backup.position, &dump))
        return true;
    hf_error_set(&start->error, "cannot use mariadb-backup: %s. Cannot use a dump: %s",
                 start->backup_error.text, dump.text);
    return false;
}

static bool source_answers(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_credentials login;
    MYSQL *source;
    bool in = hf_mariadb_source_open(request, CONNECT_S, ANSWER_S, &source, &start->error) ==
                  HF_SOURCE_ADMITS &&
              hf_mariadb_source_check(source, obstacles, &start->error) &&
              hf_start_fetch_config(start, source) &&
              hf_mariadb_copy_login(request, &login, &start->error) >= 0 &&
              write_login(start, &login);
    explicit_bzero(&login, sizeof(login));
    start->backup.held =
        in && !hf_mariadb_source_check(
                  source, "SELECT IF(@@rpl_semi_sync_master_enabled, 'held', '')", &start->error);
    in = in && hf_start_measure(start, source) &&
         (!hf_verdict_builds(start->verdict) || choose_method(start, source));
    /* A waiting account change blocks even the queries of these checks. */
    if (!in && start->backup.held && mysql_ping(source) != 0)
        hf_error_set(&start->error, "a query timed out; " HF_MARIADB_RELEASE);
    mysql_close(source);
    return in;
}

bool hf_mariadb_install(struct hf_mariadb_start *start)
{
    static const char *const lasting[] = {"innodb_page_size", "innodb_log_file_size",
                                          "lower_case_table_names"};
    const struct hf_driver_engine *engine = &start->request->engine;
    struct hf_server_command command = {0};
    char value[32];
    (void)hf_server_add(&command, "%s", hf_mariadb_tool(engine, "mariadb-install-db").path);
    (void)hf_server_add(&command, "--no-defaults");
    (void)hf_server_add(&command, "--datadir=%s/" HF_COPY_MAKING, engine->data);
    (void)hf_server_add(&command, "--auth-root-socket-user=%s", engine->user);
    (void)hf_server_add(&command, "--skip-test-db");
    (void)hf_server_add(&command, "--skip-name-resolve");
    for (size_t s = 0; s < sizeof(lasting) / sizeof(lasting[0]); s++) {
        const char *inherited = hf_mysqld_value(start->config, lasting[s]);
        if (hf_mariadb_find_setting(engine->settings, lasting[s], value, sizeof(value)))
            (void)hf_server_add(&command, "--%s=%s", lasting[s], value);
        else if (inherited)
            (void)hf_server_add(&command, "--%s=%s", lasting[s], inherited);
    }
    const struct hf_copy_task task = {"creating the data directory", "create the data directory",
                                      NULL};
    return hf_copy_run_task(start->request, &command, &task, start->send, start->user,
                            &start->error) == 0;
}

static bool fill(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    bool filled =
        hf_start_wait(start, source_answers) && hf_start_clear(start) &&
        (start->physical ? hf_mariadb_backup_unpack(request, &start->backup, &start->error)
                         : hf_mariadb_install(start));
    hf_mariadb_backup_close(&start->backup);
    /* A new database has its own layout, and a dump sets the times of row versions. */
    for (const char *const *name = HF_ARGV("aria_block_size", "innodb_data_file_path",
                                           "innodb_undo_tablespaces", "secure_timestamp");
         !start->physical && *name; name++)
        hf_mysqld_remove(start->config, *name);
    return filled && hf_copy_data_end(request, &start->error) == 0 &&
           hf_mysqld_write_config(request, start->config, NULL, &start->error) &&
           (!start->physical || !start->backup.held ||
            hf_mariadb_rewind_backup(request, start->verdict, &start->backup, &start->error));
}

bool hf_mariadb_build(struct hf_mariadb_start *start)
{
    bool filled = fill(start);
    if (!filled && start->physical && hf_verdict_builds(start->verdict)) {
        start->backup_failed = true;
        start->backup_error = start->error;
        filled = fill(start);
    }
    return filled;
}

bool hf_mariadb_compare(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    if (!hf_mariadb_fetch_state(request, &start->state, &start->error))
        return false;
    enum hf_lineage lineage = hf_mariadb_compare_lineage(request, NULL, &start->error);
    if (lineage == HF_LINEAGE_UNKNOWN || lineage == HF_LINEAGE_RESET) {
        start->history = HF_BINLOG_UNRELATED;
        return lineage == HF_LINEAGE_RESET;
    }
    struct hf_error incomplete = start->error;
    start->history = hf_mariadb_compare_history(request, start->state.data, &start->error);
    if (start->history == HF_BINLOG_DIVERGED && lineage == HF_LINEAGE_INCOMPLETE) {
        start->history = HF_BINLOG_UNMANAGED;
        start->error = incomplete;
    }
    if (start->history == HF_BINLOG_DIVERGED && start->verdict.action == HF_VERDICT_REWIND)
        (void)hf_mariadb_save_discarded(request, start->state.data);
    return true;
}

/* A restart empties MEMORY tables, and only a dump fills them again. */
static bool has_memory_tables(struct hf_mariadb_start *start)
{
    MYSQL *source;
    json_auto_t *answer = NULL;
    if (hf_mariadb_source_open(start->request, CONNECT_S, ANSWER_S, &source, &start->error) ==
        HF_SOURCE_ADMITS)
        answer = hf_mariadb_source_pairs(source, HF_MARIADB_SKIP_LOCKED
                                         "SELECT 'tables', " HF_MARIADB_MEMORY_TABLES);
    mysql_close(source);
    return json_object_size(answer);
}

bool hf_mariadb_rewind_data(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    return !has_memory_tables(start) &&
           hf_mariadb_rewind(request, start->verdict, start->state.data, start->send, start->user,
                             &start->error) &&
           hf_mariadb_compare_history(request, start->state.data, &start->error) ==
               HF_BINLOG_CONTAINED;
}

static const char *const everything[] = {"--all-databases",
                                         "--single-transaction",
                                         "--master-data=1",
                                         "--skip-gtid",
                                         "--routines",
                                         "--events",
                                         "--hex-blob",
                                         "--dump-history",
                                         "--max-allowed-packet=1G",
                                         "--default-character-set=utf8mb4",
                                         "--ignore-table=mysql.gtid_slave_pos",
                                         NULL};

/* Loaded first, because an event cannot be created before its time zone exists. */
static const char *const time_zones[] = {
    "--skip-lock-tables",        "mysql", "time_zone", "time_zone_name", "time_zone_transition",
    "time_zone_transition_type", NULL};

static bool play_dump(struct hf_mariadb_start *start, const char *const *arguments)
{
    const struct hf_driver_request *request = start->request;
    struct hf_server_command dump = {0}, play = {0};
    char folder[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(request->instance, folder, sizeof(folder));
    (void)hf_server_add(&dump, "%s", hf_mariadb_tool(&request->engine, "mariadb-dump").path);
    (void)hf_server_add(&dump, "--defaults-file=%s/" LOGIN_FILE, folder);
    (void)hf_server_add(&dump, "--host=%s", request->copy.source);
    (void)hf_server_add(&dump, "--port=%u", hf_mariadb_source_port(request));
    for (; *arguments; arguments++)
        (void)hf_server_add(&dump, "%s", *arguments);
    (void)hf_server_add(&play, "%s", hf_mariadb_tool(&request->engine, "mariadb").path);
    (void)hf_server_add(&play, "--no-defaults");
    (void)hf_server_add(&play, "--binary-mode");
    (void)hf_server_add(&play, "--comments");
    (void)hf_server_add(&play, "--database=mysql");
    (void)hf_server_add(&play, "--max-allowed-packet=1G");
    (void)hf_server_add(&play, "--socket=%s/" HF_MARIADB_SOCKET, folder, request->engine.type);
    (void)hf_server_add(&play, "--user=%s", request->engine.user);
    (void)hf_server_add(&play,
                        "--init-command=SET sql_log_bin = 0, max_statement_time = 0, "
                        "autocommit = 1, innodb_strict_mode = 0, wait_timeout = 86400, "
                        "sql_safe_updates = 0, sql_big_selects = 1, enforce_storage_engine = NULL");
    return hf_mariadb_transfer(request, &dump, 0, &play, &start->backup, &start->error);
}

/* The dump fills mysql.plugin, but the server reads that table only when it starts. The dump also
 * sets the file and offset of replication, which the server shows only if it has a host. */
static bool begin_dump(struct hf_mariadb_start *start, struct hf_mariadb *own)
{
    static const char name_host[] =
        "CHANGE MASTER TO MASTER_HOST = 'localhost', MASTER_USE_GTID = no";
    const struct hf_driver_request *request = start->request;
    MYSQL *source = NULL;
    bool admits = hf_mariadb_source_open(request, CONNECT_S, ANSWER_S, &source, &start->error) ==
                  HF_SOURCE_ADMITS;
    if (admits)
        hf_mysqld_install_plugins(own, request, source);
    bool ready = admits && hf_mariadb_check_snapshot(source, start->backup.position, &start->error);
    mysql_close(source);
    return ready && (hf_mariadb_do(own, request, name_host, hf_monotonic_ms() + ASK_MS) ||
                     hf_start_fail(start, 0, own->text));
}

/* A transaction can be prepared between the first check and the dump's snapshot. If it has ended by
 * now, replication reports an error. */
static bool end_dump(struct hf_mariadb_start *start, struct hf_mariadb *own)
{
    const struct hf_driver_request *request = start->request;
    struct hf_replica loaded;
    MYSQL *source = NULL;
    hf_mariadb_close(own); /* it may have been idle for too long */
    if (!hf_mariadb_replica_status(own, request, &loaded) ||
        !hf_mariadb_do(own, request, "RESET SLAVE ALL", hf_monotonic_ms() + ASK_MS))
        return hf_start_fail(start, 0, own->text);
    hf_mariadb_close(own);
    bool complete = hf_mariadb_source_open(request, CONNECT_S, SCAN_S, &source, &start->error) ==
                        HF_SOURCE_ADMITS &&
                    hf_mariadb_check_dump(source, &loaded, start->backup.position, &start->error) &&
                    hf_mariadb_has_no_prepared(source, &start->error);
    mysql_close(source);
    return complete;
}

/* Restores the two settings that were overridden while the dump was loaded. */
static bool end_load(const struct hf_mariadb_start *start, struct hf_mariadb *own,
                     unsigned long packet_bytes)
{
    const char *zone = hf_mysqld_value(start->config, "default_time_zone");
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_addf(&sql, "SET GLOBAL max_allowed_packet = %lu, GLOBAL time_zone = ", packet_bytes);
    hf_mariadb_quote(zone ? zone : "SYSTEM", &sql);
    return hf_strbuf_ok(&sql) &&
           hf_mariadb_do(own, start->request, sql.data, hf_monotonic_ms() + ASK_MS);
}

/* Loads the dump, if any, and starts the binary log at the position of the data. */
bool hf_mariadb_load(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_mariadb own;
    if (!start->loads)
        return true;
    hf_mariadb_init(&own);
    bool done =
        hf_mariadb_do(&own, request, "SELECT @@max_allowed_packet", hf_monotonic_ms() + ASK_MS);
    unsigned long packet_bytes = strtoul(own.value, NULL, 10);
    done = done && hf_mariadb_do(&own, request, "SET GLOBAL max_allowed_packet = 1073741824",
                                 hf_monotonic_ms() + ASK_MS);
    if (done && !start->physical &&
        !(begin_dump(start, &own) && play_dump(start, time_zones) && play_dump(start, everything) &&
          end_dump(start, &own))) {
        hf_mariadb_close(&own);
        return false;
    }
    char directory[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(request->instance, directory, sizeof(directory));
    done =
        done && hf_mariadb_do(&own, request, "FLUSH LOCAL PRIVILEGES", hf_monotonic_ms() + ASK_MS);
    if (done)
        (void)hf_mariadb_restore_login(own.client, directory);
    /* The account tables are not InnoDB tables, so they must be flushed. */
    done = done && hf_mariadb_do(&own, request, "FLUSH LOCAL TABLES", hf_monotonic_ms() + ASK_MS);
    done = done && hf_mariadb_reset_log(&own, request, start->verdict, start->backup.position);
    done = done && end_load(start, &own, packet_bytes);
    hf_mariadb_close(&own);
    return done ? hf_copy_data_sync(request, &start->error) == 0 &&
                      hf_copy_data_note(request, &start->error) == 0
                : hf_start_fail(start, 0, own.text);
}
