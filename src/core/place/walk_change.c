/* The best change for some instances of one node: to another node, alone or in exchange. */

#include <string.h>

#include "core/place/walk.h"

#define LANES (2 * HF_PLACE_R)
#define PARTNERS_MAX 48
#define FIRST_PART 200 /* of an overload, which counts four times */
/* Within the limits, too, a move is worse than none, and what is bulky is better left out. */
#define PRICE_MOVE 4000
#define PRICE_BULK 16
/* Looks after which any change for the better will do, and after which the turn ends without. */
#define LOOKS_ENOUGH 1500
#define LOOKS_MOST 3000

struct finding {
    struct hf_place_workspace *ws;
    const struct hf_walk_leavers *leavers;
    struct hf_walk_change *best;
    int64_t per_move, per_cost; /* what one more adds at least, and one less takes off at most */
};

/* Those on a node that could take the place of one that arrives. The first is nobody. */
struct partners {
    unsigned count;
    int16_t inst[PARTNERS_MAX];
    int16_t need[PARTNERS_MAX][LANES];
    int64_t price[PARTNERS_MAX];
    int64_t least;
};

/* The weighted overload of two nodes. Its first part counts more: to be rid of it is the aim. */
static inline int32_t overload(const int16_t *over, const int16_t *add, const int16_t *weight)
{
    int32_t sum = 0;

#pragma GCC unroll 1 /* -O3 would unroll it first, and then not vectorise it */
    for (unsigned k = 0; k < LANES; k++) {
        int16_t x = (int16_t)(over[k] + add[k]);
        x = x > 0 ? x : 0;
        int16_t first = x < FIRST_PART ? x : FIRST_PART;
        sum += (int16_t)(x + 3 * first) * weight[k];
    }
    return sum;
}

static int64_t beyond(int64_t value, int64_t limit)
{
    return value > limit ? value - limit : 0;
}

/* What a sum adds to the weighted breach when it changes. */
static int64_t breach(int64_t value, int64_t change, int64_t limit, int64_t weight)
{
    return (beyond(value + change, limit) - beyond(value, limit)) * weight;
}

/* A lower bound on what it adds, overload aside, that i goes from one node to another. */
static inline int64_t price_of(const struct finding *f, unsigned i, unsigned from, unsigned to)
{
    const struct hf_place_model *m = &f->ws->model;
    const struct hf_place_walk *w = &f->ws->walk;
    int moves = (m->home[i] == (int)from) - (m->home[i] == (int)to);
    int out = (to == m->n_nodes) - (from == m->n_nodes);
    int64_t price = moves * (f->per_move + PRICE_MOVE);

    if (f->per_cost) {
        price += ((int64_t)m->cost[i][to] - m->cost[i][from]) * f->per_cost;
    }
    if (out) {
        unsigned c = m->cls[i];
        price += w->left_out[c] >= f->ws->limits.left_out[c] ? out * w->class_weight[c] : 0;
        price -= out * w->bulk[i] * PRICE_BULK;
    }
    return price;
}

/* What price_of() leaves out: a sum that falls below its limit gains nothing by that. */
static int64_t price_rest(const struct finding *f, unsigned i, int other, unsigned to)
{
    const struct hf_place_model *m = &f->ws->model;
    const struct hf_place_walk *w = &f->ws->walk;
    const struct hf_place_limits *l = &f->ws->limits;
    unsigned from = f->leavers->from;
    int moves = hf_walk_is_move(m, i, to) - hf_walk_is_move(m, i, from);
    int64_t cost = (int64_t)m->cost[i][to] - m->cost[i][from];

    if (other >= 0) {
        moves +=
            hf_walk_is_move(m, (unsigned)other, from) - hf_walk_is_move(m, (unsigned)other, to);
        cost += (int64_t)m->cost[other][from] - m->cost[other][to];
    }
    int64_t rest = breach(w->moves, moves, l->moves, w->moves_weight) - moves * f->per_move;
    if (l->cost != HF_PLACE_COST_ANY) {
        rest +=
            breach((int64_t)w->cost, cost, (int64_t)l->cost, w->cost_weight) - cost * f->per_cost;
    }
    int back = from == m->n_nodes ? (int)i : to == m->n_nodes ? other : -1;
    if (back >= 0 && (other < 0 || m->cls[other] != m->cls[i])) {
        unsigned c = m->cls[back];
        rest += w->left_out[c] == l->left_out[c] ? w->class_weight[c] : 0;
    }
    return rest;
}

/* May i be on node n, by the rules between instances, while `other` goes to where i is? */
static bool may_join(struct hf_place_workspace *ws, unsigned i, unsigned n, int other)
{
    const struct hf_place_model *m = &ws->model;
    const int8_t *at = ws->walk.at;
    unsigned apart = m->apart[i];
    unsigned joined = m->joined[i];

    if (n == m->n_nodes) {
        return true;
    }
    for (unsigned k = m->group_start[0][apart]; apart && k < m->group_start[0][apart + 1]; k++) {
        int rival = m->group_member[0][k];
        if (at[rival] == (int)n && rival != other) {
            return false;
        }
    }
    for (unsigned k = m->rival_start[i]; k < m->rival_start[i + 1]; k++) {
        if (at[m->rival[k]] == (int)n && m->rival[k] != other) {
            return false;
        }
    }
    for (unsigned k = m->group_start[1][joined]; joined && k < m->group_start[1][joined + 1]; k++) {
        int mate = m->group_member[1][k];
        int there = mate == other ? at[i] : at[mate];
        if (mate != (int)i && there >= 0 && there != (int)m->n_nodes && there != (int)n) {
            return false;
        }
    }
    return true;
}

