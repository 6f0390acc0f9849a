/*
 * A request to holdfast-web: a byte for method and port, then its target, its Authorization and its
 * body, a line each. The port without TLS gives nothing but health and metrics; no file lies
 * outside the console's folder; only POST changes anything; what goes to the daemon is one line
 * with the verb of the address; a session cannot break out of the text that it is sent in.
 */
#include <stdlib.h>
#include <string.h>

#include "daemon/control/parse.h"
#include "daemon/modules/sessions/ticket.h"
#include "target.h"
#include "web/health.h"

static const char serving[] = "{\"self\":{\"name\":\"db1\",\"state\":\"up\"},\"instances\":{"
                              "\"here\":{\"phase\":\"online\",\"wanted\":true,\"here\":true},"
                              "\"there\":{\"phase\":\"online\",\"wanted\":true,\"here\":false}}}";

static void check_line(const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    HF_ASSERT(text && !strpbrk(text, "\r\n"));
    free(text);
}

static void check_health(const struct hf_web_route *route)
{
    json_t *known = json_loads(serving, 0, NULL), *body = NULL;
    int status = hf_web_health(route, known, &body);
    HF_ASSERT(route->kind != HF_WEB_PRIMARY || (status == 200) == !strcmp(route->name, "here"));
    check_line(body);
    json_decref(body);
    json_decref(known);
}

static void check_call(const struct hf_web_request *request, const struct hf_web_route *route)
{
    struct hf_control_request parsed;
    const char *verb = json_string_value(json_object_get(route->json, "verb"));
    HF_ASSERT(verb && strcmp(verb, route->operation.word) == 0);
    check_line(route->json);
    if (hf_control_parse(route->json, &parsed, NULL) < 0)
        return;
    enum hf_control_effect effect = hf_control_verbs[parsed.verb].effect;
    HF_ASSERT(effect == HF_VERB_READS ||
              (effect == HF_VERB_ACTS && request->method == HF_WEB_POST));
}

static void check(const struct hf_web_request *request, const struct hf_web_route *route)
{
    static const uint8_t key[32] = {1};
    struct hf_ticket ticket;
    HF_ASSERT(request->tls || route->kind <= HF_WEB_METRICS);
    HF_ASSERT(!route->session || (!strpbrk(route->session, "\"\\\r\n") &&
                                  !hf_ticket_read(route->session, key, sizeof(key), &ticket)));
    if (route->kind == HF_WEB_REFUSED) {
        HF_ASSERT(hf_web_status(route->json) / 100 == 4);
        check_line(route->json);
    } else if (route->kind < HF_WEB_METRICS) {
        check_health(route);
    } else if (route->kind == HF_WEB_FILE) {
        HF_ASSERT(!strchr("./", route->name[0]) && !strstr(route->name, "/."));
    } else if (route->kind == HF_WEB_CALL) {
        check_call(request, route);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_web_route route;
    if (size == 0)
        return 0;
    char *text = calloc(1, size), *rest = text;
    HF_ASSERT(text);
    memcpy(text, data + 1, size - 1);
    struct hf_web_request request = {.method = data[0] / 2 % (HF_WEB_OTHER + 1),
                                     .tls = data[0] % 2};
    request.target = strsep(&rest, "\n");
    request.authorization = strsep(&rest, "\n");
    request.body = rest;
    request.has_body = rest != NULL;
    request.length = rest ? (size_t)(text + size - 1 - rest) : 0;
    hf_web_route(&request, &route);
    check(&request, &route);
    json_decref(route.json);
    free(text);
    return 0;
}
