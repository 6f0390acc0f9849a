/*
 * reload.c - applies changes of engine.settings with SET GLOBAL, and lists the options that need a
 * restart.
 *
 * The server rounds and renames values, so changes are found by comparing the configuration with a
 * record of the options that are in effect. The first check after a start creates the record. Edits
 * of my.cnf are listed but not applied. If the server does not answer, the result is
 * HF_DRV_NO_ANSWER.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "base/secret.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/manual.h"

#define RECORD "settings.json"
#define RECORD_MAX 131072U
#define NAME_MAX_BYTES 128U

struct reload {
    const struct hf_driver_request *request;
    struct hf_mariadb own;
    uint64_t until_ms;
    json_t *file, *settings; /* the configuration: my.cnf and engine.settings */
    json_t *managed;         /* options that Holdfast sets itself */
};

static json_t *managed_options(const struct hf_driver_request *request)
{
    struct hf_driver_request bare = *request;
    struct hf_server_command command;
    struct hf_error error;
    bare.engine.settings[0] = '\0';
    bare.degraded = false;
    return hf_mariadb_command(&bare, "mariadbd", &command, &error) == 0
               ? hf_mariadb_passed_options(&command)
               : NULL;
}

/* engine.settings may have changed since the start, so the values come from the command line. */
static json_t *first_record(const struct reload *reload, pid_t pid)
{
    struct hf_server_command command;
    const char *name = NULL;
    json_t *value = NULL;
    json_t *settings = json_object();
    (void)hf_server_running_command(pid, &command);
    json_auto_t *passed = hf_mariadb_passed_options(&command);
    json_object_foreach(reload->settings, name, value)
    {
        bool hidden = hf_is_secret(name, json_string_value(value)) ||
                      json_object_get(reload->managed, name) || strcmp(name, "init_file") == 0 ||
                      strcmp(name, "extra_max_connections") == 0 ||
                      hf_manual_was_captured(reload->request->instance);
        (void)json_object_set(settings, name, hidden ? value : json_object_get(passed, name));
    }
    return json_pack("{s:i, s:o, s:o}", "pid", pid, "file", json_copy(reload->file), "settings",
                     settings);
}

