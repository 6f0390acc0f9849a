/*
 * What the daemon would refuse, for a dry run: from `status` and `why`, in the words of the core's
 * reasons. It only spares the way: the command itself is always the daemon's to decide.
 */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/pages.h"
#include "base/warning_code.h"
#include "cli/answer.h"
#include "cli/api/api.h"
#include "cli/plan/source.h"
#include "config/config.h"
#include "daemon/words/reply.h"

/* A configuration that was read from a text has no gaps: its slots are the numbers of the input. */
struct sight {
    const struct hf_control_request *request;
    const json_t *status;
    const struct hf_spec *spec;
    const struct hf_plan_input *input;
    uint16_t instance; /* that the request names, or HF_INSTANCE_NONE */
    uint8_t node;      /* likewise */
};

static json_t *refuse(const struct sight *sight, enum hf_reason_code code, uint8_t node)
{
    struct hf_reason reason = hf_reason_node(code, node);
    return hf_control_refusal(&reason, sight->spec, sight->instance);
}

/* ---- Room ---- */

static bool goes_along(const struct hf_plan_input *input, unsigned other, unsigned with)
{
    const struct hf_plan_instance *a = &input->instances[other], *b = &input->instances[with];
    return other == with || (b->together && a->together == b->together && a->now >= 0);
}

static bool names_apart(const struct hf_plan_instance *instance, unsigned other)
{
    for (unsigned k = 0; k < instance->n_apart; k++)
        if (instance->apart[k] == other)
            return true;
    return false;
}

static struct hf_reason against_one(const struct hf_plan_input *input, unsigned i, unsigned node)
{
    struct hf_reason reason = hf_reason_node(HF_REASON_NONE, (uint8_t)node);
    for (unsigned j = 0; j < input->n_instances && reason.code == HF_REASON_NONE; j++) {
        bool apart = names_apart(&input->instances[i], j) || names_apart(&input->instances[j], i);
        if (apart && input->instances[j].now == (int)node)
            reason.code = HF_REASON_KEPT_APART;
        reason.instance = (uint16_t)j;
    }
    return reason;
}

struct hf_reason hf_api_no_place(const struct hf_plan_input *input, unsigned instance,
                                 unsigned node)
{
    struct hf_reason reason = hf_reason_node(HF_REASON_NONE, (uint8_t)node);
    int64_t load[HF_RESOURCES] = {0}, more[HF_RESOURCES] = {0};
    for (unsigned i = 0; i < input->n_instances && reason.code == HF_REASON_NONE; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        bool goes = goes_along(input, i, instance);
        for (unsigned r = 0; r < HF_RESOURCES && (goes || one->now == (int)node); r++)
            (goes ? more : load)[r] += one->degraded[r];
        if (goes)
            reason = against_one(input, i, node);
        if (goes && hf_plan_is_group(input, i) && !input->instances[instance].group &&
            one->now != (int)node) {
            reason = hf_reason_node(HF_REASON_KEPT_TOGETHER, (uint8_t)one->now);
            reason.instance = (uint16_t)i;
        } else if (goes && i != instance && !((one->owners | one->unable) >> node & 1)) {
            reason.code = HF_REASON_MATE_CANNOT;
            reason.instance = (uint16_t)i;
        }
    }
    for (unsigned r = 0; r < HF_RESOURCES && reason.code == HF_REASON_NONE; r++) {
        int64_t capacity = input->nodes[node].capacity[r];
        if (more[r] && capacity && load[r] + more[r] > hf_plan_usable(input, capacity)) {
            reason.code = HF_REASON_NO_CAPACITY;
            reason.number = (uint64_t)((load[r] + more[r]) * 100 / capacity);
        }
    }
    return reason;
}

/* ---- move, drain ---- */

