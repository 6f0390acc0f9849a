/*
 * check.c - can the file systems of an instance be written?
 *
 * Happy path: every interval, and first when the clients of a new engine are back, a thread of its
 * own makes a file without a name (O_TMPFILE: nothing is left behind, whatever happens) in the data
 * directory and on every other mount, as the engine's user, gives it room, writes a block past the
 * cache and waits until the disk has it: HF_DRV_OK. Failure modes: no room -> HF_DRV_DISK_FULL, or
 * HF_DRV_DISK_CRAMMED where starting the engine again would find none either (ballast.h); the file
 * system refuses -> HF_DRV_READ_ONLY; an error of the disk -> HF_DRV_IO; the thread does not
 * come back: while requests of the disk come to their end it is slow, HF_DRV_SLOW, and else nothing
 * is said, and the daemon judges the silence. Only the thread that writes can hang, and no second
 * write begins before it has ended. A file system without nameless files cannot be checked:
 * HF_DRV_OK, with a text.
 *
 * Each answer of a file system that lives says how much room it has.
 */
#include "driver/disk/check.h"

#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/disk/ballast.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/storage.h"
#include "driver/driver.h"
#include "driver/process/process.h"
#include "driver/process/turns.h"

#define FULL_AGAIN_MS 1000u
#define INTERVAL_DEFAULT_MS 10000u
#define BLOCK 4096
#define CHECK_FILE "/.holdfast-check"
#define ROOM (1 << 20) /* less than this is a full disk */

struct place {
    char path[HF_DRIVER_PATH_MAX];
    dev_t number;
    uint32_t disk; /* of the request */
    bool remote;
};

struct check {
    struct place places[HF_DRIVER_DISKS_MAX];
    unsigned count;
    const struct hf_driver_request *request;
    struct hf_process_user user;
    uint64_t done; /* requests of the disks that had come to their end at the last look */
    struct hf_driver_reply found; /* by the thread that writes, */
    pthread_t writer;
    _Atomic pid_t writer_id;
    bool writes; /* while there is one */
    bool early;  /* no test write is due; the writer clears this if it makes one anyway */
    sem_t due, written;
};

static void find_places(const struct hf_driver_request *request, struct check *check)
{
    if (request->copy.replicated) {
        struct place *place = &check->places[check->count++];
        struct stat data;
        (void)snprintf(place->path, sizeof(place->path), "%s", request->engine.data);
        if (hf_theirs_stat(request->engine.user, place->path, &data) == 0)
            place->number = data.st_dev;
    }
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const char *mount = request->disks[d].mount;
        struct place *place = &check->places[check->count];
        bool has_data =
            hf_path_within(request->engine.data, mount) &&
            hf_mount_depth(request, request->engine.data) == hf_mount_depth(request, mount);
        const char *path = has_data ? request->engine.data : mount;
        if (!mount[0])
            continue;
        (void)snprintf(place->path, sizeof(place->path), "%s", path);
        (void)hf_disk_number(request->disks[d].device, &place->number);
        place->disk = d;
        place->remote = hf_storage_is_remote(&request->disks[d]);
        check->count++;
    }
}

static uint64_t all_done(const struct check *check)
{
    uint64_t sum = 0;
    for (unsigned p = 0; p < check->count; p++)
        sum += hf_disk_requests_done(check->places[p].number);
    return sum;
}

/* 0 or an errno. */
static int write_block(const struct place *place)
{
    static _Alignas(BLOCK) char block[BLOCK];
    char named[sizeof(place->path) + sizeof(CHECK_FILE)]; /* NFS does not support O_TMPFILE */
    const int flags = O_RDWR | O_DIRECT | O_CLOEXEC;
    (void)snprintf(named, sizeof(named), "%s" CHECK_FILE, place->path);
    int fd = place->remote ? open(named, flags | O_CREAT | O_NOFOLLOW, 0600)
                           : open(place->path, flags | O_TMPFILE, 0600);
    if (fd < 0)
        return errno;
    int r = fallocate(fd, 0, 0, ROOM) < 0 && errno != EOPNOTSUPP ? errno : 0;
    if (r == 0) {
        ssize_t n = pwrite(fd, block, sizeof(block), 0);
        r = n == (ssize_t)sizeof(block) ? 0 : n < 0 ? errno : ENOSPC;
    }
    if (r == 0 && fdatasync(fd) < 0)
        r = errno;
    (void)close(fd);
    if (place->remote)
        (void)unlink(named);
    return r;
}

static enum hf_driver_status status_of(int error)
{
    switch (error) {
    case 0:
        return HF_DRV_OK;
    case ENOSPC:
    case EDQUOT:
        return HF_DRV_DISK_FULL;
    case EROFS:
        return HF_DRV_READ_ONLY;
    case EIO:
    case EBADE:
    case ESTALE:
    case ENODEV:
    case ENXIO:
    case ENOLINK:
    case EREMOTEIO:
    case ETIMEDOUT:
        return HF_DRV_IO;
    default:
        return HF_DRV_OK;
    }
}

enum hf_driver_status hf_disk_test_write(const char *directory)
{
    struct place place = {0};
    (void)snprintf(place.path, sizeof(place.path), "%s", directory);
    return status_of(write_block(&place));
}

/* What does not say anything of the disk (no such folder, no right) is told and counts as well. */
static void fill(int error, struct hf_driver_reply *reply)
{
    memset(reply, 0, sizeof(*reply));
    reply->more = true;
    reply->status = status_of(error);
    reply->error = error;
    if (error)
        (void)snprintf(reply->text, sizeof(reply->text), "test write failed: %s", strerror(error));
}

static struct hf_driver_room room_of(const struct hf_file_room *room, uint64_t free)
{
    return (struct hf_driver_room){room->size, free, room->files, room->files_free,
                                   room->read_only};
}

