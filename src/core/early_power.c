/*
 * early_power.c - a takeover that begins before it is decided where no reservation fences: the heir
 * has the dead owner switched off first.
 *
 * Happy path: the state names this node (decide_heir.c); everything that the owner runs has
 * stopped writing its heartbeat, the owner answers nobody, and the others answer this node; a fence
 * agent says that the owner is off, and the takeover begins (early.c).
 * Failure modes: the membership changes meanwhile - the coordinator has this node go on with it; a
 * sign of life comes back, quorum is lost - the agent is stopped; it fails - the coordinator does
 * it all again in a moment. It is told in any case how far it came: whoever was switched off so is
 * switched on again.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/early.h"
#include "core/heartbeat.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/power.h"
#include "core/shot.h"

#define SETTLED_MS 2000u /* so old is known to all who may decide without this node */
#define REST_MS 10000u   /* between two attempts at one node */

static bool is_named(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    return core->state.spec.instances[i].name[0] && state->heir == core->config.node &&
           !state->heir_over;
}

bool hf_early_permitted(const struct hf_core *core, uint16_t i)
{
    return hf_spec_reserves(&core->state.spec, i) || is_named(core, i);
}

bool hf_early_settled(const struct hf_core *core, uint16_t i)
{
    return hf_spec_reserves(&core->state.spec, i) ||
           (is_named(core, i) && core->now_ms >= core->local[i].heir.named_ms + SETTLED_MS);
}

uint64_t hf_heir_yields(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_local *local = &core->local[i];
    bool yields = state->heir == core->config.node && state->heir_over && local->inspected &&
                  local->phase == HF_OFFLINE && !hf_local_holds(local);
    return yields ? state->heir_order : 0;
}

/* So long a sign of death is one: they are repeated many times an interval. */
static uint64_t fresh_ms(const struct hf_core *core)
{
    return 3ull * core->state.spec.cluster.heartbeat_ms;
}

/* Every instance that it has, not only those that would come here: one that writes is life. */
static bool is_silent(const struct hf_core *core, uint8_t owner)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_heir_watch *heir = &core->local[i].heir;
        if (!core->state.spec.instances[i].name[0] || core->state.instances[i].owner != owner)
            continue;
        if (!heir->id || !heir->dead_ms || core->now_ms > heir->dead_ms + fresh_ms(core))
            return HF_PLANTED(OTHER_DISK_IGNORED) && heir->id;
    }
    return true;
}

/* Whether those who answer are enough to go on with, without the owner; the witness's vote is what
 * there is beyond those of the nodes. */
static bool has_prospects(const struct hf_core *core, uint32_t answer)
{
    const struct hf_event_quorum *quorum = &core->quorum;
    unsigned nodes = hf_count_bits(quorum->nodes);
    unsigned witness = quorum->votes > nodes ? quorum->votes - nodes : 0;
    return 1 + answer + witness > quorum->expected / 2;
}

static bool may_shoot(struct hf_core *core, uint8_t owner, uint32_t answer)
{
    const struct hf_shot *shot = &core->shot[owner];
    bool any = false;
    if (shot->id || core->now_ms < shot->rest_ms || !hf_may_act(core) ||
        !has_prospects(core, answer) || !hf_power_at_once(core, owner, core->config.node) ||
        !is_silent(core, owner))
        return false;
    for (uint16_t i = 0; i < core->state.instance_end && !any; i++)
        any = core->state.instances[i].owner == owner && is_named(core, i) &&
              hf_early_may_begin(core, i);
    return any;
}

static void shoot(struct hf_core *core, uint8_t owner, uint32_t silent_ms)
{
    uint8_t level = hf_power_level(core, owner);
    const struct hf_agent_spec *agent = hf_spec_agent(&core->state.spec.cluster, level);
    HF_ASSERT(agent && owner != core->config.node && !core->shot[owner].id);
    struct hf_action *action = hf_emit(core, HF_ACTION_STEP);
    action->step = HF_STEP_POWER_OFF;
    action->generation = level;
    action->deadline_ms = agent->timeout_ms;
    action->id = ++core->next_id << 16 | HF_INSTANCE_NONE;
    action->instance = HF_INSTANCE_NONE;
    action->reason = hf_reason_node(HF_REASON_POWER_BEGINS, owner);
    action->reason.node2 = core->config.node;
    core->shot[owner] = (struct hf_shot){.id = action->id,
                                         .seen_ms = core->now_ms,
                                         .rest_ms = core->now_ms + REST_MS,
                                         .silent_ms = silent_ms,
                                         .level = level,
                                         .again = core->shot[owner].done};
}

void hf_shot_consider(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_heir_watch *heir = &core->local[i].heir;
    HF_ASSERT(heir->owner < HF_NODES_MAX && heir->owner != core->config.node);
    heir->dead_ms = core->now_ms;
    core->shot[heir->owner].seen_ms = core->now_ms;
    if (may_shoot(core, heir->owner, step->generation))
        shoot(core, heir->owner, (uint32_t)step->silent_ms);
}

