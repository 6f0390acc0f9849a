/*
 * A local search that may break limits. In each turn it takes one that is broken and makes the
 * change that most lowers the weighted sum of all breaches; where none does, that limit weighs more
 * from then on. So a full node passes its overload on until it reaches one with room.
 */

#include "core/place/walk.h"

/* Weights begin at these and fade towards them. A node's is per coarse unit of overload. */
#define WEIGHT_LEAST 32
#define CLASS_WEIGHT_LEAST 200000
#define MOVES_WEIGHT_LEAST 10000
#define COST_WEIGHT_LEAST 20000
#define SAVERS_MAX 16 /* instances that are tried in one turn, for fewer moves or less cost */
#define SUM_WEIGHT_MAX ((int32_t)1 << 28)

static void add_leaver(struct hf_place_workspace *ws, struct hf_walk_leavers *l, unsigned i,
                       unsigned seen)
{
    unsigned k = seen <= HF_WALK_FROM_MAX ? l->count++ : hf_walk_below(ws, seen);

    if (k < HF_WALK_FROM_MAX) {
        l->inst[k] = (uint16_t)i;
    }
}

/* Those on a node; of those that are left out, the ones whose class has too many there. */
static void find_from(struct hf_place_workspace *ws, unsigned n, struct hf_walk_change *best)
{
    const struct hf_place_model *m = &ws->model;
    const struct hf_place_walk *w = &ws->walk;
    struct hf_walk_leavers l = {.from = n};
    unsigned seen = 0;

    for (int i = w->first[n]; i >= 0; i = w->next[i]) {
        unsigned c = m->cls[i];
        ws->walk.looks++;
        if (n < m->n_nodes || (w->left_out[c] > ws->limits.left_out[c] && m->domain[i])) {
            add_leaver(ws, &l, (unsigned)i, ++seen);
        }
    }
    for (unsigned k = 0; k < l.count; k++) {
        l.nodes |= m->domain[l.inst[k]];
    }
    l.out = n < m->n_nodes && w->first[m->n_nodes] >= 0;
    l.nodes &= n < m->n_nodes ? ~hf_place_bit(n) : UINT64_MAX;
    hf_walk_find(ws, &l, best);
}

static uint64_t cheaper_nodes(struct hf_place_workspace *ws, unsigned i, unsigned at)
{
    const struct hf_place_model *m = &ws->model;
    uint64_t nodes = 0;

    if (m->cost[i][at] == 0) {
        return 0;
    }
    for (uint64_t left = m->domain[i]; left; left &= left - 1) {
        unsigned n = hf_place_first(left);
        nodes |= m->cost[i][n] < m->cost[i][at] ? hf_place_bit(n) : 0;
        ws->walk.looks++;
    }
    return nodes;
}

/* Some of those that could go home, or to where they cost less. */
static void find_saving(struct hf_place_workspace *ws, bool moves, struct hf_walk_change *best)
{
    const struct hf_place_model *m = &ws->model;
    unsigned i = hf_walk_below(ws, m->n_instances);
    unsigned tried = 0;

    for (unsigned k = 0; k < m->n_instances && tried < SAVERS_MAX; k++) {
        i = i + 1 < m->n_instances ? i + 1 : 0;
        int at = ws->walk.at[i];
        uint64_t nodes = 0;
        ws->walk.looks++;
        if (at >= 0 && !moves) {
            nodes = cheaper_nodes(ws, i, (unsigned)at);
        } else if (at >= 0 && m->home[i] >= 0 && m->home[i] != at) {
            nodes = hf_place_bit((unsigned)m->home[i]);
        }
        if (nodes) {
            struct hf_walk_leavers l = {
                .from = (unsigned)at, .nodes = nodes, .count = 1, .inst = {(uint16_t)i}};
            hf_walk_find(ws, &l, best);
            tried++;
        }
    }
}

static int32_t raised(int32_t weight, int32_t most)
{
    int32_t more = weight + weight / 4 + 1;

    return more < most ? more : most;
}

static int32_t faded(int32_t weight, int32_t least)
{
    return weight - (weight - least + 3) / 4;
}

static void fade(struct hf_place_workspace *ws)
{
    struct hf_place_walk *w = &ws->walk;

    for (unsigned n = 0; n < ws->model.n_nodes; n++) {
        for (unsigned r = 0; r < HF_PLACE_R; r++) {
            w->weight[n][r] = (int16_t)faded(w->weight[n][r], WEIGHT_LEAST);
        }
    }
    for (unsigned c = 0; c < ws->limits.n_classes; c++) {
        w->class_weight[c] = faded(w->class_weight[c], CLASS_WEIGHT_LEAST);
    }
    w->moves_weight = faded(w->moves_weight, MOVES_WEIGHT_LEAST);
    w->cost_weight = faded(w->cost_weight, COST_WEIGHT_LEAST);
    ws->walk.looks += 4 * ws->model.n_nodes + ws->limits.n_classes;
}

enum limit { LIMIT_NODE, LIMIT_CLASS, LIMIT_MOVES, LIMIT_COST, LIMIT_NONE };

