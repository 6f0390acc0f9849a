/*
 * same_disk.h - which disk a name of the configuration means on a node, and which names mean one.
 *
 * Compared is what disks are, as the kernel and the disks themselves tell it: WWN, partitions, what
 * a mapped device stands on. Pure, over the facts of the nodes that may own the instances. Nodes
 * without facts tell nothing; those of an older Holdfast know whole disks and their names in
 * /dev/disk/by-id.
 */
#ifndef HF_VALIDATE_SAME_DISK_H
#define HF_VALIDATE_SAME_DISK_H

#include "validate/validate.h"

enum hf_there { HF_THERE_NO, HF_THERE_YES, HF_THERE_UNKNOWN };

/* Whether the kernel has not given a disk of those facts up, or all its paths, and it can be read
 * where that was tried. */
bool hf_disk_works(const json_t *facts, const json_t *disk);

/* Whether a node has the device: a whole disk, a partition, or a mapped one. */
enum hf_there hf_device_there(const json_t *facts, const char *device);

/* The same; a whole disk that does not work is not there. */
enum hf_there hf_device_works(const json_t *facts, const char *device);

/* What a disk tells of itself, in the words of a node without multipath. Returns the length. */
int hf_disk_number_text(const char *wwid, char *ret, size_t size);

/* A name that is the same after every boot. */
bool hf_device_lasts(const char *device);

/* What the disk is called in /dev/disk/by-id, by its WWN if it can be; "" = not known. */
const char *hf_device_lasting_name(const json_t *facts, const char *device);

/* A device that the configuration gives to somebody. */
struct hf_disk_claim {
    const char *device;
    const char *user;  /* name of the instance, or "the witness" */
    uint16_t instance; /* HF_INSTANCE_NONE: the witness */
    uint64_t nodes;    /* that must have it */
};

/* All of them, the witness first. NULL with *ret_count = 0: there is none; NULL otherwise: no
 * memory. Owned by the caller (free); it points into the specification. */
struct hf_disk_claim *hf_disk_claims(const struct hf_spec *spec, size_t *ret_count);

enum hf_same_how {
    HF_SAME_DISK,  /* two names of one device */
    HF_SAME_ABOVE, /* one is a part of the other, or is mapped on it */
    HF_SAME_BELOW, /* two parts of one disk, which is reserved as a whole */
};

/* Two claims that cannot both be served. */
struct hf_same_disk {
    size_t one, two; /* indices of the claims, one < two */
    uint8_t on, at;  /* the nodes where that was seen: the first's and the second's */
    enum hf_same_how how;
};

/* Two parts of one disk may belong to two instances where no disk is reserved. Each pair once, in
 * the order of the claims. *ret is owned by the caller (free). 0 or -ENOMEM. */
int hf_same_disks(const struct hf_validate_input *input, const struct hf_disk_claim *claims,
                  size_t count, struct hf_same_disk **ret, size_t *ret_count);

/* "one disk: /dev/sdb of main, and /dev/disk/by-id/... of msgbox", as the first's node has it. */
void hf_same_disk_text(const struct hf_spec *spec, const struct hf_disk_claim *claims,
                       const struct hf_same_disk *same, char *ret, size_t size);

/* A name of the device of multipath that this one is a path of, on that node; NULL: it is none. */
const char *hf_device_of_path(const json_t *facts, const char *device);

#endif
