/*
 * pauses.c - a pause is no death (I11): an owner stands still for as long as it may, again and
 * again, at each moment between two heartbeats, and nothing comes of it; nor when its file system
 * was frozen before, as for a snapshot. Then it dies, and is replaced before corosync has noticed;
 * a physical one within half a second.
 */
#include "prefixes.h"

#define NODES 3u
#define HEIR 2u
#define PAUSES 10u
#define FROZEN_US (2 * SIM_S)
#define FORGOTTEN_US (125 * SIM_S) /* by then the next in line has its usual patience again */
#define BETWEEN_MS 2010u           /* each begins a tenth of a heartbeat later */

static const struct machine {
    const char *word;
    bool is_virtual, stated;
    uint32_t pause_ms, replaced_ms;
} machines[] = {{"virtual", true, false, 500, 1000},
                {"physical", false, false, 0, 500},
                {"physical, with patience", false, true, 500, 1000},
                {"virtual, without patience", true, true, 0, 500}};

struct run {
    const struct machine *machine;
    uint8_t owner; /* 0 is the coordinator */
    bool switched; /* a power switch fences */
};

static bool make(struct sim_world *world, uint64_t seed, const struct run *run)
{
    sim_world_reset(world, seed, NODES, false);
    world->first = sim_bit(NODES) - 1;
    world->node[run->owner].is_virtual = run->machine->is_virtual;
    if (!sim_bootstrap(world, NODES))
        return false;
    struct hf_spec *spec = world->spec;
    *spec = hf_core_state(world->node[0].core)->spec;
    spec->cluster.patience_stated = run->machine->stated;
    spec->cluster.patience_ms = run->machine->stated ? (uint16_t)run->machine->pause_ms : 0;
    if (run->switched) {
        spec->cluster.fencing_count = spec->cluster.agent_count = 1;
        spec->cluster.fencing[0] = HF_FENCING_AGENT;
        hf_agent_spec_init(&spec->cluster.agents[0]);
    }
    sim_spec_instance(spec, 0, "pg");
    spec->instances[0].preferred_count = 2;
    spec->instances[0].preferred[0] = run->owner;
    spec->instances[0].preferred[1] = HEIR;
    if (!sim_apply(world, spec))
        return false;
    sim_run(world, world->now + 6 * SIM_S);
    return world->node[run->owner].real[0].ready;
}

/* Reservations and power switches that were asked before a decision. */
static uint64_t begun_early(const struct sim_world *world)
{
    return world->coverage->early + world->coverage->shots;
}

/* In some its clock stands still with it, and some cost corosync its token. */
static void stand_still(struct sim_world *world, const struct run *run, unsigned number)
{
    uint64_t begun = begun_early(world), starts = world->coverage->steps[HF_STEP_ENGINE_START];
    sim_freeze(world, run->owner);
    world->node[run->owner].paused = number % 2;
    sim_run(world, world->now + run->machine->pause_ms * SIM_MS);
    sim_thaw(world, run->owner);
    if (number % 3)
        sim_group_renew(world, HEIR);
    sim_run(world, world->now + BETWEEN_MS * SIM_MS);
    bool same = begun_early(world) == begun && world->node[run->owner].real[0].ready &&
                world->coverage->steps[HF_STEP_ENGINE_START] == starts;
    if (!same || sim_state_of(world)->nodes[run->owner].failure_count)
        sim_violation(world, "I11: pause %u was taken for a death", number);
}

static void snapshot(struct sim_world *world, const struct run *run)
{
    uint64_t begun = begun_early(world);
    sim_sick_set(world, run->owner, 0, SIM_SICK_HANGS);
    sim_run(world, world->now + FROZEN_US);
    sim_freeze(world, run->owner);
    sim_run(world, world->now + run->machine->pause_ms * SIM_MS);
    sim_thaw(world, run->owner);
    sim_sick_set(world, run->owner, 0, 0);
    sim_run(world, world->now + FORGOTTEN_US);
    if (begun_early(world) != begun || !world->node[run->owner].real[0].ready)
        sim_violation(world, "I11: a snapshot was taken for a death");
}

