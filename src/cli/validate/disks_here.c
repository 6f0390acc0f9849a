/*
 * Disks that only the file has that is validated, or nobody: the other nodes read those of the
 * configuration in force.
 */
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/validate/source.h"
#include "driver/disk/filesystem_check.h"
#include "validate/facts.h"

unsigned hf_validate_node_here(const struct hf_validate_source *source)
{
    char host[256] = "";
    (void)gethostname(host, sizeof(host) - 1);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (hf_json_is(json_object_get(source->facts[n], "node"), "hostname", host))
            return n;
    return HF_NODES_MAX;
}

static void read_one(const json_t *facts, const char *device)
{
    json_t *disk = (json_t *)(uintptr_t)hf_fact_disk(facts, device);
    char content[32];
    if (disk && !json_object_get(disk, "content") &&
        hf_filesystem_find(device, content, sizeof(content)) == 0)
        (void)json_object_set_new(disk, "content", json_string(content));
}

void hf_disks_here(struct hf_validate_source *source)
{
    unsigned here = hf_validate_node_here(source);
    const json_t *facts = here < HF_NODES_MAX ? source->facts[here] : NULL;
    for (unsigned i = 0; facts && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &source->spec->instances[i];
        for (unsigned d = 0; instance->name[0] && d < instance->disk_count; d++)
            read_one(facts, instance->disks[d].device);
    }
}
