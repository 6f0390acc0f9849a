/*
 * stamp.c - data stamps on disk.
 *
 * Normal sequence: open each location, read its stamp, overwrite it and sync. A record has a fixed
 * size and fits in one sector, so an update is atomic and needs no free space.
 * Failure modes: a damaged stamp, or that of another instance, counts as missing. An inaccessible
 * data directory is not checked, because the engine's start fails with a better message. A failed
 * write leaves each location with the old or the new stamp.
 */
#include "driver/disk/stamp.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "base/engine.h"
#include "base/theirs.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_options.h"
#include "driver/disk/storage.h"

#define ATTRIBUTE "trusted.holdfast.stamp"
#define RECORD_FORMAT "%020" PRIu64 " %020" PRIu64 " %s\n" /* stamp, Unix time, instance */
#define RECORD_MAX 128U
#define LOCATIONS_MAX (HF_DRIVER_DISKS_MAX + 1U)

struct location {
    const struct hf_driver_request *request;
    const char *path;
    bool data_directory; /* otherwise a mount point */
    bool create;
    int directory, file; /* -1 = not open */
    int error;           /* errno */
    uint64_t stamp;      /* 0 = missing */
    time_t written;
};

static bool is_stamped(const struct hf_driver_disk *disk)
{
    unsigned long flags = 0;
    char rest[HF_DRIVER_OPTIONS_MAX + 1];
    hf_mount_options(disk->options, &flags, rest, sizeof(rest));
    return disk->mount[0] && !(flags & MS_RDONLY);
}

/* An empty mount point on the node's own disk must not pass for the instance's file system. */
static bool is_on_instance_disk(const struct hf_driver_request *request, int fd)
{
    struct stat found;
    if (fstat(fd, &found) < 0)
        return false;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        dev_t number = 0;
        if (hf_disk_number(request->disks[d].device, &number) == 0 && number == found.st_dev)
            return true;
    }
    return false;
}

/* Runs as the engine's user. The file gets the directory's group access, which backup tools need.
 */
