/*
 * replicated_partial.c - scripted cases for partial failures: a primary that runs but cannot
 * commit, a failed cluster layer, and a flapping replica. Member 1 on the first node starts as the
 * primary.
 */
#include "core/replication/rule.h"
#include "replicated_story.h"

static void stall(struct sim_world *world, uint16_t i, bool disk, bool begins)
{
    struct sim_member *one = &world->family->member[i];
    one->blocked = begins && !disk;
    one->hung = begins && disk;
}

static void primary_stalls(struct sim_world *world, unsigned variant)
{
    stall(world, 1, variant % 2, true);
    expect(world, serves_after(world, 8000) != 1, "a replica replaces the stalled primary");
}

/* The firewall exempts local connections, so only the replicas notice. */
static void primary_passes_its_own_test(struct sim_world *world, unsigned variant)
{
    pass(world, 130 * variant);
    world->family->member[1].blocked_unseen = true;
    primary_stalls(world, 0);
    world->family->member[1].blocked_unseen = false;
}

/* I12: the replicas see a stall for as long as the start takes. */
static void primary_restarts_slowly(struct sim_world *world, unsigned variant)
{
    uint32_t term = member(world, 0)->copy.term;
    world->family->member[1].start_us = (8 + variant) * SIM_S;
    ask(world, HF_VERB_RESTART, 1, HF_NODE_NONE);
    (void)serves_after(world, 20000);
    world->family->member[1].start_us = 0;
    if (member(world, 0)->copy.term != term)
        sim_violation(world, "I12: a slow restart of the primary ends in a failover");
}

/* I15: each replica needs its own decisions, but their silence is detected only once. */
static void replicas_fail_together(struct sim_world *world, unsigned variant)
{
    pass(world, 130 * variant);
    for (uint16_t i = 3; i <= 5; i++)
        world->family->member[i].cut = true;
    pass(world, 200);
    uint64_t commits = world->family->commits;
    pass(world, 1200);
    if (world->family->commits == commits)
        sim_violation(world, "I15: commits wait for one failed replica after another");
}

static void replica_detaches_slowly(struct sim_world *world, unsigned variant)
{
    world->family->member[2].slow_to_detach = true;
    stall(world, 1, false, true);
    pass(world, 25000 + 5000 * variant);
    world->family->member[2].slow_to_detach = false;
    expect(world, serves_after(world, 3000) != 1, "the stalled primary is not elected again");
}

static void replicas_cannot_replay(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    bool both = variant % 2;
    sim_power_off(world, 0);
    members[2].no_replay = true;
    members[3].no_replay = both;
    pass(world, 15000);
    sim_power_on(world, 0);
    pass(world, 20000);
    uint16_t primary = hf_copy_leader(sim_state_of(world), 0);
    expect(world,
           member(world, primary)->copy.role == HF_COPY_PRIMARY && !members[primary].no_replay,
           "a member that can apply its log is elected");
    members[2].no_replay = members[3].no_replay = false;
    expect(world, serves_after(world, 5000) == primary, "the repaired replicas follow it");
}

/* Such a replica still acknowledges, but cannot reconnect once it has left the commit rule. */
static void last_replica_cannot_replay(struct sim_world *world, unsigned variant)
{
    uint16_t first = (uint16_t)(2 + variant % 2), second = (uint16_t)(5 - first);
    const uint64_t apart_ms[] = {0, 60, 300, 8000};
    struct sim_member *members = world->family->member;
    for (unsigned round = 0; round < 5; round++) {
        unsigned connected = 1U << first | 1U << second;
        if (round == 4) {
            sim_power_off(world, (uint8_t)(first - 1));
            pass(world, 20000);
        }
        members[first].no_replay = true;
        for (uint64_t ms = 0; ms < 25000; ms += 10) {
            members[second].no_replay = ms >= apart_ms[round % 4];
            pass(world, 10);
            connected &= hf_copy_awaited(sim_state_of(world), 0);
        }
        if (!hf_rule_is_met(hf_rule_for_commits(sim_state_of(world), 0), (uint8_t)connected))
            sim_violation(world, "I15: commits wait for a replica that cannot reconnect");
        (void)serves_after(world, 0);
        members[first].no_replay = members[second].no_replay = false;
        pass(world, 120000);
    }
}

