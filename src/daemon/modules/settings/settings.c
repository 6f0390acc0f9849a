/*
 * settings.c - reloads changed server settings, reports those that need a restart, and handles the
 * `restart` command.
 *
 * A server is checked after a start, when the configuration or its files have changed, when its
 * certificate is due, and for a dry run of `restart`. The node report gets "settings": {INSTANCE:
 * {"pending","overridden","raises","lowers","checked_ms","asked_ms","server"}}.
 */
#include <stdio.h>
#include <string.h>

#include "core/maintenance.h"
#include "core/size.h"
#include "daemon/modules/certificates/certificates.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/poolers/poolers.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/modules/restart_check/restart_check.h"
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/reply.h"
#include "driver/engines/reload.h"

#define DEADLINE_MS 15000U
#define RETRY_S 15U
#define STARTS_PER_TICK 2U

struct server {
    uint64_t config_version, print; /* at the last check; version 0 makes the next one due */
    unsigned retry_s;               /* 0 = none is planned */
    bool checking, maintenance;
};

struct settings {
    struct hf_host *host;
    json_t *results;
    unsigned next; /* the first slot to look at, so that every server gets its turn */
    uint64_t asked_ms[HF_INSTANCES_MAX]; /* of the latest dry run, by the asking node's clock */
    struct server servers[HF_INSTANCES_MAX];
};

static bool runs_here(const struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    return state->instances[i].owner == hf_core_self(host->core) &&
           state->instances[i].phase == HF_ONLINE &&
           hf_engine(state->spec.instances[i].engine.type)->is & HF_IS_DATABASE;
}

static void on_prepare(struct hf_host *host, const struct hf_action *action,
                       struct hf_driver_request *request)
{
    (void)host;
    request->engine.reloads =
        action->step == HF_STEP_ENGINE_START || action->step == HF_STEP_RESIZE;
}

static void forget(struct settings *settings, uint16_t i)
{
    struct hf_host *host = settings->host;
    if (settings->servers[i].checking)
        hf_host_driver_cancel(host, hf_module_id(host, &hf_settings_module) | i);
    settings->servers[i] = (struct server){0};
    if (json_object_del(settings->results, hf_core_state(host->core)->spec.instances[i].name) == 0)
        hf_report_changed(host);
}

static void on_action(struct hf_host *host, const struct hf_action *action)
{
    if (hf_action_stops_server(action) ||
        (action->type == HF_ACTION_STEP && action->step == HF_STEP_ENGINE_START))
        forget(HF_STATE(host, settings), action->instance);
}

static bool check_if_due(struct settings *settings, uint16_t i)
{
    struct hf_host *host = settings->host;
    const struct hf_state *state = hf_core_state(host->core);
    struct server *server = &settings->servers[i];
    struct server now = {.config_version = state->config_version,
                         .print = hf_restart_check_print(host, i) + hf_certificates_round(host, i),
                         .maintenance = hf_in_maintenance(state, i),
                         .checking = true};
    bool retry = server->retry_s && !--server->retry_s;
    if (server->checking || (!retry && server->config_version == now.config_version &&
                             server->print == now.print && server->maintenance == now.maintenance))
        return false;
    struct hf_driver_request request;
    struct hf_action action = {.id = hf_module_id(host, &hf_settings_module) | i,
                               .type = HF_ACTION_STEP,
                               .step = HF_STEP_RESIZE,
                               .instance = i,
                               .degraded = hf_is_degraded(state, i),
                               .deadline_ms = DEADLINE_MS};
    *server = now;
    hf_host_request(host, &action, &request);
    request.op = HF_OP_ENGINE_RELOAD;
    hf_host_driver_start(host, &request);
    return true;
}

