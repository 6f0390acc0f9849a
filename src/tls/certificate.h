/* certificate.h - creates and inspects X.509 certificates. Times are wall clock milliseconds. */
#ifndef HF_TLS_CERTIFICATE_H
#define HF_TLS_CERTIFICATE_H

#include "tls/pem.h"

#define HF_DAY_MS UINT64_C(86400000)

struct hf_certificate_order {
    const char *organization, *common_name;
    /* Host names and addresses, separated by commas. NULL makes it a CA certificate, which does not
     * expire in this century. */
    const char *names;
    bool addresses_as_names; /* libpq before 15 ignores addresses; browsers may reject this */
    uint64_t lifetime_ms;
    EVP_PKEY *key;
    X509 *issuer; /* NULL = self-signed */
    EVP_PKEY *issuer_key;
};

/* Both return NULL after a failure. The caller frees the result. */
EVP_PKEY *hf_key_generate(void);
X509 *hf_certificate_create(const struct hf_certificate_order *order);

uint64_t hf_certificate_expiry_ms(const X509 *certificate);
/* When to warn about a certificate that Holdfast cannot renew: 30 days before its expiry, or when a
 * quarter of a short lifetime is left. */
uint64_t hf_certificate_warning_ms(const X509 *certificate);

/* Whether it is valid for each of these names and addresses, separated by commas. */
bool hf_certificate_covers(X509 *certificate, const char *names);

/* Verifies a server's chain, its own certificate first. Returns NULL, or OpenSSL's reason. */
const char *hf_certificate_verify(hf_x509_list *chain, hf_x509_list *trusted);
/* The same for PEM texts. On success, it appends the certificates that a client needs to verify
 * this server to `out_path`, if that is not NULL. The root comes last. */
const char *hf_certificate_verify_text(const char *chain, const char *trusted,
                                       struct hf_strbuf *out_path);

#endif
