/*
 * decide.c - the coordinator: from what is known to one decision.
 *
 * Level-triggered: each time, the whole of what is known is compared with what should be, and the
 * difference is proposed. Nothing is remembered between two calls, so a new coordinator, a lost
 * decision or a repeated report make no difference.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/arrange.h"
#include "core/boot.h"
#include "core/case.h"
#include "core/decide.h"
#include "core/decide_format.h"
#include "core/decide_patch.h"
#include "core/decision.h"
#include "core/heir.h"
#include "core/inside.h"
#include "core/measured.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/operation/decide.h"
#include "core/path.h"
#include "core/placement.h"
#include "core/power.h"
#include "core/remove.h"
#include "core/replication/decide.h"
#include "core/request.h"
#include "core/snapshot.h"
#include "core/times.h"

static bool more_important(const struct hf_core *core, uint16_t a, uint16_t b)
{
    const struct hf_instance_spec *x = &core->state.spec.instances[a];
    const struct hf_instance_spec *y = &core->state.spec.instances[b];
    if (x->start_first != y->start_first)
        return x->start_first;
    int32_t px = core->weight[a], py = core->weight[b];
    if (HF_PLANTED(LOW_PRIORITY_FIRST))
        return px < py;
    return px != py ? px > py : a < b;
}

/* Instances in the order in which they are looked at; kept until the configuration changes. */
void hf_order_instances(struct hf_core *core)
{
    uint64_t terms = hf_copy_terms(&core->state);
    if (core->order_version == core->state.config_version && core->order_terms == terms)
        return;
    core->order_terms = terms;
    core->order_count = 0;
    hf_weigh(&core->state.spec, core->state.instance_end, core->weight);
    hf_copy_weigh(&core->state, core->weight);
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (!core->state.spec.instances[i].name[0])
            continue;
        unsigned at = core->order_count++;
        for (; at > 0 && more_important(core, i, core->order[at - 1]); at--)
            core->order[at] = core->order[at - 1];
        core->order[at] = i;
    }
    HF_ASSERT(core->order_count <= core->state.instance_end);
    hf_relations_init(&core->relations, &core->state, core->order, core->order_count);
    core->order_version = core->state.config_version;
}

/*
 * Of an epoch: the ring's sequence, or the term that was taken on the witness disk, a count, part
 * of the daemon's incarnation, the node that opens the regime. The count puts it above every epoch
 * that this state knows. The rest makes it nobody else's: when every daemon ended before the regime
 * was on its disk, it is opened again from before it, in the same ring perhaps by the same node,
 * and must not pass for the first one, which somebody who is away may still have.
 */
enum { EPOCH_RING_SHIFT = 36, EPOCH_COUNT_SHIFT = 24, EPOCH_NODE_BITS = 6 };

uint64_t hf_epoch_term(const struct hf_core *core)
{
    uint64_t ring = core->membership.ring.seq, own = core->state.epoch >> EPOCH_RING_SHIFT;
    return ring > own ? ring : own;
}

bool hf_epoch_of_ring(const struct hf_core *core)
{
    return core->state.epoch >> EPOCH_RING_SHIFT >= core->membership.ring.seq;
}

/* The term of who had the witness's vote last, while that orders what rings do not. */
static uint64_t witness_term(const struct hf_core *core)
{
    return core->witness.known && !HF_PLANTED(WITNESS_TERM_IGNORED) ? core->witness.term : 0;
}

static uint64_t epoch_after(const struct hf_core *core)
{
    uint64_t seq = core->membership.ring.seq, term = witness_term(core);
    uint64_t ring = (term > seq ? term : seq) << EPOCH_RING_SHIFT;
    uint64_t above = ring > core->state.epoch ? ring : core->state.epoch;
    uint64_t mask = (UINT64_C(1) << (EPOCH_COUNT_SHIFT - EPOCH_NODE_BITS)) - 1;
    return ((above >> EPOCH_COUNT_SHIFT) + 1) << EPOCH_COUNT_SHIFT |
           (core->config.incarnation & mask) << EPOCH_NODE_BITS | core->config.node;
}

/*
 * A joiner that was cut off may have opened a regime that only it heard of. Those who stay have the
 * members that they had, and would go on in the epoch before it: what they decide would be lost to
 * it when it comes back. A regime of this ring is above all of the earlier one.
 */
static bool may_be_outranked(const struct hf_core *core)
{
    return core->outsider && !hf_epoch_of_ring(core);
}

static void propose_regime(struct hf_core *core, struct hf_proposal *proposal)
{
    uint8_t self = core->config.node;
    uint64_t up = hf_up_nodes(core);
    HF_ASSERT(up & hf_bit(self));
    bool in_order = core->state.epoch >> EPOCH_RING_SHIFT >= witness_term(core);
    /* Too few to outvote what others may hold: they go on, but are no newer than those. */
    bool enough =
        hf_enough_nodes(up, hf_state_voters(&core->state)) && !hf_tiebreak_keeps_epoch(core);
    if (core->synced_self && core->state.coordinator == self && core->state.members == up &&
        in_order && !(enough && may_be_outranked(core)) && !hf_tiebreak_needs_epoch(core))
        return;
    struct hf_change change = hf_change_make(HF_CHANGE_REGIME, HF_REASON_NEW_REGIME);
    change.key = enough ? epoch_after(core) : core->state.epoch;
    change.number = up;
    change.phase = core->cold ? HF_REGIME_COLD : 0;
    hf_boot_note_regime(core); /* a new coordinator can place instances in this same decision */
    change.node = self;
    change.reason.node = self;
    change.reason.number = hf_count_bits(up);
    hf_propose(proposal, &change);
}

