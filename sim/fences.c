/*
 * fences.c - fences that are less than they seem: a shut path, behind which the node runs on;
 * PREEMPT, which leaves what is in flight; a watchdog that takes longer than the file says.
 *
 * The owner is lost, and while it is fenced, comes back and cleans up, others are struck too.
 */
#include "prefixes.h"

#define NODES 5u
#define RUNS 150u
#define OWNER 3u
#define SLOW_S 60u

typedef void fencing_fn(struct sim_world *world, struct hf_spec *spec);

static fencing_fn with_nfs, unreserved;

static void add_level(struct hf_cluster_spec *cluster, enum hf_fencing level)
{
    cluster->fencing[cluster->fencing_count++] = (uint8_t)level;
    if (level == HF_FENCING_AGENT)
        hf_agent_spec_init(&cluster->agents[cluster->agent_count++]);
}

static void add_instance(struct hf_spec *spec, uint16_t i, const char *name)
{
    sim_spec_instance(spec, i, name);
    spec->instances[i].preferred_count = 1;
    spec->instances[i].preferred[0] = OWNER;
}

static bool make(struct sim_world *world, uint64_t seed, fencing_fn *fencing, uint8_t watchdog_s)
{
    sim_world_reset(world, seed, NODES, false);
    world->first = sim_bit(NODES) - 1;
    for (uint8_t n = 0; n < NODES; n++) {
        world->node[n].watchdog = watchdog_s;
        world->node[n].watchdog_s = watchdog_s;
        if (fencing == unreserved)
            world->node[n].config.speaks = HF_FORMAT_NEWEST;
        if (fencing == with_nfs)
            world->node[n].config.speaks = HF_FORMAT_THIRD;
    }
    if (!sim_bootstrap(world, NODES))
        return false;
    struct hf_spec *spec = world->spec;
    *spec = hf_core_state(world->node[0].core)->spec;
    spec->cluster.fencing_count = spec->cluster.fencing[0] = spec->cluster.fencing[1] = 0;
    add_instance(spec, 0, "pg");
    fencing(world, spec);
    if (!sim_apply(world, spec))
        return false;
    sim_run(world, world->now + 8 * SIM_S);
    return sim_state_of(world)->instances[0].owner == OWNER;
}

static void run_for(struct sim_world *world, uint64_t from_ms, uint64_t to_ms)
{
    sim_run(world, world->now + sim_between(&world->rng, from_ms, to_ms) * SIM_MS);
}

static void connect(struct sim_world *world, uint8_t n, bool whole)
{
    for (uint8_t m = 0; m < NODES; m++)
        world->link[n][m] = world->link[m][n] = whole || n == m;
    sim_group_changed(world);
}

/* A daemon begins anew: the coordinator's, the owner's, any. */
static void restart_one(struct sim_world *world)
{
    uint8_t n = (uint8_t)sim_between(&world->rng, 0, NODES + 1);
    if (n >= NODES || world->node[n].frozen || !world->node[n].powered)
        return;
    sim_daemon_kill(world, n);
    run_for(world, 10, 1500);
    sim_daemon_start(world, n);
}

static void lose_owner(struct sim_world *world)
{
    if (sim_chance(&world->rng, 300))
        world->node[OWNER].blind = SIM_BLIND_NUMB;
    if (sim_chance(&world->rng, 600))
        sim_freeze(world, OWNER);
    else
        connect(world, OWNER, false);
    run_for(world, 500, 6000);
    restart_one(world);
    run_for(world, 0, 12000);
}

static void comes_and_goes(struct sim_world *world)
{
    for (uint64_t turns = sim_between(&world->rng, 1, 2); turns; turns--) {
        lose_owner(world);
        sim_thaw(world, OWNER);
        connect(world, OWNER, true);
        run_for(world, 0, 4000);
        restart_one(world);
        run_for(world, 0, 8000);
    }
    sim_ends_well(world);
}

