/*
 * guide.h - which of a seed's variants is worth running: the one whose faults meet as few have.
 *
 * The guide only chooses. What it chose is a seed like any other (123.4), and runs the same alone.
 */
#ifndef HF_SIM_GUIDE_H
#define HF_SIM_GUIDE_H

#include "draw.h"
#include "world.h"

/* A meeting: in a kind of cluster, one kind of fault in the trouble of another, at one node or two.
 */
#define SIM_CLUSTER_KINDS 8u
#define SIM_MEETINGS (SIM_CLUSTER_KINDS * SIM_F_KINDS * SIM_F_KINDS * 2u)
#define SIM_MARKS (offsetof(struct sim_coverage, replayed) / sizeof(uint64_t))

/* Begins as zeros. */
struct sim_guide {
    uint64_t runs;
    uint32_t met[SIM_MEETINGS];     /* in so many runs, */
    uint32_t led_far[SIM_MEETINGS]; /* of which so many reached something rare */
    uint64_t counted[SIM_MARKS];    /* reasons, transitions, answers: the coverage after the last */
    uint32_t reached[SIM_MARKS];    /* by so many runs */
};

void sim_guide_choose(const struct sim_guide *guide, uint64_t seed, struct sim_plan *ret_plan);
/* After a run, with the coverage of all runs so far. */
void sim_guide_learn(struct sim_guide *guide, const struct sim_plan *plan,
                     const struct sim_coverage *coverage);
/* How many meetings so many guides have had together. */
unsigned sim_guide_meetings(const struct sim_guide *guides, unsigned count);

#endif
