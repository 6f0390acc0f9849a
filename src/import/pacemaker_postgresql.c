/*
 * pacemaker_postgresql.c - the agents pgsql and pgsqlms as an engine of its own: a server on its
 * data directory, with the options that its agent started it with.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/program.h"
#include "import/pacemaker_impl.h"

#define WORDS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."

/* /usr/lib/postgresql/15/bin, /usr/pgsql-15/bin */
static unsigned version_in(const char *path)
{
    const char *at = strstr(path, "postgresql/");
    at = at ? at + strlen("postgresql/") : strstr(path, "pgsql-");
    if (at && strncmp(at, "pgsql-", 6) == 0)
        at += 6;
    long version = at ? strtol(at, NULL, 10) : 0;
    return version >= 10 && version < 100 ? (unsigned)version : 0;
}

const char *hf_import_first_of(const json_t *params, const char *one, const char *two,
                               const char *otherwise)
{
    const char *value = hf_json_text(params, one);
    value = value[0] ? value : hf_json_text(params, two);
    return value[0] ? value : otherwise;
}

/* ---- What the server was started with: -p 5433 -c max_connections=400 ---- */

struct options {
    char port[16];
    struct hf_strbuf settings; /* "a: 1, b: 2" */
    struct hf_strbuf lost;     /* names of what cannot be said of an instance */
};

/* The next word, in quotes or not. False at the end, or where a shell would be needed. */
static bool next_word(const char **rest, char *word, size_t size)
{
    const char *at = *rest + strspn(*rest, " \t");
    size_t length = 0;
    char quote = '\0';
    for (; *at && (quote || !strchr(" \t", *at)); at++) {
        if (*at == quote)
            quote = '\0';
        else if (!quote && strchr("'\"", *at))
            quote = *at;
        else if (strchr("\\$`", *at) || length + 1 == size)
            return false;
        else
            word[length++] = *at;
    }
    word[length] = '\0';
    *rest = at;
    return length > 0 && !quote;
}

/* What the instance decides: its agent was told so only to agree with the rest of the group. */
static bool follows_from_instance(const char *name)
{
    static const char *const names[] = {"listen_addresses", "unix_socket_directories",
                                        "data_directory", "config_file"};
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++)
        if (strcasecmp(name, names[n]) == 0)
            return true;
    return false;
}

/* Its value may be a password, or have one in it: the name tells enough. */
static void lose(struct options *options, const char *text)
{
    hf_strbuf_addf(&options->lost, " %.*s", (int)strcspn(text, "= \t"), text);
}

/* "max_connections=400" */
static void take_setting(struct options *options, const char *text)
{
    char name[64];
    size_t length = strspn(text, WORDS);
    if (!length || length >= sizeof(name) || text[length] != '=') {
        lose(options, text);
        return;
    }
    (void)snprintf(name, sizeof(name), "%.*s", (int)length, text);
    if (strstr(name, "pass") || strstr(name, "conninfo") || strstr(name, "secret")) {
        lose(options, text);
        return;
    }
    const char *value = text + length + 1;
    if (strcasecmp(name, "port") == 0) {
        (void)snprintf(options->port, sizeof(options->port), "%.15s", value);
    } else if (!follows_from_instance(name)) {
        hf_strbuf_addf(&options->settings, "%s%s: ", options->settings.length ? ", " : "", name);
        hf_import_value(&options->settings, value);
    }
}

static void take_options(struct options *options, const char *text)
{
    char word[HF_SETTINGS_MAX], value[HF_SETTINGS_MAX];
    while (text[strspn(text, " \t")]) {
        const char *from = text;
        if (!next_word(&text, word, sizeof(word))) {
            lose(options, from + strspn(from, " \t"));
            return;
        }
        bool apart = word[0] == '-' && word[1] && !word[2] && strchr("cpN", word[1]);
        if (apart && !next_word(&text, value, sizeof(value)))
            value[0] = '\0';
        const char *of = apart ? value : word + 2;
        if (strncmp(word, "--", 2) == 0 || strncmp(word, "-c", 2) == 0)
            take_setting(options, of);
        else if (strncmp(word, "-p", 2) == 0)
            (void)snprintf(options->port, sizeof(options->port), "%.15s", of);
        else if (strncmp(word, "-N", 2) == 0)
            hf_strbuf_addf(&options->settings, "%smax_connections: %d",
                           options->settings.length ? ", " : "", (int)strtol(of, NULL, 10));
        else if (strcmp(word, "-i") != 0) /* it listens, as instances do */
            lose(options, word);
    }
}

