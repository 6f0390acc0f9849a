/*
 * options.c - keeps MySQL's other sources of settings from overriding the command line.
 *
 * SET PERSIST takes precedence over the command line, so it could turn off the wait for replicas,
 * or make a replica writable. Such entries are removed before each start.
 */
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy.h"

static bool begins(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

static bool is_replication(const char *name)
{
    return begins(name, "rpl_semi_sync_") || strcmp(name, "skip_slave_start") == 0;
}

bool hf_mysql_is_managed(const char *name)
{
    static const char *const names[] = {"read_only", "super_read_only", "relay_log_recovery",
                                        "report_host", NULL};
    return is_replication(name) || hf_word_in(strcmp, name, names);
}

static bool is_passed(const struct hf_server_command *command, const char *name)
{
    for (size_t a = 2; a < command->count; a++) {
        char option[128];
        const char *text = command->argv[a] + strlen("--");
        (void)snprintf(option, sizeof(option), "%.*s", (int)strcspn(text, "="), text);
        if (hf_engine_same_setting(option, name))
            return true;
    }
    return false;
}

/* Returns how many it has removed from one section of the file. */
static size_t remove_passed(json_t *section, const struct hf_driver_request *request,
                            const struct hf_server_command *command)
{
    size_t before = json_object_size(section);
    for (void *at = json_object_iter(section); at;) {
        const char *name = json_object_iter_key(at);
        at = json_object_iter_next(section, at);
        if (is_passed(command, name) || (request->engine.copied && is_replication(name)))
            (void)json_object_del(section, name);
    }
    return before - json_object_size(section);
}

/* The server reports a file that it cannot read. */
static bool prune_persisted(const struct hf_driver_request *request,
                            const struct hf_server_command *command)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    size_t removed = 0;
    hf_strbuf_init(&text);
    (void)hf_copy_data_read(request, HF_MYSQL_PERSISTED, &text);
    json_auto_t *file = json_loads(text.data, 0, NULL);
    for (void *at = json_object_iter(file); at; at = json_object_iter_next(file, at)) {
        json_t *section = json_object_iter_value(at);
        removed += remove_passed(section, request, command) +
                   remove_passed(json_object_get(section, "mysql_server_static_options"), request,
                                 command);
    }
    char *pruned = removed ? json_dumps(file, 0) : NULL;
    bool done =
        !removed || (pruned && hf_copy_data_write(request, HF_MYSQL_PERSISTED, pruned) == 0);
    free(pruned);
    return done;
}

/* By default, the X plugin of every server on a node has the same port and socket. If adopted
 * data has the old semi-synchronous plugins installed, the new ones load only with those disabled.
 */
bool hf_mysql_prepare(const struct hf_driver_request *request, const json_t *options,
                      struct hf_server_command *command)
{
    bool has_x = false;
    json_t *all = (json_t *)options;
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        has_x |= begins(json_object_iter_key(at), "mysqlx");
    hf_keyring_import(&request->engine, options);
    return (has_x || hf_server_add(command, "--loose-mysqlx=OFF")) &&
           hf_server_add(command, "--loose-rpl-semi-sync-master=OFF") &&
           hf_server_add(command, "--loose-rpl-semi-sync-slave=OFF") &&
           prune_persisted(request, command);
}
