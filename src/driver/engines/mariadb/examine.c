/*
 * examine.c - what speaks against a MariaDB instance here (engines/examine.h).
 *
 * `mariadbd --help --verbose` takes all settings as a start would, says which it does not, and
 * ends. Of those in DATA/my.cnf it can only say so where the data is mounted, and of those of
 * plugins that were installed in the server, which the data has, where that runs.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/json.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/disk/mark.h"
#include "driver/engines/mariadb/exposure.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/server/apparmor.h"
#include "driver/engines/server/needs.h"
#include "driver/engines/server/slips.h"
#include "driver/engines/server/version.h"

#define HELP_MAX (1u << 20)

/* Adds a line for each row of the running server's answer; -ENOENT: it does not run here. */
static int ask_server(const struct hf_driver_request *request, const char *question,
                      uint64_t until_ms, struct hf_strbuf *out);

static const char plugins[] =
    "SELECT DISTINCT PLUGIN_LIBRARY FROM information_schema.PLUGINS WHERE "
    "PLUGIN_LIBRARY NOT RLIKE" HF_SQL("'^$'",
                                      "'^(auth_socket|mysql_clone|semisync_)'") "ORDER BY 1";

/* Without them their settings are unknown. Who is not root cannot ask for them. */
static int add_plugins(const struct hf_driver_request *request, uint64_t until_ms,
                       struct hf_server_command *command)
{
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    const char *line;
    hf_strbuf_init(&found);
    int r = ask_server(request, plugins, until_ms, &found);
    char *lines = found.data;
    while (r == 0 && (line = strsep(&lines, "\n")) != NULL)
        if (line[0] && !hf_server_add(command, "--plugin-load-add=%s", line))
            r = -E2BIG;
    return r == -ENOENT || geteuid() != 0 ? 0 : r;
}

/* A program that ended badly without a word has not said that it would start. */
static int ask_program(const struct hf_driver_request *request,
                       const struct hf_server_command *command, uint64_t until_ms,
                       struct hf_strbuf *out)
{
    size_t before = out->length;
    char *text = malloc(HELP_MAX);
    if (!text)
        return -ENOMEM;
    int r = hf_server_ask_program(command, request->engine.user, until_ms, text, HELP_MAX);
    if (r > 0) { /* it may have been unable to read my.cnf */
        struct hf_apparmor apparmor = hf_apparmor_of(request, until_ms);
        hf_apparmor_check_server(&apparmor, request, hf_examined_for_people(request), out);
    }
    if (r >= 0)
        hf_mariadb_add_errors(text, out);
    if (r >= 0 && out->length == before)
        hf_mariadb_slips(request, text, out);
    free(text);
    return out->length > before ? 0 : r > 0 ? -EIO : r;
}

static int settings(const struct hf_driver_request *request, uint64_t until_ms,
                    struct hf_strbuf *out)
{
    struct hf_driver_request asked = *request;
    struct hf_server_command command;
    struct hf_error error;
    struct hf_program server = hf_mariadb_tool(&request->engine, NULL);
    if (!server.installed)
        return -ENOENT;
    asked.degraded = true; /* its settings come behind the others, and all are read */
    /* It would look for plugins in the data of another server. */
    if (hf_mariadb_begin_command(&asked, server.path, &command, &error) < 0 ||
        !hf_server_add(&command, "--skip-grant-tables")) {
        hf_strbuf_addf(out, "%s\n", error.text);
        return 0;
    }
    size_t before = out->length;
    int r = add_plugins(request, until_ms, &command);
    /* MySQL's help ignores unknown settings. Without its data directory, it would take the file
     * system for one that ignores case. */
    if (r == 0 && hf_dialect(request)->kind == HF_ENGINE_MYSQL) {
        if (!hf_mariadb_add_options(&command,
                                    HF_ARGV("lower-case-table-names=1", "validate-config")))
            return -E2BIG;
        r = ask_program(request, &command, until_ms, out);
        command.argv[--command.count] = NULL;
    }
    if (r < 0 || out->length > before)
        return r;
    return hf_mariadb_add_options(&command, HF_ARGV("help", "verbose"))
               ? ask_program(request, &command, until_ms, out)
               : -E2BIG;
}

static int places(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_server_places places;
    struct hf_server_command command;
    struct hf_program server = hf_mariadb_tool(&request->engine, NULL);
    if (!server.installed || hf_mariadb_command(request, server.path, &command, NULL) < 0 ||
        hf_server_places_begin(&places, request, out, NULL) < 0 || places.count == 0)
        return -ENOENT;
    hf_mariadb_places(&command, &places);
    hf_dialect(request)->table_places(&places);
    return 0;
}

