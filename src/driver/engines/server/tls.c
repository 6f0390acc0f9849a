/*
 * tls.c - provides a database server's certificate.
 *
 * Normal sequence: a start issues a certificate with a new key, or copies certificate.file. The
 * daemon repeats that with HF_OP_ENGINE_RELOAD when a renewal is due, and the server reloads it.
 * Failure modes: certificate.file is missing, damaged or expired -> the server never gets it, so it
 * still starts and replicates; no certificate can be issued -> the server starts without TLS. The
 * daemon warns about both.
 */
#include "driver/engines/server/tls.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <openssl/x509v3.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/server/copy_member.h"
#include "tls/authority.h"

#define SERVER_FILE "tls.pem"
#define TRUST_FILE "tls-ca.crt"
#define IDS_FILE HF_SERVER_RUN "/%s.trusted" /* of the authorities in TRUST_FILE */
#define ID_LENGTH 9U
#define IDS_MAX 128U
#define LIFETIME_MS (90 * HF_DAY_MS)
#define COPIED "#certificate.file\n" /* begins a copy of the administrator's files */

static struct hf_tls_path runtime_file(const struct hf_driver_request *request, const char *name)
{
    struct hf_tls_path path = {""};
    hf_cut(path.text, sizeof(path.text), HF_SERVER_RUN "/%s/%s", request->instance, name);
    return path;
}

struct hf_tls_path hf_tls_server_file(const struct hf_driver_request *request)
{
    return runtime_file(request, SERVER_FILE);
}

/* Reads as the server's user. A relative path is below the data directory. */
static int read_theirs(const struct hf_driver_request *request, const char *path,
                       struct hf_strbuf *out)
{
    char full[PATH_MAX];
    bool relative = path[0] != '/';
    hf_cut(full, sizeof(full), "%s%s%s", relative ? request->engine.data : "", relative ? "/" : "",
           path);
    return hf_pem_read(hf_theirs_open(request->engine.user, full, O_RDONLY, 0), out);
}

static int write_runtime(const struct hf_driver_request *request, const char *name,
                         const struct hf_strbuf *text)
{
    struct hf_process_user user;
    int r = hf_strbuf_ok(text) ? hf_process_find_user(request->engine.user, &user) : -EIO;
    return r < 0 ? r : hf_server_write_own(request->instance, &user, name, text);
}

/* Debian's packages set up a self-signed certificate that no client verifies. */
bool hf_tls_is_own(const struct hf_driver_request *request, const char *path)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    return path[0] && !request->tls.certificate[0] && !strstr(path, "ssl-cert-snakeoil") &&
           read_theirs(request, path, &text) == 0;
}

/* ---- The administrator's files ---- */

static bool read_configured(const char *key, const char *path, struct hf_strbuf *out,
                            struct hf_error *error)
{
    int r = hf_pem_read_file(path, out);
    hf_strbuf_add(out, "\n");
    if (r < 0)
        hf_error_set(error, "certificate.%s %s: %s", key, path, strerror(-r));
    return r == 0;
}

