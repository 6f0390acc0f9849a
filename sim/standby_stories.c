/* standby_stories.c - scripted cases with a second site. */
#include "standby.h"

#include "replicated_story.h"

#define VARIANTS 6U

#define THREE .nodes = 3, .members = 3, .required = 1, .preferred = 2, .quorum = true
#define PAIR .nodes = 2, .members = 2, .preferred = 1, .witness_host = true
#define STANDBY THREE, .standby = true

static const struct hf_copy_state *root(const struct sim_world *world)
{
    return &member(world, 0)->copy;
}

static uint16_t leader(const struct sim_world *world)
{
    return hf_copy_leader(sim_state_of(world), 0);
}

static uint8_t node_of(uint16_t i)
{
    return (uint8_t)(i - 1);
}

static uint16_t follower(const struct sim_world *world, unsigned which)
{
    return (uint16_t)((leader(world) + which % 2) % 3 + 1);
}

static bool keeps_up(struct sim_world *world, uint16_t i)
{
    return sim_log_rows(&world->family->member[i].log) + 10 >
           sim_log_rows(&sim_other_site(world->family)->log);
}

static void promote(struct sim_world *world, uint16_t i)
{
    sim_site_choose(world);
    world->family->member[i].accepted = true;
    ask(world, HF_VERB_PROMOTE, i, HF_NODE_NONE);
}

static void set_disks(struct sim_world *world, bool gone)
{
    for (unsigned i = 1; i < world->family->count; i++)
        world->family->member[i].gone = gone;
}

static void set_start_fault(struct sim_world *world, enum sim_start_fault fault)
{
    for (unsigned i = 1; i < world->family->count; i++)
        world->family->member[i].start_fault = (uint8_t)fault;
}

static void set_tight(struct sim_world *world, bool tight)
{
    for (unsigned i = 1; i < world->family->count; i++)
        world->family->member[i].tight = tight;
}

static void block_journals(struct sim_world *world, uint64_t ms)
{
    for (unsigned n = 0; n < world->nodes; n++)
        world->node[n].journal.busy_until = world->now + ms * SIM_MS;
}

/* ---- The primary site ---- */

/* I15: neither a young quorum nor a restarted coordinator is an outage. */
static void failover_without_other_site(struct sim_world *world, unsigned variant)
{
    world->family->site_cut = true;
    for (uint8_t n = 0; variant % 2 && n < (uint8_t)world->nodes; n++) {
        sim_daemon_kill(world, n);
        sim_daemon_start(world, n);
        pass(world, 3000);
    }
    sim_power_off(world, node_of(serves_after(world, 5000)));
    (void)serves_after(world, 15000);
}

/* I15: the only candidate takes longer than an outage to report its position. */
static void slow_failover_without_other_site(struct sim_world *world, unsigned variant)
{
    struct sim_family *family = world->family;
    (void)variant;
    family->site_cut = true;
    for (unsigned i = 1; i < family->count; i++)
        family->member[i].slow_to_detach = true;
    sim_power_off(world, node_of(leader(world)));
    pass(world, 50000);
    for (unsigned i = 1; i < family->count; i++)
        family->member[i].slow_to_detach = false;
    (void)serves_after(world, 15000);
}

/* The other site is promoted sooner than an outage would be noticed. */
static void returns_from_offline(struct sim_world *world, unsigned variant)
{
    (void)variant;
    ask(world, HF_VERB_OFFLINE, 0, HF_NODE_NONE);
    pass(world, 5000);
    world->family->site_cut = true;
    ask(world, HF_VERB_ONLINE, 0, HF_NODE_NONE);
    uint64_t commits = world->family->commits;
    pass(world, 20000);
    expect(world, world->family->commits == commits, "this site waits for the other one");
}

static void returns_after_outage(struct sim_world *world, unsigned variant)
{
    world->family->site.rescues = true;
    if (variant % 3 == 0)
        ask(world, HF_VERB_OFFLINE, 0, HF_NODE_NONE);
    set_disks(world, variant % 3 == 1);
    for (uint8_t n = 0; variant % 3 == 1 && n < 3; n++)
        sim_engine_exit(world, n, n + 1U);
    for (uint8_t n = 1; variant % 3 == 2 && n < 3; n++)
        sim_power_off(world, n);
    for (unsigned second = 0; second < 120 && !world->family->site.serves; second++)
        pass(world, 1000);
    expect(world, world->family->site.serves, "the other site is promoted");
    world->family->site_cut = variant >= 3;
    sim_replicated_heal(world);
    if (variant % 3 == 0)
        ask(world, HF_VERB_ONLINE, 0, HF_NODE_NONE);
    pass(world, 90000);
    expect(world, variant >= 3 ? root(world)->unsure : root(world)->standby,
           "this site waits for the other one, or retains its data");
}

