/*
 * keyring.c - gives a member the keyring that its data needs.
 *
 * Normal sequence: a clone gets the local manifest and configuration that this node's server reads.
 * After a restore, each member adds the restored keys to its keyring before its server starts.
 * Failure modes: the node has no usable keyring -> the clone waits, and names the missing file.
 * A key is missing -> the start fails, because MySQL itself would start without the table.
 */
#include "driver/engines/mysql/keyring.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/json.h"
#include "base/match.h"
#include "base/theirs.h"

#define ASK_MS 600000U /* the server opens the file of every encrypted table */

static json_t *read_in(const char *user, const char *directory, const char *name)
{
    return hf_ship_read(user, hf_ship_path("%s/%s", directory, name).text);
}

static struct hf_ship_path find_plugins(const char *user, const char *server)
{
    struct hf_ship_path program = hf_ship_path("%s", server);
    const char *base = dirname(dirname(program.text));
    struct hf_ship_path directory = {""};
    for (const char *const *below = HF_ARGV("lib64/mysql", "lib", "lib/mysql"); *below; below++) {
        directory = hf_ship_path("%s/%s/plugin", base, *below);
        if (hf_theirs_access(user,
                             hf_ship_path("%s/" HF_KEYRING_COMPONENT ".so", directory.text).text,
                             F_OK) == 0)
            break;
    }
    return directory;
}

struct hf_keyring hf_keyring_find(const char *user, const char *server, const char *plugins,
                                  const char *data)
{
    struct hf_keyring keyring = {.manifest = hf_ship_path("%s.my", server)};
    json_auto_t *manifest = hf_ship_read(user, keyring.manifest.text);
    keyring.local_manifest = hf_json_bool(manifest, "read_local_manifest");
    keyring.loads = keyring.local_manifest ||
                    strstr(hf_json_text(manifest, "components"), HF_KEYRING_COMPONENT) != NULL;
    if (!keyring.loads)
        return keyring;
    keyring.plugins = plugins[0] ? hf_ship_path("%s", plugins) : find_plugins(user, server);
    json_auto_t *global = read_in(user, keyring.plugins.text, HF_KEYRING_CONFIG);
    keyring.local_config = hf_json_bool(global, "read_local_config");
    json_auto_t *local = keyring.local_config ? read_in(user, data, HF_KEYRING_CONFIG) : NULL;
    const char *file = hf_json_text(keyring.local_config ? local : global, "path");
    keyring.file =
        file[0] && file[0] != '/' ? hf_ship_path("%s/%s", data, file) : hf_ship_path("%s", file);
    return keyring;
}

struct hf_keyring hf_keyring_of(const struct hf_driver_engine *engine, const json_t *options)
{
    return hf_keyring_find(engine->user, hf_mariadb_tool(engine, NULL).path,
                           hf_json_text(options, "plugin_dir"), engine->data);
}

int hf_keyring_write_manifest(const char *user, const char *directory)
{
    return hf_mariadb_write_file(user, directory, HF_KEYRING_MANIFEST,
                                 "{\"components\": \"file://" HF_KEYRING_COMPONENT "\"}\n");
}

static int write_json(const char *user, const char *path, const json_t *json)
{
    struct hf_driver_request request = {0};
    char *text = json_dumps(json, JSON_COMPACT);
    if (!text)
        return -ENOMEM;
    hf_cut(request.engine.user, sizeof(request.engine.user), "%s", user);
    int r = hf_copy_file_write(&request, path, text);
    explicit_bzero(text, strlen(text));
    free(text);
    return r;
}

int hf_keyring_write_config(const char *user, const char *directory, const char *file)
{
    json_auto_t *config = json_pack("{s:s, s:b}", "path", file, "read_only", false);
    return write_json(user, hf_ship_path("%s/" HF_KEYRING_CONFIG, directory).text, config);
}

/* ---- Keys ---- */

/* The component creates an empty file before its first key. Returns NULL for a damaged file. */
static json_t *read_keys(const char *user, const char *file)
{
    struct stat found;
    if (hf_theirs_stat(user, file, &found) < 0 ? errno == ENOENT : found.st_size == 0)
        return json_pack("{s:s, s:[]}", "version", "1.0", "elements");
    return hf_ship_read(user, file);
}

size_t hf_keyring_count(const char *user, const char *file)
{
    json_auto_t *keys = read_keys(user, file);
    return json_array_size(json_object_get(keys, "elements"));
}

static bool has_key(const json_t *keys, const json_t *key)
{
    for (size_t n = 0; n < json_array_size(keys); n++) {
        if (hf_json_is(json_array_get(keys, n), "data_id", hf_json_text(key, "data_id")) &&
            hf_json_is(json_array_get(keys, n), "user", hf_json_text(key, "user")))
            return true;
    }
    return false;
}

int hf_keyring_merge(const char *user, const char *from, const char *to)
{
    char target[PATH_MAX];
    json_auto_t *source = read_keys(user, from);
    json_auto_t *merged = read_keys(user, to);
    const json_t *offered = json_object_get(source, "elements");
    json_t *keys = json_object_get(merged, "elements");
    size_t before = json_array_size(keys);
    if (!json_is_array(offered) || !json_is_array(keys))
        return -EBADMSG;
    for (size_t n = 0; n < json_array_size(offered); n++) {
        if (!has_key(keys, json_array_get(offered, n)) &&
            json_array_append(keys, json_array_get(offered, n)) < 0)
            return -ENOMEM;
    }
    if (json_array_size(keys) == before)
        return 0;
    return write_json(user, hf_theirs_realpath(user, to, target) ? target : to, merged);
}

