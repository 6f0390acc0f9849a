/*
 * One of too many losses to search each at length. The simple rule first; then a short search from
 * where the instances are; then from the best answer to an earlier loss of as many nodes, in which
 * the nodes that are lost now hand all they have to those that were lost then. That moves more than
 * needed, but a long search for one loss serves all the others.
 */

#include <stdlib.h>
#include <string.h>

#include "plan/impl.h"

#define IN_VAIN_MAX 8u /* then that way is tried only for one loss of so many */
#define WHOLE_MAX 400u /* instances: up to so many a short search is of the whole problem */

struct answer {
    bool known;
    int8_t node[HF_INSTANCES_MAX];
    struct hf_place_values values;
};

static bool fits_somewhere(const struct hf_place_problem *p, unsigned row)
{
    for (unsigned n = 0; n < p->n_nodes; n++) {
        bool fits = p->nodes[n].up && (p->instances[row].owners >> n & 1);
        for (unsigned r = 0; fits && r < HF_RESOURCES; r++)
            fits = hf_plan_row_need(&p->instances[row], r) <= p->nodes[n].cap[r];
        if (fits)
            return true;
    }
    return false;
}

static int larger_first(const void *a, const void *b)
{
    const int64_t *x = a, *y = b;
    return (*x < *y) - (*x > *y);
}

/* Is there too little of r, even without the `spared` largest of the lowest priority? */
static bool is_short(const struct hf_plan_solver *s, const bool *hopeless, unsigned spared,
                     unsigned r)
{
    const struct hf_place_problem *p = &s->problem;
    int32_t lowest = p->instances[s->least_first[0]].priority;
    int64_t needs[HF_INSTANCES_MAX];
    unsigned count = 0;
    int64_t over = 0;
    for (unsigned n = 0; n < p->n_nodes; n++)
        over -= p->nodes[n].up ? p->nodes[n].cap[r] : 0;
    for (unsigned row = 0; row < p->n_instances; row++) {
        int64_t need = hopeless[row] ? 0 : hf_plan_row_need(&p->instances[row], r);
        over += need;
        if (p->instances[row].priority == lowest)
            needs[count++] = need;
    }
    if (over > 0 && spared)
        qsort(needs, count, sizeof(needs[0]), larger_first);
    for (unsigned k = 0; k < spared; k++)
        over -= needs[k];
    return over > 0;
}

/* By sums alone: only the lowest priority is left out, and with one more there is too little. */
static bool serves_most(const struct hf_plan_solver *s, const int8_t *node)
{
    const struct hf_place_problem *p = &s->problem;
    bool hopeless[HF_INSTANCES_MAX];
    unsigned left_out = 0;
    for (unsigned row = 0; row < p->n_instances; row++) {
        hopeless[row] = node[row] < 0 && !fits_somewhere(p, row);
        if (node[row] >= 0 || hopeless[row])
            continue;
        if (p->instances[row].priority != p->instances[s->least_first[0]].priority)
            return false;
        left_out++;
    }
    for (unsigned r = 0; left_out && r < HF_RESOURCES; r++)
        if (is_short(s, hopeless, left_out - 1, r))
            return true;
    return left_out == 0;
}

static bool serves_more(const struct hf_place_values *a, const struct hf_place_values *b)
{
    for (unsigned c = 0; c < a->n_classes; c++)
        if (a->served[c] != b->served[c])
            return a->served[c] > b->served[c];
    return false;
}

/* True: it is the best so far. */
static bool offer(struct hf_plan_solver *s, struct answer *best, const int8_t *node)
{
    hf_place_evaluate(&s->problem, node, &s->values);
    if (best->known && hf_place_compare(&s->values, &best->values) >= 0)
        return false;
    best->known = true;
    best->values = s->values;
    memcpy(best->node, node, s->n_wanted);
    s->proved = s->proved || serves_most(s, node);
    return true;
}

