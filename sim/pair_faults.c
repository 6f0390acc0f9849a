/* pair_faults.c - random runs of two real clusters, and how they must end. */
#include "pair.h"

#include "core/replication/decide.h"

/* Beside those of fault.h. A fault's `a` selects the site and a node, and its `b` the rest. */
enum {
    SERVER = SIM_F_KINDS,
    SITE_OFF,
    NO_COROSYNC,
    NO_DIALING,
    LINK_CUT,
    UNREACHED,
    CUT,
    HAND_OVER,
    DEMOTE,
    PROMOTE,
    OFFLINE,
    RESTORE,
    UPGRADE,
    MAINTENANCE,
    KINDS
};

#define HOUR_MS 3600000
#define LAG_ROWS 10U
#define HUNTED_SEEDS 300U

static struct sim_pair pair;

static struct sim_side *other_than(const struct sim_side *side)
{
    return &pair.side[side == pair.side];
}

static const struct hf_state *state_of(const struct sim_side *side)
{
    return sim_member(side->world) == HF_NODE_NONE ? NULL : sim_state_of(side->world);
}

static void ask(const struct sim_side *side, enum hf_verb verb, uint16_t i)
{
    uint8_t n = sim_member(side->world);
    if (n == HF_NODE_NONE)
        return;
    sim_trace(side->world, "%s is asked: verb %u of %u", sim_node_name(side->world, n), verb, i);
    (void)sim_ask(side->world, n, verb, i, HF_NODE_NONE, NULL);
}

/* The command is refused while it can see the other site serve. */
static void promote(struct sim_side *side)
{
    const struct hf_state *state = state_of(side);
    if (!state || side->family.site.serves)
        return;
    uint16_t leader = hf_copy_leader(state, 0);
    if (!leader || !(side->standby ||
                     hf_site_is_awaited(side->world->node[sim_member(side->world)].core, leader)))
        return;
    side->family.site.chosen_us = side->world->now;
    side->replaced = side->down = false;
    sim_pair_doubt(&pair);
    sim_replicated_command(side->world, SIM_PROMOTE, leader, 0, true);
    side->family.member[leader].accepted &= side->standby || !pair.operation.replaced;
}

/* The administrator gives up the site's promotion. */
static void demote(struct sim_side *side)
{
    if (!state_of(side))
        return;
    side->later = side->last = false;
    side->demoted_us = side->world->now;
    side->world->force = true;
    ask(side, HF_VERB_DEMOTE, 0);
}

/* ---- Building ---- */

static void configure(struct sim_side *side, const struct sim_pair_plan *plan, unsigned s)
{
    struct sim_layout layout = plan->run.layout;
    struct sim_world *world = side->world;
    if (s)
        layout.members = plan->other_members;
    layout.preferred = (uint8_t)(layout.members - 1);
    layout.quorum &= layout.members > 2;
    layout.fourth_format = plan->old_site == s + 1;
    sim_replicated_boot(world, &layout, 2 * plan->run.cluster + s);
    *side = (struct sim_side){.world = world, .family = *world->family, .dials = true};
    world->family = &side->family;
    for (unsigned n = 0; n < world->nodes; n++)
        world->node[n].wall_shift_ms = plan->fast_site == s + 1 ? HOUR_MS : 0;
    side->family.site = (struct sim_site){.exists = true,
                                          .pair = &pair,
                                          .peer = &other_than(side)->family,
                                          .name = s ? "west" : "east",
                                          .old_format = layout.fourth_format};
    side->family.site_cut = true;
    struct hf_copies_spec *spec = &world->spec->instances[0].copies;
    (void)snprintf(spec->site, sizeof(spec->site), "10.88.0.100");
    spec->site_copy = s;
}

static bool has_caught_up(const struct sim_side *side, const struct hf_state *state)
{
    const struct sim_family *family = &side->family;
    const struct sim_side *other = other_than(side);
    const struct sim_log *source = &other->family.member[sim_pair_primary(other)].log;
    for (uint16_t i = 1; i < (uint16_t)family->count; i++) {
        const struct sim_log *log = &family->member[i].log;
        if (state->instances[i].phase != HF_ONLINE || !sim_log_within(log, source) ||
            !sim_server_runs(side->world, (uint8_t)(i - 1), i) ||
            sim_log_rows(log) + LAG_ROWS < sim_log_rows(source))
            return false;
    }
    return true;
}

