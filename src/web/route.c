#include "web/route.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <event2/http.h>

#include "base/encoding.h"
#include "base/json.h"

#define PATH_ROOM 256u
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define DESCRIBED "See " HF_WEB_API "openapi.json for a description of the API."

json_t *hf_web_error(const char *code, const char *hint, const char *format, ...)
{
    struct hf_error error;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(error.text, sizeof(error.text), format, arguments);
    va_end(arguments);
    hf_encoding_clean(error.text);
    return json_pack("{s:b, s:{s:s, s:s, s:s*}}", "ok", 0, "error", "code", code, "text",
                     error.text, "hint", hint);
}

int hf_web_status(const json_t *answer)
{
    static const struct {
        const char *code;
        int status;
    } statuses[] = {
        {"bad-request", 400},       {"bad-file", 400},
        {"no-session", 401},        {"not-permitted", 403},
        {"foreign-origin", 403},    {"not-found", 404},
        {"unknown-node", 404},      {"unknown-instance", 404},
        {"unknown-operation", 404}, {"unknown-version", 404},
        {"wrong-method", 405},      {"request-too-large", 413},
        {"too-many-tries", 429},    {"internal", 500},
        {"out-of-memory", 500},     {"busy", 503},
        {"no-daemon", 503},         {"too-many-connections", 503},
        {"timed-out", 504},
    };
    const char *code = json_string_value(json_object_get(json_object_get(answer, "error"), "code"));
    if (hf_json_bool(answer, "ok"))
        return 200;
    for (size_t s = 0; code && s < sizeof(statuses) / sizeof(statuses[0]); s++)
        if (strcmp(code, statuses[s].code) == 0)
            return statuses[s].status;
    return code ? 409 : 500;
}

static void refuse(struct hf_web_route *route, json_t *answer)
{
    json_decref(route->json);
    route->kind = HF_WEB_REFUSED;
    route->json = answer;
}

/* The caller frees it; NULL: it would hold a NUL. */
static char *decode(const char *text, size_t length, bool query)
{
    size_t size = 0;
    char *part = strndup(text, length);
    char *plain = part ? evhttp_uridecode(part, query, &size) : NULL;
    free(part);
    if (plain && strlen(plain) == size)
        return plain;
    free(plain);
    return NULL;
}

/* ---- The fields of a call ---- */

static json_t *flag_of(const char *text)
{
    static const char *const words[] = {"false", "true", "no", "yes", "0", "1", "off", ""};
    for (unsigned w = 0; w < sizeof(words) / sizeof(words[0]); w++)
        if (strcasecmp(text, words[w]) == 0)
            return json_boolean(w % 2);
    return json_string(text);
}

static json_t *names_of(const char *text)
{
    json_t *list = json_array();
    for (; *text; text += strspn(text, ", ")) {
        size_t length = strcspn(text, ", ");
        if (length > 0 && json_array_append_new(list, json_stringn(text, length)) < 0) {
            json_decref(list);
            return NULL;
        }
        text += length;
    }
    return list;
}

/* What does not fit its field stays a text, so that the daemon says what is wanted. */
static json_t *value_of(const struct hf_web_operation *operation, const char *key, const char *text)
{
    enum hf_control_value value = HF_VALUE_TEXT;
    for (unsigned f = 0; f < operation->count; f++)
        if (strcmp(operation->fields[f]->word, key) == 0)
            value = operation->fields[f]->value;
    if (value == HF_VALUE_FLAG)
        return flag_of(text);
    if (value == HF_VALUE_NAMES)
        return names_of(text);
    if (value == HF_VALUE_NUMBER && text[0] && strspn(text, "0123456789") == strlen(text))
        return json_integer(strtoll(text, NULL, 10));
    return json_string(text);
}

static json_t *take_pair(struct hf_web_route *route, const char *pair, size_t length)
{
    const char *equal = memchr(pair, '=', length), *end = pair + length;
    char *key = decode(pair, (size_t)((equal ? equal : end) - pair), true);
    char *text = decode(equal ? equal + 1 : end, equal ? (size_t)(end - equal - 1) : 0, true);
    json_t *fault = NULL;
    if (key && json_object_get(route->json, key))
        fault = hf_web_error("bad-request", NULL, "the field '%.64s' is given twice", key);
    else if (!key || !text ||
             json_object_set_new(route->json, key, value_of(&route->operation, key, text)) < 0)
        fault = hf_web_error("bad-request", NULL, "the query string is not valid UTF-8");
    free(key);
    free(text);
    return fault;
}

