/*
 * replicated_quorum.c - scripted cases for quorum commit, member roles and the data history.
 * Member 1 on the first node starts as the primary.
 */
#include "core/replication/rule.h"
#include "replicated_story.h"

static void replicas_fail_in_turn(struct sim_world *world, unsigned variant)
{
    for (uint8_t i = 2; i <= 3; i++) {
        struct sim_fault fault = {.kind = variant % 3 ? SIM_F_POWER : SIM_F_FREEZE, .a = i - 1U};
        world->family->member[i].cut = variant % 3 == 2;
        if (variant % 3 != 2)
            sim_fault_start(world, &fault);
        expect_no_pause(world, variant < 3 ? 2000 : 9000);
        world->family->member[i].cut = false;
        sim_fault_end(world, &fault);
        expect_no_pause(world, 12000);
    }
}

/* Whatever the rule and the roles, the remaining replicas take over, and the rule then settles. */
static void replicas_stay_down(struct sim_world *world, unsigned variant)
{
    for (unsigned failures = (world->nodes - 1) / 2; failures; failures--) {
        unsigned awaited = hf_rule_for_commits(sim_state_of(world), 0).members;
        int i = variant % 2 ? __builtin_ctz(awaited) : 31 - __builtin_clz(awaited);
        world->family->member[i].cut = true;
        if (variant < 2)
            sim_power_off(world, (uint8_t)(i - 1));
        (void)serves_after(world, 12000);
        uint64_t order = member(world, 0)->copy.order;
        (void)serves_after(world, 8000);
        expect(world,
               member(world, 0)->copy.order == order &&
                   member(world, (uint16_t)i)->copy.stand == HF_STAND_OUT,
               "the rule settles without the failed replica");
    }
}

/* Member 3 then lacks acknowledged commits, but is still a voter. */
static void lag_behind(struct sim_world *world, unsigned variant)
{
    world->family->member[3].cut = true;
    pass(world, 1000 + 100 * variant);
}

static void drain_with_lagging_replica(struct sim_world *world, unsigned variant)
{
    lag_behind(world, variant);
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    expect_no_pause(world, 2000);
    world->family->member[3].cut = false;
    expect(world, serves_after(world, 8000) != 1, "the drain continues when it has caught up");
}

static void two_nodes_fail(struct sim_world *world, unsigned variant)
{
    lag_behind(world, variant);
    sim_power_off(world, 0);
    sim_power_off(world, 1);
    world->family->member[3].cut = false;
    pass(world, 60000);
    expect(world, hf_copy_is_vacant(sim_state_of(world), 0), "one vote of two elects nobody");
    sim_power_on(world, (uint8_t)(variant % 2));
    expect(world, serves_after(world, 30000) == 1 + variant % 2,
           "the member with all commits wins");
}

static void nodes_fail_one_after_the_other(struct sim_world *world, unsigned variant)
{
    sim_power_off(world, 1);
    pass(world, 3000 + 100 * variant);
    sim_power_off(world, 0);
    pass(world,
         HF_STALL_MS + 2000); /* the failover waits longer, because it cannot restore commits */
    expect(world, hf_copy_leader(sim_state_of(world), 0) == 3, "the last replica is elected");
}

static void majority_is_lost(struct sim_world *world, unsigned variant)
{
    lag_behind(world, variant);
    sim_replicated_lose_majority(world, 3);
    sim_replicated_administer(world, false);
    pass(world, 10000);
    expect(world,
           member(world, 1)->copy.role == HF_COPY_KEPT &&
               member(world, 2)->copy.role == HF_COPY_KEPT,
           "the returning members retain the lost commits");
}

/* The member has diverged without proof. It rejoins only if it has the space for a second copy. */
static void expect_preserved(struct sim_world *world, uint16_t i)
{
    if (world->family->member[i].tight)
        expect(world, member(world, i)->copy.role == HF_COPY_KEPT, "the member is retained");
    else
        expect(world, member(world, i)->phase == HF_ONLINE && world->family->asides,
               "the member has set its data aside, and runs");
}

/* The restored member wins while the only complete one is away. Then there is a switchover. */
static void snapshot_wins(struct sim_world *world, unsigned variant)
{
    lag_behind(world, variant);
    sim_replicated_restore(world, 2, false);
    power_cycle(world, world->first & ~sim_bit(0));
    world->family->member[3].cut = false;
    uint16_t primary = serves_after(world, 45000);
    if (variant % 2)
        ask(world, HF_VERB_MOVE, 0, (uint8_t)(4 - primary));
    pass(world, 10000);
    sim_power_on(world, 0);
    pass(world, 20000);
    expect_preserved(world, 1);
}

