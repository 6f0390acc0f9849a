/* replicated_faults.c - the cluster and the faults that a seed draws for a replicated instance. */
#include "replicated.h"

#include "core/hash.h"
#include "placement.h"

/* Beside those of fault.h. COMMAND is followed by the other values of enum sim_command. */
enum {
    DISK = SIM_F_KINDS,
    CUT,
    LAGS,
    LOG_GONE,
    SERVER,
    RESTORED,
    BY_HAND,
    JOURNALS,
    UPGRADE,
    STRIKE,
    DRIFT,
    COMMAND
};

#define BRANCH_FAULTS 2U
_Static_assert(SIM_FAMILY_FAULTS + BRANCH_FAULTS + 1 <= SIM_REPLICATED_FAULTS,
               "a branch fits in a plan");
#define PAIR_DECISIONS 6U
#define COMBINATIONS (1U << 20)

static const uint8_t kinds[] = {SIM_F_POWER, SIM_F_FREEZE,   SIM_F_PARTITION, CUT,
                                SERVER,      SIM_F_DAEMON,   SIM_F_COROSYNC,  SIM_F_LINK,
                                SIM_F_MOOD,  SIM_F_BLACKOUT, SIM_F_RING,      SIM_F_CLOCK,
                                SIM_F_SLOW,  SIM_F_NETWORK,  SIM_F_SWITCH,    DISK,
                                LAGS,        LOG_GONE,       RESTORED,        BY_HAND,
                                JOURNALS,    UPGRADE,        STRIKE};
#define COMMON_KINDS 5U /* the first ones are drawn more often */
#define KINDS (sizeof(kinds) + SIM_COMMANDS)

struct run {
    struct sim_replicated_plan plan;
    uint32_t decisions, novel; /* so far; and the first that led to a new combination of states */
    uint64_t order, ends;
    uint8_t late; /* the node that returns last after a strike */
};

/* The guarantees cover one damaged member, while another member is durably synchronized. */
static void damage(struct sim_world *world, const struct sim_fault *fault)
{
    const struct sim_family *family = world->family;
    uint16_t i = (uint16_t)(fault->a + 1);
    if (family->damaged || family->taken_offline || sim_member(world) == HF_NODE_NONE)
        return;
    if (fault->kind == RESTORED && sim_replicated_is_whole(world) && !family->reconfigured)
        sim_replicated_restore(world, i,
                               fault->b & 1 || !family->has_history ||
                                   world->now < world->changed_us + SIM_S);
    if (fault->kind == BY_HAND && !family->member[i].half &&
        hf_copy_leader(sim_state_of(world), 0) != i)
        sim_replicated_promote_by_hand(world, i);
}

static bool strikes_site(const struct sim_fault *fault)
{
    return fault->b >> 24 & 1 && (fault->kind == SIM_F_POWER || fault->kind == SIM_F_PARTITION ||
                                  fault->kind == SIM_F_FREEZE || fault->kind == SIM_F_NETWORK);
}

/* `a` counts nodes from the primary's when the fault begins. */
static void aim(struct sim_world *world, struct sim_fault *fault)
{
    struct run *run = world->user;
    const struct hf_state *state = sim_state_of(world);
    unsigned among = fault->kind < DISK ? world->nodes : run->plan.layout.members;
    fault->a = (fault->a + (state ? hf_copy_leader(state, 0) - 1U : 0)) % among;
    if (fault->kind == SIM_F_PARTITION && fault->b >> 12 & 3 &&
        !(run->plan.layout.sites && strikes_site(fault)))
        fault->b = sim_bit((unsigned)fault->a);
    /* The tiebreak cannot notice a pause during which the node's clock stops. */
    if (fault->kind == SIM_F_FREEZE && run->plan.layout.witness_host)
        fault->b = 0;
    if (fault->kind == RESTORED || fault->kind == BY_HAND) {
        damage(world, fault);
        fault->kind = SIM_F_POWER;
    }
}

