/*
 * decide_patch.c - the coordinator takes the nodes of a patch run through their steps (patch.h).
 *
 * Happy path: the next node -> its verdict -> drained -> updated -> rebooted -> checked -> in
 * service, and one instance serves there -> all instances at home -> the next node.
 * Failure modes: another node is down, or an instance is -> the run waits, as long as for a reboot.
 * Work fails, is cut off or does not end, or an instance fails on the updated node -> the run fails
 * with its reason, and that node stays drained. The coordinator is lost -> the next one goes on
 * from the state, and gives the step its whole time once more.
 */
#include "core/decide_patch.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/case.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/preparation.h"
#include "core/replication/decide.h"
#include "core/request.h"

#define SERVES_MS 3000u    /* the canary is watched for so long */
#define OBSTACLE_MS 10000u /* what a node lacks just after its start, it may have then */
#define LOOK_AGAIN_MS 600000u

struct turn {
    struct hf_core *core;
    struct hf_proposal *proposal;
    const struct hf_patch_run *run;
    uint8_t node;
    uint64_t up;
};

/* Whether the step has lasted so long, with quorum; else this core is woken then. */
static bool lasted(const struct turn *t, uint64_t ms)
{
    struct hf_core *core = t->core;
    uint64_t since =
        core->patch_since_ms > core->quorum_since_ms ? core->patch_since_ms : core->quorum_since_ms;
    if (core->now_ms < since + ms)
        hf_wake_at(core, since + ms);
    return core->now_ms >= since + ms;
}

static bool is_late(const struct turn *t)
{
    return lasted(t, t->run->terms.reboot_s * UINT64_C(1000));
}

static struct hf_change change_of(enum hf_patch_op op, uint8_t node, enum hf_reason_code code)
{
    struct hf_change change = hf_change_make(HF_CHANGE_PATCH, code);
    change.key = op;
    change.node = node;
    change.reason.node = code == HF_REASON_NONE ? (uint8_t)HF_NODE_NONE : node;
    return change;
}

static void step_to(const struct turn *t, enum hf_patch_step step, enum hf_reason_code code)
{
    struct hf_change change = change_of(HF_PATCH_OP_STEP, t->node, code);
    change.number = step;
    hf_propose(t->proposal, &change);
}

/* Its key says that the run does it. */
static void set_drained(const struct hf_core *core, struct hf_proposal *proposal, bool drained)
{
    uint8_t node = core->state.patch.node;
    uint32_t flags = hf_node_flags(&core->state.nodes[node]);
    if (core->state.nodes[node].drained == drained)
        return;
    struct hf_change change =
        hf_change_make(HF_CHANGE_NODE_FLAGS, drained ? HF_REASON_DRAINED : HF_REASON_RESUMED);
    change.node = change.reason.node = node;
    change.flags = flags ^ HF_FLAG_DRAINED;
    change.key = HF_PATCH_OP_STEP;
    hf_propose(proposal, &change);
}

void hf_patch_leave_node(const struct hf_core *core, struct hf_proposal *proposal)
{
    const struct hf_patch_run *run = &core->state.patch;
    if (run->node != HF_NODE_NONE && !run->touched && run->drained)
        set_drained(core, proposal, false);
}

static void fail(const struct turn *t, struct hf_reason reason)
{
    struct hf_change change = change_of(HF_PATCH_OP_FAIL, t->node, HF_REASON_NONE);
    change.reason = reason;
    hf_patch_leave_node(t->core, t->proposal);
    if (t->run->touched && !HF_PLANTED(PATCH_BROKEN_SERVES))
        set_drained(t->core, t->proposal, true);
    hf_propose(t->proposal, &change);
}

static struct hf_reason about(enum hf_reason_code code, uint8_t node, uint16_t instance)
{
    struct hf_reason reason = hf_reason_node(code, node);
    reason.instance = instance;
    return reason;
}

bool hf_patch_moves_alone(const struct hf_state *state)
{
    return state->patch.state == HF_PATCH_RUNNING &&
           hf_patch_step_now(&state->patch) >= HF_PATCH_DRAINING;
}

/* ---- Out of service ---- */

/* Those first that disturb least: drained ones, then by how many instances are at home there. */
static uint8_t next_node(const struct turn *t)
{
    const struct hf_state *state = &t->core->state;
    unsigned least = 0;
    uint8_t best = HF_NODE_NONE;
    for (uint8_t n = 0; n < state->node_end; n++) {
        if (t->run->steps[n] != HF_PATCH_WAITING)
            continue;
        unsigned cost = (t->up & hf_bit(n) ? 0 : 2 * HF_INSTANCES_MAX) + !state->nodes[n].drained;
        for (uint16_t i = 0; i < state->instance_end; i++)
            cost += state->instances[i].patch_home == n + 1u;
        if (best == HF_NODE_NONE || cost < least) {
            best = n;
            least = cost;
        }
    }
    return best;
}

