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

int hf_freeze_guard(const char *instance, uint32_t deadline_ms)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    pid_t pid = fork();
    if (pid == 0) {
        sigset_t all;
        (void)sigfillset(&all);
        (void)sigprocmask(SIG_BLOCK, &all, NULL);
        (void)setsid(); /* whoever kills the job leaves it */
        if (hf_child_keep(ends[1]) == 0) {
            (void)close_range(STDIN_FILENO, STDERR_FILENO, 0);
            tell(guard_it(instance, deadline_ms));
        }
        _exit(0);
    }
    int r = pid < 0 ? -errno : ends[0];
    (void)close(ends[1]);
    if (pid < 0)
        (void)close(ends[0]);
    return r;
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
