/*
 * family_stories.c - what seeds with copies hardly ever draw: a node's own disk, or its messages,
 * are late at the very moment of a decision. Stories are made for planted faults, and end as a
 * seed does.
 */
#include "family.h"

#define VARIANTS 8u
#define CLUSTERS 40u /* some of them have a spare copy */
#define PRIMARY 0u
#define COPY 1u

static const struct hf_instance_state *member(const struct sim_world *world, uint16_t i)
{
    return &sim_state_of(world)->instances[i];
}

static void pass(struct sim_world *world, uint64_t ms)
{
    sim_run(world, world->now + ms * SIM_MS);
}

/* Of three, the one that has neither member. */
static uint8_t idle_node(const struct sim_world *world)
{
    return (uint8_t)(3 - member(world, PRIMARY)->owner - member(world, COPY)->owner);
}

/* Nothing reaches the own disks of these nodes before their power goes. */
static void stall_journals(struct sim_world *world, uint64_t nodes)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (nodes & sim_bit(n))
            world->node[n].journal.busy_until = world->now + 600 * SIM_S;
    }
}

static void full_stop(struct sim_world *world, uint64_t back)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        world->node[n].journal.count = world->node[n].journal.synced;
        sim_power_off(world, n);
    }
    pass(world, 1000);
    for (uint8_t n = 0; n < world->nodes; n++) {
        if (back & sim_bit(n))
            sim_power_on(world, n);
    }
}

static void cut_until_out(struct sim_world *world)
{
    world->family->member[COPY].cut = true;
    pass(world, 5000);
    if (member(world, COPY)->copy.stand != HF_STAND_OUT)
        sim_violation(world, "setup: a copy that is cut off is still waited for");
}

static void ask(struct sim_world *world, uint8_t n, enum hf_verb verb, uint16_t i, uint8_t to)
{
    (void)sim_ask(world, n, verb, i, to, NULL);
    pass(world, 4000);
}

/* One disk alone has that the copy came back. The others serve without it, then that state wins. */
static void minority_knows(struct sim_world *world, unsigned variant)
{
    uint64_t others = world->first & ~sim_bit(idle_node(world));
    cut_until_out(world);
    stall_journals(world, others);
    world->family->member[COPY].cut = false;
    pass(world, 1000 + 100 * variant);
    world->family->member[COPY].cut = true;
    full_stop(world, others);
    stall_journals(world, others);
    pass(world, 15000);
    full_stop(world, world->first);
    pass(world, 15000);
}

/* No disk has the promotion, and the array is back after the full stop. */
static void promotion_forgotten(struct sim_world *world, unsigned variant)
{
    stall_journals(world, world->first);
    world->family->member[PRIMARY].gone = true;
    pass(world, 5000 + 100 * variant);
    full_stop(world, world->first);
    world->family->member[PRIMARY].gone = false;
    pass(world, 15000);
}

/* The array hangs, and the primary's node is cut off before it hears that it is to give way. */
static void source_cut_off(struct sim_world *world, unsigned variant)
{
    struct sim_fault apart = {.kind = SIM_F_PARTITION, .b = sim_bit(member(world, PRIMARY)->owner)};
    pass(world, 15000); /* nobody has just started: I8 excuses those */
    world->family->member[PRIMARY].gone = true;
    world->family->member[PRIMARY].errors_us = world->now + 60 * SIM_S;
    pass(world, sim_state_of(world)->spec.cluster.disk_silence_ms * variant / VARIANTS);
    sim_fault_start(world, &apart);
    pass(world, 30000);
}

/* The heir takes over before it has heard that the copy is safe again. */
static void heir_behind(struct sim_world *world, unsigned variant)
{
    uint8_t owner = member(world, PRIMARY)->owner, heir = idle_node(world);
    cut_until_out(world);
    world->node[heir].inbox_free = world->now + (2500 + 250 * variant) * SIM_MS;
    world->family->member[COPY].cut = false;
    pass(world, 600);
    world->family->member[COPY].cut = true;
    sim_power_off(world, owner);
    pass(world, 10000);
}

/* The copy goes and comes, while the last that was heard of the primary is that it has all. */
static void primary_unheard(struct sim_world *world, unsigned variant)
{
    uint8_t coordinator = member(world, PRIMARY)->owner, owner = idle_node(world);
    ask(world, coordinator, HF_VERB_MOVE, PRIMARY, owner);
    pass(world, 6000);
    world->node[owner].order_free = world->now + (7000 + 250 * variant) * SIM_MS;
    world->family->member[COPY].cut = true;
    ask(world, coordinator, HF_VERB_OFFLINE, COPY, HF_NODE_NONE);
    ask(world, coordinator, HF_VERB_ONLINE, COPY, HF_NODE_NONE);
    pass(world, 2000);
}