static void check_outage(struct sim_world *world, unsigned variant, bool late_quorum)
{
    uint64_t silent_ms = 4000 + 100 * variant;
    stall(world, 1, false, true);
    pass(world, silent_ms);
    /* Quorum arrives late, so the replicas' reports are due when the loss is recorded. */
    for (uint8_t n = 1; late_quorum && n < (uint8_t)world->nodes; n++)
        world->node[n].quorum_free = world->now + 1500 * SIM_MS;
    sim_power_off(world, 0);
    const struct hf_takeover *takeover = &member(world, serves_after(world, 8000))->takeover;
    uint64_t detection_ms = hf_spec_detection_ms(&sim_state_of(world)->spec.cluster);
    expect(world, takeover->online_ms - takeover->noticed_ms + detection_ms >= silent_ms,
           "the outage counts from the primary's last answer");
    stall(world, 1, false, false);
    sim_power_on(world, 0);
}

static void outage_precedes_node_loss(struct sim_world *world, unsigned variant)
{
    check_outage(world, variant, true);
}

static void outage_precedes_prompt_quorum(struct sim_world *world, unsigned variant)
{
    check_outage(world, variant, false);
}

static void expect_outage(struct sim_world *world, uint16_t former, uint64_t least_ms)
{
    uint16_t primary = serves_after(world, 3000);
    const struct hf_takeover *takeover = &member(world, primary)->takeover;
    expect(world, primary != former, "a replica takes over");
    expect(world, takeover->online_ms >= takeover->noticed_ms + least_ms,
           "the outage counts from the first failure");
}

/* The delay after two stalls keeps the third primary until an administrator replaces it. */
static void outage_precedes_forced_failover(struct sim_world *world, unsigned variant)
{
    uint16_t primary = 1;
    for (unsigned round = 0; round < 2; round++) {
        uint16_t former = primary;
        stall(world, former, true, true);
        primary = serves_after(world, 7000);
        stall(world, former, true, false);
        (void)serves_after(world, 4000);
    }
    stall(world, primary, true, true);
    pass(world, 8000 + 200 * variant);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == primary, "the failover is delayed");
    ask(world, HF_VERB_FAILOVER, 0, HF_NODE_NONE);
    expect_outage(world, primary, 7000);
    stall(world, primary, true, false);
}

/* The election needs the replica, which then has to see the stall for itself. */
static void outage_precedes_returning_voter(struct sim_world *world, unsigned variant)
{
    struct sim_member *replica = &world->family->member[3];
    pass(world, 12000);
    stall(world, 1, true, true);
    replica->start_us = (8000 + 200 * variant) * SIM_MS;
    sim_engine_exit(world, 2, 3);
    pass(world, 14000);
    replica->start_us = 0;
    expect_outage(world, 1, 13000);
    stall(world, 1, true, false);
}

/* The replica sees the stall at once, but can report it only when Corosync runs again. Until then,
 * the other nodes cannot record a decision, because the primary's journal stalls too. */
static void outage_precedes_rejoining_voter(struct sim_world *world, unsigned variant)
{
    uint64_t absent_ms = 14000 + 200 * variant;
    pass(world, 12000);
    world->family->own_network = true;
    sim_group_stop(world, 2);
    world->node[0].journal.busy_until = world->now + (absent_ms + 4000) * SIM_MS;
    stall(world, 1, true, true);
    pass(world, absent_ms);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == 1, "the failover waits for the node");
    sim_group_start(world, 2);
    pass(world, 8000);
    expect_outage(world, 1, 13000);
    stall(world, 1, true, false);
}

/* The server gives no answer for some time before it exits. */
static void outage_precedes_exit(struct sim_world *world, unsigned variant)
{
    sim_sick_set(world, 0, 1, SIM_SICK_SLOW);
    pass(world,
         sim_state_of(world)->spec.instances[1].health.timeout_ms / 3 + 2000 + 100 * variant);
    sim_engine_exit(world, 0, 1);
    expect_outage(world, 1, 2000);
    sim_sick_set(world, 0, 1, SIM_SICK_NOT);
}

