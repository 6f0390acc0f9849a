/* authority.c - derives the authority from the cluster key, and maintains its cross-certificates.
 */
#include "tls/authority.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/x509v3.h>

#include "base/ca.h"
#include "base/clock.h"
#include "base/durable_file.h"
#include "base/file.h"
#include "tls/signature.h"

#define ORGANIZATION "Holdfast"
#define KEY_MAX 4096U /* Corosync's limit */
#define DIGEST_BYTES 32U
#define CHAIN_MAX 7                         /* Java accepts ten certificates from a server */
#define REBUILT "Holdfast: rebuilt cluster" /* the comment in a cross-certificate */

struct path {
    char text[PATH_MAX];
};

static struct path chain_path(const char *key_path)
{
    struct path path;
    const char *slash = strrchr(key_path, '/');
    (void)snprintf(path.text, sizeof(path.text), "%.*s" HF_AUTHORITY_CHAIN,
                   slash ? (int)(slash + 1 - key_path) : 0, key_path);
    return path;
}

static bool digest(const void *secret, size_t length, const char *label, uint8_t ret[DIGEST_BYTES])
{
    return HMAC(EVP_sha256(), secret, (int)length, (const uint8_t *)label, strlen(label), ret,
                NULL) != NULL;
}

/* Changing a label or the name would invalidate the CA certificate that clients have. */
static X509 *derive(const void *secret, size_t length, const struct hf_authority *signer,
                    EVP_PKEY **ret_key)
{
    /* An ECPrivateKey of RFC 5915 for P-256. OpenSSL computes the public key. */
    static const uint8_t head[] = {0x30, 0x31, 0x02, 0x01, 0x01, 0x04, DIGEST_BYTES};
    static const uint8_t curve[] = {0xa0, 0x0a, 0x06, 0x08, 0x2a, 0x86,
                                    0x48, 0xce, 0x3d, 0x03, 0x01, 0x07};
    uint8_t der[sizeof(head) + DIGEST_BYTES + sizeof(curve)];
    uint8_t id[DIGEST_BYTES];
    const uint8_t *at = der;
    char name[64];
    memcpy(der, head, sizeof(head));
    memcpy(der + sizeof(head) + DIGEST_BYTES, curve, sizeof(curve));
    if (!digest(secret, length, "holdfast authority name", id) ||
        !digest(secret, length, "holdfast authority key", der + sizeof(head)))
        return NULL;
    der[sizeof(head)] &= 0x7fU; /* below the order of the group */
    *ret_key = d2i_PrivateKey(EVP_PKEY_EC, NULL, &at, sizeof(der));
    explicit_bzero(der, sizeof(der));
    (void)snprintf(name, sizeof(name), HF_CA_NAME " %02x%02x%02x%02x", id[0], id[1], id[2], id[3]);
    X509 *certificate = hf_certificate_create(
        &(struct hf_certificate_order){.organization = ORGANIZATION,
                                       .common_name = name,
                                       .key = *ret_key,
                                       .issuer = signer ? signer->certificate : NULL,
                                       .issuer_key = signer ? signer->key : NULL});
    return signer ? certificate : hf_signature_make_repeatable(certificate, *ret_key);
}

static bool has_signed(X509 *issuer, X509 *certificate)
{
    bool signed_it = X509_check_issued(issuer, certificate) == X509_V_OK &&
                     X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
    ERR_clear_error();
    return signed_it;
}

static bool is_root(X509 *certificate)
{
    return X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(certificate)) ==
           0;
}

/* Returns the cross-certificates from `newest` backwards, each followed by the CA certificate of
 * its issuer. The text can also have those of a cancelled renewal or of another cluster. */
static hf_x509_list *find_chain(X509 *newest, const char *text)
{
    hf_x509_list *pool = hf_pem_certificates(text);
    hf_x509_list *chain = sk_X509_new_null();
    for (int n = 0; n + 1 < sk_X509_num(pool) && sk_X509_num(chain) < 2 * CHAIN_MAX; n++) {
        X509 *cross = sk_X509_value(pool, n);
        X509 *root = sk_X509_value(pool, n + 1);
        if (is_root(cross) || !has_signed(cross, newest) || !has_signed(root, cross) ||
            !sk_X509_reserve(chain, 2))
            continue;
        (void)sk_X509_push(chain, X509_dup(cross));
        (void)sk_X509_push(chain, X509_dup(root));
        newest = cross;
    }
    hf_x509_list_free(pool);
    return chain;
}

int hf_authority_open(const char *key_path, struct hf_authority *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    char secret[KEY_MAX + 1];
    *ret = (struct hf_authority){0};
    hf_strbuf_init(&text);
    int length = hf_file_text(key_path, secret, sizeof(secret));
    if (length <= 0)
        return length ? length : -ENOKEY;
    ret->certificate = derive(secret, (size_t)length, NULL, &ret->key);
    explicit_bzero(secret, sizeof(secret));
    if (!ret->certificate)
        return -EIO;
    (void)hf_pem_read_file(chain_path(key_path).text, &text);
    ret->chain = find_chain(ret->certificate, text.data);
    return ret->chain ? 0 : -ENOMEM;
}

