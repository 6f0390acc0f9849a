/* unshared.c - devices that can show different data on different nodes under one name. */
#include "validate/unshared.h"

#include "validate/device_names.h"
#include "validate/rules.h"
#include "validate/same_disk.h"
#include "validate/volumes.h"

struct layers {
    bool present, lvm, identified;
};

/* Except for multipath, a device-mapper UUID comes from the disk's content, so a clone has it too.
 */
static void add_layer(void *user, const struct hf_device_name *device, unsigned depth)
{
    struct layers *layers = user;
    const char *id = hf_fact_text(device->disk, "wwid");
    bool mapped = strncmp(device->kernel, "dm-", 3) == 0;
    (void)depth;
    layers->present = true;
    layers->lvm |= strncmp(id, "LVM-", 4) == 0;
    layers->identified |= mapped ? strncmp(id, "mpath-", 6) == 0 : id[0] != '\0';
}

/* A volume group is identified only if each of its members is. */
static struct layers layers_of(const struct hf_device_names *names, const json_t *volume,
                               const char *device)
{
    struct layers all = {0};
    const json_t *members = hf_fact(volume, "paths");
    hf_device_names_walk(names, device, add_layer, &all);
    all.identified |= hf_fact(volume, "name") != NULL;
    for (size_t k = 0; k < json_array_size(members); k++) {
        struct layers one = {0};
        const char *member = json_string_value(json_array_get(members, k));
        hf_device_names_walk(names, member ? member : "", add_layer, &one);
        all.identified &= one.identified;
    }
    return all;
}

struct hf_unshared hf_unshared_find(const struct hf_validate_input *input, const char *device,
                                    uint64_t nodes)
{
    struct hf_unshared found = {0};
    unsigned present = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        struct hf_device_names names = {0};
        struct layers layers = {0};
        if (!(nodes >> n & 1) || !input->facts[n])
            continue;
        if (hf_device_names_read(input->facts[n], &names) == 0)
            layers = layers_of(&names, hf_fact_volume(input->facts[n], device), device);
        hf_device_names_release(&names);
        present += layers.present;
        found.lvm |= (uint64_t)layers.lvm << n;
        found.anonymous |= (uint64_t)(layers.present && !layers.identified) << n;
    }
    /* udev can read a WWN from a device whose driver does not show it in sysfs. */
    if (present < 2 || strstr(device, "/by-id/wwn-"))
        found.anonymous = 0;
    return found;
}

void hf_rule_disk_shared(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t nodes)
{
    struct hf_unshared found = hf_unshared_find(run->in, disk->device, nodes);
    if (instance && hf_spec_is_local(run->spec, (uint16_t)(instance - run->spec->instances)))
        found.lvm = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        enum hf_result result = HF_RESULT_PASS;
        const char *finding = "appears to be shared storage";
        if (!(nodes >> n & 1))
            continue;
        if (found.lvm >> n & 1) {
            result = HF_RESULT_FAIL;
            finding = "is on an LVM logical volume that Holdfast does not activate";
        } else if (found.anonymous >> n & 1) {
            result = HF_RESULT_WARNING;
            finding = "has no WWID and might be a local disk";
        } else if (hf_device_there(run->in->facts[n], disk->device) != HF_THERE_YES) {
            result = HF_RESULT_NOT_RUN;
            finding = "was not reported by this node";
        }
        hf_saw(run, result, hf_node_name(run, n), "%s of %s %s", disk->device,
               hf_disk_user(instance), finding);
    }
}
