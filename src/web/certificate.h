/*
 * certificate.h - with what this node shows itself: the administrator's certificate, or one that it
 * signs itself at its first start and keeps, so that a browser is asked once.
 */
#ifndef HF_WEB_CERTIFICATE_H
#define HF_WEB_CERTIFICATE_H

#include <openssl/ssl.h>

#include "base/strbuf.h"
#include "web/settings.h"

/* state: the folder for its own. NULL: error says why. Else error may have something to be told. */
SSL_CTX *hf_web_tls(const struct hf_web_settings *settings, const char *state,
                    struct hf_error *error);

/* SHA-256, as browsers show it. */
void hf_web_fingerprint(const SSL_CTX *tls, struct hf_strbuf *out);

/* In seconds since 1970. */
int64_t hf_web_certificate_ends(const SSL_CTX *tls);

#endif
