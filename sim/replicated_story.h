/* replicated_story.h - the steps that scripted cases for a replicated instance share. */
#ifndef HF_SIM_REPLICATED_STORY_H
#define HF_SIM_REPLICATED_STORY_H

#include "story.h"

static inline void pass(struct sim_world *world, uint64_t ms)
{
    sim_run(world, world->now + ms * SIM_MS);
}

static inline const struct hf_instance_state *member(const struct sim_world *world, uint16_t i)
{
    return &sim_state_of(world)->instances[i];
}

static inline void expect(struct sim_world *world, bool holds, const char *what)
{
    if (!holds)
        sim_violation(world, "I4: expected that %s", what);
}

/* Returns the primary, which must acknowledge commits after that time. */
static inline uint16_t serves_after(struct sim_world *world, uint64_t ms)
{
    pass(world, ms);
    uint64_t commits = world->family->commits;
    pass(world, 1000);
    expect(world, world->family->commits > commits, "commits are acknowledged");
    return hf_copy_leader(sim_state_of(world), 0);
}

/* I15: as with unmanaged servers, commits continue while either replica works. */
static inline void expect_no_pause(struct sim_world *world, uint64_t ms)
{
    for (; ms >= 500; ms -= 500) {
        uint64_t commits = world->family->commits;
        pass(world, 500);
        if (world->family->commits == commits)
            sim_violation(world, "I15: commits paused although a replica was working");
    }
}

static inline void ask(struct sim_world *world, enum hf_verb verb, uint16_t i, uint8_t node)
{
    uint8_t n = sim_member(world);
    uint64_t id = n == HF_NODE_NONE ? 0 : sim_ask(world, n, verb, i, node, NULL);
    expect(world, sim_wait_reply(world, id, 10 * SIM_S), "the command is accepted");
}

/* Journals lose what they have not synced. */
static inline void power_cycle(struct sim_world *world, uint64_t back)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        world->node[n].journal.count = world->node[n].journal.synced;
        sim_power_off(world, n);
    }
    pass(world, 1000);
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        if (back & sim_bit(n))
            sim_power_on(world, n);
    }
}

#endif
