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
 *   probe: "not running"                               -> HF_DRV_ENGINE_EXIT
 *   probe: any other error, or no answer in time       -> HF_DRV_NO_ANSWER
 *   stop: neither `stop` nor the kill ended it         -> HF_DRV_BUSY
 * An action has the time of the file, or what the agent's metadata advises, where that is longer:
 * it is asked for only when the first is over. A `monitor` within its advised time is HF_DRV_SLOW.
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
#define MONITOR_MS 20000u /* where the metadata advises nothing */
#define KILL_MS 5000u
#define INSPECT_MS 8000u /* within the core's 10 s */

static bool runs(int code)
{
    return code == HF_OCF_SUCCESS || code == HF_OCF_RUNNING_PROMOTED;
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
        hf_error_set(error, "cgroup of %s: %s", request->instance, strerror(-r));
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
        fail(reply, HF_DRV_BUSY, agent, "what an earlier start left: stop", code);
        return false;
    }
    int r = hf_cgroup_kill(request->instance, KILL_MS);
    if (r == 0)
        (void)hf_cgroup_remove(request->instance);
    if (r == 0)
        r = hf_cgroup_make(request->instance);
    if (r < 0)
        hf_reply_fail(reply, r == -ETIMEDOUT ? HF_DRV_BUSY : HF_DRV_FAILED, -r,
                      "processes of an earlier start cannot be ended: %s", strerror(-r));
    return r == 0;
}

/* The file's time is over. The agent knows better how long its server may take. */
static int wait_longer(struct hf_ocf_agent *agent, struct hf_command_child *child,
                       uint64_t began_ms, hf_driver_reply_fn send, void *user)
{
    const struct hf_driver_reply goes_on = {.status = HF_DRV_OK, .more = true};
    uint64_t until_ms = began_ms + hf_ocf_advised_ms(agent, "start");
    if (until_ms <= hf_monotonic_ms() || send(user, &goes_on) < 0)
        return -ETIMEDOUT;
    return hf_command_wait(child, until_ms);
}

static void launch(const struct hf_driver_request *request, struct hf_ocf_agent *agent,
                   uint64_t until_ms, hf_driver_reply_fn send, void *user,
                   struct hf_driver_reply *reply)
{
    struct hf_command_child child;
    uint64_t began_ms = hf_monotonic_ms();
    int code = hf_ocf_begin(agent, "start", &child);
    if (code == 0) {
        code = hf_command_wait(&child, until_ms);
        if (code == -ETIMEDOUT)
            code = wait_longer(agent, &child, began_ms, send, user);
        hf_command_kill(&child);
    }
    if (code == HF_OCF_SUCCESS) {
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
               const char **how)
{
    bool kill = request->stop_mode == HF_STOP_KILL;
    if (kill)
        (void)hf_cgroup_kill(request->instance, KILL_MS);
    *how = kill ? "killed" : "stopped";
    int code = hf_ocf_call(agent, "stop", hf_driver_eighths(request, now, 5));
    if (code == HF_OCF_SUCCESS)
        return HF_OCF_SUCCESS;
    *how = "killed: its agent could not stop it";
    (void)hf_cgroup_kill(request->instance, KILL_MS);
    code = hf_ocf_call(agent, "monitor", hf_driver_eighths(request, now, 7));
    return code == HF_OCF_NOT_RUNNING || cannot_run(code) ? HF_OCF_SUCCESS : code;
}

static void stop(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    uint64_t now = hf_monotonic_ms();
    struct hf_ocf_agent agent;
    struct hf_error error;
    const char *how = "its agent is not to be had here; killed";
    int code = HF_OCF_SUCCESS;
    if (open_agent(request, &agent, &error) == 0)
        code = end(request, &agent, now, &how);
    int left_ms = hf_left_ms(hf_driver_eighths(request, now, 8));
    int r = hf_cgroup_kill(request->instance, left_ms > 100 ? (uint32_t)left_ms : 100u);
    if (code != HF_OCF_SUCCESS) {
        fail(reply, HF_DRV_BUSY, &agent, "its agent cannot stop it; monitor", code);
        return;
    }
    reply->status = r == 0 ? HF_DRV_OK : r == -ETIMEDOUT ? HF_DRV_BUSY : HF_DRV_FAILED;
    reply->error = -r;
    (void)snprintf(reply->text, sizeof(reply->text), "%s%s", how,
                   r == 0 ? "" : ", but processes of it are still there");
}

struct probe {
    const struct hf_driver_request *request;
    struct hf_ocf_agent agent;
    struct hf_command_child child; /* a monitor that has not answered yet */
    uint64_t began_ms;
    uint32_t patience_ms; /* how long it may take; 0 = not asked for yet */
};

/* The monitor takes longer than an interval. */
static enum hf_driver_status patience(struct probe *probe)
{
    if (!probe->patience_ms)
        probe->patience_ms = hf_ocf_advised_ms(&probe->agent, "monitor");
    if (!probe->patience_ms)
        probe->patience_ms = MONITOR_MS;
    if (hf_monotonic_ms() < probe->began_ms + probe->patience_ms)
        return HF_DRV_SLOW;
    hf_command_kill(&probe->child);
    return HF_DRV_NO_ANSWER;
}

static void ask(struct probe *probe, uint64_t turn_ms, struct hf_driver_reply *reply)
{
    int code = 0;
    *reply = (struct hf_driver_reply){.more = true, .status = HF_DRV_OK};
    if (probe->child.pid == 0) {
        probe->began_ms = hf_monotonic_ms();
        code = hf_ocf_begin(&probe->agent, "monitor", &probe->child);
    }
    if (code == 0)
        code = hf_command_wait(&probe->child, turn_ms);
    if (runs(code))
        return;
    enum hf_driver_status status = HF_DRV_NO_ANSWER;
    if (code == -ETIMEDOUT)
        status = patience(probe);
    else if (code == HF_OCF_NOT_RUNNING)
        status = HF_DRV_ENGINE_EXIT;
    fail(reply, status, &probe->agent, "monitor", code);
}

/* Until the interval is over, or the last process of the instance has ended. */
static void rest(const char *instance, uint64_t until_ms)
{
    bool populated = false;
    int left_ms = hf_left_ms(until_ms);
    if (hf_cgroup_populated(instance, &populated) == 0 && populated)
        (void)hf_cgroup_wait_empty(instance, (uint32_t)left_ms);
    else
        (void)poll(NULL, 0, left_ms);
}

static void probe(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    uint32_t interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS;
    struct probe probe = {.request = request};
    struct hf_driver_reply reply = {0};
    struct hf_error error;
    int r = open_agent(request, &probe.agent, &error);
    if (r < 0) {
        hf_reply_fail(&reply, HF_DRV_FAILED, -r, "%.250s", error.text);
        (void)send(user, &reply);
        return;
    }
    rest(request->instance, hf_monotonic_ms() + hf_process_first_ms(interval_ms));
    for (;;) {
        uint64_t turn_ms = hf_monotonic_ms() + interval_ms;
        ask(&probe, turn_ms, &reply);
        if (send(user, &reply) < 0)
            break;
        if (probe.child.pid == 0)
            rest(request->instance, turn_ms);
    }
    hf_command_kill(&probe.child);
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