/* ---- A clone ---- */

static struct hf_keyring find_for_clone(const struct hf_mariadb_start *start)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    json_auto_t *options = hf_mysqld_by_name(start->config);
    (void)json_object_update_new(options, hf_mariadb_parse_settings(engine->settings));
    return hf_keyring_of(engine, options);
}

static bool is_usable(const struct hf_driver_engine *engine, const struct hf_keyring *keyring,
                      struct hf_error *error)
{
    struct hf_ship_path copy = keyring->file;
    const char *directory = dirname(copy.text);
    if (!keyring->loads)
        hf_error_set(error, "%s does not load " HF_KEYRING_COMPONENT, keyring->manifest.text);
    else if (!keyring->file.text[0])
        hf_error_set(error, "%s/" HF_KEYRING_CONFIG " names no keyring", keyring->plugins.text);
    else if (hf_path_within(keyring->file.text, engine->data))
        hf_error_set(error, "%s must be outside the data directory", keyring->file.text);
    else if (hf_theirs_access(engine->user, directory, W_OK) < 0)
        hf_error_set(error, "user %s cannot write to %s", engine->user, directory);
    else
        return true;
    return false;
}

/* A member keeps its keyring, which its previous data needs. On shared disks, the primary's is on
 * a disk that the replica's node does not mount. */
bool hf_keyring_plan(struct hf_mariadb_start *start, MYSQL *source)
{
    const struct hf_driver_request *request = start->request;
    json_auto_t *primary = hf_mariadb_source_pairs(
        source, "SELECT 'file', IFNULL(" HF_KEYRING_FILE
                ", '') UNION ALL SELECT 'needed', IFNULL(" HF_KEYRING_NEEDED ", '')");
    const char *theirs = hf_json_text(primary, "file");
    struct hf_error why;
    start->keyring[0] = '\0';
    if (!primary || !theirs[0])
        return primary || hf_start_fail(start, 0, mysql_error(source));
    struct hf_keyring keyring = find_for_clone(start);
    if (keyring.local_config && !keyring.file.text[0])
        keyring.file = request->copy.replicated ? hf_ship_path("%s", theirs)
                                                : hf_ship_path("%s.keyring", request->engine.data);
    if (is_usable(&request->engine, &keyring, &why))
        hf_cut(start->keyring, sizeof(start->keyring), "%s", keyring.file.text);
    else if (hf_json_text(primary, "needed")[0])
        return hf_start_fail(start, 0,
                             hf_ship_path("%s is encrypted, so this node needs a keyring: %s",
                                          hf_json_text(primary, "needed"), why.text)
                                 .text);
    return true;
}

bool hf_keyring_configure(struct hf_mariadb_start *start, const char *data)
{
    const char *user = start->request->engine.user;
    if (!start->keyring[0])
        return true;
    struct hf_keyring keyring = find_for_clone(start);
    return ((!keyring.local_manifest || hf_keyring_write_manifest(user, data) == 0) &&
            (!keyring.local_config || hf_keyring_write_config(user, data, start->keyring) == 0)) ||
           hf_start_fail(start, 0, "the data directory is not writable");
}

/* ---- A start ---- */

void hf_keyring_places(struct hf_server_places *places, const json_t *options)
{
    const struct hf_driver_engine *engine = &places->request->engine;
    struct hf_keyring keyring = hf_keyring_of(engine, options);
    if (keyring.file.text[0] && hf_keyring_count(engine->user, keyring.file.text))
        hf_server_places_look(places, "the keyring", keyring.file.text);
}

static int import_keys(const struct hf_driver_engine *engine, const json_t *options)
{
    struct hf_keyring keyring = hf_keyring_of(engine, options);
    return keyring.file.text[0]
               ? hf_keyring_merge(engine->user,
                                  hf_ship_path("%s/" HF_KEYRING_RESTORED, engine->data).text,
                                  keyring.file.text)
               : -ENOENT;
}

/* hf_keyring_verify reports a failure, if the data needs those keys. */
void hf_keyring_import(const struct hf_driver_engine *engine, const json_t *options)
{
    if (hf_mariadb_has_file(engine, HF_KEYRING_RESTORED))
        (void)import_keys(engine, options);
}

/* A primary serves its other tables, unless it is starting on restored data. */
bool hf_keyring_verify(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_mariadb own = {0};
    bool restored = hf_mariadb_has_file(&request->engine, HF_KEYRING_RESTORED);
    if (!restored && request->copy.role != HF_COPY_FOLLOWS)
        return true;
    bool answered =
        hf_mariadb_do(&own, request, "SELECT " HF_KEYRING_UNREADABLE, hf_monotonic_ms() + ASK_MS);
    bool readable = answered && !own.value[0];
    if (!answered)
        hf_error_set(&start->error, "cannot check the encrypted tables: %s", own.text);
    else if (!readable)
        hf_error_set(&start->error,
                     "the keyring on this node lacks the master key of tablespace %s; %s",
                     own.value,
                     restored ? "configure " HF_KEYRING_COMPONENT " with a writable keyring"
                              : "restore the keyring, or rebuild the replica");
    hf_mariadb_close(&own);
    if (readable && restored)
        (void)hf_copy_data_remove(request, HF_KEYRING_RESTORED);
    return readable;
}
