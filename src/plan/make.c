/* A plan: the losses, a placement for each, and what is left out. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "plan/impl.h"

/* Budget of all losses together, at 10 to 15 ns a step; and what a loss gets at least and at most.
 */
#define STEPS_TOTAL 100000000u
#define STEPS_LEAST_TIMES 20u
#define STEPS_MOST 4000000u
/* A loss that leaves something out without proof is looked at again, this many times longer, while
 * there is something left of as many steps again. */
#define AGAIN_TIMES 8u
/* Where losses are too many for that, parts of the budget: for normal times; for the single
 * failures; for a second look, and for all of them at single failures, and at pairs. */
#define NORMAL_PART 8u
#define SINGLES_PART 4u
#define LONGER_PART 20u
#define AGAIN_PART 6u
#define PAIR_LEAST 20000u

struct making {
    struct hf_plan *plan;
    struct hf_plan_solver *solver;
    /* Without what was measured, which keeps nothing down; NULL where nothing was. */
    struct hf_plan_input *stated;
    struct hf_plan_solver *stated_solver;
    const struct hf_plan_options *options;
    uint64_t normal;                    /* steps for normal times, which all losses begin with */
    uint64_t steps;                     /* of each loss */
    bool many;                          /* losses, too many for the best placement after each */
    uint64_t again;                     /* left for second looks */
    struct hf_plan_effort single, pair; /* where they are many */
};

static void add_case(struct hf_plan *plan, enum hf_plan_kind kind, uint64_t lost)
{
    struct hf_plan_case *c = &plan->cases[plan->n_cases++];
    c->kind = kind;
    c->lost = lost;
}

static void add_nodes(struct hf_plan *plan)
{
    const struct hf_plan_input *input = plan->input;
    for (unsigned n = 0; n < input->n_nodes; n++) {
        if (!input->nodes[n].in_service)
            continue;
        add_case(plan, HF_PLAN_NODE, hf_plan_bit(n));
        (void)snprintf(plan->cases[plan->n_cases - 1].name, sizeof(plan->cases->name), "%s",
                       input->nodes[n].name);
    }
}

/* Sites of several nodes that are not all there is: a smaller one is a node, a larger one is all.
 */
static void add_sites(struct hf_plan *plan)
{
    const struct hf_plan_input *input = plan->input;
    uint64_t seen = 0;
    for (unsigned n = 0; n < input->n_nodes; n++) {
        if (!input->nodes[n].site[0] || (seen & hf_plan_bit(n)))
            continue;
        uint64_t site = hf_plan_site_nodes(input, n);
        seen |= site;
        site &= hf_plan_in_service(input);
        if (__builtin_popcountll(site) < 2 || site == hf_plan_in_service(input))
            continue;
        add_case(plan, HF_PLAN_SITE, site);
        (void)snprintf(plan->cases[plan->n_cases - 1].name, sizeof(plan->cases->name), "site %s",
                       input->nodes[n].site);
    }
}

static void add_pairs(struct hf_plan *plan)
{
    const struct hf_plan_input *input = plan->input;
    for (unsigned a = 0; a < input->n_nodes; a++) {
        for (unsigned b = a + 1; b < input->n_nodes; b++) {
            if (!input->nodes[a].in_service || !input->nodes[b].in_service)
                continue;
            add_case(plan, HF_PLAN_PAIR, hf_plan_bit(a) | hf_plan_bit(b));
            (void)snprintf(plan->cases[plan->n_cases - 1].name, sizeof(plan->cases->name), "%s+%s",
                           input->nodes[a].name, input->nodes[b].name);
        }
    }
}

static void add_only(struct hf_plan *plan, uint64_t lost)
{
    const struct hf_plan_node *nodes = plan->input->nodes;
    int first = __builtin_ctzll(lost), last = 63 - __builtin_clzll(lost);
    add_case(plan, first == last ? HF_PLAN_NODE : HF_PLAN_PAIR, lost);
    (void)snprintf(plan->cases[plan->n_cases - 1].name, sizeof(plan->cases->name), "%s%s%s",
                   nodes[first].name, first == last ? "" : "+",
                   first == last ? "" : nodes[last].name);
}