/* Each node gets the new version at its next daemon start. */
static void upgrade(struct sim_world *world, uint8_t first, bool begins)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        const struct sim_node *node = &world->node[n];
        if (node->config.speaks == HF_FORMAT_NEWEST || (n == first) != begins)
            continue;
        sim_version(world, n, HF_FORMAT_NEWEST);
        sim_doubt_members(world); /* format 3 has not recorded its promotions */
        if (node->daemon && !node->frozen) {
            sim_daemon_kill(world, n);
            sim_daemon_start(world, n);
        }
    }
}

static void inject(struct sim_world *world, const struct sim_fault *fault, bool begins)
{
    struct run *run = world->user;
    uint16_t i = (uint16_t)(fault->a + 1);
    struct sim_member *member = &world->family->member[i];
    if (run->plan.layout.sites && strikes_site(fault)) {
        sim_zones_fault(world, *fault, begins);
        return;
    }
    if (fault->kind < DISK) {
        (begins ? sim_fault_start : sim_fault_end)(world, fault);
        return;
    }
    sim_trace(world, "FAULT %u of member %u %s", fault->kind - DISK, i, begins ? "begins" : "ends");
    member->gone = fault->kind == DISK ? begins : member->gone;
    bool *const breaks[] = {&member->cut, &member->cut, &member->blocked, &member->hung};
    if (fault->kind == CUT)
        *breaks[fault->b >> 20 & 3] = begins;
    member->slow = fault->kind == LAGS ? begins : member->slow;
    if (fault->kind >= COMMAND)
        sim_replicated_command(world, (enum sim_command)(fault->kind - COMMAND), i, fault->b,
                               begins);
    if (fault->kind == UPGRADE)
        upgrade(world, (uint8_t)fault->a, begins);
    if (!begins)
        return;
    member->log_gone |= fault->kind == LOG_GONE && member->edition && !world->family->damaged;
    for (uint16_t k = 1; fault->kind == DRIFT && k < (uint16_t)world->family->count; k++) {
        if (k == i || fault->b >> k & 1)
            sim_drift_begin(world, k, fault->b >> (8 + 2 * k) & 3 ? SIM_CONFLICTS : SIM_SKIPS);
    }
    if (fault->kind == DISK)
        member->errors_us = world->now + (fault->b & 1 ? 20 * SIM_S : 0);
    if (fault->kind == SERVER && !world->node[fault->a].frozen)
        sim_engine_exit(world, (uint8_t)fault->a, i);
    for (unsigned n = 0; fault->kind == JOURNALS && n < world->nodes; n++) {
        if (n != fault->a && world->node[n].journal.busy_until < world->now + fault->lasts)
            world->node[n].journal.busy_until = world->now + fault->lasts;
    }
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
    world->family->faults += !end;
    if (index == SIM_STRIKE) {
        sim_family_strike(world, end, run->late);
        return;
    }
    if (!end)
        aim(world, &run->plan.fault[index]);
    inject(world, &run->plan.fault[index], !end);
}

static void schedule(struct sim_world *world, struct run *run, unsigned f, uint64_t at)
{
    struct sim_fault *fault = &run->plan.fault[f];
    if (fault->kind == RESTORED || fault->kind == BY_HAND) /* this outlasts failure detection */
        fault->lasts += 2 * SIM_S;
    sim_at(world, at, SIM_EV_FAULT, 0, 0, f, 0);
    sim_at(world, at + fault->lasts, SIM_EV_FAULT, 0, 0, f, 1);
    run->ends = run->ends > at + fault->lasts ? run->ends : at + fault->lasts;
}

/* The sum does not depend on the order of the members. */
static bool is_new_combination(const struct sim_world *world, const struct hf_state *state)
{
    static bool reached[COMBINATIONS];
    uint64_t sum = state->instances[0].copy.slack;
    for (unsigned i = 1; i < world->family->count; i++) {
        const struct hf_copy_state *copy = &state->instances[i].copy;
        const uint8_t facts[] = {copy->role, copy->stand, copy->turn, copy->data,
                                 copy->history.unproved};
        sum += hf_hash(0, facts, sizeof(facts));
    }
    bool known = reached[sum % COMBINATIONS];
    reached[sum % COMBINATIONS] = true;
    return !known;
}

