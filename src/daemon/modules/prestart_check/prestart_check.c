/*
 * prestart_check.c - prepares the nodes for `online`, or for a move to a node where a start failed.
 *
 * Each node forgets the failed start and, if the instance has no owner, checks for processes that
 * write to its disks. Messages are ordered, so the coordinator knows before the command arrives.
 * The command waits up to ANSWER_S, but not for absent or older nodes. A check that times out
 * counts only on the node that can write to the disks.
 */
#include <string.h>

#include "core/node_set.h"
#include "daemon/modules/eligibility/eligibility.h"
#include "daemon/modules/failures/failures.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/words/reply.h"

#define CHECK_MS 8000u
#define ANSWER_S 10u

struct waiting {
    json_t *command; /* NULL = free */
    uint64_t connection;
    uint64_t left; /* nodes that have not answered */
    uint32_t id;   /* node << 16 | counter */
    unsigned seconds;
};

struct prestart {
    struct hf_host *host;
    uint16_t count;
    struct waiting waiting[HF_COMMANDS_MAX];
};

/* ---- Sending requests ---- */

static uint64_t capable_nodes(struct hf_host *host)
{
    uint64_t nodes = hf_bit(hf_core_self(host->core));
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        nodes |= hf_report_may_have(host, n, "uses") ? hf_bit(n) : 0;
    return nodes & host->members;
}

static uint64_t target_nodes(struct hf_host *host, const struct hf_control_request *request)
{
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    bool move = request->verb == HF_CONTROL_MOVE && request->node[0];
    if (!move && request->verb != HF_CONTROL_ONLINE)
        return 0;
    uint16_t i = hf_spec_find_instance(spec, request->instance);
    if (i == HF_INSTANCE_NONE || hf_core_condition(host->core) != HF_CORE_MEMBER)
        return 0;
    if (!move)
        return capable_nodes(host);
    uint8_t n = hf_spec_find_node(spec, request->node);
    if (n == HF_NODE_NONE)
        return 0;
    /* A recent failure can make the node unfit before the move is decided. */
    bool failed = json_array_size(json_object_get(hf_report_all(host)[n], "failures")) > 0;
    return failed || hf_core_lacks(host->core, i, n) == HF_REASON_NODE_UNFIT ? hf_bit(n) : 0;
}

static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    struct prestart *prestart = HF_STATE(host, prestart_check);
    unsigned w = 0;
    while (w < HF_COMMANDS_MAX && prestart->waiting[w].command)
        w++;
    if (w == HF_COMMANDS_MAX)
        return false;
    uint64_t nodes = target_nodes(host, request);
    uint32_t id = (uint32_t)hf_core_self(host->core) << 16 | ++prestart->count;
    bool online = request->verb == HF_CONTROL_ONLINE;
    if (!nodes || !hf_message_send(host, &hf_prestart_check_module,
                                   json_pack("{s:I, s:s, s:s, s:b}", "id", (json_int_t)id, "ask",
                                             request->instance, "node", online ? "" : request->node,
                                             "look", online && !request->force)))
        return false;
    prestart->waiting[w] = (struct waiting){json_deep_copy(json), connection, nodes, id, 0};
    return true;
}

/* Continues the command if refusal is NULL. */
static void finish(struct prestart *prestart, struct waiting *waiting, json_t *refusal)
{
    struct waiting was = *waiting;
    memset(waiting, 0, sizeof(*waiting));
    if (refusal)
        hf_host_answer(prestart->host, was.connection, refusal);
    else
        hf_modules_command(prestart->host, &hf_prestart_check_module, was.connection, was.command);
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

static void take_answer(struct prestart *prestart, uint8_t node, uint32_t id, const char *text)
{
    const char *name = hf_core_state(prestart->host->core)->spec.nodes[node].name;
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++) {
        struct waiting *waiting = &prestart->waiting[w];
        if (!waiting->command || waiting->id != id)
            continue;
        waiting->left &= ~hf_bit(node);
        if (text[0] || !waiting->left)
            finish(prestart, waiting, text[0] ? refuse(waiting->command, name, text) : NULL);
    }
}

static void on_tick(struct hf_host *host)
{
    struct prestart *prestart = HF_STATE(host, prestart_check);
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++) {
        struct waiting *waiting = &prestart->waiting[w];
        if (waiting->command &&
            (!(waiting->left & capable_nodes(host)) || ++waiting->seconds >= ANSWER_S))
            finish(prestart, waiting, NULL);
    }
}

/* The command still runs if the client disconnects. */
static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct prestart *prestart = HF_STATE(host, prestart_check);
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++)
        if (prestart->waiting[w].command && prestart->waiting[w].connection == connection)
            (void)json_object_del(prestart->waiting[w].command, "follow");
}

/* ---- Answering requests ---- */

static void answer(struct hf_host *host, uint32_t id, const char *text)
{
    (void)hf_message_send(
        host, &hf_prestart_check_module,
        json_pack("{s:I, s:o}", "id", (json_int_t)id, "text", hf_control_text(text)));
}

/* Whether any use of the instance's disks here must come from outside Holdfast. */
static bool is_released(struct hf_host *host, uint16_t i)
{
    struct hf_local_view view;
    hf_core_local_view(host->core, i, &view);
    return hf_core_state(host->core)->instances[i].owner == HF_NODE_NONE && view.inspected &&
           !view.mounted && !view.engine_up && !view.unclean;
}

static void start_check(struct hf_host *host, uint32_t id, uint16_t i)
{
    struct hf_driver_request request;
    const struct hf_action action = {.id = hf_module_id(host, &hf_prestart_check_module) |
                                           (uint64_t)id << 16 | i,
                                     .type = HF_ACTION_STEP,
                                     .step = HF_STEP_INSPECT,
                                     .instance = i,
                                     .deadline_ms = CHECK_MS};
    hf_host_request(host, &action, &request);
    request.op = HF_OP_WRITERS;
    hf_host_driver_cancel(host, request.id); /* a restarted daemon reuses IDs */
    hf_host_driver_start(host, &request);
}

static void handle_request(struct hf_host *host, uint32_t id, const char *name, const json_t *json)
{
    const struct hf_state *state = hf_core_state(host->core);
    const char *node = json_string_value(json_object_get(json, "node"));
    uint16_t i = hf_spec_find_instance(&state->spec, name);
    if (!node || (node[0] && strcmp(node, host->node.name) != 0))
        return;
    if (i != HF_INSTANCE_NONE && hf_json_bool(json, "look") && is_released(host, i)) {
        start_check(host, id, i);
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
        !is_released(host, i)        ? ""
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
    struct prestart *prestart = HF_STATE(host, prestart_check);
    uint32_t id = (uint32_t)hf_json_int(json, "id");
    const char *name = json_string_value(json_object_get(json, "ask"));
    const char *text = json_string_value(json_object_get(json, "text"));
    if (name && name[0])
        handle_request(host, id, name, json);
    else if (text)
        take_answer(prestart, (uint8_t)node, id, text);
}

static void on_close(struct hf_host *host)
{
    struct prestart *prestart = HF_STATE(host, prestart_check);
    for (unsigned w = 0; w < HF_COMMANDS_MAX; w++)
        json_decref(prestart->waiting[w].command);
}

const struct hf_module hf_prestart_check_module = {
    .size = sizeof(struct prestart),
    .tag = "HFSA",
    .close = on_close,
    .tick = on_tick,
    .reply = on_reply,
    .message = on_message,
    .intercept = on_intercept,
    .hangup = on_hangup,
};
