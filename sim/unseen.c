/*
 * unseen.c - the daemon of an owner starts anew and cannot find out what runs there.
 *
 * Its inspection fails, hangs at the disks or never answers, and in some runs nothing can be
 * stopped either. Beside that the node has lost its disks, or the other nodes, or its daemon ends
 * again and again. Nothing is mended: another node must serve in time, and never beside this one.
 * But a node that is only slow, with many to look at, must come to each of them.
 */
#include "prefixes.h"

#define RUNS 240u
#define SLOW_RUNS 30u
#define MANY 24u
#define OWNER 0u
#define BY_RESERVATION_US (22 * SIM_S)
#define BY_WATCHDOG_US (50 * SIM_S)

enum beside { ALONE, NO_DISKS, CUT_OFF, CRASHES, BESIDES };

static void cut_off(struct sim_world *world)
{
    for (uint8_t n = 0; n < 3; n++)
        world->link[OWNER][n] = world->link[n][OWNER] = n == OWNER;
    sim_group_changed(world);
}

static bool served_elsewhere(const struct sim_world *world)
{
    return world->node[1].real[0].ready || world->node[2].real[0].ready;
}

/* No daemon lives until it has to stop anything, and each opens the watchdog. */
static void crash(struct sim_world *world, uint64_t until)
{
    uint64_t life = world->node[OWNER].life;
    while (world->now < until && world->node[OWNER].life == life && !world->violation[0]) {
        sim_run(world, world->now + sim_between(&world->rng, 200, 2000) * SIM_MS);
        sim_daemon_kill(world, OWNER);
        sim_run(world, world->now + 100 * SIM_MS);
        sim_daemon_start(world, OWNER);
    }
}

static void strike(struct sim_world *world, uint8_t blind, enum beside beside, uint64_t within_us)
{
    uint64_t until = world->now + within_us;
    sim_daemon_kill(world, OWNER);
    world->node[OWNER].blind = blind;
    if (beside == NO_DISKS)
        sim_path_cut(world, OWNER, 120 * SIM_S);
    else if (beside != ALONE)
        cut_off(world);
    sim_run(world, world->now + sim_between(&world->rng, 100, 500) * SIM_MS);
    sim_daemon_start(world, OWNER);
    if (beside == CRASHES)
        crash(world, until);
    sim_run(world, until);
    if (!world->violation[0] && !served_elsewhere(world))
        sim_violation(world, "I4: what its owner could not look at is served nowhere else");
}

/* Without reservations a silent disk is not asked by the inspection. */
static bool run(struct sim_world *world, uint64_t seed)
{
    uint8_t blind = (uint8_t)(seed % SIM_BLIND_KINDS);
    enum beside beside = (enum beside)(seed / SIM_BLIND_KINDS % BESIDES);
    bool by_watchdog = seed / SIM_BLIND_KINDS / BESIDES % 2;
    if (beside == NO_DISKS && by_watchdog)
        beside = CUT_OFF;
    if (beside == ALONE && !blind)
        return true;
    if (by_watchdog ? !sim_watchdog_world(world, seed) : !sim_drawn_world(world, seed, 3, false))
        sim_violation(world, "no cluster could be made");
    else
        strike(world, blind, beside, by_watchdog ? BY_WATCHDOG_US : BY_RESERVATION_US);
    if (!world->violation[0])
        sim_ends_well(world);
    return !world->violation[0];
}

unsigned sim_unseen(struct sim_world *world)
{
    unsigned bad = 0;
    for (uint64_t seed = 1; seed <= RUNS && !(bad && world->hunting); seed++) {
        if (!run(world, seed) && !bad++)
            printf("unseen, seed %llu: %s\n", (unsigned long long)seed, world->violation);
    }
    printf("unseen: %u runs, %u violations\n", RUNS, bad);
    return bad;
}

static void add_many(struct sim_world *world, uint8_t preferred)
{
    for (uint16_t i = 1; i < MANY; i++) {
        char name[HF_NAME_MAX];
        (void)snprintf(name, sizeof(name), "pg%u", i);
        sim_spec_instance(world->spec, i, name);
        world->spec->instances[i].preferred_count = 1;
        world->spec->instances[i].preferred[0] = preferred;
    }
    if (!sim_apply(world, world->spec))
        sim_violation(world, "the instances were not added");
}

static void look_slowly(struct sim_world *world, bool anew)
{
    struct sim_node *node = &world->node[OWNER];
    if (anew) {
        add_many(world, OWNER);
        sim_run_until_whole(world, 20 * SIM_S);
        sim_daemon_kill(world, OWNER);
    }
    uint64_t engines = node->engines, life = node->life;
    node->look_us = sim_between(&world->rng, 600, 2000) * SIM_MS;
    if (anew)
        sim_daemon_start(world, OWNER);
    else
        add_many(world, OWNER);
    for (uint64_t end = world->now + (MANY + 2) * node->look_us;
         world->now < end && !world->violation[0];) {
        sim_run(world, world->now + 10 * SIM_MS);
        bool given_up = false;
        for (uint16_t i = 0; i < MANY; i++)
            given_up |= node->core->local[i].unseen;
        if (given_up || node->life != life || engines & ~node->engines)
            sim_violation(world, "I4: what only waited for its turn to be looked at was given up");
    }
    node->look_us = 0;
}

/* It owns one of them, and has to be through before its watchdog fires. */
static void look_slowly_alone(struct sim_world *world)
{
    struct sim_node *node = &world->node[OWNER];
    add_many(world, OWNER + 1);
    sim_run_until_whole(world, 20 * SIM_S);
    sim_daemon_kill(world, OWNER);
    cut_off(world);
    node->look_us = sim_between(&world->rng, 200, 500) * SIM_MS;
    sim_daemon_start(world, OWNER);
    uint64_t life = node->life;
    for (uint64_t end = world->now + 30 * SIM_S; world->now < end && !world->violation[0];) {
        sim_run(world, world->now + 10 * SIM_MS);
        for (uint16_t i = 1; i < MANY; i++) {
            const struct hf_instance_state *state = &node->core->state.instances[i];
            if (node->life != life || (node->core->local[i].unseen && state->heir != OWNER))
                sim_violation(world, "I4: without quorum, what others own was given up unseen");
        }
    }
    node->look_us = 0;
}

/* They are added while it runs, or its daemon starts anew, with quorum or without. */
unsigned sim_slow_looks(struct sim_world *world)
{
    unsigned bad = 0;
    for (uint64_t seed = 1; seed <= SLOW_RUNS && !(bad && world->hunting); seed++) {
        if (seed % 3 ? !sim_drawn_world(world, seed, 3, false) : !sim_watchdog_world(world, seed))
            sim_violation(world, "no cluster could be made");
        else if (seed % 3)
            look_slowly(world, seed % 2);
        else
            look_slowly_alone(world);
        if (!world->violation[0])
            sim_ends_well(world);
        if (world->violation[0] && !bad++)
            printf("slow looks, seed %llu: %s\n", (unsigned long long)seed, world->violation);
    }
    printf("slow looks: %u runs, %u violations\n", SLOW_RUNS, bad);
    return bad;
}