/* I17: the start can take longer than an outage, and can fail at first. */
static void promoted_while_other_site_is_silent(struct sim_world *world, unsigned variant)
{
    world->family->site_cut = true;
    power_cycle(world, 7);
    pass(world, 40000);
    expect(world, root(world)->unsure, "this site waits for the other one");
    set_start_fault(world, variant % 2 ? SIM_NEVER_STARTS : SIM_STARTS);
    promote(world, leader(world));
    pass(world, 40000);
    set_start_fault(world, SIM_STARTS);
    (void)serves_after(world, 90000);
}

/* Commits wait for a replica, so the other retained members have to start as well. */
static void retained_site_is_promoted(struct sim_world *world, unsigned variant)
{
    uint16_t i = leader(world);
    (void)variant;
    sim_site_happens(world, SIM_SITE_SPLITS_BRAIN);
    pass(world, 5000);
    for (uint16_t k = 1; k <= 3; k++)
        expect(world, member(world, k)->copy.role == HF_COPY_KEPT, "every member is retained");
    world->family->site_cut = true;
    promote(world, i);
    (void)serves_after(world, 15000);
}

static void lagging_member_is_promoted(struct sim_world *world, unsigned variant)
{
    uint16_t i = follower(world, variant);
    world->family->member[i].cut = true;
    pass(world, 10000);
    ask(world, HF_VERB_OFFLINE, 0, HF_NODE_NONE);
    pass(world, 5000);
    world->family->member[i].cut = false;
    promote(world, i);
    pass(world, 30000);
    expect(world, world->family->term == root(world)->term, "the member is promoted");
}

/* ---- Switchovers ---- */

static void there_and_back(struct sim_world *world, unsigned variant)
{
    struct sim_family *family = world->family;
    ask(world, HF_VERB_HAND_OVER, 0, HF_NODE_NONE);
    while (variant % 2 && !family->site.accepts_us && !world->violation[0])
        pass(world, 100);
    family->site_cut = variant % 2; /* this site never sees the other one serve */
    pass(world, 15000);
    expect(world, family->site.serves, "the other site takes over");
    expect(world, root(world)->offered == family->site_cut, "the offer ends when it is accepted");
    sim_site_happens(world, SIM_SITE_OFFERS);
    family->site_cut = false;
    (void)serves_after(world, 15000);
}

static void offer_for_another_cluster(struct sim_world *world, unsigned variant)
{
    (void)variant;
    sim_site_happens(world, SIM_SITE_OFFERS);
    pass(world, 15000);
    expect(world, root(world)->standby, "an unlisted standby ignores the offer");
    world->family->site.partner = root(world)->site_id;
    (void)serves_after(world, 15000);
}

static void third_cluster_is_promoted(struct sim_world *world, unsigned variant)
{
    world->family->site.third_serves = true;
    pass(world, 15000);
    expect(world, !root(world)->standby, "a third cluster does not stop the primary");
    if (variant % 2) {
        (void)sim_ask(world, sim_member(world), HF_VERB_OFFLINE, 0, HF_NODE_NONE, NULL);
        pass(world, 15000);
        (void)sim_ask(world, sim_member(world), HF_VERB_ONLINE, 0, HF_NODE_NONE, NULL);
    }
    (void)serves_after(world, 15000);
}

static void await_turn(struct sim_world *world)
{
    (void)sim_ask(world, sim_member(world), HF_VERB_HAND_OVER, 0, HF_NODE_NONE, NULL);
    for (unsigned ms = 0; ms < 5000 && member(world, leader(world))->copy.turn == HF_TURN_NONE;
         ms++)
        pass(world, 1);
}

static void demotion_is_lost(struct sim_world *world, unsigned variant)
{
    (void)variant;
    world->family->site.delay_us = 40 * SIM_S;
    await_turn(world);
    pass(world, 50);
    block_journals(world, 9000);
    pass(world, 8000);
    block_journals(world, 0);
    power_cycle(world, sim_bit(world->nodes) - 1);
    pass(world, 60000);
}

static void moved_during_demotion(struct sim_world *world, unsigned variant)
{
    ask(world, HF_VERB_DEMOTE, 0, HF_NODE_NONE);
    pass(world, 50);
    block_journals(world, 5000);
    pass(world, 3000);
    expect(world, root(world)->standby, "the demotion is decided");
    (void)sim_ask(world, sim_member(world), HF_VERB_MOVE, 0, node_of(follower(world, variant)),
                  NULL);
    pass(world, 5000);
}

