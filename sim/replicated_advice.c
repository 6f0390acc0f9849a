/*
 * replicated_advice.c - scripted cases with a hurried administrator, who runs every recommended
 * command as soon as it appears (I17). Member 1 on the first node starts as the primary.
 */
#include "hurried.h"
#include "replicated_story.h"

#define LOOK_MS 100U
#define SLOW_START_S 40U

/* Commits must return within that time, after at most so many commands. */
static void hurry(struct sim_world *world, unsigned seconds, unsigned commands)
{
    pass(world, LOOK_MS);
    uint64_t commits = world->family->commits, until_us = world->now + seconds * SIM_S;
    for (; world->family->commits == commits && !world->violation[0]; pass(world, LOOK_MS)) {
        uint8_t n = sim_member(world);
        if (world->now > until_us)
            sim_violation(world, "I17: the advice does not restore service");
        if (n == HF_NODE_NONE)
            continue;
        const struct hf_assessment a = sim_assess(world, n);
        const struct hf_advice advice = hf_advise(&a);
        if (advice.verb == HF_VERB_NONE || !hf_advice_is_accepted(world->node[n].core, &advice))
            continue;
        if (commands-- == 0)
            sim_violation(world, "I17: needless advice: verb %u of %u", advice.verb,
                          advice.instance);
        if (!sim_wait_reply(world, sim_obey(world, n, &advice), 10 * SIM_S))
            sim_violation(world, "I17: the recommended command is refused");
    }
    for (unsigned i = 1; i < world->family->count; i++)
        world->family->member[i].start_us = 0;
}

static void last_replica_is_rebuilt(struct sim_world *world, unsigned variant)
{
    uint8_t lost = (uint8_t)(1 + variant % 2), last = (uint8_t)(3 - variant % 2);
    world->family->member[last].start_us = SLOW_START_S * SIM_S;
    if (variant < 2) {
        sim_power_off(world, lost);
        (void)serves_after(world, 10000);
    }
    world->family->member[last].log_gone = true;
    if (variant >= 2) {
        (void)serves_after(world, 5000);
        sim_power_off(world, lost);
    }
    hurry(world, SLOW_START_S + 15, 0);
}

/* The other synchronized replica is gone, so the election needs the former primary. */
static void former_primary_recovers(struct sim_world *world, unsigned variant)
{
    world->family->member[1].start_us = SLOW_START_S * SIM_S;
    power_cycle(world, variant % 2 ? 3 : 5);
    hurry(world, SLOW_START_S + 30, 0);
}

static void primary_fails(struct sim_world *world, unsigned variant)
{
    if (variant % 3 == 0)
        sim_power_off(world, 0);
    else if (variant % 3 == 1)
        sim_engine_exit(world, 0, 1);
    else
        world->family->member[1].blocked = true;
    hurry(world, 20, 0);
}

static void no_replica_returns(struct sim_world *world, unsigned variant)
{
    sim_power_off(world, (uint8_t)(1 + variant % 2));
    (void)serves_after(world, 10000);
    world->family->member[3 - variant % 2].hung = true;
    hurry(world, 40, 2);
}

static void other_replica_is_offline(struct sim_world *world, unsigned variant)
{
    world->family->taken_offline = true;
    ask(world, HF_VERB_OFFLINE, (uint16_t)(2 + variant % 2), HF_NODE_NONE);
    (void)serves_after(world, 10000);
    sim_power_off(world, (uint8_t)(2 - variant % 2));
    hurry(world, 20, 1);
}

static void primary_stays_off_after_a_cold_start(struct sim_world *world, unsigned variant)
{
    (void)variant;
    power_cycle(world, 6);
    for (unsigned ms = 0; ms < 10000; ms += LOOK_MS, pass(world, LOOK_MS)) {
        if (sim_member(world) == HF_NODE_NONE)
            continue;
        const struct hf_assessment a = sim_assess(world, sim_member(world));
        if (a.leader == 1 && a.commits == HF_COMMITS_FLOW)
            sim_violation(world, "I9: a primary without power counts as serving");
    }
    hurry(world, 30, 0);
}

