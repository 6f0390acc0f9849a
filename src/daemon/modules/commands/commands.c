/* commands.c - the commands that act on instances and nodes, and `why`. */
#include <string.h>

#include "daemon/control/copy_verbs.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/commands/internal.h"
#include "daemon/modules/guards/guards.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/poolers/poolers.h"
#include "daemon/status/copies.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/reply.h"

#define ON_NODES (HF_COMMAND(DRAIN) | HF_COMMAND(RESUME) | HF_COMMAND(CONFIRM_FENCED))

/* Refuses a command that is known to cause an outage. */
static bool refused(struct hf_host *host, uint64_t connection,
                    const struct hf_control_request *request, uint16_t i, uint8_t node)
{
    struct hf_status_input input;
    json_t *refusal = NULL;
    hf_modules_describe(host, &input);
    /* The shutdown has already drained the node, and the next start would undo that. */
    if (request->verb == HF_CONTROL_DRAIN && hf_report_stops(host, node) &&
        hf_audit_stopped(host, node))
        refusal = hf_control_errorf(
            "node-stops", "To keep the node drained after it restarts, drain it once it is down.",
            "%s is shutting down and will return to service when it starts again", request->node);
    else if (!request->force && request->verb == HF_CONTROL_MOVE)
        refusal = hf_status_refuse_move(&input, i, node);
    else if (!request->force && request->verb == HF_CONTROL_DRAIN)
        refusal = hf_status_refuse_drain(&input, node);
    if (!refusal)
        refusal = hf_working_directory_refuse(input.state, input.self,
                                              hf_control_pid(host->control, connection), request);
    if (refusal)
        hf_host_answer(host, connection, refusal);
    return refusal != NULL;
}

/* Whether the command takes the clients of server i to another node. */
static bool redirects(const struct hf_state *state, const struct hf_control_follow *follow,
                      uint16_t i)
{
    enum hf_copy_role role = hf_copy_acts_as(state, i);
    uint8_t owner = state->instances[i].owner;
    if (!state->spec.instances[i].name[0] || owner >= HF_NODES_MAX ||
        (role != HF_COPY_NONE && role != HF_COPY_PRIMARY))
        return false;
    if (follow->verb == HF_CONTROL_MOVE)
        return i == hf_group_server(state, follow->instance) && owner != follow->node;
    if (follow->verb == HF_CONTROL_PROMOTE)
        return i == follow->leader && i != follow->instance;
    return follow->verb == HF_CONTROL_DRAIN && owner == follow->node;
}

/* Names the clients that will not follow. Only the current primary can list its slots. */
static void add_notes(struct hf_host *host, struct hf_command *command)
{
    struct hf_status_input input;
    json_auto_t *notes = json_array();
    bool any = false;
    hf_modules_describe(host, &input);
    for (uint16_t i = 0; i < input.state->instance_end; i++) {
        if (!redirects(input.state, &command->follow, i))
            continue;
        any = true;
        const char *slots = hf_json_text(hf_copies_now(&input, i), "local_slots");
        if (slots[0] &&
            (hf_copy_is_replicated(input.state, i) || command->follow.verb == HF_CONTROL_PROMOTE))
            hf_warning_hint(hf_warning_named(notes, "slot-stranded",
                                             "these logical slots stay on %s, so their consumers "
                                             "get no changes from the new primary: %s",
                                             input.state->spec.instances[i].name, slots),
                            "Switch back to resume them, or drop them there and create them on the "
                            "new primary.");
    }
    if (any)
        hf_guards_note_absent(host, notes);
    if (json_array_size(notes))
        command->result = json_pack("{s:O}", "notes", notes);
}

static void command_on_instance(struct hf_host *host, uint64_t connection,
                                const struct hf_control_request *request, enum hf_verb verb)
{
    uint16_t i = hf_command_instance(host, connection, request->instance);
    uint8_t node = HF_NODE_NONE;
    if (i == HF_INSTANCE_NONE)
        return;
    if (request->node[0] &&
        (node = hf_command_node(host, connection, request->node)) == HF_NODE_NONE)
        return;
    if (refused(host, connection, request, i, node))
        return;
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    command->follows = request->follow;
    hf_control_follow_begin(&command->follow, request->verb, i, node, hf_core_state(host->core));
    struct hf_event_request out = {
        .verb = (uint8_t)verb, .force = request->force, .instance = i, .node = node};
    if (request->refuse_older)
        memcpy(out.text, HF_STAMP_REFUSE_OLDER, sizeof(HF_STAMP_REFUSE_OLDER));
    add_notes(host, command);
    hf_poolers_submit(host, command, request, &out);
}

