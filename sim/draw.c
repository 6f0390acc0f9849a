/*
 * draw.c - a seed's own mix of topology and faults.
 *
 * What goes wrong nearly always does with few nodes, few instances and a few faults in each other's
 * trouble. So most seeds leave out the rest of what they drew, and a whole world costs the time of
 * ten of them; one in WHOLE_EVERY keeps it all. SIM_ALIKE seeds begin in one cluster, drawn from
 * their root: it is made once for all of them (saved.c), and what happens to it is each one's own.
 * With SIM_ALONE a seed is its own root, written a123; with SIM_WHOLE, too, it keeps all: w123.
 * Its variants, 123.1 to 123.7, have as many faults, and other ones: guide.c chooses among them.
 */
#include "world.h"

#include <stdlib.h>
#include <string.h>

#define WHOLE_EVERY 61u   /* a prime: a root decides much by its remainders */
#define PATIENT_EVERY 67u /* see whole.c */
#define GROWS_EVERY 31u
#define VARIANT_SHIFT 58u
#define FEW_FAULTS 5u
#define GAP_US (5 * SIM_S)
/* Recording and replaying a seed doubles its time, and it makes its cluster itself: of those that
 * share one, so many times less are. */
#define RECORD_EVERY 64u
#define RECORD_SELDOM 8u

/* From here on chance is the seed's own, no more its root's. */
static void part(struct sim_rng *rng, const struct sim_plan *plan)
{
    if (plan->root != plan->seed)
        rng->state ^= plan->chance * 0x9fb21c651e98df25ull;
}

static void draw_fault(struct sim_plan *plan, struct sim_rng *rng, uint32_t kinds, uint64_t *at)
{
    struct sim_fault *fault = &plan->fault[plan->faults++];
    do
        fault->kind = (uint8_t)sim_between(rng, 0, SIM_F_DRAWN - 1);
    while (!(kinds >> fault->kind & 1));
    /* Half of them fall into the trouble that the one before made. */
    *at += sim_chance(rng, 500) ? sim_between(rng, 0, 3 * SIM_S) : sim_between(rng, 0, 12 * SIM_S);
    fault->at = *at;
    fault->a = sim_random(rng) >> 8;
    fault->b = sim_random(rng) >> 8;
    fault->lasts = sim_chance(rng, 500) ? sim_between(rng, 50, 3000) * SIM_MS
                                        : sim_between(rng, 1, 25) * SIM_S;
    if (fault->at + fault->lasts > plan->ends)
        plan->ends = fault->at + fault->lasts;
}

static void draw_package(struct sim_plan *plan, struct sim_rng *rng, enum sim_fault_kind kind,
                         unsigned node, uint64_t at)
{
    struct sim_fault *fault = &plan->fault[plan->faults++];
    *fault = (struct sim_fault){.kind = (uint8_t)kind, .at = at, .a = node, .b = sim_random(rng)};
    fault->lasts = sim_between(rng, 50, 4000) * SIM_MS;
    if (fault->at + fault->lasts > plan->ends)
        plan->ends = fault->at + fault->lasts;
}

/*
 * In a third of the seeds nodes are of two versions: some are upgraded, one after the other as an
 * administrator would or all within a moment, and some get the older version back. Drawn apart, so
 * that the other seeds stay what they were.
 */
