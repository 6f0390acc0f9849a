#include "driver/ship/freeze.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/compat.h"
#include "driver/process/cgroup.h"

static bool is_frozen(int events)
{
    char text[128];
    ssize_t n = pread(events, text, sizeof(text) - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    return strstr(text, "frozen 1") != NULL;
}

static bool wait_for(int fd, short what, uint64_t until_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = what}, 1, hf_left_ms(until_ms)) > 0;
}

static void tell(int result)
{
    (void)send(HF_CHILD_FD, &result, sizeof(result), MSG_NOSIGNAL);
}

/* The kernel tells of a cgroup's events at most every 10 ms, and late: so it is also asked. */
static int hold(int events, uint32_t deadline_ms)
{
    char word;
    uint64_t began_ms = hf_monotonic_ms(), until_ms = began_ms + deadline_ms;
    while (!is_frozen(events)) {
        if (hf_monotonic_ms() >= until_ms)
            return -ETIMEDOUT;
        (void)wait_for(events, POLLPRI, hf_monotonic_ms() + 1);
    }
    tell(0);
    if (!wait_for(HF_CHILD_FD, POLLIN, until_ms) || read(HF_CHILD_FD, &word, 1) != 1)
        return -ETIMEDOUT;
    return is_frozen(events) ? (int)(hf_monotonic_ms() - began_ms) : -ETIMEDOUT;
}

static int guard_it(const char *instance, uint32_t deadline_ms)
{
    char word;
    int freeze = hf_cgroup_open(instance, "cgroup.freeze", O_WRONLY);
    int events = hf_cgroup_open(instance, "cgroup.events", O_RDONLY);
    if (read(HF_CHILD_FD, &word, 1) != 1 || freeze < 0 || events < 0)
        return freeze < 0 ? freeze : -ENOENT;
    if (write(freeze, "1", 1) != 1)
        return -errno;
    int r = hold(events, deadline_ms);
    return write(freeze, "0", 1) == 1 ? r : -errno;
}

struct guard {
    const char *instance;
    uint32_t deadline_ms;
};

static int run_guard(void *user, int fd)
{
    const struct guard *guard = user;
    sigset_t all;
    (void)fd;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    (void)hf_close_range(STDIN_FILENO, STDERR_FILENO, 0);
    tell(guard_it(guard->instance, guard->deadline_ms));
    return 0;
}

/* In its own session, the guard survives when the job is killed. */
int hf_freeze_guard(const char *instance, uint32_t deadline_ms)
{
    struct guard guard = {instance, deadline_ms};
    const struct hf_child_spec spec = {
        .run = run_guard, .user = &guard, .fd = HF_CHILD_PACKETS, .flags = HF_CHILD_SESSION};
    struct hf_child child;
    int r = hf_child_spawn(&spec, &child);
    return r < 0 ? r : child.fd;
}

/* A guard that has ended has left its answer. */
static int ask(int guard)
{
    int result = 0;
    (void)send(guard, "", 1, MSG_NOSIGNAL);
    return read(guard, &result, sizeof(result)) == sizeof(result) ? result : -ETIMEDOUT;
}

int hf_freeze(int guard)
{
    return ask(guard);
}

int hf_thaw(int guard)
{
    return ask(guard);
}

void hf_thaw_anyway(const char *instance)
{
    int freeze = hf_cgroup_open(instance, "cgroup.freeze", O_WRONLY);
    if (freeze < 0)
        return;
    if (write(freeze, "0", 1) < 0) {
        /* the group has gone meanwhile */
    }
    (void)close(freeze);
}
