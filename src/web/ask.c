#include "web/ask.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <event2/buffer.h>
#include <event2/bufferevent.h>

#include "base/assert.h"
#include "base/child.h"
#include "base/strbuf.h"
#include "web/route.h"

#define WAITING_MAX 128u
#define LINE_MAX_BYTES (64u << 20)
#define STEP_BACK 10 /* a plan gives way to the databases */
#define LOOK "Run `systemctl status holdfastd` on this node, or send the request to another node."

static const struct {
    unsigned at_once;
    bool program;
} lanes[HF_LANES] = {
    [HF_LANE_KEPT] = {1, false},   [HF_LANE_OWN] = {3, false}, [HF_LANE_OWN_PLAN] = {1, true},
    [HF_LANE_SOCKET] = {9, false}, [HF_LANE_PLAN] = {2, true}, [HF_LANE_ACTION] = {5, true},
};

struct hf_ask {
    struct hf_web *web;
    struct hf_ask *next;
    struct hf_question question; /* session and request: see below */
    char *session, *request;
    bool begun, shows_session, reused;
    struct bufferevent *buffers;
    struct event *timer;
    struct hf_child child;
    json_t *failure; /* to be told when the timer runs */
    struct hf_strbuf line;
};

static struct hf_ask *asks; /* the oldest first */
static struct bufferevent *kept;

static void begin(struct hf_ask *ask);

static bool begins(struct hf_line line, const char *text)
{
    return line.length >= strlen(text) && memcmp(line.text, text, strlen(text)) == 0;
}

json_t *hf_line_data(struct hf_line line)
{
    json_t *answer = json_loadb(line.text, line.length, 0, NULL);
    json_t *data = json_incref(json_object_get(answer, "data"));
    json_decref(answer);
    return data;
}

/* A large answer is a good one, and is not read here. */
int hf_line_status(struct hf_line line)
{
    if (begins(line, "{\"ok\":true"))
        return 200;
    json_t *answer = json_loadb(line.text, line.length, 0, NULL);
    int status = hf_web_status(answer);
    json_decref(answer);
    return status;
}

static unsigned count(enum hf_lane lane, bool begun)
{
    unsigned found = 0;
    for (const struct hf_ask *one = asks; one; one = one->next)
        found += one->question.lane == lane && one->begun == begun && !one->failure;
    return found;
}

static void begin_next(enum hf_lane lane)
{
    for (struct hf_ask *one = asks; one; one = one->next)
        if (one->question.lane == lane && !one->begun && !one->failure &&
            count(lane, true) < lanes[lane].at_once)
            begin(one);
}

static void hang_up(struct hf_ask *ask)
{
    if (ask->buffers)
        bufferevent_free(ask->buffers);
    (void)hf_child_stop(&ask->child);
    ask->buffers = NULL;
}

void hf_ask_cancel(struct hf_ask *ask)
{
    if (!ask)
        return;
    enum hf_lane lane = ask->question.lane;
    struct hf_ask **link = &asks;
    while (*link != ask)
        link = &(*link)->next;
    *link = ask->next;
    hang_up(ask);
    event_free(ask->timer);
    json_decref(ask->failure);
    hf_strbuf_release(&ask->line);
    free(ask->session);
    free(ask->request);
    free(ask);
    begin_next(lane);
}

static void fail(struct hf_ask *ask, json_t *answer)
{
    hang_up(ask);
    ask->failure = answer;
    hf_web_after(ask->timer, 0);
}

static void on_timer(evutil_socket_t fd, short what, void *user)
{
    struct hf_ask *ask = user;
    struct hf_question question = ask->question;
    (void)fd, (void)what;
    if (!ask->failure)
        ask->failure =
            ask->begun
                ? hf_web_error(
                      "timed-out", LOOK,
                      "no response within %u s; a command that has already started continues",
                      question.within_ms / 1000)
                : hf_web_error("busy", "Try again.", "the request timed out in the queue");
    char *text = json_dumps(ask->failure, JSON_COMPACT);
    hf_ask_cancel(ask);
    question.answer(question.user, (struct hf_line){text ? text : "", text ? strlen(text) : 0});
    free(text);
}

/* ---- Answers ---- */

static void on_kept_event(struct bufferevent *buffers, short what, void *user)
{
    (void)what, (void)user;
    bufferevent_free(buffers);
    kept = NULL;
}

/* The daemon closes a connection that was idle, or whose role may have changed. */
static bool try_again(struct hf_ask *ask)
{
    if (!ask->reused)
        return false;
    hang_up(ask);
    hf_strbuf_clear(&ask->line);
    begin(ask);
    return true;
}

static void finish(struct hf_ask *ask, struct hf_line line)
{
    struct hf_question question = ask->question;
    struct hf_strbuf HF_STRBUF_CLEANUP text = ask->line;
    hf_strbuf_init(&ask->line);
    if (question.lane == HF_LANE_KEPT && hf_line_status(line) == 200) {
        kept = ask->buffers;
        ask->buffers = NULL;
        bufferevent_setcb(kept, NULL, NULL, on_kept_event, NULL);
    }
    hf_ask_cancel(ask);
    question.answer(question.user, line);
}

/* False: the ask is gone, or begins anew. */
static bool take_line(struct hf_ask *ask)
{
    struct hf_line line = {ask->line.data, ask->line.length};
    if (begins(line, "{\"event\"")) {
        if (ask->question.event)
            ask->question.event(ask->question.user, line);
    } else if (ask->shows_session && ask->request && hf_line_status(line) == 200) {
        ask->shows_session = false;
    } else {
        if (hf_line_status(line) == 200 || !try_again(ask))
            finish(ask, line);
        return false;
    }
    hf_strbuf_clear(&ask->line);
    return true;
}