/* The warning that keeps an instance on its owner. name: "" = any that runs there. */
static json_t *refuse_tied(const struct sight *sight, const char *name, const char *owner)
{
    size_t k = 0;
    const json_t *warning = NULL;
    json_array_foreach(json_object_get(sight->status, "warnings"), k, warning)
    {
        const char *tied = hf_json_text(warning, "instance");
        bool ties = hf_plan_is_tie(warning) || hf_warning_is(warning, HF_WARNING_DISK_IN_USE);
        if (!ties || sight->request->force || !hf_json_is(warning, "node", owner) ||
            (name[0] && strcmp(tied, name) != 0))
            continue;
        if (hf_json_is(hf_json_named(json_object_get(sight->status, "instances"), tied), "owner",
                       owner))
            return hf_control_error(hf_json_text(warning, "code"), hf_json_text(warning, "text"),
                                    hf_json_text(warning, "hint"));
    }
    return NULL;
}

/* What the daemon has against that node for this instance. */
static json_t *refuse_target(const struct sight *sight, const char *target)
{
    const char *name = sight->request->instance;
    json_t *why = hf_api_ask(json_pack("{s:s, s:s}", "verb", "why", "instance", name));
    json_t *refusal = NULL;
    size_t k = 0;
    const json_t *one = NULL;
    if (!hf_json_bool(why, "ok"))
        return why;
    json_array_foreach(json_object_get(json_object_get(why, "data"), "nodes"), k, one)
    {
        const json_t *reason = json_object_get(one, "reason");
        bool forced = sight->request->force && (hf_json_is(reason, "code", "node-unfit") ||
                                                hf_json_is(reason, "code", "disk-in-use"));
        forced |=
            hf_json_is(reason, "code",
                       hf_reason_word(HF_REASON_COPY_NOT_SAFE)); /* needed only for a failover */
        if (!refusal && hf_json_is(one, "node", target) && hf_json_is(one, "role", "not") &&
            !forced)
            refusal = hf_control_errorf(hf_json_text(reason, "code"), hf_json_text(one, "hint"),
                                        "%s: %s", name, hf_json_text(reason, "text"));
    }
    json_decref(why);
    return refusal;
}

static json_t *refuse_unserved(const struct sight *sight, const json_t *instance)
{
    const json_t *reason = json_object_get(instance, "reason");
    if (hf_json_text(instance, "owner")[0])
        return refuse(sight, HF_REASON_IN_TRANSITION, HF_NODE_NONE);
    if (!hf_json_bool(instance, "wanted") || !hf_json_text(reason, "code")[0])
        return refuse(sight, HF_REASON_IS_OFFLINE, HF_NODE_NONE);
    return hf_control_errorf(hf_json_text(reason, "code"),
                             "The instance starts as soon as a node can run it.",
                             "cannot move %s because it is %s: %s", sight->request->instance,
                             hf_json_text(instance, "phase"), hf_json_text(reason, "text"));
}

static json_t *refuse_member(const struct sight *sight, const json_t *instance, const char *target)
{
    const json_t *members = json_object_get(instance, "members");
    for (size_t m = 0; m < json_array_size(members) && !sight->request->force; m++) {
        const json_t *member = json_array_get(members, m);
        json_t *error = json_object_get(member, "switchover_error");
        if (hf_json_is(member, "node", target) && json_is_object(error))
            return json_pack("{s:b, s:O}", "ok", false, "error", error);
    }
    return NULL;
}

static json_t *refuse_drain(const struct sight *sight)
{
    const json_t *instances = json_object_get(sight->status, "instances");
    json_t *refusal = refuse_tied(sight, "", sight->request->node);
    for (size_t i = 0; i < json_array_size(instances) && !refusal; i++) {
        const json_t *instance = json_array_get(instances, i);
        if (hf_json_is(instance, "owner", sight->request->node))
            refusal = refuse_member(sight, instance, hf_json_text(instance, "next"));
    }
    return refusal;
}

