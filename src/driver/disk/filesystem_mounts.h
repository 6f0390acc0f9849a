/*
 * filesystem_mounts.h - what is mounted where, out of /proc/PID/mountinfo.
 *
 * Asks nothing of the file systems themselves, so that a dead disk cannot hang it.
 */
#ifndef HF_DRIVER_FILESYSTEM_MOUNTS_H
#define HF_DRIVER_FILESYSTEM_MOUNTS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "driver/driver.h"

struct hf_mount {
    int id, parent;
    unsigned
        depth;  /* hf_mounts_mark: 0 = not on the device, 1 = of it, 2.. = stands on such a one */
    bool needs; /* hf_mounts_mark: its file system cannot live without the device */
    dev_t number;
    char type[32];
    char source[HF_DRIVER_PATH_MAX];
    char *path;
    char *layers; /* of an overlay: where they are, as the kernel has it; else NULL */
};

struct hf_mounts {
    size_t count;
    struct hf_mount *list; /* in the order in which they were made */
};

/* Mounts in the namespace of a process, 0 = of this one. Returns 0 or a negative errno; the caller
 * frees them in both cases. */
int hf_mounts_read(pid_t pid, struct hf_mounts *ret);
void hf_mounts_free(struct hf_mounts *mounts);

/* The topmost mount at a place, NULL = none. */
struct hf_mount *hf_mounts_at(const struct hf_mounts *mounts, const char *place);

/* Marks the mounts of a device, and all that stand on them: mounted below, or an overlay that has a
 * layer there. Returns the greatest depth. */
unsigned hf_mounts_mark(struct hf_mounts *mounts, dev_t number);

/* The kernel writes blanks, tabs, newlines and backslashes of a path as \ooo, here and in
 * /proc/swaps. */
void hf_mounts_decode(char *text);

/* Where the mount table would have a path: links in it are followed. */
void hf_mount_place(const char *path, char *ret, size_t size);

/* The number of the request's mount points that contain path, including path itself. */
unsigned hf_mount_depth(const struct hf_driver_request *request, const char *path);

/* Lists the indexes of the disks with outer mount points first, and otherwise as configured. */
void hf_mount_order(const struct hf_driver_request *request, uint32_t ret[HF_DRIVER_DISKS_MAX]);

/* mkdir -p; what is missing is made for root alone to change. Returns 0 or a negative errno. */
int hf_mount_make_place(const char *path);

/* The topmost mount at a path, links in it followed; without its texts path and layers. Returns 0,
 * -ENOENT when nothing is mounted there, or another negative errno. */
int hf_mount_find(const char *path, struct hf_mount *ret);

#endif