static void draw_versions(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->root * 0x9e3779b97f4a7c15ull + 11};
    for (unsigned n = 0; n < SIM_NODES; n++)
        plan->speaks[n] = HF_FORMAT_FIRST;
    if (!sim_chance(&rng, 333))
        return;
    plan->versions = true;
    plan->finish = sim_chance(&rng, 500);
    uint32_t newer = (uint32_t)sim_between(&rng, 0, 3) * 333; /* none, some, most, nearly all */
    for (unsigned n = 0; n < SIM_NODES; n++)
        plan->speaks[n] = sim_chance(&rng, newer) ? HF_FORMAT_PLANNED : HF_FORMAT_FIRST;
    /* A cluster that newer nodes make is no place for an older one. */
    for (unsigned n = 1; n < plan->nodes; n++)
        plan->speaks[0] = plan->speaks[n] < plan->speaks[0] ? plan->speaks[n] : plan->speaks[0];
    part(&rng, plan);
    uint64_t at = 0, pause = sim_chance(&rng, 700) ? 8 * SIM_S : 500 * SIM_MS;
    unsigned first = (unsigned)sim_between(&rng, 0, plan->nodes - 1);
    for (unsigned k = 0; k < plan->nodes; k++) {
        at += sim_between(&rng, 0, pause);
        if (sim_chance(&rng, 850))
            draw_package(plan, &rng, SIM_F_UPGRADE, (first + k) % plan->nodes, at);
    }
    for (unsigned k = 0; k < 2; k++) {
        if (sim_chance(&rng, 300))
            draw_package(plan, &rng, SIM_F_DOWNGRADE,
                         (unsigned)sim_between(&rng, 0, plan->nodes - 1),
                         sim_between(&rng, 0, at + 10 * SIM_S));
    }
}

/* In a quarter of the seeds what runs is not always well; drawn apart, too. */
static void draw_sick(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->root * 0xbf58476d1ce4e5b9ull + 13};
    if (!sim_chance(&rng, 250))
        return;
    plan->sick = true;
    part(&rng, plan);
    uint64_t at = 0;
    unsigned faults = (unsigned)sim_between(&rng, 1, 5);
    for (unsigned f = 0; f < faults; f++) {
        draw_fault(plan, &rng, 1u << SIM_F_POWER, &at);
        plan->fault[plan->faults - 1].kind = sim_chance(&rng, 700) ? SIM_F_SICK : SIM_F_NETWORK;
        plan->fault[plan->faults - 1].lasts += 6 * SIM_S;
    }
}

/* In a quarter of the seeds instances have companions, which fail; drawn apart, too. */
static void draw_companions(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->chance * 0x94d049bb133111ebull + 17};
    uint64_t at = 0;
    for (unsigned f = 0; plan->root % 4 == 1 && f < 4; f++) {
        draw_fault(plan, &rng, 1u << SIM_F_POWER, &at);
        plan->fault[plan->faults - 1].kind = SIM_F_COMPANION;
    }
}

/* To faults.c: this illness, and bit 8 for "where it runs". */
#define STALLS ((SIM_SICK_KINDS - 1u) * 37 + SIM_SICK_HANGS - 1)
_Static_assert(STALLS >> 8 & 1, "where it runs");

/* An owner falls silent in some way, and more happens in the second before corosync has said so:
 * when its heir may have begun. */
static void draw_second(struct sim_plan *plan, struct sim_rng *rng, uint64_t *at)
{
    static const uint8_t first[] = {SIM_F_POWER, SIM_F_FREEZE, SIM_F_FREEZE, SIM_F_PARTITION,
                                    SIM_F_LINK};
    static const uint8_t then[] = {SIM_F_POWER,  SIM_F_FREEZE,  SIM_F_PARTITION, SIM_F_LINK,
                                   SIM_F_DAEMON, SIM_F_COMMAND, SIM_F_COROSYNC};
    uint32_t any = 1u << SIM_F_POWER;
    *at += 4 * SIM_S; /* what there was before is over, and there are heirs */
    draw_fault(plan, rng, any, at);
    struct sim_fault *fault = &plan->fault[plan->faults - 1];
    fault->kind = first[sim_between(rng, 0, sizeof(first) - 1)];
    uint64_t began = *at;
    unsigned more = (unsigned)sim_between(rng, 1, 2);
    for (unsigned f = 0; f < more; f++) {
        draw_fault(plan, rng, any, at);
        fault = &plan->fault[plan->faults - 1];
        *at = fault->at = began + sim_between(rng, 0, 1300) * SIM_MS;
        fault->kind = then[sim_between(rng, 0, sizeof(then) - 1)];
        if (!sim_chance(rng, 300))
            continue;
        fault->kind = SIM_F_SICK; /* a disk stalls, where it is in use */
        fault->b = STALLS << 8 | (fault->b & 7);
    }
}