static json_t *refuse_move(const struct sight *sight)
{
    const struct hf_control_request *request = sight->request;
    const json_t *instance =
        hf_json_named(json_object_get(sight->status, "instances"), request->instance);
    if (!instance)
        return NULL; /* a member, which the daemon judges */
    const char *target = request->node[0] ? request->node : hf_json_text(instance, "next");
    uint8_t node = target[0] ? hf_spec_find_node(sight->spec, target) : HF_NODE_NONE;
    if (!hf_json_is(instance, "phase", "online"))
        return refuse_unserved(sight, instance);
    if (node == HF_NODE_NONE)
        return refuse(sight, HF_REASON_NO_OWNER_LEFT, node);
    if (hf_json_is(instance, "owner", target))
        return refuse(sight, HF_REASON_ALREADY_THERE, node);
    json_t *refusal = refuse_tied(sight, request->instance, hf_json_text(instance, "owner"));
    if (!refusal)
        refusal = refuse_member(sight, instance, target);
    if (!refusal)
        refusal = refuse_target(sight, target);
    struct hf_reason reason = hf_api_no_place(sight->input, sight->instance, node);
    if (!refusal && reason.code != HF_REASON_NONE)
        refusal = hf_control_refusal(&reason, sight->spec, sight->instance);
    return refusal;
}

/* ---- remove ---- */

static struct hf_reason needed_by(const struct sight *sight)
{
    struct hf_reason reason = hf_reason_node(HF_REASON_NONE, sight->node);
    size_t k = 0;
    const json_t *one = NULL;
    json_array_foreach(json_object_get(sight->status, "instances"), k, one)
    {
        reason.instance = hf_spec_find_instance(sight->spec, hf_json_text(one, "name"));
        if (reason.instance == HF_INSTANCE_NONE)
            continue;
        if (hf_json_is(one, "owner", sight->request->node) ||
            hf_json_is(one, "target", sight->request->node))
            reason.code = HF_REASON_REMOVE_RUNS;
        else if (sight->spec->instances[reason.instance].possible == UINT64_C(1) << sight->node)
            reason.code = HF_REASON_REMOVE_ONLY_OWNER;
        if (reason.code != HF_REASON_NONE)
            break;
    }
    return reason;
}

static struct hf_reason vote_needed(const struct sight *sight)
{
    const struct hf_plan_input *input = sight->input;
    struct hf_reason reason = hf_reason_node(HF_REASON_NONE, sight->node);
    unsigned rest = input->n_nodes - 1;
    for (unsigned n = 0; n < input->n_nodes; n++)
        reason.number |= n != sight->node && !input->nodes[n].up ? UINT64_C(1) << n : 0;
    if (input->witness && rest == 1 && input->nodes[sight->node].up)
        reason.code = HF_REASON_REMOVE_WITNESS;
    else if (2 * (rest - (unsigned)__builtin_popcountll(reason.number)) <= rest)
        reason.code = HF_REASON_REMOVE_NO_QUORUM;
    else if (reason.number && !sight->request->force)
        reason.code = HF_REASON_REMOVE_NEEDS_ALL;
    return reason;
}

static json_t *refuse_remove(const struct sight *sight)
{
    if (sight->input->n_nodes == 1)
        return refuse(sight, HF_REASON_REMOVE_LAST, sight->node);
    if (hf_json_is(json_object_get(sight->status, "self"), "name", sight->request->node))
        return refuse(sight, HF_REASON_REMOVE_ELSEWHERE, sight->node);
    struct hf_reason reason = needed_by(sight);
    if (reason.code == HF_REASON_NONE)
        reason = vote_needed(sight);
    return reason.code == HF_REASON_NONE
               ? NULL
               : hf_control_refusal(&reason, sight->spec, HF_INSTANCE_NONE);
}

/* ---- All of them ---- */

static json_t *refuse_unknown(const struct hf_spec *spec, bool node, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&hint);
    hf_config_name_hint(spec, node, name, &hint);
    return hf_control_errorf(node ? "unknown-node" : "unknown-instance", hint.data,
                             "%s %s does not exist", node ? "node" : "instance", name);
}

/* `server` is an instance or a member in the status. */
static bool disturbs(const struct hf_control_request *request, const json_t *server)
{
    if (request->verb == HF_CONTROL_DRAIN)
        return hf_json_is(server, "owner", request->node);
    return (request->verb == HF_CONTROL_MOVE || request->verb == HF_CONTROL_ONLINE ||
            request->verb == HF_CONTROL_OFFLINE) &&
           hf_json_is(server, "name", request->instance);
}

