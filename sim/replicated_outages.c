/*
 * replicated_outages.c - scripted cases for short outages of the network and pauses of nodes (I7,
 * I11, I15). Member 1 on the first node starts as the primary.
 */
#include "replicated_story.h"

static void split(struct sim_world *world, uint64_t side, bool begins)
{
    const struct sim_fault fault = {.kind = SIM_F_PARTITION, .b = side};
    (begins ? sim_fault_start : sim_fault_end)(world, &fault);
}

static void isolate_all(struct sim_world *world, bool begins)
{
    for (unsigned n = 0; n < world->nodes; n++)
        split(world, sim_bit(n), begins);
}

static void pause_node(struct sim_world *world, uint8_t n, uint64_t ms)
{
    sim_freeze(world, n);
    pass(world, ms);
    sim_thaw(world, n);
}

static void expect_same_server(struct sim_world *world, uint32_t generation)
{
    if (serves_after(world, 3000) != 1 || member(world, 1)->generation != generation)
        sim_violation(world, "I15: the primary is stopped or replaced after a short outage");
    expect(world, world->node[0].real[1].address, "the primary has its address again");
}

static void switch_reboots(struct sim_world *world, unsigned variant)
{
    uint32_t generation = member(world, 1)->generation;
    for (unsigned round = 0; round < 2; round++) {
        isolate_all(world, true);
        pass(world, 2000 + 800 * variant);
        isolate_all(world, false);
        expect_same_server(world, generation);
        pass(world, 20000);
    }
}

static void last_replica_pauses(struct sim_world *world, unsigned variant)
{
    uint32_t generation = member(world, 1)->generation;
    sim_power_off(world, (uint8_t)(1 + variant % 2));
    (void)serves_after(world, 15000);
    pause_node(world, (uint8_t)(2 - variant % 2), 3000 + 600 * variant);
    expect_same_server(world, generation);
}

static void waiting_primary_is_replaced(struct sim_world *world, unsigned variant)
{
    split(world, 1, true);
    expect(world, serves_after(world, 4500) != 1, "the majority fails over");
    if (world->node[0].real[1].address)
        sim_violation(world, "I7: a primary without quorum or replicas keeps its address");
    pass(world, 1500 * variant);
    split(world, 1, false);
    for (unsigned ms = 0; ms < 5000; ms += 10, pass(world, 10)) {
        if (world->node[0].real[1].address && world->family->server[0][1].writes)
            sim_violation(world, "I7: a deposed primary takes its address back");
    }
}

/* A clean stop would take long, as it does for a suspended server. In odd variants, the daemon
 * learns of the promotion before it has found the server. */
static void new_daemon_finds_deposed(struct sim_world *world, unsigned variant)
{
    uint32_t generation = member(world, 1)->generation;
    world->family->member[1].stop_us = 20 * SIM_S;
    world->family->member[1].hung = true;
    pass(world, 4000);
    sim_daemon_kill(world, 0);
    pass(world, 2500 + 100 * variant);
    expect(world, hf_copy_leader(sim_state_of(world), 0) != 1, "a replica is promoted");
    world->node[0].look_us = variant % 2 ? 400 * SIM_MS : 0;
    sim_daemon_start(world, 0);
    pass(world, 3000);
    world->node[0].look_us = 0;
    if (world->node[0].real[1].address && member(world, 1)->generation == generation)
        sim_violation(world, "I7: a deposed primary keeps its address during a clean stop");
    world->family->member[1].stop_us = 0;
    world->family->member[1].hung = false;
}

/* The primary commits alone, so it must stop as promptly as an instance on a shared disk. */
static void lone_primary_does_not_wait(struct sim_world *world, unsigned variant)
{
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 1);
    (void)serves_after(world, 3000 + 500 * variant);
    split(world, 1, true);
    pass(world, 7000);
    if (sim_server_runs(world, 0, 1))
        sim_violation(world, "I7: a primary commits without quorum");
    split(world, 1, false);
    pass(world, 5000);
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 1);
}