/* In a fifth of the seeds power switches fence, most often without reservations; drawn apart. */
static void draw_power(struct sim_plan *plan)
{
    static const uint8_t levels[][HF_FENCING_MAX] = {
        {HF_FENCING_AGENT},
        {HF_FENCING_AGENT, HF_FENCING_WATCHDOG},
        {HF_FENCING_WATCHDOG, HF_FENCING_AGENT},
        {HF_FENCING_AGENT, HF_FENCING_AGENT},
        {HF_FENCING_RESERVATION, HF_FENCING_AGENT, HF_FENCING_WATCHDOG},
    };
    static const uint8_t counts[] = {1, 2, 2, 2, 3};
    struct sim_rng rng = {plan->root * 0x94d049bb133111ebull + 17};
    if (!sim_chance(&rng, 200))
        return;
    size_t which = sim_between(&rng, 0, sizeof(counts) - 1);
    plan->fencing_count = counts[which];
    memcpy(plan->fencing, levels[which], HF_FENCING_MAX);
    part(&rng, plan);
    uint64_t at = 0;
    unsigned faults = (unsigned)sim_between(&rng, 0, 4);
    for (unsigned f = 0; f < faults; f++) {
        draw_fault(plan, &rng, 1u << SIM_F_POWER | 1u << SIM_F_FREEZE, &at);
        if (sim_chance(&rng, 600))
            plan->fault[plan->faults - 1].kind = SIM_F_SWITCH;
    }
    unsigned seconds = plan->fencing[0] == HF_FENCING_AGENT ? (unsigned)sim_between(&rng, 0, 3) : 0;
    for (unsigned s = 0; s < seconds; s++)
        draw_second(plan, &rng, &at);
}

/* In a sixth of the seeds nodes are removed, and some let in again; drawn apart, too. */
static void draw_removals(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->chance * 0xa0761d6478bd642full + 17};
    if (!sim_chance(&rng, 166))
        return;
    uint64_t at = 0;
    unsigned faults = (unsigned)sim_between(&rng, 1, 5);
    for (unsigned f = 0; f < faults; f++) {
        draw_fault(plan, &rng, 1u << SIM_F_POWER, &at);
        plan->fault[plan->faults - 1].kind = sim_chance(&rng, 700) ? SIM_F_REMOVE : SIM_F_JOIN;
    }
}

/* In a tenth of them a daemon starts that cannot look what runs; half of these are cut off. */
static void draw_blind(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->chance * 0x8ebc6af09c88c6e3ull + 17};
    uint64_t at = 0;
    if (!sim_chance(&rng, 100))
        return;
    uint32_t any = 1u << SIM_F_POWER;
    draw_fault(plan, &rng, any, &at);
    struct sim_fault *fault = &plan->fault[plan->faults - 1];
    fault->kind = SIM_F_BLIND;
    fault->lasts += 15 * SIM_S;
    uint64_t node = fault->a % plan->nodes;
    if (fault->b >> 24 & 1)
        return; /* whatever else was drawn stands beside it */
    draw_fault(plan, &rng, any, &at);
    fault = &plan->fault[plan->faults - 1];
    fault->kind = SIM_F_PARTITION;
    fault->b = sim_bit((unsigned)node);
    fault->lasts += 15 * SIM_S;
}

/* In a fifth of them a computer is ill in itself, or the switches' cables are in the wrong place.
 */
static void draw_hosts(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->chance * 0xd6e8feb86659fd93ull + 17};
    uint64_t at = 0;
    bool reserves = plan->fencing_count && plan->fencing[0] == HF_FENCING_RESERVATION;
    unsigned faults = sim_chance(&rng, 200) ? (unsigned)sim_between(&rng, 1, 3) : 0;
    for (unsigned f = 0; f < faults; f++) {
        draw_fault(plan, &rng, 1u << SIM_F_POWER, &at);
        struct sim_fault *fault = &plan->fault[plan->faults - 1];
        fault->kind = (uint8_t)sim_between(&rng, SIM_F_SLOW, SIM_F_CHANGED);
        if (fault->kind == SIM_F_SLOW)
            fault->lasts += (fault->b & 3 ? 10 : 60) * SIM_S;
        /* Only a reservation keeps the data when the wrong computer was switched off. */
        if (reserves && sim_chance(&rng, 500))
            fault->kind = SIM_F_CROSSED;
    }
}

