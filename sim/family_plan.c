/*
 * family_plan.c - what a seed with copies draws, and how it must end.
 *
 * A cluster is made whose copies are safe; a few faults follow closely. Then all is mended but the
 * arrays: a safe copy must serve in place of one that is gone. Then these come back, an
 * administrator does what `status` asks for, and the family must be whole.
 */
#include <string.h>

#include "family.h"

#define ALIKE SIM_FAMILY_ALIKE
#define HUNT_SEEDS 40000u
#define CLEAN_SEEDS 1024u

/* Beside those of fault.h. a: a member, counted from the leader. */
enum { ARRAY = SIM_F_KINDS, CUT, LAGS, LOG_GONE, LIES, ASKS, STRIKES, SITE_LOST, EVENT_KINDS };

/* The variants of ASKS. */
enum { PROMOTE = 1, RECOPY, OFFLINE, ONLINE, MOVE, DEMOTE, FAILOVER };

struct run {
    struct sim_family family, saved;
    struct sim_family_plan plan;
    uint64_t strikes; /* 0 = all power; else the node, plus one */
};

static const struct hf_state *state_of(const struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world);
    return state ? state : hf_core_state(world->node[0].core);
}

static uint16_t from_leader(const struct sim_world *world, uint64_t further)
{
    return (uint16_t)((hf_copy_leader(state_of(world), 0) + further) % world->family->count);
}

static bool ask(struct sim_world *world, enum hf_verb verb, uint16_t i)
{
    uint8_t n = sim_member(world);
    if (n == HF_NODE_NONE)
        return false;
    sim_trace(world, "%s is asked: verb %u of member %u", sim_node_name(world, n), verb, i);
    world->family->member[i].accepted |= verb == HF_VERB_PROMOTE;
    return sim_ask(world, n, verb, i, HF_NODE_NONE, NULL);
}

static void asks(struct sim_world *world, const struct sim_fault *fault)
{
    static const enum hf_verb verbs[] = {
        [PROMOTE] = HF_VERB_PROMOTE,  [RECOPY] = HF_VERB_RECOPY, [OFFLINE] = HF_VERB_OFFLINE,
        [ONLINE] = HF_VERB_ONLINE,    [MOVE] = HF_VERB_MOVE,     [DEMOTE] = HF_VERB_DEMOTE,
        [FAILOVER] = HF_VERB_FAILOVER};
    enum hf_verb verb = verbs[fault->variant];
    if (verb != HF_VERB_PROMOTE || !world->family->site_serves)
        (void)ask(world, verb, (uint16_t)fault->a);
}

static void blackout(struct sim_world *world, bool begins)
{
    static const struct sim_fault all = {.kind = SIM_F_BLACKOUT};
    (begins ? sim_fault_start : sim_fault_end)(world, &all);
}

static void lies(struct sim_world *world, struct sim_fault *fault)
{
    uint16_t leader = from_leader(world, 0);
    *fault = (struct sim_fault){.kind = SIM_F_POWER, .a = state_of(world)->instances[leader].owner};
    sim_fault_start(world, fault);
    sim_array_lies(world, leader);
}

/* It is made of what it hits when it begins. */
static void aim(const struct sim_world *world, struct sim_fault *fault)
{
    if ((fault->kind < ARRAY && !fault->on_owner) || fault->kind == STRIKES)
        return;
    fault->a = from_leader(world, fault->a);
    if (!fault->on_owner)
        return;
    fault->a = state_of(world)->instances[fault->a].owner % world->nodes;
    fault->b = fault->kind == SIM_F_PARTITION ? sim_bit((unsigned)fault->a) : fault->b;
}