static inline bool may_go(const struct hf_place_workspace *ws, unsigned i, unsigned n)
{
    const struct hf_place_walk *w = &ws->walk;
    bool owner = n == ws->model.n_nodes ? ws->limits.left_out[ws->model.cls[i]] > 0
                                        : (ws->model.domain[i] & hf_place_bit(n)) != 0;

    return owner && (w->came_from[i] != (int)n || w->turn >= w->barred_until[i]);
}

static void list_partners(const struct finding *f, unsigned n, struct partners *p)
{
    struct hf_place_workspace *ws = f->ws;
    const struct hf_place_walk *w = &ws->walk;
    unsigned seen = 1;

    p->count = 1;
    p->inst[0] = -1;
    p->price[0] = p->least = 0;
    memset(p->need[0], 0, sizeof(p->need[0]));
    for (int j = w->first[n]; j >= 0; j = w->next[j]) {
        ws->walk.looks += 2;
        if (!may_go(ws, (unsigned)j, f->leavers->from)) {
            continue;
        }
        /* Of too many, each has the same chance. */
        unsigned k = ++seen <= PARTNERS_MAX ? p->count++ : 1 + hf_walk_below(ws, seen - 1);
        if (k < PARTNERS_MAX) {
            p->inst[k] = (int16_t)j;
            p->price[k] = price_of(f, (unsigned)j, n, f->leavers->from);
            p->least = p->price[k] < p->least ? p->price[k] : p->least;
            memcpy(p->need[k], w->need[j], sizeof(p->need[k]));
        }
    }
}

static void offer(const struct finding *f, unsigned i, int other, unsigned to, int64_t worse)
{
    f->ws->walk.looks += 6;
    worse += price_rest(f, i, other, to);
    if (worse < f->best->worse && may_join(f->ws, i, to, other) &&
        (other < 0 || may_join(f->ws, (unsigned)other, f->leavers->from, (int)i))) {
        *f->best =
            (struct hf_walk_change){.inst = (int)i, .other = other, .to = to, .worse = worse};
    }
}

static void try_node(const struct finding *f, unsigned to)
{
    static const int16_t nothing[LANES];
    struct hf_place_workspace *ws = f->ws;
    const struct hf_place_walk *w = &ws->walk;
    unsigned from = f->leavers->from;
    int16_t over[LANES];
    int16_t weight[LANES];
    struct partners partners;

    memcpy(over, w->over[from], sizeof(w->over[0]));
    memcpy(over + HF_PLACE_R, w->over[to], sizeof(w->over[0]));
    memcpy(weight, w->weight[from], sizeof(w->weight[0]));
    memcpy(weight + HF_PLACE_R, w->weight[to], sizeof(w->weight[0]));
    int64_t before = overload(over, nothing, weight);
    list_partners(f, to, &partners);
    ws->walk.looks += 8 + 2 * f->leavers->count;
    for (unsigned l = 0; l < f->leavers->count; l++) {
        unsigned i = f->leavers->inst[l];
        if (!may_go(ws, i, to)) {
            continue;
        }
        int64_t price = price_of(f, i, from, to) - before;
        if (price + partners.least >= f->best->worse) {
            continue;
        }
        int16_t gone[LANES];
        for (unsigned k = 0; k < LANES; k++) {
            gone[k] = (int16_t)(over[k] - w->need[i][k]);
        }
        ws->walk.looks += 2 + partners.count;
        for (unsigned k = 0; k < partners.count; k++) {
            int64_t worse = price + partners.price[k] + overload(gone, partners.need[k], weight);
            if (worse < f->best->worse) {
                offer(f, i, partners.inst[k], to, worse);
            }
        }
    }
}

void hf_walk_find(struct hf_place_workspace *ws, const struct hf_walk_leavers *leavers,
                  struct hf_walk_change *best)
{
    const struct hf_place_walk *w = &ws->walk;
    struct finding f = {.ws = ws,
                        .leavers = leavers,
                        .best = best,
                        .per_move = w->moves >= ws->limits.moves ? w->moves_weight : 0,
                        .per_cost = w->cost >= ws->limits.cost ? w->cost_weight : 0};
    uint64_t late = leavers->nodes & (hf_place_bit(hf_walk_below(ws, ws->model.n_nodes)) - 1);
    uint64_t parts[] = {leavers->nodes & ~late, late};
    uint32_t before = ws->walk.looks;

    if (leavers->out) {
        try_node(&f, ws->model.n_nodes);
    }
    for (unsigned part = 0; part < 2; part++) {
        for (uint64_t left = parts[part]; left; left &= left - 1) {
            if (w->looks - before > (best->inst >= 0 ? LOOKS_ENOUGH : LOOKS_MOST)) {
                return;
            }
            try_node(&f, hf_place_first(left));
        }
    }
}
