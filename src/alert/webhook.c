/*
 * webhook.c - a letter as JSON, by POST.
 *
 * Happy path: the receiver answers 2xx.
 * Failure modes: any other answer, a redirection too, which would take the secrets elsewhere; none
 * in time; a certificate that is not the host's. What the receiver writes is not told: it may
 * repeat the address.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>

#include <curl/curl.h>

#include "alert/alert.h"
#include "base/json.h"

#define CONNECT_MS 8000L

static size_t ignore(char *bytes, size_t size, size_t count, void *user)
{
    (void)bytes;
    (void)user;
    return size * count;
}

static bool add_header(struct curl_slist **headers, const char *header)
{
    struct curl_slist *more = header[0] ? curl_slist_append(*headers, header) : *headers;
    *headers = more ? more : *headers;
    return more != NULL;
}

static bool add_headers(const json_t *order, const json_t *letter, struct curl_slist **headers)
{
    const char *id = hf_json_text(letter, "id");
    char key[256];
    (void)snprintf(key, sizeof(key), "Idempotency-Key: %.*s", (int)strcspn(id, "\r\n"), id);
    return add_header(headers, "Content-Type: application/json") &&
           add_header(headers, "Expect:") && add_header(headers, key) &&
           add_header(headers, hf_json_text(order, "header"));
}

static CURLcode post(CURL *curl, const json_t *order, const char *body, struct curl_slist *headers,
                     long wait_ms)
{
    const char *ca_file = hf_json_text(order, "ca_file");
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    CURLcode code = curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
#else
    CURLcode code =
        curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
#endif
    code = code ? code : curl_easy_setopt(curl, CURLOPT_URL, hf_json_text(order, "url"));
    code = code || !ca_file[0] ? code : curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file);
    if (ca_file[0])
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "holdfast/" HF_VERSION);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, ignore);
    (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, wait_ms);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    (void)curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* a name server may still be silent */
#endif
    return code ? code : curl_easy_perform(curl);
}

static const char *hint_for(const json_t *order, long status)
{
    bool pagerduty = hf_json_is(order, "format", "pagerduty");
    if (status / 100 == 3)
        return "; redirects are not followed, so configure the final URL";
    if (status == 400)
        return pagerduty ? "; check alerts.routing_key" : "; check alerts.format and the URL";
    if (status == 401 || status == 403)
        return "; check the credentials in the URL or header";
    if (status != 404 && status != 405 && status != 410)
        return "";
    if (hf_json_is(order, "format", "alertmanager"))
        return "; check that the URL ends in /api/v2/alerts";
    return pagerduty ? "; check that the URL ends in /v2/enqueue"
                     : "; check that the URL is complete and the webhook still exists";
}

/* With 2xx it has the letter, whatever becomes of the rest of its answer. */
static bool judge(CURL *curl, const json_t *order, CURLcode code, const char *why,
                  struct hf_error *said)
{
    long status = 0;
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    if (status >= 200)
        hf_error_set(said, "the webhook returned HTTP %ld%s", status, hint_for(order, status));
    else if (code == CURLE_SSL_CACERT_BADFILE)
        hf_error_set(said, "ca_file is missing, contains no certificate, or is not world-readable");
    else
        hf_error_set(said, "%s", why[0] ? why : curl_easy_strerror(code));
    return status / 100 == 2;
}

bool hf_alert_look_webhook(const json_t *order, struct hf_error *said)
{
    const char *ca_file = hf_json_text(order, "ca_file");
    char line[256];
    bool found = false;
    if (!hf_alert_become("", said))
        return false;
    if (!ca_file[0])
        return true;
    FILE *file = fopen(ca_file, "re");
    if (!file) {
        hf_error_set(said, "cannot open ca_file %s, which must be world-readable: %s", ca_file,
                     strerror(errno));
        return false;
    }
    while (!found && fgets(line, sizeof(line), file))
        found = strstr(line, "-----BEGIN ") && strstr(line, "CERTIFICATE-----");
    (void)fclose(file);
    if (!found)
        hf_error_set(said, "ca_file %s contains no PEM certificate", ca_file);
    return found;
}

static const struct format {
    const char *name;
    json_t *(*bodies)(const json_t *order, const json_t *message);
    const char *path; /* identifies the URL of a service that cannot read Holdfast's own format */
} formats[] = {
    {"slack", hf_alert_slack, NULL},
    {"teams", hf_alert_teams, "/triggers/manual/paths/invoke"},
    {"discord", hf_alert_discord, "/api/webhooks/"},
    {"pagerduty", hf_alert_pagerduty, "/v2/enqueue"},
    {"alertmanager", hf_alert_alertmanager, "/api/v2/alerts"},
    {0},
};

static json_t *bodies_of(const json_t *order, const json_t *letter)
{
    for (const struct format *format = formats; format->name; format++)
        if (hf_json_is(order, "format", format->name))
            return format->bodies(order, letter);
    return json_pack("[O]", letter);
}

/* Also after a success, because Teams accepts a request that it cannot display. */
static void suggest_format(const json_t *order, struct hf_error *said)
{
    const struct hf_error result = *said;
    for (const struct format *format = formats; format->name; format++)
        if (format->path && strstr(hf_json_text(order, "url"), format->path) &&
            !hf_json_is(order, "format", format->name))
            hf_error_set(said, "%s; this URL probably requires alerts.format: %s", result.text,
                         format->name);
}

bool hf_alert_webhook(const json_t *order, const json_t *letter, struct hf_error *said)
{
    char why[CURL_ERROR_SIZE] = "";
    struct curl_slist *headers = NULL;
    bool taken = false;
    if (!hf_alert_become("", said))
        return false;
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    json_auto_t *bodies = bodies_of(order, letter);
    size_t count = json_array_size(bodies);
    CURL *curl = curl_easy_init();
    hf_error_set(said, "out of memory");
    if (count && curl && add_headers(order, letter, &headers)) {
        (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
        long wait_ms = hf_alert_wait_ms(order) / (long)count;
        taken = true;
        for (size_t k = 0; taken && k < count; k++) {
            char *body = json_dumps(json_array_get(bodies, k), JSON_COMPACT);
            taken =
                body && judge(curl, order, post(curl, order, body, headers, wait_ms), why, said);
            free(body);
        }
        suggest_format(order, said);
    }
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    return taken;
}
