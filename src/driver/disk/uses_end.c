/* uses_end.c - how each use of a disk ends: by us, and by a person. */
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/loop.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/swap.h>
#include <unistd.h>

#include "base/cut.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_holders.h"
#include "driver/disk/owned.h"
#include "driver/disk/spaces.h"
#include "driver/disk/storage.h"
#include "driver/disk/uses.h"

static int loop_command(const char *device, unsigned long command, void *argument)
{
    int fd = open(device, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return -errno;
    int r = ioctl(fd, command, argument) < 0 ? -errno : 0;
    (void)close(fd);
    return r;
}

/* Who has it open keeps it: then the kernel only notes that it shall go. */
static int detach_loop(const char *device)
{
    struct loop_info64 info;
    int r = loop_command(device, LOOP_CLR_FD, NULL);
    if (r == 0 && loop_command(device, LOOP_GET_STATUS64, &info) == 0)
        return -EBUSY;
    return r == -ENXIO ? 0 : r;
}

/* `dmsetup remove`. What stands on the shared disk itself, as multipath or a volume group, was not
 * made on top of the instance, but instead of it. */
static int remove_mapper(const struct hf_use *use)
{
    struct dm_ioctl argument = {
        .version = {4, 0, 0}, .data_size = sizeof(argument), .data_start = sizeof(argument)};
    if (use->direct)
        return -EPERM;
    int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    (void)snprintf(argument.name, sizeof(argument.name), "%.127s", use->name);
    int r = ioctl(fd, DM_DEV_REMOVE, &argument) < 0 && errno != ENXIO ? -errno : 0;
    (void)close(fd);
    return r;
}

static int write_to(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    int r = write(fd, text, strlen(text)) < 0 ? -errno : 0;
    (void)close(fd);
    return r;
}

/* `exportfs -f`, after the files that clients have open: the server asks anew what it may export.
 */
static int forget_export(const char *path)
{
    (void)write_to("/proc/fs/nfsd/unlock_filesystem", path);
    (void)write_to("/proc/net/rpc/nfsd.fh/flush", "1\n");
    return write_to("/proc/net/rpc/nfsd.export/flush", "1\n");
}

int hf_use_end(const struct hf_use *use)
{
    switch (use->kind) {
    case HF_USE_MOUNT:
        return hf_space_unmount(use->pid, use->mount, use->name, use->needs ? 0 : MNT_DETACH);
    case HF_USE_EXPORT:
        return forget_export(use->name);
    case HF_USE_SWAP:
        return swapoff(use->name) < 0 ? -errno : 0;
    case HF_USE_LOOP:
        return detach_loop(use->name);
    case HF_USE_MAPPER:
        return remove_mapper(use);
    }
    return -EINVAL;
}

void hf_use_text(const struct hf_use *use, char *ret, size_t size)
{
    char name[32] = "";
    switch (use->kind) {
    case HF_USE_MOUNT:
        if (use->pid)
            hf_holder_name(use->pid, name, sizeof(name));
        (void)snprintf(ret, size, "mounted on %s%s%s", use->name, name[0] ? " for " : "", name);
        return;
    case HF_USE_EXPORT:
        (void)snprintf(ret, size, "exported by NFS: %s", use->name);
        return;
    case HF_USE_SWAP:
        (void)snprintf(ret, size, "swap on %s", use->name);
        return;
    case HF_USE_LOOP:
        (void)snprintf(ret, size, "loop device %s", use->name);
        return;
    case HF_USE_MAPPER:
        (void)snprintf(ret, size, "%s %s",
                       use->path ? "a path of multipath device" : "device-mapper device",
                       use->name);
        return;
    }
}

void hf_use_command(const struct hf_use *use, char *ret, size_t size)
{
    static const char *const words[] = {[HF_USE_MOUNT] = "umount",
                                        [HF_USE_EXPORT] = "exportfs -f; umount",
                                        [HF_USE_SWAP] = "swapoff",
                                        [HF_USE_LOOP] = "losetup -d",
                                        [HF_USE_MAPPER] = "dmsetup remove"};
    char inside[48] = "";
    if (use->path) {
        (void)snprintf(ret, size, "set device: /dev/mapper/%s in cluster.yaml", use->name);
        return;
    }
    if (use->pid)
        (void)snprintf(inside, sizeof(inside), "nsenter -t %d -m ", (int)use->pid);
    (void)snprintf(ret, size, "%s%s %s", inside, words[use->kind], use->name);
}

static bool has_part(const char *text, const char *part)
{
    size_t length = strlen(part);
    for (const char *at = text; length && (at = strstr(at, part)) != NULL; at++)
        if ((at == text || (at > text + 1 && at[-2] == ';')) && (!at[length] || at[length] == ';'))
            return true;
    return false;
}

void hf_uses_add(char *text, size_t size, const char *format, ...)
{
    char had[2 * HF_DRIVER_TEXT_MAX], part[2 * HF_DRIVER_TEXT_MAX];
    va_list args;
    va_start(args, format);
    hf_vcut(part, sizeof(part), format, args);
    va_end(args);
    hf_cut(had, sizeof(had), "%s", text);
    if (!has_part(had, part) && !strstr(had, HF_CUT_MARK))
        hf_cut(text, size, "%s%s%s", had, had[0] ? "; " : "", part);
}

/* A check, a copy: who has the disk itself open. We look at it all the time. */
static void tell_openers(dev_t number, char *ret, size_t size)
{
    struct hf_holders holders = {0};
    (void)hf_holders_of_device(number, &holders);
    for (size_t i = 0; i < holders.count; i++) {
        char name[32];
        hf_holder_name(holders.pids[i], name, sizeof(name));
        if (strncmp(name, "hf:", 3) != 0 && holders.pids[i] != getpid())
            hf_uses_add(ret, size, "opened by %s (%d)", name, (int)holders.pids[i]);
    }
}

void hf_uses_tell(dev_t number, char *ret, size_t size)
{
    char names[HF_DRIVER_TEXT_MAX / 2];
    struct hf_holders holders = {0};
    struct hf_uses uses;
    ret[0] = '\0';
    (void)hf_holders_find(number, &holders);
    hf_holders_names(&holders, names, sizeof(names));
    if (names[0])
        hf_uses_add(ret, size, "held by %s", names);
    hf_uses_find(number, &uses);
    for (size_t i = 0; i < uses.count; i++) {
        char text[HF_DRIVER_TEXT_MAX], command[HF_DRIVER_TEXT_MAX];
        hf_use_text(&uses.list[i], text, sizeof(text));
        hf_use_command(&uses.list[i], command, sizeof(command));
        hf_uses_add(ret, size, "%s (%s)", text, command);
    }
    if (!ret[0])
        tell_openers(number, ret, size);
    if (!ret[0])
        (void)snprintf(
            ret, size,
            "held by the kernel, possibly in a mount namespace without processes (lsns -t mnt)");
}

enum hf_finding_code hf_uses_explain(const struct hf_driver_request *request, const char *device,
                                     char *ret, size_t size)
{
    struct hf_owned other;
    dev_t number = 0;
    bool taken = hf_owned_here(request, device, &other);
    if (taken)
        (void)snprintf(ret, size, "the disk belongs to instance %s", other.instance);
    else if (hf_disk_number(device, &number) == 0)
        hf_uses_tell(number, ret, size);
    else
        (void)snprintf(ret, size, "cannot determine what is using the disk");
    return taken ? HF_FINDING_DISK_TAKEN : HF_FINDING_OTHER;
}

/* What a stop ends at once need not be told. Swap may take minutes: its pages need another place.
 */
static void tell_slow(dev_t number, char *ret, size_t size)
{
    struct hf_uses uses = {0};
    hf_uses_find_swap(number, &uses);
    for (size_t i = 0; i < uses.count; i++)
        hf_uses_add(ret, size, "swap on %s (swapoff %s)", uses.list[i].name, uses.list[i].name);
}

void hf_disk_uses(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    reply->status = HF_DRV_OK;
    reply->uses.incomplete = !hf_storage_refresh(request);
    reply->uses.keys_read = request->reserve && !request->here && !request->barred &&
                            hf_reservation_holder(request, &reply->uses.holder);
    for (uint32_t i = 0; i < request->disk_count && i < HF_DRIVER_DISKS_MAX; i++) {
        struct hf_uses uses;
        const char *device =
            request->here ? request->disks[i].device : hf_storage_source(&request->disks[i]);
        dev_t number;
        if (request->barred || reply->text[0] || hf_disk_number(device, &number) < 0)
            continue;
        if (request->here) {
            tell_slow(number, reply->text, sizeof(reply->text));
            continue;
        }
        hf_uses_find(number, &uses);
        if (uses.count > 0 || hf_uses_has_filesystem(number))
            reply->finding = hf_uses_explain(request, device, reply->text, sizeof(reply->text));
    }
}
