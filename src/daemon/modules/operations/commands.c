/* commands.c - the commands that start, list, follow and abort operations, and those that conflict.
 */
#include <stdlib.h>
#include <string.h>

#include "base/child.h"
#include "core/operation/staging.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/operations/internal.h"
#include "daemon/words/reply.h"

static bool operates(const struct hf_host *host, uint64_t connection)
{
    return hf_control_role(host->control, connection) >= HF_ROLE_OPERATE;
}

static void answer_unknown(struct hf_host *host, uint64_t connection, uint32_t id)
{
    hf_host_answer(host, connection,
                   hf_control_errorf("unknown-operation",
                                     "To list the latest operations, run: holdfast operation list",
                                     "operation %u is not known", id));
}

/* ---- Following ---- */

void hf_operations_hangup(struct hf_host *host, uint64_t connection)
{
    struct hf_operations *all = HF_STATE(host, operations);
    for (struct hf_follower *one = all->followers; one < all->followers + HF_COMMANDS_MAX; one++) {
        if (one->connection != connection)
            continue;
        json_decref(one->sent);
        *one = (struct hf_follower){0};
    }
}

static void tell(struct hf_host *host, struct hf_follower *follower)
{
    const struct hf_operation *operation =
        hf_operation_find(hf_core_state(host->core), follower->id);
    uint64_t connection = follower->connection;
    uint32_t id = follower->id;
    json_auto_t *json =
        operation ? hf_operation_json(host, operation, operates(host, connection)) : NULL;
    if (operation && hf_operation_is_open(operation)) {
        if (json_equal(json, follower->sent))
            return;
        json_decref(follower->sent);
        follower->sent = json_incref(json);
        (void)hf_control_reply(host->control, connection,
                               json_pack("{s:s, s:O}", "event", "operation", "operation", json),
                               false);
        return;
    }
    bool reports = operation && !operation->seen && operates(host, connection);
    hf_operations_hangup(host, connection);
    if (reports)
        hf_command_submit(
            host, NULL,
            &(struct hf_event_request){.verb = HF_VERB_OPERATION,
                                       .instance = HF_INSTANCE_NONE,
                                       .node = HF_NODE_NONE,
                                       .operation = {.what = HF_OPERATION_SEEN, .id = id}});
    if (json)
        hf_host_answer(host, connection, hf_control_ok(json_pack("{s:O}", "operation", json)));
    else
        answer_unknown(host, connection, id);
}

void hf_operations_tell_followers(struct hf_operations *all)
{
    for (unsigned f = 0; f < HF_COMMANDS_MAX; f++)
        if (all->followers[f].connection)
            tell(all->host, &all->followers[f]);
}

static void answer_operation(struct hf_host *host, uint64_t connection, uint32_t id, bool follows)
{
    struct hf_operations *all = HF_STATE(host, operations);
    const struct hf_operation *operation = hf_operation_find(hf_core_state(host->core), id);
    struct hf_follower *free = all->followers;
    while (free < all->followers + HF_COMMANDS_MAX && free->connection)
        free++;
    if (!operation) {
        answer_unknown(host, connection, id);
    } else if (!follows) {
        hf_host_answer(host, connection,
                       hf_control_ok(json_pack(
                           "{s:o}", "operation",
                           hf_operation_json(host, operation, operates(host, connection)))));
    } else if (free == all->followers + HF_COMMANDS_MAX) {
        hf_host_answer(host, connection,
                       hf_control_error(
                           "busy", "too many clients are following operations on this node", NULL));
    } else {
        *free = (struct hf_follower){.connection = connection, .id = id};
        all->busy = true;
        hf_host_timer(host, hf_operations_look, all, 0);
    }
}

/* ---- Starting and aborting ---- */

static void on_answer(struct hf_host *host, const struct hf_command *command,
                      const struct hf_action *action)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint32_t id = (uint32_t)(uintptr_t)command->user;
    if (!action->ok) {
        hf_host_answer(host, command->connection,
                       hf_control_refusal(&action->reason, &state->spec, command->follow.instance));
        return;
    }
    if (!id)
        id = state->operations[action->reason.number % HF_OPERATIONS_MAX].id;
    hf_audit_decided(host, &action->reason, HF_INSTANCE_NONE, command->after,
                     hf_control_user(host->control, command->connection));
    answer_operation(host, command->connection, id, command->follows);
}

