#include "web/stream.h"

#include <event2/bufferevent.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include <event2/buffer.h>
#include <event2/bufferevent.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/strbuf.h"
#include "web/ask.h"
#include "web/reply.h"

#define STREAMS_MAX 100u
#define BEHIND_MAX (2u << 20)
#define ALIVE_MS 2000u
#define CHECK_EVERY 5u /* of those: a session is looked at again */
#define CHECK_MS 10000u
#define GUARDS_MS 1000u
#define GUARD_AGENT "holdfast-guard/"

static struct {
    struct hf_ask *ask;
    bool subscribed;
    struct event *timer;
    unsigned ticks;
    json_t *failure; /* while those who waited are told */
} source;

static struct {
    struct hf_web *web;
    struct hf_ask *ask;
    bool changed;
} guards;

static void report_guards(void);

static void on_guards_reported(void *user, struct hf_line line)
{
    (void)user, (void)line;
    guards.ask = NULL;
    if (guards.changed)
        report_guards();
}

/* holdfastd forgets the list when the connection closes, so it is repeated unless it is empty. */
static void report_guards(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP hosts;
    hf_strbuf_init(&hosts);
    for (const struct hf_visit *one = hf_visits_first(); one; one = one->next)
        if (one->streams && one->leaves)
            hf_strbuf_addf(&hosts, "%s%s", hosts.length ? "," : "", one->address);
    if (guards.ask || (!hosts.length && !guards.changed))
        return;
    json_t *request = json_pack("{s:s, s:s}", "verb", "guards", "hosts", hosts.data);
    guards.changed = false;
    guards.ask = hf_ask(guards.web, &(struct hf_question){.lane = HF_LANE_KEPT,
                                                          .request = request,
                                                          .within_ms = GUARDS_MS,
                                                          .answer = on_guards_reported});
    json_decref(request);
}

static void on_guards_changed(void)
{
    guards.changed = true;
    hf_web_after(source.timer, 0);
}

void hf_stream_open(struct hf_visit *visit)
{
    hf_reply_headers(visit, HF_WEB_EVENT_STREAM);
    hf_reply_header(visit, "X-Accel-Buffering", "no"); /* for nginx in front */
    evhttp_send_reply_start(visit->request, 200, NULL);
}

static bufferevent_data_cb end_response; /* libevent's own write callback */

static void on_written(struct bufferevent *buffers, void *user)
{
    if (evbuffer_get_length(bufferevent_get_output(buffers)) == 0)
        end_response(buffers, user);
}

/* With TLS, libevent defers the write callback of an earlier chunk. It would take that callback for
 * the end of the response, and stop writing before the last chunks are sent. */
void hf_stream_close(struct hf_visit *visit)
{
    struct evhttp_request *request = visit->request;
    struct bufferevent *buffers = visit->buffers;
    bufferevent_data_cb on_input = NULL;
    bufferevent_data_cb on_output = NULL;
    bufferevent_event_cb on_error = NULL;
    void *connection = NULL;
    bufferevent_incref(buffers);
    hf_visit_answered(visit, hf_visit_behind(visit));
    evhttp_send_reply_end(request);
    bufferevent_getcb(buffers, &on_input, &on_output, &on_error, &connection);
    if (on_output && on_output != on_written) {
        end_response = on_output;
        bufferevent_setcb(buffers, on_input, on_written, on_error, connection);
    }
    (void)bufferevent_decref(buffers);
}

void hf_stream_send(struct hf_visit *visit, const char *field, struct hf_line line)
{
    struct evbuffer *chunk = visit->state == HF_VISIT_ENDS ? NULL : evbuffer_new();
    if (!chunk || hf_visit_behind(visit) > BEHIND_MAX) {
        hf_visit_end(visit);
    } else {
        (void)evbuffer_add_printf(chunk, "%s: %.*s\n\n", field, (int)line.length, line.text);
        evhttp_send_reply_chunk(visit->request, chunk);
    }
    if (chunk)
        evbuffer_free(chunk);
}

/* why: a refusal. */
static void end_stream(struct hf_visit *visit, struct hf_line why)
{
    json_t *last = json_loadb(why.text, why.length, 0, NULL);
    json_t *event =
        json_pack("{s:s, s:O?}", "event", "ended", "error", json_object_get(last, "error"));
    char *text = json_dumps(event, JSON_COMPACT);
    if (text)
        hf_stream_send(visit, "data", (struct hf_line){text, strlen(text)});
    free(text);
    json_decref(event);
    json_decref(last);
    hf_stream_close(visit);
}

