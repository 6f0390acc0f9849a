/* supplied.c - checks the administrator's certificate, and falls back to the last good one. */
#include "web/supplied.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <openssl/x509v3.h>

#include "base/cut.h"
#include "base/durable_file.h"
#include "tls/chain.h"
#include "web/certificate.h"

#define NAME_BYTES 256

struct text {
    char text[PATH_MAX + 16];
};

static struct text copy_path(const char *state)
{
    struct text path = {""};
    hf_cut(path.text, sizeof(path.text), "%s/" HF_WEB_LAST_GOOD, state);
    return path;
}

/* The first line of the copy. A copy of another file than the configured one is not used. */
static struct text heading(const struct hf_web_settings *settings)
{
    struct text line = {""};
    hf_cut(line.text, sizeof(line.text), "Copy of %s\n", settings->certificate);
    return line;
}

static hf_x509_list *issuers_of(SSL_CTX *tls)
{
    hf_x509_list *issuers = NULL;
    (void)SSL_CTX_get0_chain_certs(tls, &issuers);
    return issuers;
}

X509 *hf_web_chain_end(SSL_CTX *tls)
{
    hf_x509_list *issuers = issuers_of(tls);
    int count = sk_X509_num(issuers);
    return count > 0 ? sk_X509_value(issuers, count - 1) : SSL_CTX_get0_certificate(tls);
}

/* The clients' authorities are unknown, so any certificate in the file can end the chain. Returns
 * NULL, or OpenSSL's reason. */
static const char *verify(SSL_CTX *tls)
{
    X509 *certificate = SSL_CTX_get0_certificate(tls);
    hf_x509_list *issuers = issuers_of(tls);
    if (sk_X509_num(issuers) > 0)
        return hf_chain_verify(certificate, NULL, issuers);
    hf_x509_list *itself = sk_X509_new_null();
    (void)sk_X509_push(itself, certificate);
    const char *reason = hf_chain_verify(certificate, NULL, itself);
    sk_X509_free(itself);
    return reason;
}

static bool has_intermediate(SSL_CTX *tls)
{
    X509 *first = sk_X509_value(issuers_of(tls), 0);
    return first && X509_NAME_cmp(X509_get_issuer_name(first), X509_get_subject_name(first)) != 0;
}

/* "" unless it is a host name or an IP address. */
static void format_name(const GENERAL_NAME *name, char ret[NAME_BYTES])
{
    int type = 0;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    ret[0] = '\0';
    if (type == GEN_DNS)
        hf_cut(ret, NAME_BYTES, "%.*s", ASN1_STRING_length(value), ASN1_STRING_get0_data(value));
    else if (type == GEN_IPADD && ASN1_STRING_length(value) == sizeof(struct in_addr))
        (void)inet_ntop(AF_INET, ASN1_STRING_get0_data(value), ret, NAME_BYTES);
    else if (type == GEN_IPADD && ASN1_STRING_length(value) == sizeof(struct in6_addr))
        (void)inet_ntop(AF_INET6, ASN1_STRING_get0_data(value), ret, NAME_BYTES);
}

/* Finds a name of `previous` for which `certificate` is not valid. */
static bool lacks_name(X509 *certificate, X509 *previous, char ret[NAME_BYTES])
{
    GENERAL_NAMES *names = X509_get_ext_d2i(previous, NID_subject_alt_name, NULL, NULL);
    bool lacks = !names &&
                 X509_NAME_get_text_by_NID(X509_get_subject_name(previous), NID_commonName, ret,
                                           NAME_BYTES) > 0 &&
                 hf_certificate_covers(previous, ret) && !hf_certificate_covers(certificate, ret);
    for (int n = 0; !lacks && n < sk_GENERAL_NAME_num(names); n++) {
        format_name(sk_GENERAL_NAME_value(names, n), ret);
        lacks = hf_certificate_covers(previous, ret) && !hf_certificate_covers(certificate, ret);
    }
    GENERAL_NAMES_free(names);
    return lacks;
}

/* `previous` is the last good certificate if that is still valid, or NULL. */
static bool is_good(SSL_CTX *tls, SSL_CTX *previous, const char *path, struct hf_error *problem)
{
    char name[NAME_BYTES] = "";
    const char *reason = verify(tls);
    if (reason)
        hf_error_set(problem, "clients would reject %s: %s", path, reason);
    else if (previous && has_intermediate(previous) && sk_X509_num(issuers_of(tls)) <= 0)
        hf_error_set(problem, "%s has no intermediate certificate, unlike the previous file", path);
    else if (previous &&
             lacks_name(SSL_CTX_get0_certificate(tls), SSL_CTX_get0_certificate(previous), name))
        hf_error_set(problem, "%s is not valid for %s, unlike the previous certificate", path,
                     name);
    else
        return true;
    return false;
}

static SSL_CTX *load_copy(const struct hf_web_settings *settings, const char *state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct text path = copy_path(state);
    struct text first = heading(settings);
    hf_strbuf_init(&text);
    return hf_pem_read_file(path.text, &text) == 0 &&
                   strncmp(text.data, first.text, strlen(first.text)) == 0
               ? hf_web_tls_load(path.text, path.text, NULL)
               : NULL;
}

SSL_CTX *hf_web_supplied(const struct hf_web_settings *settings, const char *state,
                         struct hf_error *problem)
{
    const char *path = settings->certificate;
    problem->text[0] = '\0';
    SSL_CTX *tls = hf_web_tls_load(path, settings->key[0] ? settings->key : path, problem);
    SSL_CTX *copy = load_copy(settings, state);
    SSL_CTX *valid_copy = copy && !verify(copy) ? copy : NULL;
    bool use_files = tls && (is_good(tls, valid_copy, path, problem) || !valid_copy);
    SSL_CTX_free(use_files ? copy : tls);
    return use_files ? tls : copy;
}

int hf_web_supplied_keep(SSL_CTX *tls, const struct hf_web_settings *settings, const char *state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP stored;
    struct text path = copy_path(state);
    hf_strbuf_init(&text);
    hf_strbuf_init(&stored);
    if (!tls)
        return unlink(path.text) == 0 || errno == ENOENT ? 0 : -errno;
    hf_x509_list *issuers = issuers_of(tls);
    hf_strbuf_add(&text, heading(settings).text);
    hf_pem_add_certificate(SSL_CTX_get0_certificate(tls), &text);
    for (int n = 0; n < sk_X509_num(issuers); n++)
        hf_pem_add_certificate(sk_X509_value(issuers, n), &text);
    hf_pem_add_key(SSL_CTX_get0_privatekey(tls), &text);
    if (!hf_strbuf_ok(&text))
        return -ENOMEM;
    if (hf_pem_read_file(path.text, &stored) == 0 && strcmp(stored.data, text.data) == 0)
        return 0;
    return hf_durable_file_write(path.text, text.data, text.length, 0600);
}
