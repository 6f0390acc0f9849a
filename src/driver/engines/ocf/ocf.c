/*
 * ocf.c - an instance whose engine is an OCF resource agent.
 *
 * Happy path: start asks the agent whether something of an earlier start is left, ends that, and
 * calls `start`; the agent returns when its server serves. stop calls `stop`, and empties the
 * cgroup. The probe calls `monitor` every interval, and at once when the last process in the
 * instance's cgroup has ended: so a server that dies is noticed without asking all the time.
 * Failure modes:
 *   no such agent, or it lacks its program or settings -> HF_DRV_NO_ENGINE
 *   `start` fails                                      -> HF_DRV_ENGINE_EXIT, text = its reason
 *   `start` does not end in time                       -> ended again, HF_DRV_TIMEOUT
 *   what an earlier start left cannot be stopped       -> HF_DRV_BUSY
 *   probe: "not running"; an error, and its processes
 *          have all ended                              -> HF_DRV_ENGINE_EXIT
 *   probe: "degraded"                                  -> HF_DRV_AILING
 *   probe: any other error, or no answer in time       -> HF_DRV_NO_ANSWER
 *   stop: neither `stop` nor the kill ended it         -> HF_DRV_BUSY
 * `start` has the time of the file, or what the agent's metadata advises, where that is longer.
 * `stop` has what the kill after it leaves of the file's. A `monitor` within its advised time is
 * HF_DRV_SLOW.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/kind.h"
#include "driver/engines/ocf/agent.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"

#define INTERVAL_DEFAULT_MS 1000u
#define MONITOR_MS 20000u     /* where the metadata advises nothing */
#define MONITOR_INTERVALS 30u /* the core has no more patience with what is slow */
#define KILL_MS 5000u
#define INSPECT_MS 8000u /* within the core's 10 s */

static bool ails(int code)
{
    return code == HF_OCF_DEGRADED || code == HF_OCF_DEGRADED_PROMOTED;
}

static bool runs(int code)
{
    return code == HF_OCF_SUCCESS || code == HF_OCF_RUNNING_PROMOTED || ails(code);
}

static bool cannot_run(int code)
{
    return code == HF_OCF_ERR_INSTALLED || code == HF_OCF_ERR_CONFIGURED || code == HF_OCF_ERR_ARGS;
}

static void fail(struct hf_driver_reply *reply, enum hf_driver_status status,
                 const struct hf_ocf_agent *agent, const char *action, int code)
{
    reply->status = status;
    reply->error = code < 0 ? -code : 0;
    hf_ocf_explain(agent, action, code, reply->text, sizeof(reply->text));
}

/* The agent, and a cgroup for its calls. */
static int open_agent(const struct hf_driver_request *request, struct hf_ocf_agent *agent,
                      struct hf_error *error)
{
    int r = hf_ocf_agent_init(agent, request, error);
    if (r < 0)
        return r;
    r = hf_cgroup_make(request->instance);
    if (r < 0)
        hf_error_set(error, "cannot create the cgroup for %s: %s", request->instance, strerror(-r));
    return r;
}

/* What an earlier start left is ended; its counters begin anew. */
static bool clear(const struct hf_driver_request *request, struct hf_ocf_agent *agent,
                  uint64_t until_ms, struct hf_driver_reply *reply)
{
    int code = hf_ocf_call(agent, "monitor", until_ms);
    if (cannot_run(code)) {
        fail(reply, HF_DRV_NO_ENGINE, agent, "monitor", code);
        return false;
    }
    if (code != HF_OCF_NOT_RUNNING)
        code = hf_ocf_call(agent, "stop", until_ms);
    if (code != HF_OCF_NOT_RUNNING && code != HF_OCF_SUCCESS) {
        fail(reply, HF_DRV_BUSY, agent, "cannot clean up after a previous start: action stop",
             code);
        return false;
    }
    int r = hf_cgroup_kill(request->instance, KILL_MS);
    if (r == 0)
        (void)hf_cgroup_remove(request->instance);
    if (r == 0)
        r = hf_cgroup_make(request->instance);
    if (r < 0)
        hf_reply_fail(reply, r == -ETIMEDOUT ? HF_DRV_BUSY : HF_DRV_FAILED, -r,
                      "cannot kill processes left by a previous start: %s", strerror(-r));
    return r == 0;
}

/* The agent may know better how long its server takes. Beyond the file's time, until_ms, the worker
 * is given up unless it says that it goes on. */
