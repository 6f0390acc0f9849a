/*
 * decision.c - proposing decisions and taking delivered ones in.
 *
 * A decision names the state it is based on: epoch, index, hash. It takes effect, at every member
 * alike, exactly when that is the state the member holds; of two decisions on the same state the
 * one delivered first counts and the other is ignored by all. The coordinator has one decision in
 * flight at a time. Same epoch and index but another hash means that members differ: the daemon
 * stops loudly (I3).
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/boot.h"
#include "core/decide.h"
#include "core/decide_format.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/power.h"
#include "core/replication/local.h"
#include "core/report.h"
#include "core/request.h"
#include "core/shot.h"
#include "core/snapshot.h"
#include "core/stage.h"
#include "core/tables.h"
#include "core/times.h"
#include "core/witness_state.h"

#define PER_DECISION 128u   /* changes in one decision at most */
#define SNAPSHOT_EVERY 512u /* decisions in the journal before it is replaced by a snapshot */

struct hf_change hf_change_make(enum hf_change_type type, enum hf_reason_code code)
{
    struct hf_change change;
    hf_table_clear(&hf_table_change, &change);
    change.type = (uint8_t)type;
    change.reason = hf_reason_make(code);
    return change;
}

/* Clocks that differ a little do not turn the order of what was decided. One that was set right
 * after it ran ahead does: else all stood in one moment until it is there again. */
static uint64_t time_of(const struct hf_core *core)
{
    uint64_t last = core->state.wall_ms;
    bool back = hf_is_ahead(last, core->wall_ms) && !HF_PLANTED(TIME_STANDS_STILL);
    return back || core->wall_ms > last ? core->wall_ms : last;
}

/* Most of the time there is nothing to decide, and nothing is written. */
static void begin(struct hf_proposal *proposal)
{
    const struct hf_core *core = proposal->core;
    struct hf_head head = hf_head_empty();
    HF_ASSERT(!core->in_flight); /* two on the same state: one would be in vain */
    head.epoch = core->state.epoch;
    head.index = core->state.index;
    head.hash = core->state.hash;
    head.wall_ms = time_of(core);
    if (core->queue_count)
        head.flags = HF_HEAD_ACK_WANTED;
    hf_message_begin(&proposal->out, proposal->bytes, sizeof(proposal->bytes), HF_MESSAGE_DECISION,
                     &head);
    proposal->out.format = core->state.format;
}

/* What this node makes itself every member can apply; only what came is checked there. */
static void check_proposed(const struct hf_state *state, const struct hf_change *change)
{
    HF_ASSERT(change->type > HF_CHANGE_NONE && change->type < HF_CHANGE_TYPES);
    HF_ASSERT(change->instance == HF_INSTANCE_NONE || change->instance < state->instance_end);
    HF_ASSERT(change->node == HF_NODE_NONE || change->node < HF_NODES_MAX);
    HF_ASSERT(change->rejection_count <= HF_REJECTIONS_MAX);
    if (change->type == HF_CHANGE_ASSIGN)
        HF_ASSERT(change->instance != HF_INSTANCE_NONE && change->node != HF_NODE_NONE);
}

void hf_propose(struct hf_proposal *proposal, const struct hf_change *change)
{
    check_proposed(&proposal->core->state, change);
    if (!proposal->count)
        begin(proposal);
    struct hf_writer_buf *out = &proposal->out;
    size_t before = out->length;
    hf_message_item(out, &hf_table_change, change);
    if (out->overflow) {
        out->overflow = false;
        out->length = before;
        proposal->full = true;
        return;
    }
    proposal->count++;
    if (proposal->count >= PER_DECISION)
        proposal->full = true;
}

static void persist(struct hf_core *core, const uint8_t *bytes, size_t length, bool sync)
{
    if (++core->since_snapshot >= SNAPSHOT_EVERY) {
        hf_snapshot_persist(core);
        return;
    }
    struct hf_action *action = hf_emit(core, HF_ACTION_PERSIST);
    action->id = hf_core_mark(core);
    action->sync = sync;
    HF_ASSERT(length <= hf_arena_room(core));
    action->offset = core->out->used;
    action->length = (uint32_t)length;
    memcpy(core->out->arena + core->out->used, bytes, length);
    core->out->used += (uint32_t)length;
}

