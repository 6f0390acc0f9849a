/*
 * membership.c - who is there, who holds the newest state, who coordinates.
 *
 * Happy path of a loss: the members that are left all hold the same state, so the coordinator (the
 * senior one of them) decides at once; no message is exchanged before. Happy path of a join: every
 * member multicasts HELLO with the position of its state; when all were heard, those with the
 * newest state are known to all alike, the senior of them opens a regime, and whoever holds
 * something else asks for a snapshot.
 * Failure modes: the membership changes again meanwhile - it begins anew; a member does not say
 * HELLO in time - one of the others says GO, and at that place in the order all go on without it;
 * it asks for a snapshot when it wakes; a member begins again and nobody saw it leave - all begin
 * anew at its HELLO. A state counts as the newest only when so many configured
 * nodes were heard that every majority which may have acknowledged something is among them.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/await.h"
#include "core/decide_format.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/remove.h"
#include "core/report.h"
#include "core/request.h"
#include "core/stage.h"
#include "core/witness_state.h"

#define HELLO_WAIT_MS 2000u /* members that do not answer in this time are left out at first */
#define AGAIN_MS 500u       /* a member that is left out says so again after this time */
#define RING_STEP 4U        /* Corosync's increment from one ring number to the next */

static bool same_ring(const struct hf_ring *a, const struct hf_ring *b)
{
    return a->node == b->node && a->seq == b->seq;
}

bool hf_in_quorate_ring(const struct hf_core *core)
{
    return core->group_up && core->membership.settled && core->quorum.quorate &&
           same_ring(&core->membership.ring, &core->quorum.ring);
}

/* With what was begun: also while the ring forms anew and nobody has said that quorum is gone. */
bool hf_may_go_on(const struct hf_core *core)
{
    bool forms = core->group_up && core->quorum.quorate && !hf_in_quorate_ring(core);
    return hf_may_act(core) || (forms && core->synced_self && core->now_ms >= core->tilt_until_ms);
}

bool hf_has_quorum(const struct hf_core *core)
{
    return hf_in_quorate_ring(core) && !hf_witness_unread(core);
}

bool hf_may_act(const struct hf_core *core)
{
    return hf_has_quorum(core) && core->synced_self && core->now_ms >= core->tilt_until_ms;
}

uint64_t hf_up_nodes(const struct hf_core *core)
{
    return core->synced & core->membership.members;
}

uint8_t hf_coordinator(const struct hf_core *core)
{
    if (core->sync != HF_SYNC_REGIME)
        return HF_NODE_NONE;
    return hf_state_senior(&core->state, hf_up_nodes(core));
}

static void hello_send(struct hf_core *core)
{
    HF_ASSERT(core->sync == HF_SYNC_HELLO); /* who has a regime is not asked what it holds */
    struct hf_head head = hf_head_empty();
    head.epoch = core->state.epoch;
    head.index = core->state.index;
    head.hash = core->state.hash;
    head.incarnation = core->config.incarnation + core->connections;
    head.number = hf_state_voters(&core->state);
    head.ring = core->membership.ring.seq;
    head.members = core->membership.members;
    head.speaks = core->config.speaks;
    head.format = core->state.format;
    head.watchdog_s = core->config.watchdog_s;
    bool watchdog = core->config.watchdog && head.watchdog_s <= HF_WATCHDOG_FIRST_S;
    head.flags = HF_HEAD_OUT | HF_HEAD_OPENS | (watchdog ? HF_HEAD_WATCHDOG : 0) |
                 (core->running ? HF_HEAD_RUNNING : 0) |
                 (core->witness.known ? HF_HEAD_WITNESS : 0) |
                 (hf_state_on_witness(&core->state) ? HF_HEAD_THIRD : 0);
    core->hello_sent = true;
    core->hello_ring = core->membership.ring.seq;
    hf_emit_plain(core, HF_MESSAGE_HELLO, &head);
}

bool hf_of_this_ring(const struct hf_core *core, const struct hf_head *head)
{
    return head->ring == core->membership.ring.seq;
}

