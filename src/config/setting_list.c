/*
 * setting_list.c - joins a YAML list into the value of a server setting.
 *
 * Only known settings take a list. A guessed separator could give a value that the server accepts
 * with another meaning: replicate_do_db=a,b names one database.
 */
#include <string.h>
#include <strings.h>

#include "config/kind.h"
#include "config/member_settings.h"

#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})

static const struct syntax {
    const char *separator;
    bool identifiers; /* the server folds an entry to lower case unless it is quoted */
    const char *const *names;
} syntaxes[] = {
    {", ", true, NAMES("search_path", "temp_tablespaces")},
    {",", false,
     NAMES("shared_preload_libraries", "session_preload_libraries", "local_preload_libraries",
           "oauth_validator_libraries", "log_destination", "log_connections", "datestyle",
           "createrole_self_grant", "restrict_nonsystem_relation_kind", "wal_consistency_checking",
           "pgaudit.log")},
    {",", false,
     NAMES("sql_mode", "old_mode", "optimizer_switch", "log_output", "log_slow_verbosity",
           "log_slow_filter", "log_disabled_statements", "log_slow_disabled_statements",
           "tls_version", "myisam_recover_options", "aria_recover_options",
           "slave_type_conversions", "proxy_protocol_networks", "session_track_system_variables",
           "server_audit_events", "server_audit_incl_users", "server_audit_excl_users")},
    {";", false, NAMES("plugin_load", "plugin_load_add", "innodb_data_file_path")},
    {":", false,
     NAMES("dynamic_library_path", "extension_control_path", "ssl_ciphers", "ssl_tls13_ciphers",
           "ssl_groups", "ssl_cipher", "tmpdir")},
};

static const struct syntax *find_syntax(const char *name)
{
    if (strncasecmp(name, "loose_", strlen("loose_")) == 0 ||
        strncasecmp(name, "loose-", strlen("loose-")) == 0)
        name += strlen("loose_");
    for (size_t k = 0; k < sizeof(syntaxes) / sizeof(syntaxes[0]); k++)
        if (hf_settings_match(name, syntaxes[k].names))
            return &syntaxes[k];
    return NULL;
}

/* An entry is the exact name, unless it already has double quotes around it. */
static void add_identifier(const char *name, struct hf_strbuf *out)
{
    size_t length = strlen(name);
    if (strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == length ||
        (length > 2 && name[0] == '"' && name[length - 1] == '"')) {
        hf_strbuf_add(out, name);
        return;
    }
    hf_strbuf_add(out, "\"");
    for (const char *c = name; *c; c++)
        hf_strbuf_addf(out, "%s%c", *c == '"' ? "\"" : "", *c);
    hf_strbuf_add(out, "\"");
}

bool hf_read_setting_list(struct hf_reader *r, const struct hf_yaml *list, struct hf_strbuf *out)
{
    const char *name = list->key->text;
    bool server = r->engine_is != HF_ENGINE_ANY && r->engine_is & HF_IS_DATABASE;
    const struct syntax *syntax = server ? find_syntax(name) : NULL;
    if (!syntax) {
        hf_fault(r, list,
                 "%s: %.60s must be a single value, not a list.\n"
                 "  Write one string in quotes, with the separator that this setting uses.",
                 r->path, name);
        return false;
    }
    for (const struct hf_yaml *item = list->first; item; item = item->next) {
        if (!item->text[0] || hf_yaml_is_null(item)) {
            hf_fault(r, item,
                     "%s: each entry of %.60s must be a single value that is not empty.\n"
                     "  Use the form `%.60s: [first, second]`.",
                     r->path, name, name);
            return false;
        }
        if (!hf_read_scalar(r, item))
            return false;
        hf_strbuf_add(out, item == list->first ? "" : syntax->separator);
        if (syntax->identifiers)
            add_identifier(item->text, out);
        else
            hf_strbuf_add(out, item->text);
    }
    return true;
}
