#include "driver/disk/ballast.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/file.h"
#include "driver/driver.h"

#define START_BYTES (17u << 20) /* a segment of PostgreSQL's log, and small files */
#define SHARE 8u                /* of the free room; the rest is left to the database */

struct file {
    char path[HF_DRIVER_PATH_MAX + sizeof(HF_BALLAST_FILE) + 1];
    uint64_t bytes; /* 0: there is none */
};

static struct file find(const char *mount)
{
    struct file file = {0};
    struct stat found;
    (void)snprintf(file.path, sizeof(file.path), "%s/" HF_BALLAST_FILE, mount);
    if (lstat(file.path, &found) == 0 && S_ISREG(found.st_mode))
        file.bytes = (uint64_t)found.st_size;
    return file;
}

/* In the place of a smaller one. */
static void make(const char *path, uint64_t bytes)
{
    (void)unlink(path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
    if (fd < 0)
        return;
    if (fallocate(fd, 0, 0, (off_t)bytes) < 0)
        (void)unlink(path);
    (void)close(fd);
}

/* None where a start needs all that is left. */
static uint64_t wanted(const struct hf_file_room *room)
{
    uint64_t share = room->free / SHARE < HF_BALLAST_BYTES ? room->free / SHARE : HF_BALLAST_BYTES;
    return room->inode && room->free - share >= START_BYTES ? share : 0;
}

/* Lets user have the blocks that are kept for root. Only ext4 knows the word. */
static void share_reserve(const char *mount, uid_t user)
{
    char number[16];
    (void)snprintf(number, sizeof(number), "%u", user);
    int fd = hf_fspick(AT_FDCWD, mount, HF_FSPICK_CLOEXEC);
    if (fd < 0)
        return;
    if (hf_fsconfig(fd, HF_FSCONFIG_SET_STRING, "resuid", number, 0) == 0)
        (void)hf_fsconfig(fd, HF_FSCONFIG_CMD_RECONFIGURE, NULL, NULL, 0);
    (void)close(fd);
}

void hf_ballast_trim(const char *mount, uid_t user)
{
    struct file file = find(mount);
    struct hf_file_room room;
    if (hf_file_room(mount, &room) < 0)
        return;
    uint64_t bytes = wanted(&room);
    if (bytes > file.bytes)
        make(file.path, bytes);
    if (bytes)
        return;
    (void)unlink(file.path);
    if (hf_file_room(mount, &room) == 0 && room.free < START_BYTES)
        share_reserve(mount, user);
}

bool hf_ballast_admits(const char *mount)
{
    struct hf_file_room room;
    return hf_file_room(mount, &room) < 0 ||
           (room.inode && room.root + find(mount).bytes >= START_BYTES);
}
