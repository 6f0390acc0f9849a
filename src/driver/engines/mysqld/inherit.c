/*
 * inherit.c - gives a replica the primary's configuration.
 *
 * Normal sequence: take the options of the profile, add the values that SET GLOBAL has changed, and
 * write those whose files exist on this node to my.cnf.
 * Failure modes: no profile -> the options are derived from variables and plugins. A key file is
 * missing -> an error, before any data is moved.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/match.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define HEADER "# The primary's options, copied by Holdfast. You can edit this file.\n[mysqld]\n"
#define INCOMPLETE_HEADER "# The primary's settings when Holdfast created this replica."
#define INCOMPLETE "[incomplete]" /* in a list: it selects that header */

/* clang-format off */
/* A default collation would conflict with a later change of the character set. */
#define VARIABLES(condition) \
    "SELECT name, global_value FROM (SELECT *, " HF_MARIADB_OPTION_NAME " AS name FROM" \
    HF_SQL_VARIABLES ") AS v WHERE (" condition ") AND (name <> 'collation_server' OR " \
    "global_value NOT IN (SELECT default_collate_name FROM information_schema.character_sets)) " \
    "ORDER BY name"

static const char changed[] = VARIABLES("global_value_origin = 'SQL'");

/* The server does not know the origin of a variable whose option is implemented separately. */
static const char configured[] = VARIABLES(
    "global_value_origin = 'CONFIG' OR (global_value_origin = 'COMPILE-TIME' AND "
    "(name IN ('default_time_zone', 'transaction_isolation', 'autocommit') OR "
    "FIND_IN_SET(name, '" HF_MARIADB_RESULT_OPTIONS "') AND" HF_SQL_IS_CHANGED "))");

static const char libraries[] =
    "SELECT DISTINCT plugin_library, '' FROM information_schema.plugins WHERE plugin_status = "
    "'ACTIVE' AND " HF_SQL_IS_USERS_PLUGIN("plugin_library") " AND HEX(plugin_library) NOT IN "
    "(SELECT HEX(dl) FROM mysql.plugin)";
/* clang-format on */

static json_t *read_variables(MYSQL *source, const char *query, bool only_noticed)
{
    json_t *values = hf_mariadb_source_pairs(source, query);
    for (void *at = json_object_iter(values); at;) {
        const char *name = json_object_iter_key(at);
        at = json_object_iter_next(values, at);
        if (!hf_mysqld_is_carried(name, hf_json_text(values, name)) ||
            strcmp(name, "log_bin") == 0 || (only_noticed && hf_mysqld_is(HF_USE_UNNOTICED, name)))
            (void)json_object_del(values, name);
    }
    return values;
}

static json_t *derive(MYSQL *source)
{
    json_auto_t *list = json_array();
    json_auto_t *loaded = hf_mariadb_source_pairs(source, libraries);
    for (void *at = json_object_iter(loaded); at; at = json_object_iter_next(loaded, at))
        hf_mysqld_add(list, "plugin_load_add", json_object_iter_key(at));
    return loaded && hf_mysqld_override(list, read_variables(source, configured, false))
               ? json_incref(list)
               : NULL;
}

/* Holdfast itself applies engine.settings and `tls: required` with SET GLOBAL. */
static bool add_changed(const struct hf_driver_request *request, MYSQL *source, json_t *own,
                        json_t *list)
{
    json_t *values = read_variables(source, changed, true);
    for (void *at = json_object_iter(own); at; at = json_object_iter_next(own, at))
        (void)json_object_del(values, json_object_iter_key(at));
    if (request->tls.required)
        (void)json_object_del(values, "require_secure_transport");
    return hf_mysqld_override(list, values);
}

static void move_paths(json_t *list, const char *from, const char *to)
{
    for (size_t n = 0; n < json_array_size(list); n++) {
        const char *value = hf_mysqld_value_at(list, n);
        if (value && hf_path_within(value, from))
            (void)json_array_set_new(json_array_get(list, n), 1,
                                     json_sprintf("%s%s", to, value + strlen(from)));
    }
}

static bool has_keys(const struct hf_driver_engine *engine, const json_t *list,
                     struct hf_error *error)
{
    char unused[8];
    for (size_t n = 0; n < json_array_size(list); n++) {
        const char *name = hf_mysqld_name_at(list, n);
        const char *value = hf_mysqld_value_at(list, n);
        const char *path = hf_mysqld_path(name, value);
        if (!path || !hf_mysqld_is(HF_USE_KEYS, name) ||
            hf_mariadb_find_setting(engine->settings, name, unused, sizeof(unused)))
            continue;
        if (hf_path_within(path, engine->data))
            hf_error_set(error, "%s is in the data directory; move it out, on every node", path);
        else if (!hf_mysqld_is_usable(engine->user, engine->data, name, value))
            hf_error_set(error, "user %s cannot use %s (%s) on this node; provide it", engine->user,
                         path, name);
        else
            continue;
        return false;
    }
    return true;
}

