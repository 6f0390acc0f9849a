/*
 * reservation_device.h - the persistent reservation commands of one disk (SCSI-3 or NVMe).
 *
 * The reservation is of the type write exclusive, registrants only. What is returned: pr.h.
 *
 * Through multipath a command goes to the paths themselves: what a registration is of to all that
 * answer, the rest to one. It is done when one path has done it. While the array is not ready, or
 * has no path and data waits for one, the command is repeated for HF_PR_NOT_READY_MS.
 */
#ifndef HF_DRIVER_RESERVATION_DEVICE_H
#define HF_DRIVER_RESERVATION_DEVICE_H

#include "driver/disk/paths_keep.h"
#include "driver/disk/pr.h"

#define HF_PR_NOT_READY_MS 15000u

/* Registers our key for this node, whatever key it had. The keeper learns on which paths. */
int hf_pr_register(int fd, uint64_t key, struct hf_paths_keeper *keeper);

/* Takes back our registration, and with it a reservation that we hold. */
int hf_pr_unregister(int fd, uint64_t key);

/* Registers `to` if this node is registered with `from`; 0 = with none. Else HF_PR_CONFLICT: a key
 * that somebody else put there for this node is left alone. */
int hf_pr_change(int fd, uint64_t from, uint64_t to);

/* The same, but a path that is dead keeps `from`. Linux's own target refuses the writes of who does
 * not hold the reservation as soon as one of his registrations on that target port is gone. */
int hf_pr_renew(int fd, uint64_t from, uint64_t to, struct hf_paths_keeper *keeper);

/* Whether registrations outlive a power cut of the array, as it says itself: 1, 0, or a negative
 * errno. */
int hf_pr_persists(int fd);

int hf_pr_reserve(int fd, uint64_t key);

/* Of whatever type the reservation is. */
int hf_pr_release(int fd, uint64_t key);

/* Throws the other key out, takes its reservation if it holds it, aborts its commands in flight. */
int hf_pr_preempt(int fd, uint64_t ours, uint64_t theirs);

/* The same without the abort: what the other one has in flight may still be written. */
int hf_pr_preempt_only(int fd, uint64_t ours, uint64_t theirs);

/* A write that cannot change the disk: 0 when it is let through, on any path. */
int hf_pr_write_nothing(int fd);

/* Registered keys only; holder and type are 0. */
int hf_pr_read_keys(int fd, struct hf_reservation_state *ret);

/* Keys and reservation. */
int hf_pr_read(int fd, struct hf_reservation_state *ret);

/* What each path says. */
struct hf_pr_paths {
    struct hf_paths paths;
    int results[HF_PATHS_MAX];
};

/* Of each path: is it registered with that key (0), or can it be? It leads to this disk if so. */
int hf_pr_try_paths(int fd, uint64_t key, struct hf_pr_paths *ret);

#endif
