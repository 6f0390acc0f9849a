/* partial.h - the model of partial partitions, which runs while world->models_links is set. */
#ifndef HF_SIM_PARTIAL_H
#define HF_SIM_PARTIAL_H

#include "world.h"

void sim_partial_quorum(struct sim_world *world, uint8_t n, const struct hf_event_quorum *quorum);
void sim_partial_tick(struct sim_world *world);

#endif
