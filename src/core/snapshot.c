/*
 * snapshot.c - the whole state as a series of messages, for joiners and for the disk.
 *
 * Happy path: a member that cannot follow a decision asks (NEED); the coordinator stops deciding,
 * multicasts the records, goes on when its own last one came back, and the receiver, whose state is
 * replaced only when the snapshot is whole and its hash is right, says SYNCED.
 * Failure modes: the membership changes meanwhile - both sides drop it and the receiver asks again;
 * the hash is wrong - the receiver asks again.
 */
#include <string.h>

#include "base/assert.h"
#include "base/mark.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/decide_format.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/report.h"
#include "core/request.h"
#include "core/snapshot.h"
#include "core/stage.h"
#include "core/tables.h"
#include "core/valid.h"

#define REPLACED_PART 4096u /* bytes in one record */

/* Positions of the cursor: meta, cluster, operations, nodes, instances, history, versions, end. */
enum {
    AT_META = 0,
    AT_CLUSTER = 1,
    AT_OPERATIONS = 2,
    AT_NODES = AT_OPERATIONS + HF_OPERATIONS_MAX,
    AT_INSTANCES = AT_NODES + HF_NODES_MAX,
    AT_HISTORY = AT_INSTANCES + HF_INSTANCES_MAX,
    AT_VERSIONS = AT_HISTORY + HF_HISTORY_MAX,
    AT_REPLACED = AT_VERSIONS + HF_VERSIONS_MAX,
    AT_END = AT_REPLACED + (HF_REPLACED_MAX + REPLACED_PART - 1) / REPLACED_PART,
    AT_DONE = AT_END + 1
};

static void write_meta(struct hf_writer_buf *out, const struct hf_state *state)
{
    struct hf_meta meta = {
        .epoch = state->epoch,
        .index = state->index,
        .config_version = state->config_version,
        .nodes_version = state->nodes_version,
        .members = state->members,
        .wall_ms = state->wall_ms,
        .hash = state->hash,
        .history_count = state->history_count,
        .coordinator = state->coordinator,
        .format = state->format,
        .witness = state->witness,
        .identity = state->identity,
        .forced = HF_PLANTED(FORCE_FORGOTTEN) ? 0 : state->forced,
    };
    hf_message_record(out, HF_RECORD_META, 0, &hf_table_meta, &meta);
}

static void write_cluster(struct hf_writer_buf *out, const struct hf_state *state)
{
    hf_message_record(out, HF_RECORD_CLUSTER_SPEC, 0, &hf_table_cluster_spec, &state->spec.cluster);
    if (state->patch.state != HF_PATCH_NEVER)
        hf_message_record(out, HF_RECORD_PATCH, 0, &hf_table_patch, &state->patch);
}

static void write_operation(struct hf_writer_buf *out, const struct hf_state *state, uint16_t slot)
{
    if (state->operations[slot].id)
        hf_message_record(out, HF_RECORD_OPERATION, slot, &hf_table_operation,
                          &state->operations[slot]);
}

static void write_node(struct hf_writer_buf *out, const struct hf_state *state, uint16_t n)
{
    const struct hf_node_spec *spec = &state->spec.nodes[n];
    if (!spec->name[0] && !spec->former[0])
        return;
    hf_message_record(out, HF_RECORD_NODE_SPEC, n, &hf_table_node_spec, spec);
    if (spec->name[0] && !HF_PLANTED(HALF_SNAPSHOT))
        hf_message_record(out, HF_RECORD_NODE_STATE, n, &hf_table_node_state, &state->nodes[n]);
}

/* Of an instance that was removed the state stays: its slot's next user goes on from its
 * generation. */
static void write_instance(struct hf_writer_buf *out, const struct hf_state *state, uint16_t i)
{
    if (state->spec.instances[i].name[0])
        hf_message_record(out, HF_RECORD_INSTANCE_SPEC, i, &hf_table_instance_spec,
                          &state->spec.instances[i]);
    else if (!state->instances[i].generation)
        return;
    hf_message_record(out, HF_RECORD_INSTANCE_STATE, i, &hf_table_instance_state,
                      &state->instances[i]);
}

