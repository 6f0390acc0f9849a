/*
 * First the answer: every node that is left is filled nearly to the brim in one resource. Then what
 * makes it the optimum. Instances too many, of the lowest class, are larger than any other and than
 * all room that is left: no more can be served. And some nodes are the only owner of an instance of
 * the highest class that does not fit beside what runs there: each costs a move.
 */

#include "planner_tight.h"

#include <string.h>

#define R HF_PLACE_RESOURCES_MAX
#define HIGHEST 100
#define LOWEST 1

struct making {
    uint64_t state;
    struct hf_place_problem *p;
    int8_t *node;
    unsigned n_up, n_served, scarce;
};

static unsigned below(struct making *m, unsigned n)
{
    m->state = m->state * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(m->state >> 33) % n;
}

/* The instances of node n share so many thousandths of its resource r. */
static void fill(struct making *m, unsigned n, unsigned r, const unsigned *size, unsigned permille)
{
    int64_t total = 0;

    for (unsigned i = n; i < m->n_served; i += m->n_up) {
        total += m->p->instances[i].demand[r] = (int64_t)size[i] * (60 + below(m, 80));
    }
    for (unsigned i = n; i < m->n_served; i += m->n_up) {
        int64_t *demand = &m->p->instances[i].demand[r];
        *demand = *demand * m->p->nodes[n].cap[r] * permille / 1000 / total;
    }
}

static void make_demands(struct making *m, unsigned most_free)
{
    static const int64_t cap[R] = {48000, 393216, 20000, 120000};
    unsigned size[HF_PLACE_INSTANCES_MAX];

    for (unsigned i = 0; i < m->n_served; i++) {
        size[i] = (10 + below(m, 20)) * (10 + below(m, 20));
        m->node[i] = (int8_t)(i % m->n_up);
    }
    for (unsigned n = 0; n < m->p->n_nodes; n++) {
        m->p->nodes[n].up = n < m->n_up;
        memcpy(m->p->nodes[n].cap, cap, sizeof(cap));
        for (unsigned r = 0; n < m->n_up && r < R; r++) {
            fill(m, n, r, size, r == m->scarce ? 998 - below(m, most_free) : 600 + below(m, 350));
        }
    }
}

/* owners: 0, all of them; 1, a few for half of the instances; 2, three for each. */
static void make_rules(struct making *m, unsigned n_classes, unsigned owners)
{
    for (unsigned i = 0; i < m->n_served; i++) {
        struct hf_place_instance *inst = &m->p->instances[i];
        inst->priority = LOWEST + (int32_t)below(m, n_classes);
        inst->current = below(m, m->p->n_nodes) < m->n_up ? m->node[i] : HF_PLACE_NONE;
        inst->last = inst->current;
        inst->owners = (uint64_t)1 << m->node[i];
        for (unsigned k = owners == 2 ? 2 : 2 + below(m, 4); k > 0; k--) {
            inst->owners |= (uint64_t)1 << below(m, m->p->n_nodes);
        }
        if (owners == 0 || (owners == 1 && below(m, 2))) {
            inst->owners = HF_PLACE_EVERY_NODE;
        }
        inst->preferred[0] = (uint8_t)below(m, m->p->n_nodes);
        inst->n_preferred = inst->owners >> inst->preferred[0] & 1;
        inst->anti_affinity = (uint16_t)(i % 12 < 3 ? 1 + i / 12 : 0); /* on three nodes */
    }
}

/* Has node n room for these two beside what runs there? NULL: nobody. */
static bool has_room(const struct making *m, unsigned n, const struct hf_place_instance *a,
                     const struct hf_place_instance *b)
{
    for (unsigned r = 0; r < R; r++) {
        int64_t load = a->demand[r] + (b ? b->demand[r] : 0);
        for (unsigned i = 0; i < m->n_served; i++) {
            load += m->p->instances[i].current == (int)n ? m->p->instances[i].demand[r] : 0;
        }
        if (load > m->p->nodes[n].cap[r]) {
            return false;
        }
    }
    return true;
}

/* The first instance of node n must go there, where one runs that belongs on a later node. */
static void force_move(struct making *m, unsigned n, unsigned n_forced)
{
    struct hf_place_instance *comes = &m->p->instances[n];

    comes->priority = HIGHEST;
    comes->owners = (uint64_t)1 << n;
    comes->n_preferred = 0;
    comes->current = comes->last = HF_PLACE_NONE;
    for (unsigned tries = 0; tries < 1000; tries++) {
        unsigned i = below(m, m->n_served);
        struct hf_place_instance *goes = &m->p->instances[i];
        if (m->node[i] >= (int)n_forced && goes->current == m->node[i] && !goes->anti_affinity &&
            has_room(m, n, goes, NULL) && !has_room(m, n, goes, comes)) {
            goes->current = goes->last = (int8_t)n;
            goes->owners |= (uint64_t)1 << n;
            return;
        }
    }
}

static void make_surplus(struct making *m)
{
    int64_t room = m->p->nodes[0].cap[m->scarce] * m->n_up;
    int64_t largest = 0;

    for (unsigned i = 0; i < m->n_served; i++) {
        int64_t demand = m->p->instances[i].demand[m->scarce];
        room -= demand;
        largest = demand > largest ? demand : largest;
    }
    for (unsigned i = m->n_served; i < m->p->n_instances; i++) {
        struct hf_place_instance *inst = &m->p->instances[i];
        memcpy(inst->demand, m->p->instances[below(m, m->n_served)].demand, sizeof(inst->demand));
        inst->demand[m->scarce] = 1 + (room > largest ? room : largest);
        inst->priority = LOWEST;
        inst->owners = HF_PLACE_EVERY_NODE;
        inst->current = inst->last = m->node[i] = HF_PLACE_NONE;
    }
}

void hf_planner_tight(uint64_t seed, unsigned n_nodes, unsigned n_instances,
                      struct hf_place_problem *problem, struct hf_planner_optimum *optimum)
{
    struct making m = {.state = seed * 0x9e3779b97f4a7c15u, .p = problem, .node = optimum->node};

    memset(problem, 0, sizeof(*problem));
    problem->n_nodes = n_nodes;
    problem->n_instances = n_instances;
    problem->n_resources = R;
    m.n_up = n_nodes - 1 - (n_nodes > 4 ? below(&m, 2) : 0);
    m.n_served = n_instances - below(&m, 3);
    m.scarce = below(&m, R);
    make_demands(&m, 15 + below(&m, 15));
    make_rules(&m, below(&m, 2) ? 1 : 3, (unsigned)(seed % 3));
    unsigned n_forced = 1 + below(&m, m.n_up / 3);
    for (unsigned n = 0; n < n_forced; n++) {
        force_move(&m, n, n_forced);
    }
    make_surplus(&m);
    hf_place_evaluate(problem, optimum->node, &optimum->values);
}

unsigned hf_planner_reached(const struct hf_planner_optimum *optimum,
                            const struct hf_place_values *values)
{
    const struct hf_place_values *best = &optimum->values;

    if (memcmp(values->served, best->served, best->n_classes * sizeof(best->served[0])) != 0) {
        return 0;
    }
    return values->moved + values->stopped == best->moved + best->stopped ? 2 : 1;
}
