/* pin.h - short fingerprints of public keys, with which an API token says whom to trust. */
#ifndef HF_TLS_PIN_H
#define HF_TLS_PIN_H

#include <openssl/x509.h>

#define HF_PIN_LENGTH 24U

struct hf_pin {
    char text[HF_PIN_LENGTH + 1]; /* base64; "" = none */
};

/* The first 144 bits of the key's SHA-256 hash, so that a token has space for 16 nodes. It names
 * the key, because each node of release 0.3.0 has another certificate for the same authority.
 * certificate may be NULL. */
struct hf_pin hf_pin_of(const X509 *certificate);

#endif
