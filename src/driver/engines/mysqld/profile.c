/* profile.c - stores a member's options in a view, from which its replicas read them. */
#include <stdlib.h>
#include <string.h>

#include <gnutls/crypto.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy_member.h"
#include "driver/ship/ship.h"

#define VIEW "mysql.holdfast_options"
#define QUERY "SELECT 'profile', profile FROM " VIEW
#define ASK_MS 2000U
#define NONCE_BYTES 12U
#define TAG_BYTES 16U

/* `ret` has room for the input and a tag. */
static bool run_cipher(bool encrypts, const char *nonce, const char *input, size_t length,
                       char *ret, size_t *ret_length)
{
    unsigned char key[HF_COPY_KEY_BYTES];
    gnutls_aead_cipher_hd_t cipher = NULL;
    bool ready = hf_copy_derive_key("holdfast options", key) &&
                 gnutls_aead_cipher_init(&cipher, GNUTLS_CIPHER_AES_256_GCM,
                                         &(gnutls_datum_t){key, sizeof(key)}) == 0;
    explicit_bzero(key, sizeof(key));
    if (!ready)
        return false;
    *ret_length = length + TAG_BYTES;
    int r = (encrypts ? gnutls_aead_cipher_encrypt : gnutls_aead_cipher_decrypt)(
        cipher, nonce, NONCE_BYTES, NULL, 0, TAG_BYTES, input, length, ret, ret_length);
    gnutls_aead_cipher_deinit(cipher);
    return r == 0;
}

/* Sets `out` to the nonce and the encrypted profile, in hexadecimal digits. */
static bool seal(const json_t *profile, struct hf_strbuf *out)
{
    char *text = json_dumps(profile, JSON_COMPACT);
    char *sealed = text ? malloc(NONCE_BYTES + strlen(text) + TAG_BYTES) : NULL;
    size_t length = 0;
    bool done = sealed && gnutls_rnd(GNUTLS_RND_NONCE, sealed, NONCE_BYTES) == 0 &&
                run_cipher(true, sealed, text, strlen(text), sealed + NONCE_BYTES, &length);
    if (done)
        hf_ship_to_hex(&(struct hf_strbuf){.data = sealed, .length = NONCE_BYTES + length}, out);
    free(sealed);
    free(text);
    return done && hf_strbuf_ok(out);
}

/* Consumes the answer to QUERY. */
static json_t *unseal(json_t *answer)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sealed;
    size_t length = 0;
    hf_strbuf_init(&sealed);
    hf_ship_from_hex(hf_json_text(answer, "profile"), &sealed);
    json_decref(answer);
    char *text = sealed.length > NONCE_BYTES ? malloc(sealed.length + TAG_BYTES) : NULL;
    bool opened = text && run_cipher(false, sealed.data, sealed.data + NONCE_BYTES,
                                     sealed.length - NONCE_BYTES, text, &length);
    json_t *profile = opened ? json_loadb(text, length, 0, NULL) : NULL;
    free(text);
    return profile;
}

json_t *hf_mysqld_profile(MYSQL *source)
{
    return unseal(hf_mariadb_source_pairs(source, QUERY));
}

/* JSON cannot hold a value that is not UTF-8. The comparison then shows the difference. */
static bool is_text(const char *value)
{
    json_auto_t *text = json_string(value ? value : "");
    return text != NULL;
}

static json_t *describe(const struct hf_driver_request *request, const json_t *file,
                        const char *pending)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_mysqld_reader reader = hf_mysqld_reader(engine);
    json_auto_t *list = file ? json_deep_copy(file) : hf_mysqld_read_data(&reader, engine->data);
    json_auto_t *own = hf_mariadb_parse_settings(engine->settings);
    (void)json_object_update_new(own, hf_mariadb_parse_settings(engine->degraded));
    for (const char *at = pending; *at; at += strspn(at, ", ")) {
        (void)json_object_set_new(own, hf_ship_path("%.*s", (int)strcspn(at, ", "), at).text,
                                  json_true());
        at += strcspn(at, ", ");
    }
    hf_mysqld_add_persisted(&reader, engine->data, list);
    for (size_t n = json_array_size(list); n-- > 0;) {
        const char *value = hf_mysqld_value_at(list, n);
        if (!hf_mysqld_is_carried(hf_mysqld_name_at(list, n), value) || !is_text(value))
            (void)json_array_remove(list, n);
    }
    for (void *at = json_object_iter(own); at; at = json_object_iter_next(own, at))
        (void)json_object_iter_set_new(own, at, json_true());
    return json_pack("{s:O, s:s, s:O, s:b}", "options", list, "data", engine->data, "own", own,
                     "incomplete", hf_mysqld_is_incomplete(request));
}

bool hf_mysqld_publish(struct hf_mariadb *own, const struct hf_driver_request *request,
                       const json_t *file, const char *pending)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sealed;
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    hf_strbuf_init(&sealed);
    hf_strbuf_init(&statement);
    if (request->copy.role == HF_COPY_NONE)
        return true;
    json_auto_t *profile = describe(request, file, pending);
    json_auto_t *published = unseal(hf_mysqld_own_pairs(own, request, QUERY));
    if (!profile || json_equal(profile, published) || !seal(profile, &sealed))
        return true;
    hf_strbuf_addf(&statement, HF_SQL_CREATE_VIEW VIEW " AS SELECT _latin1'%s' AS profile",
                   sealed.data);
    return hf_mariadb_do(own, request, "SET lock_wait_timeout =" HF_SQL("0", "1"),
                         hf_monotonic_ms() + ASK_MS) &&
           hf_dialect(request)->write(own, &statement);
}