static void weigh_more(struct hf_place_workspace *ws, enum limit limit, unsigned which)
{
    struct hf_place_walk *w = &ws->walk;

    if (limit == LIMIT_NODE) {
        for (unsigned r = 0; r < HF_PLACE_R; r++) {
            if (w->over[which][r] > 0) {
                w->weight[which][r] = (int16_t)raised(w->weight[which][r], HF_WALK_WEIGHT_MAX);
            }
        }
    } else {
        int32_t *weight = limit == LIMIT_CLASS   ? &w->class_weight[which]
                          : limit == LIMIT_MOVES ? &w->moves_weight
                                                 : &w->cost_weight;
        *weight = raised(*weight, SUM_WEIGHT_MAX);
    }
    if (++w->raised >= ws->model.n_nodes) {
        w->raised = 0;
        fade(ws);
    }
}

/* One of the limits that are broken, each as likely as the other. */
static enum limit pick_broken(struct hf_place_workspace *ws, unsigned *ret_which)
{
    const struct hf_place_walk *w = &ws->walk;
    enum limit sums[3];
    unsigned n_sums = 0;
    unsigned n_nodes = hf_place_bits(w->overloaded);

    for (int i = w->first[ws->model.n_nodes]; i >= 0 && n_sums == 0; i = w->next[i]) {
        *ret_which = ws->model.cls[i];
        ws->walk.looks++;
        if (w->left_out[*ret_which] > ws->limits.left_out[*ret_which]) {
            sums[n_sums++] = LIMIT_CLASS;
        }
    }
    if (w->moves > ws->limits.moves) {
        sums[n_sums++] = LIMIT_MOVES;
    }
    if (w->cost > ws->limits.cost) {
        sums[n_sums++] = LIMIT_COST;
    }
    if (n_sums + n_nodes == 0) {
        return LIMIT_NONE;
    }
    unsigned k = hf_walk_below(ws, n_sums + n_nodes);
    if (k < n_sums) {
        return sums[k];
    }
    uint64_t nodes = w->overloaded;
    for (k -= n_sums; k > 0; k--) {
        nodes &= nodes - 1;
    }
    *ret_which = hf_place_first(nodes);
    return LIMIT_NODE;
}

static void go(struct hf_place_workspace *ws, unsigned i, unsigned to)
{
    struct hf_place_walk *w = &ws->walk;

    w->came_from[i] = w->at[i];
    w->barred_until[i] = w->turn + 2 + hf_walk_below(ws, 4);
    hf_walk_state_shift(ws, i, to);
}

static void make(struct hf_place_workspace *ws, const struct hf_walk_change *change)
{
    unsigned ends[] = {(unsigned)ws->walk.at[change->inst], change->to};

    go(ws, (unsigned)change->inst, ends[1]);
    if (change->other >= 0) {
        go(ws, (unsigned)change->other, ends[0]);
    }
    for (unsigned k = 0; k < 2; k++) {
        if (ends[k] < ws->model.n_nodes) {
            hf_walk_state_measure(ws, ends[k]);
        }
    }
    ws->walk.looks += 40;
}

/* False: no limit is broken. */
static bool turn(struct hf_place_workspace *ws)
{
    struct hf_walk_change best = {.inst = -1, .worse = 0};
    unsigned which = 0;
    enum limit limit = pick_broken(ws, &which);

    if (limit == LIMIT_NONE) {
        return false;
    }
    ws->walk.turn++;
    if (limit == LIMIT_NODE || limit == LIMIT_CLASS) {
        find_from(ws, limit == LIMIT_NODE ? which : ws->model.n_nodes, &best);
    } else {
        find_saving(ws, limit == LIMIT_MOVES, &best);
    }
    if (best.inst >= 0) {
        make(ws, &best);
    } else {
        weigh_more(ws, limit, which);
    }
    return true;
}

void hf_place_walk_begin(struct hf_place_workspace *ws)
{
    struct hf_place_walk *w = &ws->walk;

    hf_walk_state_init(ws);
    for (unsigned n = 0; n < ws->model.n_nodes; n++) {
        for (unsigned r = 0; r < HF_PLACE_R; r++) {
            w->weight[n][r] = WEIGHT_LEAST;
        }
    }
    for (unsigned c = 0; c < ws->limits.n_classes; c++) {
        w->class_weight[c] = CLASS_WEIGHT_LEAST;
    }
    w->moves_weight = MOVES_WEIGHT_LEAST;
    w->cost_weight = COST_WEIGHT_LEAST;
}

bool hf_place_walk(struct hf_place_workspace *ws, uint64_t steps)
{
    const struct hf_place_model *m = &ws->model;
    uint64_t left = hf_place_steps_left(ws);
    uint64_t stop = ws->steps + (steps < left ? steps : left);

    for (unsigned n = 0; n < m->n_nodes; n++) {
        hf_walk_state_measure(ws, n);
    }
    for (ws->walk.looks = 0; turn(ws); ws->walk.looks = 0) {
        ws->steps += 4 + ws->walk.looks / 4;
        if (ws->steps >= stop) {
            return false;
        }
    }
    for (unsigned i = 0; i < m->n_instances; i++) {
        int8_t at = ws->walk.at[i];
        ws->found[i] = at == (int)m->n_nodes ? HF_PLACE_NONE : at;
    }
    ws->steps += m->n_instances + 4 * m->n_nodes;
    return true;
}
