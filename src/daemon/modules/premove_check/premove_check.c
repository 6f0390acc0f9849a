/*
 * premove_check.c - a command that stops databases waits until their nodes have looked at their
 * files.
 *
 * Happy path: a question to all nodes; whoever runs one of them tells what its engine says:
 * nothing, and the command goes on. Failure modes: a node of an older version does not know the
 * question, and is not asked; no answer comes in time -> what that node told last counts. Without
 * quorum the command goes on, to be refused. What was to be moved runs elsewhere by then -> it is
 * left there.
 */
#include "daemon/modules/premove_check/premove_check.h"

#include <string.h>

#include "base/finding_wire.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/restart_check/restart_check.h"
#include "daemon/words/reply.h"

#define WAITING_MAX 8u
#define ANSWER_S 8u

struct waiting {
    json_t *command; /* NULL = free */
    uint64_t connection;
    json_t *stopped; /* as it was when they were asked */
    json_t *left;    /* of these, who has not answered */
    unsigned seconds;
};

struct hf_rehearse {
    struct hf_host *host;
    struct waiting waiting[WAITING_MAX];
};

static const struct hf_state *state_of(const struct hf_rehearse *rehearse)
{
    return hf_core_state(rehearse->host->core);
}

/* ---- Asking ---- */

static void forget(struct waiting *waiting)
{
    json_decref(waiting->command);
    json_decref(waiting->stopped);
    json_decref(waiting->left);
    memset(waiting, 0, sizeof(*waiting));
}

/* Drops those whose node is gone, or of a version that looks at no engine. */
static void drop_silent(const struct hf_rehearse *rehearse, json_t *left)
{
    const char *name = NULL;
    json_t *node = NULL;
    void *next = NULL;
    json_object_foreach_safe(left, next, name, node)
    {
        uint8_t n = (uint8_t)json_integer_value(node);
        if (!hf_report_may_have(rehearse->host, n, "examined"))
            (void)json_object_del(left, name);
    }
}

static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    struct hf_rehearse *rehearse = HF_STATE(host, premove_check);
    bool stops = request->verb == HF_CONTROL_MOVE || request->verb == HF_CONTROL_DRAIN ||
                 request->verb == HF_CONTROL_RESUME;
    unsigned w = 0;
    while (w < WAITING_MAX && rehearse->waiting[w].command)
        w++;
    if (!stops || request->force || w == WAITING_MAX ||
        hf_core_condition(host->core) != HF_CORE_MEMBER)
        return false;
    struct waiting *waiting = &rehearse->waiting[w];
    waiting->command = json_deep_copy(json);
    waiting->connection = connection;
    waiting->stopped = hf_stopped_by(state_of(rehearse), request);
    waiting->left = json_copy(waiting->stopped);
    drop_silent(rehearse, waiting->left);
    if (json_object_size(waiting->left) > 0 &&
        hf_message_send(host, &hf_premove_check_module, json_pack("{s:O}", "ask", waiting->left)))
        return true;
    forget(waiting);
    return false;
}

/* ---- The answers ---- */

static void refuse(struct hf_rehearse *rehearse, struct waiting *waiting, json_t *refusal)
{
    uint64_t connection = waiting->connection;
    forget(waiting);
    hf_host_answer(rehearse->host, connection, refusal);
}

/* Else a move that waited would follow a failover, and stop it once more. */
static bool is_as_it_was(const struct hf_rehearse *rehearse, const struct waiting *waiting,
                         const struct hf_control_request *request)
{
    json_t *now = hf_stopped_by(state_of(rehearse), request);
    bool same = json_equal(now, waiting->stopped);
    json_decref(now);
    return same || request->verb != HF_CONTROL_MOVE;
}

static void go_on(struct hf_rehearse *rehearse, struct waiting *waiting)
{
    struct hf_control_request request;
    struct hf_error error;
    if (hf_control_parse(waiting->command, &request, &error) == 0 &&
        !is_as_it_was(rehearse, waiting, &request)) {
        refuse(rehearse, waiting,
               hf_control_errorf(
                   "not-moved", "Run `holdfast status` to see where the instance is running.",
                   "%s was not moved because it stopped or changed nodes in the meantime",
                   request.instance));
        return;
    }
    json_t *command = json_incref(waiting->command);
    uint64_t connection = waiting->connection;
    forget(waiting);
    hf_modules_command(rehearse->host, &hf_premove_check_module, connection, command);
    json_decref(command);
}

