/*
 * replicated_slow.c - scripted cases for I20: slow checkpoints, slow stops and replay backlogs.
 * Member 1 on the first node starts as the primary.
 */
#include "replicated_story.h"

#define LONG_MS 150000U /* more than stop_timeout and start_timeout */
#define SLOW                                                                                       \
    .nodes = 3, .members = 3, .preferred = 2, .holder = 1, .required = 1, .quorum = true,          \
    .prepares = true

static uint16_t leader(const struct sim_world *world)
{
    return hf_copy_leader(sim_state_of(world), 0);
}

/* Returns the longest time without a commit. The drivers report progress once a second. */
static uint64_t longest_pause_ms(struct sim_world *world, uint64_t ms)
{
    uint64_t pause_ms = 0, longest_ms = 0;
    for (uint64_t at_ms = 0; at_ms < ms; at_ms += 250) {
        uint64_t commits = world->family->commits;
        pass(world, 250);
        if (at_ms % 1000 == 0)
            sim_driver_advance(world);
        pause_ms = world->family->commits == commits ? pause_ms + 250 : 0;
        longest_ms = pause_ms > longest_ms ? pause_ms : longest_ms;
    }
    return longest_ms;
}

static void expect_short_pause(struct sim_world *world, uint64_t ms, uint64_t limit_ms)
{
    if (longest_pause_ms(world, ms) > limit_ms)
        sim_violation(world, "I20: the clients' pause grows with the data");
}

static uint64_t request(struct sim_world *world, enum hf_verb verb, uint16_t i, uint8_t node)
{
    return sim_ask(world, (uint8_t)(world->nodes - 1), verb, i, node, NULL);
}

static void checkpoint_is_slow(struct sim_world *world, unsigned variant)
{
    uint32_t attempt = member(world, 1)->attempt;
    world->family->member[1].dirty_us = LONG_MS * SIM_MS;
    if (variant % 3 == 0)
        (void)request(world, HF_VERB_MOVE, 0, HF_NODE_NONE);
    else if (variant % 3 == 1)
        (void)request(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    else
        (void)request(world, HF_VERB_RESTART, 1, HF_NODE_NONE);
    expect_short_pause(world, LONG_MS + 20000, 6000);
    expect(world, variant % 3 == 2 ? member(world, 1)->attempt != attempt : leader(world) != 1,
           "the operation takes place");
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 0);
}

/* A failure is handled meanwhile, and the command does not move the next primary. */
static void primary_fails_while_it_prepares(struct sim_world *world, unsigned variant)
{
    uint32_t term = member(world, 0)->copy.term;
    world->family->member[1].dirty_us = LONG_MS * SIM_MS;
    uint64_t id = request(world, HF_VERB_MOVE, 0, HF_NODE_NONE);
    (void)longest_pause_ms(world, 3000 + 250 * variant);
    world->family->member[1].dirty_us = 0;
    if (variant % 2)
        sim_power_off(world, 0);
    else
        sim_engine_exit(world, 0, 1);
    expect(world, !sim_wait_reply(world, id, 20 * SIM_S), "the move is refused");
    (void)serves_after(world, 20000);
    expect(world, member(world, 0)->copy.term <= term + 2, "the primary changes only once");
    sim_replicated_heal(world);
}

static void stop_is_slow(struct sim_world *world, unsigned variant)
{
    world->family->member[1].stop_us = (LONG_MS + 100 * variant) * SIM_MS;
    ask(world, HF_VERB_MOVE, 0, 1);
    for (uint64_t ms = 0; ms < LONG_MS + 10000; ms += 1000) {
        (void)longest_pause_ms(world, 1000);
        uint16_t code = member(world, 1)->reason.code;
        if (code == HF_REASON_STOP_HANGS || code == HF_REASON_STOP_STUCK)
            sim_violation(world, "I20: a stop that advances is given up");
    }
    world->family->member[1].stop_us = 0;
    expect(world, serves_after(world, 0) == 2, "the switchover completes");
}

static void archiver_is_slow(struct sim_world *world, unsigned variant)
{
    world->family->member[1].archive_us = (LONG_MS + 100 * variant) * SIM_MS;
    ask(world, HF_VERB_MOVE, 0, 1);
    expect_short_pause(world, 20000, 6000);
    expect(world, leader(world) == 2 && member(world, 1)->goal == HF_GOAL_STOP,
           "the former primary still archives");
    world->family->member[1].archive_us = 0;
    if (variant % 2)
        sim_engine_exit(world, 1, 2);
    expect_short_pause(world, LONG_MS, 15000);
}

static void preferred_replica_lags(struct sim_world *world, unsigned variant)
{
    world->family->member[2].backlog_ms = LONG_MS;
    pass(world, 2000 + 130 * variant);
    expect(world, !sim_wait_reply(world, request(world, HF_VERB_MOVE, 0, 1), 10 * SIM_S),
           "a switchover to it is refused");
    world->family->member[1].hung = true; /* both replicas receive all that there is */
    pass(world, 1000);
    sim_power_off(world, 0);
    world->family->member[1].hung = false;
    expect_short_pause(world, 30000, 10000);
    world->family->member[2].backlog_ms = 0;
    sim_replicated_heal(world);
}

static void drain_awaits_replay(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    members[2].backlog_ms = members[3].backlog_ms = LONG_MS;
    pass(world, 2000);
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    expect_short_pause(world, 30000, 1000);
    members[2 + variant % 2].backlog_ms = 0;
    expect(world, serves_after(world, 8000) == 2 + variant % 2, "the current replica takes over");
    members[2].backlog_ms = members[3].backlog_ms = 0;
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 0);
}

const struct sim_story sim_slow_stories[] = {
    {"a checkpoint is slow", checkpoint_is_slow, {SLOW}},
    {"the primary fails while it prepares", primary_fails_while_it_prepares, {SLOW}},
    {"a stop is slow", stop_is_slow, {SLOW}},
    {"the archiver is slow", archiver_is_slow, {SLOW}},
    {"the preferred replica lags", preferred_replica_lags, {SLOW}},
    {"a drain awaits the replay", drain_awaits_replay, {SLOW}},
    {0},
};
