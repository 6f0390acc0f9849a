/*
 * commands.c - delays a command that moves or restarts databases until their poolers are paused.
 *
 * All owners check their poolers before any of them pauses, so that no client waits for another
 * instance's checkpoint. An obstacle, or an owner that does not respond, refuses the command before
 * anything stops. The command continues if its client disconnects.
 *
 * A patch run moves instances later and off every node, so all nodes check and none pauses.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/maintenance.h"
#include "daemon/modules/poolers/internal.h"
#include "daemon/modules/premove_check/premove_check.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define SILENT_MS 30000u  /* in addition to the time for a checkpoint */
#define WATCHED_MS 20000u /* for all nodes to check; less than the client's timeout */
#define ANYWAY "Use --anyway to proceed regardless; clients might get errors."

struct hf_pooler_command {
    struct hf_pooler_command *next;
    struct hf_control_request request; /* only names and flags are valid */
    struct hf_event_request event;
    char words[HF_PATCH_WORDS_MAX]; /* copy of event.words */
    json_t *moved;                  /* {instance: owner}, or {node: number} for a patch run */
    json_t *left;                   /* the entries that have no answer yet */
    bool pauses;                    /* false during the check */
    bool submitted;
    uint64_t until_ms;
};

static void forget(struct hf_poolers *poolers, struct hf_pooler_command *pending)
{
    struct hf_pooler_command **at = &poolers->pending;
    while (*at != pending)
        at = &(*at)->next;
    *at = pending->next;
    json_decref(pending->moved);
    json_decref(pending->left);
    free(pending);
}

static struct hf_pooler_command *find(const struct hf_poolers *poolers, uint64_t command)
{
    struct hf_pooler_command *pending = poolers->pending;
    while (pending && pending->event.id != command)
        pending = pending->next;
    return pending;
}

void hf_pooler_commands_decided(struct hf_poolers *poolers, uint64_t command, bool ok)
{
    struct hf_pooler_command *pending = find(poolers, command);
    if (!pending)
        return;
    (void)hf_poolers_send(poolers,
                          json_pack("{s:I, s:b}", "decided", (json_int_t)command, "ok", ok));
    forget(poolers, pending);
}

static void refuse(struct hf_poolers *poolers, struct hf_pooler_command *pending, json_t *refusal)
{
    struct hf_command *command = hf_command_find(poolers->host, pending->event.id);
    const char *text =
        json_string_value(json_object_get(json_object_get(refusal, "error"), "text"));
    uint64_t connection = command ? command->connection : 0;
    hf_log("%s was refused: %s", hf_control_verb_word(pending->request.verb), text ? text : "");
    hf_pooler_commands_decided(poolers, pending->event.id, false);
    if (!command) {
        json_decref(refusal);
        return;
    }
    json_decref(command->result);
    memset(command, 0, sizeof(*command));
    hf_host_answer(poolers->host, connection, refusal);
}

static bool is_patch(const struct hf_control_request *request)
{
    return request->verb == HF_CONTROL_PATCH || request->verb == HF_CONTROL_PATCH_START ||
           request->verb == HF_CONTROL_PATCH_RESUME;
}

/* Empty if the core will refuse the command with a more useful reason. */
static json_t *nodes_to_check(const struct hf_poolers *poolers,
                              const struct hf_control_request *request)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    json_t *nodes = json_object();
    bool any_pooled = false;
    for (uint16_t i = 0; i < state->instance_end; i++)
        any_pooled |= hf_pooler_may_lead(&state->spec.cluster, &state->spec.instances[i]);
    if (!any_pooled || request->anyway ||
        request->verb ==
            (hf_patch_is_open(&state->patch) ? HF_CONTROL_PATCH_START : HF_CONTROL_PATCH_RESUME))
        return nodes;
    for (uint8_t n = 0; n < state->node_end; n++)
        if (poolers->host->members >> n & 1 && state->spec.nodes[n].name[0])
            (void)json_object_set_new(nodes, state->spec.nodes[n].name, json_integer(n));
    return nodes;
}

