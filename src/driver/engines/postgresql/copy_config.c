/*
 * copy_config.c - installs the primary's configuration files on a replica.
 *
 * The old contents go to an undo file, the new ones are written and checked as for a start, and the
 * server reloads. If the check fails, or the worker is killed halfway, the old contents return.
 * Access rules are then tried alone, so that an unusable setting does not keep old rules in force.
 * For a server that has failed to start, the next attempt is the check.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define UNDO_FILE "holdfast.config-undo"
#define ORIGINAL_SUFFIX ".before-sync"
#define CHECK_MS 10000u

/* Text files in the data directory and in the administrator's own subdirectories of it. Private
 * keys are sent only over TLS. OFFSET 0 makes each filter run before the next function sees a name.
 */
/* clang-format off */
const char hf_postgresql_files_sql[] =
    "WITH top AS (SELECT name, (pg_stat_file(name, true)).isdir FROM pg_ls_dir('.') name "
    "WHERE name !~ '^(pg_[a-z_]+$|base$|global$|log$|lost[+]found$|holdfast[.]|[.])' OFFSET 0), "
    "paths AS (SELECT name FROM top UNION ALL SELECT name || '/' || pg_ls_dir(name) FROM top "
    "WHERE isdir), "
    "wanted AS (SELECT name FROM paths WHERE name ~ '[.](conf|crt|key|pem|crl)$' "
    "AND name !~ '/[.]' OFFSET 0), "
    "files AS (SELECT name, pg_read_binary_file(name) AS bytes FROM wanted, "
    "pg_stat_file(name, true) WHERE NOT isdir OFFSET 0) "
    "SELECT json_object_agg(name, encode(bytes, 'hex') ORDER BY name) FROM files "
    "WHERE position(decode('00', 'hex') IN bytes) = 0 "
    "AND (position('PRIVATE KEY-----'::bytea IN bytes) = 0 OR " HF_SESSION_IS_SECURE ")";
/* clang-format on */

/* A content that is not a string removes the file. */
static int write_file(const struct hf_driver_request *request, const char *name,
                      const json_t *content)
{
    const struct hf_driver_engine *engine = &request->engine;
    const char *slash = strchr(name, '/');
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (name[0] == '/' || name[0] == '.' || strstr(name, "/."))
        return -EINVAL;
    if (!json_is_string(content))
        return hf_postgresql_remove_file(engine, name);
    if (slash)
        (void)hf_theirs_mkdir(engine->user,
                              hf_ship_path("%s/%.*s", engine->data, (int)(slash - name), name).text,
                              0700);
    hf_ship_from_hex(json_string_value(content), &text);
    return hf_strbuf_ok(&text) ? hf_copy_data_write(request, name, text.data) : -ENOMEM;
}

void hf_postgresql_config_undo(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *old = hf_ship_read(engine->user, hf_ship_path("%s/" UNDO_FILE, engine->data).text);
    const char *name;
    json_t *content;
    bool undone = old != NULL;
    json_object_foreach(old, name, content)
    {
        undone &= write_file(request, name, content) == 0;
    }
    if (undone)
        (void)hf_postgresql_remove_file(engine, UNDO_FILE);
}

static bool would_start(const struct hf_driver_request *request, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    hf_strbuf_init(&found);
    int r =
        hf_postgresql_examine(request, HF_EXAMINE_SETTINGS, hf_monotonic_ms() + CHECK_MS, &found);
    if (found.length)
        hf_error_set(error, "the primary's configuration files do not work on this node: %.*s",
                     (int)strcspn(found.data, "\n"), found.data);
    else if (r < 0)
        hf_error_set(error, "cannot check the primary's configuration files: %s", strerror(-r));
    return r == 0 && !found.length;
}

/* old: the present content of each file that changes. */
static int write_all(const struct hf_driver_request *request, json_t *old, const json_t *files,
                     struct hf_error *error)
{
    const char *name;
    json_t *content;
    char *undo = json_dumps(old, JSON_COMPACT);
    int r = undo ? hf_copy_data_write(request, UNDO_FILE, undo) : -ENOMEM;
    free(undo);
    json_object_foreach(old, name, content)
    {
        struct hf_ship_path original = hf_ship_path("%s" ORIGINAL_SUFFIX, name);
        if (r == 0 && !hf_postgresql_has_file(&request->engine, original.text))
            r = write_file(request, original.text, content);
        if (r == 0)
            r = write_file(request, name, json_object_get(files, name));
    }
    if (r < 0)
        hf_error_set(error, "cannot write to %s: %s", request->engine.data, strerror(-r));
    return r;
}

