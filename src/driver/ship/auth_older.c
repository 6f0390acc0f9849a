/*
 * auth_older.c - decides which files without a tag may still be read.
 *
 * All of them may until the instance's directory is sealed. Sealing records the existing ones in
 * HF_AUTH_OLDER_FILE, and every later manifest has HF_AUTH_SEALED. Either of the two seals the
 * directory, so deleting the record only makes the older files unusable.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/ship/archive.h"
#include "driver/ship/base.h"
#include "driver/ship/listing.h"

/* By instance directory: "sealed_ms" (0 = not sealed), and the "record" if it is valid. */
static json_t *known;

static struct hf_ship_digest entry_of(const char *path, const json_t *document)
{
    char *text = document ? json_dumps(document, JSON_COMPACT) : NULL;
    struct hf_ship_digest entry =
        hf_ship_hmac(HF_AUTH_OLDER_FILE, hf_access_relative(path), text, text ? strlen(text) : 0);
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
    if (hf_json_uint(document, "time_ms") > hf_json_uint(state, "sealed_ms"))
        hf_ship_set_number(state, "sealed_ms", hf_json_uint(document, "time_ms"));
}

/* Borrowed; NULL with errno. The record is written first, so it is read last. */
static const json_t *state_of(const char *user, const char *home)
{
    if (json_object_get(known, home))
        return json_object_get(known, home);
    json_auto_t *paths = manifest_paths(user, home);
    if (!paths)
        return NULL;
    json_auto_t *state = json_object();
    for (size_t n = 0; n < json_array_size(paths); n++) {
        const char *path = json_string_value(json_array_get(paths, n));
        json_auto_t *manifest = hf_repo_read(user, path);
        if (!manifest && !is_absent(errno))
            return NULL;
        if (hf_json_bool(manifest, HF_AUTH_SEALED) &&
            hf_auth_check(manifest, path) == HF_TRUST_FULL)
            note_seal(state, manifest);
    }
    struct hf_ship_path path = hf_ship_path("%s/" HF_AUTH_OLDER_FILE, home);
    json_auto_t *record = hf_repo_fetch(user, path.text);
    if (!record && !is_absent(errno))
        return NULL;
    if (record && hf_auth_check(record, path.text) == HF_TRUST_FULL) {
        note_seal(state, record);
        (void)json_object_set(state, "record", record);
    }
    known = known ? known : json_object();
    errno = ENOMEM;
    return json_object_set_nocheck(known, home, state) == 0 ? state : NULL;
}

int hf_auth_admit(const char *user, const char *home, const char *path, const json_t *document)
{
    const json_t *state = state_of(user, home);
    if (!state)
        return -errno;
    const json_t *files = json_object_get(json_object_get(state, "record"), "files");
    return !hf_json_uint(state, "sealed_ms") || json_object_get(files, entry_of(path, document).hex)
               ? HF_TRUST_OLDER
               : HF_TRUST_REFUSED;
}

int hf_auth_judge(const struct hf_ship *ship, json_t *document, const char *path)
{
    int trust = (int)hf_auth_check(document, path);
    if (trust == HF_TRUST_OLDER)
        trust = hf_auth_admit(ship->user, ship->home, path, document);
    if (trust == HF_TRUST_REFUSED)
        hf_auth_refuse(path);
    return trust;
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

/* The note is on the node, because a note in the repository could be forged. */
static struct hf_ship_path note_of(const struct hf_ship *ship)
{
    return hf_scratch_path(ship->home, "unauthenticated");
}

void hf_auth_note_writers(const struct hf_ship *ship)
{
    json_auto_t *note = json_pack("{s:I}", "time_ms", (json_int_t)hf_wall_ms());
    if (!hf_auth_seals(ship))
        (void)json_dump_file(note, note_of(ship).text, 0);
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

/* A lost record is replaced by an empty one. After a key rotation, the record gets the new key. */
int hf_auth_seal(struct hf_ship *ship)
{
    struct hf_ship_path key = hf_access_key_id();
    json_auto_t *note = hf_ship_read(NULL, note_of(ship).text);
    (void)json_object_del(known, ship->home);
    const json_t *state = state_of(NULL, ship->home);
    if (!state)
        return hf_ship_fail(ship, "cannot read %s: %s", ship->home, hf_repo_strerror(errno));
    const json_t *old = json_object_get(state, "record");
    bool due = hf_json_uint(note, "time_ms") >= hf_json_uint(state, "sealed_ms");
    json_auto_t *files = due || !old ? json_object() : json_incref(json_object_get(old, "files"));
    int r = due ? add_all(ship, files) : 0;
    if (r < 0)
        return hf_ship_fail(ship, "cannot list the files of %s: %s", ship->home,
                            hf_repo_strerror(-r));
    if (due || !hf_json_is(old, "key", key.text)) {
        json_auto_t *record = json_pack("{s:I, s:s, s:O}", "time_ms", (json_int_t)hf_wall_ms(),
                                        "key", key.text, "files", files);
        r = hf_auth_write(record, ship->home, HF_AUTH_OLDER_FILE, true, &ship->error);
    }
    (void)json_object_del(known, ship->home);
    if (due) /* an earlier record may have refused some of the files */
        json_object_clear(hf_auth_refused());
    if (r == 0)
        (void)unlink(note_of(ship).text);
    return r;
}