static json_t *refuse_in_maintenance(const struct sight *sight)
{
    size_t k = 0;
    const json_t *one = NULL;
    json_array_foreach(json_object_get(sight->status, "instances"), k, one)
    {
        const json_t *members = json_object_get(one, "members");
        bool disturbed = disturbs(sight->request, one);
        for (size_t m = 0; m < json_array_size(members); m++)
            disturbed |= disturbs(sight->request, json_array_get(members, m));
        if (!disturbed || !hf_json_bool(one, "maintenance"))
            continue;
        struct hf_reason reason = hf_reason_make(HF_REASON_IN_MAINTENANCE);
        reason.instance = hf_spec_find_instance(sight->spec, hf_json_text(one, "name"));
        return hf_control_refusal(&reason, sight->spec, reason.instance);
    }
    return NULL;
}

static json_t *refuse_by_sight(struct sight *sight)
{
    const struct hf_control_request *request = sight->request;
    const json_t *cluster = json_object_get(sight->status, "cluster");
    if (request->instance[0] && (sight->instance = hf_spec_find_instance(
                                     sight->spec, request->instance)) == HF_INSTANCE_NONE)
        return refuse_unknown(sight->spec, false, request->instance);
    if (request->node[0] &&
        (sight->node = hf_spec_find_node(sight->spec, request->node)) == HF_NODE_NONE)
        return refuse_unknown(sight->spec, true, request->node);
    if (!hf_json_bool(cluster, "current"))
        return refuse(sight,
                      hf_json_bool(cluster, "quorate") ? HF_REASON_NOT_SYNCED : HF_REASON_NO_QUORUM,
                      HF_NODE_NONE);
    json_t *refusal = refuse_in_maintenance(sight);
    if (refusal)
        return refusal;
    if (request->verb == HF_CONTROL_MOVE)
        return refuse_move(sight);
    if (request->verb == HF_CONTROL_DRAIN)
        return refuse_drain(sight);
    return request->verb == HF_CONTROL_REMOVE && sight->node != HF_NODE_NONE ? refuse_remove(sight)
                                                                             : NULL;
}

static json_t *refuse_role(const struct hf_control_request *request, const json_t *status)
{
    const json_t *you = json_object_get(status, "you");
    if (!hf_answer_lacks(status, hf_control_needs(request)))
        return NULL;
    return hf_control_errorf(
        "not-permitted", "Ask root to grant the role to one of your groups in " HF_ROLES_PATH ".",
        "permission denied: %s has the role %s, but this requires the role %s",
        hf_json_text(you, "name"), hf_json_text(you, "role"),
        hf_role_word(hf_control_needs(request)));
}

/* NULL, without a word: a new cluster has no whole configuration, and nothing of it is foreseen. */
static struct hf_spec *in_force(const struct hf_api_cluster *cluster)
{
    const char *text = hf_json_text(json_object_get(cluster->configuration, "data"), "text");
    return hf_config_try_parse(text, strlen(text));
}

json_t *hf_api_foresee(const struct hf_api_command *command, const struct hf_api_cluster *cluster)
{
    struct hf_plan_input *inputs = malloc(2 * sizeof(*inputs));
    struct hf_spec *spec = in_force(cluster);
    json_t *refusal = inputs ? refuse_role(&command->parsed, cluster->data) : hf_api_no_memory();
    if (!refusal && inputs && spec) {
        hf_plan_input_from_spec(spec, &inputs[0]);
        hf_plan_take_status(cluster->data, &inputs[0]);
        (void)hf_plan_input_stated(&inputs[0], &inputs[1]);
        refusal = refuse_by_sight(&(struct sight){&command->parsed, cluster->data, spec, &inputs[1],
                                                  HF_INSTANCE_NONE, HF_NODE_NONE});
    }
    free(spec);
    free(inputs);
    return refusal;
}