static void on_tick(struct hf_host *host)
{
    struct settings *settings = HF_STATE(host, settings);
    unsigned started = 0, first = settings->next, end = hf_core_state(host->core)->instance_end;
    if (hf_core_condition(host->core) != HF_CORE_MEMBER)
        return;
    for (unsigned k = 0; k < end && started < STARTS_PER_TICK; k++) {
        uint16_t i = (uint16_t)((first + k) % end);
        if (runs_here(host, i) && check_if_due(settings, i)) {
            started++;
            settings->next = i + 1U;
        }
    }
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct settings *settings = HF_STATE(host, settings);
    struct server *server = &settings->servers[i];
    const char *name = hf_core_state(host->core)->spec.instances[i].name;
    server->checking = false;
    server->retry_s = reply->status != HF_DRV_OK || server->maintenance ? RETRY_S : 0;
    if (reply->status == HF_DRV_FAILED)
        hf_log_warning("%s: %s", name, reply->text);
    if (reply->status != HF_DRV_OK || !server->config_version) /* a newer result was requested */
        return;
    hf_certificates_note(host, i, &reply->reload.tls);
    json_t *pending = json_array(), *overridden = json_array();
    for (const char *at = reply->text; strchr(at, ' '); at = strchr(at, ' ') + 1) {
        const char *key = at + strspn(at, HF_RELOAD_OVERRIDDEN);
        (void)json_array_append_new(key == at ? pending : overridden,
                                    json_stringn(key, strcspn(key, " ")));
    }
    if (json_array_size(overridden)) /* the reload that ends an override changes no file */
        server->retry_s = RETRY_S;
    const char *version = reply->reload.version;
    json_t *about = json_pack("{s:s%, s:I}", "version", version, strspn(version, "0123456789."),
                              "certificate_expires_ms", (json_int_t)reply->reload.tls.expires_ms);
    (void)json_object_set_new(settings->results, name,
                              json_pack("{s:o, s:o, s:o, s:b, s:b, s:I, s:I}", "server", about,
                                        "pending", pending, "overridden", overridden, "raises",
                                        reply->reload.raises, "lowers", reply->reload.lowers,
                                        "checked_ms", (json_int_t)hf_host_wall_ms(host), "asked_ms",
                                        (json_int_t)settings->asked_ms[i]));
    hf_report_changed(host);
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct settings *settings = HF_STATE(host, settings);
    if (json_object_size(settings->results))
        (void)json_object_set_new(report, "settings", json_copy(settings->results));
}

static const json_t *overridden_of(struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *now = &state->instances[i];
    if (now->phase != HF_ONLINE || now->owner >= HF_NODES_MAX)
        return NULL;
    const json_t *all = json_object_get(hf_report_all(host)[now->owner], "settings");
    return json_object_get(json_object_get(all, state->spec.instances[i].name), "overridden");
}

static void warn_overridden(const char *instance, const json_t *keys, json_t *warnings)
{
    struct hf_strbuf HF_STRBUF_CLEANUP list;
    hf_strbuf_init(&list);
    for (size_t k = 0; k < json_array_size(keys); k++) {
        const char *key = json_string_value(json_array_get(keys, k));
        hf_strbuf_addf(&list, "%s%s", k ? ", " : "", key ? key : "?");
    }
    json_t *warning =
        hf_warning(warnings, HF_WARNING_SETTING_OVERRIDDEN,
                   "ALTER SYSTEM overrides engine.settings of %s until the next restart: %s",
                   instance, list.data);
    hf_warning_hint(
        warning,
        "On the primary, run ALTER SYSTEM RESET for each setting and then "
        "SELECT pg_reload_conf(). To keep the new value, remove the setting from engine.settings.");
    (void)json_object_set_new(warning, "instance", json_string(instance));
}

/* Replicas copy the primary's files, so they usually need no warning of their own. */
static void on_warn(struct hf_host *host, json_t *warnings)
{
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const json_t *keys = overridden_of(host, i);
        uint16_t primary = hf_copy_leader(state, i);
        if (json_array_size(keys) &&
            (i == primary || !json_equal(keys, overridden_of(host, primary))))
            warn_overridden(state->spec.instances[hf_group_served(state, i)].name, keys, warnings);
    }
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct settings *settings = HF_STATE(host, settings);
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t named = hf_spec_find_instance(&state->spec, hf_json_text(json, "check"));
    uint16_t members[HF_MEMBERS_MAX];
    (void)node;
    if (named == HF_INSTANCE_NONE)
        return;
    for (unsigned k = 0, count = hf_copy_members(state, named, members); k < count; k++) {
        settings->servers[members[k]].config_version = 0;
        settings->asked_ms[members[k]] = hf_json_uint(json, "asked_ms");
    }
}

