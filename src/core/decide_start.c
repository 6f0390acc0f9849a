/*
 * decide_start.c - an instance without a running owner: it starts where the arrangement has a place
 * for it, or it is stranded with every node's reason; nothing starts while a node that may still
 * write is not fenced, or while what is to make room has not yet stopped.
 */
#include <string.h>

#include "base/assert.h"
#include "base/mark.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/boot.h"
#include "core/case.h"
#include "core/decision.h"
#include "core/early.h"
#include "core/heir.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/path.h"
#include "core/placement.h"
#include "core/power.h"
#include "core/replication/decide.h"
#include "core/times.h"

static bool same_rejections(const struct hf_takeover *takeover, const struct hf_change *change)
{
    if (takeover->rejection_count != change->rejection_count)
        return false;
    for (unsigned r = 0; r < change->rejection_count; r++) {
        if (takeover->rejections[r].node != change->rejections[r].node ||
            takeover->rejections[r].reason.code != change->rejections[r].reason.code)
            return false;
    }
    return true;
}

static bool lacks_room(const struct hf_change *change)
{
    for (unsigned r = 0; r < change->rejection_count; r++) {
        if (change->rejections[r].reason.code == HF_REASON_NO_CAPACITY)
            return true;
    }
    return false;
}

/* Whether it is now known that there is no room, or no more. */
static bool is_other_room(uint16_t before, uint16_t now)
{
    return (before == HF_REASON_NO_ROOM && now == HF_REASON_NO_ROOM_FOUND) ||
           (before == HF_REASON_NO_ROOM_FOUND && now == HF_REASON_NO_ROOM);
}

static void strand(const struct hf_case *v)
{
    HF_ASSERT(v->core->arrange.node[v->i] == HF_NODE_NONE);
    struct hf_change change = hf_case_change(v, HF_CHANGE_PHASE, HF_REASON_NO_OWNER_LEFT);
    change.phase = HF_STRANDED;
    hf_case_passed_over(v, v->state->last_owner, HF_NODE_NONE, &change);
    if (lacks_room(&change))
        change.reason.code =
            v->core->arrange.unproved ? HF_REASON_NO_ROOM_FOUND : HF_REASON_NO_ROOM;
    bool known = v->state->phase == HF_STRANDED && same_rejections(&v->state->takeover, &change);
    uint16_t said = v->state->reason.code;
    bool tried =
        said == HF_REASON_RETRY || said == HF_REASON_MENDED || said == HF_REASON_REQUESTED_ONLINE;
    if (known && !tried && !is_other_room(said, change.reason.code))
        return;
    if (v->state->excluded) /* another reason on some node does not put it off */
        change.number = v->state->retry_ms ? v->state->retry_ms : hf_case_retry_at(v);
    hf_propose(v->proposal, &change);
}

/* Its place is still taken by something that stops: the reason why it does not run stays. */
static void wait_for_room(const struct hf_case *v, uint8_t node, const struct hf_reason *why)
{
    struct hf_change change = hf_case_change(v, HF_CHANGE_PHASE, HF_REASON_NONE);
    change.reason = v->state->reason;
    change.phase = HF_STRANDED;
    change.rejection_count = 1;
    change.rejections[0] = (struct hf_rejection){node, *why};
    if (v->state->phase != HF_STRANDED || !same_rejections(&v->state->takeover, &change))
        hf_propose(v->proposal, &change);
}

static bool by_failure(uint16_t code)
{
    switch (code) {
    case HF_REASON_ENGINE_EXITED:
    case HF_REASON_ENGINE_SILENT:
    case HF_REASON_ENGINE_START_FAILED:
    case HF_REASON_ENGINE_STUCK:
    case HF_REASON_DISK_LOST:
    case HF_REASON_MOUNT_FAILED:
    case HF_REASON_ADDRESS_FAILED:
    case HF_REASON_STEP_TIMED_OUT:
    case HF_REASON_STEP_FAILED:
    case HF_REASON_COMPANION_FAILS:
        return true;
    case HF_REASON_ENGINE_UNWELL:
    case HF_REASON_EXHAUSTED:
    case HF_REASON_CHECK_FAILED:
    case HF_REASON_READ_ONLY:
    case HF_REASON_DISK_FULL:
        return !HF_PLANTED(SICKNESS_NOT_COUNTED);
    }
    return false;
}

