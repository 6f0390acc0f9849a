/* standby_faults.c - random runs of a replicated instance with a second site, and how they must
 * end. */
#include "standby.h"

#include "core/maintenance.h"

/* Beside those of fault.h. SITE is followed by the other values of enum sim_site_event. */
enum {
    CUT = SIM_F_KINDS,
    LAGS,
    SERVER,
    DISKS,
    MAJORITY,
    JOURNALS,
    STRIKE,
    SITE_CUT,
    HAND_OVER,
    DEMOTE,
    REJOIN,
    COMMAND,
    SITE = COMMAND + SIM_COMMANDS
};

#define FAULTS_MAX 8U
#define LAG_ROWS 10U
#define INTERRUPTED_DECISIONS 14U

static const uint8_t node_faults[] = {SIM_F_POWER,    SIM_F_FREEZE, SIM_F_PARTITION, SIM_F_DAEMON,
                                      SIM_F_COROSYNC, SERVER,       SIM_F_BLACKOUT,  STRIKE,
                                      SITE_CUT,       MAJORITY};
static const uint8_t other_faults[] = {
    SIM_F_LINK, SIM_F_MOOD, SIM_F_RING, SIM_F_SLOW, SIM_F_NETWORK, CUT, LAGS, DISKS, JOURNALS};
static const uint8_t site_commands[] = {
    HAND_OVER, HAND_OVER, SITE + SIM_SITE_OFFERS, SITE + SIM_SITE_OFFERS, DEMOTE, REJOIN};

struct run {
    struct sim_replicated_plan plan;
    uint32_t decisions;
    uint64_t index, ends;
    uint8_t late; /* the node that returns last after a strike */
};

static void ask(struct sim_world *world, enum hf_verb verb)
{
    uint8_t n = sim_member(world);
    if (n == HF_NODE_NONE)
        return;
    sim_trace(world, "%s is asked: verb %u of the instance", sim_node_name(world, n), verb);
    (void)sim_ask(world, n, verb, 0, HF_NODE_NONE, NULL);
}

static void promote(struct sim_world *world, uint16_t i)
{
    if (sim_member(world) == HF_NODE_NONE ||
        (world->family->site.serves && !hf_copy_is_standby(sim_state_of(world), 0)))
        return;
    sim_site_choose(world);
    sim_replicated_command(world, SIM_PROMOTE, i, 0, true);
}

/* ---- The end of a run ---- */

static bool has_caught_up(struct sim_world *world, const struct hf_state *state)
{
    struct sim_family *family = world->family;
    const struct sim_log *source = &sim_other_site(family)->log;
    unsigned leaders = 0;
    for (uint16_t i = 1; i < (uint16_t)family->count; i++) {
        const struct sim_log *log = &family->member[i].log;
        if (state->instances[i].phase != HF_ONLINE ||
            !sim_server_runs(world, (uint8_t)(i - 1), i) || !sim_log_within(log, source) ||
            sim_log_rows(log) + LAG_ROWS < sim_log_rows(source) ||
            state->instances[i].copy.stand != HF_STAND_OUT)
            return false;
        leaders += family->server[i - 1][i].site.leads;
    }
    return leaders == 1;
}

bool sim_standby_is_settled(struct sim_world *world)
{
    const struct sim_site *site = &world->family->site;
    if (sim_member(world) == HF_NODE_NONE)
        return false;
    const struct hf_state *state = sim_state_of(world);
    const struct hf_copy_state *root = &state->instances[0].copy;
    if (root->unsure || root->offered || site->accepts_us)
        return false;
    if (!root->standby)
        return !site->newest && sim_replicated_is_whole(world);
    return site->serves && !hf_in_maintenance(state, 0) && state->patch.state != HF_PATCH_RUNNING &&
           has_caught_up(world, state);
}

/* A switchover must finish without help, unless the run has removed the member with the last
 * commits. Retained data is given up only if the run gave a reason to retain it. */
