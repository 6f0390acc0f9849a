/*
 * What an action does to the clients of each instance: where it runs now, and where the planner
 * puts it afterwards. What would move or start without the action as well is not laid to it.
 */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/api/api.h"
#include "cli/exits.h"
#include "cli/plan/source.h"
#include "cli/spec_text.h"
#include "daemon/words/reply.h"

struct outlook {
    const struct hf_control_request *request;
    struct hf_plan *without, *with; /* the action: normal times alone */
    json_t *moved_ms;               /* by instance: what its last planned move took */
    const json_t *instances;        /* from status */
    struct hf_strbuf *text;
};

/* ---- Where they go ---- */

static unsigned rank(const struct hf_plan_instance *instance, int node)
{
    unsigned p = 0;
    while (p < instance->n_preferred && instance->preferred[p] != node)
        p++;
    return p;
}

/* Those that go back to a resumed node at once. The time of day that counts is the coordinator's:
 * of those with a window it is only told. */
static void fail_back(struct outlook *outlook, const struct hf_api_cluster *cluster, unsigned node,
                      struct hf_plan_input *input)
{
    const char *text = hf_json_text(json_object_get(cluster->configuration, "data"), "text");
    struct hf_spec *spec = NULL;
    if (!input->nodes[node].in_service || hf_spec_in_force("api", text, &spec) != HF_EXIT_OK)
        return;
    for (unsigned i = 0; i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        uint16_t slot = hf_spec_find_instance(spec, one->name);
        if (slot == HF_INSTANCE_NONE || one->now < 0 ||
            rank(one, (int)node) >= rank(one, one->now) ||
            hf_api_no_place(input, i, node).code != HF_REASON_NONE)
            continue;
        if (spec->instances[slot].failback == HF_FAILBACK_IMMEDIATE)
            hf_plan_act_move(input, i, node);
        else if (spec->instances[slot].failback == HF_FAILBACK_WINDOW)
            hf_strbuf_addf(outlook->text,
                           "%s moves back to %s during its failback time window, or immediately if "
                           "that window is open now.\n",
                           one->name, input->nodes[node].name);
    }
    free(spec);
}

/* The coordinator tries the next in line first; the planner places what is left. */
static void send_to_next(const struct hf_api_cluster *cluster, int node,
                         struct hf_plan_input *input)
{
    const json_t *instances = json_object_get(cluster->data, "instances");
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (input->instances[i].now != node)
            continue;
        const json_t *status = hf_json_named(instances, input->instances[i].name);
        int next = hf_plan_find_node(input, hf_json_text(status, "next"));
        if (next >= 0 && hf_api_no_place(input, i, (unsigned)next).code == HF_REASON_NONE)
            hf_plan_act_move(input, i, (unsigned)next);
    }
}

/* By what counts for the coordinator. */
static bool place(struct outlook *outlook, const struct hf_api_cluster *cluster,
                  const struct hf_admit_plans *plans)
{
    const struct hf_plan_options normal = {.only = true};
    struct hf_plan_input *input = plans->now ? malloc(sizeof(*input)) : NULL;
    if (!input)
        return false;
    (void)hf_plan_input_stated(plans->now, input);
    int r = hf_plan_make(input, &normal, &outlook->without);
    (void)hf_plan_input_stated(plans->then, input);
    int node = hf_plan_find_node(plans->now, outlook->request->node);
    if (outlook->request->verb == HF_CONTROL_RESUME && node >= 0 &&
        !plans->now->nodes[node].in_service)
        fail_back(outlook, cluster, (unsigned)node, input);
    if (outlook->request->verb == HF_CONTROL_DRAIN && node >= 0)
        send_to_next(cluster, node, input);
    if (r == 0)
        r = hf_plan_make(input, &normal, &outlook->with);
    free(input);
    return r == 0;
}

/* ---- How long they wait ---- */

static bool is_planned_move(const json_t *record)
{
    const char *cause = hf_json_text(json_object_get(record, "reason"), "code");
    return hf_json_bool(record, "planned") && hf_json_text(record, "from")[0] &&
           !hf_json_is(record, "from", hf_json_text(record, "node")) &&
           strcmp(cause, hf_reason_word(HF_REASON_REQUESTED_ONLINE)) != 0;
}

static json_t *ask_moves(void)
{
    json_t *history =
        hf_api_ask(json_pack("{s:s, s:i}", "verb", "history", "count", (int)HF_HISTORY_MAX));
    json_t *moving = json_object(), *took = json_object();
    size_t k = 0;
    json_t *record = NULL;
    json_array_foreach(json_object_get(json_object_get(history, "data"), "records"), k, record)
    {
        const char *name = hf_json_text(record, "instance");
        json_t *outage = json_object_get(record, "outage_ms");
        if (hf_json_bool(record, "replica"))
            continue;
        if (json_object_get(record, "member") && json_object_get(record, "promotion"))
            (void)json_object_set_new(moving, name, json_true());
        if (!outage && json_object_get(record, "planned")) /* a start */
            (void)json_object_set_new(moving, name, json_boolean(is_planned_move(record)));
        if (json_integer_value(outage) > 0 && hf_json_bool(record, "planned") &&
            hf_json_bool(moving, name))
            (void)json_object_set(took, name, outage);
    }
    json_decref(moving);
    json_decref(history);
    return took;
}

