#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/clock.h"

int hf_file_text(const char *path, char *ret, size_t size)
{
    size_t length = 0;
    ssize_t got = 1;
    ret[0] = '\0';
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    while (got > 0 && length + 1 < size) {
        got = read(fd, ret + length, size - 1 - length);
        if (got > 0)
            length += (size_t)got;
    }
    int error = got < 0 ? errno : 0;
    (void)close(fd);
    ret[error ? 0 : length] = '\0';
    return error ? -error : (int)length;
}

/* ext4 counts as free what it gives to nobody, a fiftieth or 4096 blocks. */
static uint64_t reserve(const struct statfs *found)
{
    uint64_t nobodys = found->f_blocks / 40 < 4096 ? found->f_blocks / 40 : 4096;
    if (found->f_type != EXT4_SUPER_MAGIC || found->f_bfree < found->f_bavail + nobodys)
        return 0;
    return found->f_bfree - found->f_bavail - nobodys;
}

int hf_file_room(const char *path, struct hf_file_room *ret)
{
    struct statfs found;
    if (statfs(path, &found) < 0)
        return -errno;
    uint64_t block = (uint64_t)found.f_frsize;
    ret->size = found.f_blocks * block;
    ret->free = found.f_bavail * block;
    ret->root = ret->free + reserve(&found) * block;
    ret->files = found.f_files;
    ret->files_free = found.f_ffree;
    ret->inode = !found.f_files || found.f_ffree >= 8;
    ret->read_only = found.f_flags & ST_RDONLY;
    return 0;
}

int hf_file_wait(int fd, short events, uint64_t until_ms)
{
    struct pollfd wait = {.fd = fd, .events = events};
    while (poll(&wait, 1, hf_left_ms(until_ms)) < 0)
        if (errno != EINTR)
            return -errno;
    return wait.revents;
}

uint64_t hf_file_changes(const char *const *paths)
{
    uint64_t hash = 1;
    for (; *paths; paths++) {
        struct stat file = {0};
        (void)stat(*paths, &file);
        hash = hash * UINT64_C(1099511628211) + file.st_ino +
               (uint64_t)file.st_ctim.tv_sec * 1000000000U + (uint64_t)file.st_ctim.tv_nsec;
    }
    return hash;
}
