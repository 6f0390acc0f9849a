/* replicated_faults.c - the cluster and the faults that a seed draws for a replicated instance. */
#include "replicated.h"

/* Beside those of fault.h. */
enum { DISK = SIM_F_KINDS, CUT, LAGS, LOG_GONE, SERVER, RESTORED, COMMAND, STRIKE };

struct run {
    struct sim_family saved;
    struct sim_layout layout;
    struct sim_fault fault[SIM_FAMILY_FAULTS];
    uint8_t late; /* the node that returns last after a strike */
    bool restored;
};

static struct sim_layout draw_layout(uint64_t cluster)
{
    static const uint8_t shapes[][2] = {{3, 3}, {3, 3}, {3, 3}, {3, 3}, {3, 2},
                                        {2, 2}, {2, 2}, {4, 3}, {5, 5}};
    struct sim_rng rng = {cluster * 0xd1342543de82ef95ULL + 7};
    const uint8_t *shape = shapes[sim_between(&rng, 0, sizeof(shapes) / sizeof(shapes[0]) - 1)];
    struct sim_layout layout = {.nodes = shape[0], .members = shape[1]};
    layout.preferred = (uint8_t)sim_between(&rng, 1, layout.members - 1U);
    layout.required = (uint8_t)sim_between(&rng, 0, layout.preferred);
    if (sim_chance(&rng, 500)) {
        layout.required = layout.members > 2;
        layout.preferred = layout.required + 1U;
    }
    layout.holder = (uint8_t)sim_between(&rng, 0, layout.members);
    layout.witness_host = layout.nodes == 2 && sim_chance(&rng, 750);
    layout.failback = sim_chance(&rng, 200);
    layout.neighbour = sim_chance(&rng, 150);
    return layout;
}

static void command(struct sim_world *world, uint16_t i, uint64_t which)
{
    static const enum hf_verb verbs[] = {HF_VERB_MOVE,    HF_VERB_MOVE,  HF_VERB_MOVE,
                                         HF_VERB_DRAIN,   HF_VERB_DRAIN, HF_VERB_RECOPY,
                                         HF_VERB_OFFLINE, HF_VERB_ONLINE};
    const struct run *run = world->user;
    enum hf_verb verb = verbs[which % 8];
    uint8_t n = sim_member(world);
    uint16_t target = verb == HF_VERB_RECOPY || (verb == HF_VERB_OFFLINE && which & 8) ? i : 0;
    /* `offline` and then `online` would accept the restored data. */
    if (n == HF_NODE_NONE || (verb == HF_VERB_OFFLINE && run->restored))
        return;
    world->family->taken_offline |= verb == HF_VERB_OFFLINE;
    if (verb == HF_VERB_OFFLINE && target)
        world->family->required = 0;
    sim_trace(world, "%s is asked: verb %u of %u, node %u", sim_node_name(world, n), verb, target,
              i);
    (void)sim_ask(world, n, verb, verb == HF_VERB_DRAIN ? HF_INSTANCE_NONE : target,
                  (uint8_t)(i - 1), NULL);
}

/* `a` counts nodes from the primary's when the fault begins. */
static void aim(struct sim_world *world, struct sim_fault *fault)
{
    struct run *run = world->user;
    const struct hf_state *state = sim_state_of(world);
    unsigned among = fault->kind < DISK ? world->nodes : run->layout.members;
    fault->a = (fault->a + (state ? hf_copy_leader(state, 0) - 1U : 0)) % among;
    if (fault->kind == SIM_F_PARTITION && fault->b >> 12 & 3)
        fault->b = sim_bit((unsigned)fault->a);
    /* The tiebreak cannot notice a pause during which the node's clock stops. */
    if (fault->kind == SIM_F_FREEZE && run->layout.witness_host)
        fault->b = 0;
    if (fault->kind != RESTORED)
        return;
    fault->kind = SIM_F_POWER;
    if (fault == run->fault) { /* later, this might be the only member with every commit */
        run->restored = true;
        sim_replicated_restore(world, (uint16_t)(fault->a + 1), true);
    }
}

