/*
 * replicated.h - a world with one replicated instance: the group in slot 0, and member i on node
 * i - 1. It shares the servers and clients of family.h.
 */
#ifndef HF_SIM_REPLICATED_H
#define HF_SIM_REPLICATED_H

#include "family.h"

struct sim_layout {
    uint8_t nodes, members, required, preferred;
    uint8_t holder; /* the member that has a database at first; 0 = none */
    bool witness_host, failback, neighbour;
};

/* replicated.c */
void sim_replicated_boot(struct sim_world *world, const struct sim_layout *layout, uint64_t seed);
/* Applies the configuration that the boot has prepared, and waits for the replicas. */
void sim_replicated_build(struct sim_world *world);
bool sim_replicated_is_whole(struct sim_world *world);
/* Ends all faults. The instance must then recover without an administrator. */
void sim_replicated_finish(struct sim_world *world);
/* Powers the member's node off and takes rows away. The data stamp reveals only an old snapshot. */
void sim_replicated_restore(struct sim_world *world, uint16_t i, bool old);

/* replicated_faults.c */
void sim_replicated_run(struct sim_world *world, uint64_t seed);

/* replicated_stories.c: the stories, then seeds; returns how many went wrong. */
unsigned sim_replicated_stories(struct sim_world *world);

#endif
