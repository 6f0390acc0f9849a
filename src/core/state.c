/*
 * state.c - the replicated state: empty, copied, and changed by what was decided. Changes of one
 * instance are in state_instance.c.
 */
#include "core/state.h"

#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/mark.h"
#include "base/planted.h"
#include "core/force.h"
#include "core/hash.h"
#include "core/maintenance.h"
#include "core/message.h"
#include "core/times.h"
#include "core/valid.h"

void hf_node_state_init(struct hf_node_state *node)
{
    memset(node, 0, sizeof(*node));
    node->reason = hf_reason_make(HF_REASON_NONE);
    node->speaks = HF_FORMAT_FIRST;
    node->power_by = HF_NODE_NONE;
}

static void instance_state_init(struct hf_instance_state *instance)
{
    memset(instance, 0, sizeof(*instance));
    instance->owner = instance->target = instance->last_owner = instance->heir = HF_NODE_NONE;
    instance->reason = hf_reason_make(HF_REASON_NONE);
    instance->takeover.cause = instance->takeover.choice = instance->reason;
    instance->takeover.from = instance->takeover.to = HF_NODE_NONE;
    for (unsigned r = 0; r < HF_REJECTIONS_MAX; r++) {
        instance->takeover.rejections[r].node = HF_NODE_NONE;
        instance->takeover.rejections[r].reason = instance->reason;
    }
}

static void init_zeroed(struct hf_state *state)
{
    state->coordinator = HF_NODE_NONE;
    state->format = HF_FORMAT_FIRST;
    hf_cluster_spec_init(&state->spec.cluster);
    hf_patch_init(&state->patch);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        hf_node_state_init(&state->nodes[n]);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        instance_state_init(&state->instances[i]);
}

void hf_state_init(struct hf_state *state)
{
    memset(state, 0, sizeof(*state));
    init_zeroed(state);
}

/* What lies beyond is empty, and never looked at. */
static void check_ends(const struct hf_state *state)
{
    HF_ASSERT(state->instance_end <= HF_INSTANCES_MAX);
    HF_ASSERT(state->node_end <= HF_NODES_MAX);
}

void hf_state_empty(struct hf_state *state, bool *made)
{
    if (!*made) {
        init_zeroed(state);
        *made = true;
        return;
    }
    check_ends(state);
    size_t history = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    memset(state->history, 0, history * sizeof(state->history[0]));
    hf_versions_clear(&state->versions);
    memset(state->spec.nodes, 0, state->node_end * sizeof(state->spec.nodes[0]));
    for (unsigned n = 0; n < state->node_end; n++)
        hf_node_state_init(&state->nodes[n]);
    memset(state->spec.instances, 0, state->instance_end * sizeof(state->spec.instances[0]));
    for (unsigned i = 0; i < state->instance_end; i++)
        instance_state_init(&state->instances[i]);
    memset(state, 0, offsetof(struct hf_state, spec));
    state->coordinator = HF_NODE_NONE;
    state->format = HF_FORMAT_FIRST;
    hf_cluster_spec_init(&state->spec.cluster);
    hf_patch_init(&state->patch);
}

void hf_state_used(struct hf_state *state, uint16_t instance)
{
    HF_ASSERT(instance < HF_INSTANCES_MAX);
    if (state->instance_end <= instance)
        state->instance_end = (uint16_t)(instance + 1);
}

void hf_state_node_used(struct hf_state *state, uint8_t node)
{
    HF_ASSERT(node < HF_NODES_MAX);
    if (state->node_end <= node)
        state->node_end = (uint8_t)(node + 1);
}

