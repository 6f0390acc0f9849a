/*
 * replicated_stories.c - scripted cases for a replicated instance: how promptly it acts, and the
 * coincidences that seeds rarely draw. Member 1 on the first node starts as the primary.
 */
#include "core/membership.h"
#include "core/request.h"
#include "replicated_story.h"

#define VARIANTS 6U

static void primary_fails(struct sim_world *world, unsigned variant)
{
    static const uint8_t kinds[] = {SIM_F_POWER,  SIM_F_FREEZE,  SIM_F_PARTITION,
                                    SIM_F_ENGINE, SIM_F_NETWORK, SIM_F_DISK};
    uint8_t kind = kinds[variant];
    sim_fault_start(world, &(struct sim_fault){.kind = kind, .b = kind == SIM_F_PARTITION});
    uint64_t ms = kind == SIM_F_NETWORK || kind == SIM_F_DISK ? 6000 : 2500;
    expect(world,
           serves_after(world, world->nodes == 2 ? 11000 : ms) != 1 || kind == SIM_F_ENGINE ||
               (world->nodes == 2 && kind == SIM_F_PARTITION),
           "a replica takes over");
}

static void disks_fill_in_turn(struct sim_world *world, unsigned variant)
{
    for (unsigned turn = 0; turn < 2; turn++) {
        uint16_t primary = serves_after(world, 20000 + 100 * variant);
        struct sim_real *real = &world->node[primary - 1].real[primary];
        real->sick = SIM_SICK_FULL;
        expect(world, serves_after(world, 12000) != primary, "a member with free space takes over");
        real->sick = SIM_SICK_NOT;
    }
}

/* The command waits for the new ring, and is decided together with the loss of the primary. */
static void recopy_meets_failure(struct sim_world *world, unsigned variant)
{
    sim_power_off(world, 0);
    while (hf_up_nodes(world->node[1].core) & sim_bit(0))
        pass(world, 1);
    (void)sim_ask(world, (uint8_t)(1 + variant % 2), HF_VERB_RECOPY, 2, HF_NODE_NONE, NULL);
    expect(world, serves_after(world, 5000) == 2, "the only replica keeps its data and takes over");
}

/* The primary keeps serving without its daemon, so its phase stays online until its node fails. */
static void recopy_without_daemon(struct sim_world *world, unsigned variant)
{
    sim_daemon_kill(world, 0);
    pass(world, 500 + 100 * variant);
    (void)sim_ask(world, (uint8_t)(1 + variant % 2), HF_VERB_RECOPY, 2, HF_NODE_NONE, NULL);
    pass(world, 500);
    sim_power_off(world, 0);
    expect(world, serves_after(world, 8000) == 2, "the only replica keeps its data and takes over");
}

/* The primary is lost before the replica has erased anything. */
static void failure_follows_recopy(struct sim_world *world, unsigned variant)
{
    (void)variant;
    (void)sim_ask(world, 0, HF_VERB_RECOPY, 2, HF_NODE_NONE, NULL);
    while (member(world, 2)->copy.made)
        sim_run(world, world->now + SIM_MS / 10);
    sim_power_off(world, 0);
    pass(world, 20000);
    expect(world, !world->family->member[2].half && member(world, 2)->copy.role != HF_COPY_PRIMARY,
           "the replica is intact, and is not promoted automatically");
    world->family->member[2].accepted = true;
    ask(world, HF_VERB_PROMOTE, 2, HF_NODE_NONE);
    expect(world, serves_after(world, 5000) == 2, "the intact replica can be promoted");
}

static void furthest_wins(struct sim_world *world, unsigned variant)
{
    uint16_t behind = variant % 2 ? 2 : 3;
    world->family->member[behind].cut = true;
    for (unsigned k = 0; k < 20; k++)
        sim_family_work(world);
    bool differs =
        !sim_log_within(&world->family->member[5 - behind].log, &world->family->member[behind].log);
    sim_power_off(world, 0);
    world->family->member[behind].cut = false;
    expect(world, serves_after(world, 2500) != behind || !differs,
           "the furthest replica is promoted");
}

/* The restored node and one other return first. */
static void recent_snapshot(struct sim_world *world, unsigned variant)
{
    uint16_t i = (uint16_t)(1 + variant % 3);
    sim_replicated_restore(world, i, false);
    power_cycle(world, world->first & ~sim_bit((i + variant / 3) % 3));
    expect(world, serves_after(world, 45000) != i, "the restored member does not serve");
}

