/* follow_group.c - the end conditions of commands on a replicated instance. */
#include "daemon/control/follow_group.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/warning_code.h"
#include "core/replication/zones.h"
#include "daemon/control/follow_site.h"
#include "daemon/status/copies.h"
#include "daemon/status/members.h"
#include "daemon/status/stale.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define REJOIN_MS 15000U /* longest wait for replicas, once the primary is online */

bool hf_follow_is_of_group(const struct hf_control_follow *follow, const struct hf_state *state)
{
    return hf_is_group(state, follow->instance) ||
           (hf_is_member(state, follow->instance) &&
            (follow->verb == HF_CONTROL_MOVE || follow->verb == HF_CONTROL_PROMOTE));
}

static bool accepts_writes(const struct hf_instance_state *now)
{
    return now->copy.role == HF_COPY_PRIMARY && now->copy.turn == HF_TURN_NONE &&
           now->phase == HF_ONLINE && now->goal == HF_GOAL_RUN;
}

/* Waiting for the replicas lets the next command in a script switch over again. */
static bool replicas_are_rejoining(const struct hf_status_input *input, uint16_t primary)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX];
    bool enough = hf_copies_safe(state, primary, NULL) >= hf_members_expected(state, primary);
    if (input->wall_ms >= state->instances[primary].since_ms + REJOIN_MS)
        return false;
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (members[k] == primary || !one->wanted || one->excluded ||
            !hf_copy_may_vote(state, members[k]) || hf_member_is_excused(state, members[k]))
            continue;
        bool ready = one->copy.stand == HF_STAND_SAFE ? one->copy.proof == HF_PROOF_HOLDS : enough;
        if (one->phase != HF_ONLINE || !ready)
            return true;
    }
    return false;
}

/* Returns the error if no primary will come online without help, or else NULL. */
static json_t *failure_of(const struct hf_status_input *input, uint16_t group)
{
    const struct hf_state *state = input->state;
    uint16_t server = hf_group_server(state, group);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hint);
    if (server == group)
        return hf_vacancy_explain(input, group, &text, &hint)
                   ? hf_control_error(hf_warning_name(HF_WARNING_NO_PRIMARY), text.data, hint.data)
                   : NULL;
    const struct hf_instance_state *now = &state->instances[server];
    bool failed = !now->wanted || (hf_gave_up(now) && !hf_copies_safe(state, group, NULL));
    return failed && now->copy.turn == HF_TURN_NONE ? hf_control_follow_failed(state, server)
                                                    : NULL;
}

static json_t *missed(const struct hf_control_follow *follow, const struct hf_state *state,
                      uint16_t primary)
{
    const struct hf_history_record *stayed = hf_copies_newest(state, follow->leader, HF_COPY_STAY);
    const char *name = state->spec.instances[hf_copy_root(state, primary)].name;
    char why[HF_ERROR_TEXT_MAX] = "", hint[HF_ERROR_TEXT_MAX];
    if (stayed && stayed->index > follow->decisions)
        (void)hf_reason_text(&stayed->reason, &state->spec, why, sizeof(why));
    if (!follow->failover && primary == follow->leader)
        (void)snprintf(hint, sizeof(hint),
                       "For details, run `holdfast why %s`. If the primary is hung or unreachable, "
                       "run: holdfast promote %s --failover",
                       name, name);
    else
        (void)snprintf(hint, sizeof(hint), "For details, run: holdfast why %s", name);
    return hf_control_errorf(follow->verb == HF_CONTROL_MOVE ? "not-moved" : "not-promoted", hint,
                             "%s did not %s over as requested; its primary is on %s%s%s", name,
                             follow->failover ? "fail" : "switch",
                             hf_name_node(&state->spec, state->instances[primary].owner),
                             why[0] ? ": " : "", why);
}

static bool has_missed(const struct hf_control_follow *follow, const struct hf_state *state,
                       uint16_t primary)
{
    if (follow->failover)
        return primary == follow->leader;
    if (follow->verb == HF_CONTROL_PROMOTE)
        return primary != follow->instance;
    return follow->verb == HF_CONTROL_MOVE &&
           (primary == follow->leader ||
            (follow->node != HF_NODE_NONE && state->instances[primary].owner != follow->node));
}

static json_t *succeeded(const struct hf_control_follow *follow, const struct hf_state *state,
                         uint16_t primary)
{
    const struct hf_instance_state *now = &state->instances[primary];
    uint16_t group = hf_copy_root(state, primary);
    bool switched = follow->verb != HF_CONTROL_ONLINE && follow->leader != group;
    uint64_t outage_ms = switched ? hf_takeover_outage(state, primary).ms : 0;
    char text[HF_ERROR_TEXT_MAX];
    if (switched)
        hf_takeover_text(state, primary, text, sizeof(text));
    else
        (void)snprintf(text, sizeof(text), "%s is online with its primary on %s",
                       state->spec.instances[group].name, hf_name_node(&state->spec, now->owner));
    if (follow->failover && follow->instance != group && follow->instance != primary) {
        const char *named = state->spec.instances[follow->instance].name;
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text),
                       "; %s was not promoted because it might have lacked commits. To switch over "
                       "to it, run: holdfast promote %s",
                       named, named);
    }
    return hf_control_ok(json_pack("{s:o, s:o, s:o, s:o, s:o*}", "text", hf_control_text(text),
                                   "instance", hf_json_instance(&state->spec, group), "primary",
                                   hf_json_instance(&state->spec, primary), "node",
                                   hf_json_node(&state->spec, now->owner), "outage_ms",
                                   outage_ms ? json_integer((json_int_t)outage_ms) : NULL));
}

