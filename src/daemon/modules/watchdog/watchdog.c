/*
 * watchdog.c - feeds the watchdog once a second while the core allows it.
 *
 * Each feed by a member is a promise to the other nodes: after quorum_loss_stop, this node is still
 * a member, runs nothing, or is reset within the watchdog timeout. The promise is saved in /run.
 * Opening the device feeds it, so the next daemon sets the timeout to the remaining time. It uses
 * the full timeout if the file is missing or the device rejects that value. A node whose instances
 * are all in failsafe mode also renews its promise.
 *
 * Version 0.1.0 feeds the watchdog without updating the file. To detect that, a clean exit replaces
 * the control socket with a dangling symlink. The promise is void if the link is gone.
 */
#include "daemon/modules/watchdog/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/watchdog/hang.h"
#include "daemon/modules/watchdog/internal.h"
#include "driver/process/process.h"

#define PROMISE "/run/holdfast/.promise"
#define LATE_MS 2000u /* allowance for a watchdog that fires late */

struct promise {
    uint64_t promised_ms, reset_ms; /* reset_ms: deadline of the reset; 0 = none */
    unsigned linked;
};

/* Not module state: the device is opened before the core and the modules exist. */
static struct hf_watchdog device;
static unsigned configured_s; /* UINT_MAX = not yet known */
static uint64_t inherited_ms; /* the previous daemon's promise (hf_core_promise_ms), or 0 */

/* An instance that has not been inspected yet counts too. A replica on a local disk does not. */
static bool holds_anything(struct hf_host *host)
{
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_local_view view;
        hf_core_local_view(host->core, i, &view);
        bool unknown = hf_core_state(host->core)->spec.instances[i].name[0] && !view.inspected;
        if ((view.engine_up || view.mounted || unknown) && !view.replica)
            return true;
    }
    return false;
}

static struct promise read_promise(void)
{
    char text[64];
    struct promise promise = {0};
    if (hf_file_text(PROMISE, text, sizeof(text)) <= 0 ||
        /* NOLINTNEXTLINE(cert-err34-c): holdfastd wrote these numbers */
        sscanf(text, "%" SCNu64 " %" SCNu64 " %u", &promise.promised_ms, &promise.reset_ms,
               &promise.linked) < 2)
        return (struct promise){0};
    return promise;
}

/* The length is fixed, so the file can be overwritten in place. */
static void write_promise(uint64_t promised_ms, uint64_t reset_ms, bool linked)
{
    int fd = open(PROMISE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    if (dprintf(fd, "%020" PRIu64 " %020" PRIu64 " %d\n", promised_ms, reset_ms, linked) < 0)
        (void)unlink(PROMISE);
    (void)close(fd);
}

/* Clears `linked`, because this daemon's socket will replace the link. */
static struct promise take_over_promise(const char *socket_path)
{
    struct promise promise = read_promise();
    char target[2];
    if (!promise.linked)
        return promise;
    if (readlink(socket_path, target, sizeof(target)) < 0) {
        hf_log("a different holdfastd version used the watchdog last; using the full watchdog "
               "timeout");
        (void)unlink(PROMISE);
        return (struct promise){0};
    }
    write_promise(promise.promised_ms, promise.reset_ms, false);
    return promise;
}

static void on_close(struct hf_host *host)
{
    struct hf_last_boot *last = HF_STATE(host, watchdog);
    struct promise promise = device.fd < 0 ? (struct promise){0} : read_promise();
    if (promise.reset_ms && symlink(".no-daemon", host->socket_path) == 0)
        write_promise(promise.promised_ms, promise.reset_ms, true);
    hf_last_boot_close(last);
    hf_hang_monitor_update(&last->hang, false);
}

const struct hf_watchdog *hf_watchdog_begin(struct hf_host *host, const char *path)
{
    device = HF_WATCHDOG_NONE;
    configured_s = UINT_MAX;
    struct promise promise = *path ? take_over_promise(host->socket_path) : (struct promise){0};
    uint64_t reset_ms = promise.reset_ms, now_ms = hf_boottime_ms();
    inherited_ms = promise.promised_ms;
    uint64_t left_s = reset_ms > now_ms ? (reset_ms - now_ms) / 1000 : 0;
    if (reset_ms && !left_s && now_ms < reset_ms + LATE_MS)
        hf_process_sleep(hf_monotonic_ms() + reset_ms + LATE_MS - now_ms);
    int rc = *path ? hf_watchdog_open(&device, path, HF_WATCHDOG_FIRST_S) : -ENOENT;
    if (rc == 0 && left_s && left_s < HF_WATCHDOG_FIRST_S)
        (void)hf_watchdog_set(&device, (unsigned)left_s);
    if (rc < 0)
        hf_log_warning(
            "no watchdog is available (%s: %s); this node cannot reset itself if it fails to "
            "stop an instance in time",
            *path ? path : "none configured", uv_strerror(rc));
    return &device;
}

static int disarm(void)
{
    int rc = hf_watchdog_disarm(&device);
    if (rc == 0)
        (void)unlink(PROMISE);
    return rc;
}

void hf_watchdog_starting(void)
{
    if (!inherited_ms || hf_boottime_ms() <= inherited_ms)
        (void)hf_watchdog_pet(&device);
}

/* Applies the configured timeout, which the other nodes rely on. */
static void update_timeout(struct hf_host *host, const struct hf_cluster_spec *cluster)
{
    unsigned wanted = (cluster->watchdog_ms + 999) / 1000;
    if (device.fd < 0 || !hf_spec_is_configured(cluster) || wanted == configured_s)
        return;
    int rc = wanted ? hf_watchdog_set(&device, wanted) : disarm();
    if (rc < 0)
        hf_log_warning("cannot set the watchdog timeout to %u s: %s; it remains %u s", wanted,
                       uv_strerror(rc), device.timeout_s);
    else if (wanted && wanted != device.timeout_s)
        hf_log_warning("the watchdog does not support a timeout of %u s; using %u s", wanted,
                       device.timeout_s);
    configured_s = wanted;
    hf_report_changed(host);
}

static void renew_promise(struct hf_host *host, const struct hf_cluster_spec *cluster,
                          uint64_t now_ms)
{
    uint64_t promise_ms = hf_core_promise_ms(host->core, now_ms);
    if (device.fd < 0 || !hf_spec_is_configured(cluster))
        return;
    if (promise_ms)
        write_promise(promise_ms, promise_ms + device.timeout_s * UINT64_C(1000), false);
    else if (!holds_anything(host))
        (void)unlink(PROMISE);
}

static bool has_replicated(const struct hf_state *state)
{
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (hf_spec_is_group(&state->spec.instances[i]))
            return true;
    }
    return false;
}

