/* tasks.c - timers, child processes and file writes in virtual time. They can be slow or fail. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "host.h"

static void wake_at(const struct hf_task *task, uint64_t at_us)
{
    sim_at(sim.world, at_us, SIM_EV_HOOK, task->host->n, 0, task->id, 0);
}

void sim_task_after(struct hf_task *task, uint64_t in_us, void (*step)(struct hf_task *))
{
    task->step = step;
    task->step_us = sim.world->now + in_us;
    wake_at(task, task->step_us);
}

/* The task ends with the first step that neither schedules another nor belongs to a child. */
struct hf_task *sim_task_new(struct sim_daemon *host, uint64_t in_us,
                             void (*step)(struct hf_task *))
{
    struct hf_task *task = malloc(sizeof(*task));
    HF_ASSERT(task);
    *task = (struct hf_task){
        .next = host->tasks, .host = host, .id = ++sim.last_id, .deadline_us = SIM_NEVER};
    host->tasks = task;
    sim_task_after(task, in_us, step);
    return task;
}

void sim_task_end(struct hf_task *task)
{
    if (task->ended)
        return;
    task->ended = true;
    if (task->slot)
        *task->slot = NULL;
    if (task->on_end)
        task->on_end(task);
}

void sim_task_exit(struct hf_task *task, int status, const char *output)
{
    if (task->ended)
        return;
    sim_task_end(task);
    task->options.done(task->options.user, status, output);
}

void sim_task_print(struct hf_task *task, json_t *line)
{
    task->options.line(task->options.user, line);
    json_decref(line);
}

static void free_ended(struct sim_daemon *host)
{
    for (struct hf_task **at = &host->tasks; *at;) {
        struct hf_task *task = *at;
        if (!task->ended) {
            at = &task->next;
            continue;
        }
        *at = task->next;
        json_decref(task->options.input);
        free(task);
    }
}

void sim_tasks_run(struct sim_daemon *host, uint64_t id)
{
    free_ended(host);
    struct hf_task *task = host->tasks;
    while (task && task->id != id)
        task = task->next;
    if (!task)
        return;
    if (sim.world->now >= task->deadline_us) {
        host->child_timeout_us = sim.world->now;
        sim_task_exit(task, -ETIMEDOUT, "");
    } else if (task->step && sim.world->now >= task->step_us) {
        void (*step)(struct hf_task *) = task->step;
        task->step = NULL;
        step(task);
        if (!task->step && !task->slot)
            sim_task_end(task);
    }
    if (host->host.stopping)
        sim_shutdown_exit(host);
}

/* ---- Timers ---- */

static void fire(struct hf_task *task)
{
    task->timer(task->options.user);
}

void hf_host_timer(struct hf_host *host, void (*fn)(void *user), void *user, uint64_t in_ms)
{
    for (struct hf_task *old = sim_host_of(host)->tasks; old; old = old->next)
        if (old->timer == fn && old->options.user == user)
            sim_task_end(old);
    if (in_ms == HF_TIMER_OFF)
        return;
    struct hf_task *task = sim_task_new(sim_host_of(host), in_ms * SIM_MS, fire);
    task->timer = fn;
    task->options.user = user;
}

/* ---- Files. They are real, because modules read their state directory directly. ---- */

bool sim_write_fails(const struct sim_daemon *host)
{
    return sim.world->now < host->bad_disk_us && sim_one_in(3);
}

static uint64_t write_delay(const struct sim_daemon *host)
{
    return sim_draw(1, sim.world->now < host->bad_disk_us ? 15000 : 60) * SIM_MS;
}

static void apply_write(const struct hf_task *task)
{
    const char *path = hf_json_text(task->options.input, "path");
    (void)unlink(path);
    if (!json_object_get(task->options.input, "text"))
        return;
    FILE *file = fopen(path, "w");
    HF_ASSERT(file);
    (void)fputs(hf_json_text(task->options.input, "text"), file);
    (void)fclose(file);
}

