/*
 * provision.c - MariaDB's part of `holdfast create` and `holdfast adopt`.
 *
 * mysqld/adopt.c imports the options.
 */
#include "driver/provision/provision.h"

#include <signal.h>

#include "base/match.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/mysqld/external.h"

static bool create(struct hf_provision *job)
{
    return hf_mariadb_create(&job->target, job->progress, job->user, &job->error);
}

static pid_t lock_holder(const struct hf_provision *job)
{
    const char *file = job->engine->vital_file;
    pid_t pid = hf_mariadb_lock_holder(&job->original.engine, file);
    return pid ? pid
               : hf_mariadb_lock_holder(&job->original.engine,
                                        hf_ship_path("%s" HF_ADOPTED_SUFFIX, file).text);
}

static pid_t server(const struct hf_provision *job)
{
    pid_t pid = lock_holder(job);
    return pid > 0 && hf_member_has_foreign_server(&job->original, pid, NULL) ? pid : 0;
}

static bool check_stopped(struct hf_provision *job)
{
    return !lock_holder(job) || hf_provision_fail(job, "a server is still using %s; stop it first",
                                                  job->original.engine.data);
}

/* A copy would share such a file with the original. */
static bool check_links(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    json_auto_t *links = hf_external_links(engine->user, engine->data);
    if (!json_array_size(links))
        return true;
    struct hf_ship_path table =
        hf_ship_path("%s", json_string_value(json_array_get(links, 0)) + strlen(engine->data) + 1);
    *strrchr(table.text, '.') = '\0';
    *strchr(table.text, '/') = '.';
    return hf_provision_fail(job,
                             "table %s is outside the data directory\n"
                             "  Recreate it without DATA DIRECTORY.",
                             table.text);
}

/* The instance's server would not find the connection's relay log. */
bool hf_mariadb_check_adoption(struct hf_provision *job)
{
    struct hf_ship_path name = hf_channels_first(&job->original.engine);
    return !name.text[0] ||
           hf_provision_fail(
               job,
               "%s has the replication connection '%s', which would not move with the primary\n"
               "  Note its position, and remove it with RESET SLAVE '%s' ALL. You can set it up "
               "again afterwards.",
               job->original.engine.data, name.text, name.text);
}

static bool inspect(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    const struct hf_mariadb_dialect *dialect = hf_dialect(&job->original);
    if (!hf_mariadb_has_database(engine) && !hf_provision_adopter(job).text[0])
        return hf_provision_fail(job,
                                 "%s is not a %s data directory that user %s can read\n"
                                 "  Name the existing data directory with --from.",
                                 engine->data, hf_engine(dialect->kind)->name, engine->user);
    if (dialect->is_replica(engine) || hf_mariadb_has_file(engine, HF_COPY_NOTE))
        return hf_provision_fail(job,
                                 "%s is a replica\n  Adopt the primary, or run STOP REPLICA and "
                                 "RESET REPLICA ALL first.",
                                 engine->data);
    if (dialect == &hf_mysql_dialect && (!job->target.disk_count || job->target.engine.ship[0]) &&
        !hf_mariadb_is_crash_safe(engine))
        return hf_provision_fail(job,
                                 "%s has MyISAM, CSV or ARCHIVE tables, which replicas and backups "
                                 "would lack\n  Convert them with ALTER TABLE ... ENGINE = InnoDB.",
                                 engine->data);
    return check_links(job) && hf_mysqld_import(job, server(job)) && dialect->check_adoption(job);
}

static bool clear(struct hf_provision *job)
{
    struct hf_process_user user;
    if (hf_process_find_user(job->target.engine.user, &user) < 0)
        return hf_provision_fail(job, "user %s does not exist", job->target.engine.user);
    return hf_copy_data_begin(&job->target, hf_copy_judge_unused(&job->target), "", &user,
                              &job->error) == 0;
}

static bool import_config(struct hf_provision *job)
{
    if (job->mode == HF_PROVISION_IN_PLACE && !job->config[0] &&
        hf_mariadb_has_file(&job->target.engine, "my.cnf"))
        return true;
    int r = hf_copy_data_write(&job->target, "my.cnf", job->settings.data);
    return r == 0 || hf_provision_fail(job, "cannot write %s/my.cnf: %s", job->target.engine.data,
                                       strerror(-r));
}

/* Runs a statement in which %u is the user, %h the hash, %d the database as a string, %i as an
 * identifier, and %p as the pattern of a GRANT, where _ and % are wildcards. */