void sim_replicated_trace_rule(struct sim_world *world, const struct hf_state *state)
{
    static const char *const stands[HF_STANDS] = {"out",     "named", "safe",
                                                  "leaving", "added", "released"};
    char text[SIM_TEXT] = "";
    for (unsigned i = 1, used = 0; world->trace && i < world->family->count; i++) {
        const struct hf_copy_state *copy = &state->instances[i].copy;
        used += (unsigned)snprintf(text + used, sizeof(text) - used, "; %s %s, %u rows",
                                   hf_copy_role_word(copy->role), stands[copy->stand],
                                   sim_log_rows(&world->family->member[i].log));
    }
    const struct hf_copies_spec *spec = &state->spec.instances[0].copies;
    sim_trace(world, "RULE required %u, preferred %u, slack %u%s", spec->required, spec->preferred,
              state->instances[0].copy.slack, text);
}

/* A triggered fault begins while the decision is being delivered, synced or carried out. */
static void on_record(struct sim_world *world, const struct hf_state *state)
{
    struct run *run = world->user;
    if (state->instances[0].copy.order <= run->order)
        return;
    if (run->plan.layout.single_ack)
        sim_single_check_decision(world, state);
    run->order = state->instances[0].copy.order;
    run->decisions++;
    sim_replicated_trace_rule(world, state);
    for (unsigned i = 1; i < world->family->count; i++) { /* the promoted server may never start */
        uint16_t code = state->instances[i].reason.code;
        if (code == HF_REASON_PROMOTED_UNPROVED || code == HF_REASON_PROMOTED_UNSAFE ||
            code == HF_REASON_PROMOTED_CONFLICT)
            sim_doubt_members(world);
    }
    if (world->calm)
        return;
    if (is_new_combination(world, state) && !run->novel)
        run->novel = run->decisions;
    for (unsigned f = 0; f < run->plan.faults; f++) {
        if (run->plan.fault[f].decision == run->decisions)
            schedule(world, run, f, world->now + (UINT64_C(1) << sim_between(&world->rng, 5, 18)));
    }
}

static struct run *begin(struct sim_world *world, const struct sim_replicated_plan *plan)
{
    static struct run run;
    static struct sim_family saved;
    uint64_t cluster = plan->cluster;
    run = (struct run){.plan = *plan};
    world->user = &run;
    world->on_fault = on_fault;
    if (!world->trace && sim_saved_back(world, cluster + 1)) {
        *world->family = saved;
    } else {
        sim_replicated_boot(world, &plan->layout, cluster);
        sim_replicated_build(world);
        saved = *world->family;
        if (!world->violation[0])
            sim_save(world, cluster + 1);
    }
    run.order = hf_core_state(world->node[0].core)->instances[0].copy.order;
    world->family->on_record = on_record;
    world->family->own_network = plan->own_network;
    world->family->hurry = plan->hurry;
    world->rng.state = plan->delays;
    return &run;
}

/* Whether the commit rule can be met without member i. */
static bool others_can_confirm(const struct hf_state *state, unsigned members, uint16_t i)
{
    unsigned others = 0;
    for (uint16_t other = 1; other <= (uint16_t)members; other++)
        others += other != i && other != hf_copy_leader(state, 0) &&
                  state->instances[other].copy.role == HF_COPY_FOLLOWS &&
                  hf_copy_may_be_awaited(state, other);
    return others >= state->spec.instances[0].copies.required;
}

/* Tests the rule and the roles that the run has ended with. If the primary changes meanwhile, its
 * successor has the same time, and the administrator rebuilds members that had to be retained. */
