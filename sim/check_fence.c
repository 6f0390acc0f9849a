/*
 * check_fence.c - I7 and I8.
 *
 * I7: a node that lost quorum serves nothing after the promised time, except in failsafe mode. A
 * member may run for twice that time, without its address. I8: no engine starts on a node while
 * another one's engine could still write.
 */
#include "family.h"

#define MARGIN_US (3 * SIM_S)

static bool reserves(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return hf_spec_keyed(&hf_core_state(world->node[n].core)->spec, i);
}

/* Whether clients could still commit through this node. */
static bool serves(const struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_real *real = &world->node[n].real[i];
    return real->engine && real->ready && real->address && sim_disk_may_write(&world->disk[i], n) &&
           world->node[n].disk_path;
}

static bool hangs(const struct sim_node *node, uint16_t i)
{
    const struct hf_local *local = &node->core->local[i];
    const struct hf_lane *lane =
        local->side.id && local->side.step == HF_STEP_ADDRESS_DOWN && local->unclean ? &local->side
                                                                                     : &local->main;
    return lane->id && lane->step != HF_STEP_INSPECT && node->core->now_ms > lane->since_ms + 2000;
}

/* The core has removed the address and tried to kill the server, which waits for a hung disk. */
static bool survives_kill(const struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct hf_local *local = &world->node[n].core->local[i];
    return local->kill && local->unclean && !world->node[n].real[i].address &&
           sim_disk_hangs(world, n, i);
}

/* A node whose key another one took away clears up as well, as fast as its steps allow. */
void sim_check_fenced(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_node *node = &world->node[n];
    struct sim_real *real = &node->real[i];
    const struct hf_local *local = &node->core->local[i];
    bool awake = node->powered && !node->frozen && node->daemon && local->inspected;
    bool lost = awake && sim_disk_works(world, n, i) && real->engine && world->disk[i].holder &&
                !sim_disk_generation(&world->disk[i], n) && reserves(world, n, i);
    bool moody = world->mood.hang || world->mood.fail || world->mood.slow;
    if (!lost || moody || local->main.id || local->unclean)
        real->fenced_us = 0;
    else if (!real->fenced_us)
        real->fenced_us = world->now;
    else if (world->now - real->fenced_us > (node->slow ? 5000 : 1000) * SIM_MS)
        sim_violation(world, "I7: %s lost its key of disk %u and still runs its engine",
                      sim_node_name(world, n), i);
}

void sim_check_i7(struct sim_world *world)
{
    for (uint8_t n = 0; n < world->nodes; n++) {
        struct sim_node *node = &world->node[n];
        bool part = node->corosync && node->connected && sim_quorate(world, n);
        bool awake = node->powered && !node->frozen && node->daemon;
        if (!awake || part) {
            node->unserved_us = 0;
            continue;
        }
        if (!node->unserved_us)
            node->unserved_us = world->now;
        const struct hf_state *state = hf_core_state(node->core);
        uint64_t limit = state->spec.cluster.quorum_loss_stop_ms * SIM_MS + MARGIN_US;
        /* What it cannot stop it cuts off, which may take the release's own time. */
        if (world->mood.hang || world->mood.fail || world->mood.slow || node->slow)
            limit += 45 * SIM_S;
        for (uint16_t i = 0; i < world->instance_end; i++) {
            struct sim_real *real = &node->real[i];
            /* A step that hangs is not the core's: what it can do then is the watchdog's part. */
            if (hangs(node, i) || survives_kill(world, n, i) ||
                sim_may_outlive_quorum(world, n, i)) {
                real->stuck_us = world->now;
                continue;
            }
            uint64_t since =
                real->stuck_us > node->unserved_us ? real->stuck_us : node->unserved_us;
            uint64_t waited = state->spec.cluster.quorum_loss_stop_ms * SIM_MS;
            if (sim_is_member(world, i) && world->family->replicated &&
                sim_server_runs(world, n, i) && world->now - since > limit + waited)
                sim_violation(world,
                              "I7: %s has had no quorum for %llu ms and still runs member %u",
                              sim_node_name(world, n),
                              (unsigned long long)((world->now - since) / SIM_MS), i);
            if (serves(world, n, i) && world->now - since > limit)
                sim_violation(world, "I7: %s has no quorum for %llu ms and serves instance %u",
                              sim_node_name(world, n),
                              (unsigned long long)((world->now - since) / SIM_MS), i);
        }
    }
}

void sim_check_start(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    /* Nothing that the array does keeps a node from writing to NFS. */
    bool disks =
        state->spec.instances[i].disk_count && !hf_spec_uses_nfs(&state->spec.instances[i]);
    if (disks && !sim_disk_may_write(&world->disk[i], n))
        return; /* it was fenced itself and will not get far */
    for (uint8_t m = 0; m < world->nodes; m++) {
        const struct sim_node *other = &world->node[m];
        if (m == n || !other->powered || !other->real[i].engine)
            continue;
        /* PREEMPT alone leaves what is in flight. */
        bool lands = state->spec.cluster.preempt || sim_disk_may_write(&world->disk[i], m);
        /* Without a disk the switch's word is all there is: `validate --power` tries it. */
        bool could_write = disks ? lands && sim_disk_seen(world, m, i) : !other->taken_for_off;
        if (could_write)
            sim_violation(world, "I8: engine of %u starts on %s while %s may still write", i,
                          sim_node_name(world, n), sim_node_name(world, m));
    }
}
