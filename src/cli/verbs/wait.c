/* holdfast wait: blocks until the cluster, an instance or a node is in a given state. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/members_json.h"
#include "cli/answer.h"
#include "cli/diagnose/diagnose.h"
#include "cli/options.h"
#include "cli/status_poll.h"
#include "cli/verbs.h"

#define VERB "wait"

enum subject { CLUSTER, INSTANCE, NODE };

/* Each condition gets its subject's part of the status. If it is false, `now` describes the state.
 */
static bool field_is(const json_t *one, const char *field, const char *value, struct hf_error *now)
{
    hf_error_set(now, "%s is %s", hf_json_text(one, "name"), hf_json_text(one, field));
    return hf_json_is(one, field, value);
}

static bool is_online(const json_t *instance, struct hf_error *now)
{
    if (!field_is(instance, "phase", "online", now))
        return false;
    hf_error_set(now, "%s is about to stop", hf_json_text(instance, "name"));
    return hf_json_bool(instance, "wanted") && hf_json_is(instance, "target", "");
}

static bool is_offline(const json_t *instance, struct hf_error *now)
{
    const json_t *members = json_object_get(instance, "members");
    for (size_t k = 0; k < json_array_size(members); k++)
        if (!hf_json_is(json_array_get(members, k), "owner", "") &&
            !field_is(json_array_get(members, k), "phase", "offline", now))
            return false;
    if (!field_is(instance, "phase", "offline", now))
        return false;
    hf_error_set(now, "%s is about to start", hf_json_text(instance, "name"));
    return !hf_json_bool(instance, "wanted");
}

static bool is_synchronized(const json_t *instance, struct hf_error *now)
{
    const json_t *copy = json_object_get(instance, "copy");
    int64_t count = hf_json_int(copy, "safe_copies");
    bool replica = hf_json_is(copy, "role", "copy");
    if (!is_online(instance, now))
        return false;
    const char *why = hf_json_bool(instance, "maintenance") ? "maintenance mode is on"
                                                            : hf_json_text(copy, "not_safe");
    hf_error_set(now, "%s %s%s%s", hf_json_text(instance, "name"),
                 replica ? "is not synchronized" : "has too few synchronized replicas",
                 why[0] ? ": " : "", why);
    return replica ? hf_json_bool(copy, "safe") : count > 0 && count >= hf_json_int(copy, "wanted");
}

static bool is_up(const json_t *node, struct hf_error *now)
{
    return field_is(node, "state", "up", now);
}

static bool is_down(const json_t *node, struct hf_error *now)
{
    return field_is(node, "state", "down", now);
}

static bool is_drained(const json_t *node, struct hf_error *now)
{
    bool drained = hf_json_bool(node, "drained");
    hf_error_set(now, "%s %s", hf_json_text(node, "name"),
                 drained ? "still runs instances" : "is not drained");
    return drained && !json_array_size(json_object_get(node, "instances")) &&
           !json_array_size(json_object_get(node, "replicas"));
}

static bool has_quorum(const json_t *status, struct hf_error *now)
{
    const json_t *cluster = json_object_get(status, "cluster");
    hf_error_set(now, "this node has no quorum or is still joining");
    return hf_json_bool(cluster, "quorate") && hf_json_bool(cluster, "current");
}

static bool all_online(const json_t *status, struct hf_error *now)
{
    const json_t *instance = NULL;
    for (size_t k = 0; (instance = json_array_get(json_object_get(status, "instances"), k)); k++)
        if (hf_json_bool(instance, "wanted") && !is_online(instance, now))
            return false;
    return true;
}

static bool is_healthy(const json_t *status, struct hf_error *now)
{
    const json_t *warning = json_array_get(json_object_get(status, "warnings"), 0);
    const json_t *health = json_object_get(status, "health");
    if (!all_online(status, now))
        return false;
    hf_error_set(now, "%s", warning ? hf_json_text(warning, "text") : "the cluster is not healthy");
    return health ? hf_json_is(health, "severity", "ok") : !warning;
}