static void write_version(struct hf_writer_buf *out, const struct hf_versions *versions,
                          uint32_t at)
{
    if (at < HF_VERSIONS_MAX && at < versions->count) {
        hf_message_record(out, HF_RECORD_VERSION, (uint16_t)at, &hf_table_version,
                          &versions->list[at]);
        return;
    }
    uint32_t part = at - HF_VERSIONS_MAX, from = part * REPLACED_PART;
    if (at < HF_VERSIONS_MAX || from >= versions->used)
        return;
    uint32_t length = versions->used - from < REPLACED_PART ? versions->used - from : REPLACED_PART;
    hf_message_bytes(out, HF_RECORD_REPLACED, (uint16_t)part, versions->replaced + from, length);
}

static void write_position(struct hf_writer_buf *out, const struct hf_state *state, uint32_t at)
{
    if (at == AT_META)
        write_meta(out, state);
    else if (at == AT_CLUSTER)
        write_cluster(out, state);
    else if (at < AT_NODES)
        write_operation(out, state, (uint16_t)(at - AT_OPERATIONS));
    else if (at < AT_INSTANCES)
        write_node(out, state, (uint16_t)(at - AT_NODES));
    else if (at < AT_HISTORY)
        write_instance(out, state, (uint16_t)(at - AT_INSTANCES));
    else if (at == AT_END)
        hf_message_record(out, HF_RECORD_END, 0, &hf_table_meta, NULL);
    else if (at >= AT_VERSIONS)
        write_version(out, &state->versions, at - AT_VERSIONS);
    else if (at - AT_HISTORY < state->history_count)
        hf_message_record(out, HF_RECORD_HISTORY, (uint16_t)(at - AT_HISTORY), &hf_table_history,
                          &state->history[at - AT_HISTORY]);
}

/* A short history has nothing at its other positions. */
static uint32_t position_after(const struct hf_state *state, uint32_t at)
{
    bool rest = at >= AT_HISTORY && at < AT_VERSIONS && at - AT_HISTORY >= state->history_count;
    return rest ? AT_VERSIONS : at + 1;
}

size_t hf_core_snapshot(const struct hf_core *core, uint32_t *cursor, uint8_t *bytes, size_t room)
{
    uint32_t from = *cursor;
    if (from >= AT_DONE)
        return 0;
    struct hf_head head = hf_head_empty();
    struct hf_writer_buf out;
    head.ring = core->membership.ring.seq;
    hf_message_begin(&out, bytes, room, HF_MESSAGE_SNAPSHOT, &head);
    out.format = core->state.format;
    while (*cursor < AT_DONE) {
        size_t before = out.length;
        write_position(&out, &core->state, *cursor);
        if (out.overflow) {
            out.overflow = false;
            out.length = before;
            break;
        }
        *cursor = position_after(&core->state, *cursor);
    }
    HF_ASSERT(*cursor > from); /* the largest record fits into a message */
    return hf_message_end(&out);
}

void hf_snapshot_send_more(struct hf_core *core)
{
    if (!core->sending || core->in_flight || core->parts_out)
        return;
    HF_ASSERT(core->synced_self); /* nobody gives what it does not have */
    while (core->send_cursor < AT_DONE && hf_arena_room(core) >= 2 * HF_MESSAGE_MAX) {
        uint8_t bytes[HF_MESSAGE_MAX];
        size_t length = hf_core_snapshot(core, &core->send_cursor, bytes, sizeof(bytes));
        hf_emit_multicast(core, bytes, length);
        core->parts_out++; /* the next ones when this batch came back */
    }
}

void hf_need_message(struct hf_core *core, uint8_t node, const struct hf_head *head)
{
    if (!hf_of_this_ring(core, head))
        return;
    core->need |= hf_bit(node);
    core->synced &= ~hf_bit(node);
    if (!hf_up_nodes(core))
        hf_hello_again(core); /* nobody is left who could give it */
}