/* ---- The engine ---- */

static void tell_rest(struct hf_importing *importing, const json_t *resource, const char *data,
                      const struct hf_strbuf *lost)
{
    static const char *const read[] = {
        "pgdata",    "datadir",    "pgctl",  "bindir",   "pgport",    "pgdba", "system_user",
        "start_opt", "start_opts", "config", "rep_mode", "node_list", NULL};
    static const char *const own[] = {"psql",
                                      "pgdb",
                                      "pghost",
                                      "logfile",
                                      "socketdir",
                                      "monitor_*",
                                      "ctl_opt",
                                      "stop_escalate*",
                                      "trace_*",
                                      "check_wal_*",
                                      "maxlag",
                                      "master_ip",
                                      "repuser",
                                      "primary_conninfo_opt",
                                      "restart_on_promote",
                                      "replication_slot_name",
                                      "tmpdir",
                                      "xlog_check_count",
                                      "crm_attr_timeout",
                                      "recovery_template",
                                      NULL};
    const char *config =
        hf_import_first_of(json_object_get(resource, "params"), "config", "pgdata", "");
    const char *id = hf_json_text(resource, "id");
    json_int_t line = json_integer_value(json_object_get(resource, "line"));
    if (config[0] && strncmp(config, data, strlen(data)) != 0)
        hf_import_lost(importing, id, line,
                       "Copy the required settings and pg_hba.conf rules to the data directory.",
                       "the configuration in %s is local to each node and will not be read",
                       config);
    if (lost->length)
        hf_import_lost(importing, id, line, "Add the equivalent settings under engine.settings.",
                       "cannot import these options of the parameter start_opt:%s", lost->data);
    hf_import_tell_params(importing, resource, read, own);
}

/* If pgsqlms has both parameters, pgdata is only the configuration directory. */
static const char *data_of(const json_t *resource)
{
    return hf_import_first_of(json_object_get(resource, "params"), "datadir", "pgdata",
                              "/var/lib/pgsql/data");
}

/* Returns the major version in the path of the programs. bindir is "" for a packaged layout. */
static unsigned find_bindir(const json_t *params, char *bindir, size_t size)
{
    const char *path = hf_import_first_of(params, "pgctl", "bindir", "");
    unsigned major = 0;
    (void)snprintf(bindir, size, "%s", path[0] == '/' ? path : "");
    char *name = strrchr(bindir, '/');
    if (name && hf_json_text(params, "pgctl")[0])
        *name = '\0';
    if (strcmp(bindir, "/bin") == 0 || hf_program_is_packaged(HF_ENGINE_POSTGRESQL, bindir, &major))
        bindir[0] = '\0';
    return major >= 10 ? major : version_in(path);
}

/* All but its settings, which come into options, and the closing brace. */
static void begin_engine(const json_t *resource, const char *data, struct options *options,
                         struct hf_strbuf *out)
{
    const json_t *params = json_object_get(resource, "params");
    char bindir[512];
    unsigned version = find_bindir(params, bindir, sizeof(bindir));
    hf_strbuf_init(&options->settings);
    hf_strbuf_init(&options->lost);
    take_options(options, hf_import_first_of(params, "start_opt", "start_opts", ""));
    version = version ? version : version_in(data_of(resource));
    hf_strbuf_add(out, "{type: postgresql");
    if (version)
        hf_strbuf_addf(out, ", version: %u", version);
    hf_import_pair(out, "bindir", bindir);
    hf_import_pair(out, "data", data);
    hf_import_pair(out, "port", options->port[0] ? options->port : hf_json_text(params, "pgport"));
    hf_import_pair(out, "user", hf_import_first_of(params, "pgdba", "system_user", ""));
}

void hf_import_postgresql(struct hf_importing *importing, const json_t *resource,
                          struct hf_strbuf *out)
{
    const char *data = data_of(resource);
    struct options options = {.port = ""};
    begin_engine(resource, data, &options, out);
    if (options.settings.length)
        hf_strbuf_addf(out, ", settings: {%s}", options.settings.data);
    hf_strbuf_add(out, "}");
    tell_rest(importing, resource, data, &options.lost);
    hf_strbuf_release(&options.settings);
    hf_strbuf_release(&options.lost);
}
