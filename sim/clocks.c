/*
 * clocks.c - clocks jump while a node without quorum has to stop, and the others wait for that.
 *
 * No reservation protects the disk here: it is free when the watchdog's time is over. Who promised
 * to have stopped by then must not be put off by a clock that goes back, and who waits for it must
 * not take a jump for time that has passed.
 */
#include "prefixes.h"

#define RUNS 300u
#define TURNS 4u

/* The fence of what runs is not changed. */
static bool ask(struct sim_world *world, enum hf_verb verb)
{
    uint64_t id = sim_ask(world, sim_member(world), verb, 0, HF_NODE_NONE, NULL);
    bool done = sim_wait_reply(world, id, 5 * SIM_S);
    sim_run(world, world->now + 10 * SIM_S);
    return done;
}

bool sim_watchdog_world(struct sim_world *world, uint64_t seed)
{
    if (!sim_drawn_world(world, seed, 3, false))
        return false;
    for (uint8_t n = 0; n < 3; n++) {
        world->node[n].watchdog = true;
        sim_daemon_kill(world, n);
        sim_run(world, world->now + 200 * SIM_MS);
        sim_daemon_start(world, n);
        sim_run(world, world->now + 10 * SIM_S);
    }
    uint8_t member = sim_member(world);
    if (member == HF_NODE_NONE || !ask(world, HF_VERB_OFFLINE))
        return false;
    struct hf_spec *spec = world->spec;
    *spec = hf_core_state(world->node[member].core)->spec;
    spec->cluster.fencing_count = 1;
    spec->cluster.fencing[0] = HF_FENCING_WATCHDOG;
    return sim_apply(world, spec) && ask(world, HF_VERB_ONLINE);
}

static void jump(struct sim_world *world, uint8_t n)
{
    uint64_t ms = sim_between(&world->rng, 1000, 60000);
    if (sim_chance(&world->rng, 500))
        sim_mono_back(world, n, ms);
    else
        world->node[n].mono_base_ms += ms;
}

static void turn(struct sim_world *world)
{
    uint8_t member = sim_member(world), away = 0;
    if (member != HF_NODE_NONE)
        away = hf_core_state(world->node[member].core)->instances[0].owner;
    if (away >= 3)
        away = 0;
    for (uint8_t n = 0; n < 3; n++)
        world->link[away][n] = world->link[n][away] = n == away;
    sim_group_changed(world);
    for (uint64_t jumps = sim_between(&world->rng, 1, 4); jumps; jumps--) {
        sim_run(world, world->now + sim_between(&world->rng, 100, 5000) * SIM_MS);
        jump(world, (uint8_t)sim_between(&world->rng, 0, 2));
    }
    sim_run(world, world->now + sim_between(&world->rng, 5, 30) * SIM_S);
    for (uint8_t n = 0; n < 3; n++)
        world->link[away][n] = world->link[n][away] = true;
    sim_group_changed(world);
    sim_run(world, world->now + 8 * SIM_S);
}

unsigned sim_clocks(struct sim_world *world)
{
    unsigned bad = 0;
    for (uint64_t seed = 1; seed <= RUNS && !(bad && world->hunting); seed++) {
        bool fine = sim_watchdog_world(world, seed);
        for (unsigned t = 0; t < TURNS && fine && !world->violation[0]; t++)
            turn(world);
        if (fine && !world->violation[0])
            sim_ends_well(world);
        if (fine && !world->violation[0])
            continue;
        if (!bad++)
            printf("clocks, seed %llu: %s\n", (unsigned long long)seed,
                   fine ? world->violation : "no cluster could be made");
    }
    printf("clocks: %u runs, %u violations\n", RUNS, bad);
    return bad;
}
