/*
 * speed.c - measures the storage with a temporary file that has no name.
 *
 * The file is written and read sequentially, and then in scattered pages. Each pattern runs in
 * batches and stops early on slow storage, so that the database is disturbed only briefly. The
 * fastest batch counts, because a recovery does not compete with clients.
 * Failure modes: little free space or an I/O error -> HF_DRV_FAILED.
 */
#include "driver/engines/server/speed.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"

#define PAGE 8192
#define BATCH (8 << 20)
#define BATCHES 4u
#define SCATTER 4 /* every fourth page, so that the kernel cannot merge requests */
#define PATTERN_MS 150u
#define FREE_BYTES (UINT64_C(512) << 20)

struct trial {
    int fd, error;
    unsigned batches;
    char page[PAGE];
};

static int transfer(struct trial *trial, off_t begin, off_t step, bool writes)
{
    for (off_t at = begin; !writes && step > PAGE && at < begin + BATCH; at += step)
        (void)posix_fadvise(trial->fd, at, PAGE, POSIX_FADV_WILLNEED);
    for (off_t at = begin; at < begin + BATCH; at += step) {
        for (size_t part = 0; part < PAGE; part += 512) /* defeats deduplication */
            memcpy(trial->page + part, &at, sizeof(at));
        ssize_t n = writes ? pwrite(trial->fd, trial->page, PAGE, at)
                           : pread(trial->fd, trial->page, PAGE, at);
        if (n != PAGE)
            return n < 0 ? -errno : -EIO;
    }
    return writes && fdatasync(trial->fd) < 0 ? -errno : 0;
}

/* Returns bytes per second. Later patterns use only the batches that this one reached. */
static uint64_t measure(struct trial *trial, off_t spacing, bool writes)
{
    uint64_t until_ms = hf_monotonic_ms() + PATTERN_MS, best_us = UINT64_MAX;
    unsigned done = 0;
    (void)posix_fadvise(trial->fd, 0, 0, POSIX_FADV_DONTNEED);
    while (!trial->error && done < trial->batches && (!done || hf_monotonic_ms() < until_ms)) {
        uint64_t began_us = hf_monotonic_us();
        trial->error = transfer(trial, (off_t)done++ * BATCH, spacing * PAGE, writes);
        uint64_t took_us = hf_monotonic_us() - began_us + 1;
        best_us = took_us < best_us ? took_us : best_us;
        (void)posix_fadvise(trial->fd, 0, 0, POSIX_FADV_DONTNEED); /* drops the read-ahead */
    }
    trial->batches = done;
    return (uint64_t)(BATCH / spacing) * 1000000 / best_us;
}

/* NFS has no O_TMPFILE. */
static int open_temporary(const struct hf_driver_engine *engine)
{
    char path[HF_DRIVER_PATH_MAX + 32];
    int fd = hf_theirs_open(engine->user, engine->data, O_TMPFILE | O_RDWR, 0600);
    if (fd >= 0 || errno != EOPNOTSUPP)
        return fd;
    (void)snprintf(path, sizeof(path), "%s/holdfast.speed", engine->data);
    (void)hf_theirs_unlink(engine->user, path);
    fd = hf_theirs_open(engine->user, path, O_CREAT | O_EXCL | O_RDWR, 0600);
    if (fd >= 0)
        (void)hf_theirs_unlink(engine->user, path);
    return fd;
}

void hf_server_measure_storage(const struct hf_driver_request *request,
                               struct hf_driver_reply *reply)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_file_room room;
    memset(reply, 0, sizeof(*reply));
    if (hf_theirs_room(engine->user, engine->data, &room) == 0 && room.free < FREE_BYTES) {
        hf_reply_fail(reply, HF_DRV_FAILED, ENOSPC, "%.180s has less than 512 MiB free",
                      engine->data);
        return;
    }
    struct trial trial = {.fd = open_temporary(engine), .batches = BATCHES};
    if (trial.fd < 0 || getrandom(trial.page, PAGE, 0) < 0)
        trial.error = -errno;
    reply->speed.write = measure(&trial, 1, true);
    reply->speed.read = measure(&trial, 1, false);
    reply->speed.scattered_read = measure(&trial, SCATTER, false);
    reply->speed.scattered_write = measure(&trial, SCATTER, true);
    if (trial.fd >= 0)
        (void)close(trial.fd);
    if (trial.error)
        hf_reply_fail(reply, HF_DRV_FAILED, -trial.error, "%.180s: %s", engine->data,
                      strerror(-trial.error));
}
