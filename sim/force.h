/* force.h - `holdfast force-quorum`, and what a daemon does about it. */
#ifndef HF_SIM_FORCE_H
#define HF_SIM_FORCE_H

#include "core/force.h"

struct sim_world;

/* A node's note of it, on its own disk. */
struct sim_forced {
    uint8_t stage;      /* enum hf_force_stage */
    uint16_t mark, key; /* key: corosync's before it, as in sim_conf */
    uint64_t survivors; /* 0 = not known */
};

/* The first so many steps of the command on a node. False: it refuses. */
bool sim_force(struct sim_world *world, uint8_t node, uint64_t lost, unsigned steps);
/* Its daemon asks those that are away; has read the keys of a disk. */
void sim_force_ask(struct sim_world *world, uint8_t node);
void sim_force_seen(struct sim_world *world, uint8_t node, uint16_t instance);
/* What `holdfast join --force` does first. */
void sim_force_forget(struct sim_world *world, uint8_t node);
/* Of a story: force-quorum NODE LOST..., forget NODE. False: it is neither. */
bool sim_force_story(struct sim_world *world, char *const *words, unsigned count);

#endif
