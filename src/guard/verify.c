/*
 * verify.c - verifies the nodes' certificates.
 *
 * GnuTLS follows a server's chain to its end, and overlooks a trusted authority in the middle.
 * After two renewals of the cluster key, it would accept only a retired authority. So if libcurl
 * uses GnuTLS, OpenSSL verifies the chain before each request. libcurl still checks the host name.
 */
#include "guard/verify.h"

#include <string.h>

#include <gnutls/gnutls.h>

#include "tls/chain.h"

static hf_x509_list *read_trusted(const char *path)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    return path && hf_pem_read_file(path, &text) == 0 ? hf_pem_certificates(text.data) : NULL;
}

#if CURL_AT_LEAST_VERSION(7, 80, 0)
static hf_x509_list *read_sent(CURL *curl)
{
    const struct curl_tlssessioninfo *tls = NULL;
    unsigned count = 0;
    if (curl_easy_getinfo(curl, CURLINFO_TLS_SSL_PTR, &tls) != CURLE_OK ||
        tls->backend != CURLSSLBACKEND_GNUTLS || !tls->internals)
        return NULL;
    const gnutls_datum_t *sent = gnutls_certificate_get_peers(tls->internals, &count);
    hf_x509_list *list = sk_X509_new_null();
    for (unsigned n = 0; sent && list && n < count; n++) {
        const unsigned char *at = sent[n].data;
        X509 *certificate = d2i_X509(NULL, &at, sent[n].size);
        if (!certificate || !sk_X509_push(list, certificate)) {
            X509_free(certificate);
            break; /* the next one must not take the place of the server's own */
        }
    }
    return list;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl defines the signature */
static int before_request(void *curl, char *peer, char *own, int peer_port, int own_port)
{
    char *path = NULL;
    (void)peer, (void)own, (void)peer_port, (void)own_port;
    (void)curl_easy_getinfo(curl, CURLINFO_PRIVATE, &path);
    hf_x509_list *sent = read_sent(curl);
    hf_x509_list *trusted = read_trusted(path);
    const char *reason = hf_chain_verify(sk_X509_value(sent, 0), sent, trusted);
    hf_x509_list_free(sent);
    hf_x509_list_free(trusted);
    return reason ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}
#endif

bool hf_guard_verify(CURL *curl, const char *certificates)
{
#if CURL_AT_LEAST_VERSION(7, 80, 0)
    const char *library = curl_version_info(CURLVERSION_NOW)->ssl_version;
    if (library && strncmp(library, "GnuTLS", strlen("GnuTLS")) == 0 &&
        (curl_easy_setopt(curl, CURLOPT_PRIVATE, certificates) != CURLE_OK ||
         curl_easy_setopt(curl, CURLOPT_PREREQDATA, curl) != CURLE_OK ||
         curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, before_request) != CURLE_OK ||
         curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L) != CURLE_OK))
        return false;
#endif
    return curl_easy_setopt(curl, CURLOPT_CAINFO, certificates) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_CAPATH, NULL) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L) == CURLE_OK;
}

CURLcode hf_guard_verify_result(CURLcode code, const char *certificates)
{
    if (code != CURLE_ABORTED_BY_CALLBACK)
        return code;
    hf_x509_list *trusted = read_trusted(certificates);
    code = sk_X509_num(trusted) > 0 ? CURLE_PEER_FAILED_VERIFICATION : CURLE_SSL_CACERT_BADFILE;
    hf_x509_list_free(trusted);
    return code;
}