static bool install_meta(struct hf_core *core, struct hf_reader_buf *item)
{
    struct hf_meta meta;
    if (!hf_message_read(item, &hf_table_meta, &meta) || meta.format < HF_FORMAT_FIRST ||
        meta.index >> HF_INDEX_BITS || meta.forced > HF_MARK_MAX)
        return false;
    if (meta.format > core->config.speaks && !HF_PLANTED(TOO_OLD_GOES_ON)) {
        hf_format_halt(core, meta.format);
        return false;
    }
    struct hf_state *to = &core->incoming;
    hf_state_empty(to, &core->incoming_made);
    to->epoch = meta.epoch;
    to->index = meta.index;
    to->config_version = meta.config_version;
    to->nodes_version = meta.nodes_version;
    to->members = meta.members;
    to->wall_ms = meta.wall_ms;
    to->history_count = meta.history_count;
    to->coordinator = meta.coordinator;
    to->format = meta.format;
    to->witness = meta.witness;
    to->identity = meta.identity;
    to->forced = meta.forced;
    core->incoming_hash = meta.hash;
    core->receiving = true;
    return true;
}

static bool install_node(struct hf_state *to, const struct hf_record *record,
                         struct hf_reader_buf *item)
{
    if (record->slot >= HF_NODES_MAX)
        return false;
    hf_state_node_used(to, (uint8_t)record->slot);
    if (record->kind == HF_RECORD_NODE_SPEC)
        return hf_message_read(item, &hf_table_node_spec, &to->spec.nodes[record->slot]) &&
               hf_node_spec_valid(&to->spec.nodes[record->slot]);
    return hf_message_read(item, &hf_table_node_state, &to->nodes[record->slot]) &&
           hf_node_state_valid(&to->nodes[record->slot]);
}

static bool install_instance(struct hf_state *to, const struct hf_record *record,
                             struct hf_reader_buf *item)
{
    uint16_t i = record->slot;
    if (i >= HF_INSTANCES_MAX)
        return false;
    hf_state_used(to, i);
    if (record->kind == HF_RECORD_INSTANCE_SPEC)
        return hf_message_read(item, &hf_table_instance_spec, &to->spec.instances[i]) &&
               hf_instance_spec_valid(&to->spec.instances[i]);
    return hf_message_read(item, &hf_table_instance_state, &to->instances[i]) &&
           hf_instance_state_valid(&to->instances[i]);
}

static bool install_version(struct hf_versions *to, const struct hf_record *record,
                            struct hf_reader_buf *item)
{
    if (record->slot != to->count || to->count == HF_VERSIONS_MAX)
        return false;
    return hf_message_read(item, &hf_table_version, &to->list[to->count++]);
}

static bool install_replaced(struct hf_versions *to, struct hf_reader_buf *item)
{
    size_t length = item->length - item->at;
    HF_ASSERT(to->used <= HF_REPLACED_MAX);
    if (length > HF_REPLACED_MAX - to->used)
        return false;
    memcpy(to->replaced + to->used, hf_read_bytes(item, length), length);
    to->used += (uint32_t)length;
    return true;
}

static bool install_end(struct hf_core *core)
{
    core->receiving = false;
    if (!hf_versions_valid(&core->incoming.versions))
        return false;
    core->incoming.hash = hf_state_hash(&core->incoming);
    return core->incoming.hash == core->incoming_hash || HF_PLANTED(HALF_SNAPSHOT);
}

static bool install_record(struct hf_core *core, const struct hf_record *record,
                           struct hf_reader_buf *item)
{
    struct hf_state *to = &core->incoming;
    if (record->kind != HF_RECORD_META && !core->receiving)
        return false;
    switch ((enum hf_record_kind)record->kind) {
    case HF_RECORD_META:
        return install_meta(core, item);
    case HF_RECORD_CLUSTER_SPEC:
        return hf_message_read(item, &hf_table_cluster_spec, &to->spec.cluster) &&
               hf_cluster_spec_valid(&to->spec.cluster);
    case HF_RECORD_NODE_SPEC:
    case HF_RECORD_NODE_STATE:
        return install_node(to, record, item);
    case HF_RECORD_INSTANCE_SPEC:
    case HF_RECORD_INSTANCE_STATE:
        return install_instance(to, record, item);
    case HF_RECORD_HISTORY:
        return record->slot < HF_HISTORY_MAX &&
               hf_message_read(item, &hf_table_history, &to->history[record->slot]);
    case HF_RECORD_VERSION:
        return install_version(&to->versions, record, item);
    case HF_RECORD_REPLACED:
        return install_replaced(&to->versions, item);
    case HF_RECORD_PATCH:
        return hf_message_read(item, &hf_table_patch, &to->patch) && hf_patch_valid(&to->patch);
    case HF_RECORD_OPERATION:
        return record->slot < HF_OPERATIONS_MAX &&
               hf_message_read(item, &hf_table_operation, &to->operations[record->slot]) &&
               hf_operation_valid(&to->operations[record->slot]);
    case HF_RECORD_END:
        return install_end(core);
    }
    return true; /* a kind of a newer version */
}

