/* execute.c - runs a step of the core and performs its actions in order. No action calls the core
 * back: answers come later, from the loop. */
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "daemon/daemon.h"
#include "daemon/events/events.h"
#include "daemon/journal/journal.h"
#include "daemon/modules/watchdog/watchdog.h"
#include "daemon/steps/reply.h"
#include "driver/worker.h"

void hf_daemon_snapshot(void *user)
{
    struct hf_daemon *daemon = user;
    static uint8_t bytes[HF_MESSAGE_MAX];
    uint32_t cursor = 0;
    size_t length;
    hf_journal_snapshot_begin(daemon->journal);
    while ((length = hf_core_snapshot(daemon->core, &cursor, bytes, sizeof(bytes))) > 0)
        hf_journal_snapshot_part(daemon->journal, bytes, length);
    hf_journal_snapshot_end(daemon->journal, hf_core_mark(daemon->core));
}

static void halt(struct hf_daemon *daemon, const struct hf_action *action)
{
    uint16_t code = action->reason.code;
    char text[512];
    (void)hf_reason_text(&action->reason, &hf_core_state(daemon->core)->spec, text, sizeof(text));
    hf_log_at(code == HF_REASON_NODE_REMOVED ? HF_LEVEL_INFO : HF_LEVEL_ERROR, "stopping: %s",
              text);
    daemon->host.leaving = code == HF_REASON_NODE_REMOVED;
    daemon->too_old = code == HF_REASON_FORMAT_TOO_NEW || code == HF_REASON_CONFIG_UNREADABLE;
    if (!daemon->host.leaving && !daemon->too_old)
        abort();
    (void)hf_watchdog_release(&daemon->host);
    if (daemon->too_old)
        hf_host_stop(&daemon->host);
}

static const uint8_t *bytes_of(const struct hf_daemon *daemon, const struct hf_action *action)
{
    HF_ASSERT(action->length > 0 && action->offset + action->length <= daemon->actions->used);
    return daemon->actions->arena + action->offset;
}

static void multicast(struct hf_daemon *daemon, const struct hf_action *action)
{
    int rc = hf_group_send(daemon->group, bytes_of(daemon, action), action->length);
    if (rc < 0 && rc != -ENOTCONN)
        hf_log_warning("cannot send a cluster message: %s", uv_strerror(rc));
}

static void execute(struct hf_daemon *daemon, const struct hf_action *action)
{
    HF_NOTIFY(&daemon->host, action, &daemon->host, action);
    switch ((enum hf_action_type)action->type) {
    case HF_ACTION_MULTICAST:
        multicast(daemon, action);
        return;
    case HF_ACTION_STEP:
        if (hf_action_stops_server(action))
            hf_server_watch_stop(&daemon->host, action->instance);
        hf_modules_start_step(&daemon->host, action);
        return;
    case HF_ACTION_CANCEL:
        hf_pool_cancel(daemon->pool, action->id);

        return;
    case HF_ACTION_PERSIST:
        hf_journal_append(daemon->journal, action->id, bytes_of(daemon, action), action->length,
                          action->sync);
        return;
    case HF_ACTION_SNAPSHOT:
        hf_daemon_snapshot(daemon);
        return;
    case HF_ACTION_WITNESS_READ:

    case HF_ACTION_WITNESS_WRITE:
    case HF_ACTION_REPLY: /* modules perform these */
        return;
    case HF_ACTION_HALT:
        halt(daemon, action);
        return;
    case HF_ACTION_TYPES:
        break;
    }
    hf_assert_fail("a known action", __FILE__, __LINE__);
}

static void execute_all(struct hf_daemon *daemon)
{
    HF_ASSERT(daemon->actions->count <= HF_ACTIONS_MAX);
    for (uint32_t a = 0;
         a < daemon->actions->count && !daemon->host.stopping && !daemon->host.leaving; a++)
        execute(daemon, &daemon->actions->list[a]);
}

static void on_wake(uv_timer_t *timer)
{
    struct hf_daemon *daemon = timer->data;
    struct hf_event event = {.type = HF_EVENT_TICK};
    hf_host_submit(&daemon->host, &event);
}

static void set_wake(struct hf_daemon *daemon, uint64_t now_ms)
{
    uint64_t at = daemon->actions->wake_ms;
    if (at == UINT64_MAX) {
        (void)uv_timer_stop(&daemon->wake);
        return;
    }
    uv_update_time(&daemon->loop);
    (void)uv_timer_start(&daemon->wake, on_wake, at > now_ms ? at - now_ms : 0, 0);
}

/* Uses the time zone from start-up, including daylight saving time. */
static int32_t utc_offset_s(uint64_t wall_ms)
{
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm local;
    return localtime_r(&seconds, &local) ? (int32_t)local.tm_gmtoff : 0;
}

void hf_host_submit(struct hf_host *host, struct hf_event *event)
{
    struct hf_daemon *daemon = hf_daemon_of(host);
    if (daemon->host.stopping)
        return;
    event->now_ms = hf_boottime_ms();
    event->wall_ms = hf_host_wall_ms(&daemon->host);
    event->utc_offset_s = utc_offset_s(event->wall_ms);
    if (daemon->events)
        hf_recorder_event(hf_events_recorder(daemon->events), daemon->core, event);
    hf_core_step(daemon->core, event, daemon->actions);
    if (daemon->events)
        hf_recorder_result(hf_events_recorder(daemon->events), event, daemon->actions);
    uint64_t now_ms = event->now_ms;
    HF_NOTIFY(host, decided, host);
    execute_all(daemon);
    set_wake(daemon, now_ms);
    hf_modules_stepped(host);
}

/* Called after the core has the reply, so that the watch records the current generation. */
static void watch_engine(struct hf_host *host, uint16_t instance,
                         const struct hf_driver_reply *reply)
{
    if (reply->op == HF_OP_ENGINE_START && reply->pid > 0)
        hf_server_watch_start(host, instance, reply->pid);
    else if (reply->op == HF_OP_INSPECT && !reply->more && reply->inspect.engine_pid > 0)
        hf_server_watch_start(host, instance, reply->inspect.engine_pid);
}

/* The core needs the progress of a start only for the result of a survey, and to let a blocked
 * rebuild give up its turn. */
static bool needs_progress(const struct hf_host *host, uint16_t instance)
{
    if (instance >= HF_INSTANCES_MAX)
        return false;
    const struct hf_copy_state *copy = &hf_core_state(host->core)->instances[instance].copy;
    return copy->data == HF_DATA_SURVEY || (copy->role == HF_COPY_FOLLOWS && !copy->made);
}

void hf_daemon_replied(void *user, const struct hf_driver_reply *reply)
{
    bool progress = reply->op == HF_OP_ENGINE_START && reply->status == HF_DRV_RECOVERS;
    bool sample = reply->op == HF_OP_ENGINE_PROBE && reply->probe.is_sample; /* no health check */
    if (hf_modules_reply(user, reply) || sample ||
        (progress && !needs_progress(user, (uint16_t)reply->id)))
        return;
    hf_step_replied(user, reply);
    if (!progress)
        watch_engine(user, (uint16_t)reply->id, reply);
}
