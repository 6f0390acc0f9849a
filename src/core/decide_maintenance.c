/* decide_maintenance.c - the coordinator's part of maintenance mode and of requested restarts. */
#include <string.h>

#include "core/decision.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/replication/decide.h"

/* Entering the mode during a failover would discard the proof that a replica has every commit. */
static bool is_in_transition(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *one = &core->state.instances[i];
    if (one->maintenance != HF_MAINTENANCE_OFF)
        return one->maintenance == HF_MAINTENANCE_ENDING;
    if (one->copy.turn != HF_TURN_NONE ||
        (one->owner != HF_NODE_NONE && one->target != HF_NODE_NONE))
        return true;
    if (one->copy.role == HF_COPY_NONE || hf_copy_leader(&core->state, i) != i || !one->wanted)
        return false;
    return one->owner != HF_NODE_NONE &&
           (one->copy.role == HF_COPY_PRIMARY ? !hf_member_runs(core, i)
                                              : hf_copy_is_vacant(&core->state, i));
}

void hf_decide_maintenance(struct hf_core *core, const struct hf_head *head,
                           struct hf_change *change)
{
    const struct hf_state *state = &core->state;
    uint16_t named = head->instance;
    bool on = head->verb == HF_VERB_MAINTENANCE_ON;
    if (named != HF_INSTANCE_NONE &&
        (named >= HF_INSTANCES_MAX || !state->spec.instances[named].name[0])) {
        change->reason = hf_reason_make(HF_REASON_UNKNOWN_INSTANCE);
        return;
    }
    change->instance = named;
    if (!hf_maintenance_differs(state, named, on)) {
        change->type = HF_CHANGE_NOTED;
        change->reason = hf_reason_make(HF_REASON_UNCHANGED);
        return;
    }
    for (uint16_t i = 0; on && i < state->instance_end; i++) {
        if (hf_maintenance_covers(state, named, i) && is_in_transition(core, i)) {
            change->reason = hf_reason_make(HF_REASON_IN_TRANSITION);
            change->reason.instance = i;
            return;
        }
    }
    change->type = HF_CHANGE_MAINTENANCE;
    change->phase = on ? HF_MAINTENANCE_ON : HF_MAINTENANCE_ENDING;
    change->reason = hf_reason_make(on ? HF_REASON_MAINTENANCE_ON : HF_REASON_MAINTENANCE_OFF);
}

static struct hf_change restart_change(const struct hf_case *v, enum hf_reason_code code)
{
    struct hf_change change = hf_case_change(v, HF_CHANGE_RESTART, code);
    change.node = v->state->owner;
    change.noticed_ms = v->core->wall_ms;
    return change;
}

void hf_decide_restart(const struct hf_case *v, struct hf_change *change)
{
    const struct hf_state *state = &v->core->state;
    const struct hf_report *report = hf_member_report(v->core, v->i);
    uint8_t phase = v->state->phase;
    bool settled = report && report->phase == phase && v->state->goal == HF_GOAL_RUN &&
                   (phase == HF_ONLINE || phase == HF_FAILED) &&
                   v->state->maintenance != HF_MAINTENANCE_ENDING &&
                   state->instances[hf_copy_leader(state, v->i)].copy.turn == HF_TURN_NONE;
    if (v->state->owner == HF_NODE_NONE || !v->state->wanted)
        change->reason = hf_reason_make(HF_REASON_IS_OFFLINE);
    else if (!settled || hf_copy_is_vacant(state, v->i))
        change->reason = hf_reason_make(HF_REASON_IN_TRANSITION);
    else
        *change = restart_change(v, HF_REASON_REQUESTED_RESTART);
}

/* An owner must first report whether the server can be supervised as it is. */
static bool end_maintenance(const struct hf_case *v, const struct hf_report *report)
{
    bool runs = v->state->owner != HF_NODE_NONE && v->state->goal == HF_GOAL_RUN;
    bool online = runs && report && report->phase == HF_ONLINE;
    if (runs && !report && !hf_node_lost(v->core, v->state->owner))
        return false;
    if (online && !(report->flags & (HF_REPORT_SUPERVISED | HF_REPORT_NEEDS_RESTART)))
        return false;
    struct hf_change change = hf_case_change(v, HF_CHANGE_MAINTENANCE, HF_REASON_NONE);
    change.phase = HF_MAINTENANCE_OFF;
    bool failed = runs && report && report->phase == HF_FAILED;
    if (failed || (online && report->flags & HF_REPORT_NEEDS_RESTART)) {
        struct hf_change restart = restart_change(v, HF_REASON_MAINTENANCE_OFF);
        hf_propose(v->proposal, &restart);
    }
    hf_propose(v->proposal, &change);
    return true;
}

/* The disks stay mounted, so that the administrator can fix the cause. */
static void record_failure(const struct hf_case *v, const struct hf_report *report)
{
    struct hf_change change = hf_case_change(v, HF_CHANGE_PHASE, HF_REASON_NONE);
    change.phase = HF_FAILED;
    change.reason = hf_reason_node(hf_failure_code(report), v->state->owner);
    change.reason.number = v->spec->health.timeout_ms;
    memcpy(change.text, report->text, sizeof(change.text));
    if (v->state->phase != HF_FAILED)
        hf_propose(v->proposal, &change);
}

bool hf_case_maintenance(const struct hf_case *v)
{
    if (!hf_in_maintenance(&v->core->state, v->i))
        return false;
    const struct hf_report *report = hf_member_report(v->core, v->i);
    uint8_t owner = v->state->owner;
    if (v->state->maintenance == HF_MAINTENANCE_ENDING && end_maintenance(v, report))
        return true;
    if (owner == HF_NODE_NONE)
        return true;
    /* If only the daemon is gone, the server keeps running and the next daemon adopts it. */
    if (!(hf_up_nodes(v->core) & hf_bit(owner)))
        return v->core->quorum.nodes & hf_bit(owner) && !v->core->state.nodes[owner].fenced;
    if (!report || report->phase != HF_FAILED || v->state->goal != HF_GOAL_RUN || !v->state->wanted)
        return false;
    record_failure(v, report);
    return true;
}