bool hf_sync_holds(const struct hf_core *core)
{
    return !core->synced_self || (core->sync == HF_SYNC_REGIME && !core->behind);
}

static void hello_start(struct hf_core *core)
{
    HF_ASSERT(!core->receiving && !core->sending); /* a snapshot is of one regime */
    core->sync = HF_SYNC_HELLO;
    core->hello_ms = core->now_ms;
    core->synced = 0;
    core->synced_self = core->behind = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        core->hellos[n].heard = false;
    memset(core->acked, 0, sizeof(core->acked));
    core->witness.acked = 0;
    core->hello_sent = false;
    core->queue_count = 0;
    hf_requests_interrupted(core, false);
}

static bool newer(const struct hf_hello *a, const struct hf_hello *b)
{
    return a->epoch != b->epoch ? a->epoch > b->epoch : a->index > b->index;
}

static bool same_state(const struct hf_hello *a, const struct hf_hello *b)
{
    return a->epoch == b->epoch && a->index == b->index && a->hash == b->hash;
}

static uint64_t heard_nodes(const struct hf_core *core)
{
    uint64_t heard = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        heard |= core->hellos[n].heard ? hf_bit(n) : 0;
    return heard;
}

bool hf_enough_nodes(uint64_t nodes, uint64_t configured)
{
    return 2 * hf_count_bits(nodes & configured) >= hf_count_bits(configured);
}

bool hf_most_heard(const struct hf_core *core)
{
    uint64_t voters = hf_state_voters(&core->state);
    uint64_t heard = heard_nodes(core) & core->membership.members;
    return 2 * hf_count_bits(heard & voters) > hf_count_bits(voters);
}

/* Who has forgotten everything does not count as one of three who hold it. */
static unsigned holders_heard(const struct hf_core *core, uint64_t configured)
{
    unsigned count = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        count += core->hellos[n].heard && core->hellos[n].epoch && configured & hf_bit(n);
    return count;
}

bool hf_hello_lacks_nodes(const struct hf_core *core)
{
    return core->hello_sent && holders_heard(core, hf_state_voters(&core->state)) < 2;
}

static bool witness_heard(const struct hf_core *core)
{
    bool heard = HF_PLANTED(WITNESS_NOT_ASKED);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        heard |= core->hellos[n].heard && core->hellos[n].witness;
    return heard;
}

/* Nobody holds anything: only a node that makes a new cluster, alone, may begin with that. One that
 * joins has no vote of its own: its ring may have one, of a node whose daemon is not there. */
static bool enough_heard(const struct hf_core *core, const struct hf_hello *best)
{
    if (HF_PLANTED(REGIME_OF_TOO_FEW) && best->configured)
        return true;
    if (best->third)
        return holders_heard(core, best->configured) + witness_heard(core) >= 2;
    if (best->configured)
        return hf_enough_nodes(heard_nodes(core) & core->membership.members, best->configured);
    uint64_t self = hf_bit(core->config.node);
    return core->config.cluster[0] && core->quorum.expected == 1 && hf_has_quorum(core) &&
           core->quorum.nodes == self && core->membership.members == self;
}

/* Everybody was heard, or waiting for the rest has ended: who holds the newest state? */
static void hello_end(struct hf_core *core)
{
    const struct hf_hello *best = NULL;
    HF_ASSERT(core->sync == HF_SYNC_HELLO);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_hello *hello = &core->hellos[n];
        if (hello->heard && (!best || (newer(hello, best) && !HF_PLANTED(ANY_STATE_NEWEST))))
            best = hello;
    }
    if (!best || !enough_heard(core, best))
        return;
    if (best->format > core->config.speaks && !HF_PLANTED(TOO_OLD_GOES_ON)) {
        hf_format_halt(core, best->format);
        return;
    }
    core->synced = 0;
    core->cold = best->configured;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_hello *hello = &core->hellos[n];
        bool newest = hello->heard && same_state(hello, best);
        if (newest)
            core->synced |= hf_bit(n);
        /* An older state is about to be replaced, together with its record of the cold start. */
        if (newest || (hello->heard && HF_PLANTED(COLD_START_OVERWRITTEN)))
            core->cold &= !hello->running;
    }
    HF_ASSERT(core->synced); /* whoever has the newest state */
    core->sync = HF_SYNC_REGIME;
    core->introduced = true;
}

