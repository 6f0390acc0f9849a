/*
 * witness.c - the witness disk, and what each node does with it: the rules are the real ones
 * (src/driver/witness/rules.c), with time between a look and what follows from it.
 *
 * A node looks when its ring is another one, and every quarter of a second. Corosync waits with
 * what it says of quorum until the node has voted, one way or the other, at most its sync_timeout.
 */
#include "world.h"

#include "driver/witness/rules.h"

#define SYNC_TIMEOUT_US (3 * SIM_S)
#define HOST_SYNC_TIMEOUT_US (100 * SIM_MS)

static uint32_t ms_since(const struct sim_world *world, uint64_t us)
{
    return (uint32_t)((world->now - us) / SIM_MS);
}

static void next(struct sim_world *world, uint8_t n, uint64_t in_us)
{
    sim_at(world, world->now + in_us, SIM_EV_WITNESS, n, world->node[n].voter.life,
           SIM_WITNESS_LOOK, 0);
}

bool sim_witness_votes(const struct sim_world *world, uint8_t n)
{
    const struct sim_node *node = &world->node[n];
    return node->live.witness && node->ring && node->voter.cast_ring == node->ring &&
           ms_since(world, node->voter.cast_us) < HF_WITNESS_TIMEOUT_MS;
}

void sim_witness_cast(struct sim_world *world, uint8_t n, bool vote)
{
    struct sim_voter *voter = &world->node[n].voter;
    bool before = voter->cast_ring && voter->cast_ring == world->node[n].ring;
    voter->cast_ring = vote ? world->node[n].ring : 0;
    voter->cast_us = voter->polled_us = world->now;
    if (before == vote && !voter->waited_for)
        return;
    voter->waited_for = false;
    if (before != vote)
        sim_trace(world, "%s %s the vote of the witness", sim_node_name(world, n),
                  vote ? "has" : "has not");
    sim_tell_quorum(world, n, sim_delay(world, 1, 5) * SIM_MS);
    sim_check_quorate(world);
    sim_check_i7(world); /* a quorum may be over again before the node is told of it */
}

bool sim_witness_waits(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    struct sim_voter *voter = &node->voter;
    if (!node->live.witness || !voter->running)
        return false;
    voter->life++;
    next(world, n, sim_delay(world, 500, 5000));
    if (!voter->polled_us || ms_since(world, voter->polled_us) >= HF_WITNESS_TIMEOUT_MS)
        return false;
    if (!node->live.host &&
        (!node->connected || !hf_core_witness_decides(node->core, world->ring[node->ring].members)))
        return false;
    voter->waited_for = true;
    sim_at(world, world->now + (node->live.host ? HOST_SYNC_TIMEOUT_US : SYNC_TIMEOUT_US),
           SIM_EV_WITNESS, n, node->corosync_life, SIM_WITNESS_OVERDUE, node->ring);
    return true;
}

void sim_witness_soon(struct sim_world *world, uint8_t n)
{
    world->node[n].voter.life++;
    next(world, n, sim_delay(world, 200, 2000));
}

/* src/daemon/modules/witness has a process for the disk as long as it has a vote. */
static bool takes_part(const struct sim_node *node)
{
    const struct hf_state *state = hf_core_state(node->core);
    return hf_core_witness_disk(node->core) ||
           (state->spec.cluster.witness_host[0] && hf_state_has_witness(state));
}

void sim_witness_follow(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (node->voter.running || !takes_part(node))
        return;
    struct sim_voter before = node->voter;
    node->voter = (struct sim_voter){.running = true,
                                     .life = before.life + 1,
                                     .out = before.out,
                                     .out_mark = before.out_mark,
                                     .out_of = before.out_of,
                                     .out_us = before.out_us};
    for (unsigned m = 0; m < SIM_NODES; m++)
        node->voter.changed_us[m] = world->now;
    next(world, n, sim_delay(world, 1000, 20000));
}

static void see(struct sim_world *world, uint8_t n, struct hf_witness_view *view)
{
    const struct sim_witness *disk = &world->witness;
    struct sim_node *node = &world->node[n];
    struct sim_voter *voter = &node->voter;
    *view = (struct hf_witness_view){
        .self = n,
        .members = world->ring[node->ring].members,
        .ring = (uint32_t)world->ring[node->ring].id.seq,
        .able = hf_core_witness_helps(node->core, world->ring[node->ring].members),
        .registered = disk->registered,
        .waited_ms = ms_since(world, voter->ring_us),
        .delay_ms = hf_core_witness_delay_ms(node->core),
    };
    for (uint8_t m = 0; m < SIM_NODES; m++) {
        if (disk->beat_us[m] != voter->beat_us[m])
            voter->changed_us[m] = world->now;
        voter->beat_us[m] = disk->beat_us[m];
        view->seq[m] = disk->seq[m];
        view->silent_ms[m] = ms_since(world, voter->changed_us[m]);
    }
}

