/* neighbours.c - reduced models of the modules that the simulated ones depend on. */
#include "base/assert.h"
#include "base/finding.h"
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
    if (json_object_size(sim_host_of(host)->audit))
        (void)hf_message_send(host, &hf_audit_module, json_incref(sim_host_of(host)->audit));
}

static json_t *audit_key(const struct hf_history_record *record)
{
    return json_sprintf("%llu %llu", (unsigned long long)record->index,
                        (unsigned long long)record->wall_ms);
}

void hf_audit_decided(struct hf_host *host, const struct hf_reason *reason, uint16_t instance,
                      uint64_t after, const char *by)
{
    const struct hf_history_record *record = last_drain(hf_core_state(host->core), reason->node);
    (void)instance;
    if (reason->code != HF_REASON_DRAINED || !record || record->index <= after)
        return;
    json_auto_t *key = audit_key(record);
    (void)json_object_set_new(sim_host_of(host)->audit, json_string_value(key), json_string(by));
    audit_send(host);
}

bool hf_audit_stopped(struct hf_host *host, uint8_t node)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_history_record *record =
        state->nodes[node].drained ? last_drain(state, node) : NULL;
    json_auto_t *key = record ? audit_key(record) : NULL;
    return key && hf_finding_is(hf_json_text(sim_host_of(host)->audit, json_string_value(key)),
                                HF_FINDING_NODE_SHUTDOWN);
}

static void audit_members(struct hf_host *host)
{
    hf_host_timer(host, audit_send, host, AUDIT_DELAY_MS);
}

static void audit_receive(struct hf_host *host, unsigned node, json_t *json)
{
    (void)node;
    (void)json_object_update(sim_host_of(host)->audit, json);
}

const struct hf_module hf_audit_module = {
    .members = audit_members, .tag = "HFSB", .message = audit_receive};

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