/* A crash recovery makes progress for a minute. It then fails or, in odd variants, stalls. */
static void outage_includes_recovery(struct sim_world *world, unsigned variant)
{
    uint32_t timeout_ms = sim_state_of(world)->spec.instances[1].health.timeout_ms;
    world->node[0].real[1].recovers = true;
    pass(world, timeout_ms / 3 + 60000 + 100 * variant);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == 1, "the recovery is not interrupted");
    if (variant % 2) {
        sim_sick_set(world, 0, 1, SIM_SICK_SILENT);
        pass(world, timeout_ms);
    } else {
        sim_engine_exit(world, 0, 1);
    }
    world->node[0].real[1].recovers = false;
    expect_outage(world, 1, 60000 - timeout_ms / 3);
}

static void outage_precedes_failed_restart(struct sim_world *world, unsigned variant)
{
    struct sim_member *primary = &world->family->member[1];
    primary->start_us = (2000 + 100 * variant) * SIM_MS;
    primary->start_fault = SIM_NEVER_STARTS;
    ask(world, HF_VERB_RESTART, 1, HF_NODE_NONE);
    pass(world, 3000);
    expect_outage(world, 1, 2000);
    primary->start_us = 0;
    primary->start_fault = SIM_STARTS;
}

/* The firewall drops only incoming packets, so the primary can still send its waiting commits. */
static void outage_precedes_stray_commit(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    stall(world, 1, false, true);
    if (variant % 2)
        sim_power_off(world, 2);
    pass(world, 500);
    if (variant % 2)
        sim_power_on(world, 2);
    pass(world, 2500);
    members[2].log = members[3].log = members[1].log;
    const struct hf_takeover *takeover = &member(world, serves_after(world, 15000))->takeover;
    expect(world, takeover->online_ms - takeover->noticed_ms >= 3000 + HF_STALL_MS,
           "the outage counts from the primary's last answer");
    stall(world, 1, false, false);
}

/* The restarted replica might have been restored, so the election needs the primary's vote. */
static void stall_meets_restart(struct sim_world *world, unsigned variant)
{
    stall(world, 1, true, true);
    pass(world, 300);
    world->family->member[1].blocked = true;
    pass(world, 700 + 200 * variant);
    sim_power_off(world, 1);
    pass(world, 1000);
    sim_power_on(world, 1);
    expect(world, serves_after(world, 15000) != 1, "a replica with as much log takes over");
    stall(world, 1, true, false);
}

/* I11: a short stall, one that all members share, and one that only one replica sees. */
static void stall_is_tolerated(struct sim_world *world, unsigned variant)
{
    uint32_t term = member(world, 0)->copy.term;
    unsigned stalled = variant % 3 == 1 ? 3 : variant % 3 == 0;
    world->family->member[2].cut = !stalled;
    for (uint16_t i = 1; i <= (uint16_t)stalled; i++)
        stall(world, i, true, true);
    pass(world, stalled == 1 ? 4500 : 20000);
    sim_replicated_heal(world);
    (void)serves_after(world, 5000);
    if (member(world, 0)->copy.term != term)
        sim_violation(world, "I11: a failover that could not help");
}

/* The workload stalls whichever member is the primary. */
static void stall_follows_primary(struct sim_world *world, unsigned variant)
{
    unsigned failovers = 0;
    for (uint64_t end = world->now + 200 * SIM_S; world->now < end && !world->violation[0];) {
        uint16_t primary = serves_after(world, 4000 + 100 * variant);
        stall(world, primary, true, true);
        for (unsigned s = 0; s < 400 && hf_copy_leader(sim_state_of(world), 0) == primary; s++)
            pass(world, 1000);
        stall(world, primary, true, false);
        failovers++;
    }
    expect(world, failovers >= 3 && failovers <= 6, "the failovers become less frequent");
}

