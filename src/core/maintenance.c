/* maintenance.c - maintenance mode in the replicated state. */
#include "core/maintenance.h"

#include "base/planted.h"
#include "core/hash.h"

bool hf_in_maintenance(const struct hf_state *state, uint16_t instance)
{
    const struct hf_instance_state *root = &state->instances[hf_copy_root(state, instance)];
    bool any = root->maintenance != HF_MAINTENANCE_OFF;
    for (unsigned c = 0; c < root->copy.count; c++)
        any |= state->instances[root->copy.copies[c]].maintenance != HF_MAINTENANCE_OFF;
    return any;
}

bool hf_cluster_in_maintenance(const struct hf_state *state)
{
    bool any = false;
    for (uint16_t i = 0; i < state->instance_end; i++)
        any |= state->instances[i].maintenance == HF_MAINTENANCE_CLUSTER;
    return any && !hf_maintenance_differs(state, HF_INSTANCE_NONE, true);
}

bool hf_maintenance_covers(const struct hf_state *state, uint16_t named, uint16_t instance)
{
    return state->spec.instances[instance].name[0] &&
           (named == HF_INSTANCE_NONE ||
            hf_copy_root(state, named) == hf_copy_root(state, instance));
}

static uint8_t mode_after(uint8_t mode, uint16_t named, bool on)
{
    if (!on)
        return mode == HF_MAINTENANCE_OFF ? HF_MAINTENANCE_OFF : HF_MAINTENANCE_ENDING;
    return named == HF_INSTANCE_NONE || mode == HF_MAINTENANCE_CLUSTER ? HF_MAINTENANCE_CLUSTER
                                                                       : HF_MAINTENANCE_ON;
}

bool hf_maintenance_differs(const struct hf_state *state, uint16_t named, bool on)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        uint8_t mode = state->instances[i].maintenance;
        if (hf_maintenance_covers(state, named, i) && mode != mode_after(mode, named, on))
            return true;
    }
    return false;
}

/* A primary that is started manually might not wait for its replicas. They stay in the synchronous
 * set, but must be proved again before an automatic promotion. Format 4 has HF_COPY_DISTRUST. */
static void distrust_replica(struct hf_state *state, uint16_t i, uint64_t wall_ms)
{
    struct hf_copy_state *copy = &state->instances[i].copy;
    const struct hf_instance_state *lead = &state->instances[hf_copy_leader(state, i)];
    bool accessible = lead->owner != HF_NODE_NONE || hf_copy_is_replicated(state, i);
    if (copy->stand != HF_STAND_SAFE || lead->copy.role != HF_COPY_PRIMARY || !accessible ||
        HF_PLANTED(MANUAL_PRIMARY_TRUSTED))
        return;
    copy->stand = HF_STAND_NAMED;
    copy->since_ms = wall_ms;
}

bool hf_maintenance_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    uint16_t named = change->instance;
    if (state->format < HF_FORMAT_THIRD || (named >= HF_INSTANCES_MAX && named != HF_INSTANCE_NONE))
        return false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_instance_state *one = &state->instances[i];
        if (!hf_maintenance_covers(state, named, i))
            continue;
        state->hash ^= hf_hash_instance(state, i);
        if (change->phase != HF_MAINTENANCE_OFF)
            one->maintenance =
                mode_after(one->maintenance, named, change->phase == HF_MAINTENANCE_ON);
        else if (i == named)
            one->maintenance = HF_MAINTENANCE_OFF;
        if (change->phase == HF_MAINTENANCE_ON && state->format < HF_FORMAT_FOURTH)
            distrust_replica(state, i, wall_ms);
        if (one->copy.count) /* invalidates the primary's earlier observations */
            one->copy.order = state->index;
        state->hash ^= hf_hash_instance(state, i);
    }
    if (change->reason.code != HF_REASON_NONE)
        hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}