static void note_added(struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_instance_state *one = &core->state.instances[i];
        if (one->reason.code == HF_REASON_CONFIGURED && one->since_ms == core->state.wall_ms &&
            core->state.spec.instances[i].name[0])
            core->local[i].added_epoch = core->state.epoch;
    }
}

static void applied(struct hf_core *core, const struct hf_change *change)
{
    HF_ASSERT(core->out);
    switch ((enum hf_change_type)change->type) {
    case HF_CHANGE_REGIME:
        core->vote_index = core->state.index;
        if (core->cold)
            core->cold_ms = core->state.wall_ms;
        core->cold = false;
        hf_boot_note_regime(core);
        core->outsider &= !core->membership.settled || !hf_epoch_of_ring(core);
        core->synced = change->number & core->membership.members;
        hf_not_away(core, core->synced);
        /* What came before may have been heard by some of its members only. */
        hf_stage_drop(core);
        hf_reports_renew(core);
        break;
    case HF_CHANGE_ASSIGN:
        /* Nothing on such a disk tells who has it: that must outlive a power cut. */
        core->sync_now |= !hf_spec_reserves(&core->state.spec, change->instance);
        hf_local_assigned(core, change);
        break;
    case HF_CHANGE_POWER:
        hf_power_forget(core, change->node);
        if (change->flags & HF_FLAG_FENCED || change->phase == HF_POWER_ON)
            hf_shot_forget(core, change->node);
        break;
    case HF_CHANGE_NODE_UP:
        hf_shot_forget(core, change->node);
        break;
    case HF_CHANGE_GOAL_STOP:
        core->stop_since_ms[change->instance] = core->now_ms;
        break;
    case HF_CHANGE_CONFIG:
        core->since_snapshot = SNAPSHOT_EVERY; /* the journal has no specifications */
        note_added(core);
        break;
    case HF_CHANGE_COPY:
        core->sync_now = core->ack_now = true;
        hf_local_copy_decided(core, change);
        break;
    case HF_CHANGE_MAINTENANCE:
    case HF_CHANGE_OPERATION:
        core->sync_now = core->ack_now = true;
        break;
    case HF_CHANGE_NODE_REMOVE:
        core->synced &= ~hf_bit(change->node);
        break;
    case HF_CHANGE_PATCH: /* work on a node waits until a majority holds its order */
        core->sync_now = true;
        core->ack_wanted = core->state.index;
        break;
    case HF_CHANGE_STAMP:
        core->sync_now |= change->reason.code == HF_REASON_DATA_OLDER_ACCEPTED;
        break;
    case HF_CHANGE_NONE:
    case HF_CHANGE_CLUSTER:
    case HF_CHANGE_NODE_ADD:
    case HF_CHANGE_NODE_LOST:
    case HF_CHANGE_NODE_FLAGS:
    case HF_CHANGE_CLEARED:
    case HF_CHANGE_PHASE:
    case HF_CHANGE_RESTART:
    case HF_CHANGE_EXCLUDE:
    case HF_CHANGE_WANTED:
    case HF_CHANGE_REFUSED:
    case HF_CHANGE_NOTED:
    case HF_CHANGE_FORMAT:
    case HF_CHANGE_MEASURED:
    case HF_CHANGE_COMPANION:
    case HF_CHANGE_HEIR:
    case HF_CHANGE_FORCE:
    case HF_CHANGE_TYPES:
        break;
    }
}

/* Whether every change of a decision can be read. If this daemon is too old for one, it halts. */
static bool readable(struct hf_core *core, struct hf_message message)
{
    struct hf_reader_buf item;
    struct hf_change change;
    while (hf_message_next(&message, &item)) {
        if (!hf_message_read(&item, &hf_table_change, &change))
            return false;
        if (change.type == HF_CHANGE_FORMAT && change.number > core->config.speaks) {
            hf_format_halt(core, change.number);
            return false;
        }
        if (core->out && hf_stage_unreadable(core, &change)) {
            hf_halt(core, hf_reason_node(HF_REASON_CONFIG_UNREADABLE, core->config.node));
            return false;
        }
    }
    return !message.items.bad;
}

