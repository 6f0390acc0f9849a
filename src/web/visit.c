#include "web/visit.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <openssl/err.h>

#include "base/assert.h"
#include "base/clock.h"
#include "web/ask.h"

#define IDLE_MS 30000u
#define GRACE_MS 10000u  /* to send a request, or to take an answer ... */
#define BYTES_PER_MS 16u /* ... and longer, at this rate */
#define STALL_S 20       /* without taking a byte */
#define SMALL 65536u
#define TOLD_EVERY_MS 60000u

static struct hf_visit *visits; /* the newest first */

struct hf_visit *hf_visits_first(void)
{
    return visits;
}

size_t hf_visit_behind(const struct hf_visit *visit)
{
    return evbuffer_get_length(bufferevent_get_output(visit->buffers));
}

static void enter(struct hf_visit *visit, enum hf_visit_state state, uint64_t within_ms)
{
    if (visit->state == HF_VISIT_ENDS)
        return;
    visit->state = state;
    visit->since_ms = hf_monotonic_ms();
    if (state == HF_VISIT_WAITS) /* what it waits for has its own deadline */
        (void)evtimer_del(visit->timer);
    else
        hf_web_after(visit->timer, within_ms);
}

void hf_visit_end(struct hf_visit *visit)
{
    enter(visit, HF_VISIT_ENDS, 0);
}

static void turn_away(struct hf_visit *visit, const char *why)
{
    static uint64_t next_ms;
    if (hf_monotonic_ms() >= next_ms) {
        hf_web_log(HF_LEVEL_WARNING,
                   "closed a connection from %s: %s (logged at most once a minute)", visit->address,
                   why);
        next_ms = hf_monotonic_ms() + TOLD_EVERY_MS;
    }
    hf_visit_end(visit);
}

/* ---- Limits ---- */

static size_t held_by(const struct hf_visit *visit)
{
    return visit->state == HF_VISIT_ENDS ? 0 : visit->received + hf_visit_behind(visit);
}

/* spared: is about to get so many bytes more. */
static void bound_memory(const struct hf_visit *spared, size_t more)
{
    for (;;) {
        struct hf_visit *most = NULL;
        size_t all = more;
        for (struct hf_visit *one = visits; one; one = one->next) {
            all += held_by(one);
            if (one != spared && held_by(one) > 0 && (!most || held_by(one) >= held_by(most)))
                most = one;
        }
        if (all <= HF_WEB_HELD_MAX || !most)
            return;
        turn_away(most, "the memory limit for client buffers was reached");
    }
}

static unsigned crowd_of(const char *address)
{
    unsigned count = 0;
    for (const struct hf_visit *one = visits; one; one = one->next)
        count += one->connection && one->state != HF_VISIT_ENDS &&
                 (!address || strcmp(one->address, address) == 0);
    return count;
}

static const char *most_crowded(void)
{
    const char *address = "", *last = "";
    unsigned most = 0;
    for (const struct hf_visit *one = visits; one; last = one->address, one = one->next) {
        unsigned count = strcmp(one->address, last) ? crowd_of(one->address) : 0;
        if (count > most) {
            most = count;
            address = one->address;
        }
    }
    return address;
}

/* One whose answer is being made stays; if there are only such, the newest goes. */
static void bound_count(struct hf_visit *newest)
{
    const char *address = crowd_of(newest->address) > HF_WEB_VISITS_EACH ? newest->address
                          : crowd_of(NULL) > HF_WEB_VISITS_MAX           ? most_crowded()
                                                                         : NULL;
    struct hf_visit *oldest = newest;
    for (struct hf_visit *one = visits; address && one; one = one->next)
        if (one->connection && one->state != HF_VISIT_ENDS && one->state != HF_VISIT_WAITS &&
            one->since_ms <= oldest->since_ms && strcmp(one->address, address) == 0)
            oldest = one;
    if (address)
        turn_away(oldest, "too many connections");
}

static void on_input(struct evbuffer *input, const struct evbuffer_cb_info *change, void *user)
{
    struct hf_visit *visit = user;
    (void)input;
    if (change->n_added == 0 || !visit->connection)
        return;
    visit->received += change->n_added;
    if (visit->state == HF_VISIT_IDLE)
        enter(visit, HF_VISIT_SENDS, GRACE_MS);
    /* libevent reads on, without a limit, while an answer is being sent. */
    if (visit->received > 2 * HF_WEB_BODY_MAX || evbuffer_get_length(input) > 2 * HF_WEB_BODY_MAX)
        turn_away(visit, "the client sent too much data");
    else if (visit->received / SMALL != (visit->received - change->n_added) / SMALL)
        bound_memory(NULL, 0);
}

/* ---- Coming and going ---- */

static void forget_request(struct hf_visit *visit)
{
    hf_ask_cancel(visit->ask);
    json_decref(visit->route.json);
    visit->route = (struct hf_web_route){0};
    json_decref(visit->following.operation);
    visit->following = (struct hf_web_following){0};
    visit->request = NULL;
    visit->ask = NULL;
    visit->waits_for = NULL;
    visit->streams = false;
    if (visit->leaves)
        visit->leaves();
    visit->leaves = NULL;
}

static void release(struct hf_visit *visit)
{
    struct hf_visit **link = &visits;
    while (*link != visit)
        link = &(*link)->next;
    *link = visit->next;
    (void)evbuffer_remove_cb_entry(bufferevent_get_input(visit->buffers), visit->counter);
    (void)bufferevent_decref(visit->buffers);
    event_free(visit->timer);
    free(visit);
    if (!visits)
        (void)malloc_trim(0);
}

/* Who has typed http:// is told so in words. What it has sent is read first, or the close would
 * reset the connection. */
