/*
 * replicated_single.c - a replicated instance whose servers wait for only one acknowledgement: its
 * layouts, its checkers and its scripted cases. Member 1 on the first node starts as the primary.
 */
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/replication/decide.h"
#include "replicated_story.h"

#define BLOCKED_US (3 * SIM_S) /* longer than any wait of the core before it changes the rule */

void sim_single_limit(struct hf_copies_spec *rule)
{
    if (!rule->single_ack)
        return;
    rule->required = rule->required > 0;
    rule->preferred = rule->quorum ? rule->preferred : 1;
}

struct sim_layout sim_single_layout(uint64_t cluster)
{
    static const struct {
        const char *sites;
        uint8_t nodes, members;
    } shapes[] = {{NULL, 3, 3},    {NULL, 3, 3},    {NULL, 4, 4},    {NULL, 5, 5}, {"abc", 3, 3},
                  {"aabbc", 5, 5}, {"aabbc", 5, 4}, {"aabcc", 5, 3}, {"aab", 3, 3}};
    struct sim_rng rng = {cluster * 0xd1342543de82ef95ULL + 7};
    uint64_t shape = sim_between(&rng, 0, sizeof(shapes) / sizeof(shapes[0]) - 1);
    struct sim_layout layout = {.sites = shapes[shape].sites,
                                .nodes = shapes[shape].nodes,
                                .members = shapes[shape].members,
                                .single_ack = true};
    if (layout.sites)
        layout.cross_site =
            sim_chance(&rng, 500) ? HF_CROSS_SITE_REQUIRED : HF_CROSS_SITE_PREFERRED;
    layout.quorum = sim_chance(&rng, 750);
    layout.preferred = (uint8_t)(layout.quorum ? sim_between(&rng, 1, layout.members - 1U) : 1);
    layout.required = layout.cross_site == HF_CROSS_SITE_REQUIRED || sim_chance(&rng, 750);
    layout.holder = (uint8_t)sim_between(&rng, 0, layout.members);
    layout.failback = sim_chance(&rng, 200);
    if (sim_chance(&rng, 300))
        layout.never_promoted = (uint8_t)sim_between(&rng, 1, layout.members);
    return layout;
}

/* ---- Checkers ---- */

void sim_single_check_decision(struct sim_world *world, const struct hf_state *state)
{
    struct sim_single *single = &world->family->single;
    bool blocks = hf_rule_for_commits(state, 0).needed > 1;
    bool named = false;
    for (unsigned i = 1; i < world->family->count; i++)
        named |= state->instances[i].copy.stand == HF_STAND_NAMED;
    bool excused = hf_in_maintenance(state, 0) || hf_copy_is_vacant(state, 0) ||
                   state->instances[hf_copy_leader(state, 0)].copy.turn == HF_TURN_GIVES_WAY;
    if (state->instances[0].copy.order <= single->order)
        return;
    single->order = state->instances[0].copy.order;
    if (blocks && named && !excused && single->epoch == state->epoch && !world->removals)
        sim_violation(world, "I15: a decision makes commits wait for a second acknowledgement");
    single->epoch = blocks ? 0 : state->epoch;
}

/* Whether that node could end the rule now. */
static bool could_decide(const struct sim_world *world, uint8_t n)
{
    const struct sim_node *node = &world->node[n];
    if (!node->daemon || node->frozen || node->inbox_count || world->ring[node->ring].broken ||
        world->ring[node->ring].dead || !hf_may_act(node->core) || hf_coordinator(node->core) != n)
        return false;
    struct hf_replication g = hf_replication_of(node->core, 0, NULL);
    return hf_rule_for_commits(&node->core->state, 0).needed > 1 && hf_primary_observed(&g) &&
           hf_replication_is_durable(&g);
}

void sim_single_tick(struct sim_world *world)
{
    struct sim_single *single = &world->family->single;
    bool blocked = false;
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++)
        blocked |= could_decide(world, n);
    if (!blocked || !single->blocked_us)
        single->blocked_us = blocked ? world->now : 0;
    if (blocked && world->now > single->blocked_us + BLOCKED_US)
        sim_violation(world, "I15: commits keep waiting for a second acknowledgement");
}

