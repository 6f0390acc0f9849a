/*
 * heartbeat.c - an owner's sign of life on its shared disk.
 *
 * Happy path: a file of one block at the top of the instance's first file system; the file system
 * says where on the disk it lies; HF_DRV_OK goes out with that place; then the block is written in
 * place each interval, past every cache, with the next number.
 * The block may move: at the write after a copy that shares it (cp --reflink), by defragmentation,
 * when the file is emptied. So its place is asked for after each write, and a new one goes out as
 * the first did. A file that is removed or replaced keeps its block for as long as it is open here.
 * Failure modes: no file system, a file that cannot be made, a place that cannot be told (an
 * encrypted or compressed file) or is another one at every write, a write that fails ->
 * HF_DRV_FAILED, and the stream ends: without a heartbeat nobody takes over early. A write that
 * hangs keeps this worker waiting, and the heartbeat stands still.
 */
#include "driver/heartbeat/heartbeat.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/assert.h"
#include "driver/driver.h"
#include "driver/heartbeat/block.h"

#define INTERVAL_DEFAULT_MS 100u
#define RESTLESS_MAX 10u

/* Where such an extent lies is not known, or not where the bytes can be read from the disk. */
#define NOT_PLAIN                                                                                  \
    (FIEMAP_EXTENT_UNKNOWN | FIEMAP_EXTENT_DELALLOC | FIEMAP_EXTENT_ENCODED |                      \
     FIEMAP_EXTENT_DATA_ENCRYPTED | FIEMAP_EXTENT_NOT_ALIGNED | FIEMAP_EXTENT_DATA_INLINE |        \
     FIEMAP_EXTENT_DATA_TAIL | FIEMAP_EXTENT_UNWRITTEN)

void hf_heartbeat_hurry(void)
{
    const struct sched_param first = {.sched_priority = 1};
    (void)sched_setscheduler(0, SCHED_RR, &first);
    (void)mlockall(MCL_CURRENT | MCL_ONFAULT);
}

void hf_heartbeat_rest(void)
{
    const struct sched_param usual = {.sched_priority = 0};
    (void)sched_setscheduler(0, SCHED_OTHER, &usual);
    (void)munlockall();
}

struct beat {
    char path[HF_DRIVER_PATH_MAX + sizeof(HF_HEARTBEAT_FILE) + 1];
    unsigned disk;
    int fd;
    struct hf_heartbeat next;
    uint64_t place;    /* as it was told */
    unsigned restless; /* writes in a row after which it was elsewhere, or nowhere */
    hf_driver_reply_fn send;
    void *user;
};

static bool find_path(const struct hf_driver_request *request, struct beat *beat)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        if (!request->disks[d].mount[0])
            continue;
        (void)snprintf(beat->path, sizeof(beat->path), "%s/" HF_HEARTBEAT_FILE,
                       request->disks[d].mount);
        beat->disk = d;
        return true;
    }
    return false;
}

/* The folder may belong to the engine's user: only a plain file of root's own is written to. */
static bool is_ours(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == 0 && st.st_nlink == 1;
}

static int open_file(struct beat *beat)
{
    const int flags = O_RDWR | O_DIRECT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    beat->fd = open(beat->path, flags);
    if (beat->fd >= 0 && is_ours(beat->fd))
        return 0;
    if (beat->fd >= 0)
        (void)close(beat->fd);
    if (unlink(beat->path) < 0 && errno != ENOENT)
        return -errno;
    beat->fd = open(beat->path, flags | O_CREAT | O_EXCL, 0644);
    return beat->fd < 0 ? -errno : 0;
}

static int write_next(struct beat *beat)
{
    static _Alignas(HF_HEARTBEAT_BLOCK) uint8_t block[HF_HEARTBEAT_BLOCK];
    HF_ASSERT(beat->fd >= 0);
    beat->next.counter++;
    hf_heartbeat_put(&beat->next, block);
    ssize_t n = pwrite(beat->fd, block, sizeof(block), 0);
    return n == (ssize_t)sizeof(block) ? 0 : n < 0 ? -errno : -ENOSPC;
}

