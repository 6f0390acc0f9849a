/* request.c - converts a step of the core to a driver request. */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "config/config.h"
#include "config/reserved_port.h"
#include "core/case.h"
#include "core/companion.h"
#include "core/force.h"
#include "daemon/module/module.h"
#include "daemon/status/status.h"
#include "daemon/steps/addresses.h"
#include "daemon/steps/family.h"
#include "daemon/steps/owned.h"
#include "daemon/words/disks.h"
#include "driver/heartbeat/block.h"
#include "driver/heartbeat/locate.h"

static const enum hf_driver_op ops[HF_STEPS] = {
    [HF_STEP_INSPECT] = HF_OP_INSPECT,
    [HF_STEP_ACQUIRE] = HF_OP_ACQUIRE,
    [HF_STEP_RELEASE] = HF_OP_RELEASE,
    [HF_STEP_KEY_WATCH] = HF_OP_KEY_WATCH,
    [HF_STEP_MOUNT] = HF_OP_MOUNT,
    [HF_STEP_UNMOUNT] = HF_OP_UNMOUNT,
    [HF_STEP_ADDRESS_UP] = HF_OP_ADDRESS_UP,
    [HF_STEP_ADDRESS_DOWN] = HF_OP_ADDRESS_DOWN,
    [HF_STEP_ANNOUNCE] = HF_OP_ANNOUNCE,
    [HF_STEP_ENGINE_START] = HF_OP_ENGINE_START,
    [HF_STEP_ENGINE_STOP] = HF_OP_ENGINE_STOP,
    [HF_STEP_ENGINE_KILL] = HF_OP_ENGINE_STOP,
    [HF_STEP_PROBE] = HF_OP_ENGINE_PROBE,
    [HF_STEP_RESIZE] = HF_OP_ENGINE_RESIZE,
    [HF_STEP_DISK_CHECK] = HF_OP_DISK_CHECK,
    [HF_STEP_NETWORK] = HF_OP_NETWORK,
    [HF_STEP_COMPANIONS] = HF_OP_COMPANIONS,
    [HF_STEP_COMPANIONS_STOP] = HF_OP_COMPANIONS_STOP,
    [HF_STEP_HEARTBEAT] = HF_OP_HEARTBEAT,
    [HF_STEP_HEARTBEAT_WATCH] = HF_OP_HEARTBEAT_WATCH,
    [HF_STEP_POWER_OFF] = HF_OP_POWER_OFF,
    [HF_STEP_POWER_ON] = HF_OP_POWER_ON,
    [HF_STEP_COPIES] = HF_OP_ENGINE_COPIES,
    [HF_STEP_SOURCE_DISK] = HF_OP_DISK_ANSWERS,
    [HF_STEP_PROMOTE] = HF_OP_ENGINE_PROMOTE,
    [HF_STEP_STAMP] = HF_OP_STAMP,
    [HF_STEP_SITE] = HF_OP_ENGINE_SITE,
    [HF_STEP_PREPARE] = HF_OP_ENGINE_SETTLE,
};

static void copy(char *to, size_t size, const char *from)
{
    int length = snprintf(to, size, "%s", from);
    HF_ASSERT(length >= 0 && (size_t)length < size);
}

static void fill_disks(const struct hf_state *state, uint16_t i, struct hf_driver_request *ret)
{
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    _Static_assert(HF_DISKS_MAX <= HF_DRIVER_DISKS_MAX, "all of them go along");
    HF_ASSERT(spec->disk_count <= HF_DISKS_MAX);
    ret->disk_count = spec->disk_count;
    ret->all_activate = state->format >= HF_FORMAT_THIRD;
    for (unsigned d = 0; d < spec->disk_count; d++)
        hf_step_disk(&state->spec, i, &spec->disks[d], &ret->disks[d]);
}

static void fill_engine(const struct hf_engine_spec *spec, struct hf_driver_engine *ret)
{
    _Static_assert(HF_SETTINGS_MAX <= HF_DRIVER_SETTINGS_MAX, "the settings fit");
    copy(ret->type, sizeof(ret->type), hf_engine(spec->type)->word);
    ret->version = spec->version;
    ret->port = hf_config_engine_port(spec);
    copy(ret->data, sizeof(ret->data), spec->data);
    copy(ret->user, sizeof(ret->user), hf_config_engine_user(spec));
    copy(ret->unit, sizeof(ret->unit), spec->unit);
    copy(ret->bindir, sizeof(ret->bindir), spec->bindir);
    copy(ret->settings, sizeof(ret->settings), spec->settings);
}

static bool shares_port(const struct hf_spec *spec, uint16_t instance, uint8_t node)
{
    uint16_t port = hf_config_engine_port(&spec->instances[instance].engine);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *other = &spec->instances[i];
        if (i != instance && other->name[0] && hf_config_engine_port(&other->engine) == port &&
            hf_spec_possible(spec, other) >> node & 1)
            return true;
    }
    return false;
}

