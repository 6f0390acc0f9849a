#include "cli/plan/source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/warning_code.h"
#include "cli/answer.h"
#include "cli/host_name.h"
#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "config/config.h"

int hf_plan_from_text(const char *file_name, const char *text, size_t length, const char *in_force,
                      struct hf_plan_input *input)
{
    struct hf_spec *spec = NULL;
    struct hf_spec *current = in_force ? hf_config_try_parse(in_force, strlen(in_force)) : NULL;
    int code = hf_spec_of_change("plan", file_name, text, length, current, &spec);
    free(current);
    if (code == HF_EXIT_OK)
        hf_plan_input_from_spec(spec, input);
    free(spec);
    return code;
}

int hf_plan_from_file(const char *name, struct hf_plan_input *input, struct hf_spec **ret_spec)
{
    size_t length = 0;
    char *text = hf_read_cluster_file("plan", name, &length, "");
    if (!text)
        return HF_EXIT_FILE;
    int code = hf_spec_of_change("plan", hf_read_file_name(name), text, length, NULL, ret_spec);
    if (code == HF_EXIT_OK) {
        hf_plan_input_from_spec(*ret_spec, input);
        hf_spec_print_doubts("plan", NULL, text, length);
    }
    free(text);
    return code;
}

int hf_plan_find_node(const struct hf_plan_input *input, const char *name)
{
    for (unsigned n = 0; n < input->n_nodes; n++)
        if (strcmp(input->nodes[n].name, name) == 0)
            return (int)n;
    return HF_PLAN_NOWHERE;
}

int hf_plan_find_instance(const struct hf_plan_input *input, const char *name)
{
    for (unsigned i = 0; i < input->n_instances; i++)
        if (strcmp(input->instances[i].name, name) == 0)
            return (int)i;
    return -1;
}

/* What counts, in the units of a plan, where the file states nothing: the file may be another one
 * than the daemon has. Returns what was taken, a bit for each resource. */
static uint8_t take_amounts(const json_t *amounts, int64_t to[HF_RESOURCES])
{
    static const struct {
        const char *word;
        int64_t unit;
    } by_resource[HF_RESOURCES] = {[HF_CPU] = {"cpu_milli", 1},
                                   [HF_MEMORY] = {"memory_bytes", INT64_C(1) << 20},
                                   [HF_NETWORK] = {"network_bytes_s", 125000},
                                   [HF_IOPS] = {"io_per_s", 1}};
    uint8_t taken = 0;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        if (to[r] || hf_json_int(amounts, by_resource[r].word) <= 0)
            continue;
        to[r] = hf_json_int(amounts, by_resource[r].word) / by_resource[r].unit;
        taken |= (uint8_t)(1u << r);
    }
    return taken;
}

static void take_node(const json_t *json, struct hf_plan_input *input)
{
    int n = hf_plan_find_node(input, hf_json_text(json, "name"));
    if (n < 0)
        return;
    uint8_t taken = take_amounts(json_object_get(json_object_get(json, "capacity"), "counts"),
                                 input->nodes[n].capacity);
    input->nodes[n].measured = input->measured_counts ? 0 : taken;
    input->nodes[n].up = hf_json_is(json, "state", "up");
    bool usable = input->nodes[n].up && !hf_json_bool(json, "drained");
    input->nodes[n].members_only = usable && hf_json_bool(json, "quarantined");
    input->nodes[n].in_service = usable && !input->nodes[n].members_only;
}

static void take_copy(const json_t *copy, struct hf_plan_input *input, unsigned i)
{
    struct hf_plan_instance *instance = &input->instances[i];
    if (!instance->copy.family || !json_is_object(copy))
        return;
    instance->copy.safe = hf_json_bool(copy, "safe");
    instance->copy.follows = hf_json_is(copy, "role", "copy") && hf_json_bool(copy, "made");
    if (hf_json_is(copy, "leader", instance->name) && !instance->copy.leads)
        hf_plan_input_leads(input, i);
}