void hf_postgresql_config_keep(const struct hf_driver_request *request)
{
    (void)hf_postgresql_remove_file(&request->engine, UNDO_FILE);
}

static bool replace(const struct hf_driver_request *request, json_t *old, const json_t *files,
                    struct hf_error *error)
{
    if (!json_object_size(old))
        return true;
    if (write_all(request, old, files, error) < 0 || !would_start(request, error)) {
        hf_postgresql_config_undo(request);
        return false;
    }
    hf_postgresql_config_keep(request);
    (void)hf_postgresql_signal(request, SIGHUP);
    return true;
}

static bool disinherit(const struct hf_driver_copy *copy, json_t *content)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text, HF_STRBUF_CLEANUP clean;
    hf_strbuf_init(&text);
    hf_strbuf_init(&clean);
    hf_ship_from_hex(json_string_value(content), &text);
    hf_postgresql_disinherit_text(copy, text.data, &clean);
    bool ok = hf_strbuf_ok(&text) && hf_strbuf_ok(&clean);
    hf_ship_to_hex(&clean, &text);
    return !content || (ok && hf_strbuf_ok(&text) && json_string_set(content, text.data) == 0);
}

/* A file that only the replica has is removed only where include_dir could read it. */
static json_t *outdated(json_t *local, json_t *files)
{
    const char *name;
    json_t *old = json_object(), *content;
    json_object_foreach(files, name, content)
    {
        json_t *present = json_object_get(local, name);
        if (!json_equal(present, content))
            (void)json_object_set(old, name, present ? present : json_null());
    }
    json_object_foreach(local, name, content)
    {
        if (!json_object_get(files, name) && strchr(name, '/') && strstr(name, ".conf"))
            (void)json_object_set(old, name, content);
    }
    return old;
}

bool hf_postgresql_config_install(const struct hf_driver_request *request,
                                  struct hf_connection *own, json_t *files, struct hf_error *error)
{
    json_auto_t *local = NULL;
    hf_postgresql_config_undo(request);
    if (hf_postgresql_ask_json(own, hf_postgresql_files_sql, hf_monotonic_ms() + CHECK_MS,
                               &local) != HF_ANSWER_YES ||
        !disinherit(&request->copy, json_object_get(files, "postgresql.auto.conf"))) {
        hf_error_set(error, "cannot read the replica's configuration files: %s", own->text);
        hf_connection_close(own);
        return false;
    }
    json_auto_t *old = outdated(local, files);
    if (replace(request, old, files, error))
        return true;
    json_auto_t *rules =
        json_pack("{s:O*, s:O*}", "pg_hba.conf", json_object_get(old, "pg_hba.conf"),
                  "pg_ident.conf", json_object_get(old, "pg_ident.conf"));
    if (!json_equal(rules, old))
        (void)replace(request, rules, files, error);
    return false;
}

struct stopped {
    const struct hf_driver_request *request;
    json_t *files, *local;
};

/* A file that cannot be read could not be restored, so it is left alone. */
static bool read_local(void *argument, const char *path, const char *name, mode_t mode)
{
    const struct stopped *replica = argument;
    const char *suffix = strrchr(name, '.');
    struct hf_strbuf HF_STRBUF_CLEANUP text, HF_STRBUF_CLEANUP hex;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hex);
    if (S_ISDIR(mode) || strstr(name, "/."))
        return !strchr(name, '/') && name[0] != '.';
    if (!json_object_get(replica->files, name) && (!suffix || strcmp(suffix, ".conf") != 0))
        return false;
    int r = hf_copy_data_read(replica->request, path, &text);
    hf_ship_to_hex(&text, &hex);
    if (r < 0 || !hf_strbuf_ok(&hex) ||
        json_object_set_new(replica->local, name, json_string(hex.data)) < 0)
        (void)json_object_del(replica->files, name);
    return false;
}

bool hf_postgresql_config_fetch(const struct hf_driver_request *request)
{
    struct hf_connection primary = {.reserved = true};
    struct hf_error error;
    json_auto_t *files = NULL, *local = json_object();
    if (request->copy.role != HF_COPY_FOLLOWS || request->copy.leads || request->copy.detach)
        return false;
    if (hf_postgresql_primary_session(request, "", &primary))
        (void)hf_postgresql_ask_json(&primary, hf_postgresql_files_sql,
                                     hf_monotonic_ms() + CHECK_MS, &files);
    hf_connection_close(&primary);
    if (!files || !disinherit(&request->copy, json_object_get(files, "postgresql.auto.conf")))
        return false;
    hf_postgresql_walk(&request->engine, read_local, &(struct stopped){request, files, local});
    json_auto_t *old = outdated(local, files);
    return json_object_size(old) && write_all(request, old, files, &error) == 0;
}