static void cut_off_permanently(struct sim_world *world, const struct sim_replicated_plan *plan)
{
    struct sim_family *family = world->family;
    uint16_t i = plan->cut_off, primary = hf_copy_leader(sim_state_of(world), 0);
    if (i == primary || !others_can_confirm(sim_state_of(world), plan->layout.members, i))
        return;
    family->member[i].cut = true;
    if (plan->fails_over)
        sim_engine_exit(world, (uint8_t)(primary - 1), primary);
    sim_replicated_pass(world, 8 * SIM_S);
    uint64_t commits = family->commits;
    uint32_t term = sim_state_of(world)->instances[0].copy.term;
    for (unsigned second = 0, left = 60; left && second < 300 && family->commits < commits + 10;
         second++) {
        if (second % 5 == 4)
            sim_replicated_administer(world, false);
        sim_replicated_pass(world, SIM_S);
        const struct hf_state *state = sim_state_of(world);
        left = state && state->instances[0].copy.term != term ? 60 : left - 1;
        term = state ? state->instances[0].copy.term : term;
    }
    if (family->commits < commits + 10 &&
        (!sim_state_of(world) || others_can_confirm(sim_state_of(world), plan->layout.members, i)))
        sim_violation(world, "I15: commits wait for member %u although others could confirm", i);
}

/* A fault that is noticed late can unsettle the cluster once more. */
static void lose_site(struct sim_world *world, const struct sim_replicated_plan *plan)
{
    sim_replicated_pass(world, 10 * SIM_S);
    sim_replicated_finish(world);
    if (!world->violation[0])
        sim_zones_lose_site(world, plan->lost_site - 1,
                            plan->isolated ? SIM_F_PARTITION : SIM_F_POWER);
}

uint64_t sim_replicated_run(struct sim_world *world, const struct sim_replicated_plan *plan)
{
    struct run *run = begin(world, plan);
    for (unsigned f = 0; f < plan->faults; f++) {
        if (!plan->fault[f].decision)
            schedule(world, run, f, world->now + plan->fault[f].at);
    }
    while (world->now < run->ends + plan->after_us && !world->violation[0])
        sim_replicated_pass(world, 100 * SIM_MS);
    if (!world->violation[0] && plan->survivor)
        sim_replicated_lose_majority(world, plan->survivor);
    if (!world->violation[0])
        sim_replicated_finish(world);
    if (!world->violation[0] && plan->lost_site)
        lose_site(world, plan);
    if (!world->violation[0] && plan->cut_off)
        cut_off_permanently(world, plan);
    return (uint64_t)run->novel * SIM_BRANCHES;
}

/* ---- Saved cases ---- */

static void describe(struct sim_case *c, void *any)
{
    static const struct sim_kind names[COMMAND + SIM_COMMANDS] = {
        [DISK] = {.name = "lose-disk"},
        [CUT] = {.name = "cut-replication"},
        [LAGS] = {.name = "lag"},
        [LOG_GONE] = {.name = "lose-wal"},
        [SERVER] = {.name = "kill-server"},
        [RESTORED] = {.name = "restore-snapshot"},
        [BY_HAND] = {.name = "promote-by-hand"},
        [JOURNALS] = {.name = "stall-journals"},
        [UPGRADE] = {.name = "upgrade-cluster"},
        [STRIKE] = {.name = "power-off-all-in-step"},
        [DRIFT] = {.name = "drift"},
        SIM_COMMAND_KINDS(COMMAND),
    };
    struct sim_replicated_plan *plan = any;
    sim_replicated_describe_cluster(c, plan);
    if (plan->layout.members < 2)
        sim_case_error(c, "'members' must be at least 2");
    SIM_CASE_FIELD(c, "replication-network", plan->own_network);
    plan->faults = sim_case_events(c, plan->fault, plan->faults, SIM_REPLICATED_FAULTS, names,
                                   SIM_COUNT(names));
    sim_case_required_line(c, "end");
    SIM_CASE_FIELD(c, "after-us", plan->after_us);
    SIM_CASE_RANGE(c, "only-survivor", plan->survivor, 0, plan->layout.members);
    SIM_CASE_RANGE(c, "lose-site-of", plan->lost_site, 0,
                   plan->layout.sites ? plan->layout.nodes : 0);
    SIM_CASE_FIELD(c, "by-isolation", plan->isolated);
    SIM_CASE_RANGE(c, "cut-off", plan->cut_off, 0, plan->layout.members);
    SIM_CASE_FIELD(c, "then-kill-primary", plan->fails_over);
}

