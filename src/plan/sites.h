/* sites.h - whether quorum, data and capacity survive the loss of a whole site. */
#ifndef HF_PLAN_SITES_H
#define HF_PLAN_SITES_H

#include "plan/plan.h"

/* What the commits of a replicated instance do after the loss. */
enum hf_plan_commits {
    HF_PLAN_COMMITS_CROSS,    /* they continue, and reach another site */
    HF_PLAN_COMMITS_ONE_SITE, /* they continue, and need not reach another site */
    HF_PLAN_COMMITS_ALONE,    /* the primary continues without a replica */
    HF_PLAN_COMMITS_BLOCK,    /* until the lost members are taken offline */
    HF_PLAN_COMMITS_STOP,     /* the instance has no primary, or the cluster no quorum */
};

struct hf_plan_site {
    const char *name;
    const struct hf_plan_case *loss; /* that of its node, if the site has only one */
    bool data, capacity;             /* `data` includes that commits continue */
};

/* The nodes with the same label as node n; only n if it has none. */
uint64_t hf_plan_site_nodes(const struct hf_plan_input *input, unsigned n);
/* Judges the site whose first node is n. False if n is no such node, or the plan lacks that loss.
 */
bool hf_plan_judge_site(const struct hf_plan *plan, unsigned n, struct hf_plan_site *ret);
enum hf_plan_commits hf_plan_commits_after(const struct hf_plan *plan,
                                           const struct hf_plan_case *loss, unsigned group);
/* Whether an acknowledged commit can exist only on these nodes, whenever one has the primary. */
bool hf_plan_is_exposed(const struct hf_plan_input *input, unsigned group, uint64_t site);

#endif