/* Only engines that support a degraded profile receive it. */
static void fill_degraded(const struct hf_instance_spec *spec, bool degraded,
                          struct hf_driver_request *ret)
{
    if (!(hf_engine(spec->engine.type)->is & HF_CAN_DEGRADE))
        return;
    copy(ret->engine.degraded, sizeof(ret->engine.degraded), spec->degraded_settings);
    ret->degraded = degraded;
}

static void fill_health(const struct hf_health_spec *spec, struct hf_driver_request *ret)
{
    ret->health_level = spec->level;
    _Static_assert(HF_CHECKS_MAX <= HF_DRIVER_CHECKS_MAX, "all of them go along");
    HF_ASSERT(spec->check_count <= HF_CHECKS_MAX);
    ret->check_count = spec->check_count;
    for (unsigned c = 0; c < spec->check_count; c++) {
        struct hf_driver_check *check = &ret->checks[c];
        copy(check->name, sizeof(check->name), spec->checks[c].name);
        copy(check->database, sizeof(check->database), spec->checks[c].database);
        copy(check->query, sizeof(check->query), spec->checks[c].query);
        copy(check->expect, sizeof(check->expect), spec->checks[c].expect);
    }
}

static void fill_companions(const struct hf_state *state, uint16_t i, struct hf_driver_request *ret)
{
    _Static_assert(HF_COMPANIONS_MAX <= HF_DRIVER_COMPANIONS_MAX, "all of them go along");
    ret->companion_count = hf_companion_count(state, i);
    HF_ASSERT(ret->companion_count <= HF_COMPANIONS_MAX);
    for (unsigned c = 0; c < ret->companion_count; c++)
        copy(ret->companions[c], sizeof(ret->companions[c]), hf_companions_of(state, i)[c].unit);
}

/* Picks the peers that follow this node in ID order, which spreads probes over a large cluster. */
static void fill_network(const struct hf_spec *spec, uint8_t self, struct hf_driver_request *ret)
{
    copy(ret->address, sizeof(ret->address), spec->nodes[self].public_address);
    for (unsigned k = 1; k < HF_NODES_MAX && ret->peer_count < HF_DRIVER_PEERS_MAX; k++) {
        const struct hf_node_spec *peer = &spec->nodes[(self + k) % HF_NODES_MAX];
        if (peer->name[0] && peer->public_address[0])
            copy(ret->peers[ret->peer_count++], HF_DRIVER_ADDRESS_MAX, peer->public_address);
    }
}

/* The owner whose heartbeat is watched, with its addresses on both networks. */
static void fill_owner(const struct hf_spec *spec, const struct hf_action *action,
                       struct hf_driver_request *ret)
{
    if (action->node >= HF_NODES_MAX)
        return;
    const struct hf_node_spec *owner = &spec->nodes[action->node];
    ret->owner = (uint16_t)(action->node + 1);
    ret->place = action->place;
    if (owner->private_address[0])
        copy(ret->peers[ret->peer_count++], HF_DRIVER_ADDRESS_MAX, owner->private_address);
    if (owner->public_address[0])
        copy(ret->peers[ret->peer_count++], HF_DRIVER_ADDRESS_MAX, owner->public_address);
}

/* Picks the nodes to ping to find out whether this node is the isolated one. */
static void fill_others(const struct hf_state *state, uint8_t self, uint8_t owner,
                        struct hf_driver_request *ret)
{
    uint64_t voters = hf_state_voters(state);
    for (unsigned k = 1; k < HF_NODES_MAX && ret->other_count < HF_DRIVER_OTHERS_MAX; k++) {
        unsigned n = (self + k) % HF_NODES_MAX;
        if (n == owner || !(voters >> n & 1))
            continue;
        char(*both)[HF_DRIVER_ADDRESS_MAX] = ret->others[ret->other_count++];
        copy(both[0], HF_DRIVER_ADDRESS_MAX, state->spec.nodes[n].private_address);
        copy(both[1], HF_DRIVER_ADDRESS_MAX, state->spec.nodes[n].public_address);
    }
}

/* Adds what the watcher needs to distinguish a dead owner from a local or disk fault. */
static void fill_watch(const struct hf_core *core, const struct hf_action *action,
                       struct hf_driver_request *ret)
{
    const struct hf_state *state = hf_core_state(core);
    uint16_t beside;
    fill_others(state, hf_core_self(core), action->node, ret);
    if (hf_spec_reserves(&state->spec, action->instance) ||
        !hf_core_beside(core, &beside, &ret->beside_place))
        return;
    unsigned disk = hf_heartbeat_disk(ret->beside_place);
    struct hf_driver_disk own;
    if (disk >= state->spec.instances[beside].disk_count)
        return;
    hf_step_disk(&state->spec, beside, &state->spec.instances[beside].disks[disk], &own);
    (void)hf_heartbeat_resolve(&own, ret->beside_place, HF_LOOKUP_CACHED, ret->beside_device,
                               &ret->beside_place);
}

