/* certificate.c - a TLS handshake with a node, to read its certificate. */
#include "guard/certificate.h"

#include <stdio.h>
#include <string.h>

#include <curl/curl.h>

#include "base/ca.h"
#include "guard/settings.h"

#define CONNECT_MS 10000L

static const char *field_of(const struct curl_slist *fields, const char *label)
{
    while (fields && strncmp(fields->data, label, strlen(label)) != 0)
        fields = fields->next;
    return fields ? fields->data + strlen(label) : "";
}

/* The cluster's authority, which stays when the node's certificate is renewed. Otherwise only the
 * node's own certificate: trusting another issuer would trust other hosts too. */
static bool add_trusted(CURL *curl, struct hf_strbuf *pem)
{
    struct curl_certinfo *chain = NULL;
    if (curl_easy_getinfo(curl, CURLINFO_CERTINFO, &chain) != CURLE_OK || !chain ||
        chain->num_of_certs < 1)
        return false;
    const struct curl_slist *last = chain->certinfo[chain->num_of_certs - 1];
    bool issued = strstr(field_of(last, "Subject:"), HF_CA_NAME) != NULL;
    const char *text = field_of(issued ? last : chain->certinfo[0], "Cert:");
    hf_strbuf_add(pem, text);
    return text[0];
}

bool hf_guard_certificate_fetch(const char *node, struct hf_strbuf *pem, struct hf_error *error)
{
    char url[HF_GUARD_TEXT_MAX + 16];
    CURL *curl = curl_easy_init();
    CURLcode code = CURLE_FAILED_INIT;
    (void)snprintf(url, sizeof(url), "https://%.255s/", node);
    if (curl) {
        (void)curl_easy_setopt(curl, CURLOPT_URL, url);
        (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
        (void)curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
        (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
        (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
        (void)curl_easy_setopt(curl, CURLOPT_CERTINFO, 1L);
        code = curl_easy_perform(curl);
    }
    bool fetched = code == CURLE_OK && add_trusted(curl, pem);
    if (!fetched)
        hf_error_set(
            error,
            "cannot fetch the certificate of %s (%s); check that holdfast-web is running on it",
            node, code == CURLE_OK ? "libcurl does not provide it" : curl_easy_strerror(code));
    curl_easy_cleanup(curl);
    return fetched;
}
