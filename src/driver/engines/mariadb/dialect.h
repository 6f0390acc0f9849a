/*
 * dialect.h - what differs between MariaDB and MySQL, which share this driver.
 *
 * A statement that differs only in words uses HF_SQL. Everything else is a field of the dialect.
 * MariaDB's is in dialect.c, and MySQL's in engines/mysql.
 */
#ifndef HF_DRIVER_MARIADB_DIALECT_H
#define HF_DRIVER_MARIADB_DIALECT_H

#include <sys/types.h>

#include <jansson.h>
#include <mysql.h>

#include "base/engine.h"
#include "driver/engines/server/server.h"

/* Each server runs its own executable comment, and skips the other's. */
#define HF_SQL(mariadb, mysql) " /*M! " mariadb " */ /*!80000 " mysql " */ "

/* MySQL may refuse to recreate a dropped account that is the definer of a view. */
#define HF_SQL_CREATE_VIEW                                                                         \
    "CREATE OR REPLACE /*!80000 DEFINER = 'mysql.sys'@localhost */ SQL SECURITY INVOKER VIEW "
#define HF_SQL_REPLICA HF_SQL("SLAVE", "REPLICA")
#define HF_SQL_STATUS HF_SQL("information_schema.GLOBAL_STATUS", "performance_schema.global_status")
#define HF_SQL_POSITION HF_SQL("@@gtid_binlog_pos", "@@global.gtid_executed")
#define HF_SQL_EXPIRY_S HF_SQL("CEIL(@@expire_logs_days * 86400)", "@@binlog_expire_logs_seconds")
#define HF_SQL_ENCRYPTS HF_SQL("@@encrypt_binlog", "@@binlog_encryption")
#define HF_SQL_TIME_LIMIT HF_SQL("max_statement_time", "max_execution_time")
#define HF_SQL_NO_WAIT HF_SQL("SET STATEMENT lock_wait_timeout = 0 FOR", "")

/* A stop of MySQL's applier waits a minute for the rest of a partly received transaction. KILL
 * does not. This condition selects that thread in the process list. */
#define HF_MYSQL_APPLIER                                                                           \
    "ID IN (SELECT processlist_id FROM performance_schema.threads WHERE name = "                   \
    "'thread/sql/replica_sql')"

/* A setting of the primary; whether a replica acknowledges. `prefix` is "@@" or "". */
#define HF_SQL_SEMI_SYNC(prefix, name)                                                             \
    HF_SQL(prefix "rpl_semi_sync_master_" name, prefix "rpl_semi_sync_source_" name)
#define HF_SQL_WAITS HF_SQL_SEMI_SYNC("@@", "enabled")
#define HF_SQL_ACKNOWLEDGES(prefix)                                                                \
    HF_SQL(prefix "rpl_semi_sync_slave_enabled", prefix "rpl_semi_sync_replica_enabled")
/* The name of a counter in HF_SQL_STATUS. */
#define HF_SQL_COUNTER(name)                                                                       \
    HF_SQL("'RPL_SEMI_SYNC_MASTER_" name "'", "'RPL_SEMI_SYNC_SOURCE_" name "'")

#define HF_SQL_HAS_TLS                                                                             \
    HF_SQL("@@have_ssl = 'YES'",                                                                   \
           "EXISTS (SELECT 1 FROM performance_schema.tls_channel_status WHERE channel = "          \
           "'mysql_main' AND property = 'Enabled' AND value = 'Yes')")

/* SQL: whether the library in that column is not one of those that Holdfast loads itself. */
#define HF_SQL_IS_USERS_PLUGIN(column) column " NOT RLIKE '^(semisync_|mysql_clone|auth_socket|$)'"
#define HF_SQL_SECRETS "'filekey|secret|(token|password|pwd|auth)$'" /* names of variables */
#define HF_SQL_INSTALLED_PLUGINS                                                                   \
    "SELECT CONCAT('INSTALL PLUGIN `', name, '` SONAME ', QUOTE(dl)), CONCAT('UNINSTALL PLUGIN "   \
    "`', "                                                                                         \
    "name, '`') FROM mysql.plugin WHERE CONCAT(name, dl) RLIKE '^[[:alnum:]_.-]+$' "               \
    "AND " HF_SQL_IS_USERS_PLUGIN("dl")

