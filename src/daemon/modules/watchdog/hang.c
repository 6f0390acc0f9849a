#include "daemon/modules/watchdog/hang.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "daemon/module/module.h"

/* The monitor counts its own timeouts, so a pause of the whole host counts as only one. */
#define POLL_MS 1250
#define MISSES_MAX 4

static int monitor(void *user, int fd)
{
    const pid_t daemon = *(const pid_t *)user;
    struct pollfd peer = {.fd = fd, .events = POLLIN};
    for (int misses = 0; misses < MISSES_MAX;) {
        char beat = 0;
        int ready = poll(&peer, 1, POLL_MS);
        if (ready > 0 && recv(fd, &beat, 1, 0) <= 0)
            return 0;
        misses = ready ? 0 : misses + 1;
    }
    if (getppid() == daemon && kill(daemon, SIGKILL) == 0)
        hf_log_error("holdfastd did not respond for %d s and was killed; its restart adopts the "
                     "database servers, unless the cluster has given them up",
                     POLL_MS * MISSES_MAX / 1000);
    return 0;
}

static int start(void)
{
    pid_t daemon = getpid();
    const struct hf_child_spec spec = {
        .run = monitor, .user = &daemon, .name = "hf:hang", .fd = HF_CHILD_PACKETS};
    struct hf_child child;
    int rc = hf_child_spawn(&spec, &child);
    return rc < 0 ? rc : child.fd;
}

void hf_hang_monitor_update(int *fd, bool wanted)
{
    if (*fd < 0) {
        *fd = wanted ? start() : -1;
    } else if (!wanted || (send(*fd, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 && errno != EAGAIN)) {
        (void)close(*fd);
        *fd = -1;
    }
}
