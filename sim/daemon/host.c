/* host.c - connects the modules of each node to its simulated core, Corosync and drivers. */
#include "host.h"

#include <errno.h>
#include <stdarg.h>

#include "base/clock.h"
#include "group_impl.h"

struct sim_cluster sim;

/* In the order of modules.def. neighbours.c defines audit and requests. */
static const struct hf_module *const modules[] = {&hf_audit_module,
                                                  &hf_key_renewal_module,
                                                  &hf_backups_module,
                                                  &hf_poolers_module,
                                                  &hf_requests_module,
                                                  &hf_shutdown_module,
                                                  NULL};

void hf_log_at(enum hf_log_level level, const char *format, ...)
{
    (void)level;
    char text[SIM_TEXT];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    sim_trace(sim.world, "%s logs: %s", sim.current->host.node.name, text);
}

uint64_t hf_host_now_ms(const struct hf_host *host)
{
    return sim_mono_ms(sim.world, hf_core_self(host->core));
}

uint64_t hf_host_wall_ms(struct hf_host *host)
{
    return sim_wall_ms(sim.world, sim_host_of(host)->n);
}

/* meson.build renames this function, so it does not collide with the real clock. */
uint64_t hf_wall_ms(void)
{
    return sim_wall_ms(sim.world, sim.current->n);
}

const char *hf_host_program(const char *name)
{
    return name;
}

int hf_host_send(struct hf_host *host, const void *data, size_t length)
{
    uint8_t n = sim_host_of(host)->n;
    if (!sim.world->node[n].connected)
        return -ENOTCONN;
    sim_trace(sim.world, "%s sends %.4s %.*s", host->node.name, (const char *)data,
              (int)(length < 300 ? length : 300) - 5, (const char *)data + 5);
    sim_group_send(sim.world, n, data, length);
    return 0;
}

static void reloaded(struct hf_task *task)
{
    struct hf_host *host = &task->host->host;
    const struct sim_node *node = &sim.world->node[task->host->n];
    bool connected = node->corosync_life == task->request_id;
    if (connected && node->out.count) /* the request might still be queued */
        sim_task_after(task, 20 * SIM_MS, reloaded);
    else
        HF_NOTIFY(host, reloaded, host, connected ? 0 : -ENOTCONN);
}

int hf_host_reload(struct hf_host *host)
{
    uint8_t n = sim_host_of(host)->n;
    if (!sim.world->node[n].connected)
        return -ENOTCONN;
    sim_trace(sim.world, "%s reloads Corosync", host->node.name);
    sim_group_conf(sim.world, n);
    sim_task_new(sim_host_of(host), 20 * SIM_MS, reloaded)->request_id =
        sim.world->node[n].corosync_life;
    return 0;
}

void hf_host_submit(struct hf_host *host, struct hf_event *event)
{
    sim_step(sim.world, sim_host_of(host)->n, event);
}

/* ---- Drivers. The world's drivers take actions, so requests are mapped back to them. ---- */

void hf_host_request(struct hf_host *host, const struct hf_action *action,
                     struct hf_driver_request *ret)
{
    (void)host;
    *ret = (struct hf_driver_request){
        .id = action->id, .slot = action->instance, .deadline_ms = action->deadline_ms};
}

static void checkpointed(struct hf_task *task)
{
    bool ready = sim.world->node[task->host->n].real[task->instance].ready;
    struct hf_driver_reply reply = {.id = task->request_id,
                                    .op = HF_OP_ENGINE_SETTLE,
                                    .status = ready ? HF_DRV_OK : HF_DRV_FAILED};
    (void)hf_modules_reply(&task->host->host, &reply);
}

