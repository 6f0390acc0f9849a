/*
 * follow.c - follows a long operation for a client of the API.
 *
 * An operation can run for hours, and holdfastd allows this process few connections. A follower
 * therefore holds none, and reads the operation once a second. Each read also checks the session
 * and its role. Only the last read has `follow`, with which holdfastd marks the result as reported.
 */
#include "web/follow.h"

#include <stdlib.h>
#include <string.h>

#include <event2/buffer.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/json.h"
#include "web/reply.h"
#include "web/stream.h"

#define FOLLOWERS_MAX 16U
#define READ_EVERY_MS 1000U
#define READ_MS 10000U
#define WAIT_MS 900000U /* without a stream, a client that has left is not noticed */

static struct event *timer;

static void read_operation(struct hf_visit *visit, bool last);

static void finish(struct hf_visit *visit, struct hf_line answer)
{
    if (visit->following.streams) {
        hf_stream_send(visit, "data", answer);
        hf_stream_close(visit);
        return;
    }
    (void)evbuffer_add_printf(hf_reply_body(visit), "%.*s\n", (int)answer.length, answer.text);
    hf_reply(visit, hf_line_status(answer), HF_WEB_JSON);
}

static void send_event(struct hf_visit *visit, json_t *operation)
{
    json_auto_t *event = json_pack("{s:s, s:O}", "event", "operation", "operation", operation);
    char *text = json_dumps(event, JSON_COMPACT);
    if (text)
        hf_stream_send(visit, "data", (struct hf_line){text, strlen(text)});
    free(text);
}

static void update(struct hf_visit *visit, json_t *operation)
{
    struct hf_web_following *following = &visit->following;
    bool open =
        hf_json_is(operation, "state", "running") || hf_json_is(operation, "state", "undoing");
    if (open && following->streams && !json_equal(operation, following->operation))
        send_event(visit, operation);
    json_decref(following->operation);
    following->operation = json_incref(operation);
    if (!open)
        read_operation(visit, true);
}

static void on_last_read(void *user, struct hf_line answer)
{
    struct hf_visit *visit = user;
    visit->ask = NULL;
    finish(visit, answer);
}

static void on_read(void *user, struct hf_line answer)
{
    struct hf_visit *visit = user;
    json_auto_t *data = hf_line_data(answer);
    json_t *operation = json_object_get(data, "operation");
    visit->ask = NULL;
    if (operation)
        update(visit, operation);
    else
        finish(visit, answer);
}

static void read_operation(struct hf_visit *visit, bool last)
{
    json_auto_t *request = json_pack(
        "{s:s, s:I, s:b}", "verb", hf_control_verbs[HF_CONTROL_OPERATIONS].word, "operation",
        (json_int_t)hf_json_int(visit->following.operation, "id"), "follow", last);
    visit->ask = hf_ask(visit->web, &(struct hf_question){.lane = HF_LANE_SOCKET,
                                                          .session = visit->route.session,
                                                          .request = request,
                                                          .within_ms = READ_MS,
                                                          .answer = last ? on_last_read : on_read,
                                                          .user = visit});
}

static void tend(struct hf_visit *visit)
{
    const struct hf_web_following *following = &visit->following;
    if (following->streams)
        hf_stream_send(visit, "", (struct hf_line){"alive", 5});
    if (visit->ask)
        return;
    if (following->streams || hf_left_ms(visit->since_ms + WAIT_MS) > 0)
        read_operation(visit, false);
    else
        hf_reply_answer(visit,
                        hf_web_error("timed-out",
                                     "To follow it without a time limit, send the header Accept: "
                                     "text/event-stream.",
                                     "operation %lld has not ended within %u s; it continues",
                                     (long long)hf_json_int(following->operation, "id"),
                                     WAIT_MS / 1000));
}

static void on_timer(evutil_socket_t fd, short what, void *user)
{
    (void)fd, (void)what, (void)user;
    for (struct hf_visit *one = hf_visits_first(), *next; one; one = next) {
        next = one->next;
        if (!one->following.operation)
            continue;
        hf_web_after(timer, READ_EVERY_MS);
        tend(one);
    }
}

bool hf_follow_admit(struct hf_visit *visit)
{
    unsigned count = 0;
    if (!visit->route.operation.streams ||
        !json_is_true(json_object_get(visit->route.json, "follow")))
        return true;
    for (const struct hf_visit *one = hf_visits_first(); one; one = one->next)
        count += one->following.requested;
    if (count >= FOLLOWERS_MAX) {
        hf_reply_answer(visit,
                        hf_web_error("busy", "Omit the field 'follow', or connect to another node.",
                                     "this node has reached its limit of %u clients that follow "
                                     "operations. Nothing was changed",
                                     FOLLOWERS_MAX));
        return false;
    }
    visit->following.requested = true;
    (void)json_object_del(visit->route.json, "follow");
    return true;
}

bool hf_follow_begin(struct hf_visit *visit, struct hf_line answer)
{
    json_auto_t *data = visit->following.requested ? hf_line_data(answer) : NULL;
    json_t *operation = json_object_get(data, "operation");
    if (!operation)
        return false;
    if (!timer)
        timer = evtimer_new(visit->web->loop, on_timer, NULL);
    HF_ASSERT(timer);
    if (!evtimer_pending(timer, NULL))
        hf_web_after(timer, READ_EVERY_MS);
    const char *accept = hf_visit_header(visit, "Accept");
    visit->following.streams = accept && strstr(accept, HF_WEB_EVENT_STREAM) &&
                               evhttp_request_get_command(visit->request) != EVHTTP_REQ_HEAD;
    if (visit->following.streams)
        hf_stream_open(visit);
    update(visit, operation);
    return true;
}
