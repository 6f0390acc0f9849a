#include "driver/disk/nvme.h"

#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "driver/disk/pr.h"

#define INVALID_OPCODE 0x001
#define INVALID_NAMESPACE 0x00b
#define ABORTED_BY_PREEMPT 0x01b
#define RESERVATION_CONFLICT 0x083
#define TYPE_PATH 3 /* the states of ANA, and what the kernel says of a connection that broke */
#define DO_NOT_RETRY 0x4000
#define PATHS_TRIED 4
/* By itself the kernel gives a silent path up after some 14 s: later than the daemon does the disk.
 */
#define BRIEF_MS 4000u

#define IDENTIFY 0x06
#define IDENTIFY_CONTROLLER 1
#define IDENTIFY_CACHE_AT 525

bool hf_nvme_is(int fd)
{
    return ioctl(fd, NVME_IOCTL_ID) > 0 || errno == EAGAIN;
}

/* nvme0c1n2 is a path of nvme0n2. */
bool hf_nvme_paths(dev_t number, const char *file, glob_t *ret)
{
    char path[128], target[512] = "";
    unsigned subsystem, disk;
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(number), minor(number));
    const char *name = readlink(path, target, sizeof(target) - 1) > 0 ? strrchr(target, '/') : NULL;
    if (!name || sscanf(name, "/nvme%un%u", &subsystem, &disk) != 2)
        return false;
    (void)snprintf(path, sizeof(path), "/sys/block/nvme%uc*n%u%s", subsystem, disk, file);
    return glob(path, GLOB_NOSORT, NULL, ret) == 0;
}

/* A path without ANA has no state of that. */
static bool is_usable(const char *folder)
{
    char path[160], state[32];
    (void)snprintf(path, sizeof(path), "%s/device/state", folder);
    if (hf_file_text(path, state, sizeof(state)) <= 0 || strcmp(state, "live\n") != 0)
        return false;
    (void)snprintf(path, sizeof(path), "%s/ana_state", folder);
    return hf_file_text(path, state, sizeof(state)) <= 0 || strstr(state, "optimized");
}

/* When a command's time is up the kernel resets its path: the last one is left to take its time. */
static bool has_spare_path(int fd)
{
    struct stat found;
    glob_t paths;
    unsigned usable = 0;
    if (fstat(fd, &found) < 0 || !hf_nvme_paths(found.st_rdev, "", &paths))
        return false;
    for (size_t i = 0; i < paths.gl_pathc && usable < 2; i++)
        usable += is_usable(paths.gl_pathv[i]);
    globfree(&paths);
    return usable >= 2;
}

/* -EINTR: the kernel gave the command up together with its connection. */
static bool is_of_path(int status)
{
    return status == -EINTR || (status > 0 && HF_NVME_CODE(status) >> 8 == TYPE_PATH);
}

static int send_once(int fd, const struct hf_nvme_request *request)
{
    int id = ioctl(fd, NVME_IOCTL_ID);
    if (id < 0)
        return -errno;
    struct nvme_passthru_cmd command = {.opcode = request->opcode,
                                        .nsid = request->admin ? 0 : (uint32_t)id,
                                        .addr = (uintptr_t)request->data,
                                        .data_len = request->size,
                                        .cdw10 = request->word10,
                                        .cdw11 = request->word11};
    if (request->brief && has_spare_path(fd))
        command.timeout_ms = BRIEF_MS;
    int status = ioctl(fd, request->admin ? NVME_IOCTL_ADMIN_CMD : NVME_IOCTL_IO_CMD, &command);
    return status < 0 ? -errno : status;
}

int hf_nvme_command(int fd, const struct hf_nvme_request *request)
{
    int status = send_once(fd, request);
    for (int i = 1; i < PATHS_TRIED && is_of_path(status); i++)
        status = send_once(fd, request);
    return status;
}

int hf_nvme_meaning(int status)
{
    if (is_of_path(status))
        return -EAGAIN;
    if (status <= 0)
        return status;
    switch (HF_NVME_CODE(status)) {
    case RESERVATION_CONFLICT:
    case ABORTED_BY_PREEMPT:
        return HF_PR_CONFLICT;
    case INVALID_OPCODE:
    case HF_NVME_INVALID_FIELD:
    case HF_NVME_HOST_ID_FORMAT:
        return -EOPNOTSUPP;
    case INVALID_NAMESPACE:
        return -ENXIO;
    default: /* not ready, being formatted, interrupted, ...: the disk says whether that passes */
        return status & DO_NOT_RETRY ? -EIO : -EAGAIN;
    }
}

int hf_nvme_caches(int fd)
{
    uint8_t answer[4096] = {0};
    int r =
        hf_nvme_meaning(hf_nvme_command(fd, &(struct hf_nvme_request){.admin = true,
                                                                      .opcode = IDENTIFY,
                                                                      .word10 = IDENTIFY_CONTROLLER,
                                                                      .data = answer,
                                                                      .size = sizeof(answer)}));
    if (r != 0)
        return r < 0 ? r : -EIO;
    return answer[IDENTIFY_CACHE_AT] & 1;
}
