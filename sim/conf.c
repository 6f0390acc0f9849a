/*
 * conf.c - corosync.conf: each daemon writes it from the state (src/daemon/modules/corosync), its
 * corosync reads it when it starts or when anybody in the ring asks all to read theirs again. A
 * node has no vote until it was a member once. Between two members' writing, the files differ.
 * After a removal, the reload waits for the members' reports, which arrive without delay here.
 */
#include "group_impl.h"

#include <string.h>

#include "base/planted.h"
#include "core/request.h"

static struct sim_conf render(const struct hf_state *state)
{
    struct sim_conf conf = {.key = state->forced};
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (!state->spec.nodes[n].name[0])
            continue;
        conf.nodes |= sim_bit(n);
        if (state->nodes[n].joined_epoch)
            conf.votes |= sim_bit(n);
    }
    conf.witness = hf_state_has_witness(state);
    conf.host = state->spec.cluster.witness_host[0];
    return conf;
}

static bool same(const struct sim_conf *a, const struct sim_conf *b)
{
    return a->nodes == b->nodes && a->votes == b->votes && a->witness == b->witness &&
           a->host == b->host;
}

/* Otherwise the two could form a ring in which this healthy node has no place. */
static void check_reload(struct sim_world *world, uint8_t n)
{
    const struct sim_node *node = &world->node[n];
    uint64_t ring = world->ring[node->ring].members;
    uint64_t dropped = ring & ~node->file.nodes;
    for (uint8_t m = 0; m < SIM_NODES && node->told_quorate; m++) {
        if (ring & node->file.nodes & sim_bit(m) && world->node[m].file.nodes & dropped)
            sim_violation(world, "reload: %s drops a node that %s still lists",
                          sim_node_name(world, n), sim_node_name(world, m));
    }
}

static void reload_when_confirmed(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    if (!node->reload_due)
        return;
    struct hf_node_lists lists = {0};
    for (uint8_t m = 0; m < SIM_NODES; m++) {
        const struct sim_node *other = &world->node[m];
        if (m == n || (other->connected && other->ring == node->ring)) {
            lists.listed[m] = other->file.nodes;
            lists.reporting |= sim_bit(m);
        }
    }
    if (hf_core_reload_awaits(node->core, &lists))
        return;
    node->reload_due = false;
    check_reload(world, n);
    sim_group_conf(world, n);
}

/* The daemon of a member looks after each step whether the list of nodes has changed: also of one
 * that has no vote yet, for others may have been let in since it got its file. */
void sim_conf_follow(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    const struct hf_state *state = hf_core_state(node->core);
    struct hf_core_view view;
    reload_when_confirmed(world, n);
    if (node->conf_seen == state->nodes_version)
        return;
    struct sim_conf conf = render(state);
    if (!conf.votes)
        return; /* the first node writes none before it is up: it would have no vote */
    hf_core_view(node->core, &view);
    bool forgotten = HF_PLANTED(LIST_FORGOTTEN) && !node->conf_seen;
    bool fewer = node->live.nodes & ~conf.nodes && !forgotten;
    bool may = view.condition == HF_CORE_MEMBER || hf_core_list_outdated(node->core);
    if (!may || !(conf.nodes & sim_bit(n)) || !hf_core_second_settled(node->core) ||
        (fewer && !hf_core_removal_settled(node->core)))
        return;
    node->conf_seen = state->nodes_version;
    if (same(&conf, &node->file) && same(&conf, &node->live))
        return; /* it looks again what counts, in modules/corosync, after a start in between */
    node->file = conf;
    node->reload_due = true;
    reload_when_confirmed(world, n);
}

/* Every corosync of the ring reads its own file, at one place of the order. */
void sim_conf_reload(struct sim_world *world, uint32_t r)
{
    bool changed = false;
    for (uint8_t n = 0; n < SIM_NODES; n++) {
        struct sim_node *node = &world->node[n];
        if (node->ring != r || !node->corosync || node->frozen ||
            (same(&node->live, &node->file) && node->live_key == node->file_key))
            continue;
        node->live = node->file;
        node->live_key = node->file_key;
        changed = true;
    }
    if (!changed)
        return;
    sim_group_votes(world);
    sim_group_changed(world);
}

/* /etc/holdfast/node, as `holdfast join` writes it: like that of the node which made the cluster.
 */
static void set_up(struct hf_core_config *config, const struct hf_state *state, uint8_t slot)
{
    const struct hf_node_spec *spec = &state->spec.nodes[slot];
    memcpy(config->cluster, state->spec.cluster.name, sizeof(config->cluster));
    memcpy(config->name, spec->name, sizeof(config->name));
    memcpy(config->public_address, spec->public_address, sizeof(config->public_address));
    memcpy(config->private_address, spec->private_address, sizeof(config->private_address));
}

/* A node was told that the joiner may come: that one gets its files and is switched on. */
void sim_joined(struct sim_world *world, uint8_t n, uint8_t joiner)
{
    const struct hf_state *state = hf_core_state(world->node[n].core);
    char name[HF_NAME_MAX];
    (void)snprintf(name, sizeof(name), "db%u", joiner + 1u);
    uint8_t slot =
        state->spec.nodes[joiner].name[0] ? joiner : hf_spec_find_node(&state->spec, name);
    if (slot >= SIM_NODES)
        return;
    struct sim_node *node = &world->node[slot];
    world->joined |= sim_bit(joiner);
    if (world->nodes <= slot)
        world->nodes = slot + 1u;
    node->exists = true;
    node->file = render(state);
    set_up(&node->config, state, slot);
    if (!node->powered) {
        sim_power_on(world, slot);
        return;
    }
    /* Asked for once more. Not at once: this is in the middle of another node's step. */
    sim_at(world, world->now, SIM_EV_JOINED, slot, node->life, 0, 0);
}

/* What "holdfast join" does last on a node that runs already. */
void sim_services_anew(struct sim_world *world, uint8_t n)
{
    sim_group_stop(world, n);
    sim_group_start(world, n);
    sim_daemon_start(world, n);
}

void sim_left(struct sim_world *world, uint8_t n)
{
    struct sim_node *node = &world->node[n];
    node->journal.count = node->journal.synced = 0;
    node->file = node->live; /* what is not there is not read again */
    node->exists = false;    /* it is not switched on again */
    /* Its vote may keep the quorum until the others have dropped it: src/daemon/leave.c. */
    sim_at(world, world->now + 10 * SIM_S, SIM_EV_LEFT, n, node->life, 0, 0);
}

bool sim_is_node(const struct sim_world *world, uint8_t n)
{
    const struct hf_state *state = sim_state_of(world);
    return world->node[n].exists && state && state->spec.nodes[n].name[0];
}
