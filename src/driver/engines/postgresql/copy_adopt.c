/*
 * copy_adopt.c - the first start of a member: creating a database, or taking over an existing one.
 *
 * Replicas get their configuration from the primary's data directory, so an external configuration
 * is copied there. Slots of the previous replication setup are dropped, because they would retain
 * WAL until the disk is full. Each step can be interrupted and repeated.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_site.h"

#define ASK_MS 10000U
#define MAIN_FILE "postgresql.conf"
#define DEBIAN_CONFIG "/etc/postgresql"
#define SITE_CONFIG "holdfast.config"
#define PATRONI_FILE "patroni.dynamic.json"

bool hf_postgresql_has_foreign_server(const struct hf_driver_request *request,
                                      struct hf_error *error)
{
    struct hf_postgresql_pidfile file;
    return hf_postgresql_read_pidfile(&request->engine, &file) == 0 &&
           hf_member_has_foreign_server(request, file.pid, error);
}

uint64_t hf_postgresql_classify(const struct hf_driver_request *request, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_postgresql_control control;
    if (hf_postgresql_has_foreign_server(request, error))
        return 0;
    int r = hf_postgresql_ask_control(engine, &control);
    if (r == -ENOENT)
        hf_error_set(error,
                     "%s is neither empty nor a PostgreSQL data directory; check engine.data",
                     engine->data);
    else if (r < 0)
        hf_error_set(error, "user %s cannot read %s/global/pg_control: %s", engine->user,
                     engine->data, r == -ESRCH ? "no such user" : strerror(-r));
    if (r < 0)
        return 0;
    return hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL) || hf_postgresql_is_rewinding(request)
               ? HF_SAID_HOLDS_REPLICA
               : HF_SAID_HOLDS_PRIMARY;
}

static int admit_clients(const struct hf_driver_request *request, struct hf_error *error)
{
    const struct hf_driver_copy *copy = &request->copy;
    struct hf_strbuf HF_STRBUF_CLEANUP rules;
    hf_strbuf_init(&rules);
    hf_strbuf_add(&rules, "\n# Clients in the server's subnets and on the cluster's nodes\n"
                          "host all all samenet scram-sha-256\n");
    for (unsigned k = 1; k < copy->count; k++)
        hf_strbuf_addf(&rules, "host all all %s/%d scram-sha-256\n", copy->nodes[k],
                       strchr(copy->nodes[k], ':') ? 128 : 32);
    int r = hf_copy_data_append(request, HF_COPY_MAKING "/pg_hba.conf", rules.data);
    if (r < 0)
        hf_error_set(error, "cannot write pg_hba.conf: %s", strerror(-r));
    return r;
}

int hf_postgresql_create(const struct hf_driver_request *request, const char *wal,
                         hf_driver_reply_fn send, void *user, struct hf_error *error)
{
    static const struct hf_copy_task task = {.doing = "creating the database",
                                             .verb = "create the database"};
    static const char *const options[] = {"--data-checksums",  "--encoding=UTF8",
                                          "--locale=C.UTF-8",  "--no-sync",
                                          "--auth-local=peer", "--auth-host=scram-sha-256"};
    struct hf_server_command command = {0};
    (void)hf_server_add(&command, "%s", hf_postgresql_program(&request->engine, 0, "initdb").path);
    (void)hf_server_add(&command, "--pgdata=%s/" HF_COPY_MAKING, request->engine.data);
    for (size_t n = 0; n < sizeof(options) / sizeof(options[0]); n++)
        (void)hf_server_add(&command, "%s", options[n]);
    if (wal[0])
        (void)hf_server_add(&command, "--waldir=%s", wal);
    if (hf_postgresql_clear_member(request, hf_copy_judge_unused(request), "", NULL, wal, error) <
            0 ||
        hf_copy_run_task(request, &command, &task, send, user, error) < 0 ||
        admit_clients(request, error) < 0 || hf_copy_data_end(request, error) < 0)
        return -EIO;
    hf_postgresql_unmark_rewind(request);
    (void)hf_postgresql_remove_file(&request->engine, HF_CLAIMED_FILE);
    int r = hf_copy_data_promoted(request);
    if (r < 0)
        hf_error_set(error, "cannot remove " HF_COPY_NOTE ": %s", strerror(-r));
    return r;
}

struct hf_ship_path hf_postgresql_setting_in(const struct hf_driver_request *request,
                                             const char *directory, const char *name)
{
    struct hf_server_command command = {0};
    char text[8192];
    (void)hf_server_add(
        &command, "%s",
        hf_postgresql_program(&request->engine, hf_postgresql_data_version(request), "postgres")
            .path);
    (void)hf_server_add(&command, "-C%s", name);
    (void)hf_server_add(&command, "-D%s", directory);
    if (hf_server_ask_program(&command, request->engine.user, hf_monotonic_ms() + ASK_MS, text,
                              sizeof(text)) != 0 ||
        !text[0])
        return (struct hf_ship_path){""};
    text[strlen(text) - 1] = '\0';
    const char *last = strrchr(text, '\n'); /* warnings come first */
    return hf_ship_path("%s", last ? last + 1 : text);
}

