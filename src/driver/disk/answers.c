/*
 * answers.c - whether disks answer this node that another one has.
 *
 * Happy path: the first block of each is read past the cache, which a reservation allows; each
 * round is an answer. Failure modes: an error, or no such disk -> HF_DRV_IO, and it goes on; a read
 * that hangs -> no answer, which the core counts.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/disk/storage.h"
#include "driver/driver.h"
#include "driver/process/process.h"

#define BLOCK 4096u

static int read_first(const char *device)
{
    static alignas(BLOCK) char block[BLOCK];
    int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (fd < 0)
        return errno;
    ssize_t n = pread(fd, block, sizeof(block), 0);
    int error = n < 0 ? errno : n < (ssize_t)sizeof(block) ? EIO : 0;
    (void)close(fd);
    return error;
}

/* Returns whether the members that were read can be out of date. */
static bool read_all(const struct hf_driver_request *request, enum hf_lookup lookup,
                     struct hf_driver_reply *reply)
{
    struct hf_members members;
    *reply = (struct hf_driver_reply){.more = true};
    if (!hf_storage_members(request->disks, request->disk_count, lookup, &members, reply)) {
        reply->status = HF_DRV_IO;
        return true;
    }
    if (members.redundancy == HF_REDUNDANCY_UNPROVEN) {
        hf_reply_fail(reply, HF_DRV_IO, ENOENT, "a RAID leg that might have newer data is missing");
        return true;
    }
    for (uint32_t m = 0; m < members.count; m++) {
        int error = read_first(members.list[m].lun);
        if (error && error != EBADE) { /* a reservation that refuses it is an answer */
            hf_reply_fail(reply, HF_DRV_IO, error, "%s: %s", members.list[m].lun, strerror(error));
            return members.list[m].pooled;
        }
    }
    return members.count == 0;
}

void hf_disk_answers(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    for (;;) {
        struct hf_driver_reply reply;
        if (read_all(request, HF_LOOKUP_CACHED, &reply))
            (void)read_all(request, HF_LOOKUP_CURRENT, &reply);
        if (send(user, &reply) < 0)
            return;
        hf_process_sleep(hf_monotonic_ms() + request->interval_ms);
    }
}
