/*
 * whole.c - the time that a cluster has to be whole again ends when it is.
 *
 * Most of what a seed costs would be a healthy cluster that has nothing to do. One seed in so many
 * has all its time, for what would go wrong only then: PATIENT_EVERY in draw.c.
 */
#include "base/assert.h"
#include "world.h"

#define LOOK_US (1 * SIM_S)
#define QUIET_US (4 * SIM_S) /* without a decision */

/* One that is about to start its daemon is not whole, whoever serves meanwhile. */
static void check_all_there(struct sim_world *world)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        const struct sim_node *node = &world->node[n];
        if (node->exists && !node->daemon && !node->shut_out && sim_is_node(world, n))
            sim_violation(world, "%s is not up yet", sim_node_name(world, n));
    }
}

/* What a checker finds here is no violation yet: there is time left. None lets time pass. */
bool sim_whole(struct sim_world *world)
{
    static void (*const checks[])(struct sim_world *) = {
        check_all_there,   sim_check_answered, sim_check_serving, sim_check_conf,
        sim_check_removed, sim_check_config,   sim_check_left_out};
    uint64_t now = world->now;
    world->trying = true;
    for (unsigned c = 0; c < sizeof(checks) / sizeof(checks[0]) && !world->violation[0]; c++)
        checks[c](world);
    world->trying = false;
    HF_ASSERT(world->now == now);
    bool fine = !world->violation[0];
    world->violation[0] = '\0';
    return fine;
}

static bool rests(struct sim_world *world)
{
    return !world->violation[0] && !world->patient && world->now >= world->changed_us + QUIET_US &&
           sim_whole(world);
}

void sim_run_until_whole(struct sim_world *world, uint64_t within)
{
    uint64_t until = world->now + within;
    if (world->brisk && rests(world))
        return;
    while (!world->violation[0] && world->now < until) {
        bool step = !world->patient && until - world->now > LOOK_US;
        sim_run(world, step ? world->now + LOOK_US : until);
        if (rests(world))
            return;
    }
}
