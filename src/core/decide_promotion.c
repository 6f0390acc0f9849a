/*
 * decide_promotion.c - a copy takes the place of its source.
 *
 * Happy path: the primary's disk answers neither its owner nor the node of a safe copy. The primary
 * gives way: every member says that it has neither its address nor a living server. One decision
 * promotes the copy and supersedes the source; when that is on a majority's disks, the copy serves.
 * Failure modes: a node that may have the primary is lost - it is switched off, or has been without
 * quorum for the stated time, and all that it could still commit waits for the copy in vain; the
 * copy is lost first - the primary stays.
 */
#include "base/planted.h"
#include "core/actions.h"
#include "core/decide_copy.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/request.h"

#define MARGIN_MS 2000u   /* beyond the time in which a node without quorum has stopped */
#define CATCH_UP_MS 5000u /* for the replica to apply the last record of a stopped primary */

static bool is_ready(const struct hf_family *f, uint16_t i)
{
    const struct hf_instance_state *one = &f->core->state.instances[i];
    const struct hf_report *report = hf_family_report(f, i);
    bool safe = one->copy.stand == HF_STAND_SAFE ||
                (HF_PLANTED(ANY_COPY_PROMOTED) && one->copy.role == HF_COPY_FOLLOWS);
    return safe && one->wanted && one->goal == HF_GOAL_RUN && one->phase == HF_ONLINE && report &&
           report->phase == HF_ONLINE && !(report->flags & HF_REPORT_NO_PATH);
}

/* An owner that has only just got it has not tried for long enough. */
static bool takes_in_vain(const struct hf_family *f)
{
    struct hf_core *core = f->core;
    uint64_t until = f->lead->since_ms + core->state.spec.cluster.disk_silence_ms + MARGIN_MS;
    if (core->wall_ms >= until || core->wall_ms < f->lead->since_ms)
        return true;
    hf_wake_at(core, core->now_ms + (until - core->wall_ms));
    return false;
}

/* Whether nobody who has it, or had it, knows better than a node that gets no answer of its disk.
 */
static bool none_has_disk(const struct hf_family *f)
{
    const struct hf_instance_state *lead = f->lead;
    const struct hf_report *report = hf_family_report(f, f->leader);
    if (lead->owner == HF_NODE_NONE)
        return lead->copy.disk_bad || lead->phase == HF_STRANDED || lead->phase == HF_FAILED;
    if (!(hf_up_nodes(f->core) & hf_bit(lead->owner)))
        return hf_node_lost(f->core, lead->owner);
    if (!report || (report->phase == HF_ONLINE && !(report->flags & HF_REPORT_NO_PATH)))
        return !report && lead->phase != HF_ONLINE && takes_in_vain(f);
    bool failed = report->status == HF_STEP_DISK_IO || report->status == HF_STEP_DISK_MISSING;
    return report->phase == HF_ONLINE || failed || lead->copy.disk_bad || takes_in_vain(f);
}

/* Every node has tried, and it was the disk that failed. */
static bool is_given_up(const struct hf_family *f)
{
    uint16_t why = f->lead->reason.code;
    return f->lead->owner == HF_NODE_NONE && f->lead->copy.disk_bad && !f->spec->patience_ms &&
           (why == HF_REASON_NO_OWNER_LEFT || why == HF_REASON_TOO_MANY_FAILOVERS);
}

static bool says_gone(const struct hf_family *f, uint16_t i)
{
    return hf_family_copy_says(f, i) & HF_SAID_SOURCE_GONE;
}

bool hf_decide_promotion(const struct hf_family *f)
{
    if (f->lead->copy.role != HF_COPY_PRIMARY || !f->lead->wanted || f->root->unsure)
        return false;
    for (unsigned k = 0; k < f->count; k++) {
        uint16_t i = f->members[k];
        if (i == f->leader || !is_ready(f, i) ||
            !(says_gone(f, i) ? none_has_disk(f) : is_given_up(f)))
            continue;
        struct hf_change change =
            hf_family_change(f->leader, HF_COPY_GIVE_WAY, HF_REASON_GIVES_WAY, i);
        const struct hf_report *report = hf_family_report(f, i);
        change.number = i;
        change.noticed_ms = says_gone(f, i) ? report->noticed_ms : 0;
        return hf_family_propose(f, &change, true);
    }
    return false;
}

/* ---- While the leader gives way ---- */

static uint64_t may_have_it(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    uint64_t nodes = hf_spec_possible(&core->state.spec, &core->state.spec.instances[i]);
    nodes |= state->owner != HF_NODE_NONE ? hf_bit(state->owner) : 0;
    return nodes & hf_state_voters(&core->state);
}

bool hf_promotion_waits_for(const struct hf_core *core, uint16_t i, uint8_t node)
{
    return core->state.instances[i].copy.turn == HF_TURN_GIVES_WAY &&
           may_have_it(core, i) & hf_bit(node);
}

