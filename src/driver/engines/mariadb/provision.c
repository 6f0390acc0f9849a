/*
 * provision.c - MariaDB's part of `holdfast create` and `holdfast adopt`.
 *
 * my_print_defaults resolves the original's option files. The result becomes DATA/my.cnf, without
 * the options that Holdfast sets or that would make the copy write to the original's files.
 */
#include "driver/provision/provision.h"

#include <signal.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysql/mysql.h"

#define PACKAGE_DATA "/var/lib/mysql"
#define HEADER "# Imported by holdfast adopt. You can edit this file.\n[mysqld]\n"
#define READ_MS 10000U
#define OPTIONS_MAX 65536U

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

static bool is_original(const struct hf_provision *job, const char *path)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    struct stat one, other;
    return hf_theirs_stat(engine->user, path, &one) == 0 &&
           hf_theirs_stat(engine->user, engine->data, &other) == 0 && one.st_dev == other.st_dev &&
           one.st_ino == other.st_ino;
}

/* file is "" for the system's option files. */
static bool print_defaults(struct hf_provision *job, const char *file, char *ret)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    struct hf_server_command command = {0};
    (void)hf_server_add(&command, "/usr/bin/env");
    (void)hf_server_add(&command, "%s", hf_mariadb_tool(engine, "my_print_defaults").path);
    if (file[0])
        (void)hf_server_add(&command, "--defaults-file=%s", file);
    for (const char *const *group = hf_dialect(&job->original)->groups; *group; group++)
        (void)hf_server_add(&command, "%s", *group);
    return (hf_server_ask_program(&command, engine->user, hf_monotonic_ms() + READ_MS, ret,
                                  OPTIONS_MAX) == 0 &&
            strlen(ret) < OPTIONS_MAX - 1) ||
           hf_provision_fail(job, "my_print_defaults cannot read %s as user %s",
                             file[0] ? file : "the option files", engine->user);
}

static bool read_options(struct hf_provision *job, char *ret)
{
    static const char option[] = "--datadir=";
    const struct hf_driver_engine *engine = &job->original.engine;
    const char *data = PACKAGE_DATA;
    if (!print_defaults(job, "", ret) && !job->config[0])
        return false;
    for (const char *at = strstr(ret, option); at; at = strstr(data, option))
        data = at + strlen(option);
    bool packaged = is_original(job, hf_ship_path("%.*s", (int)strcspn(data, "\n"), data).text);
    bool has_own = hf_mariadb_has_file(engine, "my.cnf");
    if (packaged)
        hf_cut(job->unit, sizeof(job->unit), "%s",
               hf_engine(hf_dialect(&job->original)->kind)->boot_unit);
    if (job->config[0])
        return print_defaults(job, job->config, ret);
    if (has_own && (!packaged || job->mode == HF_PROVISION_IN_PLACE))
        return print_defaults(job, hf_ship_path("%s/my.cnf", engine->data).text, ret);
    return packaged || hf_provision_fail(job,
                                         "cannot find the option file of the server in %s\n"
                                         "  Name it with --config, or use --config /dev/null if "
                                         "the server has none.",
                                         engine->data);
}

/* value is NULL for an option without one. */
static bool import_option(struct hf_provision *job, const char *option, const char *value)
{
    static const char *const dropped[] = {"basedir", "tmpdir", "relay_log", "relay_log_index",
                                          NULL};
    static const char *const off[] = {"0", "off", "false", NULL};
    const char *original = job->original.engine.data;
    const char *name = strncmp(option, "loose_", 6) == 0 ? option + 6 : option;
    bool is_path = value && strchr(value, '/') && strcmp(value, "./") != 0;
    bool is_location = hf_mariadb_is_location(name) || strcmp(name, "innodb_data_file_path") == 0;
    enum hf_engine_kind kind = hf_dialect(&job->original)->kind;
    if (kind == HF_ENGINE_MYSQL && strcmp(name, "group_replication_group_name") == 0)
        return hf_provision_fail(job, "the server uses Group Replication, which Holdfast does not "
                                      "support\n  Stop it, and remove its options.");
    if (hf_engine_owned(kind, name) || (kind == HF_ENGINE_MYSQL && hf_mysql_is_managed(name)) ||
        hf_word_in(strcmp, name, dropped) || (is_path && strcmp(name, "log_bin_index") == 0) ||
        (is_path && is_location && is_original(job, value)))
        return true;
    if (strcmp(name, "wsrep_on") == 0 && !(value && hf_word_in(strcasecmp, value, off)))
        return hf_provision_fail(job,
                                 "the server is a Galera node, which Holdfast does not support");
    if (strcmp(name, "log_bin") == 0) {
        /* The old index has the original's paths, and a default name depends on the host. */
        if (is_path || !value) {
            value = "adopted-bin";
            (void)hf_provision_step(job, "warning",
                                    "warning: the instance starts a new binary log, "
                                    "so external replicas must be set up again");
        }
        hf_strbuf_addf(&job->settings, "log_bin = %s\n", value);
    } else if (is_path && is_location) {
        return hf_provision_fail(job,
                                 "cannot adopt a server with %s = %s\n  Move those files into "
                                 "%s, and remove the option.",
                                 name, value, original);
    } else if (is_path && hf_path_within(value, original)) {
        hf_mariadb_option_line(
            name, hf_ship_path("%s%s", job->target.engine.data, value + strlen(original)).text,
            &job->settings);
    } else if (value) {
        hf_mariadb_option_line(name, value, &job->settings);
    } else {
        hf_strbuf_addf(&job->settings, "%s\n", option);
    }
    return true;
}

/* TABLE.isl has the absolute path of a table, which the copy would share with the original. */
static bool check_tables(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    json_auto_t *databases = hf_ship_names(engine->user, engine->data);
    for (size_t d = 0; d < json_array_size(databases); d++) {
        const char *database = json_string_value(json_array_get(databases, d));
        json_auto_t *files =
            hf_ship_names(engine->user, hf_ship_path("%s/%s", engine->data, database).text);
        for (size_t f = 0; f < json_array_size(files); f++) {
            const char *file = json_string_value(json_array_get(files, f));
            const char *suffix = strrchr(file, '.');
            if (suffix && strcmp(suffix, ".isl") == 0)
                return hf_provision_fail(job,
                                         "table %s.%.*s is outside the data directory\n"
                                         "  Recreate it without DATA DIRECTORY.",
                                         database, (int)(suffix - file), file);
        }
    }
    return true;
}

static bool inspect(struct hf_provision *job)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    char options[OPTIONS_MAX] = "";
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
    if (!check_tables(job) || !read_options(job, options))
        return false;
    hf_strbuf_add(&job->settings, HEADER);
    for (char *rest = options, *line; (line = strsep(&rest, "\n")) != NULL;) {
        char *name = strsep(&line, "=");
        if (strncmp(name, "--", 2) != 0)
            continue;
        hf_mariadb_name(name);
        if (!import_option(job, name + 2, line))
            return false;
    }
    return hf_strbuf_ok(&job->settings) || hf_provision_fail(job, "out of memory");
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
