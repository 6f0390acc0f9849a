/*
 * placement_stories.c - scripted cases for companions and placement rules that follow a primary.
 * `pg` has three members and starts on the first node.
 */
#include <string.h>

#include "placement.h"
#include "replicated_story.h"

#define VARIANTS 4U
#define APP 4U
#define TWIN 5U
#define SHARED_APP 2U
#define FAILING 0x0202U /* the companion with `failover: true` */
#define SEEDS 768U

static uint8_t node_of(const struct sim_world *world, uint16_t i)
{
    return sim_serving_node(sim_state_of(world), i);
}

/* While no node is frozen or without its daemon, companions never run twice. */
static void watch(struct sim_world *world, uint64_t ms)
{
    for (; ms >= 10 && !world->violation[0]; ms -= 10) {
        unsigned running = 0;
        pass(world, 10);
        for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
            for (unsigned i = 0; i < world->family->count; i++)
                running += world->node[n].real[i].companions;
        }
        if (running > 1)
            sim_violation(world, "placement: companions run on two nodes");
    }
}

static uint64_t changes(const struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world);
    uint64_t sum = hf_copy_terms(state);
    for (uint16_t i = 0; i < state->instance_end; i++)
        sum += state->instances[i].owners_had;
    return sum;
}

static void expect_rest(struct sim_world *world)
{
    uint64_t before = changes(world);
    pass(world, 45000);
    expect(world, changes(world) == before, "nothing moves any more");
}

static void settle(struct sim_world *world)
{
    pass(world, 5000);
    sim_placement_settles(world);
    pass(world, 5000);
}

static struct hf_instance_spec *edit(struct sim_world *world)
{
    *world->spec = sim_state_of(world)->spec;
    return world->spec->instances;
}

static void apply(struct sim_world *world)
{
    expect(world, sim_apply(world, world->spec), "the configuration is accepted");
}

static void add_app(struct sim_world *world, bool together, uint64_t possible)
{
    struct hf_instance_spec *all = edit(world);
    uint16_t app = (uint16_t)world->family->count;
    sim_placement_configure(world->spec, app, together);
    all[app].possible = possible;
    all[0].copies.rules_follow = !world->family->replicated;
    apply(world);
}

static void add_twin(struct sim_world *world, bool together, uint8_t preferred, bool failback)
{
    struct hf_instance_spec *all = edit(world);
    for (uint16_t k = 0; k < 4; k++) {
        struct hf_instance_spec *one = &all[TWIN + k];
        *one = all[k];
        memcpy(one->name, "tw", 2);
        (void)snprintf(one->address, sizeof(one->address), "10.77.0.%u", 110U + k);
        one->copies.follows = k ? TWIN + 1 : 0;
        one->companion_count = 0;
    }
    all[TWIN].together_count = together;
    all[TWIN].apart_count = !together;
    all[TWIN].preferred[0] = preferred;
    all[0].failback = all[TWIN].failback = failback ? HF_FAILBACK_IMMEDIATE : HF_FAILBACK_NEVER;
    apply(world);
    pass(world, 20000);
    expect(world, node_of(world, TWIN) != HF_NODE_NONE, "the twin has a primary");
    settle(world);
}

static void expect_refusal(struct sim_world *world, uint16_t i, uint8_t node, uint16_t code)
{
    uint64_t id = sim_ask(world, sim_member(world), HF_VERB_MOVE, i, node, NULL);
    expect(world, !sim_wait_reply(world, id, 10 * SIM_S) && world->request[id - 1].reason == code,
           "the move is refused, with the rule as its reason");
}

static void follows_switchover(struct sim_world *world, unsigned variant)
{
    add_app(world, true, 0);
    settle(world);
    expect_refusal(world, APP, 1, HF_REASON_KEPT_TOGETHER);
    ask(world, HF_VERB_MOVE, 0, 1 + variant % 2);
    watch(world, 8000);
    expect(world, node_of(world, 0) == 1 + variant % 2 && node_of(world, APP) == node_of(world, 0),
           "the instance follows the primary promptly");
    expect_rest(world);
}