bool hf_reason_leaves(uint16_t code)
{
    return by_failure(code) || code == HF_REASON_DRAINED;
}

static unsigned failovers_within(const struct hf_case *v)
{
    return hf_count_within(v->state->failovers, v->state->failover_count, v->core->wall_ms,
                           v->spec->failure.failover_period_ms);
}

unsigned hf_case_failovers_left(const struct hf_case *v)
{
    unsigned within = failovers_within(v), limit = v->spec->failure.failovers;
    if (!limit) {
        unsigned nodes = hf_count_bits(hf_spec_possible(&v->core->state.spec, v->spec));
        limit = nodes > 1 ? nodes - 1 : 1;
        if (limit > HF_FAILOVERS_KEPT)
            limit = HF_FAILOVERS_KEPT; /* more are not counted */
    }
    return within < limit ? limit - within : 0;
}

/* Failovers that the instance itself caused are bounded: beyond that it stays failed for a while.
 */
static bool failed_too_often(const struct hf_case *v)
{
    if (!by_failure(v->state->reason.code) || v->state->failover_count == 0 ||
        hf_case_failovers_left(v))
        return false;
    struct hf_change change = hf_case_change(v, HF_CHANGE_PHASE, HF_REASON_TOO_MANY_FAILOVERS);
    change.phase = HF_FAILED;
    change.reason.number = failovers_within(v);
    change.number = hf_case_retry_at(v);
    hf_propose(v->proposal, &change);
    return true;
}

/* Wall-clock time of a retry: when it has come, it counts as asked for anew. One that is further
 * away than any can be was set by a clock that ran ahead. Sooner, when what was missing is back. */
static bool wait_for_retry(const struct hf_case *v)
{
    uint64_t at = v->state->retry_ms;
    uint8_t mended = hf_lacks_mended(v->core, v->i);
    if (!at)
        return false;
    if (mended != HF_NODE_NONE || v->core->wall_ms >= at ||
        hf_is_ahead(v->state->since_ms, v->core->wall_ms) ||
        at - v->core->wall_ms > v->spec->failure.retry_ms) {
        struct hf_change change = hf_case_change(v, HF_CHANGE_WANTED, HF_REASON_RETRY);
        if (mended != HF_NODE_NONE)
            change.reason = hf_reason_node(HF_REASON_MENDED, mended);
        change.flags = HF_FLAG_ON;
        hf_propose(v->proposal, &change);
        return true;
    }
    hf_wake_at(v->core, v->core->now_ms + (at - v->core->wall_ms));
    return v->state->phase == HF_FAILED;
}

bool hf_does_without(const struct hf_core *core, uint16_t i, uint16_t first)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    uint16_t why = state->reason.code;
    bool asked = why == HF_REASON_CONFIGURED || why == HF_REASON_REQUESTED_ONLINE ||
                 why == HF_REASON_WAITS_FOR;
    return state->generation && !asked && !core->state.instances[first].wanted;
}

uint16_t hf_waits_after(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    if (hf_is_held(&core->state, i)) /* no server starts */
        return HF_INSTANCE_NONE;
    for (unsigned a = 0; a < spec->after_count; a++) {
        uint16_t other = hf_copy_meant(&core->state, spec->after[a]);
        if (core->state.spec.instances[other].name[0] &&
            core->state.instances[other].phase != HF_ONLINE && !hf_does_without(core, i, other))
            return other;
    }
    uint16_t group = hf_placement_waits_for(core, i);
    return group == HF_INSTANCE_NONE ? hf_copy_waits_for(&core->state, i) : group;
}

static bool is_lost(struct hf_core *core, uint16_t i)
{
    uint8_t owner = core->state.instances[i].owner;
    return owner != HF_NODE_NONE && hf_node_lost(core, owner);
}

