/*
 * disks.c - formats and mounts the disks of a new instance.
 *
 * A disk is formatted only if every byte is zero. The job reserves it first, with a key that no
 * cluster regards as its own, so nothing can take the disk between the scan and the last write.
 */
#include <blkid/blkid.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/child.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_check.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/storage.h"
#include "driver/provision/provision.h"

#define CHUNK (4U << 20)
#define ALIGNMENT 4096U
#define NOT_BLANK                                                                                  \
    "\n  Holdfast formats only blank disks. Check the device name with `holdfast disks`.\n"        \
    "  To use a file system that you have created, add --no-format."

static struct hf_ship_path label_of(const struct hf_provision *job)
{
    return hf_ship_path("hf-%08" PRIx32, job->token);
}

static bool has_own_label(const struct hf_provision *job, const char *device)
{
    const char *label = "";
    blkid_probe probe = blkid_new_probe_from_filename(device);
    bool own = probe && blkid_do_safeprobe(probe) == 0 &&
               blkid_probe_lookup_value(probe, "LABEL", &label, NULL) == 0 &&
               strcmp(label, label_of(job).text) == 0;
    blkid_free_probe(probe);
    return own;
}

bool hf_provision_is_mounted(const struct hf_driver_disk *disk)
{
    struct hf_mount found;
    dev_t number = 0;
    return disk->mount[0] && hf_storage_number(disk, &number) == 0 &&
           hf_mount_find(disk->mount, &found) == 0 && found.number == number;
}

static bool check_keys(struct hf_provision *job, const char *lun)
{
    const struct hf_driver_request *target = &job->target;
    struct hf_reservation_state state = {0};
    int fd = -1;
    int r = hf_disk_open(lun, &fd);
    if (r == 0) {
        r = hf_pr_read(fd, &state);
        (void)close(fd);
    }
    if (r < 0 && target->reserve)
        return hf_provision_fail(job, "cannot read the reservation of %s: %s", lun,
                                 hf_disk_error_text(r));
    for (uint32_t k = 0; k < state.key_count; k++) {
        if (state.keys[k] != hf_key_make(target->cluster_tag, target->node, target->generation))
            return hf_provision_fail(
                job,
                "%s has the reservation key 0x%016" PRIx64 ", so another host "
                "may be using it\n  Check the device name with `holdfast disks`.",
                lun, state.keys[k]);
    }
    return true;
}

static bool check_signatures(struct hf_provision *job, const struct hf_driver_disk *disk)
{
    char content[32];
    if (disk->encrypted[0] || hf_storage_is_pooled(disk) || hf_storage_is_remote(disk))
        return hf_provision_fail(job,
                                 "cannot format %s: it is not a LUN or a partition\n"
                                 "  Create the file system yourself, and add --no-format.",
                                 hf_storage_source(disk));
    int r = hf_filesystem_find(disk->device, content, sizeof(content));
    if (r < 0)
        return hf_provision_fail(job, "cannot format %s: %s" NOT_BLANK, disk->device,
                                 r == -EBUSY ? "it is in use on this node" : hf_disk_error_text(r));
    return !content[0] || hf_provision_fail(job, "%s contains %s" NOT_BLANK, disk->device, content);
}

static bool check_has_data(struct hf_provision *job, const struct hf_driver_disk *disk)
{
    char content[32];
    return job->mode != HF_PROVISION_IN_PLACE ||
           hf_filesystem_find(disk->device, content, sizeof(content)) < 0 || content[0] ||
           hf_provision_fail(job,
                             "%s has no file system, so it holds no database to adopt\n"
                             "  Name the existing data directory with --from.",
                             disk->device);
}

static bool check_mount_point(struct hf_provision *job, const struct hf_driver_disk *disk)
{
    if (hf_provision_is_mounted(disk))
        return true;
    json_auto_t *names = hf_ship_names(NULL, disk->mount);
    if (hf_mount_find(disk->mount, &(struct hf_mount){0}) == 0)
        return hf_provision_fail(job, "another file system is mounted at %s", disk->mount);
    return !json_array_size(names) ||
           hf_provision_fail(job, "mount point %s is not empty, and the disk would hide its files",
                             disk->mount);
}

bool hf_provision_check_disks(struct hf_provision *job)
{
    struct hf_driver_request *target = &job->target;
    struct hf_driver_reply reply = {0};
    struct hf_members members;
    target->cluster_tag = (uint16_t)(job->token | 1);
    target->generation = 1;
    if (!hf_storage_members(target->disks, target->disk_count, HF_LOOKUP_CURRENT, &members, &reply))
        return hf_provision_fail(job, "%s", reply.text);
    for (uint32_t m = 0; m < members.count; m++)
        if (!check_keys(job, members.list[m].lun))
            return false;
    for (uint32_t d = 0; d < target->disk_count; d++) {
        const struct hf_driver_disk *disk = &target->disks[d];
        if (!disk->mount[0])
            continue;
        job->mounted |= hf_provision_is_mounted(disk);
        job->blank[d] = job->format && !has_own_label(job, disk->device);
        if ((job->blank[d] && !check_signatures(job, disk)) || !check_has_data(job, disk) ||
            !check_mount_point(job, disk))
            return false;
    }
    return true;
}