void hf_host_driver_start(struct hf_host *host, const struct hf_driver_request *request)
{
    struct sim_daemon *self = sim_host_of(host);
    uint16_t i = request->slot;
    if (request->op == HF_OP_ENGINE_SETTLE) {
        uint64_t ms = sim_draw(1, sim_one_in(8) ? request->deadline_ms : 200);
        struct hf_task *task = sim_task_new(self, ms * SIM_MS, checkpointed);
        task->request_id = request->id;
        task->instance = i;
        return;
    }
    bool stop = i < SIM_DATABASES && request->id == self->stops[i].id;
    struct hf_action action = stop ? self->stops[i] : self->step;
    if (stop)
        sim_poolers_check_stop(self, i);
    action.deadline_ms = request->deadline_ms;
    sim_driver_begin(sim.world, self->n, &action);
}

void hf_host_driver_cancel(struct hf_host *host, uint64_t id)
{
    for (struct hf_task *task = sim_host_of(host)->tasks; task; task = task->next)
        if (task->step == checkpointed && task->request_id == id)
            sim_task_end(task);
}

/* ---- Hooks of the world ---- */

static struct hf_host *enter(uint8_t n)
{
    sim.current = &sim.hosts[n];
    return &sim.current->host;
}

static void tick(struct hf_task *task)
{
    struct hf_host *host = &task->host->host;
    sim_task_after(task, SIM_S, tick);
    HF_NOTIFY(host, tick, host);
}

static void started(uint8_t n)
{
    struct hf_host *host = enter(n);
    *host = (struct hf_host){.core = sim.world->node[n].core, .state_dir = sim.current->state_dir};
    (void)snprintf(host->node.name, sizeof(host->node.name), "db%u", n + 1U);
    memset(sim.current->stops, 0, sizeof(sim.current->stops));
    sim.current->running = true;
    sim_trace(sim.world, "%s: the daemon starts", host->node.name);
    if (hf_modules_open(host, modules) < 0)
        sim_violation(sim.world, "a module failed to open");
    (void)sim_task_new(sim.current, 0, tick);
}

static void ended(uint8_t n)
{
    struct hf_host *host = enter(n);
    if (!sim.current->running)
        return;
    sim.current->running = sim.current->hands_over = false;
    sim.current->signal = SIM_NO_SIGNAL;
    sim_tasks_kill(sim.current);
    HF_NOTIFY(host, close, host); /* after a crash, this only frees memory */
    hf_modules_free(host);
}

static bool on_event(uint8_t n, struct hf_event *event)
{
    struct hf_host *host = enter(n);
    if (host->stopping)
        return true;
    if (event->type == HF_EVENT_MESSAGE)
        return hf_message_dispatch(host, event->message.node, event->message.bytes,
                                   event->message.length);
    if (event->type == HF_EVENT_MEMBERSHIP) {
        host->members = event->membership.members;
        HF_NOTIFY(host, members, host);
    } else if (event->type == HF_EVENT_GROUP_DOWN) {
        host->members = 0;
        HF_NOTIFY(host, disconnected, host);
    } else if (event->type == HF_EVENT_QUORUM) {
        host->ring_nodes = event->quorum.nodes;
        HF_NOTIFY(host, quorum, host, &event->quorum);
    }
    return false;
}

static bool on_action(uint8_t n, const struct hf_action *action)
{
    struct hf_host *host = enter(n);
    HF_NOTIFY(host, action, host, action);
    if (action->type != HF_ACTION_STEP)
        return false;
    sim.current->step = *action;
    if (action->step == HF_STEP_ENGINE_STOP) {
        sim.current->stops[action->instance] = *action;
        sim_poolers_stop_requested(sim.current, action->instance);
    }
    hf_modules_start_step(host, action);
    return true;
}

static void stepped(uint8_t n)
{
    hf_modules_stepped(enter(n));
}

static void wake(uint8_t n, uint64_t id)
{
    sim_tasks_run(sim_host_of(enter(n)), id);
}

static uint64_t checkpoint_us(void)
{
    return sim.flushed_us > sim.world->now ? sim.flushed_us - sim.world->now : 0;
}

const struct sim_hooks sim_host_hooks = {started, ended, on_event,     on_action,
                                         stepped, wake,  checkpoint_us};