static void complete_write(struct hf_task *task)
{
    int rc = sim_write_fails(task->host) ? -EIO : 0;
    if (rc == 0)
        apply_write(task);
    if (task->written)
        task->written(task->options.user, rc);
}

void hf_host_persist(struct hf_host *host, const char *path, const char *text, mode_t mode,
                     void (*done)(void *user, int rc), void *user)
{
    struct sim_daemon *self = sim_host_of(host);
    (void)mode;
    if (self->writes_done_us < sim.world->now)
        self->writes_done_us = sim.world->now;
    self->writes_done_us += write_delay(self);
    struct hf_task *task =
        sim_task_new(self, self->writes_done_us - sim.world->now, complete_write);
    task->options.input = json_pack("{s:s, s:s*}", "path", path, "text", text);
    task->options.user = user;
    task->written = done;
}

static struct hf_task *oldest_write(const struct sim_daemon *host)
{
    struct hf_task *oldest = NULL;
    for (struct hf_task *task = host->tasks; task; task = task->next)
        if (!task->ended && task->step == complete_write)
            oldest = task;
    return oldest;
}

/* A clean exit completes all queued writes. A crash completes some of the oldest. */
void sim_tasks_kill(struct sim_daemon *host)
{
    struct hf_task *task;
    while ((task = oldest_write(host)) != NULL && (host->host.stopping || sim_one_in(3))) {
        apply_write(task);
        sim_task_end(task);
    }
    for (task = host->tasks; task; task = task->next)
        sim_task_end(task);
    free_ended(host);
    host->writes_done_us = 0;
}

/* ---- Children ---- */

uint64_t sim_child_delay(const struct sim_daemon *host)
{
    bool slow = sim.world->now < host->bad_children_us && sim_one_in(2);
    return sim_draw(1, !slow ? 40 : sim_one_in(2) ? 800 : 20000) * SIM_MS;
}

static void call_function(struct hf_task *task)
{
    task->on_end = NULL;
    sim_task_exit(task, task->options.function(task->options.user), "");
}

static void crash(struct hf_task *task)
{
    sim_task_exit(task, 1, "");
}

void hf_host_run(struct hf_host *host, struct hf_task **slot, const struct hf_task_options *options)
{
    struct sim_daemon *self = sim_host_of(host);
    HF_ASSERT(!*slot);
    struct hf_task *task =
        sim_task_new(self, options->function ? write_delay(self) : sim_child_delay(self), crash);
    *slot = task;
    task->slot = slot;
    task->options = *options;
    task->on_end = options->function ? sim_keys_interrupt : NULL;
    if (options->timeout_ms) {
        task->deadline_us = sim.world->now + options->timeout_ms * SIM_MS;
        wake_at(task, task->deadline_us);
    }
    if (sim.world->now < self->bad_children_us && sim_one_in(5))
        return;
    if (options->function)
        task->step = call_function;
    else if (strcmp(options->argv[0], "systemctl") == 0)
        task->step = sim_systemctl_program;
    else if (strcmp(options->argv[0], "holdfast-pooler") == 0)
        task->step = sim_pooler_program;
    else if (strcmp(options->argv[1], "part") == 0)
        task->step = sim_ship_part;
    else if (strcmp(options->argv[1], "record") == 0)
        task->step = sim_ship_record;
    else
        task->step = sim_ship_periodic;
}

void hf_task_write(struct hf_task *task, const char *line)
{
    (void)line;
    task->unread_lines++;
    if (task->on_line)
        sim_task_read(task, task->on_line);
}

void sim_task_read(struct hf_task *task, void (*step)(struct hf_task *))
{
    task->on_line = task->unread_lines ? NULL : step;
    if (task->on_line)
        return;
    task->unread_lines--;
    sim_task_after(task, sim_child_delay(task->host), step);
}

void hf_task_cancel(struct hf_task **slot)
{
    if (*slot)
        sim_task_end(*slot);
}
