/*
 * partial.c - Corosync's links in a partial partition, and the daemon's rules against it
 * (daemon/modules/routes/partial.h). Only the stories here switch this model on.
 *
 * A link counts as down 1.4 s after it has broken, and as up 0.6 s after its repair. A node that
 * hears only some members of a ring makes both its own ring and that one form again about twice a
 * second. Corosync often refuses to read its links just after that.
 */
#include "partial.h"

#include "daemon/modules/routes/partial.h"
#include "group_impl.h"
#include "replicated_story.h"

#define LINK_DOWN_US (1400 * SIM_MS)
#define LINK_UP_US (600 * SIM_MS)
#define READ_US (2 * SIM_S)
#define RETRY_US (200 * SIM_MS)
#define BUSY_US (700 * SIM_MS)
#define DETECT_MS 1100U

static struct node {
    struct hf_partial partial;
    uint64_t up, changed_us[SIM_NODES];   /* its links; and since when each has been wrong */
    uint64_t read_us, review_us, join_us; /* when each is due */
    uint64_t formed_us;                   /* its ring formed again */
} nodes[SIM_NODES];

static uint64_t disturbed_us; /* a ring with quorum last formed again */

static uint64_t clock_ms(const struct sim_world *world)
{
    return world->now / SIM_MS;
}

static bool review(struct sim_world *world, uint8_t n, struct hf_partial_report *report)
{
    const struct hf_core *core = world->node[n].core;
    struct hf_partial *partial = &nodes[n].partial;
    uint8_t self = hf_core_condition(core) == HF_CORE_MEMBER ? n : (uint8_t)HF_NODE_NONE;
    bool sends = hf_partial_review(partial, &core->state, self, clock_ms(world), report);
    uint64_t discards = partial->muted_ms ? ~sim_bit(n) : partial->ignored;
    if (discards == world->node[n].discards)
        return sends;
    sim_trace(world, "%s discards its packets to %llx", sim_node_name(world, n),
              (unsigned long long)(discards & (sim_bit(world->nodes) - 1)));
    world->node[n].discards = discards;
    sim_group_changed(world);
    return sends;
}

static void review_and_report(struct sim_world *world, uint8_t n)
{
    const struct sim_ring *ring = &world->ring[world->node[n].ring];
    struct hf_partial_report report;
    if (!review(world, n, &report) || ring->broken)
        return;
    for (uint8_t m = 0; m < (uint8_t)world->nodes; m++) {
        if (!(ring->members & sim_bit(m)) || !world->node[m].daemon)
            continue;
        hf_partial_told(&nodes[m].partial, &world->node[m].core->state, n, report, clock_ms(world));
        (void)review(world, m, &(struct hf_partial_report){0});
    }
}

void sim_partial_quorum(struct sim_world *world, uint8_t n, const struct hf_event_quorum *quorum)
{
    struct node *node = &nodes[n];
    if (quorum->nodes == node->partial.last.nodes) {
        node->formed_us = node->read_us = world->now;
        disturbed_us = quorum->quorate ? world->now : disturbed_us;
    }
    hf_partial_ring(&node->partial, &world->node[n].core->state, quorum, DETECT_MS,
                    clock_ms(world));
    node->review_us = 0;
}

static void follow_links(const struct sim_world *world, uint8_t n)
{
    struct node *node = &nodes[n];
    for (uint8_t m = 0; m < (uint8_t)world->nodes; m++) {
        bool works = m != n && sim_hears(world, n, m);
        if (works == (node->up >> m & 1))
            node->changed_us[m] = world->now;
        else if (world->now >= node->changed_us[m] + (works ? LINK_UP_US : LINK_DOWN_US))
            node->up ^= sim_bit(m);
    }
}

static void read_links(struct sim_world *world, uint8_t n)
{
    struct node *node = &nodes[n];
    if (world->now < node->read_us)
        return;
    bool refused = world->now < node->formed_us + BUSY_US && sim_chance(&world->rng, 800);
    node->read_us = world->now + (refused ? RETRY_US : READ_US);
    if (refused)
        return;
    node->review_us = node->up == node->partial.reached ? node->review_us : 0;
    hf_partial_links(&node->partial, (sim_bit(world->nodes) - 1) & ~sim_bit(n), node->up,
                     clock_ms(world));
}

static void try_to_join(struct sim_world *world, uint8_t n)
{
    uint64_t own = world->ring[world->node[n].ring].members, others = nodes[n].up & ~own;
    if (world->now < nodes[n].join_us || !others)
        return;
    uint8_t m = (uint8_t)__builtin_ctzll(others);
    if (!sim_hears(world, n, m) || !(world->ring[world->node[m].ring].members & ~nodes[n].up))
        return;
    nodes[n].join_us = world->now + sim_between(&world->rng, 300, 900) * SIM_MS;
    sim_group_disturb(world, n);
    sim_group_disturb(world, m);
}

