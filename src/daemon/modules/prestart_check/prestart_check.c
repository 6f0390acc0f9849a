/*
 * prestart_check.c - a command that starts an instance waits until the nodes are ready for it.
 *
 * Happy path: a question to the nodes; each tells its core that it is fit again, looks at the disks
 * of what runs nowhere, and answers. Messages keep their order, so the coordinator knows before the
 * command comes. Failure modes: a node that is gone or of an older version is not waited for, a
 * silent one for some seconds; a look that does not end counts only where the disks can be written.
 */
#include <string.h>

#include "core/node_set.h"
#include "daemon/modules/eligibility/eligibility.h"
#include "daemon/modules/failures/failures.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/words/reply.h"

#define LOOK_MS 8000u
#define ANSWER_S 10u

struct waiting {
    json_t *command; /* NULL = free */
    uint64_t connection;
    uint64_t left; /* nodes that have not answered */
    uint32_t id;   /* this node above 16 bits of a count */
    unsigned seconds;
};

struct hf_afresh {
    struct hf_host *host;

    uint16_t count;
    struct waiting waiting[HF_COMMANDS_MAX];
};

/* ---- Asking ---- */

static uint64_t who_answer(struct hf_host *host)
{
    uint64_t nodes = hf_bit(hf_core_self(host->core));
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        nodes |= hf_report_may_have(host, n, "uses") ? hf_bit(n) : 0;
    return nodes & host->members;
}

static uint64_t whom_to_ask(struct hf_host *host, const struct hf_control_request *request)
{
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    bool move = request->verb == HF_CONTROL_MOVE && request->node[0];
    if (!move && request->verb != HF_CONTROL_ONLINE)
        return 0;
    uint16_t i = hf_spec_find_instance(spec, request->instance);
    if (i == HF_INSTANCE_NONE || hf_core_condition(host->core) != HF_CORE_MEMBER)
        return 0;
    if (!move)
        return who_answer(host);
    uint8_t n = hf_spec_find_node(spec, request->node);
    if (n == HF_NODE_NONE)
        return 0;
    /* What has failed a moment ago may count by the time that the move is decided. */
    bool failed = json_array_size(json_object_get(hf_report_all(host)[n], "failures")) > 0;
    return failed || hf_core_lacks(host->core, i, n) == HF_REASON_NODE_UNFIT ? hf_bit(n) : 0;
}

static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    struct hf_afresh *afresh = HF_STATE(host, prestart_check);

    unsigned w = 0;
    while (w < HF_COMMANDS_MAX && afresh->waiting[w].command)
        w++;
    if (w == HF_COMMANDS_MAX)
        return false;
    uint64_t nodes = whom_to_ask(host, request);
    uint32_t id = (uint32_t)hf_core_self(host->core) << 16 | ++afresh->count;
    bool online = request->verb == HF_CONTROL_ONLINE;
    if (!nodes || !hf_message_send(host, &hf_prestart_check_module,
                                   json_pack("{s:I, s:s, s:s, s:b}", "id", (json_int_t)id, "ask",
                                             request->instance, "node", online ? "" : request->node,
                                             "look", online && !request->force)))
        return false;
    afresh->waiting[w] = (struct waiting){json_deep_copy(json), connection, nodes, id, 0};
    return true;
}

/* refusal: NULL = it goes on. */
static void finish(struct hf_afresh *afresh, struct waiting *waiting, json_t *refusal)
{
    struct waiting was = *waiting;
    memset(waiting, 0, sizeof(*waiting));
    if (refusal)
        hf_host_answer(afresh->host, was.connection, refusal);
    else
        hf_modules_command(afresh->host, &hf_prestart_check_module, was.connection, was.command);
    json_decref(was.command);
}

static json_t *refuse(const json_t *command, const char *node, const char *text)
{
    return hf_control_errorf("disk-in-use",
                             "Stop using the disk on that node first. With --force, Holdfast takes "
                             "the disk anyway and unwritten data is lost.",
                             "cannot start %s: its disk is in use on %s: %s",
                             json_string_value(json_object_get(command, "instance")), node, text);
}

static void take_answer(struct hf_afresh *afresh, uint8_t node, uint32_t id, const char *text)
{
    const char *name = hf_core_state(afresh->host->core)->spec.nodes[node].name;
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++) {
        struct waiting *waiting = &afresh->waiting[w];
        if (!waiting->command || waiting->id != id)
            continue;
        waiting->left &= ~hf_bit(node);
        if (text[0] || !waiting->left)
            finish(afresh, waiting, text[0] ? refuse(waiting->command, name, text) : NULL);
    }
}