static void between_nodes(struct turn *t)
{
    struct hf_core *core = t->core;
    t->node = next_node(t);
    if (t->node == HF_NODE_NONE) {
        struct hf_change change = change_of(HF_PATCH_OP_END, HF_NODE_NONE, HF_REASON_PATCH_DONE);
        hf_propose(t->proposal, &change);
        return;
    }
    uint64_t left =
        hf_patch_window_ms(&t->run->terms, core->wall_ms + (uint64_t)core->utc_offset_s * 1000);
    if (t->run->paused)
        return;
    if (left) /* sooner than that: the clock may be set */
        hf_wake_at(core, core->now_ms + (left < LOOK_AGAIN_MS ? left : LOOK_AGAIN_MS));
    else
        step_to(t, HF_PATCH_WAITING, HF_REASON_NONE);
}

static struct hf_reason not_whole(const struct turn *t)
{
    const struct hf_state *state = &t->core->state;
    struct hf_reason reason = hf_patch_hinders(state, t->node, t->up);
    uint16_t unsettled = hf_patch_unsettled(state, t->up);
    if (reason.code != HF_REASON_NONE)
        return reason;
    if (unsettled != HF_INSTANCE_NONE)
        return about(HF_REASON_WAITS_FOR, t->node, unsettled);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (state->instances[i].owner == t->node && hf_lacks_restart(t->core, i))
            return about(HF_REASON_PATCH_NO_RESTART, t->node, i);
    }
    return reason;
}

static void waiting(const struct turn *t)
{
    struct hf_reason reason = not_whole(t);
    if (reason.code == HF_REASON_NONE)
        step_to(t, HF_PATCH_JUDGING, HF_REASON_NONE);
    else if (is_late(t))
        fail(t, reason);
}

static void judged(const struct turn *t)
{
    if (not_whole(t).code != HF_REASON_NONE) { /* the verdict is of another cluster */
        step_to(t, HF_PATCH_WAITING, HF_REASON_NONE);
        return;
    }
    step_to(t, HF_PATCH_DRAINING, HF_REASON_NONE);
    set_drained(t->core, t->proposal, true);
}

static void draining(const struct turn *t)
{
    const struct hf_state *state = &t->core->state;
    struct hf_reason reason = not_whole(t);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (state->instances[i].owner == t->node)
            reason = about(HF_REASON_PATCH_STAYS, t->node, i);
    }
    if (reason.code == HF_REASON_NONE || HF_PLANTED(PATCH_UNDRAINED))
        step_to(t, HF_PATCH_UPDATING, HF_REASON_NONE);
    else if (is_late(t))
        fail(t, reason);
}

/* ---- Work on the node ---- */

static void await_work(const struct turn *t, enum hf_patch_step step)
{
    uint32_t limit_s = step == HF_PATCH_UPDATING ? t->run->terms.update_s : t->run->terms.reboot_s;
    if (HF_PLANTED(PATCH_WAITS_FOR_EVER) || !lasted(t, limit_s * UINT64_C(1000)))
        return;
    struct hf_reason reason = hf_patch_hinders(&t->core->state, t->node, t->up);
    if (!(t->up & hf_bit(t->node)))
        reason = hf_reason_node(HF_REASON_PATCH_NOT_BACK, t->node);
    else if (reason.code == HF_REASON_NONE)
        reason = hf_reason_node(HF_REASON_PATCH_LATE, t->node);
    reason.number = limit_s;
    fail(t, reason);
}

static void checked(const struct turn *t)
{
    if (!t->run->drained) {
        step_to(t, HF_PATCH_RETURNING, HF_REASON_PATCH_KEPT);
        return;
    }
    set_drained(t->core, t->proposal, false);
    step_to(t, HF_PLANTED(PATCH_NO_CANARY) ? HF_PATCH_RETURNING : HF_PATCH_TRYING, HF_REASON_NONE);
}

