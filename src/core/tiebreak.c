#include "core/tiebreak.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/request.h"

#define VOTE_MS 3000U /* after the nodes part, the witness's vote must arrive within this time */
#define HOLD_MS 4000U /* longer than both nodes can count the vote, plus an unnoticed pause */
#define LOOK_MS 250U

static bool applies(const struct hf_state *state)
{
    if (!state->spec.cluster.witness_host[0] || hf_count_bits(hf_state_voters(state)) != 2)
        return false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (hf_copy_is_replicated(state, i))
            return true;
    }
    return false;
}

static bool are_both(const struct hf_core *core, uint64_t nodes)
{
    return hf_count_bits(nodes & hf_state_voters(&core->state)) == 2;
}

void hf_tiebreak_grant(struct hf_core *core)
{
    if (applies(&core->state) && core->tiebreak.state != HF_TIE_WON)
        core->tiebreak = (struct hf_tiebreak){.state = HF_TIE_WON, .epoch = core->state.epoch};
}

static void contend(struct hf_core *core)
{
    uint64_t from = core->tiebreak.parted_ms + VOTE_MS;
    if (core->now_ms > from && (!core->quorum_since_ms || core->quorum_since_ms > from))
        core->tiebreak.state = HF_TIE_LOST;
    else if (core->now_ms >= from + HOLD_MS)
        hf_tiebreak_grant(core);
}

void hf_tiebreak_run(struct hf_core *core)
{
    struct hf_tiebreak *tie = &core->tiebreak;
    if (!applies(&core->state)) {
        tie->state = HF_TIE_LOST;
        return;
    }
    /* After a pause, the membership can be out of date until Corosync has formed a ring. */
    uint64_t stale_ms = 3 * (uint64_t)core->state.spec.cluster.token_ms + VOTE_MS;
    bool paused = core->tilt_until_ms && core->now_ms < core->tilt_until_ms + stale_ms;
    if (tie->state == HF_TIE_WON ? are_both(core, core->membership.members) : paused)
        tie->state = HF_TIE_LOST;
    else if (core->synced_self && are_both(core, hf_up_nodes(core)))
        tie->state = HF_TIE_TOGETHER;
    else if (tie->state == HF_TIE_TOGETHER)
        *tie = (struct hf_tiebreak){.state = HF_TIE_OPEN, .parted_ms = core->now_ms};
    else if (HF_PLANTED(LONE_NODE_RECORDS))
        hf_tiebreak_grant(core);
    else if (tie->state == HF_TIE_OPEN)
        contend(core);
    if (hf_tiebreak_needs_epoch(core))
        tie->index = core->state.index + 1;
    if (paused || tie->state == HF_TIE_OPEN || tie->state == HF_TIE_TOGETHER)
        hf_wake_at(core, core->now_ms + LOOK_MS); /* a late timer reveals a pause */
}

bool hf_tiebreak_keeps_epoch(const struct hf_core *core)
{
    return applies(&core->state) && !are_both(core, hf_up_nodes(core)) &&
           core->tiebreak.state != HF_TIE_WON && !HF_PLANTED(LONE_NODE_OUTRANKS);
}

bool hf_tiebreak_needs_epoch(const struct hf_core *core)
{
    return core->tiebreak.state == HF_TIE_WON && core->state.epoch == core->tiebreak.epoch;
}

static bool records_alone(const struct hf_core *core)
{
    return core->tiebreak.state == HF_TIE_WON && !hf_tiebreak_needs_epoch(core) &&
           hf_nodes_holding(core, core->tiebreak.index);
}

bool hf_tiebreak_is_pending(const struct hf_core *core)
{
    return core->tiebreak.state == HF_TIE_OPEN ||
           (core->tiebreak.state == HF_TIE_WON && !records_alone(core));
}

bool hf_group_can_record(const struct hf_core *core)
{
    return hf_can_be_durable(core) || records_alone(core);
}

bool hf_group_is_recorded(const struct hf_core *core, uint64_t index)
{
    return hf_is_durable(core, index) || (records_alone(core) && hf_nodes_holding(core, index));
}
