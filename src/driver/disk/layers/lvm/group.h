/* group.h - finds the physical volumes of a volume group, whether or not it is active. */
#ifndef HF_DRIVER_DISK_LAYERS_LVM_GROUP_H
#define HF_DRIVER_DISK_LAYERS_LVM_GROUP_H

#include "driver/disk/layers/lvm/layout.h"

struct hf_lvm_group {
    struct hf_lvm_metadata metadata; /* the newest copy; empty with HF_LOOKUP_CACHED */
    unsigned count;
    char devices[HF_LUNS_MAX][HF_DRIVER_PATH_MAX]; /* in metadata order; "" = missing */
    uint64_t missing;                              /* bit k stands for devices[k] */
    uint64_t optional; /* the volume would stay complete without any one of these */
    enum hf_redundancy redundancy;
    /* Not set by HF_LOOKUP_CACHED: */
    uint64_t flagged; /* visible, but still marked MISSING in the metadata */
    struct hf_lvm_health health;
};

static inline unsigned hf_lvm_visible(const struct hf_lvm_group *group)
{
    return group->count - (unsigned)__builtin_popcountll(group->missing);
}

/* Returns 0, -ENOENT if the group or a device that the volume needs is missing, or another negative
 * errno. reply describes a failure. A cached lookup without an earlier result succeeds with no
 * devices. */
int hf_lvm_find(const struct hf_volume_name *name, enum hf_lookup lookup, struct hf_lvm_group *ret,
                struct hf_driver_reply *reply);

#endif
