/*
 * The least change that heals a verdict. Kinds of change are tried in the order of what they cost:
 * a vote, one more possible owner, more of a resource on one node, the same on every node, one more
 * passive node; each with a witness where votes would lack. Amounts are the smallest that do: one
 * resource after the other is brought down while the others are as they are. Each proposal is
 * planned again before it is given. Where mending what nodes lack would do, nothing else is tried.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "plan/impl.h"

#define STEPS_TOTAL 250000000u /* two seconds, and some more for the plans with the proposals */
/* Of a large cluster, where the plan itself takes seconds: in all, and for one try. */
#define LARGE 20000u /* pairs of node and instance */
#define STEPS_TOTAL_LARGE 80000000u
#define STEPS_TRY_LARGE 500000u
#define TARGETS_LARGE 4u /* the worst losses stand for the others until a proposal is planned */
#define STEPS_PLAN 20000000u
#define QUICKER 32u   /* a first look takes so many times fewer */
#define MORE_TRIES 4u /* when the whole plan finds no place in so little room */
#define GROWN_MAX 3u  /* single nodes that are named */
#define OWNERS_MAX 3u

struct healing {
    const struct hf_plan *plan;
    struct hf_plan_solver *solver;
    struct hf_plan_input *input; /* with the change that is tried */
    int8_t *place;
    struct hf_plan_heal *heal;
    uint64_t *targets; /* losses that must be carried; the last that failed first */
    unsigned n_targets;
    uint64_t ever_lost; /* nodes that some such loss is of */
    /* What no node that is left could have even alone: 0, 1, or more; and the one. A change of
     * another instance's owners heals nothing then, and more room nothing without an owner. */
    unsigned n_hopeless;
    unsigned hopeless;
    bool ownerless;
    uint64_t steps; /* of one try */
    uint64_t left;  /* of all */
    uint64_t kept;  /* of those, for the kinds of change that are still to come */
    bool large;
    bool spent; /* this kind of change has used up its steps */
};

/* More is wanted than the nodes that are left have, all together: no search is needed. */
static bool exceeds(const struct hf_plan_input *input, uint64_t lost)
{
    uint64_t left = hf_plan_in_service(input) & ~lost;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        int64_t room = 0;
        bool limited = true;
        for (unsigned n = 0; n < input->n_nodes; n++) {
            if (!input->nodes[n].in_service || (lost & hf_plan_bit(n)))
                continue;
            limited &= input->nodes[n].capacity[r] > 0;
            room += hf_plan_usable(input, input->nodes[n].capacity[r]);
        }
        for (unsigned i = 0; i < input->n_instances && limited; i++)
            room -= hf_plan_needs_place(input, i, left) ? hf_plan_need(&input->instances[i], r) : 0;
        if (limited && room < 0)
            return true;
    }
    return false;
}

static void spend(struct healing *h, uint64_t steps)
{
    h->left -= steps < h->left ? steps : h->left;
}

static bool has_steps(struct healing *h)
{
    h->spent = h->left < h->kept + h->steps;
    h->heal->cut_short |= h->spent;
    return !h->spent;
}

/* A place for everything is mostly found at once; the search for a better one ends with its steps.
 */
static unsigned left_out(struct healing *h, uint64_t lost)
{
    const int8_t *from = lost ? h->plan->cases[0].place : NULL;
    unsigned count = 1;
    h->solver->proved = exceeds(h->input, lost);
    for (uint64_t steps = h->steps / QUICKER; count && !h->solver->proved && steps <= h->steps;
         steps *= QUICKER) {
        count = hf_plan_solve(h->solver, h->input, lost, from, steps, h->place);
        bool searched = h->solver->result.steps > h->solver->n_wanted;
        spend(h, h->solver->result.steps + (searched ? hf_plan_overhead(&h->solver->problem) : 0));
    }
    return count;
}

/* Is every target carried with the change? It is tried from where the plan has the instances. */
static bool carries(struct healing *h, const struct hf_plan_change *change)
{
    if (h->n_targets && !has_steps(h))
        return false;
    spend(h, 30 * (uint64_t)h->plan->input->n_instances);
    *h->input = *h->plan->input;
    if (!hf_plan_change_apply(h->input, change))
        return false;
    hf_plan_solver_set(h->solver, h->input);
    for (unsigned k = 0; k < h->n_targets; k++) {
        if (!has_steps(h))
            return false;
        uint64_t lost = h->targets[k];
        if (left_out(h, lost) == 0)
            continue;
        memmove(h->targets + 1, h->targets, k * sizeof(*h->targets));
        h->targets[0] = lost;
        return false;
    }
    return true;
}