/* ---- The running server ---- */

/* SQL: SET GLOBAL. CONFIG: a file. With 3 InnoDB syncs its log at each commit, too. */
static const char losing[] =
    "SELECT CONCAT(LOWER(VARIABLE_NAME), ' is ', GLOBAL_VALUE, ' (', GLOBAL_VALUE_ORIGIN, ')') "
    "FROM" HF_SQL_VARIABLES "WHERE "
    "(VARIABLE_NAME = 'INNODB_FLUSH_LOG_AT_TRX_COMMIT' AND GLOBAL_VALUE IN ('0', '2')) OR "
    "(VARIABLE_NAME = 'SYNC_BINLOG' AND GLOBAL_VALUE <> '1' AND @@GLOBAL.log_bin) OR "
    "(VARIABLE_NAME = 'INNODB_DOUBLEWRITE' AND GLOBAL_VALUE IN ('OFF', '0')) OR "
    "(VARIABLE_NAME = 'INNODB_FLUSH_METHOD' AND GLOBAL_VALUE IN ('nosync', 'littlesync')) "
    "ORDER BY 1";

static const char read_files[] =
    "SELECT CONCAT(LOWER(VARIABLE_NAME), ' ', GLOBAL_VALUE) FROM " HF_SQL_VARIABLES
    "WHERE GLOBAL_VALUE LIKE '/%' AND GLOBAL_VALUE NOT LIKE '" HF_SERVER_RUN "/%' "
    "AND VARIABLE_NAME IN ('SSL_CA', 'SSL_CAPATH', 'SSL_CERT', "
    "'SSL_KEY', 'SSL_CRL') ORDER BY 1";

/* Without one of these it does not start. Ours, below /tmp, is made at each start. */
static const char read_folders[] =
    "SELECT CONCAT(LOWER(VARIABLE_NAME), ' ', GLOBAL_VALUE) FROM " HF_SQL_VARIABLES
    "WHERE GLOBAL_VALUE LIKE '/%' AND GLOBAL_VALUE NOT LIKE "
    "'/tmp/holdfast-%' AND VARIABLE_NAME IN ('TMPDIR', 'INNODB_TMPDIR', 'SLAVE_LOAD_TMPDIR', "
    "'REPLICA_LOAD_TMPDIR', "
    "'SECURE_FILE_PRIV', 'FILE_KEY_MANAGEMENT_FILENAME') ORDER BY 1";

/* Tables may be kept by one, or encrypted. */
static const char read_plugins[] =
    "SELECT DISTINCT CONCAT('plugin ', TRIM(TRAILING '/' FROM @@plugin_dir), '/', PLUGIN_LIBRARY) "
    "FROM information_schema.PLUGINS WHERE PLUGIN_LIBRARY <> '' ORDER BY 1";

static const char read_buffers[] =
    "SELECT CONCAT('innodb_buffer_pool_size ', @@innodb_buffer_pool_size)";

static const char read_version[] =
    "SELECT CONCAT('" HF_SERVER_VERSION_NEED "', SUBSTRING_INDEX(@@version, '.', 2))";

/* A line for each row. */
static int ask_server(const struct hf_driver_request *request, const char *question,
                      uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_mariadb connection;
    if (hf_server_main_process(request->instance, 0) <= 0)
        return -ENOENT;
    hf_mariadb_init(&connection);
    enum hf_answer answer = hf_mariadb_open(&connection, request->instance, until_ms);
    for (unsigned row = 0; answer == HF_ANSWER_YES && (row == 0 || connection.value[0]); row++) {
        char one[2048];
        (void)snprintf(one, sizeof(one), "%s LIMIT %u, 1", question, row);
        answer = hf_mariadb_ask(&connection, one, until_ms);
        if (answer == HF_ANSWER_YES && connection.value[0])
            hf_strbuf_addf(out, "%s\n", connection.value);
    }
    hf_mariadb_close(&connection);
    return answer == HF_ANSWER_YES ? 0 : -EIO;
}

/* The server knows only Holdfast's init_file, which contains a copy of the configured one. */
static int ask_files(const struct hf_driver_request *request, const char *question,
                     uint64_t until_ms, struct hf_strbuf *out)
{
    int r = ask_server(request, question, until_ms, out);
    json_auto_t *options = r == 0 ? hf_mariadb_configured(&request->engine) : NULL;
    if (hf_json_text(options, "init_file")[0] == '/')
        hf_strbuf_addf(out, "init_file %s\n", hf_json_text(options, "init_file"));
    return r;
}

