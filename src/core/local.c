/*
 * local.c - what this node runs, brought to where the state wants it.
 *
 * Level-triggered: each time, what the state says of an instance is compared with what is held
 * here, and the next step is asked for. Happy path: assigned -> reservation -> file system and
 * address side by side -> engine -> online, watched. Duties that need no decision: a node whose key
 * is gone kills the instance; a node without quorum stops it before the promised time; what belongs
 * to another owner now is removed.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/early.h"
#include "core/heartbeat.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/local_companion.h"
#include "core/local_health.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/operation/decide.h"
#include "core/path.h"
#include "core/preparation.h"
#include "core/replication/failsafe.h"
#include "core/replication/local.h"
#include "core/size.h"

#define UNREACHED_STOP_MS 4000u /* for stopping what no client reaches, at most */
#define ACQUIRE_MS 10000u

enum want {
    WANT_HOLD, /* leave it as it is */
    WANT_RUN,
    WANT_STOP,  /* gently */
    WANT_DUTY,  /* gently at first, within the promised time */
    WANT_CLEAR, /* it is not ours any more: kill and remove */
};

bool hf_local_holds_disk(const struct hf_local *local)
{
    return local->acquired || local->mounted || local->engine_up || local->companions_up ||
           local->main.id;
}

bool hf_local_holds(const struct hf_local *local)
{
    return hf_local_holds_disk(local) || local->address_up || local->side.id;
}

bool hf_local_may_hold(const struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_local *local = &core->local[i];
        if (hf_local_holds(local) || (core->state.spec.instances[i].name[0] && !local->inspected))
            return true;
    }
    return false;
}

/* A start goes on only from what is surely there; what has stopped holds nothing. */
bool hf_local_in_order(const struct hf_local *local)
{
    static const uint8_t needed[HF_PHASE_COUNT] = {
        [HF_MOUNTING] = HF_DONE_ACQUIRE,
        [HF_RECOVERING] = HF_DONE_ACQUIRE | HF_DONE_MOUNT | HF_DONE_ADDRESS,
        [HF_ONLINE] = HF_DONE_ALL,
    };
    return (local->done & needed[local->phase]) == needed[local->phase];
}

void hf_local_move(struct hf_core *core, uint16_t i, enum hf_trigger trigger)
{
    struct hf_local *local = &core->local[i];
    enum hf_phase to;
    bool known = hf_lifecycle_next((enum hf_phase)local->phase, trigger, &to);
    HF_ASSERT(known);
    local->phase = (uint8_t)to;
    local->report = true;
    HF_ASSERT(hf_local_in_order(local));
}

/* What a step may leave here is noted before it is asked for: nobody can lose sight of it. */
static void check_noted(const struct hf_local *local, enum hf_step step)
{
    HF_ASSERT(step != HF_STEP_ACQUIRE || local->acquired);
    HF_ASSERT(step != HF_STEP_MOUNT || local->mounted);
    HF_ASSERT(step != HF_STEP_ADDRESS_UP || local->address_up);
    HF_ASSERT(step != HF_STEP_ENGINE_START || local->engine_up);
}

void hf_local_submit(struct hf_core *core, uint16_t i, struct hf_lane *lane, enum hf_step step,
                     uint32_t deadline_ms)
{
    bool address =
        step == HF_STEP_ADDRESS_UP || step == HF_STEP_ADDRESS_DOWN || step == HF_STEP_ANNOUNCE;
    HF_ASSERT(lane == (address ? &core->local[i].side : &core->local[i].main));
    HF_ASSERT(!lane->id);
    check_noted(&core->local[i], step);
    lane->id = hf_emit_step(core, step, i, deadline_ms, 0);
    lane->step = (uint8_t)step;
    lane->since_ms = core->now_ms;
}