/* No other member has the last commits. */
static void demoted_primary_is_lost(struct sim_world *world, unsigned variant)
{
    struct sim_family *family = world->family;
    uint16_t demoted = leader(world);
    family->site_cut = family->member[follower(world, 0)].cut = true;
    family->member[follower(world, 1)].cut = true;
    pass(world, 200);
    ask(world, HF_VERB_HAND_OVER, 0, HF_NODE_NONE);
    for (unsigned ms = 0; ms < 5000 && !root(world)->offered; ms += 10)
        pass(world, 10);
    pass(world, 100 * (variant + UINT64_C(1)));
    sim_power_off(world, node_of(demoted));
    pass(world, 10000);
    expect(world, leader(world) != demoted, "another member leads");
    sim_replicated_heal(world);
    family->site_cut = false;
    pass(world, 30000);
    expect(world, family->site.serves, "the switchover finishes");
}

/* ---- The standby ---- */

static void leader_fails(struct sim_world *world, unsigned variant)
{
    uint16_t former = leader(world);
    if (variant % 3 == 0)
        sim_power_off(world, node_of(former));
    else if (variant % 3 == 1)
        ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, node_of(former));
    else
        ask(world, HF_VERB_OFFLINE, former, HF_NODE_NONE);
    world->family->taken_offline = true;
    pass(world, 15000);
    expect(world, leader(world) != former && keeps_up(world, leader(world)),
           "another member leads");
}

static void leader_loses_its_route(struct sim_world *world, unsigned variant)
{
    uint16_t former = leader(world);
    (void)variant;
    world->family->member[former].cut = true;
    pass(world, 20000);
    expect(world, leader(world) != former && keeps_up(world, leader(world)),
           "another member leads");
}

static void other_site_fails_over(struct sim_world *world, unsigned variant)
{
    bool proved = variant % 2;
    bool tight = variant >= 4;
    set_tight(world, tight);
    pass(world, 2000);
    sim_site_happens(world, proved ? SIM_SITE_FAILS_OVER : SIM_SITE_LOSES_ROWS);
    pass(world, 30000);
    expect(world, sim_standby_is_settled(world) == (proved || !tight),
           "members are retained only without proof and without space");
    expect(world, (world->family->asides > 0) == (!proved && !tight),
           "only an unproved failover sets data aside");
}

/* The link fails during every copy, so each member that leads loses its data. */
static void rebuilds_fail(struct sim_world *world, unsigned variant)
{
    struct sim_family *family = world->family;
    (void)variant;
    set_tight(world, true);
    sim_site_happens(world, SIM_SITE_LOSES_LOG);
    for (unsigned ms = 0; ms < 60000 && !world->violation[0]; ms += 10) {
        unsigned intact = 0;
        for (uint16_t i = 1; i <= 3; i++) {
            family->member[i].cut |= family->member[i].half;
            intact += !family->member[i].half;
        }
        if (!intact)
            sim_violation(world, "I16: the standby has erased its last data");
        pass(world, 10);
    }
}

/* With space for both copies, no member is ever without data. Otherwise only one at a time is. */
static void all_are_rebuilt(struct sim_world *world, unsigned variant)
{
    const struct sim_member *members = world->family->member;
    bool tight = variant % 2;
    set_tight(world, tight);
    sim_site_happens(world, SIM_SITE_LOSES_LOG);
    for (unsigned ms = 0; ms < 30000 && !world->violation[0]; ms += 5) {
        unsigned erased = 0, ordered = 0;
        for (uint16_t i = 1; i <= 3; i++) {
            erased += members[i].half;
            ordered += i != leader(world) && !member(world, i)->copy.made;
        }
        if (erased > tight || ordered > 1)
            sim_violation(world, "I16: a member is rebuilt before it has to be");
        pass(world, 5);
    }
    expect(world, sim_standby_is_settled(world), "all members are rebuilt");
}

/* The other site needs an answer from a server here before it can start again. */
static void source_goes_during_rebuild(struct sim_world *world, unsigned variant)
{
    uint16_t i = leader(world);
    (void)variant;
    set_tight(world, false);
    sim_site_happens(world, SIM_SITE_LOSES_LOG);
    for (unsigned ms = 0; ms < 5000 && member(world, i)->copy.made; ms++)
        pass(world, 1);
    world->family->site_cut = true;
    for (unsigned k = 0; k < 2; k++)
        ask(world, HF_VERB_OFFLINE, follower(world, k), HF_NODE_NONE);
    world->family->taken_offline = true;
    pass(world, 15000);
    expect(world, member(world, i)->phase == HF_ONLINE, "the leader runs with its previous data");
}

