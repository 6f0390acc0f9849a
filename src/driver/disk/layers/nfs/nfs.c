/*
 * nfs.c - NFS 4 exports.
 *
 * Normal sequence: mount.nfs4 makes a hard mount with its own superblock. Its device number then
 * identifies the instance's files, even if the node has other mounts from the same server.
 * Failure modes: a server that refuses the mount or does not answer is HF_DRV_FAILED.
 */
#include <errno.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/volume.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/layers/layer.h"
#include "driver/disk/spaces.h"

#define TRIAL_MOUNT HF_LAYER_RUN "/trial"

static bool applies(const struct hf_driver_disk *disk)
{
    return hf_volume_export_path(disk->device) != NULL;
}

static int run_mount(const struct hf_driver_disk *disk, const char *directory,
                     const char *(*prepare)(void *user), uint64_t until_ms,
                     char output[HF_DRIVER_TEXT_MAX])
{
    char options[sizeof(disk->options) + 64];
    (void)snprintf(options, sizeof(options), "nodev,nosuid,retry=0,%s%shard,nosharecache",
                   disk->options, disk->options[0] ? "," : "");
    return hf_layer_run(HF_ARGV("mount.nfs4", disk->device, directory, "-n", "-o", options),
                        prepare, until_ms, output);
}

/* The kernel lists the path that the server resolved, which differs behind a link or a referral. */
static void remember_source(const struct hf_driver_disk *disk)
{
    struct hf_mounts mounts;
    char place[PATH_MAX], both[2 * HF_DRIVER_PATH_MAX] = "";
    hf_mount_place(disk->mount, place, sizeof(place));
    (void)hf_mounts_read(0, &mounts);
    for (size_t k = 0; k < mounts.count; k++)
        if (strcmp(mounts.list[k].path, place) == 0)
            (void)snprintf(both, sizeof(both), "%s\n%s", disk->device, mounts.list[k].source);
    hf_mounts_free(&mounts);
    hf_layer_remember("nfs-source", disk->mount, both);
}

static bool is_source(const struct hf_driver_disk *disk, const char *source)
{
    char both[2 * HF_DRIVER_PATH_MAX], remembered[sizeof(both)];
    (void)snprintf(both, sizeof(both), "%s\n%s", disk->device, source);
    return strcmp(source, disk->device) == 0 ||
           (hf_layer_recall("nfs-source", disk->mount, remembered, sizeof(remembered)) &&
            strcmp(remembered, both) == 0);
}

static bool mount_export(const struct hf_driver_disk *disk, struct hf_driver_reply *reply)
{
    char output[HF_DRIVER_TEXT_MAX];
    if (run_mount(disk, disk->mount, NULL, HF_CHILD_FOREVER, output) == 0) {
        remember_source(disk);
        return true;
    }
    hf_reply_fail(reply, HF_DRV_FAILED, 0, "cannot mount %s on %s: %s", disk->device, disk->mount,
                  output);
    return false;
}

static bool find_in(pid_t pid, const struct hf_driver_disk *disk, const char *place, dev_t *ret)
{
    struct hf_mounts mounts;
    bool found = false;
    (void)hf_mounts_read(pid, &mounts);
    for (size_t k = 0; k < mounts.count && !found; k++) {
        const struct hf_mount *entry = &mounts.list[k];
        found = strcmp(entry->path, place) == 0 && is_source(disk, entry->source);
        if (found)
            *ret = entry->number;
    }
    hf_mounts_free(&mounts);
    return found;
}

/* A copy of the mount in another namespace can still write. */
static bool find_mount(const struct hf_driver_disk *disk, dev_t *ret)
{
    struct hf_space spaces[HF_SPACES_MAX];
    char place[PATH_MAX];
    hf_mount_place(disk->mount, place, sizeof(place));
    bool found = find_in(0, disk, place, ret);
    for (size_t k = found ? 0 : hf_spaces_find(spaces); !found && k-- > 0;)
        found = find_in(spaces[k].pid, disk, place, ret);
    return found;
}

/* Whether the kernel keeps a superblock with this number, although nothing has it mounted. */
static bool lingers(const char *text)
{
    struct hf_space spaces[HF_SPACES_MAX];
    char line[256];
    char listed[32];
    bool found = false;
    FILE *volumes = fopen("/proc/fs/nfsfs/volumes", "re");
    while (volumes && !found && fgets(line, sizeof(line), volumes))
        found = sscanf(line, "%*s %*s %*s %31s", listed) == 1 && strcmp(listed, text) == 0;
    if (volumes)
        (void)fclose(volumes);
    for (size_t k = found ? hf_spaces_find(spaces) : 0; found && k-- > 0;) {
        struct hf_mounts mounts;
        (void)hf_mounts_read(spaces[k].pid, &mounts);
        found = hf_mounts_mark(&mounts, hf_block_parse_number(text)) == 0;
        hf_mounts_free(&mounts);
    }
    return found;
}

/* A superblock outlives its mount while writes to an unreachable server are pending. They would
 * arrive when the server returns, so the export counts as mounted until then. */
static int number(const struct hf_driver_disk *disk, dev_t *ret)
{
    char last[32];
    char now[32] = "";
    (void)hf_layer_recall("nfs", disk->mount, last, sizeof(last));
    if (find_mount(disk, ret))
        (void)snprintf(now, sizeof(now), "%u:%u", major(*ret), minor(*ret));
    else if (last[0] && lingers(last))
        memcpy(now, last, sizeof(now));
    if (strcmp(now, last) != 0)
        hf_layer_remember("nfs", disk->mount, now);
    *ret = hf_block_parse_number(now);
    return now[0] ? 0 : -ENOENT;
}

/* The trial mount disappears with the process that makes it. */
static const char *isolate(void *user)
{
    (void)user;
    return unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0
               ? "create a mount namespace"
               : NULL;
}

static void examine(const struct hf_driver_disk *disk, bool thorough, struct hf_strbuf *out)
{
    char output[HF_DRIVER_TEXT_MAX];
    if (hf_layer_require("mount.nfs4", "nfs-common or nfs-utils", out) && thorough &&
        geteuid() == 0 && hf_mount_make_place(TRIAL_MOUNT) == 0 &&
        run_mount(disk, TRIAL_MOUNT, isolate, hf_monotonic_ms() + HF_LAYER_CHECK_MS, output) != 0)
        hf_strbuf_addf(out, "cannot mount the export: %s\n", output);
}

const struct hf_layer hf_nfs_layer = {
    .name = "nfs", .applies = applies, .examine = examine, .mount = mount_export, .number = number};
