/*
 * remove.c - a node leaves the cluster for good: what hinders it, and what it takes along.
 *
 * A majority of n votes and one of n - 1 always share a node, so one vote is taken away at a time,
 * as one is added at a time (decide.c): the change before must be known to so many that no quorum
 * is left without it. The node's slot keeps its name, for history and for the same node's return.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/case.h"
#include "core/decision.h"
#include "core/hash.h"
#include "core/heir.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/remove.h"
#include "core/request.h"
#include "core/witness_state.h"

/* Such a member is deleted together with its node. */
static bool is_dispensable(const struct hf_state *state, uint16_t i)
{
    return hf_spec_is_member(&state->spec.instances[i]) && hf_copy_leader(state, i) != i &&
           state->instances[i].copy.stand == HF_STAND_OUT;
}

/* An instance that needs the node; HF_REASON_NONE = none does. */
static struct hf_reason needed_by(const struct hf_state *state, uint8_t node)
{
    struct hf_reason reason = hf_reason_node(HF_REASON_NONE, node);
    for (uint16_t i = 0; i < state->instance_end && reason.code == HF_REASON_NONE; i++) {
        const struct hf_instance_state *instance = &state->instances[i];
        if (!state->spec.instances[i].name[0])
            continue;
        if (instance->owner == node || instance->target == node)
            reason.code = HF_REASON_REMOVE_RUNS;
        else if (state->spec.instances[i].possible == hf_bit(node) && !is_dispensable(state, i))
            reason.code = HF_REASON_REMOVE_ONLY_OWNER;
        reason.instance = i;
    }
    return reason;
}

bool hf_node_removable(const struct hf_state *state, uint8_t node)
{
    return state->spec.nodes[node].name[0] && hf_spec_nodes(&state->spec) != hf_bit(node) &&
           needed_by(state, node).code == HF_REASON_NONE;
}

static void forget_preferred(struct hf_instance_spec *spec, uint8_t node)
{
    uint8_t kept = 0;
    for (unsigned p = 0; p < spec->preferred_count; p++) {
        if (spec->preferred[p] != node)
            spec->preferred[kept++] = spec->preferred[p];
    }
    memset(spec->preferred + kept, 0, spec->preferred_count - kept);
    spec->preferred_count = kept;
}

static bool mentions(const struct hf_instance_spec *spec, uint8_t node)
{
    for (unsigned p = 0; p < spec->preferred_count; p++) {
        if (spec->preferred[p] == node)
            return true;
    }
    return spec->possible & hf_bit(node);
}

void hf_node_forget(struct hf_state *state, uint8_t node)
{
    struct hf_node_spec *spec = &state->spec.nodes[node];
    char former[HF_NAME_MAX];
    bool members = false;
    HF_ASSERT(spec->name[0]);
    hf_versions_keep(state, HF_RECORD_NODE_SPEC, node);
    memcpy(former, spec->name, sizeof(former));
    memset(spec, 0, sizeof(*spec));
    memcpy(spec->former, former, sizeof(former));
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_instance_spec *instance = &state->spec.instances[i];
        struct hf_instance_state *now = &state->instances[i];
        state->hash ^= hf_hash_instance_spec(state, i) ^ hf_hash_instance(state, i);
        HF_ASSERT(!instance->name[0] || (now->owner != node && now->target != node));
        if (instance->name[0] && mentions(instance, node))
            hf_versions_keep(state, HF_RECORD_INSTANCE_SPEC, i);
        if (hf_spec_is_member(instance) && hf_member_node(instance) == node) {
            memset(instance, 0, sizeof(*instance));
            hf_instance_state_clear(state, i);
            members = true;
        }
        forget_preferred(instance, node);
        instance->possible &= ~hf_bit(node);
        now->excluded &= ~hf_bit(node);
        now->last_owner = now->last_owner == node ? HF_NODE_NONE : now->last_owner;
        if (now->heir == node) { /* it holds nothing: left_behind */
            now->heir = HF_NODE_NONE;
            now->heir_over = false;
        }
        state->hash ^= hf_hash_instance_spec(state, i) ^ hf_hash_instance(state, i);
    }
    if (members)
        hf_replication_reconfigure(state, state->wall_ms);
}