static void administer(struct sim_world *world, bool overdue)
{
    struct sim_family *family = world->family;
    if (sim_member(world) == HF_NODE_NONE)
        return;
    const struct hf_state *state = sim_state_of(world);
    const struct hf_copy_state *root = &state->instances[0].copy;
    if (overdue && family->damaged)
        sim_site_choose(world);
    sim_replicated_administer(world, overdue);
    if (root->standby && family->doubted && !sim_wrongly_retained(world, state))
        ask(world, HF_VERB_RECOPY);
    bool abandoned = !root->offered || (overdue && family->reconfigured);
    if (!family->site.serves && !family->site.offers && !family->site.newest && root->standby &&
        abandoned && (family->site.chosen_us || root->offered))
        promote(world, hf_copy_leader(state, 0));
    else if ((root->standby || root->unsure) && family->site.newest && overdue)
        family->site.chosen_us = 0; /* that command was refused or lost */
    sim_site_happens(world, SIM_SITE_PROMOTED);
}

static void settle(struct sim_world *world)
{
    struct sim_family *family = world->family;
    for (unsigned second = 0; second < 300 && !world->violation[0]; second++) {
        uint64_t commits = family->commits;
        if (second % 5 == 4)
            administer(world, second >= 99 && second % 50 == 49);
        sim_replicated_pass(world, SIM_S);
        if (sim_standby_is_settled(world) && (family->site.serves || family->commits > commits))
            return;
    }
    sim_replicated_give_up(world, "I4: the sites do not settle");
}

void sim_standby_finish(struct sim_world *world)
{
    sim_replicated_heal(world);
    world->family->site_cut = false;
    settle(world);
}

/* The first primary is created before the other site exists. */
void sim_standby_build(struct sim_world *world, const struct sim_layout *layout, uint64_t seed)
{
    bool standby = layout->standby;
    sim_replicated_boot(world, layout, seed);
    struct sim_family *family = world->family;
    struct hf_copies_spec *spec = &world->spec->instances[0].copies;
    (void)snprintf(spec->site, sizeof(spec->site), "10.88.0.100");
    spec->site_copy = standby;
    family->site = (struct sim_site){
        .exists = true, .newest = standby, .partner = layout->unlisted ? HF_SITE_ANONYMOUS : 0};
    family->site_cut = !standby;
    if (standby)
        sim_site_happens(world, SIM_SITE_PROMOTED);
    if (!sim_apply(world, world->spec))
        sim_violation(world, "setup: the configuration was refused");
    settle(world);
    family->site_cut = false;
    sim_run(world, world->now + 3 * SIM_S);
    family->required = layout->required;
    family->doubted = 0;
    sim_zones_note(world);
}

/* ---- Faults ---- */

static void disturb_all(struct sim_world *world, const struct sim_fault *fault, bool begins)
{
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        struct sim_journal *journal = &world->node[n].journal;
        if (fault->kind == DISKS && n + 1U < world->family->count)
            world->family->member[n + 1].gone = begins;
        if (fault->kind == MAJORITY && n != fault->a)
            (begins ? sim_power_off : sim_power_on)(world, n);
        if (fault->kind == JOURNALS && n != fault->a && begins &&
            journal->busy_until < world->now + fault->lasts)
            journal->busy_until = world->now + fault->lasts;
    }
}

static void command(struct sim_world *world, const struct sim_fault *fault, bool begins)
{
    uint16_t i = (uint16_t)(fault->a + 1);
    if (fault->kind != COMMAND + SIM_PROMOTE)
        sim_replicated_command(world, (enum sim_command)(fault->kind - COMMAND), i, fault->b,
                               begins);
    else if (begins)
        promote(world, i);
}