/* The idle node is cut off while the copy is out. The others lose their power, and of one only
 * corosync comes back: with its vote the idle node takes the primary. Returns that node. */
static uint8_t leave_one_daemon(struct sim_world *world, unsigned variant, bool copy_returns)
{
    uint8_t left = idle_node(world), owner = member(world, PRIMARY)->owner;
    uint8_t other = member(world, COPY)->owner, voter = variant % 2 ? owner : other;
    struct sim_fault apart = {.kind = SIM_F_PARTITION, .b = sim_bit(left)};
    cut_until_out(world);
    sim_fault_start(world, &apart);
    pass(world, 3000);
    world->family->member[COPY].cut = !copy_returns;
    pass(world, 1000);
    sim_power_off(world, owner);
    sim_power_off(world, other);
    world->family->member[COPY].cut = true;
    sim_fault_end(world, &apart);
    sim_power_on(world, voter);
    world->node[voter].life++; /* its services do not start by themselves */
    sim_group_start(world, voter);
    pass(world, 20000);
    if (!sim_server_runs(world, left, PRIMARY))
        sim_violation(world, "setup: the last daemon has not started the primary");
    return left;
}

static void last_daemon_behind(struct sim_world *world, unsigned variant)
{
    (void)leave_one_daemon(world, variant, true);
}

/* It has missed nothing, which only a person can know. */
static void last_daemon_forced(struct sim_world *world, unsigned variant)
{
    uint8_t left = leave_one_daemon(world, variant, false);
    uint64_t commits = world->family->commits;
    world->force = true;
    ask(world, left, HF_VERB_OFFLINE, COPY, HF_NODE_NONE);
    if (world->family->commits == commits)
        sim_violation(world, "I4: the primary waits for a copy that was forced offline");
}

/* It fails on one node after the other, until only the primary's is left. */
static void copy_fails_everywhere(struct sim_world *world, unsigned variant)
{
    uint32_t generation = member(world, PRIMARY)->generation;
    world->family->member[COPY].gone = true;
    pass(world, 20000 + 5000 * variant);
    if (member(world, PRIMARY)->generation != generation)
        sim_violation(world, "moves: the primary was moved for the sake of its copy");
}

/* The site goes off while a promotion waits for a lost node, and the other site is promoted
 * meanwhile. The copy runs again before that wait is over. */
static void site_lost_in_promotion(struct sim_world *world, unsigned variant)
{
    uint8_t owner = member(world, PRIMARY)->owner, lost = idle_node(world);
    *world->spec = sim_state_of(world)->spec;
    struct hf_copies_spec *copies = &world->spec->instances[PRIMARY].copies;
    (void)snprintf(copies->site, sizeof(copies->site), "10.88.0.100");
    if (!sim_apply(world, world->spec))
        sim_violation(world, "setup: the site is not accepted");
    ask(world, owner, HF_VERB_OFFLINE, PRIMARY, HF_NODE_NONE);
    sim_power_off(world, lost);
    pass(world, 1500);
    uint64_t id = sim_ask(world, owner, HF_VERB_PROMOTE, COPY, HF_NODE_NONE, NULL);
    if (!sim_wait_reply(world, id, 10 * SIM_S) ||
        member(world, PRIMARY)->copy.turn != HF_TURN_GIVES_WAY)
        sim_violation(world, "setup: no promotion waits");
    full_stop(world, world->first & ~sim_bit(lost));
    world->family->site_serves = true;
    world->family->site_cut = variant % 2;
    pass(world, 30000);
}

/* The replica is disconnected just before a switchover and lacks the primary's last row. In odd
 * variants the primary's node also fails while it stops. */
static void switchover_rolls_back(struct sim_world *world, unsigned variant)
{
    uint8_t owner = member(world, PRIMARY)->owner, asked = member(world, COPY)->owner;
    world->family->member[COPY].cut = true;
    sim_family_work(world);
    (void)sim_ask(world, asked, HF_VERB_PROMOTE, COPY, HF_NODE_NONE, NULL);
    for (unsigned ms = 0; ms < 400 && !hf_copy_switchover(sim_state_of(world), COPY); ms++)
        pass(world, 1);
    if (!hf_copy_switchover(sim_state_of(world), COPY))
        sim_violation(world, "setup: no switchover has begun");
    if (variant % 2)
        sim_power_off(world, owner);
    pass(world, 30000);
    if (member(world, PRIMARY)->copy.role != HF_COPY_PRIMARY ||
        member(world, PRIMARY)->phase != HF_ONLINE)
        sim_violation(world, "I12: a switchover to a replica that lacks rows was not rolled back");
    world->family->member[COPY].cut = false;
    pass(world, 10000);
    ask(world, asked, HF_VERB_PROMOTE, COPY, HF_NODE_NONE);
    pass(world, 10000);
    if (member(world, COPY)->copy.role != HF_COPY_PRIMARY)
        sim_violation(world, "I12: a switchover to a replica that has all rows failed");
}