/* Empty if the primary is not online, so that its replacement is not delayed. */
static json_t *replaced_primary(const struct hf_poolers *poolers,
                                const struct hf_control_request *request)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    uint16_t i = hf_spec_find_instance(&state->spec, request->instance);
    uint16_t leader = hf_copy_leader(state, i);
    const struct hf_instance_state *lead = &state->instances[leader];
    bool stops = request->verb == HF_CONTROL_DEMOTE ||
                 (i != leader &&
                  (state->instances[i].copy.stand == HF_STAND_SAFE || hf_is_member(state, i)));
    if (!stops || lead->copy.role != HF_COPY_PRIMARY || lead->phase != HF_ONLINE ||
        lead->owner >= HF_NODES_MAX || !(poolers->host->members >> lead->owner & 1) ||
        hf_poolers_address_owner(state, leader) == HF_INSTANCE_NONE)
        return json_object();
    return json_pack("{s:i}", state->spec.instances[leader].name, lead->owner);
}

static bool can_move(const struct hf_core *core, uint16_t i, uint8_t to)
{
    const struct hf_state *state = hf_core_state(core);
    if (to == HF_NODE_NONE)
        return hf_core_next(core, i) != HF_NODE_NONE;
    if (!hf_is_member(state, i))
        return hf_core_lacks(core, i, to) == HF_REASON_NONE;
    uint16_t target = hf_copy_member_on(state, i, to);
    return target != HF_INSTANCE_NONE && state->instances[target].phase == HF_ONLINE;
}

/* Omits instances that have no eligible node, because the core will not stop them. A server in
 * maintenance mode might be stopped already, and a pooler must not prevent its start. */
static json_t *moved_by(const struct hf_poolers *poolers, const struct hf_control_request *request)
{
    if (is_patch(request))
        return nodes_to_check(poolers, request);
    if (hf_control_verbs[request->verb].changes_primary)
        return replaced_primary(poolers, request);
    const struct hf_core *core = poolers->host->core;
    const struct hf_spec *spec = &hf_core_state(core)->spec;
    json_t *moved = hf_stopped_by(hf_core_state(core), request), *owner = NULL;
    uint8_t to =
        request->verb == HF_CONTROL_MOVE ? hf_spec_find_node(spec, request->node) : HF_NODE_NONE;
    const char *name = NULL;
    void *next = NULL;
    json_object_foreach_safe(moved, next, name, owner)
    {
        uint16_t i = hf_spec_find_instance(spec, name);
        bool goes = request->verb == HF_CONTROL_RESTART
                        ? !hf_in_maintenance(hf_core_state(core), i)
                        : request->verb == HF_CONTROL_RESUME || can_move(core, i, to);
        if (!goes || hf_poolers_address_owner(hf_core_state(core), i) == HF_INSTANCE_NONE ||
            !(poolers->host->members >> json_integer_value(owner) & 1))
            (void)json_object_del(moved, name);
    }
    return moved;
}

static bool ask(struct hf_poolers *poolers, struct hf_pooler_command *pending)
{
    json_decref(pending->left);
    pending->left = json_copy(pending->moved);
    return json_object_size(pending->left) > 0 &&
           hf_poolers_send(
               poolers, json_pack("{s:I, s:s, s:O, s:b, s:b}", "ask", (json_int_t)pending->event.id,
                                  "step", pending->pauses ? "pause" : "look", "of", pending->left,
                                  "anyway", pending->request.anyway || pending->request.force,
                                  "watch", is_patch(&pending->request)));
}

/* A delayed move must not stop an instance again that has just failed over. */
static bool has_left(const struct hf_poolers *poolers, const struct hf_pooler_command *pending)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    const json_t *owner = json_object_get(pending->moved, pending->request.instance);
    uint16_t i = pending->event.instance;
    if (pending->request.verb == HF_CONTROL_MOVE && hf_is_group(state, i))
        return !json_object_get(pending->moved,
                                state->spec.instances[hf_group_server(state, i)].name);
    return pending->request.verb == HF_CONTROL_MOVE && owner &&
           (hf_spec_find_instance(&state->spec, pending->request.instance) != i ||
            state->instances[i].owner != json_integer_value(owner) ||
            state->instances[i].phase != HF_ONLINE);
}