/* The first state of each subject is its default. */
static const struct state {
    const char *name;
    enum subject subject;
    bool (*holds)(const json_t *subject, struct hf_error *now);
} states[] = {
    {"online", CLUSTER, all_online},
    {"quorate", CLUSTER, has_quorum},
    {"healthy", CLUSTER, is_healthy},
    {"online", INSTANCE, is_online},
    {"offline", INSTANCE, is_offline},
    {"synchronized", INSTANCE, is_synchronized},
    {"up", NODE, is_up},
    {"down", NODE, is_down},
    {"drained", NODE, is_drained},
    {0},
};

struct goal {
    const char *name, *state, *on; /* NULL = not given */
    int64_t checked_version;       /* of the configuration in which `on` is a possible owner */
};

static bool applies(const struct state *state, const struct goal *goal)
{
    return (state->subject == CLUSTER) == !goal->name &&
           (!goal->state || strcasecmp(goal->state, state->name) == 0) &&
           (!goal->on || (state->subject == INSTANCE && state->holds != is_offline));
}

static const json_t *find(const json_t *status, enum subject subject, const char *name)
{
    if (subject == CLUSTER)
        return status;
    return subject == NODE ? hf_json_named(json_object_get(status, "nodes"), name)
                           : hf_status_server(status, name);
}

static int invalid_goal(void)
{
    return hf_answer_usage(
        VERB,
        "the state must be online, offline or synchronized for an instance; up, down or drained "
        "for a node; "
        "or online, quorate or healthy without a name. --on applies only to a running instance");
}

static int unknown(const char *code, const char *name)
{
    json_auto_t *refusal = json_pack("{s:{s:s, s:o?, s:s}}", "error", "code", code, "text",
                                     json_sprintf("%s does not exist", name), "hint",
                                     "Run `holdfast status` to list the instances and nodes.");
    return hf_answer_refused(refusal);
}

/* In maintenance mode, an instance keeps the phase "online" while its server is stopped. */
static bool is_stopped_manually(const json_t *status, const json_t *instance, struct hf_error *now)
{
    const json_t *warnings = json_object_get(status, "warnings");
    const char *name =
        hf_json_text(instance, json_object_get(instance, "members") ? "primary" : "name");
    if (!name[0])
        name = hf_json_text(instance, "leader");
    for (size_t k = 0; k < json_array_size(warnings); k++) {
        const json_t *stopped = json_object_get(json_array_get(warnings, k), "stopped");
        if (instance == status ? json_array_size(stopped) > 0 : hf_json_contains(stopped, name)) {
            hf_error_set(now, "a server in maintenance mode is stopped");
            return true;
        }
    }
    return false;
}

/* Returns what in the configuration prevents synchronization, or NULL. */
static const char *never_synchronized(const json_t *instance)
{
    const json_t *members = json_object_get(instance, "members");
    const json_t *copy = json_object_get(instance, "copy");
    if (!json_is_object(copy)) /* a replicated instance has none during an election */
        return members ? NULL : "it has no replicas";
    if (hf_json_bool(copy, "standby"))
        return "it is a standby, and replication from the other site is asynchronous";
    if (hf_json_is(copy, "role", "copy") && hf_json_int(copy, "delay_ms"))
        return "it is a delayed replica";
    if (hf_json_is(copy, "role", "copy") && !hf_json_is_candidate(copy))
        return "it has `synchronous: false` or `promote: false`";
    return hf_json_int(copy, "wanted") ? NULL : "no synchronous replica is configured";
}

static bool is_possible_owner(struct goal *goal, const json_t *status)
{
    int64_t version = hf_json_int(json_object_get(status, "cluster"), "config_version");
    struct hf_spec *spec = version == goal->checked_version ? NULL : hf_diagnose_spec();
    goal->checked_version = version;
    if (!spec)
        return true;
    uint16_t i = hf_spec_find_instance(spec, goal->name);
    uint8_t node = hf_spec_find_node(spec, goal->on);
    bool possible = i == HF_INSTANCE_NONE || node == HF_NODE_NONE ||
                    hf_spec_possible(spec, &spec->instances[i]) >> node & 1;
    free(spec);
    return possible;
}

