/*
 * auth_older.c - decides which files without a tag may still be read.
 *
 * All of them may until the instance's directory is sealed. Sealing lists the existing ones in a
 * record, and every later manifest has HF_AUTH_SEALED. Either of the two seals the directory, so
 * deleting the record only makes the older files unusable. A later record with "open" removes the
 * seal. Each key has its own record, so a node never replaces one that it cannot check.
 */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "driver/ship/archive.h"
#include "driver/ship/base.h"
#include "driver/ship/listing.h"

#define KEY_FILE_MAX 65536

/* By instance directory: the "time_ms" of the last seal or open record, whether it was "sealed" or
 * "open", the "files" of all valid records, and the "own" record of the encrypting key. */
static json_t *known;

static struct hf_ship_digest entry_of(const char *path, const json_t *document)
{
    char *text = document ? json_dumps(document, JSON_COMPACT) : NULL;
    struct hf_ship_digest entry = hf_ship_hmac(HF_AUTH_RECORD "json", hf_access_relative(path),
                                               text, text ? strlen(text) : 0);
    free(text);
    entry.hex[HF_AUTH_TAG_LENGTH] = '\0';
    return entry;
}

static bool is_absent(int error)
{
    return error == ENOENT || error == ENOTDIR || error == EBADMSG;
}

/* NULL with errno. It lists nothing remotely, because the caller may be reading a listing. */
static json_t *manifest_paths(const char *user, const char *home)
{
    struct hf_ship_path directory = hf_ship_path("%s/base", home);
    bool remote = hf_ship_is_remote(home);
    json_t *documents = remote ? hf_documents_of(directory.text) : NULL;
    json_auto_t *names = remote ? NULL : hf_ship_names(user, directory.text);
    if (!documents && !names && !is_absent(errno))
        return NULL;
    json_t *paths = json_array();
    for (void *at = json_object_iter(documents); at; at = json_object_iter_next(documents, at))
        if (strcmp(basename(json_object_iter_key(at)), HF_SHIP_BASE) == 0)
            hf_ship_add(paths, "%s", json_object_iter_key(at));
    for (size_t n = 0; n < json_array_size(names); n++)
        hf_ship_add(paths, "%s/%s/" HF_SHIP_BASE, directory.text,
                    json_string_value(json_array_get(names, n)));
    return paths;
}

static void note_seal(json_t *state, const json_t *document)
{
    if (hf_json_uint(document, "time_ms") <= hf_json_uint(state, "time_ms"))
        return;
    hf_ship_set_number(state, "time_ms", hf_json_uint(document, "time_ms"));
    (void)json_object_set(state, "open", json_boolean(hf_json_bool(document, "open")));
    (void)json_object_set(state, "sealed", json_boolean(!hf_json_bool(document, "open")));
}

static bool read_records(const char *user, const char *home, json_t *state)
{
    json_auto_t *keys = hf_access_key_ids(NULL);
    for (size_t n = 0; n < json_array_size(keys); n++) {
        struct hf_ship_path path = hf_ship_path("%s/" HF_AUTH_RECORD "%s.json", home,
                                                json_string_value(json_array_get(keys, n)));
        json_auto_t *record = hf_repo_fetch(user, path.text);
        if (!record && !is_absent(errno))
            return false;
        if (!record || hf_auth_check(record, path.text) != HF_TRUST_FULL)
            continue;
        note_seal(state, record);
        (void)json_object_update(json_object_get(state, "files"), json_object_get(record, "files"));
        if (n + 1 == json_array_size(keys))
            (void)json_object_set(state, "own", record);
    }
    return true;
}

/* Borrowed; NULL with errno. The record is written first, so it is read last. */
static const json_t *state_of(const char *user, const char *home)
{
    if (json_object_get(known, home))
        return json_object_get(known, home);
    json_auto_t *paths = manifest_paths(user, home);
    if (!paths)
        return NULL;
    json_auto_t *state = json_pack("{s:{}}", "files");
    for (size_t n = 0; n < json_array_size(paths); n++) {
        const char *path = json_string_value(json_array_get(paths, n));
        json_auto_t *manifest = hf_repo_read(user, path);
        if (!manifest && !is_absent(errno))
            return NULL;
        if (hf_json_bool(manifest, HF_AUTH_SEALED) &&
            hf_auth_check(manifest, path) == HF_TRUST_FULL)
            note_seal(state, manifest);
    }
    if (!read_records(user, home, state))
        return NULL;
    known = known ? known : json_object();
    errno = ENOMEM;
    return json_object_set_nocheck(known, home, state) == 0 ? state : NULL;
}

