#include "web/serve.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include <event2/buffer.h>

#include "web/api.h"
#include "web/files.h"
#include "web/health.h"
#include "web/known.h"
#include "web/openapi.h"
#include "web/reply.h"
#include "web/scrape.h"
#include "web/stream.h"

#define BACKLOG 512
#define UNANSWERED_MS 30000 /* then the kernel gives up on a client that has gone */
#define PLAIN_BODY_MAX 1024
#define METHODS                                                                                    \
    (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_OPTIONS | EVHTTP_REQ_POST | EVHTTP_REQ_PUT |    \
     EVHTTP_REQ_DELETE | EVHTTP_REQ_PATCH)

static void send_health(struct hf_visit *visit)
{
    json_t *body = NULL;
    const json_t *serving =
        hf_web_health_basis(&visit->route, hf_known_serving(), hf_known_before_restart());
    int status = hf_web_health(&visit->route, serving, &body);
    hf_reply_json(visit, status, body);
}

static void send_peers(struct hf_visit *visit)
{
    hf_reply_answer(
        visit, json_pack("{s:b, s:{s:o}}", "ok", 1, "data", "peers", hf_known_peers(visit->web)));
}

static void find_peers(struct hf_visit *visit)
{
    hf_known_then(visit, send_peers);
}

static void send_preflight(struct hf_visit *visit)
{
    hf_reply_header(visit, "Access-Control-Allow-Methods", "GET, POST");
    hf_reply_header(visit, "Access-Control-Allow-Headers", "Authorization, Content-Type");
    hf_reply_header(visit, "Access-Control-Max-Age", "600");
    hf_reply(visit, 200, "text/plain");
}

static void send_metrics(struct hf_visit *visit)
{
    if (visit->web->settings.metrics_open)
        hf_web_scrape(visit);
    else if (visit->tls)
        hf_web_logged_in(visit, hf_web_scrape);
    else
        hf_reply_answer(visit, hf_web_error("not-permitted", NULL,
                                            "metrics require an API token and the HTTPS port"));
}

static void dispatch(struct hf_visit *visit)
{
    switch (visit->route.kind) {
    case HF_WEB_REFUSED:
        hf_reply_answer(visit, json_incref(visit->route.json));
        return;
    case HF_WEB_LIVENESS:
    case HF_WEB_READINESS:
    case HF_WEB_ROUTES:
    case HF_WEB_HEALTH:
    case HF_WEB_PRIMARY:
    case HF_WEB_REPLICA:
    case HF_WEB_READ_ONLY:
    case HF_WEB_RUNNING:
        hf_known_then(visit, send_health);
        return;
    case HF_WEB_METRICS:
        send_metrics(visit);
        return;
    case HF_WEB_FILE:
        hf_web_file(visit);
        return;
    case HF_WEB_OPENAPI:
        hf_reply_json(visit, 200, hf_web_openapi());
        return;
    case HF_WEB_PREFLIGHT:
        send_preflight(visit);
        return;
    case HF_WEB_PEERS:
        hf_web_logged_in(visit, find_peers);
        return;
    case HF_WEB_EVENTS:
        hf_web_logged_in(visit, hf_web_stream);
        return;
    case HF_WEB_CALL:
        hf_web_call(visit);
        return;
    }
}

/* The page of another node may ask here, and read the answer; no other page may. */
static void judge_origin(struct hf_visit *visit)
{
    const char *origin = hf_visit_header(visit, "Origin");
    if (!hf_known_origin(visit->web, origin)) {
        hf_reply_answer(
            visit, hf_web_error("foreign-origin",
                                "If the web page was served by a cluster node, set that node's "
                                "host name as `name` in " HF_WEB_SETTINGS " on every node.",
                                "the request's origin %.200s is not a known node of this cluster",
                                origin));
        return;
    }
    hf_reply_header(visit, "Access-Control-Allow-Origin", origin);
    dispatch(visit);
}

