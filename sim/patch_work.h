/*
 * patch_work.h - the work of a patch run on simulated nodes, and its checkers.
 *
 * Each daemon does what hf_core_patch_deed says. Work outlives a daemon, and ends with its node's
 * power; what was begun, and how it ended, stands on that node's disk.
 */
#ifndef HF_SIM_PATCH_WORK_H
#define HF_SIM_PATCH_WORK_H

#include "world.h"

#define SIM_PATCH_LIMIT_S 40u /* of a reboot, and of an update */

/* What the update does to a node. */
enum sim_package {
    SIM_PACKAGE_GOOD,
    SIM_PACKAGE_FAILS,   /* it does not install */
    SIM_PACKAGE_HANGS,   /* it takes longer than it may */
    SIM_PACKAGE_NO_BOOT, /* the node never returns */
    SIM_PACKAGE_INVALID, /* validate fails */
    SIM_PACKAGE_BREAKS,  /* no engine starts */
    SIM_PACKAGES
};

struct sim_patch_node {
    struct hf_patch_seen seen;
    uint8_t step;    /* of the work that runs */
    uint8_t package; /* what it has installed */
    uint64_t life;   /* in which it was begun */
    uint64_t ends_us, on_us, told_us, served_us;
    bool changed; /* an update was begun, and the node has not proved itself since */
    bool spoiled; /* that update failed or was cut off */
    bool excused; /* an administrator keeps it drained */
    unsigned updates, reboots;
};

struct sim_patch {
    struct sim_world *world;
    struct sim_patch_node node[SIM_NODES];
    uint8_t package;             /* enum sim_package: what the repository has */
    uint64_t down_us[SIM_NODES]; /* without power or daemon since; 0 = it has both */
    uint64_t last_id;
    bool unchecked;     /* the world has faults and commands that these checkers do not expect */
    bool cut_at_update; /* all power goes in the moment in which the next update begins */
};

void sim_patch_ask(struct sim_patch *patch, uint8_t node, enum hf_patch_op op);
/* Time passes, and the nodes work. */
void sim_patch_run(struct sim_patch *patch, uint64_t for_us);
/* Of a member; NULL = there is none. */
const struct hf_state *sim_patch_state(const struct sim_patch *patch);

/* Stories: patch start|pause|resume|abort, patch package good|fails|hangs|no-boot|invalid|breaks,
 * patch until STEP|STATE|quiet. False: these are other words. */
bool sim_patch_story(struct sim_world *world, char *const *words, unsigned count);

#endif
