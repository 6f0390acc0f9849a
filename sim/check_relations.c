/*
 * check_relations.c - who is kept apart never gets a node with the other, who is kept together gets
 * the other's: from the state alone, whenever somebody gets an owner.
 *
 * What runs against a relation that came later is no violation until one of them gets an owner
 * again. A start anew where it is already (its generation was behind) chooses no node.
 */
#include "base/assert.h"
#include "placement.h"

static bool names(const uint16_t *list, unsigned count, uint16_t which)
{
    for (unsigned k = 0; k < count; k++) {
        if (list[k] == which)
            return true;
    }
    return false;
}

bool sim_apart(const struct hf_spec *spec, uint16_t a, uint16_t b)
{
    const struct hf_instance_spec *x = &spec->instances[a], *y = &spec->instances[b];
    return names(x->apart_from, x->apart_count, b) || names(y->apart_from, y->apart_count, a);
}

/* Directly or through others; a itself is one of them. */
uint64_t sim_group_of(const struct hf_spec *spec, uint16_t a)
{
    uint64_t group = 1ull << a;
    for (bool grows = true; grows;) {
        grows = false;
        for (uint16_t i = 0; i < SIM_INSTANCES; i++) {
            const struct hf_instance_spec *x = &spec->instances[i];
            for (unsigned k = 0; x->name[0] && k < x->together_count; k++) {
                uint16_t j = x->together_with[k];
                bool linked = (group >> i & 1) != (group >> j & 1);
                grows |= linked && spec->instances[j].name[0];
                if (linked && spec->instances[j].name[0])
                    group |= 1ull << i | 1ull << j;
            }
        }
    }
    return group;
}

bool sim_together(const struct hf_spec *spec, uint16_t a, uint16_t b)
{
    return sim_group_of(spec, a) >> b & 1;
}

/* It runs, or starts: what stops is on its way to a place that may still change. */
static bool settled(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *instance = &state->instances[i];
    return state->spec.instances[i].name[0] && instance->owner != HF_NODE_NONE &&
           instance->wanted && instance->goal == HF_GOAL_RUN && state->nodes[instance->owner].up;
}

/* Of its group: is anybody somewhere, and nobody here? A group that is torn may be joined at any
 * of its places. */
static bool left_its_group(const struct hf_state *state, const struct hf_spec *rules, uint16_t i,
                           uint16_t *ret_other)
{
    bool elsewhere = false;
    uint64_t group = sim_group_of(rules, i);
    for (uint16_t j = 0; j < SIM_INSTANCES; j++) {
        if (j == i || !settled(state, j) || !(group >> j & 1))
            continue;
        if (state->instances[j].owner == state->instances[i].owner)
            return false;
        elsewhere = true;
        *ret_other = j;
    }
    return elsewhere;
}

/* In a takeover it waits for what it starts after, if that was lost, too, or starts just now. */
static void check_after(struct sim_world *world, const struct hf_state *state, uint16_t i,
                        uint16_t reason)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    bool lost = reason == HF_REASON_NODE_LOST || reason == HF_REASON_DAEMON_LOST;
    for (unsigned a = 0; a < spec->after_count && lost; a++) {
        const struct hf_instance_state *first =
            &state->instances[hf_copy_meant(state, spec->after[a])];
        bool starts = first->phase == HF_ACQUIRING || first->phase == HF_MOUNTING ||
                      first->phase == HF_RECOVERING;
        bool anew = first->attempt > 0; /* in place, perhaps by the same decision */
        if (state->spec.instances[spec->after[a]].name[0] && first->wanted && starts && !anew)
            sim_violation(world, "after: %s is taken over while %s starts, after which it is to",
                          spec->name, state->spec.instances[spec->after[a]].name);
    }
}

/* With `rules_follow`, the name of an instance means its current primary, except in rules with its
 * own replicas. */
static uint16_t meant(const struct hf_state *state, uint16_t i, uint16_t other)
{
    bool follows = state->spec.instances[i].copies.rules_follow && hf_copy_root(state, other) != i;
    return follows ? hf_copy_leader(state, i) : i;
}

/* The specification with each rule between the instances that it now applies to. */
static const struct hf_spec *rules_in_force(const struct hf_state *state)
{
    static struct hf_spec rules;
    bool passed = false;
    for (uint16_t i = 0; i < state->instance_end; i++)
        passed |= state->spec.instances[i].copies.rules_follow && state->instances[i].copy.lead;
    if (!passed)
        return &state->spec;
    rules = state->spec;
    for (uint16_t i = 0; i < state->instance_end; i++)
        rules.instances[i].apart_count = rules.instances[i].together_count = 0;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *one = &state->spec.instances[i];
        for (unsigned k = 0; k < one->apart_count; k++) {
            struct hf_instance_spec *to = &rules.instances[meant(state, i, one->apart_from[k])];
            HF_ASSERT(to->apart_count < HF_RELATIONS_MAX);
            to->apart_from[to->apart_count++] = meant(state, one->apart_from[k], i);
        }
        for (unsigned k = 0; k < one->together_count; k++) {
            struct hf_instance_spec *to = &rules.instances[meant(state, i, one->together_with[k])];
            HF_ASSERT(to->together_count < HF_RELATIONS_MAX);
            to->together_with[to->together_count++] = meant(state, one->together_with[k], i);
        }
    }
    return &rules;
}

void sim_check_relations(struct sim_world *world, uint8_t n, const struct hf_history_record *record)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    uint16_t i = record->instance, other = 0;
    /* Only of the newest record is the state known. */
    if (record->type != HF_CHANGE_ASSIGN || record->index != state->index || i >= SIM_INSTANCES ||
        record->reason.code == HF_REASON_GENERATION_BEHIND ||
        state->instances[i].owner != record->node)
        return;
    sim_check_primary_rules(world, state, i);
    const struct hf_spec *rules = rules_in_force(state);
    for (uint16_t j = 0; j < SIM_INSTANCES; j++) {
        if (j != i && state->spec.instances[j].name[0] &&
            state->instances[j].owner == record->node && sim_apart(rules, i, j))
            sim_violation(world, "apart: %s is given to %s, where %s is, which it is kept from",
                          state->spec.instances[i].name, sim_node_name(world, record->node),
                          state->spec.instances[j].name);
    }
    check_after(world, state, i, record->reason.code);
    if (left_its_group(state, rules, i, &other))
        sim_violation(world, "together: %s is given to %s, away from %s, which it is kept with",
                      state->spec.instances[i].name, sim_node_name(world, record->node),
                      state->spec.instances[other].name);
}
