/*
 * replicated_zones.c - a replicated instance whose nodes are at several sites: the layouts, the
 * faults that strike a whole site, and the checkers for replicas.cross_site.
 */
#include <string.h>

#include "core/node_set.h"
#include "core/replication/rule.h"
#include "replicated_story.h"

struct sim_layout sim_zones_layout(uint64_t cluster)
{
    static const struct {
        const char *sites;
        uint8_t members;
    } shapes[] = {{"abc", 3},   {"aabbc", 5}, {"aabbc", 5}, {"aabbc", 4},
                  {"aabbc", 4}, {"abc", 2},   {"aabcc", 3}, {"aab", 3}};
    struct sim_rng rng = {cluster * 0xd1342543de82ef95ULL + 7};
    uint64_t shape = sim_between(&rng, 0, sizeof(shapes) / sizeof(shapes[0]) - 1);
    struct sim_layout layout = {.sites = shapes[shape].sites, .members = shapes[shape].members};
    layout.nodes = (uint8_t)strlen(layout.sites);
    layout.cross_site = sim_chance(&rng, 600) ? HF_CROSS_SITE_REQUIRED : HF_CROSS_SITE_PREFERRED;
    layout.preferred = layout.members > 2 ? 2 : 1;
    layout.required = layout.members > 3;
    if (sim_chance(&rng, 350)) {
        layout.preferred = (uint8_t)sim_between(&rng, 1, layout.members - 1U);
        layout.required = (uint8_t)sim_between(&rng, 0, layout.preferred);
    }
    if (layout.cross_site == HF_CROSS_SITE_REQUIRED && !layout.required)
        layout.required = 1;
    layout.holder = (uint8_t)sim_between(&rng, 0, layout.members);
    layout.failback = sim_chance(&rng, 200);
    layout.quorum = layout.members > 2 && sim_chance(&rng, 750);
    if (layout.members > 2 && sim_chance(&rng, 100))
        layout.never_promoted = (uint8_t)sim_between(&rng, 1, layout.members);
    return layout;
}

uint64_t sim_zones_nodes(const struct sim_world *world, char site)
{
    uint64_t nodes = 0;
    for (unsigned n = 0; n < world->nodes; n++)
        nodes |= world->family->label[n] == site ? sim_bit(n) : 0;
    return nodes;
}

/* Slots of the members at the same site as member i. */
static unsigned neighbours(const struct sim_world *world, uint16_t i)
{
    return (unsigned)sim_zones_nodes(world, world->family->label[i - 1]) << 1;
}

void sim_zones_note(struct sim_world *world)
{
    const struct hf_spec *spec = &sim_state_of(world)->spec;
    struct sim_family *family = world->family;
    bool required = spec->instances[0].copies.cross_site == HF_CROSS_SITE_REQUIRED;
    family->must_cross = 0;
    for (unsigned n = 0; n < world->nodes; n++)
        family->label[n] = spec->nodes[n].site[0];
    for (uint16_t i = 1; required && i < (uint16_t)family->count; i++)
        family->must_cross |= (uint8_t)(!spec->instances[i].copies.asynchronous << i);
}

/* ---- Faults ---- */

void sim_zones_fault(struct sim_world *world, struct sim_fault fault, bool begins)
{
    uint64_t nodes = sim_zones_nodes(world, world->family->label[fault.a]);
    void (*const act)(struct sim_world *, const struct sim_fault *) =
        begins ? sim_fault_start : sim_fault_end;
    if (fault.kind == SIM_F_PARTITION) {
        fault.b = nodes;
        act(world, &fault);
        return;
    }
    for (; nodes; nodes &= nodes - 1) {
        fault.a = (uint64_t)__builtin_ctzll(nodes);
        act(world, &fault);
    }
}

void sim_zones_reconfigure(struct sim_world *world, uint64_t which)
{
    struct hf_node_spec *nodes = world->spec->nodes;
    unsigned n = (unsigned)(which >> 1) % world->nodes, m = (n + 1) % world->nodes;
    char site = nodes[n].site[0];
    world->family->must_cross = 0;
    if (which & 1) {
        world->spec->instances[0].copies.cross_site = (uint8_t)((which >> 1) % 3);
        return;
    }
    nodes[n].site[0] = nodes[m].site[0];
    nodes[m].site[0] = site;
}

/* ---- Checkers ---- */

void sim_zones_check_commit(struct sim_world *world, uint16_t i, const struct sim_server *server)
{
    if (!world->family->must_cross)
        return;
    unsigned remote = ~neighbours(world, i);
    if (world->family->must_cross & remote &&
        hf_count_bits(server->awaited & remote) <= server->slack)
        sim_violation(world, "I2: member %u can acknowledge a commit within its own site", i);
}

/* What the replicas outside the primary's site offer. */
struct remote {
    unsigned awaitable, candidates, voters; /* members */
    unsigned sites, sites_voting;           /* sites with a candidate, and with a voter */
};