/* I7: a firewall separates all members. Once it lets one replica through, a failover helps. */
static void members_cannot_reach_each_other(struct sim_world *world, unsigned variant)
{
    uint32_t term = member(world, 0)->copy.term;
    pass(world, 130 * variant);
    for (uint16_t i = 1; i <= 3; i++)
        stall(world, i, false, true);
    pass(world, 20000);
    if (variant % 2)
        ask(world, HF_VERB_OFFLINE, 2, HF_NODE_NONE);
    pass(world, 20000);
    if (member(world, 0)->copy.term != term)
        sim_violation(world, "I7: a primary is replaced by one that no replica can reach");
    stall(world, 2, false, false);
    stall(world, 3, false, false);
    /* Without the offline voter, only the primary can prove that it has every commit. */
    stall(world, 1, false, variant % 2 == 0);
    expect(world, (serves_after(world, 8000) == 1) == variant % 2, "a reachable member serves");
    if (variant % 2)
        ask(world, HF_VERB_ONLINE, 2, HF_NODE_NONE);
}

static void replica_freezes_unseen(struct sim_world *world, unsigned variant)
{
    uint16_t i = (uint16_t)(2 + variant % 2);
    struct sim_member *frozen = &world->family->member[i];
    frozen->cut = frozen->frozen_unseen = true;
    pass(world, 2000);
    if (hf_stand_votes(member(world, i)->copy.stand))
        sim_violation(world, "I7: an election would wait for a frozen replica");
    frozen->cut = frozen->frozen_unseen = false;
    pass(world, 20000);
    expect(world, hf_stand_votes(member(world, i)->copy.stand), "the replica votes again");
}

/* As in `systemctl stop holdfastd`, without a watchdog and without a synchronized replica. */
static void primary_shuts_down_alone(struct sim_world *world, unsigned variant)
{
    world->node[0].watchdog = 0;
    sim_daemon_kill(world, 0);
    sim_daemon_start(world, 0);
    world->family->member[2].cut = true;
    pass(world, 15000 + 500 * variant);
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    ask(world, HF_VERB_OFFLINE, 0, HF_NODE_NONE);
    pass(world, 5000);
    ask(world, HF_VERB_ONLINE, 0, HF_NODE_NONE);
    sim_daemon_kill(world, 0);
    pass(world, 10000);
    world->family->member[2].accepted = true;
    ask(world, HF_VERB_PROMOTE, 2, HF_NODE_NONE);
    expect(world, serves_after(world, 5000) == 2, "the promotion does not wait for that node");
    sim_daemon_start(world, 0);
    pass(world, 5000);
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 0);
    ask(world, HF_VERB_RECOPY, 1, HF_NODE_NONE);
}

static uint64_t starts(const struct sim_world *world)
{
    uint64_t sum = 0;
    for (uint16_t i = 1; i < (uint16_t)world->family->count; i++)
        sum += member(world, i)->generation;
    return sum;
}

static void replica_is_unobserved(struct sim_world *world, unsigned variant)
{
    uint32_t term = member(world, 0)->copy.term;
    world->family->own_network = true;
    world->node[1].watchdog = 0;
    sim_daemon_kill(world, 1);
    sim_daemon_start(world, 1);
    pass(world, 15000);
    sim_group_stop(world, 0);
    pass(world, 6000 + 2000 * variant);
    sim_daemon_kill(world, 1);
    expect_no_pause(world, 30000);
    expect(world, member(world, 0)->copy.term == term, "the primary keeps its role");
    sim_replicated_heal(world);
}

static void cluster_layer_fails(struct sim_world *world, unsigned variant)
{
    static const uint8_t sets[] = {1, 6, 7, 2, 3, 0};
    uint64_t before = starts(world), stopped = sets[variant] & world->first;
    world->family->own_network = true;
    if (!stopped)
        sim_fault_start(world, &(struct sim_fault){.kind = SIM_F_PARTITION, .b = 1});
    for (; stopped; stopped &= stopped - 1) {
        sim_group_stop(world, (uint8_t)__builtin_ctzll(stopped));
        expect_no_pause(world, 2000);
    }
    expect_no_pause(world, 30000);
    sim_replicated_heal(world);
    expect_no_pause(world, 15000);
    expect(world, starts(world) == before, "no server is restarted");
}

