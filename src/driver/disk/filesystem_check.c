#include "driver/disk/filesystem_check.h"

#include <blkid/blkid.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "driver/disk/disk.h"

#define EXT4_SUPERBLOCK 1024
#define EXT4_STATE 0x3a /* le16 in the superblock */
#define EXT4_STATE_ERROR 0x0002
#define E2FSCK_UNCORRECTED 4

const char *hf_filesystem_repair(const char *type)
{
    return strcmp(type, "xfs") == 0 ? "xfs_repair" : "e2fsck -f";
}

/* Type of the file system, "" = none known. only = look for this type alone, which reads less. */
static int probe(int fd, const char *only, char *ret, size_t size)
{
    char *names[] = {(char *)(uintptr_t)only, NULL};
    const char *value = NULL;
    blkid_probe prober = blkid_new_probe();
    if (!prober)
        return -ENOMEM;
    ret[0] = '\0';
    int r = blkid_probe_set_device(prober, fd, 0, 0) == 0 ? 0 : -EIO;
    if (r == 0) {
        (void)blkid_probe_enable_superblocks(prober, 1);
        if (only)
            (void)blkid_probe_filter_superblocks_type(prober, BLKID_FLTR_ONLYIN, names);
        errno = 0;
        r = blkid_do_safeprobe(prober);
        r = r == -1 ? (errno ? -errno : -EIO) : 0;
    }
    if (r == 0 && blkid_probe_lookup_value(prober, "TYPE", &value, NULL) == 0)
        (void)snprintf(ret, size, "%s", value);
    blkid_free_probe(prober);
    return r;
}

/* libblkid takes what it cannot read for nothing; also a LUN that has lost its size. */
static int read_begin(int fd)
{
    char block[4096];
    ssize_t n = pread(fd, block, sizeof(block), 0);
    return n < 0 ? -errno : n < (ssize_t)sizeof(block) ? -EIO : 0;
}

/* Of whatever type. That there is none is said only of a disk that was readable before and after.
 */
static int probe_any(int fd, char *ret, size_t size)
{
    int r = read_begin(fd);
    if (r == 0)
        r = probe(fd, NULL, ret, size);
    return r == 0 && !ret[0] ? read_begin(fd) : r;
}

/* Whether there is a partition table: then data may be on the partitions. */
static bool has_partitions(int fd)
{
    blkid_probe prober = blkid_new_probe();
    bool found = false;
    if (prober && blkid_probe_set_device(prober, fd, 0, 0) == 0) {
        (void)blkid_probe_enable_superblocks(prober, 0);
        (void)blkid_probe_enable_partitions(prober, 1);
        found = blkid_do_safeprobe(prober) == 0 && blkid_probe_has_value(prober, "PTTYPE");
    }
    if (prober)
        blkid_free_probe(prober);
    return found;
}

int hf_filesystem_find(const char *device, char *ret, size_t size)
{
    bool in_use = false;
    int fd = -1;
    int r = hf_disk_in_use(device, &in_use);
    if (r == 0)
        r = in_use ? -EBUSY : hf_disk_open(device, &fd);
    if (r == 0)
        r = hf_disk_flush(fd); /* another node may have written it since it was read here */
    if (r == 0)
        r = probe_any(fd, ret, size);
    if (r == 0 && !ret[0] && has_partitions(fd))
        (void)snprintf(ret, size, "partitions");
    if (fd >= 0)
        (void)close(fd);
    return r;
}

static bool check_type(const struct hf_driver_disk *disk, int fd, struct hf_driver_reply *reply)
{
    char type[32];
    int r = probe(fd, disk->type, type, sizeof(type));
    if (r == 0 && strcmp(type, disk->type) == 0)
        return true;
    if (r == 0)
        r = probe_any(fd, type, sizeof(type));
    if (r == 0 && strcmp(type, disk->type) == 0)
        return true;
    if (r < 0)
        hf_reply_fail(reply, hf_disk_status(r), r, "cannot read the superblock of %s: %s",
                      disk->device, strerror(-r));
    else if (!type[0])
        hf_reply_fail(
            reply, HF_DRV_WRONG_FS, 0, "%s has no file system%s; expected %s", disk->device,
            has_partitions(fd) ? " but has partitions, which mkfs would destroy" : "", disk->type);
    else
        hf_reply_fail(reply, HF_DRV_WRONG_FS, 0, "%s contains %s; expected %s", disk->device, type,
                      disk->type);
    return false;
}

/* Reads the error mark that the kernel sets when it met an inconsistency. */
static int ext4_marked(int fd, bool *ret)
{
    uint8_t state[2];
    ssize_t n = pread(fd, state, sizeof(state), EXT4_SUPERBLOCK + EXT4_STATE);
    if (n != (ssize_t)sizeof(state))
        return n < 0 ? -errno : -EIO;
    *ret = ((state[0] | state[1] << 8) & EXT4_STATE_ERROR) != 0;
    return 0;
}

/* Returns the exit status of e2fsck -p, 127 when there is none, or a negative errno. */
static int run_e2fsck(const char *device)
{
    const struct hf_child_spec spec = {.argv = HF_ARGV("e2fsck", "-p", device),
                                       .environment = HF_CHILD_C_ENVIRONMENT,
                                       .in = HF_CHILD_NULL,
                                       .out = HF_CHILD_NULL,
                                       .err = HF_CHILD_NULL,
                                       .flags = HF_CHILD_TIED};
    struct hf_child child;
    int r = hf_child_spawn(&spec, &child);
    r = r < 0 ? r : hf_child_wait(&child, HF_CHILD_FOREVER);
    return child.signal ? -EINTR : r;
}

static bool repair_ext4(const struct hf_driver_disk *disk, struct hf_driver_reply *reply)
{
    int r = run_e2fsck(disk->device);
    if (r >= 0 && r < E2FSCK_UNCORRECTED) {
        (void)snprintf(reply->text, sizeof(reply->text),
                       "%s had file system errors, which e2fsck -p repaired", disk->device);
        return true;
    }
    if (r < 0 || r == 127)
        hf_reply_fail(
            reply, HF_DRV_CORRUPT_FS, r,
            "%s has file system errors and e2fsck could not be started; run: e2fsck -f %s",
            disk->device, disk->device);
    else
        hf_reply_fail(
            reply, HF_DRV_CORRUPT_FS, 0,
            "%s has errors that e2fsck -p cannot repair (exit status %d); run: e2fsck -f %s",
            disk->device, r, disk->device);
    return false;
}

/* True when ext4 bears the error mark; a read error is in *error. */
static bool needs_repair(const struct hf_driver_disk *disk, int fd, int *error)
{
    bool marked = false;
    if (strcmp(disk->type, "ext4") == 0)
        *error = ext4_marked(fd, &marked);
    return marked;
}

bool hf_filesystem_check(const struct hf_driver_disk *disk, struct hf_driver_reply *reply)
{
    int fd;
    int r = hf_disk_open(disk->device, &fd);
    if (r == 0)
        r = hf_disk_flush(fd);
    if (r < 0) {
        hf_reply_fail(reply, hf_disk_status(r), r, "%s: %s", disk->device, strerror(-r));
        return false;
    }
    bool good = check_type(disk, fd, reply);
    bool repair = good && needs_repair(disk, fd, &r);
    (void)close(fd);
    if (r < 0) {
        hf_reply_fail(reply, hf_disk_status(r), r, "cannot read the superblock of %s: %s",
                      disk->device, strerror(-r));
        return false;
    }
    return repair ? repair_ext4(disk, reply) : good;
}