/* A computer whose daemon alone is gone keeps its quorum, and nothing there stops by duty. */
static bool has_stopped(struct hf_core *core, uint8_t n)
{
    if (core->state.nodes[n].fenced || HF_PLANTED(LOST_SOURCE_NOT_AWAITED))
        return true;
    if (!hf_node_lost(core, n))
        return false;
    if (core->quorum.nodes & hf_bit(n))
        return hf_watchdog_missing(core, n) == HF_FENCE_DONE;
    uint64_t since = core->away[n].since_ms;
    since = since > core->quorum_since_ms ? since : core->quorum_since_ms;
    uint64_t until = since + core->state.spec.cluster.quorum_loss_stop_ms + MARGIN_MS;
    uint64_t soon = core->now_ms + HF_TILT_GAP_MS / 2;
    if (core->now_ms < until)
        hf_wake_at(core, until < soon ? until : soon);
    return core->now_ms >= until;
}

static bool has_given_way(const struct hf_family *f)
{
    struct hf_core *core = f->core;
    const struct hf_gave_way *gave = &core->gave_way[f->leader];
    uint64_t up = hf_up_nodes(core), nodes = may_have_it(core, f->leader);
    uint64_t said = gave->order == f->lead->copy.turn_order ? gave->nodes : 0;
    bool all = !(nodes & up & ~said) || HF_PLANTED(SOURCE_NOT_STOPPED);
    for (uint64_t lost = nodes & ~up; lost; lost &= lost - 1)
        all &= has_stopped(core, (uint8_t)__builtin_ctzll(lost));
    return all;
}

/* What a person chose is promoted wherever it starts next. */
static bool is_called_off(const struct hf_family *f)
{
    const struct hf_instance_state *next = &f->core->state.instances[f->lead->copy.successor];
    return !f->lead->copy.asked && (next->phase != HF_ONLINE || !next->wanted);
}

/* Only a start asks the other site: a server that would be promoted in place is stopped. */
static bool let_serve(const struct hf_family *f, const struct hf_change *change)
{
    struct hf_case v = hf_case_of(f->core, change->instance, f->proposal);
    struct hf_reason why = hf_reason_make(HF_REASON_ASKS_SITE);
    hf_propose(f->proposal, change);
    if (f->root->unsure && v.state->owner != HF_NODE_NONE && !HF_PLANTED(PROMOTED_UNASKED))
        hf_case_stop(&v, &why, HF_NODE_NONE, 0);
    return true;
}

static bool promote(const struct hf_family *f)
{
    uint16_t next = f->lead->copy.successor;
    bool safe = f->core->state.instances[next].copy.stand == HF_STAND_SAFE ||
                (f->replicated && f->lead->copy.planned);
    struct hf_change change = hf_family_change(
        next, HF_COPY_PROMOTE, safe ? HF_REASON_PROMOTED : HF_REASON_PROMOTED_UNSAFE, f->leader);
    change.choice =
        hf_reason_make(f->lead->copy.planned ? HF_REASON_FOLLOWS_NOW : HF_REASON_SUPERSEDED);
    change.choice.instance = next;
    change.number = f->replicated && f->lead->copy.planned ? UINT8_MAX : 0;
    change.flags = f->lead->copy.forced ? HF_FLAG_FORCED : 0;
    return f->lead->copy.forced ? let_serve(f, &change) : hf_family_propose(f, &change, false);
}

static bool stay(const struct hf_family *f, enum hf_reason_code code)
{
    struct hf_change change =
        hf_family_change(f->leader, HF_COPY_STAY, code, f->lead->copy.successor);
    return hf_family_propose(f, &change, false);
}

/* The safe set covers only commits that waited for the replica. A switchover must keep the others
 * too, so the replica has to apply the primary's last record. If an older daemon takes part, there
 * are no positions to compare and the safe set alone decides. */
static bool finish_switchover(const struct hf_family *f)
{
    const struct hf_gave_way *gave = &f->core->gave_way[f->leader];
    const struct hf_report *replica = hf_family_report(f, f->lead->copy.successor);
    if (gave->order != f->lead->copy.turn_order)
        return stay(f, HF_REASON_SWITCHOVER_UNDONE);
    if (!gave->position)
        return gave->unverifiable ? promote(f) : stay(f, HF_REASON_SWITCHOVER_UNDONE);
    if (replica &&
        (!(replica->copy_said & HF_SAID_VERIFIES) || replica->copy_position >= gave->position))
        return promote(f);
    if (f->core->now_ms >= gave->position_ms + CATCH_UP_MS)
        return stay(f, HF_REASON_SWITCHOVER_UNDONE);
    hf_wake_at(f->core, gave->position_ms + CATCH_UP_MS);
    return false;
}

bool hf_decide_turn(const struct hf_family *f)
{
    struct hf_change change =
        hf_family_change(f->leader, HF_COPY_GO, HF_REASON_NONE, HF_INSTANCE_NONE);
    if (f->lead->copy.turn == HF_TURN_PROMOTED)
        return hf_family_is_durable(f) && let_serve(f, &change);
    if (is_called_off(f))
        return stay(f, HF_REASON_PROMOTION_OFF);
    if (f->replicated && f->lead->copy.planned) {
        if (hf_node_lost(f->core, hf_member_node(&f->core->state.spec.instances[f->leader])))
            return stay(f, HF_REASON_SWITCHOVER_UNDONE); /* an election follows */
        if (!hf_family_is_durable(f))
            return false; /* the target may have joined the synchronous set only now */
    }
    if (!has_given_way(f))
        return false;
    return f->lead->copy.planned && !HF_PLANTED(SWITCHOVER_UNVERIFIED) ? finish_switchover(f)
                                                                       : promote(f);
}
