/*
 * server.c - folder, processes, files and log of a database server's instance.
 *
 * The data directory is the engine's user's, who reads it for us (base/theirs.h). The log and the
 * folder of the sockets are that user's too, but stand in folders of root.
 */
#include "driver/engines/server/server.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/server/reserve.h"
#include "driver/process/cgroup.h"

#define PROCESSES_MAX 4096
#define PID_LINE 8 /* at most seven digits, and the end of the line */

int hf_server_read_file(const char *user, const char *folder, const char *name, char *ret,
                        size_t size)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path))
        return -ENAMETOOLONG;
    int r = hf_theirs_text(user, path, ret, size);
    return r < 0 ? r : 0;
}

size_t hf_server_read_end(int fd, off_t offset, char *ret)
{
    off_t end = lseek(fd, 0, SEEK_END);
    if (end - offset > HF_SERVER_LOG_MAX)
        offset = end - HF_SERVER_LOG_MAX;
    ssize_t n = end > offset ? pread(fd, ret, HF_SERVER_LOG_MAX, offset) : 0;
    return n > 0 ? (size_t)n : 0;
}

size_t hf_server_read_log(const char *path, off_t offset, char *ret)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return 0;
    size_t length = hf_server_read_end(fd, offset, ret);
    (void)close(fd);
    return length;
}

void hf_server_log_reason(const char *path, off_t offset, const struct hf_log_words *words,
                          char *ret, size_t size)
{
    char text[HF_SERVER_LOG_MAX + 1];
    text[hf_server_read_log(path, offset, text)] = '\0';
    hf_server_lines_reason(text, words, ret, size);
}

void hf_server_lines_reason(char *lines, const struct hf_log_words *words, char *ret, size_t size)
{
    const char *line;
    enum hf_log_weight best = HF_LOG_LINE;
    ret[0] = '\0';
    while ((line = strsep(&lines, "\n")) != NULL) {
        enum hf_log_weight weight = words->weigh(line);
        if (weight < best || (weight == HF_LOG_CAUSE && best == HF_LOG_CAUSE))
            continue;
        best = weight;
        (void)snprintf(ret, size, "%s", words->begin(line));
        for (char *p = ret; *p; p++)
            *p = iscntrl((unsigned char)*p) ? ' ' : *p;
    }
}