static unsigned runs(struct sim_world *world, const char *name, unsigned count, fencing_fn *fencing,
                     uint8_t watchdog_s, void (*story)(struct sim_world *world))
{
    unsigned bad = 0;
    for (uint64_t seed = 1; seed <= count && !(bad && world->hunting); seed++) {
        bool fine = make(world, seed, fencing, watchdog_s);
        if (fine)
            story(world);
        if ((!fine || world->violation[0]) && !bad++)
            printf("%s, seed %llu: %s\n", name, (unsigned long long)seed,
                   fine ? world->violation : "no cluster could be made");
    }
    printf("%s: %u runs, %u violations\n", name, count, bad);
    return bad;
}

/* Now with an instance without disks, now with a power switch behind it. */
static void by_fabric(struct sim_world *world, struct hf_spec *spec)
{
    world->fabric = true;
    add_level(&spec->cluster, HF_FENCING_AGENT);
    if (world->seed % 3 == 0)
        add_level(&spec->cluster, HF_FENCING_AGENT);
    if (world->seed % 2 == 0) {
        add_instance(spec, 1, "web");
        spec->instances[1].disk_count = 0;
    }
}

/* An instance on NFS, in every other pair of runs also on a LUN, next to one that the array fences.
 */
static void with_nfs(struct sim_world *world, struct hf_spec *spec)
{
    struct hf_instance_spec *files = &spec->instances[1];
    world->fabric = world->seed % 2;
    add_level(&spec->cluster, world->fabric ? HF_FENCING_AGENT : HF_FENCING_RESERVATION);
    if (world->seed % 3)
        add_level(&spec->cluster, HF_FENCING_AGENT);
    add_instance(spec, 1, "files");
    if (world->seed % 4 >= 2)
        files->disks[files->disk_count++] = files->disks[0];
    files->disks[0].type = HF_FS_NFS;
}

static bool any_is_shut(const struct sim_world *world)
{
    for (uint8_t n = 0; n < NODES; n++) {
        if (world->node[n].port_shut || !sim_state_of(world)->nodes[n].up)
            return true;
    }
    return false;
}

/* A step that hung on the owner has to come to its deadline first. */
static void all_are_opened(struct sim_world *world)
{
    comes_and_goes(world);
    uint64_t until = world->now + 200 * SIM_S;
    while (!world->violation[0] && any_is_shut(world)) {
        if (world->now > until)
            sim_violation(world, "a path stays shut");
        sim_run(world, world->now + SIM_S);
    }
}

/* It has lost its power, which no port tells; a person does. */
static void opened_on_a_word(struct sim_world *world)
{
    sim_power_off(world, OWNER);
    sim_run(world, world->now + 20 * SIM_S);
    const struct hf_instance_state *pg = &sim_state_of(world)->instances[0];
    if (pg->phase != HF_ONLINE || pg->owner == OWNER)
        sim_violation(world, "I4: a shut path is not taken for the fence of a disk");
    if (world->spec->cluster.agent_count == 1 && !world->node[OWNER].port_shut)
        sim_violation(world, "a path is open that nobody has answered for");
    (void)sim_ask(world, sim_member(world), HF_VERB_CONFIRM_FENCED, HF_INSTANCE_NONE, OWNER, NULL);
    sim_run(world, world->now + 10 * SIM_S);
    if (world->node[OWNER].port_shut)
        sim_violation(world, "a person's word does not open the path");
    sim_ends_well(world);
}

/* It does not reach the switch, and has another node open its path. */
static void opened_by_another(struct sim_world *world)
{
    world->node[OWNER].switch_path = false;
    connect(world, OWNER, false);
    sim_run(world, world->now + 20 * SIM_S);
    connect(world, OWNER, true);
    sim_run(world, world->now + 30 * SIM_S);
    if (world->node[OWNER].port_shut || !sim_state_of(world)->nodes[OWNER].up)
        sim_violation(world, "nobody opens the path for a node that cannot");
    sim_ends_well(world);
}

