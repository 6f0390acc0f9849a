/*
 * pacemaker_mariadb.c - converts the agents mysql and mariadb to the engine types mariadb and
 * mysql.
 *
 * The agent mysql runs both servers, and MariaDB installs MySQL's program names too. The importer
 * does not look at the host, so only the parameters can show which server it is. If they do not, a
 * packaged program is assumed to be MariaDB. Any other program stays with its agent, and so does a
 * server that replicates.
 */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/program.h"
#include "import/pacemaker_impl.h"

#define WORDS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

struct option {
    char name[64];
    char value[HF_SETTINGS_MAX];
};

/* Cuts the next one of "--port=3307 --skip-name-resolve" out. 1, 0 at the end, -1: a shell would be
 * needed to read it. */
static int next_option(const char **rest, struct option *ret)
{
    const char *at = *rest + strspn(*rest, " \t");
    size_t length = strcspn(at, " \t");
    if (!length)
        return 0;
    *rest = at + length;
    if (strncmp(at, "--", 2) != 0)
        return -1;
    size_t name = strspn(at + 2, WORDS);
    size_t value = length - 2 - name;
    if (!name || name >= sizeof(ret->name) || value > sizeof(ret->value))
        return -1;
    (void)snprintf(ret->name, sizeof(ret->name), "%.*s", (int)name, at + 2);
    (void)snprintf(ret->value, sizeof(ret->value), "on");
    if (!value)
        return 1;
    if (at[2 + name] != '=' || strcspn(at, "'\"\\$`;|&") < length)
        return -1;
    (void)snprintf(ret->value, sizeof(ret->value), "%.*s", (int)(value - 1), at + 3 + name);
    return 1;
}

/* What the instance decides: its agent was told so only to agree with the rest of the group. */
static bool follows_from_instance(const char *name)
{
    static const char *const names[] = {"bind-address", "bind_address", "datadir",
                                        "socket",       "pid-file",     "pid_file",
                                        "user",         "log-error",    "log_error"};
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++)
        if (strcmp(name, names[n]) == 0)
            return true;
    return false;
}

/* Patterns that fit only one of the servers. Each list ends with NULL. */
struct signs {
    const char *paths[8], *options[16];
};

static const struct signs mariadb_signs = {
    {"*maria*"}, {"aria[-_]*", "extra[-_]port", "gtid[-_]domain[-_]id", "gtid[-_]strict[-_]mode"}};
static const struct signs mysql_signs = {
    {"*mysql-8*", "*mysql8*", "*/mysql.conf.d/*", "*/mysql-server.cnf"},
    {"admin[-_]port", "authentication[-_]policy", "binlog[-_]transaction[-_]*", "caching[-_]sha2*",
     "enforce[-_]gtid[-_]consistency", "gtid[-_]mode", "innodb[-_]dedicated[-_]server",
     "innodb[-_]redo[-_]log[-_]capacity", "mysqlx*", "skip[-_]mysqlx"}};

static bool matches(const char *const *patterns, const char *text)
{
    while (*patterns && fnmatch(*patterns, text, FNM_CASEFOLD) != 0)
        patterns++;
    return *patterns != NULL;
}

static bool shows(const json_t *params, const struct signs *signs)
{
    static const char *const paths[] = {"binary", "config", "log", "pid"};
    const char *rest = hf_json_text(params, "additional_parameters");
    struct option option;
    bool found = false;
    for (size_t n = 0; n < sizeof(paths) / sizeof(paths[0]); n++)
        found |= matches(signs->paths, hf_json_text(params, paths[n]));
    while (next_option(&rest, &option) > 0)
        found |= matches(signs->options, option.name);
    return found;
}

struct server {
    enum hf_engine_kind kind;
    bool assumed, packaged;
    char bindir[512]; /* "" for a packaged layout */
};

static struct server identify(const json_t *resource)
{
    const json_t *params = json_object_get(resource, "params");
    const char *binary = hf_json_text(params, "binary"), *name = strrchr(binary, '/');
    bool is_mariadb = hf_json_is(resource, "type", "mariadb") || shows(params, &mariadb_signs);
    bool is_mysql = !hf_json_is(resource, "type", "mariadb") &&
                    !(name && strncmp(name, "/mariadbd", 9) == 0) && shows(params, &mysql_signs);
    struct server server = {.kind = is_mysql && !is_mariadb ? HF_ENGINE_MYSQL : HF_ENGINE_MARIADB,
                            .assumed = is_mysql == is_mariadb};
    unsigned major = 0;
    (void)snprintf(server.bindir, sizeof(server.bindir), "%.*s", name ? (int)(name - binary) : 0,
                   binary);
    server.packaged = !binary[0] || hf_program_is_packaged(server.kind, server.bindir, &major);
    if (server.packaged)
        server.bindir[0] = '\0';
    return server;
}

