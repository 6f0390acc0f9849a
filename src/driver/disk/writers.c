/*
 * writers.c - who works on the disks of an instance that is about to be started: a mount for a
 * repair or a restore, a server that was started by hand, a check of the file system.
 *
 * Happy path: nobody, or only to read; the text is empty. A mount at the instance's own mount point
 * counts like any other, with or without a process in it: a repair is several commands.
 * Failure modes: a disk that is not there, or another instance's, is left to the start.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "driver/disk/disk.h"
#include "driver/disk/filesystem_holders.h"
#include "driver/disk/owned.h"
#include "driver/disk/storage.h"
#include "driver/disk/uses.h"

static bool is_writable(const struct hf_use *use)
{
    char inside[PATH_MAX];
    struct statvfs found;
    (void)snprintf(inside, sizeof(inside), "/proc/%d/root%s", (int)use->pid, use->name);
    return use->kind == HF_USE_MOUNT && use->needs &&
           statvfs(use->pid ? inside : use->name, &found) == 0 && !(found.f_flag & ST_RDONLY);
}

static bool is_mounted_for_work(dev_t number)
{
    struct hf_uses uses;
    hf_uses_find(number, &uses);
    for (size_t u = 0; u < uses.count; u++)
        if (is_writable(&uses.list[u]))
            return true;
    return false;
}

/* Holdfast and multipathd open it so to send commands. */
static void tell_programs(dev_t number, char *ret, size_t size)
{
    struct hf_holders holders;
    (void)hf_holders_writing(number, &holders);
    for (size_t h = 0; h < holders.count; h++) {
        char name[32];
        hf_holder_name(holders.pids[h], name, sizeof(name));
        if (name[0] && strncmp(name, "hf:", 3) != 0 && strncmp(name, "holdfast", 8) != 0 &&
            strcmp(name, "multipathd") != 0)
            hf_uses_add(ret, size, "written by %s (%d)", name, (int)holders.pids[h]);
    }
}

static bool is_its_own(const struct hf_driver_request *request, const char *device, dev_t *ret)
{
    struct hf_owned other;
    return !request->barred && hf_disk_number(device, ret) == 0 &&
           !hf_owned_here(request, device, &other);
}

bool hf_disk_is_written(const struct hf_driver_request *request)
{
    char programs[HF_DRIVER_TEXT_MAX] = "";
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        dev_t number;
        if (!is_its_own(request, hf_storage_source(&request->disks[d]), &number))
            continue;
        if (is_mounted_for_work(number))
            return true;
        tell_programs(number, programs, sizeof(programs));
    }
    return programs[0];
}

void hf_disk_writers(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    reply->status = HF_DRV_OK;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const struct hf_driver_disk *disk = &request->disks[d];
        dev_t number;
        if (reply->text[0] || !is_its_own(request, hf_storage_source(disk), &number))
            continue;
        if (is_mounted_for_work(number))
            hf_uses_tell(number, reply->text, sizeof(reply->text));
        else
            tell_programs(number, reply->text, sizeof(reply->text));
    }
}