static json_t *take_body(struct hf_web_route *route, const struct hf_web_request *request)
{
    json_error_t fault = {.text = "found a different JSON type"};
    size_t mark = request->length ? hf_encoding_mark(request->body, request->length) : 0;
    bool empty = request->length == mark;
    json_t *json = empty ? json_object()
                         : json_loadb(request->body + mark, request->length - mark,
                                      JSON_REJECT_DUPLICATES, &fault);
    route->json = json;
    return json_is_object(json) ? NULL
                                : hf_web_error("bad-request",
                                               "Send a file in the field 'text', for example: jq "
                                               "-Rs '{text: .}' cluster.yaml",
                                               "the body is not a JSON object in UTF-8: %s",
                                               json ? "found an array" : fault.text);
}

/* A line break at the end of a token ends the headers early, and the body is lost: what is left
 * must not be carried out as if it were all, without its dry_run. */
static json_t *judge_post(const struct hf_web_request *request, const char *query)
{
    if (!request->has_body)
        return hf_web_error(
            "bad-request",
            "If you sent a body, check whether a header such as the token ends with a line break.",
            "the request has no body; POST requires a JSON object, at least {}");
    return query[0] ? hf_web_error("bad-request", DESCRIBED,
                                   "POST requires its fields in the body, not in the query string")
                    : NULL;
}

static void route_call(const struct hf_web_request *request, const char *query,
                       struct hf_web_route *route)
{
    json_t *fault = request->method == HF_WEB_POST ? judge_post(request, query) : NULL;
    if (!fault)
        fault = take_body(route, request);
    for (; !fault && *query; query += strspn(query, "&")) {
        size_t length = strcspn(query, "&");
        fault = length ? take_pair(route, query, length) : NULL;
        query += length;
    }
    const json_t *verb = json_object_get(route->json, "verb");
    if (!fault && verb &&
        (!json_is_string(verb) || strcmp(json_string_value(verb), route->operation.word) != 0))
        fault = hf_web_error("bad-request", NULL,
                             "the field 'verb' does not match the operation %s in the URL",
                             route->operation.word);
    if (fault) {
        refuse(route, fault);
        return;
    }
    route->kind = HF_WEB_CALL;
    (void)json_object_set_new(route->json, "verb", json_string(route->operation.word));
}

/* ---- Paths ---- */

static void only_read(const struct hf_web_request *request, enum hf_web_kind kind,
                      struct hf_web_route *route)
{
    route->kind = kind;
    if (request->method > HF_WEB_OPTIONS)
        refuse(route, hf_web_error("wrong-method", NULL, "this path requires the method GET"));
}

static void route_api(const struct hf_web_request *request, const char *word, const char *query,
                      struct hf_web_route *route)
{
    if (request->method == HF_WEB_OPTIONS)
        route->kind = HF_WEB_PREFLIGHT;
    else if (strcmp(word, "openapi.json") == 0)
        only_read(request, HF_WEB_OPENAPI, route);
    else if (strcmp(word, "peers") == 0)
        only_read(request, HF_WEB_PEERS, route);
    else if (strcmp(word, "events") == 0 && query[0])
        refuse(route, hf_web_error("bad-request", NULL,
                                   "the events endpoint accepts no query parameters"));
    else if (strcmp(word, "events") == 0 && request->method == HF_WEB_GET)
        route->kind = HF_WEB_EVENTS;
    else if (strcmp(word, "events") == 0)
        refuse(route, hf_web_error("wrong-method", NULL, "this path requires the method GET"));
    else if (!hf_web_operation_find(word, &route->operation))
        refuse(route, hf_web_error("not-found", DESCRIBED, "unknown API operation '%.64s'", word));
    else if (request->method == HF_WEB_POST ||
             (route->operation.reads && request->method != HF_WEB_OTHER))
        route_call(request, query, route);
    else
        refuse(route, hf_web_error("wrong-method", DESCRIBED, "%s requires the method %s", word,
                                   route->operation.reads ? "GET or POST" : "POST"));
}

