#ifndef HF_CORE_PLACE_WALK_H
#define HF_CORE_PLACE_WALK_H

#include "core/place/impl.h"

/*
 * Inside the local search. Changes are weighed with coarse amounts of 16 bits, so that the compiler
 * does the resources of two nodes at once; whether a limit is kept is decided with exact ones.
 */

#define HF_WALK_NEED_MAX 8192  /* the largest need of a resource */
#define HF_WALK_OVER_MAX 12000 /* more room or overload than this counts as this */
#define HF_WALK_WEIGHT_MAX 8191
#define HF_WALK_FROM_MAX 16 /* instances of a node that are tried in one turn */

/* An instance goes to a node, and perhaps one from there takes its place. */
struct hf_walk_change {
    int inst; /* negative: none */
    int other;
    unsigned to;
    int64_t worse; /* by how much the weighted sum of what is broken grows */
};

/* Who is to leave a node, and where they may go. */
struct hf_walk_leavers {
    unsigned from;
    uint64_t nodes;
    bool out; /* or be left out */
    unsigned count;
    uint16_t inst[HF_WALK_FROM_MAX];
};

/* walk_state.c */
void hf_walk_state_init(struct hf_place_workspace *ws);
void hf_walk_state_measure(struct hf_place_workspace *ws, unsigned n);
void hf_walk_state_shift(struct hf_place_workspace *ws, unsigned i, unsigned to);

/* walk_change.c: *best becomes a change that is better than it, if one is found */
void hf_walk_find(struct hf_place_workspace *ws, const struct hf_walk_leavers *leavers,
                  struct hf_walk_change *best);

static inline unsigned hf_walk_below(struct hf_place_workspace *ws, unsigned n)
{
    return (unsigned)((hf_place_random(ws) >> 32) * n >> 32);
}

static inline int hf_walk_is_move(const struct hf_place_model *m, unsigned i, unsigned n)
{
    return m->running[i] && m->home[i] != (int)n;
}

#endif