static void daemon_restarts_without_quorum(struct sim_world *world, unsigned variant)
{
    uint64_t before = starts(world);
    uint8_t n = (uint8_t)(variant % 3);
    world->node[n].watchdog = variant < 3;
    sim_daemon_kill(world, n);
    sim_daemon_start(world, n);
    pass(world, 5000);
    sim_group_stop(world, 1);
    sim_group_stop(world, 2);
    for (unsigned restart = 0; restart < 8; restart++) {
        expect_no_pause(world, 6500);
        sim_daemon_kill(world, n);
        sim_daemon_start(world, n);
    }
    expect_no_pause(world, 30000);
    sim_replicated_heal(world);
    expect_no_pause(world, 10000);
    expect(world, starts(world) == before, "no server is restarted");
}

static void fails_in_failsafe_mode(struct sim_world *world, unsigned variant)
{
    sim_group_stop(world, variant == 5);
    expect_no_pause(world, 8000);
    if (variant == 0)
        ask(world, HF_VERB_FAILOVER, 0, HF_NODE_NONE);
    else if (variant == 1)
        sim_power_off(world, 0);
    else if (variant == 2 || variant == 3)
        stall(world, 1, variant % 2, true);
    else
        sim_engine_exit(world, 0, 1);
    expect(world, serves_after(world, 8000) != 1 || variant == 5, "a replica takes over");
    pass(world, 10000);
    expect(world, !sim_server_runs(world, 0, 1) || variant == 5, "the deposed primary stops");
}

/* The other three nodes can promote a member on an administrator's command. */
static void minority_stops(struct sim_world *world, unsigned variant)
{
    sim_fault_start(world, &(struct sim_fault){.kind = SIM_F_PARTITION, .b = variant % 2 ? 3 : 5});
    pass(world, 10000);
    if (sim_server_runs(world, 0, 1))
        sim_violation(world, "I7: a primary serves although a majority could have replaced it");
}

/* The primary commits alone, so no replica shows it that the other two nodes have promoted one. */
static void lone_primary_stops(struct sim_world *world, unsigned variant)
{
    world->family->own_network = true;
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 1);
    (void)serves_after(world, 3000 + 500 * variant);
    sim_fault_start(world, &(struct sim_fault){.kind = SIM_F_PARTITION, .b = 1});
    pass(world, 8000);
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 1);
    world->family->member[2].accepted = true;
    ask(world, HF_VERB_PROMOTE, 2, HF_NODE_NONE);
    expect(world, serves_after(world, 10000) == 2,
           "the administrator's promotion restores service");
    if (sim_server_runs(world, 0, 1))
        sim_violation(world, "I7: two primaries acknowledge commits");
    sim_replicated_heal(world);
    pass(world, 10000);
    ask(world, HF_VERB_RECOPY, 1, HF_NODE_NONE);
}

static void replica_flaps(struct sim_world *world, unsigned variant)
{
    unsigned admissions = 0;
    for (unsigned step = 0; step < 1200 + variant; step++) {
        bool awaited = member(world, 3)->copy.stand != HF_STAND_OUT;
        admissions += awaited && !world->family->member[3].cut;
        world->family->member[3].cut = awaited;
        pass(world, 100);
    }
    expect(world, admissions >= 3 && admissions <= 7, "the replica stays out for longer each time");
    world->family->member[3].cut = false;
    sim_power_off(world, 1);
    (void)serves_after(world, 4000);
}

static void replica_stops_slowly(struct sim_world *world, unsigned variant)
{
    uint8_t n = (uint8_t)(1 + variant % 2);
    const struct hf_core *core = world->node[n].core;
    sim_fault_start(world, &(struct sim_fault){.kind = SIM_F_PARTITION, .b = sim_bit(n)});
    for (unsigned ms = 0; ms < 10000 && core->local[n + 1].phase != HF_STOPPING; ms++)
        pass(world, 1);
    expect(world, core->local[n + 1].phase == HF_STOPPING, "the isolated replica stops");
    if (!hf_core_may_feed_watchdog(core, core->now_ms + 60000, 0))
        sim_violation(world, "I15: a replica that is slow to stop would reset its node");
}