void hf_local_fail(struct hf_core *core, uint16_t i, uint8_t status, const char *text)
{
    struct hf_local *local = &core->local[i];
    enum hf_phase to;
    if (!hf_lifecycle_next((enum hf_phase)local->phase, HF_FAIL, &to))
        return;
    if (local->phase == HF_ONLINE && status != HF_STEP_KEY_LOST && hf_local_unsupervised(core, i) &&
        status != HF_STEP_ADDRESS)
        return;
    local->was_online = local->phase == HF_ONLINE;
    local->status = status;
    local->event_wall_ms = core->wall_ms;
    hf_keep_text(local->text, text);
    hf_local_unwatch(core, i);
    hf_emit_cancel(core, &local->resize_id);
    local->announce_ms = 0;
    hf_local_move(core, i, HF_FAIL);
}

uint64_t hf_local_duty_starts(const struct hf_core *core)
{
    return core->quorum_lost_ms + core->state.spec.cluster.quorum_loss_stop_ms / 2;
}

static bool duty_to_stop(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint32_t limit = core->state.spec.cluster.quorum_loss_stop_ms;
    if (!core->quorum_lost_ms || !hf_local_holds(local) || HF_PLANTED(SERVE_WITHOUT_QUORUM))
        return false;
    uint64_t since = hf_failsafe_duty_since(core, i);
    if (since == UINT64_MAX)
        return false;
    if (core->now_ms < since + limit / 2) {
        hf_wake_at(core, since + limit / 2);
        return false;
    }
    local->stop_by_ms = since + limit;
    uint64_t kill_at = since + limit * 3ull / 4;
    if (core->now_ms >= kill_at)
        local->kill = true;
    else
        hf_wake_at(core, kill_at);
    return true;
}

/* An operation must still be able to finish or undo its work on a member that it holds. */
static bool is_superseded(const struct hf_core *core, uint16_t i)
{
    return hf_site_yields(core, i) && (core->local[i].engine_up || !hf_is_held(&core->state, i));
}

static enum want want_of(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    if (local->fenced || (is_superseded(core, i) && local->phase != HF_OFFLINE))
        return WANT_CLEAR;
    if (!(HF_PLANTED(MAINTENANCE_UNFENCED) && state->maintenance) && duty_to_stop(core, i))
        return WANT_DUTY;
    if (!core->synced_self)
        return WANT_HOLD;
    bool stops = state->owner == core->config.node && state->goal == HF_GOAL_STOP;
    if (!stops && hf_local_copy_usurps(core, i))
        return WANT_CLEAR;
    if (hf_early(core, i) && local->phase != HF_FAILED && local->phase != HF_STOPPING)
        return WANT_RUN;
    bool mine = state->owner == core->config.node;
    /* Of another generation: also a start that failed, or waits for its disk and holds nothing. */
    bool idle = local->phase == HF_OFFLINE && !hf_local_holds_disk(local);
    bool current = local->generation == state->generation || idle;
    bool shut = hf_path_shut(&core->state.nodes[core->config.node]) &&
                core->state.spec.instances[i].disk_count;
    if (!mine || !current || shut)
        return hf_local_holds_disk(local) || local->phase != HF_OFFLINE ? WANT_CLEAR : WANT_HOLD;
    if (state->goal == HF_GOAL_STOP)
        return WANT_STOP;
    if (core->shutting_down && hf_failsafe_is_replica(core, i))
        return idle ? WANT_HOLD : WANT_STOP;
    /* What it began early was decided, perhaps while it was away: then only a snapshot tells. */
    if (local->early.generation == state->generation)
        local->ordered = state->generation;
    if (local->ordered == state->generation)
        return WANT_RUN;
    /* Ours, but not to be begun or gone on with here: what is left of it is removed, then it starts
     * anew. */
    bool left = local->phase == HF_ACQUIRING || (local->phase == HF_OFFLINE && !idle) ||
                local->inherited ||
                (local->phase == HF_FAILED && local->attempt != state->attempt &&
                 !HF_PLANTED(FAILED_INSPECTION_STAYS));
    return left ? WANT_CLEAR : WANT_HOLD;
}

