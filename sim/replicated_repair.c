/*
 * replicated_repair.c - scripted cases for the automatic rebuild of drifted replicas. Member 1 on
 * the first node is the primary.
 */
#include <string.h>

#include "replicated_story.h"

#define COPY_US (6 * SIM_S)

static void drift(struct sim_world *world, unsigned members, unsigned variant)
{
    for (uint16_t i = 2; i < (uint16_t)world->family->count; i++) {
        world->family->member[i].tight = false;
        world->family->member[i].start_us = COPY_US;
        if (members >> i & 1)
            sim_drift_begin(world, i, variant % 2 ? SIM_SKIPS : SIM_CONFLICTS);
    }
}

/* Lets time pass, and checks that the replicas take turns. */
static void watch(struct sim_world *world, uint64_t ms, bool commits)
{
    for (; ms >= 2000; ms -= 2000) {
        uint64_t before = world->family->commits;
        unsigned building = 0;
        pass(world, 2000);
        for (uint16_t i = 2; i < (uint16_t)world->family->count; i++)
            building += !member(world, i)->copy.made;
        if (building > 1)
            sim_violation(world, "I16: %u replicas are rebuilt at the same time", building);
        if (commits && world->family->commits == before)
            sim_violation(world, "I15: the rebuild of a drifted replica blocks commits");
    }
}

static void expect_rebuilt(struct sim_world *world, unsigned count)
{
    expect(world, sim_replicated_is_whole(world), "the commit rule is restored");
    expect(world, world->family->asides == count, "the data of each drifted replica is set aside");
    for (unsigned i = 2; i < world->family->count; i++) {
        expect(world, world->family->member[i].log.drift == SIM_INTACT, "no replica has drifted");
        world->family->member[i].start_us = 0;
    }
}

static void expect_untouched(struct sim_world *world, uint16_t i)
{
    expect(world,
           member(world, i)->phase == HF_ONLINE && world->family->member[i].log.drift != SIM_INTACT,
           "the drifted replica keeps running with its data");
}

static void one_replica(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << (2 + variant / 2 % (world->family->count - 2)), variant);
    watch(world, 60000, true);
    expect_rebuilt(world, 1);
}

static void all_replicas(struct sim_world *world, unsigned variant)
{
    drift(world, UINT8_MAX, variant);
    watch(world, 90000, true);
    expect_rebuilt(world, world->family->count - 2);
}

/* Both errors begin to count while neither replica can replace the other. */
static void all_at_once(struct sim_world *world, unsigned variant)
{
    drift(world, UINT8_MAX, 0);
    pass(world, 4000);
    for (unsigned i = 2; i < world->family->count; i++)
        world->family->member[i].cut = true;
    pass(world, 1500 + 100 * variant);
    for (unsigned i = 2; i < world->family->count; i++)
        world->family->member[i].cut = false;
    pass(world, 1000);
    watch(world, 90000, true);
    expect_rebuilt(world, world->family->count - 2);
}

/* The rebuild begins only when the replica has lost its connection, and commits are blocked. */
static void needed_replica(struct sim_world *world, unsigned variant)
{
    drift(world, UINT8_MAX, 0);
    watch(world, 30000, true);
    expect_untouched(world, 2);
    world->family->member[2].cut = true;
    pass(world, 2000 + 2000 * variant);
    world->family->member[2].cut = false;
    watch(world, 10000, true);
    expect_untouched(world, 2);
    world->family->primary_says = variant % 2 ? HF_SAID_NO_DUMP : 0;
    world->family->member[2].disconnected = true;
    pass(world, 30000);
    if (variant % 2)
        expect_untouched(world, 2);
    world->family->primary_says = 0;
    (void)serves_after(world, 30000);
    expect_rebuilt(world, 1);
}

static void all_disconnected(struct sim_world *world, unsigned variant)
{
    drift(world, UINT8_MAX, 0);
    pass(world, 700 + 1000 * variant);
    for (unsigned i = 2; i < world->family->count; i++)
        world->family->member[i].disconnected = world->family->member[i].log.drift != SIM_INTACT;
    watch(world, 90000, false);
    expect_rebuilt(world, world->family->count - 2);
}

static void error_recurs(struct sim_world *world, unsigned variant)
{
    struct sim_member *replica = &world->family->member[2];
    drift(world, 0, variant);
    replica->relapses = true;
    watch(world, 90000, true);
    expect(world, world->family->asides == 1 && member(world, 2)->phase == HF_ONLINE,
           "the replica is rebuilt only once");
    replica->repaired = false; /* the administrator removes the data that was set aside */
    pass(world, 3000);
    replica->relapses = false;
    pass(world, 60000);
    expect_rebuilt(world, 2);
}

static void rebuild_waits(struct sim_world *world, unsigned variant)
{
    bool maintenance = variant % 4 >= 2;
    if (maintenance)
        ask(world, HF_VERB_MAINTENANCE_ON, 0, HF_NODE_NONE);
    drift(world, 1U << 2, variant);
    world->family->member[2].tight = !maintenance;
    watch(world, 30000, true);
    expect_untouched(world, 2);
    world->family->member[2].tight = false;
    if (maintenance)
        ask(world, HF_VERB_MAINTENANCE_OFF, 0, HF_NODE_NONE);
    watch(world, 60000, true);
    expect_rebuilt(world, 1);
}