static void happens(struct sim_world *world, struct sim_fault *fault, bool begins)
{
    struct run *run = world->user;
    struct sim_member *member = &run->family.member[fault->a % run->family.count];
    if (fault->kind < ARRAY) {
        (begins ? sim_fault_start : sim_fault_end)(world, fault);
        return;
    }
    sim_trace(world, "FAULT %u of member %u %s", fault->kind - ARRAY, (unsigned)fault->a,
              begins ? "begins" : "ends");
    if (fault->kind == ARRAY && (begins || fault->b & 2)) {
        member->gone = begins;
        member->errors_us = world->now + (fault->b & 1 ? 20 * SIM_S : 0);
    }
    member->cut = fault->kind == CUT ? begins : member->cut;
    member->slow = fault->kind == LAGS ? begins : member->slow;
    member->log_gone |= fault->kind == LOG_GONE && begins && member->edition;
    if (fault->kind == LIES && begins)
        lies(world, fault);
    else if (fault->kind == ASKS && begins)
        asks(world, fault);
    else if (fault->kind == STRIKES && begins)
        run->family.strike_in = 1 + (unsigned)(fault->b % 4), run->strikes = fault->b >> 8 & 3;
    if (fault->kind != SITE_LOST)
        return;
    blackout(world, begins);
    run->family.site_serves |=
        begins && fault->b & 1 && state_of(world)->spec.instances[0].copies.site[0];
    run->family.site_cut = begins ? fault->b & 2 : run->family.site_cut;
}

/* All lose their power, and one of them may come back much later than the others. */
void sim_family_strike(struct sim_world *world, uint64_t stage, uint64_t late)
{
    if (!stage) {
        blackout(world, true);
        sim_at(world, world->now + SIM_S, SIM_EV_FAULT, 0, 0, SIM_STRIKE, 1);
        sim_at(world, world->now + 14 * SIM_S, SIM_EV_FAULT, 0, 0, SIM_STRIKE, 2);
        return;
    }
    if (stage == 2 && late) /* who went on without it has nothing on disk yet */
        blackout(world, true);
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (stage == 2 || n + 1u != late)
            sim_power_on(world, n);
    }
}

static void on_fault(struct sim_world *world, uint64_t index, uint64_t end)
{
    struct run *run = world->user;
    if (world->calm)
        return;
    if (index == SIM_STRIKE) {
        sim_family_strike(world, end, run->strikes);
    } else {
        if (!end)
            aim(world, &run->plan.fault[index]);
        happens(world, &run->plan.fault[index], !end);
    }
}

/* ---- The cluster ---- */

static void state_family(struct sim_world *world, const struct sim_family_cluster *plan)
{
    struct hf_spec *spec = world->spec;
    unsigned count = world->family->count;
    for (uint16_t i = 0; i < count; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), i ? "copy%u" : "pg", i);
        sim_spec_instance(spec, i, name);
        struct hf_instance_spec *one = &spec->instances[i];
        one->copies.follows = i > 0;
        while (plan->relay_log && !(hf_engine(one->engine.type)->is & HF_HAS_RELAY_LOG))
            one->engine.type++;
        for (uint16_t other = 0; other < i; other++)
            one->apart_from[one->apart_count++] = other;
    }
    struct hf_copies_spec *copies = &spec->instances[0].copies;
    copies->required = plan->required;
    copies->preferred = plan->preferred ? plan->preferred : copies->preferred;
    copies->patience_ms = plan->patience_ms;
    if (plan->other_site)
        (void)snprintf(copies->site, sizeof(copies->site), "10.88.0.100");
    if (plan->neighbour) {
        sim_spec_instance(spec, (uint16_t)count, "app");
        spec->instances[count].after_count = 1;
    }
}

static void state_cluster(struct sim_world *world, const struct sim_family_cluster *plan)
{
    struct hf_cluster_spec *cluster = &world->spec->cluster;
    if (world->nodes % 2 == 0)
        (void)snprintf(cluster->witness_disk, HF_PATH_MAX, "/dev/disk/by-id/witness");
    cluster->quarantine_failures = 0;
    if (!plan->fence_agent)
        return;
    cluster->fencing_count = 0;
    if (!plan->no_reservations)
        cluster->fencing[cluster->fencing_count++] = HF_FENCING_RESERVATION;
    cluster->fencing[cluster->fencing_count++] = HF_FENCING_AGENT;
    hf_agent_spec_init(&cluster->agents[cluster->agent_count++]);
}

static unsigned count_safe(const struct sim_world *world)
{
    unsigned safe = 0;
    for (uint16_t i = 0; i < world->family->count; i++)
        safe += state_of(world)->instances[i].copy.stand == HF_STAND_SAFE;
    return safe;
}