static const char *judge(X509 *certificate, EVP_PKEY *key)
{
    if (!certificate)
        return "contains no PEM certificate";
    if (!key)
        return "has no PEM private key without a passphrase; check certificate.key";
    if (X509_check_private_key(certificate, key) != 1)
        return "does not match the private key; the server's certificate must come first";
    if (EVP_PKEY_security_bits(key) < 112)
        return "has a key that is too short";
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
    const char *wrong = judge(sk_X509_value(chain, 0), key);
    if (wrong)
        hf_error_set(error, "certificate.file %s %s", tls->certificate, wrong);
    hf_strbuf_add(out, COPIED);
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

/* Returns NULL, or why a replica that trusts `authorities` would reject the certificates. */
static const char *verify(const char *certificates, const char *authorities)
{
    hf_x509_list *chain = hf_pem_certificates(certificates);
    hf_x509_list *trusted = hf_pem_certificates(authorities);
    const char *why = hf_certificate_verify(chain, trusted);
    hf_x509_list_free(chain);
    hf_x509_list_free(trusted);
    return why;
}

/* With certificate.ca, replicas verify the server, so they must be able to. */
static bool load_configured(const struct hf_driver_tls *tls, struct hf_strbuf *out,
                            struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP authorities;
    hf_strbuf_init(&authorities);
    if (!add_configured_authorities(tls, &authorities, error))
        return false;
    if (!tls->certificate[0] || !render_configured(tls, out, error))
        return !tls->certificate[0];
    const char *why = tls->ca[0] ? verify(out->data, authorities.data) : NULL;
    if (why)
        hf_error_set(error, "certificate.file %s cannot be verified with %s: %s", tls->certificate,
                     tls->ca, why);
    return !why;
}

void hf_tls_examine(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_error error;
    hf_strbuf_init(&text);
    if (!load_configured(&request->tls, &text, &error))
        hf_strbuf_addf(out, "%s\n", error.text);
}

/* ---- The server's file ---- */

static struct hf_certificate_order order_of(const struct hf_driver_request *request)
{
    return (struct hf_certificate_order){
        .common_name = request->instance,
        .names = request->tls.names,
        .addresses_as_names = true,
        .lifetime_ms = request->tls.lifetime_ms ? request->tls.lifetime_ms : LIFETIME_MS};
}

static int issue_if_due(const struct hf_driver_request *request, const char *present,
                        struct hf_driver_served *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_authority authority;
    struct hf_certificate_order order = order_of(request);
    hf_strbuf_init(&text);
    int r = hf_authority_open(hf_cluster_key_path, &authority);
    ret->renew_ms = r < 0 ? 0 : hf_authority_renewal_ms(&authority, &order, present);
    if (r == 0 && ret->renew_ms <= hf_wall_ms()) {
        order.key = hf_key_generate();
        hf_pem_add_key(order.key, &text);
        hf_authority_issue(&authority, order, &text);
        ret->renew_ms = hf_authority_renewal_ms(&authority, &order, text.data);
        r = write_runtime(request, SERVER_FILE, &text);
        r = r < 0 ? r : 1;
    }
    EVP_PKEY_free(order.key);
    hf_authority_close(&authority);
    return r;
}

static bool is_valid_copy(const char *text)
{
    hf_x509_list *chain = hf_pem_certificates(text);
    bool valid = strncmp(text, COPIED, strlen(COPIED)) == 0 && sk_X509_num(chain) > 0 &&
                 hf_certificate_expiry_ms(sk_X509_value(chain, 0)) > hf_wall_ms();
    hf_x509_list_free(chain);
    return valid;
}

int hf_tls_install(const struct hf_driver_request *request, struct hf_driver_served *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP present;
    struct hf_strbuf HF_STRBUF_CLEANUP wanted;
    struct hf_error error = {""};
    bool fallback = false;
    int r = 0;
    hf_strbuf_init(&present);
    hf_strbuf_init(&wanted);
    (void)read_theirs(request, hf_tls_server_file(request).text, &present);
    bool usable = load_configured(&request->tls, &wanted, &error);
    if (!request->tls.certificate[0] || (!usable && !is_valid_copy(present.data))) {
        r = issue_if_due(request, present.data, ret);
        fallback = request->tls.certificate[0];
    } else if (usable && strcmp(wanted.data, present.data) != 0) {
        r = write_runtime(request, SERVER_FILE, &wanted);
        r = r < 0 ? r : 1;
    }
    if (r < 0)
        hf_error_set(&error, "cannot create the certificate %s: %s",
                     hf_tls_server_file(request).text, strerror(-r));
    hf_cut(ret->problem, sizeof(ret->problem), "%s%s", error.text,
           fallback ? "; clients that verify the certificate reject this server" : "");
    return r;
}

bool hf_tls_remove(const struct hf_driver_request *request)
{
    struct hf_tls_path path = hf_tls_server_file(request);
    return access(path.text, F_OK) == 0 && hf_theirs_unlink(request->engine.user, path.text) == 0;
}

struct id {
    char text[ID_LENGTH + 1];
};

static struct id id_of(const X509 *authority)
{
    unsigned char digest[EVP_MAX_MD_SIZE] = {0};
    struct id id = {""};
    (void)X509_pubkey_digest(authority, EVP_sha256(), digest, NULL);
    hf_cut(id.text, sizeof(id.text), "%02x%02x%02x%02x ", digest[0], digest[1], digest[2],
           digest[3]);
    return id;
}

/* ret stays empty if there are too many. */
static void list_ids(const char *authorities, char *ret, size_t size)
{
    hf_x509_list *all = hf_pem_certificates(authorities);
    size_t count = sk_X509_num(all) > 0 ? (size_t)sk_X509_num(all) : 0;
    ret[0] = '\0';
    for (size_t n = 0; n < count && count * ID_LENGTH < size; n++)
        memcpy(ret + n * ID_LENGTH, id_of(sk_X509_value(all, (int)n)).text, ID_LENGTH + 1);
    hf_x509_list_free(all);
}

/* The daemon compares these between the nodes, whose certificate.ca files can differ. */
static void list_authorities(hf_x509_list *chain, const char *authorities,
                             struct hf_driver_served *ret)
{
    hf_x509_list *trusted = hf_pem_certificates(authorities);
    int count = sk_X509_num(trusted);
    int top = 0;
    list_ids(authorities, ret->trusted, sizeof(ret->trusted));
    for (int n = 0; n < count; n++) {
        X509 *authority = sk_X509_value(trusted, n);
        for (int c = top; ret->file[0] && c < sk_X509_num(chain); c++) {
            if (X509_check_issued(authority, sk_X509_value(chain, c)) == X509_V_OK) {
                hf_cut(ret->issuer, sizeof(ret->issuer), "%s", id_of(authority).text);
                top = c;
            }
        }
    }
    hf_x509_list_free(trusted);
}

static void judge_served(const struct hf_driver_request *request, const char *text,
                         hf_x509_list *chain, struct hf_driver_served *ret)
{
    X509 *first = sk_X509_value(chain, 0);
    struct hf_strbuf HF_STRBUF_CLEANUP authorities;
    hf_strbuf_init(&authorities);
    (void)read_theirs(request, runtime_file(request, TRUST_FILE).text, &authorities);
    const char *why = verify(text, authorities.data);
    list_authorities(chain, authorities.data, ret);
    if (!why)
        ret->verify =
            hf_certificate_covers(first, request->tls.verified) ? HF_VERIFY_FULL : HF_VERIFY_ISSUER;
    else if (!ret->problem[0])
        hf_cut(ret->problem, sizeof(ret->problem),
               "replicas and the strings of `holdfast databases` cannot verify %s (%s)%s",
               ret->file[0] ? ret->file : "the certificate", why,
               ret->file[0] ? "; set certificate.ca to its authority" : "");
}

void hf_tls_describe(const struct hf_driver_request *request, const char *path,
                     struct hf_driver_served *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!path[0] || read_theirs(request, path, &text) < 0)
        return;
    hf_x509_list *chain = hf_pem_certificates(text.data);
    X509 *first = sk_X509_value(chain, 0);
    bool ours = strcmp(path, hf_tls_server_file(request).text) == 0;
    bool copied = ours && strncmp(text.data, COPIED, strlen(COPIED)) == 0;
    ret->expires_ms = first ? hf_certificate_expiry_ms(first) : 0;
    if (first && (copied || !ours)) {
        hf_cut(ret->file, sizeof(ret->file), "%s", copied ? request->tls.certificate : path);
        ret->foreign = !strstr(path, "ssl-cert-snakeoil");
        ret->renew_ms = hf_certificate_warning_ms(first);
    }
    if (first && request->tls.on)
        judge_served(request, text.data, chain, ret);
    hf_x509_list_free(chain);
}

