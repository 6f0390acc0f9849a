/* driver_streams.c - what the key watch, the probe and the disk check of an instance say. */
#include "world.h"

bool sim_has_disks(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return hf_core_state(world->node[n].core)->spec.instances[i].disk_count > 0;
}

bool sim_is_keyed(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return hf_spec_keyed(&hf_core_state(world->node[n].core)->spec, i);
}

bool sim_mount_hangs(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return i < 8 && world->node[n].hung_mounts >> i & 1;
}

static uint8_t probed(const struct sim_real *real, uint16_t i, bool watched)
{
    if (!watched && !real->engine)
        return HF_STEP_ENGINE_EXIT;
    if (!real->ready || !real->engine || real->sick == SIM_SICK_SILENT)
        return HF_STEP_NO_ANSWER;
    if (real->sick == SIM_SICK_SLOW)
        return HF_STEP_SLOW;
    if (real->sick == SIM_SICK_EXHAUSTED)
        return i % 2 ? HF_STEP_UNWELL : HF_STEP_EXHAUSTED;
    return real->sick == SIM_SICK_CHECK ? HF_STEP_CHECK_FAILED : HF_STEP_OK;
}

/* HF_STEP_NO_ANSWER: it says nothing. */
static uint8_t written(bool seen, const struct sim_real *real, bool hangs)
{
    if (!seen && !hangs)
        return HF_STEP_DISK_IO;
    if (hangs || real->sick == SIM_SICK_HANGS)
        return HF_STEP_NO_ANSWER;
    if (real->sick == SIM_SICK_FULL)
        return HF_STEP_DISK_FULL;
    return real->sick == SIM_SICK_READ_ONLY ? HF_STEP_READ_ONLY : HF_STEP_OK;
}

/* A key watch, a probe or a disk check has something to say. */
void sim_driver_stream(struct sim_world *world, const struct sim_event *event)
{
    struct sim_node *node = &world->node[event->node];
    uint16_t i = (uint16_t)(event->a & 0xffff);
    if (i == HF_INSTANCE_NONE) {
        sim_network_stream(world, event);
        return;
    }
    if (sim_companions_stream(world, event))
        return;
    struct sim_real *real = &node->real[i];
    if (node->daemon && node->incarnation == event->guard && real->beat_id == event->a) {
        sim_heartbeat_place(world, event->node, event->a);
        return;
    }
    bool watch = real->watch_id == event->a, probe = real->probe_id == event->a;
    bool disk = real->disk_id == event->a;
    if (!node->daemon || node->incarnation != event->guard || (!watch && !probe && !disk))
        return;
    struct hf_event answer = {.type = HF_EVENT_STEP};
    answer.step = (struct hf_event_step){.id = event->a, .more = true, .status = HF_STEP_OK};
    bool hangs = sim_disk_hangs(world, event->node, i), seen = sim_disk_seen(world, event->node, i);
    if (watch) {
        bool held = !sim_is_keyed(world, event->node, i) ||
                    sim_disk_generation(&world->disk[i], event->node) == real->watch_generation;
        if (!seen) {
            answer.step.status = HF_STEP_DISK_IO;
        } else if (!held && !hangs) {
            answer.step.status = HF_STEP_KEY_LOST;
            answer.step.more = false;
            real->watch_id = 0;
        }
    } else if (sim_mount_hangs(world, event->node, i)) {
        answer.step.status = HF_STEP_NO_ANSWER;
    } else {
        answer.step.status = probe ? probed(real, i, sim_has_disks(world, event->node, i))
                                   : written(seen, real, hangs);
        answer.step.recovers = probe && answer.step.status == HF_STEP_OK && real->recovers;
    }
    uint64_t again = watch ? 700 : event->b;
    if (watch && !seen)
        again = event->b; /* looks as often as it was asked to, when there is something to see */
    if (!event->b && watch && !seen) /* what it was to be told it sees later */
        sim_at(world, world->now + 250 * SIM_MS, SIM_EV_STREAM, event->node, event->guard, event->a,
               0);
    if (event->b && answer.step.more)
        sim_at(world, world->now + again * SIM_MS, SIM_EV_STREAM, event->node, event->guard,
               event->a, event->b);
    if ((disk && answer.step.status == HF_STEP_NO_ANSWER) || (watch && hangs))
        return;
    world->coverage->statuses[answer.step.status]++;
    sim_step(world, event->node, &answer);
    if (probe && answer.step.status != HF_STEP_NO_ANSWER &&
        answer.step.status != HF_STEP_ENGINE_EXIT)
        real->alive_ms = node->core->now_ms;
}
