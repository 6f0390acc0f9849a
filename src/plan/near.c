/*
 * A loss of a large cluster as a small problem: what needs a place, and a few of each node that may
 * make room for it. All else stays, and is taken off the capacities. That proves nothing.
 */

#include <string.h>

#include "plan/impl.h"

#define MOVABLE 120u /* shared among the nodes, by how much could come to each */
#define FEW_OWNERS 8 /* of which it is worth looking whether one has room */
#define SHARE 1024u

struct cutting {
    const struct hf_place_problem *whole;
    struct hf_place_problem *part;
    int8_t *node;
    uint64_t up;
    unsigned n_homeless;
    unsigned pressure[HF_NODES_MAX];  /* homeless that could come, in shares */
    int16_t row_in[HF_INSTANCES_MAX]; /* of the part; negative: it stays */
    uint16_t row_of[HF_INSTANCES_MAX];
};

static bool has_room(const struct cutting *c, unsigned row, unsigned n)
{
    for (unsigned r = 0; r < HF_RESOURCES; r++)
        if (hf_plan_row_need(&c->whole->instances[row], r) > c->part->nodes[n].cap[r])
            return false;
    return true;
}

static void add_room(struct cutting *c, unsigned row, int sign)
{
    for (unsigned r = 0; r < HF_RESOURCES; r++)
        c->part->nodes[c->node[row]].cap[r] +=
            sign * hf_plan_row_need(&c->whole->instances[row], r);
}

static void take_part(struct cutting *c, unsigned row)
{
    unsigned k = c->part->n_instances++;
    c->row_in[row] = (int16_t)k;
    c->row_of[k] = (uint16_t)row;
    c->part->instances[k] = c->whole->instances[row];
    c->part->instances[k].current = c->node[row];
    if (c->node[row] >= 0)
        add_room(c, row, 1);
}

/* Everybody stays who may and has room; the others need a place. */
static void settle(struct cutting *c)
{
    for (unsigned row = 0; row < c->whole->n_instances; row++) {
        uint64_t owners = c->whole->instances[row].owners & c->up;
        int n = c->node[row];
        c->row_in[row] = -1;
        if (n >= 0 && (owners >> n & 1) && has_room(c, row, (unsigned)n)) {
            add_room(c, row, -1);
            continue;
        }
        c->node[row] = HF_PLACE_NONE;
        take_part(c, row);
        c->n_homeless += owners != 0;
        unsigned share = owners ? SHARE / (unsigned)__builtin_popcountll(owners) : 0;
        for (; owners; owners &= owners - 1)
            c->pressure[__builtin_ctzll(owners)] += share;
    }
}

static bool has_other_place(const struct cutting *c, unsigned row)
{
    uint64_t owners = c->whole->instances[row].owners & c->up;
    if (__builtin_popcountll(owners) > FEW_OWNERS)
        return false;
    for (owners &= ~hf_plan_bit((unsigned)c->node[row]); owners; owners &= owners - 1)
        if (has_room(c, row, (unsigned)__builtin_ctzll(owners)))
            return true;
    return false;
}

/* The least important of each node, and those that could simply step aside. */
static void choose_movable(struct cutting *c, const uint16_t *least_first)
{
    unsigned count[HF_NODES_MAX] = {0};
    bool chosen[HF_INSTANCES_MAX] = {0};
    for (unsigned k = 0; k < c->whole->n_instances; k++) {
        unsigned row = least_first[k];
        int n = c->node[row];
        if (n >= 0)
            chosen[row] = count[n]++ <= MOVABLE * c->pressure[n] / SHARE / c->n_homeless ||
                          (c->pressure[n] >= SHARE / FEW_OWNERS && has_other_place(c, row));
    }
    for (unsigned row = 0; row < c->whole->n_instances; row++)
        if (chosen[row])
            take_part(c, row);
}

/* A rule between one that takes part and one that stays limits the possible owners. */
static void cut_relations(struct cutting *c)
{
    uint64_t group_at[HF_INSTANCES_MAX + 1] = {0};
    uint16_t number[HF_INSTANCES_MAX + 1] = {0};
    for (unsigned k = 0; k < c->whole->n_pairs; k++) {
        struct hf_place_pair pair = c->whole->pairs[k];
        int a = c->row_in[pair.a], b = c->row_in[pair.b];
        if (a >= 0 && b >= 0)
            c->part->pairs[c->part->n_pairs++] = (struct hf_place_pair){(uint16_t)a, (uint16_t)b};
        else if (a >= 0 || b >= 0)
            c->part->instances[a >= 0 ? a : b].owners &=
                ~hf_plan_bit((unsigned)c->node[a >= 0 ? pair.b : pair.a]);
    }
    for (unsigned row = 0; row < c->whole->n_instances; row++)
        if (c->row_in[row] < 0)
            group_at[c->whole->instances[row].together_with] = hf_plan_bit((unsigned)c->node[row]);
    for (unsigned k = 0; k < c->part->n_instances; k++) {
        struct hf_place_instance *instance = &c->part->instances[k];
        unsigned group = instance->together_with;
        unsigned count = 0;
        if (group && !number[group])
            number[group] = (uint16_t)(k + 1);
        instance->together_with = number[group];
        instance->owners &= group && group_at[group] ? group_at[group] : UINT64_MAX;
        for (unsigned p = 0; p < instance->n_preferred; p++)
            if (instance->owners >> instance->preferred[p] & 1)
                instance->preferred[count++] = instance->preferred[p];
        instance->n_preferred = (uint8_t)count;
    }
}

uint64_t hf_plan_place_near(struct hf_plan_solver *s, uint64_t steps, int8_t *node)
{
    struct cutting c = {.whole = &s->problem, .part = &s->part, .node = node};
    s->part.n_nodes = s->problem.n_nodes;
    s->part.n_resources = s->problem.n_resources;
    s->part.n_instances = s->part.n_pairs = 0;
    memcpy(s->part.nodes, s->problem.nodes, sizeof(s->part.nodes));
    for (unsigned n = 0; n < s->part.n_nodes; n++)
        c.up |= s->part.nodes[n].up ? hf_plan_bit(n) : 0;
    settle(&c);
    if (c.n_homeless == 0 || steps == 0)
        return 0;
    choose_movable(&c, s->least_first);
    cut_relations(&c);
    hf_place_sketch(&s->part, &s->ws, steps, steps / HF_PLAN_TIDY_PART, &s->result);
    for (unsigned k = 0; k < s->part.n_instances; k++)
        node[c.row_of[k]] = s->result.node[k];
    return s->result.steps + hf_plan_overhead(&s->part);
}