/* A replica with an apply error acknowledges commits, but cannot always reconnect. */
static json_t *refuse_blocking(struct hf_host *host, uint16_t i)
{
    struct hf_status_input input;
    uint16_t members[HF_MEMBERS_MAX];
    char hint[HF_ERROR_TEXT_MAX];
    const char *broken = NULL;
    unsigned working = 0;
    hf_modules_describe(host, &input);
    const struct hf_state *state = input.state;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        if (!(hf_copy_awaited(state, i) >> k & 1))
            continue;
        if (!hf_json_bool(hf_copies_now(&input, members[k]), "apply_fails"))
            working++;
        else if (i == members[k] || i == hf_copy_leader(state, i))
            broken = state->spec.instances[members[k]].name;
    }
    if (!broken || working >= state->spec.instances[members[0]].copies.required)
        return NULL;
    (void)snprintf(hint, sizeof(hint),
                   "To restart anyway, add --force. " HF_REMEDY_APPLY
                   " For details, run: holdfast why %s",
                   broken);
    return hf_control_errorf(hf_reason_word(HF_REASON_COPY_NO_REPLAY), hint,
                             "a restart could block commits: they need %s, which cannot apply its "
                             "relay log and might not reconnect",
                             broken);
}

/* The servers that `holdfast restart` covers. Only a group's first name stands for all of them. */
static json_t *servers_json(struct hf_host *host, uint16_t named)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t members[HF_MEMBERS_MAX];
    json_t *servers = json_array();
    for (unsigned k = 0, count = hf_copy_members(state, named, members); k < count; k++) {
        uint16_t i = members[k];
        if (!hf_is_group(state, i) && (named == members[0] || named == i))
            (void)json_array_append_new(
                servers, json_pack("{s:s, s:b, s:b, s:o*}", "name", state->spec.instances[i].name,
                                   "primary", hf_copy_leader(state, i) == i, "database",
                                   (hf_engine(state->spec.instances[i].engine.type)->is &
                                    HF_IS_DATABASE) != 0,
                                   "refusal", refuse_blocking(host, i)));
    }
    return servers;
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t i = hf_command_instance(host, connection, request->instance);
    if (i == HF_INSTANCE_NONE)
        return;
    if (request->dry_run) {
        json_int_t now_ms = (json_int_t)hf_host_wall_ms(host);
        (void)hf_message_send(
            host, &hf_settings_module,
            json_pack("{s:s, s:I}", "check", request->instance, "asked_ms", now_ms));
        hf_host_answer(host, connection,
                       hf_control_ok(json_pack("{s:b, s:I, s:o}", "changed", false, "asked_ms",
                                               now_ms, "servers", servers_json(host, i))));
        return;
    }
    i = hf_group_server(state, i);
    json_t *refusal = request->force ? NULL : refuse_blocking(host, i);
    if (refusal) {
        hf_host_answer(host, connection, refusal);
        return;
    }
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    command->result = json_pack("{s:b, s:o}", "changed", true, "text",
                                json_sprintf("%s is restarting", state->spec.instances[i].name));
    command->follows = request->follow;
    command->follow.verb = HF_CONTROL_RESTART;
    command->follow.instance = i;
    command->follow.node = HF_NODE_NONE;
    hf_poolers_submit(
        host, command, request,
        &(struct hf_event_request){
            .verb = HF_VERB_RESTART, .force = request->force, .instance = i, .node = HF_NODE_NONE});
}

static int on_open(struct hf_host *host)
{
    struct settings *settings = HF_STATE(host, settings);
    settings->results = json_object();
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct settings *settings = HF_STATE(host, settings);
    json_decref(settings->results);
    settings->results = NULL;
}

const struct hf_module hf_settings_module = {
    .size = sizeof(struct settings),
    .commands = HF_COMMAND(RESTART),
    .tag = "HFSG",
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .action = on_action,
    .prepare = on_prepare,
    .reply = on_reply,
    .report = on_report,
    .warn = on_warn,
    .message = on_message,
    .command = on_command,
};