static void take_demand(const json_t *json, const struct hf_plan_input *input,
                        struct hf_plan_instance *instance)
{
    int64_t full[HF_RESOURCES];
    memcpy(full, instance->demand, sizeof(full));
    uint8_t taken = take_amounts(json_object_get(json_object_get(json, "demand"), "counts"), full);
    if (taken)
        hf_plan_input_demand(instance, full);
    instance->measured = input->measured_counts ? 0 : taken;
}

/* A move that is under way counts as done. */
static void take_instance(const json_t *json, struct hf_plan_input *input)
{
    int i = hf_plan_find_instance(input, hf_json_text(json, "name"));
    if (i < 0)
        return;
    struct hf_plan_instance *instance = &input->instances[i];
    const char *target = hf_json_text(json, "target");
    int n = hf_plan_find_node(input, target[0] ? target : hf_json_text(json, "owner"));
    const json_t *recovery = json_object_get(json, "recovery_ms");
    if (!instance->group)
        take_demand(json, input, instance);
    size_t k;
    const json_t *one;
    json_array_foreach(json_object_get(json, "could_not"), k, one)
    {
        int node = hf_plan_find_node(input, hf_json_text(one, "node"));
        if (node >= 0)
            hf_plan_input_unable(instance, (unsigned)node);
    }
    take_copy(json_object_get(json, "copy"), input, (unsigned)i);
    instance->copy.stands = !hf_json_is(json, "phase", "online");
    instance->wanted = hf_json_bool(json, "wanted");
    instance->now = (int8_t)n;
    instance->recovery_ms =
        json_is_integer(recovery) ? json_integer_value(recovery) : HF_PLAN_RECOVERY_UNKNOWN;
}

/* Any member can become the primary, so each counts with the primary's demand. */
static void take_members(const json_t *json, struct hf_plan_input *input)
{
    const json_t *members = json_object_get(json, "members");
    int group = members ? hf_plan_find_instance(input, hf_json_text(json, "name")) : -1;
    for (unsigned i = 0; group >= 0 && i < input->n_instances; i++) {
        struct hf_plan_instance *one = &input->instances[i];
        if (one->group != group + 1 || !hf_plan_is_member(input, i))
            continue;
        const json_t *member = hf_json_named(members, one->name);
        take_demand(json, input, one);
        if (!member)
            continue;
        take_instance(member, input);
        one->recovery_ms = HF_PLAN_RECOVERY_UNKNOWN;
        one->wanted |= hf_json_is(member, "role", "primary") && hf_json_bool(json, "wanted");
        one->broken = hf_json_is(member, "state", "failed") ||
                      (hf_json_is(member, "state", "disconnected") &&
                       !hf_json_bool(member, "synchronized")) ||
                      hf_json_bool(json_object_get(member, "lag"), "apply_fails");
        /* With enough synchronized replicas, another that streams would replace one that leaves. */
        const json_t *copy = json_object_get(member, "copy");
        const json_t *rule = json_object_get(json_object_get(json, "copy"), "rule");
        if (hf_json_bool(copy, "standby")) { /* any member can lead, and no commit waits */
            one->copy.safe = !one->copy.manual;
            input->instances[group].required = input->instances[group].quorum = 0;
            input->instances[group].needed = input->instances[group].cross_site = 0;
        } else if (hf_json_is(json, "phase", "online") && hf_json_is(member, "role", "replica") &&
                   (hf_json_int(copy, "safe_copies") < hf_json_int(copy, "wanted") ||
                    json_is_false(json_object_get(rule, "reaches_other_site"))))
            one->copy.safe &= hf_json_bool(member, "synchronized");
    }
}