/* Consumes text. */
static int impossible(json_t *text)
{
    json_auto_t *refusal =
        json_pack("{s:{s:s, s:o?, s:s}}", "error", "code", "impossible-goal", "text", text, "hint",
                  "Run `holdfast export` to see the configuration.");
    return hf_answer_refused(refusal);
}

/* Only the configuration makes a goal impossible: a script may be about to resume a drained node.
 */
static int check_state(struct goal *goal, const struct state *state, const json_t *status,
                       struct hf_error *now)
{
    const json_t *one = find(status, state->subject, goal->name);
    const char *never = state->holds == is_synchronized ? never_synchronized(one) : NULL;
    bool must_run = state->holds == is_online || state->holds == all_online;
    goal->state = state->name;
    if (never)
        return impossible(json_sprintf("%s cannot become synchronized: %s", goal->name, never));
    if (goal->on && !hf_json_is(one, "owner", goal->on) && !is_possible_owner(goal, status))
        return impossible(json_sprintf("%s is not a possible owner of %s", goal->on, goal->name));
    if (!state->holds(one, now) || (must_run && is_stopped_manually(status, one, now)))
        return HF_NOT_YET;
    hf_error_set(now, "the instance runs on %s", hf_json_text(one, "owner"));
    return !goal->on || hf_json_is(one, "owner", goal->on) ? HF_EXIT_OK : HF_NOT_YET;
}

/* Without quorum, the status can be outdated. */
static int evaluate(void *user, const json_t *status, struct hf_error *now)
{
    struct goal *goal = user;
    if (!has_quorum(status, now))
        return HF_NOT_YET;
    if (goal->name && !find(status, INSTANCE, goal->name) && !find(status, NODE, goal->name))
        return unknown("unknown-instance", goal->name);
    if (goal->on && !find(status, NODE, goal->on))
        return unknown("unknown-node", goal->on);
    for (const struct state *state = states; state->name; state++) {
        if (applies(state, goal) && find(status, state->subject, goal->name))
            return check_state(goal, state, status, now);
    }
    return invalid_goal();
}

static int print_result(const struct goal *goal, uint64_t waited_ms, bool json)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out, "%s is %s\n", goal->name ? goal->name : "the cluster", goal->state);
    json_auto_t *reply =
        json_pack("{s:{s:b, s:s?, s:s, s:I}}", "data", "changed", false, "name", goal->name,
                  "state", goal->state, "waited_ms", (json_int_t)waited_ms);
    return json ? hf_answer_print_json(reply) : hf_answer_print(&out);
}

int verb_wait(int argc, char **argv)
{
    struct hf_options options;
    struct goal goal = {0};
    const struct hf_own_option own[] = {{"for", NULL, &goal.state}, {"on", NULL, &goal.on}, {0}};
    int code = hf_options_parse_own(argc, argv, HF_OPTION_JSON | HF_OPTION_TIMEOUT, own, 0, 1, "",
                                    &options);
    if (code != HF_EXIT_OK)
        return code;
    goal.name = options.arguments[0];
    for (const struct state *state = states; !applies(state, &goal);)
        if (!(++state)->name)
            return invalid_goal();
    struct hf_error now;
    uint64_t begin_ms = hf_monotonic_ms();
    code = hf_status_poll(evaluate, &goal, begin_ms + (uint64_t)options.timeout_s * 1000, &now);
    if (code == HF_EXIT_TIMED_OUT)
        (void)fprintf(stderr, "holdfast " VERB ": timed out after %d s: %s\n", options.timeout_s,
                      now.text);
    return code ? code : print_result(&goal, hf_monotonic_ms() - begin_ms, options.json);
}