static json_t *read_record(const struct reload *reload, pid_t pid)
{
    static char text[RECORD_MAX];
    char directory[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(reload->request->instance, directory, sizeof(directory));
    if (hf_server_read_file(reload->request->engine.user, directory, RECORD, text, sizeof(text)) <
        0)
        text[0] = '\0';
    json_auto_t *record = json_loads(text, 0, NULL);
    return hf_json_int(record, "pid") == pid ? json_incref(record) : first_record(reload, pid);
}

static void write_record(const struct hf_driver_request *request, const json_t *record)
{
    struct hf_process_user user;
    char *text = json_dumps(record, JSON_COMPACT);
    if (text && hf_process_find_user(request->engine.user, &user) == 0)
        (void)hf_server_write_own(request->instance, &user, RECORD,
                                  &(struct hf_strbuf){.data = text, .length = strlen(text)});
    free(text);
}

/* Returns whether the server has the value afterwards. NULL stands for the default. */
static bool take_effect(struct reload *reload, const char *name, const char *value, bool may_set)
{
    char literal[2 * HF_DRIVER_SETTINGS_MAX] = "DEFAULT";
    char statement[sizeof(literal) + NAME_MAX_BYTES + sizeof(HF_SQL_VARIABLES) + 256];
    if (strlen(name) > NAME_MAX_BYTES ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")])
        return false;
    if (value && (strcasecmp(value, "true") == 0 || strcasecmp(value, "false") == 0))
        value = strcasecmp(value, "true") == 0 ? "ON" : "OFF";
    if (value)
        hf_mariadb_sql_value(value, literal, sizeof(literal));
    (void)snprintf(statement, sizeof(statement), "SET GLOBAL %s = %s", name, literal);
    if (may_set && hf_mariadb_do(&reload->own, reload->request, statement, reload->until_ms) &&
        !mysql_warning_count(reload->own.client))
        return true;
    (void)snprintf(statement, sizeof(statement),
                   "SELECT 1 FROM" HF_SQL_VARIABLES "WHERE variable_name = '%s' "
                   "AND global_value = CONCAT(%s)",
                   name,
                   value ? literal
                         : HF_SQL("default_value",
                                  "IF(global_value_origin = 'COMPILE-TIME', global_value, NULL)"));
    return hf_mariadb_do(&reload->own, reload->request, statement, reload->until_ms) &&
           reload->own.value[0];
}

static bool is_in_effect(struct reload *reload, const char *name, bool in_settings)
{
    const struct hf_driver_request *request = reload->request;
    const json_t *value = json_object_get(reload->settings, name);
    bool managed = json_object_get(reload->managed, name) != NULL;
    char unused[8];
    bool overridden = (!in_settings && (value || managed)) ||
                      (request->degraded && hf_mariadb_find_setting(request->engine.degraded, name,
                                                                    unused, sizeof(unused)));
    return overridden ||
           take_effect(reload, name,
                       json_string_value(value ? value : json_object_get(reload->file, name)),
                       in_settings && !managed);
}

static void reconcile(struct reload *reload, json_t *recorded, json_t *configured,
                      struct hf_driver_reply *reply)
{
    const char *name = NULL;
    json_t *value = NULL;
    json_auto_t *all = json_copy(configured);
    (void)json_object_update_missing(all, recorded);
    json_object_foreach(all, name, value)
    {
        if (json_equal(json_object_get(recorded, name), json_object_get(configured, name)))
            continue;
        if (!is_in_effect(reload, name, configured == reload->settings))
            hf_server_add_pending(name, reply);
        else if (json_object_get(configured, name))
            (void)json_object_set(recorded, name, value);
        else
            (void)json_object_del(recorded, name);
    }
}

void hf_mariadb_reload(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    const struct hf_driver_engine *engine = &request->engine;
    pid_t pid = hf_server_main_process(request->instance, 0);
    struct hf_mysqld_reader reader = hf_mysqld_reader(engine);
    json_auto_t *list = hf_mysqld_read_data(&reader, engine->data);
    json_auto_t *file = list ? hf_mysqld_by_name(list) : NULL;
    json_auto_t *settings = hf_mariadb_parse_settings(engine->settings);
    json_auto_t *managed = managed_options(request);
    struct reload reload = {.request = request,
                            .until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 6),
                            .file = file,
                            .settings = settings,
                            .managed = managed};
    hf_mariadb_init(&reload.own);
    if (pid <= 0 || !file || !managed ||
        !hf_mariadb_do(&reload.own, request, "SELECT @@version", reload.until_ms)) {
        hf_reply_fail(reply, HF_DRV_NO_ANSWER, 0, "cannot read the server's settings");
        return;
    }
    hf_cut(reply->reload.version, sizeof(reply->reload.version), "%.15s", reload.own.value);
    json_auto_t *record = read_record(&reload, pid);
    reconcile(&reload, json_object_get(record, "settings"), settings, reply);
    reconcile(&reload, json_object_get(record, "file"), file, reply);
    if (json_object_get(managed, "log_bin") && !take_effect(&reload, "log_bin", "ON", false))
        hf_server_add_pending("log_bin", reply);
    if (hf_mysqld_is_aligned(request))
        hf_server_add_pending("my.cnf", reply);
    write_record(request, record);
    json_auto_t *configured = json_copy(file);
    (void)json_object_update(configured, settings);
    if (!hf_mariadb_tls_reload(request, configured, &reload.own, reload.until_ms, reply))
        hf_reply_fail(reply, HF_DRV_FAILED, 0, "cannot apply the TLS settings: %s",
                      reload.own.text);
    else if (!hf_mysqld_publish(&reload.own, request, list, reply->text))
        hf_reply_fail(reply, HF_DRV_NO_ANSWER, 0, "cannot publish the server's options: %s",
                      reload.own.text);
    hf_mariadb_close(&reload.own);
}
