/*
 * decide_power.c - a lost node that may still write is switched off, and on again.
 *
 * Only where something waits for it: an instance that no reservation protects. The agents of the
 * file are tried in its order, each on every node that is up, the heir or the coordinator first:
 * another one may reach the switch. A node whose watchdog stands before an agent in the order is
 * waited for. A computer that is in the ring has some time to start its daemon, and is spared when
 * the quorum stands on its vote: without one nobody could start anything, nor switch it on again.
 * When all have failed, `fenced` stays false, its instances are stranded, and it is tried again
 * after a while: the switch may be back. An agent that shuts a path instead: path.h.
 * A node that is up is powered off only if it is stuck (stuck.h), and counts as fenced once lost.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/path.h"
#include "core/power.h"
#include "core/replication/decide.h"
#include "core/stuck.h"
#include "core/times.h"

#define NO_LEVEL HF_FENCING_MAX

static uint8_t next_level(const struct hf_core *core, uint8_t n, unsigned from)
{
    const struct hf_cluster_spec *cluster = &core->state.spec.cluster;
    const struct hf_node_state *state = &core->state.nodes[n];
    unsigned done = state->power_level & HF_PATH_SURE ? hf_path_shut(state) : 0;
    for (unsigned f = from; f < cluster->fencing_count; f++) {
        if (cluster->fencing[f] == HF_FENCING_WATCHDOG && hf_watchdog_ms(&core->state, n))
            return NO_LEVEL;
        if (hf_path_bit(cluster, f) & ~done)
            return (uint8_t)f;
    }
    return NO_LEVEL;
}

static bool is_needed(const struct hf_core *core, uint8_t n)
{
    const struct hf_event_quorum *quorum = &core->quorum;
    return quorum->nodes & hf_bit(n) && quorum->votes <= quorum->expected / 2 + 1;
}

uint8_t hf_power_level(const struct hf_core *core, uint8_t n)
{
    return next_level(core, n, 0);
}

bool hf_power_at_once(const struct hf_core *core, uint8_t n, uint8_t by)
{
    uint8_t level = next_level(core, n, 0);
    return level != NO_LEVEL && !is_needed(core, n) &&
           (by < n || !hf_spec_agent(&core->state.spec.cluster, level)->delay_ms);
}

bool hf_power_pending(const struct hf_core *core, uint8_t n)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    if (state->power_retry_ms)
        return false;
    return state->power == HF_POWER_OFF ||
           (next_level(core, n, 0) != NO_LEVEL && !is_needed(core, n));
}

uint8_t hf_power_runner(const struct hf_core *core, uint64_t tried)
{
    uint64_t left = hf_up_nodes(core) & ~tried;
    if (left & hf_bit(core->config.node))
        return core->config.node;
    return left ? (uint8_t)__builtin_ctzll(left) : HF_NODE_NONE;
}

/* Its heir may be at it already (early_power.c), and goes on with what it began. */
static uint8_t first_runner(const struct hf_core *core, uint8_t n)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_instance_state *state = &core->state.instances[i];
        if (core->state.spec.instances[i].name[0] && state->owner == n && !state->heir_over &&
            state->heir != n && state->heir < HF_NODES_MAX &&
            hf_up_nodes(core) & hf_bit(state->heir))
            return state->heir;
    }
    return hf_power_runner(core, hf_bit(n));
}

/* The heir of an owner that is lost, too. */
static bool may_have_begun(struct hf_core *core, uint16_t i, uint8_t n)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    return state->heir == n && state->wanted && state->phase != HF_FAILED &&
           (state->owner == HF_NODE_NONE || hf_node_lost(core, state->owner));
}