static void begin(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    bool early = hf_early(core, i);
    HF_ASSERT(local->inspected && hf_may_act(core));
    HF_ASSERT(early || state->owner == core->config.node);
    local->generation = early ? local->early.generation : state->generation;
    local->attempt = early ? 0 : state->attempt;
    if (!early)
        local->early.generation = 0;
    local->done = 0;
    local->was_online = local->kill = local->unclean = local->duty = false;
    local->status = HF_STEP_OK;
    local->found_generation = 0;
    local->key = 0;
    local->handover_ms = local->stop_by_ms = local->retry_ms = 0;
    local->companions_down = local->companions_failing = 0;
    local->companions_known = false;
    local->copy.addresses = HF_ADDRESSES_HELD;
    memset(local->timings, 0, sizeof(local->timings));
    memset(local->text, 0, sizeof(local->text));
    hf_local_move(core, i, HF_START);
    local->acquired = true;
    if (HF_PLANTED(MOUNT_WITHOUT_KEY)) {
        local->done |= HF_DONE_ACQUIRE;
        hf_local_move(core, i, HF_ACQUIRED);
        return;
    }
    hf_local_submit(core, i, &local->main, HF_STEP_ACQUIRE, ACQUIRE_MS);
}

static void engine_start(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    HF_ASSERT(local->phase == HF_RECOVERING && hf_may_act(core));
    if (!HF_PLANTED(HOLD_LOST_AT_START) && hf_local_hold(core, i))
        return;
    if (hf_site_holds(core, i, false))
        return;
    local->report |= !local->engine_up;
    local->engine_up = true;
    local->done &= (uint8_t)~HF_DONE_ENGINE;
    local->size = hf_size_number(&core->state, i, hf_local_degraded(core, i));
    local->size_hash = local->resize_ms = 0;
    hf_local_submit(core, i, &local->main, HF_STEP_ENGINE_START,
                    core->state.spec.instances[i].start_timeout_ms);
}

/* File systems and address come up side by side; the engine follows when both are there. */
static void mounting(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    if (!hf_copy_has_address(&core->state, i))
        local->done |= HF_DONE_ADDRESS;
    HF_ASSERT(local->phase == HF_MOUNTING);
    HF_ASSERT(local->acquired);           /* I8: the old owner is cut off */
    if (core->now_ms < local->retry_ms) { /* a volume has not appeared yet */
        hf_wake_at(core, local->retry_ms);
    } else if (!(local->done & HF_DONE_MOUNT) && !local->main.id) {
        local->mounted = true;
        hf_local_submit(core, i, &local->main, HF_STEP_MOUNT, spec->start_timeout_ms);
    }
    if (!(local->done & HF_DONE_ADDRESS) && !local->side.id) {
        local->address_before = local->address_up;
        local->address_up = true;
        hf_local_submit(core, i, &local->side, HF_STEP_ADDRESS_UP,
                        hf_spec_address_timeout_ms(&core->state.spec, i));
    }
    uint8_t both = HF_DONE_MOUNT | HF_DONE_ADDRESS;
    if ((local->done & both) != both || hf_local_stamp_waits(core, i))
        return;
    hf_local_move(core, i, HF_MOUNTED);
    engine_start(core, i);
}

static void restart(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    uint8_t base = HF_DONE_ACQUIRE | HF_DONE_MOUNT | HF_DONE_ADDRESS;
    HF_ASSERT(local->phase == HF_FAILED && state->owner == core->config.node);
    bool readdressed = /* a promoted copy: that may fail yet */
        local->done & HF_DONE_ADDRESS && local->side.id && local->side.step == HF_STEP_ADDRESS_UP;
    if (state->attempt == local->attempt || local->main.id || readdressed)
        return;
    local->attempt = state->attempt;
    local->report = true;
    if ((local->done & base) != base)
        return; /* it says "failed" of the new attempt as well */
    memset(local->timings, 0, sizeof(local->timings));
    local->status = HF_STEP_OK;
    local->early.generation = 0;
    memset(local->text, 0, sizeof(local->text));
    hf_local_move(core, i, HF_RESTART);
    engine_start(core, i);
}