/* In a fifth of the clusters machines are virtual or have stood still before, and do: for about as
 * long as they may, often with more in that time. */
static void draw_pauses(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->root * 0xc2b2ae3d27d4eb4full + 17934};
    uint64_t at = 0;
    plan->pauses = sim_chance(&rng, 200);
    part(&rng, plan);
    unsigned pauses = plan->pauses ? (unsigned)sim_between(&rng, 1, 3) : 0;
    for (unsigned p = 0; p < pauses && plan->faults + 5 < SIM_FAULTS_MAX; p++) {
        struct sim_fault *fault = &plan->fault[plan->faults];
        if (sim_chance(&rng, 500))
            draw_second(plan, &rng, &at);
        else
            draw_fault(plan, &rng, 1u << SIM_F_FREEZE, &at);
        fault->lasts = sim_between(&rng, 100, sim_chance(&rng, 500) ? 1500 : 6000) * SIM_MS;
        if (fault->at + fault->lasts > plan->ends)
            plan->ends = fault->at + fault->lasts;
    }
}

static int by_time(const void *a, const void *b)
{
    const struct sim_fault *one = a, *other = b;
    return (one->at > other->at) - (one->at < other->at);
}

/* Those that were drawn one after the other belong together; every other variant takes any, so that
 * kinds meet that are drawn apart. */
static void keep_few(struct sim_plan *plan, struct sim_rng *rng, unsigned few)
{
    if (plan->variant % 2 == 0) {
        unsigned first = (unsigned)sim_between(rng, 0, plan->faults - few);
        memmove(plan->fault, &plan->fault[first], few * sizeof(plan->fault[0]));
    }
    for (unsigned f = 0; plan->variant % 2 && f < few; f++) {
        struct sim_fault *any = &plan->fault[sim_between(rng, f, plan->faults - 1)], kept = *any;
        *any = plan->fault[f];
        plan->fault[f] = kept;
    }
    plan->faults = few;
}

/* A few of the faults, and little time in between. */
static void leave_out_most(struct sim_plan *plan)
{
    struct sim_rng rng = {plan->seed * 0xe7037ed1a0b428dbull + 17};
    unsigned few = (unsigned)sim_between(&rng, 1, FEW_FAULTS);
    rng.state += plan->variant;
    if (plan->faults > few)
        keep_few(plan, &rng, few);
    qsort(plan->fault, plan->faults, sizeof(plan->fault[0]), by_time);
    uint64_t before = 0, at = 0;
    plan->ends = 0;
    for (unsigned f = 0; f < plan->faults; f++) {
        struct sim_fault *fault = &plan->fault[f];
        uint64_t gap = fault->at - before;
        before = fault->at;
        at += gap < GAP_US ? gap : sim_between(&rng, 0, GAP_US);
        fault->at = at;
        if (plan->ends < at + fault->lasts)
            plan->ends = at + fault->lasts;
    }
}

uint64_t sim_seed_variant(uint64_t seed, unsigned variant)
{
    return seed | (uint64_t)(variant % SIM_VARIANTS) << VARIANT_SHIFT;
}

uint64_t sim_seed_read(const char *text)
{
    char *end;
    uint64_t number = strtoull(text + (*text == 'w' || *text == 'a'), &end, 10);
    if (*end == '.')
        number = sim_seed_variant(number, (unsigned)strtoul(end + 1, NULL, 10));
    if (*text == 'w')
        return SIM_WHOLE | SIM_ALONE | number;
    return *text == 'a' ? SIM_ALONE | number : number;
}

const char *sim_seed_text(const struct sim_plan *plan, char text[SIM_SEED_TEXT])
{
    const char *mark = !plan->alone ? "" : plan->whole ? "w" : "a";
    int length = snprintf(text, SIM_SEED_TEXT, "%s%llu", mark, (unsigned long long)plan->seed);
    if (plan->variant)
        (void)snprintf(text + length, SIM_SEED_TEXT - (size_t)length, ".%u", plan->variant);
    return text;
}

