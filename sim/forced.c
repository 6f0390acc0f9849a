/*
 * forced.c - a majority is lost, the quorum is forced, and then the lost nodes wake after all.
 *
 * Drawn: one of three, two of five, one of two without its witness; reservations or a power switch;
 * the format in use; what only the lost nodes, or only one survivor, had decided; the step of the
 * command after which the power goes; and who wakes when, with a network to the survivors or
 * without. Beside the checkers of every world (I1, I2, I8, never two quorums): a lost node holds
 * nothing, switches no survivor off, and knows that it is fenced; nothing is lost that a survivor
 * had; and all of them can join as new.
 */
#include "base/mark.h"
#include "core/node_set.h"
#include "prefixes.h"

#define RUNS 648u

struct run {
    uint8_t nodes;
    uint64_t survivors, lost;
    bool switched; /* a power switch fences, and no reservation */
    bool offline;  /* as the survivors know it; not so the others */
    bool forced;   /* the lost nodes must keep out from now on */
    bool drained;  /* one survivor knows it of a lost node, or of the other survivor */
    uint64_t lives[SIM_NODES];
};

static uint8_t first_of(uint64_t nodes)
{
    return (uint8_t)__builtin_ctzll(nodes);
}

static void check_kept_out(struct sim_world *world, const struct run *run)
{
    for (uint8_t n = 0; n < run->nodes; n++) {
        const struct sim_node *node = &world->node[n];
        bool holds = node->engines || node->addresses || node->real[0].mounted;
        if (run->lost & sim_bit(n) && (holds || world->disk[0].keys[n]))
            sim_violation(world, "forced: %s, which is lost, has the instance or a key on its disk",
                          sim_node_name(world, n));
        if (run->survivors & sim_bit(n) && node->life != run->lives[n])
            sim_violation(world, "forced: %s, a survivor, was switched off",
                          sim_node_name(world, n));
    }
}

static void pass(struct sim_world *world, struct run *run, uint64_t from_ms, uint64_t to_ms)
{
    uint64_t until = world->now + sim_between(&world->rng, from_ms, to_ms) * SIM_MS;
    for (uint8_t n = 0; n < run->nodes; n++)
        run->lives[n] = world->node[n].life;
    while (world->now < until && !world->violation[0]) {
        sim_run(world, world->now + 20 * SIM_MS);
        if (run->forced)
            check_kept_out(world, run);
    }
}

static void power(struct sim_world *world, uint64_t nodes, bool on)
{
    for (; nodes; nodes &= nodes - 1)
        (on ? sim_power_on : sim_power_off)(world, first_of(nodes));
}

static bool ask(struct sim_world *world, enum hf_verb verb, uint16_t instance, uint8_t node)
{
    uint8_t member = sim_member(world);
    return member != HF_NODE_NONE &&
           sim_wait_reply(world, sim_ask(world, member, verb, instance, node, NULL), 10 * SIM_S);
}

static bool make(struct sim_world *world, struct run *run, uint64_t seed)
{
    bool pair = run->nodes == 2, old_format = seed / 27 % 2;
    sim_world_reset(world, seed, run->nodes, false);
    world->first = sim_bit(run->nodes) - 1;
    for (uint8_t n = 0; n < run->nodes; n++)
        sim_version(world, n, old_format && run->lost & sim_bit(n) ? 1 : HF_FORMAT_SECOND);
    if (old_format) /* a format is never lowered: the first node has none but the first yet */
        sim_version(world, 0, 1);
    if (!sim_bootstrap(world, run->nodes))
        return false;
    if (old_format && run->survivors & 1) {
        sim_version(world, 0, HF_FORMAT_SECOND);
        sim_daemon_kill(world, 0);
        sim_daemon_start(world, 0);
        pass(world, run, 3000, 3000);
    }
    struct hf_spec *spec = world->spec;
    *spec = hf_core_state(world->node[0].core)->spec;
    sim_spec_instance(spec, 0, "pg");
    if (pair)
        (void)snprintf(seed / 54 % 2 ? spec->cluster.witness_disk : spec->cluster.witness_host,
                       HF_PATH_MAX, "witness");
    if (run->switched) {
        spec->cluster.fencing_count = spec->cluster.agent_count = 1;
        spec->cluster.fencing[0] = HF_FENCING_AGENT;
        hf_agent_spec_init(&spec->cluster.agents[0]);
        spec->cluster.agents[0].leave_off = true;
    }
    if (!sim_apply(world, spec))
        return false;
    pass(world, run, 3000, 3000);
    return !run->offline || ask(world, HF_VERB_OFFLINE, 0, HF_NODE_NONE);
}

/* The survivors go first, one after the other: each knows less than those who stay. */
static bool lose(struct sim_world *world, struct run *run, bool behind)
{
    uint8_t first = first_of(run->survivors);
    if (behind && run->nodes == 5) {
        sim_power_off(world, first);
        pass(world, run, 6000, 7000);
        run->drained = ask(world, HF_VERB_DRAIN, HF_INSTANCE_NONE, first);
        pass(world, run, 1000, 1000);
    }
    if (behind) {
        power(world, run->survivors, false);
        pass(world, run, 6000, 7000);
        (void)ask(world, HF_VERB_ONLINE, 0, HF_NODE_NONE);
        pass(world, run, 1000, 2000);
    }
    world->witness.broken = true;
    power(world, run->lost, false);
    power(world, run->survivors, true);
    pass(world, run, 20000, 20000);
    return sim_member(world) == HF_NODE_NONE;
}