static bool is_whole(struct sim_world *world)
{
    const struct hf_state *state = state_of(world);
    bool whole = sim_member(world) != HF_NODE_NONE && count_safe(world) == hf_copy_wanted(state, 0);
    for (uint16_t i = 0; i < state->instance_end; i++)
        whole &= state->instances[i].phase == HF_ONLINE;
    return whole;
}

static bool run_until(struct sim_world *world, bool (*holds)(struct sim_world *), uint64_t within)
{
    for (uint64_t until = world->now + within; !world->violation[0] && world->now < until;) {
        sim_run(world, world->now + 500 * SIM_MS);
        if (holds(world))
            return true;
    }
    return world->violation[0];
}

static void make(struct sim_world *world, struct run *run, const struct sim_family_cluster *plan)
{
    unsigned nodes = plan->nodes;
    sim_world_reset(world, plan->seed + 1, nodes, false);
    memset(&run->family, 0, sizeof(run->family));
    world->family = &run->family;
    run->family.count = plan->members;
    run->family.has_history = plan->format >= HF_FORMAT_FOURTH;
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        world->node[n].config.speaks = plan->format;
        world->node[n].watchdog = plan->watchdog;
    }
    world->first = sim_bit(nodes) - 1;
    world->aimed = world->slots = (uint16_t)run->family.count;
    bool made = sim_bootstrap(world, nodes);
    *world->spec = hf_core_state(world->node[0].core)->spec;
    state_cluster(world, plan);
    state_family(world, plan);
    if ((!made || !sim_apply(world, world->spec) || !run_until(world, is_whole, 40 * SIM_S)))
        sim_violation(world, "setup: the family could not be made");
    sim_run(world, world->now + 3 * SIM_S);
}

/* ---- The end ---- */

/* By now, or it would be asking too much. */
static bool serves_if_it_can(struct sim_world *world)
{
    const struct hf_state *state = state_of(world);
    const struct sim_family *family = world->family;
    uint16_t leader = hf_copy_leader(state, 0);
    const struct hf_instance_state *lead = &state->instances[leader];
    bool heir = false;
    if (sim_member(world) == HF_NODE_NONE || lead->copy.turn != HF_TURN_NONE)
        return false;
    for (uint16_t i = 0; i < family->count; i++)
        heir |= state->instances[i].copy.stand == HF_STAND_SAFE && state->instances[i].wanted &&
                !family->member[i].gone;
    return !family->member[leader].gone || !heir || !lead->wanted ||
           state->instances[0].copy.unsure;
}

static bool is_served(struct sim_world *world)
{
    const struct hf_state *state = state_of(world);
    const struct hf_instance_state *lead = &state->instances[hf_copy_leader(state, 0)];
    return sim_member(world) != HF_NODE_NONE && lead->phase == HF_ONLINE &&
           lead->copy.role == HF_COPY_PRIMARY;
}

/* One command: what an administrator who reads `status` would do next. */
static void administer(struct sim_world *world)
{
    const struct hf_state *state = state_of(world);
    uint16_t leader = hf_copy_leader(state, 0);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_state *one = &state->instances[i];
        bool down = !one->wanted || one->phase == HF_STRANDED || one->phase == HF_FAILED;
        if (i == leader && one->copy.role != HF_COPY_PRIMARY && one->copy.made)
            (void)ask(world, HF_VERB_PROMOTE, i);
        else if (one->copy.role == HF_COPY_KEPT && is_served(world) &&
                 hf_copy_rejoiner(state, 0) != i)
            (void)ask(world, HF_VERB_RECOPY, i);
        else if (down && one->copy.role != HF_COPY_KEPT && sim_member(world) != HF_NODE_NONE)
            (void)sim_ask(world, sim_member(world), HF_VERB_ONLINE, i, HF_NODE_NONE, NULL);
    }
}

static void must(struct sim_world *world, bool holds, const char *what)
{
    const struct hf_state *state = state_of(world);
    const struct hf_instance_state *lead = &state->instances[hf_copy_leader(state, 0)];
    if (!holds)
        sim_violation(world, "I4: %s; the leader is %s: %s", what,
                      hf_phase_word((enum hf_phase)lead->phase), hf_reason_word(lead->reason.code));
}

