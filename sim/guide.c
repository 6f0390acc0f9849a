/*
 * guide.c - less of what was drawn a million times.
 *
 * Drawing costs a thousandth of running. So all variants of a seed are drawn, and the one is run
 * that has the meeting of which least is known: that was seldom run, or has led to a reason, a
 * transition or an answer that few runs reach.
 */
#include "guide.h"

#include <string.h>

#define TROUBLE_US (2 * SIM_S) /* so long after its end a fault is still being dealt with */
#define RARE 1000u             /* what one run in so many reaches, or fewer */
#define FAR_WEIGHT 8.0         /* a meeting that always leads there is run so much more often */
#define PAIRS_MAX (SIM_FAULTS_MAX * SIM_FAULTS_MAX)

static unsigned cluster_kind(const struct sim_plan *plan)
{
    bool reserves = !plan->fencing_count || plan->fencing[0] == HF_FENCING_RESERVATION;
    return (reserves ? 0u : 4u) | (plan->witness ? 2u : 0u) | (plan->nodes == 2 ? 1u : 0u);
}

static unsigned meetings_of(const struct sim_plan *plan, unsigned ret_meetings[PAIRS_MAX])
{
    unsigned count = 0;
    for (unsigned f = 0; f < plan->faults; f++) {
        const struct sim_fault *first = &plan->fault[f];
        unsigned row = (cluster_kind(plan) * SIM_F_KINDS + first->kind) * SIM_F_KINDS;
        for (unsigned g = 0; g < plan->faults; g++) {
            const struct sim_fault *then = &plan->fault[g];
            if (g == f || then->at < first->at || then->at > first->at + first->lasts + TROUBLE_US)
                continue;
            bool one_node = first->a % plan->nodes == then->a % plan->nodes;
            ret_meetings[count++] = (row + then->kind) * 2 + one_node;
        }
    }
    return count;
}

/* Of its best meeting, for the time that it takes: else the longest faults would always win. */
static double promise(const struct sim_guide *guide, const struct sim_plan *plan)
{
    unsigned meetings[PAIRS_MAX], count = meetings_of(plan, meetings);
    double best = 0;
    for (unsigned k = 0; k < count; k++) {
        double met = guide->met[meetings[k]] + 1.0;
        double worth = (1 + FAR_WEIGHT * guide->led_far[meetings[k]] / met) / met;
        best = worth > best ? worth : best;
    }
    return best / (double)(plan->ends + TROUBLE_US);
}

void sim_guide_choose(const struct sim_guide *guide, uint64_t seed, struct sim_plan *ret_plan)
{
    sim_plan_draw(ret_plan, seed);
    if (ret_plan->whole || ret_plan->faults < 2)
        return;
    double best = promise(guide, ret_plan);
    for (unsigned variant = 1; variant < SIM_VARIANTS; variant++) {
        struct sim_plan other;
        sim_plan_draw(&other, sim_seed_variant(seed, variant));
        double worth = promise(guide, &other);
        if (worth > best) {
            best = worth;
            *ret_plan = other;
        }
    }
}

static bool reached_rare(struct sim_guide *guide, const struct sim_coverage *coverage)
{
    uint64_t now[SIM_MARKS];
    bool rare = false;
    memcpy(now, coverage, sizeof(now));
    for (size_t k = 0; k < SIM_MARKS; k++) {
        if (now[k] != guide->counted[k])
            rare |= guide->reached[k]++ <= guide->runs / RARE;
    }
    memcpy(guide->counted, now, sizeof(now));
    return rare;
}

void sim_guide_learn(struct sim_guide *guide, const struct sim_plan *plan,
                     const struct sim_coverage *coverage)
{
    unsigned meetings[PAIRS_MAX], count = meetings_of(plan, meetings);
    bool rare = reached_rare(guide, coverage);
    guide->runs++;
    for (unsigned k = 0; k < count; k++) {
        guide->met[meetings[k]]++;
        guide->led_far[meetings[k]] += rare;
    }
}

unsigned sim_guide_meetings(const struct sim_guide *guides, unsigned count)
{
    unsigned meetings = 0;
    for (unsigned m = 0; m < SIM_MEETINGS; m++) {
        bool met = false;
        for (unsigned g = 0; g < count; g++)
            met |= guides[g].met[m];
        meetings += met;
    }
    return meetings;
}