/* The only replica with the last commits finds them unreadable, and then has less than the other.
 */
static void damaged_replica_votes(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    const struct sim_log readable = members[2].log;
    pass(world, 500);
    lag_behind(world, variant);
    sim_power_off(world, 0);
    members[2].log = readable;
    members[2].lost_log = members[2].restored = world->family->damaged = true;
    members[3].cut = false;
    expect(world, serves_after(world, 15000) == 3, "the other replica is elected");
    members[2].lost_log = false;
    sim_power_on(world, 0);
    pass(world, 20000);
    expect_preserved(world, 1);
}

/* The primary has rows that it could not send, and the restarted replica gives no proof. */
static void blocked_port_meets_restart(struct sim_world *world, unsigned variant)
{
    world->family->member[1].blocked = true;
    pass(world, 200 * variant);
    sim_power_off(world, (uint8_t)(1 + variant % 2));
    pass(world, 1000);
    sim_power_on(world, (uint8_t)(1 + variant % 2));
    expect(world, serves_after(world, 15000) != 1, "a replica that clients can reach takes over");
    world->family->member[1].blocked = false;
    pass(world, 20000);
    expect_preserved(world, 1);
}

/* Only the primary still has the last commits, so an outage is better than a failover. */
static void blocked_port_meets_damage(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    const struct sim_log readable = members[2].log;
    pass(world, 500);
    lag_behind(world, variant);
    members[1].blocked = true;
    members[3].cut = false;
    pass(world, 200);
    members[2].log = readable;
    members[2].lost_log = members[2].restored = world->family->damaged = true;
    pass(world, 30000);
    members[1].blocked = members[2].lost_log = false;
    expect(world, serves_after(world, 30000) == 1, "the member with all commits stays the primary");
}

/* The second failover is proved, so the rows that only its primary has are rewound. */
static void proved_after_unproved(struct sim_world *world, unsigned variant)
{
    power_cycle(world, world->first & ~sim_bit(0));
    uint16_t primary = serves_after(world, 45000);
    expect(world, member(world, 0)->copy.term > 1 && primary != 1, "a replica is elected");
    sim_power_on(world, 0);
    sim_replicated_finish(world);
    pass(world, 10000 + 100 * variant);
    for (uint16_t i = 1; i <= 3; i++)
        world->family->member[i].cut = true;
    pass(world, 200);
    sim_power_off(world, (uint8_t)(primary - 1));
    for (uint16_t i = 1; i <= 3; i++)
        world->family->member[i].cut = false;
    expect(world, serves_after(world, 5000) != primary, "another replica is elected");
}

static void promoted_by_hand(struct sim_world *world, unsigned variant)
{
    power_cycle(world, 0);
    sim_replicated_promote_by_hand(world, 3);
    power_cycle(world, world->first);
    (void)serves_after(world, 45000 + 100 * variant);
    pass(world, 70000);
    expect_preserved(world, 3);
}

static void failover_is_forced(struct sim_world *world, unsigned variant)
{
    if (variant % 2)
        lag_behind(world, variant);
    world->family->member[2].cut = world->family->member[3].cut = true;
    bool level = sim_log_within(&world->family->member[2].log, &world->family->member[3].log);
    pass(world, 4000);
    ask(world, HF_VERB_FAILOVER, 3, HF_NODE_NONE);
    pass(world, 500);
    world->family->member[2].cut = world->family->member[3].cut = false;
    expect(world, serves_after(world, 3000) == (level ? 3 : 2),
           "the named replica wins unless it lacks commits");
}

static void rule_changes(struct sim_world *world, unsigned variant)
{
    for (unsigned turn = 0; turn < 2; turn++) {
        world->spec->instances[0].copies.quorum = turn;
        world->spec->instances[0].copies.preferred = 2;
        sim_single_limit(&world->spec->instances[0].copies);
        expect(world, sim_apply(world, world->spec), "the rule can be changed");
        (void)serves_after(world, 6000 + 100 * variant);
        expect(world, sim_replicated_is_whole(world) && member(world, 0)->copy.slack == turn,
               "the new rule is in force");
    }
}