static void replica_cannot_replay(struct sim_world *world, unsigned variant)
{
    uint8_t required = variant % 2;
    *world->spec = sim_state_of(world)->spec;
    world->spec->instances[PRIMARY].copies.required = required;
    if (required && !sim_apply(world, world->spec))
        sim_violation(world, "setup: copies.required is not accepted");
    world->family->member[COPY].no_replay = true;
    pass(world, 10000);
    if (member(world, COPY)->copy.stand != (required ? HF_STAND_NAMED : HF_STAND_OUT))
        sim_violation(world, "I9: a replica that cannot replay is %s",
                      hf_copy_stand_word(member(world, COPY)->copy.stand));
    world->family->member[COPY].no_replay = false;
    pass(world, 10000);
    if (member(world, COPY)->copy.stand != HF_STAND_SAFE)
        sim_violation(world, "I4: a replica that replays again is not synchronized");
}

/* The array is lost before the replica's fault has removed it from the synchronous set. */
static void relay_log_is_checked(struct sim_world *world, unsigned variant)
{
    struct sim_member *members = world->family->member;
    const struct hf_state *state = sim_state_of(world);
    if (!(hf_engine(state->spec.instances[COPY].engine.type)->is & HF_HAS_RELAY_LOG) ||
        state->format < HF_FORMAT_FIFTH)
        return;
    bool conflicts = variant % 3 == 1;
    if (variant % 3)
        sim_drift_begin(world, COPY, conflicts ? SIM_CONFLICTS : SIM_SKIPS);
    pass(world, 700);
    members[PRIMARY].gone = true;
    members[COPY].relay_lost = variant % 3 == 0;
    pass(world, 30000);
    if ((member(world, COPY)->copy.role == HF_COPY_PRIMARY) != conflicts)
        sim_violation(world, "I2: a replica that %s is %spromoted",
                      conflicts ? "has a conflict" : "lacks commits", conflicts ? "not " : "");
    if (!conflicts && member(world, COPY)->copy.stand == HF_STAND_SAFE)
        sim_violation(world, "I9: a replica that lacks commits is synchronized");
    members[COPY].relay_lost = false;
    members[COPY].log.drift = conflicts ? members[COPY].log.drift : (uint8_t)SIM_INTACT;
}

/* A required replica keeps its data until it can no longer acknowledge. */
static void drifted_replica_is_rebuilt(struct sim_world *world, unsigned variant)
{
    struct sim_member *replica = &world->family->member[COPY];
    const struct hf_state *state = sim_state_of(world);
    (void)variant;
    if (state->format < HF_FORMAT_FIFTH || world->family->count != 2)
        return;
    bool required = state->spec.instances[PRIMARY].copies.required;
    replica->tight = false;
    sim_drift_begin(world, COPY, SIM_CONFLICTS);
    pass(world, 30000);
    if (world->family->asides != !required)
        sim_violation(world, "I15: a drifted replica is %srebuilt", required ? "" : "not ");
    replica->disconnected = required;
    pass(world, 30000);
    if (world->family->asides != 1 || member(world, COPY)->copy.stand != HF_STAND_SAFE)
        sim_violation(world, "I4: a drifted replica is not set aside and synchronized again");
}

/* Of two copies one is enough, and each in turn is cut off while it is the one. */
static void spare_copy_waits(struct sim_world *world, unsigned variant)
{
    const struct hf_copies_spec *copies = &sim_state_of(world)->spec.instances[PRIMARY].copies;
    (void)variant;
    if (world->family->count != 3 || copies->required || copies->preferred != 1)
        return;
    for (unsigned round = 0; round < 2; round++) {
        uint16_t safe = member(world, 1)->copy.stand == HF_STAND_SAFE ? 1 : 2, spare = 3 - safe;
        world->family->member[safe].cut = true;
        for (unsigned ms = 0; ms < 2000 && member(world, safe)->copy.stand == HF_STAND_SAFE; ms++) {
            if (member(world, spare)->copy.stand != HF_STAND_OUT)
                sim_violation(world, "I4: commits wait for a silent copy while another is named");
            pass(world, 1);
        }
        pass(world, 5000);
        if (member(world, spare)->copy.stand != HF_STAND_SAFE)
            sim_violation(world, "I4: the spare copy has not become safe");
        world->family->member[safe].cut = false;
        pass(world, 5000);
    }
}

