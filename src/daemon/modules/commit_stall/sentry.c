/*
 * sentry.c - hf:sentry, a process that outlives holdfastd, and the record of suspended servers.
 *
 * While holdfastd is hung, gone or not a member, the sentry suspends a primary whose replication
 * connection retransmits. It resumes the server if that same connection recovers, because a
 * promotion would have closed it. Any other decision is left to holdfastd.
 *
 * The sentry exits when it has no connection to watch, or when another daemon has replaced it.
 * Failure mode: the file cannot be created -> a later daemon treats a suspended server as hung.
 */
#include "daemon/modules/commit_stall/sentry.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/process/process.h"

#define UNATTENDED_MS 400U
#define RESTART_MS 1000U

struct watch {
    struct hf_sentry *sentry;
    uint64_t generation;
    char socket_path[PATH_MAX];
    bool retransmits[HF_INSTANCES_MAX];
};

struct hf_sentry *hf_sentry_open(const struct hf_host *host)
{
    char path[PATH_MAX];
    struct hf_sentry *sentry = MAP_FAILED;
    (void)snprintf(path, sizeof(path), "%s.sentry", host->socket_path);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd >= 0 && posix_fallocate(fd, 0, sizeof(*sentry)) == 0)
        sentry = mmap(NULL, sizeof(*sentry), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (fd >= 0)
        (void)close(fd);
    if (sentry == MAP_FAILED)
        sentry =
            mmap(NULL, sizeof(*sentry), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (sentry == MAP_FAILED)
        return NULL;
    sentry->exited = false;
    return sentry;
}

void hf_sentry_close(struct hf_sentry *sentry)
{
    if (!sentry)
        return;
    sentry->exited = true;
    (void)munmap(sentry, sizeof(*sentry));
}

/* The flag is set again after the signal, in case the other process has just cleared it. */
bool hf_sentry_suspend(struct hf_sentry_server *server)
{
    pid_t pid = server->pid;
    if (pid <= 0 || atomic_exchange(&server->suspended, true))
        return false;
    bool sent = kill(pid, SIGSTOP) == 0;
    server->suspended = sent;
    return sent;
}

bool hf_sentry_resume(struct hf_sentry_server *server)
{
    pid_t pid = server->pid;
    return atomic_exchange(&server->suspended, false) && pid > 0 && kill(pid, SIGCONT) == 0;
}

/* Returns whether the server still needs the sentry. An established connection also shows that its
 * process ID has not been reused. */
static bool check(struct hf_sentry_server *server, bool *retransmits)
{
    struct hf_socket link = server->link;
    bool before = *retransmits;
    *retransmits = false;
    if (!link.family || hf_monotonic_ms() < server->attended_ms + UNATTENDED_MS)
        return link.family != 0;
    if (!hf_socket_refresh(&link))
        return false;
    *retransmits = link.retransmits;
    if (link.retransmits && hf_sentry_suspend(server))
        hf_log_warning("neither the replica nor holdfastd responds; server process %d is "
                       "suspended, so that KILL cannot acknowledge waiting commits",
                       (int)server->pid);
    else if (before && !link.retransmits && hf_sentry_resume(server))
        hf_log("the replica responds again; server process %d is resumed", (int)server->pid);
    return true;
}

/* After a downgrade, the daemon would never resume a server. */
static bool is_replaced(const struct watch *watch)
{
    struct stat file;
    return watch->sentry->generation != watch->generation ||
           (watch->sentry->exited && stat(watch->socket_path, &file) == 0 && watch->sentry->exited);
}

static int run(void *user, int fd)
{
    struct watch *watch = user;
    (void)fd;
    for (bool needed = true; needed && !is_replaced(watch);) {
        needed = false;
        watch->sentry->sentry_ms = hf_monotonic_ms();
        for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
            needed |= check(&watch->sentry->of[i], &watch->retransmits[i]);
        hf_process_sleep(hf_monotonic_ms() + HF_SENTRY_POLL_MS);
    }
    return 0;
}

void hf_sentry_keep(struct hf_sentry *sentry, const struct hf_host *host, bool replace)
{
    uint64_t polled_ms = sentry->sentry_ms;
    uint64_t now_ms = hf_monotonic_ms();
    if (!replace && now_ms - polled_ms < RESTART_MS)
        return;
    struct watch watch = {.sentry = sentry, .generation = ++sentry->generation};
    const struct hf_child_spec spec = {
        .run = run, .user = &watch, .name = "hf:sentry", .flags = HF_CHILD_DETACH};
    struct hf_child child;
    (void)snprintf(watch.socket_path, sizeof(watch.socket_path), "%s", host->socket_path);
    sentry->sentry_ms = now_ms;
    int rc = hf_child_spawn(&spec, &child);
    if (rc < 0)
        hf_log_warning("cannot start hf:sentry: %s", strerror(-rc));
}
