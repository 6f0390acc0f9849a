#include "web/api.h"

#include <string.h>

#include <event2/buffer.h>

#include "base/clock.h"
#include "web/ask.h"
#include "web/follow.h"
#include "web/reply.h"

#define QUESTION_MS 10000u
#define PLAN_MS 120000u
#define COMMAND_MS 900000u /* as long as a node's stop waits for its instances */
#define TRIERS 64u
#define TRIES 20u /* bad sessions of an address in a second: each costs holdfastd a connection */

static struct trier {
    char address[INET6_ADDRSTRLEN];
    uint64_t second;
    unsigned count;
} triers[TRIERS];

static struct trier *trier_of(const struct hf_visit *visit)
{
    uint64_t second = hf_monotonic_ms() / 1000;
    struct trier *oldest = triers;
    for (struct trier *one = triers; one < triers + TRIERS; one++) {
        if (one->second == second && strcmp(one->address, visit->address) == 0)
            return one;
        if (one->second < oldest->second ||
            (one->second == oldest->second && one->count < oldest->count))
            oldest = one;
    }
    *oldest = (struct trier){.second = second};
    memcpy(oldest->address, visit->address, sizeof(oldest->address));
    return oldest;
}

static bool turned_away(struct hf_visit *visit, bool needs_session)
{
    if (needs_session && !visit->route.session)
        hf_reply_answer(
            visit,
            hf_web_error(
                "no-session",
                "On a node, run `holdfast web login` for a browser link, or `holdfast web token` "
                "for an API token.",
                "%s",
                hf_visit_header(visit, "Authorization")
                    ? "invalid Authorization header: expected Bearer TOKEN, with no quotes or "
                      "spaces in the token"
                    : "authentication required: send the header Authorization: Bearer TOKEN"));
    else if (trier_of(visit)->count >= TRIES)
        hf_reply_answer(
            visit, hf_web_error("too-many-tries", "Try again in a second.",
                                "too many failed authentication attempts from your IP address"));
    else
        return false;
    return true;
}

/* What came before the answer goes into it: of `facts` that is all there is. */
static void on_event(void *user, struct hf_line line)
{
    struct hf_visit *visit = user;
    struct evbuffer *body = hf_reply_body(visit);
    if (evbuffer_get_length(body) > HF_WEB_HELD_MAX)
        return;
    (void)evbuffer_add_printf(body, "%s", evbuffer_get_length(body) ? "," : "{\"events\":[");
    (void)evbuffer_add(body, line.text, line.length);
}

static void on_answer(void *user, struct hf_line line)
{
    struct hf_visit *visit = user;
    struct evbuffer *body = hf_reply_body(visit);
    int status = hf_line_status(line);
    size_t skip = evbuffer_get_length(body) > 0 && line.length > 0; /* its opening brace */
    visit->ask = NULL;
    if (status == 200 && hf_follow_begin(visit, line))
        return;
    if (status == 401)
        trier_of(visit)->count++;
    if (evbuffer_get_length(body) > HF_WEB_HELD_MAX) {
        (void)evbuffer_drain(body, evbuffer_get_length(body));
        hf_reply_answer(visit, hf_web_error("too-much", NULL, "the response is too large"));
        return;
    }
    (void)evbuffer_add(body, "],", 2 * skip);
    (void)evbuffer_add(body, line.text + skip, line.length - skip);
    (void)evbuffer_add(body, "\n", 1);
    hf_reply(visit, status, HF_WEB_JSON);
}

static void on_checked(void *user, struct hf_line line)
{
    struct hf_visit *visit = user;
    visit->ask = NULL;
    if (hf_line_status(line) == 200)
        visit->go_on(visit);
    else
        on_answer(visit, line);
}

void hf_web_logged_in(struct hf_visit *visit, void (*go_on)(struct hf_visit *visit))
{
    if (turned_away(visit, true))
        return;
    visit->go_on = go_on;
    visit->ask = hf_ask(visit->web, &(struct hf_question){.lane = HF_LANE_SOCKET,
                                                          .session = visit->route.session,
                                                          .within_ms = QUESTION_MS,
                                                          .answer = on_checked,
                                                          .user = visit});
}

static void ask(struct hf_visit *visit)
{
    static const enum hf_lane lanes[] = {[HF_WEB_SOCKET] = HF_LANE_SOCKET,
                                         [HF_WEB_PLANS] = HF_LANE_PLAN,
                                         [HF_WEB_JUDGES] = HF_LANE_ACTION};
    const struct hf_web_operation *operation = &visit->route.operation;
    bool quick = operation->reads || operation->role <= HF_ROLE_VIEW;
    visit->ask = hf_ask(
        visit->web, &(struct hf_question){.lane = lanes[operation->way],
                                          .session = operation->role ? visit->route.session : NULL,
                                          .request = visit->route.json,
                                          .within_ms = operation->way == HF_WEB_PLANS ? PLAN_MS
                                                       : quick                        ? QUESTION_MS
                                                                                      : COMMAND_MS,
                                          .event = on_event,
                                          .answer = on_answer,
                                          .user = visit});
}

void hf_web_call(struct hf_visit *visit)
{
    struct hf_web_route *route = &visit->route;
    if (route->operation.way != HF_WEB_SOCKET) {
        hf_web_logged_in(visit, ask); /* no program is started for a stranger */
        return;
    }
    if (turned_away(visit, route->operation.role != HF_ROLE_NONE) || !hf_follow_admit(visit))
        return;
    if (route->operation.word == hf_control_verbs[HF_CONTROL_LOGOUT].word &&
        json_object_size(route->json) == 1)
        (void)json_object_set_new(route->json, "token", json_string(route->session));
    ask(visit);
}