static void run_case(struct sim_world *world, const void *plan)
{
    (void)sim_replicated_run(world, plan);
}

const struct sim_generator sim_replicated_generator = {
    "replicated", sizeof(struct sim_replicated_plan), offsetof(struct sim_replicated_plan, delays),
    describe, run_case};

/* ---- Drawing ---- */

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
    layout.old_format = sim_chance(&rng, 100);
    if (cluster >= SIM_PLACEMENT_SEEDS / SIM_FAMILY_ALIKE && !layout.old_format)
        layout.rule = (uint8_t)(1 + cluster % 2);
    if (layout.old_format || layout.members < 3)
        return layout;
    layout.quorum = sim_chance(&rng, 750);
    if (sim_chance(&rng, 100))
        layout.never_promoted = (uint8_t)sim_between(&rng, 1, layout.members);
    else if (sim_chance(&rng, 100) && layout.required + 1 < layout.members)
        layout.asynchronous = (uint8_t)sim_between(&rng, 1, layout.members);
    return layout;
}

static uint8_t kind_of(uint64_t number)
{
    return number < sizeof(kinds) ? kinds[number] : (uint8_t)(COMMAND + number - sizeof(kinds));
}

static struct sim_fault draw_fault(struct sim_rng *rng, uint64_t enabled)
{
    uint64_t number = 0;
    do
        number = sim_between(rng, 0, (sim_chance(rng, 250) ? COMMON_KINDS : KINDS) - 1);
    while (!(enabled >> number & 1));
    struct sim_fault fault = {.kind = kind_of(number)};
    fault.a = sim_chance(rng, 400) ? 0 : sim_between(rng, 1, 4);
    fault.b = sim_random(rng) >> 16;
    fault.lasts = sim_between(rng, 50, sim_chance(rng, 500) ? 3000 : 16000) * SIM_MS;
    return fault;
}

static struct sim_layout layout_of(uint64_t seed)
{
    uint64_t cluster = seed / SIM_FAMILY_ALIKE;
    if (seed >= SIM_SINGLE_SEEDS && seed < 2 * SIM_SINGLE_SEEDS)
        return sim_single_layout(cluster);
    return seed >= SIM_ZONE_SEEDS ? sim_zones_layout(cluster) : draw_layout(cluster);
}

static void draw_faults(struct sim_replicated_plan *plan, struct sim_rng *rng)
{
    uint64_t at = 0, enabled = UINT64_MAX;
    uint64_t gap_ms = plan->layout.witness_host ? 12000 : 5000; /* a tiebreak takes 7 s */
    plan->faults = (unsigned)sim_between(rng, 2, sim_chance(rng, 600) ? 4 : SIM_FAMILY_FAULTS);
    for (uint64_t halvings = sim_between(rng, 0, 3); halvings; halvings--)
        enabled &= sim_random(rng) | 1;
    for (unsigned f = 0; f < plan->faults; f++) {
        struct sim_fault *fault = &plan->fault[f];
        *fault = draw_fault(rng, enabled);
        if (plan->layout.sites && sim_chance(rng, 300)) {
            fault->kind = sim_chance(rng, 500) ? SIM_F_POWER : SIM_F_PARTITION;
            fault->b |= 1U << 24;
        }
        if (f && sim_chance(rng, 350))
            fault->decision = (uint32_t)sim_between(rng, 1, UINT64_C(4) * f);
        else
            fault->at = at += sim_between(rng, 0, sim_chance(rng, 600) ? 1500 : gap_ms) * SIM_MS;
    }
}

/* A drift matters only just before another fault, which in every second run hits the primary. */
static void draw_drift(struct sim_replicated_plan *plan, uint64_t seed)
{
    struct sim_rng rng = {seed * 0xbf58476d1ce4e5b9ULL + 3};
    if (!sim_chance(&rng, 150) || plan->layout.old_format)
        return;
    for (unsigned f = 0; f < plan->faults; f++)
        plan->fault[f].at += plan->fault[f].decision ? 0 : SIM_S;
    if (sim_chance(&rng, 500)) {
        plan->fault[0].kind = sim_chance(&rng, 500) ? SERVER : SIM_F_POWER;
        plan->fault[0].a = 0;
    }
    struct sim_fault *drift = &plan->fault[plan->faults++];
    *drift = (struct sim_fault){.kind = DRIFT, .lasts = SIM_MS};
    drift->a = sim_between(&rng, 1, 4);
    drift->b = sim_random(&rng) >> 16;
    drift->at = plan->fault[0].at - sim_between(&rng, 0, 1000) * SIM_MS;
}