static void dies_in_maintenance(struct sim_world *world, unsigned variant)
{
    ask(world, HF_VERB_MAINTENANCE_ON, 0, HF_NODE_NONE);
    pass(world, 1000 + 2000 * variant);
    sim_power_off(world, 0);
    pass(world, 20000);
    ask(world, HF_VERB_MAINTENANCE_OFF, 0, HF_NODE_NONE);
    expect(world, serves_after(world, 5000) != 1, "a replica takes over");
}

static void asynchronous_member(struct sim_world *world, unsigned variant)
{
    sim_power_off(world, 1);
    pass(world, 10000 + 100 * variant);
    expect(world, member(world, 3)->copy.stand == HF_STAND_OUT, "commits never wait for it");
}

/* It is the preferred owner, and later the only replica. */
static void never_promoted_member(struct sim_world *world, unsigned variant)
{
    uint16_t primary = serves_after(world, 1000 + 100 * variant);
    expect(world, primary != 1, "the database is created on another member");
    sim_power_off(world, (uint8_t)(primary - 1));
    const struct sim_member *members = world->family->member;
    if (!sim_log_within(&members[1].log, &members[5 - primary].log)) {
        pass(world, 3000);
        expect(world, member(world, 5 - primary)->copy.role == HF_COPY_PRIMARY,
               "the election does not wait for the rewind");
        pass(world, 5000); /* the only replica is ahead, and `required` needs it rewound */
    }
    expect(world, serves_after(world, 3000) == 5 - primary, "the third member takes over");
}

static void priority_returns(struct sim_world *world, unsigned variant)
{
    uint8_t near = variant % 2 ? 2 : 3;
    world->spec->instances[0].preferred[world->spec->instances[0].preferred_count++] = near - 1;
    expect(world, sim_apply(world, world->spec), "the priority can be changed");
    pass(world, 5000);
    world->family->member[near].cut = true;
    (void)serves_after(world, 5000);
    world->family->member[near].cut = false;
    pass(world, 40000);
    expect(world, hf_rule_for_commits(sim_state_of(world), 0).members == 1U << near,
           "commits wait only for the preferred replica again");
}

static void stall_journals(struct sim_world *world, uint64_t ms)
{
    for (unsigned n = 0; n < world->nodes; n++)
        world->node[n].journal.busy_until = world->now + ms * SIM_MS;
}

/* sim/model shows how commits are lost without these two waits. */
static void journals_are_slow(struct sim_world *world, unsigned variant)
{
    stall_journals(world, 8000);
    if (variant % 2) {
        sim_power_off(world, 0);
        pass(world, 6000);
        expect(world, hf_copy_is_vacant(sim_state_of(world), 0), "the election waits");
        return;
    }
    (void)sim_ask(world, 0, HF_VERB_MOVE, 0, 1, NULL);
    pass(world, 50);
    sim_power_off(world, 1);
    pass(world, 7000);
    expect(world, !sim_server_runs(world, 0, 1), "the rollback of the switchover waits");
}

static void promote_offline(struct sim_world *world, uint16_t i)
{
    ask(world, HF_VERB_OFFLINE, 0, HF_NODE_NONE);
    pass(world, 5000);
    world->family->member[i].accepted = true;
    ask(world, HF_VERB_PROMOTE, i, HF_NODE_NONE);
}

/* The other replica is not ahead, so it can follow. */
static void promoted_while_offline(struct sim_world *world, unsigned variant)
{
    uint16_t i = variant % 2 ? 2 : 3;
    world->family->member[5 - i].cut = true;
    pass(world, 1000);
    promote_offline(world, i);
    world->family->member[5 - i].cut = false;
    expect(world, serves_after(world, 15000) == i, "the member serves with its required replica");
}

/* The other replica is ahead, and so is the former primary. */
static void promote_lagging(struct sim_world *world, unsigned variant)
{
    lag_behind(world, variant);
    promote_offline(world, 3);
    world->family->member[3].cut = false;
    pass(world, 15000);
    expect(world, member(world, 3)->phase == HF_ONLINE, "the member starts");
    expect_preserved(world, 2);
}

/* Commits need a replica, and both other members have commits that the promoted one lacks. */
static void promoted_beside_diverged(struct sim_world *world, unsigned variant)
{
    world->family->member[1].tight = variant % 2;
    world->family->member[2].tight = !(variant % 2);
    promote_lagging(world, variant);
    expect(world, serves_after(world, 0) == 3, "the promoted member serves");
}