/* reason.node is the node to fence, and generation is the fencing level. */
static void fill_power(const struct hf_spec *spec, const struct hf_action *action,
                       struct hf_driver_request *ret)
{
    const struct hf_agent_spec *agent = hf_spec_agent(&spec->cluster, action->generation);
    HF_ASSERT(agent && action->reason.node < HF_NODES_MAX);
    copy(ret->agent, sizeof(ret->agent), agent->program);
    copy(ret->agent_options, sizeof(ret->agent_options), agent->options_file);
    copy(ret->target, sizeof(ret->target), spec->nodes[action->reason.node].name);
    ret->path = action->path;
}

/* Whether this node is neither the owner nor a possible owner. */
static bool is_barred(const struct hf_state *state, uint16_t i, uint8_t self)
{
    return state->instances[i].owner != self &&
           !(hf_spec_possible(&state->spec, &state->spec.instances[i]) >> self & 1);
}

/* The core shortens the deadline of an urgent stop. Held data may never serve again. */
static void fill_stop(const struct hf_state *state, const struct hf_action *action,
                      struct hf_driver_request *ret)
{
    const struct hf_instance_state *one = &state->instances[action->instance];
    ret->urgent =
        action->deadline_ms < state->spec.instances[action->instance].stop_timeout_ms / 2 ||
        hf_reason_is_failure(one->reason.code);
    ret->resumes = !ret->urgent && !hf_is_held(state, action->instance) &&
                   (one->target != HF_NODE_NONE || one->goal == HF_GOAL_RUN ||
                    one->copy.turn == HF_TURN_GIVES_WAY);
}

void hf_host_request(struct hf_host *host, const struct hf_action *action,
                     struct hf_driver_request *ret)
{
    const struct hf_state *state = hf_core_state(host->core);
    memset(ret, 0, sizeof(*ret));
    ret->id = action->id;
    ret->op = ops[action->step];
    ret->deadline_ms = action->deadline_ms;
    ret->interval_ms = action->interval_ms;
    if (action->step == HF_STEP_POWER_OFF || action->step == HF_STEP_POWER_ON) {
        fill_power(&state->spec, action, ret);
        return;
    }
    if (action->instance >= HF_INSTANCES_MAX) {
        fill_network(&state->spec, hf_core_self(host->core), ret);
        return;
    }
    hf_daemon_tell_owned(state);
    const struct hf_instance_spec *spec = &state->spec.instances[action->instance];
    ret->slot = action->instance;
    ret->generation = action->generation;
    if (action->step == HF_STEP_COPIES)
        ret->renews = action->renews;
    else
        ret->stamp = action->stamp;
    ret->node = (uint16_t)(hf_core_self(host->core) + 1);
    ret->cluster_tag = hf_state_tag(state);
    ret->mark = state->forced;
    copy(ret->instance, sizeof(ret->instance), spec->name);
    /* Without reservation fencing, an unmount must verify that the kernel released the disk. */
    ret->no_abort = !hf_spec_reserves(&state->spec, action->instance);
    ret->reserve = hf_spec_keyed(&state->spec, action->instance) &&
                   !(ret->no_abort && action->step == HF_STEP_UNMOUNT);
    ret->wanted = state->instances[action->instance].wanted;
    ret->barred = is_barred(state, action->instance, hf_core_self(host->core));
    uint16_t leader = hf_copy_leader(state, action->instance);
    uint16_t watched = leader == action->instance ? hf_copy_rejoiner(state, leader) : leader;
    bool watches = action->step == HF_STEP_SOURCE_DISK && watched != HF_INSTANCE_NONE;
    fill_disks(state, watches ? watched : action->instance, ret);
    hf_request_set_addresses(ret, spec, NULL);
    hf_request_add_listeners(ret, spec, &state->spec.nodes[hf_core_self(host->core)]);

    fill_engine(&spec->engine, &ret->engine);
    ret->engine.port_shared = hf_engine(spec->engine.type)->one_address &&
                              shares_port(&state->spec, action->instance, hf_core_self(host->core));
    ret->engine.paced = spec->recovery.within_ms != HF_WITHIN_UNLIMITED;
    HF_NOTIFY(host, prepare, host, action, ret);
    fill_degraded(spec, action->degraded, ret);
    fill_health(&spec->health, ret);
    fill_companions(state, action->instance, ret);
    fill_owner(&state->spec, action, ret);
    hf_family_request(state, hf_core_self(host->core), action, ret);
    hf_reserved_port_add(&state->spec, spec, ret->engine.settings);
    if (action->step == HF_STEP_HEARTBEAT_WATCH)
        fill_watch(host->core, action, ret);
    bool kill =
        action->step == HF_STEP_ENGINE_KILL || (action->step == HF_STEP_UNMOUNT && action->kill);
    ret->stop_mode = kill ? HF_STOP_KILL : HF_STOP_PLANNED;
    if (action->step == HF_STEP_ENGINE_STOP)
        fill_stop(state, action, ret);
}
