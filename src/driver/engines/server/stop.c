#include "driver/engines/server/stop.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/watch.h"
#include "driver/process/cgroup.h"

#define KILL_MIN_MS 100
#define POLL_MS 50U

uint64_t hf_server_stop_eighths(const struct hf_server_stop *stop, unsigned count)
{
    return hf_driver_eighths(stop->request, stop->began_ms, count);
}

bool hf_server_stop_signal(const struct hf_server_stop *stop, int signal, unsigned eighths)
{
    int r = hf_process_signal(stop->pidfd, signal);
    return r == -ESRCH ||
           (r == 0 && hf_process_wait(stop->pidfd, hf_server_stop_eighths(stop, eighths)) == 0);
}

bool hf_server_stop_await(struct hf_server_stop *stop, pid_t pid, unsigned eighths)
{
    struct hf_server_watch watch = {.request = stop->request, .what = "shutting down", .pid = pid};
    while (hf_left_ms(hf_server_stop_eighths(stop, eighths))) {
        if (hf_process_wait(stop->pidfd, hf_monotonic_ms() + POLL_MS) == 0)
            return true;
        stop->began_ms += hf_server_watch(&watch, 0, 0);
    }
    return false;
}

const char *hf_server_stop_forced(const struct hf_server_stop *stop, const char *how)
{
    stop->reply->finding = HF_FINDING_FORCED_STOP;
    return how;
}

static const char *descend(struct hf_server_stop *stop, hf_server_rungs_fn rungs)
{
    if (stop->request->stop_mode == HF_STOP_KILL)
        return "killed";
    return stop->pidfd < 0
               ? hf_server_stop_forced(stop, "killed: the server's main process was not found")
               : rungs(stop);
}

/* Also after a good stop: an archive command may be left over. */
static void empty_cgroup(const struct hf_server_stop *stop, const char *how,
                         struct hf_driver_reply *reply)
{
    int left_ms = hf_left_ms(hf_server_stop_eighths(stop, 8));
    int r = hf_cgroup_kill(stop->request->instance,
                           (uint32_t)(left_ms > KILL_MIN_MS ? left_ms : KILL_MIN_MS));
    reply->status = r == 0 ? HF_DRV_OK : r == -ETIMEDOUT ? HF_DRV_BUSY : HF_DRV_FAILED;
    reply->error = -r;
    (void)snprintf(reply->text, sizeof(reply->text), "%s%s", how,
                   r == 0 ? "" : ", but some server processes are still running");
}

void hf_server_stop(const struct hf_driver_request *request, pid_t pid, hf_server_rungs_fn rungs,
                    struct hf_driver_reply *reply)
{
    struct hf_server_stop stop = {.request = request, .reply = reply, .pidfd = -1};
    uint64_t began_ms = stop.began_ms = hf_monotonic_ms();
    memset(reply, 0, sizeof(*reply));
    reply->id = request->id;
    reply->op = request->op;
    if (pid > 0)
        stop.pidfd = hf_process_pidfd(pid);
    empty_cgroup(&stop, pid > 0 ? descend(&stop, rungs) : "the server was not running", reply);
    if (reply->status == HF_DRV_OK)
        hf_pace_forget(request->instance);
    if (stop.pidfd >= 0)
        (void)close(stop.pidfd);
    reply->took_ms = (uint32_t)(hf_monotonic_ms() - began_ms);
}