static void inject(struct sim_world *world, const struct sim_fault *fault, bool begins)
{
    static const enum hf_verb verbs[] = {HF_VERB_HAND_OVER, HF_VERB_DEMOTE, HF_VERB_RECOPY};
    struct sim_family *family = world->family;
    if (fault->kind < CUT) {
        (begins ? sim_fault_start : sim_fault_end)(world, fault);
        return;
    }
    struct sim_member *member = &family->member[fault->a + 1];
    sim_trace(world, "FAULT %u of member %u %s", fault->kind - CUT, (unsigned)fault->a + 1,
              begins ? "begins" : "ends");
    member->cut = fault->kind == CUT ? begins : member->cut;
    member->slow = fault->kind == LAGS ? begins : member->slow;
    family->site_cut = fault->kind == SITE_CUT ? begins : family->site_cut;
    disturb_all(world, fault, begins);
    if (fault->kind >= COMMAND && fault->kind < SITE)
        command(world, fault, begins);
    if (!begins)
        return;
    if (fault->kind == SERVER && !world->node[fault->a].frozen)
        sim_engine_exit(world, (uint8_t)fault->a, (uint16_t)(fault->a + 1));
    if (fault->kind == STRIKE) {
        ((struct run *)world->user)->late = fault->b & 3;
        sim_family_strike(world, 0, 0);
    }
    if (fault->kind >= HAND_OVER && fault->kind <= REJOIN)
        ask(world, verbs[fault->kind - HAND_OVER]);
    if (fault->kind >= SITE)
        sim_site_happens(world, (enum sim_site_event)(fault->kind - SITE));
}

/* `a` counts nodes from the leader's when the fault begins. */
static void aim(const struct sim_world *world, const struct run *run, struct sim_fault *fault)
{
    const struct hf_state *state = sim_state_of(world);
    uint16_t leader = state ? hf_copy_leader(state, 0) : 0;
    fault->a = (fault->a + (leader ? leader - 1U : 0)) %
               (fault->kind < CUT ? world->nodes : run->plan.layout.members);
    if (fault->kind == SIM_F_PARTITION)
        fault->b = sim_bit((unsigned)fault->a);
    /* The tiebreak cannot notice a pause during which the node's clock stops. */
    if (fault->kind == SIM_F_FREEZE && run->plan.layout.witness_host)
        fault->b = 0;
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
        aim(world, run, &run->plan.fault[index]);
    inject(world, &run->plan.fault[index], !end);
}

static void schedule(struct sim_world *world, struct run *run, unsigned f, uint64_t at)
{
    uint64_t end = at + (run->plan.fault[f].kind == STRIKE ? 15 * SIM_S : run->plan.fault[f].lasts);
    sim_at(world, at, SIM_EV_FAULT, 0, 0, f, 0);
    sim_at(world, end, SIM_EV_FAULT, 0, 0, f, 1);
    run->ends = run->ends > end ? run->ends : end;
}

/* A triggered fault begins while the decision is being delivered, synced or carried out. */
static void on_record(struct sim_world *world, const struct hf_state *state)
{
    struct run *run = world->user;
    for (unsigned i = 1; i < world->family->count; i++) { /* the promoted server may never start */
        uint16_t code = state->instances[i].reason.code;
        if (code == HF_REASON_PROMOTED_UNPROVED || code == HF_REASON_PROMOTED_UNSAFE ||
            code == HF_REASON_SITE_PROMOTED)
            sim_doubt_members(world);
    }
    if (state->index <= run->index || world->calm)
        return;
    run->index = state->index;
    run->decisions++;
    for (unsigned f = 0; f < run->plan.faults; f++) {
        if (run->plan.fault[f].decision == run->decisions)
            schedule(world, run, f, world->now + (UINT64_C(1) << sim_between(&world->rng, 5, 18)));
    }
}

/* ---- Runs ---- */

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
        sim_standby_build(world, &plan->layout, cluster);
        saved = *world->family;
        if (!world->violation[0])
            sim_save(world, cluster + 1);
    }
    run.index = hf_core_state(world->node[0].core)->index;
    world->family->on_record = on_record;
    world->family->site.rescues = plan->rescues;
    world->rng.state = plan->delays;
    return &run;
}

