/* group_quorum.c - votequorum: votes of a ring, the witness disk's vote, and who is told. */
#include "core/node_set.h"
#include "group_impl.h"

static unsigned votes_at(const struct sim_world *world, uint8_t self)
{
    unsigned votes = sim_witness_votes(world, self) ? 1 : 0;
    uint64_t left = world->ring[world->node[self].ring].members;
    for (; left; left &= left - 1) {
        unsigned n = (unsigned)__builtin_ctzll(left);
        votes += world->node[n].live.votes >> n & 1; /* each says for itself whether it has one */
    }
    return votes;
}

/* The highest number that one of the members expects. */
static unsigned expected_votes(const struct sim_world *world, uint32_t r)
{
    unsigned expected = 0;
    for (uint64_t left = world->ring[r].members; left; left &= left - 1) {
        const struct sim_conf *live = &world->node[__builtin_ctzll(left)].live;
        unsigned own = hf_count_bits(live->votes) + live->witness;
        expected = own > expected ? own : expected;
    }
    return expected;
}

bool sim_quorate(const struct sim_world *world, uint8_t n)
{
    uint32_t r = world->node[n].ring;
    return r && !world->ring[r].dead && !hf_force_bars(world->node[n].forced.stage) &&
           votes_at(world, n) > expected_votes(world, r) / 2;
}

void sim_tell_quorum(struct sim_world *world, uint8_t n, uint64_t delay)
{
    struct sim_node *node = &world->node[n];
    if (!node->connected || !node->ring)
        return;
    uint64_t packed = (uint64_t)votes_at(world, n) << 32 | expected_votes(world, node->ring) << 1 |
                      (sim_quorate(world, n) ? 1 : 0);
    if (node->quorum_free < world->now + delay)
        node->quorum_free = world->now + delay;
    sim_at(world, node->quorum_free, SIM_EV_QUORUM, n, node->incarnation, node->ring, packed);
}

void sim_group_quorum(struct sim_world *world, uint8_t n, const struct sim_event *event)
{
    struct sim_node *node = &world->node[n];
    if (node->incarnation != event->guard || !node->connected || node->ring != event->a)
        return;
    struct hf_event quorum = {.type = HF_EVENT_QUORUM};
    quorum.quorum.ring = world->ring[event->a].id;
    quorum.quorum.nodes = world->ring[event->a].members;
    quorum.quorum.quorate = event->b & 1 && !hf_force_bars(node->forced.stage);
    quorum.quorum.votes = (uint32_t)(event->b >> 32);
    quorum.quorum.expected = (uint32_t)event->b >> 1;
    node->told_quorate = quorum.quorum.quorate;
    sim_check_i7(world);
    sim_step(world, n, &quorum);
}

void sim_group_votes(struct sim_world *world)
{
    for (uint8_t n = 0; n < SIM_NODES; n++)
        sim_tell_quorum(world, n, sim_delay(world, 1, 20) * SIM_MS);
}