static bool is_settled(void)
{
    for (struct sim_side *side = pair.side; side < pair.side + 2; side++) {
        const struct hf_state *state = state_of(side);
        if (!state || side->standby == other_than(side)->standby ||
            state->instances[0].copy.unsure || state->instances[0].copy.offered ||
            hf_operation_is_open(&state->operations[0]) ||
            !(side->standby ? has_caught_up(side, state) : sim_replicated_is_whole(side->world)))
            return false;
    }
    return true;
}

static bool is_silent(const struct sim_side *side)
{
    unsigned running = 0;
    for (uint16_t i = 1; i < (uint16_t)side->family.count; i++)
        running += sim_server_runs(side->world, (uint8_t)(i - 1), i);
    return 2 * running <= side->family.count - 1;
}

/* Does what `status` advises. An offer, and a wait for a standby that answers, end without help. */
static void administer(struct sim_side *side, bool overdue)
{
    const struct hf_state *state = state_of(side), *there = state_of(other_than(side));
    const struct sim_side *other = other_than(side);
    if (!state || !there)
        return;
    /* A promotion fails if the member's data was being rewound or copied. */
    bool broken = !side->standby && side->family.member[hf_copy_leader(state, 0)].half;
    sim_replicated_administer(side->world, overdue && broken && !sim_pair_primary(other));
    if (side->standby && side->family.site.serves && side->family.doubted &&
        !sim_wrongly_retained(side->world, state))
        ask(side, HF_VERB_RECOPY, 0);
    bool successor =
        side->later && side->last && !other->family.site.old_format && !is_silent(other);
    bool waits = overdue && !successor &&
                 hf_site_is_awaited(side->world->node[sim_member(side->world)].core,
                                    hf_copy_leader(state, 0));
    if ((broken || waits) && !other->standby && sim_pair_primary(other))
        demote(side);
    if (!overdue || sim_pair_primary(side) || sim_pair_primary(other))
        return;
    bool offered = state->instances[0].copy.offered; /* the newer site has accepted any other */
    bool newest = side->term > other->term || (side->term == other->term && side == pair.side);
    bool chosen = side->family.site.chosen_us || other->family.site.chosen_us;
    if (side->standby ? newest && (!offered || chosen || pair.operation.kind)
                      : is_silent(other) || (other->standby && !newest && chosen) ||
                            side->family.site.old_format || other->family.site.old_format)
        promote(side);
}

static void release_operation(void)
{
    const struct hf_state *state = pair.operating ? state_of(pair.operating) : NULL;
    if (pair.operation.replaced && pair.operating)
        sim_pair_doubt(&pair);
    if (!state || !state->operations[0].id || hf_operation_is_open(&state->operations[0]))
        return;
    for (uint16_t i = 0; i < (uint16_t)pair.operating->family.count; i++) {
        if (state->instances[i].part.flags & HF_PART_CLEANS)
            return;
    }
    pair.operating = NULL;
}

static void settle(void)
{
    struct sim_world *world = pair.side[0].world;
    for (unsigned second = 0; second < 400 && !world->violation[0]; second++) {
        uint64_t commits = pair.side[0].family.commits + pair.side[1].family.commits;
        for (unsigned s = 0; second % 5 == 4 && s < 2; s++)
            administer(&pair.side[s], second % 80 == 39 + 40 * s);
        sim_pair_pass(&pair, SIM_S);
        release_operation();
        if (is_settled() && pair.side[0].family.commits + pair.side[1].family.commits > commits)
            return;
    }
    for (unsigned s = 0; s < 2; s++) {
        const struct hf_state *state = state_of(&pair.side[s]);
        if (state && sim_wrongly_retained(pair.side[s].world, state))
            sim_violation(world, "I4: the sites do not settle: no cause to retain a member");
    }
    sim_violation(world, "I4: the sites do not settle");
}