static void ended(struct hf_shot *shot, uint8_t status)
{
    shot->id = 0;
    shot->done = shot->report = true;
    shot->status = status;
}

void hf_shot_seen(struct hf_core *core, const struct hf_event_step *step)
{
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        struct hf_shot *shot = &core->shot[n];
        if (!shot->id || shot->id != step->id || step->more)
            continue;
        /* One that was stopped may have switched it off all the same. */
        bool ours = shot->again && step->status == HF_STEP_OFF_ALREADY;
        ended(shot, ours ? (uint8_t)HF_STEP_OK : step->status);
        bool off = step->status == HF_STEP_OK || step->status == HF_STEP_OFF_ALREADY;
        for (uint16_t i = 0;
             i < core->state.instance_end && (off || HF_PLANTED(HEIR_WITHOUT_FENCE)); i++) {
            if (core->state.instances[i].owner == n && is_named(core, i))
                hf_early_begin(core, i, shot->silent_ms);
        }
    }
}

/* What was begun early becomes the attempt that was decided. */
bool hf_shot_adopt(struct hf_core *core, uint8_t n, struct hf_power_work *work)
{
    struct hf_shot *shot = &core->shot[n];
    HF_ASSERT(work->order && !work->id); /* decided, and not begun */
    if (!shot->id || shot->level != core->state.nodes[n].power_level)
        return false;
    work->id = shot->id;
    work->again = shot->again;
    work->begun = work->order;
    shot->id = 0;
    return true;
}

/* The others have not decided yet that it is lost, or want this node to go on. */
static bool is_open(const struct hf_core *core, uint8_t n)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    return state->up || (state->power == HF_POWER_OFF && state->power_by == core->config.node);
}

/* Stopped as soon as one of the reasons for it is gone. That the ring has given the node up is
 * none: the decision that follows orders the attempt, and may come before the word of quorum. */
static void watch_shot(struct hf_core *core, uint8_t n)
{
    struct hf_shot *shot = &core->shot[n];
    if (!shot->id && !shot->done && !shot->gone)
        return;
    bool up = hf_up_nodes(core) & hf_bit(n);
    bool in_ring = core->quorum.nodes & hf_bit(n);
    uint64_t until = shot->seen_ms + fresh_ms(core);
    bool dead = !in_ring || core->now_ms <= until;
    if (shot->id && is_open(core, n) && hf_may_go_on(core) && dead) {
        if (in_ring)
            hf_wake_at(core, until + 1);
    } else if (shot->id) {
        hf_emit_cancel(core, &shot->id);
        ended(shot, HF_STEP_TIMEOUT);
    }
    if (shot->done && !up)
        shot->gone = true;
    else if (shot->gone)
        memset(shot, 0, sizeof(*shot)); /* it is back */
}

void hf_shots_run(struct hf_core *core)
{
    core->inherits = core->beside = 0;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (!core->beside && core->local[i].place && !hf_spec_reserves(&core->state.spec, i))
            core->beside = core->local[i].place << 16 | (i + 1u);
        struct hf_heir_watch *heir = &core->local[i].heir;
        const struct hf_instance_state *state = &core->state.instances[i];
        bool named = is_named(core, i) && state->owner < HF_NODES_MAX;
        uint64_t order = named ? state->heir_order : 0;
        if (heir->order != order)
            heir->named_ms = core->now_ms;
        heir->order = order;
        uint64_t yields = hf_heir_yields(core, i);
        core->local[i].report |= yields != heir->yielded;
        heir->yielded = yields;
        core->inherits |= named ? hf_bit(state->owner) : 0;
    }
    for (uint8_t n = 0; n < core->state.node_end && n < HF_NODES_MAX; n++)
        watch_shot(core, n);
}

/* Into an empty report: how it ended. */
bool hf_shot_tell(struct hf_core *core, uint8_t n, struct hf_report *report)
{
    struct hf_shot *shot = &core->shot[n];
    if (!shot->report)
        return false;
    shot->report = false;
    *report = (struct hf_report){.instance = HF_INSTANCE_NONE,
                                 .flags = HF_REPORT_POWER,
                                 .attempt = n,
                                 .status = shot->status,
                                 .generation = shot->level};
    return true;
}

void hf_shot_told(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    HF_ASSERT(node < HF_NODES_MAX && report->attempt < HF_NODES_MAX);
    core->cut[report->attempt] = (struct hf_cut){
        .said = true, .node = node, .status = report->status, .level = (uint8_t)report->generation};
}

void hf_shot_forget(struct hf_core *core, uint8_t node)
{
    HF_ASSERT(node < HF_NODES_MAX);
    core->cut[node].said = false;
    core->shot[node].done = core->shot[node].report = false;
}