static void finish(struct sim_world *world)
{
    struct sim_family *family = world->family;
    sim_heal(world);
    family->site_cut = false;
    for (uint16_t i = 0; i < family->count; i++)
        family->member[i].cut = family->member[i].slow = false;
    must(world, run_until(world, serves_if_it_can, 900 * SIM_S), "no safe copy was promoted");
    for (uint16_t i = 0; i < family->count; i++)
        family->member[i].gone = false;
    if (family->site_serves) {
        sim_run(world, world->now + 20 * SIM_S);
        return;
    }
    bool whole = run_until(world, is_whole, 2 * SIM_S);
    for (unsigned round = 0; round < 40 && !whole; round++) {
        administer(world);
        whole = run_until(world, is_whole, 6 * SIM_S);
    }
    must(world, whole, "the family is not whole again");
    uint64_t commits = family->commits;
    for (unsigned second = 0; second < 60 && family->commits == commits; second++) {
        if (second > 10)
            administer(world);
        sim_run(world, world->now + SIM_S);
    }
    must(world, family->commits > commits, "nothing is acknowledged");
}

static void begin(struct sim_world *world, const struct sim_family_plan *plan)
{
    static struct run run;
    uint64_t key = plan->cluster.seed + 1;
    world->user = &run;
    world->on_fault = on_fault;
    if (!world->trace && sim_saved_back(world, key)) {
        run.family = run.saved;
    } else {
        make(world, &run, &plan->cluster);
        run.saved = run.family;
        if (!world->violation[0])
            sim_save(world, key);
    }
    run.plan = *plan;
    world->rng.state = plan->delays;
}

static void run_plan(struct sim_world *world, const void *any)
{
    const struct sim_family_plan *plan = any;
    uint64_t ends = 0;
    begin(world, plan);
    for (unsigned f = 0; f < plan->faults; f++) {
        const struct sim_fault *fault = &plan->fault[f];
        sim_at(world, world->now + fault->at, SIM_EV_FAULT, 0, 0, f, 0);
        sim_at(world, world->now + fault->at + fault->lasts, SIM_EV_FAULT, 0, 0, f, 1);
        ends = ends > fault->at + fault->lasts ? ends : fault->at + fault->lasts;
    }
    sim_run(world, world->now + ends + SIM_S);
    if (!world->violation[0])
        finish(world);
}

/* ---- Saved cases ---- */

static void describe(struct sim_case *c, void *any)
{
    static const char *const commands[] = {
        [PROMOTE] = "promote", [RECOPY] = "recopy", [OFFLINE] = "offline",  [ONLINE] = "online",
        [MOVE] = "move",       [DEMOTE] = "demote", [FAILOVER] = "failover"};
    static const struct sim_kind names[EVENT_KINDS] = {
        [ARRAY] = {.name = "lose-array"},
        [CUT] = {.name = "cut-replication"},
        [LAGS] = {.name = "lag"},
        [LOG_GONE] = {.name = "lose-wal"},
        [LIES] = {.name = "array-loses-writes"},
        [ASKS] = {.name = "member-command", SIM_WITH_VARIANTS(commands)},
        [STRIKES] = {.name = "power-off-all-in-step"},
        [SITE_LOST] = {.name = "lose-site"},
    };
    struct sim_family_plan *plan = any;
    struct sim_family_cluster *cluster = &plan->cluster;
    sim_case_required_line(c, "cluster");
    SIM_CASE_RANGE(c, "nodes", cluster->nodes, 2, SIM_NODES);
    SIM_CASE_RANGE(c, "members", cluster->members, 2, cluster->nodes < 3 ? 2 : 3);
    SIM_CASE_RANGE(c, "format", cluster->format, HF_FORMAT_SECOND, HF_FORMAT_NEWEST);
    SIM_CASE_FIELD(c, "required", cluster->required);
    SIM_CASE_FIELD(c, "preferred", cluster->preferred);
    SIM_CASE_FIELD(c, "failover-delay-ms", cluster->patience_ms);
    SIM_CASE_FIELD(c, "watchdog", cluster->watchdog);
    SIM_CASE_FIELD(c, "fence-agent", cluster->fence_agent);
    SIM_CASE_FIELD(c, "no-reservations", cluster->no_reservations);
    SIM_CASE_FIELD(c, "other-site", cluster->other_site);
    SIM_CASE_FIELD(c, "relay-log", cluster->relay_log);
    SIM_CASE_FIELD(c, "dependent-instance", cluster->neighbour);
    SIM_CASE_FIELD(c, "seed", cluster->seed);
    plan->faults =
        sim_case_events(c, plan->fault, plan->faults, SIM_FAMILY_FAULTS, names, EVENT_KINDS);
}

