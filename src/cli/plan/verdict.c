/* The verdict in one line. */

#include "cli/plan/words.h"

#define CASES_NAMED 3u
#define GROUPS_NAMED 3u
#define NAMES_BYTES 90u

/* "any one failure", "any loss of a site", "any two at once". */
struct phrase {
    const char *any;     /* ... is carried */
    const char *any_no;  /* ... costs quorum */
    const char *any_out; /* ... the same */
    const char *some;
};

static const struct phrase phrases[HF_PLAN_KINDS] = {
    [HF_PLAN_NODE] = {"any single node failure is tolerated",
                      "any single node failure loses quorum", "any single node failure",
                      "single node failures: "},
    [HF_PLAN_SITE] = {"any single site failure is tolerated",
                      "any single site failure loses quorum", "any single site failure",
                      "site failures: "},
    [HF_PLAN_PAIR] = {"any two-node failure is tolerated", "any two-node failure loses quorum",
                      "any two-node failure", "two-node failures: "},
};

/* An instance that only lacks replicas for copies.required still has a node. */
static bool only_blocks(const struct hf_plan_case *c)
{
    for (unsigned k = 0; k < c->n_left_out; k++)
        if (c->left_out[k].why != HF_PLAN_FEW_REPLICAS)
            return false;
    return true;
}

static const char *effect(const struct hf_plan_case *c)
{
    return only_blocks(c) ? " blocks commits on " : " leaves no node for ";
}

static bool same_left_out(const struct hf_plan_case *a, const struct hf_plan_case *b)
{
    for (unsigned k = 0; a->n_left_out == b->n_left_out && k < a->n_left_out; k++)
        if (a->left_out[k].instance != b->left_out[k].instance)
            return false;
    return a->n_left_out == b->n_left_out && a->proved == b->proved &&
           only_blocks(a) == only_blocks(b);
}

static bool leaves_out(const struct hf_plan_case *c, enum hf_plan_kind kind)
{
    return c->kind == kind && c->quorum && c->n_left_out > 0;
}

static void say_names(const struct hf_plan *plan, const struct hf_plan_case *c,
                      struct hf_strbuf *out)
{
    hf_plan_say_left_out(plan, c, NAMES_BYTES, out);
    if (!c->proved)
        hf_strbuf_add(out, " (search incomplete; a placement may exist)");
}

/* One of them, when all losses of a kind leave out the same. */
static const struct hf_plan_case *all_alike(const struct hf_plan *plan,
                                            const struct hf_plan_verdict *v, enum hf_plan_kind kind)
{
    const struct hf_plan_case *first = NULL;
    for (unsigned k = 0; k < plan->n_cases; k++) {
        const struct hf_plan_case *c = &plan->cases[k];
        if (c->kind != kind)
            continue;
        if (!leaves_out(c, kind) || (first && !same_left_out(first, c)))
            return NULL;
        first = c;
    }
    return v->total[kind] > 1 ? first : NULL;
}

/* The losses that leave out the same as case first, which is the first of them. */
static void say_alike(const struct hf_plan *plan, unsigned first, struct hf_strbuf *out)
{
    const struct hf_plan_case *c = &plan->cases[first];
    unsigned named = 0;
    unsigned more = 0;
    hf_strbuf_add(out, "losing ");
    for (unsigned k = first; k < plan->n_cases; k++) {
        if (!leaves_out(&plan->cases[k], c->kind) || !same_left_out(c, &plan->cases[k]))
            continue;
        if (named == CASES_NAMED)
            more++;
        else
            hf_strbuf_addf(out, "%s%s", named++ ? " or " : "", plan->cases[k].name);
    }
    if (more)
        hf_strbuf_addf(out, " or any of %u more", more);
    hf_strbuf_add(out, effect(c));
    say_names(plan, c, out);
}

static bool said_before(const struct hf_plan *plan, unsigned k)
{
    for (unsigned j = 0; j < k; j++)
        if (leaves_out(&plan->cases[j], plan->cases[k].kind) &&
            same_left_out(&plan->cases[j], &plan->cases[k]))
            return true;
    return false;
}

/* The losses that leave something out although quorum stays, then how many cost quorum. */
static void say_some(const struct hf_plan *plan, const struct hf_plan_verdict *v,
                     enum hf_plan_kind kind, struct hf_strbuf *out)
{
    unsigned groups = 0;
    bool more = false;
    hf_strbuf_add(out, phrases[kind].some);
    for (unsigned k = 0; k < plan->n_cases; k++) {
        if (!leaves_out(&plan->cases[k], kind) || said_before(plan, k))
            continue;
        more = groups == GROUPS_NAMED;
        if (more)
            break;
        hf_strbuf_add(out, groups++ ? ", and " : "");
        say_alike(plan, k, out);
    }
    if (more)
        hf_strbuf_addf(out, " (%u of %u failures leave an instance without a node)",
                       v->left_out[kind], v->total[kind]);
    if (v->no_quorum[kind])
        hf_strbuf_addf(out, "%s%u of %u lose%s quorum", groups ? ", and " : "", v->no_quorum[kind],
                       v->total[kind], v->no_quorum[kind] == 1 ? "s" : "");
}

