/* chain.c - verifies a partial chain. */
#include "tls/chain.h"

#include <openssl/err.h>

const char *hf_chain_verify(X509 *certificate, hf_x509_list *sent, hf_x509_list *trusted)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    for (int n = 0; store && n < sk_X509_num(trusted); n++)
        (void)X509_STORE_add_cert(store, sk_X509_value(trusted, n));
    bool ready = certificate && store && context &&
                 X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) &&
                 X509_STORE_CTX_init(context, store, certificate, sent) &&
                 X509_STORE_CTX_set_default(context, "ssl_server");
    bool good = ready && X509_verify_cert(context) == 1;
    int reason = ready ? X509_STORE_CTX_get_error(context) : X509_V_ERR_UNSPECIFIED;
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    ERR_clear_error();
    return good ? NULL : X509_verify_cert_error_string(reason);
}
