/*
 * stuck.c - decides when a hung stop justifies resetting the node.
 *
 * Without a reservation, only a reset discards the writes that are queued for a hung disk or an
 * unreachable NFS server. The node's watchdog or a fence device performs it.
 */
#include "core/stuck.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/maintenance.h"

/* I5: the reset would interrupt an instance with a higher priority. */
static bool is_outranked(const struct hf_state *state, uint16_t i, uint8_t node)
{
    int32_t priority = hf_spec_priority(&state->spec.instances[i]);
    for (uint16_t other = 0; other < state->instance_end; other++) {
        const struct hf_instance_state *one = &state->instances[other];
        if (state->spec.instances[other].name[0] && one->owner == node && one->phase == HF_ONLINE &&
            (hf_spec_priority(&state->spec.instances[other]) > priority ||
             hf_in_maintenance(state, other)))
            return !HF_PLANTED(STUCK_OUTRANKS);
    }
    return false;
}

uint64_t hf_stuck_deadline(const struct hf_core *core, uint16_t i, uint8_t node)
{
    const struct hf_instance_state *one = &core->state.instances[i];
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    bool blocks = spec->name[0] && one->reason.code == HF_REASON_STOP_HANGS && one->owner == node &&
                  one->wanted && spec->disk_count && hf_core_next(core, i) != HF_NODE_NONE;
    bool resets = blocks && (hf_spec_uses_nfs(spec) ? !HF_PLANTED(HUNG_NFS_KEPT)
                                                    : !is_outranked(&core->state, i, node));
    return resets ? core->stop_since_ms[i] + spec->stop_timeout_ms : UINT64_MAX;
}

bool hf_node_is_stuck(struct hf_core *core, uint8_t node)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        uint64_t until_ms = hf_stuck_deadline(core, i, node);
        if (core->now_ms >= until_ms)
            return !HF_PLANTED(STUCK_NOT_FENCED);
        if (until_ms != UINT64_MAX)
            hf_wake_at(core, until_ms);
    }
    return false;
}
