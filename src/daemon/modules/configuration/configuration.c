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

static void command_apply(struct hf_host *host, uint64_t connection,
                          const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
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
        hf_host_answer(host, connection, hf_control_ok(hf_apply_json(apply.changes, apply.spec)));
    else
        command = hf_command_new(host, connection);
    if (command) {
        struct hf_event_request out = {.verb = HF_VERB_APPLY,
                                       .force = request->force,
                                       .instance = HF_INSTANCE_NONE,
                                       .node = HF_NODE_NONE,
                                       .config_version = state->config_version,
                                       .spec = apply.spec};
        set_author(host, connection, request->file_name, &out);
        command->result = hf_apply_json(apply.changes, apply.spec);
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