/* The first thing a new cluster decides: its name, and its first node. */
static void propose_cluster(struct hf_core *core, struct hf_proposal *proposal)
{
    const struct hf_core_config *config = &core->config;
    if (core->state.spec.cluster.name[0] || !config->cluster[0] || core->quorum.expected > 1)
        return;
    struct hf_change change = hf_change_make(HF_CHANGE_CLUSTER, HF_REASON_CONFIGURED);
    memcpy(change.text, config->cluster, HF_NAME_MAX);
    hf_propose(proposal, &change);
    change = hf_change_make(HF_CHANGE_NODE_ADD, HF_REASON_NODE_ADDED);
    change.node = change.reason.node = config->node;
    memcpy(change.text, config->name, HF_NAME_MAX);
    memcpy(change.address, config->public_address, HF_ADDRESS_MAX);
    memcpy(change.address2, config->private_address, HF_ADDRESS_MAX);
    hf_propose(proposal, &change);
}

/*
 * Whether one more vote may be added: two at once, unknown to a majority of the earlier voters,
 * would let these and the new ones have a quorum each.
 */
static bool may_add_vote(const struct hf_core *core)
{
    return HF_PLANTED(VOTE_NOT_DURABLE) || hf_core_votes_settled(core);
}

/* The first time that a node is up, it gets its vote, when none was added yet in this decision.
 * Returns true when that was proposed. */
static bool propose_node(struct hf_core *core, uint8_t node, bool added,
                         struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[node];
    bool up = hf_up_nodes(core) & hf_bit(node);
    if (up && hf_path_shut(state))
        return false; /* it is up once that is open: decide_path.c */
    if (up && !state->joined_epoch && (added || !may_add_vote(core) || hf_core_second_waits(core)))
        return false;
    uint16_t speaks = core->hellos[node].speaks ? core->hellos[node].speaks : state->speaks;
    bool differs = state->watchdog != core->hellos[node].watchdog || state->speaks != speaks ||
                   state->reason.number != core->hellos[node].watchdog_s;
    if (up && (!state->up || differs)) {
        struct hf_change change = hf_change_make(HF_CHANGE_NODE_UP, HF_REASON_NODE_BACK);
        change.node = change.reason.node = node;
        change.flags = core->hellos[node].watchdog ? HF_FLAG_WATCHDOG : 0;
        change.reason.number = core->hellos[node].watchdog_s;
        change.number = speaks > HF_FORMAT_FIRST ? speaks : 0;
        hf_propose(proposal, &change);
    } else if (!up && state->up && hf_node_lost(core, node)) {
        bool down = core->away[node].down;
        struct hf_change change =
            hf_change_make(HF_CHANGE_NODE_LOST, down ? HF_REASON_NODE_LOST : HF_REASON_DAEMON_LOST);
        change.node = change.reason.node = node;
        change.reason.number = state->reason.number;
        change.noticed_ms = core->away[node].wall_ms;
        hf_propose(proposal, &change);
    }
    return up && !state->joined_epoch;
}

/*
 * Who is away may have been let in, and may run anything, in a history that this state does not
 * know. Who was fenced has to be fenced again. True when that was proposed.
 */
static bool propose_doubts(struct hf_core *core, struct hf_proposal *proposal)
{
    uint64_t away = hf_spec_nodes(&core->state.spec) & ~hf_up_nodes(core);
    bool any = false;
    core->sure |= HF_PLANTED(HALF_KNOWS_ALL);
    core->doubted = core->sure ? core->doubted & away : away;
    for (uint8_t n = 0; n < core->state.node_end && !core->sure; n++) {
        const struct hf_node_state *state = &core->state.nodes[n];
        any |= away & hf_bit(n) && hf_propose_path_doubt(core, n, proposal);
        if (!(away & hf_bit(n)) || !state->fenced)
            continue;
        struct hf_change change = hf_change_make(HF_CHANGE_NODE_FLAGS, HF_REASON_FENCE_IN_DOUBT);
        change.node = change.reason.node = n;
        change.flags = hf_node_flags(state) & ~HF_FLAG_FENCED;
        hf_propose(proposal, &change);
        any = true;
    }
    core->sure |= !any;
    return any;
}

/* Whether somebody else is there to carry what this node would, but for those of a set. */
static bool others_carry(const struct hf_core *core, uint8_t node, uint64_t but)
{
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        const struct hf_node_state *other = &core->state.nodes[n];
        if (n != node && hf_up_nodes(core) & hf_bit(n) & ~but && other->up && !other->drained &&
            !other->quarantined)
            return true;
    }
    return HF_PLANTED(LAST_NODE_QUARANTINED);
}