void sim_partial_tick(struct sim_world *world)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        follow_links(world, n);
        if (!sim_alive(world, n) || !world->node[n].daemon)
            continue;
        try_to_join(world, n);
        read_links(world, n);
        if (world->now < nodes[n].review_us)
            continue;
        nodes[n].review_us = world->now + SIM_S;
        review_and_report(world, n);
    }
}

/* ---- Stories ---- */

static void begin(struct sim_world *world)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        nodes[n] = (struct node){.up = (sim_bit(world->nodes) - 1) & ~sim_bit(n),
                                 .read_us = world->now + sim_between(&world->rng, 0, READ_US)};
        hf_partial_ring(&nodes[n].partial, &world->node[n].core->state,
                        &world->node[n].core->quorum, DETECT_MS, clock_ms(world));
    }
    disturbed_us = 0;
    world->models_links = true;
    pass(world, 3000);
}

static void set_links(struct sim_world *world, uint64_t side, uint64_t other, bool whole)
{
    for (uint8_t a = 0; a < (uint8_t)world->nodes; a++) {
        for (uint8_t b = 0; b < (uint8_t)world->nodes; b++) {
            if (side & sim_bit(a) && other & sim_bit(b))
                world->link[a][b] = world->link[b][a] = whole;
        }
    }
    sim_group_changed(world);
}

static void expect_return(struct sim_world *world)
{
    uint64_t all = sim_bit(world->nodes) - 1;
    set_links(world, all, all, true);
    pass(world, 55000);
    expect(world, world->ring[world->node[0].ring].members == all, "all nodes return");
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++)
        expect(world, !world->node[n].discards, "no node discards packets after the repair");
}

/* The last node reaches both sides. */
static void link_breaks(struct sim_world *world, unsigned variant)
{
    unsigned size = world->nodes / 2;
    begin(world);
    pass(world, 300 * variant);
    set_links(world, sim_bit(size) - 1, (sim_bit(size) - 1) << size, false);
    (void)serves_after(world, 25000);
    uint64_t settled_us = world->now;
    expect_no_pause(world, 60000);
    if (disturbed_us > settled_us)
        sim_violation(world, "I15: a partial partition keeps disturbing the cluster");
    expect_return(world);
}

/* The primary has no voter, and only the third node reaches it. */
static void stranded_primary_returns(struct sim_world *world, unsigned variant)
{
    world->family->member[2].cut = true;
    pass(world, 10000 + 300 * variant);
    begin(world);
    set_links(world, 1, 6, false);
    pass(world, 15000);
    set_links(world, 1, 4, true);
    for (unsigned s = 0; s < 150 && !sim_server_runs(world, 0, 1); s++)
        pass(world, 1000);
    expect(world, serves_after(world, 60000) == 1, "the primary's node joins the cluster");
    expect_return(world);
}

static void node_returns_promptly(struct sim_world *world, unsigned variant)
{
    begin(world);
    sim_freeze(world, 2);
    pass(world, 2000 + 3000 * variant);
    sim_thaw(world, 2);
    pass(world, 2000);
    expect(world, world->ring[world->node[0].ring].members & 4, "a paused node returns at once");
}

static void links_return_in_turn(struct sim_world *world, unsigned variant)
{
    begin(world);
    set_links(world, 3, 4, false);
    pass(world, 10000 + 300 * variant);
    if (variant % 2) { /* an attempt that failed long ago does not count */
        set_links(world, 1, 4, true);
        pass(world, 1200);
        set_links(world, 1, 4, false);
        pass(world, 120000);
    }
    set_links(world, 1, 4, true);
    for (unsigned ms = 0; ms < 5000; ms += 100) {
        if (ms == 900) /* within the time to form a ring */
            set_links(world, 2, 4, true);
        pass(world, 100);
        if (world->node[0].discards | world->node[1].discards)
            sim_violation(world, "I15: a member ignores a node that is returning");
    }
    expect(world, world->ring[world->node[0].ring].members & 4, "the node returns");
}

#define QUORUM .preferred = 2, .holder = 1, .required = 1, .quorum = true

const struct sim_story sim_link_stories[] = {
    {"a link breaks", link_breaks, {.nodes = 3, .members = 3, QUORUM}},
    {"a link between two pairs breaks", link_breaks, {.nodes = 5, .members = 5, QUORUM}},
    {"a stranded primary returns",
     stranded_primary_returns,
     {.nodes = 3, .members = 2, .preferred = 1, .holder = 1}},
    {"a node returns promptly", node_returns_promptly, {.nodes = 3, .members = 3, QUORUM}},
    {"a node's links return in turn", links_return_in_turn, {.nodes = 3, .members = 3, QUORUM}},
    {0},
};
