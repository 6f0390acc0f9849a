#include "daemon/control/follow.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/error.h"
#include "core/owners.h"
#include "daemon/control/copy_verbs.h"
#include "daemon/control/follow_group.h"
#include "daemon/control/follow_site.h"
#include "daemon/status/copies.h"
#include "daemon/status/said.h"
#include "daemon/status/stale.h"
#include "daemon/words/group.h"
#include "daemon/words/hint.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

static void carry(struct hf_control_follow *follow, uint16_t instance)
{
    follow->carried[instance / 64] |= 1ull << (instance % 64);
}

static void carry_group(struct hf_control_follow *follow, const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++)
        carry(follow, members[k]);
}

void hf_control_follow_begin(struct hf_control_follow *follow, enum hf_control_verb verb,
                             uint16_t instance, uint8_t node, const struct hf_state *state)
{
    HF_ASSERT(instance < HF_INSTANCES_MAX || node < HF_NODES_MAX); /* of one of them it is */
    memset(follow, 0, sizeof(*follow));
    follow->verb = verb;
    follow->instance = instance;
    follow->node = node;
    follow->from = HF_NODE_NONE;
    follow->decisions = state->index;
    if (instance < HF_INSTANCES_MAX) {
        follow->from = state->instances[instance].owner;
        follow->generation = state->instances[hf_group_server(state, instance)].generation;
        follow->leader = hf_copy_leader(state, instance);
    }
    if (hf_control_verbs[verb].changes_primary)
        carry(follow, follow->leader);
    if (hf_follow_is_of_group(follow, state))
        carry_group(follow, state, instance);
    for (uint16_t i = 0; verb == HF_CONTROL_DRAIN && i < HF_INSTANCES_MAX; i++) {
        if (!state->spec.instances[i].name[0] || state->instances[i].owner != node)
            continue;
        carry(follow, i);
        if (hf_group_served(state, i) != i)
            carry_group(follow, state, i);
    }
}

static bool carried(const struct hf_control_follow *follow, uint16_t instance)
{
    return follow->carried[instance / 64] >> (instance % 64) & 1;
}

bool hf_control_follow_wants(const struct hf_control_follow *follow, uint16_t instance)
{
    if (instance >= HF_INSTANCES_MAX)
        return false;
    return instance == follow->instance || carried(follow, instance);
}

json_t *hf_control_follow_failed(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *now = &state->instances[i];
    struct hf_reason reason = now->reason;
    json_t *json = hf_control_refusal(&reason, &state->spec, i);
    json_t *error = json_object_get(json, "error");
    const struct hf_reason mend = hf_status_to_mend(state, i);
    char hint[HF_ERROR_TEXT_MAX];
    if (error && hf_hint_text(&mend, &state->spec, i, hint, sizeof(hint)))
        (void)json_object_set_new(error, "hint", hf_control_text(hint));
    if (error && now->detail[0])
        (void)json_object_set_new(error, "detail", hf_control_text(now->detail));
    if (error)
        (void)json_object_set_new(error, "rejected",
                                  hf_json_rejections(&now->takeover, &state->spec));
    return json;
}

static json_t *done(const char *text, uint64_t outage_ms)
{
    json_t *data = json_pack("{s:o}", "text", hf_control_text(text));
    if (data && outage_ms)
        (void)json_object_set_new(data, "outage_ms", json_integer((json_int_t)outage_ms));
    return hf_control_ok(data);
}

static json_t *done_takeover(const struct hf_state *state, uint16_t i)
{
    char text[HF_ERROR_TEXT_MAX];
    hf_takeover_text(state, i, text, sizeof(text));
    struct hf_outage outage = hf_takeover_outage(state, i);
    bool was_serving = state->instances[i].takeover.cause.code == HF_REASON_REQUESTED_MOVE;
    return done(text, was_serving ? outage.ms : 0);
}

