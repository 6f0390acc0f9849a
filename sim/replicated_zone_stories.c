/*
 * replicated_zone_stories.c - scripted cases for replicas.cross_site. Member 1 on the first node
 * starts as the primary.
 */
#include "core/replication/rule.h"
#include "replicated_story.h"

static void strike(struct sim_world *world, uint8_t kind, uint8_t node, bool begins)
{
    sim_zones_fault(world, (struct sim_fault){.kind = kind, .a = node}, begins);
}

static unsigned awaited(const struct sim_world *world)
{
    return hf_rule_for_commits(sim_state_of(world), 0).members;
}

static void expect_blocked(struct sim_world *world, uint64_t ms)
{
    uint64_t commits = world->family->commits;
    pass(world, ms);
    expect(world, world->family->commits == commits, "commits block");
}

/* The instance can recover before the nodes without a member are back. */
static void await_all_nodes(struct sim_world *world)
{
    unsigned up = 0;
    for (unsigned second = 0; second < 30 && up < world->nodes; second++) {
        pass(world, 1000);
        up = 0;
        for (unsigned n = 0; n < world->nodes; n++)
            up += sim_state_of(world)->nodes[n].up;
    }
    expect(world, up == world->nodes, "all nodes return");
}

static void sites_fail_in_turn(struct sim_world *world, unsigned variant)
{
    static const uint8_t kinds[] = {SIM_F_POWER, SIM_F_PARTITION, SIM_F_FREEZE};
    for (unsigned turn = 0; turn < 3 && !world->violation[0]; turn++) {
        sim_zones_lose_site(world, (uint8_t)((turn + variant / 3) % 3 * (world->nodes / 2)),
                            kinds[variant % 3]);
        if (!world->violation[0])
            sim_replicated_finish(world);
        await_all_nodes(world);
        world->calm = false;
    }
}

/* The voters are at two other sites, so either can fail unnoticed. */
static void other_site_fails(struct sim_world *world, unsigned variant)
{
    strike(world, variant % 2 ? SIM_F_POWER : SIM_F_PARTITION, variant % 4 < 2 ? 2 : 4, true);
    expect_no_pause(world, 15000);
}

static void falls_back_and_returns(struct sim_world *world, unsigned variant)
{
    uint8_t kind = variant % 2 ? SIM_F_POWER : SIM_F_PARTITION;
    uint64_t detection_ms = hf_spec_detection_ms(&sim_state_of(world)->spec.cluster);
    strike(world, kind, 2, true);
    (void)serves_after(world, detection_ms);
    expect_no_pause(world, 10000);
    expect(world, awaited(world) == 1U << 2, "the local replica confirms commits");
    strike(world, kind, 2, false);
    expect_no_pause(world, 30000);
    expect(world, awaited(world) == (1U << 3 | 1U << 4), "the other site confirms commits again");
}

static void cut_other_site(struct sim_world *world, bool cut)
{
    world->family->member[3].cut = world->family->member[4].cut = cut;
}

/* The link fails for 3 s of every 8 s. */
static void link_flaps(struct sim_world *world, unsigned variant)
{
    unsigned returns = 0;
    for (unsigned turn = 0; turn < 12; turn++) {
        cut_other_site(world, true);
        (void)serves_after(world, 2000 + 10 * variant);
        cut_other_site(world, false);
        expect_no_pause(world, 5000);
        returns += awaited(world) != 1U << 2;
    }
    expect(world, returns <= 6, "the unreliable site stays out for longer each time");
}

static void blocks_until_offline(struct sim_world *world, unsigned variant)
{
    strike(world, variant < 3 ? SIM_F_POWER : SIM_F_PARTITION, 2, true);
    pass(world, 500);
    expect_blocked(world, 20000);
    world->family->taken_offline = true;
    ask(world, HF_VERB_OFFLINE, (uint16_t)(3 + variant % 2), HF_NODE_NONE);
    expect_blocked(world, 10000);
    world->family->must_cross = 0;
    ask(world, HF_VERB_OFFLINE, (uint16_t)(4 - variant % 2), HF_NODE_NONE);
    (void)serves_after(world, 2000);
}

