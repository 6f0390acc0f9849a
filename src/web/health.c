#include "web/health.h"

#include <string.h>

#define NAMED_MAX 20u

static bool says(const json_t *object, const char *key, const char *word)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text && strcmp(text, word) == 0;
}

static bool all_served(const json_t *instances, json_t *body)
{
    const char *name;
    json_t *one, *names = json_array();
    json_int_t count = 0;
    json_object_foreach((json_t *)(uintptr_t)instances, name, one)
    {
        if (json_is_true(json_object_get(one, "wanted")) && !says(one, "phase", "online") &&
            !json_is_true(json_object_get(one, "copy")) && count++ < NAMED_MAX)
            (void)json_array_append_new(names, json_string(name));
    }
    (void)json_object_update_new(body,
                                 json_pack("{s:I, s:o}", "not_served", count, "such_as", names));
    return count == 0;
}

static int of_instance(const struct hf_web_route *route, const json_t *instances, bool up,
                       json_t **body)
{
    const char *name = route->name;
    if (!name[0] && json_object_size(instances) == 1)
        name = json_object_iter_key(json_object_iter((json_t *)(uintptr_t)instances));
    json_t *one = json_object_get(instances, name);
    if (!one && !up) /* it may not have heard of it yet */
        return 503;
    if (!one) {
        json_decref(*body);
        *body = name[0]
                    ? hf_web_error("unknown-instance", NULL, "there is no instance %s", name)
                    : hf_web_error("not-found", "Ask /instances/NAME/primary.",
                                   "the cluster has %zu instances", json_object_size(instances));
        return 404;
    }
    (void)json_object_set_new(*body, "instance", json_string(name));
    (void)json_object_update(*body, one);
    bool good = route->kind == HF_WEB_PRIMARY ? json_is_true(json_object_get(one, "here"))
                                              : says(one, "phase", "online");
    return up && good ? 200 : 503;
}

int hf_web_health(const struct hf_web_route *route, const json_t *serving, json_t **ret_body)
{
    const json_t *self = json_object_get(serving, "self");
    const json_t *instances = json_object_get(serving, "instances");
    bool up = says(self, "state", "up");
    if (!self) {
        *ret_body = json_pack("{s:s}", "state", "holdfastd does not answer");
        return 503;
    }
    *ret_body = json_pack("{s:O?, s:O?}", "node", json_object_get(self, "name"), "state",
                          json_object_get(self, "state"));
    if (route->kind == HF_WEB_LIVENESS)
        return 200;
    if (route->kind == HF_WEB_PRIMARY || route->name[0])
        return of_instance(route, instances, up, ret_body);
    return up && (route->kind == HF_WEB_READINESS || all_served(instances, *ret_body)) ? 200 : 503;
}
