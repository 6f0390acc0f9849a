/* certificate.h - fetches the certificate that a node presents, for trust on first use. */
#ifndef HF_GUARD_CERTIFICATE_H
#define HF_GUARD_CERTIFICATE_H

#include "base/error.h"
#include "base/strbuf.h"

/* Appends it as PEM. node is host:port. Verifies nothing, and sends the node no request. Waits for
 * the replacement of a provisional certificate, and fails if there is none. */
bool hf_guard_certificate_fetch(const char *node, struct hf_strbuf *pem, struct hf_error *error);

#endif
