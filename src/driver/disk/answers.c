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

void hf_disk_answers(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    for (;;) {
        struct hf_driver_reply reply = {.more = true};
        for (uint32_t d = 0; d < request->disk_count && reply.status == HF_DRV_OK; d++) {
            int error = read_first(request->disks[d].device);
            if (error && error != EBADE) /* a reservation that refuses it is an answer */
                hf_reply_fail(&reply, HF_DRV_IO, error, "%s: %s", request->disks[d].device,
                              strerror(error));
        }
        if (send(user, &reply) < 0)
            return;
        hf_process_sleep(hf_monotonic_ms() + request->interval_ms);
    }
}