static void expect_one_writer(struct sim_world *world)
{
    for (unsigned ms = 0; ms < 15000; ms += 10, pass(world, 10)) {
        if (sim_server_runs(world, 0, 1) && world->family->server[2][3].role == HF_COPY_PRIMARY)
            sim_violation(world, "I7: two primaries can acknowledge commits");
    }
    expect(world, serves_after(world, 0) == 3, "the promotion restores service");
}

/* The primary and its only awaited replica are cut off separately, and could meet again. */
static void promotion_awaits_the_primary(struct sim_world *world, unsigned variant)
{
    split(world, 1, true);
    split(world, 2, true);
    pass(world, 2500 + 100 * variant);
    world->family->member[3].accepted = true;
    ask(world, HF_VERB_PROMOTE, 3, HF_NODE_NONE);
    pass(world, 2000);
    world->link[0][1] = world->link[1][0] = true;
    sim_group_changed(world);
    expect_one_writer(world);
    sim_replicated_heal(world);
}

static void unprotected_primary_does_not_wait(struct sim_world *world, unsigned variant)
{
    world->family->primary_says = HF_SAID_UNPROTECTED;
    pass(world, 1000 + 100 * variant);
    split(world, 1, true);
    pass(world, 7000);
    if (sim_server_runs(world, 0, 1))
        sim_violation(world, "I2: an isolated primary acknowledges cancelled commits for longer");
    world->family->primary_says = 0;
    split(world, 1, false);
}

/* Only the third node has a daemon and quorum, and it has no member. */
static void nobody_observes_the_primary(struct sim_world *world, unsigned variant)
{
    uint32_t generation = member(world, 1)->generation;
    world->family->own_network = true;
    world->node[1].watchdog = 0;
    sim_daemon_kill(world, 1);
    sim_daemon_start(world, 1);
    pass(world, 15000);
    sim_daemon_kill(world, 1);
    pass(world, 8000 + 1000 * variant);
    split(world, 1, true);
    expect_no_pause(world, 20000);
    split(world, 1, false);
    sim_replicated_heal(world);
    expect_same_server(world, generation);
}

/* The primary has served in failsafe mode for long when it is cut off with its replica. */
static void promotion_awaits_failsafe_mode(struct sim_world *world, unsigned variant)
{
    sim_group_stop(world, 0);
    pass(world, 20000 + 100 * variant);
    split(world, 3, true);
    for (unsigned ms = 0; ms < 10000 && !hf_copy_is_vacant(sim_state_of(world), 0); ms += 10)
        pass(world, 10);
    world->family->member[3].accepted = true;
    ask(world, HF_VERB_PROMOTE, 3, HF_NODE_NONE);
    expect_one_writer(world);
    sim_replicated_heal(world);
}

static void primary_pauses_repeatedly(struct sim_world *world, unsigned variant)
{
    unsigned failovers = 0;
    for (unsigned round = 0; round < 12; round++) {
        uint16_t primary = hf_copy_leader(sim_state_of(world), 0);
        pause_node(world, (uint8_t)(primary - 1), 2000 + (round + variant) % 3 * 500);
        failovers += serves_after(world, 8000) != primary;
    }
    if (failovers > 1)
        sim_violation(world, "I11: twelve pauses cause %u failovers", failovers);
    uint8_t n = (uint8_t)(hf_copy_leader(sim_state_of(world), 0) - 1);
    sim_power_off(world, n);
    (void)serves_after(world, 8000);
    sim_power_on(world, n);
}

/* A quick reboot is no pause. */
static void primary_reboots_repeatedly(struct sim_world *world, unsigned variant)
{
    for (unsigned round = 0; round < 2; round++) {
        uint8_t n = (uint8_t)(hf_copy_leader(sim_state_of(world), 0) - 1);
        sim_power_off(world, n);
        pass(world, 3000);
        expect(world, !sim_state_of(world)->nodes[n].up, "the failover has no longer delay");
        sim_power_on(world, n);
        (void)serves_after(world, 20000 + 1000 * variant);
    }
}

static void primary_pauses_during_a_rebuild(struct sim_world *world, unsigned variant)
{
    uint32_t generation = member(world, 1)->generation;
    uint16_t rebuilt = (uint16_t)(2 + variant % 2);
    world->family->member[rebuilt].start_us = 40 * SIM_S;
    world->family->member[rebuilt].log_gone = true;
    (void)serves_after(world, 10000);
    pause_node(world, 0, 2000 + 250 * variant);
    expect_same_server(world, generation);
    world->family->member[rebuilt].start_us = 0;
    pass(world, 30000);
}

