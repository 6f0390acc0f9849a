/*
 * verdict.c - can a node be taken out for its update?
 *
 * The cluster is planned with that node drained: it carries nothing, and still votes. Every
 * instance must have a place then, and `holdfast plan` must hold: one more failure is carried. For
 * the minutes of a reboot its vote is gone as well: what that means is said, and stops a run only
 * where the others have no quorum at all.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/patch/patch.h"
#include "cli/plan/source.h"

struct judging {
    const struct hf_patch_terms *terms;
    const json_t *data; /* of status */
    const char *name;
    const struct hf_plan *plan; /* with it drained */
};

static int64_t votes_to_spare(const struct judging *j)
{
    const json_t *cluster = json_object_get(j->data, "cluster");
    return hf_json_int(cluster, "votes") - 1 - (hf_json_int(cluster, "expected") / 2 + 1);
}

static const char *node_down(const struct judging *j)
{
    const json_t *nodes = json_object_get(j->data, "nodes");
    for (size_t k = 0; k < json_array_size(nodes); k++)
        if (!hf_json_is(json_array_get(nodes, k), "state", "up"))
            return hf_json_text(json_array_get(nodes, k), "name");
    return NULL;
}

/* What no option overrules. */
static bool is_impossible(const struct judging *j, struct hf_strbuf *out)
{
    const struct hf_plan_case *now = &j->plan->cases[0];
    const json_t *warnings = json_object_get(j->data, "warnings");
    int self = hf_plan_find_node(j->plan->input, j->name);
    for (unsigned k = 0; k < now->n_left_out && !out->length; k++) {
        const struct hf_plan_instance *left = &j->plan->input->instances[now->left_out[k].instance];
        if (left->now >= 0)
            hf_strbuf_addf(out,
                           "no node can run %s while %s is drained; add capacity, or take the "
                           "instance offline",
                           left->name, j->name);
    }
    for (size_t k = 0; k < json_array_size(warnings) && !out->length; k++) {
        const json_t *warning = json_array_get(warnings, k);
        if (hf_plan_is_tie(warning) && hf_json_is(warning, "node", j->name))
            hf_strbuf_add(out, hf_json_text(warning, "text"));
    }
    bool stays_up = j->terms->reboot == HF_REBOOT_NEVER && j->terms->despite;
    if (!out->length && j->plan->input->nodes[self].up && votes_to_spare(j) < 0 && !stays_up)
        hf_strbuf_addf(out,
                       "without %s the cluster would lose quorum and stop all instances; add a "
                       "node or a witness, or use --reboot never --yes",
                       j->name);
    return out->length > 0;
}

static void say_not_carried(const struct judging *j, struct hf_strbuf *out)
{
    const struct hf_plan *plan = j->plan;
    for (size_t k = 1; k < plan->n_cases; k++) {
        const struct hf_plan_case *c = &plan->cases[k];
        if (hf_plan_fits(c))
            continue;
        hf_strbuf_addf(out, "while %s is drained, the loss of %s would ", j->name, c->name);
        if (c->quorum && c->n_left_out && c->left_out[0].why == HF_PLAN_FEW_REPLICAS)
            hf_strbuf_addf(out, "block commits on %s (replicas.required)",
                           plan->input->instances[c->left_out[0].instance].name);
        else if (c->quorum && c->n_left_out)
            hf_strbuf_addf(out, "leave no node for %s",
                           plan->input->instances[c->left_out[0].instance].name);
        else
            hf_strbuf_add(out, c->quorum ? "overload a node" : "cause a loss of quorum");
        return;
    }
    hf_strbuf_addf(out,
                   "while %s is drained, some instances would not get the resources that they need",
                   j->name);
}

/* Most often one that an aborted run has left: then that is the cure, and no option. */
static void say_drained(const struct judging *j, struct hf_strbuf *out)
{
    const json_t *nodes = json_object_get(j->data, "nodes");
    for (size_t k = 0; k < json_array_size(nodes); k++) {
        const json_t *node = json_array_get(nodes, k);
        const char *name = hf_json_text(node, "name");
        if (hf_json_bool(node, "drained") && strcmp(name, j->name) != 0)
            hf_strbuf_addf(out, "%s is drained; run holdfast resume %s first. ", name, name);
    }
    hf_strbuf_add(out, out->length ? "Otherwise, " : "");
}

static bool is_routine(const struct hf_plan *plan)
{
    for (unsigned k = 0; k < plan->n_cases; k++) {
        const struct hf_plan_case *c = &plan->cases[k];
        if (c->kind != HF_PLAN_SITE && !hf_plan_fits(c) && !hf_plan_is_maintenance_risk(plan, c))
            return false;
    }
    return true;
}

