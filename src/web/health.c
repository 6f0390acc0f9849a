#include "web/health.h"

#include <string.h>

#include "base/json.h"

#define NAMED_MAX 20u

/* An older daemon sends no verdict. */
static bool is_available(const json_t *instance)
{
    const json_t *health = json_object_get(instance, "health");
    return health ? hf_json_bool(health, "available") : hf_json_is(instance, "phase", "online");
}

/* Readers miss what the replica has not received and what it has not applied. An unknown lag
 * exceeds every limit. */
static bool is_within(const json_t *lag, const char *received, const char *applied,
                      json_int_t limit)
{
    const json_t *first = json_object_get(lag, received), *second = json_object_get(lag, applied);
    return limit < 0 || (json_is_integer(first) && json_is_integer(second) &&
                         json_number_value(first) + json_number_value(second) <= (double)limit);
}

/* One of several replicas in a quorum might lack a commit, so it does not count as synchronous. */
static bool is_selected(enum hf_web_replicas wanted, const json_t *replica)
{
    bool synchronized = hf_json_bool(replica, "synchronized");
    switch (wanted) {
    case HF_WEB_SYNCHRONOUS:
        return synchronized && !hf_json_bool(replica, "quorum");
    case HF_WEB_QUORUM:
        return synchronized;
    case HF_WEB_ASYNCHRONOUS:
        return !synchronized;
    case HF_WEB_ANY_REPLICA:
        break;
    }
    return true;
}

static bool has_replica(const struct hf_web_route *route, const json_t *instance)
{
    const json_t *replicas = json_object_get(instance, "replicas");
    for (size_t at = 0; at < json_array_size(replicas); at++) {
        const json_t *replica = json_array_get(replicas, at),
                     *lag = json_object_get(replica, "lag");
        if (is_selected(route->replicas, replica) &&
            is_within(lag, "bytes", "apply_bytes", route->lag_bytes) &&
            is_within(lag, "ms", "apply_ms", route->lag_ms))
            return true;
    }
    return false;
}

static bool all_served(const json_t *instances, json_t *body)
{
    const char *name;
    json_t *one, *names = json_array();
    json_int_t count = 0;
    json_object_foreach((json_t *)(uintptr_t)instances, name, one)
    {
        if (hf_json_bool(one, "wanted") && !is_available(one) && !hf_json_bool(one, "copy") &&
            count++ < NAMED_MAX)
            (void)json_array_append_new(names, json_string(name));
    }
    (void)json_object_update_new(body,
                                 json_pack("{s:I, s:o}", "not_served", count, "such_as", names));
    return count == 0;
}

/* A path without a name means the only instance, or else the only replicated one. */
static const char *name_of(const struct hf_web_route *route, const json_t *instances)
{
    const char *name, *found = "";
    json_t *one;
    unsigned count = 0;
    if (route->name[0])
        return route->name;
    json_object_foreach((json_t *)(uintptr_t)instances, name, one)
    {
        if (json_object_size(instances) == 1 || hf_json_bool(one, "replicated"))
            found = count++ ? "" : name;
    }
    return found;
}

static bool passes(const struct hf_web_route *route, const json_t *instance)
{
    if (route->kind == HF_WEB_HEALTH)
        return is_available(instance);
    if (route->kind != HF_WEB_REPLICA && hf_json_bool(instance, "here"))
        return true;
    if (route->kind == HF_WEB_RUNNING)
        return hf_json_bool(instance, "member_runs") ||
               json_array_size(json_object_get(instance, "replicas"));
    return route->kind != HF_WEB_PRIMARY && has_replica(route, instance);
}

static bool checks_role(const struct hf_web_route *route)
{
    return route->kind == HF_WEB_PRIMARY || route->kind == HF_WEB_REPLICA ||
           route->kind == HF_WEB_READ_ONLY || route->kind == HF_WEB_RUNNING;
}

const json_t *hf_web_health_basis(const struct hf_web_route *route, const json_t *serving,
                                  const json_t *before)
{
    const char *name = name_of(route, json_object_get(before, "instances"));
    const json_t *was = json_object_get(json_object_get(before, "instances"), name);
    const json_t *now = json_object_get(json_object_get(serving, "instances"), name);
    if (!checks_role(route) || !hf_json_bool(was, "replicated") || !passes(route, was))
        return serving;
    const json_t *self = json_object_get(serving, "self");
    bool changed = hf_json_is(self, "state", "up") &&
                   (!hf_json_is(now, "leader", hf_json_text(was, "leader")) ||
                    !hf_json_bool(now, "member_runs"));
    return changed || hf_json_bool(serving, "lost_quorum") ? serving : before;
}

static int of_instance(const struct hf_web_route *route, const json_t *instances, bool up,
                       json_t **body)
{
    const char *name = name_of(route, instances);
    json_t *one = json_object_get(instances, name);
    if (!one && !up) /* it may not have heard of it yet */
        return 503;
    if (!one) {
        json_decref(*body);
        *body = name[0]
                    ? hf_web_error("unknown-instance", NULL, "instance %s does not exist", name)
                    : hf_web_error(
                          "not-found", "Use /instances/NAME/primary or /instances/NAME/replica.",
                          "an instance name is required because the cluster has %zu instances",
                          json_object_size(instances));
        return 404;
    }
    (void)json_object_set_new(*body, "instance", json_string(name));
    (void)json_object_update(*body, one);
    return (up || hf_json_bool(one, "failsafe")) && passes(route, one) ? 200 : 503;
}

int hf_web_health(const struct hf_web_route *route, const json_t *serving, json_t **ret_body)
{
    const json_t *self = json_object_get(serving, "self");
    const json_t *instances = json_object_get(serving, "instances");
    bool up = hf_json_is(self, "state", "up");
    if (!self) {
        *ret_body = json_pack("{s:s}", "state", "holdfastd does not answer");
        return 503;
    }
    *ret_body = json_pack("{s:O?, s:O?}", "node", json_object_get(self, "name"), "state",
                          json_object_get(self, "state"));
    if (route->kind == HF_WEB_LIVENESS)
        return 200;
    if (route->kind == HF_WEB_ROUTES) {
        (void)json_object_set(*ret_body, "routes", json_object_get(serving, "routes"));
        return json_is_object(json_object_get(serving, "routes")) ? 200 : 503;
    }
    if (checks_role(route) || route->name[0])
        return of_instance(route, instances, up, ret_body);
    if (!up || route->kind == HF_WEB_READINESS)
        return up ? 200 : 503;
    json_t *health = json_object_get(serving, "health");
    bool served = all_served(instances, *ret_body);
    (void)json_object_set(*ret_body, "health", health);
    return (health ? !hf_json_is(health, "severity", "critical") : served) ? 200 : 503;
}
