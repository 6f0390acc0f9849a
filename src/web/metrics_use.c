/* Use against capacity: what the cluster plans with, and what this node measures. */
#include <stdio.h>

#include "base/members_json.h"
#include "web/metrics_text.h"

#define STALE_MS 300000 /* a look that is older is not how things are: who measures hangs */

static const struct resource {
    const char *ending, *key;
    double per;
} resources[] = {
    {"cpu_cores", "cpu_milli", 1000},
    {"memory_bytes", "memory_bytes", 1},
    {"network_bytes_per_second", "network_bytes_s", 1},
    {"disk_operations_per_second", "io_per_s", 1},
};
#define RESOURCES (sizeof(resources) / sizeof(resources[0]))

static void family(struct hf_metrics *m, const char *what, const struct resource *resource,
                   const char *help)
{
    char name[80];
    (void)snprintf(name, sizeof(name), "%s_%s", what, resource->ending);
    hf_metrics_family(m, name, help);
}

static const json_t *counted(const json_t *one, const char *part, const struct resource *resource)
{
    return json_object_get(json_object_get(json_object_get(one, part), "counts"), resource->key);
}

static void put_counted(struct hf_metrics *m, const json_t *list, const char *part,
                        const char *label, const struct resource *resource)
{
    const json_t *one = NULL;
    HF_METRICS_EACH(one, list)
    {
        hf_metrics_known(m, counted(one, part, resource), resource->per, label,
                         hf_json_text(one, "name"), NULL);
    }
}

static void put_used(struct hf_metrics *m, const json_t *list, const char *part, const char *label,
                     const struct resource *resource)
{
    json_int_t now_ms = json_integer_value(json_object_get(m->picture->status, "time_ms"));
    const json_t *one = NULL;
    HF_METRICS_EACH(one, list)
    {
        const json_t *used = json_object_get(json_object_get(one, part), "used");
        if (json_integer_value(json_object_get(used, "at_ms")) > now_ms - STALE_MS)
            hf_metrics_known(m, json_object_get(used, resource->key), resource->per, "observer",
                             m->self, label, hf_json_text(one, "name"), NULL);
    }
}

static void put_resource(struct hf_metrics *m, const struct resource *resource)
{
    family(m, "node_capacity", resource,
           "Configured capacity of the node, or the measured capacity if none is configured.");
    put_counted(m, m->nodes, "capacity", "node", resource);
    family(m, "node_used", resource,
           "Current resource usage of the node. Each node exports only its own usage.");
    put_used(m, m->nodes, "capacity", "node", resource);
    family(m, "instance_demand", resource,
           "Resources that the instance needs with its normal settings, as configured or else as "
           "measured.");
    put_counted(m, m->instances, "demand", "name", resource);
    family(m, "instance_used", resource,
           "Current resource usage of the instance, exported by the node that runs it.");
    json_auto_t *servers = hf_json_servers(m->instances);
    put_used(m, servers, "demand", "name", resource);
}

static void put_space(struct hf_metrics *m, const char *key)
{
    const json_t *one = NULL, *space = NULL;
    json_auto_t *servers = hf_json_servers(m->instances);
    HF_METRICS_EACH(one, servers)
    {
        HF_METRICS_EACH(space, json_object_get(one, "space"))
        {
            hf_metrics_known(m, json_object_get(space, key), 1, "name", hf_json_text(one, "name"),
                             "mount", hf_json_text(space, "mount"), NULL);
        }
    }
}

void hf_metrics_use(struct hf_metrics *m)
{
    for (size_t r = 0; r < RESOURCES; r++)
        put_resource(m, &resources[r]);
    hf_metrics_family(m, "instance_filesystem_size_bytes",
                      "The size of an instance's file system.");
    put_space(m, "size_bytes");
    hf_metrics_family(m, "instance_filesystem_free_bytes",
                      "Space on an instance's file system that is available to non-root users.");
    put_space(m, "free_bytes");
}