/* After a pause, the daemon runs before its key watch. If it reported a lost path then, an instance
 * whose file system is frozen would fail over. Each pause begins 50 ms later in the watch's cycle.
 */
static void wake_before_key_watch(struct sim_world *world, const struct run *run)
{
    const struct hf_local *local = &world->node[run->owner].core->local[0];
    for (uint64_t after_ms = 0; after_ms < 700 && !world->violation[0]; after_ms += 50) {
        uint64_t until = world->now + SIM_S;
        for (uint64_t seen_ms = local->key_ok_ms;
             local->key_ok_ms == seen_ms && world->now < until;)
            sim_run(world, world->now + SIM_MS);
        sim_run(world, world->now + after_ms * SIM_MS);
        sim_freeze(world, run->owner);
        sim_run(world, world->now + run->machine->pause_ms * SIM_MS);
        sim_thaw(world, run->owner);
        sim_step(world, run->owner, &(struct hf_event){.type = HF_EVENT_TICK});
        if (local->no_path)
            sim_violation(world, "I11: a pause was reported as a lost path to the disk");
        sim_run(world, world->now + BETWEEN_MS * SIM_MS);
    }
}

static void die(struct sim_world *world, const struct run *run)
{
    uint64_t begun = begun_early(world);
    sim_power_off(world, run->owner);
    sim_run(world, world->now + run->machine->replaced_ms * SIM_MS);
    if (begun_early(world) == begun)
        sim_violation(world, "early: nothing has begun %u ms after a death",
                      run->machine->replaced_ms);
    sim_ends_well(world);
}

/* The owner loses its path, and its daemon runs for only 110 ms in every 500 ms. */
static bool late_owner_loses_its_path(struct sim_world *world)
{
    const struct run run = {&machines[0], 1, false};
    if (!make(world, 1, &run))
        sim_violation(world, "no cluster could be made");
    const struct hf_local *local = &world->node[run.owner].core->local[0];
    uint64_t cut_us = world->now;
    sim_path_cut(world, run.owner, 30 * SIM_S);
    while (!world->violation[0] && !local->no_path && world->now < cut_us + 10 * SIM_S) {
        sim_freeze(world, run.owner);
        sim_run(world, world->now + 390 * SIM_MS);
        sim_thaw(world, run.owner);
        sim_run(world, world->now + 110 * SIM_MS);
    }
    uint64_t took_ms = (world->now - cut_us) / SIM_MS;
    if (took_ms < 2000 || took_ms > 4500)
        sim_violation(world, "early: a late owner took %u ms to report its lost path",
                      (unsigned)took_ms);
    if (world->violation[0])
        printf("%s\n", world->violation);
    return !world->violation[0];
}

unsigned sim_pauses(struct sim_world *world)
{
    unsigned bad = 0, runs = 0;
    for (; runs < 4 * sizeof(machines) / sizeof(machines[0]) && !(bad && world->hunting); runs++) {
        const struct run run = {&machines[runs / 4], runs & 1, runs & 2};
        if (!make(world, runs + 1, &run))
            sim_violation(world, "no cluster could be made");
        for (unsigned p = 1; p <= PAUSES && run.machine->pause_ms && !world->violation[0]; p++)
            stand_still(world, &run, p);
        if (run.machine->pause_ms)
            wake_before_key_watch(world, &run);
        if (!world->violation[0] && run.machine->pause_ms)
            snapshot(world, &run);
        if (!world->violation[0])
            die(world, &run);
        if (world->violation[0] && !bad++)
            printf("%s (%s), fenced by %s: %s\n", sim_node_name(world, run.owner),
                   run.machine->word, run.switched ? "a switch" : "the array", world->violation);
    }
    if (!bad)
        bad = !late_owner_loses_its_path(world);
    printf("pauses: %u runs, %u violations\n", runs + 1, bad);
    return bad;
}
