/* chain.h - verifies a server's certificate against certificates that need not be roots. */
#ifndef HF_TLS_CHAIN_H
#define HF_TLS_CHAIN_H

#include "tls/pem.h"

/* Any certificate in `trusted` ends the chain. `sent` may be NULL. Does not check names. Returns
 * NULL, or OpenSSL's reason. */
const char *hf_chain_verify(X509 *certificate, hf_x509_list *sent, hf_x509_list *trusted);

#endif