static bool fits(const json_t *params)
{
    const char *rest = hf_json_text(params, "additional_parameters");
    struct option option;
    int more = 0;
    while ((more = next_option(&rest, &option)) > 0)
        continue;
    return more == 0 && !hf_json_text(params, "replication_user")[0];
}

/* Returns whether the server gets an engine type. */
static bool judge(struct hf_importing *importing, const json_t *resource,
                  const struct server *server)
{
    const char *id = hf_json_text(resource, "id");
    json_int_t line = hf_json_int(resource, "line");
    bool converts = server->packaged || (server->bindir[0] && !server->assumed);
    if (!converts)
        hf_import_left(importing, id, line,
                       "To let Holdfast manage the server, use `engine: {type: TYPE, bindir: "
                       "DIRECTORY, data: DIRECTORY}` with the type mariadb or mysql.",
                       "the parameter binary does not identify an installation of MariaDB or "
                       "MySQL, so the resource agent was kept");
    else if (server->assumed)
        hf_import_left(importing, id, line,
                       "Run `mysqld --version` on a node. If the output does not contain MariaDB, "
                       "change engine.type to mysql, which needs MySQL 8.0.30 or later.",
                       "the CIB does not show whether the server is MariaDB or MySQL; MariaDB "
                       "was assumed");
    else if (server->kind == HF_ENGINE_MYSQL)
        hf_import_left(importing, id, line,
                       "Run `mysqld --version` on a node. For a version before 8.0.30, keep the "
                       "resource agent: {type: ocf, agent: heartbeat/mysql}.",
                       "the parameters show a MySQL server; version 8.0.30 or later was assumed");
    return converts;
}

static void write_options(const char *rest, struct hf_strbuf *out)
{
    struct option option;
    unsigned count = 0;
    for (const char *at = rest; next_option(&at, &option) > 0;)
        if (strcmp(option.name, "port") == 0) {
            hf_strbuf_add(out, ", port: ");
            hf_import_value(out, option.value);
        }
    while (next_option(&rest, &option) > 0) {
        if (strcmp(option.name, "port") == 0 || follows_from_instance(option.name))
            continue;
        hf_strbuf_addf(out, "%s%s: ", count++ ? ", " : ", settings: {", option.name);
        hf_import_value(out, option.value);
    }
    hf_strbuf_add(out, count ? "}}" : "}");
}

static const char *const used[] = {"binary", "config", "datadir", "user", "additional_parameters",
                                   NULL};
static const char *const own[] = {"client_binary", "group",   "log",           "pid",
                                  "socket",        "test_*",  "check_level",   "enable_creation",
                                  "replication_*", "trace_*", "max_slave_lag", "evict_*",
                                  "reader_*",      NULL};

bool hf_import_mariadb(struct hf_importing *importing, const json_t *resource,
                       struct hf_strbuf *out)
{
    const json_t *params = json_object_get(resource, "params");
    const char *data = hf_json_text(params, "datadir");
    const char *user = hf_json_text(params, "user");
    const char *config = hf_json_text(params, "config");
    struct server server = identify(resource);
    if (!fits(params) || !judge(importing, resource, &server))
        return false;
    data = data[0] ? data : "/var/lib/mysql";
    hf_strbuf_addf(out, "{type: %s, data: ", hf_engine(server.kind)->word);
    hf_import_value(out, data);
    if (server.bindir[0]) {
        hf_strbuf_add(out, ", bindir: ");
        hf_import_value(out, server.bindir);
    }
    if (user[0] && strcmp(user, "mysql") != 0) {
        hf_strbuf_add(out, ", user: ");
        hf_import_value(out, user);
    }
    write_options(hf_json_text(params, "additional_parameters"), out);
    hf_import_lost(
        importing, hf_json_text(resource, "id"),
        json_integer_value(json_object_get(resource, "line")),
        "Copy the required settings to my.cnf in the data directory, which is on the shared disk.",
        "the configuration file %s is local to each node and will not be read",
        config[0] ? config : "/etc/mysql/my.cnf");
    hf_import_tell_params(importing, resource, used, own);
    return true;
}
