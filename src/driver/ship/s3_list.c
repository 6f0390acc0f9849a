/*
 * s3_list.c - lists a range of keys with S3's ListObjects request.
 *
 * rclone lists only whole directories, and a log's name cannot be derived from its number. This
 * file is only a shortcut: after any unexpected response rclone lists instead, and reports errors.
 * libcurl is loaded on demand, to keep it out of the locked memory of holdfastd.
 */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <curl/curl.h>
#include <gnutls/crypto.h>

#include "driver/ship/access.h"
#include "driver/ship/listing.h"

#define UNRESERVED "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.~"
#define ALGORITHM "AWS4-HMAC-SHA256"
#define DIGEST_BYTES 32U
#define PAGE_KEYS 1000U
#define FIRST_PAGE_KEYS 100U /* of a range whose end the store does not know */
#define PAGE_MAX_BYTES (8U << 20)
#define TIMEOUT_S 20L

static struct {
    pid_t owner; /* a child must not use its parent's connection */
    CURL *handle;
    CURLcode (*set)(CURL *, CURLoption, ...);
    CURLcode (*perform)(CURL *);
} curl;

static bool load_curl(void)
{
    if (curl.owner == getpid())
        return curl.handle;
    void *library = dlopen("libcurl-gnutls.so.4", RTLD_LAZY | RTLD_LOCAL);
    library = library ? library : dlopen("libcurl.so.4", RTLD_LAZY | RTLD_LOCAL);
    if (!library)
        return false;
    CURL *(*init)(void) = dlsym(library, "curl_easy_init");
    curl.set = dlsym(library, "curl_easy_setopt");
    curl.perform = dlsym(library, "curl_easy_perform");
    curl.handle = init && curl.set && curl.perform ? init() : NULL;
    curl.owner = getpid();
    return curl.handle;
}

/* ---- Requests ---- */

struct request {
    const json_t *settings;
    const char *region;
    struct hf_ship_path origin, bucket;
    struct hf_strbuf query, body;
};

static void add_escaped(struct hf_strbuf *out, const char *text, size_t length)
{
    for (size_t n = 0; n < length; n++)
        hf_strbuf_addf(out, strchr(UNRESERVED, text[n]) ? "%c" : "%%%02X", (unsigned char)text[n]);
}

/* Signature Version 4. `headers` has the signed ones in their canonical form. */
static struct hf_ship_path authorize(const struct request *request, const char *now,
                                     const char *headers, const char *names)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "GET\n/%s\n%s\n%s\n%s\n%s", request->bucket.text, request->query.data,
                   headers, names, hf_ship_digest_of("", 0).hex);
    struct hf_ship_path day = hf_ship_path("%.8s", now);
    struct hf_ship_path scope = hf_ship_path("%s/%s/s3/aws4_request", day.text, request->region);
    struct hf_ship_path summary = hf_ship_path(ALGORITHM "\n%s\n%s\n%s", now, scope.text,
                                               hf_ship_digest_of(text.data, text.length).hex);
    struct hf_ship_path key =
        hf_ship_path("AWS4%s", hf_json_text(request->settings, "secret_access_key"));
    size_t length = strlen(key.text);
    uint8_t digest[DIGEST_BYTES] = {0};
    for (const char *const *step =
             HF_ARGV(day.text, request->region, "s3", "aws4_request", summary.text);
         *step; step++) {
        (void)gnutls_hmac_fast(GNUTLS_MAC_SHA256, key.text, length, *step, strlen(*step), digest);
        length = sizeof(digest);
        memcpy(key.text, digest, length);
    }
    hf_strbuf_clear(&text);
    for (size_t n = 0; n < sizeof(digest); n++)
        hf_strbuf_addf(&text, "%02x", digest[n]);
    return hf_ship_path(
        "Authorization: " ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
        hf_json_text(request->settings, "access_key_id"), scope.text, names, text.data);
}

static size_t receive(const char *data, size_t size, size_t count, void *user)
{
    struct hf_strbuf *body = user;
    hf_strbuf_add_bytes(body, data, size * count);
    return hf_strbuf_ok(body) && body->length < PAGE_MAX_BYTES ? size * count : 0;
}

static bool perform(struct request *request, struct curl_slist *headers)
{
    bool secure = strncmp(request->origin.text, "https:", strlen("https:")) == 0;
    struct hf_ship_path url =
        hf_ship_path("%s/%s?%s", request->origin.text, request->bucket.text, request->query.data);
    hf_strbuf_clear(&request->body);
    return !curl.set(curl.handle, CURLOPT_URL, url.text) &&
           !curl.set(curl.handle, CURLOPT_HTTPHEADER, headers) &&
           !curl.set(curl.handle, CURLOPT_PROXY,
                     hf_access_proxy(secure ? "https_proxy" : "http_proxy")) &&
           !curl.set(curl.handle, CURLOPT_NOPROXY, "") &&
           !curl.set(curl.handle, CURLOPT_TIMEOUT, TIMEOUT_S) &&
           !curl.set(curl.handle, CURLOPT_FAILONERROR, 1L) &&
           !curl.set(curl.handle, CURLOPT_WRITEFUNCTION, receive) &&
           !curl.set(curl.handle, CURLOPT_WRITEDATA, &request->body) && !curl.perform(curl.handle);
}

