/* stamps.c - data stamps on the simulated disks, and the check that current data is never refused.
 */
#include "family.h"

static uint64_t *stamp_of(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_disk *disk = &world->disk[i];
    return disk->old_nodes & sim_bit(n) ? &disk->old_stamp : &disk->stamp;
}

uint64_t sim_stamp_read(struct sim_world *world, uint8_t n, uint16_t i)
{
    return *stamp_of(world, n, i);
}

void sim_stamp_write(struct sim_world *world, struct sim_pending *pending)
{
    uint8_t n = pending->node;
    uint16_t i = pending->instance;
    const struct sim_real *real = &world->node[n].real[i];
    uint64_t *stamp = stamp_of(world, n, i);
    if ((!real->mounted && sim_has_disks(world, n, i)) || real->sick == SIM_SICK_FULL ||
        real->sick == SIM_SICK_READ_ONLY || !sim_disk_seen(world, n, i) ||
        !sim_disk_may_write(&world->disk[i], n)) {
        pending->status = HF_STEP_FAILED;
        return;
    }
    if (pending->key <= *stamp)
        pending->key = *stamp + 1;
    *stamp = pending->key;
}

void sim_check_stamp(struct sim_world *world, const struct hf_history_record *record)
{
    bool older = record->reason.code == HF_REASON_DATA_OLDER ||
                 record->reason.code == HF_REASON_DATA_OLDER_ACCEPTED;
    if (sim_is_member(world, record->instance) && world->family->member[record->instance].restored)
        return;
    if (older && !(world->disk[record->instance].old_nodes & sim_bit(record->reason.node)))
        sim_violation(world, "I14: current data of instance %u was reported as older on %s",
                      record->instance, sim_node_name(world, record->reason.node));
}
