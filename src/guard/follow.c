/*
 * follow.c - HTTP over TLS to each node, by libcurl.
 *
 * Happy path: a stream of events is open to every node, so that it costs no time when the one that
 * fails is the one that was followed. An event makes that node be asked for status.
 * Failure modes: a node that does not answer, or not in time, is not the stated one, refuses the
 * token, or is not believed (trust.c): it does not count, and is asked again. Without a stream it
 * is asked more often. The token goes to no server before its certificate is verified, through no
 * proxy, and after no redirection. A node that rejects the token is polled for /routes, which needs
 * none, so that routing outlasts a renewal of the cluster key.
 */
#include "guard/follow.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/file.h"
#include "base/json.h"
#include "guard/verify.h"

#define ASK_EVERY_MS 5000
#define ASK_SOON_MS 1000  /* without a stream */
#define ASK_REST_MS 50    /* between two, however many events come */
#define ASK_ROUTES_MS 200 /* holdfast-web caches the answer for so long */
#define ANSWER_MS 5000L
#define LOST_MS (ASK_EVERY_MS + ANSWER_MS)
#define SILENT_S 6L /* a stream has a comment every two seconds */
#define ANSWER_BYTES_MAX (32u << 20)
#define OF_TOKENS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define NEW_TOKEN "run `holdfast web token --role view` on a cluster node and save the output in "

static int64_t now_ms(void)
{
    return (int64_t)hf_monotonic_ms();
}

bool hf_guard_token(const char *path, char ret[static HF_GUARD_TOKEN_MAX], struct hf_error *error)
{
    char *text = malloc(HF_GUARD_TOKEN_MAX);
    HF_ASSERT(text);
    int r = hf_file_text(path, text, HF_GUARD_TOKEN_MAX);
    size_t size = r < 0 ? 0 : (size_t)r;
    r = r < 0 ? r : hf_encoding_to_utf8(&text, &size);
    const char *token = text + strspn(text, " \t\r\n");
    size_t length = strspn(token, OF_TOKENS);
    bool good = r >= 0 && length > 0 && !token[length + strspn(token + length, " \t\r\n")];
    if (good)
        (void)snprintf(ret, HF_GUARD_TOKEN_MAX, "%.*s", (int)length, token);
    else
        hf_error_set(error, "cannot read the API token (%s); " NEW_TOKEN "%s",
                     r < 0 ? strerror(-r) : "the file does not contain a valid token", path);
    free(text);
    return good;
}

static size_t on_answer(char *bytes, size_t size, size_t count, void *user)
{
    struct hf_guard_node *node = user;
    hf_strbuf_add_bytes(&node->answer, bytes, size * count);
    return hf_strbuf_ok(&node->answer) && node->answer.length <= ANSWER_BYTES_MAX ? size * count
                                                                                  : 0;
}

/* An event is a line that begins with "data"; a comment begins with a colon. */
static size_t on_events(char *bytes, size_t size, size_t count, void *user)
{
    struct hf_guard_node *node = user;
    for (size_t at = 0; at < size * count; at++) {
        node->stirred |= !node->amid_line && bytes[at] == 'd';
        node->amid_line = bytes[at] != '\n';
    }
    return size * count;
}

static bool secure(CURL *curl, const char *certificates, const char *token)
{
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    CURLcode code = curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "https");
#else
    CURLcode code = curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long)CURLPROTO_HTTPS);
#endif
    return code == CURLE_OK && curl_easy_setopt(curl, CURLOPT_PROXY, "") == CURLE_OK &&
           hf_guard_verify(curl, certificates) &&
           curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, token) == CURLE_OK;
}

/* The token is read each time: a new one needs no restart. */
static CURL *request(struct hf_guard_follow *f, unsigned n, const char *path,
                     struct hf_error *error)
{
    char token[HF_GUARD_TOKEN_MAX], url[HF_GUARD_TEXT_MAX + 64];
    if (!hf_guard_token(f->settings->token_file, token, error))
        return NULL;
    if (hf_guard_stamp(0, token) != f->token_stamp)
        f->decisions = f->identity = 0;
    f->token_stamp = hf_guard_stamp(0, token);
    (void)snprintf(url, sizeof(url), "https://%.255s%.32s", f->settings->nodes[n], path);
    CURL *curl = curl_easy_init();
    if (!curl || !secure(curl, f->settings->certificates, token) ||
        curl_easy_setopt(curl, CURLOPT_URL, url) != CURLE_OK ||
        curl_multi_add_handle(f->all, curl) != CURLM_OK) {
        hf_error_set(error, "cannot initialize the libcurl request");
        curl_easy_cleanup(curl);
        return NULL;
    }
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "holdfast-guard/" HF_VERSION);
    (void)curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, ANSWER_MS);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    (void)curl_easy_setopt(curl, CURLOPT_QUICK_EXIT,
                           1L); /* a silent name server holds nothing up */
#endif
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, &f->nodes[n]);
    return curl;
}

static void drop(struct hf_guard_follow *f, CURL **curl)
{
    if (*curl)
        (void)curl_multi_remove_handle(f->all, *curl);
    curl_easy_cleanup(*curl);
    *curl = NULL;
}