static void act(struct sim_world *world, uint8_t n, const struct hf_witness_move *move)
{
    switch (move->step) {
    case HF_WITNESS_VOTE:
    case HF_WITNESS_LOST:
        sim_witness_cast(world, n, move->step == HF_WITNESS_VOTE);
        if (move->step == HF_WITNESS_VOTE)
            sim_witness_voted(world, n);
        next(world, n, HF_WITNESS_LOOK_MS * SIM_MS);
        return;
    case HF_WITNESS_WAIT:
        if (world->node[n].voter.waited_for)
            sim_witness_cast(world, n, false); /* for now */
        next(world, n, 20 * SIM_MS);
        return;
    case HF_WITNESS_REGISTER:
    case HF_WITNESS_RENEW:
    case HF_WITNESS_PREEMPT:
        sim_at(world, world->now + sim_delay(world, 500, 8000), SIM_EV_WITNESS, n,
               world->node[n].life, SIM_WITNESS_DO,
               (uint64_t)move->seq << 32 | (uint64_t)move->node << 8 | (uint64_t)move->step);
        next(world, n, sim_delay(world, 8200, 12000));
        return;
    }
}

static void look(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    struct sim_voter *voter = &node->voter;
    struct hf_witness_view view;
    if (voter->ring != node->ring)
        voter->ring_us = world->now;
    voter->ring = node->ring;
    if (!node->connected || !node->ring || !node->disk_path || world->witness.broken) {
        uint32_t quiet_ms = ms_since(world, voter->looked_us);
        bool held = sim_witness_votes(world, n) && quiet_ms < HF_WITNESS_HELD_MS;
        if (node->connected && node->ring && (held || quiet_ms >= HF_WITNESS_STALE_MS))
            sim_witness_cast(world, n, held);
        next(world, n, HF_WITNESS_LOOK_MS * SIM_MS);
        return;
    }
    if (ms_since(world, voter->cast_us) >= HF_WITNESS_TIMEOUT_MS && voter->cast_ring)
        sim_witness_cast(world, n, false); /* it stood still */
    voter->looked_us = world->now;
    if (world->witness.registered & sim_bit(n))
        world->witness.beat_us[n] = world->now;
    see(world, n, &view);
    struct hf_witness_move move = hf_witness_next(&view);
    act(world, n, &move);
}

/* One command, atomic; refused when our own key is gone, or the one that it names. */
static void command(struct sim_world *world, uint8_t n, uint64_t what)
{
    struct sim_witness *disk = &world->witness;
    uint8_t other = (uint8_t)(what >> 8);
    uint32_t seq = (uint32_t)(what >> 32);
    bool ours = disk->registered & sim_bit(n);
    switch ((enum hf_witness_step)(what & 255)) {
    case HF_WITNESS_REGISTER:
        disk->registered |= sim_bit(n);
        disk->seq[n] = seq;
        return;
    case HF_WITNESS_RENEW:
        disk->seq[n] = ours ? seq : 0;
        return;
    case HF_WITNESS_PREEMPT:
        if (!ours || !(disk->registered & sim_bit(other)) || disk->seq[other] != seq)
            return;
        sim_trace(world, "%s takes the witness from %s", sim_node_name(world, n),
                  sim_node_name(world, other));
        disk->registered &= ~sim_bit(other);
        return;
    case HF_WITNESS_VOTE:
    case HF_WITNESS_LOST:
    case HF_WITNESS_WAIT:
        return;
    }
}

void sim_witness_event(struct sim_world *world, const struct sim_event *event)
{
    uint8_t n = event->node;
    struct sim_node *node = &world->node[n];
    struct sim_voter *voter = &node->voter;
    if (event->a == SIM_WITNESS_OVERDUE) {
        if (node->corosync_life == event->guard && node->ring == event->b && voter->waited_for)
            sim_witness_cast(world, n, false);
        return;
    }
    if (event->a != SIM_WITNESS_LOOK) {
        if (node->life != event->guard || !node->powered)
            return;
        if (node->disk_path && !world->witness.broken)
            command(world, n, event->b);
        return;
    }
    if (voter->life != event->guard || !node->powered)
        return;
    if (node->live.host && node->corosync)
        next(world, n, sim_host_beat(world, n));
    else if (node->daemon && !takes_part(node))
        voter->running = false;
    else if (node->daemon)
        look(world, n);
}