/* The paths that need no login. Those of an instance have the names that Patroni uses. */
static const struct {
    const char *path;
    enum hf_web_kind kind;
    bool of_instance;
    enum hf_web_replicas replicas;
} checks[] = {
    {"/liveness", HF_WEB_LIVENESS, false, HF_WEB_ANY_REPLICA},
    {"/readiness", HF_WEB_READINESS, false, HF_WEB_ANY_REPLICA},
    {"/routes", HF_WEB_ROUTES, false, HF_WEB_ANY_REPLICA},
    {"/metrics", HF_WEB_METRICS, false, HF_WEB_ANY_REPLICA},
    {"/health", HF_WEB_HEALTH, true, HF_WEB_ANY_REPLICA},
    {"/primary", HF_WEB_PRIMARY, true, HF_WEB_ANY_REPLICA},
    {"/read-write", HF_WEB_PRIMARY, true, HF_WEB_ANY_REPLICA},
    {"/master", HF_WEB_PRIMARY, true, HF_WEB_ANY_REPLICA},
    {"/leader", HF_WEB_PRIMARY, true, HF_WEB_ANY_REPLICA},
    {"/replica", HF_WEB_REPLICA, true, HF_WEB_ANY_REPLICA},
    {"/sync", HF_WEB_REPLICA, true, HF_WEB_SYNCHRONOUS},
    {"/synchronous", HF_WEB_REPLICA, true, HF_WEB_SYNCHRONOUS},
    {"/quorum", HF_WEB_REPLICA, true, HF_WEB_QUORUM},
    {"/async", HF_WEB_REPLICA, true, HF_WEB_ASYNCHRONOUS},
    {"/asynchronous", HF_WEB_REPLICA, true, HF_WEB_ASYNCHRONOUS},
    {"/read-only", HF_WEB_READ_ONLY, true, HF_WEB_ANY_REPLICA},
    {"/read-only-quorum", HF_WEB_READ_ONLY, true, HF_WEB_QUORUM},
    {"/read-only-sync", HF_WEB_READ_ONLY, true, HF_WEB_SYNCHRONOUS},
    {"/read-only-synchronous", HF_WEB_READ_ONLY, true, HF_WEB_SYNCHRONOUS},
};

/* HF_WEB_REFUSED: it is none of those that every port has. */
static enum hf_web_kind find_open(const char *path, const char *instance,
                                  struct hf_web_route *route)
{
    static const char prefix[] = "/instances/";
    const char *name = strncmp(path, prefix, strlen(prefix)) == 0 ? path + strlen(prefix) : "";
    size_t length = strcspn(name, "/");
    for (size_t o = 0; length < sizeof(route->name) && o < sizeof(checks) / sizeof(checks[0]);
         o++) {
        if (strcmp(length ? name + length : path, checks[o].path) != 0 ||
            (length && !checks[o].of_instance))
            continue;
        (void)snprintf(route->name, sizeof(route->name), "%.*s", (int)length, name);
        route->replicas = checks[o].replicas;
        bool readiness = checks[o].kind == HF_WEB_READINESS;
        if (length || !instance || !(checks[o].of_instance || readiness))
            return checks[o].kind;
        (void)snprintf(route->name, sizeof(route->name), "%s", instance);
        if (readiness)
            return HF_WEB_READ_ONLY;
        return checks[o].kind == HF_WEB_HEALTH ? HF_WEB_RUNNING : checks[o].kind;
    }
    return HF_WEB_REFUSED;
}

