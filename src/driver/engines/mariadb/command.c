/*
 * command.c - the server's command line: what Holdfast decides, and the instance's
 * settings.
 *
 * The configuration travels with the disk, as PostgreSQL's does: my.cnf in the data directory, when
 * there is one. The node's own files in /etc are not read, for they may differ from node to node.
 * Secrets, which everybody would read here, stand in a file that includes that one.
 * What stands on the command line wins. A setting that would move the server away from its address,
 * socket or data is refused; names may be written with - or _, as MariaDB takes them.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/engine.h"
#include "base/secret.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/replacing.h"

/* With a binary log a recovery rolls back what that lacks, whatever InnoDB has synced; and the
 * server's own default leaves it to the kernel. */
#define DURABLE "--sync-binlog=1"

struct hf_program hf_mariadb_tool(const struct hf_driver_engine *engine, const char *name)
{
    return hf_program_find(hf_dialect_named(engine->type)->kind, engine->bindir, 0, name);
}

bool hf_mariadb_is_installed(const struct hf_driver_request *request)
{
    return hf_mariadb_tool(&request->engine, NULL).installed;
}

void hf_mariadb_name(char *key)
{
    for (; *key; key++)
        *key = *key == '-' ? '_' : (char)tolower((unsigned char)*key);
}

bool hf_mariadb_find_setting(const char *settings, const char *key, char *ret, size_t size)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    struct hf_error error;
    bool found = false;
    (void)snprintf(text, sizeof(text), "%s", settings);
    while (hf_server_next_setting(&rest, &setting, &error) > 0) {
        hf_mariadb_name(setting.key);
        if (strcmp(setting.key, key) != 0)
            continue;
        found = true; /* the last one counts, as on its command line */
        (void)snprintf(ret, size, "%s", setting.value);
    }
    return found;
}

/* YAML libraries write on and off as true and false, which enumerations such as event_scheduler
 * reject. Boolean options accept both spellings. */
const char *hf_mariadb_option_value(const char *value)
{
    if (strcasecmp(value, "true") == 0)
        return "ON";
    return strcasecmp(value, "false") == 0 ? "OFF" : value;
}

bool hf_mariadb_add_options(struct hf_server_command *command, const char *const *options)
{
    for (; options && *options; options++) {
        if (!hf_server_add(command, "--%s", *options))
            return false;
    }
    return true;
}

static int add_settings(enum hf_engine_kind kind, const char *settings,
                        struct hf_server_command *command, struct hf_error *error)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    int r;
    (void)snprintf(text, sizeof(text), "%s", settings);
    while ((r = hf_server_next_setting(&rest, &setting, error)) > 0) {
        hf_mariadb_name(setting.key);
        if (hf_engine_owned(kind, setting.key)) {
            hf_error_set(error, "setting \"%s\" is managed by Holdfast and cannot be overridden",
                         setting.key);
            return -EINVAL;
        }
        if (!hf_is_secret(setting.key, setting.value) &&
            !hf_server_add(command, "--%s=%s", setting.key,
                           hf_mariadb_option_value(setting.value))) {
            hf_error_set(error,
                         "too many settings for the server's command line; move some to my.cnf");
            return -EINVAL;
        }
    }
    return r;
}

static bool add_defaults(const struct hf_driver_engine *engine, struct hf_server_command *command)
{
    char path[HF_DRIVER_PATH_MAX + 8];
    (void)snprintf(path, sizeof(path), "%s/my.cnf", engine->data);
    return hf_theirs_access(engine->user, path, F_OK) == 0
               ? hf_server_add(command, "--defaults-file=%s", path)
               : hf_server_add(command, "%s", hf_dialect_named(engine->type)->no_defaults);
}

/* Without an address it may have a socket only. */
static bool add_address(const struct hf_driver_request *request, struct hf_server_command *command)
{
    char list[HF_DRIVER_LISTEN_MAX];
    const char *addresses = hf_driver_listen_list(request, list);
    return !addresses[0] || (hf_server_add(command, "--skip-networking=0") &&
                             hf_server_add(command, "--bind-address=%s", addresses));
}

/* mkfs.ext4 makes lost+found, which is no database, where a disk is mounted. */
static bool add_ignored(const struct hf_driver_request *request, struct hf_server_command *command)
{
    bool whole = false;
    if (hf_dialect(request)->kind == HF_ENGINE_MYSQL) /* its data dictionary lists the databases */
        return true;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        whole |= strcmp(request->disks[d].mount, request->engine.data) == 0;
    if (hf_mariadb_has_file(&request->engine, HF_REPLACE_INSIDE) &&
        !hf_server_add(command, "--ignore-db-dirs=" HF_REPLACE_INSIDE))
        return false;
    return !whole || hf_server_add(command, "--ignore-db-dirs=lost+found");
}

static bool add_places(const struct hf_driver_request *request, const char *folder,
                       struct hf_server_command *command)
{
    const char *word = hf_engine(hf_dialect(request)->kind)->word;
    char log[HF_DRIVER_PATH_MAX];
    return hf_server_log(request->instance, word, log, sizeof(log)) == 0 &&
           hf_server_add(command, "--log-error=%s", log) &&
           hf_server_add(command, "--datadir=%s", request->engine.data) &&
           hf_server_add(command, "--socket=%s/" HF_MARIADB_SOCKET, folder, word) &&
           hf_server_add(command, "--pid-file=%s/" HF_MARIADB_PIDFILE, folder, word) &&
           (!request->engine.port ||
            hf_server_add(command, "--port=%u", (unsigned)request->engine.port)) &&
           add_ignored(request, command) && add_address(request, command);
}