/* Of the cluster, what its root's number decides. */
static void draw_cluster(struct sim_plan *plan, struct sim_rng *rng)
{
    uint64_t root = plan->root;
    plan->nodes =
        (unsigned)(sim_chance(rng, 600) ? sim_between(rng, 2, 4) : sim_between(rng, 2, SIM_NODES));
    plan->instances = (unsigned)(sim_chance(rng, 850) ? sim_between(rng, 1, 6)
                                                      : sim_between(rng, 1, SIM_INSTANCES));
    if (!plan->whole) {
        plan->nodes = plan->nodes > 4 ? 3 + plan->nodes % 3 : plan->nodes;
        unsigned most = root % 5 == 2 ? 10 : 4; /* tight: it takes some to be in each other's way */
        plan->instances = plan->instances > most ? 1 + plan->instances % most : plan->instances;
    }
    plan->witness = plan->nodes % 2 == 0 && sim_chance(rng, 700);
    plan->hosted = plan->witness && root % 8 == 7;
    plan->watchdog = sim_chance(rng, 500);
    plan->tight = root % 5 == 2;
    plan->windows = root % 3 == 1;
    plan->utc_offset_s = ((int32_t)(root / 3 % 53) - 24) * 1800;
    if (plan->tight && plan->instances > 10)
        plan->instances = 10; /* few enough for a checker that tries everything */
}

/* Letting one more in when all is over takes a third of a seed. It is where the list of nodes was
 * touched that it may fail; of the others some do. */
static bool grows(const struct sim_plan *plan)
{
    bool touched = plan->alone || plan->whole || plan->seed % GROWS_EVERY == 5;
    for (unsigned f = 0; f < plan->faults; f++)
        touched |= plan->fault[f].kind == SIM_F_JOIN || plan->fault[f].kind == SIM_F_REMOVE;
    return touched;
}

static void draw(struct sim_plan *plan, uint64_t seed)
{
    memset(plan, 0, sizeof(*plan));
    plan->seed = seed & ((1ull << VARIANT_SHIFT) - 1);
    plan->variant = (unsigned)(seed >> VARIANT_SHIFT) % SIM_VARIANTS;
    plan->chance = plan->seed ^ plan->variant * 0x2545f4914f6cdd1dull;
    plan->alone = seed & SIM_ALONE;
    plan->root = plan->alone ? plan->seed : plan->seed / SIM_ALIKE;
    plan->whole = plan->alone ? seed & SIM_WHOLE : plan->root % WHOLE_EVERY == 0;
    plan->patient = plan->alone ? plan->whole : plan->seed % PATIENT_EVERY == 0;
    struct sim_rng rng = {plan->root * 0xd1342543de82ef95ull + 7};
    draw_cluster(plan, &rng);
    part(&rng, plan);
    uint32_t kinds = (uint32_t)sim_random(&rng) & ((1u << SIM_F_DRAWN) - 1);
    if (!kinds)
        kinds = 1u << SIM_F_POWER;
    uint64_t at = 0;
    unsigned faults = (unsigned)sim_between(&rng, 1, 14);
    for (unsigned f = 0; f < faults; f++)
        draw_fault(plan, &rng, kinds, &at);
    draw_versions(plan);
    draw_sick(plan);
    draw_companions(plan);
    draw_power(plan);
    if (plan->fencing_count && plan->fencing[0] != HF_FENCING_RESERVATION)
        plan->hosted = false; /* refused by the file's checks */
    draw_removals(plan);
    if (!plan->alone) {
        draw_hosts(plan);
        draw_pauses(plan);
    }
    if (plan->whole && plan->alone)
        return;
    draw_blind(plan);
    if (!plan->whole)
        leave_out_most(plan);
}

void sim_plan_draw(struct sim_plan *plan, uint64_t seed)
{
    draw(plan, seed);
    plan->grows = grows(plan);
    plan->brisk = !plan->alone;
    plan->cut_on_ack = plan->seed % 4 == 0;
    plan->aimed = !plan->alone && !plan->whole;
    plan->awaits_retries = plan->seed % 2 && !(plan->alone && plan->whole);
    plan->recorded = plan->seed % (plan->alone ? RECORD_EVERY : RECORD_EVERY * RECORD_SELDOM) == 3;
    plan->delays = plan->chance * 0x94d049bb133111ebull + 1;
}