static int needs(const struct hf_driver_request *request, uint64_t until_ms, struct hf_strbuf *out)
{
    int r = hf_server_files(request, ask_files, read_files, until_ms, out);
    if (r == 0)
        hf_mark_tell(request, out);
    if (r == 0)
        r = ask_server(request, read_buffers, until_ms, out);
    if (r == 0)
        r = ask_server(request, read_version, until_ms, out);
    if (r == 0)
        r = hf_server_files(request, ask_server, read_folders, until_ms, out);
    return r == 0 ? hf_server_files(request, ask_server, read_plugins, until_ms, out) : r;
}

/* "... Ver 10.11.6-MariaDB for ...". A worker asks one program once. */
struct hf_server_version hf_mariadb_version(const struct hf_driver_engine *engine,
                                            uint64_t until_ms)
{
    static struct stat asked;
    static struct hf_server_version version;
    struct hf_program server = hf_mariadb_tool(engine, NULL);
    struct hf_server_command command = {0};
    char text[1024] = "";
    struct stat now;
    if (!server.installed || hf_theirs_stat("root", server.path, &now) < 0)
        return (struct hf_server_version){""};
    if (version.text[0] && now.st_dev == asked.st_dev && now.st_ino == asked.st_ino &&
        now.st_ctime == asked.st_ctime)
        return version;
    bool answered =
        hf_server_add(&command, "%s", server.path) && hf_server_add(&command, "--no-defaults") &&
        hf_server_add(&command, "--version") &&
        hf_server_ask_program(&command, engine->user, until_ms, text, sizeof(text)) == 0;
    /* MariaDB installs a link with the name of MySQL's server. */
    answered &=
        hf_dialect_named(engine->type)->kind == HF_ENGINE_MARIADB || !strstr(text, "-MariaDB");
    const char *found = answered ? strstr(text, "Ver ") : NULL;
    asked = now;
    version = hf_server_version_parse(found ? found + strlen("Ver ") : "");
    return version;
}

static int lacks(const struct hf_driver_request *request, uint64_t until_ms, struct hf_strbuf *out)
{
    static const char *const names[] = {"ssl_ca",
                                        "ssl_capath",
                                        "ssl_cert",
                                        "ssl_key",
                                        "ssl_crl",
                                        "init_file",
                                        "tmpdir",
                                        "innodb_tmpdir",
                                        "slave_load_tmpdir",
                                        "secure_file_priv",
                                        "file_key_management_filename",
                                        NULL};
    struct hf_apparmor apparmor = hf_apparmor_of(request, until_ms);
    hf_apparmor_check_server(&apparmor, request, hf_examined_for_people(request), out);
    hf_server_needs(request, names, out);
    hf_server_version_lacks(request, hf_mariadb_version, until_ms, out);
    char pool[32];
    hf_server_least(request, "innodb_buffer_pool_size", pool, sizeof(pool));
    hf_server_need_memory("innodb_buffer_pool_size", hf_size_parse(pool, 1), out);
    return 0;
}

int hf_mariadb_examine(const struct hf_driver_request *request, enum hf_examination what,
                       uint64_t until_ms, struct hf_strbuf *out)
{
    switch (what) {
    case HF_EXAMINE_SETTINGS:
        if (hf_examined_for_people(request))
            hf_mariadb_doubt_places(request, out);
        return settings(request, until_ms, out);
    case HF_EXAMINE_PLACES:
        return places(request, out);
    case HF_EXAMINE_DURABLE:
        return ask_server(request, losing, until_ms, out);
    case HF_EXAMINE_FILES:
        return hf_server_files(request, ask_files, read_files, until_ms, out);
    case HF_EXAMINE_NEEDS:
        return needs(request, until_ms, out);
    case HF_EXAMINE_LACKS:
        return lacks(request, until_ms, out);
    case HF_EXAMINE_SERVES:
        hf_slips_databases(request, "", "db.opt", out);
        return 0;
    case HF_EXAMINE_CHECKS:
        return hf_mariadb_try_checks(request, until_ms, out);
    case HF_EXAMINE_ACCESS:
        return hf_mariadb_open_accounts(request, until_ms, out);
    case HF_EXAMINE_STATES:
    case HF_EXAMINE_LOGIN:
    case HF_EXAMINE_RIGHTS:
        return -EOPNOTSUPP;
    }
    return -EINVAL;
}