static void submit(struct hf_host *host, uint64_t connection,
                   const struct hf_control_request *request, struct hf_event_request *out)
{
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    command->answered = on_answer;
    command->follows = request->follow;
    command->user = (void *)(uintptr_t)out->operation.id; /* NOLINT(performance-no-int-to-ptr) */
    out->verb = HF_VERB_OPERATION;
    out->instance = HF_INSTANCE_NONE;
    out->node = HF_NODE_NONE;
    (void)snprintf(out->text, sizeof(out->text), "%.63s",
                   hf_control_user(host->control, connection));
    hf_command_submit(host, command, out);
}

static bool is_for_operators(uint8_t kind)
{
    return kind == HF_OPERATION_BACKUP || kind == HF_OPERATION_RESTART;
}

/* Returns the arguments for the jobs, and sets the options. */
static json_t *read_arguments(const struct hf_state *state,
                              const struct hf_control_request *request,
                              struct hf_operation_wish *wish)
{
    json_auto_t *given = request->text ? json_loads(request->text, 0, NULL) : NULL;
    json_t *arguments = json_pack(
        "{s:o*, s:o*, s:o*}", "pending", request->pending ? json_true() : NULL, "force",
        request->force ? json_true() : NULL, "anyway", request->anyway ? json_true() : NULL);
    for (const char *const *key =
             HF_ARGV("mark", "target_ms", "version", "bindir", "mode", "way_back", "instance",
                     "only", "series", "synchronized", "from_base", "served");
         *key; key++)
        (void)json_object_set(arguments, *key, json_object_get(given, *key));
    if (request->timeout_s)
        (void)json_object_set_new(arguments, "timeout_s", json_integer(request->timeout_s));
    uint32_t latest = state->format < HF_FORMAT_FIFTH ? HF_WITH_STOP_FIRST : HF_WITH_STAGING;
    wish->options = (hf_json_int(given, "target_ms") == INT64_MAX ? latest : 0) |
                    (hf_json_is(given, "way_back", "replica") ? HF_WITH_KEEPER : 0) |
                    (hf_json_bool(given, "lift_required") ? HF_WITH_REQUIRED_LIFTED : 0);
    return arguments;
}

/* Answers the connection if it returns false. */
static bool read_instances(struct hf_host *host, uint64_t connection,
                           const struct hf_control_request *request, struct hf_operation_wish *wish)
{
    const struct hf_state *state = hf_core_state(host->core);
    for (const char *at = request->only ? request->only : request->instance; *at;) {
        char name[HF_NAME_MAX];
        size_t length = strcspn(at, ",");
        (void)snprintf(name, sizeof(name), "%.*s", (int)length, at);
        at += length + (at[length] == ',');
        uint16_t i = hf_command_instance(host, connection, name);
        if (i == HF_INSTANCE_NONE)
            return false;
        const struct hf_instance_spec *root = &state->spec.instances[hf_copy_root(state, i)];
        const char *problem = wish->count == HF_OPERATION_INSTANCES_MAX
                                  ? "is one instance too many for an operation"
                              : wish->kind == HF_OPERATION_BACKUP && root->ship == HF_SHIP_NO
                                  ? "has no `backup` in cluster.yaml"
                                  : NULL;
        for (unsigned n = 0; n < wish->count; n++)
            problem = hf_copy_root(state, wish->instances[n]) == hf_copy_root(state, i)
                          ? "is named twice"
                          : problem;
        if (problem) {
            hf_host_answer(host, connection,
                           hf_control_errorf("bad-request", NULL, "%s %s", name, problem));
            return false;
        }
        wish->instances[wish->count++] = i;
    }
    return true;
}