static void inject(struct sim_world *world, const struct sim_fault *fault, bool begins)
{
    struct run *run = world->user;
    uint16_t i = (uint16_t)(fault->a + 1);
    struct sim_member *member = &world->family->member[i];
    if (fault->kind < DISK) {
        (begins ? sim_fault_start : sim_fault_end)(world, fault);
        return;
    }
    sim_trace(world, "FAULT %u of member %u %s", fault->kind - DISK, i, begins ? "begins" : "ends");
    member->gone = fault->kind == DISK ? begins : member->gone;
    member->cut = fault->kind == CUT ? begins : member->cut;
    member->slow = fault->kind == LAGS ? begins : member->slow;
    if (!begins)
        return;
    member->log_gone |= fault->kind == LOG_GONE && member->edition && !run->restored;
    if (fault->kind == DISK)
        member->errors_us = world->now + (fault->b & 1 ? 20 * SIM_S : 0);
    if (fault->kind == SERVER && !world->node[fault->a].frozen)
        sim_engine_exit(world, (uint8_t)fault->a, i);
    if (fault->kind == COMMAND)
        command(world, i, fault->b);
    if (fault->kind == STRIKE) {
        world->family->strike_in = 1 + (unsigned)(fault->b % 4);
        run->late = fault->b >> 8 & 3;
    }
}

static void on_fault(struct sim_world *world, uint64_t index, uint64_t end)
{
    struct run *run = world->user;
    if (world->calm)
        return;
    if (index == SIM_STRIKE) {
        sim_family_strike(world, end, run->late);
        return;
    }
    if (!end)
        aim(world, &run->fault[index]);
    inject(world, &run->fault[index], !end);
}

static struct sim_fault draw_fault(struct sim_rng *rng)
{
    static const uint8_t kinds[] = {SIM_F_POWER,
                                    SIM_F_POWER,
                                    SIM_F_POWER,
                                    SIM_F_FREEZE,
                                    SIM_F_FREEZE,
                                    SIM_F_DAEMON,
                                    SIM_F_COROSYNC,
                                    SIM_F_PARTITION,
                                    SIM_F_PARTITION,
                                    SIM_F_LINK,
                                    SIM_F_MOOD,
                                    SIM_F_BLACKOUT,
                                    SIM_F_RING,
                                    SIM_F_CLOCK,
                                    SIM_F_SLOW,
                                    SIM_F_NETWORK,
                                    SIM_F_SWITCH,
                                    DISK,
                                    CUT,
                                    CUT,
                                    LAGS,
                                    LOG_GONE,
                                    SERVER,
                                    SERVER,
                                    RESTORED,
                                    RESTORED,
                                    COMMAND,
                                    COMMAND,
                                    COMMAND,
                                    COMMAND,
                                    STRIKE,
                                    STRIKE};
    struct sim_fault fault = {.kind = kinds[sim_between(rng, 0, sizeof(kinds) - 1)]};
    fault.a = sim_chance(rng, 400) ? 0 : sim_between(rng, 1, 4);
    fault.b = sim_random(rng) >> 16;
    fault.lasts = sim_between(rng, 50, sim_chance(rng, 500) ? 3000 : 16000) * SIM_MS;
    if (fault.kind == RESTORED) /* restoring and booting a host outlasts failure detection */
        fault.lasts += 2 * SIM_S;
    return fault;
}

static void begin(struct sim_world *world, struct run *run, uint64_t cluster)
{
    world->user = run;
    world->on_fault = on_fault;
    run->layout = draw_layout(cluster);
    run->restored = false;
    if (!world->trace && sim_saved_back(world, cluster + 1)) {
        *world->family = run->saved;
        return;
    }
    sim_replicated_boot(world, &run->layout, cluster);
    sim_replicated_build(world);
    run->saved = *world->family;
    if (!world->violation[0])
        sim_save(world, cluster + 1);
}

void sim_replicated_run(struct sim_world *world, uint64_t seed)
{
    static struct run run;
    struct sim_rng rng = {seed * 0xe7037ed1a0b428dbULL + 7};
    begin(world, &run, seed / SIM_FAMILY_ALIKE);
    world->rng.state = seed * 0x94d049bb133111ebULL + 1;
    uint64_t at = world->now, ends = at;
    uint64_t count = sim_between(&rng, 2, sim_chance(&rng, 800) ? 4 : SIM_FAMILY_FAULTS);
    uint64_t gap_ms = run.layout.witness_host ? 12000 : 5000; /* a tiebreak takes 7 s */
    for (unsigned f = 0; f < count; f++) {
        run.fault[f] = draw_fault(&rng);
        at += sim_between(&rng, 0, sim_chance(&rng, 600) ? 1500 : gap_ms) * SIM_MS;
        sim_at(world, at, SIM_EV_FAULT, 0, 0, f, 0);
        sim_at(world, at + run.fault[f].lasts, SIM_EV_FAULT, 0, 0, f, 1);
        ends = ends > at + run.fault[f].lasts ? ends : at + run.fault[f].lasts;
    }
    sim_run(world, ends);
    if (!world->violation[0])
        sim_replicated_finish(world);
}