/* The node that is being built is cut off for three minutes, or a switch reboots. */
static void network_fails_during_a_build(struct sim_world *world, unsigned variant)
{
    world->family->member[3].start_us = 220 * SIM_S;
    world->family->member[3].log_gone = true;
    (void)serves_after(world, 10000);
    uint32_t generation = member(world, 3)->generation;
    world->family->member[3].start_us = 0;
    for (unsigned cut = 2; cut-- > 0; pass(world, cut == variant % 2 ? 180000 : 5000)) {
        if (variant % 2)
            split(world, 4, cut);
        else
            isolate_all(world, cut);
    }
    (void)serves_after(world, 40000);
    if (member(world, 3)->generation != generation || !member(world, 3)->copy.made)
        sim_violation(world, "I20: a network outage ends a copy");
}

static void hang_disk(struct sim_world *world, uint16_t i, bool hangs)
{
    world->family->member[i].hung = hangs;
    world->node[i - 1].real[i].sick = hangs ? SIM_SICK_HANGS : 0;
}

static void fill_disk(struct sim_world *world, uint16_t i, bool fills)
{
    world->node[i - 1].real[i].sick = fills ? SIM_SICK_FULL : 0;
}

static void refuse_observers(struct sim_world *world, unsigned variant)
{
    *world->spec = sim_state_of(world)->spec;
    for (uint16_t i = 0; i <= 3; i++)
        world->spec->instances[i].health.timeout_ms = 30000; /* the default */
    expect(world, sim_apply(world, world->spec), "the configuration is accepted");
    world->family->member[1].refuses = true;
    expect_no_pause(world, 12000 + 500 * variant);
}

/* A fault of the storage that all members share causes no failover. */
static void unobserved_disk_fails(struct sim_world *world, unsigned variant,
                                  void (*fail)(struct sim_world *, uint16_t, bool))
{
    refuse_observers(world, variant);
    for (uint16_t i = 1; i <= 3; i++)
        fail(world, i, true);
    pass(world, 9000);
    for (uint16_t i = 1; i <= 3; i++)
        fail(world, i, false);
    expect(world, serves_after(world, 12000) == 1, "the primary stays");
    fail(world, 1, true);
    uint16_t primary = serves_after(world, 9000);
    const struct hf_takeover *takeover = &member(world, primary)->takeover;
    expect(world, primary != 1, "the primary is replaced");
    expect(world, takeover->online_ms >= takeover->noticed_ms + HF_STALL_MS,
           "the outage includes the detection");
    fail(world, 1, false);
    world->family->member[1].refuses = false;
}

static void unobserved_disk_hangs(struct sim_world *world, unsigned variant)
{
    unobserved_disk_fails(world, variant, hang_disk);
}

static void unobserved_disk_fills(struct sim_world *world, unsigned variant)
{
    unobserved_disk_fails(world, variant, fill_disk);
}

/* Space is freed after two test writes have failed, and the next one is late. */
static void unobserved_disk_fills_briefly(struct sim_world *world, unsigned variant)
{
    refuse_observers(world, variant);
    fill_disk(world, 1, true);
    while (!world->node[0].core->local[1].disk_sick.status)
        pass(world, 1);
    pass(world, 3500);
    world->node[0].real[1].sick = SIM_SICK_HANGS;
    pass(world, 2500);
    fill_disk(world, 1, false);
    expect(world, serves_after(world, 12000) == 1, "the primary stays");
    world->family->member[1].refuses = false;
}

/* Only the commits hang, so the primary's own disk check passes. */
static void one_voter_is_locked_out(struct sim_world *world, unsigned variant)
{
    world->family->member[3].locked_out = true;
    expect_no_pause(world, 8000 + 500 * variant);
    world->family->member[1].hung = true;
    expect(world, serves_after(world, 9000) != 1, "the primary is replaced");
    world->family->member[1].hung = world->family->member[3].locked_out = false;
}

/* That voter replicates, but cannot see what the primary waits for. While it gets commits, it
 * outweighs another one that has lost its connection. */
