/* dialect.c - MariaDB's dialect, and the choice between the two. */
#include "driver/engines/mariadb/dialect.h"

#include "base/child.h"
#include "base/clock.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/copy_start.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysqld/external.h"

#define ASK_MS 1000U
#define RENAMED_STATUS 80200UL

const struct hf_mariadb_dialect *hf_dialect_named(const char *type)
{
    return hf_engine_find(type) == HF_ENGINE_MYSQL ? &hf_mysql_dialect : &hf_mariadb_dialect;
}

const struct hf_mariadb_dialect *hf_dialect_connected(MYSQL *client)
{
    return mariadb_connection(client) ? &hf_mariadb_dialect : &hf_mysql_dialect;
}

const char *hf_dialect_log_status(MYSQL *client)
{
    return client && !mariadb_connection(client) &&
                   mysql_get_server_version(client) >= RENAMED_STATUS
               ? "SHOW BINARY LOG STATUS"
               : "SHOW MASTER STATUS";
}

static bool is_replica(const struct hf_driver_engine *engine)
{
    return hf_mariadb_has_file(engine, "master.info");
}

static int unpacked(struct hf_ship *ship, const json_t *manifest)
{
    (void)manifest;
    return hf_external_unlink(ship->user, hf_ship_path("%s/data", ship->into).text, &ship->error)
               ? 0
               : -EIO;
}

static bool look(struct hf_mariadb *own, const struct hf_driver_request *request,
                 struct hf_replica *ret, bool *ret_lost)
{
    return hf_mariadb_replica_look(own, request, ret) &&
           (!ret_lost || hf_mariadb_watch_relay(own, request, ret, ret_lost));
}

static uint64_t check(struct hf_mariadb *own, const struct hf_driver_request *request,
                      MYSQL *source, struct hf_error *error)
{
    (void)own;
    return hf_mariadb_compare_lineage(request, source, error) == HF_LINEAGE_RESET ? HF_SAID_FOREIGN
                                                                                  : 0;
}

/* After a failed write to a log, a thread sleeps for a minute. KILL makes it finish that write at
 * once, and then stop. The stream restarts it. */
static bool wake_writers(const struct hf_driver_request *request)
{
    struct hf_mariadb own = {0};
    bool done = hf_mariadb_end_sessions(
        &own, request, "USER = 'system user' AND STATE = 'Waiting for someone to free space'",
        hf_monotonic_ms() + ASK_MS);
    hf_mariadb_close(&own);
    return done;
}

static bool donate(struct hf_mariadb *session, const struct hf_driver_request *request, bool wanted,
                   bool blocked)
{
    (void)blocked;
    if (wanted &&
        hf_mariadb_do(session, request, "SELECT IS_FREE_LOCK(" HF_MARIADB_UNHELD_BACKUP_LOCK ")",
                      hf_monotonic_ms() + ASK_MS))
        hf_mariadb_backup_offer(request, request->copy.awaited && session->value[0] == '1');
    hf_mariadb_close(session);
    return false;
}

/* A backup, a schema change or a table lock would delay the first two stages until it ends. */
static bool block_commits(struct hf_mariadb *own, const struct hf_driver_request *request,
                          uint64_t until_ms)
{
    return hf_mariadb_take_lock(own, request, "BACKUP STAGE START", until_ms) &&
           hf_mariadb_take_lock(own, request, "BACKUP STAGE BLOCK_DDL", until_ms) &&
           hf_mariadb_do(own, request, "BACKUP STAGE BLOCK_COMMIT", until_ms);
}

const struct hf_mariadb_dialect hf_mariadb_dialect = {
    .kind = HF_ENGINE_MARIADB,
    .system_file = "mysql/db.frm",
    .control_file = "aria_log_control",
    .created_file = "multi-master.info",
    .client = "mariadb",
    .log_reader = "mariadb-binlog",
    .groups = HF_ARGV("--mysqld"),
    .no_defaults = "--no-defaults",
    .member_options = HF_ARGV("log-slave-updates=1", "gtid-strict-mode=1", "skip-slave-start=1",
                              "init-rpl-role=MASTER", "rpl-semi-sync-slave-enabled=0",
                              "rpl-semi-sync-master-wait-no-slave=1"),
    .replica_options = HF_ARGV("replicate-annotate-row-events=0", "slave-skip-errors=OFF",
                               "slave-exec-mode=STRICT"),
    /* Without symbolic links, the server ignores DATA DIRECTORY. */
    .restore_options = HF_ARGV("skip-slave-start", "skip-symbolic-links"),
    .semi_sync = "rpl-semi-sync-master",
    .proof = HF_MARIADB_PROOF,
    .knows_changes = true,
    .prepare = hf_channels_prepare,
    .table_places = hf_mariadb_table_places,
    .check_adoption = hf_mariadb_check_adoption,
    .file_options =
        "SELECT LOWER(variable_name), variable_value FROM information_schema.global_variables "
        "WHERE variable_name IN ('ARIA_BLOCK_SIZE', 'INNODB_DATA_FILE_PATH', 'INNODB_PAGE_SIZE', "
        "'INNODB_UNDO_TABLESPACES', 'LOWER_CASE_TABLE_NAMES')",
    .installed = HF_SQL_INSTALLED_PLUGINS,
    /* A password in the log has met the policy of its time. */
    .replay_options = "loose_strict_password_validation = OFF\nloose_simple_password_check = OFF\n"
                      "loose_cracklib_password_check = OFF\nloose_password_reuse_check = OFF\n",
    .add_check = hf_mariadb_add_check,
    .add_repair = hf_mariadb_add_repair,
    .write = hf_mariadb_account_run,
    .is_replica = is_replica,
    .unmanaged_cause = hf_mariadb_judge_start,
    .install = hf_mariadb_install,
    .build = hf_mariadb_build,
    .compare = hf_mariadb_compare,
    .rewind = hf_mariadb_rewind_data,
    .started = hf_mariadb_load,
    .has_diverged = hf_mariadb_has_diverged,
    .find_fork = hf_mariadb_find_fork,
    .look = look,
    .begin = hf_mariadb_replica_begin,
    .check = check,
    .detach = hf_mariadb_replica_detach,
    .end = hf_mariadb_replica_end,
    .wake_writers = wake_writers,
    .donate = donate,
    .block_commits = block_commits,
    .base = hf_mariadb_base,
    .base_request = hf_mariadb_base_request,
    .has_replayed = hf_mariadb_has_replayed,
    .adopt_base = hf_mariadb_adopt_base,
    .unpacked = unpacked,
    .stream = HF_MARIADB_STREAM,
    .unpacker = "mbstream",
    .preparer = "mariadb-backup",
    /* A session may have changed these to get its DDL accepted, which the log does not record. */
    .replay_session = "SET innodb_strict_mode = 0, system_versioning_alter_history = KEEP",
    .redo_files = "ib_logfile+([0-9])",
    .undo_files = "undo[0-9][0-9][0-9]",
};