static void work(const struct turn *t, enum hf_patch_step step, enum hf_reason_code wrong)
{
    uint8_t outcome = t->run->outcome, reboot = t->run->terms.reboot;
    bool reboots = reboot == HF_REBOOT_ALWAYS ||
                   (reboot == HF_REBOOT_AUTO && outcome == HF_PATCH_WANTS_REBOOT);
    if (outcome == HF_PATCH_UNDER_WAY)
        await_work(t, step);
    else if (outcome == HF_PATCH_CUT_OFF)
        fail(t, hf_reason_node(HF_REASON_PATCH_CUT_OFF, t->node));
    else if (outcome == HF_PATCH_WENT_WRONG && !HF_PLANTED(PATCH_FAILURE_IGNORED))
        fail(t, hf_reason_node(wrong, t->node));
    else if (step == HF_PATCH_JUDGING)
        judged(t);
    else if (step == HF_PATCH_CHECKING)
        checked(t);
    else
        step_to(t, step == HF_PATCH_UPDATING && reboots ? HF_PATCH_REBOOTING : HF_PATCH_CHECKING,
                HF_REASON_NONE);
}

/* ---- In service again ---- */

/* Why it cannot be moved there now, with its group. */
static struct hf_reason obstacle(const struct turn *t, const struct hf_case *v, uint8_t node)
{
    struct hf_reason reason;
    if (!(hf_spec_possible(&t->core->state.spec, v->spec) & hf_bit(node)))
        return hf_reason_node(HF_REASON_NOT_POSSIBLE, node);
    if (hf_case_rejected(v, node, false, &reason))
        return reason;
    for (unsigned k = 0; k < t->core->order_count; k++) {
        uint16_t j = t->core->order[k];
        if (hf_case_goes_along(v, j) && hf_lacks_restart(t->core, j))
            return about(HF_REASON_PATCH_NO_RESTART, v->state->owner, j);
    }
    return hf_reason_make(HF_REASON_NONE);
}

static void move(const struct hf_case *v, uint8_t node, enum hf_reason_code code)
{
    struct hf_change change = hf_case_change(v, HF_CHANGE_GOAL_STOP, code);
    change.node = change.reason.node = node;
    change.noticed_ms = v->core->wall_ms;
    hf_case_move(v, &change);
}

/* The least important one of those that are at home there, else of all. ret_blocked: why one of
 * the former cannot. */
static uint16_t choose_canary(const struct turn *t, struct hf_reason *ret_blocked)
{
    uint16_t other = HF_INSTANCE_NONE;
    *ret_blocked = hf_reason_make(HF_REASON_NONE);
    for (unsigned k = t->core->order_count; k--;) {
        struct hf_case v = hf_case_of(t->core, t->core->order[k], t->proposal);
        if (v.state->phase != HF_ONLINE)
            continue;
        if (v.state->owner == t->node)
            return v.i;
        struct hf_reason reason = obstacle(t, &v, t->node);
        bool home = v.state->patch_home == t->node + 1u && reason.code != HF_REASON_NOT_POSSIBLE;
        if (home && reason.code == HF_REASON_NONE)
            return v.i;
        if (home)
            *ret_blocked = reason;
        else if (reason.code == HF_REASON_NONE && other == HF_INSTANCE_NONE)
            other = v.i;
    }
    return other;
}

static void send_canary(const struct turn *t)
{
    const struct hf_state *state = &t->core->state;
    struct hf_reason blocked = hf_patch_hinders(state, t->node, t->up);
    uint16_t unsettled = hf_patch_unsettled(state, t->up), i = HF_INSTANCE_NONE;
    if (blocked.code == HF_REASON_NONE && unsettled != HF_INSTANCE_NONE)
        blocked = about(HF_REASON_WAITS_FOR, t->node, unsettled);
    if (blocked.code == HF_REASON_NONE && state->nodes[t->node].drained)
        blocked = hf_reason_node(HF_REASON_NODE_DRAINED, t->node);
    if (blocked.code == HF_REASON_NONE)
        i = choose_canary(t, &blocked);
    if (i != HF_INSTANCE_NONE && !is_late(t)) {
        struct hf_case v = hf_case_of(t->core, i, t->proposal);
        struct hf_change change = change_of(HF_PATCH_OP_CANARY, t->node, HF_REASON_NONE);
        if (v.state->owner != t->node && !hf_move_is_prepared(&v))
            return;
        change.instance = i;
        hf_propose(t->proposal, &change);
        if (v.state->owner != t->node)
            move(&v, t->node, HF_REASON_PATCH_TRIES);
    } else if (i != HF_INSTANCE_NONE) {
        fail(t, about(HF_REASON_PATCH_NOT_SERVED, t->node, i));
    } else if (blocked.code == HF_REASON_NONE) {
        if (lasted(t, OBSTACLE_MS))
            step_to(t, HF_PATCH_RETURNING, HF_REASON_PATCH_UNTRIED);
    } else if (is_late(t)) {
        fail(t, blocked);
    }
}