static void hello_check(struct hf_core *core)
{
    uint64_t members = core->membership.members;
    if (core->sync == HF_SYNC_HELLO && (heard_nodes(core) & members) == members)
        hello_end(core);
}

/*
 * A member that begins while the others have a regime, and that they never saw leave: corosync was
 * killed and came back while it formed rings, and what it forgets of a ring that did not last
 * nobody is told. It has nothing and will be given nothing, so all say HELLO anew; the message has
 * one place in the order, and all heard the one before.
 */
static void came_unseen(struct hf_core *core, uint8_t node)
{
    HF_ASSERT(core->sync == HF_SYNC_REGIME);
    core->receiving = core->sending = false;
    core->need = 0;
    hf_stage_drop(core);
    hf_reports_forget(core, node);
    hello_start(core);
    hello_send(core);
}

void hf_hello_message(struct hf_core *core, uint8_t node, const struct hf_head *head)
{
    HF_ASSERT(node < HF_NODES_MAX);
    struct hf_hello *hello = &core->hellos[node];
    uint64_t members = core->membership.members;
    if (!hf_of_this_ring(core, head) || (head->members & members) != members)
        return; /* of an earlier membership; another one follows */
    bool other = hello->incarnation != head->incarnation;
    if (core->sync == HF_SYNC_REGIME && hello->heard && other && !HF_PLANTED(COMEBACK_UNANSWERED))
        came_unseen(core, node);
    if (other) {
        hf_reports_forget(core, node);
        core->acked[node] = 0;
    }
    *hello = (struct hf_hello){.heard = true,
                               .incarnation = head->incarnation,
                               .since_ms = other ? core->now_ms : hello->since_ms,
                               .epoch = head->epoch,
                               .index = head->index,
                               .hash = head->hash,
                               .configured = head->number,
                               .speaks = head->speaks,
                               .format = head->format,
                               .watchdog = head->flags & HF_HEAD_WATCHDOG,
                               .watchdog_s = head->watchdog_s,
                               .opens = head->flags & HF_HEAD_OPENS,
                               .running = head->flags & HF_HEAD_RUNNING,
                               .witness = head->flags & HF_HEAD_WITNESS,
                               .third = head->flags & HF_HEAD_THIRD,
                               .out = head->flags & HF_HEAD_OUT};
    hello_check(core);
}

/* The others may have a regime of their own, in which they would not answer. */
void hf_hello_again(struct hf_core *core)
{
    if (core->sync != HF_SYNC_REGIME)
        return;
    core->introduced = false;
    core->need = 0;
    core->receiving = core->sending = false;
    hello_start(core);
    hello_send(core);
}

void hf_hello_repeat(struct hf_core *core)
{
    if (core->sync == HF_SYNC_HELLO && core->hello_sent && core->membership.settled)
        hello_send(core);
}

/*
 * The time for HELLO is over, at the same place of the order for everybody. Who is left with too
 * few may have come unseen just after the others spoke: they count it in, and wait for it for ever.
 */
void hf_go_message(struct hf_core *core, uint8_t node, const struct hf_head *head)
{
    if (core->sync != HF_SYNC_HELLO || !hf_of_this_ring(core, head))
        return;
    hello_end(core);
    if (core->sync == HF_SYNC_HELLO && node == core->config.node && core->membership.settled &&
        core->membership.members & ~heard_nodes(core)) {
        core->connections++; /* what it says now is news to all */
        hello_send(core);
    }
}

void hf_not_away(struct hf_core *core, uint64_t nodes)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (nodes & core->membership.members & hf_bit(n))
            core->away[n].away = false;
    }
}