/* ---- Stories ---- */

static bool is_safe(const struct sim_world *world, uint16_t i)
{
    return member(world, i)->copy.stand == HF_STAND_SAFE;
}

static uint16_t first_awaited(const struct sim_world *world)
{
    return (uint16_t)__builtin_ctz(hf_copy_awaited(sim_state_of(world), 0) | 1U << 7);
}

static void expect_only(struct sim_world *world, uint16_t i, const char *what)
{
    expect(world, hf_copy_awaited(sim_state_of(world), 0) == 1U << i, what);
}

/* The primary is never without a voter, and commits do not pause. */
static void voter_is_exchanged(struct sim_world *world, unsigned variant)
{
    uint16_t next = (uint16_t)(5 - first_awaited(world));
    struct hf_instance_spec *group = &world->spec->instances[0];
    group->preferred[group->preferred_count++] = (uint8_t)(next - 1);
    if (variant % 2)
        ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, (uint8_t)(4 - next));
    else
        expect(world, sim_apply(world, world->spec), "the priority can be changed");
    for (unsigned turn = 0; turn < 10; turn++) {
        expect_no_pause(world, 500);
        expect(world, is_safe(world, 2) || is_safe(world, 3), "a replica is synchronized");
    }
    expect_only(world, next, "the other replica confirms commits");
}

/* Member 3 is never promoted. */
static void stand_in_comes_and_goes(struct sim_world *world, unsigned variant)
{
    struct sim_fault fault = {.kind = variant % 2 ? SIM_F_POWER : SIM_F_FREEZE, .a = 1};
    sim_fault_start(world, &fault);
    (void)serves_after(world, 5000 + 100 * variant);
    expect_only(world, 3, "the stand-in confirms commits");
    sim_fault_end(world, &fault);
    expect_no_pause(world, 20000);
    expect(world, is_safe(world, 2), "the candidate is synchronized again");
}

/* Two candidates are frozen, but seem to keep up because no commit arrives. */
static void frozen_replicas_seem_near(struct sim_world *world, unsigned variant)
{
    for (unsigned i = 2; i <= 4; i++)
        world->family->member[i].hung = true;
    world->family->single.lingering = 1U << 2 | 1U << 3;
    pass(world, 10000 + 100 * variant);
    world->family->member[4].hung = false;
    (void)serves_after(world, 12000);
    expect_only(world, 4, "the working replica confirms commits");
    world->family->single.lingering = 0;
}

/* The voters become `named` together when the primary's server restarts. */
static void restarts_in_maintenance(struct sim_world *world, unsigned variant)
{
    ask(world, HF_VERB_MAINTENANCE_ON, 0, HF_NODE_NONE);
    world->family->member[2].cut = variant % 3 == 1;
    world->family->member[3].cut = variant % 3 == 2;
    pass(world, 1000);
    world->node[0].real[1].ready = false;
    pass(world, 500);
    expect(world, !is_safe(world, 2) && !is_safe(world, 3), "the replicas lose their votes");
    world->node[0].real[1].ready = true;
    pass(world, 3000);
    expect_no_pause(world, 10000);
}

/* The target is `named` beside the voter. */
static void switchover_is_undone(struct sim_world *world, unsigned variant)
{
    uint16_t voter = first_awaited(world), target = (uint16_t)(5 - voter);
    (void)sim_ask(world, 0, HF_VERB_MOVE, 0, (uint8_t)(target - 1), NULL);
    for (unsigned ms = 0; ms < 1000 && member(world, target)->copy.stand == HF_STAND_OUT; ms++)
        pass(world, 1);
    sim_engine_exit(world, (uint8_t)(target - 1), target);
    (void)serves_after(world, 15000 + 100 * variant);
    expect_no_pause(world, 5000);
}

/* A killed commit takes every vote away. */
static void commit_is_killed(struct sim_world *world, unsigned variant)
{
    world->family->primary_says = HF_SAID_DEFIED;
    pass(world, 200 + 100 * variant);
    expect(world, !is_safe(world, 2) && !is_safe(world, 3), "the replicas lose their votes");
    world->family->primary_says = 0;
    pass(world, 1500);
    expect_no_pause(world, 8000);
}

