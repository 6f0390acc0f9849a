/*
 * apply_replace.c - switches a group to the data that a restore or an upgrade has installed.
 *
 * No server runs, and the members with the new data have identical files. Such a replica is
 * therefore synchronized from the start. Every other member is outdated and can never be promoted.
 * A return to the previous data is such a switch too, but its replicas may be behind or ahead.
 */
#include "base/planted.h"
#include "core/replication/apply.h"
#include "core/replication/history.h"
#include "core/replication/rule.h"
#include "core/replication/zones.h"

/* The best replica outside the commit rule, or NULL. */
static struct hf_copy_state *next_awaited(const struct hf_group_update *g, uint8_t replaced,
                                          bool any)
{
    struct hf_copy_state *best = NULL;
    unsigned best_rank = 0;
    unsigned remote = hf_zones_remote(g->state, g->change->instance);
    for (unsigned k = 0; k < g->count; k++) {
        uint16_t i = g->members[k];
        struct hf_instance_state *one = &g->state->instances[i];
        bool runs = one->owner != HF_NODE_NONE && g->state->nodes[one->owner].up;
        bool votes = replaced >> k & 1 && runs && hf_copy_may_vote(g->state, i);
        unsigned rank = 1U + 4U * runs + 2U * (replaced >> k & 1) + (remote >> k & 1);
        if (one->copy.role == HF_COPY_FOLLOWS && one->copy.stand == HF_STAND_OUT &&
            (any ? hf_copy_may_be_awaited(g->state, i) : votes) && rank > best_rank) {
            best = &one->copy;
            best_rank = rank;
        }
    }
    return best;
}

static void set_rule(const struct hf_group_update *g, uint8_t replaced, bool lifted)
{
    unsigned required = g->state->spec.instances[g->members[0]].copies.required;
    unsigned awaited = 0;
    struct hf_copy_state *copy = NULL;
    for (; awaited < hf_rule_configured(g->state, g->members[0]) &&
           (copy = next_awaited(g, replaced, false)) != NULL;
         awaited++)
        hf_update_stand(g, copy, HF_STAND_SAFE);
    if (lifted || HF_PLANTED(OPERATION_LIFTS_REQUIRED))
        return;
    hf_update_await_remote(g);
    awaited = hf_rule_for_commits(g->state, g->members[0]).needed;
    for (; awaited < required && (copy = next_awaited(g, replaced, true)) != NULL; awaited++)
        hf_update_stand(g, copy, HF_STAND_NAMED);
}

void hf_replication_replace(struct hf_state *state, const struct hf_change *change,
                            uint64_t wall_ms, bool identical, bool lifted)
{
    struct hf_group_update g = {.state = state, .change = change, .wall_ms = wall_ms};
    uint8_t replaced = (uint8_t)change->number;
    g.count = hf_copy_members(state, change->instance, g.members);
    g.root = &state->instances[g.members[0]].copy;
    if (g.root->role == HF_COPY_NONE)
        return;
    g.root->term++;
    g.root->slack = 0;
    g.root->order = state->index;
    for (unsigned k = 0; k < g.count; k++) {
        struct hf_instance_state *one = &state->instances[g.members[k]];
        hf_update_end_turn(&one->copy);
        if (one->copy.role == HF_COPY_GROUP ||
            (HF_PLANTED(OPERATION_OLD_REPLICA_STAYS) && !(replaced >> k & 1)))
            continue;
        hf_update_stand(&g, &one->copy, HF_STAND_OUT);
        bool adopts = identical || g.members[k] == change->instance;
        hf_update_follow(&g, one,
                         !(replaced >> k & 1) ? HF_DATA_DISCARD
                         : adopts             ? HF_DATA_ADOPT
                                              : HF_DATA_COMPARE);
        hf_history_clear(&one->copy);
        one->copy.disk_bad = false;
        if (g.members[k] != change->instance)
            continue;
        g.root->lead = (uint8_t)k;
        one->copy.role = HF_COPY_PRIMARY;
        one->copy.data = HF_DATA_SPARE;
        one->copy.proof = HF_PROOF_LAPSED;
    }
    set_rule(&g, identical ? replaced : 0, lifted);
}