void hf_state_copy(struct hf_state *to, const struct hf_state *from)
{
    HF_ASSERT(to != from);
    check_ends(to);
    check_ends(from);
    /* Above both ends both are empty; of the history, what is above its count is never read. */
    size_t nodes = to->node_end > from->node_end ? to->node_end : from->node_end;
    size_t instances =
        to->instance_end > from->instance_end ? to->instance_end : from->instance_end;
    size_t history = from->history_count < HF_HISTORY_MAX ? from->history_count : HF_HISTORY_MAX;
    memcpy(to, from, offsetof(struct hf_state, spec));
    hf_spec_copy(&to->spec, &from->spec, nodes, instances);
    memcpy(to->nodes, from->nodes, nodes * sizeof(to->nodes[0]));
    memcpy(to->instances, from->instances, instances * sizeof(to->instances[0]));
    memcpy(to->history, from->history, history * sizeof(to->history[0]));
    hf_versions_copy(&to->versions, &from->versions);
}

void hf_state_remember(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms,
                       uint8_t node2, uint64_t number)
{
    struct hf_history_record *record = &state->history[state->history_count % HF_HISTORY_MAX];
    *record = (struct hf_history_record){
        .index = state->index,
        .wall_ms = wall_ms,
        .type = change->type,
        .instance = change->instance,
        .node = change->node,
        .node2 = node2,
        .phase = change->phase,
        .generation = change->generation,
        .number = number,
        .reason = change->reason,
        .choice = change->choice,
    };
    if (state->format >= HF_FORMAT_FIFTH && change->type == HF_CHANGE_PHASE &&
        change->phase == HF_ONLINE) {
        /* An early failover can report its cause after the assignment. */
        const struct hf_reason *cause = &state->instances[change->instance].takeover.cause;
        record->detection_ms = (uint32_t)(cause->code == HF_REASON_HEARTBEAT_STOPPED
                                              ? cause->number
                                              : hf_spec_detection_ms(&state->spec.cluster));
        record->required =
            state->spec.instances[hf_copy_root(state, change->instance)].copies.required;
    }
    state->history_count++;
}

static bool apply_regime(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    if (change->key < state->epoch)
        return false;
    state->epoch = change->key;
    state->members = change->number;
    state->coordinator = change->node;
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, change->number);
    return true;
}

static bool apply_cluster(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    if (state->spec.cluster.name[0] || !change->text[0])
        return false;
    hf_versions_begin(state, change, wall_ms);
    hf_versions_keep(state, HF_RECORD_CLUSTER_SPEC, 0);
    state->hash ^= hf_hash_cluster(state);
    memcpy(state->spec.cluster.name, change->text, HF_NAME_MAX - 1);
    state->hash ^= hf_hash_cluster(state);
    state->config_version++;
    state->nodes_version++;
    return true;
}

static bool apply_node_add(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_node_spec *spec = &state->spec.nodes[change->node];
    if (spec->name[0] || !change->text[0])
        return false;
    hf_versions_begin(state, change, wall_ms);
    hf_versions_keep(state, HF_RECORD_NODE_SPEC, change->node);
    hf_node_spec_init(spec);
    hf_state_node_used(state, change->node);
    memcpy(spec->name, change->text, HF_NAME_MAX - 1);
    memcpy(spec->public_address, change->address, HF_ADDRESS_MAX);
    memcpy(spec->private_address, change->address2, HF_ADDRESS_MAX);
    hf_node_state_init(&state->nodes[change->node]);
    state->nodes[change->node].since_ms = wall_ms;
    state->hash ^= hf_hash_node(state, change->node);
    state->config_version++;
    state->nodes_version++;
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}

/* The others are the regime that there was: nothing begins anew because of it. */
static bool apply_node_remove(struct hf_state *state, const struct hf_change *change,
                              uint64_t wall_ms)
{
    if (!hf_node_removable(state, change->node))
        return false;
    hf_versions_begin(state, change, wall_ms);
    state->hash ^= hf_hash_node(state, change->node);
    hf_node_forget(state, change->node);
    hf_node_state_init(&state->nodes[change->node]);
    state->members &= ~(1ull << change->node);
    state->config_version++;
    state->nodes_version++;
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}

