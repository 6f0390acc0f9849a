/*
 * uses.h - what on this node uses a disk: mounts in every mount namespace with all that stands on
 * them, NFS exports, swap, loop devices, device-mapper.
 *
 * Happy path: nothing does, and the list is empty. Else it is in the order in which things have to
 * end: what stands on something comes before it. Processes are not in it (filesystem_holders.h).
 * Reads /proc and /sys only, so that a dead disk cannot hang it.
 * Failure modes: what has no name there (a namespace without processes, a mount that was detached
 * while in use) is not found; hf_uses_is_alive and hf_disk_in_use know of it all the same.
 */
#ifndef HF_DRIVER_USES_H
#define HF_DRIVER_USES_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "driver/driver.h"

#define HF_USES_MAX 64u

enum hf_use_kind {
    HF_USE_MOUNT,
    HF_USE_EXPORT, /* by the NFS server of this node */
    HF_USE_SWAP,
    HF_USE_LOOP,
    HF_USE_MAPPER, /* device-mapper, md, ...: another device that the kernel made of this one */
};

struct hf_use {
    enum hf_use_kind kind;
    bool direct; /* uses the disk itself, not something that stands on it */
    bool
        needs; /* mount: its file system cannot live without the disk; else it is only in the way */
    bool path; /* mapper: multipath's, of which the disk is one path */
    bool instead;   /* stands on a mapper of the disk itself: it is not the instance's */
    dev_t number;   /* mount: of the file system there; loop, mapper: its own; swap: 0 */
    int mount;      /* mount: its id */
    pid_t pid;      /* mount: a process in whose namespace it is, 0 = in this one's */
    char name[256]; /* a path; of a mapper the name that its tool knows */
};

struct hf_uses {
    size_t count;
    struct hf_use list[HF_USES_MAX]; /* more of them are found in the next round */
};

void hf_uses_find(dev_t number, struct hf_uses *ret);

/* Adds swap on it alone, which takes longest to end. */
void hf_uses_find_swap(dev_t number, struct hf_uses *ret);

/* Whether one lives on the device, be it one that no mount table has any more. */
bool hf_uses_has_filesystem(dev_t number);

/* That, or a loop device has taken it. */
bool hf_uses_is_alive(dev_t number);

/* Ends one that nothing stands on. Returns 0 or a negative errno. A mount that is only in the way
 * is taken out of it, whoever uses its file system. */
int hf_use_end(const struct hf_use *use);

/* What it is, "swap on /data/swap"; and how a person ends it, "swapoff /data/swap". */
void hf_use_text(const struct hf_use *use, char *ret, size_t size);
void hf_use_command(const struct hf_use *use, char *ret, size_t size);

/* All that is to be found of who uses a device, processes too; never empty. */
void hf_uses_tell(dev_t number, char *ret, size_t size);

/* The same for who would take a device for the request's instance: HF_FINDING_DISK_TAKEN when
 * another one has it. */
enum hf_finding_code hf_uses_explain(const struct hf_driver_request *request, const char *device,
                                     char *ret, size_t size);

/* Adds to a list of such texts. */
__attribute__((format(printf, 3, 4))) void hf_uses_add(char *text, size_t size, const char *format,
                                                       ...);

#endif
