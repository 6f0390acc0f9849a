/*
 * filesystem_holders.h - the processes that keep a file system from being unmounted.
 *
 * Happy path: processes with an open file, a mapping, their working directory, root or program on
 * the device are found in /proc, killed, and have ended when hf_holders_kill returns.
 * Failure modes: a process in uninterruptible sleep outlives its kill: -ETIMEDOUT, and its name
 * stands in the list. The caller, its parent and the init process are never killed; they are
 * listed.
 */
#ifndef HF_DRIVER_FILESYSTEM_HOLDERS_H
#define HF_DRIVER_FILESYSTEM_HOLDERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define HF_HOLDERS_MAX 512u

struct hf_holders {
    size_t count;
    pid_t pids[HF_HOLDERS_MAX];                    /* more of them are found in the next round */
    bool (*matches)(int process, uint64_t number); /* how they were found */
    uint64_t number;
};

/* Processes that use the file system on this device. */
int hf_holders_find(dev_t number, struct hf_holders *ret);

/* Processes that have the device itself open: a check, a copy, a virtual machine. */
int hf_holders_of_device(dev_t number, struct hf_holders *ret);

/* Those of them that may write to it. */
int hf_holders_writing(dev_t number, struct hf_holders *ret);

/* Kills those that still are such, and waits until all have ended, or until end_ms of
 * hf_monotonic_ms. Returns how many were killed, or a negative errno. */
int hf_holders_kill(const struct hf_holders *holders, uint64_t end_ms);

/* Processes in a mount namespace (spaces.h). */
int hf_holders_of_space(ino_t space, struct hf_holders *ret);

/* "postgres" */
void hf_holder_name(pid_t pid, char *ret, size_t size);

/* "postgres (1234), sh (99)" */
void hf_holders_names(const struct hf_holders *holders, char *ret, size_t size);

#endif