void hf_synced_message(struct hf_core *core, uint8_t node, const struct hf_head *head)
{
    HF_ASSERT(node < HF_NODES_MAX);
    if (core->sync != HF_SYNC_REGIME || !hf_of_this_ring(core, head))
        return;
    core->synced |= hf_bit(node);
    core->hellos[node].speaks = head->speaks;
    hf_not_away(core, hf_bit(node));
    /* A specification that is on its way began without it: it must not be the only one to miss it.
     */
    hf_stage_drop(core);
}

static void node_left(struct hf_core *core, uint8_t node, bool down)
{
    HF_ASSERT(!(core->membership.members & hf_bit(node))); /* the new membership is in force */
    core->away[node] = (struct hf_away){true, down, core->now_ms, core->wall_ms,
                                        down ? hf_await_ms(core, node) : 0};
    core->hellos[node].heard = false;
    core->hellos[node].speaks = 0;
    core->synced &= ~hf_bit(node);
    core->need &= ~hf_bit(node);
    core->outsider |= !(core->state.members & hf_bit(node));
    hf_reports_forget(core, node);
}

static void note_changes(struct hf_core *core, const struct hf_event_membership *to, uint64_t gone,
                         uint64_t came)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (gone & hf_bit(n))
            node_left(core, n, to->left_down & hf_bit(n));
        else if (came & hf_bit(n))
            core->away[n].away = false;
        else if (to->left_down & hf_bit(n) && core->away[n].away)
            core->away[n].down = true;
    }
}

/*
 * After a gap in the ring numbers, a majority may have made decisions without this node, and
 * Corosync may not have reported that one of them left. A new epoch would outrank those decisions,
 * so the remaining members compare their states first.
 */
static bool missed_ring(const struct hf_core *core)
{
    uint64_t up = hf_up_nodes(core);
    return core->sync == HF_SYNC_REGIME &&
           core->membership.ring.seq > core->settled_seq + RING_STEP && core->state.members & ~up &&
           hf_count_bits(up) > 1 && hf_enough_nodes(up, hf_state_voters(&core->state)) &&
           !HF_PLANTED(MISSED_RING_IGNORED);
}

void hf_membership_event(struct hf_core *core, const struct hf_event_membership *membership)
{
    uint64_t before = core->membership.members;
    uint64_t gone = before & ~membership->members;
    uint64_t came = membership->members & ~before;
    if (gone || came || !membership->settled ||
        !same_ring(&core->membership.ring, &membership->ring)) {
        hf_witness_forget(core);
        for (unsigned n = 0; n < HF_NODES_MAX; n++)
            core->hellos[n].witness = false;
    }
    core->membership = *membership;
    note_changes(core, membership, gone, came);
    if (gone || came) {
        core->receiving = core->sending = false;
        core->need = 0;
        hf_stage_drop(core);
    }
    if (came || (gone && core->sync == HF_SYNC_REGIME && !hf_up_nodes(core)))
        hello_start(core);
    if (membership->settled && missed_ring(core)) {
        core->connections++; /* members that saw no gap answer too */
        hf_hello_again(core);
    }
    if (membership->settled)
        core->settled_seq = membership->ring.seq;
    HF_ASSERT(hf_sync_holds(core));
    if (core->sync != HF_SYNC_HELLO || !membership->settled)
        return;
    /* A ring may change without its members: what was said in the earlier one does not count. */
    if (!core->hello_sent || core->hello_ring != membership->ring.seq)
        hello_send(core);
    hello_check(core);
}

void hf_quorum_event(struct hf_core *core, const struct hf_event_quorum *quorum)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (quorum->nodes & ~core->quorum.nodes & hf_bit(n))
            core->ring_since_ms[n] = core->now_ms;
    }
    if (!quorum->quorate || !same_ring(&core->quorum.ring, &quorum->ring))
        hf_witness_forget(core);
    core->quorum = *quorum;
    if (quorum->expected > 1)
        core->uncounted = 0;
}

