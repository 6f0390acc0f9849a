/* signature.h - signs a certificate so that every node gets the same bytes. */
#ifndef HF_TLS_SIGNATURE_H
#define HF_TLS_SIGNATURE_H

#include "tls/pem.h"

/* Takes a self-signed certificate of the P-256 key `key`, with SHA-256, and frees it. Returns a
 * copy whose signature depends only on its contents and that key, or NULL after a failure. */
X509 *hf_signature_make_repeatable(X509 *certificate, EVP_PKEY *key);

#endif
