/*
 * filesystem_unmount.c - free the disks of an instance, whoever uses them.
 *
 * Happy path, in reverse order: the mounts of the disk are found by its number, however their path
 * is spelled; what stands on them is unmounted first; and then nothing on this node has the disk in
 * hand. Nothing mounted is fine.
 *
 * Failure modes: something has it still -> it is looked for everywhere (uses.h): mounts in other
 * namespaces, loop devices, swap are ended, the processes that hold them are killed and waited for,
 * and the text says so. What does not end for some seconds, or until the deadline: HF_DRV_BUSY with
 * what it is and how a person ends it. A disk that was fenced or is gone: with HF_STOP_KILL the
 * file system is shut down first (as by a power cut: nothing is written any more, also not later,
 * when this node owns the disk again; the journal makes good for it), so that the unmount need not
 * wait for the disk. A mount is never detached lazily: a file system that lives on unseen could
 * write after the next takeover. An unmount that hangs on a dead path ends by the deadline of its
 * worker.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/types.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/match.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_holders.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/kin.h"
#include "driver/disk/spaces.h"
#include "driver/disk/storage.h"
#include "driver/disk/uses.h"
#include "driver/driver.h"

/* The same number and meaning in ext4 and xfs; headers have it for neither. */
#define FS_IOC_GOINGDOWN _IOR('X', 125, __u32)
#define GOINGDOWN_NO_LOG_FLUSH 2u

#define DEADLINE_MS_DEFAULT 10000u
#define ANSWER_RESERVE_MS 200 /* to tell the names before the worker's deadline */
#define RETRY_MS 5
#define PATIENCE_MS 2000u /* with what does not end: nobody announces when the kernel lets go */
#define DIES_MS 250u      /* who is killed has so long at least, however late he was found */
#define OPENED_MS 100u    /* udev looks at a device that changed, and closes it again */

/* One disk on its way to be free. */
struct job {
    const struct hf_driver_disk *disk;
    char place[PATH_MAX]; /* its mount point as the mount table has it */
    dev_t number;         /* 0 = nobody knows: the disk is gone, and it is not at its place */
    bool remote;          /* the file system has no block device */
    bool kill;            /* nothing more is to be written */
    bool reserve;         /* who has the disk next takes it from us, whatever is left here */
    bool open;            /* the disk may be asked: it need not be dead */
    uint64_t end_ms;      /* when the answer is due */
    uint64_t moved_ms;    /* when something ended last */
    char *ended;          /* what had to, for people */
};

/* When to stop trying, so that the answer still comes in time. */
static uint64_t end_of(const struct hf_driver_request *request)
{
    uint64_t whole = request->deadline_ms ? request->deadline_ms : DEADLINE_MS_DEFAULT;
    uint64_t reserve = whole / 4 < ANSWER_RESERVE_MS ? whole / 4 : ANSWER_RESERVE_MS;
    return hf_monotonic_ms() + whole - reserve;
}

/* Opens the file system of a device at a path of this process, or of another one; something else
 * may be on top there. */
static int open_mount(dev_t number, pid_t pid, const char *path)
{
    struct stat st;
    char inside[PATH_MAX + 64];
    (void)snprintf(inside, sizeof(inside), "/proc/%d/root%s", (int)pid, path);
    int fd = open(pid ? inside : path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || (fstat(fd, &st) == 0 && st.st_dev == number))
        return fd;
    (void)close(fd);
    return -1;
}

static void shut_down(dev_t number, pid_t pid, const char *path)
{
    __u32 how = GOINGDOWN_NO_LOG_FLUSH;
    int fd = major(number) ? open_mount(number, pid, path) : -1; /* NFS has no such request */
    if (fd < 0)
        return;
    (void)ioctl(fd, FS_IOC_GOINGDOWN, &how);
    (void)close(fd);
}