/* Whether something may not start, or may not be given up, while it could still write. */
static bool is_waited_for(struct hf_core *core, uint8_t n, bool with_disks)
{
    const struct hf_spec *spec = &core->state.spec;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_instance_state *state = &core->state.instances[i];
        if (!with_disks && hf_promotion_waits_for(core, i, n))
            return true;
        if (!spec->instances[i].name[0] || hf_spec_reserves(spec, i) ||
            hf_copy_is_replicated(&core->state, i) || hf_path_fences(&core->state, i, n) ||
            (with_disks && !hf_spec_on_array(&spec->instances[i])))
            continue;
        bool doubted = core->doubted & hf_bit(n);
        bool free = state->owner == HF_NODE_NONE ? doubted || !hf_is_new_service(core, i)
                                                 : doubted && hf_node_lost(core, state->owner);
        bool starts = free && state->wanted && state->phase != HF_FAILED;
        if (state->owner == n || may_have_begun(core, i, n) ||
            (starts && hf_spec_possible(spec, &spec->instances[i]) & hf_bit(n)))
            return true;
    }
    return false;
}

struct hf_change hf_power_change(uint8_t n, enum hf_power power, enum hf_reason_code code,
                                 uint8_t by)
{
    struct hf_change change = hf_change_make(HF_CHANGE_POWER, code);
    change.node = change.reason.node = n;
    change.reason.node2 = by;
    change.phase = (uint8_t)power;
    change.number = HF_NODE_NONE;
    return change;
}

/* What is known of its path stays. */
static void propose(struct hf_core *core, struct hf_change *change, struct hf_proposal *proposal)
{
    change->generation |= core->state.nodes[change->node].power_level & ~HF_PATH_LEVEL;
    if (hf_up_nodes(core) & hf_bit(change->node))
        change->flags |= HF_FLAG_ON;
    hf_propose(proposal, change);
}

static struct hf_reason begins(enum hf_power power, uint8_t n, uint8_t by)
{
    struct hf_reason reason = hf_reason_node(
        power == HF_POWER_OFF ? HF_REASON_POWER_BEGINS : HF_REASON_POWER_ON_AGAIN, n);
    reason.node2 = by;
    return reason;
}

static enum hf_reason_code off_ended(uint8_t status)
{
    if (status == HF_STEP_OK)
        return HF_REASON_POWER_IS_OFF;
    if (status == HF_STEP_OFF_ALREADY)
        return HF_REASON_POWER_WAS_OFF;
    if (status == HF_STEP_TIMEOUT)
        return HF_REASON_POWER_LATE;
    return status == HF_STEP_STILL_ON ? HF_REASON_POWER_STILL_ON : HF_REASON_POWER_FAILED;
}

/* The node left the ring soon after a cancelled power-off. The attempt is repeated even if no
 * instance waits for it, so that the power-on follows a confirmed "off". */
static bool went_off_late(const struct hf_core *core, uint8_t n)
{
    return core->away[n].since_ms < core->late_off[n].until_ms && !(core->quorum.nodes & hf_bit(n));
}

/* Found off after an attempt that seemed to fail: the switch may have been late, not idle. */
static bool was_switched(const struct hf_core *core, uint8_t n, uint8_t status)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    const struct hf_cut *cut = &core->cut[n];
    return status == HF_STEP_OK || state->power_tried || state->power_retry_ms ||
           went_off_late(core, n) ||
           (cut->said && cut->status != HF_STEP_OFF_ALREADY && cut->status != HF_STEP_FABRIC);
}

/* By whom it was switched off, or found off, through which agent. */
struct hand {
    uint8_t by, level;
};

/* It is off: from now on nothing waits for it. What it was before, it is made again. */
static void is_off(struct hf_core *core, uint8_t n, struct hand hand, uint8_t status,
                   struct hf_proposal *proposal)
{
    const struct hf_agent_spec *agent = hf_spec_agent(&core->state.spec.cluster, hand.level);
    HF_ASSERT(!(hf_up_nodes(core) & hf_bit(n)));
    bool on_again = was_switched(core, n, status) && agent && !agent->leave_off;
    struct hf_change change =
        hf_power_change(n, on_again ? HF_POWER_ON : HF_POWER_LEFT, off_ended(status), hand.by);
    change.flags = HF_FLAG_FENCED;
    change.generation = hand.level;
    if (on_again) {
        change.number = hand.by;
        change.choice = begins(HF_POWER_ON, n, hand.by);
    }
    propose(core, &change, proposal);
}

