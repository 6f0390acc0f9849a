/* volumes.c - maps volumes to their LUNs, and checks that every possible owner can activate them.
 */
#include "validate/volumes.h"

#include <stdio.h>

#include "base/volume.h"
#include "validate/rules.h"

#define NAME_KEPT 112U

const json_t *hf_fact_volume(const json_t *facts, const char *device)
{
    return json_object_get(hf_fact(facts, "volumes"), device);
}

void hf_volume_lun_name(const char *device, size_t k, char ret[HF_PATH_MAX])
{
    size_t length = strlen(device);
    (void)snprintf(ret, HF_PATH_MAX, "%.*s (LUN %u)", (int)NAME_KEPT,
                   device + (length > NAME_KEPT ? length - NAME_KEPT : 0), (uint8_t)(k + 1));
}

const json_t *hf_volume_lun(const json_t *facts, const char *name)
{
    const char *device = NULL;
    json_t *volume = NULL;
    json_object_foreach(json_object_get(facts, "volumes"), device, volume)
    {
        const json_t *luns = hf_fact(volume, "luns");
        for (size_t k = 0; k < json_array_size(luns); k++) {
            const char *kernel = json_string_value(json_array_get(luns, k));
            char candidate[HF_PATH_MAX];
            hf_volume_lun_name(device, k, candidate);
            if (kernel && strcmp(candidate, name) == 0)
                return hf_fact_find(facts, "disks", "name", kernel);
        }
    }
    return NULL;
}

static bool same_device(const char *one, const char *other)
{
    struct hf_volume_name first;
    struct hf_volume_name second;
    if (!hf_volume_parse(one, &first) || !hf_volume_parse(other, &second))
        return strcmp(one, other) == 0;
    return strcmp(first.group, second.group) == 0 && strcmp(first.volume, second.volume) == 0;
}

const json_t *hf_volume_mount(const json_t *facts, const char *section,
                              const struct hf_disk_spec *disk)
{
    const char *lun = hf_fact_text(hf_fact_disk(facts, disk->device), "name");
    const json_t *volume = hf_fact_volume(facts, disk->device);
    const json_t *entries = hf_fact(facts, section);
    for (size_t k = 0; k < json_array_size(entries); k++) {
        const json_t *entry = json_array_get(entries, k);
        const char *kernel = hf_fact_text(entry, "kernel");
        if (same_device(hf_fact_text(entry, "device"), disk->device) ||
            (disk->mount[0] && strcmp(hf_fact_text(entry, "mount"), disk->mount) == 0) ||
            (kernel[0] && (strcmp(kernel, lun) == 0 || hf_fact_has(volume, "paths", kernel))))
            return entry;
    }
    return NULL;
}

static bool is_layered(const struct hf_validate_input *input, const struct hf_disk_spec *disk)
{
    bool layered = disk->type == HF_FS_NFS;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *volume = hf_fact_volume(input->facts[n], disk->device);
        /* A node that lacks a multipath alias such as orders-data looks for a volume group. */
        layered |= volume && !json_is_true(hf_fact(volume, "missing"));
    }
    return layered;
}

/* An encrypted whole LUN keeps its name. */
static bool is_own_lun(const struct hf_validate_input *input, const struct hf_disk_spec *disk)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *facts = input->facts[n];
        if (hf_fact_has(hf_fact_volume(facts, disk->device), "luns",
                        hf_fact_text(hf_fact_disk(facts, disk->device), "name")))
            return true;
    }
    return false;
}

bool hf_volume_nth_lun(const struct hf_validate_input *input, const struct hf_disk_spec *disk,
                       size_t k, struct hf_disk_spec *ret)
{
    *ret = *disk;
    if (!is_layered(input, disk) || is_own_lun(input, disk))
        return k == 0;
    hf_volume_lun_name(disk->device, k, ret->device);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (k < json_array_size(hf_fact(hf_fact_volume(input->facts[n], disk->device), "luns")))
            return true;
    return false;
}

static bool key_print(const struct hf_run *run, unsigned n, const json_t *facts, const void *device,
                      char *value)
{
    (void)run;
    (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%s", hf_fact_text(hf_fact_volume(facts, device), "key"));
    return value[0] != '\0';
}

static void check_node(struct hf_run *run, const struct hf_instance_spec *instance,
                       const struct hf_disk_spec *disk, unsigned n)
{
    const json_t *facts = run->in->facts[n];
    const json_t *volume = hf_fact_volume(facts, disk->device);
    const json_t *problems = hf_fact(volume, "problems");
    const char *node = hf_node_name(run, n);
    const char *warning = json_string_value(json_array_get(hf_fact(volume, "warnings"), 0));
    for (size_t k = 0; k < json_array_size(problems); k++) {
        const char *text = json_string_value(json_array_get(problems, k));
        hf_saw(run, HF_RESULT_FAIL, node, "%s of %s: %s", disk->device, instance->name,
               text ? text : "?");
    }
    if (hf_fact(facts, "disks") && !hf_fact(facts, "volumes"))
        hf_saw(run, HF_RESULT_FAIL, node,
               "%s of %s is not a whole LUN; upgrade Holdfast on this node", disk->device,
               instance->name);
    else if (!problems)
        hf_saw(run, HF_RESULT_NOT_RUN, node, "%s of %s was not checked on this node", disk->device,
               instance->name);
    else if (warning)
        hf_saw(run, HF_RESULT_WARNING, node, "%s of %s: %s", disk->device, instance->name, warning);
    else if (!json_array_size(problems))
        hf_saw(run, HF_RESULT_PASS, node, "%s of %s uses: %s", disk->device, instance->name,
               hf_fact_text(volume, "layers"));
}

void hf_rule_layers(struct hf_run *run, const struct hf_instance_spec *instance,
                    const struct hf_disk_spec *disk, uint64_t nodes)
{
    bool layered = is_layered(run->in, disk);
    bool logical = false;
    for (unsigned n = 0; instance && n < HF_NODES_MAX; n++) {
        const json_t *volume = hf_fact_volume(run->in->facts[n], disk->device);
        logical |= hf_fact(volume, "name") != NULL;
        if (!(nodes >> n & 1))
            continue;
        if (layered || volume || !hf_fact(run->in->facts[n], "disks"))
            check_node(run, instance, disk, n);
        else
            hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "%s of %s needs no activation",
                   disk->device, instance->name);
    }
    /* A key cannot be tested on an inactive volume, but it can be compared with the owner's. */
    if (logical && disk->key_file[0]) {
        char what[HF_VALUE_MAX];
        (void)snprintf(what, sizeof(what), "fingerprint of %s", disk->key_file);
        hf_alike(run, nodes, what, HF_RESULT_FAIL, key_print, disk->device);
    }
    if (instance && disk->type == HF_FS_NFS)
        hf_rule_nfs_fenced(run, instance);
}