static void answer_ok(struct hf_host *host, struct hf_command *command)
{
    uint64_t connection = command->connection;
    memset(command, 0, sizeof(*command));
    hf_host_answer(host, connection, hf_control_ok(NULL));
}

static void proceed(struct hf_poolers *poolers, struct hf_pooler_command *pending)
{
    const struct hf_state *state = hf_poolers_state(poolers);
    struct hf_command *command = hf_command_find(poolers->host, pending->event.id);
    struct hf_event event = {.type = HF_EVENT_REQUEST, .request = pending->event};
    if (has_left(poolers, pending)) {
        refuse(poolers, pending,
               hf_control_errorf(
                   "not-moved", "Run `holdfast status` to see where the instance is running.",
                   "%s was not moved because it stopped or changed nodes in the meantime",
                   pending->request.instance));
        return;
    }
    if (pending->request.verb == HF_CONTROL_PATCH) {
        forget(poolers, pending);
        if (command)
            answer_ok(poolers->host, command);
        return;
    }
    bool patches = is_patch(&pending->request);
    char words[HF_PATCH_WORDS_MAX]; /* the step can free `pending` */
    memcpy(words, pending->words, sizeof(words));
    event.request.words = event.request.words ? words : NULL;
    if (!pending->pauses && !patches) {
        pending->pauses = true;
        if (ask(poolers, pending))
            return;
    }
    if (command)
        command->after = state->index;
    if (command && !patches) {
        hf_control_follow_begin(&command->follow, pending->request.verb, event.request.instance,
                                event.request.node, state);
        command->follow.hands_over = event.request.verb == HF_VERB_HAND_OVER;
    }
    pending->submitted = true;
    hf_host_submit(poolers->host, &event);
}

static uint32_t longest_stop_ms(const struct hf_spec *spec, json_t *moved)
{
    const char *name = NULL;
    json_t *owner = NULL;
    uint32_t most_ms = 0;
    json_object_foreach(moved, name, owner)
    {
        uint32_t ms = spec->instances[hf_spec_find_instance(spec, name)].stop_timeout_ms;
        most_ms = ms > most_ms ? ms : most_ms;
    }
    return most_ms;
}

/* Returns false if the command need not wait for any pooler. */
static bool begin(struct hf_poolers *poolers, const struct hf_command *command,
                  const struct hf_control_request *request, const struct hf_event_request *event)
{
    const struct hf_spec *spec = &hf_poolers_state(poolers)->spec;
    bool may = spec->cluster.pooler_count && !command->redrain &&
               hf_core_condition(poolers->host->core) == HF_CORE_MEMBER;
    struct hf_pooler_command *pending = may ? calloc(1, sizeof(*pending)) : NULL;
    if (pending) {
        *pending = (struct hf_pooler_command){.next = poolers->pending,
                                              .request = *request,
                                              .event = *event,
                                              .moved = moved_by(poolers, request)};
        pending->event.id = command->id;
        (void)snprintf(pending->words, sizeof(pending->words), "%.762s",
                       event->words ? event->words : "");
        pending->until_ms =
            hf_host_now_ms(poolers->host) +
            (is_patch(request) ? WATCHED_MS : longest_stop_ms(spec, pending->moved) + SILENT_MS);
        poolers->pending = pending;
        if (ask(poolers, pending))
            return true;
        forget(poolers, pending);
    }
    return false;
}

void hf_poolers_submit(struct hf_host *host, struct hf_command *command,
                       const struct hf_control_request *request,
                       const struct hf_event_request *event)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    command->finish = hf_poolers_finish;
    if (!begin(poolers, command, request, event))
        hf_command_submit(poolers->host, command, event);
}