/* A table with variable_name, global_value and global_value_origin. */
#define HF_SQL_VARIABLES                                                                           \
    HF_SQL("information_schema.system_variables",                                                  \
           "(SELECT variable_name, variable_value AS global_value, CASE variable_source WHEN "     \
           "'COMPILED' THEN 'COMPILE-TIME' WHEN 'COMMAND_LINE' THEN 'COMMAND-LINE' WHEN "          \
           "'DYNAMIC' THEN 'SQL' ELSE 'CONFIG' END AS global_value_origin FROM "                   \
           "performance_schema.global_variables JOIN performance_schema.variables_info USING "     \
           "(variable_name)) AS settings")
/* A condition on a row of that table. */
#define HF_SQL_IS_CHANGED                                                                          \
    HF_SQL("(command_line_argument IS NULL OR IFNULL(global_value, '') <> "                        \
           "IFNULL(default_value, ''))",                                                           \
           "global_value_origin <> 'COMPILE-TIME'")

struct hf_mariadb;
struct hf_mariadb_account;
struct hf_mariadb_fork;
struct hf_mariadb_start;
struct hf_provision;
struct hf_relay;
struct hf_replica;
struct hf_server_places;
struct hf_ship;

/* Lists end with NULL. A function that returns false has set the error of its first argument. */
struct hf_mariadb_dialect {
    enum hf_engine_kind kind;

    /* Files of the data directory. */
    const char *system_file;    /* every database has it */
    const char *control_file;   /* a running server locks it */
    const char *created_file;   /* every start creates it if it is missing (copy_evidence.c) */
    const char *persisted_file; /* has the values of SET PERSIST; may be NULL */

    const char *const *keyring_files; /* configure a member's keyring; may be NULL */

    const char *client, *log_reader; /* programs */
    const char *const *groups;       /* make my_print_defaults print the server's options */
    const char *series_group;        /* one more, with the series appended; may be NULL */
    const char *no_defaults;         /* the first option of a server without my.cnf */
    const char *const *options;      /* of every server */
    const char *const *log_options;  /* if the binary log is archived or replicated */
    const char *const *member_options, *const *replica_options, *const *restore_options;
    const char *semi_sync; /* how the options of a primary begin */
    const char *proof;     /* a logged statement that changes nothing */

    /* Runs before each start, and may add options. `options` are the configured ones. Optional. */
    bool (*prepare)(const struct hf_driver_request *request, const json_t *options,
                    struct hf_server_command *command);

    /* On shared disks, reports tables and keys that are elsewhere. */
    void (*table_places)(struct hf_server_places *places);

    /* ---- Configuration (mysqld/configuration.h). The queries return names and values. ---- */

    /* Refuses or announces what `holdfast adopt` cannot carry, after the options are imported. */
    bool (*check_adoption)(struct hf_provision *job);
    /* Whether `holdfast adopt` leaves out an option of the earlier replication. Optional. */
    bool (*is_managed)(const char *name);
    bool knows_changes; /* HF_SQL_IS_CHANGED finds every variable that is not at its default */
    const char *file_options;   /* those without which a server cannot open the data files */
    const char *installed;      /* the statements that install and remove each plugin or setting */
    const char *components;     /* may be NULL */
    const char *replay_options; /* lines of an option file, for the replay of a binary log */

    /* ---- Accounts (access.h) ---- */

    /* A query that returns 1 if the account is intact, 0 if it is damaged, and -1 if it is missing.
     */
    void (*add_check)(const struct hf_mariadb_account *account, struct hf_strbuf *out);
    /* Statements, each on one line with its semicolon. */
    void (*add_repair)(const struct hf_mariadb_account *account, struct hf_strbuf *out);
    /* Runs such statements, also on a replica. */
    bool (*write)(struct hf_mariadb *own, const struct hf_strbuf *statements);

    /* ---- Before the start of a member (copy_start.h) ---- */

