/* Where the local search has the instances, and the sums that follow from it. */

#include <string.h>

#include "core/place/walk.h"

void hf_walk_state_measure(struct hf_place_workspace *ws, unsigned n)
{
    struct hf_place_walk *w = &ws->walk;

    w->overloaded &= ~hf_place_bit(n);
    for (unsigned r = 0; r < ws->model.n_resources; r++) {
        int64_t over = w->load[n][r] - ws->limits.cap[n][r];
        int64_t far = 2 * w->unit[r];
        over = over > far ? far : over < -far ? -far : over;
        int64_t coarse = over * HF_WALK_NEED_MAX / w->unit[r] + (over > 0);
        coarse = coarse > HF_WALK_OVER_MAX ? HF_WALK_OVER_MAX : coarse;
        w->over[n][r] = (int16_t)(coarse < -HF_WALK_OVER_MAX ? -HF_WALK_OVER_MAX : coarse);
        w->overloaded |= over > 0 ? hf_place_bit(n) : 0;
    }
}

/* Instance i enters (sign 1) or leaves (sign -1) the sums of where it is. */
static void count(struct hf_place_workspace *ws, unsigned i, int sign)
{
    const struct hf_place_model *m = &ws->model;
    struct hf_place_walk *w = &ws->walk;
    unsigned n = (unsigned)w->at[i];

    w->moves += (uint32_t)(sign * hf_walk_is_move(m, i, n));
    w->cost += (uint64_t)(sign * (int64_t)m->cost[i][n]);
    if (n == m->n_nodes) {
        w->left_out[m->cls[i]] = (uint16_t)(w->left_out[m->cls[i]] + sign);
        return;
    }
    for (unsigned r = 0; r < m->n_resources; r++) {
        w->load[n][r] += sign * m->need[i][r];
    }
}

static void enter(struct hf_place_workspace *ws, unsigned i, unsigned n)
{
    struct hf_place_walk *w = &ws->walk;

    w->at[i] = (int8_t)n;
    w->next[i] = w->first[n];
    w->first[n] = (int16_t)i;
    count(ws, i, 1);
}

void hf_walk_state_shift(struct hf_place_workspace *ws, unsigned i, unsigned to)
{
    struct hf_place_walk *w = &ws->walk;
    int16_t *link = &w->first[w->at[i]];

    while (*link != (int)i) {
        link = &w->next[*link];
    }
    *link = w->next[i];
    count(ws, i, -1);
    enter(ws, i, to);
}

/*
 * How scarce a resource is, in 1/64: demand over capacity to the 16th power, so that only the
 * scarcest count.
 */
static int64_t scarcity(const struct hf_place_workspace *ws, unsigned r)
{
    const struct hf_place_model *m = &ws->model;
    int64_t need = 0;
    int64_t cap = 1;

    for (unsigned i = 0; i < m->n_instances; i++) {
        need += m->need[i][r];
    }
    for (uint64_t left = m->up; left; left &= left - 1) {
        cap += m->problem->nodes[hf_place_first(left)].cap[r];
    }
    int64_t share = need / (cap / 64 + 1);
    share = share > 64 ? 64 : share;
    for (unsigned k = 0; k < 4; k++) {
        share = share * share / 64;
    }
    return share;
}

static void init_needs(struct hf_place_workspace *ws, unsigned r)
{
    const struct hf_place_model *m = &ws->model;
    struct hf_place_walk *w = &ws->walk;
    int64_t scarce = scarcity(ws, r);
    int64_t unit = 1;

    for (unsigned i = 0; i < m->n_instances; i++) {
        unit = m->domain[i] && m->need[i][r] > unit ? m->need[i][r] : unit;
    }
    w->unit[r] = unit;
    for (unsigned i = 0; i < m->n_instances; i++) {
        int64_t need = m->domain[i] ? (m->need[i][r] * HF_WALK_NEED_MAX + unit / 2) / unit : 0;
        w->need[i][r] = (int16_t)need;
        w->need[i][HF_PLACE_R + r] = (int16_t)-need;
        w->bulk[i] += (int32_t)(need * scarce / 64);
    }
}

void hf_walk_state_init(struct hf_place_workspace *ws)
{
    const struct hf_place_model *m = &ws->model;
    struct hf_place_walk *w = &ws->walk;

    memset(w, 0, sizeof(*w));
    memset(w->first, 0xff, sizeof(w->first));
    for (unsigned r = 0; r < m->n_resources; r++) {
        init_needs(ws, r);
    }
    for (unsigned i = 0; i < m->n_instances; i++) {
        w->at[i] = HF_PLACE_NONE;
        if (m->cls[i] < ws->limits.n_classes) {
            enter(ws, i, ws->best[i] >= 0 ? (unsigned)ws->best[i] : m->n_nodes);
        }
    }
    ws->steps += 4 * (uint64_t)m->n_instances;
}