static bool is_named(const json_t *list, const char *library)
{
    const char *name = strchr(library, '_');
    struct hf_ship_path word =
        hf_ship_path("%.*s", name ? (int)strcspn(name + 1, ".") : 0, name ? name + 1 : "");
    for (size_t n = 0; word.text[0] && n < json_array_size(list); n++) {
        if (hf_mysqld_value_at(list, n) && strcasecmp(hf_mysqld_value_at(list, n), word.text) == 0)
            return true;
    }
    return false;
}

/* A server does not start if an option names a missing storage engine or compression library. */
static bool has_plugins(const struct hf_driver_engine *engine, MYSQL *source, const json_t *list,
                        struct hf_error *error)
{
    json_auto_t *found = hf_mariadb_source_pairs(
        source,
        "SELECT DISTINCT plugin_library, @@plugin_dir FROM information_schema.plugins WHERE "
        "plugin_library RLIKE '^(provider|ha)_'");
    for (void *at = json_object_iter(found); at; at = json_object_iter_next(found, at)) {
        const char *library = json_object_iter_key(at);
        struct hf_ship_path path = hf_ship_path("%s/%s", hf_json_text(found, library), library);
        if (!is_named(list, library) || hf_mysqld_is_usable(engine->user, "", "", path.text))
            continue;
        hf_error_set(error, "the primary's options need the plugin %s; install it on this node",
                     path.text);
        return false;
    }
    return true;
}

json_t *hf_mysqld_inherit(const struct hf_driver_request *request, MYSQL *source,
                          struct hf_error *error)
{
    json_auto_t *profile = hf_mysqld_profile(source);
    json_auto_t *list = profile ? json_incref(json_object_get(profile, "options")) : derive(source);
    if (!list || !add_changed(request, source, json_object_get(profile, "own"), list)) {
        hf_error_set(error, "cannot read the primary's settings: %s", mysql_error(source));
        return NULL;
    }
    move_paths(list, hf_json_text(profile, "data"), request->engine.data);
    if (!profile || hf_json_bool(profile, "incomplete"))
        hf_mysqld_add(list, INCOMPLETE, NULL);
    return has_keys(&request->engine, list, error) &&
                   has_plugins(&request->engine, source, list, error)
               ? json_incref(list)
               : NULL;
}

static bool write_file(const struct hf_driver_request *request, const char *name,
                       const struct hf_strbuf *text, struct hf_error *error)
{
    int r = hf_strbuf_ok(text) ? hf_copy_data_write(request, name, text->data) : -ENOMEM;
    if (r < 0)
        hf_error_set(error, "cannot write %s/%s: %s", request->engine.data, name, strerror(-r));
    return r == 0;
}

bool hf_mysqld_write_config(const struct hf_driver_request *request, const json_t *list,
                            struct hf_strbuf *left_out, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    json_auto_t *usable = json_deep_copy(list);
    hf_mysqld_drop_unusable(engine->user, engine->data, request->tls.on, usable, left_out);
    hf_strbuf_add(&text, hf_mysqld_value(usable, INCOMPLETE) ? INCOMPLETE_HEADER
                             " You can edit this file.\n[mysqld]\n"
                                                             : HEADER);
    hf_mysqld_remove(usable, INCOMPLETE);
    hf_mysqld_print(usable, &text);
    return write_file(request, "my.cnf", &text, error);
}

bool hf_mysqld_save_config(const struct hf_driver_request *request, uint64_t number,
                           struct hf_error *error)
{
    const char *const files[][2] = {{"my.cnf", ""},
                                    {hf_dialect(request)->persisted_file, ".persisted"}};
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (hf_copy_data_look(request) == HF_FOUND_HALF)
        return true;
    for (size_t n = 0; n < sizeof(files) / sizeof(files[0]) && files[n][0]; n++) {
        /* hf_copy_data_begin keeps names with this prefix. */
        struct hf_ship_path name =
            hf_ship_path(HF_COPY_NOTE ".my.cnf.%" PRIu64 "%s", number, files[n][1]);
        if (hf_copy_data_read(request, files[n][0], &text) >= 0 && text.length &&
            !write_file(request, name.text, &text, error))
            return false;
    }
    return true;
}

bool hf_mysqld_is_incomplete(const struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    return hf_copy_data_read(request, "my.cnf", &text) >= 0 && text.length &&
           strncmp(text.data, INCOMPLETE_HEADER, strlen(INCOMPLETE_HEADER)) == 0;
}
