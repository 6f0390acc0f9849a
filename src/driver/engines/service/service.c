/*
 * service.c - an instance whose engine is a systemd unit.
 *
 * Happy path: start begins anew (what an earlier start left is stopped first), waits until systemd
 * says that the unit is up, and tells its main process, whose end the daemon then sees at once
 * through its pidfd. stop asks systemd, and kills what has not ended after three quarters of the
 * time. The probe asks systemd every interval, and at once when the unit's last process has ended.
 * Failure modes:
 *   the unit is not installed here, or masked  -> HF_DRV_NO_ENGINE
 *   it ends while it starts                    -> HF_DRV_ENGINE_EXIT, text = what systemd says
 *   it is not up at the deadline               -> stopped again, HF_DRV_TIMEOUT
 *   probe: it does not run                     -> HF_DRV_ENGINE_EXIT
 *   systemd does not answer                    -> the unit's cgroup decides; if it is empty, the
 *                                                 probe reports HF_DRV_NO_ANSWER
 *   stop: processes that cannot be killed      -> HF_DRV_BUSY
 *
 * Its processes stay in the cgroup that systemd gives them, not in the instance's.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/kind.h"
#include "driver/engines/service/kept.h"
#include "driver/engines/service/unit.h"
#include "driver/engines/service/unit_order.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"

#define INTERVAL_DEFAULT_MS 1000u
#define INSPECT_MS 5000u
#define KILL_MS 5000u

static void silent(struct hf_driver_reply *reply, enum hf_driver_status status, int r)
{
    hf_reply_fail(reply, status, -r, "systemd is not responding: %s", strerror(-r));
}

/* What an earlier start left is ended. False, with the reply set, when it cannot start here. */
static bool prepare(const char *name, uint64_t until_ms, struct hf_driver_reply *reply)
{
    struct hf_unit unit;
    char text[HF_DRIVER_TEXT_MAX];
    int r = hf_unit_look(name, until_ms, &unit);
    if (r < 0) {
        silent(reply, HF_DRV_FAILED, r);
        return false;
    }
    if (strcmp(unit.load, "loaded") != 0) {
        hf_reply_fail(reply, HF_DRV_NO_ENGINE, 0, "unit %s is not available on this node: %s", name,
                      unit.load);
        return false;
    }
    r = hf_unit_is_off(&unit) ? 0 : hf_unit_stop(name, until_ms, until_ms, text, sizeof(text));
    if (r < 0)
        hf_reply_fail(reply, HF_DRV_BUSY, -r, "cannot clean up after a previous start: %.200s",
                      text);
    return r >= 0;
}

static void launch(const char *name, uint64_t until_ms, struct hf_driver_reply *reply)
{
    struct hf_unit unit;
    char text[HF_DRIVER_TEXT_MAX];
    int r = hf_unit_start(name, until_ms, text, sizeof(text));
    if (r == -ETIMEDOUT) {
        uint64_t now = hf_monotonic_ms();
        (void)hf_unit_stop(name, now, now + KILL_MS, text, sizeof(text));
        hf_reply_fail(reply, HF_DRV_TIMEOUT, ETIMEDOUT, "timed out waiting for %s to start", name);
        return;
    }
    if (r < 0) {
        silent(reply, HF_DRV_FAILED, r);
        return;
    }
    int seen = hf_unit_look(name, until_ms + KILL_MS, &unit);
    if (r == 0 && seen == 0 && hf_unit_runs(&unit)) {
        reply->status = HF_DRV_OK;
        reply->pid = unit.pid;
        return;
    }
    if (seen == 0 && (r == 0 || !text[0])) /* it was up, and is no more; or nobody says why */
        hf_unit_describe(name, &unit, text, sizeof(text));
    hf_reply_fail(reply, HF_DRV_ENGINE_EXIT, 0, "%s", text);
}

static void start(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply reply = {0};
    uint64_t until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 7);
    if (prepare(request->engine.unit, until_ms, &reply))
        launch(request->engine.unit, until_ms, &reply);
    (void)send(user, &reply);
}

static void stop(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    uint64_t now = hf_monotonic_ms();
    if (hf_unit_is_stopped(request->engine.unit, hf_driver_eighths(request, now, 2))) {
        reply->status = HF_DRV_OK;
        (void)snprintf(reply->text, sizeof(reply->text), "the unit was not running");
        return;
    }
    uint64_t ask_ms = request->stop_mode == HF_STOP_KILL ? now : hf_driver_eighths(request, now, 6);
    int r = hf_unit_stop(request->engine.unit, ask_ms, hf_driver_eighths(request, now, 7),
                         reply->text, sizeof(reply->text));
    if (r == HF_UNIT_KILLED) {
        reply->finding = HF_FINDING_FORCED_STOP;
        r = 0;
    }
    reply->status = r == 0 ? HF_DRV_OK : r == -EBUSY ? HF_DRV_BUSY : HF_DRV_FAILED;
    reply->error = -r;
}

