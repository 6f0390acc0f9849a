/*
 * placement.h - companions and placement rules that follow a primary.
 *
 * The instance `app` has the slot after the members of `pg`. A second replicated instance, the
 * twin, can follow it. Its servers have no data and are always synchronized.
 */
#ifndef HF_SIM_PLACEMENT_H
#define HF_SIM_PLACEMENT_H

#include "replicated.h"

#define SIM_PLACEMENT_SEEDS UINT64_C(100000000000000) /* seeds from here on have rules */

/* check_placement.c */
/* Adds companions, `app` and a rule to the configuration of a seed. */
void sim_placement_configure(struct hf_spec *spec, uint16_t app, bool together);
bool sim_is_twin(const struct sim_world *world, uint8_t n, uint16_t i);
/* Returns true if the step is a stream, which sim_twin_tick answers. */
bool sim_twin_begin(const struct sim_world *world, uint8_t n, const struct hf_action *action);
void sim_twin_tick(struct sim_world *world);
/* The node of the instance or of its primary, or HF_NODE_NONE. */
uint8_t sim_serving_node(const struct hf_state *state, uint16_t i);
/* The primary with which i would break a rule on that node, or HF_INSTANCE_NONE. */
uint16_t sim_offended_primary(const struct hf_state *state, uint16_t i, uint8_t node);
void sim_check_primary_rules(struct sim_world *world, const struct hf_state *state, uint16_t i);
/* The rules must come to hold, and the companions to run beside the primary only. */
void sim_placement_settles(struct sim_world *world);

/* placement_stories.c: the stories, then seeds; returns how many went wrong. */
unsigned sim_placement_stories(struct sim_world *world);

#endif