static struct remote count_remote(const struct hf_state *state)
{
    struct remote remote = {0};
    uint16_t leader = hf_copy_leader(state, 0);
    uint32_t sites = 0, sites_voting = 0;
    if (!leader || state->spec.instances[0].copies.cross_site == HF_CROSS_SITE_OFF)
        return remote;
    for (uint16_t i = 1; i < state->instance_end; i++) {
        char site = state->spec.nodes[i - 1].site[0];
        bool votes = state->instances[i].copy.stand == HF_STAND_SAFE;
        if (!state->spec.instances[i].copies.follows || !site ||
            site == state->spec.nodes[leader - 1].site[0])
            continue;
        remote.awaitable += hf_copy_may_be_awaited(state, i);
        remote.candidates += hf_copy_may_vote(state, i);
        remote.voters += votes;
        sites |= (uint32_t)hf_copy_may_vote(state, i) << (site - 'a');
        sites_voting |= (uint32_t)votes << (site - 'a');
    }
    remote.sites = hf_count_bits(sites);
    remote.sites_voting = hf_count_bits(sites_voting);
    return remote;
}

bool sim_zones_adjust(const struct hf_state *state, unsigned *voters, unsigned *needed)
{
    struct remote remote = count_remote(state);
    if (!remote.awaitable)
        return true;
    if (!remote.candidates && state->spec.instances[0].copies.single_ack) {
        if (state->spec.instances[0].copies.cross_site == HF_CROSS_SITE_REQUIRED) {
            *voters = 0; /* the one acknowledgement comes from the stand-in */
            *needed = 1;
        }
        return true;
    }
    if (!remote.candidates) { /* a never-promoted member stands in */
        *voters = (*needed)++;
        return true;
    }
    if (*voters > remote.candidates + *needed - 1)
        *voters = remote.candidates + *needed - 1;
    return remote.voters == (*voters < remote.candidates ? *voters : remote.candidates) &&
           remote.sites_voting == (remote.voters < remote.sites ? remote.voters : remote.sites);
}

/* ---- The loss of a site from a settled state ---- */

enum outcome { UNDEFINED, SERVES, BLOCKS };

static enum outcome outcome_of(const struct sim_world *world, uint64_t lost)
{
    const struct hf_state *state = sim_state_of(world);
    const struct hf_copies_spec *rule = &state->spec.instances[0].copies;
    uint16_t leader = hf_copy_leader(state, 0);
    unsigned left = 1U << leader & ~(unsigned)(lost << 1), promotable = left;
    for (uint16_t i = 1; i < (uint16_t)world->family->count; i++) {
        if (lost & sim_bit(i - 1U))
            continue;
        left |= (unsigned)hf_copy_may_be_awaited(state, i) << i;
        promotable |= (unsigned)hf_copy_may_vote(state, i) << i;
    }
    if (rule->cross_site == HF_CROSS_SITE_OFF || 2 * hf_count_bits(lost) >= world->nodes ||
        !promotable)
        return UNDEFINED;
    if (rule->single_ack && !count_remote(state).candidates) /* `apply` refuses this layout */
        return UNDEFINED;
    bool one_site = !(left & ~neighbours(world, (uint16_t)__builtin_ctz(left)));
    return hf_count_bits(left) <= rule->required ||
                   (one_site && rule->cross_site == HF_CROSS_SITE_REQUIRED)
               ? BLOCKS
               : SERVES;
}

/* An election and the promotion take a few seconds, after the failure has been detected. */
#define RECOVERY_MS 12000U

void sim_zones_lose_site(struct sim_world *world, uint8_t node, uint8_t kind)
{
    struct sim_family *family = world->family;
    sim_zones_note(world);
    uint64_t lost = sim_zones_nodes(world, family->label[node]);
    enum outcome outcome = outcome_of(world, lost);
    bool lossy = member(world, 0)->copy.lossy;
    family->own_network = false;
    sim_trace(world, "FAULT site %c is lost", family->label[node]);
    sim_zones_fault(world, (struct sim_fault){.kind = kind, .a = node}, true);
    pass(world, RECOVERY_MS);
    if (outcome == UNDEFINED || world->violation[0])
        return;
    expect(world, !(lost & sim_bit(hf_copy_leader(sim_state_of(world), 0) - 1U)),
           "the primary is at a surviving site");
    expect(world, lossy || !member(world, 0)->copy.lossy, "the election is proved");
    if (outcome == BLOCKS) { /* I17 */
        family->taken_offline = true;
        family->required = 0;
        family->must_cross &= (uint8_t) ~(lost << 1);
        for (uint16_t i = 1; i < (uint16_t)family->count; i++) {
            if (lost & sim_bit(i - 1U))
                ask(world, HF_VERB_OFFLINE, i, HF_NODE_NONE);
        }
    }
    (void)serves_after(world, outcome == BLOCKS ? 5000 : 0);
}

/* ---- Golden traces ---- */

bool sim_zones_story(struct sim_world *world, char *const *words, unsigned count)
{
    if (count == 4 && !strcmp(words[0], "zones")) {
        FILE *trace = world->trace;
        struct sim_layout layout = {.sites = words[1],
                                    .nodes = (uint8_t)strlen(words[1]),
                                    .members = (uint8_t)(words[2][0] - '0'),
                                    .required = 1,
                                    .preferred = 2,
                                    .quorum = true,
                                    .cross_site = strcmp(words[3], "required") == 0
                                                      ? HF_CROSS_SITE_REQUIRED
                                                      : HF_CROSS_SITE_PREFERRED};
        world->trace = NULL;
        sim_replicated_boot(world, &layout, 0);
        sim_replicated_build(world);
        world->trace = trace;
        return true;
    }
    if (count != 1 || strcmp(words[0], "rule") != 0 || !world->family)
        return false;
    sim_replicated_trace_rule(world, sim_state_of(world));
    (void)serves_after(world, 0);
    return true;
}
