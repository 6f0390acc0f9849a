/*
 * paths.h - the paths from this node to a disk, as the kernel knows them; no disk is asked.
 *
 * A device of dm-multipath has those of its table. Any other disk has one: itself, or what it is
 * mapped onto. That includes NVMe with the kernel's own multipath, where a registration is the
 * host's and not a path's.
 */
#ifndef HF_DRIVER_DISK_PATHS_H
#define HF_DRIVER_DISK_PATHS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#define HF_PATHS_MAX 32u
#define HF_PATH_NAME_MAX 32u

struct hf_path {
    dev_t number;
    char name[HF_PATH_NAME_MAX]; /* "sdb" */
    bool failed;                 /* multipath sends no data over it */
    bool down;                   /* its transport is gone, or being looked for */
};

struct hf_paths {
    dev_t map;   /* the device of multipath; 0 = there is none */
    bool queues; /* without a path, what is read and written waits for one */
    unsigned count;
    struct hf_path list[HF_PATHS_MAX];
};

/* -EOPNOTSUPP: it is made of several disks; -E2BIG: it has more paths than are counted here. */
int hf_paths_read(dev_t number, struct hf_paths *ret);
int hf_paths_of(int fd, struct hf_paths *ret);

/* Whether it is a device of the device mapper; asks no device. */
bool hf_paths_is_mapped(dev_t number);

/* Whether it is one path that multipath claims, or may yet. At boot the disk's name leads to such
 * a one for a moment; mounted then, multipath could never have it. */
bool hf_paths_is_claimed(dev_t number);

/* The paths in the status line of a multipath target: numbers, and which have failed. */
int hf_paths_parse(const char *status, struct hf_paths *ret);

/* A message to the multipath target, as `dmsetup message` sends it. */
int hf_paths_message(dev_t map, const char *text);

#endif