/* The replicas have restarted, so the election cannot prove that the primary's last row was not
 * acknowledged. */
static void primary_boots_last(struct sim_world *world, unsigned variant)
{
    struct sim_member *former = &world->family->member[1];
    former->tight = variant % 2;
    sim_add_row(former);
    power_cycle(world, world->first & ~sim_bit(0));
    expect(world, serves_after(world, 30000) != 1, "a replica takes over");
    sim_power_on(world, 0);
    pass(world, 20000);
    expect(world, sim_replicated_is_whole(world) != former->tight,
           "the former primary rejoins if it has the space");
    expect(world, world->family->asides == !former->tight, "its data is set aside");
    former->tight = false;
    (void)sim_ask(world, 1, HF_VERB_ONLINE, 1, HF_NODE_NONE, NULL);
    pass(world, 20000);
    expect(world, sim_replicated_is_whole(world) && world->family->asides == 1,
           "once it has the space, `online` sets its data aside");
}

static void role_changes_during_election(struct sim_world *world, unsigned variant)
{
    world->family->member[3].cut = true;
    pass(world, 200);
    world->family->member[2].slow_to_detach = true;
    sim_power_off(world, 0);
    pass(world, 3000 + 100 * variant);
    world->spec->instances[2].copies.never_promoted = true;
    (void)sim_ask(world, 1, HF_VERB_APPLY, HF_INSTANCE_NONE, HF_NODE_NONE, world->spec);
    pass(world, 1000);
    world->family->member[2].slow_to_detach = world->family->member[3].cut = false;
    expect(world, serves_after(world, 15000) == 2, "the only complete replica is elected");
}

static void election_forgotten(struct sim_world *world, unsigned variant)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++)
        world->node[n].journal.busy_until = world->now + 600 * SIM_S;
    sim_power_off(world, 0);
    pass(world, 5000 + 100 * variant);
    power_cycle(world, world->first & ~sim_bit(1));
    pass(world, 45000);
}

/* Journals sync the promotion, but not the decision that lets the server take writes. Both daemons
 * then restart, and find a primary server although their state still waits for that decision. */
static void promotion_outlives_daemons(struct sim_world *world, unsigned variant)
{
    const struct sim_server *server = &world->family->server[1][2];
    uint64_t until = world->now + 10 * SIM_S;
    sim_power_off(world, 0);
    while (server->role != HF_COPY_PRIMARY && world->now < until) {
        sim_run(world, world->now + SIM_MS / 20);
        for (uint8_t n = 1; n <= 2; n++) {
            if (hf_core_state(world->node[n].core)->instances[2].copy.role == HF_COPY_PRIMARY)
                world->node[n].journal.busy_until = until;
        }
    }
    expect(world, server->role == HF_COPY_PRIMARY, "the replica is promoted");
    for (uint8_t n = 1; n <= 2; n++) {
        world->node[n].journal.count = world->node[n].journal.synced;
        sim_daemon_kill(world, n);
    }
    pass(world, 100 + 50 * variant);
    for (uint8_t n = 1; n <= 2; n++) {
        sim_daemon_start(world, n);
        world->node[n].journal.busy_until = until;
    }
    expect(world, serves_after(world, 30000) == 2, "the promotion stands");
}

/* The old server keeps running without its daemon, which returns after the failover. */
static void daemon_returns(struct sim_world *world, unsigned variant)
{
    sim_daemon_kill(world, 0);
    expect_no_pause(world, 7000);
    ask(world, HF_VERB_FAILOVER, 0, HF_NODE_NONE);
    (void)serves_after(world, 2000 + 100 * variant);
    sim_daemon_start(world, 0);
    pass(world, 5000);
}

/* The old primary resumes as Corosync restarts on the new one, whose daemon starts later. */
static void resumes_unaware(struct sim_world *world, unsigned variant)
{
    sim_freeze(world, 0);
    world->node[0].paused = true; /* its clock stops too */
    uint16_t primary = serves_after(world, 2500);
    uint8_t node = (uint8_t)(primary - 1);
    sim_power_off(world, (uint8_t)(3 - node));
    sim_group_stop(world, node);
    sim_daemon_kill(world, node);
    world->node[node].leaves_unseen = true;
    pass(world, 1500);
    sim_group_start(world, node);
    sim_thaw(world, 0);
    pass(world, 500 + 300 * variant);
    sim_daemon_start(world, node);
    pass(world, 30000);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == primary, "the promotion stands");
}