static int call_start(struct hf_ocf_agent *agent, uint64_t until_ms, hf_driver_reply_fn send,
                      void *user)
{
    const struct hf_driver_reply goes_on = {.status = HF_DRV_OK, .more = true};
    struct hf_child child;
    uint32_t advised_ms;
    (void)hf_ocf_advised_ms(agent, "start", hf_monotonic_ms() + (uint64_t)hf_left_ms(until_ms) / 4,
                            &advised_ms);
    uint64_t last_ms = hf_monotonic_ms() + advised_ms;
    last_ms = last_ms > until_ms ? last_ms : until_ms;
    int code = hf_ocf_begin(agent, "start", 0, last_ms, &child);
    if (code < 0)
        return code;
    code = hf_child_wait(&child, until_ms);
    if (code == -ETIMEDOUT && last_ms > until_ms && send(user, &goes_on) == 0)
        code = hf_child_wait(&child, last_ms);
    (void)hf_child_stop(&child);
    return code;
}

static void launch(const struct hf_driver_request *request, struct hf_ocf_agent *agent,
                   uint64_t until_ms, hf_driver_reply_fn send, void *user,
                   struct hf_driver_reply *reply)
{
    int code = call_start(agent, until_ms, send, user);
    if (code == HF_OCF_SUCCESS || ails(code)) {
        reply->status = HF_DRV_OK;
        return;
    }
    fail(reply,
         code == -ETIMEDOUT ? HF_DRV_TIMEOUT
         : code < 0         ? HF_DRV_FAILED
         : cannot_run(code) ? HF_DRV_NO_ENGINE
                            : HF_DRV_ENGINE_EXIT,
         agent, "start", code);
    (void)hf_cgroup_kill(request->instance, KILL_MS);
}

static void start(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply reply = {0};
    struct hf_ocf_agent agent;
    struct hf_error error;
    uint64_t now = hf_monotonic_ms();
    int r = open_agent(request, &agent, &error);
    if (r < 0)
        hf_reply_fail(&reply, r == -ENOENT ? HF_DRV_NO_ENGINE : HF_DRV_FAILED, -r, "%.250s",
                      error.text);
    else if (clear(request, &agent, hf_driver_eighths(request, now, 6), &reply))
        launch(request, &agent, hf_driver_eighths(request, now, 7), send, user, &reply);
    (void)send(user, &reply);
}

/* `stop` also after a kill: an agent may have more to take away than processes. */
static int end(const struct hf_driver_request *request, struct hf_ocf_agent *agent, uint64_t now,
               const char **how, struct hf_driver_reply *reply)
{
    bool kill = request->stop_mode == HF_STOP_KILL;
    if (kill)
        (void)hf_cgroup_kill(request->instance, KILL_MS);
    *how = kill ? "killed" : "stopped";
    int code = hf_ocf_call(agent, "stop", hf_driver_eighths(request, now, 6));
    if (code == HF_OCF_SUCCESS)
        return HF_OCF_SUCCESS;
    reply->finding = HF_FINDING_FORCED_STOP;
    *how = "killed: the resource agent could not stop the service";
    (void)hf_cgroup_kill(request->instance, KILL_MS);
    code = hf_ocf_call(agent, "monitor", hf_driver_eighths(request, now, 7));
    return code == HF_OCF_NOT_RUNNING || cannot_run(code) ? HF_OCF_SUCCESS : code;
}

static void stop(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    uint64_t now = hf_monotonic_ms();
    struct hf_ocf_agent agent;
    struct hf_error error;
    const char *how = "the resource agent is unavailable on this node; the service was killed";
    int code = HF_OCF_SUCCESS;
    if (open_agent(request, &agent, &error) == 0)
        code = end(request, &agent, now, &how, reply);
    int left_ms = hf_left_ms(hf_driver_eighths(request, now, 8));
    int r = hf_cgroup_kill(request->instance, left_ms > 100 ? (uint32_t)left_ms : 100u);
    if (code != HF_OCF_SUCCESS) {
        fail(reply, HF_DRV_BUSY, &agent,
             "the resource agent cannot stop the service; action monitor", code);
        return;
    }
    reply->status = r == 0 ? HF_DRV_OK : r == -ETIMEDOUT ? HF_DRV_BUSY : HF_DRV_FAILED;
    reply->error = -r;
    (void)snprintf(reply->text, sizeof(reply->text), "%s%s", how,
                   r == 0 ? "" : ", but some of its processes are still running");
}

struct probe {
    const char *instance;
    uint32_t interval_ms;
    struct hf_ocf_agent agent;
    bool advised;          /* its metadata was read */
    uint32_t advised_ms;   /* for a monitor; 0 = it does not say */
    struct hf_child child; /* a monitor that has not answered yet, */
    uint64_t until_ms;     /* how long it may take, */
    bool found_processes;  /* and whether the instance had some when it began */
    bool has_server;       /* it had, when it last ran: they are what serves */
};

static bool has_processes(const char *instance)
{
    bool populated = false;
    return hf_cgroup_populated(instance, &populated) == 0 && populated;
}

