/* sites.c - judges the loss of each site, from the cases that the plan already has. */
#include "core/replication/zones.h"
#include "plan/impl.h"

uint64_t hf_plan_site_nodes(const struct hf_plan_input *input, unsigned n)
{
    uint64_t nodes = hf_plan_bit(n);
    for (unsigned k = 0; input->nodes[n].site[0] && k < input->n_nodes; k++)
        nodes |= hf_same_site(input->nodes[k].site, input->nodes[n].site) ? hf_plan_bit(k) : 0;
    return nodes;
}

static bool is_synchronous(const struct hf_plan_input *input, unsigned group, unsigned i)
{
    const struct hf_plan_instance *one = &input->instances[i];
    return i != group && one->group == group + 1 && one->wanted && !one->copy.asynchronous;
}

bool hf_plan_is_exposed(const struct hf_plan_input *input, unsigned group, uint64_t site)
{
    const struct hf_plan_instance *rule = &input->instances[group];
    unsigned inside = 0, outside = 0, synchronized = 0;
    bool may_lead = false;
    for (unsigned i = 0; i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        bool here = (one->owners | one->unable) & site;
        if (!is_synchronous(input, group, i))
            continue;
        may_lead |= here && !one->copy.manual;
        inside += here;
        outside += !here;
        synchronized += !here && one->copy.safe;
    }
    if (rule->cross_site != HF_CROSS_SITE_OFF)
        return may_lead && !outside;
    return may_lead && ((rule->needed && inside > rule->needed) || !synchronized);
}

static const struct hf_plan_left_out *left_out_of(const struct hf_plan_case *loss, unsigned i)
{
    for (unsigned k = 0; k < loss->n_left_out; k++) {
        if (loss->left_out[k].instance == i)
            return &loss->left_out[k];
    }
    return NULL;
}

enum hf_plan_commits hf_plan_commits_after(const struct hf_plan *plan,
                                           const struct hf_plan_case *loss, unsigned group)
{
    const struct hf_plan_input *input = plan->input;
    const struct hf_plan_left_out *left_out = left_out_of(loss, group);
    if (loss->quorum && left_out && left_out->why == HF_PLAN_FEW_REPLICAS)
        return HF_PLAN_COMMITS_BLOCK;
    if (!loss->quorum || loss->place[group] < 0)
        return HF_PLAN_COMMITS_STOP;
    unsigned primary = (unsigned)loss->place[group];
    const struct hf_plan_instance *rule = &input->instances[group];
    uint64_t replicas = 0, others = 0;
    for (unsigned i = 0; i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        if (!is_synchronous(input, group, i) || loss->place[i] < 0 || one->broken)
            continue;
        uint64_t node = hf_plan_bit((unsigned)loss->place[i]) & ~hf_plan_bit(primary);
        others |= node;
        replicas |= one->copy.stands ? 0 : node; /* it is still being built, for example */
    }
    uint64_t counted = rule->cross_site == HF_CROSS_SITE_REQUIRED
                           ? ~hf_plan_site_nodes(input, primary)
                           : UINT64_MAX;
    if (rule->required && others & counted && !(replicas & counted))
        return HF_PLAN_COMMITS_BLOCK;
    if (!replicas || !input->instances[group].needed)
        return HF_PLAN_COMMITS_ALONE;
    return input->instances[group].cross_site != HF_CROSS_SITE_OFF &&
                   replicas & ~hf_plan_site_nodes(input, primary)
               ? HF_PLAN_COMMITS_CROSS
               : HF_PLAN_COMMITS_ONE_SITE;
}

bool hf_plan_judge_site(const struct hf_plan *plan, unsigned n, struct hf_plan_site *ret)
{
    const struct hf_plan_input *input = plan->input;
    uint64_t nodes = hf_plan_site_nodes(input, n);
    *ret = (struct hf_plan_site){.name = input->nodes[n].site, .data = true};
    if (!ret->name[0] || (unsigned)__builtin_ctzll(nodes) != n)
        return false;
    for (unsigned k = 1; k < plan->n_cases && !ret->loss; k++) {
        if (plan->cases[k].lost == (nodes & hf_plan_in_service(input)))
            ret->loss = &plan->cases[k];
    }
    if (!ret->loss || !hf_plan_left(input, ret->loss))
        return false;
    ret->capacity = !ret->loss->crowded;
    for (unsigned k = 0; k < ret->loss->n_left_out; k++) {
        bool group = hf_plan_is_group(input, ret->loss->left_out[k].instance);
        ret->data &= !group;
        ret->capacity &= group;
    }
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (hf_plan_is_group(input, i) && input->instances[i].wanted)
            ret->data &= !hf_plan_is_exposed(input, i, nodes) &&
                         hf_plan_commits_after(plan, ret->loss, i) != HF_PLAN_COMMITS_BLOCK;
    }
    return true;
}