/* What is given up now is shut down next: what was written until now is not to be lost. */
static void save(const struct job *job)
{
    int fd = job->kill ? -1 : open_mount(job->number, 0, job->place);
    if (fd < 0)
        return;
    (void)syncfs(fd);
    (void)close(fd);
}

/* ---- In this namespace, without force: all there is to do on most days ---- */

static bool exists(dev_t number)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(number), minor(number));
    return access(path, F_OK) == 0;
}

/* The number by which the disk is mounted: that of a disk that went away, and perhaps came back
 * with another one, or whose name leads to its other path by now, is known only by what is still at
 * its place. */
static dev_t number_of(const struct job *job)
{
    struct hf_mounts mounts;
    dev_t number = 0;
    if (job->remote)
        return hf_storage_number(job->disk, &number) == 0 ? number : 0;
    bool known = hf_disk_number(job->disk->device, &number) == 0;
    (void)hf_mounts_read(0, &mounts);
    const struct hf_mount *there = hf_mounts_at(&mounts, job->place);
    const struct hf_mount *root = hf_mounts_at(&mounts, "/");
    bool ours = there && root && there->number != root->number && major(there->number) &&
                strcmp(there->type, job->disk->type) == 0;
    if (ours && (!known || !exists(there->number) || hf_kin_alike(there->number, number)))
        number = there->number;
    if (root && number == root->number)
        number = 0;
    hf_mounts_free(&mounts);
    return number;
}

/* Returns whether it is gone. */
static bool unmount(const struct job *job, const struct hf_mount *mount)
{
    bool elsewhere = !mount->needs && major(mount->number) == 0; /* a dead NFS may hang */
    if (job->kill && mount->number == job->number)
        shut_down(job->number, 0, mount->path);
    int force = job->kill && job->remote ? MNT_FORCE : 0; /* aborts pending requests */
    if (hf_space_unmount(0, mount->id, mount->path, elsewhere ? MNT_DETACH : force) < 0)
        return false;
    if (strcmp(mount->path, job->place) != 0)
        hf_uses_add(job->ended, HF_DRIVER_TEXT_MAX, "mounted on %s", mount->path);
    return true;
}

/* Returns whether nothing is left in this namespace. */
static bool unmount_here(const struct job *job)
{
    struct hf_mounts mounts;
    bool all = hf_mounts_read(0, &mounts) == 0;
    for (unsigned depth = hf_mounts_mark(&mounts, job->number); depth > 0; depth--) {
        for (size_t i = mounts.count; i-- > 0;) {
            const struct hf_mount *mount = &mounts.list[i];
            if (mount->depth == depth)
                all &= unmount(job, mount);
        }
    }
    hf_mounts_free(&mounts);
    return all;
}

/* Whether nothing on this node has the disk in hand. A disk that may be dead is not opened. */
static bool is_free(const struct job *job)
{
    bool held = false;
    if (job->remote)
        return number_of(job) != job->number;
    if (hf_uses_is_alive(job->number))
        return false;
    return !job->open || hf_disk_in_use(job->disk->device, &held) < 0 || !held;
}

/* ---- With force, everywhere ---- */

/* Kills them and says so. Returns whether there were any. */
static bool kill_holders(struct job *job, const struct hf_holders *holders)
{
    char names[HF_DRIVER_TEXT_MAX / 2];
    if (holders->count == 0)
        return false;
    hf_holders_names(holders, names, sizeof(names));
    uint64_t soon_ms = job->moved_ms + PATIENCE_MS; /* the next owner need not wait for them */
    uint64_t least_ms = hf_monotonic_ms() + DIES_MS;
    soon_ms = soon_ms > least_ms ? soon_ms : least_ms;
    if (hf_holders_kill(holders, job->reserve && soon_ms < job->end_ms ? soon_ms : job->end_ms) <=
        0)
        return false;
    hf_uses_add(job->ended, HF_DRIVER_TEXT_MAX, "%s", names);
    return true;
}

