/* certificate.h - fetches the certificate to trust for a node. */
#ifndef HF_GUARD_CERTIFICATE_H
#define HF_GUARD_CERTIFICATE_H

#include "base/error.h"
#include "base/strbuf.h"

enum hf_guard_fetched {
    HF_FETCHED_TRUSTED,
    HF_FETCHED_NOTHING, /* no handshake, or only a provisional certificate */
    HF_FETCHED_UNKNOWN, /* no certificate has one of the fingerprints */
};

/* Appends the fingerprints (tls/pin.h) in an API token. Tokens of release 0.3.0 have none. */
void hf_guard_token_pins(const char *token, struct hf_strbuf *pins);

/* Appends to `pem` the certificate in the node's chain that has one of the pins, unless it is there
 * already. With pins "", trusts on first use. node is host:port. Sends the node no request, and
 * does not verify the chain. Waits for a certificate that holdfastd is about to replace. */
enum hf_guard_fetched hf_guard_certificate_fetch(const char *node, const char *pins,
                                                 struct hf_strbuf *pem, struct hf_error *error);

#endif
