/*
 * pr.h - one persistent reservation command, on one path to a disk.
 *
 * The commands are put together here and not by the kernel's IOC_PR_*: those differ from one kernel
 * to the next, and do not tell why a disk refused. Registrations outlive a power cut of the array
 * (APTPL).
 *
 * Returns 0; HF_PR_CONFLICT: the disk is not as the command supposes; -EOPNOTSUPP: it does not know
 * the command, or a bit of it; -EAGAIN: it is there, and not ready; another negative errno: the
 * path has failed. A path that is silent keeps the caller waiting for as long as the kernel does.
 */
#ifndef HF_DRIVER_DISK_PR_H
#define HF_DRIVER_DISK_PR_H

#include "driver/disk/reservation_rules.h"

#define HF_PR_CONFLICT 1

enum hf_pr_action {
    HF_PR_READ_KEYS,     /* changes, key_count and keys of the answer */
    HF_PR_READ,          /* and holder and type */
    HF_PR_PERSISTS,      /* persists of the answer */
    HF_PR_REGISTER,      /* other, whatever key the path had */
    HF_PR_CHANGE,        /* from key to other; either may be 0: not registered */
    HF_PR_RESERVE,       /* with key: write exclusive, registrants only */
    HF_PR_RELEASE,       /* with key, a reservation of that type */
    HF_PR_PREEMPT,       /* with key, throws other out and takes its reservation */
    HF_PR_PREEMPT_ABORT, /* and ends its commands in flight */
    HF_PR_WRITE_NOTHING, /* a write that cannot change the disk: is it let through? */
};

struct hf_pr_command {
    enum hf_pr_action action;
    uint64_t key, other;
    uint32_t type; /* enum pr_type */
};

struct hf_pr_answer {
    struct hf_reservation_state state;
    bool persists; /* registrations outlive a power cut of the array, as it says itself */
};

/* fd: a whole disk of that kind, not a device of multipath. */
int hf_pr_scsi(int fd, const struct hf_pr_command *command, struct hf_pr_answer *ret);
int hf_pr_nvme(int fd, const struct hf_pr_command *command, struct hf_pr_answer *ret);

/* By the kind that the disk is. */
int hf_pr_send(int fd, const struct hf_pr_command *command, struct hf_pr_answer *ret);

#endif
