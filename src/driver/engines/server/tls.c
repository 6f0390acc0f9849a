/*
 * tls.c - provides a database server's certificate.
 *
 * Normal sequence: a start issues a certificate with a new key, or copies certificate.file. The
 * daemon repeats that with HF_OP_ENGINE_RELOAD when a renewal is due, and the server reloads it.
 * Failure modes: certificate.file is unusable (tls_files.c) -> the server never gets it, so it
 * still starts and replicates; no certificate can be issued -> the server starts without TLS. The
 * daemon warns about both.
 */
#include "driver/engines/server/tls_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <openssl/x509v3.h>

#include "base/ca.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/server/copy_member.h"
#include "tls/authority.h"

#define SERVER_FILE "tls.pem"
#define ID_LENGTH 9U
#define LIFETIME_MS (90 * HF_DAY_MS)

struct hf_tls_path hf_tls_runtime_file(const struct hf_driver_request *request, const char *name)
{
    struct hf_tls_path path = {""};
    hf_cut(path.text, sizeof(path.text), HF_SERVER_RUN "/%s/%s", request->instance, name);
    return path;
}

struct hf_tls_path hf_tls_server_file(const struct hf_driver_request *request)
{
    return hf_tls_runtime_file(request, SERVER_FILE);
}

int hf_tls_read_theirs(const struct hf_driver_request *request, const char *path,
                       struct hf_strbuf *out)
{
    char full[PATH_MAX];
    bool relative = path[0] != '/';
    hf_cut(full, sizeof(full), "%s%s%s", relative ? request->engine.data : "", relative ? "/" : "",
           path);
    return hf_pem_read(hf_theirs_open(request->engine.user, full, O_RDONLY, 0), out);
}

int hf_tls_write_runtime(const struct hf_driver_request *request, const char *name,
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
           hf_tls_read_theirs(request, path, &text) == 0;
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
        r = hf_tls_write_runtime(request, SERVER_FILE, &text);
        r = r < 0 ? r : 1;
    }
    EVP_PKEY_free(order.key);
    hf_authority_close(&authority);
    return r;
}

int hf_tls_install(const struct hf_driver_request *request, struct hf_driver_served *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP present;
    struct hf_strbuf HF_STRBUF_CLEANUP wanted;
    struct hf_error error = {""};
    int r = 0;
    hf_strbuf_init(&present);
    hf_strbuf_init(&wanted);
    (void)hf_tls_read_theirs(request, hf_tls_server_file(request).text, &present);
    hf_tls_choose_files(request, present.data, &wanted, &error);
    if (!wanted.length) {
        r = issue_if_due(request, present.data, ret);
        ret->rejected = request->tls.certificate[0];
    } else if (strcmp(wanted.data, present.data) != 0) {
        r = hf_tls_write_runtime(request, SERVER_FILE, &wanted);
        r = r < 0 ? r : 1;
    }
    const char *result =
        wanted.length && error.text[0] ? "; the server keeps its last good certificate" : "";
    if (r < 0)
        hf_error_set(&error, "cannot create the certificate %s: %s",
                     hf_tls_server_file(request).text, strerror(-r));
    hf_cut(ret->problem, sizeof(ret->problem), "%s%s", error.text,
           ret->rejected ? "; clients that verify the certificate reject this server" : result);
    return r;
}

bool hf_tls_remove(const struct hf_driver_request *request)
{
    struct hf_tls_path path = hf_tls_server_file(request);
    return access(path.text, F_OK) == 0 && hf_theirs_unlink(request->engine.user, path.text) == 0;
}

static struct hf_tls_id id_of(const X509 *authority)
{
    unsigned char digest[EVP_MAX_MD_SIZE] = {0};
    struct hf_tls_id id = {""};
    (void)X509_pubkey_digest(authority, EVP_sha256(), digest, NULL);
    hf_cut(id.text, sizeof(id.text), "%02x%02x%02x%02x ", digest[0], digest[1], digest[2],
           digest[3]);
    return id;
}

