/*
 * trades.c - waiting against taking over (I11): whatever is drawn, a pause of any length or a
 * death, clients wait at most twice as long as if the cluster had known beforehand which it is.
 *
 * The times are those of the world: when somebody else began to fence, or the owner went on. Only
 * the recovery is added by figure.
 */
#include "patience.h"
#include "prefixes.h"

#define NODES 3u
#define HEIR 2u
#define RUNS 300u
#define CHEAPEST_MS 300u
#define SIGNS_MS 300u /* of the heartbeat */
#define RING_MS 1250u /* of corosync, where there is none */
#define DEATH_MS 20000u
#define LOOK_MS 5u

struct trade {
    bool is_virtual, switched, beats;
    uint8_t owner; /* 0 is the coordinator */
    uint32_t seen_ms, cost_ms, pause_ms;
    uint16_t stated_ms; /* timings.patience; 0 = auto */
    uint32_t other_ms;  /* the cost of a second instance there; then the first states its time */
};

static struct trade draw(uint64_t seed)
{
    struct sim_rng rng = {seed};
    struct trade trade = {.is_virtual = sim_chance(&rng, 600)};
    trade.switched = sim_chance(&rng, 300);
    trade.beats = sim_chance(&rng, 850);
    trade.owner = sim_chance(&rng, 500);
    trade.cost_ms = (uint32_t)sim_between(&rng, CHEAPEST_MS, sim_chance(&rng, 500) ? 1500 : 9000);
    if (!trade.is_virtual || sim_chance(&rng, 500))
        trade.seen_ms = (uint32_t)sim_between(&rng, 300, 2 * trade.cost_ms + 1000);
    /* The worst ones end just after the waiting does. */
    trade.pause_ms = (uint32_t)(sim_chance(&rng, 500)
                                    ? sim_between(&rng, trade.cost_ms - 200, trade.cost_ms + 700)
                                    : sim_between(&rng, 50, 2 * trade.cost_ms + 1000));
    if (sim_chance(&rng, 250))
        trade.pause_ms = DEATH_MS;
    if ((trade.switched || !trade.beats) && sim_chance(&rng, 400))
        trade.other_ms = (uint32_t)sim_between(&rng, CHEAPEST_MS, 12000);
    return trade;
}

static bool make(struct sim_world *world, uint64_t seed, const struct trade *trade)
{
    sim_world_reset(world, seed, NODES, false);
    world->first = sim_bit(NODES) - 1;
    world->node[trade->owner].is_virtual = trade->is_virtual;
    world->node[trade->owner].seen_ms = trade->seen_ms;
    world->disk[0].cost_ms = trade->cost_ms;
    world->disk[1].cost_ms = trade->other_ms;
    world->node[trade->owner].bound_ms = trade->other_ms ? (uint16_t)trade->cost_ms : 0;
    if (!sim_bootstrap(world, NODES))
        return false;
    struct hf_spec *spec = world->spec;
    *spec = hf_core_state(world->node[0].core)->spec;
    spec->cluster.patience_stated = trade->stated_ms > 0;
    spec->cluster.patience_ms = trade->stated_ms;
    if (!trade->beats)
        spec->cluster.heartbeat_ms = 0;
    if (trade->switched) {
        spec->cluster.fencing_count = spec->cluster.agent_count = 1;
        spec->cluster.fencing[0] = HF_FENCING_AGENT;
        hf_agent_spec_init(&spec->cluster.agents[0]);
    }
    for (uint16_t i = 0; i < (trade->other_ms ? 2 : 1); i++) {
        sim_spec_instance(spec, i, i ? "other" : "pg");
        spec->instances[i].preferred_count = 2;
        spec->instances[i].preferred[0] = trade->owner;
        spec->instances[i].preferred[1] = HEIR;
    }
    if (!sim_apply(world, spec))
        return false;
    sim_run(world, world->now + sim_between(&world->rng, 6000, 6100) * SIM_MS);
    return world->node[trade->owner].real[0].ready;
}

static uint64_t fences(const struct sim_world *world)
{
    const struct sim_coverage *seen = world->coverage;
    return seen->steps[HF_STEP_ACQUIRE] + seen->shots + seen->reasons[HF_REASON_POWER_BEGINS];
}

