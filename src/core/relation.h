/*
 * relation.h - which instances may not, and which must, share a node.
 *
 * apart_from and together_with are stated on either side and mean both; together_with goes on: a
 * with b and b with c is one group of three. Worked out once per configuration and promotion.
 */
#ifndef HF_CORE_RELATION_H
#define HF_CORE_RELATION_H

#include "core/spec.h"

struct hf_state;

struct hf_relations {
    uint16_t rival_start[HF_INSTANCES_MAX + 1]; /* apart: rivals of i are from start[i] */
    uint16_t rival[2 * HF_RELATIONS_MAX * HF_INSTANCES_MAX];
    uint16_t leader[HF_INSTANCES_MAX]; /* together: the most important of its group, often itself */
    bool grouped[HF_INSTANCES_MAX];    /* there are others in its group */
    /* Rules that mean a primary (placement.h): a replicated instance, or a shared-disk leader. */
    bool primary[HF_INSTANCES_MAX];
    bool has_primary[HF_INSTANCES_MAX]; /* its group has one */
    bool any_primary;
};

/* The priority that counts in a decision: its own, or that of something more important that starts
 * after it. Without this, what waits for an instance could take that one's room, and wait again. */
void hf_weigh(const struct hf_spec *spec, unsigned end, int32_t weight[HF_INSTANCES_MAX]);

/* Whether a rule links the instance to one that is not among its replicas. */
bool hf_has_placement_rule(const struct hf_spec *spec, uint16_t i);

/* order: the instances that exist, most important first. */
void hf_relations_init(struct hf_relations *relations, const struct hf_state *state,
                       const uint16_t *order, unsigned count);

#endif
