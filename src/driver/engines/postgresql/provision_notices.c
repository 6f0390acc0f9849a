/* provision_notices.c - names the settings of an original server that an instance does not keep. */
#include <fnmatch.h>

#include "base/engine.h"
#include "base/match.h"
#include "base/secret.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/provision_config.h"

#define REPLACED "Holdfast replaces these settings"
#define WITH(what) "in an instance with " what ", " REPLACED

/* engine.settings can override these, unlike the rows of engines.def. */
static const struct {
    const char *pattern, *notice;
} defaults[] = {
    {"@(cluster_name|config_file|external_pid_file|stats_temp_directory|recovery_init_sync_method)",
     REPLACED},
    {"archive_@(mode|command|timeout)", WITH("backups")},
    {"@(wal_receiver_timeout|wal_retrieve_retry_interval)", WITH("replicas")},
    {"@(max_wal_size|wal_compression)", "under heavy writes, Holdfast adjusts these settings"},
};

static const char *default_notice(const char *name)
{
    for (size_t n = 0; n < sizeof(defaults) / sizeof(defaults[0]); n++)
        if (fnmatch(defaults[n].pattern, name, FNM_EXTMATCH) == 0)
            return defaults[n].notice;
    return hf_engine_owned(HF_ENGINE_POSTGRESQL, name) ? REPLACED : "";
}

bool hf_postgresql_is_replaced(const char *name)
{
    return strcmp(default_notice(name), REPLACED) == 0;
}

/* Whether the instance has this value or file anyway. */
static bool is_kept(const struct hf_provision *job, const char *name, const char *value)
{
    const char *directory = job->settings.data;
    return !value[0] || strcmp(name, "data_directory") == 0 ||
           (strcmp(name, "port") == 0 && strtol(value, NULL, 10) == job->target.engine.port) ||
           strcmp(value, hf_ship_path("%s/postgresql.conf", directory).text) == 0 ||
           strcmp(value, hf_ship_path("%s/pg_hba.conf", directory).text) == 0 ||
           strcmp(value, hf_ship_path("%s/pg_ident.conf", directory).text) == 0;
}

static struct hf_ship_path notice_of(const struct hf_provision *job, const char *name,
                                     const char *value)
{
    char configured[PATH_MAX];
    const struct hf_engine_override *row = hf_engine_override(HF_ENGINE_POSTGRESQL, name, value);
    if (hf_postgresql_find_setting(job->target.engine.settings, name, configured,
                                   sizeof(configured)) > 0)
        return hf_ship_path(
            "%s", strcmp(configured, value) != 0 ? "engine.settings overrides these settings" : "");
    if (is_kept(job, name, value))
        return hf_ship_path("%s", "");
    if (row)
        return hf_ship_path(WITH("%s"), hf_override_scope_text(row->scope));
    return hf_ship_path("%s",
                        strstr(value, "/ssl-cert-snakeoil.") ? WITH("TLS") : default_notice(name));
}

/* Of a command, only the program is named, because its arguments can have secrets. */
static void announce_file(const struct hf_provision *job, const char *name, const char *value)
{
    bool is_command = fnmatch("*_command", name, 0) == 0;
    if (fnmatch("*_preload_libraries", name, 0) == 0)
        (void)hf_provision_step(
            job, "warning", "warning: install the libraries of %s on every node: %s", name, value);
    else if (value[0] == '/' && (is_command || !hf_is_secret(name, value)) &&
             !hf_path_within(value, job->original.engine.data))
        (void)hf_provision_step(job, "warning",
                                "warning: %.*s (%s) is not copied; provide it on every node",
                                (int)strcspn(value, is_command ? " " : ""), value, name);
}

/* pg_ctlcluster passes the variables of this file to the server. */
static void announce_environment(const struct hf_provision *job)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_ship_path path = hf_ship_path("%s/environment", job->settings.data);
    hf_strbuf_init(&text);
    (void)hf_copy_data_read(&job->original, path.text, &text);
    for (char *rest = text.data; rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        line += strspn(line, " \t");
        if (line[0] != '#' && strchr(line, '='))
            (void)hf_provision_step(job, "warning", "warning: the variable %.*s in %s is dropped",
                                    (int)strcspn(line, " \t="), line, path.text);
    }
}

void hf_postgresql_announce(const struct hf_provision *job, json_t *values)
{
    json_auto_t *lists = json_object();
    const char *key = NULL;
    json_t *entry = NULL;
    json_object_foreach(values, key, entry)
    {
        const char *value = hf_json_text(values, key);
        struct hf_ship_path notice = notice_of(job, key, value);
        const char *list = hf_json_text(lists, notice.text);
        if (notice.text[0])
            hf_ship_set_text(lists, notice.text,
                             hf_ship_path("%s%s%s", list, list[0] ? ", " : "", key).text);
        if (!is_kept(job, key, value) && !hf_postgresql_is_replaced(key) &&
            !strstr(value, "/ssl-cert-snakeoil.") &&
            hf_postgresql_find_setting(job->target.engine.settings, key, NULL, 0) <= 0)
            announce_file(job, key, value);
    }
    json_object_foreach(lists, key, entry)
    {
        (void)hf_provision_step(job, "warning", "warning: %s: %s", key, json_string_value(entry));
    }
    announce_environment(job);
}