/* The power goes after so many steps. Meanwhile the old majority may have its time again. */
static bool force_on(struct sim_world *world, struct run *run, uint8_t n, unsigned steps)
{
    if (!sim_force(world, n, run->lost, steps))
        return false;
    if (steps == HF_FORCE_STEPS)
        return true;
    sim_power_off(world, n);
    sim_power_on(world, n);
    bool wake = !run->switched && steps > HF_FORCE_LIST && sim_chance(&world->rng, 500);
    power(world, wake ? run->lost : 0, true);
    pass(world, run, 12000, 12000);
    power(world, run->lost, false);
    pass(world, run, 4000, 4000);
    return steps > HF_FORCE_FINISH || sim_force(world, n, run->lost, HF_FORCE_STEPS);
}

/* Where it is refused it is given on the other survivor first. */
static bool force(struct sim_world *world, struct run *run, unsigned steps)
{
    uint64_t left = run->survivors;
    for (unsigned round = 0; round < 2; round++) {
        for (uint8_t n = 0; n < run->nodes; n++) {
            if (!(left & sim_bit(n)) || !force_on(world, run, n, steps))
                continue;
            bool leads = left == run->survivors;
            left &= ~sim_bit(n);
            const struct hf_state *state = hf_core_state(world->node[n].core);
            if (leads && run->drained && !state->nodes[first_of(run->survivors)].drained)
                sim_violation(world, "forced: %s has lost what another survivor had",
                              sim_node_name(world, n));
            pass(world, run, 1000, 3000);
        }
    }
    return !left;
}

static void check_served(struct sim_world *world, const struct run *run, const char *when)
{
    uint8_t member = sim_member(world);
    const struct hf_state *state = sim_state_of(world);
    if (member == HF_NODE_NONE || !(run->survivors & sim_bit(member)) || !state->forced ||
        hf_state_voters(state) != run->survivors || hf_state_has_witness(state))
        sim_violation(world, "forced: %s, the survivors are not the cluster", when);
    else
        sim_check_served(world);
}

/* One by one in a drawn order, or all at once. Without reservations only the network tells them. */
static void wake(struct sim_world *world, struct run *run)
{
    bool apart = !run->switched && sim_chance(&world->rng, 500);
    bool alone = !run->switched && sim_chance(&world->rng, 300);
    uint64_t gap_ms = sim_chance(&world->rng, 500) ? 0 : 6000;
    world->witness.broken = false;
    sim_part(world, run->survivors, !apart);
    power(world, alone ? run->survivors : 0, false);
    for (uint64_t left = run->lost; left;) {
        uint8_t n = (uint8_t)sim_between(&world->rng, 0, run->nodes - 1u);
        if (!(left & sim_bit(n)))
            continue;
        left &= ~sim_bit(n);
        sim_power_on(world, n);
        pass(world, run, 0, gap_ms);
    }
    pass(world, run, 25000, 25000);
    for (uint8_t n = 0; n < run->nodes; n++) {
        if (run->lost & sim_bit(n) && world->node[n].forced.stage != HF_FORCE_FENCED)
            sim_violation(world, "forced: %s does not know it", sim_node_name(world, n));
    }
    sim_part(world, run->survivors, true);
    power(world, run->survivors, true);
    pass(world, run, 12000, 12000);
}

static bool join_anew(struct sim_world *world, struct run *run)
{
    run->forced = false;
    for (uint8_t n = 0; n < run->nodes; n++) {
        if (!(run->lost & sim_bit(n)))
            continue;
        sim_force_forget(world, n);
        sim_version(world, n, HF_FORMAT_SECOND);
        if (!sim_join(world, n))
            return false;
        pass(world, run, 8000, 8000);
    }
    sim_ends_well(world);
    const struct hf_state *state = sim_state_of(world);
    return state && hf_count_bits(hf_state_voters(state)) == run->nodes;
}

static const char *one_run(struct sim_world *world, uint64_t seed)
{
    static const uint8_t sizes[] = {3, 5, 2};
    struct run run = {.nodes = sizes[seed % 3], .offline = seed / 108 % 3 == 1};
    uint8_t first = (uint8_t)(seed / 7 % run.nodes);
    run.survivors = sim_bit(first) | (run.nodes == 5 ? sim_bit((first + 2u) % 5) : 0);
    run.lost = (sim_bit(run.nodes) - 1) & ~run.survivors;
    run.switched = seed / 108 % 3 == 2 && run.nodes != 2;
    if (!make(world, &run, seed))
        return "it could not be made";
    if (!lose(world, &run, run.offline || sim_chance(&world->rng, 500)))
        return "the survivors have quorum";
    if (!force(world, &run, (unsigned)(seed / 3 % (HF_FORCE_STEPS + 1))))
        return "it could not be forced";
    run.forced = true;
    pass(world, &run, 10000, 10000);
    check_served(world, &run, "after the command");
    wake(world, &run);
    check_served(world, &run, "after the others woke");
    power(world, run.survivors, false);
    power(world, run.survivors, true);
    pass(world, &run, 15000, 15000);
    check_served(world, &run, "after a reboot");
    return join_anew(world, &run) ? NULL : "the lost nodes could not join";
}

unsigned sim_forced(struct sim_world *world)
{
    unsigned bad = 0;
    for (uint64_t seed = 1; seed <= RUNS && !(bad && world->hunting); seed++) {
        const char *wrong = one_run(world, seed);
        if (world->violation[0])
            wrong = world->violation;
        if (wrong && bad++ < 10)
            printf("forced, seed %llu: %s\n", (unsigned long long)seed, wrong);
    }
    printf("forced: %u runs, %u violations\n", RUNS, bad);
    return bad;
}
