/*
 * The coordinator's simple rule (docs/internals/placement.md): in the order of their importance,
 * each that needs a place takes the first node of its list that may have it and has room; nothing
 * that runs is touched. It is quick, and where it serves all, that is what happens. What no node
 * could have even alone is no reason to search; and where a group was begun on a node without room
 * for the rest of it, a second attempt gives groups their place as a whole.
 */
#include <stdlib.h>
#include <string.h>

#include "plan/impl.h"

struct placing {
    const struct hf_place_problem *problem;
    int8_t *node; /* of each row */
    bool whole;   /* groups at once */
    int64_t load[HF_NODES_MAX][HF_RESOURCES];
};

/* False: the node has more than its capacity now. */
static bool put(struct placing *p, unsigned row, int n)
{
    bool fits = true;
    p->node[row] = (int8_t)n;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        p->load[n][r] += hf_plan_row_need(&p->problem->instances[row], r);
        fits &= p->load[n][r] <= p->problem->nodes[n].cap[r];
    }
    return fits;
}

static uint64_t up(const struct hf_place_problem *problem)
{
    uint64_t nodes = 0;
    for (unsigned n = 0; n < problem->n_nodes; n++)
        nodes |= problem->nodes[n].up ? hf_plan_bit(n) : 0;
    return nodes;
}

/* Has a node that is left room for it when nothing else is there? */
static bool has_hope(const struct hf_place_problem *problem, unsigned row)
{
    const struct hf_place_instance *instance = &problem->instances[row];
    for (uint64_t left = instance->owners & up(problem); left; left &= left - 1) {
        const struct hf_place_node *node = &problem->nodes[__builtin_ctzll(left)];
        bool fits = true;
        for (unsigned r = 0; r < HF_RESOURCES; r++)
            fits &= hf_plan_row_need(instance, r) <= node->cap[r];
        if (fits)
            return true;
    }
    return false;
}

/* Does it need its place together with this row? */
static bool comes_along(const struct placing *p, unsigned row, unsigned mate)
{
    const struct hf_place_instance *instances = p->problem->instances;
    return mate == row || (p->whole && instances[row].together_with && p->node[mate] < 0 &&
                           instances[mate].together_with == instances[row].together_with);
}

static bool has_room(const struct placing *p, const int64_t *wanted, int n)
{
    for (unsigned r = 0; r < HF_RESOURCES; r++)
        if (p->load[n][r] + wanted[r] > p->problem->nodes[n].cap[r])
            return false;
    return true;
}

/* Nodes that no relation forbids. */
static uint64_t allowed(const struct placing *p, unsigned row)
{
    const struct hf_place_problem *problem = p->problem;
    unsigned group = problem->instances[row].together_with;
    uint64_t nodes = problem->instances[row].owners & up(problem);
    for (unsigned k = 0; k < problem->n_pairs; k++) {
        const struct hf_place_pair *pair = &problem->pairs[k];
        unsigned other = pair->a == row ? pair->b : pair->a;
        if ((pair->a == row || pair->b == row) && p->node[other] >= 0)
            nodes &= ~hf_plan_bit((unsigned)p->node[other]);
    }
    for (unsigned mate = 0; group && mate < problem->n_instances; mate++)
        if (problem->instances[mate].together_with == group && p->node[mate] >= 0)
            nodes &= hf_plan_bit((unsigned)p->node[mate]);
    return nodes;
}

/* The first that has room: down the list, then by number; nodes that are kept free come last. */
static int choose(const struct placing *p, const struct hf_place_instance *instance, uint64_t left,
                  const int64_t *wanted)
{
    for (unsigned k = 0; k < instance->n_preferred; k++) {
        unsigned n = instance->preferred[k];
        if ((left & hf_plan_bit(n)) && has_room(p, wanted, (int)n))
            return (int)n;
        left &= ~hf_plan_bit(n);
    }
    for (int kept_free = 0; kept_free < 2; kept_free++)
        for (uint64_t others = left; others; others &= others - 1) {
            int n = __builtin_ctzll(others);
            if (p->problem->nodes[n].passive == kept_free && has_room(p, wanted, n))
                return n;
        }
    return HF_PLAN_NOWHERE;
}

static bool take_place(struct placing *p, unsigned row)
{
    unsigned coming[HF_INSTANCES_MAX];
    unsigned count = 0;
    int64_t wanted[HF_RESOURCES] = {0};
    uint64_t left = UINT64_MAX;
    bool alone = !p->whole || !p->problem->instances[row].together_with;
    unsigned end = alone ? row + 1 : p->problem->n_instances;
    for (unsigned mate = alone ? row : 0; mate < end; mate++) {
        if (!comes_along(p, row, mate) || !has_hope(p->problem, mate))
            continue;
        coming[count++] = mate;
        left &= allowed(p, mate);
        for (unsigned r = 0; r < HF_RESOURCES; r++)
            wanted[r] += hf_plan_row_need(&p->problem->instances[mate], r);
    }
    int n = choose(p, &p->problem->instances[row], left, wanted);
    for (unsigned k = 0; n >= 0 && k < count; k++)
        (void)put(p, coming[k], n);
    return n >= 0;
}

/* The highest priority first, then the order of the file. */
static int compare(const void *a, const void *b)
{
    const int64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

/* What runs stays; the others in their order. False: something of it is not as it may be. */
static bool begin(struct placing *p, int64_t *homeless, unsigned *ret_count)
{
    const struct hf_place_problem *problem = p->problem;
    bool good = true;
    memset(p->node, HF_PLAN_NOWHERE, problem->n_instances);
    for (unsigned row = 0; row < problem->n_instances; row++) {
        const struct hf_place_instance *instance = &problem->instances[row];
        if (instance->current != HF_PLACE_NONE)
            good &= put(p, row, instance->current) &&
                    (instance->owners & hf_plan_bit((unsigned)instance->current));
        else if (has_hope(problem, row))
            homeless[(*ret_count)++] = row - instance->priority * (INT64_C(1) << 32);
    }
    qsort(homeless, *ret_count, sizeof(homeless[0]), compare);
    return good;
}

static bool place_all(const struct hf_place_problem *problem, bool whole, int8_t *node)
{
    struct placing p = {.problem = problem, .node = node, .whole = whole};
    int64_t homeless[HF_INSTANCES_MAX];
    unsigned count = 0;
    bool all = begin(&p, homeless, &count);
    for (unsigned k = 0; all && k < count; k++) {
        unsigned row = (uint32_t)homeless[k];
        all = node[row] >= 0 || take_place(&p, row);
    }
    return all;
}

bool hf_plan_place_simply(const struct hf_place_problem *problem, int8_t *node)
{
    if (place_all(problem, false, node))
        return true;
    for (unsigned row = 0; row < problem->n_instances; row++)
        if (problem->instances[row].together_with)
            return place_all(problem, true, node);
    return false;
}