static void tell_if_plain(struct hf_visit *visit)
{
    static const char text[] = "HTTP/1.0 400 Bad Request\r\n"
                               "Content-Type: text/plain\r\n\r\n"
                               "This port requires TLS. Use a URL that begins with https://\n";
    char rest[HF_WEB_HEADERS_MAX];
    int fd = bufferevent_getfd(visit->buffers);
    unsigned long error;
    while ((error = bufferevent_get_openssl_error(visit->buffers)) != 0) {
        if (ERR_GET_REASON(error) != SSL_R_HTTP_REQUEST)
            continue;
        (void)recv(fd, rest, sizeof(rest), MSG_DONTWAIT);
        (void)send(fd, text, sizeof(text) - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
}

/* A request that libevent has taken off its connection is ours to free. */
static void on_close(struct evhttp_connection *connection, void *user)
{
    struct hf_visit *visit = user;
    (void)connection;
    if (visit->tls)
        tell_if_plain(visit);
    if (visit->request && !evhttp_request_get_connection(visit->request))
        evhttp_request_free(visit->request);
    forget_request(visit);
    release(visit);
}

/* libevent 2.1 tells of no connection before its first request is whole. But it has made itself the
 * argument of the buffers' callbacks by the time that the loop comes here. */
static void adopt(struct hf_visit *visit)
{
    void *connection = NULL;
    char *address = NULL;
    ev_uint16_t port;
    bufferevent_getcb(visit->buffers, NULL, NULL, NULL, &connection);
    if (!connection) {
        release(visit);
        return;
    }
    visit->connection = connection;
    evhttp_connection_set_closecb(connection, on_close, visit);
    evhttp_connection_get_peer(connection, &address, &port);
    (void)snprintf(visit->address, sizeof(visit->address), "%s",
                   address + (strncmp(address, "::ffff:", 7) ? 0 : 7));
    (void)bufferevent_set_timeouts(visit->buffers, NULL, &(struct timeval){.tv_sec = STALL_S});
    enter(visit, HF_VISIT_SENDS, GRACE_MS);
    bound_count(visit);
}

static void on_timer(evutil_socket_t fd, short what, void *user)
{
    struct hf_visit *visit = user;
    uint64_t until_ms = visit->since_ms + GRACE_MS + visit->received / BYTES_PER_MS;
    (void)fd, (void)what;
    if (!visit->connection)
        adopt(visit);
    else if (visit->state == HF_VISIT_SENDS && hf_left_ms(until_ms) > 0)
        hf_web_after(visit->timer, (uint64_t)hf_left_ms(until_ms));
    else
        evhttp_connection_free(visit->connection);
}

/* Without buffers libevent would make its own, and speak plainly on the port with TLS. */
static struct bufferevent *receive(struct hf_web *web, struct bufferevent *buffers, bool tls)
{
    struct hf_visit *visit = calloc(1, sizeof(*visit));
    HF_ASSERT(visit && buffers);
    *visit = (struct hf_visit){.web = web, .next = visits, .buffers = buffers, .tls = tls};
    visit->timer = evtimer_new(web->loop, on_timer, visit);
    visit->counter = evbuffer_add_cb(bufferevent_get_input(buffers), on_input, visit);
    HF_ASSERT(visit->timer && visit->counter);
    bufferevent_incref(buffers);
    event_active(visit->timer, EV_TIMEOUT, 1);
    visits = visit;
    return buffers;
}

struct bufferevent *hf_visit_plain(struct event_base *loop, void *web)
{
    return receive(web, bufferevent_socket_new(loop, -1, BEV_OPT_CLOSE_ON_FREE), false);
}

struct bufferevent *hf_visit_tls(struct event_base *loop, void *web)
{
    SSL *tls = SSL_new(((struct hf_web *)web)->tls);
    HF_ASSERT(tls);
    return receive(web,
                   bufferevent_openssl_socket_new(loop, -1, tls, BUFFEREVENT_SSL_ACCEPTING,
                                                  BEV_OPT_CLOSE_ON_FREE),
                   true);
}

/* ---- A request ---- */

struct hf_visit *hf_visit_begin(struct evhttp_request *request)
{
    struct evhttp_connection *connection = evhttp_request_get_connection(request);
    struct hf_visit *visit = visits;
    while (visit && visit->buffers != evhttp_connection_get_bufferevent(connection))
        visit = visit->next;
    HF_ASSERT(visit && !visit->request);
    if (!visit->connection)
        adopt(visit);
    visit->request = request;
    enter(visit, HF_VISIT_WAITS, 0);
    return visit->state == HF_VISIT_ENDS ? NULL : visit;
}

static void on_taken(struct evhttp_request *request, void *user)
{
    (void)request;
    enter(user, HF_VISIT_IDLE, IDLE_MS);
}

void hf_visit_answered(struct hf_visit *visit, size_t length)
{
    evhttp_request_set_on_complete_cb(visit->request, on_taken, visit);
    forget_request(visit);
    visit->received = 0;
    enter(visit, HF_VISIT_TAKES, GRACE_MS + length / BYTES_PER_MS);
    if (length > SMALL)
        bound_memory(visit, length);
}

void hf_visit_wait(struct hf_visit *visit, const void *thing, void (*go_on)(struct hf_visit *visit))
{
    visit->waits_for = thing;
    visit->go_on = go_on;
}

void hf_visits_wake(const void *thing)
{
    for (struct hf_visit *one = visits; one; one = one->next) {
        if (one->waits_for != thing || one->state == HF_VISIT_ENDS)
            continue;
        one->waits_for = NULL;
        one->go_on(one);
    }
}
