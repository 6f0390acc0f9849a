/*
 * placement.h - apart_from and together_with for the primary of an instance with replicas.
 *
 * A shared-disk primary can move, so relation.h substitutes it for the configured name. The members
 * of a replicated instance cannot move, and no rule restricts them. Their primary instead restricts
 * the other instances, and the rules restrict where a switchover may take it.
 */
#ifndef HF_CORE_PLACEMENT_H
#define HF_CORE_PLACEMENT_H

#include "core/relation.h"
#include "core/state.h"

struct hf_core;
struct hf_proposal;

/* placement.c. A reason has the code HF_REASON_NONE if no rule applies. */
/* Whether core->relations is valid, as it is after the core's first step with a configuration. */
bool hf_has_relations(const struct hf_core *core);
/* The node that an instance runs on or moves to, or HF_NODE_NONE. For a replicated instance, that
 * of its primary or of a standby's leader. */
uint8_t hf_placement_node(const struct hf_state *state, uint16_t i);
/* The primary in the together_with group of i that the others follow, or HF_INSTANCE_NONE. */
uint16_t hf_placement_anchor(const struct hf_state *state, const struct hf_relations *relations,
                             uint16_t i);
/* Why a replicated instance's primary keeps i from that node. */
struct hf_reason hf_placement_obstacle(const struct hf_state *state,
                                       const struct hf_relations *relations, uint16_t i,
                                       uint8_t node);
/* The rule that involves a primary and that i breaks where it runs now. */
struct hf_reason hf_placement_violation(const struct hf_state *state,
                                        const struct hf_relations *relations, uint16_t i);
/* The replicated instance whose next primary i has to wait for, or HF_INSTANCE_NONE. */
uint16_t hf_placement_waits_for(const struct hf_core *core, uint16_t i);
/* Why the rules could not be met with the primary of i on that node, even if the instances that are
 * kept together with it followed. i is a replicated instance or one of its members. */
struct hf_reason hf_placement_conflict(const struct hf_core *core, uint16_t i, uint8_t node);
/* Whether the rules allow an automatic switchover for that cause. */
bool hf_placement_allows(const struct hf_core *core, uint16_t i, uint8_t node,
                         enum hf_reason_code cause);
/* Why the rules favour the winner's node over the loser's, if both members have the same data. */
struct hf_reason hf_placement_tiebreak(const struct hf_core *core, uint16_t winner, uint16_t loser);

/* decide_placement.c: proposes one move or switchover that restores a rule. */
void hf_propose_placement(struct hf_core *core, struct hf_proposal *proposal);

#endif