static int list_losses(struct hf_plan *plan, const struct hf_plan_options *options)
{
    unsigned n = plan->input->n_nodes;
    plan->cases = calloc(1 + 2 * n + n * n / 2, sizeof(*plan->cases));
    if (!plan->cases)
        return -ENOMEM;
    add_case(plan, HF_PLAN_NORMAL, 0);
    if (options->only) {
        if (options->lost)
            add_only(plan, options->lost);
        return 0;
    }
    add_nodes(plan);
    if (!options->no_sites)
        add_sites(plan);
    if (!options->no_pairs)
        add_pairs(plan);
    return 0;
}

static int explain(const struct hf_plan_input *input, struct hf_plan_case *c, unsigned left_out)
{
    if (left_out == 0)
        return 0;
    c->left_out = calloc(left_out, sizeof(*c->left_out));
    if (!c->left_out)
        return -ENOMEM;
    int64_t shared[HF_NODES_MAX][HF_RESOURCES] = {0};
    for (unsigned i = 0; i < input->n_instances; i++)
        for (unsigned r = 0; c->place[i] >= 0 && r < HF_RESOURCES; r++)
            shared[c->place[i]][r] += hf_plan_need(&input->instances[i], r);
    for (unsigned i = 0; i < input->n_instances; i++)
        if (c->place[i] < 0 && hf_plan_needs_place(input, i, hf_plan_left(input, c)))
            c->left_out[c->n_left_out++] =
                hf_plan_explain(input, hf_plan_left(input, c), c->place, shared, i);
    return 0;
}

static void count_moves(const struct hf_plan_input *input, struct hf_plan_case *c,
                        const int8_t *from)
{
    uint64_t left = hf_plan_left(input, c);
    for (unsigned i = 0; i < input->n_instances; i++) {
        int at = from ? from[i] : input->instances[i].now;
        c->n_moved += input->instances[i].wanted && at >= 0 && (left & hf_plan_bit((unsigned)at)) &&
                      c->place[i] != at;
    }
}

static unsigned place_at_length(struct making *m, struct hf_plan_solver *solver,
                                const struct hf_plan_input *input, const int8_t *from,
                                struct hf_plan_case *c)
{
    uint64_t steps = c->kind == HF_PLAN_NORMAL ? m->normal : m->steps;
    unsigned left_out = hf_plan_solve(solver, input, c->lost, from, steps, c->place);
    m->plan->steps += solver->result.steps;
    if (!solver->proved && !m->many && m->again >= m->steps * AGAIN_TIMES) {
        m->again -= m->steps * AGAIN_TIMES;
        left_out = hf_plan_solve(solver, input, c->lost, from, m->steps * AGAIN_TIMES, c->place);
        m->plan->steps += solver->result.steps;
    }
    return left_out;
}

static unsigned place(struct making *m, struct hf_plan_solver *solver,
                      const struct hf_plan_input *input, const int8_t *from, struct hf_plan_case *c)
{
    unsigned left_out;
    if (m->many && c->kind != HF_PLAN_NORMAL) {
        struct hf_plan_effort *how = c->kind == HF_PLAN_PAIR ? &m->pair : &m->single;
        left_out = hf_plan_solve_one_of_many(solver, input, c->lost, from, how, c->place);
        m->plan->steps += solver->result.steps;
    } else {
        left_out = place_at_length(m, solver, input, from, c);
    }
    c->optimal = solver->optimal;
    c->proved = solver->proved;
    return left_out;
}

/* Does a node carry more than instances may use of it? */
static bool is_crowded(const struct hf_plan_input *input, const struct hf_plan_case *c)
{
    for (unsigned n = 0; n < input->n_nodes; n++) {
        const int64_t *capacity = input->nodes[n].capacity;
        for (unsigned r = 0; r < HF_RESOURCES; r++)
            if (capacity[r] && c->load[n][r] > hf_plan_usable(input, capacity[r]))
                return true;
    }
    return false;
}

