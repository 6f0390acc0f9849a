/*
 * tls_files.c - checks the administrator's certificate as a client would, and keeps the last good
 * one.
 *
 * Clients trust whatever they could verify so far. Under an unchanged configuration, a replacement
 * must therefore have all names of the certificate in use, and certificate.ca must still verify
 * that certificate. The last good one is on the node's disk, so a reboot changes nothing.
 * That file has a line with the configured paths, the server's file, and the authorities.
 */
#include "driver/engines/server/tls_impl.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include <openssl/x509v3.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "driver/engines/server/copy_member.h"
#include "tls/authority.h"

#define AUTHORITIES "#certificate.ca\n"
#define NAME_BYTES 256U
#define SECURITY_BITS 112

struct files {
    struct hf_strbuf server, authorities; /* the server is empty if there are no such files */
    bool same_paths;                      /* as in the present configuration */
};

static void release(struct files *files)
{
    hf_strbuf_release(&files->server);
    hf_strbuf_release(&files->authorities);
}
#define FILES_CLEANUP __attribute__((cleanup(release)))

static void init(struct files *files)
{
    hf_strbuf_init(&files->server);
    hf_strbuf_init(&files->authorities);
    files->same_paths = false;
}

/* ---- The configured files ---- */

static bool read_configured(const char *key, const char *path, struct hf_strbuf *out,
                            struct hf_error *error)
{
    int r = hf_pem_read_file(path, out);
    hf_strbuf_add(out, "\n");
    if (r < 0)
        hf_error_set(error, "certificate.%s %s: %s", key, path, strerror(-r));
    return r == 0;
}

/* OpenSSL's security level 2, the default of current distributions, does not load such a chain. */
static bool is_weak(hf_x509_list *chain)
{
    bool weak = false;
    for (int n = 0; n < sk_X509_num(chain); n++) {
        X509 *one = sk_X509_value(chain, n);
        int bits = SECURITY_BITS;
        if (!(X509_get_extension_flags(one) & EXFLAG_SS))
            (void)X509_get_signature_info(one, NULL, NULL, &bits, NULL);
        weak |= (bits > 0 && bits < SECURITY_BITS) ||
                EVP_PKEY_security_bits(X509_get0_pubkey(one)) < SECURITY_BITS;
    }
    return weak;
}

static const char *judge(hf_x509_list *chain, EVP_PKEY *key)
{
    X509 *certificate = sk_X509_value(chain, 0);
    if (!certificate)
        return "contains no PEM certificate";
    if (!key)
        return "has no PEM private key without a passphrase; check certificate.key";
    if (X509_check_private_key(certificate, key) != 1)
        return "does not match the private key; the server's certificate must come first";
    if (is_weak(chain))
        return "has a key that is too short, or a signature with SHA-1 or MD5";
    if (hf_certificate_expiry_ms(certificate) <= hf_wall_ms())
        return "has expired";
    return X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0 ? "is not valid yet" : NULL;
}

/* Root reads the files, so they need not belong to the server's user. */
static bool render_configured(const struct hf_driver_tls *tls, struct hf_strbuf *out,
                              struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP key_text;
    hf_strbuf_init(&text);
    hf_strbuf_init(&key_text);
    if (!read_configured("file", tls->certificate, &text, error) ||
        (tls->key[0] && !read_configured("key", tls->key, &key_text, error)))
        return false;
    hf_x509_list *chain = hf_pem_certificates(text.data);
    EVP_PKEY *key = hf_pem_key(tls->key[0] ? key_text.data : text.data);
    const char *wrong = judge(chain, key);
    if (wrong)
        hf_error_set(error, "certificate.file %s %s", tls->certificate, wrong);
    hf_strbuf_add(out, HF_TLS_COPIED);
    hf_pem_add_key(key, out);
    for (int n = 0; n < sk_X509_num(chain); n++)
        hf_pem_add_certificate(sk_X509_value(chain, n), out);
    hf_x509_list_free(chain);
    EVP_PKEY_free(key);
    return !wrong;
}

/* Appends the certificates of certificate.ca, and nothing else that the file may contain. */
static bool add_configured_authorities(const struct hf_driver_tls *tls, struct hf_strbuf *out,
                                       struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!tls->ca[0] || !read_configured("ca", tls->ca, &text, error))
        return !tls->ca[0];
    hf_x509_list *all = hf_pem_certificates(text.data);
    int count = sk_X509_num(all);
    for (int n = 0; n < count; n++)
        hf_pem_add_certificate(sk_X509_value(all, n), out);
    hf_x509_list_free(all);
    if (count <= 0)
        hf_error_set(error, "certificate.ca %s contains no PEM certificate", tls->ca);
    return count > 0;
}

