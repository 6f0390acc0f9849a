/*
 * replicated_drift.c - scripted cases for replicas that cannot apply a change, or have skipped one,
 * and for a primary that is shut down by hand. Member 1 on the first node starts as the primary.
 */
#include "replicated_story.h"

/* The set of members receives the change, and no error has been reported yet. */
static void drift(struct sim_world *world, unsigned members, enum sim_drift_kind kind)
{
    for (uint16_t i = 2; i < (uint16_t)world->family->count; i++) {
        world->family->member[i].tight = false;
        if (members >> i & 1)
            sim_drift_begin(world, i, kind);
    }
    world->family->member[1].tight = false;
    pass(world, 700);
}

/* No replica has more log than another, and the primary's node is lost or its server crashes. */
static void fail_primary(struct sim_world *world, bool node)
{
    struct sim_member *members = world->family->member;
    if (node)
        sim_power_off(world, 0);
    else
        sim_engine_exit(world, 0, 1);
    for (unsigned i = 2; i < world->family->count; i++)
        sim_receive(&members[i], &members[1].log);
}

static void expect_change(struct sim_world *world, uint16_t primary)
{
    expect(world, world->family->member[primary].log.drift == SIM_INTACT,
           "the new primary has applied the change");
}

static void intact_replica_wins(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << 2, variant % 4 < 2 ? SIM_CONFLICTS : SIM_SKIPS);
    fail_primary(world, variant % 2);
    pass(world, 9000);
    uint16_t primary = hf_copy_leader(sim_state_of(world), 0);
    expect(world, member(world, primary)->copy.role == HF_COPY_PRIMARY, "the election is prompt");
    expect_change(world, primary);
}

/* It needs some seconds to start. */
static void former_primary_wins(struct sim_world *world, unsigned variant)
{
    drift(world, UINT8_MAX, variant % 2 ? SIM_CONFLICTS : SIM_SKIPS);
    world->family->member[1].slow_to_detach = true;
    fail_primary(world, false);
    pass(world, 3000 + 3000 * variant);
    world->family->member[1].slow_to_detach = false;
    pass(world, 5000);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == 1, "the former primary is elected");
}

static void conflict_is_last_resort(struct sim_world *world, unsigned variant)
{
    (void)variant;
    drift(world, UINT8_MAX, SIM_CONFLICTS);
    fail_primary(world, true);
    expect(world, serves_after(world, 30000) != 1, "a replica serves without the change");
    sim_power_on(world, 0);
    pass(world, 20000);
    expect(world, sim_replicated_is_whole(world), "the former primary rejoins");
    expect(world, world->family->asides > 0, "its data is set aside");
}

static void skipped_replica_waits(struct sim_world *world, unsigned variant)
{
    (void)variant;
    drift(world, UINT8_MAX, SIM_SKIPS);
    fail_primary(world, true);
    pass(world, 90000);
    expect(world, hf_copy_is_vacant(sim_state_of(world), 0), "no replica is elected");
}

static void switchover_spares_skipped(struct sim_world *world, unsigned variant)
{
    drift(world, 1U << 2, variant % 4 < 2 ? SIM_SKIPS : SIM_CONFLICTS);
    pass(world, variant % 2 ? 8000 : 0);
    (void)sim_ask(world, sim_member(world), HF_VERB_MOVE, 0, 1, NULL);
    expect_change(world, serves_after(world, 20000));
}

/* The shutdown acknowledges a commit that no replica has. */
static void primary_is_shut_down(struct sim_world *world, unsigned variant)
{
    struct sim_family *family = world->family;
    for (unsigned i = 2; i < family->count; i++)
        family->member[i].cut = true;
    family->primary_says = HF_SAID_SHUTS_DOWN;
    pass(world, 200);
    sim_note_acknowledged(family, &family->member[1].log);
    family->member[1].slow_to_detach = true;
    sim_engine_exit(world, 0, 1);
    family->primary_says = 0;
    pass(world, 1000 + 1000 * (variant % 4));
    sim_replicated_heal(world);
    family->member[1].slow_to_detach = false;
    expect(world, serves_after(world, 10000) == 1, "the former primary is elected");
}

#define TRIO .nodes = 3, .members = 3, .holder = 1
#define QUORUM TRIO, .preferred = 2, .required = 1, .quorum = true
#define DUO .nodes = 3, .members = 2, .preferred = 1, .holder = 1

const struct sim_story sim_drift_stories[] = {
    {"drift: the intact replica wins", intact_replica_wins, {QUORUM}},
    {"drift: the intact replica wins: all", intact_replica_wins, {TRIO, .preferred = 2}},
    {"drift: a replica outside the rule wins", intact_replica_wins, {TRIO, .preferred = 1}},
    {"drift: the former primary wins", former_primary_wins, {QUORUM}},
    {"drift: the former primary wins: two members", former_primary_wins, {DUO}},
    {"drift: the last resort", conflict_is_last_resort, {QUORUM}},
    {"drift: the last resort: two members", conflict_is_last_resort, {DUO}},
    {"drift: a replica has skipped a change", skipped_replica_waits, {DUO}},
    {"drift: a switchover", switchover_spares_skipped, {QUORUM}},
    {"the primary is shut down by hand", primary_is_shut_down, {QUORUM}},
    {"the primary is shut down by hand: two members", primary_is_shut_down, {DUO}},
    {0},
};