int hf_server_directory(const char *instance, char *ret, size_t size)
{
    int n = snprintf(ret, size, "%s/%s", HF_SERVER_RUN, instance);
    return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

int hf_server_log(const char *instance, const char *kind, char *ret, size_t size)
{
    int n = snprintf(ret, size, "%s/%s-%s.log", HF_SERVER_LOGS, instance, kind);
    return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

int hf_server_open_directory(const char *instance, const struct hf_process_user *user)
{
    return hf_server_open_below(HF_SERVER_RUN, instance, user);
}

int hf_server_open_below(const char *folder, const char *instance,
                         const struct hf_process_user *user)
{
    char path[HF_DRIVER_PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%s", folder, instance) >= (int)sizeof(path))
        return -ENAMETOOLONG;
    if ((mkdir(folder, 0755) < 0 && errno != EEXIST) || (mkdir(path, 0755) < 0 && errno != EEXIST))
        return -errno;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    if (fchown(fd, user->uid, user->gid) == 0 && fchmod(fd, 0755) == 0)
        return fd;
    int r = -errno;
    (void)close(fd);
    return r;
}

struct own_file {
    const char *instance, *name;
    const struct hf_process_user *user;
    const struct hf_strbuf *text;
};

/* Several workers can write at the same time, such as a start and a check of the settings. */
static int write_own(void *argument)
{
    const struct own_file *own = argument;
    char temporary[32];
    int folder = hf_server_open_directory(own->instance, own->user);
    if (folder < 0)
        return folder;
    (void)snprintf(temporary, sizeof(temporary), "new.%d", getpid());
    const struct stat like = {.st_mode = 0600, .st_uid = own->user->uid, .st_gid = own->user->gid};
    const struct hf_durable_file file = {.data = own->text->data,
                                         .length = own->text->length,
                                         .like = &like,
                                         .sync = HF_FSYNC_NONE,
                                         .temporary = temporary};
    int r = hf_durable_file_write_at(folder, own->name, &file);
    (void)close(folder);
    return r;
}

int hf_server_write_own(const char *instance, const struct hf_process_user *user, const char *name,
                        const struct hf_strbuf *text)
{
    return hf_reserve_write(write_own, &(struct own_file){instance, name, user, text});
}

int hf_server_processes(const char *instance, pid_t *ret, size_t max)
{
    char text[PROCESSES_MAX * PID_LINE + 1];
    int r = hf_cgroup_read(instance, "cgroup.procs", text, sizeof(text));
    if (r < 0)
        return r;
    size_t n = 0;
    for (char *at = text; *at && n < max && n < PROCESSES_MAX; at += strspn(at, "\n"))
        ret[n++] = (pid_t)strtol(at, &at, 10);
    return (int)n;
}

static pid_t parent_of(pid_t pid)
{
    char path[64];
    char text[512];
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    if (hf_file_text(path, text, sizeof(text)) < 0)
        return 0;
    const char *after_name = strrchr(text, ')');
    if (!after_name || strlen(after_name) < 4)
        return 0;
    return (pid_t)strtol(after_name + 3, NULL, 10);
}

static bool is_among(pid_t pid, const pid_t *pids, int count)
{
    for (int i = 0; i < count; i++) {
        if (pids[i] == pid)
            return true;
    }
    return false;
}

pid_t hf_server_main_process(const char *instance, pid_t stated)
{
    pid_t pids[PROCESSES_MAX];
    int count = hf_server_processes(instance, pids, PROCESSES_MAX);
    if (count <= 0)
        return 0;
    if (stated > 0 && is_among(stated, pids, count))
        return stated;
    for (int i = 0; i < count; i++) {
        if (!is_among(parent_of(pids[i]), pids, count))
            return pids[i];
    }
    return 0;
}

bool hf_server_runs(const char *instance, struct hf_driver_reply *reply)
{
    bool populated = false;
    int r = hf_cgroup_populated(instance, &populated);
    if (r < 0 && r != -ENOENT)
        (void)snprintf(reply->text, sizeof(reply->text), "cannot read the instance's cgroup: %s",
                       strerror(-r));
    return r == 0 && populated;
}

/* A new cgroup, not the old one: its counters begin with this start, and a process can be born
 * into it (process/process.c), which the kernel may refuse to one that was killed before. */
int hf_server_clear(const char *instance, struct hf_error *error)
{
    int r = hf_cgroup_kill(instance, HF_SERVER_KILL_MS);
    if (r < 0) {
        hf_error_set(error, "cannot kill processes left over from an earlier start of %s: %s",
                     instance, strerror(-r));
        return r;
    }
    (void)hf_cgroup_remove(instance);
    r = hf_cgroup_make(instance);
    if (r < 0)
        hf_error_set(error, "cannot create the cgroup for %s: %s", instance, strerror(-r));
    return r;
}

/* Best effort: when it is not allowed, the server ends with a text that names the address. */
void hf_server_allow_early_bind(const char *address)
{
    bool is_ipv6 = strchr(address, ':') != NULL;
    int fd = open(is_ipv6 ? "/proc/sys/net/ipv6/ip_nonlocal_bind"
                          : "/proc/sys/net/ipv4/ip_nonlocal_bind",
                  O_RDWR | O_CLOEXEC);
    char now = '1';
    if (fd < 0)
        return;
    if (read(fd, &now, 1) == 1 && now == '0' && pwrite(fd, "1", 1, 0) < 0) {
        /* see above */
    }
    (void)close(fd);
}

void hf_server_inspect(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    reply->inspect.engine_running = hf_server_runs(request->instance, reply);
    if (reply->inspect.engine_running)
        reply->inspect.engine_pid = hf_server_main_process(request->instance, 0);
}
