/*
 * sentry.c - hf:sentry, a process that outlives holdfastd, and the record of suspended servers.
 *
 * The sentry reads the state of the replication connections from the kernel, and the other facts
 * from the record. It sends SIGSTOP and SIGCONT as core/replication/suspension.h decides. If the
 * server runs while no driver can notice a killed commit, the sentry notes that in the data
 * directory, so that a rejoin retains diverged data.
 *
 * The sentry exits when it has no server to watch, or when another daemon has replaced it.
 * Failure mode: the file cannot be created -> a later daemon treats a suspended server as hung.
 */
#include "daemon/modules/commit_stall/sentry.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "config/config.h"
#include "driver/engines/server/copy_unmanaged.h"

#define START_TIME_FIELD 22U /* of /proc/PID/stat */
#define RESTART_MS 1000U

struct watch {
    struct hf_sentry *sentry;
    uint64_t generation;
    char socket_path[PATH_MAX];
    struct hf_suspension of[HF_INSTANCES_MAX];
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

void hf_sentry_identify(struct hf_sentry *sentry, uint16_t i, pid_t pid,
                        const struct hf_instance_spec *spec)
{
    struct hf_sentry_server *server = &sentry->of[i];
    memcpy(sentry->evidence[i].name, spec->name, sizeof(spec->name));
    if (!pid || (pid == server->pid && server->birth))
        return;
    hf_cut(server->user, sizeof(server->user), "%s", hf_config_engine_user(&spec->engine));
    hf_cut(server->data, sizeof(server->data), "%s", spec->engine.data);
    server->birth = birth_of(pid);
    server->pid = pid;
}

static void wake(struct hf_sentry *sentry)
{
    sentry->news++;
    (void)syscall(SYS_futex, &sentry->news, FUTEX_WAKE, INT_MAX);
}

void hf_sentry_doubt(struct hf_sentry *sentry, uint16_t i, uint64_t at_ms, uint8_t unheard)
{
    struct hf_sentry_evidence *evidence = &sentry->evidence[i];
    bool is_new = evidence->doubted_ms <= evidence->confirmed_ms;
    if (at_ms <= evidence->confirmed_ms)
        return;
    evidence->unheard |= unheard;
    evidence->doubted_ms = at_ms;
    if (is_new)
        wake(sentry);
}

void hf_sentry_confirm(struct hf_sentry *sentry, uint16_t i, uint64_t sent_ms)
{
    struct hf_sentry_evidence *evidence = &sentry->evidence[i];
    evidence->confirmed_ms = sent_ms;
    if (sent_ms >= evidence->doubted_ms)
        evidence->unheard = 0;
    if (sentry->of[i].suspended)
        wake(sentry);
}

/* The process ID goes first, so that the sentry cannot resume a server that is half forgotten. */
void hf_sentry_release(struct hf_sentry *sentry, uint16_t i, bool resume)
{
    struct hf_sentry_server *server = &sentry->of[i];
    if (resume) {
        server->recorder = 0;
        server->watched = false;
        wake(sentry);
        return;
    }
    server->pid = 0;
    memset(server, 0, sizeof(*server));
    memset(&sentry->evidence[i], 0, sizeof(sentry->evidence[i]));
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

static struct hf_suspension_facts read_facts(const struct hf_sentry *sentry, uint16_t i)
{
    const struct hf_sentry_server *server = &sentry->of[i];
    const struct hf_sentry_evidence *evidence = &sentry->evidence[i];
    struct hf_suspension_facts facts = {.suspended = server->suspended,
                                        .rule = server->rule,
                                        .attended_ms = server->attended_ms,
                                        .doubted_ms = evidence->doubted_ms,
                                        .confirmed_ms = evidence->confirmed_ms,
                                        .unheard = evidence->unheard};
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        struct hf_socket link = server->links[k];
        uint8_t bit = (uint8_t)(1U << k);
        if (!(facts.rule.members & bit) || !hf_socket_refresh(&link))
            continue;
        facts.open |= bit;
        facts.retransmitting |= link.retransmits ? bit : 0;
        facts.heard |= link.silent_ms < HF_CONTACT_MS ? bit : 0;
    }
    return facts;
}

/* The record says "suspended" whenever the server may be, in case the sentry is killed here. */
static void set_suspended(struct hf_sentry_server *server, const char *name, bool suspends)
{
    pid_t pid = server->pid;
    if (pid <= 0 || server->suspended == suspends)
        return;
    server->suspended = true;
    bool sent = kill(pid, suspends ? SIGSTOP : SIGCONT) == 0;
    server->suspended = sent && suspends;
    if (sent && suspends)
        hf_log_warning("%s: neither the replicas nor the cluster respond; the server is suspended, "
                       "so that KILL cannot acknowledge waiting commits",
                       name);
    else if (sent)
        hf_log("%s: the server is resumed", name);
}

bool hf_sentry_poll(struct hf_sentry *sentry, uint16_t i, struct hf_suspension *suspension,
                    uint64_t now_ms)
{
    struct hf_sentry_server *server = &sentry->of[i];
    if ((!server->watched && !server->suspended) || !server->birth ||
        birth_of(server->pid) != server->birth) {
        if (suspension->attended_ms || suspension->suspended_ms)
            *suspension = (struct hf_suspension){0};
        return false;
    }
    check_recorder(server);
    struct hf_suspension_facts facts = read_facts(sentry, i);
    set_suspended(server, sentry->evidence[i].name,
                  hf_suspension_review(suspension, &facts, now_ms) && server->watched);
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
        const struct timespec poll = {.tv_nsec = HF_SENTRY_POLL_MS * 1000000L};
        uint32_t news = watch->sentry->news;
        needed = false;
        watch->sentry->sentry_ms = hf_monotonic_ms();
        for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
            needed |= hf_sentry_poll(watch->sentry, i, &watch->of[i], watch->sentry->sentry_ms);
        (void)syscall(SYS_futex, &watch->sentry->news, FUTEX_WAIT, news, &poll);
    }
    return 0;
}

void hf_sentry_keep(struct hf_sentry *sentry, const struct hf_host *host, bool replace)
{
    uint64_t polled_ms = sentry->sentry_ms;
    uint64_t now_ms = hf_monotonic_ms();
    if (!replace && now_ms - polled_ms < RESTART_MS)
        return;
    static struct watch watch; /* only the child writes to `of` */
    watch.sentry = sentry;
    watch.generation = ++sentry->generation;
    const struct hf_child_spec spec = {
        .run = run, .user = &watch, .name = "hf:sentry", .flags = HF_CHILD_DETACH};
    struct hf_child child;
    (void)snprintf(watch.socket_path, sizeof(watch.socket_path), "%s", host->socket_path);
    sentry->sentry_ms = now_ms;
    int rc = hf_child_spawn(&spec, &child);
    if (rc < 0)
        hf_log_warning("cannot start hf:sentry: %s", strerror(-rc));
}
