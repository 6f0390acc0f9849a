#include "base/durable_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"

static int write_all(int fd, const char *data, size_t length)
{
    while (length > 0) {
        ssize_t done = write(fd, data, length);
        if (done < 0 && errno != EINTR)
            return -errno;
        if (done > 0) {
            data += done;
            length -= (size_t)done;
        }
    }
    return 0;
}

int hf_durable_file_sync(int directory, const char *name)
{
    int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    int rc = fsync(fd) < 0 && errno != EINVAL ? -errno : 0;
    (void)close(fd);
    return rc;
}

static int sync_parent(int directory, const char *name)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof(copy), "%s", name);
    return hf_durable_file_sync(directory, dirname(copy));
}

/* The mode is set before a byte of a secret is in the file. */
static int fill(int fd, const struct hf_durable_file *file)
{
    const struct stat *like = file->like;
    if (like &&
        (fchown(fd, like->st_uid, like->st_gid) < 0 || fchmod(fd, like->st_mode & 07777) < 0))
        return -errno;
    int rc = file->fill ? file->fill(fd, file->user) : write_all(fd, file->data, file->length);
    return rc == 0 && file->sync != HF_FSYNC_NONE && fsync(fd) < 0 ? -errno : rc;
}

/* NFS lacks RENAME_NOREPLACE, and some other file systems lack hard links. */
static int publish(int directory, const char *temporary, const char *name, bool keep_existing)
{
    if (renameat2(directory, temporary, directory, name, keep_existing ? RENAME_NOREPLACE : 0) == 0)
        return 0;
    if (errno != EINVAL || linkat(directory, temporary, directory, name, 0) < 0)
        return -errno;
    (void)unlinkat(directory, temporary, 0);
    return 0;
}

int hf_durable_file_write_at(int directory, const char *name, const struct hf_durable_file *file)
{
    char usual[PATH_MAX];
    HF_ASSERT(!file->unique || directory == AT_FDCWD);
    if (snprintf(usual, sizeof(usual), "%s.new", name) >= (int)sizeof(usual))
        return -ENAMETOOLONG;
    const char *temporary = file->unique ? file->unique : file->temporary ? file->temporary : usual;
    if (!file->unique)
        (void)unlinkat(directory, temporary, 0);
    int fd = file->unique
                 ? mkostemp(file->unique, O_CLOEXEC)
                 : openat(directory, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    int rc = fill(fd, file);
    if (close(fd) < 0 && rc == 0)
        rc = -errno;
    if (rc == 0)
        rc = publish(directory, temporary, name, file->keep_existing);
    if (rc < 0)
        (void)unlinkat(directory, temporary, 0);
    return rc == 0 && file->sync == HF_FSYNC_ALL ? sync_parent(directory, name) : rc;
}

int hf_durable_file_write(const char *path, const void *data, size_t length, mode_t mode)
{
    const struct stat own = {.st_mode = mode, .st_uid = (uid_t)-1, .st_gid = (gid_t)-1};
    return hf_durable_file_write_like(path, data, length, &own);
}

int hf_durable_file_rename(const char *from, const char *to)
{
    return rename(from, to) < 0 ? -errno : sync_parent(AT_FDCWD, to);
}

int hf_durable_file_write_like(const char *path, const void *data, size_t length,
                               const struct stat *like)
{
    char temporary[PATH_MAX];
    int size = snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
    if (size < 0 || (size_t)size >= sizeof(temporary))
        return -ENAMETOOLONG;
    const struct hf_durable_file file = {
        .data = data, .length = length, .like = like, .unique = temporary};
    return hf_durable_file_write_at(AT_FDCWD, path, &file);
}

int hf_durable_file_remove(const char *path)
{
    if (unlink(path) == 0)
        return sync_parent(AT_FDCWD, path);
    return errno == ENOENT ? 0 : -errno;
}
