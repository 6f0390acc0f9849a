#include "driver/disk/disk.h"

#include <dirent.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "driver/disk/nvme.h"

#define ALONE_TRIES 250
#define ALONE_PAUSE_MS 1 /* flock waits without end or not at all */

int hf_disk_number(const char *device, dev_t *ret)
{
    struct stat st;
    if (stat(device, &st) < 0)
        return -errno;
    if (!S_ISBLK(st.st_mode))
        return -ENOTBLK;
    *ret = st.st_rdev;
    return 0;
}

int hf_disk_open(const char *device, int *ret_fd)
{
    dev_t number;
    int r = hf_disk_number(device, &number);
    if (r < 0)
        return r;
    int fd = open(device, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return -errno;
    *ret_fd = fd;
    return 0;
}

bool hf_disk_is_partition(dev_t number)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/partition", major(number),
                   minor(number));
    return access(path, F_OK) == 0;
}

int hf_disk_in_use(const char *device, bool *ret)
{
    int fd = open(device, O_RDONLY | O_CLOEXEC | O_EXCL);
    *ret = fd < 0 && errno == EBUSY;
    if (fd < 0)
        return *ret ? 0 : -errno;
    (void)close(fd);
    return 0;
}

void hf_disk_read_begin(int fd)
{
    while (flock(fd, LOCK_SH) < 0 && errno == EINTR)
        continue;
}

void hf_disk_alone(int fd)
{
    for (int i = 0; i < ALONE_TRIES && flock(fd, LOCK_EX | LOCK_NB) < 0; i++)
        (void)poll(NULL, 0, ALONE_PAUSE_MS);
}

void hf_disk_turn_end(int fd)
{
    (void)flock(fd, LOCK_UN);
}

/* First line of a small file. */
static int read_line(const char *path, char *ret, size_t size)
{
    int r = hf_file_text(path, ret, size);
    if (r < 0)
        return r;
    ret[strcspn(ret, "\n")] = '\0';
    return ret[0] ? 0 : -ENODATA;
}

int hf_disk_identity(const char *device, char *ret, size_t size)
{
    /* SCSI, NVMe, multipath */
    static const char *const files[] = {"device/wwid", "wwid", "dm/uuid"};
    dev_t number;
    int r = hf_disk_number(device, &number);
    if (r < 0)
        return r;
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        char path[96];
        (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s", major(number), minor(number),
                       files[i]);
        r = read_line(path, ret, size);
        if (r == 0)
            return 0;
    }
    return r;
}

/* SCSI: the kernel has given the device up, though its name is there still. */
static bool is_offline(dev_t number)
{
    char path[96], state[32];
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/device/state", major(number),
                   minor(number));
    return read_line(path, state, sizeof(state)) == 0 &&
           (!strcmp(state, "offline") || !strcmp(state, "transport-offline") ||
            !strcmp(state, "deleted"));
}

/* A device of multipath has those of its paths below it; it stays when the last one has gone. */
static bool has_path(dev_t number)
{
    char path[96];
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/slaves", major(number), minor(number));
    DIR *slaves = opendir(path);
    const struct dirent *entry;
    unsigned count = 0, working = 0;
    while (slaves && (entry = readdir(slaves)) != NULL) {
        char device[300];
        dev_t below;
        if (entry->d_name[0] == '.')
            continue;
        count++;
        (void)snprintf(device, sizeof(device), "/dev/%s", entry->d_name);
        working += hf_disk_number(device, &below) == 0 && !is_offline(below);
    }
    if (slaves)
        (void)closedir(slaves);
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/dm", major(number), minor(number));
    return count ? working > 0 : access(path, F_OK) < 0;
}

bool hf_disk_is_seen(const char *device)
{
    dev_t number;
    return hf_disk_number(device, &number) == 0 && !is_offline(number) && has_path(number);
}

/* Fields 1 and 5 of the kernel's block/stat. */
static uint64_t requests_in(const char *path)
{
    char text[512];
    unsigned long long reads = 0, writes = 0;
    bool told = hf_file_text(path, text, sizeof(text)) > 0 &&
                sscanf(text, "%llu %*u %*u %*u %llu", &reads, &writes) == 2;
    return told ? reads + writes : 0;
}

/* Of NVMe's own multipath Linux 6.1 counts only at the paths. */
uint64_t hf_disk_requests_done(dev_t number)
{
    char path[64];
    glob_t paths;
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(number), minor(number));
    uint64_t sum = requests_in(path);
    if (sum || !hf_nvme_paths(number, "/stat", &paths))
        return sum;
    for (size_t i = 0; i < paths.gl_pathc; i++)
        sum += requests_in(paths.gl_pathv[i]);
    globfree(&paths);
    return sum;
}

int hf_disk_size(int fd, uint64_t *ret_bytes)
{
    return ioctl(fd, BLKGETSIZE64, ret_bytes) < 0 ? -errno : 0;
}

int hf_disk_flush(int fd)
{
    return ioctl(fd, BLKFLSBUF, 0) < 0 ? -errno : 0;
}

enum hf_driver_status hf_disk_status(int error)
{
    switch (-error) {
    case 0:
        return HF_DRV_OK;
    case ENOENT:
    case ENXIO:
    case ENODEV:
    case ENOTBLK:
    case ENOMEDIUM:
        return HF_DRV_NO_DEVICE;
    case EOPNOTSUPP:
    case ENOTTY:
    case ENOSYS:
        return HF_DRV_UNSUPPORTED;
    case EBUSY:
        return HF_DRV_BUSY;
    case EIO:
    case EREMOTEIO:
    case ENOLINK:
    case ETIMEDOUT:
    case ENODATA:
    case EBADE:
        return HF_DRV_IO;
    default:
        return HF_DRV_FAILED;
    }
}
