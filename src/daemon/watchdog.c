/*
 * watchdog.c - the watchdog of this node, with the time that the configuration says.
 *
 * Happy path: it is fed once a second while the core keeps its promises. Each feeding of a member
 * promises the others: a member still after quorum_loss_stop, or serving nothing, or reset after
 * the watchdog's time more. That outlives the daemon, in a file that goes with the computer's
 * memory. Opening a watchdog feeds it, so the next daemon sets it to the time that is left.
 * Failure modes: no such file, or a watchdog that cannot do that time -> the whole time anew.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "daemon/daemon.h"
#include "driver/process/process.h"

#define PROMISE "/run/holdfast/.promise"
#define LATE_MS 2000u /* a watchdog that was to fire has by then */

/* Returns when the watchdog is to have reset this node; 0 = nothing was promised. */
static uint64_t read_promise(uint64_t *ret_promised_ms)
{
    char text[64];
    uint64_t promised_ms, reset_ms;
    if (hf_file_text(PROMISE, text, sizeof(text)) <= 0 ||
        sscanf(text, "%" SCNu64 " %" SCNu64, &promised_ms, &reset_ms) != 2)
        return 0;
    *ret_promised_ms = promised_ms;
    return reset_ms;
}

/* Always of one length, so that it is written in place. */
static void write_promise(uint64_t promised_ms, uint64_t reset_ms)
{
    int fd = open(PROMISE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    if (dprintf(fd, "%020" PRIu64 " %020" PRIu64 "\n", promised_ms, reset_ms) < 0)
        (void)unlink(PROMISE);
    (void)close(fd);
}

void hf_daemon_watchdog_open(struct hf_daemon *daemon, const char *path)
{
    daemon->watchdog = HF_WATCHDOG_NONE;
    daemon->watchdog_asked_s = UINT_MAX;
    uint64_t reset_ms = *path ? read_promise(&daemon->promised_ms) : 0, now_ms = hf_boottime_ms();
    uint64_t left_s = reset_ms > now_ms ? (reset_ms - now_ms) / 1000 : 0;
    if (reset_ms && !left_s && now_ms < reset_ms + LATE_MS)
        hf_process_sleep(hf_monotonic_ms() + reset_ms + LATE_MS - now_ms);
    int rc = *path ? hf_watchdog_open(&daemon->watchdog, path, HF_WATCHDOG_FIRST_S) : -ENOENT;
    if (rc == 0 && left_s && left_s < HF_WATCHDOG_FIRST_S)
        (void)hf_watchdog_set(&daemon->watchdog, (unsigned)left_s);
    if (rc < 0)
        hf_log("no watchdog guards this node (%s: %s): a node that cannot stop an instance in "
               "time is then cut off by reservations only",
               *path ? path : "none configured", uv_strerror(rc));
}

int hf_daemon_watchdog_close(struct hf_daemon *daemon)
{
    int rc = hf_watchdog_disarm(&daemon->watchdog);
    if (rc == 0)
        (void)unlink(PROMISE);
    return rc;
}

void hf_daemon_watchdog_starting(struct hf_daemon *daemon)
{
    if (!daemon->promised_ms || hf_boottime_ms() <= daemon->promised_ms)
        (void)hf_watchdog_pet(&daemon->watchdog);
}

/* The watchdog's time is part of the configuration: the other nodes count on it. */
static void follow(struct hf_daemon *daemon, const struct hf_cluster_spec *cluster)
{
    unsigned wanted = (cluster->watchdog_ms + 999) / 1000;
    if (daemon->watchdog.fd < 0 || !cluster->public_subnet[0] || wanted == daemon->watchdog_asked_s)
        return;
    int rc = wanted ? hf_watchdog_set(&daemon->watchdog, wanted) : hf_daemon_watchdog_close(daemon);
    if (rc < 0)
        hf_log("the watchdog cannot be set to %u s: %s; it stays at %u s", wanted, uv_strerror(rc),
               daemon->watchdog.timeout_s);
    else if (wanted && wanted != daemon->watchdog.timeout_s)
        hf_log("the watchdog cannot do %u s: it has %u s", wanted, daemon->watchdog.timeout_s);
    daemon->watchdog_asked_s = wanted;
    hf_notes_news(daemon->notes);
}

static void promise(struct hf_daemon *daemon, const struct hf_cluster_spec *cluster,
                    uint64_t now_ms)
{
    uint64_t promise_ms = hf_core_promise_ms(daemon->core, now_ms);
    if (daemon->watchdog.fd < 0 || !cluster->public_subnet[0])
        return;
    if (promise_ms)
        write_promise(promise_ms, promise_ms + daemon->watchdog.timeout_s * UINT64_C(1000));
    else if (!hf_daemon_holds_anything(daemon))
        (void)unlink(PROMISE);
}

void hf_daemon_watchdog_feed(struct hf_daemon *daemon)
{
    const struct hf_cluster_spec *cluster = &hf_core_state(daemon->core)->spec.cluster;
    uint64_t now_ms = hf_boottime_ms();
    if (hf_core_may_feed_watchdog(daemon->core, now_ms, daemon->promised_ms)) {
        follow(daemon, cluster);
        (void)hf_watchdog_pet(&daemon->watchdog);
        promise(daemon, cluster, now_ms);
        hf_last_end_fed(daemon->last_end);
    } else if (hf_core_may_feed_watchdog(daemon->core, now_ms, 0)) {
        hf_log("holdfastd was away for long: the watchdog is fed again when this node is a member, "
               "or serves nothing");
    } else {
        hf_log("an instance that must be stopped still runs: the watchdog will reset this node");
        hf_last_end_unfed(daemon->last_end, "an instance could not be stopped");
    }
}
