/*
 * fit.c - the steps of a start, looked at and not done: disks, mount points, user, port.
 *
 * Happy path: nothing is in the way, and no line is added. Failure modes: what cannot be asked (a
 * directory of users, a disk without a path) adds none either; a disk that is not there is told by
 * daemon/modules/eligibility.
 */
#include "driver/fit.h"

#include <errno.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/engine.h"
#include "base/mark.h"
#include "base/theirs.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/filesystem_options.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/storage.h"
#include "driver/engines/server/server.h"
#include "driver/process/process.h"

#define NUMBER_OF "uid-of %s "

void hf_fit_tell(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_process_user user;
    if (hf_process_find_user(request->engine.user, &user) == 0)
        hf_strbuf_addf(out, NUMBER_OF "%u\n", user.name, user.uid);
}

/* Files belong to numbers. */
static void look_at_user(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    const char *name = request->engine.user;
    struct hf_process_user user;
    char begin[sizeof(request->engine.user) + sizeof(NUMBER_OF)];
    int length = snprintf(begin, sizeof(begin), NUMBER_OF, name);
    const char *told = strstr(request->needs, begin);
    unsigned long number = told ? strtoul(told + length, NULL, 10) : 0;
    int r = hf_process_find_user(name, &user);
    if (r == -ENOENT)
        hf_strbuf_addf(out, "user %s: no such user\n", name);
    else if (r == 0 && told && number != user.uid)
        hf_strbuf_addf(out, "user %s: UID is %u on this node, but the data belongs to UID %lu\n",
                       name, user.uid, number);
}

static void look_at_keys(const struct hf_driver_request *request, const char *device, int fd,
                         struct hf_strbuf *out)
{
    struct hf_reservation_state state = {0};
    int r = hf_pr_read_keys(fd, &state);
    if (r == -EOPNOTSUPP)
        hf_strbuf_addf(out, "disk %s: persistent reservations are not supported on this node\n",
                       device);
    for (uint32_t k = 0; r == 0 && k < state.key_count; k++) {
        if (!state.keys[k] || hf_key_cluster(state.keys[k]) == request->cluster_tag ||
            hf_mark_before(state.keys[k], request->cluster_tag, request->mark))
            continue;
        hf_strbuf_addf(out, "disk %s: reservation key 0x%016llx does not belong to this cluster\n",
                       device, (unsigned long long)state.keys[k]);
        return;
    }
}

static void look_at_disk(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
                         struct hf_strbuf *out)
{
    const char *device = disk->device;
    char options[HF_DRIVER_OPTIONS_MAX + 1];
    unsigned long flags;
    int fd, read_only = 0;
    hf_mount_options(disk->options, &flags, options, sizeof(options));
    if (hf_disk_open(device, &fd) < 0)
        return;
    if (!(flags & MS_RDONLY) && ioctl(fd, BLKROGET, &read_only) == 0 && read_only)
        hf_strbuf_addf(out, "disk %s: read-only on this node\n", device);
    if (request->reserve)
        look_at_keys(request, device, fd, out);
    (void)close(fd);
}

/* One that is missing is made now, while there is room for it. first: else a link may lead to a
 * disk that is mounted before it. */
static void look_at_place(const struct hf_driver_disk *disk, bool first, struct hf_strbuf *out)
{
    struct hf_mount mount;
    struct stat found;
    dev_t number;
    int r;
    if (hf_mount_find(disk->mount, &mount) == 0) {
        /* An inactive volume has no number, and cannot be what is mounted. */
        if (hf_storage_number(disk, &number) < 0 || mount.number != number)
            hf_strbuf_addf(out, "mount point %s: %s is mounted there (umount %s)\n", disk->mount,
                           mount.source, disk->mount);
        return;
    }
    bool there = stat(disk->mount, &found) == 0;
    if (there ? !S_ISDIR(found.st_mode) : errno == ENOTDIR)
        hf_strbuf_addf(out, "mount point %s: not a directory\n", disk->mount);
    else if (!there && first && lstat(disk->mount, &found) == 0)
        hf_strbuf_addf(out, "mount point %s: broken symbolic link\n", disk->mount);
    else if (!there && (r = hf_mount_make_place(disk->mount)) < 0 && (first || r != -ENOENT))
        hf_strbuf_addf(out, "mount point %s: cannot create the directory: %s\n", disk->mount,
                       strerror(-r));
}