    bool (*is_replica)(const struct hf_driver_engine *engine); /* of data that was never managed */
    /* Why stopped data may have commits that the commit rule did not cover, or NULL. `created` is
     * when a server outside Holdfast started, or NULL. */
    const char *(*unmanaged_cause)(const struct hf_driver_request *request,
                                   const struct timespec *created);
    bool (*install)(struct hf_mariadb_start *start); /* a new database in HF_COPY_MAKING */
    bool (*build)(struct hf_mariadb_start *start);   /* replaces the data with the primary's */
    /* Sets start->history. After false, it is called again. */
    bool (*compare)(struct hf_mariadb_start *start);
    bool (*rewind)(
        struct hf_mariadb_start *start); /* after `compare`: whether the data can follow */
    bool (*started)(struct hf_mariadb_start *start); /* the server answers */
    /* Whether the primary has transactions of this crashed member missing. Changes nothing. */
    bool (*has_diverged)(const struct hf_driver_request *request, struct hf_error *error);
    struct hf_mariadb_fork (*find_fork)(const char *user, const json_t *logs, size_t n,
                                        const char *state);

    /* ---- A running replica (copy.h) ---- */

    /* Sets *ret_lost if it finds that relay log was discarded. ret_lost may be NULL. */
    bool (*look)(struct hf_mariadb *own, const struct hf_driver_request *request,
                 struct hf_replica *ret, bool *ret_lost);
    /* Follows the primary, with all that it has received. Sets *ret_said if it cannot. `donor` is
     * NULL, or a session on the replica that the request names instead of the primary. */
    bool (*begin)(struct hf_mariadb *own, const struct hf_driver_request *request, MYSQL *donor,
                  uint64_t *ret_said);
    /* Once a second: 0, or the HF_SAID_* bits of a replica that must not go on. */
    uint64_t (*check)(struct hf_mariadb *own, const struct hf_driver_request *request,
                      MYSQL *source, struct hf_error *error);
    /* Stops receiving, and starts the SQL thread if the relay log has work for it. Sets `last`,
     * `pending` and `conflict`. `last` counts all complete transactions in the binary and relay
     * logs, so it is comparable between a former primary and its replicas. */
    bool (*detach)(struct hf_mariadb *own, const struct hf_driver_request *request,
                   struct hf_relay *ret);
    /* Applies the relay log, and forgets the primary. */
    bool (*end)(struct hf_mariadb *own, const struct hf_driver_request *request);
    /* After a full disk. Returns false if the server does not answer. */
    bool (*wake_writers)(const struct hf_driver_request *request);

    /* ---- A running primary ---- */

    /* At every poll. `wanted`: a replica requests a copy. `blocked`: commits wait for more replicas
     * than are connected. `session` is the dialect's, and ends with the stream. Returns true if it
     * has released waiting commits. */
    bool (*donate)(struct hf_mariadb *session, const struct hf_driver_request *request, bool wanted,
                   bool blocked);
    /* Lets the running commits finish, and admits no more while `own` is open. */
    bool (*block_commits)(struct hf_mariadb *own, const struct hf_driver_request *request,
                          uint64_t until_ms);

    /* ---- Backups (shipper.h) ---- */

    int (*base)(struct hf_ship *ship, const char *directory, json_t *manifest);
    int (*base_request)(struct hf_ship *ship, json_t *point);
    int (*has_replayed)(struct hf_ship *ship, const json_t *request);
    int (*adopt_base)(struct hf_ship *ship, const json_t *request, json_t *manifest);
    /* Separates an unpacked backup from the files of a running server. */
    int (*unpacked)(struct hf_ship *ship, const json_t *manifest);
    int (*recovered)(struct hf_ship *ship); /* checks the restored server; optional */
    const char *stream, *unpacker;       /* the base backup's file, and a program that takes -x */
    const char *preparer;                /* takes --prepare; NULL = the server's start does that */
    const char *replay_session;          /* a statement before the binary log is replayed */
    const char *redo_files, *undo_files; /* patterns */
};

extern const struct hf_mariadb_dialect hf_mariadb_dialect, hf_mysql_dialect;

/* `type` is the word of engine.type. */
const struct hf_mariadb_dialect *hf_dialect_named(const char *type);
const struct hf_mariadb_dialect *hf_dialect_connected(MYSQL *client);

static inline const struct hf_mariadb_dialect *hf_dialect(const struct hf_driver_request *request)
{
    return hf_dialect_named(request->engine.type);
}

/* The statement that shows the current binary log, which MySQL 8.2 has renamed. */
const char *hf_dialect_log_status(MYSQL *client);

#endif
