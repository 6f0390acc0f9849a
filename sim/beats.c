/*
 * beats.c - an owner writes its heartbeats, at the pace of the real rules. Its daemon hears once a
 * second who watches which.
 */
#include "core/node_set.h"
#include "world.h"

#define CHOOSE_US SIM_S
#define ROUND_US (100 * SIM_MS)

bool sim_hear_each_other(const struct sim_world *world, uint8_t a, uint8_t b)
{
    return sim_reachable(world, a) && sim_reachable(world, b) && world->link[a][b] &&
           world->link[b][a];
}

static uint64_t watchers_of(const struct sim_world *world, uint8_t owner, uint16_t i)
{
    uint64_t set = 0;
    for (uint8_t n = 0; n < world->nodes; n++) {
        const struct sim_real *real = &world->node[n].real[i];
        if (world->node[n].heirs >> i & 1 && real->heir_id && real->heir_of == owner &&
            real->judge.beats)
            set |= hf_bit(n);
    }
    return set;
}

/* What it has heard holds until the ring changes. */
static void choose(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    uint64_t led = 0, place;
    uint16_t beside;
    bool has_beside = hf_core_beside(node->core, &beside, &place);
    node->paces.may_rest = 0;
    for (uint64_t left = node->beats; left; left &= left - 1) {
        uint16_t i = (uint16_t)__builtin_ctzll(left);
        uint64_t watchers = watchers_of(world, n, i) & node->core->membership.members;
        if (hf_pace_may_rest(&led, watchers, has_beside && i == beside))
            node->paces.may_rest |= 1ull << i;
    }
}

static bool is_able(const struct sim_world *world, uint8_t n, uint16_t i)
{
    return sim_disk_works(world, n, i) && sim_disk_may_write(&world->disk[i], n) &&
           world->node[n].real[i].sick != SIM_SICK_HANGS;
}

static void land(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_node *node = &world->node[n];
    struct sim_disk *disk = &world->disk[i];
    const struct hf_cluster_spec *cluster = &node->core->state.spec.cluster;
    disk->beat_pause_ms =
        hf_heartbeat_pause_ms(cluster->patience_stated, cluster->patience_ms, node->is_virtual);
    disk->beat_rest_ms = node->real[i].beat.pace.rest_ms;
    disk->beat_node = n;
    disk->beat_generation = node->real[i].beat_generation;
    disk->beat_counter++;
    disk->beat_us = world->now;
    node->real[i].beat.landed = true;
    world->coverage->beats++;
}

/* A write that cannot arrive stays under way. */
static void turn(struct sim_world *world, uint8_t n, uint16_t i, uint64_t now_ms, bool may_rest)
{
    struct sim_beat *beat = &world->node[n].real[i].beat;
    struct sim_disk *disk = &world->disk[i];
    (void)hf_pace_turn(&beat->pace, now_ms, may_rest);
    if (!is_able(world, n, i))
        return;
    if (world->now - disk->able_us >= SIM_WROTE_US)
        disk->beat_again_us = world->now;
    if (world->now - disk->able_us > ROUND_US || disk->beat_node != n)
        disk->able_since_us = world->now;
    disk->able_us = world->now;
    if (beat->pace.under_way)
        land(world, n, i);
}

void sim_beats_write(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    uint64_t now_ms = sim_mono_ms(world, n);
    if (!sim_reachable(world, n))
        return;
    for (uint64_t left = node->beats; left; left &= left - 1) {
        uint16_t i = (uint16_t)__builtin_ctzll(left);
        struct sim_beat *beat = &node->real[i].beat;
        if (beat->landed)
            hf_pace_ended(&beat->pace);
        beat->landed = false;
        if (!node->real[i].beat_id)
            node->beats &= ~(1ull << i);
        if (!node->real[i].beat_id || hf_pace_is_behind(&beat->pace, now_ms))
            node->paces.alarm_ms = hf_pace_alarm(now_ms);
    }
    if (world->now % CHOOSE_US < ROUND_US)
        choose(world, n);
    uint64_t may_rest = now_ms >= node->paces.alarm_ms ? node->paces.may_rest : 0;
    for (uint64_t left = node->beats; left; left &= left - 1) {
        uint16_t i = (uint16_t)__builtin_ctzll(left);
        turn(world, n, i, now_ms, may_rest >> i & 1);
    }
}