static int open_data_directory(void *argument)
{
    struct location *at = argument;
    struct stat found;
    at->directory = open(at->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (at->directory < 0 || fstat(at->directory, &found) < 0)
        return -1;
    int flags = (at->create ? O_RDWR | O_CREAT : O_RDONLY) | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    mode_t mask = umask(0);
    at->file = openat(at->directory, HF_STAMP_FILE, flags, 0600 | (found.st_mode & S_IRGRP));
    (void)umask(mask);
    return at->file >= 0 || (errno == ENOENT && !at->create) ? 0 : -1;
}

static void parse(struct location *at, const char *record)
{
    char *rest = NULL;
    char valid[RECORD_MAX];
    uint64_t stamp = strtoull(record, &rest, 10);
    uint64_t written = strtoull(rest, NULL, 10);
    (void)snprintf(valid, sizeof(valid), RECORD_FORMAT, stamp, written, at->request->instance);
    if (stamp > INT64_MAX || strncmp(record, valid, strlen(valid)) != 0)
        return;
    at->stamp = stamp;
    at->written = (time_t)written;
}

/* Returns 0 or an errno. */
static int load(struct location *at)
{
    char record[RECORD_MAX] = "";
    if (at->data_directory) {
        if (hf_theirs_do(at->request->engine.user, open_data_directory, at) < 0 ||
            (at->file >= 0 && pread(at->file, record, sizeof(record) - 1, 0) < 0))
            return errno;
    } else {
        at->directory = open(at->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (at->directory < 0)
            return errno;
        if (!is_on_instance_disk(at->request, at->directory))
            return ENODEV;
        if (fgetxattr(at->directory, ATTRIBUTE, record, sizeof(record) - 1) < 0 &&
            errno != ENODATA && errno != ERANGE && errno != EOPNOTSUPP)
            return errno;
    }
    parse(at, record);
    return 0;
}

/* NFS has no trusted attributes, so only a data directory is stamped there. */
static unsigned omit_exports(const struct hf_driver_request *request, struct location *all,
                             unsigned count)
{
    unsigned kept = 0;
    for (unsigned k = 0; k < count; k++) {
        bool remote = false;
        for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
            remote |=
                all[k].path == request->disks[d].mount && hf_storage_is_remote(&request->disks[d]);
        if (!remote)
            all[kept++] = all[k];
    }
    return kept;
}

static unsigned open_all(const struct hf_driver_request *request, bool create,
                         struct location all[LOCATIONS_MAX])
{
    unsigned count = 0;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        if (is_stamped(&request->disks[d]))
            all[count++] = (struct location){.path = request->disks[d].mount};
    }
    if ((count || request->copy.replicated) &&
        hf_engine(hf_engine_find(request->engine.type))->is & HF_IS_DATABASE)
        all[count++] = (struct location){.path = request->engine.data, .data_directory = true};
    count = omit_exports(request, all, count);
    for (unsigned k = 0; k < count; k++) {
        all[k].request = request;
        all[k].create = create;
        all[k].directory = all[k].file = -1;
        all[k].error = load(&all[k]);
    }
    return count;
}

static void close_all(const struct location *all, unsigned count)
{
    for (unsigned k = 0; k < count; k++) {
        if (all[k].file >= 0)
            (void)close(all[k].file);
        if (all[k].directory >= 0)
            (void)close(all[k].directory);
    }
}

static void describe(const struct location *at, struct hf_driver_reply *reply)
{
    struct tm utc;
    char when[32];
    if (at->stamp && gmtime_r(&at->written, &utc) && strftime(when, sizeof(when), "%F %T", &utc))
        (void)snprintf(reply->text, sizeof(reply->text), "the data in %s dates from %s UTC",
                       at->path, when);
    else if (!reply->text[0])
        (void)snprintf(reply->text, sizeof(reply->text),
                       "%s has no record of when this instance last used the data", at->path);
}

bool hf_disk_stamp_read(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct location all[LOCATIONS_MAX];
    unsigned count = open_all(request, false, all);
    close_all(all, count);
    reply->stamp.value = UINT64_MAX;
    for (unsigned k = 0; k < count; k++) {
        const struct location *at = &all[k];
        if (at->error && (!at->data_directory || hf_disk_status(-at->error) == HF_DRV_IO)) {
            hf_reply_fail(
                reply, HF_DRV_IO, at->error,
                "cannot read the file in %s that Holdfast uses to detect outdated data: %s",
                at->path, strerror(at->error));
            return false;
        }
        if (at->directory < 0 && !(request->copy.replicated && at->error == ENOENT))
            continue;
        if (at->stamp < request->stamp)
            describe(at, reply);
        if (!at->stamp)
            reply->stamp.missing++;
        else if (at->stamp < reply->stamp.value)
            reply->stamp.value = at->stamp;
    }
    return true;
}

/* Returns 0 or an errno. */
static int store(const struct location *at, const char *record)
{
    size_t length = strlen(record);
    errno = ENOSPC; /* a short write sets none */
    bool written = at->data_directory ? pwrite(at->file, record, length, 0) == (ssize_t)length &&
                                            fdatasync(at->file) == 0
                                      : fsetxattr(at->directory, ATTRIBUTE, record, length, 0) == 0;
    return written && fsync(at->directory) == 0 ? 0 : errno;
}

void hf_disk_stamp_write(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct location all[LOCATIONS_MAX];
    char record[RECORD_MAX];
    uint64_t stamp = request->stamp;
    unsigned count = open_all(request, true, all);
    for (unsigned k = 0; k < count; k++) {
        if (all[k].stamp >= stamp)
            stamp = all[k].stamp + 1;
    }
    (void)snprintf(record, sizeof(record), RECORD_FORMAT, stamp, (uint64_t)time(NULL),
                   request->instance);
    for (unsigned k = 0; k < count && reply->status == HF_DRV_OK; k++) {
        int error = all[k].error ? all[k].error : store(&all[k], record);
        if (error)
            hf_reply_fail(
                reply, HF_DRV_FAILED, error,
                "cannot write the file in %s that Holdfast uses to detect outdated data: %s",
                all[k].path, strerror(error));
    }
    reply->stamp.value = count && reply->status == HF_DRV_OK ? stamp : 0;
    close_all(all, count);
}
