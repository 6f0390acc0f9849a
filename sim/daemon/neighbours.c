/* neighbours.c - reduced models of the modules that the simulated ones depend on. */
#include "base/assert.h"
#include "base/finding_wire.h"
#include "daemon/modules/alerts/alerts.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/restart_check/restart_check.h"
#include "daemon/modules/watchdog/watchdog.h"
#include "daemon/words/reply.h"
#include "driver/engines/service/unit_order.h"
#include "host.h"

/* ---- requests: answers a command when it is decided ---- */

struct requests {
    struct hf_host *host;
    struct hf_command commands[HF_COMMANDS_MAX];
};

struct hf_command *hf_command_find(struct hf_host *host, uint64_t id)
{
    struct requests *requests = HF_STATE(host, requests);
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++)
        if (requests->commands[c].id == id)
            return &requests->commands[c];
    return NULL;
}

struct hf_command *hf_command_new(struct hf_host *host, uint64_t connection)
{
    struct hf_command *command = hf_command_find(host, 0);
    HF_ASSERT(command);
    *command = (struct hf_command){.id = SIM_REQUESTS + ++sim.last_id, /* above those of sim_ask */
                                   .connection = connection,
                                   .after = hf_core_state(host->core)->index,
                                   .follow.instance = HF_INSTANCE_NONE};
    return command;
}

void hf_command_submit(struct hf_host *host, struct hf_command *command,
                       const struct hf_event_request *request)
{
    struct hf_event event = {.type = HF_EVENT_REQUEST, .request = *request};
    event.request.id = command->id;
    hf_host_submit(host, &event);
}

void hf_control_follow_begin(struct hf_control_follow *follow, enum hf_control_verb verb,
                             uint16_t instance, uint8_t node, const struct hf_state *state)
{
    *follow = (struct hf_control_follow){
        .verb = verb, .instance = instance, .node = node, .decisions = state->index};
}

bool hf_control_follow_wants(const struct hf_control_follow *follow, uint16_t instance)
{
    return follow->instance == instance;
}

static void requests_action(struct hf_host *host, const struct hf_action *action)
{
    struct hf_command *found =
        action->type == HF_ACTION_REPLY ? hf_command_find(host, action->id) : NULL;
    if (!found)
        return;
    struct hf_command command = *found;
    found->id = 0;
    command.answered(host, &command, action);
}

const struct hf_module hf_requests_module = {.size = sizeof(struct requests),
                                             .action = requests_action};

/* ---- audit: records who drained a node, and tells new members after a delay ---- */

#define AUDIT_DELAY_MS 5000U

static const struct hf_history_record *last_drain(const struct hf_state *state, uint8_t node)
{
    for (uint64_t k = 1; k <= state->history_count && k <= HF_HISTORY_MAX; k++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - k) % HF_HISTORY_MAX];
        if (record->type == HF_CHANGE_NODE_FLAGS && record->node == node &&
            record->reason.code == HF_REASON_DRAINED)
            return record;
    }
    return NULL;
}

static void audit_send(void *host)
{
    if (json_array_size(sim_host_of(host)->audit))
        (void)hf_message_send(host, &hf_audit_module, json_incref(sim_host_of(host)->audit));
}

static const json_t *audit_find(struct hf_host *host, uint64_t index, uint64_t time_ms)
{
    const json_t *rows = sim_host_of(host)->audit;
    for (size_t r = 0; r < json_array_size(rows); r++) {
        const json_t *row = json_array_get(rows, r);
        if (hf_json_uint(row, "index") == index && hf_json_uint(row, "time_ms") == time_ms)
            return row;
    }
    return NULL;
}

void hf_audit_decided(struct hf_host *host, const struct hf_reason *reason, uint16_t instance,
                      uint64_t after, const char *by)
{
    const struct hf_history_record *record = last_drain(hf_core_state(host->core), reason->node);
    (void)instance;
    if (reason->code != HF_REASON_DRAINED || !record || record->index <= after)
        return;
    (void)json_array_append_new(
        sim_host_of(host)->audit,
        json_pack("{s:I, s:I, s:s, s:s}", "index", (json_int_t)record->index, "time_ms",
                  (json_int_t)record->wall_ms, "code", hf_reason_word(reason->code), "by", by));
    audit_send(host);
}

bool hf_audit_stopped(struct hf_host *host, uint8_t node)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_history_record *record =
        state->nodes[node].drained ? last_drain(state, node) : NULL;
    const json_t *row = record ? audit_find(host, record->index, record->wall_ms) : NULL;
    return hf_finding_stored_is(hf_json_text(row, "by"), HF_FINDING_NODE_SHUTDOWN);
}

static void audit_members(struct hf_host *host)
{
    hf_host_timer(host, audit_send, host, AUDIT_DELAY_MS);
}

static void audit_receive(struct hf_host *host, unsigned node, json_t *json)
{
    (void)node;
    for (size_t r = 0; r < json_array_size(json); r++) {
        json_t *row = json_array_get(json, r);
        if (!audit_find(host, hf_json_uint(row, "index"), hf_json_uint(row, "time_ms")))
            (void)json_array_append(sim_host_of(host)->audit, row);
    }
}

static void audit_describe(struct hf_host *host, struct hf_status_input *input)
{
    input->said = sim_host_of(host)->audit;
}

const struct hf_module hf_audit_module = {
    .members = audit_members, .tag = "HFSB", .message = audit_receive, .describe = audit_describe};

/* ---- node_report, alerts and watchdog ---- */

void hf_report_stop(struct hf_host *host)
{
    sim_host_of(host)->hands_over = true;
}

bool hf_report_stops(struct hf_host *host, unsigned node)
{
    return host->members >> node & 1 && sim.hosts[node].hands_over;
}

bool hf_alerts_leave(struct hf_host *host)
{
    (void)host;
    return !sim_one_in(4);
}

void hf_watchdog_exit(struct hf_host *host, const char *event)
{
    struct sim_node *node = &sim.world->node[sim_host_of(host)->n];
    hf_log("%s", event);
    node->armed &= node->engines != 0;
}

/* ---- Calls whose effects are outside the model ---- */

void hf_audit_deed(struct hf_host *host, const char *deed, const char *instance, const char *by)
{
    sim_trace(sim.world, "%s audits: %s %s %s", host->node.name, deed, instance, by);
}

void hf_requests_poll(struct hf_host *host)
{
    (void)host;
}

void hf_restart_check_stop(struct hf_host *host)
{
    (void)host;
}

void hf_restart_check_leave(struct hf_host *host)
{
    (void)host;
}

void hf_unit_order_ends(bool ends)
{
    (void)ends;
}
