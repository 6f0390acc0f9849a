/*
 * sentry.c - hf:sentry, a process that outlives holdfastd, and the record of suspended servers.
 *
 * While holdfastd is hung, gone or not a member, the sentry suspends a primary that cannot meet its
 * commit rule, because replication connections retransmit, or have closed and were not replaced. It
 * resumes the server if enough of the same connections recover, because a promotion would have
 * closed one of them. Any other decision is left to
 * holdfastd. If the server runs while no driver can notice a killed commit, the sentry records that
 * in the data directory, so that a rejoin retains diverged data.
 *
 * The sentry exits when it has no server to watch, or when another daemon has replaced it.
 * Failure mode: the file cannot be created -> a later daemon treats a suspended server as hung.
 */
#include "daemon/modules/commit_stall/sentry.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "config/config.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/process/process.h"

#define UNATTENDED_MS 400U
#define RECONNECT_MS 500U    /* for a holdfastd without quorum to report a new connection */
#define START_TIME_FIELD 22U /* of /proc/PID/stat */
#define RESTART_MS 1000U

struct watch {
    struct hf_sentry *sentry;
    uint64_t generation;
    char socket_path[PATH_MAX];
    struct hf_sentry_polls polls[HF_INSTANCES_MAX];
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

/* The start time of a process, or 0 if it is gone. */
static uint64_t birth_of(pid_t pid)
{
    char path[32], text[1024];
    hf_cut(path, sizeof(path), "/proc/%d/stat", (int)pid);
    const char *at = hf_file_text(path, text, sizeof(text)) < 0 ? NULL : strrchr(text, ')');
    for (unsigned field = 2; at && field < START_TIME_FIELD; field++)
        at = strchr(at + 1, ' ');
    return at ? strtoull(at, NULL, 10) : 0;
}

void hf_sentry_identify(struct hf_sentry_server *server, pid_t pid,
                        const struct hf_instance_spec *spec)
{
    if (!pid || (pid == server->pid && server->birth))
        return;
    hf_cut(server->user, sizeof(server->user), "%s", hf_config_engine_user(&spec->engine));
    hf_cut(server->data, sizeof(server->data), "%s", spec->engine.data);
    server->birth = birth_of(pid);
    server->pid = pid;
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

static int write_record(void *user, int fd)
{
    const struct hf_sentry_server *server = user;
    struct hf_driver_request request = {0};
    struct hf_error error;
    (void)fd;
    memcpy(request.engine.user, server->user, sizeof(server->user));
    memcpy(request.engine.data, server->data, sizeof(server->data));
    if (!hf_unmanaged_read(&request).cause[0] &&
        hf_unmanaged_record(&request, HF_UNMANAGED_UNWATCHED, &error) < 0)
        hf_log_warning("%s", error.text);
    return 0;
}

/* The driver dies with holdfastd, but continues while holdfastd hangs. A child writes the record,
 * because the disk can block. */
static void check_recorder(struct hf_sentry_server *server)
{
    const struct hf_child_spec spec = {
        .run = write_record, .user = server, .name = "hf:record", .flags = HF_CHILD_DETACH};
    struct hf_child child;
    pid_t recorder = server->recorder;
    if (recorder && !server->suspended && kill(recorder, 0) < 0 &&
        hf_child_spawn(&spec, &child) == 0)
        (void)atomic_compare_exchange_strong(&server->recorder, &recorder, 0);
}

/* A pause of the host stops holdfastd too, so it must also have missed enough polls. */
static bool is_unattended(const struct hf_sentry_server *server, struct hf_sentry_polls *polls,
                          uint64_t now_ms)
{
    uint64_t attended_ms = server->attended_ms;
    if (attended_ms != polls->attended_ms && polls->attended_ms)
        polls->grace = UNATTENDED_MS / HF_SENTRY_POLL_MS;
    else if (polls->grace)
        polls->grace--;
    polls->attended_ms = attended_ms;
    return !polls->grace && now_ms >= attended_ms + UNATTENDED_MS;
}

/* Sets of awaited replicas, by the state of their connections. */
struct links {
    uint8_t delivering, retransmitting;
    uint8_t reconnecting; /* closed only just now */
};

static struct links read_links(struct hf_sentry_server *server, uint8_t awaited, uint64_t now_ms)
{
    struct links links = {0};
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        struct hf_socket link = server->links[k];
        uint8_t bit = (uint8_t)(1U << k);
        if (!(awaited & bit)) {
            server->closed_ms[k] = 0;
        } else if (hf_socket_refresh(&link)) {
            server->closed_ms[k] = 0;
            *(link.retransmits ? &links.retransmitting : &links.delivering) |= bit;
        } else {
            server->closed_ms[k] = server->closed_ms[k] ? server->closed_ms[k] : now_ms;
            links.reconnecting |= now_ms < server->closed_ms[k] + RECONNECT_MS ? bit : 0;
        }
    }
    return links;
}

bool hf_sentry_poll(struct hf_sentry_server *server, struct hf_sentry_polls *polls, uint64_t now_ms)
{
    struct hf_commit_rule rule = server->rule;
    uint8_t retransmitted = polls->retransmitting;
    polls->retransmitting = 0;
    if (!server->watched || !server->birth || birth_of(server->pid) != server->birth) {
        memset(server->closed_ms, 0, sizeof(server->closed_ms));
        return false;
    }
    check_recorder(server);
    bool unattended = is_unattended(server, polls, now_ms);
    struct links links = read_links(server, rule.members, now_ms);
    if (!unattended)
        return true;
    polls->retransmitting = links.retransmitting;
    bool lost = !hf_rule_is_met(rule, links.delivering | links.reconnecting);
    bool recovered = retransmitted & links.delivering && hf_rule_is_met(rule, links.delivering);
    if (lost && hf_sentry_suspend(server))
        hf_log_warning("neither the replicas nor holdfastd respond; server process %d is "
                       "suspended, so that KILL cannot acknowledge waiting commits",
                       (int)server->pid);
    else if (recovered && hf_sentry_resume(server))
        hf_log("a replica responds again; server process %d is resumed", (int)server->pid);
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
            needed |= hf_sentry_poll(&watch->sentry->of[i], &watch->polls[i], hf_monotonic_ms());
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
