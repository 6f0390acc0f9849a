/*
 * supplied.h - the certificate that web.yaml names. The service keeps a copy of the last good one
 * with its key, and presents that copy while the files are unusable, also after a restart.
 */
#ifndef HF_WEB_SUPPLIED_H
#define HF_WEB_SUPPLIED_H

#include <openssl/ssl.h>

#include "web/settings.h"

#define HF_WEB_LAST_GOOD "last-good.pem" /* in the state directory */

/* Returns the context to serve, or NULL if there is none. `problem` gets the reason why the files
 * are not good, or "". Changes no file. */
SSL_CTX *hf_web_supplied(const struct hf_web_settings *settings, const char *state,
                         struct hf_error *problem);

/* Stores the copy of a good certificate. With NULL, removes it. Returns 0 or a negative errno. */
int hf_web_supplied_keep(SSL_CTX *tls, const struct hf_web_settings *settings, const char *state);

/* The last certificate that the context presents. Borrowed. */
X509 *hf_web_chain_end(SSL_CTX *tls);

#endif