/* A node that comes back gets a new chance: where an instance failed on it is forgotten. */
static void forget_exclusions(struct hf_state *state, uint8_t node)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_state *instance = &state->instances[i];
        if (!(instance->excluded >> node & 1))
            continue;
        state->hash ^= hf_hash_instance(state, (uint16_t)i);
        instance->excluded &= ~(1ull << node);
        state->hash ^= hf_hash_instance(state, (uint16_t)i);
    }
}

static bool apply_power(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    bool news;
    if (!hf_power_apply(state, change, &news))
        return false;
    if (news)
        hf_state_remember(state, change, wall_ms, state->nodes[change->node].power_by,
                          change->flags);
    return true;
}

static bool apply_node_up(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    struct hf_node_state *node = &state->nodes[change->node];
    if (!state->spec.nodes[change->node].name[0])
        return false;
    state->hash ^= hf_hash_node(state, change->node);
    if (!node->up)
        node->since_ms = wall_ms;
    if (!node->joined_epoch)
        state->nodes_version++; /* its vote counts from now on */
    node->up = true;
    node->fenced = false;
    hf_power_left(node);
    node->watchdog = change->flags & HF_FLAG_WATCHDOG;
    node->speaks = change->number ? (uint16_t)change->number : HF_FORMAT_FIRST;
    node->joined_epoch = state->epoch;
    node->reason = change->reason;
    state->hash ^= hf_hash_node(state, change->node);
    forget_exclusions(state, change->node);
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}

static bool apply_node_lost(struct hf_state *state, const struct hf_change *change,
                            uint64_t wall_ms)
{
    struct hf_node_state *node = &state->nodes[change->node];
    if (!node->up)
        return false;
    state->hash ^= hf_hash_node(state, change->node);
    node->up = false;
    node->since_ms = wall_ms;
    node->reason = change->reason;
    if (!node->drained) /* else somebody took it out of service before */
        hf_push_time(node->failures, &node->failure_count, HF_RESTARTS_KEPT, wall_ms);
    state->hash ^= hf_hash_node(state, change->node);
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, 0);
    return true;
}

static bool apply_node_flags(struct hf_state *state, const struct hf_change *change,
                             uint64_t wall_ms)
{
    struct hf_node_state *node = &state->nodes[change->node];
    if (!state->spec.nodes[change->node].name[0])
        return false;
    state->hash ^= hf_hash_node(state, change->node);
    if (node->quarantined && !(change->flags & HF_FLAG_QUARANTINED))
        node->failure_count = 0; /* it begins anew */
    node->drained = change->flags & HF_FLAG_DRAINED;
    node->quarantined = change->flags & HF_FLAG_QUARANTINED;
    node->fenced = change->flags & HF_FLAG_FENCED;
    node->watchdog = change->flags & HF_FLAG_WATCHDOG;
    state->hash ^= hf_hash_node(state, change->node);
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, change->flags);
    return true;
}

void hf_instance_state_clear(struct hf_state *state, uint16_t i)
{
    struct hf_instance_state before = state->instances[i];
    instance_state_init(&state->instances[i]);
    state->instances[i].generation = before.generation;
    if (before.generation < hf_mark_generation(state->forced))
        state->instances[i].generation = hf_mark_generation(state->forced);
    state->instances[i].heir = before.heir;
    state->instances[i].heir_order = before.heir_order;
    hf_heir_ends(&state->instances[i]);
}

/* A new instance must not inherit the events of one that had its slot. They move to a free slot,
 * which every version shows as a removed instance. The history is not part of the state's hash. */
static void disown_history(struct hf_state *state, uint16_t i, const struct hf_spec *staged)
{
    uint16_t unused = HF_INSTANCES_MAX - 1;
    while (unused > i && staged->instances[unused].name[0])
        unused--;
    for (uint64_t n = 0; n < state->history_count && n < HF_HISTORY_MAX; n++) {
        struct hf_history_record *record = &state->history[n];
        record->instance = record->instance == i ? unused : record->instance;
        record->reason.instance = record->reason.instance == i ? unused : record->reason.instance;
    }
}