static json_t *end_of_offline(const struct hf_state *state, uint16_t group)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        if (state->instances[members[k]].owner != HF_NODE_NONE)
            return NULL;
    }
    return hf_control_ok(
        json_pack("{s:o}", "text",
                  json_sprintf("%s is offline on all nodes", state->spec.instances[group].name)));
}

/* A failed member starts again only with the decision that follows the command. */
static bool may_retry(const struct hf_control_follow *follow, const struct hf_state *state)
{
    uint16_t members[HF_MEMBERS_MAX];
    bool pending = !hf_copy_is_vacant(state, follow->instance);
    for (unsigned k = 1, count = hf_copy_members(state, follow->instance, members); k < count;
         k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        pending |= one->wanted && hf_gave_up(one) && !hf_member_is_excused(state, members[k]) &&
                   (one->copy.made || one->copy.data == HF_DATA_SURVEY);
    }
    return pending && state->index <= follow->decisions + 1;
}

json_t *hf_follow_group_end(const struct hf_control_follow *follow,
                            const struct hf_status_input *input)
{
    const struct hf_state *state = input->state;
    uint16_t group = hf_copy_root(state, follow->instance), primary = hf_copy_leader(state, group);
    json_t *end = NULL;
    if (follow->verb == HF_CONTROL_OFFLINE)
        return end_of_offline(state, group);
    if (hf_copy_is_standby(state, group))
        end = hf_follow_standby_end(follow, input);
    else if (!accepts_writes(&state->instances[primary]))
        end = may_retry(follow, state) ? NULL : failure_of(input, group);
    else if (has_missed(follow, state, primary))
        end = missed(follow, state, primary);
    else if (!replicas_are_rejoining(input, primary))
        end = succeeded(follow, state, primary);
    return follow->verb == HF_CONTROL_ONLINE
               ? hf_stale_annotate(state, follow->leader, follow->generation, end)
               : end;
}

/* Whether commits could wait for another replica instead of this one. */
static bool has_substitute(const struct hf_status_input *input, uint16_t member)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX];
    unsigned others = 0;
    for (unsigned k = 1, count = hf_copy_members(state, member, members); k < count; k++)
        if (hf_is_replica_member(state, members[k]) && hf_copy_may_be_awaited(state, members[k]) &&
            !hf_member_is_excused(state, members[k]) &&
            state->instances[members[k]].owner != HF_NODE_NONE)
            others |= 1U << k;
    if (hf_zones_needs(state, member) &&
        !(others & hf_zones_remote(state, hf_copy_leader(state, member))))
        return false;
    return (unsigned)__builtin_popcount(others) >=
           state->spec.instances[members[0]].copies.required;
}

enum hf_drain_progress hf_follow_member_drain(const struct hf_control_follow *follow,
                                              const struct hf_status_input *input, uint16_t member)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[member];
    uint16_t group = hf_copy_root(state, member), primary = hf_copy_leader(state, member);
    bool was_primary = hf_control_follow_wants(follow, group);
    if (hf_copy_is_standby(state, member) && now->owner != HF_NODE_NONE)
        return HF_DRAIN_PENDING; /* no commit waits for it, so even the leader stops */
    if (hf_copy_is_standby(state, member))
        return member == primary ? HF_DRAIN_DOWN : HF_DRAIN_REPLICA_STOPPED;
    if (was_primary && !accepts_writes(&state->instances[primary])) {
        json_auto_t *failure = failure_of(input, group);
        return failure ? HF_DRAIN_DOWN : HF_DRAIN_PENDING;
    }
    if (now->owner == HF_NODE_NONE)
        return was_primary ? HF_DRAIN_MOVED : HF_DRAIN_REPLICA_STOPPED;
    if (now->phase != HF_ONLINE || now->goal != HF_GOAL_RUN)
        return HF_DRAIN_PENDING;
    if (member != primary)
        return hf_member_is_needed(state, member) && !has_substitute(input, member)
                   ? HF_DRAIN_STAYS
                   : HF_DRAIN_PENDING;
    bool has_target = input->next && input->next(input->local_user, member) != HF_NODE_NONE;
    has_target |= input->stop_is_coming && input->stop_is_coming(input->local_user, member);
    return has_target || replicas_are_rejoining(input, primary) ? HF_DRAIN_PENDING : HF_DRAIN_STAYS;
}