static int ask(struct hf_ship *ship, const struct hf_application *wanted, const char *pattern,
               json_t *rows)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    for (const char *at = pattern; *at; at++) {
        if (*at != '%' || !at[1] || !strchr("uhdip", at[1])) {
            hf_strbuf_add_bytes(&sql, at, 1);
        } else if (*++at == 'i' || *at == 'p') {
            hf_strbuf_add(&sql, "`");
            for (const char *c = wanted->database; *c; c++) {
                hf_strbuf_add_bytes(&sql, "\\", *at == 'p' && strchr("_%\\", *c));
                hf_strbuf_add_bytes(&sql, "`", *c == '`');
                hf_strbuf_add_bytes(&sql, c, 1);
            }
            hf_strbuf_add(&sql, "`");
        } else {
            const char *other = *at == 'h' ? wanted->hash : wanted->database;
            hf_mariadb_quote(*at == 'u' ? wanted->user : other, &sql);
        }
    }
    return hf_strbuf_ok(&sql) ? hf_mariadb_ship_ask(ship, sql.data, rows)
                              : hf_ship_fail(ship, "out of memory");
}

/* The first value is NULL without an account of that name, and 0 if none is for all hosts. */
static const char missing_sql[] = "SELECT (SELECT MAX(Host = '%') FROM" HF_SQL(
    "mysql.global_priv",
    "mysql.user") "WHERE User = %u), "
                  "EXISTS (SELECT 1 FROM information_schema.schemata "
                  "WHERE BINARY schema_name = IF(@@lower_case_table_names, LOWER(%d), %d)), "
                  "EXISTS (SELECT 1 FROM mysql.db WHERE User = %u AND Host = '%' "
                  "AND IF(@@lower_case_table_names, LOWER(%d), %d) LIKE Db), "
                  "@@character_set_server";

static int add_login(struct hf_ship *ship, const struct hf_application *wanted, json_t *ret)
{
    static const char *const own[] = {"mysql", "information_schema", "performance_schema", "sys",
                                      NULL};
    json_auto_t *rows = json_array();
    if (hf_word_in(strcasecmp, wanted->database, own))
        return hf_ship_fail(ship, "%s is a system database; choose another name", wanted->database);
    int r = ask(ship, wanted,
                "SET sql_mode =" HF_SQL("'NO_AUTO_CREATE_USER'", "''") ", sql_log_bin = 1", NULL);
    if (r < 0 || (r = ask(ship, wanted, missing_sql, rows)) < 0)
        return r;
    if (hf_ship_cell(rows, 0, 0)[0] == '0')
        return hf_ship_fail(ship, "the login %s exists only for certain hosts; choose another name",
                            wanted->user);
    bool user = !hf_ship_cell(rows, 0, 0)[0], database = hf_ship_cell(rows, 0, 1)[0] == '0';
    bool grant = user || hf_ship_cell(rows, 0, 2)[0] == '0';
    (void)json_object_update_new(
        ret, json_pack("{s:b, s:b, s:b}", "user", user, "database", database, "grant", grant));
    if (!wanted->hash[0])
        return 0;
    if (database) /* naming the character set would discard a configured collation */
        r = ask(ship, wanted,
                strcmp(hf_ship_cell(rows, 0, 3), "utf8mb4") == 0
                    ? "CREATE DATABASE %i"
                    : "CREATE DATABASE %i CHARACTER SET utf8mb4",
                NULL);
    if (r == 0 && user)
        r = ask(ship, wanted,
                hf_ship_dialect(ship) == &hf_mariadb_dialect
                    ? "CREATE USER %u@'%' IDENTIFIED BY PASSWORD %h"
                    : "CREATE USER %u@'%' IDENTIFIED WITH caching_sha2_password AS %h",
                NULL);
    return r == 0 && grant ? ask(ship, wanted, "GRANT ALL ON %p.* TO %u@'%'", NULL) : r;
}

#define SHARED                                                                                     \
    .stop_signal = SIGTERM, .create = create, .inspect = inspect, .server = server,                \
    .check_stopped = check_stopped, .clear = clear, .import_config = import_config,                \
    .add_login = add_login

const struct hf_provisioner hf_mariadb_provisioner = {SHARED, .vital_file = "aria_log_control",
                                                      .hash_password = hf_mariadb_hash_password};

const struct hf_provisioner hf_mysql_provisioner = {SHARED, .vital_file = HF_MYSQL_SYSTEM_FILE,
                                                    .hash_password = hf_mysql_hash_password};