const struct sim_generator sim_family_generator = {"replicas", sizeof(struct sim_family_plan),
                                                   offsetof(struct sim_family_plan, delays),
                                                   describe, run_plan};

/* ---- What is drawn ---- */

static struct sim_family_cluster draw_cluster(uint64_t root)
{
    static const uint8_t sizes[] = {3, 3, 3, 3, 2, 2, 4, 5};
    struct sim_rng rng = {root * 0xd1342543de82ef95ull + 25};
    struct sim_family_cluster cluster = {.seed = root};
    cluster.nodes = root < 2 ? 3 : sizes[sim_between(&rng, 0, 7)];
    cluster.members = root > 1 && cluster.nodes > 2 && sim_chance(&rng, 350) ? 3 : 2;
    cluster.watchdog = sim_chance(&rng, 500);
    cluster.format = root < 2 || root % 4 == 0 ? HF_FORMAT_SECOND
                     : root % 8 == 3           ? HF_FORMAT_THIRD
                                               : HF_FORMAT_NEWEST;
    cluster.fence_agent = sim_chance(&rng, 350);
    cluster.no_reservations = cluster.fence_agent && !sim_chance(&rng, 500);
    cluster.required = root < 2 ? root == 1 : sim_chance(&rng, 400);
    if (root < 2)
        return cluster;
    cluster.preferred = (uint8_t)sim_between(&rng, 1, cluster.members - 1u);
    cluster.patience_ms = sim_chance(&rng, 100) ? 4000 : 0;
    cluster.other_site = sim_chance(&rng, 200);
    cluster.neighbour = sim_chance(&rng, 200);
    cluster.relay_log = cluster.members == 2 && !cluster.other_site && sim_chance(&rng, 400);
    return cluster;
}

static struct sim_family_plan without_faults(uint64_t seed)
{
    return (struct sim_family_plan){.cluster = draw_cluster(seed / ALIKE),
                                    .delays = seed * 0x94d049bb133111ebull + 1};
}

void sim_family_tell(struct sim_world *world, sim_family_story *story, unsigned variant)
{
    sim_family_tell_with(world, story, variant, without_faults(variant).delays);
}

void sim_family_tell_with(struct sim_world *world, sim_family_story *story, unsigned variant,
                          uint64_t delays)
{
    struct sim_family_plan plan = without_faults(variant);
    plan.delays = delays;
    begin(world, &plan);
    if (!world->violation[0])
        story(world, variant);
    if (!world->violation[0])
        finish(world);
}

#define HITS(kind_, member)                                                                        \
    {                                                                                              \
        .kind = (kind_), .a = (member), .on_owner = true                                           \
    }

/* The first two are what every order has, or is there for. */
static const struct sim_fault kinds[] = {
    {.kind = ARRAY},           {.kind = CUT, .a = 1},    {.kind = ARRAY, .b = 1},
    {.kind = ARRAY, .a = 1},   HITS(SIM_F_POWER, 0),     HITS(SIM_F_POWER, 1),
    HITS(SIM_F_FREEZE, 0),     HITS(SIM_F_FREEZE, 1),    HITS(SIM_F_PARTITION, 0),
    HITS(SIM_F_PARTITION, 1),  HITS(SIM_F_DAEMON, 0),    HITS(SIM_F_DAEMON, 1),
    HITS(SIM_F_DISK, 0),       {.kind = SIM_F_BLACKOUT}, {.kind = ASKS, .a = 1, .variant = PROMOTE},
    {.kind = LOG_GONE, .a = 1}};