void hf_authority_close(struct hf_authority *authority)
{
    EVP_PKEY_free(authority->key);
    X509_free(authority->certificate);
    hf_x509_list_free(authority->chain);
    *authority = (struct hf_authority){0};
}

static void add_chain(hf_x509_list *chain, struct hf_strbuf *out)
{
    for (int n = 0; n < sk_X509_num(chain); n++)
        hf_pem_add_certificate(sk_X509_value(chain, n), out);
}

/* Without a CA file, MariaDB's clients from 11.4 on accept only a chain that ends in a root. */
static X509 *served_root(const struct hf_authority *authority)
{
    int count = sk_X509_num(authority->chain);
    return count > 0 ? sk_X509_value(authority->chain, count - 1) : authority->certificate;
}

void hf_authority_issue(const struct hf_authority *authority, struct hf_certificate_order order,
                        struct hf_strbuf *out)
{
    order.organization = ORGANIZATION;
    order.issuer = authority->certificate;
    order.issuer_key = authority->key;
    X509 *certificate = hf_certificate_create(&order);
    int count = sk_X509_num(authority->chain);
    hf_pem_add_certificate(certificate, out);
    for (int n = 0; n < count; n += 2)
        hf_pem_add_certificate(sk_X509_value(authority->chain, n), out);
    hf_pem_add_certificate(served_root(authority), out);
    X509_free(certificate);
}

uint64_t hf_authority_renewal_ms(const struct hf_authority *authority,
                                 const struct hf_certificate_order *order, const char *text)
{
    hf_x509_list *all = hf_pem_certificates(text);
    X509 *first = sk_X509_value(all, 0);
    uint64_t end_ms = first ? hf_certificate_expiry_ms(first) : 0;
    /* It ends too late if the lifetime was shortened, or if the clock was wrong. */
    bool fits = first && has_signed(authority->certificate, first) &&
                hf_certificate_covers(first, order->names) &&
                X509_cmp(sk_X509_value(all, sk_X509_num(all) - 1), served_root(authority)) == 0 &&
                end_ms <= hf_wall_ms() + order->lifetime_ms + order->lifetime_ms / 100 &&
                end_ms > order->lifetime_ms / 3;
    hf_x509_list_free(all);
    return fits ? end_ms - order->lifetime_ms / 3 : 0;
}

static int store(const char *path, const struct hf_strbuf *text)
{
    return hf_strbuf_ok(text) ? hf_durable_file_write(path, text->data, text->length, 0644) : -EIO;
}

int hf_authority_publish(const char *key_path, const char *path)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_authority authority;
    hf_strbuf_init(&text);
    int r = hf_authority_open(key_path, &authority);
    (void)hf_pem_read_file(path, &text);
    hf_x509_list *present = hf_pem_certificates(text.data);
    hf_strbuf_clear(&text);
    if (r == 0 && (sk_X509_num(present) != 1 ||
                   X509_cmp(sk_X509_value(present, 0), authority.certificate) != 0)) {
        hf_pem_add_certificate(authority.certificate, &text);
        r = store(path, &text);
    }
    hf_x509_list_free(present);
    hf_authority_close(&authority);
    return r;
}

static bool mark_rebuilt(X509 *cross, EVP_PKEY *signer)
{
    X509_EXTENSION *comment = X509V3_EXT_conf_nid(NULL, NULL, NID_netscape_comment, REBUILT);
    bool marked = cross && comment && X509_add_ext(cross, comment, -1) == 1 &&
                  X509_sign(cross, signer, EVP_sha256()) > 0;
    X509_EXTENSION_free(comment);
    return marked;
}

static bool is_rebuilt(const X509 *cross)
{
    return cross && X509_get_ext_by_NID(cross, NID_netscape_comment, -1) >= 0;
}

/* Replaces the cross-certificates with those that lead from the secret's authority to the signer's
 * predecessors. */
static int endorse(const char *key_path, const struct hf_authority *signer, const void *secret,
                   size_t length, bool rebuilt)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    EVP_PKEY *key = NULL;
    hf_strbuf_init(&text);
    X509 *endorsed = derive(secret, length, signer, &key);
    int r = !rebuilt || mark_rebuilt(endorsed, signer->key) ? 0 : -EIO;
    hf_pem_add_certificate(endorsed, &text);
    hf_pem_add_certificate(signer->certificate, &text);
    add_chain(signer->chain, &text);
    X509_free(endorsed);
    EVP_PKEY_free(key);
    return r < 0 ? r : store(chain_path(key_path).text, &text);
}