/* 0 with the place of the file's only block. */
static int find_place(const struct beat *beat, uint64_t *ret)
{
    struct {
        struct fiemap map;
        struct fiemap_extent extent;
    } ask = {.map = {.fm_length = HF_HEARTBEAT_BLOCK, .fm_extent_count = 1}};
    if (ioctl(beat->fd, FS_IOC_FIEMAP, &ask) < 0)
        return -errno;
    if (ask.map.fm_mapped_extents != 1 || ask.extent.fe_flags & NOT_PLAIN ||
        ask.extent.fe_logical != 0 || ask.extent.fe_length < HF_HEARTBEAT_ALIGN ||
        ask.extent.fe_physical % HF_HEARTBEAT_ALIGN != 0)
        return -EOPNOTSUPP;
    *ret = hf_heartbeat_place(ask.extent.fe_physical, beat->disk);
    HF_ASSERT(hf_heartbeat_disk(*ret) == beat->disk);
    return 0;
}

/* The file is there, whole, and on the disk; 0 with its place. */
static int prepare(struct beat *beat, uint64_t *ret_place)
{
    int r = open_file(beat);
    if (r == 0)
        r = write_next(beat);
    if (r == 0 && fsync(beat->fd) < 0)
        r = -errno;
    return r == 0 ? find_place(beat, ret_place) : r;
}

static int tell(struct beat *beat, uint64_t place)
{
    const struct hf_driver_reply reply = {.more = true, .heartbeat.place = place};
    beat->place = place;
    return beat->send(beat->user, &reply);
}

/* While somebody else is at the file it may have no place; the next write gives it one. */
static int follow(struct beat *beat)
{
    uint64_t place = 0;
    int r = find_place(beat, &place);
    beat->restless = r == 0 && place == beat->place ? 0 : beat->restless + 1;
    if (beat->restless >= RESTLESS_MAX)
        return r < 0 ? r : -ESTALE;
    return r == 0 && place != beat->place ? tell(beat, place) : 0;
}

static int write_all(struct beat *beat, uint32_t interval_ms)
{
    const struct timespec every = {.tv_sec = interval_ms / 1000,
                                   .tv_nsec = (long)(interval_ms % 1000) * 1000000};
    const struct itimerspec timer = {.it_interval = every, .it_value = every};
    uint64_t ticks;
    int r = 0, fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    if (fd < 0 || timerfd_settime(fd, 0, &timer, NULL) < 0)
        r = -errno;
    while (r == 0) {
        if (read(fd, &ticks, sizeof(ticks)) < 0 && errno != EINTR)
            r = -errno;
        else
            r = write_next(beat);
        if (r == 0)
            r = follow(beat);
    }
    if (fd >= 0)
        (void)close(fd);
    return r;
}

void hf_heartbeat_write(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    struct hf_driver_reply reply = {0};
    uint64_t place = 0;
    struct beat beat = {.fd = -1,
                        .send = send,
                        .user = user,
                        .next = {.cluster_tag = request->cluster_tag,
                                 .node = request->node,
                                 .pause_ms = request->pause_ms,
                                 .generation = request->generation}};
    if (!find_path(request, &beat)) {
        hf_reply_fail(&reply, HF_DRV_FAILED, 0, "no heartbeat: the instance has no file system");
        (void)send(user, &reply);
        return;
    }
    hf_heartbeat_hurry();
    int r = prepare(&beat, &place);
    if (r == 0 && tell(&beat, place) == 0)
        r = write_all(&beat, request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS);
    hf_heartbeat_rest();
    if (beat.fd >= 0)
        (void)close(beat.fd);
    hf_reply_fail(&reply, HF_DRV_FAILED, r, "no heartbeat: %s: %s", beat.path,
                  beat.restless >= RESTLESS_MAX ? "its block does not stay in one place"
                                                : strerror(-r));
    (void)send(user, &reply);
}
