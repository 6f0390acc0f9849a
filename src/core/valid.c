/* Decoded entities come from outside: nothing in them may index beyond an array. */
#include "core/valid.h"

#define DAY_MIN (24 * 60)

static bool node_or_none(uint8_t node)
{
    return node < HF_NODES_MAX || node == HF_NODE_NONE;
}

static bool slots_valid(const uint16_t *slots, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        if (slots[i] >= HF_INSTANCES_MAX)
            return false;
    }
    return true;
}

bool hf_cluster_spec_valid(const struct hf_cluster_spec *spec)
{
    unsigned agents = 0;
    for (unsigned f = 0; f < spec->fencing_count; f++) {
        if (spec->fencing[f] > HF_FENCING_WATCHDOG)
            return false;
        agents += spec->fencing[f] == HF_FENCING_AGENT;
    }
    for (unsigned p = 0; p < spec->pooler_count; p++) {
        if (spec->poolers[p].sslmode > HF_SSL_VERIFY_FULL)
            return false;
    }
    if (agents > spec->agent_count)
        return false;
    return spec->edition <= HF_EDITION_STANDARD && spec->reserve_percent <= 90 &&
           spec->measured <= HF_MEASURED_SHOWN && spec->witness_tls <= HF_WITNESS_TLS_OFF &&
           !(spec->witness_disk[0] && spec->witness_host[0]);
}

bool hf_node_spec_valid(const struct hf_node_spec *spec)
{
    return spec->role <= HF_ROLE_PASSIVE;
}

bool hf_instance_spec_valid(const struct hf_instance_spec *spec)
{
    for (unsigned p = 0; p < spec->preferred_count; p++) {
        if (spec->preferred[p] >= HF_NODES_MAX)
            return false;
    }
    for (unsigned d = 0; d < spec->disk_count; d++) {
        if (spec->disks[d].type > HF_FS_NFS)
            return false;
    }
    if (spec->storage > HF_STORAGE_REPLICATED || (hf_spec_is_member(spec) && !spec->possible))
        return false;
    return spec->engine.type < HF_ENGINE_KINDS && spec->failback <= HF_FAILBACK_WINDOW &&
           spec->failback_from_min < DAY_MIN && spec->failback_to_min < DAY_MIN &&
           spec->health.level <= 5 && spec->ship <= HF_SHIP_COMMANDS &&
           spec->tls.mode <= HF_TLS_REQUIRED && spec->health.check_count <= HF_CHECKS_MAX &&
           slots_valid(spec->after, spec->after_count) &&
           slots_valid(spec->apart_from, spec->apart_count) &&
           slots_valid(spec->together_with, spec->together_count);
}

bool hf_node_state_valid(const struct hf_node_state *state)
{
    return state->failure_count <= HF_RESTARTS_KEPT && state->power < HF_POWERS &&
           node_or_none(state->power_by);
}

bool hf_instance_state_valid(const struct hf_instance_state *state)
{
    return node_or_none(state->owner) && node_or_none(state->target) &&
           node_or_none(state->last_owner) && node_or_none(state->heir) &&
           hf_copy_state_valid(&state->copy) && state->patch_home <= HF_NODES_MAX &&
           state->part.operation <= HF_OPERATIONS_MAX && state->part.previous < HF_PREVIOUS_KINDS &&
           state->maintenance < HF_MAINTENANCE_MODES && state->goal <= HF_GOAL_STOP &&
           state->phase < HF_PHASE_COUNT && node_or_none(state->takeover.from) &&
           node_or_none(state->takeover.to);
}
