/* hurried.h - an administrator who follows the core's advice at once (I17). */
#ifndef HF_SIM_HURRIED_H
#define HF_SIM_HURRIED_H

#include "replicated.h"

/* Submits the advice on node n, and tells the checkers what `status` has announced with it.
 * Returns the number of the request. */
uint64_t sim_obey(struct sim_world *world, uint8_t n, const struct hf_advice *advice);
/* Lets time go by with `pass`, while family->hurry follows the advice. */
void sim_hurry_pass(struct sim_world *world, uint64_t us,
                    void (*pass)(struct sim_world *, uint64_t));
void sim_hurried_draw(void *plan, uint64_t seed);

#endif
