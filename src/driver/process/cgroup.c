#include "driver/process/cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

#define SLICE "holdfast.slice"
#define UNIT SLICE "/holdfast-instances.service"
#define NAME_MAX_LENGTH 64u
#define DEPTH_MAX 16
#define KILL_AGAIN_MS 20

/* Mount point of cgroup2; found once, for it does not move while a node is up. */
static char root[256];

/* The mount point out of a line of mountinfo, when it is a cgroup2. */
static bool line_is_cgroup2(const char *line, char *ret, size_t size)
{
    const char *separator = strstr(line, " - ");
    char path[256];
    if (!separator || strncmp(separator + 3, "cgroup2 ", 8) != 0)
        return false;
    if (sscanf(line, "%*s %*s %*s %*s %255s", path) != 1)
        return false;
    return (size_t)snprintf(ret, size, "%s", path) < size;
}

static int find_root(void)
{
    if (root[0])
        return 0;
    FILE *file = fopen("/proc/self/mountinfo", "re");
    if (!file)
        return -errno;
    char *line = NULL;
    size_t room = 0;
    while (!root[0] && getline(&line, &room, file) > 0) {
        if (!line_is_cgroup2(line, root, sizeof(root)))
            root[0] = '\0';
    }
    free(line);
    (void)fclose(file);
    return root[0] ? 0 : -ENOENT;
}

static bool name_is_safe(const char *instance)
{
    size_t length = strlen(instance);
    return length > 0 && length < NAME_MAX_LENGTH && instance[0] != '.' && !strchr(instance, '/') &&
           strncmp(instance, "cgroup.", 7) != 0;
}

static bool exists(const char *parent, const char *name)
{
    char path[512];
    int n = snprintf(path, sizeof(path), "%s/%s/%s", root, parent, name);
    return n > 0 && (size_t)n < sizeof(path) && access(path, F_OK) == 0;
}

static bool is_delegated(const char *instance)
{
    return exists(UNIT, "") && !exists(SLICE, instance);
}

static const char *parent_of(const char *instance)
{
    return is_delegated(instance) ? UNIT : SLICE;
}