static int make_case(struct making *m, struct hf_plan_case *c)
{
    const struct hf_plan_input *input = m->plan->input;
    const struct hf_plan_input *heeded = input;
    const int8_t *from = c->kind == HF_PLAN_NORMAL ? NULL : m->plan->cases[0].place;
    c->place = malloc(input->n_instances + 1u);
    c->load = calloc(input->n_nodes + 1u, sizeof(*c->load));
    if (!c->place || !c->load)
        return -ENOMEM;
    unsigned left_out = place(m, m->solver, input, from, c);
    if (left_out && m->stated) {
        heeded = m->stated;
        left_out = place(m, m->stated_solver, heeded, from, c);
    }
    c->quorum = hf_plan_quorum(input, c->lost);
    hf_plan_load(input, c->place, c->load);
    c->crowded = heeded != input && is_crowded(input, c);
    count_moves(input, c, from);
    return explain(heeded, c, left_out);
}

static void share_steps(struct making *m)
{
    const struct hf_plan *plan = m->plan;
    uint64_t total = m->options->steps ? m->options->steps : STEPS_TOTAL;
    uint64_t least =
        (uint64_t)STEPS_LEAST_TIMES * (plan->input->n_nodes + 1) * (plan->input->n_instances + 1);
    uint64_t each = total / plan->n_cases;
    uint64_t most = least > STEPS_MOST ? least : STEPS_MOST;
    uint64_t suits = hf_place_default_steps(&m->solver->problem);
    m->many = each < least;
    m->steps = each > most ? most : each;
    uint64_t part = total / (m->many ? NORMAL_PART : 2);
    suits = suits < part ? suits : part;
    m->normal = suits > m->steps && suits > least ? suits : m->many ? least : m->steps;
    m->again = total;
    m->single = (struct hf_plan_effort){.steps = total / SINGLES_PART / (plan->input->n_nodes + 1),
                                        .whole = true,
                                        .longer = total / LONGER_PART,
                                        .again = total / AGAIN_PART};
    m->pair = m->single;
    m->pair.whole = false;
    m->pair.steps = each / 2 > PAIR_LEAST ? each / 2 : PAIR_LEAST;
}

/* Without memory for it there is no plan. */
static int set_stated(struct making *m)
{
    m->stated = malloc(sizeof(*m->stated));
    m->stated_solver = hf_plan_solver_new();
    if (!m->stated || !m->stated_solver)
        return -ENOMEM;
    if (hf_plan_input_stated(m->plan->input, m->stated)) {
        m->stated_solver->by_number = true;
        hf_plan_solver_set(m->stated_solver, m->stated);
        return 0;
    }
    free(m->stated);
    m->stated = NULL;
    return 0;
}

static int make_all(struct making *m)
{
    struct hf_plan *plan = m->plan;
    hf_plan_solver_set(m->solver, plan->input);
    share_steps(m);
    for (unsigned k = 0; k < plan->n_cases; k++) {
        if (m->options->progress && !m->options->progress(m->options->user, k, plan->n_cases))
            return -ECANCELED;
        int r = make_case(m, &plan->cases[k]);
        if (r < 0)
            return r;
        if (m->options->enough && m->options->enough(m->options->user, &plan->cases[k]))
            plan->n_cases = k + 1;
    }
    return 0;
}

int hf_plan_make(const struct hf_plan_input *input, const struct hf_plan_options *options,
                 struct hf_plan **ret_plan)
{
    static const struct hf_plan_options defaults;
    struct making m = {.plan = calloc(1, sizeof(*m.plan)),
                       .solver = hf_plan_solver_new(),
                       .options = options ? options : &defaults};
    int r = -ENOMEM;
    if (m.plan)
        m.plan->input = malloc(sizeof(*input));
    if (m.plan && m.plan->input && m.solver) {
        *m.plan->input = *input;
        m.plan->votes = hf_plan_votes(input, &m.plan->needed);
        r = list_losses(m.plan, m.options);
    }
    if (r == 0)
        r = set_stated(&m);
    if (r == 0)
        r = make_all(&m);
    hf_plan_solver_free(m.solver);
    hf_plan_solver_free(m.stated_solver);
    free(m.stated);
    if (r == 0)
        *ret_plan = m.plan;
    else
        hf_plan_free(m.plan);
    return r;
}

void hf_plan_free(struct hf_plan *plan)
{
    if (!plan)
        return;
    for (unsigned k = 0; plan->cases && k < plan->n_cases; k++) {
        free(plan->cases[k].place);
        free(plan->cases[k].load);
        free(plan->cases[k].left_out);
    }
    free(plan->cases);
    free(plan->input);
    free(plan);
}