/*
 * Who was removed beside a witness disk may take its vote when it comes back after all. Whoever is
 * let in since must not be taken for that one, by the keys on the disks or by itself: it gets a
 * slot that nobody had.
 */
static uint8_t unused_slot(const struct hf_state *state)
{
    if (!state->spec.cluster.witness_disk[0] || HF_PLANTED(SLOT_OF_THE_LOST))
        return HF_NODE_NONE;
    for (uint8_t n = 0; n < HF_WITNESS_HOLDERS; n++) {
        if (!state->spec.nodes[n].name[0] && !state->spec.nodes[n].former[0])
            return n;
    }
    return HF_NODE_NONE;
}

uint8_t hf_node_free_slot(const struct hf_state *state, const char *name)
{
    const struct hf_spec *spec = &state->spec;
    uint8_t slot = unused_slot(state);
    if (slot != HF_NODE_NONE)
        return slot;
    for (uint8_t n = HF_NODES_MAX; n > 0; n--) {
        const struct hf_node_spec *node = &spec->nodes[n - 1];
        if (!node->name[0] && !strcmp(node->former, name))
            return n - 1;
        if (!node->name[0] && !node->former[0])
            slot = n - 1;
    }
    for (uint8_t n = 0; n < HF_NODES_MAX && slot == HF_NODE_NONE; n++)
        slot = spec->nodes[n].name[0] ? slot : n;
    return slot;
}

/* What it may still write without a reservation to stop it, or has not yet cleaned up. */
static struct hf_reason left_behind(struct hf_core *core, uint8_t node)
{
    bool up = hf_up_nodes(core) & hf_bit(node);
    const struct hf_spec *spec = &core->state.spec;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (!spec->instances[i].name[0] ||
            !(hf_spec_possible(spec, &spec->instances[i]) & hf_bit(node)))
            continue;
        /* It may begin to take the instance over, or has: a drain ends that. */
        if (core->state.instances[i].heir == node && !hf_heir_allows(core, i, HF_NODE_NONE)) {
            if (up && core->state.nodes[node].drained) /* it is about to give the role up */
                return hf_reason_make(HF_REASON_VOTES_BUSY);
            struct hf_reason reason = hf_reason_node(HF_REASON_REMOVE_RUNS, node);
            reason.instance = i;
            return reason;
        }
        if (up && core->unclean[i] & hf_bit(node))
            return hf_reason_node(HF_REASON_NODE_UNCLEAN, node);
        if (!up && !hf_spec_reserves(spec, i) && hf_fence_missing(core, i, node) != HF_FENCE_DONE)
            return hf_reason_node(HF_REASON_NOT_FENCED, node);
    }
    return hf_reason_make(HF_REASON_NONE);
}

bool hf_was_removed(const struct hf_core *core)
{
    const struct hf_node_spec *self = &core->state.spec.nodes[core->config.node];
    return !self->name[0] && self->former[0] && !HF_PLANTED(REMOVED_GOES_ON);
}

bool hf_removal_known(const struct hf_core *core)
{
    /* Of two nodes the other one may have no witness to tell: this one's own disk has to do. */
    const struct hf_state *state = &core->state;
    bool of_two = state->spec.cluster.witness_disk[0] && hf_count_bits(hf_state_voters(state)) == 1;
    bool said = core->acked[core->config.node] >= core->vote_index;
    return (hf_nodes_holding(core, core->vote_index) > 0 && (said || !of_two)) ||
           HF_PLANTED(REMOVED_UNHEARD);
}

/*
 * A second node brings the witness's vote along: two at once. These two must not count them before
 * the first node cannot forget it, which would go on alone by the list of one.
 */