/* Of one whose owner is lost: some node may and can run it, and no person has to fence first. */
static bool may_be_taken(struct hf_core *core, uint16_t i)
{
    uint64_t possible = hf_spec_possible(&core->state.spec, &core->state.spec.instances[i]);
    bool any = false;
    for (uint8_t n = 0; n < core->state.node_end; n++)
        any |= possible & hf_bit(n) && hf_node_obstacle(core, i, n) == HF_REASON_NONE;
    return any && !hf_in_maintenance(&core->state, i) &&
           hf_fence_missing(core, i, core->state.instances[i].owner) != HF_FENCE_NEVER;
}

/* It is about to be served again: not what is down until somebody mends or fences a node. */
static bool comes_back(struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    bool stops = state->phase == HF_STOPPING && state->reason.code != HF_REASON_STOP_HANGS;
    bool starts = state->phase == HF_ACQUIRING || state->phase == HF_MOUNTING ||
                  state->phase == HF_RECOVERING || stops;
    bool soon = is_lost(core, i) ? may_be_taken(core, i) : starts;
    bool ahead = !core->arrange.called_off[i] && hf_ahead_at(core, i) != HF_NODE_NONE;
    return core->state.spec.instances[i].name[0] && state->wanted && (soon || ahead);
}

bool hf_follows_others(struct hf_core *core, uint16_t i)
{
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    for (unsigned a = 0; a < spec->after_count && !HF_PLANTED(AFTER_FORGOTTEN); a++) {
        if (comes_back(core, hf_copy_meant(&core->state, spec->after[a])))
            return true;
    }
    return false;
}

/* The same, once all are arranged: what it starts after has no owner, and gets one if it has a
 * place. */
static bool comes_later(const struct hf_case *v)
{
    struct hf_core *core = v->core;
    for (unsigned a = 0; a < v->spec->after_count && !HF_PLANTED(AFTER_FORGOTTEN); a++) {
        uint16_t first = hf_copy_meant(&core->state, v->spec->after[a]);
        const struct hf_instance_state *state = &core->state.instances[first];
        bool placed = core->arrange.node[first] != HF_NODE_NONE;
        bool down = state->owner == HF_NODE_NONE || is_lost(core, first);
        if (core->state.spec.instances[first].name[0] && state->wanted &&
            (down ? placed : comes_back(core, first)))
            return true;
    }
    return false;
}

static bool waits_for_others(const struct hf_case *v)
{
    uint16_t other = hf_waits_after(v->core, v->i);
    if (other == HF_INSTANCE_NONE)
        return false;
    if (v->state->phase == HF_OFFLINE && v->state->reason.code == HF_REASON_WAITS_FOR &&
        v->state->reason.instance == other)
        return true;
    struct hf_change change = hf_case_change(v, HF_CHANGE_PHASE, HF_REASON_WAITS_FOR);
    change.reason.instance = other;
    change.phase = HF_OFFLINE;
    hf_propose(v->proposal, &change);
    return true;
}

enum hf_fence_need hf_watchdog_missing(struct hf_core *core, uint8_t lost, uint32_t waits_ms)
{
    const struct hf_cluster_spec *cluster = &core->state.spec.cluster;
    bool watchdog = false;
    for (unsigned f = 0; f < cluster->fencing_count; f++)
        watchdog |= cluster->fencing[f] == HF_FENCING_WATCHDOG;
    uint32_t watchdog_ms = hf_watchdog_ms(&core->state, lost);
    if (!watchdog || !watchdog_ms)
        return HF_FENCE_NEVER;
    /* It may have had the quorum itself until we got it: its time begins no earlier. */
    uint64_t since = core->away[lost].since_ms;
    if (since < core->quorum_since_ms)
        since = core->quorum_since_ms;
    uint64_t until =
        since + waits_ms + cluster->quorum_loss_stop_ms + watchdog_ms + HF_FENCE_MARGIN_MS;
    if (core->now_ms >= until)
        return HF_FENCE_DONE;
    /* Often enough to notice when the own clock runs ahead of what happens. */
    uint64_t soon = core->now_ms + HF_TILT_GAP_MS / 2;
    hf_wake_at(core, until < soon ? until : soon);
    return HF_FENCE_SOON;
}