static void only_outdated_left(struct sim_world *world, unsigned variant)
{
    world->family->member[2].cut = true;
    pass(world, 6000 + 100 * variant);
    sim_power_off(world, 0);
    pass(world, 30000);
    expect(world, !hf_is_unrecorded(world->node[1].core), "status blames no node's disk");
}

/* The survivor of a pair serves alone and fails. Then the outdated node gets the witness's vote. */
static void pair_takes_turns(struct sim_world *world, unsigned variant)
{
    uint8_t first = variant % 2;
    sim_power_off(world, first);
    (void)serves_after(world, 11000);
    for (unsigned boots = 0; boots < 3; boots++) {
        power_cycle(world, sim_bit(first));
        pass(world, 40000);
    }
}

static void pair_is_forced(struct sim_world *world, unsigned variant)
{
    uint8_t left = variant % 2;
    power_cycle(world, sim_bit(left));
    pass(world, 40000);
    world->force = true;
    ask(world, HF_VERB_PROMOTE, left + 1U, HF_NODE_NONE);
    expect(world, serves_after(world, 2000) == left + 1, "the forced member serves");
    sim_power_on(world, 1 - left);
    pass(world, 20000);
    bool tight = world->family->member[2U - left].tight;
    expect(world, tight || member(world, 2U - left)->phase == HF_ONLINE,
           "the other member follows, and a former primary has set its data aside");
}

static void planned_changes(struct sim_world *world, unsigned variant)
{
    uint8_t node = variant % 2 ? 1 : 2;
    ask(world, HF_VERB_MOVE, 0, node);
    expect(world, serves_after(world, 12000) == node + 1, "the move is a switchover");
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, node);
    uint16_t primary = serves_after(world, 8000);
    expect(world, member(world, node + 1U)->owner == HF_NODE_NONE, "the drained node is empty");
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, (uint8_t)(primary - 1));
    expect(world, serves_after(world, 8000) == primary, "a second drain does not block commits");
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, (uint8_t)(primary - 1));
    uint32_t term = member(world, 0)->copy.term;
    ask(world, HF_VERB_OFFLINE, 0, HF_NODE_NONE);
    pass(world, 5000);
    ask(world, HF_VERB_ONLINE, 0, HF_NODE_NONE);
    (void)serves_after(world, 8000);
    expect(world, member(world, 0)->copy.term == term, "a clean restart needs no election");
}

/* The primary has not noticed yet that the replica's connection is gone. */
static void drain_meets_restart(struct sim_world *world, unsigned variant)
{
    uint32_t generation = member(world, 1)->generation;
    world->family->primary_says = HF_SAID_NEAR(2);
    world->family->member[2].cut = true;
    sim_engine_exit(world, 1, 2);
    pass(world, 200 + 100 * variant);
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    pass(world, 10000);
    if (member(world, 1)->generation != generation || member(world, 1)->phase != HF_ONLINE)
        sim_violation(world, "I15: the primary was stopped for a replica that is not attached");
    world->family->primary_says = 0;
    world->family->member[2].cut = false;
    expect(world, serves_after(world, 10000) == 2, "the switchover follows the connection");
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 0);
}

static void fails_back(struct sim_world *world, unsigned variant)
{
    sim_power_off(world, 0);
    (void)serves_after(world, 3000 + 100 * variant);
    sim_power_on(world, 0);
    expect(world, serves_after(world, 30000) == 1, "the preferred node is the primary again");
}

static void switchovers_keep_slots(struct sim_world *world, unsigned variant)
{
    uint16_t target = variant % 2 ? 3 : 2;
    world->family->has_slots = (uint8_t)(1U << 1 | (variant % 2 ? 1U << 3 : 0));
    pass(world, 2000);
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    expect(world, serves_after(world, 10000) == target,
           "a drain prefers a member with the slots, and does not wait for one");
    world->family->has_slots = (uint8_t)(1U << target);
    pass(world, 2000);
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 0);
    expect(world, serves_after(world, 30000) != 1, "a failback waits for the slots");
    world->family->has_slots |= 1U << 1;
    expect(world, serves_after(world, 30000) == 1, "the failback follows the slots");
}

static void set_untrusted(struct sim_world *world, uint16_t i, bool untrusted)
{
    struct hf_event event = {.type = HF_EVENT_LACKS, .lacks = {i, untrusted ? HF_LACKS_TRUST : 0}};
    sim_step(world, (uint8_t)(i - 1), &event);
    pass(world, 500);
}

