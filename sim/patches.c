/*
 * patches.c - a patch run meets every fault at every step of every node.
 *
 * Three nodes, two instances. The fault strikes as the step begins, and a little later; it is over
 * after six seconds. The run must end, done or failed with a reason. One that failed is mended and
 * resumed, as an administrator would, and must then be done, with all instances at home. What holds
 * meanwhile: patch_work.c.
 */
#include "patch_work.h"
#include "prefixes.h"

#define NODES 3u
#define LASTS_US (6 * SIM_S)

enum fault {
    COORDINATOR_POWER,
    PATCHED_POWER,
    OTHER_POWER,
    ALL_POWER,
    COORDINATOR_DAEMON,
    PATCHED_DAEMON,
    COORDINATOR_APART,
    PATCHED_APART,
    RESUME_IT, /* commands */
    DRAIN_IT,
    SECOND_RUN,
    FAULTS,
    NO_FAULT = FAULTS,
    POWER_AT_UPDATE
};

struct plot {
    uint8_t fault, package;
    uint8_t turn, step; /* of the so-manieth node */
    uint32_t later_ms;
};

static bool make(struct sim_world *world, uint64_t seed)
{
    sim_world_reset(world, seed, NODES, false);
    world->first = sim_bit(NODES) - 1;
    for (uint8_t n = 0; n < NODES; n++)
        sim_version(world, n, HF_FORMAT_SECOND);
    if (!sim_bootstrap(world, NODES))
        return false;
    *world->spec = hf_core_state(world->node[0].core)->spec;
    sim_spec_instance(world->spec, 0, "first");
    world->spec->instances[0].preferred_count = 1;
    sim_spec_instance(world->spec, 1, "second");
    world->spec->instances[1].preferred_count = 1;
    world->spec->instances[1].preferred[0] = 1;
    world->spec->instances[1].failback = HF_FAILBACK_IMMEDIATE;
    world->spec->cluster.quarantine_failures = 0;
    if (!sim_apply(world, world->spec))
        return false;
    sim_run(world, world->now + 3 * SIM_S);
    world->faults += 4; /* each node's turn moves instances */
    return !world->violation[0];
}

static bool has_ended(const struct hf_state *state)
{
    return state && state->patch.state > HF_PATCH_RUNNING;
}

static unsigned turn_of(const struct hf_patch_run *run)
{
    unsigned patched = 0;
    for (unsigned n = 0; n < NODES; n++)
        patched += run->steps[n] == HF_PATCH_PATCHED;
    return patched;
}

/* Some steps pass in a moment: then the fault meets the next one. */
static const struct hf_state *reach(struct sim_patch *patch, const struct plot *plot)
{
    struct sim_world *world = patch->world;
    for (uint64_t end = world->now + 200 * SIM_S; world->now < end && !world->violation[0];) {
        const struct hf_state *state = sim_patch_state(patch);
        unsigned turn = state ? turn_of(&state->patch) : 0;
        if (state && (has_ended(state) || turn > plot->turn ||
                      (turn == plot->turn && hf_patch_step_now(&state->patch) >= plot->step)))
            return state;
        sim_patch_run(patch, turn == plot->turn ? 2 * SIM_MS : 20 * SIM_MS);
    }
    return NULL;
}

static void cut_power(struct sim_patch *patch, uint8_t n)
{
    sim_power_off(patch->world, n);
    patch->node[n].on_us = patch->world->now + LASTS_US;
}