/* A node gets its vote, or loses it, or the witness does. */
static bool changes_vote(const struct hf_state *state, const struct hf_change *change,
                         const struct hf_spec *staged)
{
    if (change->type == HF_CHANGE_CONFIG)
        return staged && hf_spec_other_witness(&state->spec.cluster, &staged->cluster);
    if (change->node >= HF_NODES_MAX)
        return false;
    bool voted = state->nodes[change->node].joined_epoch;
    return (change->type == HF_CHANGE_NODE_UP && !voted) ||
           (change->type == HF_CHANGE_NODE_REMOVE && voted);
}

/* Applies every change of a decision that follows our state. False: it cannot be read, and none of
 * it was applied. */
bool hf_decision_apply(struct hf_core *core, struct hf_message *message)
{
    struct hf_reader_buf item;
    if (!readable(core, *message))
        return false;
    core->state.index++;
    core->state.wall_ms = message->head.wall_ms;
    while (hf_message_next(message, &item)) {
        struct hf_change change;
        (void)hf_message_read(&item, &hf_table_change, &change);
        core->heirs_stale |= change.type != HF_CHANGE_STAMP;
        if (HF_PLANTED(APPLIED_DIFFERENTLY) && change.type == HF_CHANGE_EXCLUDE &&
            core->config.node != core->state.coordinator)
            continue;
        bool staged = core->stage.active && core->stage.id == change.request &&
                      core->stage.origin == change.origin && !core->stage.broken;
        const struct hf_spec *spec = staged ? &core->stage.spec : NULL;
        bool vote = changes_vote(&core->state, &change, spec);
        bool meant = hf_state_apply(&core->state, &change, message->head.wall_ms, spec);
        if (vote && meant)
            core->vote_index = core->state.index;
        if (vote && meant && change.type == HF_CHANGE_NODE_UP && core->quorum.expected == 1)
            core->uncounted |= hf_bit(change.node);
        if (core->out) {
            bool answer = change.type == HF_CHANGE_REFUSED || change.type == HF_CHANGE_NOTED;
            if (!meant && !answer) {
                change.type = HF_CHANGE_REFUSED;
                change.reason = hf_reason_make(HF_REASON_INTERRUPTED);
            }
            if (meant)
                applied(core, &change);
            hf_request_decided(core, &change, core->state.index);
        }
    }
    return true;
}

/*
 * Whether a decision switches to a specification whose parts came before this member had the state.
 * The others have them; one that is in the regime has missed nothing that they have not.
 */
static bool lacks_parts(const struct hf_core *core, struct hf_message message)
{
    const struct hf_stage *stage = &core->stage;
    struct hf_reader_buf item;
    struct hf_change change;
    if (core->state.members & hf_bit(core->config.node))
        return false;
    while (hf_message_next(&message, &item)) {
        if (hf_message_read(&item, &hf_table_change, &change) && change.type == HF_CHANGE_CONFIG &&
            !(stage->active && stage->origin == change.origin && stage->id == change.request))
            return true;
    }
    return false;
}

/*
 * The others take this decision, and this node does not. What it answers was queued here, too, and
 * must not be decided once more when this node coordinates, perhaps long after. Whatever is based
 * on its state from here on, a decision of its own too, they refuse: it would be alone with that.
 */
static void cannot_follow(struct hf_core *core, struct hf_message message)
{
    struct hf_reader_buf item;
    struct hf_change change;
    while (hf_message_next(&message, &item)) {
        if (hf_message_read(&item, &hf_table_change, &change) && change.request)
            hf_request_unqueue(core, change.origin, change.request);
    }
    core->behind = true;
    if (core->need & hf_bit(core->config.node) || core->receiving)
        return;
    struct hf_head head = hf_head_empty();
    head.ring = core->membership.ring.seq;
    core->need |= hf_bit(core->config.node);
    hf_emit_plain(core, HF_MESSAGE_NEED, &head);
}

static void enter_regime(struct hf_core *core)
{
    HF_ASSERT(core->sync == HF_SYNC_REGIME);
    if (core->synced_self)
        return;
    core->synced_self = core->running = true;
    core->need &= ~hf_bit(core->config.node);
    hf_snapshot_persist(core);
    hf_reports_renew(core);
    if (core->synced & hf_bit(core->config.node))
        return;
    struct hf_head head = hf_head_empty();
    head.ring = core->membership.ring.seq;
    head.speaks = core->config.speaks;
    hf_emit_plain(core, HF_MESSAGE_SYNCED, &head);
}

