/* metadata.h - reads the LVM2 label and volume group metadata of one device. Only lvm2 writes them.
 */
#ifndef HF_DRIVER_DISK_LAYERS_LVM_METADATA_H
#define HF_DRIVER_DISK_LAYERS_LVM_METADATA_H

#include "base/volume.h"
#include "driver/disk/storage.h"

#define HF_LVM_ID_SIZE 33U /* a UUID without hyphens, and a NUL */

struct hf_lvm_metadata {
    char name[HF_VOLUME_NAME_MAX], system_id[HF_VOLUME_NAME_MAX + 1];
    char id[HF_LVM_ID_SIZE];
    uint64_t sequence;
    unsigned targets;  /* bit k: a segment needs hf_lvm_targets[k] */
    bool shared;       /* uses lvmlockd or clvmd */
    bool exported;     /* by vgexport */
    unsigned pv_count; /* can exceed the size of pvs */
    char pvs[HF_LUNS_MAX][HF_LVM_ID_SIZE];
    bool has_volume;     /* the logical volume that the caller asked about exists, */
    bool volume_skipped; /* and has the activation skip flag */
};

/* Device-mapper targets that are separate kernel modules. Ends with NULL. */
extern const char *const hf_lvm_targets[];

/* Returns false if text does not describe a volume group. */
bool hf_lvm_parse(const char *text, const char *volume, struct hf_lvm_metadata *ret);

/* Returns false if fd is not a readable physical volume. ret->sequence is 0 if it has no valid
 * metadata. fd can use O_DIRECT. */
bool hf_lvm_read(int fd, const char *volume, char ret_id[HF_LVM_ID_SIZE],
                 struct hf_lvm_metadata *ret);

struct hf_lvm_source {
    int fd;
    uint64_t start_bytes; /* of the physical volume in fd */
    const char *volume;
    /* Optional. Gets each line of metadata, split at its first space. section and entry are, for
     * example, "logical_volumes" and "data", or both "" for the group's own keys. */
    void (*visit)(void *user, const char *section, const char *entry, const char *key,
                  const char *rest);
    void *user;
};

/* The general form of hf_lvm_read. */
bool hf_lvm_read_from(const struct hf_lvm_source *source, char ret_id[HF_LVM_ID_SIZE],
                      struct hf_lvm_metadata *ret);

/* Reads bytes at any alignment from an fd that can use O_DIRECT. */
bool hf_lvm_read_at(int fd, uint64_t offset, size_t length, uint8_t *ret);

#endif