static bool send_request(struct request *request)
{
    char now[sizeof("20260101T000000Z")];
    struct tm utc;
    struct curl_slist list[5] = {0};
    const char *token = hf_json_text(request->settings, "session_token");
    (void)strftime(now, sizeof(now), "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &utc));
    struct hf_ship_path headers =
        hf_ship_path("host:%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n%s",
                     basename(request->origin.text), hf_ship_digest_of("", 0).hex, now,
                     token[0] ? hf_ship_path("x-amz-security-token:%s\n", token).text : "");
    struct hf_ship_path names = hf_ship_path("host;x-amz-content-sha256;x-amz-date%s",
                                             token[0] ? ";x-amz-security-token" : "");
    struct hf_ship_path authorization = authorize(request, now, headers.text, names.text);
    list[0].data = authorization.text;
    char *rest = headers.text;
    for (size_t n = 1; n < sizeof(list) / sizeof(list[0]) && rest && rest[0]; n++) {
        list[n].data = strsep(&rest, "\n");
        list[n - 1].next = &list[n];
    }
    return perform(request, list);
}

/* ---- Responses ---- */

/* The text after an opening tag, or "". */
static struct hf_ship_path text_of(const char *xml, const char *tag)
{
    const char *at = strstr(xml, tag);
    const char *text = at ? at + strlen(tag) : "";
    return hf_ship_path("%.*s", (int)strcspn(text, "<"), text);
}

enum page { FAILED, MORE, LAST };

/* `last` has the previous key, and gets the last one of this page. */
static enum page read_page(struct request *request, const char *to, struct hf_ship_path *last,
                           struct hf_catalog *ret)
{
    char *xml = request->body.data;
    bool complete = strstr(xml, "<IsTruncated>false<");
    enum page page = FAILED;
    if (!strstr(xml, "</ListBucketResult>"))
        return FAILED;
    for (char *end = strstr(xml, "</Contents>"); end; end = strstr(xml, "</Contents>")) {
        struct tm changed = {0};
        *end = '\0';
        struct hf_ship_path key = text_of(xml, "<Key>");
        struct hf_ship_path size = text_of(xml, "<Size>");
        struct hf_ship_path path =
            hf_ship_path(HF_ACCESS_S3 "%s/%s", request->bucket.text, key.text);
        if (key.text[strspn(key.text, UNRESERVED "/@+=,: ")] || strcmp(key.text, last->text) <= 0 ||
            !size.text[0] ||
            !strptime(text_of(xml, "<LastModified>").text, "%Y-%m-%dT%H:%M:%S", &changed))
            return FAILED;
        if (strcmp(path.text, to) >= 0)
            return LAST;
        if (basename(key.text)[0] &&
            hf_catalog_add(ret, path.text, strtoll(size.text, NULL, 10), timegm(&changed)) < 0)
            return FAILED;
        *last = key;
        page = MORE;
        xml = end + 1;
    }
    return complete ? LAST : page;
}

static bool list_pages(struct request *request, const char *from, const char *to,
                       struct hf_catalog *ret)
{
    size_t start = strlen(HF_ACCESS_S3) + strlen(request->bucket.text) + 1;
    size_t common = start;
    while (from[common] && from[common] == to[common])
        common++;
    struct hf_ship_path last = hf_ship_path("%s", from[common] ? from + start : "");
    struct hf_ship_path marker = last;
    unsigned keys = strcmp(to + common, HF_CATALOG_END) == 0 ? PAGE_KEYS : FIRST_PAGE_KEYS;
    enum page page = MORE;
    for (; page == MORE; keys = PAGE_KEYS) {
        hf_strbuf_clear(&request->query);
        hf_strbuf_add(&request->query, marker.text[0] ? "marker=" : "");
        add_escaped(&request->query, marker.text, strlen(marker.text));
        hf_strbuf_addf(&request->query, "%smax-keys=%u&prefix=", marker.text[0] ? "&" : "", keys);
        add_escaped(&request->query, from + start, common - start);
        if (!hf_strbuf_ok(&request->query) || !send_request(request))
            return false;
        marker = text_of(request->body.data, "<NextMarker>");
        page = read_page(request, to, &last, ret);
        marker = marker.text[0] ? marker : last;
    }
    return page == LAST;
}

/* rclone rewrites other paths, so their keys could differ. */
static bool is_literal(const char *path)
{
    return !path[strspn(path, UNRESERVED "/")] && !strstr(path, "//") && !strstr(path, "./");
}

bool hf_s3_list(const char *from, const char *to, struct hf_catalog *ret)
{
    json_auto_t *settings = hf_access_s3_settings();
    if (!hf_json_text(settings, "secret_access_key")[0] || !hf_ship_is_remote(from) ||
        !is_literal(from + strlen(HF_ACCESS_S3)) || !load_curl())
        return false;
    const char *bucket = from + strlen(HF_ACCESS_S3);
    const char *endpoint = hf_json_text(settings, "endpoint");
    const char *region = hf_json_text(settings, "region");
    struct request request = {.settings = settings,
                              .region = region[0] ? region : "us-east-1",
                              .bucket = hf_ship_path("%.*s", (int)strcspn(bucket, "/"), bucket)};
    request.origin = endpoint[0]
                         ? hf_ship_path("%s%.*s", strstr(endpoint, "://") ? "" : "https://",
                                        (int)strlen(endpoint) - !basename(endpoint)[0], endpoint)
                         : hf_ship_path("https://s3.%s.amazonaws.com", request.region);
    hf_strbuf_init(&request.query);
    hf_strbuf_init(&request.body);
    bool listed = list_pages(&request, from, to, ret);
    hf_strbuf_release(&request.query);
    hf_strbuf_release(&request.body);
    if (!listed)
        hf_catalog_release(ret);
    return listed;
}