/* Parses "lag=16MB" or "lag=10s". A number without a unit means bytes, as in Patroni. */
static bool take_limit(const char *pair, struct hf_web_route *route)
{
    static const struct {
        const char *name;
        json_int_t factor;
        bool time;
    } units[] = {{"", 1, false},         {"B", 1, false},        {"kB", 1 << 10, false},
                 {"MB", 1 << 20, false}, {"GB", 1 << 30, false}, {"TB", 1LL << 40, false},
                 {"ms", 1, true},        {"s", 1000, true},      {"min", 60000, true},
                 {"h", 3600000, true}};
    char *unit = NULL;
    if (!isdigit((unsigned char)pair[4]))
        return false;
    json_int_t number = strtoll(pair + 4, &unit, 10);
    unit += strspn(unit, " ");
    for (size_t u = 0; u < sizeof(units) / sizeof(units[0]); u++)
        if (strcasecmp(unit, units[u].name) == 0)
            return !__builtin_mul_overflow(number, units[u].factor,
                                           units[u].time ? &route->lag_ms : &route->lag_bytes);
    return false;
}

static void take_limits(const char *query, struct hf_web_route *route)
{
    route->lag_bytes = route->lag_ms = -1;
    for (; *query; query += strspn(query, "&")) {
        size_t length = strcspn(query, "&");
        char *pair = decode(query, length, true);
        bool valid = pair && (strncmp(pair, "lag=", 4) != 0 || take_limit(pair, route));
        free(pair);
        if (!valid) {
            refuse(route,
                   hf_web_error("bad-request", "Use a size or a time, such as lag=16MB or lag=10s.",
                                "invalid lag limit '%.*s'", (int)length, query));
            return;
        }
        query += length;
    }
}

/* No part begins with a dot, so none leads out of the folder. */
static bool is_file(const char *path, size_t room)
{
    return path[0] == '/' && strspn(path, LETTERS "._-/") == strlen(path) && strlen(path) <= room &&
           !strstr(path, "/.") && !strstr(path, "//");
}

static void route_path(const struct hf_web_request *request, char *path, const char *query,
                       struct hf_web_route *route)
{
    size_t length = strlen(path);
    if (length > 1 && path[length - 1] == '/')
        path[length - 1] = '\0';
    bool root = strcmp(path, "/") == 0 && (!request->tls || request->method == HF_WEB_OPTIONS);
    enum hf_web_kind kind = find_open(root ? "/primary" : path, request->instance, route);
    if (kind != HF_WEB_REFUSED) {
        only_read(request, kind, route);
        if (route->kind == HF_WEB_REPLICA || route->kind == HF_WEB_READ_ONLY)
            take_limits(query, route);
    } else if (!request->tls) {
        refuse(
            route,
            hf_web_error(
                "not-found",
                "The console and API use the HTTPS port. Run `holdfast web login` to get the URL.",
                "path not found; this port serves /metrics, /health, /readiness, /liveness and "
                "/instances/NAME/{primary,replica,read-only,sync,async,health}"));
    } else if (strncmp(path, HF_WEB_API, strlen(HF_WEB_API)) == 0) {
        route_api(request, path + strlen(HF_WEB_API), query, route);
    } else if (is_file(path, sizeof(route->name))) {
        (void)snprintf(route->name, sizeof(route->name), "%s", path[1] ? path + 1 : "index.html");
        only_read(request, HF_WEB_FILE, route);
    } else {
        refuse(route, hf_web_error("not-found", NULL, "path not found"));
    }
}

static const char *session_of(const char *header)
{
    if (!header || strncasecmp(header, "Bearer ", 7) != 0)
        return NULL;
    const char *text = header + 7 + strspn(header + 7, " ");
    size_t length = strlen(text);
    return length > 0 && length < HF_WEB_SESSION_MAX && strspn(text, LETTERS "._-") == length
               ? text
               : NULL;
}

void hf_web_route(const struct hf_web_request *request, struct hf_web_route *ret)
{
    const char *target = request->target;
    *ret = (struct hf_web_route){.session = session_of(request->authorization)};
    const char *host =
        target[0] == '/' ? NULL : strstr(target, "://"); /* as it is sent to a proxy */
    if (host)
        target = host + 3 + strcspn(host + 3, "/?");
    size_t length = strcspn(target, "?");
    char *path = length < PATH_ROOM * 3 ? decode(target, length, false) : NULL;
    if (path)
        route_path(request, path, target + length + (target[length] == '?'), ret);
    else
        refuse(ret, hf_web_error("not-found", NULL, "path not found"));
    free(path);
}
