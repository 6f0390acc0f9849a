/* boots.c - all nodes start together, and each instance must return to its own node. */
#include "prefixes.h"

#define SEEDS 24U
#define NODES 3U

static void run_for(struct sim_world *world, uint64_t duration_us)
{
    sim_run(world, world->now + duration_us);
}

/* Instance n prefers node n. */
static bool set_up(struct sim_world *world, uint64_t seed)
{
    static const char *const names[NODES] = {"pg", "orders", "stock"};
    if (!sim_drawn_world(world, seed, NODES, false))
        return false;
    for (uint8_t n = 1; n < NODES; n++) {
        sim_spec_instance(world->spec, n, names[n]);
        world->spec->instances[n].preferred_count = 1;
        world->spec->instances[n].preferred[0] = n;
    }
    bool applied = sim_apply(world, world->spec);
    run_for(world, 5 * SIM_S);
    return applied;
}

/* Sends the requests of the daemon's shutdown module. With a gap, instances move in between. */
static void shut_down(struct sim_world *world, uint64_t seed)
{
    uint64_t gap_us = seed % 2 ? SIM_S : seed % 4 * 25 * SIM_MS;
    for (uint8_t n = 0; n < NODES; n++) {
        (void)sim_ask(world, n, HF_VERB_DRAIN, HF_INSTANCE_NONE, n, NULL);
        run_for(world, gap_us);
    }
    run_for(world, 2 * SIM_S);
    for (uint16_t i = 0; i < NODES; i++) {
        if (sim_state_of(world)->instances[i].owner == HF_NODE_NONE)
            continue;
        (void)sim_ask(world, 0, HF_VERB_OFFLINE, i, HF_NODE_NONE, NULL);
        run_for(world, 10 * SIM_MS);
        (void)sim_ask(world, 0, HF_VERB_ONLINE, i, HF_NODE_NONE, NULL);
    }
    run_for(world, 5 * SIM_S);
}

static void power_cycle(struct sim_world *world, uint8_t returning)
{
    for (uint8_t n = 0; n < NODES; n++)
        sim_power_off(world, n);
    world->disks_late = true;
    run_for(world, 10 * SIM_S);
    for (uint8_t n = 0; n < returning; n++)
        sim_power_on(world, n);
}

/* Every instance runs, and those below `at_home` run on their own nodes. */
static void check(struct sim_world *world, uint8_t at_home)
{
    const struct hf_state *state = sim_state_of(world);
    for (uint8_t i = 0; i < NODES; i++) {
        const struct hf_instance_state *instance = &state->instances[i];
        if (instance->phase != HF_ONLINE || (i < at_home && instance->owner != i))
            sim_violation(world, "instance %u is in phase %u on node %u", i, instance->phase,
                          instance->owner);
    }
    for (uint64_t h = 0; h < state->history_count && h < HF_HISTORY_MAX; h++) {
        const struct hf_history_record *record = &state->history[h];
        if (record->type == HF_CHANGE_CLEARED && record->reason.code == HF_REASON_REQUESTED_ONLINE)
            sim_violation(world, "the history explains a stop by a start request");
    }
}

static void resume_in_turn(struct sim_world *world, uint64_t seed, uint8_t nodes)
{
    for (unsigned k = 0; k < 100 && sim_member(world) == HF_NODE_NONE; k++)
        run_for(world, 100 * SIM_MS);
    /* The nodes begin a second apart. Like the daemon, each asks once it is a member. */
    for (unsigned tenths = 0; tenths < 100; tenths++) {
        for (unsigned k = 0; k < nodes && k <= tenths / 10; k++) {
            uint8_t n = (uint8_t)((seed + k) % nodes);
            const struct sim_node *node = &world->node[n];
            if (node->daemon && hf_core_condition(node->core) == HF_CORE_MEMBER &&
                hf_core_state(node->core)->nodes[n].drained)
                (void)sim_ask(world, n, HF_VERB_RESUME, HF_INSTANCE_NONE, n, NULL);
        }
        run_for(world, 100 * SIM_MS);
    }
    check(world, nodes);
}

static void all_resume(struct sim_world *world, uint64_t seed)
{
    shut_down(world, seed);
    power_cycle(world, NODES);
    resume_in_turn(world, seed, NODES);
}

static void one_stays_off(struct sim_world *world, uint64_t seed)
{
    shut_down(world, seed);
    power_cycle(world, NODES - 1);
    resume_in_turn(world, seed, NODES - 1);
}

/* Node 0 stops last, so its state is the newest. It returns while the others synchronize. */
static void newest_state_comes_late(struct sim_world *world, uint64_t seed)
{
    shut_down(world, seed);
    for (uint8_t n = NODES - 1; n > 0; n--) {
        sim_daemon_kill(world, n);
        run_for(world, SIM_S);
    }
    power_cycle(world, NODES);
    for (unsigned k = 0; k < 100000 && sim_member(world) == HF_NODE_NONE; k++) {
        sim_daemon_kill(world, 0);
        run_for(world, 100);
    }
    sim_daemon_kill(world, 2);
    sim_daemon_start(world, 0);
    run_for(world, SIM_S);
    sim_daemon_start(world, 2);
    resume_in_turn(world, seed, NODES);
    for (uint8_t n = 0; n < NODES; n++) {
        if (!world->node[n].core->boot_ms)
            sim_violation(world, "node %u does not know about the cold start", n);
    }
}

static void disks_appear_late(struct sim_world *world, uint64_t seed)
{
    power_cycle(world, NODES);
    sim_path_cut(world, (uint8_t)(seed % NODES), 0);
    run_for(world, seed * SIM_S);
    sim_path_mend(world, (uint8_t)(seed % NODES));
    run_for(world, 10 * SIM_S);
    check(world, NODES);
}

/* The first node has already reported its disks as missing when the cluster gets quorum. */
static void quorum_comes_late(struct sim_world *world, uint64_t seed)
{
    power_cycle(world, 1);
    sim_path_cut(world, 0, 0);
    run_for(world, 12 * SIM_S);
    sim_power_on(world, 1);
    sim_power_on(world, 2);
    run_for(world, seed * SIM_S);
    sim_path_mend(world, 0);
    run_for(world, 10 * SIM_S);
    check(world, NODES);
}

static void disks_never_appear(struct sim_world *world, uint64_t seed)
{
    power_cycle(world, NODES);
    sim_path_cut(world, (uint8_t)(seed % NODES), 0);
    run_for(world, 42 * SIM_S);
    check(world, 0);
}

unsigned sim_boots(struct sim_world *world)
{
    static void (*const cases[])(struct sim_world *, uint64_t) = {
        all_resume,        one_stays_off,     newest_state_comes_late,
        disks_appear_late, quorum_comes_late, disks_never_appear};
    unsigned bad = 0;
    unsigned runs = 0;
    for (unsigned c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        for (unsigned seed = 1; seed <= SEEDS && !(bad && world->hunting); seed++, runs++) {
            if (set_up(world, seed))
                cases[c](world, seed);
            else
                sim_violation(world, "the cluster could not be set up");
            if (world->violation[0] && !bad++)
                printf("case %u, seed %u: %s\n", c, seed, world->violation);
        }
    }
    world->disks_late = false;
    printf("boots: %u runs, %u violations\n", runs, bad);
    return bad;
}