int hf_auth_admit(const char *user, const char *home, const char *path, const json_t *document)
{
    const json_t *state = state_of(user, home);
    if (!state)
        return -errno;
    const json_t *files = json_object_get(state, "files");
    return !hf_json_bool(state, "sealed") || json_object_get(files, entry_of(path, document).hex)
               ? HF_TRUST_OLDER
               : HF_TRUST_REFUSED;
}

static int apply_records(const struct hf_ship *ship, enum hf_trust tag, const char *path,
                         const json_t *document)
{
    return tag == HF_TRUST_OLDER ? hf_auth_admit(ship->user, ship->home, path, document) : (int)tag;
}

static bool names_refused_base(const struct hf_ship *ship)
{
    const char *name = hf_json_text(ship->order, "from_base");
    struct hf_ship_path path = hf_ship_path("%s/base/%s/" HF_SHIP_BASE, ship->home, name);
    json_auto_t *manifest = name[0] ? hf_repo_read(ship->user, path.text) : NULL;
    return manifest && apply_records(ship, hf_auth_check(manifest, path.text), path.text,
                                     manifest) == HF_TRUST_REFUSED;
}

int hf_auth_decide(const struct hf_ship *ship, enum hf_trust tag, const char *path,
                   const json_t *document)
{
    int trust = apply_records(ship, tag, path, document);
    if (trust == HF_TRUST_REFUSED && names_refused_base(ship))
        return HF_TRUST_OLDER;
    if (trust == HF_TRUST_REFUSED)
        hf_auth_refuse(path);
    return trust;
}

int hf_auth_judge(const struct hf_ship *ship, json_t *document, const char *path)
{
    return hf_auth_decide(ship, hf_auth_check(document, path), path, document);
}

json_t *hf_auth_read(const struct hf_ship *ship, const char *name)
{
    struct hf_ship_path path = hf_ship_path("%s/%s", ship->home, name);
    json_auto_t *document = hf_repo_read(ship->user, path.text);
    return document && hf_auth_judge(ship, document, path.text) >= HF_TRUST_OLDER
               ? json_incref(document)
               : NULL;
}

/* ---- Sealing ---- */

bool hf_auth_seals(const struct hf_ship *ship)
{
    return hf_json_bool(ship->order, "authenticated") && hf_access_encrypts();
}

bool hf_auth_is_open(const struct hf_ship *ship)
{
    return hf_json_bool(state_of(ship->user, ship->home), "open");
}

static int add_document(const char *path, json_t *files)
{
    json_auto_t *document = hf_repo_read(NULL, path);
    if (!document)
        return is_absent(errno) ? 0 : -errno;
    if (hf_auth_check(document, path) == HF_TRUST_OLDER)
        (void)json_object_set_new(files, entry_of(path, document).hex, json_integer(1));
    return 0;
}

/* suffix: appended to each name to get a document; NULL for a directory of archived files. */
static int add_directory(const char *home, const char *name, const char *suffix, json_t *files)
{
    json_auto_t *names = hf_repo_names(NULL, hf_ship_path("%s/%s", home, name).text);
    int r = names || errno == ENOENT ? 0 : -errno;
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        const char *file = json_string_value(json_array_get(names, n));
        struct hf_stored stored;
        if (!file)
            continue;
        struct hf_ship_path path =
            hf_ship_path("%s/%s/%s%s", home, name, file, suffix ? suffix : "");
        if (suffix)
            r = add_document(path.text, files);
        else if (!hf_archive_parse(file, &stored) || !stored.tag[0])
            (void)json_object_set_new(files, entry_of(path.text, NULL).hex, json_integer(1));
    }
    return r;
}

static int add_all(const struct hf_ship *ship, json_t *files)
{
    hf_repo_refresh();
    int r = add_directory(hf_json_text(ship->order, "cluster_home"), HF_SHIP_MARKS, "", files);
    r = r < 0 ? r : add_directory(ship->home, "base", "/" HF_SHIP_BASE, files);
    r = r < 0 ? r : add_directory(ship->home, HF_ARCHIVE_LOG, NULL, files);
    r = r < 0 ? r : add_directory(ship->home, HF_ARCHIVE_CONFIG, NULL, files);
    return r < 0 ? r : add_document(hf_ship_path("%s/" HF_SHIP_JOINED, ship->home).text, files);
}

