/*
 * maintenance.c - the commands and the warning of maintenance mode (core/maintenance.h).
 *
 * Once a second, a node captures manually started servers of its instances in maintenance mode
 * (driver/engines/server/manual.h). The node report gets "maintenance": {INSTANCE:
 * {"running","text"}}.
 */
#include "core/maintenance.h"

#include "core/replication/rule.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/hint.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define DEADLINE_MS 10000U
#define REFUSED_ON_INSTANCE                                                                        \
    (HF_COMMAND(MOVE) | HF_COMMAND(ONLINE) | HF_COMMAND(OFFLINE) | HF_COMMAND(PROMOTE) |           \
     HF_COMMAND(DEMOTE) | HF_COMMAND(RECOPY))

struct maintenance {
    struct hf_host *host;
    json_t *servers;
    bool checking[HF_INSTANCES_MAX];
    /* The instance has run here since it was brought online. Before that, a server in its data
     * directory belongs to someone else. */
    bool served[HF_INSTANCES_MAX];
};

static bool is_maintained_here(const struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *now = &state->instances[i];
    if (!now->wanted || !hf_in_maintenance(state, i))
        return false;
    if (hf_is_member(state, i))
        return now->copy.made &&
               hf_member_node(&state->spec.instances[i]) == hf_core_self(host->core);
    return now->owner == hf_core_self(host->core);
}

static void on_prepare(struct hf_host *host, const struct hf_action *action,
                       struct hf_driver_request *request)
{
    struct maintenance *maintenance = HF_STATE(host, maintenance);
    uint16_t i = action->instance;
    maintenance->served[i] |= action->step == HF_STEP_PROBE || is_maintained_here(host, i);
    /* If a manually started primary made the start fail, a replica would be promoted next to it. */
    const struct hf_state *state = hf_core_state(host->core);
    maintenance->served[i] |= action->step == HF_STEP_ENGINE_START && hf_is_member(state, i) &&
                              action->copy.role == HF_COPY_PRIMARY && state->instances[i].copy.made;
    if (action->step == HF_STEP_INSPECT)
        request->capture = is_maintained_here(host, i);
    else if (action->step == HF_STEP_ENGINE_START || hf_action_stops_server(action))
        request->capture = maintenance->served[i];
}

static void start_check(struct maintenance *maintenance, uint16_t i)
{
    struct hf_host *host = maintenance->host;
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_driver_request request;
    struct hf_local_view here;
    struct hf_commit_rule rule = hf_rule_for_commits(state, i);
    struct hf_action action = {.id = hf_module_id(host, &hf_maintenance_module) | i,
                               .type = HF_ACTION_STEP,
                               .step = HF_STEP_INSPECT,
                               .instance = i,
                               .copy = {.awaited = rule.members, .slack = hf_rule_slack(rule)},
                               .deadline_ms = DEADLINE_MS};
    hf_core_local_view(host->core, i, &here);
    if (maintenance->checking[i] || here.phase == HF_RECOVERING || here.phase == HF_STOPPING ||
        !(hf_engine(state->spec.instances[i].engine.type)->is & HF_IS_DATABASE))
        return;
    hf_host_request(host, &action, &request);
    request.op = HF_OP_ENGINE_MANUAL;
    maintenance->checking[i] = true;
    hf_host_driver_start(host, &request);
}

static void on_tick(struct hf_host *host)
{
    struct maintenance *maintenance = HF_STATE(host, maintenance);
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (is_maintained_here(host, i))
            start_check(maintenance, i);
        else if (json_object_del(maintenance->servers, state->spec.instances[i].name) == 0)
            hf_report_changed(host);
    }
}

static void on_history(struct hf_host *host, const struct hf_history_record *record)
{
    struct maintenance *maintenance = HF_STATE(host, maintenance);
    const struct hf_state *state = hf_core_state(host->core);
    (void)record;
    for (uint16_t i = 0; i < state->instance_end; i++)
        maintenance->served[i] &=
            state->spec.instances[i].name[0] &&
            (state->instances[i].wanted || state->instances[i].owner != HF_NODE_NONE);
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct maintenance *maintenance = HF_STATE(host, maintenance);
    const char *name = hf_core_state(host->core)->spec.instances[i].name;
    const json_t *before = json_object_get(maintenance->servers, name);
    bool running = reply->inspect.engine_running && !reply->inspect.rejected;
    const char *text = reply->text[0] || running ? reply->text : "the server is stopped";
    maintenance->checking[i] = false;
    if (reply->status != HF_DRV_OK || (!running && hf_json_bool(before, "rejected")))
        return;
    json_auto_t *server = json_pack("{s:b, s:b, s:o}", "running", running, "rejected",
                                    reply->inspect.rejected, "text", hf_control_text(text));
    if (json_equal(server, before))
        return;
    if (text[0])
        hf_log_at(hf_warning_if(reply->inspect.engine_running), "%s: %s", name, text);
    (void)json_object_set(maintenance->servers, name, server);
    hf_report_changed(host);
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct maintenance *maintenance = HF_STATE(host, maintenance);
    if (json_object_size(maintenance->servers))
        (void)json_object_set_new(report, "maintenance", json_copy(maintenance->servers));
}

