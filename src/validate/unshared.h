/* unshared.h - devices that can show different data on different nodes under one name. */
#ifndef HF_VALIDATE_UNSHARED_H
#define HF_VALIDATE_UNSHARED_H

#include "validate/validate.h"

/* Sets of nodes. */
struct hf_unshared {
    uint64_t lvm;       /* the device is on a logical volume that Holdfast does not activate */
    uint64_t anonymous; /* the device has no hardware identity; empty if only one node has it */
};

/* Examines the device on a set of nodes. Nodes without facts or without the device are ignored. */
struct hf_unshared hf_unshared_find(const struct hf_validate_input *input, const char *device,
                                    uint64_t nodes);

/* The check storage.shared. */
void hf_rule_disk_shared(struct hf_run *run, const struct hf_instance_spec *instance,
                         const struct hf_disk_spec *disk, uint64_t nodes);

#endif