static json_t *end_of_move(const struct hf_control_follow *follow, const struct hf_state *state)
{
    const struct hf_instance_state *now = &state->instances[follow->instance];
    if (now->generation == follow->generation)
        return NULL;
    if (hf_gave_up(now))
        return hf_control_follow_failed(state, follow->instance);
    if (now->phase != HF_ONLINE)
        return NULL;
    bool missed =
        now->owner == follow->from || (follow->node != HF_NODE_NONE && now->owner != follow->node);
    if (!missed)
        return done_takeover(state, follow->instance);
    char text[HF_ERROR_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "For details, run: holdfast why %s",
                   state->spec.instances[follow->instance].name);
    return hf_control_errorf(
        "not-moved", text, "%s could not be moved%s%s; it is online on %s",
        state->spec.instances[follow->instance].name, follow->node != HF_NODE_NONE ? " to " : "",
        follow->node != HF_NODE_NONE ? hf_name_node(&state->spec, follow->node) : "",
        hf_name_node(&state->spec, now->owner));
}

static json_t *end_of_online(const struct hf_control_follow *follow, const struct hf_state *state)
{
    const struct hf_instance_state *now = &state->instances[follow->instance];
    if (now->phase == HF_ONLINE)
        return done_takeover(state, follow->instance);
    if (now->copy.role == HF_COPY_KEPT && now->owner == HF_NODE_NONE) /* superseded meanwhile */
        return hf_control_refusal(&now->reason, &state->spec, follow->instance);
    if (hf_gave_up(now) && state->index > follow->decisions + 1)
        return hf_control_follow_failed(state, follow->instance);
    return NULL;
}

static json_t *end_of_offline(const struct hf_control_follow *follow,
                              const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[follow->instance];
    if (hf_phase_of(now) != HF_OFFLINE || now->wanted)
        return NULL;
    char text[HF_ERROR_TEXT_MAX];
    const char *name = state->spec.instances[follow->instance].name;
    uint8_t reserved = hf_reservation_node(input, follow->instance);
    if (reserved != HF_NODE_NONE)
        (void)snprintf(text, sizeof(text),
                       "%s is offline; its disk stays reserved for %s and can be mounted or "
                       "repaired only on that node",
                       name, hf_name_node(&state->spec, reserved));
    else if (follow->from != HF_NODE_NONE)
        (void)snprintf(text, sizeof(text), "%s is offline; it last ran on %s", name,
                       hf_name_node(&state->spec, follow->from));
    else
        (void)snprintf(text, sizeof(text), "%s is offline", name);
    return done(text, 0);
}

/* Whether all other nodes have told of something that will not pass in a moment. */
static bool all_others_lack(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    uint64_t left = hf_spec_possible(&state->spec, &state->spec.instances[i]);
    for (; input->lacks && left; left &= left - 1) {
        uint8_t n = (uint8_t)__builtin_ctzll(left);
        if (n == state->instances[i].owner || !state->nodes[n].up)
            continue;
        enum hf_reason_code code = input->lacks(input->local_user, i, n);
        if (code == HF_REASON_NONE || code == HF_REASON_NODE_DOWN || code == HF_REASON_NODE_UNCLEAN)
            return false;
    }
    return input->lacks;
}

/* It goes on being served where it is, because no other node can take it. */
static bool stays(const struct hf_control_follow *follow, const struct hf_status_input *input,
                  uint16_t i)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[i];
    if (now->owner != follow->node || now->phase != HF_ONLINE || now->goal != HF_GOAL_RUN)
        return false;
    return all_others_lack(input, i) ||
           (state->index > follow->decisions + 1 && hf_owners_next(state, i) == HF_NODE_NONE);
}

static json_t *stays_answer(const struct hf_state *state, uint8_t node, unsigned count)
{
    return hf_control_errorf(
        "drained-not-empty",
        "Each instance moves as soon as another node can run it; `holdfast why INSTANCE` shows "
        "what prevents that. To undo the drain, run: holdfast resume NODE",
        "%s is drained but is still running %u instance%s that no other node can take over",
        hf_name_node(&state->spec, node), count, count == 1 ? "" : "s");
}

static enum hf_drain_progress drain_progress(const struct hf_control_follow *follow,
                                             const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    if (hf_is_member(input->state, i))
        return hf_follow_member_drain(follow, input, i);
    if (now->phase == HF_ONLINE && now->owner != follow->node)
        return HF_DRAIN_MOVED;
    if (hf_gave_up(now) || (hf_phase_of(now) == HF_OFFLINE && !now->wanted))
        return HF_DRAIN_DOWN;
    return stays(follow, input, i) ? HF_DRAIN_STAYS : HF_DRAIN_PENDING;
}

