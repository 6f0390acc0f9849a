/* certificate.c - a TLS handshake with a node, to read its certificate. */
#include "guard/certificate.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include <curl/curl.h>

#include "base/ca.h"
#include "base/clock.h"
#include "guard/settings.h"

#define CONNECT_MS 10000L
#define REPLACED_MS 15000U /* holdfastd normally replaces a provisional certificate within 3 s */
#define POLL_MS 250

enum fetched { FETCHED_NOTHING, FETCHED_PROVISIONAL, FETCHED_TRUSTED };

static const char *field_of(const struct curl_slist *fields, const char *label)
{
    while (fields && strncmp(fields->data, label, strlen(label)) != 0)
        fields = fields->next;
    return fields ? fields->data + strlen(label) : "";
}

/* The cluster's authority, which stays when the node's certificate is renewed. Otherwise only the
 * node's own certificate: trusting another issuer would trust other hosts too. */
static enum fetched add_trusted(CURL *curl, struct hf_strbuf *pem)
{
    struct curl_certinfo *chain = NULL;
    if (curl_easy_getinfo(curl, CURLINFO_CERTINFO, &chain) != CURLE_OK || !chain ||
        chain->num_of_certs < 1)
        return FETCHED_NOTHING;
    if (strstr(field_of(chain->certinfo[0], "Issuer:"), HF_WEB_PROVISIONAL))
        return FETCHED_PROVISIONAL;
    const struct curl_slist *last = chain->certinfo[chain->num_of_certs - 1];
    bool issued = strstr(field_of(last, "Subject:"), HF_CA_NAME) != NULL;
    const char *text = field_of(issued ? last : chain->certinfo[0], "Cert:");
    hf_strbuf_add(pem, text);
    return text[0] ? FETCHED_TRUSTED : FETCHED_NOTHING;
}

static CURLcode handshake(CURL *curl, const char *node)
{
    char url[HF_GUARD_TEXT_MAX + 16];
    (void)snprintf(url, sizeof(url), "https://%.255s/", node);
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
    (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    (void)curl_easy_setopt(curl, CURLOPT_CERTINFO, 1L);
    return curl_easy_perform(curl);
}

static enum fetched fetch(const char *node, struct hf_strbuf *pem, struct hf_error *error)
{
    CURL *curl = curl_easy_init();
    CURLcode code = curl ? handshake(curl, node) : CURLE_FAILED_INIT;
    enum fetched fetched = code == CURLE_OK ? add_trusted(curl, pem) : FETCHED_NOTHING;
    if (fetched == FETCHED_NOTHING)
        hf_error_set(
            error,
            "cannot fetch the certificate of %s (%s); check that holdfast-web is running on it",
            node, code == CURLE_OK ? "libcurl does not provide it" : curl_easy_strerror(code));
    curl_easy_cleanup(curl);
    return fetched;
}

bool hf_guard_certificate_fetch(const char *node, struct hf_strbuf *pem, struct hf_error *error)
{
    uint64_t end_ms = hf_monotonic_ms() + REPLACED_MS;
    enum fetched fetched = fetch(node, pem, error);
    while (fetched == FETCHED_PROVISIONAL && hf_left_ms(end_ms) > 0) {
        (void)poll(NULL, 0, POLL_MS);
        fetched = fetch(node, pem, error);
    }
    if (fetched == FETCHED_PROVISIONAL)
        hf_error_set(error,
                     "cannot trust %s: it still has a provisional certificate; check that the node "
                     "has joined the cluster and that holdfastd is running on it",
                     node);
    return fetched == FETCHED_TRUSTED;
}
