/*
 * progress.c - does a recovery advance, and is an engine that gives no answer at work?
 *
 * PostgreSQL tells its replay position nowhere while it recovers from a crash. What can be seen:
 * the title of its recovering process, which names the log segment; the CPU time and the I/O of
 * the instance's processes; the I/O of the disk, for a syncfs before the recovery is work of
 * the kernel and charged to nobody. Idle helpers use a little CPU and the cluster's heartbeat
 * writes a few blocks, so both count only from a share on that work exceeds.
 */
#include "base/clock.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/engines/server/server.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define PROCESSES_MAX HF_SERVER_WORK_MAX
#define CPU_SHARE 100u /* a hundredth of the time between two looks */
#define DISK_BYTES (UINT64_C(8) << 20)

static int read_of(pid_t pid, const char *name, char *ret, size_t size)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/%s", pid, name);
    return hf_file_text(path, ret, size);
}

/* Field of a line of numbers, the first is 1; 0 when there are fewer. */
static uint64_t field_of(const char *text, unsigned number)
{
    while (--number > 0) {
        text += strspn(text, " ");
        text += strcspn(text, " ");
    }
    return strtoull(text, NULL, 10);
}

static uint64_t cpu_ms_of(pid_t pid)
{
    char text[1024];
    (void)read_of(pid, "stat", text, sizeof(text));
    const char *after_name = strrchr(text, ')');
    if (!after_name)
        return 0;
    /* utime, stime, and those of the children that have ended: 14 to 17 of proc(5), which are 12
     * to 15 after the name. */
    uint64_t ticks = 0;
    for (unsigned field = 12; field <= 15; field++)
        ticks += field_of(after_name + 1, field);
    return ticks * 1000u / (uint64_t)sysconf(_SC_CLK_TCK);
}

static uint64_t number_after(const char *text, const char *key)
{
    const char *found = strstr(text, key);
    return found ? strtoull(found + strlen(key), NULL, 10) : 0;
}

static uint64_t io_bytes_of(pid_t pid)
{
    char text[512];
    (void)read_of(pid, "io", text, sizeof(text));
    return number_after(text, "\nread_bytes: ") + number_after(text, "\nwrite_bytes: ");
}

uint64_t hf_server_call_bytes(pid_t pid)
{
    char text[512];
    (void)read_of(pid, "io", text, sizeof(text));
    return number_after(text, "\nwchar: ");
}

uint64_t hf_server_disk_bytes(const struct hf_driver_engine *engine)
{
    struct stat found;
    char path[64];
    char text[512];
    if (hf_theirs_stat(engine->user, engine->data, &found) < 0)
        return 0;
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(found.st_dev),
                   minor(found.st_dev));
    if (hf_file_text(path, text, sizeof(text)) <= 0)
        return 0;
    return (field_of(text, 3) + field_of(text, 7)) * 512u;
}

void hf_server_title(pid_t pid, char *ret, size_t size)
{
    if (read_of(pid, "cmdline", ret, size) <= 0)
        ret[0] = '\0';
}

void hf_server_progress_look(const struct hf_driver_request *request,
                             struct hf_server_progress *ret)
{
    pid_t pids[PROCESSES_MAX];
    char title[96];
    memset(ret, 0, sizeof(*ret));
    int count = hf_server_processes(request->instance, pids, PROCESSES_MAX);
    for (int i = 0; i < count; i++) {
        ret->cpu_ms += cpu_ms_of(pids[i]);
        ret->io_bytes += io_bytes_of(pids[i]);
        hf_server_title(pids[i], title, sizeof(title));
        if (strncmp(title, "postgres:", 9) == 0 && strstr(title, "startup"))
            memcpy(ret->title, title, sizeof(title));
    }
    ret->disk_bytes = hf_server_disk_bytes(&request->engine);
}

static char state_of(pid_t pid)
{
    char text[1024];
    (void)read_of(pid, "stat", text, sizeof(text));
    const char *after_name = strrchr(text, ')');
    return after_name && strlen(after_name) > 2 ? after_name[2] : '\0';
}

/* Of all its threads: how long they ran, and how long they were ready to and did not, the first two
 * numbers of schedstat, in ns (Documentation/scheduler/sched-stats.rst of Linux). A wait is counted
 * when it is over. A kernel that counts neither says 0. */
static void look_at_threads(struct hf_process_work *process)
{
    char path[64];
    char text[128];
    (void)snprintf(path, sizeof(path), "/proc/%d/task", process->pid);
    DIR *tasks = opendir(path);
    for (struct dirent *entry; tasks && (entry = readdir(tasks));) {
        pid_t task = (pid_t)strtol(entry->d_name, NULL, 10);
        if (task <= 0 || read_of(task, "schedstat", text, sizeof(text)) <= 0)
            continue;
        process->ran_us += field_of(text, 1) / 1000u;
        process->waited_us += field_of(text, 2) / 1000u;
        char state = state_of(task);
        process->ready |= state == 'R';
        process->in_kernel |= state == 'D';
    }
    if (tasks)
        (void)closedir(tasks);
}

void hf_server_process_look(pid_t pid, struct hf_process_work *ret)
{
    *ret = (struct hf_process_work){.pid = pid, .io_bytes = io_bytes_of(pid)};
    look_at_threads(ret);
}

void hf_server_work_look(const char *instance, struct hf_server_work *ret)
{
    pid_t pids[PROCESSES_MAX];
    int count = hf_server_processes(instance, pids, PROCESSES_MAX);
    ret->at_ms = hf_monotonic_ms();
    ret->count = count > 0 ? (unsigned)count : 0;
    for (unsigned i = 0; i < ret->count; i++)
        hf_server_process_look(pids[i], &ret->of[i]);
}

/* A process that was not there yet has done nothing. */
static struct hf_process_work earlier(const struct hf_server_work *look, pid_t pid)
{
    for (unsigned i = 0; i < look->count; i++) {
        if (look->of[i].pid == pid)
            return look->of[i];
    }
    return (struct hf_process_work){.pid = pid};
}

bool hf_server_works(const struct hf_server_work *before, const struct hf_server_work *now)
{
    uint64_t elapsed_us = (now->at_ms - before->at_ms) * 1000u;
    uint64_t waited_us = 0;
    for (unsigned i = 0; i < now->count; i++) {
        const struct hf_process_work *is = &now->of[i];
        struct hf_process_work was = earlier(before, is->pid);
        if (is->io_bytes > was.io_bytes)
            return true;
        if (is->waited_us > was.waited_us)
            waited_us += is->waited_us - was.waited_us;
        else if (is->ready && is->ran_us == was.ran_us)
            waited_us += elapsed_us; /* and still does */
    }
    return elapsed_us > 0 && waited_us >= elapsed_us / 2;
}

bool hf_server_is_stopped(pid_t pid)
{
    char state = pid > 0 ? state_of(pid) : 'T';
    return state == 'T' || state == 't';
}

bool hf_server_progress_made(const struct hf_server_progress *before,
                             const struct hf_server_progress *after, uint32_t elapsed_ms)
{
    uint64_t idle_ms = elapsed_ms / CPU_SHARE + 20u;
    return strcmp(before->title, after->title) != 0 || after->io_bytes > before->io_bytes ||
           after->cpu_ms > before->cpu_ms + idle_ms ||
           after->disk_bytes > before->disk_bytes + DISK_BYTES;
}