void hf_poolers_foresee(struct hf_host *host, uint64_t connection,
                        const struct hf_control_request *request)
{
    struct hf_poolers *poolers = HF_STATE(host, poolers);
    struct hf_command *command = hf_command_new(poolers->host, connection);
    if (command && !begin(poolers, command, request, &(struct hf_event_request){0}))
        answer_ok(poolers->host, command);
}

static json_t *refusal_for(const struct hf_pooler_command *pending, const char *name,
                           const char *node, const json_t *obstacle)
{
    const char *text = json_string_value(json_object_get(obstacle, "text"));
    const char *hint = json_string_value(json_object_get(obstacle, "hint"));
    json_t *whole = json_sprintf("%s " ANYWAY, hint ? hint : "");
    json_t *refusal =
        is_patch(&pending->request)
            ? hf_control_errorf("pooler", json_string_value(whole),
                                "a patch run cannot move instances off %s: %s", node,
                                text ? text : "")
        : pending->request.verb == HF_CONTROL_RESTART
            ? hf_control_errorf("pooler", json_string_value(whole), "cannot restart %s: %s", name,
                                text ? text : "")
            : hf_control_errorf("pooler", json_string_value(whole), "cannot move %s off %s: %s",
                                name, node, text ? text : "");
    json_decref(whole);
    (void)json_object_set(json_object_get(refusal, "error"), "finding",
                          json_object_get(obstacle, "code"));
    return refusal;
}

void hf_pooler_commands_answered(struct hf_poolers *poolers, uint8_t node, const json_t *message)
{
    struct hf_pooler_command *pending = find(poolers, hf_json_uint(message, "answer"));
    const char *name = json_string_value(json_object_get(message, "instance"));
    const char *step = json_string_value(json_object_get(message, "step"));
    const json_t *obstacle = json_object_get(message, "obstacle");
    if (!pending || !name || !step || pending->submitted || !json_object_get(pending->left, name) ||
        hf_json_int(message, "to") != hf_core_self(poolers->host->core) ||
        pending->pauses != (strcmp(step, "pause") == 0))
        return;
    (void)json_object_del(pending->left, name);
    if (obstacle)
        refuse(poolers, pending,
               refusal_for(pending, name, hf_name_node(&hf_poolers_state(poolers)->spec, node),
                           obstacle));
    else if (json_object_size(pending->left) == 0)
        proceed(poolers, pending);
}

/* An owner's checkpoint has made progress. */
void hf_pooler_commands_advanced(struct hf_poolers *poolers, const json_t *message)
{
    struct hf_pooler_command *pending = find(poolers, hf_json_uint(message, "advances"));
    if (pending && pending->until_ms &&
        hf_json_int(message, "to") == hf_core_self(poolers->host->core))
        pending->until_ms = hf_host_now_ms(poolers->host) + SILENT_MS +
                            longest_stop_ms(&hf_poolers_state(poolers)->spec, pending->moved);
}

/* If an owner's daemon has left, its progress is unknown and the command is refused. */
void hf_pooler_commands_members(struct hf_poolers *poolers)
{
    for (struct hf_pooler_command *pending = poolers->pending; pending; pending = pending->next) {
        const char *name = NULL;
        json_t *owner = NULL;
        json_object_foreach(pending->moved, name, owner)
        {
            if (!(poolers->host->members >> json_integer_value(owner) & 1))
                pending->until_ms = 0;
        }
    }
}

void hf_pooler_commands_tick(struct hf_poolers *poolers)
{
    struct hf_pooler_command *pending = poolers->pending;
    while (pending && (pending->submitted || hf_poolers_left_ms(poolers, pending->until_ms) > 0))
        pending = pending->next;
    if (pending)
        refuse(poolers, pending,
               hf_control_error("pooler",
                                "nothing was stopped: a node did not confirm in time that the "
                                "connection poolers were paused",
                                "Check `holdfast status`, then run the command again."));
}

void hf_pooler_commands_free(struct hf_poolers *poolers)
{
    while (poolers->pending)
        forget(poolers, poolers->pending);
}
