/*
 * reservation_watch.c - is our key still on the disks?
 *
 * Happy path: every interval the keys of each disk are read, which also is the sign that its path
 * works; HF_DRV_OK goes out on the first look and then twice a second.
 * Failure modes: our key is gone, or another key holds the reservation -> HF_DRV_KEY_LOST at once,
 * and again twice a second while that lasts; a disk answers with errors or is gone -> HF_DRV_IO,
 * and the watch goes on. A disk that does not answer at all keeps this worker waiting: the signs of
 * life stop, and the daemon judges their absence. Where disks are not taken by reservation, a block
 * is read past the cache in place of the keys. Of several paths one is enough; those that come back
 * are registered from here (paths_keep.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "driver/disk/disk.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/reservation_rules.h"
#include "driver/driver.h"

#define SIGN_OF_LIFE_MS 500
#define INTERVAL_MS_DEFAULT 250u

struct watched {
    const char *device;
    int fd; /* -1 = to be opened */
    bool confirmed;
    uint32_t changes; /* of the last time the reservation was confirmed */
    struct hf_paths_keeper paths;
};

struct watch {
    bool reserve;
    bool errors_count; /* as a failure of the instance */
    uint64_t ours;
    uint32_t count;
    struct watched disks[HF_DRIVER_DISKS_MAX];
    enum hf_driver_status sent;
    uint64_t sent_ms;
    bool ever_sent;
};

/* Reads one disk: 0, HF_PR_CONFLICT when it is not ours, or a negative errno. */
static int look(struct watched *disk, uint64_t ours)
{
    struct hf_reservation_state state = {0};
    HF_ASSERT(ours);
    int r = disk->fd < 0 ? hf_disk_open(disk->device, &disk->fd) : 0;
    if (r == 0)
        r = hf_pr_read_keys(disk->fd, &state);
    if (r < 0)
        return r;
    if (!hf_reservation_registered(&state, ours))
        return HF_PR_CONFLICT;
    /* While nobody registered or preempted, a registrants only reservation stays where it is. */
    if (disk->confirmed && state.changes == disk->changes)
        return 0;
    r = hf_pr_read(disk->fd, &state);
    if (r < 0)
        return r;
    disk->confirmed = state.type != 0 && state.holder == ours;
    disk->changes = state.changes;
    return disk->confirmed ? 0 : HF_PR_CONFLICT;
}

/* Reads one block of a disk without keys: 0 or a negative errno. */
static int read_block(struct watched *disk)
{
    static _Alignas(4096) char block[4096];
    if (disk->fd < 0)
        disk->fd = open(disk->device, O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (disk->fd < 0 || pread(disk->fd, block, sizeof(block), 0) < 0)
        return -errno;
    return 0;
}

/* A disk that fails is opened anew next time: it may have come back under another number. */
static void give_up(struct watched *disk)
{
    if (disk->fd >= 0)
        (void)close(disk->fd);
    disk->fd = -1;
    disk->confirmed = false;
}

/* A lost key outweighs an error of another disk. */
static void look_at_all(struct watch *watch, struct hf_driver_reply *reply)
{
    reply->status = HF_DRV_OK;
    for (uint32_t i = 0; i < watch->count; i++) {
        struct watched *disk = &watch->disks[i];
        int r = watch->reserve ? look(disk, watch->ours) : read_block(disk);
        if (r == HF_PR_CONFLICT) {
            hf_reply_fail(reply, HF_DRV_KEY_LOST, 0, "%s: our key is gone", disk->device);
            return;
        }
        if (r < 0) {
            hf_reply_fail(reply, HF_DRV_IO, r, "%s: %s", disk->device, hf_disk_error_text(r));
            give_up(disk);
        }
        dev_t number;
        if (r < 0 && watch->errors_count && hf_disk_number(disk->device, &number) == 0)
            hf_paths_give_up(number);
    }
}

/* Sends what changed at once, what stays the same twice a second. */
static int report(struct watch *watch, const struct hf_driver_reply *reply, hf_driver_reply_fn send,
                  void *user)
{
    uint64_t now = hf_monotonic_ms();
    HF_ASSERT(reply->more && now >= watch->sent_ms); /* a watch has no last answer */
    bool same = watch->ever_sent && watch->sent == reply->status;
    if (same && now - watch->sent_ms < SIGN_OF_LIFE_MS)
        return 0;
    watch->ever_sent = true;
    watch->sent = reply->status;
    watch->sent_ms = now;
    return send(user, reply);
}

static int timer_start(uint32_t interval_ms)
{
    HF_ASSERT(interval_ms); /* 0 would be a timer that never ends, and a watch that never looks */
    int fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    if (fd < 0)
        return -errno;
    struct timespec every = {.tv_sec = interval_ms / 1000,
                             .tv_nsec = (long)(interval_ms % 1000) * 1000000};
    struct itimerspec timer = {.it_interval = every, .it_value = every};
    if (timerfd_settime(fd, 0, &timer, NULL) == 0)
        return fd;
    int r = -errno;
    (void)close(fd);
    return r;
}

static void watch_init(struct watch *watch, const struct hf_driver_request *request)
{
    *watch = (struct watch){
        .reserve = request->reserve,
        .errors_count = request->health_level >= 3,
        .ours = hf_key_make(request->cluster_tag, request->node, request->generation)};
    watch->count =
        request->disk_count < HF_DRIVER_DISKS_MAX ? request->disk_count : HF_DRIVER_DISKS_MAX;
    for (uint32_t i = 0; i < watch->count; i++)
        watch->disks[i] = (struct watched){.device = request->disks[i].device, .fd = -1};
}

void hf_reservation_watch(const struct hf_driver_request *request, hf_driver_reply_fn send,
                          void *user)
{
    struct watch watch;
    uint64_t ticks;
    uint32_t interval = request->interval_ms ? request->interval_ms : INTERVAL_MS_DEFAULT;
    int r = 0;
    watch_init(&watch, request);
    int timer = timer_start(interval < SIGN_OF_LIFE_MS ? interval : SIGN_OF_LIFE_MS);
    if (timer < 0) {
        struct hf_driver_reply reply = {0};
        hf_reply_fail(&reply, HF_DRV_FAILED, timer, "timer: %s", strerror(-timer));
        (void)send(user, &reply);
        return;
    }
    while (r == 0) {
        struct hf_driver_reply reply = {.more = true};
        look_at_all(&watch, &reply);
        r = report(&watch, &reply, send, user);
        for (uint32_t i = 0; i < watch.count && watch.reserve && reply.status == HF_DRV_OK; i++)
            hf_paths_keep(&watch.disks[i].paths, watch.disks[i].fd, watch.ours);
        if (r == 0 && read(timer, &ticks, sizeof(ticks)) < 0 && errno != EINTR)
            r = -errno;
    }
    for (uint32_t i = 0; i < watch.count; i++)
        give_up(&watch.disks[i]);
    (void)close(timer);
}