/* Without a reservation to take only a power switch, time or a person fences the old owner. */
enum hf_fence_need hf_fence_missing(struct hf_core *core, uint16_t i, uint8_t lost)
{
    HF_ASSERT(lost < HF_NODES_MAX);
    if (hf_copy_is_replicated(&core->state, i))
        return HF_FENCE_DONE; /* no other node uses its data */
    if (core->state.nodes[lost].fenced || hf_spec_reserves(&core->state.spec, i) ||
        hf_path_fences(&core->state, i, lost) || HF_PLANTED(OWNER_NOT_AWAITED) ||
        (HF_PLANTED(PREEMPT_IS_FENCE) && hf_spec_keyed(&core->state.spec, i)))
        return HF_FENCE_DONE;
    enum hf_fence_need missing = hf_watchdog_missing(core, lost, 0);
    return missing == HF_FENCE_NEVER && hf_power_pending(core, lost) ? HF_FENCE_SOON : missing;
}

static bool must_wait_for_fence(const struct hf_case *v, uint8_t lost)
{
    enum hf_fence_need missing = hf_fence_missing(v->core, v->i, lost);
    if (missing == HF_FENCE_DONE)
        return false;
    enum hf_reason_code code = HF_REASON_NOT_FENCED;
    if (missing == HF_FENCE_SOON)
        code = hf_power_pending(v->core, lost) ? HF_REASON_WAITS_POWER : HF_REASON_WAITS_FENCE;
    if (v->state->reason.code == code && v->state->phase == HF_STRANDED)
        return true;
    struct hf_change change = hf_case_change(v, HF_CHANGE_PHASE, code);
    change.phase = HF_STRANDED;
    change.reason.node = lost;
    hf_propose(v->proposal, &change);
    return true;
}

/* A node that has left since the apply can have been given the service in a decision that only it
 * has received. */
bool hf_is_new_service(const struct hf_core *core, uint16_t i)
{
    return !core->state.spec.instances[i].disk_count &&
           core->state.instances[i].last_owner == HF_NODE_NONE &&
           core->state.instances[i].owner == HF_NODE_NONE &&
           core->local[i].added_epoch == core->state.epoch;
}

/*
 * Without reservations nothing but a fence keeps two nodes from running it, and a node that is not
 * here may have got it in a history that this state does not know. The first such node of a set,
 * else none.
 */
static uint8_t unfenced(struct hf_core *core, uint16_t i, uint64_t set)
{
    const struct hf_spec *spec = &core->state.spec;
    if (hf_spec_reserves(spec, i))
        return HF_NODE_NONE;
    uint64_t others = hf_spec_possible(spec, &spec->instances[i]) & ~hf_up_nodes(core) & set;
    others &= hf_is_new_service(core, i) ? core->doubted : UINT64_MAX;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (!(others & hf_bit(n)) || core->state.nodes[n].fenced)
            continue;
        if (!hf_node_lost(core, n) || hf_fence_missing(core, i, n) != HF_FENCE_DONE)
            return n;
    }
    return HF_NODE_NONE;
}

enum hf_fence_need hf_fences_missing(struct hf_core *core, uint16_t i)
{
    uint8_t node = unfenced(core, i, UINT64_MAX);
    if (node == HF_NODE_NONE)
        return HF_FENCE_DONE;
    return hf_node_lost(core, node) ? hf_fence_missing(core, i, node) : HF_FENCE_SOON;
}

/* Its heir may have begun it: that one says that it has not, or is fenced. */
static bool waits_for_heir(const struct hf_case *v, uint8_t node)
{
    struct hf_core *core = v->core;
    uint8_t heir = v->state->heir;
    if (hf_heir_allows(core, v->i, node))
        return false;
    if (!(hf_up_nodes(core) & hf_bit(heir)) && hf_node_lost(core, heir))
        (void)must_wait_for_fence(v, heir);
    else
        hf_heir_revoke(v);
    return true;
}