bool hf_marks_hold(const struct hf_core *core)
{
    return core->ack_sent <= core->persisted_index && core->persisted_index <= core->state.index &&
           core->ack_wanted <= core->state.index;
}

void hf_decision_message(struct hf_core *core, uint8_t node, struct hf_message *message,
                         const uint8_t *bytes, size_t length)
{
    const struct hf_head *head = &message->head;
    if (node == core->config.node)
        core->in_flight = false;
    bool same_place = head->epoch == core->state.epoch && head->index == core->state.index;
    if (!same_place || core->sync == HF_SYNC_NONE) {
        bool ahead = head->epoch != core->state.epoch ? head->epoch > core->state.epoch
                                                      : head->index > core->state.index;
        if (ahead && core->sync == HF_SYNC_REGIME)
            core->synced_self = false; /* the others went on without us */
        bool left_out = ahead || !(core->synced & hf_bit(core->config.node));
        if (!core->synced_self && core->sync == HF_SYNC_REGIME && left_out)
            cannot_follow(core, *message); /* else it is a late one of an earlier coordinator */
        return;
    }
    if (head->hash != core->state.hash) {
        if (core->synced_self)
            hf_halt(core, hf_reason_make(HF_REASON_STATE_DIFFERS));
        else if (core->sync == HF_SYNC_REGIME)
            cannot_follow(core, *message);
        return;
    }
    if (core->behind || (core->synced_self && lacks_parts(core, *message))) {
        core->synced_self = false;
        cannot_follow(core, *message);
        return;
    }
    uint64_t epoch = core->state.epoch;
    bool asked = head->flags & HF_HEAD_ACK_WANTED; /* an administrator waits for the disks */
    bool acknowledge = asked;
    core->sync_now = core->ack_now = false;
    if (!hf_decision_apply(core, message)) {
        hf_halt(core, hf_reason_make(HF_REASON_STATE_DIFFERS));
        return;
    }
    HF_ASSERT(core->state.format <= core->config.speaks);
    core->clock_lead_ms = (int64_t)(core->wall_ms - core->state.wall_ms);
    /* Everybody says of a new regime, and of a new vote, that it is durable, and with it of all
     * that came before. */
    bool vote = core->vote_index == core->state.index;
    acknowledge = acknowledge || core->state.epoch != epoch || vote || core->ack_now;
    if (acknowledge)
        core->ack_wanted = core->state.index;
    HF_ASSERT(hf_marks_hold(core));
    persist(core, bytes, length,
            asked || core->sync_now || (vote && core->state.epoch == epoch) ||
                hf_witness_awaited(core));
    if (HF_PLANTED(ACK_BEFORE_SYNC))
        hf_persisted(core, hf_core_mark(core));
    if (core->sync == HF_SYNC_REGIME)
        enter_regime(core);
}

uint64_t hf_core_mark(const struct hf_core *core)
{
    return core->history << HF_INDEX_BITS | core->state.index;
}

uint64_t hf_mark_index(const struct hf_core *core, uint64_t mark)
{
    return mark >> HF_INDEX_BITS == core->history ? mark & ((1ull << HF_INDEX_BITS) - 1) : 0;
}

/* What was given to the disk before the state was replaced says nothing of the state of now. */
void hf_persisted(struct hf_core *core, uint64_t mark)
{
    uint64_t index = hf_mark_index(core, mark);
    if (index > core->persisted_index)
        core->persisted_index = index;
    HF_ASSERT(hf_marks_hold(core));
    if (core->ack_wanted <= core->ack_sent || core->persisted_index < core->ack_wanted)
        return;
    core->ack_sent = core->persisted_index;
    struct hf_head head = hf_head_empty();
    head.epoch = core->state.epoch;
    head.index = core->persisted_index;
    hf_emit_plain(core, HF_MESSAGE_ACK, &head);
}

/* An index means something within its epoch only: a node may have come from another history. */
void hf_ack_message(struct hf_core *core, uint8_t node, const struct hf_head *head)
{
    HF_ASSERT(node < HF_NODES_MAX);
    if (core->sync != HF_SYNC_REGIME || head->epoch != core->state.epoch)
        return;
    if (head->flags & HF_HEAD_WITNESS)
        core->witness.acked = head->index;
    else
        core->acked[node] = head->index;
    hf_requests_check(core);
}
