/* sites.c - shows what the loss of each site does to a cluster with replicated instances. */
#include "cli/plan/show.h"

static const struct {
    const char *word, *text;
} outcomes[] = {
    [HF_PLAN_COMMITS_CROSS] = {"cross-site", "commits continue and still reach two sites"},
    [HF_PLAN_COMMITS_ONE_SITE] = {"one-site", "commits continue, but may reach only one site"},
    [HF_PLAN_COMMITS_ALONE] = {"no-replica", "commits continue without a synchronous replica"},
    [HF_PLAN_COMMITS_BLOCK] = {"blocked", "commits block until the lost members are taken offline"},
    [HF_PLAN_COMMITS_STOP] = {"stopped", "commits stop, and there is no automatic failover"},
};

static bool counts(const struct hf_plan_input *input, unsigned i)
{
    return hf_plan_is_group(input, i) && input->instances[i].wanted;
}

static bool any_counts(const struct hf_plan_input *input)
{
    for (unsigned i = 0; i < input->n_instances; i++)
        if (counts(input, i))
            return true;
    return false;
}

static json_t *instances_json(const struct hf_plan *plan, const struct hf_plan_site *site,
                              uint64_t nodes)
{
    const struct hf_plan_input *input = plan->input;
    json_t *list = json_array();
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (!counts(input, i))
            continue;
        enum hf_plan_commits commits = hf_plan_commits_after(plan, site->loss, i);
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:b}", "instance",
                                                    input->instances[i].name, "commits",
                                                    outcomes[commits].word, "can_lose_commits",
                                                    hf_plan_is_exposed(input, i, nodes)));
    }
    return list;
}

json_t *hf_plan_sites_json(const struct hf_plan *plan)
{
    json_t *list = NULL;
    struct hf_plan_site site;
    for (unsigned n = 0; any_counts(plan->input) && n < plan->input->n_nodes; n++) {
        if (!hf_plan_judge_site(plan, n, &site))
            continue;
        list = list ? list : json_array();
        (void)json_array_append_new(
            list,
            json_pack("{s:s, s:s, s:b, s:b, s:b, s:b, s:o}", "site", site.name, "loss",
                      site.loss->name, "survives", site.loss->quorum && site.data && site.capacity,
                      "quorum", site.loss->quorum, "data", site.data, "capacity", site.capacity,
                      "instances",
                      instances_json(plan, &site, hf_plan_site_nodes(plan->input, n))));
    }
    return list;
}

static void say_instance(const struct hf_plan *plan, const struct hf_plan_site *site, unsigned i,
                         uint64_t nodes, struct hf_strbuf *out)
{
    const struct hf_plan_instance *group = &plan->input->instances[i];
    enum hf_plan_commits commits = hf_plan_commits_after(plan, site->loss, i);
    int8_t primary = site->loss->place[i];
    hf_strbuf_addf(out, "  %s: ", group->name);
    if (site->loss->quorum && primary >= 0 && primary != hf_plan_home(plan, i))
        hf_strbuf_addf(out, "fails over to %s; ", plan->input->nodes[primary].name);
    hf_strbuf_addf(out, "%s\n", outcomes[commits].text);
    if (hf_plan_is_exposed(plan->input, i, nodes))
        hf_strbuf_addf(out, "    With the primary at this site, commits can be lost.%s\n",
                       group->cross_site == HF_CROSS_SITE_OFF ? " See replicas.cross_site." : "");
}

static const char *verdict_word(bool survives)
{
    return survives ? "ok" : "NOT OK";
}

void hf_plan_say_sites(const struct hf_plan *plan, struct hf_strbuf *out)
{
    struct hf_plan_site site;
    for (unsigned n = 0; any_counts(plan->input) && n < plan->input->n_nodes; n++) {
        if (!hf_plan_judge_site(plan, n, &site))
            continue;
        hf_strbuf_addf(out, "site %s: quorum %s (%u of %u votes), data %s, capacity %s\n",
                       site.name, verdict_word(site.loss->quorum),
                       hf_plan_votes_left(plan->input, site.loss->lost), plan->votes,
                       verdict_word(site.data), verdict_word(site.capacity));
        for (unsigned i = 0; i < plan->input->n_instances; i++)
            if (counts(plan->input, i))
                say_instance(plan, &site, i, hf_plan_site_nodes(plan->input, n), out);
    }
}
