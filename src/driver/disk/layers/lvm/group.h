/* group.h - finds the physical volumes of a volume group, whether or not it is active. */
#ifndef HF_DRIVER_DISK_LAYERS_LVM_GROUP_H
#define HF_DRIVER_DISK_LAYERS_LVM_GROUP_H

#include "driver/disk/layers/lvm/metadata.h"

struct hf_lvm_group {
    struct hf_lvm_metadata metadata; /* the newest copy; empty with HF_LOOKUP_CACHED */
    unsigned count;
    char devices[HF_LUNS_MAX][HF_DRIVER_PATH_MAX]; /* in metadata order */
};

/* Returns 0, -ENOENT if the group or one of its devices is missing, or another negative errno.
 * reply describes a failure. A cached lookup without an earlier result succeeds with no devices. */
int hf_lvm_find(const struct hf_volume_name *name, enum hf_lookup lookup, struct hf_lvm_group *ret,
                struct hf_driver_reply *reply);

#endif