void sim_replicated_draw(struct sim_replicated_plan *plan, uint64_t seed, uint64_t branch)
{
    struct sim_rng rng = {seed * 0xe7037ed1a0b428dbULL + 7};
    struct sim_layout *layout = &plan->layout;
    *plan = (struct sim_replicated_plan){.layout = layout_of(seed),
                                         .cluster = seed / SIM_FAMILY_ALIKE,
                                         .delays = seed * 0x94d049bb133111ebULL + 1,
                                         .after_us = seed % 2 * 3 * SIM_S};
    layout->watchdog = plan->cluster % 3 == 2;
    layout->prepares = !layout->old_format && plan->cluster % 4 != 0;
    draw_faults(plan, &rng);
    draw_drift(plan, seed);
    bool forced = sim_chance(&rng, 40) && layout->nodes > 2;
    plan->own_network = seed % 5 == 1 && !forced;
    rng.state += branch * 0x9fb21c651e98df25ULL;
    for (unsigned f = 0; branch && f < BRANCH_FAULTS; f++) {
        plan->fault[plan->faults] = draw_fault(&rng, UINT64_MAX);
        plan->fault[plan->faults++].decision = (uint32_t)(branch / SIM_BRANCHES + f);
    }
    if (forced && !layout->old_format)
        plan->survivor = (uint8_t)sim_between(&rng, 1, layout->members);
    if (layout->sites && !forced && sim_chance(&rng, 300)) {
        plan->lost_site = (uint8_t)sim_between(&rng, 1, layout->nodes);
        plan->isolated = !sim_chance(&rng, 500);
    }
    if (!layout->sites && sim_chance(&rng, layout->single_ack ? 400 : 100))
        plan->cut_off = (uint8_t)sim_between(&rng, 1, layout->members);
    plan->fails_over = plan->cut_off && sim_chance(&rng, 500);
}

bool sim_replicated_pair(void *any, uint64_t number)
{
    struct sim_replicated_plan *plan = any;
    struct sim_rng rng = {number * 0x94d049bb133111ebULL + 1};
    uint64_t rest = number / PAIR_DECISIONS;
    *plan = (struct sim_replicated_plan){
        .layout = {.nodes = 3, .members = 3, .required = 1, .preferred = 2, .quorum = true},
        .faults = 2,
        .after_us = 5 * SIM_S};
    for (unsigned f = 2; f-- > 0; rest /= 3 * KINDS)
        plan->fault[f] = (struct sim_fault){.kind = kind_of(rest % KINDS),
                                            .a = rest / KINDS % 3,
                                            .b = sim_random(&rng) >> 16,
                                            .lasts = 7 * SIM_S};
    plan->fault[1].decision = (uint32_t)(1 + number % PAIR_DECISIONS);
    plan->delays = rng.state;
    return number < PAIR_DECISIONS * (3 * KINDS) * (2 * KINDS);
}

unsigned sim_replicated_hunt(struct sim_world *world, uint64_t first, unsigned seeds)
{
    sim_saved_forget(world);
    for (unsigned k = 0; k < seeds; k++) {
        uint64_t seed = first + (uint64_t)k / 16 * SIM_FAMILY_ALIKE + k % 16;
        struct sim_replicated_plan plan;
        sim_replicated_draw(&plan, seed, 0);
        (void)sim_replicated_run(world, &plan);
        if (world->violation[0]) {
            printf("     copies --replicated --seed %llu: %s\n", (unsigned long long)seed,
                   world->violation);
            sim_case_report(world, &sim_replicated_generator, &plan);
            return k + 1;
        }
    }
    return 0;
}
