/* auth.c - computes and checks the tags of files and documents. */
#include "driver/ship/auth.h"

#include <stdlib.h>
#include <string.h>

#include <gnutls/gnutls.h>

#include "driver/ship/access.h"
#include "driver/ship/repository.h"

#define MAC "mac" /* KEY:TAG */

static json_t *refused;

struct hf_ship_digest hf_auth_tag(const char *key, const char *path, const void *data, size_t size)
{
    struct hf_ship_digest secret = hf_access_tag_key(key, path);
    if (!secret.hex[0])
        return secret;
    struct hf_ship_digest tag = hf_ship_hmac(secret.hex, hf_access_relative(path), data, size);
    tag.hex[HF_AUTH_TAG_LENGTH] = '\0';
    return tag;
}

enum hf_trust hf_auth_compare(const char *tag, const char *key, const char *path, const void *data,
                              size_t size)
{
    if (strlen(tag) != HF_AUTH_TAG_LENGTH || strlen(key) != HF_KEY_ID_LENGTH)
        return HF_TRUST_REFUSED;
    struct hf_ship_digest expected = hf_auth_tag(key, path, data, size);
    if (!expected.hex[0]) /* the caller relies on the key check to prevent any use */
        return hf_access_check_key(key, NULL) < 0 ? HF_TRUST_NO_KEY : HF_TRUST_REFUSED;
    return gnutls_memcmp(tag, expected.hex, HF_AUTH_TAG_LENGTH) == 0 ? HF_TRUST_FULL
                                                                     : HF_TRUST_REFUSED;
}

static json_t *new_mac(const char *path, const void *data, size_t size, struct hf_error *error)
{
    struct hf_ship_path key = hf_access_key_id();
    struct hf_ship_digest tag = hf_auth_tag(key.text, path, data, size);
    if (tag.hex[0])
        return json_pack("{s:o}", MAC, json_sprintf("%s:%s", key.text, tag.hex));
    if (hf_access_recipient(error))
        hf_error_set(error, "cannot authenticate %s: it is not in backup.repository", path);
    return NULL;
}

struct hf_ship_path hf_auth_key_of(const json_t *document)
{
    const char *mac = hf_json_text(document, MAC);
    return hf_ship_path("%.*s", (int)strcspn(mac, ":"), mac);
}

static enum hf_trust compare_mac(const json_t *holder, const char *path, const void *data,
                                 size_t size)
{
    const char *colon = strchr(hf_json_text(holder, MAC), ':');
    return hf_auth_compare(colon ? colon + 1 : "", hf_auth_key_of(holder).text, path, data, size);
}

/* The text of hf_ship_write. With "mac" as the first field, that is the file without line 2. */
static char *text_of(const json_t *document)
{
    return json_dumps(document, JSON_INDENT(1));
}

json_t *hf_auth_sign(const json_t *document, const char *path, struct hf_error *error)
{
    json_auto_t *copy = json_deep_copy(document);
    if (!hf_access_encrypts())
        return json_incref(copy);
    char *text = text_of(copy);
    hf_error_set(error, "cannot authenticate %s: out of memory", path);
    json_t *result = text ? new_mac(path, text, strlen(text), error) : NULL;
    free(text);
    (void)json_object_update_missing(result, copy);
    return result;
}

enum hf_trust hf_auth_check(json_t *document, const char *path)
{
    json_auto_t *original = json_copy(document);
    (void)json_object_del(document, MAC);
    if (!hf_access_encrypts())
        return HF_TRUST_FULL;
    if (!json_object_get(original, MAC))
        return HF_TRUST_OLDER;
    char *text = text_of(document);
    enum hf_trust trust = text ? compare_mac(original, path, text, strlen(text)) : HF_TRUST_REFUSED;
    free(text);
    return trust;
}

