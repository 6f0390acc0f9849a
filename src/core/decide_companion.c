/*
 * decide_companion.c - what its owner says of the services that run beside an instance.
 *
 * One that ends, or runs again, is noted in the state, for people. One that keeps failing takes the
 * instance to another node where the file says so, as long as it may fail over and another node can
 * have it now: served without its companion is better than not served. A primary that cannot
 * move is switched over instead.
 */
#include "base/assert.h"
#include "base/planted.h"
#include "core/case.h"
#include "core/companion.h"
#include "core/decide_patch.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/replication/decide.h"

#define REPEAT_MS 60000U

static uint8_t all_of(const struct hf_case *v)
{
    return (uint8_t)((1u << hf_companion_count(&v->core->state, v->i)) - 1u);
}

static uint8_t that_matter(const struct hf_case *v)
{
    const struct hf_companion_spec *companions = hf_companions_of(&v->core->state, v->i);
    uint8_t set = 0;
    for (unsigned c = 0; c < hf_companion_count(&v->core->state, v->i); c++)
        set |= (uint8_t)((unsigned)companions[c].failover << c);
    return HF_PLANTED(EVERY_COMPANION_MOVES) ? all_of(v) : set;
}

static struct hf_reason reason_of(const struct hf_case *v, enum hf_reason_code code, uint8_t set)
{
    HF_ASSERT(set);
    struct hf_reason reason = hf_reason_node(code, v->state->owner);
    reason.instance = hf_copy_root(&v->core->state, v->i);
    reason.number = (uint64_t)__builtin_ctz(set);
    return reason;
}

/* One a decision; the next one sees what is left. */
static void note(const struct hf_case *v, uint8_t down)
{
    uint8_t differ = down ^ v->state->companions_down;
    if (!differ)
        return;
    uint8_t one = differ & (uint8_t)-differ;
    struct hf_change change = hf_case_change(v, HF_CHANGE_COMPANION, HF_REASON_NONE);
    change.reason =
        reason_of(v, down & one ? HF_REASON_COMPANION_ENDED : HF_REASON_COMPANION_BACK, one);
    change.node = v->state->owner;
    change.number = v->state->companions_down ^ one;
    hf_propose(v->proposal, &change);
}

bool hf_case_companions(const struct hf_case *v, const struct hf_report *report)
{
    HF_ASSERT(v->state->phase == HF_ONLINE && v->state->owner != HF_NODE_NONE);
    uint8_t fatal = report->companions_failing & that_matter(v);
    if (!(report->flags & HF_REPORT_COMPANIONS))
        return false;
    note(v, report->companions_down & all_of(v));
    if (!fatal || v->spec->health.level < 1 || !hf_case_failovers_left(v))
        return false;
    struct hf_change change = hf_case_change(v, HF_CHANGE_GOAL_STOP, HF_REASON_NONE);
    change.reason = reason_of(v, HF_REASON_COMPANION_FAILS, fatal);
    change.noticed_ms = report->wall_ms;
    change.node = hf_case_choose(v, v->state->owner, &change);
    if (change.node == HF_NODE_NONE)
        return false;
    hf_case_move(v, &change);
    return true;
}

/* On shared disks, a switchover does not count as a failover. One is allowed in each period. */
static bool promote_shared(const struct hf_replication *g, const struct hf_reason *reason)
{
    const struct hf_state *state = &g->core->state;
    uint32_t period_ms = state->spec.instances[g->leader].failure.failover_period_ms;
    const struct hf_takeover *last = &g->lead->takeover;
    uint16_t best = HF_INSTANCE_NONE;
    for (unsigned k = 0; k < g->count; k++) {
        uint16_t i = g->members[k];
        if (state->instances[i].copy.stand == HF_STAND_SAFE && hf_member_runs(g->core, i) &&
            !state->nodes[state->instances[i].owner].drained &&
            !state->nodes[state->instances[i].owner].quarantined &&
            (best == HF_INSTANCE_NONE || hf_member_outranks(g, i, best)))
            best = i;
    }
    bool limited =
        (g->root->term && !hf_replication_elapsed(g, g->lead->copy.since_ms, period_ms)) ||
        (last->cause.code == HF_REASON_SWITCHOVER_UNDONE &&
         !hf_replication_elapsed(g, last->decided_ms, period_ms));
    if (best == HF_INSTANCE_NONE || g->root->unsure ||
        (limited && !HF_PLANTED(COMPANION_SWITCHES_FOR_EVER)))
        return false;
    struct hf_change change =
        hf_replication_change(g->leader, HF_COPY_GIVE_WAY, HF_REASON_NONE, best);
    change.reason = *reason;
    change.number = best;
    change.flags = HF_FLAG_PLANNED;
    return hf_replication_propose(g, &change, true);
}

static bool switch_over(const struct hf_case *v)
{
    struct hf_core *core = v->core;
    const struct hf_report *report = hf_member_report(core, v->i);
    uint8_t fatal = report->flags & HF_REPORT_COMPANIONS ? report->companions_failing : 0;
    fatal &= that_matter(v);
    if (!fatal || v->spec->health.level < 1 || v->state->copy.turn != HF_TURN_NONE ||
        hf_in_maintenance(&core->state, v->i) || hf_operation_locking(&core->state, v->i) ||
        hf_patch_moves_alone(&core->state))
        return false;
    struct hf_replication g = hf_replication_of(core, v->i, v->proposal);
    struct hf_case counted = hf_case_of(core, g.replicated ? g.members[0] : v->i, v->proposal);
    struct hf_reason reason = reason_of(v, HF_REASON_COMPANION_FAILS, fatal);
    if (!hf_case_failovers_left(&counted) && !HF_PLANTED(COMPANION_SWITCHES_FOR_EVER))
        return false;
    /* The companion may fail on every node, and each switchover disconnects the clients. */
    if (counted.state->takeover.cause.code == HF_REASON_COMPANION_FAILS &&
        counted.state->failover_count > 1 && !HF_PLANTED(COMPANION_SWITCHES_FOR_EVER) &&
        !hf_replication_elapsed(&g, g.lead->copy.since_ms, REPEAT_MS))
        return false;
    return g.replicated ? hf_switch_over_for(&g, hf_switchover_target(core, v->i), &reason)
                        : promote_shared(&g, &reason);
}

void hf_propose_companions(struct hf_core *core, struct hf_proposal *proposal)
{
    for (unsigned k = 0; k < core->order_count; k++) {
        struct hf_case v = hf_case_of(core, core->order[k], proposal);
        if (v.state->copy.role == HF_COPY_PRIMARY && hf_member_runs(core, v.i) && switch_over(&v))
            return;
    }
}
