#include "driver/disk/spaces.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"

ino_t hf_space_of(pid_t pid)
{
    char path[64];
    struct stat st;
    (void)snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)pid);
    return stat(path, &st) == 0 ? st.st_ino : 0;
}

/* A process in a root of its own sees only the mounts below that. */
static bool sees_all(pid_t pid)
{
    char path[64], root[8];
    (void)snprintf(path, sizeof(path), "/proc/%d/root", (int)pid);
    return readlink(path, root, sizeof(root)) == 1;
}

static void note(struct hf_space *list, size_t *count, pid_t pid)
{
    ino_t id = hf_space_of(pid);
    for (size_t i = 0; i < *count; i++) {
        if (list[i].id != id)
            continue;
        if (!list[i].whole && (list[i].whole = sees_all(pid)))
            list[i].pid = pid;
        return;
    }
    if (id && *count < HF_SPACES_MAX)
        list[(*count)++] = (struct hf_space){.id = id, .pid = pid, .whole = sees_all(pid)};
}

size_t hf_spaces_find(struct hf_space ret[HF_SPACES_MAX])
{
    size_t count = 1;
    ret[0] = (struct hf_space){.id = hf_space_of(getpid()), .whole = true};
    DIR *dir = opendir("/proc");
    const struct dirent *entry;
    while (dir && (entry = readdir(dir))) {
        long pid = strtol(entry->d_name, NULL, 10);
        if (pid > 0)
            note(ret, &count, (pid_t)pid);
    }
    if (dir)
        (void)closedir(dir);
    return count;
}

static int open_of(pid_t pid, const char *what, int flags)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, what);
    return open(path, flags | O_CLOEXEC);
}

static ino_t number_and_close(int fd)
{
    struct stat st;
    ino_t number = fd >= 0 && fstat(fd, &st) == 0 ? st.st_ino : 0;
    if (fd >= 0)
        (void)close(fd);
    return number;
}

bool hf_space_is_locked(pid_t pid)
{
    int space = open_of(pid, "ns/mnt", O_RDONLY);
    ino_t owner = space < 0 ? 0 : number_and_close(ioctl(space, NS_GET_USERNS));
    ino_t ours = number_and_close(open_of(getpid(), "ns/user", O_RDONLY));
    if (space >= 0)
        (void)close(space);
    return owner && ours && owner != ours;
}

/* Something else may have been mounted over the path, or over a folder above it. */
static int unmount_one(int mount, const char *path, int flags)
{
    struct statx st;
    int how = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
    if (!(flags & MNT_DETACH) && statx(AT_FDCWD, path, how, STATX_MNT_ID, &st) == 0 &&
        st.stx_mask & STATX_MNT_ID && st.stx_mnt_id != (uint64_t)mount)
        return -EINVAL;
    if (!(flags & MNT_DETACH) && strcmp(path, "/") == 0)
        return -EBUSY; /* the kernel would make it read-only, and say that all is well */
    return umount2(path, flags | UMOUNT_NOFOLLOW) < 0 ? -errno : 0;
}

struct unmount {
    pid_t pid;
    int mount, flags;
    const char *path;
};

/* Returns 0 or a positive errno. */
static int unmount_inside(void *user, int fd)
{
    const struct unmount *what = user;
    (void)fd;
    int space = open_of(what->pid, "ns/mnt", O_RDONLY), root = open_of(what->pid, "root", O_PATH);
    if (space < 0 || root < 0 || setns(space, CLONE_NEWNS) < 0 || fchdir(root) < 0 ||
        chroot(".") < 0)
        return errno;
    (void)close(root);
    return -unmount_one(what->mount, what->path, what->flags);
}

int hf_space_unmount(pid_t pid, int mount, const char *path, int flags)
{
    struct unmount what = {pid, mount, flags, path};
    struct hf_child_spec spec = {.run = unmount_inside, .user = &what, .flags = HF_CHILD_TIED};
    if (pid == 0)
        return unmount_one(mount, path, flags);
    int r = hf_child_run(&spec, HF_CHILD_FOREVER, NULL);
    return r == -EIO ? -EINTR : -abs(r);
}
