/*
 * heartbeat.c - an owner's sign of life on its shared disk.
 *
 * Happy path: a file of one block at the top of the instance's first file system; the file system
 * says where on the disk it lies; HF_DRV_OK goes out with that place; then the block is written in
 * place, past every cache, with the next number: each interval, or more seldom while it rests
 * (pace.h).
 * The block may move: at the write after a copy that shares it (cp --reflink), by defragmentation,
 * when the file is emptied. So its place is asked for after every few writes, and a new one goes
 * out as the first did. Nobody waits for a write (disk/direct.h): its end is looked at when the
 * next one is due, and only while one is late are the others waited for. A file that is removed or
 * replaced keeps its block for as long as it is open here. Failure modes: no file system, a file
 * that cannot be made, a place that cannot be told (an encrypted or compressed file) or is another
 * one at every write, a write that fails -> HF_DRV_FAILED, and the stream ends: without a heartbeat
 * nobody takes over early. A write that hangs keeps this stream waiting, and the heartbeat stands
 * still.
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
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "driver/disk/board.h"
#include "driver/disk/direct.h"
#include "driver/driver.h"
#include "driver/heartbeat/block.h"
#include "driver/heartbeat/locate.h"
#include "driver/heartbeat/pace.h"
#include "driver/process/turns.h"

#define INTERVAL_DEFAULT_MS 100u
#define ASK_WRITES 4u /* the place is asked for after so many; after each while it is restless */
#define RESTLESS_MAX 10u
#define HIDDEN_MS 5000u /* between checks whether a volume has become readable by other nodes */

/* Where such an extent lies is not known, or not where the bytes can be read from the disk. */
#define NOT_PLAIN                                                                                  \
    (FIEMAP_EXTENT_UNKNOWN | FIEMAP_EXTENT_DELALLOC | FIEMAP_EXTENT_ENCODED |                      \
     FIEMAP_EXTENT_DATA_ENCRYPTED | FIEMAP_EXTENT_NOT_ALIGNED | FIEMAP_EXTENT_DATA_INLINE |        \
     FIEMAP_EXTENT_DATA_TAIL | FIEMAP_EXTENT_UNWRITTEN)

_Static_assert(HF_BOARD_FRESH_MS > HF_PACE_LONG_REST_MS + INTERVAL_DEFAULT_MS,
               "an end is seen a round later");

static atomic_uint hurried; /* threads; memory is locked for all or none */

void hf_heartbeat_hurry(void)
{
    const struct sched_param first = {.sched_priority = 1};
    (void)sched_setscheduler(0, SCHED_RR, &first);
    hurried++;
    (void)mlockall(MCL_CURRENT | MCL_ONFAULT);
}

void hf_heartbeat_unhurry(void)
{
    const struct sched_param usual = {.sched_priority = 0};
    (void)sched_setscheduler(0, SCHED_OTHER, &usual);
    if (--hurried == 0)
        (void)munlockall();
}

struct beat {
    struct beat *other;
    const struct hf_driver_request *request;
    char path[HF_DRIVER_PATH_MAX + sizeof(HF_HEARTBEAT_FILE) + 1];
    unsigned slot, disk;
    int fd;
    struct hf_heartbeat next;
    uint64_t place;    /* as it was told */
    unsigned restless; /* writes in a row after which it was elsewhere, or nowhere */
    unsigned unasked;  /* writes since it was asked for */
    hf_driver_reply_fn send;
    void *user;
    struct hf_pace pace;
    bool gave_way;          /* to those that lead, in this round */
    struct hf_direct write; /* that nobody waits for, */
    uint8_t *block;         /* and its bytes */
    int result;
};

/* All of this process. */
static struct {
    pthread_mutex_t lock; /* also of their paces; never held at a disk */
    struct beat *first;
    uint64_t alarm_ms;  /* none rests until then */
    uint64_t looked_ms; /* whether one is behind */
} all = {.lock = PTHREAD_MUTEX_INITIALIZER};

static bool has_file_system(const struct hf_driver_request *request)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        if (request->disks[d].mount[0])
            return true;
    return false;
}

/* Selects the first file system whose blocks other nodes can read. */
static bool find_path(const struct hf_driver_request *request, struct beat *beat)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        uint64_t place;
        if (!request->disks[d].mount[0] || !hf_heartbeat_locate(request, d, 0, &place))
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
    _Alignas(HF_HEARTBEAT_BLOCK) uint8_t block[HF_HEARTBEAT_BLOCK] = {0};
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
    if (!hf_heartbeat_locate(beat->request, beat->disk, ask.extent.fe_physical, ret))
        return -EOPNOTSUPP;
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
    if (!beat->restless && ++beat->unasked < ASK_WRITES)
        return 0;
    beat->unasked = 0;
    int r = find_place(beat, &place);
    beat->restless = r == 0 && place == beat->place ? 0 : beat->restless + 1;
    if (beat->restless >= RESTLESS_MAX)
        return r < 0 ? r : -ESTALE;
    return r == 0 && place != beat->place ? tell(beat, place) : 0;
}