/* Whether the member becomes the primary at any moment of that time. */
static bool leads_within(struct sim_world *world, uint16_t i, uint64_t ms)
{
    bool leads = false;
    for (; ms >= 20; ms -= 20) {
        pass(world, 20);
        leads |= hf_copy_leader(sim_state_of(world), 0) == i;
    }
    return leads;
}

/* Every member is awaited, so each has every commit. */
static void bad_certificate_loses(struct sim_world *world, unsigned variant)
{
    uint16_t bad = variant % 2 ? 2 : 3;
    set_untrusted(world, bad, true);
    if (variant < 4)
        sim_power_off(world, 0);
    else
        ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    expect(world, !leads_within(world, bad, 10000) && serves_after(world, 0) == 5 - bad,
           "the member with the bad certificate never becomes the primary");
    if (variant >= 4)
        ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 0);
}

static void bad_certificate_has_to_win(struct sim_world *world, unsigned variant)
{
    set_untrusted(world, 2, true);
    sim_power_off(world, 0);
    expect(world, serves_after(world, 3000 + 100 * variant) == 2, "the only replica takes over");
    sim_power_on(world, 0);
    expect(world, serves_after(world, 30000) == 1, "a member with a good certificate replaces it");
    ask(world, HF_VERB_MOVE, 0, 1);
    expect(world, serves_after(world, 30000) == 2, "an administrator's choice stands");
}

static void failback_awaits_certificate(struct sim_world *world, unsigned variant)
{
    ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, 0);
    (void)serves_after(world, 10000 + 100 * variant);
    set_untrusted(world, 1, true);
    ask(world, HF_VERB_RESUME, HF_INSTANCE_NONE, 0);
    expect(world, !leads_within(world, 1, 30000), "a failback waits for the certificate");
    set_untrusted(world, 1, false);
    expect(world, serves_after(world, 30000) == 1, "the failback follows the certificate");
}

static void member_is_replaced(struct sim_world *world, unsigned variant)
{
    const uint16_t i = 3;
    static struct hf_instance_spec removed;
    ask(world, HF_VERB_OFFLINE, i, HF_NODE_NONE);
    (void)serves_after(world, 4000 + 100 * variant);
    removed = world->spec->instances[i];
    world->spec->instances[i] = (struct hf_instance_spec){0};
    expect(world, sim_apply(world, world->spec), "an offline member can be removed");
    world->spec->instances[i] = removed;
    expect(world, sim_apply(world, world->spec), "a member can be added");
}

static void node_is_replaced(struct sim_world *world, unsigned variant)
{
    sim_power_off(world, 2);
    (void)serves_after(world, 8000 + 100 * variant);
    ask(world, HF_VERB_REMOVE, HF_INSTANCE_NONE, 2);
    (void)serves_after(world, 8000);
    expect(world, member(world, 0)->copy.count == 2, "the member is removed with its node");
    ask(world, HF_VERB_JOIN, HF_INSTANCE_NONE, 2);
    (void)serves_after(world, 30000);
    expect(world, sim_apply(world, world->spec), "the new node gets a member");
}