static void build(struct sim_world *world, const struct sim_pair_plan *plan)
{
    static struct sim_world *second;
    static struct sim_pair saved;
    uint64_t key = plan->run.cluster + 1;
    second = second ? second : sim_world_new();
    second->coverage = world->coverage;
    second->trace = world->trace;
    second->trace_steps = world->trace_steps;
    second->hunting = world->hunting;
    if (!world->trace && saved.side[0].world == world && sim_saved_back(world, key) &&
        sim_saved_back(second, key)) {
        pair = saved;
        return;
    }
    pair = (struct sim_pair){.side = {{.world = world}, {.world = second}}};
    for (unsigned s = 0; s < 2; s++)
        configure(&pair.side[s], plan, s);
    for (unsigned s = 0; s < 2; s++) {
        if (!sim_apply(pair.side[s].world, pair.side[s].world->spec))
            sim_violation(world, "setup: the configuration was refused");
    }
    sim_run(world, second->now);
    settle();
    sim_pair_pass(&pair, 3 * SIM_S);
    for (unsigned s = 0; s < 2 && !world->violation[0]; s++) {
        pair.side[s].family.required = plan->run.layout.required;
        pair.side[s].family.doubted = 0;
        sim_save(pair.side[s].world, key);
    }
    saved = pair;
}

/* ---- Faults ---- */

static void operate(struct sim_side *side, uint8_t kind)
{
    if (pair.operation.kind || side->standby || sim_member(side->world) == HF_NODE_NONE ||
        side->family.site.old_format)
        return;
    pair.operation.kind = kind;
    pair.operating = side;
    sim_operation_prepare(side->world, &pair.operation);
    sim_operation_ask(
        side->world, &pair.operation, sim_member(side->world), HF_INSTANCE_NONE,
        (struct hf_operation_wish){.what = HF_OPERATION_START, .kind = kind, .count = 1});
}

static void command(struct sim_side *side, uint8_t kind)
{
    /* A switchover is refused unless both directions work, and the other site is a standby. */
    bool ready = side->dials && other_than(side)->dials && other_than(side)->standby &&
                 state_of(other_than(side)) &&
                 has_caught_up(other_than(side), state_of(other_than(side)));
    if (kind == HAND_OVER && ready)
        ask(side, HF_VERB_HAND_OVER, 0);
    if (kind == DEMOTE)
        demote(side);
    if (kind == PROMOTE)
        promote(side);
    if (kind == RESTORE || kind == UPGRADE)
        operate(side, kind == RESTORE ? HF_OPERATION_RESTORE : HF_OPERATION_UPGRADE);
}

static void disturb_all(struct sim_side *side, uint8_t kind, bool begins)
{
    struct sim_fault fault = {.kind = kind == SITE_OFF ? SIM_F_POWER : SIM_F_COROSYNC};
    for (; fault.a < side->world->nodes; fault.a++)
        (begins ? sim_fault_start : sim_fault_end)(side->world, &fault);
    side->down |= begins && kind == SITE_OFF;
    if (begins && kind == SITE_OFF)
        side->down_us = side->world->now;
}

static void inject(struct sim_side *side, const struct sim_fault *fault, bool begins)
{
    uint16_t i = (uint16_t)(fault->a + 1);
    if (fault->kind < SERVER) {
        (begins ? sim_fault_start : sim_fault_end)(side->world, fault);
        return;
    }
    sim_trace(side->world, "FAULT %u of member %u %s", fault->kind - SERVER, i,
              begins ? "begins" : "ends");
    if (fault->kind == SITE_OFF || fault->kind == NO_COROSYNC)
        disturb_all(side, fault->kind, begins);
    if (fault->kind == NO_DIALING || fault->kind == LINK_CUT)
        side->dials = !begins;
    if (fault->kind == LINK_CUT)
        other_than(side)->dials = !begins;
    if (fault->kind == UNREACHED)
        side->unreached = (uint8_t)(begins ? side->unreached | 1U << i : 0);
    if (fault->kind == CUT)
        side->family.member[i].cut = begins;
    if (fault->kind == OFFLINE)
        sim_replicated_command(side->world, begins ? SIM_OFFLINE : SIM_ONLINE, i, 0, true);
    if (fault->kind == MAINTENANCE)
        ask(side, begins ? HF_VERB_MAINTENANCE_ON : HF_VERB_MAINTENANCE_OFF, 0);
    if (begins && fault->kind == SERVER && !side->world->node[fault->a].frozen)
        sim_engine_exit(side->world, (uint8_t)fault->a, i);
    if (begins)
        command(side, fault->kind);
}

