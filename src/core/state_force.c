/*
 * state_force.c - what a forced quorum makes of the state: all of it is here.
 *
 * The state may be older than what the lost nodes decided, by any number of decisions. So nothing
 * that it says of who runs what is kept: every instance begins anew, with a generation above all
 * that they can have used. The lost nodes are removed, and so is the witness, which they would find
 * as they left it.
 */
#include <string.h>

#include "base/mark.h"
#include "core/decision.h"
#include "core/force.h"
#include "core/message.h"
#include "core/node_set.h"

bool hf_force_orphans(const struct hf_state *state, uint16_t i, uint64_t survivors)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    return spec->name[0] && spec->possible && !(spec->possible & survivors);
}

/* Whatever else of an instance is true only in the newest state is to be doubted here. */
static void force_instance(struct hf_state *state, uint16_t i, const struct hf_change *change,
                           uint64_t wall_ms)
{
    struct hf_instance_state *instance = &state->instances[i];
    if (instance->generation < hf_mark_generation(state->forced))
        instance->generation = hf_mark_generation(state->forced);
    if (instance->owner != HF_NODE_NONE)
        instance->last_owner = instance->owner;
    instance->owner = instance->target = HF_NODE_NONE;
    hf_heir_ends(instance);
    instance->companions_down = instance->failover_count = instance->restart_count = 0;
    instance->excluded = instance->retry_ms = 0;
    instance->phase = HF_OFFLINE;
    instance->since_ms = wall_ms;
    if (instance->wanted)
        instance->reason = change->reason;
    hf_copy_forced(state, i);
    if (instance->copy.role == HF_COPY_GROUP && state->format >= HF_FORMAT_FOURTH) {
        instance->takeover.cause = change->reason; /* of the next promotion */
        instance->takeover.noticed_ms = wall_ms;
        instance->takeover.from = HF_NODE_NONE;
    }
    /* Without its possible owners every node is one, and nobody has said that it may run there. */
    if (hf_force_orphans(state, i, ~change->number)) {
        instance->wanted = false;
        instance->reason = hf_reason_make(HF_REASON_OWNERS_LOST);
    }
}

/* A version of the configuration, as the command that does this with quorum would leave it. */
static void begin_version(struct hf_state *state, const struct hf_change *force,
                          enum hf_change_type type, uint8_t node, uint64_t wall_ms)
{
    static const char source[] = "force-quorum";
    struct hf_change change = *force;
    change.type = (uint8_t)type;
    change.node = node;
    memcpy(change.address2, source, sizeof(source));
    hf_versions_begin(state, &change, wall_ms);
    state->config_version++;
}

static void forget_node(struct hf_state *state, uint8_t n, const struct hf_change *change,
                        uint64_t wall_ms)
{
    begin_version(state, change, HF_CHANGE_NODE_REMOVE, n, wall_ms);
    hf_node_forget(state, n);
    hf_node_state_init(&state->nodes[n]);
}

static void forget_witness(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_cluster_spec without = state->spec.cluster;
    if (!without.witness_disk[0] && !without.witness_host[0])
        return;
    memset(without.witness_disk, 0, sizeof(without.witness_disk));
    memset(without.witness_host, 0, sizeof(without.witness_host));
    without.witness_port = 0;
    without.witness_tls = HF_WITNESS_TLS_REQUIRED;
    begin_version(state, change, HF_CHANGE_CONFIG, HF_NODE_NONE, wall_ms);
    hf_versions_keep(state, HF_RECORD_CLUSTER_SPEC, 0);
    hf_state_witness_set(state, &without, wall_ms);
    state->spec.cluster = without;
}

bool hf_force_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    uint64_t nodes = hf_spec_nodes(&state->spec), lost = change->number & nodes;
    if (state->format < HF_FORMAT_SECOND || change->generation > HF_MARK_MAX || lost == nodes ||
        hf_mark_count((uint16_t)change->generation) <= hf_mark_count(state->forced))
        return false;
    state->forced = (uint16_t)change->generation;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (state->spec.instances[i].name[0])
            force_instance(state, i, change, wall_ms);
    }
    hf_operations_forced(state, change, wall_ms);
    forget_witness(state, change, wall_ms);
    for (uint8_t n = 0; n < state->node_end; n++) {
        if (lost & hf_bit(n))
            forget_node(state, n, change, wall_ms);
    }
    state->members = 0;
    state->coordinator = HF_NODE_NONE;
    state->nodes_version++;
    state->hash = hf_state_hash(state);
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, lost);
    return true;
}