/* Its heir did that before it was decided, or says so late: then it may only have to be switched on
 * again. */
static bool is_cut(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    const struct hf_cut *cut = &core->cut[n];
    const struct hf_agent_spec *agent = hf_spec_agent(&core->state.spec.cluster, cut->level);
    bool off = cut->status == HF_STEP_OK || cut->status == HF_STEP_OFF_ALREADY;
    bool late = state->fenced && (cut->status != HF_STEP_OK || !agent || agent->leave_off);
    if (!cut->said || !off || late || state->power == HF_POWER_ON)
        return false;
    is_off(core, n, (struct hand){cut->node, cut->level}, cut->status, proposal);
    return true;
}

/* The next node tries it, then the next agent does; then nobody is left for now. */
static void has_failed(struct hf_core *core, uint8_t n, enum hf_reason_code code, const char *text,
                       struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    enum hf_power power = (enum hf_power)state->power;
    struct hf_change change = hf_power_change(n, power, code, state->power_by);
    uint64_t tried = state->power_tried | hf_bit(state->power_by);
    uint8_t by =
        hf_power_runner(core, code == HF_REASON_PATH_NO_FENCE ? UINT64_MAX : tried | hf_bit(n));
    uint8_t level = hf_level_tried(state);
    if (by == HF_NODE_NONE && power == HF_POWER_OFF) {
        level = next_level(core, n, level + 1u);
        tried = 0;
        by = level == NO_LEVEL ? HF_NODE_NONE : hf_power_runner(core, hf_bit(n));
    }
    change.generation = level;
    change.key = tried;
    change.number = by;
    change.noticed_ms = state->power_retry_ms;
    memcpy(change.text, text, sizeof(change.text));
    if (by != HF_NODE_NONE) {
        change.choice = begins(power, n, by);
    } else {
        change.phase = HF_POWER_LEFT;
        change.generation = 0;
        change.key = 0;
        change.noticed_ms = power == HF_POWER_OFF ? core->wall_ms + HF_POWER_RETRY_MS : 0;
        if (power == HF_POWER_ON)
            change.choice = hf_reason_node(HF_REASON_POWER_LEFT_OFF, n);
    }
    propose(core, &change, proposal);
}

/* The agent is noted before it shuts anything, and the same node runs it again. */
static void is_fabric(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    uint8_t level = hf_level_tried(state);
    struct hf_change change =
        hf_power_change(n, HF_POWER_OFF, HF_REASON_PATH_BEGINS, state->power_by);
    change.generation = level | hf_path_bit(&core->state.spec.cluster, level);
    change.number = state->power_by;
    change.key = state->power_tried;
    change.noticed_ms = state->power_retry_ms;
    propose(core, &change, proposal);
}

static void is_shut(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    struct hf_change change =
        hf_power_change(n, HF_POWER_LEFT, HF_REASON_PATH_IS_SHUT, core->state.nodes[n].power_by);
    change.generation = HF_PATH_SURE;
    propose(core, &change, proposal);
}

