/*
 * check_conf.c - the nodes' list as corosync has it: never two quorums at a time, and in the end
 * the same list at every node, with everybody's vote.
 */
#include "core/local.h"
#include "core/remove.h"
#include "core/request.h"
#include "core/witness_state.h"
#include "world.h"

/* It asks the witness disk first, or has learned there that it was removed, or that it is too old,
 * and decides nothing. */
static bool stands_back(const struct sim_world *world, uint8_t n)
{
    const struct hf_core *core = world->node[n].core;
    if (!world->node[n].daemon) /* by its own list it is alone: its daemon asks the witness first */
        return world->node[n].live.votes == sim_bit(n) || world->node[n].shut_out;
    /* Corosync may not have told it yet who is in this ring: until then it has no quorum. */
    uint64_t voters = world->ring[world->node[n].ring].members & hf_state_voters(&core->state);
    bool will_ask = hf_on_witness(core) && !core->witness.known && !(voters & (voters - 1));
    return hf_witness_unread(core) || will_ask || hf_was_removed(core);
}

/* But for a moment beside a witness host: sim/witness_host.c. */
void sim_check_quorate(struct sim_world *world)
{
    uint32_t found = 0;
    uint16_t key = 0;
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        uint32_t r = world->node[n].corosync ? world->node[n].ring : 0;
        if (!r || r == found || world->node[n].live.host || !sim_quorate(world, n) ||
            stands_back(world, n))
            continue;
        /* Corosync of an old majority has one until its daemons have looked: sim/forced.c. */
        if (found && key == world->node[n].live.key)
            sim_violation(world, "quorum: rings %llx and %llx both have it",
                          (unsigned long long)world->ring[found].members,
                          (unsigned long long)world->ring[r].members);
        found = r;
        key = world->node[n].live.key;
    }
}

void sim_check_conf(struct sim_world *world)
{
    /* One that left, when all power went before the others had that on disk, is a lost node to them
     * until it is removed once more. One that was let in, and never told so, has no vote. */
    const struct hf_state *state = sim_state_of(world);
    uint64_t there = 0;
    for (uint8_t n = 0; state && n < world->nodes; n++) {
        bool came = world->node[n].exists || state->nodes[n].joined_epoch;
        there |= state->spec.nodes[n].name[0] && came ? sim_bit(n) : 0;
    }
    for (uint8_t n = 0; n < world->nodes; n++) {
        const struct sim_conf *live = &world->node[n].live;
        if (sim_is_node(world, n) && (live->votes != there || (live->nodes & there) != there))
            sim_violation(world, "votes: %s counts %llx, nodes are %llx", sim_node_name(world, n),
                          (unsigned long long)live->votes, (unsigned long long)there);
    }
}

/* Of two nodes the other one counts on what this one has on its disk. */
static bool has_said(const struct hf_core *core, uint8_t n)
{
    uint64_t voters = hf_state_voters(hf_core_state(core));
    return voters & (voters - 1) || core->acked[n] >= core->vote_index;
}

/* A node that was removed ends as soon as another one has said that it knows. One that lost sight
 * of the others before that cannot tell whether they have heard of it: it stays, alone. */
void sim_check_left(struct sim_world *world, uint8_t n)
{
    const struct hf_core *core = world->node[n].core;
    const struct hf_node_spec *own = &hf_core_state(core)->spec.nodes[n];
    if (own->name[0] || !own->former[0])
        return;
    if (!hf_local_may_hold(core) && hf_nodes_holding(core, core->vote_index) && has_said(core, n))
        sim_violation(world, "remove: %s knows of it and goes on", sim_node_name(world, n));
}

/* Whether a join of that node may have been decided after its removal: answers have no order.
 * Beside a witness disk it may have come to that slot under the name of another one. */
static bool joins_after(const struct sim_world *world, const struct sim_request *removal)
{
    const struct hf_state *state = sim_state_of(world);
    for (uint32_t r = 0; r < world->request_count; r++) {
        const struct sim_request *join = &world->request[r];
        if (join->verb != HF_VERB_JOIN || (join->done && join->order <= removal->asked))
            continue;
        const char *name = sim_node_name(NULL, join->target);
        if (join->target == removal->target ||
            (state && hf_spec_find_node(&state->spec, name) == removal->target))
            return true;
    }
    return false;
}

/* Who nobody asked to remove is there, and who was removed and not let in again is not. With
 * --force a few nodes may have been all that knew of it: others that went on without them have it
 * back. */
void sim_check_removed(struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world);
    uint64_t gone = 0;
    for (uint32_t r = 0; r < world->request_count; r++) {
        const struct sim_request *request = &world->request[r];
        if (request->ok && request->verb == HF_VERB_REMOVE && !request->forced &&
            !joins_after(world, request))
            gone |= sim_bit(request->target);
    }
    for (uint8_t n = 0; state && n < world->nodes; n++) {
        bool named = state->spec.nodes[n].name[0];
        if (named && gone & sim_bit(n))
            sim_violation(world, "I6: %s was removed, and is back", sim_node_name(world, n));
        if (!named && world->node[n].exists && !(world->removals & sim_bit(n)))
            sim_violation(world, "I6: nobody removed %s, and it is gone", sim_node_name(world, n));
    }
}
