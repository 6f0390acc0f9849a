/* impl.h - what the files of this room share. */
#ifndef HF_PLAN_IMPL_H
#define HF_PLAN_IMPL_H

#include "core/place/workspace.h"
#include "plan/plan.h"

_Static_assert(HF_NODES_MAX == HF_PLACE_NODES_MAX, "a plan's nodes are the optimiser's");
_Static_assert(HF_INSTANCES_MAX <= HF_PLACE_INSTANCES_MAX, "a plan's instances fit the optimiser");
_Static_assert(HF_RESOURCES == HF_PLACE_RESOURCES_MAX, "the resources are the same");

#define HF_PLAN_TIDY_PART 3u /* of a sketch's steps, for fewer moves */

/* The answer that served most, of the losses so far of as many nodes. */
struct hf_plan_pattern {
    uint64_t lost; /* 0: there is none */
    int8_t node[HF_INSTANCES_MAX];
    struct hf_place_values values;
    unsigned losses;
    int lead; /* times in a row that to begin from it was better; negative: worse */
};

/* What one of many losses may take. */
struct hf_plan_effort {
    uint64_t steps;  /* of a short search */
    bool whole;      /* in which everything may move, however large the cluster */
    uint64_t longer; /* of a second look at what is left out without proof */
    uint64_t again;  /* left for second looks */
};

/* A placement problem and what it takes to solve it. */
struct hf_plan_solver {
    unsigned n_wanted;
    uint16_t wanted[HF_INSTANCES_MAX]; /* instance of each row of the problem */

    uint16_t least_first[HF_INSTANCES_MAX]; /* the rows by priority */

    bool primary_rules;               /* a placement rule names a replicated instance */
    int8_t primary[HF_INSTANCES_MAX]; /* then: the node of each one's primary after this loss */

    struct hf_place_problem problem;
    struct hf_place_problem part; /* of near.c */
    struct hf_plan_pattern pattern;
    struct hf_place_workspace ws;
    struct hf_place_result result;
    struct hf_place_values values; /* of simple */
    int8_t simple[HF_INSTANCES_MAX];
    bool optimal, proved;
    bool simply;    /* only what is served counts: the simple rule where that serves all */
    bool by_number; /* possible owners that nobody prefers: the first comes first, not all alike */
};

/* NULL when memory ran out. */
struct hf_plan_solver *hf_plan_solver_new(void);
void hf_plan_solver_free(struct hf_plan_solver *solver);

/* Rows, capacities, relations; needed after every change of the input. */
void hf_plan_solver_set(struct hf_plan_solver *solver, const struct hf_plan_input *input);

/*
 * The best placement when `lost` fails, from where `from` has the instances (NULL: from where they
 * are now). place has a node or HF_PLAN_NOWHERE for each instance. Returns how many that are wanted
 * are not served. solver->optimal and ->proved say what is proved of it.
 */
unsigned hf_plan_solve(struct hf_plan_solver *solver, const struct hf_plan_input *input,
                       uint64_t lost, const int8_t *from, uint64_t steps, int8_t *place);

/* The same for one of many losses: quicker, and with more moves than needed where it is tight. */
unsigned hf_plan_solve_one_of_many(struct hf_plan_solver *solver, const struct hf_plan_input *input,
                                   uint64_t lost, const int8_t *from, struct hf_plan_effort *how,
                                   int8_t *place);
/* Of that: solver->problem into the nodes and steps of solver->result. */
void hf_plan_place_one_of_many(struct hf_plan_solver *solver, uint64_t lost,
                               struct hf_plan_effort *how);

/*
 * node, one for each row, keeps the relations; it becomes a placement of solver->problem that is
 * near it. Returns the steps used. With no steps, what cannot stay is left out.
 */
uint64_t hf_plan_place_near(struct hf_plan_solver *solver, uint64_t steps, int8_t *node);

/* What the optimiser takes besides its steps, to prepare and to check, as steps. */
static inline uint64_t hf_plan_overhead(const struct hf_place_problem *problem)
{
    return (uint64_t)problem->n_instances * (2 * problem->n_nodes + problem->n_instances / 8);
}

static inline int64_t hf_plan_row_need(const struct hf_place_instance *row, unsigned r)
{
    return row->has_degraded ? row->degraded[r] : row->demand[r];
}

/* By the coordinator's simple rule, into the node of each row. False: it leaves out what a node
 * could have; else no placement serves more. */
bool hf_plan_place_simply(const struct hf_place_problem *problem, int8_t *node);

/* primaries.c: placement rules that name an instance with replicas. */
bool hf_plan_has_primary_rules(const struct hf_plan_input *input);
/* The node of each replicated instance's primary, after the switchovers that its rules cause. */
void hf_plan_predict_primaries(const struct hf_plan_input *input, uint64_t lost, const int8_t *from,
                               int8_t *primary);
/* The possible owners of an instance that those primaries leave to it. */
uint64_t hf_plan_owners_beside(const struct hf_plan_input *input, const int8_t *primary,
                               unsigned i);
/* Passes the rules of a shared-disk root to the replica that leads now. */
void hf_plan_pass_rules(struct hf_plan_input *input, unsigned root, unsigned leader);
/* replicated.c: the nodes with a member that a switchover could promote. */
uint64_t hf_plan_switchover_targets(const struct hf_plan_input *input, unsigned group,
                                    const int8_t *place);

/* What an instance needs of a node that it shares. */
static inline int64_t hf_plan_need(const struct hf_plan_instance *instance, unsigned r)
{
    return instance->has_degraded ? instance->degraded[r] : instance->demand[r];
}

static inline uint64_t hf_plan_bit(unsigned n)
{
    return (uint64_t)1 << n;
}

/* replicated.c. Whether it is a failure if the instance has no place on the nodes that are left. A
 * member is not missed when its node is gone. */
bool hf_plan_needs_place(const struct hf_plan_input *input, unsigned instance, uint64_t left);
/* Completes a placement of all other instances. lost and from are as for hf_plan_solve. */
void hf_plan_place_groups(const struct hf_plan_input *input, uint64_t lost, const int8_t *from,
                          int8_t *place);
enum hf_plan_why hf_plan_explain_group(const struct hf_plan_input *input, const int8_t *place,
                                       unsigned group);

/* Nodes in service. */
uint64_t hf_plan_in_service(const struct hf_plan_input *input);

/* Is it stated on either side that the two never share a node? */
bool hf_plan_is_apart(const struct hf_plan_input *input, unsigned a, unsigned b);

/* What each node carries with this placement. */
void hf_plan_load(const struct hf_plan_input *input, const int8_t *place,
                  int64_t (*load)[HF_RESOURCES]);

/* Why instance is left out of a placement; shared: what each node carries, all degraded. */
struct hf_plan_left_out hf_plan_explain(const struct hf_plan_input *input, uint64_t left,
                                        const int8_t *place, int64_t (*shared)[HF_RESOURCES],
                                        unsigned instance);

/* Votes of the cluster, how many are needed, and whether those that are left have them. */
unsigned hf_plan_votes(const struct hf_plan_input *input, unsigned *ret_needed);
bool hf_plan_quorum(const struct hf_plan_input *input, uint64_t lost);

#endif