#define KINDS (sizeof(kinds) / sizeof(kinds[0]))

bool sim_family_order(void *any, uint64_t number)
{
    struct sim_family_plan *plan = any;
    static const uint64_t gaps_ms[] = {50, 700, 4000};
    uint64_t orders = KINDS * KINDS * KINDS, rest = number / orders, order = number % orders;
    *plan = without_faults(rest / 3 * ALIKE + number % ALIKE);
    plan->faults = 3;
    for (unsigned f = 0; f < 3; f++, order /= KINDS) {
        plan->fault[f] = kinds[order % KINDS];
        plan->fault[f].at = f * gaps_ms[rest % 3] * SIM_MS;
        plan->fault[f].lasts = 10 * SIM_S;
    }
    return rest < 6; /* preferred, and required */
}

static void draw_fault(struct sim_fault *fault, struct sim_rng *rng)
{
    static const uint8_t own[] = {ARRAY, ARRAY,   ARRAY,    CUT,     CUT,
                                  CUT,   LAGS,    LOG_GONE, LIES,    ASKS,
                                  ASKS,  STRIKES, STRIKES,  STRIKES, SITE_LOST};
    static const uint8_t usual[] = {SIM_F_POWER,     SIM_F_POWER,    SIM_F_FREEZE, SIM_F_FREEZE,
                                    SIM_F_DAEMON,    SIM_F_COROSYNC, SIM_F_DISK,   SIM_F_PARTITION,
                                    SIM_F_PARTITION, SIM_F_LINK,     SIM_F_ENGINE, SIM_F_MOOD,
                                    SIM_F_BLACKOUT,  SIM_F_RING,     SIM_F_CLOCK,  SIM_F_SLOW};
    static const uint8_t commands[] = {PROMOTE, PROMOTE, PROMOTE, RECOPY,  OFFLINE,
                                       ONLINE,  MOVE,    DEMOTE,  FAILOVER};
    fault->a = sim_random(rng) >> 8;
    fault->b = sim_random(rng) >> 16;
    fault->kind = usual[sim_between(rng, 0, sizeof(usual) - 1)];
    if (sim_chance(rng, 550)) {
        fault->kind = own[sim_between(rng, 0, sizeof(own) - 1)];
        fault->a = fault->kind == ARRAY && sim_chance(rng, 750) ? 0 : sim_between(rng, 1, 2);
        fault->variant = fault->kind == ASKS ? commands[fault->b % sizeof(commands)] : 0;
    } else if (sim_chance(rng, 600)) {
        fault->on_owner = true;
        fault->a = sim_between(rng, 0, 1);
    }
    fault->lasts = sim_between(rng, 50, sim_chance(rng, 500) ? 3000 : 16000) * SIM_MS;
}

void sim_family_draw(void *any, uint64_t seed)
{
    struct sim_family_plan *plan = any;
    struct sim_rng rng = {seed * 0xe7037ed1a0b428dbull + 25};
    uint64_t at = 0;
    *plan = without_faults(seed);
    plan->faults = (unsigned)sim_between(&rng, 2, sim_chance(&rng, 800) ? 4 : SIM_FAMILY_FAULTS);
    for (unsigned f = 0; f < plan->faults; f++) {
        draw_fault(&plan->fault[f], &rng);
        at += sim_between(&rng, 0, sim_chance(&rng, 600) ? 1500 : 5000) * SIM_MS;
        plan->fault[f].at = at;
    }
}

unsigned sim_families(struct sim_world *world)
{
    struct sim_family_plan plan;
    sim_saved_forget(world);
    unsigned bad = sim_family_stories(world);
    for (uint64_t k = 0; k < (world->hunting ? HUNT_SEEDS : CLEAN_SEEDS) && !bad; k++) {
        uint64_t seed = k / 32 * ALIKE + k % 32;
        sim_family_draw(&plan, seed);
        run_plan(world, &plan);
        bad = world->violation[0] != '\0';
        if (!bad)
            continue;
        printf("     copies --seed %llu: %s\n", (unsigned long long)seed, world->violation);
        sim_case_report(world, &sim_family_generator, &plan);
    }
    sim_saved_forget(world);
    return bad;
}