static void run_plan(struct sim_world *world, const void *any)
{
    const struct sim_replicated_plan *plan = any;
    struct run *run = begin(world, plan);
    for (unsigned f = 0; f < plan->faults; f++) {
        if (!plan->fault[f].decision)
            schedule(world, run, f, world->now + plan->fault[f].at);
    }
    while (world->now < run->ends + plan->after_us && !world->violation[0])
        sim_replicated_pass(world, 100 * SIM_MS);
    if (!world->violation[0] && plan->survivor) {
        world->family->site_cut = plan->site_cut;
        sim_site_choose(world);
        sim_replicated_lose_majority(world, plan->survivor);
    }
    if (!world->violation[0])
        sim_standby_finish(world);
}

/* ---- Saved cases ---- */

static void describe(struct sim_case *c, void *any)
{
    static const struct sim_kind names[SITE + SIM_SITE_EVENTS] = {
        [CUT] = {.name = "cut-replication"},
        [LAGS] = {.name = "lag"},
        [SERVER] = {.name = "kill-server"},
        [DISKS] = {.name = "lose-all-disks"},
        [MAJORITY] = {.name = "power-off-others"},
        [JOURNALS] = {.name = "stall-journals"},
        [STRIKE] = {.name = "power-off-all-late-return"},
        [SITE_CUT] = {.name = "cut-other-site"},
        [HAND_OVER] = {.name = "demote-switchover"},
        [DEMOTE] = {.name = "demote"},
        [REJOIN] = {.name = "recopy-instance"},
        SIM_COMMAND_KINDS(COMMAND),
        [SITE + SIM_SITE_FAILS_OVER] = {.name = "other-site-fails-over"},
        [SITE + SIM_SITE_LOSES_ROWS] = {.name = "other-site-loses-rows"},
        [SITE + SIM_SITE_LOSES_LOG] = {.name = "other-site-loses-wal"},
        [SITE + SIM_SITE_OFFERS] = {.name = "other-site-offers"},
        [SITE + SIM_SITE_DEMOTED] = {.name = "other-site-demoted"},
        [SITE + SIM_SITE_PROMOTED] = {.name = "other-site-promoted"},
        [SITE + SIM_SITE_SPLITS_BRAIN] = {.name = "other-site-splits-brain"},
    };
    struct sim_replicated_plan *plan = any;
    sim_replicated_describe_cluster(c, plan);
    if (plan->layout.members < 2)
        sim_case_error(c, "'members' must be at least 2");
    sim_case_required_line(c, "other-site");
    SIM_CASE_FIELD(c, "is-primary", plan->layout.standby);
    SIM_CASE_FIELD(c, "promoted-in-outage", plan->rescues);
    plan->faults = sim_case_events(c, plan->fault, plan->faults, SIM_REPLICATED_FAULTS, names,
                                   SIM_COUNT(names));
    sim_case_required_line(c, "end");
    SIM_CASE_FIELD(c, "after-us", plan->after_us);
    SIM_CASE_RANGE(c, "only-survivor", plan->survivor, 0, plan->layout.members);
    SIM_CASE_FIELD(c, "other-site-unreachable", plan->site_cut);
}

const struct sim_generator sim_standby_generator = {"standby", sizeof(struct sim_replicated_plan),
                                                    offsetof(struct sim_replicated_plan, delays),
                                                    describe, run_plan};

/* ---- Drawing ---- */

static struct sim_layout draw_layout(uint64_t cluster)
{
    static const uint8_t shapes[][2] = {{3, 3}, {3, 3}, {3, 3}, {3, 2}, {2, 2}, {4, 3}, {5, 5}};
    struct sim_rng rng = {cluster * 0xd1342543de82ef95ULL + 11};
    if (cluster % 8 >= 6) { /* this site has zones of its own */
        struct sim_layout zones = sim_zones_layout(cluster);
        zones.holder = 0;
        return zones;
    }
    const uint8_t *shape = shapes[sim_between(&rng, 0, sizeof(shapes) / sizeof(shapes[0]) - 1)];
    struct sim_layout layout = {.nodes = shape[0], .members = shape[1]};
    layout.preferred = (uint8_t)sim_between(&rng, 1, layout.members - 1U);
    layout.required = sim_chance(&rng, 600);
    layout.witness_host = layout.nodes == 2 && sim_chance(&rng, 750);
    layout.quorum = layout.members > 2 && sim_chance(&rng, 750);
    if (layout.members > 2 && sim_chance(&rng, 150))
        layout.never_promoted = (uint8_t)sim_between(&rng, 1, layout.members);
    return layout;
}