static void one_voter_has_no_session(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    members[3].no_session = members[2].cut = true;
    expect_no_pause(world, 12000 + 500 * variant);
    members[2].cut = false;
    expect(world, serves_after(world, 20000) == 1, "the primary stays");
    members[1].hung = true;
    expect(world, serves_after(world, 9000) != 1, "the primary is replaced");
    members[1].hung = members[3].no_session = false;
}

/* The voter without a session gets no commits, but it does reach the port. */
static void idle_primary_loses_a_voter(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    uint64_t term = member(world, 0)->copy.term;
    world->family->idle = members[3].no_session = true;
    pass(world, 7000 + 500 * variant);
    members[2].cut = true;
    pass(world, 15000);
    world->family->idle = members[2].cut = members[3].no_session = false;
    expect(world, serves_after(world, 20000) == 1 && member(world, 0)->copy.term == term,
           "the primary is not deposed");
}

#define TRIO .nodes = 3, .members = 3, .preferred = 2, .holder = 1, .required = 1
#define FIVE .nodes = 5, .members = 3, .preferred = 1, .holder = 1, .asynchronous = 3
#define DUO .nodes = 3, .members = 2, .preferred = 1, .holder = 1

/* The primary's port is blocked just as commits begin to wait for the replica again. */
static void non_voter_falls_silent(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    members[2].cut = true;
    pass(world, 10000 + 130 * variant);
    members[2].cut = false;
    for (unsigned ms = 0; ms < 20000 && member(world, 2)->copy.stand != HF_STAND_NAMED; ms++)
        pass(world, 1);
    members[1].blocked = true;
    expect(world, member(world, 2)->copy.stand == HF_STAND_NAMED, "the replica joins the rule");
    pass(world, 3000);
    if (member(world, 2)->copy.stand == HF_STAND_NAMED)
        sim_violation(world, "I15: commits wait for a silent replica that could not take over");
    members[1].blocked = false;
}

const struct sim_story sim_outage_stories[] = {
    {"a switch reboots", switch_reboots, {TRIO, .quorum = true}},
    {"a switch reboots: all", switch_reboots, {TRIO}},
    {"a switch reboots: two members", switch_reboots, {DUO}},
    {"the last replica pauses", last_replica_pauses, {TRIO, .quorum = true}},
    {"a waiting primary is replaced", waiting_primary_is_replaced, {TRIO, .quorum = true}},
    {"a new daemon finds a deposed primary", new_daemon_finds_deposed, {TRIO, .quorum = true}},
    {"a lone primary does not wait", lone_primary_does_not_wait, {DUO}},
    {"an unprotected primary does not wait",
     unprotected_primary_does_not_wait,
     {TRIO, .quorum = true}},
    {"nobody observes the primary", nobody_observes_the_primary, {DUO, .required = 1}},
    {"a promotion awaits the primary", promotion_awaits_the_primary, {FIVE}},
    {"a promotion awaits failsafe mode", promotion_awaits_failsafe_mode, {FIVE}},
    {"the primary pauses repeatedly", primary_pauses_repeatedly, {TRIO, .quorum = true}},
    {"the primary reboots repeatedly", primary_reboots_repeatedly, {TRIO, .quorum = true}},
    {"the primary pauses during a rebuild",
     primary_pauses_during_a_rebuild,
     {TRIO, .quorum = true}},
    {"an unobserved disk hangs", unobserved_disk_hangs, {TRIO, .quorum = true}},
    {"an unobserved disk fills", unobserved_disk_fills, {TRIO, .quorum = true}},
    {"an unobserved disk fills briefly", unobserved_disk_fills_briefly, {TRIO, .quorum = true}},
    {"one voter is locked out", one_voter_is_locked_out, {TRIO, .quorum = true}},
    {"one voter has no session", one_voter_has_no_session, {TRIO, .quorum = true}},
    {"an idle primary loses a voter", idle_primary_loses_a_voter, {TRIO, .quorum = true}},
    {"the network fails during a build", network_fails_during_a_build, {TRIO, .quorum = true}},
    {"a replica without a vote falls silent", non_voter_falls_silent, {DUO}},
    {0},
};