/* Even targets are at the site that was promoted last, and count from the leader's node. */
static struct sim_side *aim(struct sim_fault *fault)
{
    struct sim_side *side = &pair.side[(pair.side[1].term > pair.side[0].term) ^ (fault->a & 1)];
    const struct hf_state *state = state_of(side);
    uint16_t leader = state ? hf_copy_leader(state, 0) : 0;
    fault->a = (fault->a / 2 + (leader ? leader - 1U : 0)) % (side->family.count - 1);
    if (fault->kind == SIM_F_PARTITION)
        fault->b = sim_bit((unsigned)fault->a);
    return side;
}

static void run_plan(struct sim_world *world, const void *any)
{
    struct sim_pair_plan plan = *(const struct sim_pair_plan *)any;
    struct sim_side *struck[SIM_REPLICATED_FAULTS] = {0};
    build(world, &plan);
    for (unsigned s = 0; s < 2; s++)
        pair.side[s].world->rng.state = plan.run.delays + s;
    uint64_t begun = world->now;
    for (unsigned ended = 0; ended != sim_bit(plan.run.faults) - 1 && !world->violation[0];) {
        for (unsigned f = 0; f < plan.run.faults; f++) {
            struct sim_fault *fault = &plan.run.fault[f];
            if (!struck[f] && world->now >= begun + fault->at) {
                struck[f] = aim(fault);
                inject(struck[f], fault, true);
            } else if (struck[f] && !(ended >> f & 1) &&
                       world->now >= begun + fault->at + fault->lasts) {
                ended |= 1U << f;
                inject(struck[f], fault, false);
            }
        }
        sim_pair_pass(&pair, 50 * SIM_MS);
        release_operation();
    }
    for (unsigned s = 0; s < 2 && !world->violation[0]; s++) {
        sim_replicated_heal(pair.side[s].world);
        pair.side[s].dials = true;
        pair.side[s].unreached = 0;
    }
    /* Without an identity, an upgraded site stays incomparable until one site is set up again. */
    if (plan.old_site && pair.operation.kind == HF_OPERATION_UPGRADE)
        sim_pair_pass(&pair, 30 * SIM_S);
    else
        settle();
}

/* ---- Saved cases ---- */

static void describe(struct sim_case *c, void *any)
{
    static const struct sim_kind names[KINDS] = {
        [SERVER] = {.name = "kill-server"},
        [SITE_OFF] = {.name = "power-off-site"},
        [NO_COROSYNC] = {.name = "kill-all-corosyncs"},
        [NO_DIALING] = {.name = "block-outgoing"},
        [LINK_CUT] = {.name = "cut-link"},
        [UNREACHED] = {.name = "block-member"},
        [CUT] = {.name = "cut-replication"},
        [HAND_OVER] = {.name = "demote-switchover"},
        [DEMOTE] = {.name = "demote"},
        [PROMOTE] = {.name = "promote"},
        [OFFLINE] = {.name = "offline"},
        [RESTORE] = {.name = "restore"},
        [UPGRADE] = {.name = "upgrade-database"},
        [MAINTENANCE] = {.name = "maintenance"},
    };
    struct sim_pair_plan *plan = any;
    struct sim_replicated_plan *run = &plan->run;
    sim_replicated_describe_cluster(c, run);
    sim_case_required_line(c, "other-site");
    SIM_CASE_RANGE(c, "members", plan->other_members, 2, run->layout.nodes);
    SIM_CASE_RANGE(c, "site-with-format-4", plan->old_site, 0, 2);
    SIM_CASE_RANGE(c, "site-with-fast-clocks", plan->fast_site, 0, 2);
    if (run->layout.members < 2)
        sim_case_error(c, "'members' must be at least 2");
    run->faults = sim_case_events(c, run->fault, run->faults, SIM_REPLICATED_FAULTS, names, KINDS);
}