static void follows_election(struct sim_world *world, unsigned variant)
{
    add_app(world, true, 0);
    settle(world);
    uint64_t starts = member(world, APP)->owners_had;
    pass(world, 100 * variant);
    sim_power_off(world, 0);
    (void)serves_after(world, 2500);
    settle(world);
    expect(world, member(world, APP)->owners_had == starts + 1, "the instance starts only once");
}

static void avoids_primary(struct sim_world *world, unsigned variant)
{
    add_app(world, false, 0);
    settle(world);
    uint8_t app = node_of(world, APP), other = (uint8_t)(3 - app);
    expect_refusal(world, 0, app, HF_REASON_KEPT_APART);
    expect_refusal(world, APP, 0, HF_REASON_KEPT_APART);
    ask(world, variant % 2 ? HF_VERB_MOVE : HF_VERB_DRAIN, variant % 2 ? 0 : HF_INSTANCE_NONE,
        variant % 2 ? HF_NODE_NONE : 0);
    watch(world, 8000);
    expect(world, node_of(world, 0) == other && node_of(world, APP) == app,
           "the switchover avoids the other instance");
}

/* Without the rule, the second member would win the tie. */
static void rule_breaks_tie(struct sim_world *world, unsigned variant)
{
    add_app(world, variant % 2, variant % 2 ? 5 : 2);
    settle(world);
    sim_power_off(world, 0);
    bool tied =
        sim_log_rows(&world->family->member[2].log) == sim_log_rows(&world->family->member[3].log);
    expect(world, serves_after(world, 2500) == 3 || !tied, "the rule decides the tie");
}

/* The winner's node does not suit the other instance, so a switchover follows the election. */
static void data_outranks_rule(struct sim_world *world, unsigned variant)
{
    add_app(world, variant % 2, variant % 2 ? 5 : 2);
    settle(world);
    world->family->member[3].cut = true;
    pass(world, 1000);
    sim_power_off(world, 0);
    world->family->member[3].cut = false;
    expect(world, serves_after(world, 2500) == 2, "the member with more data is elected promptly");
    settle(world);
    expect(world, node_of(world, 0) == 2, "a switchover restores the rule");
    expect_rest(world);
}

/* The other instance is more important, but no replica can take over. */
static void primary_keeps_serving(struct sim_world *world, unsigned variant)
{
    uint32_t term = member(world, 0)->copy.term;
    struct hf_instance_spec *all = edit(world);
    sim_placement_configure(world->spec, APP, variant % 2);
    all[APP].possible = variant % 2 ? 2 : 1;
    all[APP].priority = 1000;
    all[APP].priority_stated = true;
    all[2].copies.never_promoted = true;
    all[3].copies.asynchronous = true;
    apply(world);
    pass(world, 3000);
    expect_no_pause(world, 30000);
    expect(world, member(world, 0)->copy.term == term && member(world, APP)->phase == HF_STRANDED,
           "the primary stays, and the other instance is stranded");
    all = edit(world);
    all[2].copies.never_promoted = all[3].copies.asynchronous = false;
    apply(world);
}

static void failback_respects_rule(struct sim_world *world, unsigned variant)
{
    ask(world, HF_VERB_MOVE, 0, 1);
    pass(world, 5000);
    add_app(world, variant % 2, variant % 2 ? 6 : 1);
    settle(world);
    edit(world)[0].failback = HF_FAILBACK_IMMEDIATE;
    apply(world);
    expect_rest(world);
}

static void primaries_stay_together(struct sim_world *world, unsigned variant)
{
    uint16_t moved = variant % 2 ? TWIN : 0;
    add_app(world, true, 0);
    add_twin(world, true, 1, false);
    pass(world, 10000);
    if (variant & 2) { /* the other primary then has just changed, and cannot follow at once */
        ask(world, HF_VERB_MOVE, moved, (uint8_t)((node_of(world, 0) + 1) % 3));
        pass(world, 7000);
    }
    uint8_t target = (uint8_t)((node_of(world, 0) + 1) % 3);
    ask(world, HF_VERB_MOVE, moved, target);
    settle(world);
    expect(world, node_of(world, 0) == target && node_of(world, TWIN) == target,
           "the other primary follows the move");
    expect_rest(world);
    sim_power_off(world, target);
    settle(world);
    expect_rest(world);
}