/* A data directory that was moved is found by the command line of its last server. */
struct hf_ship_path hf_postgresql_find_config(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_ship_path top =
        hf_ship_path(DEBIAN_CONFIG "/%u", hf_postgresql_data_version(request));
    json_auto_t *clusters = hf_ship_names(engine->user, top.text);
    char options[4096] = "";
    for (size_t n = 0; n < json_array_size(clusters); n++) {
        struct hf_ship_path directory =
            hf_ship_path("%s/%s", top.text, json_string_value(json_array_get(clusters, n)));
        if (hf_postgresql_same_file(
                engine->user, engine->data,
                hf_postgresql_setting_in(request, directory.text, "data_directory").text))
            return directory;
    }
    (void)hf_server_read_file(engine->user, engine->data, "postmaster.opts", options,
                              sizeof(options));
    char *end = strstr(options, "/" MAIN_FILE "\"");
    const char *begin = end ? memrchr(options, '=', (size_t)(end - options)) : NULL;
    if (!begin || strstr(begin, "=" HF_SERVER_RUN "/") == begin)
        return (struct hf_ship_path){""};
    return hf_ship_path("%.*s", (int)(end - begin - 1), begin + 1);
}

struct import {
    const struct hf_driver_request *request;
    const char *from;   /* the configuration directory */
    const char *prefix; /* "" or "SUBDIRECTORY/" */
    int result;
};

bool hf_postgresql_is_local_setting(const struct hf_driver_request *request, const char *directory,
                                    const char *line)
{
    static const char *const local[] = {"data_directory", "external_pid_file",
                                        "stats_temp_directory", NULL};
    static const char *const moved[] = {"hba_file", "ident_file", NULL};
    return hf_postgresql_sets(line, local) ||
           (hf_postgresql_sets(line, moved) &&
            (strstr(line, hf_ship_path("%s/pg_hba.conf'", directory).text) ||
             strstr(line, hf_ship_path("%s/pg_ident.conf'", directory).text) ||
             hf_site_is(&request->copy, request->copy.source)));
}

static int import_file(const struct import *import, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text, HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&text);
    hf_strbuf_init(&out);
    int r =
        hf_copy_data_read(import->request, hf_ship_path("%s/%s", import->from, name).text, &text);
    for (char *rest = text.data; r == 0 && rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        bool disable = hf_postgresql_is_local_setting(import->request, import->from, line);
        hf_strbuf_addf(&out, "%s%s\n", disable ? HF_DISABLED_PREFIX : "", line);
    }
    if (r < 0)
        return r;
    return hf_strbuf_ok(&out) ? hf_copy_data_write(import->request, name, out.data) : -ENOMEM;
}

static bool import_entry(void *argument, const char *entry)
{
    static const char *const skipped[] = {MAIN_FILE, "postgresql.auto.conf", "start.conf",
                                          "pg_ctl.conf"};
    struct import *import = argument;
    const struct hf_driver_engine *engine = &import->request->engine;
    struct hf_ship_path name = hf_ship_path("%s%s", import->prefix, entry);
    struct hf_ship_path path = hf_ship_path("%s/%s", import->from, name.text);
    const char *suffix = strrchr(entry, '.');
    struct stat found;
    if (hf_theirs_lstat(engine->user, path.text, &found) == 0 && S_ISDIR(found.st_mode)) {
        struct hf_ship_path prefix = hf_ship_path("%s/", name.text);
        struct import below = {import->request, import->from, prefix.text, 0};
        (void)hf_theirs_mkdir(engine->user, hf_ship_path("%s/%s", engine->data, name.text).text,
                              0700);
        (void)hf_postgresql_each_entry(engine->user, path.text, import_entry, &below);
        import->result = below.result;
    } else if (suffix && strcmp(suffix, ".conf") == 0 &&
               !hf_server_key_in(name.text, skipped, sizeof(skipped) / sizeof(skipped[0]))) {
        import->result = import_file(import, name.text);
    }
    return import->result == 0;
}

/* Debian's service and pg_ctlcluster could otherwise start a second server in this directory. */
static void disable_autostart(const struct hf_driver_request *request, const char *directory,
                              const char *data)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_ship_path path = hf_ship_path("%s/start.conf", directory);
    struct hf_ship_path text =
        hf_ship_path("# Holdfast runs this cluster, with the configuration in %s.\n%s\n", data,
                     strcmp(data, engine->data) == 0 ? "disabled" : "manual");
    if (hf_theirs_stat(engine->user, path.text, &(struct stat){0}) == 0 &&
        hf_postgresql_same_file(
            engine->user, engine->data,
            hf_postgresql_setting_in(request, directory, "data_directory").text))
        (void)hf_copy_file_write(request, path.text, text.text);
}

