#include "daemon/poolers/task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config/config.h"

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line ? line + 1 : line;
}

static bool has_route(const struct hf_cluster_spec *cluster, const char *name)
{
    size_t length = strlen(name);
    for (unsigned p = 0; p < cluster->pooler_count; p++)
        for (const char *line = cluster->poolers[p].routes; *line; line = next_line(line))
            if (strncmp(line, name, length) == 0 && line[length] == ' ')
                return true;
    return false;
}

bool hf_pooler_may_lead(const struct hf_cluster_spec *cluster,
                        const struct hf_instance_spec *instance)
{
    return instance->name[0] && hf_engine(instance->engine.type)->pooled &&
           (instance->address[0] || has_route(cluster, instance->name));
}

bool hf_pooler_lacks_address(const struct hf_cluster_spec *cluster,
                             const struct hf_instance_spec *instance)
{
    return instance->name[0] && !hf_pooler_may_lead(cluster, instance) &&
           !instance->copies.follows && hf_spec_listens_on_node(instance) &&
           hf_engine(instance->engine.type)->pooled;
}

json_t *hf_pooler_instance(const struct hf_instance_spec *instance)
{
    json_t *more = instance->addresses.more_count ? json_array() : NULL;
    for (unsigned k = 1; hf_spec_address(instance, k); k++)
        (void)json_array_append_new(more, json_string(hf_spec_address(instance, k)));
    return json_pack("{s:s, s:s, s:o*, s:s, s:i}", "name", instance->name, "address",
                     instance->address, "more_addresses", more, "network_name",
                     instance->network_name, "port", (int)hf_config_engine_port(&instance->engine));
}

static const char *stated(const char *text)
{
    return text[0] ? text : NULL;
}

/* {instance: {host, port}}. An IPv6 address loses its brackets. */
static json_t *routes_json(const struct hf_pooler_spec *pooler)
{
    json_t *routes = json_object();
    char name[HF_NAME_MAX], target[sizeof(pooler->routes)];
    for (const char *line = pooler->routes; *line; line = next_line(line)) {
        const char *value = line + strcspn(line, " =\n");
        (void)snprintf(name, sizeof(name), "%.*s", (int)(value - line), line);
        value += strspn(value, " =[");
        (void)snprintf(target, sizeof(target), "%.*s", (int)strcspn(value, "\n"), value);
        char *colon = strrchr(target, ':');
        if (!colon)
            continue;
        *colon = '\0';
        target[strcspn(target, "]")] = '\0';
        (void)json_object_set_new(routes, name,
                                  json_pack("{s:s, s:I}", "host", target, "port",
                                            (json_int_t)strtol(colon + 1, NULL, 10)));
    }
    return routes;
}

static json_t *pooler_json(const struct hf_pooler_spec *pooler)
{
    static const char *const modes[] = {
        [HF_SSL_PREFER] = "prefer",       [HF_SSL_DISABLE] = "disable",
        [HF_SSL_ALLOW] = "allow",         [HF_SSL_REQUIRE] = "require",
        [HF_SSL_VERIFY_CA] = "verify-ca", [HF_SSL_VERIFY_FULL] = "verify-full"};
    unsigned port = pooler->port ? pooler->port : HF_POOLER_PORT;
    json_t *login = json_pack("{s:s, s:o, s:s, s:s*, s:s, s:s*, s:s*, s:s*}", "host", pooler->host,
                              "port", json_sprintf("%u", port), "user", pooler->user, "passfile",
                              stated(pooler->passfile), "sslmode", modes[pooler->sslmode],
                              "sslrootcert", stated(pooler->sslrootcert), "sslcert",
                              stated(pooler->sslcert), "sslkey", stated(pooler->sslkey));
    json_t *label =
        json_sprintf(strchr(pooler->host, ':') ? "[%s]:%u" : "%s:%u", pooler->host, port);
    return json_pack("{s:o, s:o, s:o}", "label", label, "login", login, "routes",
                     routes_json(pooler));
}

json_t *hf_pooler_task(const struct hf_cluster_spec *cluster, const char *what, uint64_t within_ms)
{
    json_t *poolers = json_array();
    for (unsigned p = 0; p < cluster->pooler_count; p++)
        (void)json_array_append_new(poolers, pooler_json(&cluster->poolers[p]));
    return json_pack("{s:s, s:I, s:o, s:[]}", "do", what, "within_ms", (json_int_t)within_ms,
                     "poolers", poolers, "instances");
}

static json_t *instances_without_address(const struct hf_spec *spec)
{
    json_t *list = json_array();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!hf_pooler_lacks_address(&spec->cluster, &spec->instances[i]))
            continue;
        json_t *instance = hf_pooler_instance(&spec->instances[i]), *addresses = json_array();
        uint64_t nodes = hf_spec_serving_nodes(spec, &spec->instances[i]);
        for (unsigned n = 0; n < HF_NODES_MAX; n++)
            if (nodes >> n & 1 && spec->nodes[n].name[0])
                (void)json_array_append_new(addresses, json_string(spec->nodes[n].public_address));
        (void)json_object_set_new(instance, "more_addresses", addresses);
        (void)json_array_append_new(list, instance);
    }
    return list;
}

json_t *hf_pooler_watch_task(const struct hf_spec *spec, uint64_t within_ms)
{
    json_t *task = hf_pooler_task(&spec->cluster, "watch", within_ms);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (hf_pooler_may_lead(&spec->cluster, &spec->instances[i]))
            (void)json_array_append_new(json_object_get(task, "instances"),
                                        hf_pooler_instance(&spec->instances[i]));
    (void)json_object_set_new(task, "no_address", instances_without_address(spec));
    return task;
}