static void set_answered(struct hf_guard_node *node, bool trusted)
{
    node->answered = true;
    node->trusted = trusted;
    node->ask_ms = now_ms() + (node->stream ? ASK_EVERY_MS : ASK_SOON_MS);
    hf_encoding_clean(node->why_not.text);
}

static bool ask(struct hf_guard_follow *f, unsigned n)
{
    struct hf_guard_node *node = &f->nodes[n];
    node->stirred = false;
    node->asks_routes = now_ms() < node->rejected_until_ms;
    node->ask = request(f, n, node->asks_routes ? "/routes" : "/api/v1/status", &node->why_not);
    if (!node->ask) {
        set_answered(node, false);
        return false;
    }
    (void)curl_easy_setopt(node->ask, CURLOPT_WRITEFUNCTION, on_answer);
    (void)curl_easy_setopt(node->ask, CURLOPT_TIMEOUT_MS, ANSWER_MS);
    return true;
}

static void listen_to(struct hf_guard_follow *f, unsigned n)
{
    struct hf_guard_node *node = &f->nodes[n];
    node->amid_line = false;
    node->stream_ms = now_ms() + ASK_EVERY_MS;
    node->stream = request(f, n, "/api/v1/events", NULL);
    if (!node->stream)
        return;
    (void)curl_easy_setopt(node->stream, CURLOPT_WRITEFUNCTION, on_events);
    (void)curl_easy_setopt(node->stream, CURLOPT_FAILONERROR, 1L);
    (void)curl_easy_setopt(node->stream, CURLOPT_LOW_SPEED_LIMIT, 1L);
    (void)curl_easy_setopt(node->stream, CURLOPT_LOW_SPEED_TIME, SILENT_S);
}

/* In words that stay the same while it lasts, so that they are said once. */
static void explain(const struct hf_guard_follow *f, struct hf_guard_node *node, CURLcode code,
                    const json_t *answer)
{
    long status = 0;
    const char *text = hf_json_text(json_object_get(answer, "error"), "text");
    (void)curl_easy_getinfo(node->ask, CURLINFO_RESPONSE_CODE, &status);
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        hf_error_set(
            &node->why_not,
            "the node's certificate cannot be verified with %s, has expired, or does not "
            "match the host name. To trust the nodes' current certificates, pipe a new token into "
            "`holdfast-guard setup --trust-nodes`",
            f->settings->certificates);
    else if (code == CURLE_SSL_CACERT_BADFILE)
        hf_error_set(&node->why_not, "cannot read PEM certificates from %s",
                     f->settings->certificates);
    else if (code != CURLE_OK)
        hf_error_set(&node->why_not,
                     "the node is not responding (%s). Check that holdfast-web is running on it",
                     curl_easy_strerror(code));
    else if (status == 401 || status == 403)
        hf_error_set(&node->why_not, "the node rejected the API token (%.200s); " NEW_TOKEN "%s",
                     text, f->settings->token_file);
    else
        hf_error_set(&node->why_not, "the node returned HTTP status %ld: %.200s", status,
                     text[0] ? text
                             : "the node's response is not a Holdfast status report; check the "
                               "host and port in 'nodes'");
}

static void keep_routes(struct hf_guard_follow *f, json_t *routes)
{
    if (!json_is_object(routes))
        return;
    json_decref(f->routes);
    f->routes = json_incref(routes);
}

/* A rebuilt cluster has another identity, and counts its decisions from zero. A test cluster looks
 * the same, so it is followed only when the present cluster is silent. */
static bool is_followed(struct hf_guard_follow *f, const json_t *routes)
{
    int64_t identity = hf_json_int(routes, "identity");
    if (!identity ||
        (f->settings->cluster[0] && !hf_json_is(routes, "cluster", f->settings->cluster)))
        return true; /* trust.c decides */
    bool same =
        f->identity ? identity == f->identity : hf_json_int(routes, "decisions") >= f->decisions;
    if (!same && now_ms() - f->identity_ms <= LOST_MS)
        return false;
    f->decisions = same ? f->decisions : 0;
    f->identity = identity;
    f->identity_ms = now_ms();
    return true;
}

static void take_routes(struct hf_guard_follow *f, struct hf_guard_node *node, const json_t *answer)
{
    json_t *routes = json_object_get(answer, "routes");
    if (is_followed(f, routes) &&
        hf_guard_trust_routes(routes, f->settings->cluster, &f->decisions))
        keep_routes(f, routes);
    node->ask_ms = now_ms() + ASK_ROUTES_MS;
}