/* A node that is lost again and again carries nothing until somebody has looked at it; but the last
 * one that can is better than none. Set: who is quarantined by this decision already. */
static bool propose_quarantine(struct hf_core *core, uint8_t node, uint64_t set,
                               struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[node];
    const struct hf_cluster_spec *spec = &core->state.spec.cluster;
    unsigned failures = hf_count_within(state->failures, state->failure_count, core->wall_ms,
                                        spec->quarantine_period_ms);
    if (state->quarantined || !spec->quarantine_failures || failures < spec->quarantine_failures ||
        !others_carry(core, node, set))
        return false;
    struct hf_change change = hf_change_make(HF_CHANGE_NODE_FLAGS, HF_REASON_NODE_QUARANTINED);
    change.node = change.reason.node = node;
    change.flags = hf_node_flags(state) | HF_FLAG_QUARANTINED;
    hf_propose(proposal, &change);
    return true;
}

/* Whether one is quarantined by this decision: what is placed must know that already. */
static bool propose_nodes(struct hf_core *core, struct hf_proposal *proposal)
{
    bool added = false;
    uint64_t quarantined = 0;
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        if (core->state.spec.nodes[n].name[0] && propose_node(core, n, added, proposal))
            added = !HF_PLANTED(VOTE_NOT_DURABLE);
    }
    proposal->vote = added;
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        if (core->state.spec.nodes[n].name[0] && propose_quarantine(core, n, quarantined, proposal))
            quarantined |= hf_bit(n);
    }
    return quarantined;
}

/* What is stopping comes first: the room that it gives up counts for the others in the same
 * decision. Then what runs: who goes is told to before anybody comes for whose sake it goes. */
static unsigned turn_of(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    if (state->owner == HF_NODE_NONE)
        return 2;
    if (state->goal == HF_GOAL_STOP)
        return 0;
    return hf_up_nodes(core) & hf_bit(state->owner) ? 1 : 2;
}

static void propose_instances(struct hf_core *core, struct hf_proposal *proposal)
{
    for (unsigned turn = 0; turn < 3; turn++) {
        for (unsigned k = 0; k < core->order_count && !proposal->full; k++) {
            if (turn_of(core, core->order[k]) == turn)
                hf_decide_instance(core, core->order[k], proposal);
        }
    }
}

static void propose_all(struct hf_core *core, struct hf_proposal *proposal)
{
    propose_regime(core, proposal);
    if (hf_was_removed(core))
        return; /* the others decide, once they have the state */
    propose_cluster(core, proposal);
    if (propose_nodes(core, proposal) || propose_doubts(core, proposal))
        return;
    hf_propose_format(core, proposal);
    hf_propose_power(core, proposal);
    hf_arrange(core);
    unsigned proposed = proposal->count;
    for (unsigned q = 0; q < core->queue_count && !proposal->full; q++)
        hf_decide_request(core, &core->queue[q], proposal);
    /* A command that waits for its preparation delays no other decision. */
    if (core->queue_count && (proposal->full || proposal->count > proposed))
        return;
    if (hf_propose_copies(core, proposal))
        return;
    propose_instances(core, proposal);
    if (!proposal->count)
        hf_propose_operations(core, proposal);
    if (!proposal->count)
        hf_propose_patch(core, proposal);
    if (!proposal->count)
        hf_propose_placement(core, proposal);
    if (!proposal->count)
        hf_propose_companions(core, proposal);
    if (!proposal->count)
        hf_propose_heirs(core, proposal);
    if (!proposal->count) /* what is decided with a demand has it in the state already */
        hf_propose_measured(core, proposal);
}

/* A joiner waits for the state: nothing is decided until it was sent. */
static bool serve_joiners(struct hf_core *core)
{
    uint64_t in_need = core->need & core->membership.members & ~core->synced;
    if (!core->synced_self)
        return false;
    if (in_need && !core->sending) {
        core->sending = true;
        core->send_cursor = 0;
        core->need = 0;
    }
    hf_snapshot_send_more(core);
    return core->sending;
}

static void send_proposal(struct hf_core *core, struct hf_proposal *proposal)
{
    if (!proposal->count)
        return;
    HF_ASSERT(!core->in_flight);
    size_t length = hf_message_end(&proposal->out);
    hf_emit_multicast(core, proposal->bytes, length);
    core->in_flight = true;
}

void hf_decide(struct hf_core *core)
{
    hf_order_instances(core); /* on every node, whose status names the next owners */
    bool rest = core->now_ms < core->tilt_until_ms || core->behind;
    if (rest || (!hf_has_quorum(core) && !HF_PLANTED(DECIDE_WITHOUT_QUORUM)) ||
        hf_coordinator(core) != core->config.node)
        return;
    if (core->in_flight || hf_arena_room(core) < 2 * HF_MESSAGE_MAX || serve_joiners(core))
        return;
    struct hf_proposal proposal; /* its 64 KiB of bytes are not to be cleared each time */
    proposal.core = core;
    proposal.count = 0;
    proposal.full = proposal.vote = false;
    propose_all(core, &proposal);
    send_proposal(core, &proposal);
}