static void old_format(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << 2, variant);
    watch(world, 30000, true);
    expect_untouched(world, 2);
    world->family->member[2].start_us = world->family->member[3].start_us = 0;
}

/* The disk fills between the report and the start, so the node retains the data. */
static void space_is_lost(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << 2, variant);
    for (unsigned ms = 0; ms < 30000 && member(world, 2)->copy.made; ms++)
        pass(world, 1);
    world->family->member[2].tight = true;
    pass(world, 20000);
    expect(world, member(world, 2)->copy.history.lacks_space, "the replica is retained");
    world->family->member[2].tight = false;
    ask(world, HF_VERB_ONLINE, 2, HF_NODE_NONE);
    watch(world, 60000, true);
    expect_rebuilt(world, 1);
}

static void primary_fails(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << 2, variant);
    for (unsigned ms = 0; ms < 30000 && member(world, 2)->copy.made; ms += 10)
        pass(world, 10);
    pass(world, UINT64_C(700) * variant);
    sim_power_off(world, 0);
    expect(world, serves_after(world, 40000) == 3, "the intact replica serves");
    sim_power_on(world, 0);
    pass(world, 60000);
    expect_rebuilt(world, 1);
}

static void only_source_is_lost(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << 2, variant);
    for (unsigned ms = 0; ms < 30000 && member(world, 2)->copy.made; ms += 10)
        pass(world, 10);
    pass(world, UINT64_C(500) * variant);
    sim_power_off(world, 0);
    pass(world, 60000);
    expect_untouched(world, 2);
    sim_power_on(world, 0);
    pass(world, 90000);
    expect_rebuilt(world, 1);
}

/* Member 3 is cut off before member 2 has lost its vote, which is then `safe` or `released`. */
static void older_voter_is_needed(struct sim_world *world, unsigned variant)
{
    sim_replicated_restore(world, 2, true);
    pass(world, variant % 2 ? 900 : 0);
    world->family->member[3].cut = true;
    pass(world, 10000);
    sim_power_on(world, 1);
    expect(world, serves_after(world, 45000) == 1, "the primary stays");
    world->family->member[3].cut = false;
}

/* The drained replica still acknowledges, so it must stay until the other one has started. */
static void older_voter_leaves(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << 3, variant);
    pass(world, variant % 2 ? 1500 : 4500); /* the drift is noticed just before the node's loss */
    sim_replicated_restore(world, 2, true);
    pass(world, 8000);
    (void)sim_ask(world, 0, HF_VERB_DRAIN, HF_INSTANCE_NONE, 2, NULL);
    sim_power_on(world, 1);
    expect_no_pause(world, 30000);
    expect(world, member(world, 2)->phase == HF_ONLINE, "the restored replica starts");
}

bool sim_repair_story(struct sim_world *world, char *const *words, unsigned count)
{
    if (count != 2 || strcmp(words[0], "drift") != 0 || !world->family)
        return false;
    for (uint16_t i = 1; i < (uint16_t)world->family->count; i++) {
        if (strcmp(words[1], sim_node_name(world, (uint8_t)(i - 1))) != 0)
            continue;
        world->family->member[i].tight = false;
        sim_drift_begin(world, i, SIM_CONFLICTS);
    }
    return true;
}

#define TRIO .nodes = 3, .members = 3, .holder = 1
#define QUORUM TRIO, .preferred = 2, .required = 1, .quorum = true
#define DUO .nodes = 3, .members = 2, .preferred = 1, .holder = 1

const struct sim_story sim_repair_stories[] = {
    {"repair: one replica", one_replica, {QUORUM}},
    {"repair: one replica with a spare", one_replica, {TRIO, .preferred = 1, .required = 1}},
    {"repair: the only replica", one_replica, {DUO}},
    {"repair: all replicas", all_replicas, {QUORUM}},
    {"repair: all replicas: none is required", all_replicas, {TRIO, .preferred = 2}},
    {"repair: all replicas with a spare", all_replicas, {TRIO, .preferred = 1, .required = 1}},
    {"repair: all replicas at once", all_at_once, {QUORUM}},
    {"repair: commits need the replica", needed_replica, {DUO, .required = 1}},
    {"repair: no replica can reconnect", all_disconnected, {QUORUM}},
    {"repair: the error recurs", error_recurs, {QUORUM}},
    {"repair: no space, or maintenance mode", rebuild_waits, {QUORUM}},
    {"repair: format 4", old_format, {QUORUM, .fourth_format = true}},
    {"repair: the disk fills", space_is_lost, {QUORUM}},
    {"repair: the primary fails meanwhile", primary_fails, {QUORUM}},
    {"repair: the only primary is lost meanwhile", only_source_is_lost, {DUO}},
    {"repair: commits need a voter with older data", older_voter_is_needed, {QUORUM}},
    {"repair: a voter with older data leaves", older_voter_leaves, {QUORUM}},
    {0},
};