static void announce(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    if (!local->announce_ms)
        return;
    if (core->now_ms < local->announce_ms) {
        hf_wake_at(core, local->announce_ms);
        return;
    }
    if (!local->side.id)
        hf_local_submit(core, i, &local->side, HF_STEP_ANNOUNCE,
                        hf_spec_address_timeout_ms(&core->state.spec, i));
    uint64_t gap = (uint64_t)HF_ANNOUNCE_MS << local->announces;
    local->announces++;
    local->announce_ms = local->announces < HF_ANNOUNCES ? core->now_ms + gap : 0;
    if (local->announce_ms)
        hf_wake_at(core, local->announce_ms);
}

/* A node that has just started may not have found its disks yet. */
static void acquire_again(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    if (local->main.id || !local->retry_ms)
        return;
    if (hf_early(core, i)) { /* the old owner may write again: nothing is begun on old signs */
        local->early.generation = 0;
        hf_wake_at(core, core->now_ms);
        return;
    }
    if (!hf_may_act(core))
        return; /* whatever makes it able to act is an event */
    if (core->now_ms < local->retry_ms) {
        hf_wake_at(core, local->retry_ms);
        return;
    }
    local->retry_ms = 0;
    local->acquired = true;
    hf_local_submit(core, i, &local->main, HF_STEP_ACQUIRE, ACQUIRE_MS);
}

static void run_online(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    if (hf_local_hold(core, i) || hf_local_restart_requested(core, i))
        return;
    bool serves = hf_local_copy_run(core, i);
    if (serves && local->attempt != core->state.instances[i].attempt && !hf_early(core, i)) {
        local->attempt = core->state.instances[i].attempt; /* adopted: it runs already */
        local->report = true;
    }
    announce(core, i);
    hf_local_size(core, i);
    hf_local_stamp_run(core, i);
    hf_local_health(core, i);
    if (local->phase == HF_ONLINE)
        hf_local_companions(core, i, serves);
}

static void run(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    switch ((enum hf_phase)local->phase) {
    case HF_OFFLINE:
        if (hf_may_act(core) && !local->main.id && !local->side.id && !is_superseded(core, i))
            begin(core, i);
        return;
    case HF_MOUNTING:
        if (hf_may_act(core))
            mounting(core, i);
        return;
    case HF_ONLINE:
        run_online(core, i);
        return;
    case HF_FAILED:
        if (hf_may_act(core))
            restart(core, i);
        return;
    case HF_STOPPING:
        hf_local_stop(core, i, false, core->state.spec.instances[i].stop_timeout_ms);
        return;
    case HF_ACQUIRING:
        acquire_again(core, i);
        return;
    case HF_RECOVERING:
        if (!HF_PLANTED(HOLD_LOST_AT_START) && hf_local_hold(core, i))
            return;
        if (!local->main.id && hf_may_act(core)) /* a requested restart has stopped the server */
            engine_start(core, i);
        return;
    case HF_STRANDED:
    case HF_PHASE_COUNT:
        return;
    }
}

/* Nobody reaches it here any more: its clients wait until it is up elsewhere, so a recovery there
 * is better than a long checkpoint here. */
static uint32_t stop_budget(const struct hf_core *core, uint16_t i)
{
    uint32_t budget_ms = core->state.spec.instances[i].stop_timeout_ms;
    uint32_t promised_ms = core->state.spec.cluster.quorum_loss_stop_ms;
    if (core->local[i].unseen && budget_ms > promised_ms)
        return promised_ms;
    bool unreached = core->state.instances[i].reason.code == HF_REASON_NETWORK_LOST;
    return unreached && budget_ms > UNREACHED_STOP_MS ? UNREACHED_STOP_MS : budget_ms;
}

