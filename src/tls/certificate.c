/* certificate.c - creates and inspects X.509 certificates. Keys are P-256, which all drivers take.
 */
#include "tls/certificate.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/clock.h"

#define NAME_BYTES 256U
#define COMMON_NAME_MAX 64U
#define BACKDATED_S 86400L /* for clients whose clocks are behind */
#define WARNING_MS (30 * HF_DAY_MS)

EVP_PKEY *hf_key_generate(void)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, NULL);
    if (context && EVP_PKEY_keygen_init(context) > 0 &&
        EVP_PKEY_CTX_set_ec_paramgen_curve_nid(context, NID_X9_62_prime256v1) > 0)
        (void)EVP_PKEY_keygen(context, &key);
    EVP_PKEY_CTX_free(context);
    return key;
}

static bool next_name(const char **rest, char ret[NAME_BYTES])
{
    *rest += strspn(*rest, ",");
    size_t length = strcspn(*rest, ",");
    (void)snprintf(ret, NAME_BYTES, "%.*s", (int)length, *rest);
    *rest += length;
    return length > 0;
}

static bool is_address(const char *name)
{
    struct in6_addr unused;
    return inet_pton(AF_INET, name, &unused) == 1 || inet_pton(AF_INET6, name, &unused) == 1;
}

static bool extend(X509 *certificate, X509 *issuer, int what, const char *value)
{
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer ? issuer : certificate, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, what, value);
    bool added = extension && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return added;
}

static bool describe_server(X509 *certificate, const struct hf_certificate_order *order)
{
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    char name[NAME_BYTES];
    hf_strbuf_init(&names);
    for (const char *rest = order->names; next_name(&rest, name);) {
        if (is_address(name))
            hf_strbuf_addf(&names, ",IP:%s", name);
        if (!is_address(name) || order->addresses_as_names)
            hf_strbuf_addf(&names, ",DNS:%s", name);
    }
    return names.length && hf_strbuf_ok(&names) &&
           X509_gmtime_adj(X509_getm_notBefore(certificate), -BACKDATED_S) &&
           X509_gmtime_adj(X509_getm_notAfter(certificate), (long)(order->lifetime_ms / 1000)) &&
           extend(certificate, NULL, NID_basic_constraints, "critical,CA:FALSE") &&
           extend(certificate, NULL, NID_ext_key_usage, "serverAuth") &&
           extend(certificate, NULL, NID_subject_alt_name, names.data + 1);
}

static bool describe_authority(X509 *certificate)
{
    return ASN1_TIME_set_string_X509(X509_getm_notBefore(certificate), "20200101000000Z") &&
           ASN1_TIME_set_string_X509(X509_getm_notAfter(certificate), "21000101000000Z") &&
           extend(certificate, NULL, NID_basic_constraints, "critical,CA:TRUE") &&
           extend(certificate, NULL, NID_key_usage, "critical,keyCertSign,cRLSign");
}

static bool add_to_subject(X509 *certificate, const char *field, const char *text)
{
    return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_ASC,
                                      (const uint8_t *)text, (int)strnlen(text, COMMON_NAME_MAX),
                                      -1, 0);
}

X509 *hf_certificate_create(const struct hf_certificate_order *order)
{
    X509 *certificate = X509_new();
    X509 *issuer = order->issuer ? order->issuer : certificate;
    BIGNUM *serial = BN_new();
    bool root = !order->names && !order->issuer;
    /* The issuer is identified by its key alone, because the CA certificates of release 0.3.0 have
     * random serial numbers. */
    bool whole =
        certificate && serial && order->key && X509_set_version(certificate, 2 /* X.509 v3 */) &&
        (root ? BN_one(serial) : BN_rand(serial, 127, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY)) &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) &&
        add_to_subject(certificate, "O", order->organization) &&
        add_to_subject(certificate, "CN", order->common_name) &&
        X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) &&
        X509_set_pubkey(certificate, order->key) &&
        (order->names ? describe_server(certificate, order) : describe_authority(certificate)) &&
        extend(certificate, NULL, NID_subject_key_identifier, "hash") &&
        (!order->issuer || extend(certificate, issuer, NID_authority_key_identifier, "keyid")) &&
        X509_sign(certificate, order->issuer ? order->issuer_key : order->key, EVP_sha256()) > 0;
    BN_free(serial);
    if (whole)
        return certificate;
    X509_free(certificate);
    return NULL;
}

static uint64_t time_ms(const ASN1_TIME *time)
{
    struct tm fields = {0};
    time_t seconds = ASN1_TIME_to_tm(time, &fields) ? timegm(&fields) : 0;
    return seconds > 0 ? (uint64_t)seconds * 1000 : 1;
}

uint64_t hf_certificate_expiry_ms(const X509 *certificate)
{
    return time_ms(X509_get0_notAfter(certificate));
}

uint64_t hf_certificate_warning_ms(const X509 *certificate)
{
    uint64_t begin_ms = time_ms(X509_get0_notBefore(certificate));
    uint64_t end_ms = hf_certificate_expiry_ms(certificate);
    uint64_t quarter_ms = end_ms > begin_ms ? (end_ms - begin_ms) / 4 : 0;
    return end_ms - (quarter_ms < WARNING_MS ? quarter_ms : WARNING_MS);
}

bool hf_certificate_covers(X509 *certificate, const char *names)
{
    char name[NAME_BYTES];
    while (next_name(&names, name)) {
        if ((is_address(name) ? X509_check_ip_asc(certificate, name, 0)
                              : X509_check_host(certificate, name, 0, 0, NULL)) != 1)
            return false;
    }
    return true;
}

static const char *verify(hf_x509_list *chain, hf_x509_list *trusted, struct hf_strbuf *out_path)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    int result = X509_V_ERR_UNSPECIFIED;
    for (int n = 0; store && n < sk_X509_num(trusted); n++)
        (void)X509_STORE_add_cert(store, sk_X509_value(trusted, n));
    if (store && context && sk_X509_num(chain) > 0 &&
        X509_STORE_CTX_init(context, store, sk_X509_value(chain, 0), chain) &&
        X509_STORE_CTX_set_default(context, "ssl_server") && X509_verify_cert(context) >= 0)
        result = X509_STORE_CTX_get_error(context);
    hf_x509_list *path =
        out_path && result == X509_V_OK ? X509_STORE_CTX_get0_chain(context) : NULL;
    for (int n = sk_X509_num(path) > 1; n < sk_X509_num(path); n++)
        hf_pem_add_certificate(sk_X509_value(path, n), out_path);
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    ERR_clear_error();
    return result == X509_V_OK ? NULL : X509_verify_cert_error_string(result);
}

const char *hf_certificate_verify(hf_x509_list *chain, hf_x509_list *trusted)
{
    return verify(chain, trusted, NULL);
}

const char *hf_certificate_verify_text(const char *chain, const char *trusted,
                                       struct hf_strbuf *out_path)
{
    hf_x509_list *served = hf_pem_certificates(chain);
    hf_x509_list *authorities = hf_pem_certificates(trusted);
    const char *why = verify(served, authorities, out_path);
    hf_x509_list_free(served);
    hf_x509_list_free(authorities);
    return why;
}