/* Names like AES128-SHA stand for RSA suites too. */
static bool allows_only_rsa(const char *list)
{
    bool any = false;
    for (size_t length = 0; *(list += strspn(list, ":, ")); list += length) {
        length = strcspn(list, ":, ");
        if (strchr("!+-@", *list) || strncmp(list, "TLS_", 4) == 0)
            continue;
        if (!memmem(list, length, "RSA", 3) &&
            (strncmp(list, "AES", 3) != 0 || !memchr(list, '-', length)))
            return false;
        any = true;
    }
    return any;
}

void hf_tls_check_ciphers(const struct hf_driver_request *request, const char *list,
                          struct hf_driver_served *ret)
{
    if (request->tls.on && !ret->problem[0] && !ret->file[0] && allows_only_rsa(list))
        hf_cut(ret->problem, sizeof(ret->problem),
               "TLS 1.2 clients cannot connect, because the server's cipher list needs an RSA key; "
               "add ECDSA suites, such as ECDHE-ECDSA-AES256-GCM-SHA384");
}

/* ---- What a replica verifies ---- */

/* A starting member has not reported its authorities yet, so hf_tls_policy checks them itself. */
static void write_ids(const struct hf_driver_request *request, const char *authorities)
{
    char ids[IDS_MAX], path[HF_DRIVER_PATH_MAX], temporary[HF_DRIVER_PATH_MAX + 8];
    hf_cut(path, sizeof(path), IDS_FILE, request->instance);
    hf_cut(temporary, sizeof(temporary), "%s.XXXXXX", path);
    list_ids(authorities, ids, sizeof(ids));
    if (!request->tls.ca[0])
        (void)unlink(path);
    else
        (void)hf_durable_file_write_at(
            AT_FDCWD, path,
            &(struct hf_durable_file){
                .data = ids, .length = strlen(ids), .sync = HF_FSYNC_NONE, .unique = temporary});
}