static void run_to(struct hf_core *core, uint16_t i, enum want want)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    uint32_t budget = stop_budget(core, i);
    switch (want) {
    case WANT_HOLD:
        if (local->phase == HF_STOPPING)
            hf_local_stop(core, i, false, budget);
        else if (local->phase == HF_ONLINE)
            hf_local_health(core, i);
        break;
    case WANT_RUN:
        run(core, i);
        break;
    case WANT_STOP: {
        /* It never began: say that it is stopped. Its address may be here from the time before. */
        if (local->generation != state->generation && !hf_local_holds_disk(local)) {
            local->generation = state->generation;
            local->report = true;
        }
        bool moves = state->target != HF_NODE_NONE && state->target != core->config.node;
        /* An agent's stop could undo the next owner's start, so the two must not overlap. */
        hf_local_stop(core, i, moves && !hf_spec_uses_address_agent(&core->state.spec, i), budget);
        break;
    }
    case WANT_DUTY:
        HF_ASSERT(local->stop_by_ms);
        local->early.generation = 0;
        local->duty |= local->phase == HF_ONLINE;
        local->ordered = 0;
        hf_local_stop(core, i, false, core->state.spec.cluster.quorum_loss_stop_ms / 4);
        break;
    case WANT_CLEAR:
        local->early.generation = 0;
        local->ordered = local->ordered == state->generation ? local->ordered : 0;
        if (local->fenced)
            local->ordered = 0;
        local->kill = true;
        hf_local_stop(core, i, false, budget);
        break;
    }
    hf_local_handover(core, i);
}

void hf_local_run(struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        struct hf_local *local = &core->local[i];
        /* No node reports on a removed instance, so the next one in this slot would never start. */
        if (!core->state.spec.instances[i].name[0] && core->synced_self) {
            core->unclean[i] = 0;
            core->reports[i].site = (struct hf_site_view){0};
            core->service[i] = (struct hf_service){0};
            hf_emit_cancel(core, &core->preparation[i].id);
            core->preparation[i] = (struct hf_preparation){0};
        }
        if (!core->state.spec.instances[i].name[0] && !hf_local_holds(local)) {
            hf_heir_watch(core, i); /* there is none any more */
            hf_emit_cancel(core, &local->site.id);
            if (local->inspected)
                memset(local, 0, sizeof(*local));
            continue;
        }
        if (core->out->count > HF_ACTIONS_MAX - 64) {
            hf_wake_at(core, core->now_ms);
            return;
        }
        if (!hf_local_inspected(core, i))
            continue;
        run_to(core, i, want_of(core, i));
        hf_preparation_run(core, i);
        hf_failsafe_run(core, i);
        hf_local_maintenance(core, i);
        hf_site_run(core, i);
        hf_heir_watch(core, i);
    }
}

void hf_local_assigned(struct hf_core *core, const struct hf_change *change)
{
    HF_ASSERT(change->instance < HF_INSTANCES_MAX);
    struct hf_local *local = &core->local[change->instance];
    if (change->node != core->config.node)
        return;
    local->ordered = change->generation;
    local->ordered_ms = core->now_ms;
    local->report |= local->early.generation == change->generation; /* it runs already */
    /* Only an owner's report counts. */
    local->report |= hf_site_yields(core, change->instance) && !HF_PLANTED(SITE_YIELD_UNTOLD);
    /* Same owner, later generation: what failed is forgotten, what is held is kept or removed. */
    if (local->phase == HF_FAILED && !hf_local_holds_disk(local))
        local->phase = HF_OFFLINE;
}

/*
 * Whoever had the quorum meanwhile may have started it, and waited only until this node had stopped
 * by duty. What holds nothing has nothing to stop: an assignment that was not begun, or that waits
 * for its disk, ends here instead. The coordinator hears that it is offline, and decides anew.
 */
void hf_local_back(struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        struct hf_local *local = &core->local[i];
        bool waits = local->phase == HF_OFFLINE || local->phase == HF_ACQUIRING;
        if (!waits || hf_local_holds_disk(local) || core->now_ms < hf_local_duty_starts(core))
            continue;
        local->early.generation = 0;
        uint64_t until = local->ordered_ms + core->state.spec.cluster.quorum_loss_stop_ms / 2;
        if (!local->ordered || core->now_ms < until)
            continue; /* it was told just now, before it heard of the quorum */
        local->ordered = 0;
        local->report = true;
    }
}