/* With certificate.ca, replicas verify the server, so they must be able to. */
static bool load_configured(const struct hf_driver_tls *tls, struct files *ret,
                            struct hf_error *error)
{
    if (!add_configured_authorities(tls, &ret->authorities, error))
        return false;
    if (!tls->certificate[0] || !render_configured(tls, &ret->server, error))
        return !tls->certificate[0];
    const char *why =
        tls->ca[0] ? hf_certificate_verify_text(ret->server.data, ret->authorities.data, NULL)
                   : NULL;
    if (why)
        hf_error_set(error, "certificate.file %s cannot be verified with %s: %s", tls->certificate,
                     tls->ca, why);
    return !why;
}

void hf_tls_examine(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct files FILES_CLEANUP configured;
    struct hf_error error;
    init(&configured);
    if (!load_configured(&request->tls, &configured, &error))
        hf_strbuf_addf(out, "%s\n", error.text);
}

/* ---- The last good files ---- */

static void add_paths(const struct hf_driver_tls *tls, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "#%s %s\n", tls->certificate, tls->ca);
}

static bool covers(const struct files *files, const char *names)
{
    hf_x509_list *chain = hf_pem_certificates(files->server.data);
    bool all = sk_X509_num(chain) > 0 && hf_certificate_covers(sk_X509_value(chain, 0), names);
    hf_x509_list_free(chain);
    return all;
}

static bool is_valid(const struct files *files)
{
    hf_x509_list *chain = hf_pem_certificates(files->server.data);
    int count =
        files->authorities.length ? 1 : sk_X509_num(chain); /* or verification checks them */
    bool current = sk_X509_num(chain) > 0;
    for (int n = 0; current && n < count; n++)
        current = hf_certificate_expiry_ms(sk_X509_value(chain, n)) > hf_wall_ms();
    hf_x509_list_free(chain);
    return current &&
           (!files->authorities.length ||
            !hf_certificate_verify_text(files->server.data, files->authorities.data, NULL));
}

/* ret stays empty if they have expired. */
static void load_kept(const struct hf_driver_tls *tls, struct files *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP paths;
    hf_strbuf_init(&text);
    hf_strbuf_init(&paths);
    if (!tls->kept[0] || !tls->certificate[0] || hf_pem_read_file(tls->kept, &text) < 0)
        return;
    const char *server = strstr(text.data, "\n" HF_TLS_COPIED);
    const char *authorities = server ? strstr(server, AUTHORITIES) : NULL;
    if (!authorities)
        return;
    add_paths(tls, &paths);
    ret->same_paths = strncmp(text.data, paths.data, paths.length) == 0;
    hf_strbuf_addf(&ret->server, "%.*s", (int)(authorities - server - 1), server + 1);
    hf_strbuf_add(&ret->authorities, authorities + strlen(AUTHORITIES));
    if (!is_valid(ret)) {
        release(ret);
        init(ret);
    }
}

/* A failure leaves the previous copy, and the next check tries again. */
static void keep(const struct hf_driver_tls *tls, const struct files *good)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP before;
    hf_strbuf_init(&text);
    hf_strbuf_init(&before);
    add_paths(tls, &text);
    hf_strbuf_addf(&text, "%s" AUTHORITIES, good->server.data);
    (void)hf_certificate_verify_text(good->server.data, good->authorities.data, &text);
    if (tls->kept[0] && hf_strbuf_ok(&text) &&
        (hf_pem_read_file(tls->kept, &before) < 0 || strcmp(before.data, text.data) != 0))
        (void)hf_durable_file_write(tls->kept, text.data, text.length, 0600);
}

/* ---- The choice ---- */

static bool keeps_names(const struct hf_driver_tls *tls, const struct files *next,
                        const struct files *kept, struct hf_error *error)
{
    char name[NAME_BYTES];
    for (const char *rest = tls->names; *(rest += strspn(rest, ",")); rest += strcspn(rest, ",")) {
        hf_cut(name, sizeof(name), "%.*s", (int)strcspn(rest, ","), rest);
        if (covers(kept, name) && !covers(next, name)) {
            hf_error_set(error,
                         "certificate.file %s is not valid for %s, unlike the certificate in use",
                         tls->certificate, name);
            return false;
        }
    }
    return true;
}

static struct hf_tls_id issuer_of(const struct files *files)
{
    struct hf_strbuf HF_STRBUF_CLEANUP path;
    hf_strbuf_init(&path);
    (void)hf_certificate_verify_text(files->server.data, files->authorities.data, &path);
    return hf_tls_root_id(path.data);
}