static uint64_t search_whole(struct hf_plan_solver *s, uint64_t steps, struct answer *best)
{
    if (s->n_wanted <= WHOLE_MAX)
        hf_place_solve(&s->problem, &s->ws, steps, &s->result);
    else
        hf_place_sketch(&s->problem, &s->ws, steps, steps / HF_PLAN_TIDY_PART, &s->result);
    (void)offer(s, best, s->result.node);
    s->optimal |= s->result.status == HF_PLACE_OPTIMAL;
    s->proved |= s->result.n_classes_proved == s->result.values.n_classes;
    return s->result.steps + hf_plan_overhead(&s->problem);
}

static uint64_t search_from_now(struct hf_plan_solver *s, bool whole, uint64_t steps,
                                struct answer *best)
{
    if (whole || s->n_wanted <= WHOLE_MAX)
        return search_whole(s, steps, best);
    for (unsigned row = 0; row < s->n_wanted; row++)
        s->simple[row] = s->problem.instances[row].current;
    uint64_t used = hf_plan_place_near(s, steps, s->simple);
    (void)offer(s, best, s->simple);
    return used;
}

static void hand_over(const struct hf_plan_solver *s, uint64_t lost, int8_t *node)
{
    int8_t to[HF_NODES_MAX];
    uint64_t takers = s->pattern.lost & ~lost;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        to[n] = (int8_t)n;
        if ((lost & ~s->pattern.lost) >> n & 1) {
            to[n] = (int8_t)__builtin_ctzll(takers);
            takers &= takers - 1;
        }
    }
    for (unsigned row = 0; row < s->n_wanted; row++)
        node[row] = s->pattern.node[row] < 0 ? HF_PLACE_NONE : to[s->pattern.node[row]];
}

/* True: that was better than what there was. */
static bool search_from_pattern(struct hf_plan_solver *s, uint64_t lost, uint64_t steps,
                                struct answer *best, uint64_t *used)
{
    hand_over(s, lost, s->simple);
    (void)hf_plan_place_near(s, 0, s->simple);
    if (!serves_most(s, s->simple))
        *used += hf_plan_place_near(s, steps, s->simple);
    return offer(s, best, s->simple);
}

/* Both ways, but seldom one that has not been the better for a while. */
static uint64_t search_shortly(struct hf_plan_solver *s, uint64_t lost, bool whole, uint64_t steps,
                               struct answer *best)
{
    struct hf_plan_pattern *pattern = &s->pattern;
    bool alike = __builtin_popcountll(pattern->lost) == __builtin_popcountll(lost);
    bool both = ++pattern->losses % IN_VAIN_MAX == 0 || whole;
    uint64_t used = 0;
    if (!alike || both || pattern->lead < (int)IN_VAIN_MAX)
        used = search_from_now(s, whole, steps, best);
    if (!alike || s->proved || (!both && pattern->lead <= -(int)IN_VAIN_MAX)) {
        pattern->lead = pattern->lead > 0 ? 0 : pattern->lead;
        return used;
    }
    bool better = search_from_pattern(s, lost, steps, best, &used);
    if (better != (pattern->lead > 0))
        pattern->lead = 0;
    pattern->lead += better ? 1 : -1;
    if (!s->proved && !used)
        used = search_from_now(s, whole, steps, best);
    return used;
}

void hf_plan_place_one_of_many(struct hf_plan_solver *s, uint64_t lost, struct hf_plan_effort *how)
{
    struct answer best = {0};
    s->optimal = s->proved = false;
    uint64_t used = search_shortly(s, lost, how->whole, how->steps, &best);
    if (!s->proved && how->again >= how->longer) {
        how->again -= how->longer;
        used += search_whole(s, how->longer, &best);
    }
    if (__builtin_popcountll(s->pattern.lost) != __builtin_popcountll(lost) ||
        serves_more(&best.values, &s->pattern.values)) {
        s->pattern.lost = lost;
        s->pattern.values = best.values;
        memcpy(s->pattern.node, best.node, s->n_wanted);
    }
    memcpy(s->result.node, best.node, s->n_wanted);
    s->result.steps = used;
}
