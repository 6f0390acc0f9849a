/*
 * direct.h - one read or write past the cache that is begun now and waited for later (Linux's AIO).
 *
 * Who looks at many disks so sleeps once, not once for each, and a slow one adds nothing to the
 * time of the others. To begin may block all the same: a frozen file system, a full queue.
 * Failure mode: the kernel has no AIO, or no room for more -> nothing is begun; the caller reads or
 * writes as usual.
 */
#ifndef HF_DRIVER_DIRECT_H
#define HF_DRIVER_DIRECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Begins with zeros. */
struct hf_direct {
    unsigned long context; /* 0 = there is none */
    bool asked;            /* for one */
    bool under_way;
};

/* Whether it was begun; not while one is under way. The bytes are the kernel's until its end. */
bool hf_direct_read(struct hf_direct *direct, int fd, void *bytes, size_t size, uint64_t offset);
bool hf_direct_write(struct hf_direct *direct, int fd, const void *bytes, size_t size,
                     uint64_t offset);

/* Of the one under way: how many bytes, or a negative errno. Without wait it may be under way
 * still; then 0. */
ssize_t hf_direct_end(struct hf_direct *direct, bool wait);

/* Waits for what is under way, and some 10 ms for the kernel. */
void hf_direct_close(struct hf_direct *direct);

#endif
