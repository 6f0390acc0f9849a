/*
 * copy_config.c - gives a new replica the primary's configuration, and finds later differences.
 *
 * The values are read from the running primary. Its my.cnf cannot be used as it is, because the
 * file is on another node and can name paths on the primary's disks.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy.h"

#define ASK_MS 2000u

/* Applications notice when one of these changes in a promotion. */
#define VISIBLE                                                                                    \
    HF_MARIADB_RESULT_OPTIONS                                                                      \
    "autocommit,event_scheduler,init_connect,innodb_lock_wait_timeout,"                            \
    "log_bin_trust_function_creators,lower_case_table_names,max_"                                  \
    "allowed_packet,max_connections,"                                                              \
    "binlog_expire_logs_seconds,"                                                                  \
    "max_statement_time,max_execution_time,transaction_isolation,wait_timeout,"

/* These belong to one server, need a file or a plugin, or would keep the dump from loading. */
#define NOT_INHERITED                                                                              \
    "encrypt|^(wsrep|rpl|slave|relay|replica|report|gtid|sync|server_id|port|"                     \
    "read_only|skip_networking|skip_grant|require_secure|secure_timestamp|aria_block|sql_safe|"    \
    "super_read_only|offline_mode|admin_|mysqlx|clone_|skip_replica|log_(bin$|replica|slave)|"     \
    "enforce_gtid|group_replication|"                                                              \
    "max_join|innodb_(force|read_only$|undo_tablespaces|compression_algorithm))"

/* A replica gets these only together, and only if its node has the files. */
#define TLS_FILES "ssl_ca,ssl_cert,ssl_key"

#define VARIABLES                                                                                  \
    "SELECT name, IFNULL(global_value, '') AS value FROM (SELECT *, " HF_MARIADB_OPTION_NAME       \
    " AS name FROM" HF_SQL_VARIABLES ") AS v WHERE "

/* A default collation is omitted: it would conflict with a later change of the character set. So
 * are command line options, which might be that server's own engine.settings. */
static const char inherited[] = VARIABLES "((global_value_origin = 'CONFIG' AND" HF_SQL(
    "variable_type <> 'VARCHAR'",
    "global_value RLIKE '^[[:alnum:]_,=]+$' AND name NOT RLIKE "
    "'file|dir|log_error|socket'") "AND name NOT RLIKE "
                                   "'" NOT_INHERITED "') "
                                   "OR (global_value_origin = 'CONFIG' AND "
                                   "FIND_IN_SET(name, '" TLS_FILES
                                   ",require_secure_transport')) OR (FIND_IN_SET(name, "
                                   "'" VISIBLE "innodb_buffer_pool_size') AND" HF_SQL_IS_CHANGED
                                   ")) AND (name <> 'collation_server' OR "
                                   "global_value NOT IN (SELECT default_collate_name "
                                   "FROM information_schema.character_sets)) "
                                   "AND (global_value_origin <> 'COMMAND-LINE' OR name "
                                   "= 'lower_case_table_names') "
                                   "ORDER BY name";

/* From 11.4 on, every server has TLS. What matters is whose certificate it presents. */
static const char compared[] =
    VARIABLES "FIND_IN_SET(name, '" VISIBLE "have_ssl,require_secure_transport') UNION ALL SELECT "
              "'ssl_cert', IF(@@ssl_cert NOT LIKE '" HF_SERVER_RUN
              "/%' AND @@ssl_cert NOT IN ('', 'server-cert.pem'), "
              "'own', '') ORDER BY name";

json_t *hf_mariadb_config_fetch(MYSQL *source)
{
    return hf_mariadb_source_pairs(source, inherited);
}

static bool write_file(const struct hf_driver_engine *engine, const char *name, const char *text,
                       struct hf_error *error)
{
    int r = text ? hf_mariadb_write_file(engine->user, engine->data, name, text) : -ENOMEM;
    if (r < 0)
        hf_error_set(error, "cannot write %s/%s: %s", engine->data, name, strerror(-r));
    return r == 0;
}