/* Both replicas have the same log, because the primary writes nothing before it fails. */
static void next_primary_is_blocked(struct sim_world *world, unsigned variant)
{
    uint16_t blocked = (uint16_t)(2 + variant % 2), other = (uint16_t)(3 - variant % 2);
    world->family->member[blocked].blocked = true;
    pass(world, 10000);
    expect(world, sim_assess(world, 0).successor == other,
           "the other replica is the failover target");
    world->family->member[1].hung = true;
    pass(world, 1000);
    sim_power_off(world, 0);
    expect(world, serves_after(world, 4000) == other, "the other replica is elected");
}

static void drain_avoids_a_blocked_port(struct sim_world *world, unsigned variant)
{
    world->family->member[2 + variant % 2].blocked = true;
    pass(world, 10000);
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    pass(world, 4000);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == 3 - variant % 2,
           "the other replica takes over");
}

static void other_replica_is_drained(struct sim_world *world, unsigned variant)
{
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, (uint8_t)(1 + variant % 2));
    (void)serves_after(world, 10000);
    world->family->member[3 - variant % 2].cut = true;
    hurry(world, 40, 1);
    expect(world, member(world, 2)->wanted && member(world, 3)->wanted, "no replica is given up");
}

/* The primary's node wins the tiebreak, and then releases the commits itself. */
static void one_of_two_nodes_fails(struct sim_world *world, unsigned variant)
{
    (void)variant;
    sim_power_off(world, 1);
    hurry(world, 20, 0);
}

static void replicas_finish_a_long_transaction(struct sim_world *world, unsigned variant)
{
    world->family->member[2].slow_to_detach = world->family->member[3].slow_to_detach = true;
    sim_power_off(world, 0);
    for (unsigned second = 0; second < SLOW_START_S; second++) {
        pass(world, 1000);
        const struct hf_assessment a = sim_assess(world, 1);
        if (hf_advise(&a).verb != HF_VERB_NONE)
            sim_violation(world, "I17: needless advice while the replicas apply their log");
        world->family->member[2 + variant % 2].slow_to_detach = second < SLOW_START_S - 10;
    }
    world->family->member[2].slow_to_detach = world->family->member[3].slow_to_detach = false;
    hurry(world, 10, 0);
}

static void one_replica_never_detaches(struct sim_world *world, unsigned variant)
{
    world->family->member[2 + variant % 2].slow_to_detach = true;
    sim_power_off(world, 0);
    pass(world, 25000);
    const struct hf_assessment a = sim_assess(world, 1);
    expect(world,
           hf_advise(&a).verb == HF_VERB_PROMOTE && hf_advise(&a).instance == 3 - variant % 2,
           "the advice is to promote the other replica");
    world->family->member[2 + variant % 2].slow_to_detach = false;
}

static void primary_exits_in_maintenance_mode(struct sim_world *world, unsigned variant)
{
    (void)variant;
    ask(world, HF_VERB_MAINTENANCE_ON, 0, HF_NODE_NONE);
    sim_engine_exit(world, 0, 1);
    sim_doubt_members(world);
    hurry(world, 20, 1);
}

#define THREE .nodes = 3, .members = 3, .required = 1, .preferred = 2, .quorum = true

const struct sim_story sim_advice_stories[] = {
    {"advice while the last replica is rebuilt", last_replica_is_rebuilt, {THREE}},
    {"advice while the former primary recovers", former_primary_recovers, {THREE}},
    {"advice during a failover", primary_fails, {THREE}},
    {"advice when no replica returns", no_replica_returns, {THREE}},
    {"advice when the other replica is offline", other_replica_is_offline, {THREE}},
    {"the primary stays off after a cold start", primary_stays_off_after_a_cold_start, {THREE}},
    {"the next primary's port is blocked", next_primary_is_blocked, {THREE}},
    {"a drain avoids a blocked port", drain_avoids_a_blocked_port, {THREE}},
    {"advice when the other replica is drained", other_replica_is_drained, {THREE}},
    {"advice during a tiebreak",
     one_of_two_nodes_fails,
     {.nodes = 2, .members = 2, .preferred = 1, .witness_host = true}},
    {"advice while the replicas apply a transaction", replicas_finish_a_long_transaction, {THREE}},
    {"advice when a replica never detaches", one_replica_never_detaches, {THREE}},
    {"advice in maintenance mode", primary_exits_in_maintenance_mode, {THREE}},
    {0},
};