static void primaries_stay_apart(struct sim_world *world, unsigned variant)
{
    add_app(world, true, 0);
    add_twin(world, false, 0, false);
    expect_refusal(world, TWIN, node_of(world, 0), HF_REASON_KEPT_APART);
    uint16_t stays = variant % 2 ? TWIN : 0;
    uint32_t term = member(world, stays)->copy.term;
    sim_power_off(world, node_of(world, (uint16_t)(TWIN - stays)));
    settle(world);
    expect_rest(world);
    expect(world, member(world, stays)->copy.term == term, "the surviving primary stays");
}

static void primaries_prefer_other_nodes(struct sim_world *world, unsigned variant)
{
    add_app(world, true, 0);
    add_twin(world, true, 1 + variant % 2, true);
    pass(world, 20000);
    expect_rest(world);
    expect(world, node_of(world, 0) == 0, "the first primary's failback applies to both");
}

/* The old primary's node is slow, so its companions would outlast the election. */
static void companions_wait_for_deposed(struct sim_world *world, unsigned variant)
{
    add_app(world, false, 0);
    settle(world);
    world->mood.slow = 700;
    if (variant % 2)
        sim_engine_exit(world, 0, 1);
    else
        ask(world, HF_VERB_FAILOVER, 0, HF_NODE_NONE);
    watch(world, 12000);
    world->mood.slow = 0;
}

static void companions_outlive_daemon(struct sim_world *world, unsigned variant)
{
    add_app(world, false, 0);
    settle(world);
    sim_daemon_kill(world, 0);
    for (unsigned k = 0; k < 1000 && !world->violation[0]; k++) {
        if (k == 50 + 200 * variant)
            sim_daemon_start(world, 0);
        watch(world, 10);
        expect(world, world->node[0].real[1].companions, "the companions keep running");
    }
    expect(world, world->node[0].real[1].companion_id, "the companions are supervised again");
}

static void isolated_primary_stops_companions(struct sim_world *world, unsigned variant)
{
    add_app(world, variant % 2, 0);
    settle(world);
    sim_fault_start(world, &(struct sim_fault){.kind = SIM_F_PARTITION, .b = 1});
    watch(world, 4000 + sim_state_of(world)->spec.cluster.quorum_loss_stop_ms);
    expect(world, !world->node[0].real[1].companions, "the isolated node stops its companions");
}

static void set_companions(struct sim_world *world, uint16_t bad)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        for (uint16_t i = 0; i < (uint16_t)world->family->count; i++)
            sim_companions_set(world, n, i, bad);
    }
}

static void companion_keeps_failing(struct sim_world *world, unsigned variant)
{
    struct hf_instance_spec *all = edit(world);
    sim_spec_companions(&all[0], 2);
    /* A shared-disk primary then has no free node. */
    for (uint16_t i = 0; !world->family->replicated && i < 2; i++)
        all[i].possible = sim_bit(member(world, 0)->owner) | sim_bit(member(world, 1)->owner);
    apply(world);
    settle(world);
    uint32_t term = member(world, 0)->copy.term;
    set_companions(world, 0x0101);
    watch(world, 5000 + 100 * variant);
    expect(world, member(world, 0)->copy.term == term, "only `failover: true` causes a switchover");
    set_companions(world, FAILING);
    watch(world, 30000);
    expect(world, member(world, 0)->copy.term > term, "the failing companion causes a switchover");
    expect_rest(world);
    (void)serves_after(world, 0);
    set_companions(world, 0);
    settle(world);
}

static void follows_shared_promotion(struct sim_world *world, unsigned variant)
{
    bool together = variant % 2;
    add_app(world, together, 0);
    settle(world);
    if (!together && node_of(world, SHARED_APP) != member(world, 1)->owner)
        ask(world, HF_VERB_MOVE, SHARED_APP, member(world, 1)->owner);
    pass(world, 8000);
    if (variant & 2)
        world->family->member[0].gone = true;
    else
        ask(world, HF_VERB_PROMOTE, 1, HF_NODE_NONE);
    watch(world, 40000);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == 1, "the replica is promoted");
    settle(world);
    expect_rest(world);
}

