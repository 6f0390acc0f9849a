/* members.c - the role, state and progress of each member of a replicated instance. */
#include "daemon/status/members.h"

#include "core/node_set.h"
#include "core/replication/zones.h"
#include "daemon/status/commit_rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

enum hf_holds hf_member_holds(const struct hf_status_input *input, uint16_t member)
{
    const struct hf_instance_state *now = &input->state->instances[member];
    const json_t *condition =
        json_object_get(json_object_get(hf_status_notes_of(input, now->owner), "conditions"),
                        input->state->spec.instances[member].name);
    uint64_t said = hf_json_uint(condition, "holds");
    if (now->copy.data != HF_DATA_SURVEY || !condition)
        return HF_HOLDS_UNKNOWN;
    if (said & HF_SAID_HOLDS_PRIMARY)
        return HF_HOLDS_PRIMARY;
    if (said & HF_SAID_HOLDS_REPLICA)
        return HF_HOLDS_REPLICA;
    return said & HF_SAID_HOLDS_NOTHING ? HF_HOLDS_NOTHING : HF_HOLDS_OTHER;
}

static const char *stopped_state(const struct hf_instance_state *now,
                                 const struct hf_node_state *node)
{
    if (!now->wanted)
        return "stopped";
    if (node->drained || node->quarantined)
        return "drained";
    return hf_gave_up(now) && now->reason.code != HF_REASON_WAITS_FOR ? "failed" : "waiting";
}

static const char *starting_state(const struct hf_copy_state *copy)
{
    if (copy->data == HF_DATA_SURVEY)
        return "surveying";
    if (copy->data == HF_DATA_REWIND)
        return "rewinding";
    bool compares = copy->data == HF_DATA_COMPARE && copy->history.had_data;
    return copy->made || compares ? "starting" : "building";
}

static const char *replica_state(const struct hf_status_input *input, uint16_t member)
{
    uint16_t leader = hf_copy_leader(input->state, member);
    if (hf_copy_is_vacant(input->state, member) ||
        input->state->instances[leader].phase != HF_ONLINE)
        return "waiting";
    const struct hf_assessment a = hf_status_assess(input, member);
    const struct hf_member_evidence *own = hf_assessed_member(&a, member);
    if (own->streams || own->catches_up)
        return own->rejoins || hf_copies_applies_first(input, member) ? "starting" : "streaming";
    bool connects = hf_copies_just_started(input, member) || hf_copies_just_started(input, leader);
    return connects || !hf_copies_now(input, member) ? "starting" : "disconnected";
}

const char *hf_member_state(const struct hf_status_input *input, uint16_t member)
{
    const struct hf_state *state = input->state;
    const struct hf_instance_state *now = &state->instances[member];
    const struct hf_node_state *node =
        &state->nodes[hf_member_node(&state->spec.instances[member])];
    if (!hf_status_current(input))
        return "unknown";
    if (!node->up)
        return "down";
    if (now->owner == HF_NODE_NONE)
        return stopped_state(now, node);
    if (now->goal == HF_GOAL_STOP)
        return "stopping";
    if (now->phase == HF_FAILED)
        return "failed";
    if (now->phase != HF_ONLINE)
        return starting_state(&now->copy);
    if (hf_health_is_stopped(input, member))
        return "stopped";
    if (now->copy.role != HF_COPY_PRIMARY)
        return replica_state(input, member);
    const struct hf_assessment a = hf_status_assess(input, member);
    return hf_assessed_member(&a, member)->seen ? "running" : "unknown";
}

json_t *hf_member_json(const struct hf_status_input *input, uint16_t member)
{
    static const char *const holds[] = {NULL, "nothing", "primary", "replica", "other"};
    const struct hf_spec *spec = &input->state->spec;
    const struct hf_copy_state *copy = &input->state->instances[member].copy;
    json_auto_t *replication = hf_copies_json(input, member);
    bool starts = hf_copies_start_text(input, member)[0] != '\0';
    json_t *json = json_pack(
        "{s:o, s:o, s:s, s:s, s:b, s:O?, s:O?, s:s?}", "name", hf_json_instance(spec, member),
        "node", hf_json_node(spec, hf_member_node(&spec->instances[member])), "role",
        copy->role == HF_COPY_FOLLOWS ? "replica" : hf_copy_role_word(copy->role), "state",
        hf_member_state(input, member), "synchronized", copy->stand == HF_STAND_SAFE, "lag",
        json_object_get(replication, "lag"), "progress",
        starts ? json_object_get(replication, "text") : NULL, "holds",
        holds[hf_member_holds(input, member)]);
    if (!starts && hf_status_progress(input, member)[0])
        (void)json_object_set_new(json, "progress",
                                  hf_control_text(hf_status_progress(input, member)));
    (void)json_object_set_new(
        json, "unverified",
        json_boolean(copy->stand == HF_STAND_SAFE && copy->proof != HF_PROOF_HOLDS));
    (void)json_object_set_new(json, "standby_leader",
                              json_boolean(hf_is_standby_leader(input->state, member)));
    json_auto_t *refusal =
        hf_copy_is_standby(input->state, member) ? NULL : hf_status_refuse_target(input, member);
    (void)json_object_set(json, "switchover_error",
                          refusal ? json_object_get(refusal, "error") : json_null());
    (void)json_object_update_new(json, hf_member_role_json(input->state, member));
    return json;
}

unsigned hf_members_expected(const struct hf_state *state, uint16_t instance)
{
    uint16_t members[HF_MEMBERS_MAX];
    unsigned present = 0;
    for (unsigned k = 1, count = hf_copy_members(state, instance, members); k < count; k++)
        if (hf_is_replica_member(state, members[k]) && hf_copy_may_vote(state, members[k]) &&
            !hf_member_is_excused(state, members[k]))
            present |= 1U << k;
    unsigned wanted = hf_zones_wanted_of(state, instance, (uint8_t)present);
    return hf_count_bits(present) < wanted ? hf_count_bits(present) : wanted;
}