static void on_read(struct bufferevent *buffers, void *user)
{
    struct hf_ask *ask = user;
    struct evbuffer *input = bufferevent_get_input(buffers);
    size_t length;
    while ((length = evbuffer_get_length(input)) > 0) {
        const char *text = (const char *)evbuffer_pullup(input, -1);
        const char *end = memchr(text, '\n', length);
        hf_strbuf_add_bytes(&ask->line, text, end ? (size_t)(end - text) : length);
        (void)evbuffer_drain(input, end ? (size_t)(end - text) + 1 : length);
        if (!hf_strbuf_ok(&ask->line) || ask->line.length > LINE_MAX_BYTES) {
            fail(ask,
                 hf_web_error("too-much",
                              "Request less data, for example fewer entries or a single instance.",
                              "the response is too large"));
            return;
        }
        if (end && !take_line(ask))
            return;
    }
}

/* A daemon that refuses may close before it has read all: its answer is still to be read. */
static void on_event(struct bufferevent *buffers, short what, void *user)
{
    struct hf_ask *ask = user;
    (void)buffers;
    if (what & BEV_EVENT_WRITING || try_again(ask))
        return;
    fail(ask,
         ask->child.pid
             ? hf_web_error(
                   "internal", "See: journalctl -u holdfast-web",
                   "the `holdfast api` process that handles this request exited without a response")
             : hf_web_error("no-daemon", LOOK,
                            "holdfastd closed the connection without a response"));
}

/* ---- Beginning ---- */

static int open_socket(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    int r = -errno;
    if (fd >= 0)
        (void)close(fd);
    return r;
}

static int open_program(struct hf_ask *ask)
{
    char socket[PATH_MAX], session[HF_WEB_SESSION_MAX + 32];
    (void)snprintf(socket, sizeof(socket), "HOLDFAST_SOCKET=%s", ask->web->socket);
    (void)snprintf(session, sizeof(session), "HOLDFAST_SESSION=%s",
                   ask->session ? ask->session : "");
    const struct hf_child_spec spec = {
        .program = ask->web->program,
        .argv = HF_ARGV("holdfast", "api"),
        .environment =
            HF_ARGV("PATH=/usr/sbin:/usr/bin:/sbin:/bin", socket, ask->session ? session : NULL),
        .in = HF_CHILD_STREAM,
        .out = HF_CHILD_STREAM,
        .flags = HF_CHILD_NO_SIGPIPE | HF_CHILD_CONFIRM};
    int r = hf_child_spawn(&spec, &ask->child);
    if (r < 0)
        return r;
    if (ask->question.lane != HF_LANE_ACTION)
        (void)setpriority(PRIO_PROCESS, (id_t)ask->child.pid, STEP_BACK);
    if (evutil_make_socket_nonblocking(ask->child.fd) == 0)
        return ask->child.fd;
    (void)close(ask->child.fd);
    return -EIO;
}

static bool open_buffers(struct hf_ask *ask)
{
    bool program = lanes[ask->question.lane].program;
    ask->reused = ask->question.lane == HF_LANE_KEPT && kept;
    if (ask->reused) {
        ask->buffers = kept;
        kept = NULL;
        return true;
    }
    int fd = program ? open_program(ask) : open_socket(ask->web->socket);
    if (fd < 0) {
        fail(ask, program ? hf_web_error("internal", NULL, "cannot run %s: %s", ask->web->program,
                                         strerror(-fd))
                          : hf_web_error("no-daemon", LOOK, "holdfastd %s on this node",
                                         fd == -EAGAIN ? "is not responding" : "is not running"));
        return false;
    }
    ask->buffers = bufferevent_socket_new(ask->web->loop, fd, BEV_OPT_CLOSE_ON_FREE);
    HF_ASSERT(ask->buffers);
    return true;
}

static void begin(struct hf_ask *ask)
{
    ask->begun = true;
    if (!open_buffers(ask))
        return;
    struct evbuffer *output = bufferevent_get_output(ask->buffers);
    ask->shows_session = ask->session && !ask->child.pid;
    if (ask->shows_session) /* by its form (route.c) it needs no escapes */
        (void)evbuffer_add_printf(output, "{\"verb\":\"session\",\"token\":\"%s\"}\n",
                                  ask->session);
    if (ask->request)
        (void)evbuffer_add_printf(output, "%s\n", ask->request);
    bufferevent_setcb(ask->buffers, on_read, NULL, on_event, ask);
    (void)bufferevent_enable(ask->buffers, EV_READ | EV_WRITE);
}

struct hf_ask *hf_ask(struct hf_web *web, const struct hf_question *question)
{
    struct hf_ask *ask = calloc(1, sizeof(*ask)), **last = &asks;
    HF_ASSERT(ask);
    ask->web = web;
    ask->question = *question;
    ask->session = question->session ? strdup(question->session) : NULL;
    ask->request = question->request ? json_dumps(question->request, JSON_COMPACT) : NULL;
    ask->timer = evtimer_new(web->loop, on_timer, ask);
    HF_ASSERT(ask->timer && !ask->session == !question->session &&
              !ask->request == !question->request);
    hf_strbuf_init(&ask->line);
    if (question->within_ms)
        hf_web_after(ask->timer, question->within_ms);
    if (count(question->lane, false) >= WAITING_MAX)
        fail(ask, hf_web_error("busy", "Try again.", "too many requests are queued on this node"));
    while (*last)
        last = &(*last)->next;
    *last = ask;
    begin_next(question->lane);
    return ask;
}