/* The other kinds need checks and a confirmation, which their commands provide. */
static void start(struct hf_host *host, uint64_t connection,
                  const struct hf_control_request *request)
{
    struct hf_event_request out = {.operation = {.what = HF_OPERATION_START}};
    struct hf_operation_wish *wish = &out.operation;
    char words[HF_OPERATION_ARGUMENTS_MAX] = "";
    for (uint8_t kind = HF_OPERATION_NONE + 1; kind < (uint8_t)HF_OPERATION_KINDS; kind++)
        wish->kind = strcmp(request->kind, hf_operation_types[kind].word) == 0 ? kind : wish->kind;
    bool by_command = request->text && hf_control_account(host->control, connection)[0];
    json_auto_t *arguments = read_arguments(hf_core_state(host->core), request, wish);
    const char *problem = NULL;
    if (!wish->kind || ((request->text || !is_for_operators(wish->kind)) && !by_command))
        problem = "the field 'kind' must be backup or restart; to start other operations, use "
                  "their commands";
    else if (is_for_operators(wish->kind) && (!request->instance[0] || request->only))
        problem = "this operation requires the field 'instance'";
    else if (json_dumpb(arguments, words, sizeof(words) - 1, JSON_COMPACT) >= sizeof(words))
        problem = "the arguments of the operation are too long";
    out.words = words;
    if (wish->kind == HF_OPERATION_UPGRADE && json_object_get(arguments, "series")) {
        wish->kind = HF_OPERATION_RESTART;
        wish->options = HF_WITH_NEW_SERIES;
    }
    if (problem)
        hf_host_answer(host, connection, hf_control_error("bad-request", problem, NULL));
    else if (read_instances(host, connection, request, wish))
        submit(host, connection, request, &out);
}

void hf_operations_command(struct hf_host *host, uint64_t connection,
                           const struct hf_control_request *request)
{
    const struct hf_operation *operation =
        hf_operation_find(hf_core_state(host->core), request->operation);
    if (request->verb == HF_CONTROL_OPERATION_START)
        start(host, connection, request);
    else if (!request->operation)
        hf_host_answer(
            host, connection,
            hf_control_ok(json_pack("{s:o}", "operations",
                                    hf_operations_json(host, false, operates(host, connection)))));
    else if (request->verb == HF_CONTROL_OPERATIONS || !operation)
        answer_operation(host, connection, request->operation, request->follow);
    else if (!is_for_operators(hf_operation_shown_kind(operation)) &&
             hf_control_role(host->control, connection) < HF_ROLE_ADMINISTER)
        hf_host_answer(
            host, connection,
            hf_control_errorf("not-permitted", NULL,
                              "aborting this %s requires the role administer. Nothing was changed",
                              hf_operation_types[hf_operation_shown_kind(operation)].word));
    else
        submit(host, connection, request,
               &(struct hf_event_request){
                   .force = request->force,
                   .operation = {.what = HF_OPERATION_ABORT, .id = operation->id}});
}

/* ---- Conflicts ---- */

/* The core accepts these from a node that shuts down, so they are refused here. */
bool hf_operations_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                             const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    bool wants = request->verb == HF_CONTROL_ONLINE || request->verb == HF_CONTROL_OFFLINE;
    bool patches =
        request->verb == HF_CONTROL_PATCH_START || request->verb == HF_CONTROL_PATCH_RESUME;
    bool drains = request->verb == HF_CONTROL_DRAIN && !request->force;
    (void)json;
    for (uint16_t i = 0; (wants || patches || drains) && i < state->instance_end; i++) {
        const struct hf_operation *operation = hf_operation_locking(state, i);
        if (patches && hf_operation_is_rolling(hf_operation_of(state, i)))
            operation = hf_operation_of(state, i);
        uint8_t owner = state->instances[i].owner;
        bool concerned = wants    ? strcmp(state->spec.instances[i].name, request->instance) == 0
                         : drains ? owner != HF_NODE_NONE &&
                                        strcmp(state->spec.nodes[owner].name, request->node) == 0
                                  : true;
        if (!operation || !concerned)
            continue;
        struct hf_reason busy = hf_reason_make(HF_REASON_OPERATION_BUSY);
        busy.number = operation->id;
        hf_host_answer(host, connection, hf_control_refusal(&busy, &state->spec, i));
        return true;
    }
    return false;
}