/* The other site has not received the last commits. */
static void recopy_after_demotion(struct sim_world *world, unsigned variant)
{
    uint16_t demoted = leader(world), retained = follower(world, variant);
    set_tight(world, true);
    sim_replicated_promote_by_hand(world, retained);
    pass(world, 5000);
    sim_power_on(world, node_of(retained));
    pass(world, 20000);
    expect(world, member(world, retained)->copy.role == HF_COPY_KEPT, "a member is retained");
    world->family->site_cut = true;
    ask(world, HF_VERB_DEMOTE, 0, HF_NODE_NONE);
    pass(world, 5000);
    ask(world, HF_VERB_RECOPY, 0, HF_NODE_NONE);
    expect(world, member(world, retained)->copy.data == HF_DATA_REJOIN, "its data is given up");
    expect(world, member(world, demoted)->copy.data != HF_DATA_REJOIN,
           "the demoted primary keeps its data");
}

/* The other site is promoted without the last commits, and the demoted primary follows it. */
static void former_primary_outlives_proof(struct sim_world *world, unsigned variant)
{
    uint16_t former = leader(world);
    (void)variant;
    set_tight(world, false);
    world->family->site_cut = true;
    pass(world, 2000);
    sim_power_off(world, node_of(former));
    (void)serves_after(world, 15000);
    ask(world, HF_VERB_DEMOTE, 0, HF_NODE_NONE);
    pass(world, 8000);
    expect(world, member(world, former)->copy.forked, "the demotion keeps the proof");
    sim_site_happens(world, SIM_SITE_PROMOTED);
    world->family->site_cut = false;
    pass(world, 30000);
}

static void no_member_can_start(struct sim_world *world, unsigned variant)
{
    if (variant % 2)
        sim_site_happens(world, SIM_SITE_LOSES_LOG);
    pass(world, UINT64_C(1500) * variant);
    set_disks(world, true);
    pass(world, 90000);
}

static void standby_is_patched(struct sim_world *world, unsigned variant)
{
    (void)variant;
    sim_replicated_command(world, SIM_PATCH, 1, 0, true);
    sim_replicated_pass(world, 300 * SIM_S);
    expect(world, sim_state_of(world)->patch.state == HF_PATCH_DONE, "the patch run ends");
}

static void other_site_has_new_address(struct sim_world *world, unsigned variant)
{
    uint16_t i = leader(world);
    struct hf_instance_state before = *member(world, i);
    uint64_t stream = world->family->server[node_of(i)][i].id;
    *world->spec = sim_state_of(world)->spec;
    struct hf_copies_spec *spec = &world->spec->instances[0].copies;
    if (variant % 3 == 0)
        spec->site_port = 5433;
    else
        (void)snprintf(variant % 3 == 1 ? spec->site : spec->site_more, sizeof(spec->site),
                       "10.88.0.101");
    expect(world, sim_apply(world, world->spec), "the address is accepted");
    pass(world, 1000);
    expect(world,
           world->family->server[node_of(i)][i].id != stream &&
               member(world, i)->generation == before.generation &&
               member(world, i)->attempt == before.attempt,
           "only the leader's stream restarts");
}

/* ---- Shared disks ---- */

static void add_site(struct sim_world *world)
{
    *world->spec = sim_state_of(world)->spec;
    struct hf_copies_spec *spec = &world->spec->instances[0].copies;
    (void)snprintf(spec->site, sizeof(spec->site), "10.88.0.100");
    world->family->site.exists = true;
    expect(world, sim_apply(world, world->spec), "the other site is accepted");
    pass(world, 3000);
}

static void shared_there_and_back(struct sim_world *world, unsigned variant)
{
    add_site(world);
    there_and_back(world, variant);
}

/* The switchover has either finished or been undone when all nodes are back. */
static void shared_power_cut(struct sim_world *world, unsigned variant)
{
    struct sim_family *family = world->family;
    add_site(world);
    await_turn(world);
    uint8_t owner = member(world, leader(world))->owner;
    pass(world, sim_between(&world->rng, 0, UINT64_C(4) << variant % 11));
    if (variant % 2)
        power_cycle(world, 0);
    else
        sim_power_off(world, owner);
    pass(world, 15000);
    sim_heal(world);
    pass(world, 60000);
    sim_site_happens(world, SIM_SITE_OFFERS);
    (void)serves_after(world, 15000);
    expect(world, !family->site.newest, "only this site serves");
}