int hf_authority_endorse(const char *key_path, const void *new_key, size_t length)
{
    struct hf_authority authority;
    int r = hf_authority_open(key_path, &authority);
    if (r == 0)
        r = endorse(key_path, &authority, new_key, length, false);
    hf_authority_close(&authority);
    return r;
}

/* A rebuild replaces the cross-certificates of the new cluster's own earlier renewals. */
static int rank(hf_x509_list *chain)
{
    return sk_X509_num(chain) + (is_rebuilt(sk_X509_value(chain, 0)) ? 2 * CHAIN_MAX : 0);
}

int hf_authority_adopt(const char *key_path, const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_authority authority;
    hf_strbuf_init(&out);
    int r = hf_authority_open(key_path, &authority);
    hf_x509_list *offered = r == 0 ? find_chain(authority.certificate, text) : NULL;
    if (rank(offered) > rank(authority.chain)) {
        add_chain(offered, &out);
        r = store(chain_path(key_path).text, &out);
    }
    hf_x509_list_free(offered);
    hf_authority_close(&authority);
    return r;
}

/* ---- Rebuilding a cluster ---- */

int hf_authority_export(const char *key_path, struct hf_strbuf *out)
{
    struct hf_authority authority;
    int r = hf_authority_open(key_path, &authority);
    if (r == 0) {
        hf_pem_add_key(authority.key, out);
        hf_pem_add_certificate(authority.certificate, out);
        add_chain(authority.chain, out);
    }
    hf_authority_close(&authority);
    return r == 0 && !hf_strbuf_ok(out) ? -ENOMEM : r;
}

static int import(const char *text, struct hf_authority *ret)
{
    hf_x509_list *all = hf_pem_certificates(text);
    *ret = (struct hf_authority){.key = hf_pem_key(text), .certificate = sk_X509_shift(all)};
    hf_x509_list_free(all);
    bool whole =
        ret->key && ret->certificate && X509_check_private_key(ret->certificate, ret->key) == 1;
    ERR_clear_error();
    if (whole)
        ret->chain = find_chain(ret->certificate, text);
    return whole ? 0 : -EBADMSG;
}

bool hf_authority_is_exported(const char *key_path, const char *exported)
{
    struct hf_authority own;
    EVP_PKEY *key = hf_pem_key(exported);
    bool same = hf_authority_open(key_path, &own) == 0 && key &&
                X509_check_private_key(own.certificate, key) == 1;
    ERR_clear_error();
    hf_authority_close(&own);
    EVP_PKEY_free(key);
    return same;
}

static bool descends_from(const struct hf_authority *authority, X509 *root)
{
    for (int n = 0; n < sk_X509_num(authority->chain); n += 2)
        if (has_signed(root, sk_X509_value(authority->chain, n)))
            return true;
    return false;
}

int hf_authority_inherit(const char *key_path, const char *exported, bool with_signatures)
{
    struct hf_authority own;
    struct hf_authority saved = {0};
    char secret[KEY_MAX + 1];
    if (hf_authority_is_exported(key_path, exported))
        return hf_authority_adopt(key_path, exported);
    int r = hf_authority_open(key_path, &own);
    if (r == 0)
        r = import(exported, &saved);
    if (r == 0 && !descends_from(&own, saved.certificate)) {
        int length = hf_file_text(key_path, secret, sizeof(secret));
        r = length < 0 ? length
                       : endorse(key_path, &saved, secret, (size_t)length, with_signatures);
        explicit_bzero(secret, sizeof(secret));
    }
    hf_authority_close(&saved);
    hf_authority_close(&own);
    return r;
}

size_t hf_authority_sign(const char *key_path, const char *text,
                         uint8_t ret[HF_AUTHORITY_SIGNATURE_MAX])
{
    struct hf_authority authority;
    size_t length = HF_AUTHORITY_SIGNATURE_MAX;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool done = hf_authority_open(key_path, &authority) == 0 && context &&
                EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, authority.key) == 1 &&
                EVP_DigestSign(context, ret, &length, (const uint8_t *)text, strlen(text)) == 1;
    EVP_MD_CTX_free(context);
    hf_authority_close(&authority);
    return done ? length : 0;
}

static bool verifies(X509 *signer, const char *text, const uint8_t *signature, size_t length)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool good =
        context &&
        EVP_DigestVerifyInit(context, NULL, EVP_sha256(), NULL, X509_get0_pubkey(signer)) == 1 &&
        EVP_DigestVerify(context, signature, length, (const uint8_t *)text, strlen(text)) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return good;
}

bool hf_authority_inherited_signature(const char *key_path, const char *text,
                                      const uint8_t *signature, size_t length)
{
    struct hf_authority authority;
    bool good = false;
    (void)hf_authority_open(key_path, &authority);
    for (int n = 0; !good && is_rebuilt(sk_X509_value(authority.chain, n)); n += 2)
        good = verifies(sk_X509_value(authority.chain, n + 1), text, signature, length);
    hf_authority_close(&authority);
    return good;
}