void hf_group_down(struct hf_core *core)
{
    core->group_up = false;
    hf_witness_forget(core);
    core->connections++;
    core->introduced = false;
    core->sync = HF_SYNC_NONE;
    memset(&core->membership, 0, sizeof(core->membership));
    memset(&core->quorum, 0, sizeof(core->quorum));
    memset(core->hellos, 0, sizeof(core->hellos));
    core->synced = core->need = 0;
    core->synced_self = core->behind = false;
    core->receiving = core->sending = core->in_flight = false;
    core->queue_count = core->parts_out = 0;
    hf_stage_drop(core);
    hf_requests_refuse(core, HF_REASON_NO_QUORUM);
    HF_ASSERT(hf_sync_holds(core));
}

/*
 * A member that the regime leaves out says again what it said: a ring that changed at the wrong
 * moment makes all ignore a message that was sent in the earlier one.
 */
static void say_again(struct hf_core *core)
{
    uint64_t self = hf_bit(core->config.node);
    bool part =
        core->synced & self && !core->behind && (!core->synced_self || core->state.members & self);
    if (part || core->sync != HF_SYNC_REGIME || !hf_has_quorum(core) || hf_was_removed(core)) {
        core->again_ms = 0;
        return;
    }
    if (!core->again_ms)
        core->again_ms = core->now_ms + AGAIN_MS;
    if (core->now_ms >= core->again_ms) {
        struct hf_head head = hf_head_empty();
        head.ring = core->membership.ring.seq;
        head.speaks = core->config.speaks;
        core->again_ms = core->now_ms + AGAIN_MS;
        hf_emit_plain(core, core->synced_self ? HF_MESSAGE_SYNCED : HF_MESSAGE_NEED, &head);
    }
    hf_wake_at(core, core->again_ms);
}

/*
 * Who has just connected may have come unseen after the others spoke, or begins anew alone: they
 * have a regime then, and say no more. Before it goes on without them, which half of the nodes may,
 * it has all begin anew.
 */
static void introduce(struct hf_core *core)
{
    uint64_t at_ms = core->hello_ms + HELLO_WAIT_MS / 2;
    if (core->introduced || !core->hello_sent || !core->membership.settled ||
        !(core->membership.members & ~heard_nodes(core)))
        return;
    if (core->now_ms < at_ms) {
        hf_wake_at(core, at_ms);
        return;
    }
    core->introduced = true;
    core->connections++; /* what it says now is news to all */
    hello_send(core);
}

void hf_membership_tick(struct hf_core *core)
{
    say_again(core);
    if (core->sync != HF_SYNC_HELLO)
        return;
    if (core->membership.members == hf_bit(core->config.node))
        hello_check(core); /* alone: what else it needs may have come */
    if (core->sync != HF_SYNC_HELLO)
        return;
    introduce(core);
    if (core->now_ms >= core->hello_ms + HELLO_WAIT_MS) {
        struct hf_head head = hf_head_empty();
        head.ring = core->membership.ring.seq;
        core->hello_ms = core->now_ms;
        hello_send(core);
        hf_emit_plain(core, HF_MESSAGE_GO, &head);
    }
    hf_wake_at(core, core->hello_ms + HELLO_WAIT_MS);
}

/*
 * A node that is not up is lost when its computer left the ring, at once unless it has asked for
 * patience; when only its daemon went away, or nobody here ever saw it, it has some time to come
 * back.
 */
bool hf_node_lost(struct hf_core *core, uint8_t node)
{
    HF_ASSERT(node < HF_NODES_MAX);
    if (hf_up_nodes(core) & hf_bit(node))
        return false;
    struct hf_away *away = &core->away[node];
    if (!away->away)
        *away = (struct hf_away){true, false, core->now_ms, core->wall_ms, 0};
    if (hf_awaited(core, node)) {
        hf_wake_at(core, away->since_ms + away->await_ms);
        return false;
    }
    if (away->down && !(core->membership.members & hf_bit(node)))
        return true;
    uint64_t until = away->since_ms + core->state.spec.cluster.daemon_grace_ms;
    if (core->now_ms >= until)
        return true;
    hf_wake_at(core, until);
    return false;
}