int hf_postgresql_import_config(const struct hf_driver_request *request, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    if (hf_postgresql_has_file(engine, MAIN_FILE) || !hf_postgresql_data_version(request) ||
        hf_postgresql_find_setting(engine->settings, "config_file", NULL, 0) > 0)
        return 0;
    struct hf_ship_path from = hf_postgresql_find_config(request);
    if (!from.text[0]) {
        hf_error_set(error, "%s has no " MAIN_FILE "; copy the server's configuration files there",
                     engine->data);
        return -ENOENT;
    }
    return hf_postgresql_import_from(request, request, from.text, error);
}

int hf_postgresql_import_from(const struct hf_driver_request *request,
                              const struct hf_driver_request *original, const char *directory,
                              struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct import import = {request, directory, "", 0};
    disable_autostart(original, directory, engine->data);
    if (hf_postgresql_same_file(engine->user, directory, original->engine.data) ||
        hf_postgresql_each_entry(engine->user, directory, import_entry, &import))
        import.result = import_file(&import, MAIN_FILE);
    if (import.result < 0)
        hf_error_set(error, "cannot copy the configuration from %s to %s: %s", directory,
                     engine->data, strerror(-import.result));
    return import.result;
}

/* A base backup has only the files in the data directory, and their paths are those of the source.
 */
int hf_postgresql_import_site_config(const struct hf_driver_request *request, bool copied,
                                     struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_ship_path brought = hf_ship_path("%s/" SITE_CONFIG, engine->data);
    if (hf_postgresql_has_file(engine, MAIN_FILE))
        return copied ? hf_postgresql_import_from(request, request, engine->data, error) : 0;
    if (hf_postgresql_find_setting(engine->settings, "config_file", NULL, 0) > 0)
        return 0;
    if (hf_postgresql_has_file(engine, SITE_CONFIG "/" MAIN_FILE))
        return hf_postgresql_import_from(request, request, brought.text, error);
    hf_error_set(error,
                 "the copied data has no " MAIN_FILE
                 "; copy the other server's configuration directory "
                 "to %s on this node, owned by %s",
                 brought.text, engine->user);
    return -ENOENT;
}

void hf_postgresql_drop_former_slot(const struct hf_driver_request *request,
                                    struct hf_source *source)
{
    struct hf_ship_path slot =
        hf_postgresql_setting_in(request, request->engine.data, "primary_slot_name");
    if (slot.text[0] && hf_postgresql_is_slot_name(slot.text))
        (void)hf_postgresql_own_ask(&source->connection,
                                    hf_ship_path("DROP_REPLICATION_SLOT \"%s\"", slot.text).text,
                                    hf_monotonic_ms() + ASK_MS);
}

/* Patroni drops each slot that its configuration does not mention, except those of its members. */
static bool is_patroni_member(const json_t *config, const char *slot)
{
    const json_t *ignored = json_object_get(config, "ignore_slots");
    for (size_t n = 0; n < json_array_size(ignored); n++) {
        const json_t *rule = json_array_get(ignored, n);
        bool logical = hf_json_is(rule, "type", "logical") || json_object_get(rule, "plugin") ||
                       json_object_get(rule, "database");
        if (json_object_get(rule, "name") ? hf_json_is(rule, "name", slot) : !logical)
            return false;
    }
    return !json_is_false(json_object_get(json_object_get(config, "postgresql"), "use_slots")) &&
           !json_object_get(json_object_get(config, "slots"), slot);
}

void hf_postgresql_drop_patroni_slots(const struct hf_driver_request *request,
                                      struct hf_connection *own)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *config =
        hf_ship_read(engine->user, hf_ship_path("%s/" PATRONI_FILE, engine->data).text);
    json_auto_t *slots = NULL;
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    const char *name = NULL;
    json_t *slot = NULL;
    if (!config ||
        hf_postgresql_ask_json(own, hf_postgresql_slots_sql, until_ms, &slots) != HF_ANSWER_YES)
        return;
    json_object_foreach(slots, name, slot)
    {
        if (hf_json_is(slot, "type", "physical") && is_patroni_member(config, name))
            (void)hf_postgresql_own_ask(
                own, hf_ship_path("SELECT pg_drop_replication_slot('%s')", name).text, until_ms);
    }
    char *text = own->pg ? json_dumps(config, 0) : NULL;
    if (text && hf_copy_data_write(request, PATRONI_FILE ".before-holdfast", text) == 0)
        (void)hf_postgresql_remove_file(engine, PATRONI_FILE);
    free(text);
}