static bool second_settled(const struct hf_core *core)
{
    uint64_t voters = hf_state_voters(&core->state), self = hf_bit(core->config.node);
    if (!hf_state_has_witness(&core->state) || core->quorum.expected != 1 ||
        hf_nodes_holding(core, core->vote_index) == hf_count_bits(voters) ||
        HF_PLANTED(SECOND_COUNTS_EARLY))
        return true;
    bool durable = !core->running || core->persisted_index >= core->vote_index;
    return !(hf_up_nodes(core) & voters & ~self) && durable &&
           hf_state_senior(&core->state, voters) == core->config.node;
}

/* A second node that went as it got its vote may not know of it. By its own list it has none, and
 * without quorum it is told nothing: counted now, it would leave both without quorum for good. */
bool hf_core_second_settled(const struct hf_core *core)
{
    uint64_t gone = core->uncounted & hf_state_voters(&core->state) & ~hf_up_nodes(core);
    return second_settled(core) && (!gone || hf_state_has_witness(&core->state));
}

bool hf_core_votes_settled(const struct hf_core *core)
{
    unsigned holders = hf_holders(core, core->vote_index);
    unsigned all = hf_count_bits(hf_state_voters(&core->state)) + hf_witness_outlives_pair(core);
    return second_settled(core) &&
           (holders > core->quorum.expected / 2 || holders == all); /* beside a witness */
}

bool hf_core_removal_settled(const struct hf_core *core)
{
    return 2 * hf_holders(core, core->vote_index) >= core->quorum.expected ||
           hf_core_votes_settled(core);
}

/*
 * A node that cannot report is awaited only while a removed node is in the ring. Afterwards a
 * reload cuts no link that is in use. Without quorum, nothing is awaited: the others may be unable
 * to write their files until this reload has restored it.
 */
uint64_t hf_core_reload_awaits(const struct hf_core *core, const struct hf_node_lists *lists)
{
    const struct hf_state *state = &core->state;
    uint64_t nodes = hf_spec_nodes(&state->spec);
    uint64_t outdated = 0;
    uint64_t unknown = 0;
    if (!core->quorum.quorate || HF_PLANTED(RELOAD_UNCONFIRMED))
        return 0;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        outdated |= lists->listed[n] & ~nodes ? hf_bit(n) : 0;
        unknown |= lists->listed[n] ? 0 : hf_bit(n);
    }
    unsigned votes = hf_count_bits(hf_state_voters(state)) + hf_state_has_witness(state);
    if (core->quorum.nodes & ~nodes)
        outdated |= unknown;
    else if (core->quorum.expected > votes)
        outdated |= unknown & lists->reporting;
    return outdated & core->quorum.nodes & nodes;
}

bool hf_quorum_needs_all(const struct hf_event_quorum *quorum)
{
    return quorum->quorate && 2 * quorum->votes <= quorum->expected + 2;
}