/* Three members on three nodes, and one of these is lost: the copy with a delay does without. */
static void delayed_copy_gives_way(struct sim_world *world, unsigned variant)
{
    if (world->family->count != 3 || world->nodes != 3)
        return;
    *world->spec = sim_state_of(world)->spec;
    world->spec->instances[PRIMARY].copies.required = 1;
    world->spec->instances[PRIMARY].copies.preferred = 1;
    world->spec->instances[2].copies.delay_ms = 3600000;
    if (!sim_apply(world, world->spec))
        sim_violation(world, "setup: the delay is not accepted");
    pass(world, 10000);
    sim_power_off(world, member(world, (uint16_t)(variant % 2))->owner);
    pass(world, 40000);
    uint64_t commits = world->family->commits;
    pass(world, 2000);
    if (world->family->commits == commits)
        sim_violation(world, "I4: commits wait for a copy, and one with a delay has its place");
}

static void require_replica(struct sim_world *world)
{
    *world->spec = sim_state_of(world)->spec;
    world->spec->instances[PRIMARY].copies.required = 1;
    if (!sim_apply(world, world->spec))
        sim_violation(world, "setup: copies.required is not accepted");
    pass(world, 2000);
}

static void expect_blocked(struct sim_world *world, uint64_t ms)
{
    uint64_t commits = world->family->commits;
    pass(world, ms);
    if (world->family->commits > commits + 1)
        sim_violation(world, "I2: commits do not wait for a required replica");
    if (member(world, COPY)->copy.stand == HF_STAND_SAFE)
        sim_violation(world, "I2: a replica that may lack commits counts as synchronized");
}

/* A tool keeps running KILL QUERY on commits that wait for a disconnected replica. */
static void waits_are_cancelled(struct sim_world *world, unsigned variant)
{
    require_replica(world);
    world->family->member[COPY].cut = true;
    world->family->primary_says = HF_SAID_DEFIED;
    for (uint8_t n = 0; n < world->nodes; n++)
        world->node[n].journal.busy_until = world->now + 100 * variant * SIM_MS;
    expect_blocked(world, 2000);
    world->family->primary_says = 0;
}

/* Either the primary reports the MyISAM tables, or the replica does when it fails to start. */
static void myisam_replica_crashes(struct sim_world *world, unsigned variant)
{
    world->family->primary_says = variant % 2 ? HF_SAID_CRASH_UNSAFE : 0;
    require_replica(world);
    world->family->member[COPY].cut = true;
    world->family->start_says = variant % 2 ? 0 : HF_SAID_FOREIGN | HF_SAID_CRASH_UNSAFE;
    sim_power_off(world, member(world, COPY)->owner);
    expect_blocked(world, 30000);
    world->family->start_says = 0;
}

static bool goes_wrong(struct sim_world *world, const char *name, sim_family_story *story,
                       unsigned variant)
{
    sim_family_tell(world, story, variant);
    if (world->violation[0])
        printf("     copies, %s (%u): %s\n", name, variant, world->violation);
    return world->violation[0];
}

unsigned sim_family_stories(struct sim_world *world)
{
    static const struct {
        const char *name;
        sim_family_story *tell;
    } stories[] = {{"a minority knows", minority_knows},
                   {"a promotion is forgotten", promotion_forgotten},
                   {"the source is cut off", source_cut_off},
                   {"the heir is behind", heir_behind},
                   {"the primary is not heard", primary_unheard},
                   {"the last daemon is behind", last_daemon_behind},
                   {"the last daemon is forced", last_daemon_forced},
                   {"the copy fails everywhere", copy_fails_everywhere},
                   {"the site is lost in a promotion", site_lost_in_promotion},
                   {"the replica cannot replay", replica_cannot_replay},
                   {"commit waits are cancelled", waits_are_cancelled},
                   {"a replica with MyISAM tables crashes", myisam_replica_crashes},
                   {"a switchover rolls back", switchover_rolls_back}};
    for (unsigned variant = 0; variant < VARIANTS; variant++) {
        for (unsigned s = 0; s < sizeof(stories) / sizeof(stories[0]); s++) {
            if (goes_wrong(world, stories[s].name, stories[s].tell, variant))
                return 1;
        }
    }
    for (unsigned cluster = 2; cluster < CLUSTERS; cluster++) {
        unsigned first = cluster * SIM_FAMILY_ALIKE;
        if (goes_wrong(world, "the relay log is checked", relay_log_is_checked, first) ||
            goes_wrong(world, "the relay log is checked", relay_log_is_checked, first + 1) ||
            goes_wrong(world, "the relay log is checked", relay_log_is_checked, first + 2) ||
            goes_wrong(world, "a drifted replica", drifted_replica_is_rebuilt, first) ||
            goes_wrong(world, "a spare copy waits", spare_copy_waits, first) ||
            goes_wrong(world, "a delayed copy gives way", delayed_copy_gives_way, first) ||
            goes_wrong(world, "a delayed copy gives way", delayed_copy_gives_way, first + 1))
            return 1;
    }
    return 0;
}