static void shared_failover_without_other_site(struct sim_world *world, unsigned variant)
{
    (void)variant;
    add_site(world);
    world->family->site_cut = true;
    sim_power_off(world, member(world, leader(world))->owner);
    pass(world, 40000);
    const struct hf_instance_state *primary = member(world, leader(world));
    expect(world,
           primary->phase == HF_ONLINE && sim_server_runs(world, primary->owner, leader(world)),
           "another node runs the primary");
}

static void shared_demotion_is_lost(struct sim_world *world, unsigned variant)
{
    add_site(world);
    demotion_is_lost(world, variant);
}

static const struct sim_story stories[] = {
    {"a failover without the other site", failover_without_other_site, {THREE}},
    {"the same with two nodes", failover_without_other_site, {PAIR}},
    {"a slow failover without the other site", slow_failover_without_other_site, {THREE}},
    {"the instance was offline", returns_from_offline, {THREE}},
    {"the site returns after an outage", returns_after_outage, {THREE}},
    {"the other site stays silent", promoted_while_other_site_is_silent, {THREE}},
    {"a retained site is promoted", retained_site_is_promoted, {THREE}},
    {"a lagging member is promoted", lagging_member_is_promoted, {THREE}},
    {"there and back", there_and_back, {THREE}},
    {"the demotion is lost", demotion_is_lost, {THREE}},
    {"an offer for another cluster", offer_for_another_cluster, {STANDBY, .unlisted = true}},
    {"a third cluster is promoted", third_cluster_is_promoted, {THREE}},
    {"the leader is moved during the demotion", moved_during_demotion, {THREE}},
    {"the demoted primary is lost", demoted_primary_is_lost, {THREE}},
    {"the leader fails", leader_fails, {STANDBY}},
    {"the leader loses its route", leader_loses_its_route, {STANDBY}},
    {"the other site fails over", other_site_fails_over, {STANDBY}},
    {"the standby is patched", standby_is_patched, {STANDBY}},
    {"no member can start", no_member_can_start, {STANDBY}},
    {"rebuilds fail", rebuilds_fail, {STANDBY}},
    {"all members are rebuilt", all_are_rebuilt, {STANDBY}},
    {"the source goes during a rebuild", source_goes_during_rebuild, {STANDBY}},
    {"recopy follows a demotion", recopy_after_demotion, {THREE}},
    {"a former primary outlives its proof", former_primary_outlives_proof, {THREE}},
    {"the other site has a new address", other_site_has_new_address, {STANDBY}},
    {0},
};
static const struct sim_story shared[] = {
    {"there and back", shared_there_and_back, {0}},
    {"the demotion is lost", shared_demotion_is_lost, {0}},
    {"a failover without the other site", shared_failover_without_other_site, {0}},
    {0},
};
static const struct sim_story power_cuts[] = {{"a power cut", shared_power_cut, {0}}, {0}};

static void play(struct sim_world *world, const struct sim_story *story, unsigned variant,
                 uint64_t seed)
{
    sim_standby_build(world, &story->layout, seed);
    if (!world->violation[0])
        story->tell(world, variant);
    if (!world->violation[0])
        sim_standby_finish(world);
}

#define CLUSTERS 4U

static void play_shared(struct sim_world *world, const struct sim_story *story, unsigned variant,
                        uint64_t seed)
{
    static const unsigned clusters[CLUSTERS] = {2, 5, 6, 7}; /* these use format 4 */
    sim_family_tell_with(world, story->tell,
                         clusters[variant % CLUSTERS] * SIM_FAMILY_ALIKE + variant / CLUSTERS,
                         seed);
}

const struct sim_story_set sim_standby_set = {
    .name = "standby", .lists = {stories}, .variants = VARIANTS, .play = play};
const struct sim_story_set sim_site_shared_set = {
    .name = "sites-shared", .lists = {shared}, .variants = 2 * CLUSTERS, .play = play_shared};
const struct sim_story_set sim_site_power_set = {.name = "sites-shared-power",
                                                 .lists = {power_cuts},
                                                 .variants = 22 * CLUSTERS,
                                                 .play = play_shared};

unsigned sim_standby_stories(struct sim_world *world)
{
    unsigned bad = sim_stories(world, &sim_standby_set, 0);
    bad += bad && world->hunting ? 0 : sim_stories(world, &sim_site_shared_set, 0);
    bad += bad && world->hunting ? 0 : sim_stories(world, &sim_site_power_set, 0);
    return bad;
}