static void on_tick(struct hf_host *host)
{
    struct hf_last_boot *last = HF_STATE(host, watchdog);
    const struct hf_cluster_spec *cluster = &hf_core_state(host->core)->spec.cluster;
    uint64_t now_ms = hf_boottime_ms();
    hf_last_boot_tick(last);
    hf_hang_monitor_update(&last->hang, device.fd < 0 || has_replicated(hf_core_state(host->core)));
    if (hf_core_may_feed_watchdog(host->core, now_ms, inherited_ms)) {
        update_timeout(host, cluster);
        (void)hf_watchdog_pet(&device);
        renew_promise(host, cluster, now_ms);
        hf_last_boot_fed(last);
    } else if (hf_core_may_feed_watchdog(host->core, now_ms, 0)) {
        hf_log_error(
            "holdfastd was down for too long; the watchdog will not be fed until this node "
            "rejoins the cluster or has stopped its instances");
    } else {
        hf_log_error(
            "an instance that must stop is still running; the watchdog will reset this node");
        hf_last_boot_unfed(last, "an instance could not be stopped");
    }
}

int hf_watchdog_release(struct hf_host *host)
{
    struct hf_last_boot *last = HF_STATE(host, watchdog);
    hf_hang_monitor_update(&last->hang, false); /* a removed node runs on without ticks */
    return holds_anything(host) ? 0 : disarm();
}

void hf_watchdog_exit(struct hf_host *host, const char *event)
{
    struct hf_last_boot *last = HF_STATE(host, watchdog);
    bool holds = holds_anything(host);
    int rc = hf_watchdog_release(host);
    hf_log("%s%s", event,
           holds ? "; instances are still running on this node: restart holdfastd soon, or the "
                   "watchdog will reset the node"
                 : "; no instance on this node needs the watchdog");
    if (holds)
        hf_last_boot_unfed(last, "holdfastd did not restart");
    else
        hf_host_persist(host, last->path, NULL, 0, NULL, NULL);
    if (rc < 0)
        hf_log_error(
            "cannot disarm the watchdog (%s): it will reset this node in %u s unless holdfastd "
            "restarts or the host shuts down first",
            uv_strerror(rc), device.timeout_s);
}

static void on_report(struct hf_host *host, json_t *report)
{
    (void)host;
    if (device.fd >= 0)
        (void)json_object_set_new(report, "watchdog_s", json_integer(device.timeout_s));
}

static int on_open(struct hf_host *host)
{
    struct hf_last_boot *last = HF_STATE(host, watchdog);
    last->device = &device;
    last->hang = -1;
    hf_last_boot_open(last, host->state_dir);
    return 0;
}

const struct hf_module hf_watchdog_module = {
    .size = sizeof(struct hf_last_boot),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .report = on_report,
};
