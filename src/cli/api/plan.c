/* The verb plan: the document of `holdfast plan --json`, or a part of it. */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/api/api.h"
#include "cli/exits.h"
#include "cli/plan/show.h"
#include "cli/plan/source.h"
#include "daemon/words/reply.h"

static bool is_loss(const json_t *lost)
{
    const json_t *one = json_array_get(lost, 0), *two = json_array_get(lost, 1);
    return json_is_string(one) && json_array_size(lost) <= 2 &&
           (!two || (json_is_string(two) && !json_equal(one, two)));
}

static json_t *refuse_fields(const json_t *request)
{
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach((json_t *)(uintptr_t)request, key, value)
    {
        bool flag = strcmp(key, "singles") == 0 || strcmp(key, "brief") == 0;
        bool lost = strcmp(key, "lost") == 0;
        if (flag && !json_is_boolean(value))
            return hf_control_errorf("bad-request", NULL, "the field '%s' must be true or false",
                                     key);
        if (lost && !is_loss(value))
            return hf_control_error(
                "bad-request", "the field 'lost' must be a list of one or two node names", NULL);
        if (!flag && !lost && strcmp(key, "verb") != 0)
            return hf_control_errorf(
                "bad-request", NULL,
                "'plan' has no field '%.64s'; valid fields are singles, brief, lost", key);
    }
    return NULL;
}

static json_t *take_lost(const json_t *lost, const struct hf_plan_input *input,
                         struct hf_plan_options *how)
{
    for (size_t k = 0; k < json_array_size(lost); k++) {
        const char *name = json_string_value(json_array_get(lost, k));
        int n = hf_plan_find_node(input, name);
        if (n < 0)
            return hf_control_errorf("unknown-node", NULL, "node %.64s does not exist", name);
        how->only = true;
        how->lost |= UINT64_C(1) << n;
    }
    return NULL;
}

/* null: a node without the cluster's state cannot know. */
static json_t *survives_json(const struct hf_plan *plan, const json_t *status)
{
    bool all = true;
    for (unsigned k = 0; k < plan->n_cases; k++)
        all &= plan->cases[k].kind > HF_PLAN_NODE || hf_plan_fits(&plan->cases[k]);
    return hf_json_bool(json_object_get(status, "cluster"), "current") ? json_boolean(all)
                                                                       : json_null();
}

/* One loss is no ground for a verdict. */
static void keep_only_loss(json_t *data)
{
    (void)json_array_remove(json_object_get(data, "losses"), 0);
    (void)json_object_set_new(data, "verdict", json_null());
}

static json_t *make(const json_t *request, const json_t *status, struct hf_plan_input *input)
{
    bool singles = hf_json_bool(request, "singles");
    struct hf_plan_options how = {.no_pairs = singles, .no_sites = singles};
    struct hf_plan_report report = {.live = true, .brief = hf_json_bool(request, "brief")};
    struct hf_plan *plan = NULL;
    json_t *refusal = take_lost(json_object_get(request, "lost"), input, &how);
    if (refusal)
        return refusal;
    if (singles && hf_plan_wants_pairs(input)) /* the verdict speaks of what was looked at */
        input->survive = 1;
    if (hf_plan_make(input, &how, &plan) < 0)
        return hf_api_no_memory();
    report.plan = plan;
    hf_plan_judge(plan, &report.verdict);
    int r = singles || how.only ? 0 : hf_plan_make_heal(plan, 0, &report.heal);
    json_t *data = r == 0 ? hf_plan_json(&report) : NULL;
    if (how.only)
        keep_only_loss(data);
    else
        (void)json_object_set_new(data, "survives_one_failure", survives_json(plan, status));
    hf_plan_free(plan);
    return data ? hf_control_ok(data) : hf_api_no_memory();
}

static json_t *plan_cluster(const json_t *request, const struct hf_api_cluster *cluster,
                            struct hf_plan_input *input)
{
    struct hf_strbuf HF_STRBUF_CLEANUP said;
    hf_strbuf_init(&said);
    hf_strbuf_add(&said, "cannot plan without a complete configuration:\n");
    struct hf_api_told told = hf_api_told_begin();
    int code = hf_plan_from_replies(cluster->configuration, cluster->status, input);
    hf_api_told_end(&told, &said);
    if (code != HF_EXIT_OK)
        return hf_control_error(
            "not-configured", said.data,
            "Configure a new cluster with `holdfast setup` or `holdfast apply`.");
    hf_plan_take_ties(cluster->data, input);
    return make(request, cluster->data, input);
}

json_t *hf_api_plan(const json_t *request)
{
    struct hf_api_cluster cluster = {0};
    struct hf_plan_input *input = malloc(sizeof(*input));
    json_t *line = input ? refuse_fields(request) : hf_api_no_memory();
    if (!line && input)
        line = hf_api_cluster_get(&cluster);
    if (!line && input)
        line = plan_cluster(request, &cluster, input);
    hf_api_cluster_release(&cluster);
    free(input);
    return line;
}