static bool is_from_elsewhere(const struct hf_visit *visit)
{
    const char *origin = hf_visit_header(visit, "Origin"), *host = hf_visit_header(visit, "Host");
    return origin &&
           !(host && strncasecmp(origin, "https://", 8) == 0 && strcasecmp(origin + 8, host) == 0);
}

static enum hf_web_method method_of(const struct evhttp_request *request)
{
    enum evhttp_cmd_type command = evhttp_request_get_command(request);
    return command == EVHTTP_REQ_GET       ? HF_WEB_GET
           : command == EVHTTP_REQ_HEAD    ? HF_WEB_HEAD
           : command == EVHTTP_REQ_OPTIONS ? HF_WEB_OPTIONS
           : command == EVHTTP_REQ_POST    ? HF_WEB_POST
                                           : HF_WEB_OTHER;
}

static void on_request(struct evhttp_request *request, void *user)
{
    struct hf_visit *visit = hf_visit_begin(request);
    struct evbuffer *body = evhttp_request_get_input_buffer(request);
    if (!visit)
        return;
    hf_web_route(&(struct hf_web_request){.method = method_of(request),
                                          .tls = visit->tls,
                                          .instance = user,
                                          .target = evhttp_request_get_uri(request),
                                          .authorization = hf_visit_header(visit, "Authorization"),
                                          .has_body = hf_visit_header(visit, "Content-Length") ||
                                                      hf_visit_header(visit, "Transfer-Encoding"),
                                          .body = (const char *)evbuffer_pullup(body, -1),
                                          .length = evbuffer_get_length(body)},
                 &visit->route);
    (void)evbuffer_drain(body, evbuffer_get_length(body));
    if (is_from_elsewhere(visit))
        hf_known_then(visit, judge_origin);
    else
        dispatch(visit);
}

/* ---- Ports ---- */

static void set(int fd, int level, int option, int value)
{
    (void)setsockopt(fd, level, option, &value, sizeof(value));
}

static int open_port(const char *address, uint16_t port)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    bool old = inet_pton(AF_INET, address, &four.sin_addr) == 1;
    (void)inet_pton(AF_INET6, address, &six.sin6_addr);
    int fd = socket(old ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, UNANSWERED_MS);
    if ((old ? bind(fd, (struct sockaddr *)&four, sizeof(four))
             : bind(fd, (struct sockaddr *)&six, sizeof(six))) == 0 &&
        listen(fd, BACKLOG) == 0)
        return fd;
    int r = -errno;
    (void)close(fd);
    return r;
}

int hf_web_listen(struct hf_web *web, uint16_t port, bool tls, const char *instance,
                  struct hf_error *error)
{
    const char *address = web->settings.listen;
    int fd = open_port(address[0] ? address : "::", port);
    if (fd == -EAFNOSUPPORT && !address[0])
        fd = open_port("0.0.0.0", port);
    struct evhttp *server = fd < 0 ? NULL : evhttp_new(web->loop);
    if (!server || evhttp_accept_socket(server, fd) < 0) {
        int r = fd < 0 ? fd : -ENOMEM;
        hf_error_set(error, "cannot listen on port %u: %s. %s", port, strerror(-r),
                     r == -EADDRNOTAVAIL ? "This node does not have the IP address that is set as "
                                           "`listen` in " HF_WEB_SETTINGS
                     : r == -EACCES
                         ? "Ports below 1024 require AmbientCapabilities=CAP_NET_BIND_SERVICE; see "
                           "man holdfast-web"
                         : "Find the process that uses the port with `ss -ltnp`, or set another "
                           "port in " HF_WEB_SETTINGS);
        return r;
    }
    evhttp_set_allowed_methods(server, METHODS);
    evhttp_set_max_headers_size(server, HF_WEB_HEADERS_MAX);
    evhttp_set_max_body_size(server, tls ? HF_WEB_BODY_MAX : PLAIN_BODY_MAX);
    evhttp_set_bevcb(server, tls ? hf_visit_tls : hf_visit_plain, web);
    evhttp_set_gencb(server, on_request, (void *)(uintptr_t)instance);
    return 0;
}