int hf_auth_write(const json_t *document, const char *directory, const char *name, bool replace,
                  struct hf_error *error)
{
    struct hf_error cause;
    json_auto_t *result =
        hf_auth_sign(document, hf_ship_path("%s/%s", directory, name).text, &cause);
    if (!result)
        hf_error_set(error, "%s", cause.text);
    return result ? hf_repo_write(result, directory, name, replace, error) : -ENOKEY;
}

/* A missing tag file is the same as an optional tag, and a damaged one accepts nothing. */
static json_t *fetch_tags(const char *path, struct hf_error *error)
{
    json_t *stored = hf_repo_fetch(NULL, hf_ship_path("%s.json", path).text);
    if (stored || errno == ENOENT || errno == EBADMSG)
        return stored ? stored : json_pack("{s:b}", "optional", errno == ENOENT);
    hf_error_set(error, "cannot read %s.json: %s", path, hf_repo_strerror(errno));
    return NULL;
}

/* After several interrupted writes, the file can have any of their contents. */
static json_t *tags_in(const json_t *stored)
{
    json_t *all = json_array();
    (void)json_array_extend(all, json_object_get(stored, "previous"));
    if (hf_json_text(stored, MAC)[0] && !hf_json_contains(all, hf_json_text(stored, MAC)))
        (void)json_array_append(all, json_object_get(stored, MAC));
    return all;
}

int hf_auth_write_tag(const char *path, const void *data, size_t size, enum hf_tag_scope scope,
                      struct hf_error *error)
{
    const char *name = basename(path);
    if (!hf_access_encrypts())
        return 0;
    json_auto_t *tags = new_mac(path, data, size, error);
    if (!tags)
        return -ENOKEY;
    json_auto_t *stored = scope == HF_TAG_OR_PREVIOUS ? fetch_tags(path, error) : NULL;
    if (scope == HF_TAG_OR_PREVIOUS && !stored)
        return -EIO;
    if (hf_json_is(stored, MAC, hf_json_text(tags, MAC)))
        return 0;
    if (stored)
        (void)json_object_set_new(tags, "previous", tags_in(stored));
    if (scope == HF_TAG_OR_UNTAGGED || hf_json_bool(stored, "optional"))
        (void)json_object_set(tags, "optional", json_true());
    return hf_repo_write(tags, hf_ship_path("%.*s", (int)(name - path - 1), path).text,
                         hf_ship_path("%s.json", name).text, true, error);
}

int hf_auth_check_tag(const char *path, const char *name, const void *data, size_t size,
                      struct hf_error *error)
{
    if (!hf_access_encrypts())
        return 0;
    json_auto_t *stored = fetch_tags(path, error);
    if (!stored)
        return -EIO;
    json_auto_t *tags = tags_in(stored);
    struct hf_ship_path written = hf_ship_path("%s/%s", hf_access_folder(), name);
    for (size_t n = 0; n < json_array_size(tags); n++) {
        json_auto_t *one = json_pack("{s:O}", MAC, json_array_get(tags, n));
        if (compare_mac(one, written.text, data, size) == HF_TRUST_FULL)
            return 0;
    }
    if (hf_json_bool(stored, "optional")) {
        hf_error_set(error, "%s is unauthenticated, because it has no tag", path);
        return -ENODATA;
    }
    hf_error_set(error, "%s " HF_AUTH_REFUSED, path);
    return -EBADMSG;
}

json_t *hf_auth_refused(void)
{
    refused = refused ? refused : json_object();
    return refused;
}

void hf_auth_refuse(const char *path)
{
    (void)json_object_set(hf_auth_refused(), path, json_true());
}

void hf_auth_warn(struct hf_ship *ship, const char *path)
{
    for (size_t n = 0; n < json_array_size(ship->warnings); n++)
        if (hf_json_is(json_array_get(ship->warnings, n), "code", HF_AUTH_WARNING))
            return;
    hf_ship_warn(ship, HF_AUTH_WARNING,
                 "%s is unauthenticated, for example because it is from version 0.3.0 or from a "
                 "time without encryption. Anyone with write access to the repository could have "
                 "written it. Check the restored data.",
                 path);
}
