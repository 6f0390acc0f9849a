/*
 * nvme.h - one NVMe command, passed through to a namespace.
 *
 * Where the kernel joins the paths to a namespace itself (native multipath), it chooses one for
 * each command, and does not try another when that one fails: that is done here.
 */
#ifndef HF_DRIVER_DISK_NVME_H
#define HF_DRIVER_DISK_NVME_H

#include <glob.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Of a status: its type and code, without Retry Delay, More and Do Not Retry. */
#define HF_NVME_CODE(status) ((status)&0x7ff)
#define HF_NVME_INVALID_FIELD 0x002
#define HF_NVME_HOST_ID_FORMAT 0x018

struct hf_nvme_request {
    bool admin; /* for the controller, not the namespace */
    bool brief; /* a path that keeps it waiting for seconds is given up, if there is another */
    uint8_t opcode;
    uint32_t word10, word11;
    void *data; /* the opcode says which way it goes */
    uint32_t size;
};

/* Whether it is an NVMe namespace, also one that has no path just now. */
bool hf_nvme_is(int fd);

/* The folders in /sys of its paths, with `file` appended; to be freed with globfree. False: it is
 * no device of native multipath, or no path has such a file. */
bool hf_nvme_paths(dev_t number, const char *file, glob_t *ret);

/* The status that the disk answered with, 0 = good; or a negative errno, -EAGAIN: no path now. */
int hf_nvme_command(int fd, const struct hf_nvme_request *request);

/* What hf_nvme_command returned, as pr.h has it. Pure. */
int hf_nvme_meaning(int status);

/* Whether it has a volatile write cache: 1, 0, or a negative errno when it does not answer. */
int hf_nvme_caches(int fd);

#endif
