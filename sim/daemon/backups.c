/* backups.c - models holdfast-ship and the cgroup freezer, and checks restore points. */
#include "driver/ship/freeze.h"
#include "host.h"

#define FROZEN_MAX_S 50U /* after the guard process was killed; longer than a round */

static struct sim_freeze *freeze_of(const struct hf_task *task)
{
    return &task->host->freezes[task->instance];
}

static void finish(struct hf_task *task, json_t *line)
{
    sim_task_print(task, line);
    sim_task_exit(task, 0, "");
}

void hf_thaw_anyway(const char *instance)
{
    if (sim.current->running || sim.current->host.stopping)
        sim.current->freezes[hf_spec_find_instance(sim.world->spec, instance)].since_us = 0;
}

static void guard_thaws(struct hf_task *task)
{
    freeze_of(task)->since_us = 0;
    task->on_end = NULL;
}

/* The cut carries the true interval of the freeze, for sim_ship_record to check. */
static void cut(struct hf_task *task)
{
    uint64_t since_us = freeze_of(task)->since_us, now_us = sim.world->now;
    guard_thaws(task);
    if (!since_us || now_us > since_us + HF_FREEZE_MS * SIM_MS)
        finish(task, json_pack("{s:s, s:s}", "fault", "the freeze timed out", "again", "late"));
    else
        finish(task, json_pack("{s:{s:I, s:I}}", "cut", "from", (json_int_t)since_us, "to",
                               (json_int_t)now_us));
}

static void freeze(struct hf_task *task)
{
    const struct sim_real *real = &sim.world->node[task->host->n].real[task->instance];
    if (!real->ready) {
        finish(task, json_pack("{s:s}", "fault", "the server is not running"));
        return;
    }
    *freeze_of(task) = (struct sim_freeze){.since_us = sim.world->now, .mounts = real->mounts};
    if (sim.world->now < task->host->bad_children_us && sim_one_in(3)) {
        sim_task_exit(task, 1, ""); /* killed together with its guard */
        return;
    }
    task->on_end = guard_thaws;
    sim_task_print(task, json_object());
    sim_task_read(task, cut);
}

void sim_ship_part(struct hf_task *task)
{
    task->instance =
        hf_spec_find_instance(sim.world->spec, hf_json_text(task->options.input, "serves"));
    sim_task_print(task, json_object());
    sim_task_read(task, freeze);
}

/* All instances of a recorded restore point were frozen at one moment. */
void sim_ship_record(struct hf_task *task)
{
    json_t *point = json_object_get(task->options.input, "mark"), *part;
    uint64_t from = 1, to = SIM_NEVER;
    const char *name;
    json_object_foreach(json_object_get(point, "instances"), name, part)
    {
        from = hf_json_uint(part, "from") > from ? hf_json_uint(part, "from") : from;
        to = hf_json_uint(part, "to") < to ? hf_json_uint(part, "to") : to;
        if (from > to)
            sim_violation(sim.world, "restore points: %s was not frozen with the others", name);
    }
    sim.counts.restore_points++;
    finish(task, json_incref(point));
}

void sim_ship_periodic(struct hf_task *task)
{
    finish(task, json_pack("{s:i}", "next_ms", 60000));
}

/* Every freeze ends. */
void sim_backups_check(void)
{
    for (unsigned n = 0; n < sim.world->nodes; n++) {
        for (unsigned i = 0; i < SIM_DATABASES; i++) {
            struct sim_freeze *frozen = &sim.hosts[n].freezes[i];
            const struct sim_real *real = &sim.world->node[n].real[i];
            if (!real->engine || real->mounts != frozen->mounts)
                frozen->since_us = 0;
            if (frozen->since_us && sim_host_is_member(&sim.hosts[n]) &&
                ++frozen->seconds > FROZEN_MAX_S)
                sim_violation(sim.world, "restore points: pg%u stays frozen", i);
        }
    }
}
