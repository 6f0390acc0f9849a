/*
 * boot.c - limited waits for nodes and disks that are not ready yet after a boot.
 *
 * After an orderly shutdown each node returns drained and resumes itself, and udev may name its
 * disks some time later. Without these waits, the first node to be ready would get every instance.
 */
#include "core/boot.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/node_set.h"

#define STARTUP_MS 600000U /* a later start is not part of the cold start */
#define COLD_DISK_WAIT_MS 30000U
#define DISK_WAIT_MS 10000U /* in a move or failover, where clients are waiting */

void hf_boot_note_regime(struct hf_core *core)
{
    const struct hf_state *state = &core->state;
    for (uint64_t age = 1; age <= state->history_count && age <= HF_HISTORY_MAX; age++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - age) % HF_HISTORY_MAX];
        if (record->type == HF_CHANGE_REGIME && record->phase == HF_REGIME_COLD) {
            core->boot_ms = record->wall_ms;
            break;
        }
    }
    if (core->boot_ms < core->cold_ms) /* an older coordinator does not mark the regime */
        core->boot_ms = core->cold_ms;
}

/* Whether the cluster started less than wait_ms ago. */
static bool wait_after_cold_start(struct hf_core *core, uint64_t wait_ms)
{
    uint64_t began_ms = core->cold ? core->wall_ms : core->boot_ms;
    if (!began_ms || core->wall_ms < began_ms || core->wall_ms >= began_ms + wait_ms)
        return false;
    hf_wake_at(core, core->now_ms + (began_ms + wait_ms - core->wall_ms));
    return true;
}

static bool waits_for_node(uint16_t reason)
{
    return reason == HF_REASON_DRAINED || reason == HF_REASON_NO_OWNER_LEFT ||
           reason == HF_REASON_WAITS_FOR;
}

/* The state does not record who drained a node, so an administrator's drain counts too. */
static bool has_drained_owner(const struct hf_state *state, uint16_t instance)
{
    uint64_t possible = hf_spec_possible(&state->spec, &state->spec.instances[instance]);
    for (uint8_t n = 0; n < state->node_end; n++) {
        if (possible & hf_bit(n) && state->nodes[n].drained)
            return true;
    }
    return false;
}

bool hf_boot_delays_start(struct hf_core *core, uint16_t instance)
{
    const struct hf_instance_spec *spec = &core->state.spec.instances[instance];
    const struct hf_instance_state *state = &core->state.instances[instance];
    bool crashed = state->reason.code == HF_REASON_COLD_START;
    bool shut_down =
        waits_for_node(state->reason.code) || state->reason.code == HF_REASON_REQUESTED_ONLINE;
    if (state->excluded || (!crashed && !shut_down))
        return false;
    if (shut_down && has_drained_owner(&core->state, instance) && !HF_PLANTED(RESUME_NOT_AWAITED) &&
        wait_after_cold_start(core, core->state.spec.cluster.daemon_grace_ms))
        return true;
    uint8_t home = shut_down && spec->preferred_count ? spec->preferred[0] : state->last_owner;
    return home != HF_NODE_NONE && hf_lacks(core, instance, home) == HF_REASON_NODE_NO_DISK &&
           !HF_PLANTED(BOOT_DISK_NOT_AWAITED) && wait_after_cold_start(core, COLD_DISK_WAIT_MS);
}

bool hf_boot_was_shut_down(const struct hf_core *core, uint16_t instance)
{
    const struct hf_instance_state *state = &core->state.instances[instance];
    bool stopped = state->owner == HF_NODE_NONE && state->takeover.to == HF_NODE_NONE &&
                   state->takeover.noticed_ms && state->takeover.noticed_ms < core->boot_ms;
    return stopped && !state->excluded && waits_for_node(state->reason.code) &&
           core->wall_ms < core->boot_ms + STARTUP_MS;
}

bool hf_boot_expects_disk(const struct hf_core *core, uint16_t instance)
{
    uint16_t cause = core->state.instances[instance].takeover.cause.code;
    bool was_down = cause == HF_REASON_COLD_START || cause == HF_REASON_NO_OWNER_LEFT ||
                    cause == HF_REASON_WAITS_FOR;
    uint64_t wait_ms = was_down && !HF_PLANTED(BOOT_DISK_FAILS) ? COLD_DISK_WAIT_MS : DISK_WAIT_MS;
    return core->now_ms < core->started_ms + wait_ms;
}