void hf_plan_take_status(const json_t *data, struct hf_plan_input *input)
{
    size_t i = 0;
    json_t *json = NULL;
    /* A witness that is stated counts when there are more votes than nodes: it has one. */
    const json_t *cluster = json_object_get(data, "cluster");
    input->witness &= hf_json_int(cluster, "expected") > hf_json_int(cluster, "nodes");
    for (unsigned n = 0; n < input->n_nodes; n++)
        input->nodes[n].up = input->nodes[n].in_service = false;
    json_array_foreach(json_object_get(data, "nodes"), i, json) take_node(json, input);
    json_array_foreach(json_object_get(data, "instances"), i, json) take_instance(json, input);
    json_array_foreach(json_object_get(data, "instances"), i, json) take_members(json, input);
}

bool hf_plan_is_tie(const json_t *warning)
{
    return hf_warning_is(warning, HF_WARNING_WOULD_NOT_START) ||
           hf_warning_is(warning, HF_WARNING_DATA_ELSEWHERE);
}

/* Whether all votes that are there are those of nodes. */
static bool only_nodes_vote(const json_t *data)
{
    size_t k = 0;
    const json_t *node = NULL;
    int64_t up = 0;
    json_array_foreach(json_object_get(data, "nodes"), k, node) up +=
        hf_json_is(node, "state", "up");
    return hf_json_int(json_object_get(data, "cluster"), "votes") <= up;
}

/* An older daemon sends no assessment. */
static void take_assessment(const json_t *json, struct hf_plan_input *input)
{
    int i = hf_plan_find_instance(input, hf_json_text(json, "name"));
    if (i < 0 || !json_is_boolean(json_object_get(json, "can_fail_over")))
        return;
    struct hf_plan_instance *one = &input->instances[i];
    one->assessed = one->group;
    int next = hf_plan_find_node(input, hf_json_text(json, "next"));
    bool can = hf_json_bool(json, "can_fail_over");
    one->successor = (int8_t)(can ? next : HF_PLAN_NOWHERE);
    one->unfenced = !one->group && next >= 0 && !can;
}

void hf_plan_take_ties(const json_t *data, struct hf_plan_input *input)
{
    size_t k = 0;
    const json_t *warning = NULL, *instance = NULL;
    json_array_foreach(json_object_get(data, "instances"), k, instance)
        take_assessment(instance, input);
    json_array_foreach(json_object_get(data, "warnings"), k, warning)
    {
        int i = hf_plan_find_instance(input, hf_json_text(warning, "instance"));
        int node = hf_plan_find_node(input, hf_json_text(warning, "node"));
        if (node >= 0 && hf_warning_is(warning, HF_WARNING_NODE_READ_ONLY))
            input->nodes[node].frail = true;
        if (hf_warning_is(warning, HF_WARNING_WITNESS_LOST))
            input->witness_lost = only_nodes_vote(data);
        for (unsigned n = 0; i >= 0 && hf_plan_is_tie(warning) && n < input->n_nodes; n++)
            if ((int)n != input->instances[i].now && !input->instances[i].group)
                hf_plan_input_unable(&input->instances[i], n);
    }
}

int hf_plan_from_replies(const json_t *configuration, const json_t *status,
                         struct hf_plan_input *input)
{
    struct hf_spec *spec = NULL;
    const char *text = hf_json_text(json_object_get(configuration, "data"), "text");
    int code = hf_spec_in_force("plan", text, &spec);
    if (code == HF_EXIT_OK)
        hf_plan_input_from_spec(spec, input);
    free(spec);
    if (code == HF_EXIT_OK)
        hf_plan_take_status(json_object_get(status, "data"), input);
    return code;
}

int hf_plan_from_cluster(struct hf_plan_input *input)
{
    json_t *configuration = NULL;
    json_t *status = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &configuration);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &status);
    if (code == HF_EXIT_OK)
        code = hf_plan_from_replies(configuration, status, input);
    if (code == HF_EXIT_OK)
        hf_plan_take_ties(json_object_get(status, "data"), input);
    json_decref(status);
    json_decref(configuration);
    return code;
}
