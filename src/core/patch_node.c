/* patch_node.c - which work of a patch run is due on this node. */
#include "core/patch.h"

#include "base/planted.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/request.h"

/* What only looks is done once more when it was cut off, or saw a cluster that was changing. */
static bool looks_again(const struct hf_core *core, const struct hf_patch_seen *seen)
{
    enum hf_patch_step step = hf_patch_step_now(&core->state.patch);
    if (step != HF_PATCH_JUDGING && step != HF_PATCH_CHECKING)
        return !seen->outcome && HF_PLANTED(PATCH_CUT_UNNOTICED);
    bool unsure = seen->epoch != core->state.epoch || (step == HF_PATCH_CHECKING && seen->fresh);
    return !seen->outcome || (seen->outcome == HF_PATCH_WENT_WRONG && unsure);
}

/* A full stop must not bring back a state in which this node is in service, or one that waits for
 * work whose note the next has replaced. */
static bool is_durable(const struct hf_core *core)
{
    unsigned holders = hf_nodes_holding(core, core->state.patch.order);
    return 2 * holders > hf_count_bits(hf_state_voters(&core->state)) ||
           HF_PLANTED(PATCH_NOT_DURABLE);
}

enum hf_patch_deed hf_core_patch_deed(const struct hf_core *core, const struct hf_patch_seen *seen,
                                      uint8_t *ret_outcome)
{
    const struct hf_patch_run *run = &core->state.patch;
    enum hf_patch_step step = hf_patch_step_now(run);
    uint8_t self = core->config.node;
    if (!hf_patch_awaits(&core->state, self) || !hf_may_act(core))
        return HF_PATCH_WAIT;
    bool begun = seen->run == run->begun_ms && seen->order == run->order;
    if (begun && step == HF_PATCH_REBOOTING && seen->outcome != HF_PATCH_WENT_WRONG) {
        *ret_outcome = HF_PATCH_WENT_WELL;
        return seen->rebooted ? HF_PATCH_TELL : HF_PATCH_WAIT;
    }
    if (seen->running && (begun || !HF_PLANTED(PATCH_TWICE)))
        return HF_PATCH_WAIT;
    if (begun && !looks_again(core, seen)) {
        *ret_outcome = seen->outcome ? seen->outcome : (uint8_t)HF_PATCH_CUT_OFF;
        return HF_PATCH_TELL;
    }
    bool harms = step == HF_PATCH_UPDATING || step == HF_PATCH_REBOOTING;
    if (hf_patch_hinders(&core->state, self, hf_up_nodes(core)).code != HF_REASON_NONE ||
        !is_durable(core) || (harms && hf_local_may_hold(core) && !HF_PLANTED(PATCH_UNDRAINED)))
        return HF_PATCH_WAIT;
    return HF_PATCH_BEGIN;
}