/* systemd answers nothing during a daemon-reload, which says nothing about the unit's health.
 * `last` is systemd's previous answer. */
static bool still_runs(const char *name, const struct hf_unit *last)
{
    if (!last->active[0])
        return hf_cgroup_unit_populated(name) > 0;
    return hf_unit_runs(last) &&
           (!last->group[0] || hf_cgroup_wait_empty_at(last->group, 0) == -ETIMEDOUT);
}

static void look(const struct hf_driver_request *request, uint64_t until_ms, struct hf_unit *unit,
                 struct hf_driver_reply *reply)
{
    struct hf_unit now;
    int r = hf_unit_look(request->engine.unit, until_ms, &now);
    *reply = (struct hf_driver_reply){.more = true, .status = HF_DRV_OK};
    if (r == 0)
        *unit = now;
    else if (still_runs(request->engine.unit, unit))
        return;
    if (r < 0) {
        silent(reply, HF_DRV_NO_ANSWER, r);
        reply->more = true;
    } else if (!hf_unit_runs(unit)) {
        reply->status = HF_DRV_ENGINE_EXIT;
        hf_unit_describe(request->engine.unit, unit, reply->text, sizeof(reply->text));
    }
}

/* Until the interval is over, or the last process of the unit has ended: that is news. A unit may
 * also do without processes. */
static void rest(const struct hf_unit *unit, uint64_t until_ms)
{
    int left_ms = hf_left_ms(until_ms);
    if (unit->group[0] && hf_cgroup_wait_empty_at(unit->group, 0) == -ETIMEDOUT)
        (void)hf_cgroup_wait_empty_at(unit->group, (uint32_t)left_ms);
    else
        (void)poll(NULL, 0, left_ms);
}

static void probe(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    uint32_t interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS;
    struct hf_driver_reply reply;
    struct hf_unit unit = {0};
    uint32_t first_ms = hf_process_first_ms(interval_ms);
    rest(&unit, hf_monotonic_ms() + first_ms);
    for (;;) {
        uint64_t turn_ms = hf_monotonic_ms() + interval_ms;
        look(request, turn_ms, &unit, &reply);
        if (send(user, &reply) < 0)
            return;
        rest(&unit, turn_ms);
    }
}

/* A unit that is stopping is still there. */
static void inspect(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_unit unit;
    int r = hf_unit_look(request->engine.unit, hf_monotonic_ms() + INSPECT_MS, &unit);
    if (r == -ENOENT)
        return; /* no systemd, no units */
    if (r < 0) {
        reply->inspect.engine_running = hf_cgroup_unit_populated(request->engine.unit) > 0;
        if (!reply->inspect.engine_running && !hf_unit_is_absent(request->engine.unit))
            silent(reply, HF_DRV_FAILED, r);
        return;
    }
    if (strcmp(unit.load, "loaded") == 0) /* here, so that no failover has to wait for it */
        hf_unit_order(request->engine.unit, hf_monotonic_ms() + INSPECT_MS);
    reply->inspect.engine_running = !hf_unit_is_off(&unit);
    reply->inspect.engine_pid = hf_unit_runs(&unit) ? unit.pid : 0;
}

static int examine(const struct hf_driver_request *request, enum hf_examination what,
                   uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_unit unit;
    if (what != HF_EXAMINE_PLACES && what != HF_EXAMINE_LACKS)
        return -EOPNOTSUPP;
    int r = hf_unit_look(request->engine.unit, until_ms, &unit);
    if (r == 0 && what == HF_EXAMINE_LACKS && strcmp(unit.load, "loaded") != 0)
        hf_strbuf_addf(out, "unit %s: systemd load state is %s\n", request->engine.unit, unit.load);
    if (r == 0 && what == HF_EXAMINE_PLACES && hf_unit_runs(&unit) && unit.pid > 0)
        hf_service_kept(request, unit.pid, out);
    return r;
}

const struct hf_engine_driver hf_service_driver = {
    .start = start,
    .stop = stop,
    .probe = probe,
    .inspect = inspect,
    .examine = examine,
};