/* Whether the kernel has taken the next write. */
static bool begin_next(struct beat *beat)
{
    if (beat->write.under_way)
        return false;
    beat->next.counter++;
    hf_heartbeat_put(&beat->next, beat->block);
    return hf_direct_write(&beat->write, beat->fd, beat->block, HF_HEARTBEAT_BLOCK, 0);
}

/* One has ended well; an older one may not have. */
static int arrived(struct beat *beat)
{
    hf_board_arrived(beat->slot, beat->disk, beat->pace.began_ms);
    pthread_mutex_lock(&all.lock);
    if (!beat->write.under_way)
        hf_pace_ended(&beat->pace);
    pthread_mutex_unlock(&all.lock);
    return follow(beat);
}

/* 0, also while it has not ended. */
static int end_last(struct beat *beat)
{
    if (!beat->write.under_way)
        return 0;
    ssize_t n = hf_direct_end(&beat->write, false);
    if (beat->write.under_way)
        return 0;
    return n == HF_HEARTBEAT_BLOCK ? arrived(beat) : n < 0 ? (int)n : -ENOSPC;
}

/* With the lock. Once a round is enough. */
static bool is_alarm(uint64_t now_ms, uint32_t interval_ms)
{
    if (now_ms / interval_ms == all.looked_ms / interval_ms)
        return now_ms < all.alarm_ms;
    all.looked_ms = now_ms;
    for (const struct beat *beat = all.first; beat; beat = beat->other)
        if (hf_pace_is_behind(&beat->pace, now_ms))
            all.alarm_ms = hf_pace_alarm(now_ms);
    return now_ms < all.alarm_ms;
}

static bool is_due(struct beat *beat, uint64_t now_ms, bool may_rest)
{
    pthread_mutex_lock(&all.lock);
    bool due =
        hf_pace_turn(&beat->pace, now_ms, may_rest && !is_alarm(now_ms, beat->pace.interval_ms));
    pthread_mutex_unlock(&all.lock);
    beat->next.rest_ms = beat->pace.rest_ms;
    return due;
}

static uint64_t turn(void *argument)
{
    struct beat *beat = argument;
    uint64_t began_ms = hf_monotonic_ms();
    bool may_rest = hf_board_may_rest(beat->slot);
    int r = beat->gave_way ? 0 : end_last(beat);
    beat->gave_way = r == 0 && may_rest && !beat->gave_way;
    if (beat->gave_way)
        return 0;
    if (r == 0 && is_due(beat, began_ms, may_rest) && !begin_next(beat) &&
        (r = write_next(beat)) == 0)
        r = arrived(beat);
    beat->result = r;
    return r == 0 ? hf_turns_next(began_ms, beat->pace.interval_ms) : HF_TURNS_OVER;
}

static void join(struct beat *beat)
{
    pthread_mutex_lock(&all.lock);
    beat->other = all.first;
    all.first = beat;
    all.alarm_ms = hf_pace_alarm(hf_monotonic_ms());
    pthread_mutex_unlock(&all.lock);
}

static void leave(const struct beat *beat)
{
    pthread_mutex_lock(&all.lock);
    struct beat **link = &all.first;
    while (*link != beat)
        link = &(*link)->other;
    *link = beat->other;
    all.alarm_ms = hf_pace_alarm(hf_monotonic_ms());
    pthread_mutex_unlock(&all.lock);
    hf_board_arrived(beat->slot, beat->disk, 0);
}

static int write_all(struct beat *beat)
{
    join(beat);
    hf_turns_take(turn, beat, hf_turns_next(hf_monotonic_ms(), beat->pace.interval_ms));
    leave(beat);
    return beat->result;
}

void hf_heartbeat_write(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    struct hf_driver_reply reply = {0};
    _Alignas(HF_HEARTBEAT_BLOCK) uint8_t block[HF_HEARTBEAT_BLOCK] = {0};
    uint64_t place = 0;
    struct beat beat = {.fd = -1,
                        .request = request,
                        .slot = request->slot,
                        .block = block,
                        .pace.interval_ms =
                            request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS,
                        .pace.rests_long = request->no_abort,
                        .send = send,
                        .user = user,
                        .next = {.cluster_tag = request->cluster_tag,
                                 .node = request->node,
                                 .pause_ms = request->pause_ms,
                                 .generation = request->generation}};
    if (!has_file_system(request)) {
        hf_reply_fail(&reply, HF_DRV_FAILED, 0,
                      "cannot write the disk heartbeat: the instance has no file system");
        (void)send(user, &reply);
        return;
    }
    while (!find_path(request, &beat))
        if (tell(&beat, 0) != 0 || !hf_turns_sleep(hf_turns_again(hf_monotonic_ms(), HIDDEN_MS)))
            return;
    hf_heartbeat_hurry();
    int r = prepare(&beat, &place);
    if (r == 0 && tell(&beat, place) == 0)
        r = write_all(&beat);
    hf_heartbeat_unhurry();
    if (beat.fd >= 0)
        (void)close(beat.fd);
    hf_reply_fail(&reply, HF_DRV_FAILED, r, "cannot write the disk heartbeat to %s: %s", beat.path,
                  beat.restless >= RESTLESS_MAX
                      ? "the file system keeps moving the heartbeat file to another disk block"
                      : strerror(-r));
    (void)send(user, &reply);
    hf_direct_close(&beat.write);
}