static void begin_stream(struct hf_visit *visit)
{
    char text[80];
    if (!source.subscribed) {
        hf_reply_answer(visit, json_incref(source.failure));
        return;
    }
    hf_stream_open(visit);
    visit->streams = true;
    const char *agent = hf_visit_header(visit, "User-Agent");
    if (agent && strncmp(agent, GUARD_AGENT, strlen(GUARD_AGENT)) == 0) {
        (void)setsockopt(bufferevent_getfd(visit->buffers), IPPROTO_TCP, TCP_USER_TIMEOUT,
                         &(unsigned){2 * ALIVE_MS}, sizeof(unsigned)); /* as the guard gives up */
        guards.web = visit->web;
        visit->leaves = on_guards_changed;
        on_guards_changed();
    }
    int length = snprintf(text, sizeof(text), "{\"event\":\"subscribed\",\"time_ms\":%llu}",
                          (unsigned long long)hf_wall_ms());
    hf_stream_send(visit, "data", (struct hf_line){text, (size_t)length});
}

static void on_event(void *user, struct hf_line line)
{
    (void)user;
    if (!source.subscribed) {
        source.subscribed = true;
        hf_visits_wake(&source);
        return;
    }
    for (struct hf_visit *one = hf_visits_first(); one; one = one->next)
        if (one->streams)
            hf_stream_send(one, "data", line);
}

static void on_end(void *user, struct hf_line line)
{
    (void)user;
    source.ask = NULL;
    source.subscribed = false;
    source.failure = json_loadb(line.text, line.length, 0, NULL);
    hf_visits_wake(&source);
    json_decref(source.failure);
    source.failure = NULL;
    for (struct hf_visit *one = hf_visits_first(), *next; one; one = next) {
        next = one->next;
        if (one->streams)
            end_stream(one, line);
    }
}

/* A daemon that hangs ends it, too: signs of life would pass for news that nothing has changed. */
static void on_checked(void *user, struct hf_line line)
{
    struct hf_visit *visit = user;
    visit->ask = NULL;
    if (hf_line_status(line) != 200)
        end_stream(visit, line);
}

static unsigned listeners(void)
{
    unsigned count = 0;
    for (const struct hf_visit *one = hf_visits_first(); one; one = one->next)
        count += one->streams || one->waits_for == &source;
    return count;
}

static void on_timer(evutil_socket_t fd, short what, void *user)
{
    unsigned turn = ++source.ticks;
    (void)fd, (void)what, (void)user;
    report_guards();
    if (listeners() == 0) {
        hf_ask_cancel(source.ask);
        source.ask = NULL;
        source.subscribed = false;
        return;
    }
    hf_web_after(source.timer, ALIVE_MS);
    for (struct hf_visit *one = hf_visits_first(); one; one = one->next) {
        if (one->waits_for == &source && hf_left_ms(one->since_ms + CHECK_MS) == 0)
            hf_reply_answer(one, hf_web_error("timed-out", NULL, "holdfastd is not responding"));
        if (!one->streams)
            continue;
        hf_stream_send(one, "", (struct hf_line){"alive", 5});
        if (turn % CHECK_EVERY == 0 && !one->ask)
            one->ask = hf_ask(one->web, &(struct hf_question){.lane = HF_LANE_SOCKET,
                                                              .session = one->route.session,
                                                              .within_ms = CHECK_MS,
                                                              .answer = on_checked,
                                                              .user = one});
    }
}

void hf_web_stream(struct hf_visit *visit)
{
    if (listeners() >= STREAMS_MAX) {
        hf_reply_answer(visit, hf_web_error("busy", "Connect to another node.",
                                            "this node has reached its limit of %u event streams",
                                            STREAMS_MAX));
        return;
    }
    if (!source.timer)
        source.timer = evtimer_new(visit->web->loop, on_timer, NULL);
    HF_ASSERT(source.timer);
    if (!evtimer_pending(source.timer, NULL))
        hf_web_after(source.timer, ALIVE_MS);
    if (source.subscribed) {
        begin_stream(visit);
        return;
    }
    hf_visit_wait(visit, &source, begin_stream);
    if (source.ask)
        return;
    json_t *request = json_pack("{s:s}", "verb", "subscribe");
    source.ask =
        hf_ask(visit->web,
               &(struct hf_question){
                   .lane = HF_LANE_OWN, .request = request, .event = on_event, .answer = on_end});
    json_decref(request);
}