/* After a write came to its end: the file systems answer. */
static void look_at_room(const struct check *check, struct hf_driver_reply *reply)
{
    struct hf_file_room room;
    for (unsigned p = 0; p < check->count; p++)
        if (hf_file_room(check->places[p].path, &room) == 0)
            reply->room[check->places[p].disk] = room_of(&room, room.free);
}

static void write_all(struct check *check, bool theirs)
{
    int r = theirs ? 0 : EPERM;
    /* A mount point that the user may not write to must not hide the disks after it. */
    for (unsigned p = 0; theirs && p < check->count && status_of(r) == HF_DRV_OK; p++) {
        int error = write_block(&check->places[p]);
        r = error ? error : r;
    }
    fill(r, &check->found);
    if (r == ENOENT && check->request->copy.replicated)
        check->found.status = HF_DRV_IO; /* the data directory is gone */
    if (theirs && (check->found.status == HF_DRV_OK || check->found.status == HF_DRV_DISK_FULL))
        look_at_room(check, &check->found);
}

static bool lacks_room(const struct check *check)
{
    struct hf_driver_reply seen = {0};
    look_at_room(check, &seen);
    return seen.room[0].bytes && seen.room[0].free < ROOM;
}

/* The thread that writes. It stays: to make one costs a fifth of a check. */
static void *write_again(void *argument)
{
    struct check *check = argument;
    bool theirs = hf_process_thread_become(&check->user) == 0;
    check->writer_id = gettid();
    for (;;) {
        if (sem_wait(&check->due) < 0)
            continue;
        if (!check->writes)
            return NULL;
        if (check->early && theirs && lacks_room(check))
            check->early = false;
        if (!check->early)
            write_all(check, theirs);
        (void)sem_post(&check->written);
    }
}

void hf_disk_room(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_file_room room;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        if (hf_file_room(request->disks[d].mount, &room) == 0)
            reply->room[d] = room_of(&room, room.root);
}

static bool admits_start(const struct hf_driver_request *request)
{
    bool all = true;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        all &= !request->disks[d].mount[0] || hf_ballast_admits(request->disks[d].mount);
    return all;
}

static bool ends_within(struct check *check, uint32_t ms)
{
    uint64_t until_ms = hf_monotonic_ms() + ms;
    struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
    return sem_clockwait(&check->written, CLOCK_MONOTONIC, &until) == 0;
}

/* Below a frozen file system, the disk still completes reads and heartbeats. */
static bool waits_for_thaw(const struct check *check)
{
    char path[64], function[64];
    (void)snprintf(path, sizeof(path), "/proc/self/task/%d/wchan", (int)check->writer_id);
    return hf_file_text(path, function, sizeof(function)) > 0 && strstr(function, "percpu_rwsem");
}

/* Waits until the writer has done; while the disk works, and only then, its time is prolonged. */
static int turn(struct check *check, uint32_t interval_ms, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply slow = {
        .more = true, .status = HF_DRV_SLOW, .text = "a test write to the disk is slow"};
    uint32_t usual_ms = interval_ms / 16; /* until then the disk's counters need not be read */
    int r = 0;
    if (!check->writes && hf_turns_thread(write_again, check, &check->writer) < 0)
        return 0; /* no memory for it: no sign of the disk */
    check->writes = true;
    (void)sem_post(&check->due);
    bool ended = ends_within(check, usual_ms);
    check->done = ended ? 0 : all_done(check);
    for (uint32_t ms = interval_ms - usual_ms; !ended && !ends_within(check, ms);
         ms = interval_ms) {
        uint64_t done = all_done(check);
        if (done != check->done && r == 0 && !waits_for_thaw(check))
            r = send(user, &slow);
        check->done = done;
    }
    if (check->found.status == HF_DRV_DISK_FULL && !admits_start(check->request))
        check->found.status = HF_DRV_DISK_CRAMMED;
    return r == 0 && !check->early ? send(user, &check->found) : r;
}

/* While a disk is reported as full, `status` recommends a failover. A member also reads its free
 * space between test writes, because the time at which its disk fills can date an outage. */
static bool wait_for_turn(struct check *check, uint64_t usual_ms)
{
    bool full =
        check->found.status == HF_DRV_DISK_FULL || check->found.status == HF_DRV_DISK_CRAMMED;
    uint64_t soon_ms = hf_turns_next(hf_monotonic_ms(), FULL_AGAIN_MS);
    bool soon = (full || check->request->copy.replicated) && soon_ms < usual_ms;
    check->early = soon && !full;
    return hf_turns_sleep(soon ? soon_ms : usual_ms);
}

void hf_disk_check(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct check check = {.request = request};
    uint32_t interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS;
    if (!hf_turns_sleep(hf_monotonic_ms() + hf_process_first_ms(interval_ms)))
        return;
    int r = hf_process_find_user(request->engine.user, &check.user);
    find_places(request, &check);
    if (r < 0) {
        struct hf_driver_reply reply = {0};
        hf_reply_fail(&reply, HF_DRV_FAILED, r, "cannot switch to user %s: %s",
                      request->engine.user, strerror(-r));
        (void)send(user, &reply);
        return;
    }
    uint64_t next_ms = 0;
    (void)sem_init(&check.due, 0, 0);
    (void)sem_init(&check.written, 0, 0);
    do
        next_ms = check.early ? next_ms : hf_turns_next(hf_monotonic_ms(), interval_ms);
    while (turn(&check, interval_ms, send, user) == 0 && wait_for_turn(&check, next_ms));
    if (!check.writes)
        return;
    check.writes = false;
    (void)sem_post(&check.due);
    (void)pthread_join(check.writer, NULL);
}