static void switch_instance(struct hf_state *state, uint16_t i, const struct hf_spec *staged,
                            uint64_t wall_ms)
{
    const struct hf_instance_spec *to = &staged->instances[i];
    struct hf_instance_spec *from = &state->spec.instances[i];
    HF_ASSERT(hf_instance_spec_valid(to)); /* as it was when it was staged */
    bool same_name = from->name[0] && !strcmp(from->name, to->name);
    state->hash ^= hf_hash_instance_spec(state, i) ^ hf_hash_instance(state, i);
    hf_stamp_reconfigure(&state->instances[i].stamp, from, to);
    if (strcmp(from->copies.site, to->copies.site) != 0)
        state->instances[i].copy.site_partner = 0;
    *from = *to;
    hf_state_used(state, i);
    if (!same_name) {
        hf_instance_state_clear(state, i);
        state->instances[i].wanted = to->online;
        state->instances[i].since_ms = wall_ms;
        if (to->name[0]) {
            state->instances[i].reason = hf_reason_make(HF_REASON_CONFIGURED);
            disown_history(state, i, staged);
        }
    }
    state->instances[i].excluded = 0;
    state->instances[i].retry_ms = 0;
    state->hash ^= hf_hash_instance_spec(state, i) ^ hf_hash_instance(state, i);
}

static bool apply_config(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms,
                         const struct hf_spec *staged)
{
    if (!staged)
        return false;
    HF_ASSERT(hf_cluster_spec_valid(&staged->cluster));
    hf_versions_begin(state, change, wall_ms);
    hf_versions_keep_replaced(state, staged);
    if (state->spec.cluster.token_ms != staged->cluster.token_ms ||
        state->spec.cluster.consensus_ms != staged->cluster.consensus_ms ||
        state->spec.cluster.private_added != staged->cluster.private_added ||
        hf_spec_other_witness(&state->spec.cluster, &staged->cluster))
        state->nodes_version++;
    hf_state_witness_set(state, &staged->cluster, wall_ms);
    state->hash ^= hf_hash_cluster(state);
    state->spec.cluster = staged->cluster;
    state->hash ^= hf_hash_cluster(state);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        state->hash ^= hf_hash_node(state, (uint8_t)n);
        state->spec.nodes[n] = staged->nodes[n];
        if (staged->nodes[n].name[0])
            hf_state_node_used(state, (uint8_t)n);
        state->hash ^= hf_hash_node(state, (uint8_t)n);
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (state->spec.instances[i].name[0] || staged->instances[i].name[0])
            switch_instance(state, (uint16_t)i, staged, wall_ms);
    }
    hf_replication_reconfigure(state, wall_ms);
    state->config_version++;
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, state->config_version);
    return true;
}

static bool apply_to_instance(struct hf_state *state, const struct hf_change *change,
                              uint64_t wall_ms)
{
    uint16_t i = change->instance;
    if (i >= HF_INSTANCES_MAX || !state->spec.instances[i].name[0])
        return false;
    uint32_t generation = state->instances[i].generation;
    state->hash ^= hf_hash_instance(state, i);
    bool meant = hf_instance_apply(state, change, wall_ms);
    if (meant) {
        hf_copy_changed(state, change);
        hf_stamp_follow(state, change);
    }
    HF_ASSERT(state->instances[i].generation >= generation); /* I1: the token only grows */
    state->hash ^= hf_hash_instance(state, i);
    return meant;
}

/* What a newer member knew already, and could not share, nobody else has: it begins empty. */
static bool apply_format(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms)
{
    if (change->number <= state->format || change->number > HF_FORMAT_PLANNED)
        return false;
    if (!HF_PLANTED(NEWER_FIELDS_COUNT))
        hf_state_limit(state, state->format);
    if (state->format < HF_FORMAT_FOURTH && change->number >= HF_FORMAT_FOURTH)
        state->identity = wall_ms;
    state->format = (uint16_t)change->number;
    state->hash = hf_state_hash(state);
    hf_state_remember(state, change, wall_ms, HF_NODE_NONE, change->number);
    return true;
}

