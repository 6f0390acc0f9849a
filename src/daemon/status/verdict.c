/* verdict.c - derives the health of each instance and of the cluster from state and warnings. */
#include "daemon/status/verdict.h"

#include <string.h>

#include "base/json.h"
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

static const char *const words[] = {"ok", "warning", "critical"};

static const struct row {
    enum hf_severity severity;
    const char *resolved;
} rows[] = {
    {HF_SEVERITY_WARNING, NULL},
#define HF_WARNING(id, name, severity, sign, traits, resolved) {HF_SEVERITY_##severity, resolved},
#include "base/warnings.def"
#undef HF_WARNING
};

struct health {
    enum hf_severity severity;
    bool available;        /* a primary accepts commits; a replica is readable and streaming */
    bool unknown;          /* nothing recent shows whether the primary serves */
    const json_t *warning; /* the first one of that severity, or NULL */
};

struct verdict {
    struct health cluster, instances[HF_INSTANCES_MAX];
    uint16_t down; /* explains the cluster's severity if no warning does */
};

static const struct row *row_of(const char *code)
{
    return &rows[hf_warning_find(code)];
}

static uint16_t instance_of(const struct hf_state *state, const json_t *warning)
{
    const char *name = hf_json_text(warning, "instance");
    return name[0] ? hf_spec_find_instance(&state->spec, name) : HF_INSTANCE_NONE;
}

static enum hf_severity outage_severity(const struct hf_state *state, uint16_t i)
{
    uint8_t role = state->instances[i].copy.role;
    return role == HF_COPY_FOLLOWS || role == HF_COPY_KEPT || hf_copy_is_standby(state, i)
               ? HF_SEVERITY_WARNING
               : HF_SEVERITY_CRITICAL;
}

enum hf_severity hf_code_severity(const char *code)
{
    return row_of(code)->severity;
}

enum hf_severity hf_warning_severity(const struct hf_state *state, const json_t *warning)
{
    const char *code = hf_json_text(warning, "code");
    enum hf_severity severity = row_of(code)->severity;
    if (severity != HF_SEVERITY_CRITICAL || hf_warning_is(warning, HF_WARNING_NO_PRIMARY))
        return severity;
    uint16_t i = instance_of(state, warning);
    return i == HF_INSTANCE_NONE ? severity : outage_severity(state, i);
}

const char *hf_warning_resolved(const char *code)
{
    return row_of(code)->resolved;
}

bool hf_warnings_have(const json_t *warnings, enum hf_warning_code code, const char *instance)
{
    for (size_t at = 0; at < json_array_size(warnings); at++) {
        const json_t *warning = json_array_get(warnings, at);
        if (hf_warning_is(warning, code) &&
            (!instance || hf_json_is(warning, "instance", instance)))
            return true;
    }
    return false;
}

static bool worsen(struct health *health, enum hf_severity severity, const json_t *warning)
{
    if (severity <= health->severity)
        return false;
    health->severity = severity;
    health->warning = warning;
    return true;
}

static bool is_up(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    /* Readers can stay on a synchronized member during a failover. */
    bool current = hf_is_member(input->state, i) && now->copy.stand == HF_STAND_SAFE &&
                   now->copy.proof == HF_PROOF_HOLDS;
    /* They stay on a standby's leader when the other site is lost, as on its other members. */
    current |= hf_is_standby_leader(input->state, i);
    if (!hf_status_current(input))
        return hf_status_failsafe_here(input, i);
    return hf_phase_of(now) == HF_ONLINE && now->owner < HF_NODES_MAX &&
           !input->awaits_ms[now->owner] &&
           (now->copy.role != HF_COPY_FOLLOWS || current || hf_copies_streaming(input, i));
}

static struct health assess(const struct hf_status_input *input, uint16_t i)
{
    uint8_t role = input->state->instances[i].copy.role;
    if (hf_status_is_unusable(input, i))
        return (struct health){0};
    if (!hf_status_current(input) || (role != HF_COPY_NONE && role != HF_COPY_PRIMARY))
        return (struct health){.available = is_up(input, i), .unknown = !hf_status_current(input)};
    enum hf_commits commits = hf_status_assess(input, i).commits;
    return (struct health){.available = commits == HF_COMMITS_FLOW,
                           .unknown = commits == HF_COMMITS_UNKNOWN};
}

/* A group is available if its primary is, and has the worst severity of its members. */
static void judge_groups(const struct hf_state *state, struct verdict *verdict)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (!hf_is_member(state, i))
            continue;
        struct health *group = &verdict->instances[hf_copy_root(state, i)];
        (void)worsen(group, verdict->instances[i].severity, verdict->instances[i].warning);
        if (!hf_is_replica_member(state, i) || hf_is_standby_leader(state, i)) {
            group->available = verdict->instances[i].available;
            group->unknown = verdict->instances[i].unknown;
        }
    }
}

static void judge(const struct hf_status_input *input, const json_t *warnings, struct verdict *ret)
{
    const struct hf_state *state = input->state;
    memset(ret, 0, sizeof(*ret));
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (state->spec.instances[i].name[0])
            ret->instances[i] = assess(input, i);
    for (uint16_t i = 0; i < state->instance_end; i++) /* a replica vouches for its primary */
        if (ret->instances[i].available && !hf_status_current(input) &&
            !hf_status_is_unusable(input, hf_copy_leader(state, i)))
            ret->instances[hf_copy_leader(state, i)].available = true;
    for (size_t at = 0; at < json_array_size(warnings); at++) {
        const json_t *warning = json_array_get(warnings, at);
        enum hf_severity severity = hf_warning_severity(state, warning);
        uint16_t i = instance_of(state, warning);
        (void)worsen(&ret->cluster, severity, warning);
        if (i != HF_INSTANCE_NONE)
            (void)worsen(&ret->instances[i], severity, warning);
    }
    /* An instance that is starting or moving has no warning, but clients cannot use it. */
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!state->spec.instances[i].name[0] || ret->instances[i].available ||
            !hf_group_wanted(state, i) || hf_group_server(state, i) != i)
            continue;
        (void)worsen(&ret->instances[i], outage_severity(state, i), NULL);
        if (worsen(&ret->cluster, outage_severity(state, i), NULL))
            ret->down = hf_group_served(state, i);
    }
    judge_groups(state, ret);
}

