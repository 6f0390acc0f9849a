/*
 * filesystem.c - activate the storage layers of an instance and mount its disks.
 *
 * Happy path, per disk that has a mount point, in order: nothing is mounted there; the directory is
 * made; cached blocks of an earlier ownership are dropped; the superblock is what the configuration
 * says; mount(2). A disk that is mounted there already is left as it is.
 *
 * Failure modes: something else is mounted there -> HF_DRV_FAILED; the disk is still in use by a
 * mount of an earlier ownership, which the kernel would silently share -> HF_DRV_BUSY; no or
 * another file system -> HF_DRV_WRONG_FS; another instance's, for the disk's name means another one
 * here -> HF_DRV_TAKEN; it needs a repair by a person -> HF_DRV_CORRUPT_FS with the command to run;
 * the disk is gone or answers with errors -> HF_DRV_NO_DEVICE, HF_DRV_IO. When one disk fails,
 * those that this call has mounted are unmounted again.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "driver/disk/disk.h"
#include "driver/disk/filesystem_check.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/filesystem_options.h"
#include "driver/disk/layers/layer.h"
#include "driver/disk/mark.h"
#include "driver/disk/stamp.h"
#include "driver/disk/uses.h"
#include "driver/driver.h"

static enum hf_driver_status mount_status(int error)
{
    switch (-error) {
    case EUCLEAN: /* also EFSCORRUPTED */
    case EBADMSG: /* also EFSBADCRC */
        return HF_DRV_CORRUPT_FS;
    case ENODEV: /* the kernel does not know this type of file system */
        return HF_DRV_FAILED;
    default:
        return hf_disk_status(error);
    }
}

static void mount_failed(const struct hf_driver_disk *disk, int error,
                         struct hf_driver_reply *reply)
{
    enum hf_driver_status status = mount_status(error);
    if (status == HF_DRV_CORRUPT_FS)
        hf_reply_fail(reply, status, error, "%s: %s; run: %s %s", disk->device, strerror(-error),
                      hf_filesystem_repair(disk->type), disk->device);
    else
        hf_reply_fail(reply, status, error, "cannot mount %s (%s, options \"%s\") on %s: %s%s",
                      disk->device, disk->type, disk->options, disk->mount, strerror(-error),
                      error == -EINVAL ? "; see the kernel log" : "");
}

/* What is at the mount point: 1 = our disk already, 0 = nothing, -1 = the reply says what. */
static int look_at_place(const struct hf_driver_disk *disk, struct hf_driver_reply *reply)
{
    struct hf_mount mount;
    dev_t number = 0;
    int r = hf_storage_number(disk, &number);
    if (r < 0 && !hf_storage_is_remote(disk)) {
        hf_reply_fail(reply, hf_disk_status(r), r, "%s: %s", disk->device, strerror(-r));
        return -1;
    }
    r = hf_mount_find(disk->mount, &mount);
    if (r == -ENOENT)
        return 0;
    if (r == 0 && mount.number == number)
        return 1;
    hf_reply_fail(reply, HF_DRV_FAILED, r == 0 ? EEXIST : r,
                  "%s: %s is mounted there, not %.60s (umount %s)", disk->mount,
                  r == 0 ? mount.source : "another file system", disk->device, disk->mount);
    return -1;
}

/* A second mount of a device that is in use shares the first one's state and cache. */
static bool is_free(const struct hf_driver_disk *disk, struct hf_driver_reply *reply)
{
    bool in_use;
    char who[HF_DRIVER_TEXT_MAX];
    dev_t number = 0;
    int r = hf_disk_number(disk->device, &number);
    if (r == 0)
        r = hf_disk_in_use(disk->device, &in_use);
    if (r == 0 && !in_use && !hf_uses_is_alive(number))
        return true;
    if (r < 0) {
        hf_reply_fail(reply, hf_disk_status(r), r, "%s: %s", disk->device, strerror(-r));
        return false;
    }
    hf_uses_tell(number, who, sizeof(who));
    hf_reply_fail(reply, HF_DRV_BUSY, EBUSY, "%.60s is in use on this node: %s", disk->device, who);
    return false;
}

static bool mount_remote(const struct hf_layer *layer, const struct hf_driver_disk *disk,
                         struct hf_driver_reply *reply)
{
    dev_t number = 0;
    if (layer->number(disk, &number) < 0)
        return layer->mount(disk, reply);
    hf_reply_fail(reply, HF_DRV_FAILED, EBUSY, "an earlier mount of %s still exists on this node",
                  disk->device);
    return false;
}

static bool mount_new(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
                      struct hf_driver_reply *reply)
{
    unsigned long flags;
    char data[HF_DRIVER_OPTIONS_MAX + 1];
    int r = hf_mount_make_place(disk->mount);
    if (r < 0) {
        hf_reply_fail(reply, HF_DRV_FAILED, r, "cannot create mount point %s: %s", disk->mount,
                      strerror(-r));
        return false;
    }
    if (access(disk->mount, F_OK) < 0) {
        hf_reply_fail(
            reply, HF_DRV_FAILED, errno,
            "%s is a symbolic link to a missing directory; run: mkdir -p $(readlink -m %s)",
            disk->mount, disk->mount);
        return false;
    }
    if (hf_storage_is_remote(disk))
        return mount_remote(hf_layer_remote(disk), disk, reply);
    if (!is_free(disk, reply) || !hf_filesystem_check(disk, reply))
        return false;
    hf_mount_options(disk->options, &flags, data, sizeof(data));
    if (mount(disk->device, disk->mount, disk->type, flags, data) < 0) {
        mount_failed(disk, -errno, reply);
        return false;
    }
    if (hf_mark_take(request, disk, reply))
        return true;
    (void)umount2(disk->mount, 0);
    return false;
}

/* *mounted tells whether this call has mounted it. */
static bool mount_disk(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
                       bool *mounted, struct hf_driver_reply *reply)
{
    if (!disk->mount[0])
        return true;
    int place = look_at_place(disk, reply);
    if (place != 0)
        return place > 0;
    *mounted = mount_new(request, disk, reply);
    return *mounted;
}

void hf_filesystem_mount(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    bool mounted[HF_DRIVER_DISKS_MAX] = {false};
    uint32_t order[HF_DRIVER_DISKS_MAX];
    uint32_t i = 0;
    reply->status = request->disk_count <= HF_DRIVER_DISKS_MAX ? HF_DRV_OK : HF_DRV_FAILED;
    if (reply->status != HF_DRV_OK)
        return;
    int lock = hf_storage_lock(request, true);
    bool good = hf_storage_up(request, reply);
    hf_mount_order(request, order);
    for (; good && i < request->disk_count; i++)
        good = mount_disk(request, &request->disks[order[i]], &mounted[i], reply);
    if (good && request->stamp)
        good = hf_disk_stamp_read(request, reply);
    while (!good && i-- > 0) {
        if (mounted[i])
            (void)umount2(request->disks[order[i]].mount, 0);
    }
    if (!good)
        (void)hf_storage_drop_idle(request);
    if (lock >= 0)
        (void)close(lock);
}