/* The record is later than the state even if the clocks of the nodes differ. */
static int write_record(struct hf_ship *ship, const json_t *state, json_t *files, bool open)
{
    uint64_t time_ms = hf_json_uint(state, "time_ms") + 1;
    json_auto_t *record =
        json_pack("{s:I, s:b, s:s, s:O}", "time_ms",
                  (json_int_t)(time_ms > hf_wall_ms() ? time_ms : hf_wall_ms()), "open", open,
                  "key_file", hf_json_text(ship->order, "key"), "files", files);
    struct hf_ship_path name = hf_ship_path(HF_AUTH_RECORD "%s.json", hf_access_key_id().text);
    return hf_auth_write(record, ship->home, name.text, true, &ship->error);
}

static const json_t *current_state(struct hf_ship *ship)
{
    (void)json_object_del(known, ship->home);
    const json_t *state = state_of(ship->user, ship->home);
    if (!state)
        (void)hf_ship_fail(ship, "cannot read %s: %s", ship->home, hf_repo_strerror(errno));
    return state;
}

/* A lost record is replaced by an empty one. A new key gets a copy of the other keys' records. */
int hf_auth_seal(struct hf_ship *ship)
{
    const json_t *state = current_state(ship);
    if (!state)
        return -EIO;
    const json_t *own = json_object_get(state, "own");
    bool due = !hf_json_bool(state, "sealed");
    json_auto_t *files = due ? json_object() : json_incref(json_object_get(state, "files"));
    int r = due ? add_all(ship, files) : 0;
    if (r < 0)
        return hf_ship_fail(ship, "cannot list the files of %s: %s", ship->home,
                            hf_repo_strerror(-r));
    if (due || !hf_json_is(own, "key_file", hf_json_text(ship->order, "key")) ||
        !json_equal(json_object_get(own, "files"), files))
        r = write_record(ship, state, files, false);
    (void)json_object_del(known, ship->home);
    return r;
}

/* ---- Unsealing ---- */

static int write_open_record(void *argument)
{
    struct hf_ship *ship = argument;
    const json_t *state = json_object_get(known, ship->home);
    return write_record(ship, state, json_object_get(state, "files"), true);
}

static int unseal(struct hf_ship *ship)
{
    const json_t *state = current_state(ship);
    int r = state ? 0 : -EIO;
    if (hf_json_bool(state, "sealed"))
        r = hf_repo_as(ship->user, ship->home, write_open_record, ship);
    (void)json_object_del(known, ship->home);
    return r;
}

/* The path is not authenticated. It must not name a device, and only the right key finds a seal. */
static int unseal_with(struct hf_ship *ship, const char *key_file)
{
    struct stat found;
    if (key_file[0] != '/' || stat(key_file, &found) < 0 || !S_ISREG(found.st_mode) ||
        !found.st_size || found.st_size > KEY_FILE_MAX)
        return 0;
    struct hf_ship keyed = *ship;
    json_auto_t *order = json_deep_copy(ship->order);
    hf_ship_set_text(order, "key", key_file);
    keyed.order = order;
    hf_access_load(order);
    int r = unseal(&keyed);
    hf_access_load(ship->order);
    ship->error = keyed.error;
    return r;
}

/* Without encryption, the order has no key. The records say where the key was. */
int hf_auth_unseal(struct hf_ship *ship)
{
    if (hf_access_encrypts())
        return hf_auth_seals(ship) ? 0 : unseal(ship);
    json_auto_t *names = hf_repo_names(ship->user, ship->home);
    int r = 0;
    for (size_t n = 0; r == 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (!name || strncmp(name, HF_AUTH_RECORD, strlen(HF_AUTH_RECORD)) != 0)
            continue;
        json_auto_t *record =
            hf_repo_fetch(ship->user, hf_ship_path("%s/%s", ship->home, name).text);
        if (!record && !is_absent(errno))
            return hf_ship_fail(ship, "cannot read %s/%s: %s", ship->home, name,
                                hf_repo_strerror(errno));
        r = unseal_with(ship, hf_json_text(record, "key_file"));
    }
    return r;
}
