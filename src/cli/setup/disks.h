/*
 * disks.h - the disks of several nodes' facts, put together by what each disk says it is.
 *
 * Nodes call one disk by different kernel names; its identity (WWN, as the disk itself tells it) is
 * the same. Multipath devices count and the paths they are made of do not; parts of disks (LVM,
 * encryption) and SATA disks, which no second node can have, are left out.
 */
#ifndef HF_CLI_DISKS_H
#define HF_CLI_DISKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/validate/source.h"

#define HF_DISK_IDENTITY_MAX 160u

struct hf_found_disk {
    char identity[HF_DISK_IDENTITY_MAX];
    const json_t *on[HF_NODES_MAX]; /* its facts by slot; NULL = that node does not know it */
    uint64_t seen;                  /* set of node slots: where it works */
    const char *device;             /* a name that all of these have; NULL = they have none */
    bool unlike;                    /* not the same size everywhere */
    uint16_t instance;              /* whose it is; HF_INSTANCE_NONE */
    bool witness;
    bool mapped;      /* some node has a device on top of it */
    json_t *contents; /* from hf_contents_read, if the caller has read them */
};

/* Sorted by whose they are, then by name. NULL with *ret_count = 0: there is none; NULL otherwise:
 * no memory. Owned by the caller (hf_disks_free); it points into the facts. */
struct hf_found_disk *hf_disks_find(const struct hf_validate_input *input, size_t *ret_count);

/* What the first node that knows the disk tells of it. */
const json_t *hf_found_disk_facts(const struct hf_found_disk *disk);

/* The set of nodes that were looked at. */
uint64_t hf_disks_looked_at(const struct hf_validate_input *input);

/* Returns whether any node sees partitions on the disk. */
bool hf_found_disk_partitioned(const struct hf_found_disk *disk);

/* Its signature: "" for none, or NULL if no node has read it. */
const char *hf_found_disk_content(const struct hf_found_disk *disk);

/* Whether it holds partitions, LVM or LUKS. Such a disk is never free. */
bool hf_found_disk_layered(const struct hf_found_disk *disk);

/* Returns the entry for a partition or logical volume, preferably with its content, or NULL. */
json_t *hf_disks_volume(const struct hf_found_disk *list, size_t count, const char *device);

/* Whether both names are equal, or are forms of the same logical volume's name. */
bool hf_disks_same_name(const char *one, const char *other);

void hf_disks_free(struct hf_found_disk *list, size_t count);

#endif