static void take_status(struct hf_guard_follow *f, struct hf_guard_node *node, CURLcode code,
                        const json_t *answer)
{
    enum hf_guard_trust trust = HF_TRUST_NO;
    json_t *status = json_object_get(answer, "data");
    long http = 0;
    if (code != CURLE_OK || !hf_json_bool(answer, "ok"))
        explain(f, node, code, answer);
    else if (is_followed(f, json_object_get(status, "routes")))
        trust = hf_guard_trust(status, f->settings->cluster, &f->decisions, &node->why_not);
    else
        hf_error_set(&node->why_not, "the node belongs to a rebuilt cluster of the same name. The "
                                     "guard follows it when the previous cluster does not respond");
    if (trust == HF_TRUST_YES) {
        json_decref(f->status);
        f->status = json_incref(status);
        f->heard_ms = now_ms();
        keep_routes(f, json_object_get(status, "routes"));
    }
    /* Once, another node's answer may merely have overtaken this one. */
    bool overtaken = trust == HF_TRUST_BEHIND && !node->behind;
    node->behind = trust == HF_TRUST_BEHIND;
    if (!overtaken)
        set_answered(node, trust == HF_TRUST_YES);
    if (overtaken || node->stirred)
        node->ask_ms = now_ms() + ASK_REST_MS;
    (void)curl_easy_getinfo(node->ask, CURLINFO_RESPONSE_CODE, &http);
    if ((http == 401 || http == 403 || http == 429) && f->listens && f->settings->route_count) {
        node->rejected_until_ms = now_ms() + ASK_EVERY_MS;
        node->ask_ms = now_ms();
    }
}

static void take_answer(struct hf_guard_follow *f, struct hf_guard_node *node, CURLcode code)
{
    hf_encoding_clean_json(node->answer.data, node->answer.length);
    json_t *answer = json_loadb(node->answer.data, node->answer.length, 0, NULL);
    if (node->asks_routes)
        take_routes(f, node, answer);
    else
        take_status(f, node, code, answer);
    node->stirred = false;
    json_decref(answer);
    hf_strbuf_release(&node->answer);
    hf_strbuf_init(&node->answer);
    drop(f, &node->ask);
}

static bool take_ended(struct hf_guard_follow *f)
{
    bool news = false;
    int left = 0;
    for (const CURLMsg *ended; (ended = curl_multi_info_read(f->all, &left));) {
        const CURL *curl = ended->easy_handle;
        CURLcode code = hf_guard_verify_result(ended->data.result, f->settings->certificates);
        for (unsigned n = 0; n < f->settings->node_count; n++) {
            struct hf_guard_node *node = &f->nodes[n];
            if (curl == node->ask) {
                take_answer(f, node, code);
                news = true;
            } else if (curl == node->stream) {
                drop(f, &node->stream);
                node->stirred = true;
            }
        }
    }
    return news;
}

/* Begins what is due, and lowers *until_ms to when more is. True: a node cannot be asked. */
static bool begin_due(struct hf_guard_follow *f, int64_t *until_ms)
{
    bool news = false;
    for (unsigned n = 0; n < f->settings->node_count; n++) {
        struct hf_guard_node *node = &f->nodes[n];
        if (f->listens && node->trusted && !node->stream && now_ms() >= node->stream_ms)
            listen_to(f, n);
        if (!node->ask && (node->stirred || now_ms() >= node->ask_ms))
            news |= !ask(f, n);
        if (!node->ask && node->ask_ms < *until_ms)
            *until_ms = node->ask_ms;
    }
    return news;
}

void hf_guard_follow_wait(struct hf_guard_follow *f, int fd, int64_t until_ms)
{
    for (;;) {
        struct curl_waitfd other = {.fd = fd, .events = CURL_WAIT_POLLIN};
        int64_t next_ms = until_ms;
        int running = 0;
        bool news = begin_due(f, &next_ms);
        (void)curl_multi_poll(f->all, &other, fd >= 0,
                              news || next_ms < 0 ? 0 : hf_left_ms((uint64_t)next_ms), NULL);
        (void)curl_multi_perform(f->all, &running);
        if (take_ended(f) || news || other.revents || now_ms() >= until_ms)
            return;
    }
}

bool hf_guard_follow_trusted(const struct hf_guard_follow *f)
{
    bool any = false;
    for (unsigned n = 0; n < f->settings->node_count; n++)
        any |= f->nodes[n].trusted;
    return any && now_ms() - f->heard_ms <= LOST_MS;
}

void hf_guard_follow_begin(struct hf_guard_follow *f)
{
#if !CURL_AT_LEAST_VERSION(7, 87, 0)
    /* Without CURLOPT_QUICK_EXIT, a request that times out blocks until its DNS lookup ends. */
    (void)setenv("RES_OPTIONS", "timeout:1 attempts:1", 0);
#endif
    f->all = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK ? curl_multi_init() : NULL;
    HF_ASSERT(f->all);
    (void)curl_multi_setopt(f->all, CURLMOPT_MAXCONNECTS, 2L * HF_GUARD_NODES_MAX);
    f->heard_ms = f->identity_ms = now_ms();
    for (unsigned n = 0; n < f->settings->node_count; n++)
        hf_strbuf_init(&f->nodes[n].answer);
}

void hf_guard_follow_end(struct hf_guard_follow *f)
{
    for (unsigned n = 0; n < f->settings->node_count; n++) {
        drop(f, &f->nodes[n].ask);
        drop(f, &f->nodes[n].stream);
        hf_strbuf_release(&f->nodes[n].answer);
    }
    (void)curl_multi_cleanup(f->all);
    json_decref(f->status);
    json_decref(f->routes);
    f->status = f->routes = NULL;
}
