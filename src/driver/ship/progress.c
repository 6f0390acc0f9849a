/* progress.c - the monitor of a job, which shares the current stage with it in memory. */
#include "driver/ship/progress.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/advance.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "driver/ship/ship.h"

#define POLL_MS 2000U
#define IO_BYTES 16384U /* in one poll; more than a job that only waits */
#define WALK_SHARE 20U  /* measuring a directory takes at most a twentieth of the time */

struct hf_ship_stage {
    _Atomic uint64_t number, done, total, work;
    _Atomic pid_t reader;
    char what[HF_ERROR_TEXT_MAX], directory[PATH_MAX];
};

struct samples {
    struct hf_advance advance;
    uint64_t number, io_bytes, walk_ms;
};

static struct hf_ship_stage *stage;

void hf_ship_stage(const char *what, uint64_t total_bytes, const char *directory)
{
    if (!stage)
        return;
    hf_cut(stage->what, sizeof(stage->what), "%s", what);
    hf_cut(stage->directory, sizeof(stage->directory), "%s", directory ? directory : "");
    stage->reader = 0;
    stage->done = 0;
    stage->total = total_bytes;
    stage->number++;
}

void hf_ship_stage_add(uint64_t bytes)
{
    if (stage)
        stage->done += bytes;
}

void hf_ship_stage_left(uint64_t bytes)
{
    if (!stage)
        return;
    if (bytes > stage->total)
        stage->total = bytes;
    stage->done = stage->total - bytes;
}

void hf_ship_stage_reader(pid_t pid)
{
    if (stage)
        stage->reader = pid;
}

void hf_ship_note_work(uint64_t bytes)
{
    if (stage)
        stage->work += bytes;
}

static uint64_t io_of(pid_t pid, const char *key)
{
    char text[512] = "";
    (void)hf_file_text(hf_ship_path("/proc/%d/io", pid).text, text, sizeof(text));
    const char *found = strstr(text, key);
    return found ? strtoull(found + strlen(key), NULL, 10) : 0;
}

/* The kernel adds the counters of a process that has ended to those of its parent. */
static uint64_t io_of_group(void)
{
    json_auto_t *names = hf_ship_names(NULL, "/proc");
    uint64_t bytes = 0;
    for (size_t n = 0; n < json_array_size(names); n++) {
        pid_t pid = (pid_t)strtol(json_string_value(json_array_get(names, n)), NULL, 10);
        if (pid > 0 && pid != getpid() && getpgid(pid) == getpgrp())
            bytes += io_of(pid, "wchar:") + io_of(pid, "read_bytes:");
    }
    return bytes;
}

static uint64_t measure(struct samples *samples)
{
    uint64_t began_ms = hf_monotonic_ms();
    uint64_t done = stage->reader > 0 ? io_of(stage->reader, "rchar:") : stage->done;
    if (stage->directory[0] && began_ms >= samples->walk_ms) {
        done = hf_ship_size(hf_ship_path("%s", stage->directory).text);
        samples->walk_ms = began_ms + WALK_SHARE * (hf_monotonic_ms() - began_ms);
    }
    return done > samples->advance.done ? done : samples->advance.done;
}

static bool has_advanced(struct samples *samples)
{
    uint64_t io_bytes = io_of_group() + stage->work;
    bool advanced = io_bytes >= samples->io_bytes + IO_BYTES;
    if (samples->number != stage->number) {
        *samples = (struct samples){.number = stage->number};
        advanced = true;
    }
    samples->io_bytes = io_bytes;
    uint64_t done = measure(samples);
    advanced |= done != samples->advance.done;
    hf_advance_note(&samples->advance, done, stage->total, hf_monotonic_ms());
    return advanced;
}

static void report(const struct hf_ship_monitor *monitor, const struct samples *samples)
{
    char amount[96] = "";
    if (samples->advance.done && stage->what[0])
        hf_advance_text(&samples->advance, amount, sizeof(amount));
    struct hf_ship_path text = hf_ship_path("%s%s%s", stage->what, amount[0] ? ": " : "", amount);
    monitor->report(monitor->user, samples->number ? text.text : NULL);
}

/* A job that has changed its user cannot signal this process, so it closes fd instead. */
static int run_monitor(void *user, int fd)
{
    const struct hf_ship_monitor *monitor = user;
    struct samples samples = {0};
    uint64_t moved_ms = hf_monotonic_ms();
    while (hf_child_poll(fd, hf_monotonic_ms() + POLL_MS) == -ETIMEDOUT &&
           getppid() == monitor->job) {
        if (has_advanced(&samples)) {
            if (monitor->outer)
                monitor->outer->work += IO_BYTES;
            report(monitor, &samples);
            moved_ms = hf_monotonic_ms();
        } else if (monitor->stall_ms && !hf_left_ms(moved_ms + monitor->stall_ms)) {
            return kill(getpgrp() == monitor->job ? -monitor->job : monitor->job, SIGKILL) < 0;
        }
    }
    return 0;
}

void hf_ship_monitor_start(struct hf_ship_monitor *monitor)
{
    const struct hf_child_spec spec = {
        .run = run_monitor, .user = monitor, .name = "hf:progress", .fd = HF_CHILD_STREAM};
    void *shared =
        mmap(NULL, sizeof(*stage), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    monitor->outer = stage;
    monitor->job = getpid();
    stage = shared == MAP_FAILED ? NULL : shared;
    if (stage)
        (void)hf_child_spawn(&spec, &monitor->child);
}

void hf_ship_monitor_stop(struct hf_ship_monitor *monitor)
{
    if (monitor->child.pid) {
        (void)shutdown(monitor->child.fd, SHUT_RDWR);
        hf_ship_close(&monitor->child.fd);
        (void)hf_child_wait(&monitor->child, HF_CHILD_FOREVER);
    }
    if (stage)
        (void)munmap(stage, sizeof(*stage));
    stage = monitor->outer;
}