/* A server whose log cannot be opened does not start; it does without room in it. */
static void look_at_log(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char log[PATH_MAX];
    struct statvfs space;
    if (hf_server_log(request->instance, request->engine.type, log, sizeof(log)) < 0 ||
        (statvfs(HF_SERVER_LOGS, &space) < 0 && statvfs("/var/log", &space) < 0))
        return;
    if (space.f_flag & ST_RDONLY)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_DIRECTORY), "directory %s: %s\n",
                       HF_SERVER_LOGS, strerror(EROFS));
    else if (space.f_files && !space.f_ffree && access(log, F_OK) < 0)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_DIRECTORY),
                       "directory %s: no free inode for the server log\n", HF_SERVER_LOGS);
}

/* A server that cannot write beside its socket does not start. */
static void look_at_space(struct hf_strbuf *out)
{
    struct statvfs space;
    if (statvfs(HF_SERVER_RUN, &space) == 0 &&
        ((space.f_blocks && !space.f_bavail) || (space.f_files && !space.f_favail)))
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_DIRECTORY), "directory %s: %s\n",
                       HF_SERVER_RUN, strerror(ENOSPC));
}

/* Rights from there on come with a disk. */
static bool is_mount_point(const struct hf_driver_request *request, const char *folder)
{
    char place[PATH_MAX];
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        hf_mount_place(request->disks[d].mount, place, sizeof(place));
        if (strcmp(folder, place) == 0 || strcmp(folder, request->disks[d].mount) == 0)
            return true;
    }
    return false;
}

/* Tells the first folder above path that the user cannot pass. */
static bool is_closed(const struct hf_driver_request *request, const struct hf_process_user *user,
                      const char *path, struct hf_strbuf *out)
{
    char folder[PATH_MAX];
    for (const char *end = strchr(path + 1, '/'); end; end = strchr(end + 1, '/')) {
        (void)snprintf(folder, sizeof(folder), "%.*s", (int)(end - path), path);
        if (is_mount_point(request, folder))
            return false;
        if (hf_theirs_access(user->name, folder, X_OK) == 0 || errno != EACCES)
            continue;
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_DIRECTORY),
                       "directory %s: permission denied for user %s (chmod o+x %s)\n", folder,
                       user->name, folder);
        return true;
    }
    return false;
}

static void look_at_way(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_process_user user;
    char place[PATH_MAX];
    if (hf_process_find_user(request->engine.user, &user) < 0)
        return;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const char *mount = request->disks[d].mount;
        if (!mount[0])
            continue;
        hf_mount_place(mount, place, sizeof(place));
        if (is_closed(request, &user, place, out) ||
            (strcmp(place, mount) != 0 && is_closed(request, &user, mount, out)))
            return;
    }
}

/* Its own server may come or go meanwhile. */
static void look_at_port(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char taken[HF_DRIVER_TEXT_MAX];
    struct hf_driver_reply unused = {0};
    if (!hf_server_runs(request->instance, &unused) &&
        hf_server_port_taken(request, taken, sizeof(taken)) &&
        !hf_server_runs(request->instance, &unused))
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_PORT_TAKEN), "%s\n", taken);
}

void hf_fit_server(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    if (!(hf_engine(hf_engine_find(request->engine.type))->is & HF_IS_DATABASE))
        return;
    look_at_way(request, out);
    look_at_port(request, out);
    look_at_space(out);
    look_at_log(request, out);
}

void hf_fit_look(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const struct hf_driver_disk *disk = &request->disks[d];
        struct hf_members members;
        if (!hf_storage_is_seen(disk))
            continue;
        hf_storage_examine(disk, false, out);
        (void)hf_storage_members(disk, 1, HF_LOOKUP_CACHED, &members, NULL);
        for (uint32_t m = 0; m < members.count; m++) {
            struct hf_driver_disk lun = *disk;
            memcpy(lun.device, members.list[m].lun, sizeof(lun.device));
            look_at_disk(request, &lun, out);
        }
        if (hf_mount_depth(request, disk->mount) == 1) /* a nested one is on another disk */
            look_at_place(disk, d == 0, out);
    }
    look_at_user(request, out);
    hf_fit_server(request, out);
}