/* A loss up to the goal's kind that leaves something out, or crowds a node, although the goal does
 * not go without: pairs that cost quorum are beyond it. */
static bool is_target(const struct hf_plan_heal *heal, const struct hf_plan_case *c)
{
    bool counts = c->kind == HF_PLAN_NORMAL || c->kind == HF_PLAN_NODE ||
                  (c->kind == HF_PLAN_PAIR && heal->goal == HF_PLAN_PAIR && c->quorum);
    return counts && (c->n_left_out || c->crowded);
}

static bool ends_at_target(void *heal, const struct hf_plan_case *c)
{
    return is_target(heal, c);
}

/* The whole plan again. Nothing that is asked for may leave anything out. */
static int verified(struct healing *h, const struct hf_plan_change *change, bool *ret)
{
    struct hf_plan_options options = {.steps = STEPS_PLAN,
                                      .no_pairs = h->heal->goal == HF_PLAN_NODE,
                                      .enough = ends_at_target,
                                      .user = h->heal};
    struct hf_plan *plan = NULL;
    *ret = false;
    *h->input = *h->plan->input;
    if (!hf_plan_change_apply(h->input, change))
        return 0;
    int r = hf_plan_make(h->input, &options, &plan);
    if (r < 0)
        return r;
    const struct hf_plan_case *last = &plan->cases[plan->n_cases - 1];
    *ret = !is_target(h->heal, last);
    spend(h, h->large ? plan->steps : 0);
    if (h->large && !*ret && h->n_targets < h->plan->n_cases)
        h->targets[h->n_targets++] = last->lost;
    hf_plan_free(plan);
    return 0;
}

static int64_t demanded(const struct hf_plan_input *input, unsigned r)
{
    int64_t total = 0;
    for (unsigned i = 0; i < input->n_instances; i++)
        total += input->instances[i].wanted ? input->instances[i].demand[r] : 0;
    return total;
}

/* Round amounts, as machines are bought; finer where everything is small. */
static int64_t unit_of(unsigned r, int64_t total)
{
    static const int64_t units[HF_RESOURCES][4] = {[HF_CPU] = {1000, 500, 100, 10},
                                                   [HF_MEMORY] = {1024, 256, 64, 1},
                                                   [HF_NETWORK] = {1000, 100, 10, 1},
                                                   [HF_IOPS] = {1000, 100, 10, 1}};
    for (unsigned k = 0; k < 3; k++)
        if (units[r][k] * 32 <= total)
            return units[r][k];
    return units[r][3];
}

/* Does a single failure still cost quorum with the change? */
static bool lacks_votes(const struct healing *h, const struct hf_plan_change *change)
{
    *h->input = *h->plan->input;
    (void)hf_plan_change_apply(h->input, change);
    for (unsigned n = 0; n < h->input->n_nodes; n++)
        if (h->input->nodes[n].in_service && !hf_plan_quorum(h->input, hf_plan_bit(n)))
            return true;
    return false;
}

/* An eighth more of what is added. False: it adds nothing. */
static bool add_some(const struct healing *h, struct hf_plan_change *change)
{
    bool more = false;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        int64_t unit = unit_of(r, demanded(h->plan->input, r));
        if (change->amount[r])
            change->amount[r] += (change->amount[r] / unit / 8 + 1) * unit;
        more |= change->amount[r] > 0;
    }
    return more;
}

/* Of a large cluster: twice, and until the loss that its plan ended with is carried, too. */
static bool add_enough(struct healing *h, struct hf_plan_change *change)
{
    if (!add_some(h, change))
        return false;
    while (h->large && add_some(h, change) && !carries(h, change))
        if (h->spent)
            return false;
    return true;
}

