/*
 * settings.c - the server's command line: what Holdfast decides, and the instance's
 * settings ("key = value" lines; a value may stand in single quotes as in postgresql.conf).
 *
 * Options on the command line win over postgresql.conf and over ALTER SYSTEM, but no reload can
 * change them, and everybody reads them: secrets, and settings that a degraded profile states as
 * well, stand in a file (profile.c). A setting that would move the server away from its address,
 * socket or data is refused. With engine.reloads, most other settings are in a file too (reload.c).
 */
#include "driver/engines/postgresql/postgresql.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/engine.h"
#include "driver/ship/ship.h"

static bool add_setting(struct hf_server_command *command, const char *key, const char *value)
{
    return hf_server_add(command, "-c") && hf_server_add(command, "%s=%s", key, value);
}

int hf_postgresql_next_setting(char **rest, struct hf_server_setting *ret, struct hf_error *error)
{
    int r = hf_server_next_setting(rest, ret, error);
    if (r <= 0 || !hf_engine_owned(HF_ENGINE_POSTGRESQL, ret->key))
        return r;
    hf_error_set(error, "setting \"%s\" is managed by Holdfast and cannot be overridden", ret->key);
    return -EINVAL;
}

int hf_postgresql_find_setting(const char *settings, const char *key, char *ret, size_t size)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    struct hf_error error;
    int r;
    bool found = false;
    (void)snprintf(text, sizeof(text), "%s", settings);
    while ((r = hf_postgresql_next_setting(&rest, &setting, &error)) > 0) {
        if (strcasecmp(setting.key, key) != 0)
            continue;
        found = true; /* the last one counts, as in postgresql.conf */
        if (ret)
            (void)snprintf(ret, size, "%s", setting.value);
    }
    return r < 0 ? r : found;
}

static int add_settings(struct hf_server_command *command, const struct hf_driver_request *request,
                        struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    int r;
    (void)snprintf(text, sizeof(text), "%s", engine->settings);
    char auto_conf[65536];
    if (!engine->reloads || !text[0] ||
        hf_server_read_file(engine->user, engine->data, "postgresql.auto.conf", auto_conf,
                            sizeof(auto_conf)) < 0)
        auto_conf[0] = '\0';
    while ((r = hf_postgresql_next_setting(&rest, &setting, error)) > 0) {
        bool in_file =
            hf_postgresql_has_profile(engine) && (strcasecmp(setting.key, "config_file") == 0 ||
                                                  hf_postgresql_is_in_profile(engine, &setting));
        if (!in_file && !hf_postgresql_is_reloadable(engine, auto_conf, &setting) &&
            !add_setting(command, setting.key, setting.value)) {
            hf_error_set(error, "too many settings in engine.settings");
            return -EINVAL;
        }
    }
    return r;
}

static bool add_shipping(struct hf_server_command *command, const char *ship)
{
    return !ship[0] ||
           (add_setting(command, "archive_mode", "on") &&
            add_setting(command, "archive_command", ship) && hf_server_add(command, "-c") &&
            hf_server_add(command, "archive_timeout=%d", HF_SHIP_SWITCH_S));
}

/* The instance's settings come after our defaults and before what they may not change. */
int hf_postgresql_command(const struct hf_driver_request *request, unsigned version,
                          struct hf_server_command *ret, struct hf_error *error)
{
    char sockets[HF_DRIVER_PATH_MAX];
    char profile[HF_DRIVER_PATH_MAX];
    char port[8];
    memset(ret, 0, sizeof(*ret));
    (void)snprintf(port, sizeof(port), "%u", request->engine.port);
    if (hf_server_directory(request->instance, sockets, sizeof(sockets)) < 0 ||
        hf_postgresql_profile_path(request->instance, profile, sizeof(profile)) < 0)
        return -EINVAL;
    /* -D says where the configuration is, and that may name other data. */
    bool fits =
        hf_server_add(ret, "%s", hf_postgresql_program(&request->engine, version, NULL).path) &&
        hf_server_add(ret, "-D") && hf_server_add(ret, "%s", request->engine.data) &&
        add_setting(ret, "data_directory", request->engine.data) &&
        add_setting(ret, "cluster_name", request->instance);
    /* Older servers have only the slow way of syncing before a recovery. */
    if (fits && version >= 14)
        fits = add_setting(ret, "recovery_init_sync_method", "syncfs");
    if (fits && request->copy.role != HF_COPY_NONE) /* for pg_rewind */
        fits = add_setting(ret, "wal_log_hints", "on");
    fits = fits && add_shipping(ret, request->engine.ship);
    int r = add_settings(ret, request, error);
    if (r < 0)
        return r;
    if (fits && hf_postgresql_has_profile(&request->engine))
        fits = add_setting(ret, "config_file", profile);
    /* No reload changes them: a copy listens where it will be reached once it is promoted. */
    char list[HF_DRIVER_LISTEN_MAX];
    const char *addresses = hf_driver_listen_list(request, list);
    if (fits && addresses[0])
        fits = add_setting(ret, "listen_addresses", addresses);
    if (fits && request->engine.port != 0)
        fits = add_setting(ret, "port", port);
    if (!fits || !add_setting(ret, "unix_socket_directories", sockets)) {
        hf_error_set(error, "the server command line for %s is too long", request->instance);
        return -EINVAL;
    }
    return 0;
}