/* A new instance may run only on the node of `app`, from which it has to stay apart. */
static void other_rules_outlast_promotion(struct sim_world *world, unsigned variant)
{
    add_app(world, variant % 2, 0);
    settle(world);
    ask(world, HF_VERB_PROMOTE, 1, HF_NODE_NONE);
    pass(world, 30000);
    settle(world);
    expect(world, hf_copy_leader(sim_state_of(world), 0) == 1, "the replica is promoted");
    if (world->violation[0])
        return;
    struct hf_instance_spec *other = &edit(world)[SHARED_APP + 1];
    sim_spec_instance(world->spec, SHARED_APP + 1, "other");
    other->possible = sim_bit(node_of(world, SHARED_APP));
    other->apart_from[other->apart_count++] = SHARED_APP;
    apply(world);
    pass(world, 20000);
    other = &edit(world)[SHARED_APP + 1];
    other->apart_count = 0;
    apply(world);
}

static void released_rule_stays(struct sim_world *world, unsigned variant)
{
    (void)variant;
    (void)edit(world);
    sim_placement_configure(world->spec, SHARED_APP, true);
    apply(world);
    settle(world);
    ask(world, HF_VERB_PROMOTE, 1, HF_NODE_NONE);
    pass(world, 30000);
    expect(world, member(world, SHARED_APP)->owner == member(world, 0)->owner,
           "the rule stays with the named instance");
}

#define STORY(tell)                                                                                \
    {                                                                                              \
#tell, tell,                                                                               \
        {                                                                                          \
            .nodes = 3, .members = 3, .preferred = 2, .quorum = true                               \
        }                                                                                          \
    }
static const struct sim_story replicated[] = {
    STORY(follows_switchover),
    STORY(follows_election),
    STORY(avoids_primary),
    STORY(rule_breaks_tie),
    STORY(data_outranks_rule),
    STORY(primary_keeps_serving),
    STORY(failback_respects_rule),
    STORY(companions_wait_for_deposed),
    STORY(companions_outlive_daemon),
    STORY(isolated_primary_stops_companions),
    STORY(companion_keeps_failing),
    STORY(primaries_stay_together),
    STORY(primaries_stay_apart),
    STORY(primaries_prefer_other_nodes),
    {0},
};
static const struct sim_story shared[] = {
    STORY(follows_shared_promotion),
    STORY(other_rules_outlast_promotion),
    STORY(released_rule_stays),
    STORY(companion_keeps_failing),
    {0},
};

/* The first cluster of family.h has three nodes and one replica, but an older format. */
static const struct sim_story *telling;

static void upgrade_and_tell(struct sim_world *world, unsigned variant)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        sim_version(world, n, HF_FORMAT_NEWEST);
        sim_daemon_kill(world, n);
        sim_daemon_start(world, n);
        pass(world, 5000);
    }
    telling->tell(world, variant);
}

static void play_shared(struct sim_world *world, const struct sim_story *story, unsigned variant,
                        uint64_t seed)
{
    telling = story;
    sim_family_tell_with(world, upgrade_and_tell, variant, seed);
}

const struct sim_story_set sim_placement_set = {
    .name = "placement", .lists = {replicated}, .variants = VARIANTS, .play = sim_replicated_play};
const struct sim_story_set sim_placement_shared_set = {
    .name = "placement-shared", .lists = {shared}, .variants = VARIANTS, .play = play_shared};

unsigned sim_placement_stories(struct sim_world *world)
{
    unsigned bad = sim_stories(world, &sim_placement_set, 0);
    bad += bad && world->hunting ? 0 : sim_stories(world, &sim_placement_shared_set, 0);
    bad += !bad && sim_replicated_hunt(world, SIM_PLACEMENT_SEEDS, SEEDS);
    sim_saved_forget(world);
    return bad;
}