/* The owner is reset, unless the server returns in time or the instance is taken offline. */
static void loses_nfs_server(struct sim_world *world)
{
    struct sim_node *owner = &world->node[OWNER];
    uint64_t life = owner->life;
    bool returns = world->seed % 5 == 0, offline = world->seed % 5 == 1;
    run_for(world, 0, 10000);
    owner->hung_mounts = 1U << 1;
    owner->real[1].sick = SIM_SICK_HANGS;
    const struct hf_instance_spec *files = &world->spec->instances[1];
    run_for(world, files->health.timeout_ms + 1000,
            files->health.timeout_ms + files->stop_timeout_ms / 2);
    if (sim_state_of(world)->instances[1].restart_count)
        sim_violation(world, "a server was restarted on a hung NFS mount");
    if (offline)
        (void)sim_ask(world, sim_member(world), HF_VERB_OFFLINE, 1, HF_NODE_NONE, NULL);
    owner->hung_mounts = returns ? 0 : 1U << 1;
    sim_run(world, world->now + 120 * SIM_S);
    if (!offline && sim_state_of(world)->instances[1].phase != HF_ONLINE)
        sim_violation(world, "I4: an instance stays down after its owner lost the NFS server");
    if ((returns || offline) && owner->life != life)
        sim_violation(world, "a node was reset although it did not block a failover");
}

unsigned sim_hung_nfs(struct sim_world *world)
{
    return runs(world, "hung_nfs", 30, with_nfs, 15, loses_nfs_server);
}

/* A fence device or only a watchdog, and a second instance on the same node. */
static void unreserved(struct sim_world *world, struct hf_spec *spec)
{
    add_level(&spec->cluster, world->node[OWNER].watchdog ? HF_FENCING_WATCHDOG : HF_FENCING_AGENT);
    add_instance(spec, 1, "other");
    spec->instances[1].priority_stated = true;
    spec->instances[1].priority = hf_spec_priority(&spec->instances[0]) + (world->seed % 6 == 0);
}

/* The owner is reset, unless the disk returns in time or the other instance is more important. */
static void cannot_unmount(struct sim_world *world)
{
    struct sim_node *owner = &world->node[OWNER];
    const struct hf_instance_spec *pg = &world->spec->instances[0];
    uint64_t life = owner->life;
    bool outranked = world->seed % 6 == 0, returns = world->seed % 6 == 1;
    owner->hung_mounts = 1U << 0;
    owner->real[0].sick = SIM_SICK_HANGS;
    world->switches = world->seed % 6 >= 4 ? SIM_SWITCH_MIXED : SIM_SWITCH_WORKS;
    run_for(world, pg->health.timeout_ms + 1000, pg->health.timeout_ms + pg->stop_timeout_ms / 2);
    owner->hung_mounts = !returns;
    run_for(world, 30000, 90000);
    if (world->seed % 6 == 3)
        restart_one(world);
    world->switches = SIM_SWITCH_WORKS;
    sim_run(world, world->now + 300 * SIM_S);
    if (!outranked && sim_state_of(world)->instances[0].phase != HF_ONLINE)
        sim_violation(world, "I4: an instance stays down because its owner cannot unmount");
    if ((returns || outranked) && owner->life != life)
        sim_violation(world, "I5: a node was reset without need");
    owner->hung_mounts = 0;
    sim_ends_well(world);
}

unsigned sim_hung_disk(struct sim_world *world)
{
    return runs(world, "hung_disk", 60, unreserved, 0, cannot_unmount) +
           runs(world, "hung_disk_watchdog", 18, unreserved, 15, cannot_unmount);
}

unsigned sim_assumption_02_fabric(struct sim_world *world)
{
    return runs(world, "assumption_02_fabric", RUNS, by_fabric, 0, all_are_opened) +
           runs(world, "assumption_02_nfs", 48, with_nfs, 0, comes_and_goes) +
           runs(world, "assumption_02_fabric_confirmed", 6, by_fabric, 0, opened_on_a_word) +
           runs(world, "assumption_02_fabric_out_of_reach", 6, by_fabric, 0, opened_by_another);
}