const struct sim_generator sim_pair_generator = {"pair", sizeof(struct sim_pair_plan),
                                                 offsetof(struct sim_pair_plan, run.delays),
                                                 describe, run_plan};

/* ---- Drawing ---- */

#define ONE_OF(rng, list) ((list)[sim_between(rng, 0, sizeof(list) - 1)])

static void add(struct sim_replicated_plan *run, struct sim_rng *rng, uint8_t kind, uint64_t target,
                uint64_t at)
{
    uint64_t most_ms = sim_chance(rng, 300) ? 3000 : 30000;
    if (run->faults < SIM_REPLICATED_FAULTS)
        run->fault[run->faults++] =
            (struct sim_fault){.kind = kind,
                               .a = target,
                               .b = sim_random(rng) >> 16,
                               .at = at,
                               .lasts = sim_between(rng, 50, most_ms) * SIM_MS};
}

/* Most promotions follow a fault that separates the sites, because the others are refused. */
void sim_pair_draw(void *any, uint64_t seed)
{
    static const uint8_t separations[] = {SITE_OFF, SITE_OFF, LINK_CUT,
                                          LINK_CUT, OFFLINE,  UNREACHED};
    static const uint8_t others[] = {
        SIM_F_POWER, SIM_F_FREEZE, SIM_F_PARTITION, SIM_F_DAEMON, SIM_F_DAEMON, SIM_F_COROSYNC,
        SERVER,      SITE_OFF,     NO_COROSYNC,     NO_COROSYNC,  NO_DIALING,   NO_DIALING,
        UNREACHED,   CUT,          HAND_OVER,       HAND_OVER,    HAND_OVER,    DEMOTE,
        PROMOTE,     OFFLINE,      RESTORE,         UPGRADE,      UPGRADE,      MAINTENANCE};
    struct sim_pair_plan *plan = any;
    uint64_t at = 0, cluster = seed / SIM_PAIR_ALIKE;
    struct sim_rng rng = {cluster * 0xd1342543de82ef95ULL + 13};
    *plan = (struct sim_pair_plan){.run = {.layout = {.nodes = 3}, .cluster = cluster}};
    plan->run.delays = seed * 0x94d049bb133111ebULL + 1;
    plan->run.layout.members = sim_chance(&rng, 800) ? 3 : 2;
    plan->run.layout.required = sim_chance(&rng, 700);
    plan->run.layout.quorum = sim_chance(&rng, 750);
    plan->other_members = sim_chance(&rng, 800) ? 3 : 2;
    plan->old_site = sim_chance(&rng, 200) ? (uint8_t)sim_between(&rng, 1, 2) : 0;
    plan->fast_site = (uint8_t)sim_between(&rng, 0, 2);
    rng.state = seed * 0xe7037ed1a0b428dbULL + 13;
    for (uint64_t left = sim_between(&rng, 2, 7); left; left--) {
        at += sim_between(&rng, 0, sim_chance(&rng, 500) ? 1500 : 10000) * SIM_MS;
        if (sim_chance(&rng, 300)) {
            add(&plan->run, &rng, ONE_OF(&rng, separations), 0, at);
            add(&plan->run, &rng, PROMOTE, 1, at += sim_between(&rng, 0, 2000) * SIM_MS);
        } else {
            uint64_t target = sim_between(&rng, 0, sim_chance(&rng, 600) ? 1 : 5);
            add(&plan->run, &rng, ONE_OF(&rng, others), target, at);
        }
    }
}

unsigned sim_pair_hunt(struct sim_world *world)
{
    struct sim_pair_plan plan;
    sim_saved_forget(world);
    for (uint64_t seed = 0; seed < HUNTED_SEEDS; seed++) {
        sim_pair_draw(&plan, seed);
        run_plan(world, &plan);
        if (world->violation[0]) {
            printf("     copies --pair --seed %llu: %s\n", (unsigned long long)seed,
                   world->violation);
            sim_case_report(world, &sim_pair_generator, &plan);
            return 1;
        }
    }
    return 0;
}