static void removed_while_frozen(struct sim_world *world, unsigned variant)
{
    sim_freeze(world, 1);
    pass(world, 3000 + 100 * variant);
    sim_replicated_command(world, SIM_REMOVE_MEMBER, 2, 0, true);
    pass(world, 3000);
    sim_replicated_command(world, SIM_REMOVE_MEMBER, 2, 0, false);
    pass(world, 1000);
    expect(world, member(world, 0)->copy.count == 2, "the member is removed");
    sim_thaw(world, 1);
    pass(world, 5000);
}

#define TRIO .members = 3, .required = 1
#define FIVE .nodes = 5, .members = 5
#define QUORUM TRIO, .preferred = 2, .quorum = true

const struct sim_story sim_quorum_stories[] = {
    {"replicas fail in turn", replicas_fail_in_turn, {QUORUM, .nodes = 3}},
    {"replicas stay down: 1 of 2 of 4",
     replicas_stay_down,
     {FIVE, .required = 1, .preferred = 2, .quorum = true}},
    {"replicas stay down: 2 of 3",
     replicas_stay_down,
     {FIVE, .required = 2, .preferred = 3, .quorum = true, .never_promoted = 5}},
    {"replicas stay down: all",
     replicas_stay_down,
     {FIVE, .required = 2, .preferred = 2, .never_promoted = 2}},
    {"replicas stay down: none required",
     replicas_stay_down,
     {FIVE, .preferred = 4, .quorum = true}},
    {"replicas stay down: a spare", replicas_stay_down, {TRIO, .nodes = 3, .preferred = 1}},
    {"replicas stay down: never promoted",
     replicas_stay_down,
     {QUORUM, .nodes = 3, .never_promoted = 3}},
    {"replicas stay down: never promoted, all",
     replicas_stay_down,
     {TRIO, .nodes = 3, .preferred = 1, .never_promoted = 2}},
    {"a drain with a lagging replica", drain_with_lagging_replica, {QUORUM, .nodes = 3}},
    {"two nodes fail together", two_nodes_fail, {QUORUM, .nodes = 5}},
    {"two nodes fail in turn", nodes_fail_one_after_the_other, {QUORUM, .nodes = 5}},
    {"the majority is lost", majority_is_lost, {QUORUM, .nodes = 3}},
    {"a snapshot wins", snapshot_wins, {QUORUM, .nodes = 3}},
    {"a replica with damaged log votes", damaged_replica_votes, {QUORUM, .nodes = 3}},
    {"a blocked port meets a restart", blocked_port_meets_restart, {QUORUM, .nodes = 3}},
    {"a blocked port meets damaged log", blocked_port_meets_damage, {QUORUM, .nodes = 3}},
    {"a proved election follows an unproved one", proved_after_unproved, {QUORUM, .nodes = 3}},
    {"a member is promoted by hand", promoted_by_hand, {QUORUM, .nodes = 3}},
    {"a failover is forced", failover_is_forced, {QUORUM, .nodes = 3}},
    {"the rule changes", rule_changes, {QUORUM, .nodes = 3}},
    {"the primary dies in maintenance mode", dies_in_maintenance, {QUORUM, .nodes = 3}},
    {"an asynchronous member", asynchronous_member, {QUORUM, .nodes = 3, .asynchronous = 3}},
    {"a never-promoted member", never_promoted_member, {QUORUM, .nodes = 3, .never_promoted = 1}},
    {"the preferred replica returns", priority_returns, {TRIO, .nodes = 3, .preferred = 1}},
    {"journals are slow", journals_are_slow, {QUORUM, .nodes = 3}},
    {"an offline member is promoted", promoted_while_offline, {QUORUM, .nodes = 3}},
    {"an offline member is promoted beside a retained primary",
     promoted_while_offline,
     {QUORUM, .nodes = 3, .fourth_format = true}},
    {"a lagging offline member is promoted", promote_lagging, {QUORUM, .nodes = 3}},
    {"a frozen member is removed", removed_while_frozen, {QUORUM, .nodes = 3}},
    {"a promoted member serves beside diverged ones",
     promoted_beside_diverged,
     {QUORUM, .nodes = 3}},
    {0},
};