/* Of losses that are all carried: ", slowly after db1, db2 and 3 more". */
static void say_slowly(const struct hf_plan *plan, const struct hf_plan_verdict *v,
                       enum hf_plan_kind kind, struct hf_strbuf *out)
{
    unsigned named = 0;
    if (v->crowded[kind])
        hf_strbuf_add(out, ", with overload");
    for (unsigned k = 0; v->crowded[kind] < v->total[kind] && k < plan->n_cases; k++)
        if (plan->cases[k].kind == kind && plan->cases[k].crowded && named < CASES_NAMED)
            hf_strbuf_addf(out, "%s%s", named++ ? ", " : " after losing ", plan->cases[k].name);
    if (named && v->crowded[kind] > named)
        hf_strbuf_addf(out, " and %u more", v->crowded[kind] - named);
}

static void say_kind(const struct hf_plan *plan, const struct hf_plan_verdict *v,
                     enum hf_plan_kind kind, struct hf_strbuf *out)
{
    if (v->total[kind] == 0)
        return;
    const struct hf_plan_case *same = all_alike(plan, v, kind);
    hf_strbuf_add(out, out->length ? "; " : "");
    if (v->carried[kind] == v->total[kind]) {
        hf_strbuf_add(out, phrases[kind].any);
        say_slowly(plan, v, kind, out);
    } else if (v->no_quorum[kind] == v->total[kind]) {
        hf_strbuf_add(out, phrases[kind].any_no);
    } else if (same) {
        hf_strbuf_add(out, phrases[kind].any_out);
        hf_strbuf_add(out, effect(same));
        say_names(plan, same, out);
    } else {
        say_some(plan, v, kind, out);
    }
}

static void say_normal(const struct hf_plan *plan, const struct hf_plan_verdict *v,
                       struct hf_strbuf *out)
{
    const struct hf_plan_case *c = &plan->cases[0];
    if (v->crowded[HF_PLAN_NORMAL])
        hf_strbuf_add(out, "without a failure all instances can run, but a node is overloaded");
    if (v->normal || hf_plan_say_stays(plan, c, NAMES_BYTES, out))
        return;
    if (!c->quorum)
        hf_strbuf_addf(out, "there is no quorum now (%u of %u votes are needed)", plan->needed,
                       plan->votes);
    if (c->n_left_out) {
        hf_strbuf_add(out, c->quorum ? "even without a failure there is no node for "
                                     : ", and there is no node for ");
        hf_plan_say_left_out(plan, c, NAMES_BYTES, out);
    }
}

void hf_plan_say_verdict(const struct hf_plan *plan, const struct hf_plan_verdict *verdict,
                         struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    say_normal(plan, verdict, &text);
    say_kind(plan, verdict, HF_PLAN_NODE, &text);
    say_kind(plan, verdict, HF_PLAN_SITE, &text);
    say_kind(plan, verdict, HF_PLAN_PAIR, &text);
    hf_strbuf_add(out, text.length ? text.data : "no node is in service");
}

/* "CPU, memory": not all that a node has may be unknown. */
static void say_unknown_capacities(const struct hf_plan_verdict *v, struct hf_strbuf *out)
{
    bool one = v->unknown_capacities == 1, first = true;
    hf_strbuf_addf(out, "%u node%s ha%s no known capacity for ", v->unknown_capacities,
                   one ? "" : "s", one ? "s" : "ve");
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        if (!(v->unknown_resources >> r & 1))
            continue;
        hf_strbuf_addf(out, "%s%s", first ? "" : ", ", hf_plan_resource(r));
        first = false;
    }
    hf_strbuf_add(out, " (assumed to be sufficient)");
}

void hf_plan_say_slowly(const struct hf_plan_verdict *v, struct hf_strbuf *out)
{
    unsigned count = 0;
    for (unsigned kind = 0; kind < HF_PLAN_KINDS; kind++)
        count += v->crowded[kind];
    if (count)
        hf_strbuf_add(out, "overload: measured demand exceeds a node's capacity, so instances may "
                           "be slow; no instance is kept offline because of this");
}

void hf_plan_say_unknown(const struct hf_plan_verdict *v, struct hf_strbuf *out)
{
    if (!v->unknown_demands && !v->unknown_capacities)
        return;
    hf_strbuf_add(out, "incomplete data: ");
    if (v->unknown_demands)
        hf_strbuf_addf(out, "%u instance%s ha%s no configured resource demand (assumed to be zero)",
                       v->unknown_demands, v->unknown_demands == 1 ? "" : "s",
                       v->unknown_demands == 1 ? "s" : "ve");
    if (v->unknown_demands && v->unknown_capacities)
        hf_strbuf_add(out, ", ");
    if (v->unknown_capacities)
        say_unknown_capacities(v, out);
}

static unsigned say_unable_node(const struct hf_plan_input *input, unsigned n,
                                struct hf_strbuf *out)
{
    unsigned count = 0;
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (!(input->instances[i].unable >> n & 1) || count++ >= GROUPS_NAMED)
            continue;
        if (count == 1)
            hf_strbuf_addf(out, "%s%s cannot run ", out->length ? "; " : "", input->nodes[n].name);
        hf_strbuf_addf(out, "%s%s", count == 1 ? "" : ", ", input->instances[i].name);
    }
    if (count > GROUPS_NAMED)
        hf_strbuf_addf(out, " and %u more", count - GROUPS_NAMED);
    return count;
}

void hf_plan_say_unable(const struct hf_plan_input *input, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    unsigned count = 0;
    hf_strbuf_init(&text);
    for (unsigned n = 0; n < input->n_nodes; n++)
        count += say_unable_node(input, n, &text);
    if (count)
        hf_strbuf_addf(out,
                       "%s at present, which leaves fewer failover targets. Fix the cause before "
                       "adding capacity; see holdfast status",
                       text.data);
}