void hf_tls_trust(const struct hf_driver_request *request)
{
    /* During a renewal of the cluster key, the nodes change their authority at different times. */
    static const char *const keys[] = {"", ".before", ".offered", ".next"};
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_error error;
    hf_strbuf_init(&text);
    if (!request->tls.on)
        return;
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        struct hf_authority authority;
        char path[PATH_MAX];
        hf_cut(path, sizeof(path), "%s%s", hf_cluster_key_path, keys[k]);
        if (hf_authority_open(path, &authority) == 0)
            hf_pem_add_certificate(authority.certificate, &text);
        hf_authority_close(&authority);
    }
    /* A file that has become unusable must not cut the replica off. hf_tls_install reports it. */
    if ((add_configured_authorities(&request->tls, &text, &error) ||
         access(runtime_file(request, TRUST_FILE).text, F_OK) < 0) &&
        write_runtime(request, TRUST_FILE, &text) == 0)
        write_ids(request, text.data);
}

struct hf_tls_policy hf_tls_policy(const struct hf_driver_request *request, const char *address)
{
    struct hf_tls_policy policy = {.on = request->tls.on,
                                   .verify = request->tls.on ? HF_VERIFY_FULL : HF_VERIFY_NOTHING,
                                   .authorities = runtime_file(request, TRUST_FILE)};
    char path[HF_DRIVER_PATH_MAX];
    char text[24] = "", ids[IDS_MAX];
    hf_cut(path, sizeof(path), HF_TLS_POLICY_FILE, request->instance);
    bool site_trusted = request->tls.ca[0];
    if (hf_file_text(path, text, sizeof(text)) >= 3) {
        policy.on = text[0] == '1';
        policy.verify = (enum hf_verify)(text[1] - '0');
        site_trusted = text[2] == '1';
    }
    hf_cut(path, sizeof(path), IDS_FILE, request->instance);
    if (strlen(text) > 3 && hf_file_text(path, ids, sizeof(ids)) > 0 && !strstr(ids, text + 3))
        policy.verify = HF_VERIFY_NOTHING;
    if (address[0] && strcmp(address, request->copy.site) == 0) /* no commit waits for that link */
        policy.verify = site_trusted && policy.on ? HF_VERIFY_FULL : HF_VERIFY_NOTHING;
    return policy;
}