struct hf_tls_id hf_tls_root_id(const char *certificates)
{
    hf_x509_list *all = hf_pem_certificates(certificates);
    struct hf_tls_id id = {""};
    if (sk_X509_num(all) > 0)
        id = id_of(sk_X509_value(all, sk_X509_num(all) - 1));
    hf_x509_list_free(all);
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

/* The daemon passes the authority on to the replicas. */
static void publish_authority(const struct hf_driver_request *request,
                              const struct hf_strbuf *authority, struct hf_driver_served *ret)
{
    char path[HF_DRIVER_PATH_MAX], temporary[HF_DRIVER_PATH_MAX + 8];
    if (!ret->file[0] || !authority->length)
        return;
    hf_cut(path, sizeof(path), HF_TLS_AUTHORITY_FILE, request->instance);
    hf_cut(temporary, sizeof(temporary), "%s.XXXXXX", path);
    hf_cut(ret->issuer, sizeof(ret->issuer), "%s", hf_tls_root_id(authority->data).text);
    (void)hf_durable_file_write_at(AT_FDCWD, path,
                                   &(struct hf_durable_file){.data = authority->data,
                                                             .length = authority->length,
                                                             .sync = HF_FSYNC_NONE,
                                                             .unique = temporary});
}

/* An intermediate or root certificate can expire before the server's own. */
static void note_expiry(const char *authority, struct hf_driver_served *ret)
{
    hf_x509_list *all = hf_pem_certificates(authority);
    uint64_t own_ms = ret->expires_ms;
    for (int n = 0; ret->foreign && n < sk_X509_num(all); n++) {
        const X509 *one = sk_X509_value(all, n);
        if (hf_certificate_expiry_ms(one) >= ret->expires_ms)
            continue;
        ret->expires_ms = hf_certificate_expiry_ms(one);
        ret->renew_ms = hf_certificate_warning_ms(one);
    }
    hf_x509_list_free(all);
    if (ret->expires_ms == own_ms)
        return;
    char file[sizeof(ret->file)];
    memcpy(file, ret->file, sizeof(file));
    hf_cut(ret->file, sizeof(ret->file), "a CA of %s", file);
}

/* Replicas trust the cluster's authority and certificate.ca, but the strings name only one. */
static void check_printed_authority(const struct hf_driver_request *request, const char *text,
                                    struct hf_driver_served *ret)
{
    const struct hf_driver_tls *tls = &request->tls;
    const char *path = tls->clients_use_ca ? tls->ca : HF_CA_FILE;
    struct hf_strbuf HF_STRBUF_CLEANUP authorities;
    hf_strbuf_init(&authorities);
    bool foreign = ret->file[0];
    if (ret->problem[0] || foreign == tls->clients_use_ca ||
        hf_pem_read_file(path, &authorities) < 0 ||
        !hf_certificate_verify_text(text, authorities.data, NULL))
        return;
    hf_cut(ret->problem, sizeof(ret->problem),
           "the strings of `holdfast databases` name %s, which does not verify the server; %s",
           path,
           foreign ? "name its certificate in certificate.file"
                   : "it has a certificate from the cluster, so remove certificate.ca");
}

static void judge_served(const struct hf_driver_request *request, const char *text, X509 *first,
                         struct hf_driver_served *ret)
{
    const char *name = ret->file[0] ? ret->file : "the certificate";
    struct hf_strbuf HF_STRBUF_CLEANUP authorities;
    struct hf_strbuf HF_STRBUF_CLEANUP path;
    hf_strbuf_init(&authorities);
    hf_strbuf_init(&path);
    (void)hf_tls_add_authorities(request, &authorities);
    const char *why = hf_certificate_verify_text(text, authorities.data, &path);
    bool named = hf_certificate_covers(first, request->tls.printed);
    list_ids(authorities.data, ret->trusted, sizeof(ret->trusted));
    publish_authority(request, &path, ret);
    ret->rejected |= why || !named;
    if (!why)
        ret->verify =
            hf_certificate_covers(first, request->tls.verified) ? HF_VERIFY_FULL : HF_VERIFY_ISSUER;
    if (why && !ret->problem[0])
        hf_cut(ret->problem, sizeof(ret->problem),
               "replicas and the strings of `holdfast databases` cannot verify %s (%s)%s", name,
               why, ret->file[0] ? "; set certificate.ca to its authority" : "");
    if (!named && !ret->problem[0])
        hf_cut(ret->problem, sizeof(ret->problem),
               "the strings of `holdfast databases` need a certificate for %s; replace %s, or set "
               "network_name to a name that it has",
               request->tls.printed, name);
    check_printed_authority(request, text, ret);
    note_expiry(path.data, ret);
}

void hf_tls_describe(const struct hf_driver_request *request, const char *path,
                     struct hf_driver_served *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    ret->config = request->tls.config;
    if (!path[0] || hf_tls_read_theirs(request, path, &text) < 0)
        return;
    hf_x509_list *chain = hf_pem_certificates(text.data);
    X509 *first = sk_X509_value(chain, 0);
    bool ours = strcmp(path, hf_tls_server_file(request).text) == 0;
    bool copied = ours && strncmp(text.data, HF_TLS_COPIED, strlen(HF_TLS_COPIED)) == 0;
    ret->expires_ms = first ? hf_certificate_expiry_ms(first) : 0;
    if (first && (copied || !ours)) {
        hf_cut(ret->file, sizeof(ret->file), "%s", copied ? request->tls.certificate : path);
        ret->foreign = !strstr(path, "ssl-cert-snakeoil");
        ret->renew_ms = hf_certificate_warning_ms(first);
    }
    if (first && request->tls.on)
        judge_served(request, text.data, first, ret);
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