static int propose(struct healing *h, const struct hf_plan_change *wanted)
{
    struct hf_plan_change change = *wanted;
    bool good = false;
    if (h->heal->n_changes == HF_PLAN_CHANGES_MAX)
        return 0;
    if (h->heal->goal == HF_PLAN_NODE && lacks_votes(h, &change)) {
        change.witness = !h->plan->input->witness && change.kind != HF_PLAN_ADD_WITNESS;
        if (!change.witness || lacks_votes(h, &change))
            return 0;
    }
    int r = verified(h, &change, &good);
    for (unsigned k = 0; r == 0 && !good && k < MORE_TRIES && add_enough(h, &change); k++)
        r = verified(h, &change, &good);
    if (r == 0 && good)
        h->heal->changes[h->heal->n_changes++] = change;
    return r;
}

/* ---- Amounts ---- */

/* Room for everything there is, the reserve included. */
static int64_t units_for_all(unsigned r, int64_t total, int reserve)
{
    int64_t unit = unit_of(r, total);
    int64_t gross = total * 100 / (100 - reserve) + 1;
    return total ? gross / unit + 1 : 0;
}

/* The fewest units of resource r that still do; change carries the others. */
static void bring_down(struct healing *h, struct hf_plan_change *change, unsigned r, int64_t most)
{
    int64_t unit = unit_of(r, demanded(h->plan->input, r));
    int64_t low = change->kind == HF_PLAN_ADD_NODE && most > 0 ? 1 : 0; /* 0 says "not known" */
    int64_t high = most;
    /* From below, in growing steps: room for everything is far more than what is short. */
    for (int64_t step = 0; low < high; step = step ? 2 * step : 1) {
        int64_t next = low + step < high ? low + step : high - 1;
        change->amount[r] = next * unit;
        if (carries(h, change)) {
            high = next;
            break;
        }
        low = next + 1;
    }
    while (low < high && !h->spent) {
        int64_t middle = low + (high - low) / 2;
        change->amount[r] = middle * unit;
        if (carries(h, change))
            high = middle;
        else
            low = middle + 1;
    }
    change->amount[r] = high * unit;
}

/* A new node is no larger than the largest there is, if that will do: else the first resource that
 * is brought down is saved at any cost in the last. */
static void like_the_others(struct healing *h, struct hf_plan_change *change,
                            int64_t most[HF_RESOURCES])
{
    const struct hf_plan_input *input = h->plan->input;
    struct hf_plan_change like = *change;
    int64_t units[HF_RESOURCES];
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        int64_t unit = unit_of(r, demanded(input, r)), largest = 0;
        for (unsigned n = 0; n < input->n_nodes; n++)
            largest = input->nodes[n].capacity[r] > largest ? input->nodes[n].capacity[r] : largest;
        units[r] = largest && largest / unit < most[r] ? (largest + unit - 1) / unit : most[r];
        like.amount[r] = units[r] * unit;
    }
    if (!carries(h, &like))
        return;
    *change = like;
    memcpy(most, units, sizeof(units));
}

/* False: not even with room for everything. */
static bool least_amount(struct healing *h, struct hf_plan_change *change)
{
    static const unsigned order[HF_RESOURCES] = {HF_IOPS, HF_NETWORK, HF_CPU, HF_MEMORY};
    int64_t most[HF_RESOURCES];
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        int64_t total = demanded(h->plan->input, r);
        most[r] = units_for_all(r, total, h->plan->input->reserve);
        change->amount[r] = most[r] * unit_of(r, total);
    }
    if (!carries(h, change))
        return false;
    if (change->kind == HF_PLAN_ADD_NODE)
        like_the_others(h, change, most);
    for (unsigned k = 0; k < HF_RESOURCES && !h->spent; k++)
        bring_down(h, change, order[k], most[order[k]]);
    return !h->spent; /* an amount that is not the least misleads */
}

/* How much it is: in thousandths of what everything demands, over the resources. */
static int64_t weigh(const struct hf_plan_input *input, const struct hf_plan_change *change)
{
    int64_t weight = 0;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        int64_t total = demanded(input, r);
        weight += total ? change->amount[r] * 1000 / total : 0;
    }
    return change->kind == HF_PLAN_GROW_ALL ? weight * __builtin_popcountll(change->nodes) : weight;
}

/* ---- Kinds of change ---- */

static int try_witness(struct healing *h)
{
    struct hf_plan_change change = {.kind = HF_PLAN_ADD_WITNESS};
    struct hf_plan_verdict verdict;
    hf_plan_judge(h->plan, &verdict);
    if (h->plan->input->witness || verdict.no_quorum[HF_PLAN_NODE] == 0)
        return 0;
    return propose(h, &change);
}

