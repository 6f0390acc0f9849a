/*
 * check_retention.c - decides which members of a replicated instance may be retained (I16).
 *
 * An unproved promotion, a restore or a change of the members puts every member in doubt. The doubt
 * about a member ends once the cluster has seen it in step with the primary. The administrator
 * rebuilds only retained members that are in doubt, so any other retention fails the run.
 */
#include "standby.h"

#define IN_STEP_US (3 * SIM_S) /* enough to observe a member, and to record that durably */

void sim_doubt_members(struct sim_world *world)
{
    world->family->doubted = UINT8_MAX;
    for (unsigned i = 0; i < HF_MEMBERS_MAX; i++)
        world->family->apart_us[i] = world->now;
}

static bool can_record(const struct sim_world *world, uint8_t n)
{
    const struct sim_node *node = &world->node[n];
    for (unsigned m = 0; m < world->nodes; m++) {
        if (world->node[m].powered && world->node[m].journal.busy_until > world->now + SIM_S)
            return false;
    }
    return node->daemon && !node->frozen && sim_quorate(world, n) &&
           hf_core_condition(node->core) == HF_CORE_MEMBER;
}

/* The slot whose server takes writes: 0 for the other site, and HF_INSTANCE_NONE for none. */
static uint16_t writer_of(const struct sim_world *world, const struct hf_state *state)
{
    const struct sim_family *family = world->family;
    const struct hf_copy_state *root = &state->instances[0].copy;
    uint16_t leader = hf_copy_leader(state, 0);
    if (!leader || state->format < HF_FORMAT_FOURTH || !can_record(world, (uint8_t)(leader - 1)))
        return HF_INSTANCE_NONE;
    if (root->standby)
        return family->site.serves && !family->site_cut ? 0 : HF_INSTANCE_NONE;
    const struct sim_server *server = &family->server[leader - 1][leader];
    bool serves = state->instances[leader].copy.role == HF_COPY_PRIMARY &&
                  state->instances[leader].phase == HF_ONLINE && server->role == HF_COPY_PRIMARY &&
                  server->term == root->term &&
                  sim_server_runs(world, (uint8_t)(leader - 1), leader) && !family->site.newest;
    return serves ? leader : (uint16_t)HF_INSTANCE_NONE;
}

static bool is_in_step(const struct sim_world *world, const struct hf_state *state, uint16_t i,
                       uint16_t writer)
{
    const struct sim_family *family = world->family;
    const struct sim_member *member = &family->member[i];
    const struct sim_log *newest = &family->member[writer].log;
    uint16_t source = 0;
    if (i == writer)
        return true;
    return state->instances[i].copy.role == HF_COPY_FOLLOWS &&
           state->instances[i].phase == HF_ONLINE && sim_server_runs(world, (uint8_t)(i - 1), i) &&
           sim_source_of(world, (uint8_t)(i - 1), i, &source) != HF_NODE_NONE && !member->slow &&
           !member->hung && !member->gone && !member->log_gone && !member->incomparable &&
           member->log.count == newest->count && sim_log_within(&member->log, newest);
}

void sim_retention_tick(struct sim_world *world)
{
    struct sim_family *family = world->family;
    if (!family->replicated || !family->doubted)
        return;
    const struct hf_state *state = sim_member(world) == HF_NODE_NONE ? NULL : sim_state_of(world);
    uint16_t writer = state ? writer_of(world, state) : (uint16_t)HF_INSTANCE_NONE;
    family->doubted &= (uint8_t)(sim_bit(family->count) - 2);
    for (uint16_t i = 1; i < (uint16_t)family->count; i++) {
        if (!state || writer == HF_INSTANCE_NONE || !is_in_step(world, state, i, writer))
            family->apart_us[i] = world->now;
        else if (world->now > family->apart_us[i] + IN_STEP_US)
            family->doubted &= (uint8_t)~sim_bit(i);
    }
}

unsigned sim_wrongly_retained(const struct sim_world *world, const struct hf_state *state)
{
    unsigned retained = 0;
    for (unsigned i = 1; i < world->family->count; i++)
        retained |= (unsigned)(state->instances[i].copy.role == HF_COPY_KEPT) << i;
    return retained & ~(unsigned)world->family->doubted;
}
