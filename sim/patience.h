/* patience.h - machines that stand still, and takeovers that cost something (I11). */
#ifndef HF_SIM_PATIENCE_H
#define HF_SIM_PATIENCE_H

#include "world.h"

/* Which nodes are virtual or stood still before, and what a takeover of each instance costs. */
void sim_patience_draw(struct sim_world *world, uint64_t root);

/* The daemons tell their cores what the real rule makes of that. */
void sim_patience_tell(struct sim_world *world);

/* Of a cluster that is whole: an owner stands still for a drawn time within its patience. */
void sim_check_pause(struct sim_world *world);

#endif