static void moves_everywhere(struct sim_world *world, unsigned variant)
{
    unsigned members = world->family->count - 1;
    for (unsigned turn = 0, node = 0; turn < 4 && !world->violation[0]; turn++) {
        node = (node + 1 + (variant + turn) % (members - 1)) % members;
        ask(world, HF_VERB_MOVE, 0, (uint8_t)node);
        expect(world, serves_after(world, 20000) == node + 1, "the switchover succeeds");
        expect(world, sim_replicated_is_whole(world), "the rule suits the new site");
    }
}

/* A primary that only its replicas can reach keeps serving, with every commit at another site. */
static void cluster_network_splits(struct sim_world *world, unsigned variant)
{
    world->family->own_network = true;
    strike(world, SIM_F_PARTITION, 0, true);
    expect_no_pause(world, 15000 + 500 * variant);
    world->family->own_network = false;
    expect(world, serves_after(world, 15000) > 2, "another site takes over");
}

static void is_reconfigured(struct sim_world *world, unsigned variant)
{
    world->spec->instances[0].copies.cross_site = (uint8_t)(HF_CROSS_SITE_PREFERRED + variant % 2);
    for (unsigned turn = 0; turn < 2; turn++) {
        expect(world, sim_apply(world, world->spec), "the configuration is accepted");
        expect_no_pause(world, 15000);
        expect(world, sim_replicated_is_whole(world) && !(awaited(world) >> (2 + turn) & 1),
               "commits do not wait for the primary's neighbour");
        world->spec->nodes[1].site[0] = 'b';
        world->spec->nodes[2].site[0] = 'a';
    }
}

#define QUORUM .required = 1, .preferred = 2, .quorum = true
#define FIVE .sites = "aabbc", .nodes = 5, .members = 5
#define FOUR .sites = "aabbc", .nodes = 5, .members = 4
#define THREE .sites = "aabcc", .nodes = 5, .members = 3
#define REQUIRED .cross_site = HF_CROSS_SITE_REQUIRED
#define PREFERRED .cross_site = HF_CROSS_SITE_PREFERRED

const struct sim_story sim_zone_stories[] = {
    {"1+1+1", sites_fail_in_turn, {.sites = "abc", .nodes = 3, .members = 3, QUORUM, REQUIRED}},
    {"2+2+1", sites_fail_in_turn, {FIVE, QUORUM, REQUIRED}},
    {"2+2+1: all", sites_fail_in_turn, {FIVE, .required = 1, .preferred = 2, REQUIRED}},
    {"2+2+1: any two",
     sites_fail_in_turn,
     {FIVE, .required = 2, .preferred = 4, .quorum = true, REQUIRED}},
    {"2+2", sites_fail_in_turn, {FOUR, QUORUM, PREFERRED}},
    {"2+2: required", sites_fail_in_turn, {FOUR, QUORUM, REQUIRED}},
    {"2+1", sites_fail_in_turn, {THREE, .preferred = 2, .quorum = true, PREFERRED}},
    {"1+1",
     sites_fail_in_turn,
     {.sites = "abc", .nodes = 3, .members = 2, .preferred = 1, PREFERRED}},
    {"a stand-in",
     sites_fail_in_turn,
     {.sites = "abc", .nodes = 3, .members = 3, .preferred = 2, .never_promoted = 2, PREFERRED}},
    {"another site fails", other_site_fails, {FIVE, QUORUM, REQUIRED}},
    {"fallback", falls_back_and_returns, {FOUR, QUORUM, PREFERRED}},
    {"the link flaps", link_flaps, {FOUR, QUORUM, PREFERRED}},
    {"commits block", blocks_until_offline, {FOUR, QUORUM, REQUIRED}},
    {"commits block: all", blocks_until_offline, {FOUR, .required = 1, .preferred = 3, REQUIRED}},
    {"switchovers: 2+2+1", moves_everywhere, {FIVE, QUORUM, REQUIRED}},
    {"switchovers: 2+2", moves_everywhere, {FOUR, QUORUM, REQUIRED}},
    {"switchovers: 2+1", moves_everywhere, {THREE, QUORUM, REQUIRED}},
    {"the cluster network splits", cluster_network_splits, {FIVE, QUORUM, REQUIRED}},
    {"the key and the labels change", is_reconfigured, {FIVE, QUORUM}},
    {0},
};