const struct sim_story sim_partial_stories[] = {
#define TRIO .nodes = 3, .members = 3, .preferred = 2, .holder = 1
#define QUORUM TRIO, .required = 1, .quorum = true
#define DUO .members = 2, .preferred = 1, .holder = 1
    {"the primary stalls", primary_stalls, {QUORUM}},
    {"the primary stalls: all", primary_stalls, {TRIO, .required = 1}},
    {"the primary stalls: none required", primary_stalls, {TRIO, .quorum = true}},
    {"the primary stalls: two members", primary_stalls, {DUO, .nodes = 3}},
    {"the primary stalls: its test passes", primary_passes_its_own_test, {TRIO, .quorum = true}},
    {"the primary stalls: two members in format 4",
     primary_stalls,
     {DUO, .nodes = 3, .fourth_format = true}},
    {"the primary restarts slowly", primary_restarts_slowly, {QUORUM}},
    {"replicas fail together",
     replicas_fail_together,
     {.nodes = 5, .members = 5, .preferred = 4, .holder = 1}},
    {"the primary stalls: a slow replica", replica_detaches_slowly, {QUORUM}},
    {"replicas cannot replay", replicas_cannot_replay, {QUORUM}},
    {"replicas cannot replay: all", replicas_cannot_replay, {TRIO, .required = 1}},
    {"an outage precedes the node loss", outage_precedes_node_loss, {QUORUM}},
    {"an outage precedes the exit", outage_precedes_exit, {QUORUM}},
    {"an outage precedes a returning voter", outage_precedes_returning_voter, {QUORUM}},
    {"an outage precedes a rejoining voter", outage_precedes_rejoining_voter, {QUORUM}},
    {"an outage includes the crash recovery", outage_includes_recovery, {QUORUM}},
    {"a stall is tolerated", stall_is_tolerated, {QUORUM}},
    {"a stall is tolerated: two required", stall_is_tolerated, {TRIO, .required = 2}},
    {"a stall follows the primary", stall_follows_primary, {QUORUM}},
    {"no member reaches another", members_cannot_reach_each_other, {QUORUM}},
    {"no member reaches another: all", members_cannot_reach_each_other, {TRIO, .required = 1}},
    {"a replica freezes unseen", replica_freezes_unseen, {QUORUM}},
    {"the primary shuts down alone", primary_shuts_down_alone, {DUO, .nodes = 3}},
    {"the replica of a failsafe primary is unobserved", replica_is_unobserved, {DUO, .nodes = 3}},
    {"the cluster layer fails", cluster_layer_fails, {QUORUM}},
    {"the cluster layer fails: all", cluster_layer_fails, {TRIO, .required = 1}},
    {"the cluster layer fails: two members", cluster_layer_fails, {DUO, .nodes = 3}},
    {"the cluster layer fails: two nodes",
     cluster_layer_fails,
     {DUO, .nodes = 2, .witness_host = true}},
    {"a daemon restarts without quorum", daemon_restarts_without_quorum, {QUORUM}},
    {"a failure in failsafe mode", fails_in_failsafe_mode, {QUORUM}},
    {"a minority stops",
     minority_stops,
     {.nodes = 5, .members = 3, .preferred = 2, .required = 1, .quorum = true, .holder = 1}},
    {"a lone primary stops", lone_primary_stops, {DUO, .nodes = 3}},
    {"a replica flaps", replica_flaps, {QUORUM}},
    {"a replica flaps: all", replica_flaps, {TRIO, .required = 1}},
    {"a replica stops slowly", replica_stops_slowly, {QUORUM}},
    {"the last replica cannot replay", last_replica_cannot_replay, {QUORUM}},
    {"the last replica cannot replay: all", last_replica_cannot_replay, {TRIO, .required = 1}},
    {"an outage precedes a forced failover", outage_precedes_forced_failover, {QUORUM}},
    {"an outage precedes a failed restart", outage_precedes_failed_restart, {QUORUM}},
    {"an outage precedes a stray commit", outage_precedes_stray_commit, {QUORUM}},
    {"a stall meets a restart", stall_meets_restart, {QUORUM}},
    {0},
};

const struct sim_story sim_partial_separate_stories[] = {
    {"an outage precedes the node loss: prompt quorum", outage_precedes_prompt_quorum, {QUORUM}},
    {0},
};