static bool apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms,
                  const struct hf_spec *staged)
{
    bool of_node = change->node < HF_NODES_MAX;
    switch ((enum hf_change_type)change->type) {
    case HF_CHANGE_REGIME:
        return of_node && apply_regime(state, change, wall_ms);
    case HF_CHANGE_CLUSTER:
        return apply_cluster(state, change, wall_ms);
    case HF_CHANGE_NODE_ADD:
        return of_node && apply_node_add(state, change, wall_ms);
    case HF_CHANGE_NODE_UP:
        return of_node && apply_node_up(state, change, wall_ms);
    case HF_CHANGE_NODE_LOST:
        return of_node && apply_node_lost(state, change, wall_ms);
    case HF_CHANGE_NODE_FLAGS:
        return of_node && apply_node_flags(state, change, wall_ms);
    case HF_CHANGE_CONFIG:
        return apply_config(state, change, wall_ms, staged);
    case HF_CHANGE_FORMAT:
        return apply_format(state, change, wall_ms);
    case HF_CHANGE_MEASURED:
        return hf_measured_apply(state, change);
    case HF_CHANGE_POWER:
        return of_node && apply_power(state, change, wall_ms);
    case HF_CHANGE_NODE_REMOVE:
        return of_node && apply_node_remove(state, change, wall_ms);
    case HF_CHANGE_FORCE:
        return of_node && hf_force_apply(state, change, wall_ms);
    case HF_CHANGE_PATCH:
        return hf_patch_apply(state, change, wall_ms);
    case HF_CHANGE_COPY:
        return hf_copy_apply(state, change, wall_ms);
    case HF_CHANGE_MAINTENANCE:
        return hf_maintenance_apply(state, change, wall_ms);
    case HF_CHANGE_OPERATION:
        return hf_operation_apply(state, change, wall_ms);
    case HF_CHANGE_ASSIGN:
    case HF_CHANGE_GOAL_STOP:
    case HF_CHANGE_CLEARED:
    case HF_CHANGE_PHASE:
    case HF_CHANGE_RESTART:
    case HF_CHANGE_EXCLUDE:
    case HF_CHANGE_WANTED:
    case HF_CHANGE_COMPANION:
    case HF_CHANGE_HEIR:
    case HF_CHANGE_STAMP:
        return apply_to_instance(state, change, wall_ms);
    case HF_CHANGE_NONE:
    case HF_CHANGE_REFUSED:
    case HF_CHANGE_NOTED:
    case HF_CHANGE_TYPES:
        break;
    }
    return false;
}

/* Whatever a decision says: what it is about could still be read back from a disk, and is where the
 * loops of every step come by. */
static void check_applied(const struct hf_state *state, const struct hf_change *change)
{
    uint16_t i = change->instance;
    uint8_t n = change->node;
    check_ends(state);
    HF_ASSERT(state->format >= HF_FORMAT_FIRST && state->format <= HF_FORMAT_PLANNED);
    if (i < HF_INSTANCES_MAX) {
        HF_ASSERT(hf_instance_state_valid(&state->instances[i]));
        HF_ASSERT(!state->spec.instances[i].name[0] || i < state->instance_end);
    }
    if (n < HF_NODES_MAX) {
        HF_ASSERT(hf_node_state_valid(&state->nodes[n]));
        HF_ASSERT(!state->spec.nodes[n].name[0] || n < state->node_end);
    }
}

bool hf_state_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms,
                    const struct hf_spec *staged)
{
    bool meant = apply(state, change, wall_ms, staged);
    if (meant && hf_patch_is_open(&state->patch) && change->type != HF_CHANGE_PATCH)
        hf_patch_follow(state, change);
    if (meant)
        check_applied(state, change);
    return meant;
}