static bool scan(struct hf_provision *job, const char *device)
{
    uint64_t size = 0;
    char *buffer = aligned_alloc(ALIGNMENT, CHUNK);
    int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
    bool blank = buffer && fd >= 0 && hf_disk_size(fd, &size) == 0;
    if (!blank)
        (void)hf_provision_fail(job, "cannot open %s: %s", device, strerror(errno));
    (void)hf_provision_step(job, "scan", "check that %s is blank", device);
    for (uint64_t at = 0; blank && at < size; at += CHUNK) {
        size_t length = size - at < CHUNK ? (size_t)(size - at) : CHUNK;
        errno = EIO;
        if (pread(fd, buffer, length, (off_t)at) != (ssize_t)length)
            blank = hf_provision_fail(job, "cannot read %s: %s", device, strerror(errno));
        else if (buffer[0] || memcmp(buffer, buffer + 1, length - 1) != 0)
            blank = hf_provision_fail(job, "%s contains data near offset %" PRIu64 " MiB" NOT_BLANK,
                                      device, at >> 20);
        else
            blank = hf_provision_progress(job, at, size);
    }
    if (fd >= 0)
        (void)close(fd);
    free(buffer);
    return blank;
}

/* Without reservations, another node could have formatted the disk during the scan. */
static bool format(struct hf_provision *job, const struct hf_driver_disk *disk)
{
    struct hf_ship_path program = hf_ship_path("mkfs.%s", disk->type), label = label_of(job);
    return !hf_provision_step(job, "format", "format %s as %s", disk->device, disk->type) ||
           (check_signatures(job, disk) &&
            hf_provision_command(job, HF_ARGV(program.text, "-q", "-L", label.text, disk->device)));
}

static bool perform(struct hf_provision *job,
                    void (*operation)(const struct hf_driver_request *, struct hf_driver_reply *))
{
    struct hf_driver_reply reply = {0};
    operation(&job->target, &reply);
    return reply.status == HF_DRV_OK || hf_provision_fail(job, "%s", reply.text);
}

/* A new file system belongs to root, but its top directory can be the data directory. */
static void hand_over(const struct hf_provision *job, const char *mount)
{
    struct hf_process_user user;
    if (strcmp(mount, job->target.engine.data) == 0 &&
        hf_copy_data_look(&job->target) == HF_FOUND_NOTHING &&
        hf_process_find_user(job->target.engine.user, &user) >= 0 &&
        lchown(mount, user.uid, user.gid) == 0)
        hf_copy_remove_lost_found(&job->target);
}

bool hf_provision_open_disks(struct hf_provision *job)
{
    const struct hf_driver_request *target = &job->target;
    if (!target->disk_count)
        return true;
    /* A mounted disk cannot be acquired. A killed run has left its reservation on it. */
    job->acquired = !job->dry_run && !job->mounted;
    if (job->acquired && !perform(job, hf_reservation_acquire))
        return job->acquired = false;
    for (uint32_t d = 0; d < target->disk_count; d++)
        if (job->blank[d] && !scan(job, target->disks[d].device))
            return false;
    for (uint32_t d = 0; d < target->disk_count; d++)
        if (job->blank[d] && !format(job, &target->disks[d]))
            return false;
    if (job->dry_run)
        return true;
    job->mounted = perform(job, hf_filesystem_mount);
    for (uint32_t d = 0; job->mounted && d < target->disk_count; d++)
        hand_over(job, target->disks[d].mount);
    return job->mounted;
}

bool hf_provision_close_disks(struct hf_provision *job)
{
    const struct hf_driver_request *target = &job->target;
    struct hf_driver_reply reply = {0};
    uint32_t order[HF_DRIVER_DISKS_MAX];
    if (!target->disk_count)
        return true;
    hf_mount_order(target, order);
    /* hf_filesystem_unmount would kill an administrator's shell that uses the disk. */
    for (uint32_t d = target->disk_count; d-- > 0;) {
        const struct hf_driver_disk *disk = &target->disks[order[d]];
        if (hf_provision_is_mounted(disk) && umount2(disk->mount, 0) < 0)
            return hf_provision_fail(
                job,
                "cannot unmount %s: %s\n  End the processes that `fuser -vm %s` "
                "lists, and run this command again.",
                disk->mount, strerror(errno), disk->mount);
    }
    if (!hf_storage_down(target, NULL, NULL, &reply))
        return hf_provision_fail(job, "%s", reply.text);
    return !target->reserve || perform(job, hf_reservation_release);
}