static json_t *refusal_for(const char *name, struct hf_finding found)
{
    if (hf_finding_severity(found.code) == HF_FINDING_IS_DATA_LOSS)
        return hf_control_errorf("data-elsewhere",
                                 "Move the data to a shared disk first. With --force, the instance "
                                 "moves without that data and might not start on any node.",
                                 "cannot move %s: %s", name, found.text);
    return hf_control_errorf("would-not-start",
                             "Fix the problem first. With --force, the instance stops and cannot "
                             "start on any node until the problem is fixed.",
                             "cannot move %s because it would not start again: %s", name,
                             found.text);
}

/* A node that is too busy to look has not withdrawn what status says. */
static void end_unanswered(struct hf_rehearse *rehearse, struct waiting *waiting)
{
    json_t *const *told = hf_report_all(rehearse->host);
    const char *name = NULL;
    json_t *node = NULL;
    json_object_foreach(waiting->left, name, node)
    {
        struct hf_finding found = hf_restart_check_reported(told[json_integer_value(node)], name);
        if (found.text[0]) {
            refuse(rehearse, waiting, refusal_for(name, found));
            return;
        }
    }
    go_on(rehearse, waiting);
}

static void take_answer(struct hf_rehearse *rehearse, unsigned node, const char *name,
                        struct hf_finding found)
{
    for (unsigned w = 0; w < WAITING_MAX; w++) {
        struct waiting *waiting = &rehearse->waiting[w];
        const json_t *asked = json_object_get(waiting->left, name);
        if (!asked || json_integer_value(asked) != node)
            continue;
        (void)json_object_del(waiting->left, name);
        if (found.text[0])
            refuse(rehearse, waiting, refusal_for(name, found));
        else if (!json_object_size(waiting->left))
            go_on(rehearse, waiting);
    }
}

static void on_tick(struct hf_host *host)
{
    struct hf_rehearse *rehearse = HF_STATE(host, premove_check);
    for (unsigned w = 0; w < WAITING_MAX; w++) {
        struct waiting *waiting = &rehearse->waiting[w];
        if (!waiting->command)
            continue;
        drop_silent(rehearse, waiting->left);
        if (!json_object_size(waiting->left) || ++waiting->seconds >= ANSWER_S)
            end_unanswered(rehearse, waiting);
    }
}

/* Who does not wait for the answer wants it done all the same. */
static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct hf_rehearse *rehearse = HF_STATE(host, premove_check);
    for (unsigned w = 0; w < WAITING_MAX; w++)
        if (rehearse->waiting[w].command && rehearse->waiting[w].connection == connection)
            (void)json_object_del(rehearse->waiting[w].command, "follow");
}

/* ---- Being asked ---- */

static void answer(struct hf_host *host, const char *name, struct hf_finding found)
{
    json_t *json = json_pack("{s:s, s:o}", "looked", name, "text", hf_control_text(found.text));
    (void)hf_message_send(host, &hf_premove_check_module,
                          hf_finding_attach(json, "text", found.code));
}

static void be_asked(struct hf_rehearse *rehearse, json_t *ask)
{
    const char *name = NULL;
    json_t *node = NULL;
    json_object_foreach(ask, name, node)
    {
        if (json_integer_value(node) != hf_core_self(rehearse->host->core))
            continue;
        uint16_t i = hf_spec_find_instance(&state_of(rehearse)->spec, name);
        if (!hf_restart_check_now(rehearse->host, i, answer))
            answer(rehearse->host, name, (struct hf_finding){.text = ""});
    }
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct hf_rehearse *rehearse = HF_STATE(host, premove_check);

    const char *looked = json_string_value(json_object_get(json, "looked"));
    const char *text = json_string_value(json_object_get(json, "text"));
    if (looked && text)
        take_answer(rehearse, node, looked, hf_finding_get(json, "text", 0));
    else
        be_asked(rehearse, json_object_get(json, "ask"));
}

static void on_close(struct hf_host *host)
{
    struct hf_rehearse *rehearse = HF_STATE(host, premove_check);

    for (unsigned w = 0; w < WAITING_MAX; w++)
        forget(&rehearse->waiting[w]);
}

const struct hf_module hf_premove_check_module = {
    .size = sizeof(struct hf_rehearse),
    .tag = "HFSR",
    .close = on_close,
    .tick = on_tick,
    .message = on_message,
    .intercept = on_intercept,
    .hangup = on_hangup,
};