static bool waits_for_fences(const struct hf_case *v, uint64_t set)
{
    uint8_t node = unfenced(v->core, v->i, set);
    if (node == HF_NODE_NONE)
        return false;
    return !hf_node_lost(v->core, node) || must_wait_for_fence(v, node);
}

void hf_case_start(const struct hf_case *v)
{
    HF_ASSERT(v->state->wanted && v->state->owner == HF_NODE_NONE);
    if (hf_case_repair(v) || wait_for_retry(v) || waits_for_others(v) ||
        waits_for_fences(v, UINT64_MAX) || hf_boot_delays_start(v->core, v->i))
        return;
    uint8_t node = v->core->arrange.node[v->i];
    if (node == HF_NODE_NONE) {
        strand(v);
        return;
    }
    /* What it starts after is online by the state, and may be taken over by this very decision. */
    if (comes_later(v) || waits_for_heir(v, node))
        return;
    struct hf_change change = hf_case_change(v, HF_CHANGE_ASSIGN, HF_REASON_NONE);
    struct hf_reason blocked;
    change.reason = v->state->reason;
    if (change.reason.code == HF_REASON_CONFIGURED &&
        v->state->generation == hf_mark_generation(v->core->state.forced))
        change.reason = hf_reason_make(HF_REASON_FIRST_START);
    if (hf_boot_was_shut_down(v->core, v->i))
        change.reason = hf_reason_make(HF_REASON_COLD_START);
    if (hf_spec_is_member(v->spec) && change.reason.code == HF_REASON_NO_OWNER_LEFT)
        change.reason = hf_reason_node(HF_REASON_NODE_BACK, node);
    uint8_t last = v->state->last_owner;
    bool failed = by_failure(v->state->reason.code);
    if (failed && node != last && node != hf_goes_back_to(v->state)) {
        if (failed_too_often(v))
            return;
        change.flags |= HF_FLAG_FAILOVER;
    }
    if (!hf_case_room_now(v, node, &blocked)) {
        wait_for_room(v, node, &blocked);
        return;
    }
    if (v->state->target == HF_NODE_NONE)
        hf_case_passed_over(v, last, node, &change);
    if (v->state->phase == HF_OFFLINE && v->state->takeover.to == HF_NODE_NONE)
        change.noticed_ms = v->state->takeover.noticed_ms;
    hf_case_assign(v, &change, node);
}

void hf_case_owner_lost(const struct hf_case *v)
{
    uint8_t lost = v->state->owner;
    HF_ASSERT(lost < HF_NODES_MAX && !(hf_up_nodes(v->core) & hf_bit(lost)));
    const struct hf_away *away = &v->core->away[lost];
    uint8_t node = v->core->arrange.node[v->i];
    if (must_wait_for_fence(v, lost) || waits_for_fences(v, v->core->doubted) ||
        (v->state->wanted && node != HF_NODE_NONE && waits_for_heir(v, node)))
        return;
    struct hf_change change = hf_case_change(
        v, HF_CHANGE_ASSIGN, away->down ? HF_REASON_NODE_LOST : HF_REASON_DAEMON_LOST);
    change.reason.node = lost;
    change.noticed_ms = away->wall_ms;
    bool failed_first = v->state->excluded & hf_bit(lost);
    if (v->state->goal == HF_GOAL_STOP && (v->state->target != HF_NODE_NONE || failed_first))
        change.noticed_ms = v->state->takeover.noticed_ms;
    struct hf_reason blocked;
    if (v->state->wanted && node != HF_NODE_NONE && !comes_later(v) &&
        hf_case_room_now(v, node, &blocked)) {
        hf_case_passed_over(v, lost, node, &change);
        hf_case_assign(v, &change, node);
        return;
    }
    struct hf_change cleared = hf_case_change(v, HF_CHANGE_CLEARED, HF_REASON_NONE);
    cleared.reason = change.reason;
    hf_propose(v->proposal, &cleared);
    v->core->arrange.here[v->i] = HF_NODE_NONE;
}