bool hf_mariadb_names_log(const struct hf_driver_engine *engine)
{
    char text[65536] = "", *rest = text, *line;
    (void)hf_server_read_file(engine->user, engine->data, "my.cnf", text, sizeof(text));
    while ((line = strsep(&rest, "\n")) != NULL) {
        line += strspn(line, " \t");
        bool named = strchr(line, '=') != NULL;
        line[strcspn(line, " \t=")] = '\0';
        if (named && (hf_engine_same_setting(line, "log_bin") ||
                      hf_engine_same_setting(line, "loose_log_bin")))
            return true;
    }
    return false;
}

/* A log that is shipped or followed must be there, and the server would name it after its node. A
 * name that my.cnf gives it stays. Rows are logged because the result of a statement can depend on
 * settings and temporary tables that a replica or a restored server does not have. */
static bool add_binary_log(const struct hf_driver_engine *engine, struct hf_server_command *command)
{
    if (!engine->ship[0] && !engine->copied)
        return true;
    if (!hf_server_add(command, "--binlog-format=ROW"))
        return false;
    /* A replica syncs its relay log after every event. */
    if (engine->copied && !hf_server_add(command, "--binlog-row-event-max-size=256K"))
        return false;
    if (hf_mariadb_names_log(engine))
        return true;
    return hf_server_add(command, "--log-bin=" HF_MARIADB_BINLOG) &&
           (!engine->copied || hf_server_add(command, "--max-binlog-size=64M"));
}

static int too_long(const struct hf_driver_request *request, struct hf_error *error)
{
    hf_error_set(error, "the server command line for %s is too long; move some settings to my.cnf",
                 request->instance);
    return -EINVAL;
}

int hf_mariadb_begin_command(const struct hf_driver_request *request, const char *program,
                             struct hf_server_command *ret, struct hf_error *error)
{
    const struct hf_mariadb_dialect *dialect = hf_dialect(request);
    const struct hf_driver_engine *engine = &request->engine;
    memset(ret, 0, sizeof(*ret));
    if (!hf_server_add(ret, "%s", program) || !add_defaults(engine, ret) ||
        !hf_server_add(ret, DURABLE) || !add_binary_log(engine, ret))
        return too_long(request, error);
    int r = add_settings(dialect->kind, engine->settings, ret, error);
    if (r == 0 && request->degraded) /* what comes later wins */
        r = add_settings(dialect->kind, engine->degraded, ret, error);
    bool logs = engine->ship[0] || engine->copied;
    if (r == 0 && !(hf_mariadb_add_options(ret, dialect->options) &&
                    hf_mariadb_add_options(ret, logs ? dialect->log_options : NULL)))
        return too_long(request, error);
    return r;
}

/* In some versions, the buffer pool cannot grow beyond its size at startup by default. The limit
 * reserves only address space. */
static bool add_pool_limit(const struct hf_driver_request *request,
                           struct hf_server_command *command)
{
    const struct hf_driver_engine *engine = &request->engine;
    char size[32];
    return !request->degraded ||
           !hf_mariadb_find_setting(engine->degraded, "innodb_buffer_pool_size", size,
                                    sizeof(size)) ||
           hf_mariadb_find_setting(engine->settings, "innodb_buffer_pool_size_max", size,
                                   sizeof(size)) ||
           !hf_mariadb_find_setting(engine->settings, "innodb_buffer_pool_size", size,
                                    sizeof(size)) ||
           hf_server_add(command, "--loose-innodb-buffer-pool-size-max=%s", size);
}

int hf_mariadb_command(const struct hf_driver_request *request, const char *program,
                       struct hf_server_command *ret, struct hf_error *error)
{
    char folder[HF_DRIVER_PATH_MAX];
    int r = hf_mariadb_begin_command(request, program, ret, error);
    if (r < 0)
        return r;
    if (hf_server_directory(request->instance, folder, sizeof(folder)) == 0 &&
        add_pool_limit(request, ret) && add_places(request, folder, ret) &&
        hf_mariadb_copy_arguments(request, ret))
        return 0;
    return too_long(request, error);
}

int hf_mariadb_give_secrets(const struct hf_driver_request *request,
                            const struct hf_process_user *user, struct hf_server_command *command)
{
    char text[HF_DRIVER_SETTINGS_MAX], folder[HF_DRIVER_PATH_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    if (!hf_secrets_in(request->engine.settings))
        return 0;
    if (strchr(command->argv[1], '='))
        hf_strbuf_addf(&file, "!include %s\n", strchr(command->argv[1], '=') + 1);
    hf_strbuf_add(&file, "[mysqld]\n");
    (void)snprintf(text, sizeof(text), "%s", request->engine.settings);
    while (hf_server_next_setting(&rest, &setting, NULL) > 0) {
        hf_mariadb_name(setting.key);
        if (!hf_is_secret(setting.key, setting.value))
            continue;
        hf_strbuf_addf(&file, "%s = ", setting.key);
        hf_mariadb_quote(setting.value, &file);
        hf_strbuf_add(&file, "\n");
    }
    (void)hf_server_directory(request->instance, folder, sizeof(folder));
    if (!hf_strbuf_ok(&file) || !hf_server_add(command, "--defaults-file=%s/my.cnf", folder))
        return -ENOMEM;
    command->argv[1] = command->argv[--command->count]; /* it must be the first */
    command->argv[command->count] = NULL;
    return hf_server_write_own(request->instance, user, "my.cnf", &file);
}
