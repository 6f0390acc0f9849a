#ifndef HF_BENCH_PLANNER_TIGHT_H
#define HF_BENCH_PLANNER_TIGHT_H

#include "core/place/place.h"

/*
 * Tight problems whose optimum in served and moves is known, because they are made from it. Demand
 * is 0.98 to 1.05 of what the nodes that are left have. The same for the same seed.
 */

struct hf_planner_optimum {
    int8_t node[HF_PLACE_INSTANCES_MAX];
    struct hf_place_values values; /* no placement serves more, or as many with fewer moves */
};

/* At least 4 nodes, and 3 instances for each. */
void hf_planner_tight(uint64_t seed, unsigned n_nodes, unsigned n_instances,
                      struct hf_place_problem *problem, struct hf_planner_optimum *optimum);

/* 0: less is served than could be; 1: as much, with more moves than needed; 2: both are optimal. */
unsigned hf_planner_reached(const struct hf_planner_optimum *optimum,
                            const struct hf_place_values *values);

#endif
