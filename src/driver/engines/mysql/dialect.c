/* dialect.c - MySQL's dialect of the driver in engines/mariadb. */
#include "base/child.h"
#include "base/json.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/mysqld/external.h"

static void table_places(struct hf_server_places *places)
{
    const struct hf_driver_engine *engine = &places->request->engine;
    json_auto_t *options = hf_mariadb_configured(engine);
    json_auto_t *files = hf_external_tablespaces(engine->user, engine->data,
                                                 hf_json_text(options, "innodb_directories"));
    for (size_t n = 0; n < json_array_size(files); n++)
        hf_server_places_check(places, HF_FINDING_TABLE_LOCAL, "the table",
                               json_string_value(json_array_get(files, n)), true);
    hf_keyring_places(places, options);
}

const struct hf_mariadb_dialect hf_mysql_dialect = {
    .kind = HF_ENGINE_MYSQL,
    .system_file = HF_MYSQL_SYSTEM_FILE,
    .control_file = HF_MYSQL_SYSTEM_FILE,
    .created_file = "auto.cnf",
    .persisted_file = HF_MYSQL_PERSISTED,
    .keyring_files = HF_ARGV(HF_KEYRING_MANIFEST, HF_KEYRING_CONFIG),
    .client = "mysql",
    .log_reader = "mysqlbinlog",
    .groups = HF_ARGV("--show", "mysqld", "server"),
    .series_group = "mysqld-",
    .no_defaults = "--defaults-file=/dev/null", /* --no-defaults would also ignore SET PERSIST */
    .options = HF_ARGV(
        "plugin-load-add=auth_socket.so;mysql_clone.so;semisync_source.so;semisync_replica.so"),
    .log_options = HF_ARGV("gtid-mode=ON", "enforce-gtid-consistency=ON"),
    .member_options =
        HF_ARGV("log-replica-updates=1", "skip-replica-start=1", "replica-preserve-commit-order=1",
                "replica-net-timeout=3", "offline-mode=0", "rpl-semi-sync-replica-enabled=0",
                "rpl-semi-sync-source-wait-no-replica=1"),
    .replica_options =
        HF_ARGV("super-read-only=1", "replica-skip-errors=OFF", "replica-exec-mode=STRICT"),
    .restore_options =
        HF_ARGV("skip-replica-start", "loose-mysqlx=OFF", "persisted-globals-load=OFF"),
    .semi_sync = "rpl-semi-sync-source",
    .proof = HF_MYSQL_PROOF,
    .prepare = hf_mysql_prepare,
    .table_places = table_places,
    .check_adoption = hf_mysql_check_adoption,
    .is_managed = hf_mysql_is_managed,
    .file_options = HF_MYSQL_FILE_OPTIONS,
    .installed = HF_SQL_INSTALLED_PLUGINS
    " UNION ALL SELECT CONCAT('INSTALL COMPONENT ', QUOTE(component_urn)), "
    "CONCAT('UNINSTALL COMPONENT ', QUOTE(component_urn)) FROM mysql.component "
    "UNION ALL SELECT CONCAT('SET PERSIST_ONLY ', variable_name, ' = ', IF(variable_value RLIKE "
    "'^[0-9]+([.][0-9]+)?$', variable_value, REPLACE(QUOTE(variable_value), '\\n', '\\\\n'))), "
    "CONCAT('RESET PERSIST `', variable_name, '`') FROM performance_schema.persisted_variables "
    "WHERE variable_value NOT LIKE '/%' AND variable_name NOT RLIKE " HF_SQL_SECRETS,
    .components = "SELECT SUBSTRING_INDEX(component_urn, '/', -1), '' FROM mysql.component",
    .replay_options = "",
    .add_check = hf_mysql_add_check,
    .add_repair = hf_mysql_add_repair,
    .write = hf_mysql_write,
    .is_replica = hf_mysql_is_replica,
    .unmanaged_cause = hf_mysql_unmanaged_cause,
    .install = hf_mysql_install,
    .build = hf_mysql_build,
    .compare = hf_mysql_compare,
    .rewind = hf_mysql_is_rewound,
    .started = hf_mysql_started,
    .has_diverged = hf_mysql_has_diverged,
    .find_fork = hf_mysql_find_fork,
    .look = hf_mysql_look,
    .begin = hf_mysql_begin,
    .check = hf_mysql_check,
    .detach = hf_mysql_detach,
    .end = hf_mysql_end,
    .wake_writers = hf_mysql_wake_writers,
    .donate = hf_mysql_donate,
    .block_commits = hf_mysql_block_commits,
    .base = hf_mysql_base,
    .base_request = hf_mysql_base_request,
    .has_replayed = hf_mysql_has_replayed,
    .adopt_base = hf_mysql_adopt_base,
    .unpacked = hf_keyring_unpacked,
    .recovered = hf_keyring_recovered,
    .stream = HF_MYSQL_STREAM,
    .unpacker = "tar",
    .replay_session = "SET innodb_strict_mode = 0, sql_log_bin = 0",
    .redo_files = "#innodb_redo",
    .undo_files = "@(undo_[0-9][0-9][0-9]|*.ibu)",
};
