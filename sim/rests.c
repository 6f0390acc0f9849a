/*
 * rests.c - an owner has six instances, and two nodes are next in line for three each. Few
 * heartbeats are written, and at each moment of a rest all is as if none rested: a death is met as
 * early, and an owner that is only cut off loses nothing whose disk it can write, whatever becomes
 * of the heartbeats that lead.
 */
#include "prefixes.h"

#define NODES 3u
#define INSTANCES 6u
#define MOMENTS 20u /* of the longer rest */
#define DEAD_US (500 * SIM_MS)
#define COUNTED_S 6u

enum fate { DIES, CUT_OFF, LEAD_STALLS, LEAD_UNSEEN, FATES };

static const char *const fates[FATES] = {"dies", "is cut off", "is cut off, and its lead stalls",
                                         "is cut off, and its lead is not watched"};

struct run {
    enum fate fate;
    unsigned moment;
    bool switched; /* a power switch fences */
};

static bool make(struct sim_world *world, uint64_t seed, const struct run *run)
{
    sim_world_reset(world, seed, NODES, false);
    world->first = sim_bit(NODES) - 1;
    if (!sim_bootstrap(world, NODES))
        return false;
    struct hf_spec *spec = world->spec;
    *spec = hf_core_state(world->node[0].core)->spec;
    if (run->switched) {
        spec->cluster.fencing_count = spec->cluster.agent_count = 1;
        spec->cluster.fencing[0] = HF_FENCING_AGENT;
        hf_agent_spec_init(&spec->cluster.agents[0]);
    }
    for (uint16_t i = 0; i < INSTANCES; i++) {
        sim_spec_instance(spec, i, (char[]){'p', 'g', (char)('0' + i), '\0'});
        spec->instances[i].preferred_count = 2;
        spec->instances[i].preferred[0] = 0;
        spec->instances[i].preferred[1] = (uint8_t)(1 + i % 2);
    }
    if (!sim_apply(world, spec))
        return false;
    sim_run(world, world->now + 10 * SIM_S);
    return world->node[0].engines == sim_bit(INSTANCES) - 1;
}

/* Who would switch the owner off watches all: then one leads, else one for each of the two. */
static void count_writes(struct sim_world *world, const struct run *run)
{
    uint64_t before = world->coverage->beats, leads = run->switched ? 1 : 2;
    sim_run(world, world->now + COUNTED_S * SIM_S);
    uint64_t writes = world->coverage->beats - before;
    if (writes > COUNTED_S / 2 * (20 * leads + (run->switched ? 1 : 4) * (INSTANCES - leads)))
        sim_violation(world, "rests: %llu heartbeats in %u s", (unsigned long long)writes,
                      COUNTED_S);
}

static void die(struct sim_world *world, const struct run *run)
{
    const struct sim_coverage before = *world->coverage;
    sim_power_off(world, 0);
    sim_run(world, world->now + DEAD_US);
    if (run->switched ? world->coverage->shots == before.shots
                      : world->coverage->early != before.early + INSTANCES)
        sim_violation(world, "early: not all has begun half a second after a death");
}

/* The checker of heartbeat.c sees what is taken. A watch that nobody serves is one whose reads
 * hang. */
static void cut_off(struct sim_world *world, const struct run *run)
{
    if (run->fate == LEAD_STALLS)
        sim_sick_set(world, 0, 0, SIM_SICK_HANGS);
    if (run->fate == LEAD_UNSEEN)
        world->node[1].heirs &= ~sim_bit(0);
    sim_part(world, sim_bit(0), false);
    sim_run(world, world->now + 900 * SIM_MS);
}

unsigned sim_rests(struct sim_world *world)
{
    unsigned bad = 0, runs = 0;
    for (; runs < 2 * FATES * MOMENTS && !(bad && world->hunting); runs++) {
        const struct run run = {(enum fate)(runs / 2 % FATES), runs / 2 / FATES, runs % 2};
        if (!make(world, runs + 1, &run))
            sim_violation(world, "no cluster could be made");
        count_writes(world, &run);
        sim_run(world, world->now - world->now % SIM_S + SIM_S + run.moment * 100 * SIM_MS);
        if (!world->violation[0])
            (run.fate == DIES ? die : cut_off)(world, &run);
        if (!world->violation[0])
            sim_ends_well(world);
        if (world->violation[0] && !bad++)
            printf("db1 %s, fenced by %s: %s\n", fates[run.fate],
                   run.switched ? "a switch" : "the array", world->violation);
    }
    printf("rests: %u runs, %u violations\n", runs, bad);
    return bad;
}