static void trying(const struct turn *t, enum hf_patch_step step)
{
    const struct hf_state *state = &t->core->state;
    uint16_t i = t->run->canary;
    if (i == HF_INSTANCE_NONE || !state->spec.instances[i].name[0] || !state->instances[i].wanted) {
        if (step == HF_PATCH_SERVING)
            step_to(t, HF_PATCH_TRYING, HF_REASON_NONE);
        else
            send_canary(t);
        return;
    }
    const struct hf_instance_state *now = &state->instances[i];
    bool online = now->phase == HF_ONLINE && t->up & hf_bit(now->owner);
    if (online && now->owner == t->node) {
        if (step == HF_PATCH_TRYING)
            step_to(t, HF_PATCH_SERVING, HF_REASON_NONE);
        else if (lasted(t, SERVES_MS))
            step_to(t, HF_PATCH_RETURNING, HF_REASON_NONE);
    } else if (online && !t->run->arrived) { /* something else came between */
        send_canary(t);
    } else if (online || is_late(t)) {
        fail(t, about(HF_REASON_PATCH_NOT_SERVED, t->node, i));
    }
}

/* One after the other, the most important first. What cannot go home is tried after each node. */
static void returning(const struct turn *t)
{
    const struct hf_state *state = &t->core->state;
    bool settled = hf_patch_unsettled(state, t->up) == HF_INSTANCE_NONE;
    bool passes = !settled, may_pass = false;
    for (unsigned k = 0; settled && k < t->core->order_count && !HF_PLANTED(PATCH_NOT_HOME); k++) {
        struct hf_case v = hf_case_of(t->core, t->core->order[k], t->proposal);
        uint8_t home = (uint8_t)(v.state->patch_home - 1u);
        if (hf_spec_is_group(v.spec) && home < HF_NODES_MAX && !is_late(t)) {
            struct hf_replication f = hf_replication_of(t->core, v.i, t->proposal);
            if (hf_switch_over(&f, home, HF_REASON_PATCH_HOME))
                return;
            may_pass |= f.lead->owner != home;
        }
        if (v.state->phase != HF_ONLINE || home >= HF_NODES_MAX || home == v.state->owner ||
            t->core->relations.leader[v.i] != v.i || state->nodes[home].drained)
            continue;
        uint16_t code = obstacle(t, &v, home).code;
        if (code == HF_REASON_NONE && !is_late(t)) {
            if (hf_move_is_prepared(&v))
                move(&v, home, HF_REASON_PATCH_HOME);
            return;
        }
        passes |= code == HF_REASON_NODE_DOWN || code == HF_REASON_PATCH_NO_RESTART;
        may_pass = true;
    }
    if (passes ? is_late(t) : !may_pass || lasted(t, OBSTACLE_MS))
        step_to(t, HF_PATCH_PATCHED, HF_REASON_NONE);
}

void hf_propose_patch(struct hf_core *core, struct hf_proposal *proposal)
{
    const struct hf_patch_run *run = &core->state.patch;
    if (run->state != HF_PATCH_RUNNING)
        return;
    struct turn t = {core, proposal, run, run->node, hf_up_nodes(core)};
    enum hf_patch_step step = hf_patch_step_now(run);
    if (core->patch_order != run->order) {
        core->patch_order = run->order;
        core->patch_since_ms = core->now_ms;
    }
    /* The limits of the steps that move instances count from their last progress. */
    bool moves = step == HF_PATCH_DRAINING || step == HF_PATCH_TRYING || step == HF_PATCH_RETURNING;
    for (uint16_t i = 0; moves && i < core->state.instance_end; i++)
        core->patch_since_ms = hf_stop_advances(core, i) ? core->now_ms : core->patch_since_ms;
    if (step >= HF_PATCH_TRYING && run->outcome) {
        fail(&t, about(HF_REASON_PATCH_NOT_SERVED, t.node, run->canary));
        return;
    }
    switch (step) {
    case HF_PATCH_OUTSIDE:
        between_nodes(&t);
        return;
    case HF_PATCH_WAITING:
        waiting(&t);
        return;
    case HF_PATCH_JUDGING:
        work(&t, step, HF_REASON_PATCH_VERDICT);
        return;
    case HF_PATCH_DRAINING:
        draining(&t);
        return;
    case HF_PATCH_UPDATING:
    case HF_PATCH_REBOOTING:
        work(&t, step, HF_REASON_PATCH_UPDATE_FAILED);
        return;
    case HF_PATCH_CHECKING:
        work(&t, step, HF_REASON_PATCH_CHECK_FAILED);
        return;
    case HF_PATCH_TRYING:
    case HF_PATCH_SERVING:
        trying(&t, step);
        return;
    case HF_PATCH_RETURNING:
        returning(&t);
        return;
    case HF_PATCH_PATCHED:
    case HF_PATCH_STEPS:
        return;
    }
}
