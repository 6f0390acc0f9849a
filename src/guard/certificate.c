/* certificate.c - a TLS handshake with a node, to read its certificate. */
#include "guard/certificate.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include <curl/curl.h>
#include <openssl/evp.h>

#include "base/ca.h"
#include "base/clock.h"
#include "guard/follow.h"
#include "guard/settings.h"
#include "tls/pem.h"
#include "tls/pin.h"

#define CONNECT_MS 10000L
#define POLL_MS 250
#define PINS_FIELD 6

/* PROVISIONAL and OUTDATED can end in a moment: after a first start, and after a key renewal. */
enum fetched {
    FETCHED_NOTHING,
    FETCHED_PROVISIONAL,
    FETCHED_OUTDATED,
    FETCHED_UNKNOWN,
    FETCHED_TRUSTED
};

/* A token is hf1.BODY.SEAL, and its body is a JSON array in base64url without padding. */
void hf_guard_token_pins(const char *token, struct hf_strbuf *pins)
{
    unsigned char text[HF_GUARD_TOKEN_MAX + 4] = "";
    unsigned char body[HF_GUARD_TOKEN_MAX] = "";
    const char *dot = strchr(token, '.');
    size_t length = 0;
    for (; dot && length < HF_GUARD_TOKEN_MAX && !strchr(".", dot[length + 1]); length++) {
        unsigned char c = (unsigned char)dot[length + 1];
        text[length] = c == '_' ? '/' : c;
        text[length] = c == '-' ? '+' : text[length];
    }
    while (length % 4)
        text[length++] = '=';
    if (EVP_DecodeBlock(body, text, (int)length) < 0)
        return;
    json_auto_t *fields = json_loads((const char *)body, 0, NULL);
    const char *found = json_string_value(json_array_get(fields, PINS_FIELD));
    hf_strbuf_add(pins, found ? found : "");
}

static const char *field_of(const struct curl_slist *fields, const char *label)
{
    while (fields && strncmp(fields->data, label, strlen(label)) != 0)
        fields = fields->next;
    return fields ? fields->data + strlen(label) : "";
}

/* After a renewal of the cluster key, this finds the cross-certificate of the current authority. */
static const char *find_pinned(const struct curl_certinfo *chain, const char *pins)
{
    for (int n = chain->num_of_certs - 1; n >= 0; n--) {
        const char *text = field_of(chain->certinfo[n], "Cert:");
        hf_x509_list *list = hf_pem_certificates(text);
        struct hf_pin pin = hf_pin_of(sk_X509_value(list, 0));
        hf_x509_list_free(list);
        if (pin.text[0] && strstr(pins, pin.text))
            return text;
    }
    return NULL;
}

/* Without pins: the cluster's authority, which stays when the node's certificate is renewed.
 * Otherwise only the node's own certificate: trusting another issuer would trust other hosts too.
 */
static enum fetched add_trusted(CURL *curl, const char *pins, struct hf_strbuf *pem)
{
    struct curl_certinfo *chain = NULL;
    if (curl_easy_getinfo(curl, CURLINFO_CERTINFO, &chain) != CURLE_OK || !chain ||
        chain->num_of_certs < 1)
        return FETCHED_NOTHING;
    if (strstr(field_of(chain->certinfo[0], "Issuer:"), HF_WEB_PROVISIONAL))
        return FETCHED_PROVISIONAL;
    const struct curl_slist *next = chain->certinfo[chain->num_of_certs > 1];
    bool issued = strstr(field_of(next, "Subject:"), HF_CA_NAME) != NULL;
    const char *text =
        pins[0] ? find_pinned(chain, pins) : field_of(issued ? next : chain->certinfo[0], "Cert:");
    if (!text)
        return issued ? FETCHED_OUTDATED : FETCHED_UNKNOWN;
    if (!strstr(pem->data, text))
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

static enum fetched fetch(const char *node, const char *pins, struct hf_strbuf *pem,
                          struct hf_error *error)
{
    CURL *curl = curl_easy_init();
    CURLcode code = curl ? handshake(curl, node) : CURLE_FAILED_INIT;
    enum fetched fetched = code == CURLE_OK ? add_trusted(curl, pins, pem) : FETCHED_NOTHING;
    if (fetched == FETCHED_NOTHING)
        hf_error_set(
            error,
            "cannot fetch the certificate of %s (%s); check that holdfast-web is running on it",
            node, code == CURLE_OK ? "libcurl does not provide it" : curl_easy_strerror(code));
    curl_easy_cleanup(curl);
    return fetched;
}

enum hf_guard_fetched hf_guard_certificate_fetch(const char *node, const char *pins,
                                                 struct hf_strbuf *pem, struct hf_error *error)
{
    uint64_t end_ms = hf_monotonic_ms() + HF_WEB_REPLACED_MS;
    enum fetched fetched = fetch(node, pins, pem, error);
    while ((fetched == FETCHED_PROVISIONAL || fetched == FETCHED_OUTDATED) &&
           hf_left_ms(end_ms) > 0) {
        (void)poll(NULL, 0, POLL_MS);
        fetched = fetch(node, pins, pem, error);
    }
    if (fetched == FETCHED_PROVISIONAL)
        hf_error_set(error,
                     "cannot trust %s: it still has a provisional certificate; check that the node "
                     "has joined the cluster and that holdfastd is running on it",
                     node);
    if (fetched != FETCHED_OUTDATED && fetched != FETCHED_UNKNOWN)
        return fetched == FETCHED_TRUSTED ? HF_FETCHED_TRUSTED : HF_FETCHED_NOTHING;
    hf_error_set(
        error,
        "cannot trust %s: its certificate matches no fingerprint in the token. Check the "
        "address, and create a new token. For a reverse proxy, or a node that runs 0.3.0 "
        "or older with a certificate that the cluster did not issue, use --certificates FILE",
        node);
    return HF_FETCHED_UNKNOWN;
}