static void strike(struct sim_patch *patch, enum fault fault, uint8_t coordinator, uint8_t node)
{
    struct sim_world *world = patch->world;
    uint8_t member = sim_member(world);
    bool own = fault == PATCHED_POWER || fault == PATCHED_DAEMON || fault == PATCHED_APART;
    uint8_t victim = own ? node : coordinator;
    if (fault == COORDINATOR_POWER || fault == PATCHED_POWER)
        cut_power(patch, victim);
    for (uint8_t n = 0; n < NODES; n++)
        if (fault == ALL_POWER || (fault == OTHER_POWER && n == (node + 2) % NODES))
            cut_power(patch, n);
    if ((fault == COORDINATOR_DAEMON || fault == PATCHED_DAEMON) && world->node[victim].daemon) {
        sim_daemon_kill(world, victim);
        sim_patch_run(patch, 200 * SIM_MS);
        sim_daemon_start(world, victim);
    } else if (fault == COORDINATOR_APART || fault == PATCHED_APART) {
        sim_part(world, sim_bit(victim), false);
        sim_patch_run(patch, LASTS_US);
        sim_part(world, 0, true);
    } else if (member != HF_NODE_NONE && (fault == RESUME_IT || fault == DRAIN_IT)) {
        (void)sim_ask(world, member, fault == DRAIN_IT ? HF_VERB_DRAIN : HF_VERB_RESUME,
                      HF_INSTANCE_NONE, node, NULL);
        patch->node[node].excused = fault == DRAIN_IT;
    } else if (fault == SECOND_RUN) {
        sim_patch_ask(patch, member, HF_PATCH_OP_START);
    }
}

static const struct hf_state *ended(struct sim_patch *patch)
{
    struct sim_world *world = patch->world;
    for (uint64_t end = world->now + 300 * SIM_S; world->now < end && !world->violation[0];) {
        sim_patch_run(patch, 200 * SIM_MS);
        if (has_ended(sim_patch_state(patch)))
            return sim_patch_state(patch);
    }
    sim_violation(world, "patch: the run does not end");
    return NULL;
}

/* What only the node under work, or all of them, can suffer may fail a run; nothing else. */
static void check_failed(struct sim_patch *patch, const struct plot *plot,
                         const struct hf_state *state, bool struck_it)
{
    static const uint16_t reasons[SIM_PACKAGES] = {
        [SIM_PACKAGE_FAILS] = HF_REASON_PATCH_UPDATE_FAILED,
        [SIM_PACKAGE_HANGS] = HF_REASON_PATCH_LATE,
        [SIM_PACKAGE_NO_BOOT] = HF_REASON_PATCH_NOT_BACK,
        [SIM_PACKAGE_INVALID] = HF_REASON_PATCH_CHECK_FAILED,
        [SIM_PACKAGE_BREAKS] = HF_REASON_PATCH_NOT_SERVED};
    const struct hf_patch_run *run = &state->patch;
    uint16_t code = run->reason.code;
    if (code == HF_REASON_NONE || run->node == HF_NODE_NONE)
        sim_violation(patch->world, "patch: it failed without a reason");
    else if (!struck_it && code != reasons[plot->package])
        sim_violation(patch->world, "patch: it failed for %s", hf_reason_word(code));
    else if (run->touched && !state->nodes[run->node].drained)
        sim_violation(patch->world, "patch: it failed, and its node is in service");
    else if (plot->package && turn_of(run))
        sim_violation(patch->world, "patch: a bad package got beyond the first node");
}

static void check_done(struct sim_patch *patch, const struct hf_state *state, unsigned resumed)
{
    for (uint8_t n = 0; n < NODES; n++) {
        const struct sim_patch_node *own = &patch->node[n];
        if (!own->updates || own->updates > 1 + resumed || own->reboots > own->updates ||
            own->changed || own->package)
            sim_violation(patch->world, "patch: done, with %u updates and %u reboots of db%u%s",
                          own->updates, own->reboots, n + 1u, own->changed ? ", untried" : "");
        if (state->nodes[n].drained != own->excused)
            sim_violation(patch->world, "patch: done, and db%u is %s", n + 1u,
                          own->excused ? "not kept drained" : "drained");
        bool lost_since = state->instances[n].since_ms > state->patch.ended_ms;
        if (n < 2 && !own->excused && !lost_since && state->instances[n].owner != n)
            sim_violation(patch->world, "patch: done, and instance %u is not at home", n);
    }
}

static void mend(struct sim_patch *patch, uint8_t node)
{
    struct sim_world *world = patch->world;
    patch->package = SIM_PACKAGE_GOOD;
    if (!world->node[node].powered)
        patch->node[node].on_us = world->now + 1;
    sim_patch_run(patch, 10 * SIM_S);
    if (patch->node[node].excused && sim_member(world) != HF_NODE_NONE) {
        (void)sim_ask(world, sim_member(world), HF_VERB_DRAIN, HF_INSTANCE_NONE, node, NULL);
        sim_patch_run(patch, SIM_S);
    }
    sim_patch_ask(patch, sim_member(world), HF_PATCH_OP_RESUME);
    sim_patch_run(patch, SIM_S);
}

