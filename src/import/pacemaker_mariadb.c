/*
 * pacemaker_mariadb.c - the agents mysql and mariadb as an engine of its own, when what they were
 * told can be said of one: a server on its data directory, with options for its command line.
 *
 * What replicates, or runs an unpackaged program that may be MySQL, stays with its agent.
 */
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

/* Also sets bindir, to "" for a packaged layout. */
static bool fits(const json_t *params, char *bindir, size_t size)
{
    const char *binary = hf_json_text(params, "binary"), *name = strrchr(binary, '/');
    const char *rest = hf_json_text(params, "additional_parameters");
    struct option option;
    unsigned major;
    int more;
    (void)snprintf(bindir, size, "%.*s", name ? (int)(name - binary) : 0, binary);
    bool packaged = !binary[0] || hf_program_is_packaged(HF_ENGINE_MARIADB, bindir, &major);
    if (packaged)
        bindir[0] = '\0';
    while ((more = next_option(&rest, &option)) > 0)
        continue;
    return (packaged || (name && strncmp(name, "/mariadbd", 9) == 0)) && more == 0 &&
           !hf_json_text(params, "replication_user")[0];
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
    char bindir[512];
    if (!fits(params, bindir, sizeof(bindir)))
        return false;
    data = data[0] ? data : "/var/lib/mysql";
    hf_strbuf_add(out, "{type: mariadb, data: ");
    hf_import_value(out, data);
    if (bindir[0]) {
        hf_strbuf_add(out, ", bindir: ");
        hf_import_value(out, bindir);
    }
    if (user[0] && strcmp(user, "mysql") != 0) {
        hf_strbuf_add(out, ", user: ");
        hf_import_value(out, user);
    }
    write_options(hf_json_text(params, "additional_parameters"), out);
    hf_import_lost(
        importing, hf_json_text(resource, "id"),
        json_integer_value(json_object_get(resource, "line")),
        "Copy the required settings to my.cnf in the data directory, which is on the shared disk. "
        "For MySQL, keep the resource agent: {type: ocf, agent: heartbeat/mysql}.",
        "the configuration file %s is local to each node and will not be read",
        config[0] ? config : "/etc/mysql/my.cnf");
    hf_import_tell_params(importing, resource, used, own);
    return true;
}