/* Everything that ran there is served elsewhere, or certainly cannot be now. */
static json_t *end_of_drain(const struct hf_control_follow *follow,
                            const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    unsigned count[HF_DRAIN_RESULTS] = {0};
    if (!state->nodes[follow->node].drained)
        return NULL;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (carried(follow, i) &&
            (!hf_copy_is_replicated(state, i) || hf_copy_member_on(state, i, follow->node) == i))
            count[drain_progress(follow, input, i)]++;
    }
    unsigned moved = count[HF_DRAIN_MOVED], stopped = count[HF_DRAIN_DOWN];
    unsigned replicas = count[HF_DRAIN_REPLICA_STOPPED];
    if (count[HF_DRAIN_PENDING])
        return NULL;
    if (count[HF_DRAIN_STAYS])
        return stays_answer(state, follow->node, count[HF_DRAIN_STAYS]);
    char text[HF_ERROR_TEXT_MAX];
    const char *node = hf_name_node(&state->spec, follow->node);
    (void)snprintf(text, sizeof(text), "%s is drained: %u moved, %u not running", node, moved,
                   stopped);
    if (stopped) {
        char hint[HF_ERROR_TEXT_MAX];
        (void)snprintf(hint, sizeof(hint),
                       "Run `holdfast status` to see which instances are down. To undo the drain, "
                       "run: holdfast resume %s",
                       node);
        return hf_control_error("drained-with-loss", text, hint);
    }
    (void)snprintf(text, sizeof(text),
                   moved || replicas ? "%s is drained: %u instance%s moved away"
                                     : "%s is drained: it was not running any instances",
                   node, moved, moved == 1 ? "" : "s");
    if (replicas)
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), ", %u replica%s stopped",
                       replicas, replicas == 1 ? "" : "s");
    return done(text, 0);
}

static json_t *end_of_resume(const struct hf_control_follow *follow, const struct hf_state *state)
{
    const struct hf_node_state *node = &state->nodes[follow->node];
    if (node->drained || node->quarantined)
        return NULL;
    char text[HF_ERROR_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "%s is back in service",
                   hf_name_node(&state->spec, follow->node));
    return done(text, 0);
}

static json_t *end_of(const struct hf_control_follow *follow, const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    if (follow->verb == HF_CONTROL_DEMOTE)
        return hf_follow_demote_end(follow, input);
    json_t *unheard = hf_follow_site_unheard(follow, input);
    if (unheard)
        return unheard;
    if (hf_follow_is_of_group(follow, state))
        return hf_follow_group_end(follow, input);
    if (follow->verb == HF_CONTROL_MOVE)
        return end_of_move(follow, state);
    if (follow->verb == HF_CONTROL_ONLINE)
        return hf_stale_annotate(state, follow->instance, follow->generation,
                                 end_of_online(follow, state));
    if (follow->verb == HF_CONTROL_OFFLINE)
        return end_of_offline(follow, input);
    if (follow->verb == HF_CONTROL_DRAIN)
        return end_of_drain(follow, input);
    if (follow->verb == HF_CONTROL_RESUME)
        return end_of_resume(follow, state);
    if (hf_is_copy_verb(follow->verb))
        return hf_copy_verb_end(follow, state);
    return hf_control_ok(NULL);
}

json_t *hf_control_follow_of_root(const struct hf_control_follow *follow,
                                  const struct hf_state *state, json_t *answer)
{
    bool names = follow->verb == HF_CONTROL_MOVE || follow->verb == HF_CONTROL_ONLINE ||
                 follow->verb == HF_CONTROL_OFFLINE;
    return names && answer ? hf_copies_tell_leader(state, follow->instance, answer) : answer;
}

json_t *hf_control_follow_end(const struct hf_control_follow *follow,
                              const struct hf_status_input *input)
{
    json_t *end = end_of(follow, input), *data = json_object_get(end, "data");
    for (uint16_t i = 0; data && i < HF_INSTANCES_MAX; i++) {
        const char *text = json_string_value(json_object_get(data, "text"));
        char forced[HF_ERROR_TEXT_MAX];
        if (text && hf_control_follow_wants(follow, i) &&
            hf_said_forced(input, i, follow->decisions, forced, sizeof(forced)))
            (void)json_object_set_new(data, "text", json_sprintf("%s; %s", text, forced));
    }
    return hf_control_follow_of_root(follow, input->state, end);
}