/* How long clients wait. */
static uint64_t suffer(struct sim_world *world, const struct trade *trade)
{
    uint64_t before = fences(world), from = world->now;
    uint64_t thaw = from + trade->pause_ms * SIM_MS;
    if (trade->pause_ms == DEATH_MS)
        sim_power_off(world, trade->owner);
    sim_freeze(world, trade->owner);
    world->node[trade->owner].paused = trade->pause_ms % 2;
    while (fences(world) == before && world->now < thaw + 3 * SIM_S && !world->violation[0]) {
        if (world->now >= thaw)
            sim_thaw(world, trade->owner);
        sim_run(world, world->now + LOOK_MS * SIM_MS);
    }
    if (fences(world) != before)
        return (world->now - from) / SIM_MS + trade->cost_ms;
    return world->node[trade->owner].real[0].ready ? trade->pause_ms : UINT32_MAX;
}

/* Returns the waiting in hundredths of the best possible. */
static uint64_t run(struct sim_world *world, uint64_t seed, const struct trade *trade)
{
    if (!make(world, seed, trade)) {
        sim_violation(world, "no cluster could be made");
        return 0;
    }
    uint64_t at_once_ms = (trade->beats ? SIGNS_MS : RING_MS) + trade->cost_ms;
    uint64_t best_ms = trade->pause_ms < at_once_ms ? trade->pause_ms : at_once_ms;
    uint64_t waited_ms = suffer(world, trade);
    if (waited_ms > 2 * best_ms)
        sim_violation(world, "I11: clients wait %llu ms where %llu would have done",
                      (unsigned long long)waited_ms, (unsigned long long)best_ms);
    if (!world->violation[0])
        sim_ends_well(world);
    return 100 * waited_ms / best_ms;
}

unsigned sim_trades(struct sim_world *world)
{
    unsigned bad = 0, runs = 0;
    uint64_t worst = 0;
    while (runs < RUNS && !(bad && world->hunting)) {
        const struct trade trade = draw(++runs);
        uint64_t ratio = run(world, runs, &trade);
        worst = ratio > worst ? ratio : worst;
        if (world->violation[0] && !bad++)
            printf("run %u: %s, stood still for %u ms before and %u now, recovery %u ms: %s\n",
                   runs, trade.is_virtual ? "virtual" : "physical", trade.seen_ms, trade.pause_ms,
                   trade.cost_ms, world->violation);
    }
    printf("trades: %u runs, %u violations, at worst %llu %% of the best possible waiting\n", runs,
           bad, (unsigned long long)worst);
    return bad;
}

static void pause_standby(struct sim_world *world, uint64_t seed)
{
    const struct trade trade = {
        .switched = seed % 2, .beats = true, .owner = seed / 2 % 2, .stated_ms = 4000};
    const uint8_t standby = (uint8_t)(seed / 4 % 2 ? HEIR : !trade.owner);
    if (!make(world, seed, &trade)) {
        sim_violation(world, "no cluster could be made");
        return;
    }
    uint64_t before = fences(world);
    for (unsigned pause = 0; pause < 3; pause++) {
        sim_freeze(world, standby);
        sim_run(world, world->now + sim_between(&world->rng, 1500, trade.stated_ms) * SIM_MS);
        sim_thaw(world, standby);
        sim_run(world, world->now + 10 * SIM_S);
    }
    const struct hf_node_state *seen =
        &hf_core_state(world->node[trade.owner].core)->nodes[standby];
    if (seen->failure_count || fences(world) != before)
        sim_violation(world, "I11: the pause of a standby was taken for a failure");
    sim_power_off(world, standby);
    sim_run(world, world->now + (trade.stated_ms + 2 * RING_MS) * SIM_MS);
    if (seen->up)
        sim_violation(world, "a dead standby is waited for beyond the patience");
}

unsigned sim_standby_pauses(struct sim_world *world)
{
    unsigned bad = 0, runs = 0;
    while (runs < 40 && !(bad && world->hunting)) {
        pause_standby(world, ++runs);
        if (world->violation[0] && !bad++)
            printf("run %u: %s\n", runs, world->violation);
    }
    printf("pauses of a standby: %u runs, %u violations\n", runs, bad);
    return bad;
}

unsigned sim_swarm_pauses(struct sim_world *world)
{
    unsigned bad = 0, runs = 0;
    for (uint64_t seed = 1; runs < 40 && !(bad && world->hunting); seed += SIM_ALIKE) {
        struct sim_plan plan;
        sim_plan_draw(&plan, seed);
        if (!plan.pauses || plan.whole)
            continue;
        runs++;
        sim_plan_run(world, &plan);
        if (world->violation[0] && !bad++)
            printf("seed %llu: %s\n", (unsigned long long)seed, world->violation);
    }
    printf("seeds with pauses: %u runs, %u violations\n", runs, bad);
    return bad;
}