static void warn_group(struct hf_host *host, uint16_t root, json_t *warnings)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t members[HF_MEMBERS_MAX];
    json_t *stopped = json_array();
    struct hf_strbuf HF_STRBUF_CLEANUP details;
    hf_strbuf_init(&details);
    for (unsigned k = hf_is_group(state, root), count = hf_copy_members(state, root, members);
         k < count; k++) {
        const struct hf_instance_spec *spec = &state->spec.instances[members[k]];
        uint8_t node =
            hf_spec_is_member(spec) ? hf_member_node(spec) : state->instances[members[k]].owner;
        const json_t *report = node < HF_NODES_MAX ? hf_report_all(host)[node] : NULL;
        const json_t *server = json_object_get(json_object_get(report, "maintenance"), spec->name);
        if (hf_json_text(server, "text")[0])
            hf_strbuf_addf(&details, "%s%s: %s", details.length ? ". " : "", spec->name,
                           hf_json_text(server, "text"));
        if (server && !hf_json_bool(server, "running"))
            (void)json_array_append_new(stopped, json_string(spec->name));
    }
    const struct hf_reason reason = hf_reason_make(HF_REASON_IN_MAINTENANCE);
    char hint[HF_ERROR_TEXT_MAX];
    json_t *warning =
        hf_warning(warnings, HF_WARNING_MAINTENANCE,
                   "%s is in maintenance mode and will not be restarted or failed over",
                   state->spec.instances[root].name);
    (void)hf_hint_text(&reason, &state->spec, root, hint, sizeof(hint));
    hf_warning_hint(warning, hint);
    (void)json_object_update_new(
        warning,
        json_pack("{s:o, s:o, s:o}", "instance", hf_json_instance(&state->spec, root), "stopped",
                  stopped, "detail", hf_control_text(details.length ? details.data : NULL)));
}

/* The warning replaces those that only say that no failover is possible. */
static void on_warn(struct hf_host *host, json_t *warnings)
{
    const struct hf_state *state = hf_core_state(host->core);
    for (size_t w = json_array_size(warnings); w > 0; w--) {
        const json_t *warning = json_array_get(warnings, w - 1);
        if (!hf_warning_is(warning, HF_WARNING_COPIES_FEW) &&
            !hf_warning_is(warning, HF_WARNING_NO_NEXT))
            continue;
        uint16_t i = hf_spec_find_instance(&state->spec, hf_json_text(warning, "instance"));
        if (i != HF_INSTANCE_NONE && hf_in_maintenance(state, i))
            (void)json_array_remove(warnings, w - 1);
    }
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (hf_copy_root(state, i) == i && hf_in_maintenance(state, i))
            warn_group(host, i, warnings);
    }
}

static bool would_disturb(const struct hf_state *state, const struct hf_control_request *request,
                          uint16_t i)
{
    uint8_t owner = state->instances[i].owner;
    if (request->verb == HF_CONTROL_DRAIN)
        return owner != HF_NODE_NONE && owner == hf_spec_find_node(&state->spec, request->node);
    if (REFUSED_ON_INSTANCE >> request->verb & 1)
        return i == hf_spec_find_instance(&state->spec, request->instance);
    return request->verb == HF_CONTROL_PATCH_START || request->verb == HF_CONTROL_PATCH_RESUME;
}

static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_reason reason = hf_reason_make(HF_REASON_IN_MAINTENANCE);
    (void)json;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!hf_in_maintenance(state, i) || !would_disturb(state, request, i))
            continue;
        reason.instance = hf_copy_root(state, i);
        hf_host_answer(host, connection,
                       hf_control_refusal(&reason, &state->spec, reason.instance));
        return true;
    }
    return false;
}

static json_t *affected_json(const struct hf_state *state, uint16_t named, bool on)
{
    json_t *names = json_array();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (hf_maintenance_covers(state, named, i) && !hf_is_member(state, i) &&
            (on || hf_in_maintenance(state, i)))
            (void)json_array_append_new(names, hf_json_instance(&state->spec, i));
    }
    return names;
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    bool on = request->verb == HF_CONTROL_MAINTENANCE_ON;
    uint16_t i = HF_INSTANCE_NONE;
    if (request->instance[0]) {
        i = hf_command_instance(host, connection, request->instance);
        if (i == HF_INSTANCE_NONE)
            return;
        i = hf_copy_root(state, i);
    }
    if (on && state->patch.state == HF_PATCH_RUNNING) {
        hf_host_answer(host, connection,
                       hf_control_error("busy", "a patch run is in progress",
                                        "Wait for it, or run: holdfast patch pause"));
        return;
    }
    bool differs = hf_maintenance_differs(state, i, on);
    const char *is = request->dry_run ? "would be turned" : "is now";
    json_auto_t *result = json_pack(
        "{s:o, s:b, s:b, s:o}", "instances", affected_json(state, i, on), "changed",
        differs && !request->dry_run, "would_change", differs, "text",
        json_sprintf("maintenance mode %s %s for %s", differs ? is : "is already",
                     on ? "on" : "off",
                     i == HF_INSTANCE_NONE ? "all instances" : state->spec.instances[i].name));
    if (request->dry_run) {
        hf_host_answer(host, connection, hf_control_ok(json_incref(result)));
        return;
    }
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    command->result = json_incref(result);
    command->follow.instance = i;
    hf_command_submit(
        host, command,
        &(struct hf_event_request){.verb = (uint8_t)hf_control_verbs[request->verb].core_verb,
                                   .force = request->force,
                                   .instance = i,
                                   .node = HF_NODE_NONE});
}

static int on_open(struct hf_host *host)
{
    struct maintenance *maintenance = HF_STATE(host, maintenance);
    maintenance->servers = json_object();
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct maintenance *maintenance = HF_STATE(host, maintenance);
    json_decref(maintenance->servers);
    maintenance->servers = NULL;
}

const struct hf_module hf_maintenance_module = {
    .size = sizeof(struct maintenance),
    .commands = HF_COMMAND(MAINTENANCE_ON) | HF_COMMAND(MAINTENANCE_OFF),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .history = on_history,
    .prepare = on_prepare,
    .reply = on_reply,
    .report = on_report,
    .warn = on_warn,
    .intercept = on_intercept,
    .command = on_command,
};