static void on_tick(struct hf_host *host)
{
    struct hf_afresh *afresh = HF_STATE(host, prestart_check);
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++) {
        struct waiting *waiting = &afresh->waiting[w];
        if (waiting->command &&
            (!(waiting->left & who_answer(host)) || ++waiting->seconds >= ANSWER_S))
            finish(afresh, waiting, NULL);
    }
}

/* Who does not wait for the answer wants it done all the same. */
static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct hf_afresh *afresh = HF_STATE(host, prestart_check);
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++)
        if (afresh->waiting[w].command && afresh->waiting[w].connection == connection)
            (void)json_object_del(afresh->waiting[w].command, "follow");
}

/* ---- Being asked ---- */

static void answer(struct hf_host *host, uint32_t id, const char *text)
{
    (void)hf_message_send(
        host, &hf_prestart_check_module,
        json_pack("{s:I, s:o}", "id", (json_int_t)id, "text", hf_control_text(text)));
}

/* Whether what uses its disks here is not of Holdfast's making. */
static bool is_left_to_people(struct hf_host *host, uint16_t i)
{
    struct hf_local_view view;
    hf_core_local_view(host->core, i, &view);
    return hf_core_state(host->core)->instances[i].owner == HF_NODE_NONE && view.inspected &&
           !view.mounted && !view.engine_up && !view.unclean;
}

static void look(struct hf_host *host, uint32_t id, uint16_t i)
{
    struct hf_driver_request request;
    const struct hf_action action = {.id = hf_module_id(host, &hf_prestart_check_module) |
                                           (uint64_t)id << 16 | i,
                                     .type = HF_ACTION_STEP,
                                     .step = HF_STEP_INSPECT,
                                     .instance = i,
                                     .deadline_ms = LOOK_MS};
    hf_host_request(host, &action, &request);
    request.op = HF_OP_WRITERS;
    hf_host_driver_cancel(host, request.id); /* a daemon that was started anew counts anew */
    hf_host_driver_start(host, &request);
}

static void be_asked(struct hf_host *host, uint32_t id, const char *name, const json_t *json)
{
    const struct hf_state *state = hf_core_state(host->core);
    const char *node = json_string_value(json_object_get(json, "node"));
    uint16_t i = hf_spec_find_instance(&state->spec, name);
    if (!node || (node[0] && strcmp(node, host->node.name) != 0))
        return;
    if (i != HF_INSTANCE_NONE && json_is_true(json_object_get(json, "look")) &&
        is_left_to_people(host, i)) {
        look(host, id, i);
        return;
    }
    if (i != HF_INSTANCE_NONE)
        hf_eligibility_reset(host, i);
    if (i != HF_INSTANCE_NONE && !node[0] && state->instances[i].phase == HF_ONLINE)
        hf_failures_clear(host, i);
    answer(host, id, "");
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{

    bool reserved = hf_core_state(host->core)->instances[i].last_owner == hf_core_self(host->core);
    const char *text =
        !is_left_to_people(host, i)  ? ""
        : reply->status == HF_DRV_OK ? reply->text
        : reserved && reply->status == HF_DRV_TIMEOUT
            ? "the check for processes using the disk timed out, so it counts as in use"
            : "";
    if (!text[0])
        hf_eligibility_reset(host, i);
    answer(host, (uint32_t)(reply->id >> 16), text);
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct hf_afresh *afresh = HF_STATE(host, prestart_check);

    uint32_t id = (uint32_t)json_integer_value(json_object_get(json, "id"));
    const char *name = json_string_value(json_object_get(json, "ask"));
    const char *text = json_string_value(json_object_get(json, "text"));
    if (name && name[0])
        be_asked(host, id, name, json);
    else if (text)
        take_answer(afresh, (uint8_t)node, id, text);
}

static void on_close(struct hf_host *host)
{
    struct hf_afresh *afresh = HF_STATE(host, prestart_check);
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++)
        json_decref(afresh->waiting[w].command);
}

const struct hf_module hf_prestart_check_module = {
    .size = sizeof(struct hf_afresh),
    .tag = "HFSA",
    .close = on_close,
    .tick = on_tick,
    .reply = on_reply,
    .message = on_message,
    .intercept = on_intercept,
    .hangup = on_hangup,
};