static int try_owners(struct healing *h)
{
    const struct hf_plan_input *input = h->plan->input;
    unsigned found = 0;
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (h->n_hopeless > 1 || (h->n_hopeless && i != h->hopeless))
            continue;
        for (unsigned n = 0; n < input->n_nodes && found < OWNERS_MAX; n++) {
            struct hf_plan_change change = {
                .kind = HF_PLAN_ADD_OWNER, .instance = (uint16_t)i, .node = (uint8_t)n};
            if (!input->instances[i].wanted || input->instances[i].group ||
                ((input->instances[i].owners | input->instances[i].unable) & hf_plan_bit(n)) ||
                !carries(h, &change))
                continue;
            int r = propose(h, &change);
            if (r < 0)
                return r;
            found++;
        }
    }
    return 0;
}

/* A node helps alone only where it is left in every target. */
static bool always_left(const struct healing *h, unsigned n)
{
    return !(h->ever_lost & hf_plan_bit(n)) && h->plan->input->nodes[n].in_service;
}

static int compare_weight(const void *a, const void *b)
{
    const struct hf_plan_change *x = a;
    const struct hf_plan_change *y = b;
    return x->weight != y->weight ? (x->weight > y->weight) - (x->weight < y->weight)
                                  : x->node - y->node;
}

static int try_nodes(struct healing *h)
{
    struct hf_plan_change found[HF_NODES_MAX];
    unsigned count = 0;
    for (unsigned n = 0; n < h->plan->input->n_nodes; n++) {
        struct hf_plan_change change = {.kind = HF_PLAN_GROW_NODE, .node = (uint8_t)n};
        if (!always_left(h, n) || !least_amount(h, &change))
            continue;
        change.weight = weigh(h->plan->input, &change);
        found[count++] = change;
    }
    qsort(found, count, sizeof(found[0]), compare_weight);
    for (unsigned k = 0; k < count && k < GROWN_MAX; k++) {
        int r = propose(h, &found[k]);
        if (r < 0)
            return r;
    }
    return 0;
}

/* Where what is left out would rather be. */
static uint64_t preferred_nodes(const struct healing *h)
{
    uint64_t nodes = 0;
    for (unsigned k = 0; k < h->plan->n_cases; k++) {
        const struct hf_plan_case *c = &h->plan->cases[k];
        for (unsigned j = 0; is_target(h->heal, c) && j < c->n_left_out; j++) {
            const struct hf_plan_instance *i = &h->plan->input->instances[c->left_out[j].instance];
            for (unsigned p = 0; p < i->n_preferred; p++)
                nodes |= hf_plan_bit(i->preferred[p]);
        }
    }
    return nodes;
}

static bool does_without(struct healing *h, struct hf_plan_change *change, uint64_t nodes)
{
    uint64_t all = change->nodes;
    change->nodes &= ~nodes;
    if (change->nodes && change->nodes != all && carries(h, change))
        return true;
    change->nodes = all;
    return false;
}

/* The same amount on no more nodes than it takes: halves are left out, then quarters, ... Where
 * that is most of them, all stay alike. */
static void fewest_nodes(struct healing *h, struct hf_plan_change *change)
{
    unsigned n_nodes = h->plan->input->n_nodes;
    uint64_t all = change->nodes;
    (void)does_without(h, change, ~preferred_nodes(h));
    for (unsigned size = (n_nodes + 1) / 2; size; size /= 2)
        for (unsigned end = n_nodes; end; end -= end < size ? end : size)
            (void)does_without(h, change,
                               (hf_plan_bit(end - 1) * 2 - 1) &
                                   ~(end > size ? hf_plan_bit(end - size) - 1 : 0));
    if (2 * __builtin_popcountll(change->nodes) > __builtin_popcountll(all))
        change->nodes = all;
}

static int try_amount(struct healing *h, enum hf_plan_change_kind kind)
{
    struct hf_plan_change change = {.kind = kind, .nodes = hf_plan_in_service(h->plan->input)};
    if (!least_amount(h, &change))
        return 0;
    if (kind == HF_PLAN_GROW_ALL)
        fewest_nodes(h, &change);
    change.weight = weigh(h->plan->input, &change);
    return propose(h, &change);
}