static void command_on_node(struct hf_host *host, uint64_t connection,
                            const struct hf_control_request *request, enum hf_verb verb)
{
    uint8_t node = hf_command_node(host, connection, request->node);
    if (node == HF_NODE_NONE || refused(host, connection, request, HF_INSTANCE_NONE, node))
        return;
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    command->follows = request->follow;
    hf_control_follow_begin(&command->follow, request->verb, HF_INSTANCE_NONE, node,
                            hf_core_state(host->core));
    bool redrain =
        verb == HF_VERB_DRAIN && !(host->members >> node & 1) && hf_audit_stopped(host, node);
    command->redrain = redrain ? HF_REDRAIN_RESUMES : HF_REDRAIN_NO;
    add_notes(host, command);
    hf_poolers_submit(host, command, request,
                      &(struct hf_event_request){.verb = (uint8_t)(redrain ? HF_VERB_RESUME : verb),
                                                 .force = request->force,
                                                 .instance = HF_INSTANCE_NONE,
                                                 .node = node});
}

static void command_on_replica(struct hf_host *host, uint64_t connection,
                               const struct hf_control_request *request, uint16_t i)
{
    struct hf_status_input input;
    struct hf_event_request out = {.verb = (uint8_t)hf_control_verbs[request->verb].core_verb,
                                   .force = request->force,
                                   .instance = i,
                                   .node = HF_NODE_NONE};
    if (i == HF_INSTANCE_NONE)
        return;
    hf_modules_describe(host, &input);
    json_t *answer = hf_copy_verb_judge(&input, request, &out);
    if (!answer)
        answer = hf_working_directory_refuse(input.state, input.self,
                                             hf_control_pid(host->control, connection), request);
    if (answer) {
        hf_host_answer(host, connection, answer);
        return;
    }
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    if (request->verb == HF_CONTROL_PROMOTE && out.text[0])
        hf_log_warning("promote %s: %s accepted the data loss: %s", request->instance,
                       hf_control_user(host->control, connection), out.text);
    command->follows = request->follow;
    hf_control_follow_begin(&command->follow, request->verb, out.instance, HF_NODE_NONE,
                            input.state);
    command->follow.failover = out.verb == HF_VERB_FAILOVER;
    command->follow.hands_over = out.verb == HF_VERB_HAND_OVER;
    add_notes(host, command);
    if (command->follow.failover) /* a pooler would wait for transactions that cannot finish */
        hf_command_submit(host, command, &out);
    else
        hf_poolers_submit(host, command, request, &out);
}

static void answer_why(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct hf_status_input input;
    uint16_t i = hf_command_instance(host, connection, request->instance);
    if (i == HF_INSTANCE_NONE)
        return;
    hf_modules_describe(host, &input);
    json_t *why = hf_why_json(&input, i);
    hf_poolers_why(host, hf_group_server(input.state, i), why);
    hf_host_answer(host, connection, hf_control_ok(why));
}

/* The log can then explain why a later failure was not tolerated. */
static void log_override(const char *user, const struct hf_control_request *request)
{
    const char *subject = request->instance[0] ? request->instance
                          : request->node[0]   ? request->node
                                               : request->file_name;
    hf_log_warning("%s %s: %s overrides policy.survive", hf_control_verb_word(request->verb),
                   subject, user[0] ? user : "an administrator");
}

static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    (void)json;
    if (request->override_survive)
        log_override(hf_control_user(host->control, connection), request);
    return false;
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    if (request->verb == HF_CONTROL_WHY)
        answer_why(host, connection, request);
    else if (hf_is_copy_verb(request->verb))
        command_on_replica(host, connection, request,
                           hf_command_instance(host, connection, request->instance));
    else if (ON_NODES >> request->verb & 1)
        command_on_node(host, connection, request, hf_control_verbs[request->verb].core_verb);
    else
        command_on_instance(host, connection, request, hf_control_verbs[request->verb].core_verb);
}

const struct hf_module hf_commands_module = {
    .commands = ON_NODES | HF_COMMAND(WHY) | HF_COMMAND(MOVE) | HF_COMMAND(ONLINE) |
                HF_COMMAND(OFFLINE) | HF_COMMAND(PROMOTE) | HF_COMMAND(DEMOTE) | HF_COMMAND(RECOPY),
    .intercept = on_intercept,
    .command = on_command,
};
