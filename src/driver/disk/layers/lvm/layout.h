/* layout.h - which physical volumes a logical volume needs. Bit p of a set is the p-th physical
 * volume in the metadata. */
#ifndef HF_DRIVER_DISK_LAYERS_LVM_LAYOUT_H
#define HF_DRIVER_DISK_LAYERS_LVM_LAYOUT_H

#include "driver/disk/layers/lvm/metadata.h"

#define HF_LVM_TYPE_MAX 24U
#define HF_LVM_SUPERBLOCK_BYTES 48U

/* Starts as all zeros. The caller frees links. */
struct hf_lvm_layout {
    uint64_t sequence, extent_sectors;
    uint64_t flagged; /* marked MISSING; lvm ignores them even when they are visible */
    unsigned pv_count;
    struct {
        char name[16];
        uint64_t start_sectors;
    } pvs[HF_LUNS_MAX];
    size_t count;
    struct hf_lvm_link { /* a segment of a volume uses a physical or another logical volume */
        char volume[HF_VOLUME_NAME_MAX], type[HF_LVM_TYPE_MAX], target[HF_VOLUME_NAME_MAX];
        uint64_t extent;
    } * links;
    char type[HF_LVM_TYPE_MAX]; /* of the segment that is being parsed */
    bool skipping, truncated;
};

/* The visitor for hf_lvm_source. Keeps the newest of several copies of the metadata. */
void hf_lvm_layout_visit(void *user, const char *section, const char *entry, const char *key,
                         const char *rest);

struct hf_lvm_health {
    bool complete;     /* the remaining physical volumes can hold all of the data */
    bool redundant;    /* it uses a RAID volume with redundancy */
    bool leg_missing;  /* a leg is on a missing physical volume, */
    bool unproven;     /* and the others have not recorded its failure, so they might be outdated */
    bool leg_returned; /* a leg is recorded as failed, but is visible */
    bool unsynchronized; /* a leg is being rebuilt, or was removed */
    bool diverged;       /* two legs were each used alone */
};

struct hf_lvm_survey {
    const struct hf_lvm_layout *layout;
    uint64_t missing;
    /* Reads the start of a dm-raid superblock. Can be NULL if only `complete` is needed. */
    bool (*read)(void *user, unsigned pv, uint64_t offset, uint8_t ret[HF_LVM_SUPERBLOCK_BYTES]);
    void *user;
};

struct hf_lvm_health hf_lvm_assess(const struct hf_lvm_survey *survey, const char *volume);

#endif
