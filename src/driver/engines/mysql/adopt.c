/* adopt.c - checks the tablespaces and the keyring of a MySQL server before its adoption. */
#include <string.h>

#include "base/child.h"
#include "base/json.h"
#include "base/match.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/mysqld/external.h"
#include "driver/engines/server/needs.h"
#include "driver/provision/provision.h"

static bool check_tablespaces(struct hf_provision *job, const json_t *options)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    json_auto_t *files = hf_external_tablespaces(engine->user, engine->data,
                                                 hf_json_text(options, "innodb_directories"));
    return !json_array_size(files) ||
           hf_provision_fail(job,
                             "tablespace %s is outside the data directory\n"
                             "  Recreate it without DATA DIRECTORY, or remove an unused directory "
                             "from innodb_directories.",
                             json_string_value(json_array_get(files, 0)));
}

static void warn(const struct hf_provision *job, struct hf_ship_path text)
{
    (void)hf_provision_step(job, "warning", "warning: %s", text.text);
}

static bool check_keyring(struct hf_provision *job, const json_t *options)
{
    const struct hf_driver_engine *engine = &job->original.engine;
    struct hf_keyring keyring = hf_keyring_of(engine, options);
    const char *plugin = hf_json_text(options, "early_plugin_load");
    const char *file = keyring.file.text;
    bool shared = job->target.disk_count;
    if (strstr(plugin, "keyring") && job->target.engine.ship[0])
        warn(job, hf_ship_path("base backups cannot include the keys of %s; migrate the keyring "
                               "to " HF_KEYRING_COMPONENT,
                               plugin));
    if (!file[0])
        return true;
    if (hf_path_within(file, engine->data) && (!shared || job->mode != HF_PROVISION_IN_PLACE))
        return hf_provision_fail(job,
                                 "the keyring %s is in the data directory\n  Move it out, and "
                                 "change its path in " HF_KEYRING_CONFIG ".",
                                 file);
    warn(job, hf_ship_path("encrypted tables need %s and %s/" HF_KEYRING_CONFIG " on every node",
                           keyring.manifest.text, keyring.plugins.text));
    if (shared && !hf_server_comes_along(&job->target, file))
        warn(job, hf_ship_path("a failover needs the keyring %s on a shared disk", file));
    if (job->target.engine.ship[0])
        warn(job, hf_ship_path("base backups include the keys only with backup.encryption_key"));
    return true;
}

static json_t *imported_options(const struct hf_provision *job)
{
    struct hf_mysqld_reader reader = hf_mysqld_reader(&job->original.engine);
    json_auto_t *persisted = json_array();
    json_t *options = json_object();
    for (const char *const *name = HF_ARGV("innodb_directories", "plugin_dir", "early_plugin_load");
         *name; name++) {
        const char *line = strstr(job->settings.data, hf_ship_path("%s = \"", *name).text);
        const char *value = line ? strchr(line, '"') + 1 : "";
        hf_ship_set_text(options, *name,
                         hf_ship_path("%.*s", (int)strcspn(value, "\""), value).text);
    }
    hf_mysqld_add_persisted(&reader, job->original.engine.data, persisted);
    (void)json_object_update_new(options, hf_mysqld_by_name(persisted));
    (void)json_object_update_new(options, hf_mariadb_parse_settings(job->target.engine.settings));
    return options;
}

bool hf_mysql_check_adoption(struct hf_provision *job)
{
    json_auto_t *options = imported_options(job);
    return check_tablespaces(job, options) && check_keyring(job, options);
}
