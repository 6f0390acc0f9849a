/*
 * device_names.h - all devices of one node's facts by their paths, to be looked up quickly.
 */
#ifndef HF_VALIDATE_DEVICE_NAMES_H
#define HF_VALIDATE_DEVICE_NAMES_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

/* One path. It points into the facts. */
struct hf_device_name {
    const char *path;   /* "/dev/disk/by-id/..." */
    const char *kernel; /* "sdb1" */
    const json_t *disk; /* entry of `disks` or `volumes`; NULL for a partition */
    const char *on;     /* a partition: the disk that it is on; else NULL */
};

struct hf_device_names {
    size_t count, room;
    const json_t *volumes;       /* validate/volumes.h */
    struct hf_device_name *list; /* sorted by path, then by kernel name */
};

/* 0 or -ENOMEM; release it in any case. */
int hf_device_names_read(const json_t *facts, struct hf_device_names *ret);
void hf_device_names_release(struct hf_device_names *names);

/* By a path, or by the kernel's name alone ("sdb"). NULL: the node has none. */
const struct hf_device_name *hf_device_names_find(const struct hf_device_names *names,
                                                  const char *name);

/* Calls fn for the device of that name, with depth 0, and for all that it stands on: the disk of a
 * partition, the paths of a multipath device, the disks of a volume. */
typedef void hf_device_fn(void *user, const struct hf_device_name *device, unsigned depth);
void hf_device_names_walk(const struct hf_device_names *names, const char *name, hf_device_fn *fn,
                          void *user);

#endif