/* A node's first files have nothing to be compared with, and may have been the wrong ones. */
static bool is_repair(const struct hf_driver_tls *tls, const struct files *next,
                      const struct files *kept)
{
    return tls->accepted.issuer[0] && strcmp(issuer_of(next).text, tls->accepted.issuer) == 0 &&
           strcmp(issuer_of(kept).text, tls->accepted.issuer) != 0 && covers(next, tls->printed);
}

/* Whether a client that has only the root certificate can verify the server. */
static bool is_complete(const struct files *files)
{
    struct hf_strbuf HF_STRBUF_CLEANUP path;
    hf_strbuf_init(&path);
    (void)hf_certificate_verify_text(files->server.data, files->authorities.data, &path);
    const char *root = path.data;
    for (const char *next = root; next && *next; next = strstr(next + 1, "-----BEGIN"))
        root = next;
    return !hf_certificate_verify_text(files->server.data, root, NULL);
}

static bool may_replace(const struct hf_driver_tls *tls, const struct files *next,
                        const struct files *kept, struct hf_error *error)
{
    if (!kept->same_paths || is_repair(tls, next, kept))
        return true;
    if (tls->ca[0] && hf_certificate_verify_text(kept->server.data, next->authorities.data, NULL)) {
        hf_error_set(error,
                     "certificate.ca %s lacks the authority of the certificate in use, which "
                     "clients trust; to change the authority, put both into that file",
                     tls->ca);
        return false;
    }
    if (is_complete(kept) && !is_complete(next)) {
        hf_error_set(
            error,
            "certificate.file %s lacks its intermediate certificate; append that to the file",
            tls->certificate);
        return false;
    }
    return keeps_names(tls, next, kept, error);
}

static bool suits_replicas(const struct hf_driver_tls *tls, const struct files *next,
                           struct hf_error *error)
{
    if (tls->needs_address && !covers(next, tls->verified)) {
        hf_error_set(error, "certificate.file %s is not valid for %s, which replicas verify",
                     tls->certificate, tls->verified);
        return false;
    }
    return true;
}

void hf_tls_choose_files(const struct hf_driver_request *request, const char *present,
                         struct hf_strbuf *out, struct hf_error *error)
{
    const struct hf_driver_tls *tls = &request->tls;
    struct files FILES_CLEANUP next;
    struct files FILES_CLEANUP kept;
    init(&next);
    init(&kept);
    bool usable = load_configured(tls, &next, error);
    if (!tls->certificate[0])
        return;
    load_kept(tls, &kept);
    if (usable && may_replace(tls, &next, &kept, error) && suits_replicas(tls, &next, error)) {
        keep(tls, &next);
        hf_strbuf_add(out, next.server.data);
        return;
    }
    /* Release 0.3.0 kept no copy on the disk, and a full disk prevents one. */
    if (access(tls->kept, F_OK) < 0 && strncmp(present, HF_TLS_COPIED, strlen(HF_TLS_COPIED)) == 0)
        hf_strbuf_add(&kept.server, present);
    if (is_valid(&kept) && (!tls->needs_address || covers(&kept, tls->verified)))
        hf_strbuf_add(out, kept.server.data);
}

void hf_tls_prepare(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    const struct hf_driver_tls *tls = &request->tls;
    struct files FILES_CLEANUP chosen;
    struct hf_error error = {""};
    init(&chosen);
    if (!tls->on || !tls->certificate[0])
        return;
    hf_tls_choose_files(request, "", &chosen.server, &error);
    (void)hf_tls_add_authorities(request, &chosen.authorities);
    if (!chosen.server.length)
        hf_strbuf_addf(out, "%s\n", error.text);
    else if (tls->accepted.exists && !covers(&chosen, tls->printed))
        hf_strbuf_addf(out, "certificate.file %s is not valid for %s\n", tls->certificate,
                       tls->printed);
    else if (tls->accepted.trusted[0] && !strstr(tls->accepted.trusted, issuer_of(&chosen).text))
        hf_strbuf_addf(
            out,
            "certificate.file %s is from an authority that certificate.ca on the owner lacks\n",
            tls->certificate);
}

bool hf_tls_add_authorities(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    /* During a renewal of the cluster key, the nodes change their authority at different times. */
    static const char *const keys[] = {"", ".before", ".offered", ".next"};
    struct files FILES_CLEANUP kept;
    struct hf_error error;
    init(&kept);
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        struct hf_authority authority;
        char path[PATH_MAX];
        hf_cut(path, sizeof(path), "%s%s", hf_cluster_key_path, keys[k]);
        if (hf_authority_open(path, &authority) == 0)
            hf_pem_add_certificate(authority.certificate, out);
        hf_authority_close(&authority);
    }
    load_kept(&request->tls, &kept);
    hf_strbuf_add(out, kept.authorities.data);
    return add_configured_authorities(&request->tls, out, &error);
}
