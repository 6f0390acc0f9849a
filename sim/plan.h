/* plan.h - the instances of a shared-disk plan (draw.h), and that plan as a saved case. */
#ifndef HF_SIM_PLAN_H
#define HF_SIM_PLAN_H

#include "case.h"

/* The generator draws this when the cluster has formed, because failback windows need the time. */
struct sim_configuration {
    struct hf_spec spec; /* only the instances, and each node's capacity and role */
    bool measured;       /* the daemons measure demand and capacity instead */
    uint64_t seed;       /* of the delays while it is applied */
};

struct sim_shared_case {
    struct sim_plan plan;
    struct sim_configuration configuration;
};

/* draw_instances.c */
void sim_configuration_draw(struct sim_world *world, const struct sim_plan *plan,
                            struct sim_configuration *ret);
/* plan_case.c */
void sim_spec_degraded(struct hf_instance_spec *instance, uint16_t i);

/* plan.c: the case for the drawn plan that ran last. It is valid until the next call. */
struct sim_shared_case *sim_plan_case(const struct sim_plan *plan);

#endif
