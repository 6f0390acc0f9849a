/* signature.c - deterministic ECDSA (RFC 6979) from GnuTLS. OpenSSL has it only from 3.2 on. */
#include "tls/signature.h"

#include <gnutls/abstract.h>

/* The caller frees the DER form of the signature with gnutls_free(). */
static bool sign(X509 *certificate, EVP_PKEY *key, gnutls_datum_t *ret)
{
    gnutls_privkey_t signer = NULL;
    uint8_t *secret = NULL;
    uint8_t *contents = NULL;
    /* GnuTLS imports only a key that includes its public part. */
    int secret_length =
        EVP_PKEY_set_int_param(key, "include-public", 1) ? i2d_PrivateKey(key, &secret) : 0;
    int length = i2d_re_X509_tbs(certificate, &contents);
    bool done =
        secret_length > 0 && length > 0 && gnutls_privkey_init(&signer) == 0 &&
        gnutls_privkey_import_x509_raw(signer, &(gnutls_datum_t){secret, (unsigned)secret_length},
                                       GNUTLS_X509_FMT_DER, NULL, 0) == 0 &&
        gnutls_privkey_sign_data(signer, GNUTLS_DIG_SHA256, GNUTLS_PRIVKEY_FLAG_REPRODUCIBLE,
                                 &(gnutls_datum_t){contents, (unsigned)length}, ret) == 0;
    gnutls_privkey_deinit(signer);
    OPENSSL_clear_free(secret, secret_length > 0 ? (size_t)secret_length : 0);
    OPENSSL_free(contents);
    return done;
}

/* The copy has no cached fingerprint. */
X509 *hf_signature_make_repeatable(X509 *certificate, EVP_PKEY *key)
{
    union {
        const ASN1_BIT_STRING *got;
        ASN1_BIT_STRING *writable;
    } field = {NULL};
    gnutls_datum_t signature = {0};
    X509 *copy = NULL;
    if (certificate && sign(certificate, key, &signature)) {
        X509_get0_signature(&field.got, NULL, certificate);
        if (ASN1_BIT_STRING_set(field.writable, signature.data, (int)signature.size))
            copy = X509_dup(certificate);
    }
    gnutls_free(signature.data);
    X509_free(certificate);
    return copy;
}