static void take_over(struct hf_core *core)
{
    HF_ASSERT(!core->receiving); /* it is whole */
    if (core->incoming.instance_end < core->state.instance_end)
        core->incoming.instance_end =
            core->state.instance_end; /* something may be left of it here */
    hf_state_copy(&core->state, &core->incoming);
    core->order_version = core->order_count = 0;
}

/* Takes one message of a snapshot in. False: it is broken, and nothing of it counts. */
bool hf_snapshot_install(struct hf_core *core, struct hf_message *message)
{
    struct hf_reader_buf item;
    bool good = true, whole = false;
    while (good && hf_message_next(message, &item)) {
        struct hf_record record;
        good = hf_record_open(&item, &record) && install_record(core, &record, &item);
        whole = good && record.kind == HF_RECORD_END;
    }
    good = good && !message->items.bad;
    if (!good)
        core->receiving = false;
    else if (whole)
        take_over(core);
    return good;
}

void hf_snapshot_persist(struct hf_core *core)
{
    hf_emit(core, HF_ACTION_SNAPSHOT)->id = hf_core_mark(core);
    core->since_snapshot = 0;
}

void hf_history_begin(struct hf_core *core)
{
    core->history++;
    core->persisted_index = core->ack_sent = 0;
    core->ack_wanted = core->vote_index = core->state.index;
    hf_requests_interrupted(core, true);
    hf_stage_drop(core); /* it was begun on another specification */
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        core->stop_since_ms[i] = core->now_ms;
    HF_ASSERT(hf_marks_hold(core));
}

void hf_synced_now(struct hf_core *core)
{
    core->synced_self = core->running = true;
    core->behind = false;
    core->need &= ~hf_bit(core->config.node);
    hf_history_begin(core);
    HF_ASSERT(hf_sync_holds(core));
    struct hf_head head = hf_head_empty();
    head.ring = core->membership.ring.seq;
    head.epoch = core->state.epoch;
    head.index = core->state.index;
    head.hash = core->state.hash;
    head.speaks = core->config.speaks;
    hf_emit_plain(core, HF_MESSAGE_SYNCED, &head);
    hf_snapshot_persist(core);
    hf_reports_renew(core);
}

static void own_part_came_back(struct hf_core *core)
{
    if (core->parts_out)
        core->parts_out--;
    if (core->send_cursor >= AT_DONE && !core->parts_out)
        core->sending = false;
}

bool hf_snapshot_has(const struct hf_message *message, enum hf_record_kind kind)
{
    struct hf_message copy = *message;
    struct hf_reader_buf item;
    while (hf_message_next(&copy, &item)) {
        struct hf_record record;
        if (hf_record_open(&item, &record) && record.kind == kind)
            return true;
    }
    return false;
}

void hf_snapshot_message(struct hf_core *core, uint8_t node, struct hf_message *message)
{
    if (node == core->config.node) {
        own_part_came_back(core);
        return;
    }
    if (core->synced_self || core->sync != HF_SYNC_REGIME || !hf_of_this_ring(core, &message->head))
        return;
    if (!core->receiving && !hf_snapshot_has(message, HF_RECORD_META))
        return;
    bool last = hf_snapshot_has(message, HF_RECORD_END);
    struct hf_head head = hf_head_empty();
    head.ring = core->membership.ring.seq;
    bool taken = hf_snapshot_install(core, message);
    if (core->too_new)
        return;
    if (!taken)
        hf_emit_plain(core, HF_MESSAGE_NEED, &head);
    else if (last)
        hf_synced_now(core);
}