/* What its vote is needed for. */
static struct hf_reason vote_needed(const struct hf_core *core, uint8_t node, bool force,
                                    bool others)
{
    uint64_t rest = hf_state_voters(&core->state) & ~hf_bit(node);
    uint64_t up = rest & hf_up_nodes(core);
    if (!core->state.nodes[node].joined_epoch || HF_PLANTED(REMOVAL_NOT_DURABLE))
        return hf_reason_make(HF_REASON_NONE);
    /* With the second node goes the witness: two votes at once, and these two are a majority. So
     * they may go only when the witness itself knows, and tells whoever comes back with its vote.
     */
    if (hf_state_has_witness(&core->state) && hf_count_bits(rest) == 1 &&
        (hf_up_nodes(core) & hf_bit(node) || !hf_witness_takes_part(core) ||
         hf_witness_fails(core)))
        return hf_reason_node(HF_REASON_REMOVE_WITNESS, node);
    if (hf_state_has_witness(&core->state) && hf_count_bits(rest) == 1 && !hf_witness_has_all(core))
        return hf_reason_make(HF_REASON_VOTES_BUSY);
    /* Who was let in and is not here yet has a list in which the node has its vote. Once it comes,
     * as many votes are needed as by that list, and without them it would never get the new one. */
    uint64_t coming = hf_spec_nodes(&core->state.spec) & ~hf_state_voters(&core->state) &
                      ~hf_up_nodes(core) & ~hf_bit(node);
    if (coming)
        return hf_reason_node(HF_REASON_JOIN_BUSY, (uint8_t)__builtin_ctzll(coming));
    if (2 * hf_count_bits(up) <= hf_count_bits(rest))
        return hf_reason_node(HF_REASON_REMOVE_NO_QUORUM, node);
    if (rest & ~up && !force) {
        struct hf_reason reason = hf_reason_node(HF_REASON_REMOVE_NEEDS_ALL, node);
        reason.number = rest & ~up;
        return reason;
    }
    /* Two that were removed would have a quorum together while they list each other. */
    unsigned votes = hf_count_bits(rest) + 1 + hf_state_has_witness(&core->state);
    if (others || !hf_core_votes_settled(core) || core->quorum.expected > votes)
        return hf_reason_make(HF_REASON_VOTES_BUSY);
    return hf_reason_make(HF_REASON_NONE);
}

static struct hf_reason hindered(struct hf_core *core, const struct hf_queued *queued, bool others)
{
    uint8_t node = queued->head.node;
    const struct hf_state *state = &core->state;
    if (node >= HF_NODES_MAX || !state->spec.nodes[node].name[0])
        return hf_reason_make(HF_REASON_UNKNOWN_NODE);
    if (hf_spec_nodes(&state->spec) == hf_bit(node))
        return hf_reason_node(HF_REASON_REMOVE_LAST, node);
    if (queued->origin == node)
        return hf_reason_node(HF_REASON_REMOVE_ELSEWHERE, node);
    struct hf_reason reason = needed_by(state, node);
    if (reason.code == HF_REASON_NONE)
        reason = left_behind(core, node);
    if (reason.code == HF_REASON_NONE)
        reason = vote_needed(core, node, queued->head.flags & HF_HEAD_FORCE, others);
    return reason;
}

uint8_t hf_core_removal_pending(const struct hf_core *core, const char *name)
{
    for (uint8_t n = 0; n < HF_NODES_MAX && !hf_core_votes_settled(core); n++) {
        const struct hf_node_spec *spec = &core->state.spec.nodes[n];
        if (!spec->name[0] && spec->former[0] && !strcmp(spec->former, name))
            return n;
    }
    return HF_NODE_NONE;
}

void hf_decide_remove(struct hf_core *core, const struct hf_queued *queued,
                      struct hf_proposal *proposal, struct hf_change *change)
{
    uint8_t node = queued->head.node;
    const struct hf_node_spec *spec = &core->state.spec.nodes[node < HF_NODES_MAX ? node : 0];
    if (node < HF_NODES_MAX && !spec->name[0] && spec->former[0] &&
        hf_core_removal_pending(core, spec->former) != HF_NODE_NONE) {
        change->type = HF_CHANGE_NOTED;
        change->reason = hf_reason_node(HF_REASON_NODE_REMOVED, node);
        return;
    }
    change->type = HF_CHANGE_REFUSED;
    change->reason = hindered(core, queued, proposal->vote);
    if (change->reason.code != HF_REASON_NONE)
        return;
    change->type = HF_CHANGE_NODE_REMOVE;
    change->node = node;
    change->reason = hf_reason_node(HF_REASON_NODE_REMOVED, node);
    memcpy(change->text, queued->head.text, sizeof(queued->head.text));
    proposal->vote |= core->state.nodes[node].joined_epoch && !HF_PLANTED(REMOVAL_NOT_DURABLE);
}