static void under_way(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    static const char nothing[HF_PATH_MAX];
    const struct hf_node_state *state = &core->state.nodes[n];
    const struct hf_power_said *said = &core->power_said[n];
    HF_ASSERT(state->power != HF_POWER_LEFT);
    if (!(hf_up_nodes(core) & hf_bit(state->power_by))) {
        has_failed(core, n, HF_REASON_POWER_RUNNER_LOST, nothing, proposal);
        return;
    }
    bool answered = said->order == state->power_order && said->node == state->power_by;
    if (!answered || !said->order)
        return;
    bool off = said->status == HF_STEP_OK || said->status == HF_STEP_OFF_ALREADY;
    bool path = hf_path_meant(&core->state, n), up = hf_up_nodes(core) & hf_bit(n);
    if (off && up)
        return;
    if (state->power == HF_POWER_ON && said->status == HF_STEP_OK) {
        struct hf_change change =
            hf_power_change(n, HF_POWER_LEFT, HF_REASON_NONE, state->power_by);
        propose(core, &change, proposal);
    } else if (state->power == HF_POWER_ON) {
        has_failed(core, n, HF_REASON_POWER_ON_FAILED, said->text, proposal);
    } else if (said->status == HF_STEP_FABRIC && !path) {
        if (!up && is_waited_for(core, n, true))
            is_fabric(core, n, proposal);
        else
            has_failed(core, n, HF_REASON_PATH_NO_FENCE, nothing, proposal);
    } else if (off && path) {
        is_shut(core, n, proposal);
    } else if (off || HF_PLANTED(FENCE_FAILURE_BELIEVED)) {
        is_off(core, n, (struct hand){state->power_by, hf_level_tried(state)}, said->status,
               proposal);
    } else {
        has_failed(core, n, off_ended(said->status), said->text, proposal);
    }
}

bool hf_power_spared(struct hf_core *core, uint8_t n)
{
    uint64_t until = core->ring_since_ms[n] + core->state.spec.cluster.daemon_grace_ms;
    if (!(core->quorum.nodes & hf_bit(n)))
        return false;
    if (core->now_ms >= until)
        return is_needed(core, n);
    hf_wake_at(core, until);
    return true;
}

bool hf_power_rests(struct hf_core *core, uint8_t n)
{
    uint64_t retry_ms = core->state.nodes[n].power_retry_ms;
    if (core->wall_ms >= retry_ms || hf_is_ahead(retry_ms, core->wall_ms + HF_POWER_RETRY_MS))
        return false;
    hf_wake_at(core, core->now_ms + (retry_ms - core->wall_ms));
    return true;
}

static void begin(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    uint8_t level = next_level(core, n, 0), by = first_runner(core, n);
    if (level == NO_LEVEL || !(is_waited_for(core, n, false) || went_off_late(core, n)) ||
        hf_power_spared(core, n) || hf_power_rests(core, n))
        return;
    HF_ASSERT(by < HF_NODES_MAX && by != n);
    struct hf_change change = hf_power_change(n, HF_POWER_OFF, HF_REASON_POWER_BEGINS, by);
    change.generation = level;
    change.number = by;
    change.noticed_ms = state->power_retry_ms;
    propose(core, &change, proposal);
}

static void decide_on_member(struct hf_core *core, uint8_t n, struct hf_proposal *proposal)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    if (!state->up || core->state.format < HF_FORMAT_FOURTH)
        return;
    bool stuck = hf_node_is_stuck(core, n) && first_runner(core, n) != HF_NODE_NONE;
    if (stuck && state->power == HF_POWER_LEFT) {
        begin(core, n, proposal);
    } else if (stuck) {
        under_way(core, n, proposal);
    } else if (state->power != HF_POWER_LEFT || state->power_retry_ms) {
        struct hf_change change = hf_power_change(n, HF_POWER_LEFT, HF_REASON_NONE, HF_NODE_NONE);
        propose(core, &change, proposal);
    }
}

void hf_propose_power(struct hf_core *core, struct hf_proposal *proposal)
{
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        const struct hf_node_state *state = &core->state.nodes[n];
        if (!core->state.spec.nodes[n].name[0] || hf_propose_path(core, n, proposal))
            continue;
        if (hf_up_nodes(core) & hf_bit(n))
            decide_on_member(core, n, proposal);
        if (!hf_node_lost(core, n))
            continue; /* that it is lost stands before this in the same decision */
        if (is_cut(core, n, proposal))
            continue;
        if (state->power == HF_POWER_OFF && state->fenced) { /* somebody was faster */
            struct hf_change change =
                hf_power_change(n, HF_POWER_LEFT, HF_REASON_CONFIRMED_FENCED, HF_NODE_NONE);
            propose(core, &change, proposal);
        } else if (state->power != HF_POWER_LEFT) {
            under_way(core, n, proposal);
        } else if (!state->fenced) {
            begin(core, n, proposal);
        }
    }
}