bool hf_mariadb_config_save(const struct hf_driver_request *request, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    char text[65536], name[64];
    if (hf_copy_data_look(request) == HF_FOUND_HALF ||
        hf_server_read_file(engine->user, engine->data, "my.cnf", text, sizeof(text)) < 0)
        return true;
    /* hf_copy_data_begin keeps names with this prefix. */
    (void)snprintf(name, sizeof(name), HF_COPY_NOTE ".my.cnf.%" PRIu64, request->copy.edition);
    return write_file(engine, name, text, error);
}

/* A server does not start without a file that its configuration names, or clients cannot connect.
 */
static void drop_unusable_tls(const struct hf_driver_request *request, json_t *config)
{
    static const char *const names[] = {"ssl_cert", "ssl_key", "ssl_ca"};
    bool usable = json_object_get(config, names[0]) != NULL;
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++) {
        const char *path = json_string_value(json_object_get(config, names[n]));
        usable &= !path || (path[0] == '/' && !hf_path_within(path, request->engine.data) &&
                            hf_theirs_access(request->engine.user, path, R_OK) == 0);
    }
    for (size_t n = 0; !usable && n < sizeof(names) / sizeof(names[0]); n++)
        (void)json_object_del(config, names[n]);
    if (!usable && !request->tls.on)
        (void)json_object_del(config, "require_secure_transport");
}

bool hf_mariadb_config_write(const struct hf_driver_request *request, json_t *config,
                             struct hf_error *error)
{
    const char *name;
    const json_t *value;
    char unused[8];
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    drop_unusable_tls(request, config);
    hf_strbuf_add(&file, "# The primary's settings when Holdfast created this replica. You can "
                         "edit this file.\n[mysqld]\n");
    json_object_foreach(config, name, value)
    {
        if (!hf_mariadb_find_setting(request->engine.settings, name, unused, sizeof(unused)))
            hf_mariadb_option_line(name, json_string_value(value), &file);
    }
    return write_file(&request->engine, "my.cnf", hf_strbuf_ok(&file) ? file.data : NULL, error);
}

struct comparison {
    const struct hf_driver_engine *engine;
    const json_t *primary;
    struct hf_strbuf *out;
    char name[65];
};

static void compare_cell(void *user, const char *column, const char *value)
{
    struct comparison *c = user;
    char unused[8];
    if (!strcmp(column, "name")) {
        (void)snprintf(c->name, sizeof(c->name), "%s", value);
        return;
    }
    const char *wanted = json_string_value(json_object_get(c->primary, c->name));
    if (!wanted || !strcmp(wanted, value) ||
        hf_mariadb_find_setting(c->engine->degraded, c->name, unused, sizeof(unused)))
        return;
    /* The scheduler is always off on a replica; what counts is its state after a promotion. */
    if (!strcmp(c->name, "event_scheduler") && strcmp(value, "ON") != 0 &&
        (strcmp(wanted, "ON") != 0 || hf_mariadb_events_configured(c->engine)))
        return;
    hf_strbuf_addf(c->out, "%s%s", c->out->length ? ", " : "", c->name);
}

void hf_mariadb_config_compare(struct hf_mariadb *own, const struct hf_driver_request *request,
                               MYSQL *source, struct hf_strbuf *out)
{
    json_auto_t *primary = hf_mariadb_source_pairs(source, compared);
    if (request->tls.required) /* each server's own check then restores it */
        (void)json_object_del(primary, "require_secure_transport");
    struct comparison comparison = {.engine = &request->engine, .primary = primary, .out = out};
    own->each = compare_cell;
    own->user = &comparison;
    (void)hf_mariadb_do(own, request, compared, hf_monotonic_ms() + ASK_MS);
    own->each = NULL;
    own->user = NULL;
}