/* Path of a file in the group; "" gives the group itself. */
static int path_of(const char *instance, const char *file, char *ret, size_t size)
{
    if (!name_is_safe(instance))
        return -EINVAL;
    int r = find_root();
    if (r < 0)
        return r;
    int n = snprintf(ret, size, "%s/%s/%s%s%s", root, parent_of(instance), instance,
                     *file ? "/" : "", file);
    return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

/* Lets the groups below a folder count memory and disk I/O, each if the kernel has it. Not having
 * it costs figures and nothing else, so it is no error. The cpu controller is left alone: cpu.stat
 * is there without it, and it would share out processor time anew. */
static void enable_counters(const char *group)
{
    static const char *const controllers[] = {"+memory", "+io"};
    char path[512];
    int n = snprintf(path, sizeof(path), "%s/%s/cgroup.subtree_control", root, group);
    if (n < 0 || (size_t)n >= sizeof(path))
        return;
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    for (unsigned c = 0; c < sizeof(controllers) / sizeof(controllers[0]); c++) {
        ssize_t ignored = write(fd, controllers[c], strlen(controllers[c]));
        (void)ignored;
    }
    (void)close(fd);
}

void hf_cgroup_enable_counters(const char *instance)
{
    if (find_root() < 0 || is_delegated(instance))
        return;
    enable_counters("");
    enable_counters(SLICE);
}

int hf_cgroup_make(const char *instance)
{
    char path[512];
    int r = path_of(instance, "", path, sizeof(path));
    if (r < 0)
        return r;
    char slice[512];
    (void)snprintf(slice, sizeof(slice), "%s/" SLICE, root);
    if (mkdir(slice, 0755) < 0 && errno != EEXIST)
        return -errno;
    hf_cgroup_enable_counters(instance);
    if (mkdir(path, 0755) < 0 && errno != EEXIST)
        return -errno;
    return 0;
}

int hf_cgroup_read(const char *instance, const char *file, char *ret, size_t size)
{
    char path[512];
    int r = path_of(instance, file, path, sizeof(path));
    if (r < 0)
        return r;
    r = hf_file_text(path, ret, size);
    return r == -ENODEV ? -ENOENT : r;
}

int hf_cgroup_open(const char *instance, const char *file, int flags)
{
    char path[512];
    int r = path_of(instance, file, path, sizeof(path));
    if (r < 0)
        return r;
    int fd = open(path, flags | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

int hf_cgroup_open_procs(const char *instance, int *ret_fd)
{
    char path[512];
    int r = path_of(instance, "cgroup.procs", path, sizeof(path));
    if (r < 0)
        return r;
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    *ret_fd = fd;
    return 0;
}

int hf_cgroup_enter(int procs_fd)
{
    return write(procs_fd, "0", 1) == 1 ? 0 : -errno;
}

/* Reads the populated line of an open cgroup.events. */
static int read_populated(int fd, bool *ret)
{
    char text[256];
    ssize_t n = pread(fd, text, sizeof(text) - 1, 0);
    if (n < 0)
        return errno == ENODEV ? -ENOENT : -errno;
    text[n] = '\0';
    const char *line = strstr(text, "populated ");
    if (!line)
        return -EPROTO;
    *ret = line[strlen("populated ")] != '0';
    return 0;
}

static int open_events(const char *instance, int *ret_fd)
{
    char path[512];
    int r = path_of(instance, "cgroup.events", path, sizeof(path));
    if (r < 0)
        return r;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    *ret_fd = fd;
    return 0;
}

int hf_cgroup_populated(const char *instance, bool *ret)
{
    int fd;
    int r = open_events(instance, &fd);
    if (r < 0)
        return r;
    r = read_populated(fd, ret);
    (void)close(fd);
    return r;
}

int hf_cgroup_contains(const char *instance, pid_t pid, bool *ret)
{
    char group[512];
    int r = path_of(instance, "", group, sizeof(group));
    if (r < 0)
        return r;
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
    FILE *file = fopen(path, "re");
    *ret = false;
    if (!file)
        return errno == ENOENT || errno == ESRCH ? 0 : -errno;

    char want[128];
    int length = snprintf(want, sizeof(want), "/%s/%s", parent_of(instance), instance);
    char line[1024];
    while (!*ret && fgets(line, sizeof(line), file)) {
        const char *at = strncmp(line, "0::", 3) == 0 ? strstr(line, want) : NULL;
        *ret = at && (at[length] == '\n' || at[length] == '/' || at[length] == '\0');
    }
    (void)fclose(file);
    return 0;
}

/* Waits for one change of cgroup.events, at most until the end or for slice_ms. */
static int wait_change(int fd, uint64_t end_ms, int slice_ms)
{
    int left = hf_left_ms(end_ms);
    if (left == 0)
        return -ETIMEDOUT;
    struct pollfd p = {.fd = fd, .events = POLLPRI};
    if (poll(&p, 1, left < slice_ms ? left : slice_ms) < 0 && errno != EINTR)
        return -errno;
    return 0;
}

/* Kills the processes listed in one group; those forked meanwhile are met in the next round. */
static int kill_listed(const char *directory)
{
    char path[640];
    (void)snprintf(path, sizeof(path), "%s/cgroup.procs", directory);
    FILE *file = fopen(path, "re");
    if (!file)
        return errno == ENOENT || errno == ENODEV ? 0 : -errno;
    char line[32];
    while (fgets(line, sizeof(line), file)) {
        long pid = strtol(line, NULL, 10);
        if (pid > 1)
            (void)kill((pid_t)pid, SIGKILL);
    }
    (void)fclose(file);
    return 0;
}

/* The same for the groups below; depth is bounded by the kernel's own limits and ours. */
static int kill_tree(const char *directory, int depth)
{
    int r = kill_listed(directory);
    DIR *dir = depth < DEPTH_MAX ? opendir(directory) : NULL;
    if (!dir)
        return r;
    const struct dirent *entry;
    while ((entry = readdir(dir))) {
        char path[512];
        if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
            continue;
        int n = snprintf(path, sizeof(path), "%s/%s", directory, entry->d_name);
        if (n > 0 && (size_t)n < sizeof(path))
            r = kill_tree(path, depth + 1) < 0 ? -EIO : r;
    }
    (void)closedir(dir);
    return r;
}

/* One write that kills all at once (Linux 5.14). A process that is being forked meanwhile may
 * escape it: whoever kills does so again until the group is empty. */
static int kill_at_once(const char *instance)
{
    char path[512];
    int r = path_of(instance, "cgroup.kill", path, sizeof(path));
    if (r < 0)
        return r;
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    r = write(fd, "1", 1) == 1 ? 0 : -errno;
    (void)close(fd);
    return r;
}

static void kill_round(const char *instance, bool *at_once)
{
    char path[512];
    if (*at_once && kill_at_once(instance) == 0)
        return;
    *at_once = false;
    if (path_of(instance, "", path, sizeof(path)) == 0)
        (void)kill_tree(path, 0);
}

static int wait_or_kill(const char *instance, uint32_t timeout_ms, bool kill_them)
{
    uint64_t end = hf_monotonic_ms() + timeout_ms;
    bool populated = true;
    bool at_once = true;
    int fd;
    int r = open_events(instance, &fd);
    if (r < 0)
        return r == -ENOENT && root[0] ? 0 : r;

    r = read_populated(fd, &populated);
    while (r == 0 && populated) {
        if (kill_them)
            kill_round(instance, &at_once);
        r = wait_change(fd, end, kill_them ? KILL_AGAIN_MS : INT_MAX);
        if (r == 0)
            r = read_populated(fd, &populated);
    }
    (void)close(fd);
    return r == -ENOENT ? 0 : r;
}

int hf_cgroup_wait_empty(const char *instance, uint32_t timeout_ms)
{
    return wait_or_kill(instance, timeout_ms, false);
}

int hf_cgroup_wait_empty_at(const char *path, uint32_t timeout_ms)
{
    uint64_t end = hf_monotonic_ms() + timeout_ms;
    char file[512];
    bool populated = true;
    int r = find_root();
    int n = snprintf(file, sizeof(file), "%s%s/cgroup.events", root, path);
    if (r < 0 || n < 0 || (size_t)n >= sizeof(file))
        return r < 0 ? r : -ENAMETOOLONG;
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : -errno;
    r = read_populated(fd, &populated);
    while (r == 0 && populated) {
        r = wait_change(fd, end, INT_MAX);
        if (r == 0)
            r = read_populated(fd, &populated);
    }
    (void)close(fd);
    return r == -ENOENT ? 0 : r;
}

/* systemd puts "_" before a unit name that could be mistaken for a file of the kernel. */
static int unit_populated(const char *slice, const char *unit, int depth)
{
    char path[512];
    (void)snprintf(path, sizeof(path), "%s%s", root, slice);
    DIR *dir = opendir(path);
    if (!dir)
        return errno == ENOENT ? 0 : -errno;
    int r = 0;
    for (const struct dirent *entry; r == 0 && (entry = readdir(dir));) {
        const char *name = entry->d_name, *suffix = strrchr(name, '.');
        char group[256];
        if (entry->d_type != DT_DIR || !suffix)
            continue;
        if (snprintf(group, sizeof(group), "%s/%s", slice, name) >= (int)sizeof(group))
            r = -ENAMETOOLONG;
        else if (strcmp(name + (name[0] == '_'), unit) == 0)
            r = hf_cgroup_wait_empty_at(group, 0);
        else if (strcmp(suffix, ".slice") == 0 && depth < DEPTH_MAX)
            r = unit_populated(group, unit, depth + 1);
    }
    (void)closedir(dir);
    return r == -ETIMEDOUT ? 1 : r;
}

int hf_cgroup_unit_populated(const char *unit)
{
    int r = find_root();
    return r < 0 ? r : unit_populated("", unit, 0);
}

int hf_cgroup_kill(const char *instance, uint32_t timeout_ms)
{
    return wait_or_kill(instance, timeout_ms, true);
}

int hf_cgroup_enter_job(const char *instance, uint32_t kill_ms)
{
    char path[512];
    bool populated = true;
    int r = hf_cgroup_make(instance);
    if (r < 0 || (r = path_of(instance, "job", path, sizeof(path))) < 0)
        return r;
    if (mkdir(path, 0755) < 0 && errno != EEXIST)
        return -errno;
    int fd = hf_cgroup_open(instance, "job/cgroup.events", O_RDONLY);
    for (uint64_t end = hf_monotonic_ms() + kill_ms; fd >= 0 && r == 0 && populated;) {
        (void)kill_tree(path, 0);
        if ((r = read_populated(fd, &populated)) == 0 && populated)
            r = wait_change(fd, end, KILL_AGAIN_MS);
    }
    if (fd >= 0)
        (void)close(fd);
    fd = r < 0 ? r : hf_cgroup_open(instance, "job/cgroup.procs", O_WRONLY);
    r = fd < 0 ? fd : hf_cgroup_enter(fd);
    if (fd >= 0)
        (void)close(fd);
    return r;
}

/* Removes the groups below first: only an empty group can go. */
static int remove_tree(const char *directory, int depth)
{
    DIR *dir = depth < DEPTH_MAX ? opendir(directory) : NULL;
    const struct dirent *entry;
    while (dir && (entry = readdir(dir))) {
        char path[512];
        if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
            continue;
        int n = snprintf(path, sizeof(path), "%s/%s", directory, entry->d_name);
        if (n > 0 && (size_t)n < sizeof(path))
            (void)remove_tree(path, depth + 1);
    }
    if (dir)
        (void)closedir(dir);
    return rmdir(directory) < 0 && errno != ENOENT ? -errno : 0;
}

int hf_cgroup_remove(const char *instance)
{
    char path[512];
    int r = path_of(instance, "", path, sizeof(path));
    return r < 0 ? r : remove_tree(path, 0);
}