/* An unmount elsewhere may have taken it along. */
static bool is_still_mounted(const struct hf_use *use)
{
    struct hf_mounts mounts;
    bool found = false;
    (void)hf_mounts_read(use->pid, &mounts);
    for (size_t i = 0; i < mounts.count; i++)
        found |= mounts.list[i].id == use->mount;
    hf_mounts_free(&mounts);
    return found;
}

static bool kill_who_use(struct job *job, const struct hf_use *use, int error)
{
    struct hf_holders holders = {0};
    bool stays = hf_monotonic_ms() > job->moved_ms + OPENED_MS; /* it is not just going */
    if (use->kind == HF_USE_MOUNT && use->needs && error == -EBUSY)
        (void)hf_holders_find(use->number, &holders);
    else if (use->kind == HF_USE_LOOP && error == -EBUSY && stays)
        (void)hf_holders_of_device(use->number, &holders);
    else if (use->pid && error == -EINVAL && stays && hf_space_is_locked(use->pid) &&
             is_still_mounted(use))
        (void)hf_holders_of_space(hf_space_of(use->pid), &holders);
    return kill_holders(job, &holders);
}

/* Returns whether it made a difference. */
static bool end_use(struct job *job, const struct hf_use *use)
{
    char text[HF_DRIVER_TEXT_MAX];
    /* Or its copy in another namespace, as each server has that sees its own folders. */
    bool own = use->direct && strcmp(use->name, job->place) == 0;
    hf_use_text(use, text, sizeof(text)); /* a process can only be named while it lives */
    if (job->kill && use->kind == HF_USE_MOUNT && use->number == job->number)
        shut_down(job->number, use->pid, use->name);
    int r = hf_use_end(use);
    bool killed = r < 0 && kill_who_use(job, use, r);
    if (killed)
        r = hf_use_end(use);
    if (r == 0 && !own && use->kind == HF_USE_MOUNT && use->pid)
        hf_uses_add(job->ended, HF_DRIVER_TEXT_MAX, "a mount on %s in another namespace",
                    use->name);
    else if (r == 0 && !own)
        hf_uses_add(job->ended, HF_DRIVER_TEXT_MAX, "%s", text);
    return killed || r == 0;
}

/* Returns whether anything ended. A volume group, or multipath, on the disk itself stays, and so
 * does what stands on it: to end that would free nothing, and it is not the instance's. */
static bool end_uses(struct job *job)
{
    struct hf_uses uses;
    struct hf_holders holders = {0};
    bool moved = false;
    hf_uses_find(job->number, &uses);
    for (size_t i = 0; i < uses.count && hf_monotonic_ms() < job->end_ms; i++)
        moved |= !uses.list[i].instead && end_use(job, &uses.list[i]);
    /* Those who use a mount that no table has any more. */
    (void)hf_holders_find(job->number, &holders);
    return kill_holders(job, &holders) || moved;
}

static void report_busy(const struct job *job, struct hf_driver_reply *reply)
{
    char text[HF_DRIVER_TEXT_MAX];
    hf_uses_tell(job->number, text, sizeof(text));
    hf_reply_fail(reply, HF_DRV_BUSY, EBUSY, "%.60s: %s", job->disk->device, text);
}

/* Returns whether nothing on this node uses the device of that number any more. */
static bool free_number(struct job *job, struct hf_driver_reply *reply)
{
    job->moved_ms = 0;
    while (!unmount_here(job) || !is_free(job)) {
        if (!job->moved_ms) /* not before: an unmount writes, and that may take long */
            job->moved_ms = hf_monotonic_ms();
        /* By its beginning: among many processes one search may outlast the patience. */
        bool last = hf_monotonic_ms() > job->moved_ms + PATIENCE_MS;
        bool moved = end_uses(job);
        uint64_t now_ms = hf_monotonic_ms();
        if (moved)
            job->moved_ms = now_ms;
        if (now_ms >= job->end_ms || (last && !moved)) {
            save(job);
            report_busy(job, reply);
            return false;
        }
        if (!moved)
            (void)poll(NULL, 0, RETRY_MS);
    }
    return true;
}

