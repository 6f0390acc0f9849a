/*
 * witness_host.c - a witness host: corosync-qnetd with ffsplit, and each node's corosync-qdevice.
 *
 * A node tells the host its ring when that is another one, and that it lives. Who was silent for
 * 1.8 s is taken for lost; whoever is cut off from the host notices it after 2.4 s. So for a moment
 * two sides may have the vote, as with the real ones. While
 * nodes that hear the host disagree about who is in their ring nobody is told anything.
 */
#include "core/node_set.h"
#include "world.h"

#define BEAT_US (300 * SIM_MS)
#define LOST_US (1800 * SIM_MS)
#define NOTICED_US (2400 * SIM_MS)

static bool reaches(const struct sim_world *world, uint8_t n)
{
    return !world->witness.broken && world->node[n].switch_path;
}

static bool is_client(const struct sim_world *world, uint8_t n)
{
    return world->witness.host.clients & sim_bit(n);
}

static bool agree(const struct sim_world *world)
{
    const struct sim_host *host = &world->witness.host;
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        for (uint8_t m = 0; m < SIM_NODES; m++) {
            if (is_client(world, n) && is_client(world, m) &&
                world->ring[host->ring[n]].members & sim_bit(m) && host->ring[m] != host->ring[n])
                return false;
        }
    }
    return true;
}

/* Of a half: how many of it are clients, more for those that are well; then who had the vote. */
static unsigned rank(const struct sim_world *world, uint64_t members)
{
    const struct sim_host *host = &world->witness.host;
    unsigned clients = hf_count_bits(members & host->clients);
    unsigned well = hf_count_bits(members & host->clients & host->well);
    return (2 * well + 1) * 1000 + clients * 10 + (members & host->side ? 2 : 0) +
           (members & 1 ? 1 : 0);
}

static uint64_t choose(const struct sim_world *world)
{
    const struct sim_host *host = &world->witness.host;
    uint64_t best = 0;
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        if (!is_client(world, n))
            continue;
        uint64_t members = world->ring[host->ring[n]].members;
        unsigned all = hf_count_bits(world->node[n].live.nodes), size = hf_count_bits(members);
        if (2 * size > all)
            return members;
        if (2 * size == all && (!best || rank(world, members) > rank(world, best)))
            best = members;
    }
    return best;
}

/* Who has not the vote any more is told first. */
static void decide(struct sim_world *world)
{
    struct sim_host *host = &world->witness.host;
    if (!agree(world))
        return;
    host->side = choose(world);
    for (int yes = 0; yes < 2; yes++) {
        for (uint8_t n = 0; n < SIM_NODES; n++) {
            bool has = host->side & sim_bit(n);
            if (is_client(world, n) && has == yes && reaches(world, n) &&
                world->node[n].ring == host->ring[n] && !world->node[n].frozen)
                sim_witness_cast(world, n, has);
        }
    }
}

/* Who was silent for too long is none of the clients any more. */
static bool lose(struct sim_world *world)
{
    struct sim_host *host = &world->witness.host;
    uint64_t before = host->clients;
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        if (is_client(world, n) && world->now - host->heard_us[n] >= LOST_US)
            host->clients &= ~sim_bit(n);
    }
    return host->clients != before;
}

uint64_t sim_host_beat(struct sim_world *world, uint8_t n)
{
    struct sim_host *host = &world->witness.host;
    struct sim_node *node = &world->node[n];
    if (!node->ring)
        return BEAT_US;
    if (!reaches(world, n)) {
        if (world->now - host->heard_us[n] >= NOTICED_US || !sim_witness_votes(world, n))
            sim_witness_cast(world, n, false);
        return BEAT_US;
    }
    /* Who was away for so long was no client meanwhile, whether or not anybody noticed. */
    bool news = !is_client(world, n) || !node->voter.cast_us || host->ring[n] != node->ring ||
                world->now - host->heard_us[n] >= LOST_US;
    host->clients |= sim_bit(n);
    host->ring[n] = node->ring;
    host->heard_us[n] = world->now;
    host->well = (host->well & ~sim_bit(n)) | (node->network ? 0 : sim_bit(n));
    if (lose(world) || news)
        decide(world);
    else if (sim_witness_votes(world, n))
        sim_witness_cast(world, n, true);
    return BEAT_US;
}