static json_t *instance_json(const struct health *health)
{
    return json_pack("{s:s, s:b, s:b, s:O?}", "severity", words[health->severity], "available",
                     health->available, "unknown", health->unknown && !health->available, "code",
                     json_object_get(health->warning, "code"));
}

/* Has no free text, because the health check endpoints need no login. */
static json_t *cluster_json(const struct health *health)
{
    return json_pack("{s:s, s:O?}", "severity", words[health->severity], "code",
                     json_object_get(health->warning, "code"));
}

static json_t *summary(const struct hf_state *state, const struct verdict *verdict)
{
    if (verdict->cluster.warning)
        return json_string(hf_json_text(verdict->cluster.warning, "text"));
    if (verdict->cluster.severity == HF_SEVERITY_OK)
        return json_null();
    bool fails_over =
        hf_status_fails_over(&state->instances[hf_group_server(state, verdict->down)]);
    return json_sprintf(verdict->instances[verdict->down].unknown
                            ? "it is not known whether %s is available"
                        : fails_over ? "%s is failing over"
                                     : "%s is unavailable",
                        state->spec.instances[verdict->down].name);
}

void hf_verdict_status(const struct hf_status_input *input, json_t *status)
{
    const json_t *warnings = json_object_get(status, "warnings");
    const json_t *instances = json_object_get(status, "instances");
    struct verdict verdict;
    judge(input, warnings, &verdict);
    for (size_t at = 0; at < json_array_size(warnings); at++) {
        json_t *warning = json_array_get(warnings, at);
        (void)json_object_set_new(warning, "severity",
                                  json_string(words[hf_warning_severity(input->state, warning)]));
        hf_group_rename(input->state, warning);
    }
    for (uint16_t i = 0, at = 0; i < HF_INSTANCES_MAX; i++) {
        if (!input->state->spec.instances[i].name[0] || hf_is_member(input->state, i))
            continue;
        json_t *one = json_array_get(instances, at++), *members = json_object_get(one, "members");
        (void)json_object_set_new(one, "health", instance_json(&verdict.instances[i]));
        for (size_t k = 0; k < json_array_size(members); k++)
            (void)json_object_set_new(
                json_array_get(members, k), "health",
                instance_json(&verdict.instances[input->state->instances[i].copy.copies[k]]));
    }
    json_t *health = cluster_json(&verdict.cluster);
    (void)json_object_set_new(health, "text", summary(input->state, &verdict));
    (void)json_object_set_new(status, "health", health);
}

/* A replica's name selects that replica. The name of the configured or current primary selects
 * whichever members are replicas now, except delayed ones. */
static json_t *replicas_json(const struct hf_status_input *input, const struct verdict *verdict,
                             uint16_t named)
{
    const struct hf_state *state = input->state;
    uint16_t members[HF_MEMBERS_MAX];
    bool any = named == hf_copy_root(state, named) || named == hf_copy_leader(state, named);
    json_t *list = json_array();
    for (unsigned k = 0, count = hf_copy_members(state, named, members); k < count; k++) {
        uint16_t i = members[k];
        bool selected = i == named || (any && !state->spec.instances[i].copies.delay_ms);
        if (!selected || state->instances[i].copy.role != HF_COPY_FOLLOWS ||
            state->instances[i].owner != input->self || !verdict->instances[i].available)
            continue;
        json_t *copy = hf_copies_json(input, i);
        (void)json_array_append_new(
            list, json_pack("{s:s, s:b, s:b, s:O?}", "name", state->spec.instances[i].name,
                            "synchronized", hf_json_bool(copy, "safe"), "quorum",
                            hf_json_bool(copy, "safe") && !hf_rule_guarantees(state, i), "lag",
                            json_object_get(copy, "lag")));
        json_decref(copy);
    }
    return list;
}

void hf_verdict_serving(const struct hf_status_input *input, const json_t *warnings,
                        json_t *serving)
{
    const struct hf_state *state = input->state;
    struct verdict verdict;
    judge(input, warnings, &verdict);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        json_t *one =
            json_object_get(json_object_get(serving, "instances"), state->spec.instances[i].name);
        if (!one)
            continue;
        uint16_t meant = hf_copy_meant(state, i);
        (void)json_object_set_new(
            one, "health", instance_json(&verdict.instances[hf_is_group(state, i) ? i : meant]));
        /* A full or blocked primary stays in the load balancer, where its sessions can continue. */
        if (!verdict.instances[meant].available &&
            hf_warnings_have(warnings, HF_WARNING_CONNECTIONS_FAIL,
                             state->spec.instances[meant].name))
            (void)json_object_set_new(one, "here", json_false());
        if (state->instances[i].copy.role != HF_COPY_NONE)
            (void)json_object_set_new(one, "replicas", replicas_json(input, &verdict, i));
    }
    (void)json_object_set_new(serving, "health", cluster_json(&verdict.cluster));
}