/* Returns ms, below 0: not known. */
static int64_t say_wait(struct outlook *outlook, const struct hf_plan_instance *instance,
                        struct hf_strbuf *out)
{
    if (!outlook->moved_ms)
        outlook->moved_ms = ask_moves();
    int64_t moved_ms = hf_json_int(outlook->moved_ms, instance->name);
    int64_t ms = moved_ms ? moved_ms : instance->recovery_ms;
    int64_t detect_ms =
        hf_json_int(hf_json_named(outlook->instances, instance->name), "recovery_detect_ms");
    if (!moved_ms && ms > detect_ms)
        ms -= detect_ms;
    hf_strbuf_add(out, "clients are disconnected and can reconnect ");
    if (ms < 0)
        hf_strbuf_add(out, "when the instance has started there");
    else
        hf_strbuf_addf(out, "after about %.1f s, based on %s", ms < 100 ? 0.1 : (double)ms / 1000,
                       moved_ms ? "its last move"
                                : "the estimated failover time without failure detection");
    return ms;
}

/* ---- One instance ---- */

static const char *node_name(const struct hf_plan *plan, int node)
{
    return node < 0 ? NULL : plan->input->nodes[node].name;
}

static bool same(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static json_t *client_json(struct outlook *outlook, const struct hf_plan_instance *instance,
                           const char *from, const char *to)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    int64_t ms = -1;
    if (from && to) {
        hf_strbuf_addf(&text, "%s moves from %s to %s: ", instance->name, from, to);
        ms = say_wait(outlook, instance, &text);
    } else if (from) {
        hf_strbuf_addf(&text, "%s stops on %s and is unavailable until %s", instance->name, from,
                       instance->wanted ? "a node can run it" : "you bring it online again");
    } else {
        hf_strbuf_addf(&text, "%s starts on %s", instance->name, to);
    }
    return json_pack("{s:s, s:s, s:s?, s:s?, s:o, s:o}", "instance", instance->name, "what",
                     from && to ? "moves"
                     : from     ? "stops"
                                : "starts",
                     "from", from, "to", to, "outage_ms", ms < 0 ? json_null() : json_integer(ms),
                     "text", hf_control_text(text.data));
}

/* NULL: its clients notice nothing. */
static json_t *look_at(struct outlook *outlook, unsigned i)
{
    const struct hf_plan *with = outlook->with, *without = outlook->without;
    const struct hf_plan_instance *instance = &with->input->instances[i];
    int was = hf_plan_find_instance(without->input, instance->name);
    const char *from = was < 0 ? NULL : node_name(without, without->input->instances[was].now);
    const char *anyway = was < 0 ? NULL : node_name(without, hf_plan_home(without, (unsigned)was));
    const char *to = node_name(with, hf_plan_home(with, i));
    bool named = strcmp(instance->name, outlook->request->instance) == 0;
    if (outlook->request->verb == HF_CONTROL_MOVE && (named || from))
        to = node_name(with, instance->now); /* a move makes no room */
    bool drained = outlook->request->verb == HF_CONTROL_DRAIN && same(from, outlook->request->node);
    if (hf_plan_is_member(with->input, i) && !named) {
        if (drained)
            hf_strbuf_addf(outlook->text, "The member %s stops until the node is resumed.\n",
                           instance->name);
        return NULL;
    }
    if (!to && drained)
        hf_strbuf_addf(outlook->text,
                       "%s stays on %s and keeps running, because no other node can take it now.\n",
                       instance->name, from);
    else if (!to && !from && instance->wanted && (named || was < 0))
        hf_strbuf_addf(outlook->text, "%s does not start: no node can run it now.\n",
                       instance->name);
    else if (!same(from, to) && (named || drained || !same(to, anyway)))
        return client_json(outlook, instance, from, to);
    return NULL;
}

json_t *hf_api_clients(const struct hf_api_command *command, const struct hf_api_cluster *cluster,
                       const struct hf_admit_plans *plans, struct hf_strbuf *text)
{
    struct outlook outlook = {.request = &command->parsed,
                              .instances = json_object_get(cluster->data, "instances"),
                              .text = text};
    json_t *list = place(&outlook, cluster, plans) ? json_array() : NULL;
    for (unsigned i = 0; list && i < outlook.with->input->n_instances; i++) {
        json_t *one = look_at(&outlook, i);
        if (one)
            (void)json_array_append_new(list, one);
    }
    hf_plan_free(outlook.without);
    hf_plan_free(outlook.with);
    json_decref(outlook.moved_ms);
    return list;
}
