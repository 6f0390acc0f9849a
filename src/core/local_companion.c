/*
 * local_companion.c - the services that run beside an instance, where it runs.
 *
 * While it is online a stream keeps them up: the driver starts them, starts again what ends, later
 * each time, and says which are down and which keep failing. That is told to the coordinator
 * (decide_companion.c). They are stopped before the engine; when that must be killed, after it. A
 * restart of the engine in place leaves them alone.
 *
 * With replicas, they run beside the primary once it accepts writes. A member that loses that role
 * always stops, and they stop with it.
 *
 * What was started may run until a stop said that it does not: a daemon that comes back asks its
 * driver, and an instance is not clean on a node where they may still run.
 */
#include "core/local_companion.h"
#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/companion.h"
#include "core/inside.h"
#include "core/local.h"

#define RETRY_MS 5000u
#define LEAST_MS 1000u

static void seen(struct hf_core *core, uint16_t i, uint8_t down, uint8_t failing)
{
    struct hf_local *local = &core->local[i];
    local->report |= !local->companions_known || local->companions_down != down ||
                     local->companions_failing != failing;
    local->companions_known = true;
    local->companions_down = down;
    local->companions_failing = failing;
}

unsigned hf_companion_count(const struct hf_state *state, uint16_t i)
{
    uint8_t role = state->instances[i].copy.role;
    bool replica = role == HF_COPY_FOLLOWS || role == HF_COPY_KEPT;
    return replica && !HF_PLANTED(COMPANIONS_ON_REPLICA)
               ? 0
               : state->spec.instances[hf_copy_root(state, i)].companion_count;
}

/* As in a takeover on shared disks, a stop that has outlasted its timeout is not awaited. */
bool hf_companions_wait(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_instance_state *other = &state->instances[members[k]];
        if (members[k] != i && other->owner != HF_NODE_NONE && state->nodes[other->owner].up &&
            other->goal == HF_GOAL_STOP && other->reason.code != HF_REASON_STOP_HANGS)
            return !HF_PLANTED(COMPANIONS_OVERLAP);
    }
    return false;
}

/* An election does not wait for an isolated primary, whose node needs this long to stop them. */
static bool may_run_on_former(struct hf_core *core, uint16_t i)
{
    const struct hf_state *state = &core->state;
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    uint16_t members[HF_MEMBERS_MAX];
    bool absent = false;
    if (!hf_copy_is_replicated(state, i) || takeover->choice.code != HF_REASON_PROMOTED_IN_PLACE)
        return false;
    for (unsigned k = 1, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_node_state *node =
            &state->nodes[hf_member_node(&state->spec.instances[members[k]])];
        absent |= members[k] == takeover->choice.instance && !node->up && !node->fenced;
    }
    uint64_t at_ms =
        core->local[i].copy.began_ms + state->spec.cluster.quorum_loss_stop_ms + HF_CONTACT_MS;
    if (!absent || core->now_ms >= at_ms || HF_PLANTED(COMPANIONS_IGNORE_ISOLATED))
        return false;
    hf_wake_at(core, at_ms);
    return true;
}

/* Also with an empty list, when there may be some left that the file had before. */
void hf_local_companions(struct hf_core *core, uint16_t i, bool serves)
{
    struct hf_local *local = &core->local[i];
    bool any = hf_companion_count(&core->state, i) || local->companions_up;
    HF_ASSERT(local->phase == HF_ONLINE);
    if (local->companion_id || !any)
        return;
    if ((!serves && !HF_PLANTED(COMPANIONS_BEFORE_PROMOTION)) ||
        (!local->companions_up &&
         (hf_companions_wait(&core->state, i) || may_run_on_former(core, i))))
        return;
    if (core->now_ms < local->companion_retry_ms) {
        hf_wake_at(core, local->companion_retry_ms);
        return;
    }
    local->companions_up = true;
    local->companion_id = hf_emit_step(core, HF_STEP_COMPANIONS, i, 0, 0);
}

void hf_local_companions_seen(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    bool ok = step->status == HF_STEP_OK;
    HF_ASSERT(local->companions_up); /* as it was noted when their stream was begun */
    if (ok)
        seen(core, i, (uint8_t)step->companions_bad, (uint8_t)(step->companions_bad >> 8));
    if (step->more)
        return;
    local->companion_id = 0;
    local->companion_retry_ms = core->now_ms + RETRY_MS;
    if (ok) /* there are none any more */
        local->companions_up = false;
}

/* Nobody looks after them any more; they go on. */
void hf_local_companions_leave(struct hf_core *core, uint16_t i)
{
    hf_emit_cancel(core, &core->local[i].companion_id);
    core->local[i].companion_retry_ms = 0;
}

/* A turn of the stop of an instance. True: it is theirs. Before a gentle stop of the engine they
 * are asked once, and it does not wait for those that cannot be stopped. */
bool hf_local_companions_stop(struct hf_core *core, uint16_t i, uint32_t budget_ms)
{
    struct hf_local *local = &core->local[i];
    HF_ASSERT(local->phase == HF_STOPPING);
    bool engine_first = local->engine_up && (local->kill || local->companions_asked);
    if (!local->companions_up || engine_first || HF_PLANTED(ENGINE_BEFORE_COMPANIONS))
        return false;
    local->companions_asked = true;
    uint32_t part_ms = budget_ms / 4 > LEAST_MS ? budget_ms / 4 : LEAST_MS;
    hf_local_submit(core, i, &local->main, HF_STEP_COMPANIONS_STOP, part_ms);
    return true;
}

/* False: they may still run, and the engine, which they would have kept waiting, is down. */
bool hf_local_companions_stopped(struct hf_core *core, uint16_t i, bool ok)
{
    struct hf_local *local = &core->local[i];
    if (ok) {
        local->companions_up = false;
        seen(core, i, 0, 0);
    }
    return ok || local->engine_up;
}