static int begin_monitor(struct probe *probe)
{
    uint64_t most_ms = (uint64_t)MONITOR_INTERVALS * probe->interval_ms;
    uint64_t patience_ms = probe->advised_ms ? probe->advised_ms : MONITOR_MS;
    probe->until_ms = hf_monotonic_ms() + (patience_ms < most_ms ? patience_ms : most_ms);
    probe->found_processes = has_processes(probe->instance);
    return hf_ocf_begin(&probe->agent, "monitor", probe->interval_ms, probe->until_ms,
                        &probe->child);
}

/* "Not running" is for what was stopped in order: of a server that crashed agents say "failed". */
static enum hf_driver_status judge(struct probe *probe, int code)
{
    if (runs(code)) {
        probe->has_server = probe->found_processes;
        return ails(code) ? HF_DRV_AILING : HF_DRV_OK;
    }
    if (code == -ETIMEDOUT && hf_monotonic_ms() < probe->until_ms)
        return HF_DRV_SLOW;
    (void)hf_child_stop(&probe->child);
    if (code != HF_OCF_NOT_RUNNING && (!probe->has_server || has_processes(probe->instance)))
        return HF_DRV_NO_ANSWER;
    probe->has_server = false;
    return HF_DRV_ENGINE_EXIT;
}

static void ask(struct probe *probe, uint64_t turn_ms, struct hf_driver_reply *reply)
{
    int code = probe->child.pid == 0 ? begin_monitor(probe) : 0;
    if (code == 0)
        code = hf_child_wait(&probe->child, turn_ms);
    *reply = (struct hf_driver_reply){.more = true, .status = judge(probe, code)};
    if (reply->status != HF_DRV_OK)
        fail(reply, reply->status, &probe->agent, "monitor", code);
}

/* Until the interval is over, or the last process of the instance has ended. */
static void rest(const struct probe *probe, uint64_t until_ms)
{
    int left_ms = hf_left_ms(until_ms);
    if (has_processes(probe->instance))
        (void)hf_cgroup_wait_empty(probe->instance, (uint32_t)left_ms);
    else if (!probe->has_server)
        (void)poll(NULL, 0, left_ms);
}

static void probe(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    uint32_t interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS;
    struct probe probe = {.instance = request->instance, .interval_ms = interval_ms};
    struct hf_driver_reply reply = {0};
    struct hf_error error;
    int r = open_agent(request, &probe.agent, &error);
    if (r < 0) {
        hf_reply_fail(&reply, HF_DRV_FAILED, -r, "%.250s", error.text);
        (void)send(user, &reply);
        return;
    }
    probe.has_server = has_processes(probe.instance);
    rest(&probe, hf_monotonic_ms() + hf_process_first_ms(interval_ms));
    for (;;) {
        if (!probe.advised)
            probe.advised = hf_ocf_advised_ms(
                &probe.agent, "monitor", hf_monotonic_ms() + interval_ms / 2, &probe.advised_ms);
        uint64_t turn_ms = hf_monotonic_ms() + interval_ms;
        ask(&probe, turn_ms, &reply);
        if (send(user, &reply) < 0)
            break;
        if (probe.child.pid == 0)
            rest(&probe, turn_ms);
    }
    (void)hf_child_stop(&probe.child);
}

/* Without its disk nothing of it runs, and agents that miss their files there say anything. */
static void inspect(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_ocf_agent agent;
    struct hf_error error;
    bool populated = false;
    (void)hf_cgroup_populated(request->instance, &populated);
    reply->inspect.engine_running = populated;
    if (populated || (request->disk_count && !reply->inspect.mounted) ||
        open_agent(request, &agent, &error) < 0)
        return;
    int code = hf_ocf_call(&agent, "monitor", hf_monotonic_ms() + INSPECT_MS);
    reply->inspect.engine_running = code != HF_OCF_NOT_RUNNING && !cannot_run(code);
}

static bool is_installed(const struct hf_driver_request *request)
{
    struct hf_ocf_agent agent;
    struct hf_error error;
    return hf_ocf_agent_init(&agent, request, &error) != -ENOENT;
}

/* For apply and validate. An agent that runs has shown that it starts with them, whatever its
 * metadata says. */
static int examine(const struct hf_driver_request *request, enum hf_examination what,
                   uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_ocf_agent agent;
    struct hf_error error;
    int r = hf_ocf_agent_init(&agent, request, &error);
    if (r == -EPERM && (what == HF_EXAMINE_SETTINGS || what == HF_EXAMINE_LACKS)) {
        hf_strbuf_addf(out, "%s\n", error.text);
        return 0;
    }
    if (what != HF_EXAMINE_SETTINGS || request->op == HF_OP_ENGINE_RECHECK)
        return -EOPNOTSUPP;
    return r < 0 ? r : hf_ocf_try_settings(&agent, request->engine.settings, until_ms, out);
}

const struct hf_engine_driver hf_ocf_driver = {
    .start = start,
    .stop = stop,
    .probe = probe,
    .inspect = inspect,
    .examine = examine,
    .is_installed = is_installed,
};
