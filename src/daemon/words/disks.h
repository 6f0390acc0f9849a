/* disks.h - converts a configured disk for the drivers. The command line uses this too. */
#ifndef HF_DAEMON_WORDS_DISKS_H
#define HF_DAEMON_WORDS_DISKS_H

#include <stdio.h>
#include <string.h>

#include "base/volume.h"
#include "core/spec.h"
#include "driver/disk/storage.h"

/* Released versions accepted instances that share an always active volume group. */
static inline bool hf_step_shares_group(const struct hf_spec *spec, uint16_t i, const char *device)
{
    for (uint16_t k = 0; k < HF_INSTANCES_MAX; k++) {
        const struct hf_instance_spec *other = &spec->instances[k];
        for (unsigned d = 0; k != i && other->name[0] && d < other->disk_count; d++)
            if (hf_volume_same_group(device, other->disks[d].device))
                return true;
    }
    return false;
}

static inline void hf_step_disk(const struct hf_spec *spec, uint16_t i,
                                const struct hf_disk_spec *disk, struct hf_driver_disk *ret)
{
    const struct hf_instance_spec *instance = &spec->instances[i];
    struct hf_volume_name name;
    hf_storage_init(ret, disk->device, disk->key_file);
    (void)snprintf(ret->mount, sizeof(ret->mount), "%s", disk->mount);
    (void)snprintf(ret->options, sizeof(ret->options), "%s", disk->options);
    (void)snprintf(ret->type, sizeof(ret->type), "%s", hf_fs_name(disk->type));
    if (!hf_volume_parse(disk->device, &name))
        return;
    ret->unmanaged = hf_spec_is_local(spec, i) || hf_step_shares_group(spec, i, disk->device);
    for (unsigned d = 0; d < instance->disk_count; d++) {
        const struct hf_disk_spec *other = &instance->disks[d];
        ret->enclosed |= other->key_file[0] && !other->mount[0] &&
                         !hf_volume_same_group(disk->device, other->device);
    }
}

#endif
