#include "driver/disk/filesystem_holders.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/compat.h"
#include "driver/process/process.h"

/* AT_STATX_DONT_SYNC: a process can have files on an NFS server that does not answer. */
static bool link_is_on(int directory, const char *name, dev_t number)
{
    struct stat st;
    return fstatat(directory, name, &st, AT_STATX_DONT_SYNC) == 0 && st.st_dev == number;
}

static bool link_is_device(int directory, const char *name, dev_t number)
{
    struct stat st;
    return fstatat(directory, name, &st, AT_STATX_DONT_SYNC) == 0 && S_ISBLK(st.st_mode) &&
           st.st_rdev == number;
}

typedef bool (*matches_fn)(int directory, const char *name, dev_t number);

static bool has_file(int process, matches_fn matches, dev_t number)
{
    int fd = openat(process, "fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    if (!dir) {
        if (fd >= 0)
            (void)close(fd);
        return false;
    }
    bool found = false;
    const struct dirent *entry;
    while (!found && (entry = readdir(dir))) {
        if (entry->d_name[0] != '.')
            found = matches(fd, entry->d_name, number);
    }
    (void)closedir(dir);
    return found;
}

/* Lines of maps: range, rights, offset, major:minor in hex, inode, path. */
static bool has_mapping_on(int process, dev_t number)
{
    int fd = openat(process, "maps", O_RDONLY | O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    if (!file) {
        if (fd >= 0)
            (void)close(fd);
        return false;
    }
    char *line = NULL;
    size_t room = 0;
    bool found = false;
    while (!found && getline(&line, &room, file) > 0) {
        unsigned major_number;
        unsigned minor_number;
        found = sscanf(line, "%*s %*s %*s %x:%x", &major_number, &minor_number) == 2 &&
                makedev(major_number, minor_number) == number;
    }
    free(line);
    (void)fclose(file);
    return found;
}

/* A worker of the same daemon that writes to the disks of all instances (driver/shared.h). It was
 * told to let go of this one, and does when the disk lets it: to kill it would only harm the
 * others.
 */
static bool is_shared_worker(int process)
{
    char text[128];
    int parent = 0, fd = openat(process, "stat", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t n = read(fd, text, sizeof(text) - 1);
    (void)close(fd);
    text[n > 0 ? n : 0] = '\0';
    return (sscanf(text, "%*d (hf:heartbeat) %*c %d", &parent) == 1 ||
            sscanf(text, "%*d (hf:disk-check) %*c %d", &parent) == 1) &&
           parent == getppid();
}

static bool holds(int process, uint64_t number)
{
    return link_is_on(process, "cwd", number) || link_is_on(process, "root", number) ||
           link_is_on(process, "exe", number) ||
           (has_file(process, link_is_on, number) && !is_shared_worker(process)) ||
           has_mapping_on(process, number);
}

static bool has_device(int process, uint64_t number)
{
    return has_file(process, link_is_device, number);
}

static int find(bool (*matches)(int process, uint64_t number), uint64_t number,
                struct hf_holders *ret)
{
    DIR *dir = opendir("/proc");
    ret->count = 0;
    ret->matches = matches;
    ret->number = number;
    if (!dir)
        return -errno;
    const struct dirent *entry;
    while (ret->count < HF_HOLDERS_MAX && (entry = readdir(dir))) {
        char *end;
        long pid = strtol(entry->d_name, &end, 10);
        if (*end || pid <= 0)
            continue;
        int process = openat(dirfd(dir), entry->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (process < 0)
            continue;
        if (matches(process, number))
            ret->pids[ret->count++] = (pid_t)pid;
        (void)close(process);
    }
    (void)closedir(dir);
    return 0;
}

int hf_holders_find(dev_t number, struct hf_holders *ret)
{
    return find(holds, number, ret);
}

int hf_holders_of_device(dev_t number, struct hf_holders *ret)
{
    return find(has_device, number, ret);
}

/* The link has the mode in which the file was opened. */
static bool link_writes(int directory, const char *name, dev_t number)
{
    char begin[5];
    struct stat st;
    return readlinkat(directory, name, begin, sizeof(begin)) == sizeof(begin) &&
           memcmp(begin, "/dev/", sizeof(begin)) == 0 && link_is_device(directory, name, number) &&
           fstatat(directory, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_mode & S_IWUSR;
}

static bool writes_device(int process, uint64_t number)
{
    return has_file(process, link_writes, number);
}

int hf_holders_writing(dev_t number, struct hf_holders *ret)
{
    return find(writes_device, number, ret);
}

static bool is_in_space(int process, uint64_t space)
{
    struct stat st;
    return fstatat(process, "ns/mnt", &st, 0) == 0 && st.st_ino == space;
}

int hf_holders_of_space(ino_t space, struct hf_holders *ret)
{
    return find(is_in_space, space, ret);
}

static bool may_kill(pid_t pid)
{
    return pid > 1 && pid != getpid() && pid != getppid();
}

/* Its number may be another process's by now. Once it is in hand, it is looked at again. */
static int take_hold(const struct hf_holders *holders, pid_t pid)
{
    char path[32];
    int pidfd = may_kill(pid) ? hf_pidfd_open(pid) : -1;
    (void)snprintf(path, sizeof(path), "/proc/%d", (int)pid);
    int process = pidfd < 0 ? -1 : open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool same = process >= 0 && holders->matches(process, holders->number);
    if (process >= 0)
        (void)close(process);
    if (pidfd >= 0 && !same)
        (void)close(pidfd);
    return same ? pidfd : -1;
}

int hf_holders_kill(const struct hf_holders *holders, uint64_t end_ms)
{
    int pidfds[HF_HOLDERS_MAX];
    int result = 0, killed = 0;
    for (size_t i = 0; i < holders->count; i++) {
        pidfds[i] = take_hold(holders, holders->pids[i]);
        if (pidfds[i] >= 0)
            (void)hf_pidfd_send_signal(pidfds[i], SIGKILL);
    }
    for (size_t i = 0; i < holders->count; i++) {
        if (pidfds[i] < 0)
            continue;
        int r = hf_process_wait(pidfds[i], end_ms);
        result = r < 0 ? r : result;
        killed++;
        (void)close(pidfds[i]);
    }
    return result < 0 ? result : killed;
}

void hf_holder_name(pid_t pid, char *ret, size_t size)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/comm", (int)pid);
    FILE *file = fopen(path, "re");
    ret[0] = '\0';
    if (file) {
        if (!fgets(ret, (int)size, file))
            ret[0] = '\0';
        (void)fclose(file);
    }
    ret[strcspn(ret, "\n")] = '\0';
}

void hf_holders_names(const struct hf_holders *holders, char *ret, size_t size)
{
    size_t used = 0;
    ret[0] = '\0';
    for (size_t i = 0; i < holders->count && used < size; i++) {
        char name[32];
        hf_holder_name(holders->pids[i], name, sizeof(name));
        int n = snprintf(ret + used, size - used, "%s%s (%d)", i ? ", " : "", name,
                         (int)holders->pids[i]);
        used += n > 0 ? (size_t)n : 0;
    }
}
