/*
 * settings.c - engine.settings are keys of mssql.conf, as mssql-conf names them: section.key. They
 * are laid over the node's file. One is Holdfast's own: servername (name.c).
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/engine.h"
#include "base/theirs.h"
#include "driver/engines/sqlserver/sqlserver.h"

#define CONF HF_SQLSERVER_HOME "/mssql.conf"
#define CONF_MAX 32768
#define TOOL "/opt/mssql/bin/mssql-conf"
#define MEMORY_LEAST_MB 2048
#define TOOL_MS 2000u
#define SETTINGS_MAX HF_DRIVER_SETTINGS_COUNT_MAX
#define COUNT(list) (sizeof(list) / sizeof((list)[0]))

struct settings {
    char text[HF_DRIVER_SETTINGS_MAX];
    unsigned count;
    struct hf_server_setting list[SETTINGS_MAX];
    bool written[SETTINGS_MAX];
};

static int read_settings(const struct hf_driver_request *request, struct settings *ret,
                         struct hf_error *error)
{
    int r = 0;
    memset(ret, 0, sizeof(*ret));
    char *rest = ret->text;
    memcpy(ret->text, request->engine.settings, sizeof(ret->text) - 1);
    while (ret->count < SETTINGS_MAX &&
           (r = hf_server_next_setting(&rest, &ret->list[ret->count], error)) > 0)
        ret->count++;
    return r < 0 ? r : 0;
}

static const char *value_of(const struct settings *settings, const char *key)
{
    for (unsigned s = 0; s < settings->count; s++)
        if (strcasecmp(settings->list[s].key, key) == 0)
            return settings->list[s].value;
    return NULL;
}

bool hf_sqlserver_setting(const struct hf_driver_request *request, const char *key, char *ret,
                          size_t size)
{
    struct settings settings;
    struct hf_error error;
    (void)read_settings(request, &settings, &error);
    const char *value = value_of(&settings, key);
    (void)snprintf(ret, size, "%s", value ? value : "");
    return value != NULL;
}

/* ---- What speaks against one ---- */

static bool is_in_section(const char *key, const char *section)
{
    size_t length = strlen(section);
    return strncasecmp(key, section, length) == 0 && key[length] == '.' && key[length + 1];
}

bool hf_sqlserver_is_true(const char *value)
{
    static const char *const words[] = {"1", "true", "on", "yes", "y"};
    for (size_t w = 0; w < COUNT(words); w++)
        if (strcasecmp(value, words[w]) == 0)
            return true;
    return false;
}

static const char not_a_key[] =
    "expected a section.key name from mssql.conf, such as memory.memorylimitmb (see "
    "mssql-conf list); set sp_configure options in SQL Server itself";

static bool has_documented_section(const char *key)
{
    static const char *const sections[] = {
        "bulkadmin",  "control",      "coredump",      "distributedtransaction",
        "errorlog",   "eula",         "extensibility", "filelocation",
        "hadr",       "language",     "memory",        "network",
        "sqlagent",   "sqlconnector", "telemetry",     "traceflag",
        "uncmapping", "wmi"};
    for (size_t n = 0; n < COUNT(sections); n++)
        if (is_in_section(key, sections[n]))
            return true;
    return false;
}

/* NULL: nothing that can be told without the server's tools. */
static const char *fault_of(const struct hf_server_setting *setting)
{
    const char *key = setting->key, *value = setting->value;
    if (strcasecmp(key, "servername") == 0)
        return value[0] && strlen(value) <= 128 ? NULL
                                                : "the server name must have 1 to 128 characters";
    bool is_memory = strcasecmp(key, HF_SQLSERVER_MEMORY) == 0;
    if (is_memory && (!value[0] || value[strspn(value, "0123456789")]))
        return "expected a number of megabytes without a unit (24576 for 24 GB)";
    if (is_memory && strtod(value, NULL) < MEMORY_LEAST_MB)
        return "the value is in megabytes and must be at least 2048 (24576 for 24 GB)";
    if (strcasecmp(key, HF_SQLSERVER_STRICT) == 0 && hf_sqlserver_is_true(value))
        return HF_SQLSERVER_STRICT_TEXT;
    const char *dot = strchr(key, '.');
    return dot && dot > key && dot[1] ? NULL : not_a_key;
}

/* Holdfast's own, and those that have commands of their own. */
static bool is_in_no_list(const char *key)
{
    return !strchr(key, '.') || is_in_section(key, "traceflag") || is_in_section(key, "eula") ||
           is_in_section(key, "uncmapping");
}

/* The list has a setting at the beginning of each line. */
static bool is_listed(const char *list, const char *key)
{
    size_t length = strlen(key);
    for (const char *at = list; (at = strcasestr(at, key)) != NULL; at++)
        if ((at == list || strchr(" \n", at[-1])) && strchr(" \t\n", at[length]))
            return true;
    return false;
}

/* The server passes over a key that it does not know; its tool knows them. */
static bool list_known(const char *user, char *ret, size_t size)
{
    struct hf_server_command command = {0};
    return hf_server_add(&command, TOOL) && hf_server_add(&command, "list") &&
           hf_theirs_access(user, TOOL, X_OK) == 0 &&
           hf_server_ask_program(&command, user, hf_monotonic_ms() + TOOL_MS, ret, size) == 0 &&
           strlen(ret) + 1 < size && is_listed(ret, "network.tcpport");
}

