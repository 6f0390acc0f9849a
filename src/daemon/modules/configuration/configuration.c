/* configuration.c - the commands that change and show the configuration. */
#include <stdio.h>
#include <string.h>

#include "core/stage.h"
#include "daemon/modules/alerts/alerts.h"
#include "daemon/modules/configuration/apply.h"
#include "daemon/modules/configuration/versions.h"
#include "daemon/modules/engine_kinds/engine_kinds.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/status/warning.h"
#include "daemon/words/apply_refusal.h"
#include "daemon/words/reply.h"

/* Records the user and file name for `holdfast config history`. */
static void set_author(struct hf_host *host, uint64_t connection, const char *source,
                       struct hf_event_request *request)
{
    const char *user = hf_control_user(host->control, connection);
    const char *slash = strrchr(source, '/');
    (void)snprintf(request->text, sizeof(request->text), "%s", user);
    (void)snprintf(request->address2, sizeof(request->address2), "%.47s",
                   slash && slash[1] ? slash + 1 : source);
}

static void command_remove(struct hf_host *host, uint64_t connection,
                           const struct hf_control_request *request)
{
    uint8_t node = hf_core_removal_pending(host->core, request->node);
    if (node == HF_NODE_NONE ||
        hf_spec_find_node(&hf_core_state(host->core)->spec, request->node) != HF_NODE_NONE)
        node = hf_command_node(host, connection, request->node);
    struct hf_command *command = node == HF_NODE_NONE ? NULL : hf_command_new(host, connection);
    if (!command)
        return;
    struct hf_event_request out = {.verb = HF_VERB_REMOVE,
                                   .force = request->force,
                                   .instance = HF_INSTANCE_NONE,
                                   .node = node};
    set_author(host, connection, "", &out);
    hf_command_submit(host, command, &out);
}

/* Maintenance mode is stored for each instance. A new replica shares the mode of its primary. */
static void warn_outside_maintenance(const struct hf_state *state, const struct hf_spec *spec,
                                     json_t *warnings)
{
    bool cluster_wide = false;
    for (uint16_t i = 0; i < state->instance_end; i++)
        cluster_wide |= state->instances[i].maintenance == HF_MAINTENANCE_CLUSTER;
    for (unsigned i = 0; cluster_wide && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (!one->name[0] || one->copies.follows || hf_spec_is_member(one) ||
            hf_spec_find_instance(&state->spec, one->name) != HF_INSTANCE_NONE)
            continue;
        json_t *warning = hf_warning(warnings, HF_WARNING_MAINTENANCE,
                                     "the cluster's maintenance mode does not cover the new "
                                     "instance %s, which starts and fails over as usual",
                                     one->name);
        hf_warning_hint(warning, "To include it once it is online, run: holdfast maintenance on");
        (void)json_object_set_new(warning, "instance", json_string(one->name));
    }
}

static json_t *apply_result(const struct hf_state *state, const struct hf_apply *apply)
{
    json_t *result = hf_apply_json(apply->changes, apply->spec);
    json_auto_t *warnings = json_array();
    (void)json_array_extend(warnings, json_object_get(result, "warnings"));
    warn_outside_maintenance(state, apply->spec, warnings);
    if (json_array_size(warnings))
        (void)json_object_set(result, "warnings", warnings);
    return result;
}

static void command_apply(struct hf_host *host, uint64_t connection,
                          const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t version = request->edits ? request->edits : state->config_version;
    /* The core checks this again, but a conflict must come before the errors that it causes. */
    if (version != state->config_version) {
        struct hf_reason conflict = hf_reason_make(HF_REASON_CONFIG_CONFLICT);
        hf_host_answer(host, connection,
                       hf_control_refusal(&conflict, &state->spec, HF_INSTANCE_NONE));
        return;
    }
    struct hf_apply apply;
    json_t *refused = hf_apply_prepare(state, request, &apply);
    if (!refused)
        refused = hf_alerts_refuse(&state->spec, apply.spec, hf_core_self(host->core),
                                   hf_report_all(host));
    if (!refused)
        refused = hf_kinds_refuse(host, &state->spec, apply.spec, hf_core_self(host->core),
                                  request->force);
    if (refused) {
        hf_host_answer(host, connection, refused);
        hf_apply_release(&apply);
        return;
    }
    bool nothing = json_array_size(apply.changes) == 0;
    struct hf_command *command = NULL;
    struct hf_reason against = hf_spec_against_running(state, apply.spec);
    if (request->dry_run && against.code != HF_REASON_CONFIGURED)
        hf_host_answer(host, connection, hf_apply_refusal(&against, state, apply.spec));
    else if (request->dry_run || nothing)
        hf_host_answer(host, connection, hf_control_ok(apply_result(state, &apply)));
    else
        command = hf_command_new(host, connection);
    if (command) {
        struct hf_event_request out = {.verb = HF_VERB_APPLY,
                                       .force = request->force,
                                       .instance = HF_INSTANCE_NONE,
                                       .node = HF_NODE_NONE,
                                       .config_version = version,
                                       .spec = apply.spec};
        set_author(host, connection, request->file_name, &out);
        command->result = apply_result(state, &apply);
        hf_command_submit(host, command, &out);
    }
    hf_apply_release(&apply);
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    bool hide = hf_control_role(host->control, connection) != HF_ROLE_ADMINISTER;
    if (request->verb == HF_CONTROL_APPLY)
        command_apply(host, connection, request);
    else if (request->verb == HF_CONTROL_REMOVE)
        command_remove(host, connection, request);
    else if (request->verb == HF_CONTROL_VERSIONS)
        hf_host_answer(host, connection, hf_versions_answer(state, request->count));
    else
        hf_host_answer(host, connection,
                       hf_export_answer(state, request, hf_core_self(host->core), hide));
}

const struct hf_module hf_configuration_module = {
    .commands = HF_COMMAND(APPLY) | HF_COMMAND(REMOVE) | HF_COMMAND(VERSIONS) | HF_COMMAND(EXPORT),
    .command = on_command,
};