static int try_all(struct healing *h)
{
    const struct hf_plan_change mend = {.kind = HF_PLAN_MEND};
    int r = h->n_targets && carries(h, &mend) ? propose(h, &mend) : 0;
    if (r < 0 || h->heal->n_changes)
        return r;
    r = try_witness(h);
    if (h->n_targets == 0)
        return r;
    h->kept = h->large ? h->left / 16 * 15 : 0;
    if (r == 0)
        r = try_owners(h);
    h->kept = h->large ? h->left / 16 * 15 : 0;
    if (r == 0 && !h->ownerless)
        r = try_nodes(h);
    h->kept = h->large ? h->left / 3 : 0;
    if (r == 0 && !h->ownerless)
        r = try_amount(h, HF_PLAN_GROW_ALL);
    h->kept = 0;
    return r == 0 ? try_amount(h, HF_PLAN_ADD_NODE) : r;
}

static void note_hopeless(struct healing *h, const struct hf_plan_left_out *one)
{
    if (one->why != HF_PLAN_NO_OWNER && one->why != HF_PLAN_TOO_BIG)
        return;
    h->ownerless |= one->why == HF_PLAN_NO_OWNER;
    h->n_hopeless += !h->n_hopeless || h->hopeless != one->instance;
    h->hopeless = one->instance;
}

/* Of a large cluster only the worst are kept, the worst first. */
static void add_target(struct healing *h, const struct hf_plan_case *c, unsigned *left_out)
{
    if (!h->large) {
        h->targets[h->n_targets++] = c->lost;
        return;
    }
    unsigned k = h->n_targets;
    for (; k > 0 && left_out[k - 1] < c->n_left_out; k--) {
        h->targets[k] = h->targets[k - 1];
        left_out[k] = left_out[k - 1];
    }
    h->targets[k] = c->lost;
    left_out[k] = c->n_left_out;
    h->n_targets += h->n_targets < TARGETS_LARGE;
}

static void set_targets(struct healing *h)
{
    unsigned left_out[TARGETS_LARGE + 1];
    for (unsigned k = 0; k < h->plan->n_cases; k++) {
        const struct hf_plan_case *c = &h->plan->cases[k];
        if (!is_target(h->heal, c))
            continue;
        h->ever_lost |= c->lost;
        add_target(h, c, left_out);
        for (unsigned j = 0; j < c->n_left_out; j++)
            note_hopeless(h, &c->left_out[j]);
    }
}

/* First what single failures need; when all of those are carried, what pairs need. */
static bool set_goal(const struct hf_plan *plan, struct hf_plan_heal *heal)
{
    bool single = true;
    for (unsigned k = 0; k < plan->n_cases; k++)
        if (plan->cases[k].kind == HF_PLAN_NORMAL || plan->cases[k].kind == HF_PLAN_NODE)
            single &= hf_plan_fits(&plan->cases[k]);
    heal->goal = single ? HF_PLAN_PAIR : HF_PLAN_NODE;
    heal->wanted = !single;
    for (unsigned k = 0; k < plan->n_cases; k++)
        heal->wanted |= is_target(heal, &plan->cases[k]);
    return heal->wanted;
}

int hf_plan_make_heal(const struct hf_plan *plan, uint64_t steps, struct hf_plan_heal *ret)
{
    const struct hf_plan_input *input = plan->input;
    uint64_t size = (uint64_t)(input->n_nodes + 1) * (input->n_instances + 1);
    bool large = size >= LARGE;
    *ret = (struct hf_plan_heal){0};
    if (!set_goal(plan, ret))
        return 0;
    struct healing h = {.plan = plan,
                        .solver = hf_plan_solver_new(),
                        .input = malloc(sizeof(*input)),
                        .place = malloc(input->n_instances + 1u),
                        .heal = ret,
                        .targets = calloc(plan->n_cases, sizeof(*h.targets)),
                        .large = large,
                        .steps = large ? STEPS_TRY_LARGE : 100000 + 100 * size,
                        .left = steps   ? steps
                                : large ? STEPS_TOTAL_LARGE
                                        : STEPS_TOTAL};
    int r = -ENOMEM;
    if (h.solver && h.input && h.place && h.targets) {
        h.solver->simply = true;
        set_targets(&h);
        r = try_all(&h);
    }
    free(h.targets);
    free(h.place);
    free(h.input);
    hf_plan_solver_free(h.solver);
    return r;
}
