/* group.c - derives the state of a replicated instance from its members. */
#include "daemon/words/group.h"

#include "base/json.h"
#include "daemon/words/json.h"

bool hf_group_wanted(const struct hf_state *state, uint16_t instance)
{
    uint16_t members[HF_MEMBERS_MAX];
    uint16_t server = hf_group_server(state, instance);
    const struct hf_instance_state *now = &state->instances[server];
    if (!hf_is_group(state, server))
        return now->wanted || (now->copy.turn == HF_TURN_GIVES_WAY && now->copy.was_wanted);
    for (unsigned k = 1, count = hf_copy_members(state, instance, members); k < count; k++) {
        if (state->instances[members[k]].wanted)
            return true;
    }
    return false;
}

bool hf_member_is_excused(const struct hf_state *state, uint16_t instance)
{
    if (!hf_is_replica_member(state, instance))
        return false;
    const struct hf_node_state *node =
        &state->nodes[hf_member_node(&state->spec.instances[instance])];
    return !node->up || node->drained ||
           (node->quarantined && state->instances[instance].owner == HF_NODE_NONE);
}

/* The next change of primary shows who held the role before it. */
bool hf_record_is_of_replica(const struct hf_state *state, uint64_t n)
{
    uint16_t i = state->history[n % HF_HISTORY_MAX].instance;
    while (hf_is_member(state, i) && ++n < state->history_count) {
        const struct hf_history_record *next = &state->history[n % HF_HISTORY_MAX];
        if (next->type != HF_CHANGE_COPY ||
            hf_group_of(state, next->instance) != hf_group_of(state, i))
            continue;
        if (next->phase == HF_COPY_VACATE || next->phase == HF_COPY_GIVE_WAY ||
            (next->phase == HF_COPY_KEEP && next->reason.code == HF_REASON_OTHER_SITE_SERVES))
            return next->instance != i;
        if (next->phase == HF_COPY_PROMOTE || next->phase == HF_COPY_ADOPT)
            return true;
    }
    return hf_is_replica_member(state, i);
}

json_t *hf_group_roles_json(const struct hf_state *state, uint16_t group)
{
    uint16_t server = hf_group_server(state, group);
    const char *leader = server == group ? NULL : state->spec.instances[server].name;
    return json_pack("{s:s?, s:s?}", "primary", hf_copy_is_standby(state, group) ? NULL : leader,
                     "leader", leader);
}

void hf_group_rename(const struct hf_state *state, json_t *json)
{
    const char *name = hf_json_text(json, "instance");
    uint16_t i = strchr(name, '@') ? hf_spec_find_instance(&state->spec, name) : HF_INSTANCE_NONE;
    if (!hf_is_member(state, i))
        return;
    (void)json_object_set_new(json, "member", hf_json_instance(&state->spec, i));
    (void)json_object_set_new(json, "instance",
                              hf_json_instance(&state->spec, hf_copy_root(state, i)));
}