static void by_preempt(struct sim_world *world, struct hf_spec *spec)
{
    (void)world;
    spec->cluster.preempt = true;
    add_level(&spec->cluster, HF_FENCING_AGENT);
}

static void holds_by_key(struct sim_world *world)
{
    comes_and_goes(world);
    if (world->violation[0])
        return;
    const struct hf_instance_state *pg = &sim_state_of(world)->instances[0];
    if (sim_disk_generation(&world->disk[0], pg->owner) != pg->generation)
        sim_violation(world, "the disk does not carry the key of its owner");
}

unsigned sim_assumption_12_preempt(struct sim_world *world)
{
    return runs(world, "assumption_12_preempt", RUNS, by_preempt, 0, holds_by_key);
}

static void by_power(struct sim_world *world, struct hf_spec *spec)
{
    add_level(&spec->cluster, HF_FENCING_AGENT);
    spec->cluster.agents[0].leave_off = world->seed % 5 == 0;
}

/* The device acts after the node has rejoined. A much later power loss has another cause. */
static void rejoins_during_power_off(struct sim_world *world)
{
    const struct hf_agent_spec *agent = &world->spec->cluster.agents[0];
    bool unrelated = world->seed % 5 == 1;
    world->switches = SIM_SWITCH_LATE;
    sim_daemon_kill(world, OWNER);
    run_for(world, 8000, 12000);
    if (sim_state_of(world)->nodes[OWNER].power != HF_POWER_OFF)
        sim_violation(world, "no power-off was requested");
    sim_daemon_start(world, OWNER);
    run_for(world, 2000, 3000);
    if (!sim_state_of(world)->nodes[OWNER].up)
        sim_violation(world, "the node did not rejoin");
    world->switches = SIM_SWITCH_WORKS;
    if (world->seed % 2) /* then no instance waits for the node */
        (void)sim_ask(world, sim_member(world), HF_VERB_DRAIN, HF_INSTANCE_NONE, OWNER, NULL);
    if (world->seed % 3 == 0 && !unrelated) /* another coordinator has to remember it */
        sim_daemon_kill(world, 0);
    run_for(world, unrelated ? agent->timeout_ms : 0, unrelated ? agent->timeout_ms : 10000);
    sim_power_off(world, OWNER);
    sim_run(world, world->now + 60 * SIM_S);
    if (world->node[OWNER].powered != (!unrelated && !agent->leave_off))
        sim_violation(world, "the node is %s", world->node[OWNER].powered ? "on" : "left off");
    sim_ends_well(world);
}

unsigned sim_late_power_off(struct sim_world *world)
{
    return runs(world, "late_power_off", 60, by_power, 0, rejoins_during_power_off);
}

static void by_watchdog(struct sim_world *world, struct hf_spec *spec)
{
    (void)world;
    add_level(&spec->cluster, HF_FENCING_WATCHDOG);
}

/* Nothing but its watchdog ends what it runs. */
static void is_waited_for(struct sim_world *world)
{
    sim_daemon_kill(world, OWNER);
    run_for(world, 6000, 20000);
    sim_daemon_kill(world, 0);
    sim_daemon_start(world, 0);
    connect(world, OWNER, false);
    sim_run(world, world->now + (SLOW_S + 20) * SIM_S);
    const struct hf_instance_state *pg = &sim_state_of(world)->instances[0];
    if (pg->phase != HF_ONLINE || pg->owner == OWNER)
        sim_violation(world, "I4: a slow watchdog is not counted on");
    sim_ends_well(world);
}

unsigned sim_assumption_15_watchdog(struct sim_world *world)
{
    return runs(world, "assumption_15_watchdog", 10, by_watchdog, SLOW_S, is_waited_for);
}