static bool play(struct sim_world *world, const struct plot *plot, uint64_t seed, unsigned *failed)
{
    static struct sim_patch patch;
    patch = (struct sim_patch){.world = world, .package = plot->package};
    if (!make(world, seed))
        return false;
    sim_patch_ask(&patch, (uint8_t)(seed % NODES), HF_PATCH_OP_START);
    const struct hf_state *state = reach(&patch, plot);
    uint8_t node = state ? state->patch.node : HF_NODE_NONE;
    uint8_t coordinator = state ? state->coordinator : HF_NODE_NONE;
    bool struck_it = plot->fault == POWER_AT_UPDATE;
    patch.cut_at_update = struck_it;
    if (plot->fault < FAULTS && node != HF_NODE_NONE && !has_ended(state)) {
        if (plot->later_ms)
            sim_patch_run(&patch, plot->later_ms * SIM_MS);
        state = sim_patch_state(&patch);
        bool same = state && state->patch.node == node;
        bool of_coordinator = plot->fault == COORDINATOR_POWER || plot->fault == COORDINATOR_APART;
        struck_it = plot->fault == PATCHED_POWER || plot->fault == ALL_POWER ||
                    plot->fault == PATCHED_APART || plot->fault == DRAIN_IT ||
                    (of_coordinator && coordinator == node);
        if (same || plot->fault < RESUME_IT)
            strike(&patch, (enum fault)plot->fault, coordinator, node);
    }
    unsigned resumed = 0;
    if ((state = ended(&patch)) != NULL && state->patch.state == HF_PATCH_FAILED) {
        ++*failed;
        resumed++;
        check_failed(&patch, plot, state, struck_it);
        if (!world->violation[0])
            mend(&patch, state->patch.node);
        state = ended(&patch);
    } else if (state && plot->package) {
        sim_violation(world, "patch: done, with a bad package");
    }
    if (state && state->patch.state != HF_PATCH_DONE)
        sim_violation(world, "patch: mended, it fails for %s",
                      hf_reason_word(state->patch.reason.code));
    if (state && !world->violation[0])
        check_done(&patch, state, resumed);
    if (!world->violation[0])
        sim_ends_well(world);
    return !world->violation[0];
}

struct count {
    unsigned runs, failed, bad;
};

static void try_plot(struct sim_world *world, struct count *count, struct plot plot)
{
    if (count->bad && world->hunting)
        return;
    if (play(world, &plot, ++count->runs, &count->failed))
        return;
    if (count->bad++ < 10)
        printf("patch run %u: fault %u, package %u, node %u of 3 %s + %u ms: %s\n", count->runs,
               plot.fault, plot.package, plot.turn + 1u, hf_patch_step_word(plot.step),
               plot.later_ms, world->violation);
}

unsigned sim_patches(struct sim_world *world)
{
    struct count count = {0};
    for (uint8_t package = 0; package < SIM_PACKAGES; package++)
        try_plot(world, &count, (struct plot){NO_FAULT, package, 0, HF_PATCH_WAITING, 0});
    for (uint8_t k = 0; k < 4 * NODES; k++)
        try_plot(world, &count, (struct plot){POWER_AT_UPDATE, 0, k % NODES, HF_PATCH_JUDGING, 0});
    for (uint8_t step = HF_PATCH_WAITING; step < HF_PATCH_PATCHED; step++) {
        for (uint8_t fault = 0; fault < FAULTS; fault++) {
            for (uint8_t k = 0; k < 2 * NODES; k++)
                try_plot(world, &count, (struct plot){fault, 0, k / 2, step, k % 2 * 150u});
        }
        for (uint8_t package = 1; package < SIM_PACKAGES; package++)
            try_plot(world, &count, (struct plot){COORDINATOR_POWER, package, 0, step, 0});
    }
    printf("patch runs: %u, of which %u stopped and were resumed; %u violations\n", count.runs,
           count.failed, count.bad);
    return count.bad;
}
