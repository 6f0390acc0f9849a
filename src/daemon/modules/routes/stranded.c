/*
 * stranded.c - decides when this node leaves the ring to admit the node of a stranded primary.
 *
 * In a partial partition, Corosync excludes one of the two nodes that cannot reach each other,
 * without regard to their data. A wrong answer here costs availability but never data, because the
 * core handles the result as an ordinary partition.
 */
#include "daemon/modules/routes/stranded.h"

#include "core/maintenance.h"
#include "core/node_set.h"
#include "core/replication/group.h"

uint64_t hf_stranded_nodes(const struct hf_state *state, uint64_t ring)
{
    uint64_t nodes = 0;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_state *one = &state->instances[i];
        if (hf_spec_is_member(&state->spec.instances[i]) && one->copy.role == HF_COPY_PRIMARY &&
            one->wanted && one->owner == HF_NODE_NONE && !hf_in_maintenance(state, i))
            nodes |= hf_bit(hf_member_node(&state->spec.instances[i]));
    }
    return nodes & ~ring;
}

/* The replicas of a replicated instance do not count, because they have failsafe mode. */
static uint64_t serving_nodes(const struct hf_state *state)
{
    uint64_t nodes = 0;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        const struct hf_instance_state *one = &state->instances[i];
        bool replica = hf_spec_is_member(spec) && one->copy.role != HF_COPY_PRIMARY;
        if (spec->name[0] && one->owner != HF_NODE_NONE && !replica)
            nodes |= hf_bit(one->owner);
    }
    return nodes;
}

static bool is_majority(const struct hf_state *state, uint64_t nodes)
{
    uint64_t voters = hf_state_voters(state);
    return 2 * hf_count_bits(nodes & voters) > hf_count_bits(voters);
}

static bool can_admit(const struct hf_state *state, const struct hf_partition *partition,
                      uint8_t node)
{
    uint64_t staying = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (n != partition->self && partition->reached[n] & hf_bit(node))
            staying |= hf_bit(n) & partition->ring;
    }
    uint64_t lose_quorum = partition->ring & ~(is_majority(state, staying) ? staying : 0);
    return is_majority(state, staying | hf_bit(node)) && !(serving_nodes(state) & lose_quorum);
}

uint8_t hf_stranded_by_self(const struct hf_state *state, const struct hf_partition *partition)
{
    uint64_t nodes = hf_stranded_nodes(state, partition->ring) & partition->unreached;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (nodes & hf_bit(n) && can_admit(state, partition, n))
            return n;
    }
    return HF_NODE_NONE;
}