static const struct sim_story stories[] = {
#define TRIO .nodes = 3, .members = 3, .required = 1, .holder = 1
#define DUO .members = 2, .preferred = 1
    {"the primary fails", primary_fails, {TRIO, .preferred = 2}},
    {"one of two members fails", primary_fails, {DUO, .nodes = 3}},
    {"one of two nodes fails", primary_fails, {DUO, .nodes = 2, .witness_host = true}},
    {"the furthest replica wins", furthest_wins, {TRIO, .preferred = 2}},
    {"disks fill in turn", disks_fill_in_turn, {TRIO, .preferred = 2}},
    {"recopy meets a failure", recopy_meets_failure, {DUO, .nodes = 3}},
    {"a failure follows recopy", failure_follows_recopy, {DUO, .nodes = 3}},
    {"a recent snapshot", recent_snapshot, {TRIO, .preferred = 2}},
    {"the primary boots last", primary_boots_last, {TRIO, .preferred = 2, .quorum = true}},
    {"a role changes during an election",
     role_changes_during_election,
     {TRIO, .preferred = 2, .quorum = true}},
    {"an election is forgotten", election_forgotten, {DUO, .nodes = 3}},
    {"a daemon returns", daemon_returns, {DUO, .nodes = 3}},
    {"a paused primary resumes", resumes_unaware, {TRIO, .preferred = 2}},
    {"only an outdated member is left", only_outdated_left, {DUO, .nodes = 3}},
    {"two nodes take turns", pair_takes_turns, {DUO, .nodes = 2, .witness_host = true}},
    {"one of two nodes is forced", pair_is_forced, {DUO, .nodes = 2, .witness_host = true}},
    {"planned changes", planned_changes, {TRIO, .preferred = 2}},
    {"planned changes with a spare", planned_changes, {TRIO, .preferred = 1}},
    {"a node is replaced", node_is_replaced, {TRIO, .preferred = 2}},
    {"a drain meets a restart", drain_meets_restart, {DUO, .nodes = 3}},
    {"failback", fails_back, {TRIO, .preferred = 2, .failback = true}},
    {"failover slots", switchovers_keep_slots, {TRIO, .preferred = 2, .failback = true}},
    {"a member is replaced", member_is_replaced, {TRIO, .preferred = 2}},
    {"quorum: the primary fails", primary_fails, {TRIO, .preferred = 2, .quorum = true}},
    {"quorum: the furthest wins", furthest_wins, {TRIO, .preferred = 2, .quorum = true}},
    {"quorum: a primary resumes", resumes_unaware, {TRIO, .preferred = 2, .quorum = true}},
    {"quorum: planned changes", planned_changes, {TRIO, .preferred = 2, .quorum = true}},
    {"quorum: a node is replaced", node_is_replaced, {TRIO, .preferred = 2, .quorum = true}},
    {"recopy meets a lost daemon", recopy_without_daemon, {DUO, .nodes = 3}},
    {"a promotion outlives the daemons", promotion_outlives_daemons, {DUO, .nodes = 3}},
    {"a bad certificate loses", bad_certificate_loses, {TRIO, .preferred = 2}},
    {"a bad certificate has to win", bad_certificate_has_to_win, {DUO, .nodes = 3}},
    {"a failback awaits a certificate",
     failback_awaits_certificate,
     {TRIO, .preferred = 2, .failback = true}},
    {0},
};

/* Whether `apply` would accept the layout for an engine with a single acknowledgement. */
static bool suits_single_ack(const struct sim_layout *layout)
{
    return layout->members > 2 && !layout->old_format && layout->required <= 1 &&
           (layout->quorum || layout->preferred <= 1);
}

void sim_replicated_play(struct sim_world *world, const struct sim_story *story, unsigned variant,
                         uint64_t seed)
{
    sim_replicated_boot(world, &story->layout, seed);
    sim_replicated_build(world);
    if (!world->violation[0])
        story->tell(world, variant);
    if (!world->violation[0])
        sim_replicated_finish(world);
}

static void play_single_ack(struct sim_world *world, const struct sim_story *story,
                            unsigned variant, uint64_t seed)
{
    struct sim_story single = *story;
    single.layout.single_ack = true;
    sim_replicated_play(world, &single, variant, seed);
}

const struct sim_story_set sim_replicated_set = {
    .name = "replicated",
    .separate = {sim_partial_separate_stories},
    .lists = {sim_outage_stories, sim_advice_stories, sim_partial_stories, sim_drift_stories,
              stories, sim_quorum_stories, sim_link_stories, sim_slow_stories, sim_repair_stories},
    .variants = VARIANTS,
    .play = sim_replicated_play};
const struct sim_story_set sim_zone_set = {.name = "zones",
                                           .lists = {sim_zone_stories},
                                           .variants = VARIANTS,
                                           .play = sim_replicated_play};
const struct sim_story_set sim_single_set = {
    .name = "single-ack",
    .lists = {sim_single_stories, sim_zone_stories, sim_quorum_stories, stories,
              sim_partial_stories, sim_drift_stories, sim_outage_stories, sim_repair_stories},
    .variants = VARIANTS,
    .applies = suits_single_ack,
    .play = play_single_ack};

static unsigned stories_then_seeds(struct sim_world *world, const struct sim_story_set *set,
                                   uint64_t first, unsigned seeds)
{
    bool failed = sim_stories(world, set, 0) || sim_replicated_hunt(world, first, seeds);
    sim_saved_forget(world);
    return failed;
}

unsigned sim_zones(struct sim_world *world)
{
    return stories_then_seeds(world, &sim_zone_set, SIM_ZONE_SEEDS, world->hunting ? 20000 : 512);
}

unsigned sim_single_ack(struct sim_world *world)
{
    return stories_then_seeds(world, &sim_single_set, SIM_SINGLE_SEEDS,
                              world->hunting ? 2000 : 512);
}

unsigned sim_replicated_stories(struct sim_world *world)
{
    return stories_then_seeds(world, &sim_replicated_set, 0, world->hunting ? 20000 : 1024);
}