#define ONE_OF(rng, list) ((list)[sim_between(rng, 0, sizeof(list) - 1)])

static struct sim_fault draw_fault(struct sim_rng *rng)
{
    const uint8_t kinds[] = {ONE_OF(rng, node_faults), ONE_OF(rng, node_faults),
                             ONE_OF(rng, other_faults)};
    struct sim_fault fault = {.kind = ONE_OF(rng, kinds)};
    if (sim_chance(rng, 250))
        fault.kind = ONE_OF(rng, site_commands);
    else if (sim_chance(rng, 450))
        fault.kind = (uint8_t)sim_between(rng, COMMAND, SITE + SIM_SITE_EVENTS - 1);
    fault.a = sim_chance(rng, 500) ? 0 : sim_between(rng, 1, 4);
    fault.b = sim_random(rng) >> 16;
    fault.lasts = sim_between(rng, 50, sim_chance(rng, 500) ? 3000 : 16000) * SIM_MS;
    if ((fault.kind == DISKS || fault.kind == COMMAND + SIM_OFFLINE) && sim_chance(rng, 500))
        fault.lasts += 60 * SIM_S;
    return fault;
}

/* Clusters with odd numbers begin as a standby. */
static struct sim_replicated_plan without_faults(struct sim_layout layout, uint64_t cluster,
                                                 uint64_t seed)
{
    layout.standby = cluster & 1;
    layout.watchdog = cluster % 3 == 2;
    return (struct sim_replicated_plan){
        .layout = layout, .cluster = cluster, .delays = seed * 0x94d049bb133111ebULL + 1};
}

void sim_standby_draw(void *any, uint64_t seed)
{
    struct sim_replicated_plan *plan = any;
    struct sim_rng rng = {seed * 0xe7037ed1a0b428dbULL + 11};
    uint64_t at = 0, cluster = seed / SIM_STANDBY_ALIKE;
    *plan = without_faults(draw_layout(cluster), cluster, seed);
    plan->rescues = sim_chance(&rng, 700);
    plan->faults = (unsigned)sim_between(&rng, 2, FAULTS_MAX);
    for (unsigned f = 0; f < plan->faults; f++) {
        struct sim_fault *fault = &plan->fault[f];
        *fault = draw_fault(&rng);
        if (f && sim_chance(&rng, 350))
            fault->decision = (uint32_t)sim_between(&rng, 1, UINT64_C(8) * f);
        else
            fault->at = at += sim_between(&rng, 0, sim_chance(&rng, 500) ? 1500 : 10000) * SIM_MS;
    }
    plan->after_us = seed % 2 * 3 * SIM_S;
    if (plan->layout.nodes > 2 && sim_chance(&rng, 40)) {
        plan->site_cut = sim_chance(&rng, 500);
        plan->survivor = (uint8_t)sim_between(&rng, 1, plan->layout.members);
    }
}

bool sim_standby_interrupt(void *any, uint64_t number)
{
    static const struct sim_layout layout = {
        .nodes = 3, .members = 3, .required = 1, .preferred = 2, .quorum = true};
    struct sim_replicated_plan *plan = any;
    const uint64_t each = sizeof(node_faults) * 3 * INTERRUPTED_DECISIONS;
    *plan = without_faults(layout, number / each, number);
    plan->faults = 2;
    plan->fault[0] = (struct sim_fault){.kind = number < each ? HAND_OVER : SITE + SIM_SITE_OFFERS};
    plan->fault[1] =
        (struct sim_fault){.kind = node_faults[number % each / 3 / INTERRUPTED_DECISIONS],
                           .a = number % 3,
                           .b = number % 3 + 1,
                           .lasts = 7 * SIM_S,
                           .decision = (uint32_t)(1 + number / 3 % INTERRUPTED_DECISIONS)};
    plan->after_us = 8 * SIM_S;
    return number < 2 * each;
}