static int judge(const struct judging *j, struct hf_strbuf *out)
{
    struct hf_plan_verdict verdict;
    const char *down = node_down(j);
    if (is_impossible(j, out))
        return HF_EXIT_REFUSED;
    hf_plan_judge(j->plan, &verdict);
    if (verdict.holds && !down) {
        hf_strbuf_addf(out, "while %s is drained, one more node failure is tolerated", j->name);
        return HF_EXIT_OK;
    }
    if (down)
        hf_strbuf_addf(out, "%s is down", down);
    else
        say_not_carried(j, out);
    if (!down && is_routine(j->plan))
        return HF_EXIT_OK;
    if (!verdict.holds && j->plan->input->survive && j->terms->despite < HF_DESPITE_RULE) {
        hf_strbuf_add(out, "; policy.survive requires the cluster to tolerate that (to override "
                           "it, use --override-survive)");
        return HF_EXIT_RULE;
    }
    hf_strbuf_add(out, j->terms->despite ? "; risk accepted" : "; to continue anyway, use --yes");
    return j->terms->despite ? HF_EXIT_OK : HF_EXIT_NOT_CONFIRMED;
}

static json_t *reboot_json(const struct judging *j)
{
    const json_t *cluster = json_object_get(j->data, "cluster");
    if (j->terms->reboot == HF_REBOOT_NEVER || votes_to_spare(j) != 0)
        return json_null();
    return json_sprintf("while a node reboots, %lld of %lld votes remain; losing one more vote "
                        "stops all instances until quorum is restored",
                        (long long)hf_json_int(cluster, "votes") - 1,
                        (long long)hf_json_int(cluster, "expected"));
}

static json_t *moves_json(const struct hf_plan *plan, int node)
{
    json_t *moves = json_array();
    for (unsigned i = 0; i < plan->input->n_instances; i++) {
        int to = plan->cases[0].place[i];
        if (plan->input->instances[i].now == node && to >= 0)
            (void)json_array_append_new(moves, json_pack("{s:s, s:s}", "instance",
                                                         plan->input->instances[i].name, "to",
                                                         plan->input->nodes[to].name));
    }
    return moves;
}

static json_t *verdict_of(struct judging j, const struct hf_plan_input *now, unsigned node)
{
    struct hf_plan_options options = {.no_pairs = !hf_plan_wants_pairs(now)};
    struct hf_plan_input *then = malloc(sizeof(*then));
    struct hf_plan *plan = NULL;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP all;
    json_t *verdict = NULL;
    hf_strbuf_init(&all);
    hf_strbuf_init(&text);
    if (!then)
        return NULL;
    *then = *now;
    hf_plan_act_drain(then, node);
    if (hf_plan_make(then, &options, &plan) >= 0) {
        j.name = now->nodes[node].name;
        j.plan = plan;
        int code = judge(&j, &text);
        if (code != HF_EXIT_OK)
            say_drained(&j, &all);
        hf_strbuf_add(&all, text.data);
        verdict =
            json_pack("{s:s, s:i, s:s, s:o, s:o}", "node", j.name, "code", code, "text", all.data,
                      "reboot", reboot_json(&j), "moves", moves_json(plan, (int)node));
    }
    hf_plan_free(plan);
    free(then);
    return verdict;
}

/* As the coordinator chooses: drained ones, then by how many instances they have. */
static unsigned next_of(const struct hf_plan_input *input, uint64_t taken)
{
    unsigned best = 0, least = UINT32_MAX;
    for (unsigned n = 0; n < input->n_nodes; n++) {
        unsigned cost = input->nodes[n].up ? input->nodes[n].in_service : 2 * HF_INSTANCES_MAX;
        for (unsigned i = 0; i < input->n_instances; i++)
            cost += input->instances[i].now == (int)n && !hf_plan_is_group(input, i);
        if (!(taken >> n & 1) && cost < least) {
            best = n;
            least = cost;
        }
    }
    return best;
}

json_t *hf_patch_verdicts(const char *node, const struct hf_patch_terms *terms, int *ret_code)
{
    json_t *status = NULL, *configuration = NULL, *list = json_array();
    struct hf_plan_input *input = malloc(sizeof(*input));
    int code =
        input ? hf_answer_get(json_pack("{s:s}", "verb", "status"), &status) : HF_EXIT_REFUSED;
    const json_t *data = json_object_get(status, "data");
    if (code == HF_EXIT_OK && !hf_json_bool(json_object_get(data, "cluster"), "quorate")) {
        (void)fputs("holdfast patch: this node has no quorum; see holdfast status\n", stderr);
        code = HF_EXIT_NO_QUORUM;
    }
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &configuration);
    if (code == HF_EXIT_OK)
        code = hf_plan_from_replies(configuration, status, input);
    uint64_t taken = 0;
    for (unsigned k = 0; code == HF_EXIT_OK && k < input->n_nodes; k++) {
        unsigned n = next_of(input, taken);
        struct judging j = {.terms = terms, .data = data};
        taken |= UINT64_C(1) << n;
        if ((!node || strcmp(node, input->nodes[n].name) == 0) &&
            json_array_append_new(list, verdict_of(j, input, n)) != 0) {
            (void)fputs("holdfast patch: out of memory\n", stderr);
            code = HF_EXIT_REFUSED;
        }
    }
    free(input);
    json_decref(status);
    json_decref(configuration);
    *ret_code = code;
    if (code == HF_EXIT_OK)
        return list;
    json_decref(list);
    return NULL;
}
