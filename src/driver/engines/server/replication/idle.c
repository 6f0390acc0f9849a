/*
 * idle.c - watches a server's log directory with inotify(7).
 *
 * A watch ends with its first event, so a busy server causes one event in each HF_IDLE_MS.
 * Failure mode: the directory cannot be watched -> the server never counts as idle.
 */
#include "driver/engines/server/replication/idle.h"

#include <poll.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/engines/server/replication/observer.h"
#include "driver/process/renewal.h"

/* Runs as the engine's user. */
static int add_watch(void *argument)
{
    const struct hf_idle *idle = argument;
    return inotify_add_watch(idle->fd, idle->directory.text, IN_MODIFY | IN_ONESHOT | IN_ONLYDIR);
}

static bool watch(struct hf_idle *idle)
{
    char events[4096];
    if (!idle->is_open)
        idle->fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    idle->is_open = idle->fd >= 0;
    if (!idle->is_open)
        return false;
    while (read(idle->fd, events, sizeof(events)) > 0) {
    }
    return hf_theirs_do(idle->user, add_watch, idle) >= 0;
}

static bool is_idle(struct hf_idle *idle)
{
    if (hf_monotonic_ms() < idle->since_ms + HF_IDLE_MS)
        return false;
    if (idle->watches && hf_file_wait(idle->fd, POLLIN, 0) == 0)
        return true;
    idle->watches = watch(idle);
    idle->since_ms = hf_monotonic_ms();
    return false;
}

bool hf_idle_sleep(struct hf_idle *idle, uint64_t soon_ms, uint64_t late_ms)
{
    bool rests = late_ms > soon_ms && idle->directory.text[0] && is_idle(idle);
    struct pollfd events[] = {{.fd = idle->fd, .events = POLLIN},
                              {.fd = hf_observer_unlinked_fd(), .events = POLLIN},
                              {.fd = hf_renewal_fd(), .events = POLLIN}};
    if (rests)
        (void)poll(events, 3, hf_left_ms(late_ms));
    (void)hf_file_wait(hf_renewal_fd(), POLLIN, soon_ms);
    return rests;
}

void hf_idle_close(struct hf_idle *idle)
{
    if (idle->is_open)
        (void)close(idle->fd);
    idle->is_open = idle->watches = false;
}