/* Member 2 is the primary's neighbour, and the others are at another site. */
static void remote_voter_goes_offline(struct sim_world *world, unsigned variant)
{
    uint16_t voter = first_awaited(world), other = (uint16_t)(7 - voter);
    world->family->member[other].cut = world->family->taken_offline = true;
    pass(world, 2000 + 100 * variant);
    ask(world, HF_VERB_OFFLINE, voter, HF_NODE_NONE);
    pass(world, 5000);
    expect_only(world, other, "commits wait for the other site");
    world->family->member[other].cut = false;
    (void)serves_after(world, 2000);
}

static void isolate_primary(struct sim_world *world, bool begins)
{
    const struct sim_fault fault = {.kind = SIM_F_PARTITION, .b = 1};
    (begins ? sim_fault_start : sim_fault_end)(world, &fault);
}

static bool is_suspended(const struct sim_world *world)
{
    return world->family->server[0][1].sentry.facts.suspended;
}

/* Odd variants have no daemon, so the old server survives the failover. */
static void isolated_primary_is_suspended(struct sim_world *world, unsigned variant)
{
    if (variant % 2) {
        sim_daemon_kill(world, 0);
        expect_no_pause(world, 3000);
    }
    isolate_primary(world, true);
    pass(world, 400);
    if (!is_suspended(world))
        sim_violation(world, "I2: KILL could acknowledge commits on the isolated primary");
    expect(world, serves_after(world, 8000) != 1, "the majority fails over");
    isolate_primary(world, false);
    for (unsigned ms = 0; ms < 3000; ms += 50, pass(world, 50)) {
        if (world->family->server[0][1].sentry.engine && !is_suspended(world))
            sim_violation(world, "I2: a deposed primary is resumed");
    }
}

static void suspension_ends_without_the_daemon(struct sim_world *world, unsigned variant)
{
    sim_daemon_kill(world, 0);
    expect_no_pause(world, 3000);
    world->family->member[1].blocked = true;
    pass(world, 600 + 100 * variant);
    expect(world, is_suspended(world), "the primary is suspended");
    world->family->member[1].blocked = false;
    if (serves_after(world, 300) != 1 || is_suspended(world))
        sim_violation(world, "I15: the primary stays suspended after its connections recover");
}

/* I15: reads continue, because the node is evidently not the isolated one. */
static void lost_replica_suspends_nothing(struct sim_world *world, unsigned variant)
{
    pass(world, 30 * variant);
    sim_power_off(world, (uint8_t)(first_awaited(world) - 1));
    for (unsigned ms = 0; ms < 5000; ms += 50, pass(world, 50)) {
        if (is_suspended(world))
            sim_violation(world, "I15: the loss of a replica suspends the primary");
    }
}

#define SINGLE .single_ack = true, .required = 1
#define TRIO SINGLE, .nodes = 3, .members = 3
#define QUORUM .preferred = 2, .quorum = true

const struct sim_story sim_single_stories[] = {
    {"a voter is exchanged", voter_is_exchanged, {TRIO, .preferred = 1}},
    {"a stand-in comes and goes", stand_in_comes_and_goes, {TRIO, QUORUM, .never_promoted = 3}},
    {"frozen replicas seem to keep up",
     frozen_replicas_seem_near,
     {SINGLE, .nodes = 4, .members = 4, .preferred = 1, .never_promoted = 4}},
    {"the primary restarts in maintenance mode", restarts_in_maintenance, {TRIO, QUORUM}},
    {"a switchover is undone", switchover_is_undone, {TRIO, .preferred = 1}},
    {"an isolated primary is suspended", isolated_primary_is_suspended, {TRIO, QUORUM}},
    {"a suspension ends without the daemon", suspension_ends_without_the_daemon, {TRIO, QUORUM}},
    {"a lost replica suspends nothing", lost_replica_suspends_nothing, {TRIO, .preferred = 1}},
    {"a commit is killed", commit_is_killed, {TRIO, QUORUM}},
    {"the remote voter goes offline",
     remote_voter_goes_offline,
     {SINGLE, .sites = "aabbc", .nodes = 5, .members = 4, .preferred = 1,
      .cross_site = HF_CROSS_SITE_REQUIRED}},
    {0},
};
