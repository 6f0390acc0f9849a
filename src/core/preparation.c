/* preparation.c - asks for the preparation of a planned stop, and carries it out. */
#include "core/preparation.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/decision.h"
#include "core/maintenance.h"
#include "core/node_set.h"
#include "core/replication/decide.h"

#define ASK_MS (4 * HF_SILENT_MS) /* a request ends unless the stop is wanted again by then */
#define FRESH_MS HF_STALL_MS      /* the owner prepares again while the stop is delayed */

static bool is_serving(const struct hf_state *state, uint16_t i)
{
    return state->instances[i].phase == HF_ONLINE && state->instances[i].goal == HF_GOAL_RUN;
}

/* ---- On the coordinator ---- */

static bool ask(struct hf_core *core, uint16_t i)
{
    const struct hf_report *report = hf_member_report(core, i);
    if (!report || !(report->flags & HF_REPORT_PREPARES) || !is_serving(&core->state, i) ||
        HF_PLANTED(STOP_UNPREPARED))
        return true;
    core->local[i].report |= !core->preparation[i].asks_until_ms;
    core->preparation[i].asks_until_ms = core->now_ms + ASK_MS;
    hf_wake_at(core, core->now_ms + ASK_MS / 4);
    return report->flags & HF_REPORT_PREPARED;
}

/* The successor comes last, because the checkpoint adds to the log that it has to apply. */
bool hf_stop_is_prepared(struct hf_core *core, uint16_t i, uint16_t successor)
{
    if (core->state.instances[i].copy.role == HF_COPY_FOLLOWS)
        return true;
    return ask(core, i) && (successor == HF_INSTANCE_NONE || ask(core, successor));
}

bool hf_move_is_prepared(const struct hf_case *v)
{
    bool all = true;
    for (unsigned k = 0; k < v->core->order_count; k++) {
        if (hf_case_goes_along(v, v->core->order[k]))
            all &= hf_stop_is_prepared(v->core, v->core->order[k], HF_INSTANCE_NONE);
    }
    return all;
}

bool hf_command_is_held(struct hf_core *core, const struct hf_queued *queued,
                        struct hf_change *change)
{
    uint16_t i = change->instance;
    bool switches = change->type == HF_CHANGE_COPY && change->phase == HF_COPY_GIVE_WAY &&
                    change->flags & HF_FLAG_PLANNED;
    if (!switches && change->type != HF_CHANGE_GOAL_STOP && change->type != HF_CHANGE_RESTART)
        return false;
    if (core->preparation[i].interrupted_ms > queued->since_ms) {
        *change = hf_change_make(HF_CHANGE_REFUSED, HF_REASON_IN_TRANSITION);
        change->instance = change->reason.instance = i;
        return false;
    }
    if (change->type == HF_CHANGE_GOAL_STOP) {
        const struct hf_case v = hf_case_of(core, i, NULL);
        return !hf_move_is_prepared(&v);
    }
    return !hf_stop_is_prepared(core, i, switches ? (uint16_t)change->number : HF_INSTANCE_NONE);
}

/* ---- On every node ---- */

bool hf_stop_advances(const struct hf_core *core, uint16_t i)
{
    return core->preparation[i].askers || (core->state.instances[i].goal == HF_GOAL_STOP &&
                                           core->reports[i].flags & HF_REPORT_ADVANCES &&
                                           core->now_ms < core->stop_since_ms[i] + HF_STALL_MS);
}

uint32_t hf_core_stop_waits_ms(const struct hf_core *core, uint16_t instance)
{
    const struct hf_state *state = &core->state;
    uint16_t members[HF_MEMBERS_MAX];
    uint32_t least_ms = hf_stop_advances(core, instance) ? 0 : HF_STOP_NOT_COMING;
    if (!hf_copy_is_replicated(state, instance) || hf_copy_leader(state, instance) != instance)
        return least_ms;
    for (unsigned k = 1, count = hf_copy_members(state, instance, members); k < count; k++) {
        uint16_t i = members[k];
        uint32_t ms = hf_member_backlog_ms(core, i);
        if (ms >= HF_BACKLOG_LONG_MS && ms < least_ms && hf_copy_may_vote(state, i) &&
            hf_member_runs(core, i) &&
            !(core->reports[i].copy_said & (HF_SAID_REPLAY_PAUSED | HF_SAID_NO_REPLAY)))
            least_ms = ms;
    }
    return least_ms;
}

static bool can_prepare(const struct hf_core *core, uint16_t i)
{
    return core->config.prepares && core->local[i].phase == HF_ONLINE &&
           !hf_in_maintenance(&core->state, i);
}

static void run_here(struct hf_core *core, uint16_t i)
{
    struct hf_preparation *own = &core->preparation[i];
    if (!can_prepare(core, i))
        hf_emit_cancel(core, &own->id);
    if (!can_prepare(core, i) || !own->askers) {
        core->local[i].report |= own->done_ms != 0;
        own->done_ms = 0;
    } else if (own->done_ms && core->now_ms < own->done_ms + FRESH_MS) {
        hf_wake_at(core, own->done_ms + FRESH_MS);
    } else if (!own->id) {
        own->id = hf_emit_step(core, HF_STEP_PREPARE, i,
                               core->state.spec.instances[i].stop_timeout_ms, 0);
    }
}

void hf_preparation_run(struct hf_core *core, uint16_t i)
{
    struct hf_preparation *own = &core->preparation[i];
    if (own->askers && !is_serving(&core->state, i))
        own->interrupted_ms = core->now_ms;
    if (core->now_ms < own->asks_until_ms && is_serving(&core->state, i)) {
        hf_wake_at(core, own->asks_until_ms);
    } else {
        core->local[i].report |= own->asks_until_ms != 0;
        own->asks_until_ms = 0;
    }
    run_here(core, i);
}

/* A preparation that fails or stalls does not prevent the stop. */
void hf_preparation_replied(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_preparation *own = &core->preparation[i];
    if (step->more)
        return;
    core->local[i].report |= !own->done_ms;
    own->id = 0;
    own->done_ms = core->now_ms;
}

uint32_t hf_preparation_flags(const struct hf_core *core, uint16_t i)
{
    const struct hf_preparation *own = &core->preparation[i];
    bool advances =
        (core->local[i].phase == HF_STOPPING || hf_is_held(&core->state, i)) && own->advanced;
    return (can_prepare(core, i) ? HF_REPORT_PREPARES : 0) |
           (own->asks_until_ms ? HF_REPORT_ASKS : 0) | (own->done_ms ? HF_REPORT_PREPARED : 0) |
           (advances ? HF_REPORT_ADVANCES : 0);
}

void hf_preparation_told(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    uint16_t i = report->instance;
    struct hf_preparation *own = &core->preparation[i];
    own->askers &= ~hf_bit(node);
    own->askers |= report->flags & HF_REPORT_ASKS ? hf_bit(node) : 0;
    if (core->state.instances[i].owner == node && report->flags & HF_REPORT_ADVANCES &&
        !HF_PLANTED(SLOW_STOP_ABORTED))
        core->stop_since_ms[i] = core->now_ms;
}