/* known: what its tool lists; NULL: that cannot be asked. */
static void check_one(const struct hf_driver_request *request,
                      const struct hf_server_setting *setting, const char *known,
                      struct hf_strbuf *out)
{
    const char *key = setting->key, *fault = fault_of(setting);
    const char *nearest = hf_sqlserver_nearest_key(key);
    bool documented = nearest && strcasecmp(nearest, key) == 0;
    if (fault)
        hf_strbuf_addf(out, "setting %s: %s", key, fault);
    else if (is_in_no_list(key))
        return;
    else if (known && !is_listed(known, key))
        hf_strbuf_addf(
            out, "setting %s: not recognized by this SQL Server version (see mssql-conf list)",
            key);
    else if (!known && !has_documented_section(key) && nearest)
        hf_strbuf_addf(out, "setting %s: %s", key, not_a_key);
    else if (!known && !documented && hf_examined_for_people(request))
        hf_strbuf_addf(
            hf_strbuf_tag(out, HF_FINDING_DOUBTFUL),
            "setting %s: not a documented mssql.conf key; SQL Server ignores unknown keys", key);
    else
        return;
    if (nearest && !documented)
        hf_strbuf_addf(out, "; did you mean %s?", nearest);
    hf_strbuf_add(out, "\n");
}

void hf_sqlserver_settings_check(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct settings settings;
    struct hf_error error;
    char known[CONF_MAX] = "";
    if (read_settings(request, &settings, &error) < 0)
        hf_strbuf_addf(out, "%s\n", error.text);
    bool listed = settings.count && list_known(request->engine.user, known, sizeof(known));
    for (unsigned s = 0; s < settings.count; s++)
        check_one(request, &settings.list[s], listed ? known : NULL, out);
}

/* ---- The file ---- */

/* Those of a section that are not written yet. */
static void add_section(struct settings *settings, const char *section, struct hf_strbuf *out)
{
    for (unsigned s = 0; s < settings->count; s++) {
        const struct hf_server_setting *one = &settings->list[s];
        if (settings->written[s] || !is_in_section(one->key, section))
            continue;
        hf_strbuf_addf(out, "%s = %s\n", one->key + strlen(section) + 1, one->value);
        settings->written[s] = true;
    }
}

/* The node's places for files are those of the one instance that is at home there. */
static bool is_left_out(const struct hf_driver_request *request, const struct settings *settings,
                        const char *section, const char *line)
{
    static const char *const places[] = {"filelocation.defaultdatadir",
                                         "filelocation.defaultlogdir", "filelocation.errorlogfile",
                                         "sqlagent.errorlogfile"};
    char key[160];
    (void)snprintf(key, sizeof(key), "%s.%.*s", section, (int)strcspn(line, " \t=:"), line);
    return value_of(settings, key) || hf_engine_owned(HF_ENGINE_SQLSERVER, key) ||
           (!hf_sqlserver_is_at_home(request) && hf_server_key_in(key, places, COUNT(places)));
}

/* Returns whether a line of it was left out. */
static bool add_nodes(const struct hf_driver_request *request, struct settings *settings,
                      char *text, struct hf_strbuf *out)
{
    char section[64] = "";
    const char *line;
    bool less = false;
    while ((line = strsep(&text, "\n")) != NULL) {
        line += strspn(line, " \t");
        bool begins = sscanf(line, "[%63[^]]", section) == 1;
        if (!begins && is_left_out(request, settings, section, line))
            less = true;
        else
            hf_strbuf_addf(out, "%s\n", line);
        if (begins)
            add_section(settings, section, out);
    }
    return less;
}

/* Returns whether any of them is for the file. */
static bool add_rest(struct settings *settings, struct hf_strbuf *out)
{
    bool some = false;
    for (unsigned s = 0; s < settings->count; s++) {
        char section[64];
        const char *key = settings->list[s].key;
        (void)snprintf(section, sizeof(section), "%.*s", (int)strcspn(key, "."), key);
        if (!settings->written[s] && is_in_section(key, section)) {
            hf_strbuf_addf(out, "[%s]\n", strcasecmp(section, "eula") == 0 ? "EULA" : section);
            add_section(settings, section, out);
        }
        some |= settings->written[s];
    }
    return some;
}

/* And puts the names in small letters, as mssql-conf writes them. */
static int check_all(struct settings *settings, struct hf_error *error)
{
    for (unsigned s = 0; s < settings->count; s++) {
        const char *fault = fault_of(&settings->list[s]);
        if (fault) {
            hf_error_set(error, "setting %s: %s", settings->list[s].key, fault);
            return -EINVAL;
        }
        for (char *at = settings->list[s].key; *at; at++)
            *at = (char)tolower((unsigned char)*at);
    }
    return 0;
}

int hf_sqlserver_conf(const struct hf_driver_request *request, struct hf_strbuf *out,
                      struct hf_error *error)
{
    struct settings settings;
    char text[CONF_MAX] = "";
    if (read_settings(request, &settings, error) < 0 || check_all(&settings, error) < 0)
        return -EINVAL;
    int r = hf_theirs_text(request->engine.user, CONF, text, sizeof(text));
    if (r >= 0 && strlen(text) + 1 >= sizeof(text))
        r = -EFBIG;
    if (r < 0 && r != -ENOENT) {
        hf_error_set(error, "%s cannot read " CONF ": %s", request->engine.user, strerror(-r));
        return r;
    }
    bool less = add_nodes(request, &settings, text, out);
    bool more = add_rest(&settings, out);
    if (hf_strbuf_ok(out))
        return less || more;
    hf_error_set(error, "out of memory while generating mssql.conf");
    return -ENOMEM;
}