/* A manual NFS mount can share its device number with unrelated mounts from the same server. */
static bool shares_number(const struct job *job)
{
    struct hf_mounts mounts;
    bool shared = false;
    (void)hf_mounts_read(0, &mounts);
    for (size_t i = 0; i < mounts.count; i++)
        shared |= mounts.list[i].number == job->number &&
                  !hf_path_within(mounts.list[i].source, job->disk->device);
    hf_mounts_free(&mounts);
    return shared;
}

static void free_disk(struct job *job, struct hf_driver_reply *reply)
{
    dev_t last;
    hf_mount_place(job->disk->mount, job->place, sizeof(job->place));
    job->remote = hf_storage_is_remote(job->disk);
    job->number = number_of(job);
    if (job->remote && shares_number(job)) {
        if (umount2(job->place, 0) < 0)
            hf_reply_fail(reply, HF_DRV_BUSY, errno, "cannot unmount %s: %s", job->disk->mount,
                          strerror(errno));
        return;
    }
    do {
        last = job->number;
        if (!last || !free_number(job, reply))
            return;
        job->number = number_of(job);
    } while (job->number != last);
}

/* Frees another volume of the instance's volume group, such as a snapshot that a backup reads. */
static void release_mapping(void *user, const char *device)
{
    struct job job = *(struct job *)user;
    struct hf_driver_disk disk;
    struct hf_driver_reply ignored = {0};
    struct hf_holders holders = {0};
    hf_storage_init(&disk, device, "");
    job.disk = &disk;
    job.remote = job.open = false;
    job.place[0] = '\0';
    if (hf_disk_number(device, &job.number) < 0 || !free_number(&job, &ignored))
        return;
    (void)hf_holders_of_device(job.number, &holders);
    (void)kill_holders(&job, &holders);
}

/* Without reservations nothing else keeps a disk that is used raw, and that the kernel has still in
 * hand, from being written later. */
static void see_free(const struct hf_driver_disk *disk, struct hf_driver_reply *reply)
{
    bool held = false;
    int r = hf_disk_in_use(disk->device, &held);
    if (r == 0 && held)
        hf_reply_fail(reply, HF_DRV_BUSY, EBUSY, "%s is still in use by this node's kernel",
                      disk->device);
    else if (r < 0 && hf_disk_status(r) != HF_DRV_NO_DEVICE)
        hf_reply_fail(reply, hf_disk_status(r), r, "%s: %s", disk->device, strerror(-r));
}

void hf_filesystem_unmount(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    char ended[HF_DRIVER_TEXT_MAX] = "";
    struct job job = {.kill = request->stop_mode == HF_STOP_KILL,
                      .reserve = request->reserve,
                      .open = !request->reserve || request->stop_mode != HF_STOP_KILL,
                      .end_ms = end_of(request),
                      .ended = ended};
    uint32_t count = request->disk_count;
    reply->status = HF_DRV_OK;
    if (count > HF_DRIVER_DISKS_MAX)
        count = HF_DRIVER_DISKS_MAX;
    uint32_t order[HF_DRIVER_DISKS_MAX];
    hf_mount_order(request, order);
    /* All are tried, also after one has failed: the less is left the better. */
    for (uint32_t i = count; i-- > 0;) {
        job.disk = &request->disks[order[i]];
        if (job.disk->mount[0])
            free_disk(&job, reply);
    }
    if (reply->status == HF_DRV_OK)
        (void)hf_storage_down(request, release_mapping, &job, reply);
    for (uint32_t i = 0; i < count && !request->reserve && reply->status == HF_DRV_OK; i++)
        see_free(&request->disks[i], reply);
    if (reply->status == HF_DRV_OK && ended[0])
        hf_cut(reply->text, sizeof(reply->text), "stopped so that the disk could be unmounted: %s",
               ended);
}
