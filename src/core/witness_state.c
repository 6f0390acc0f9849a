/*
 * witness_state.c - the replicated state on the witness disk: a third holder of it beside two
 * nodes.
 *
 * Happy path: the coordinator has its state written there once its own disk has it, at once when
 * somebody waits, and tells the members. Who has quorum by the witness's vote, or hears of only one
 * node's state, reads first what stands there, and begins anew with it when it is newer.
 * Failure modes: it does not answer - this node is as without quorum until it does, and asks again;
 * it cannot be written - it counts for nothing, and a command that needs it is answered
 * "interrupted" after GIVE_UP_MS. docs/internals/witness.md says why this is enough.
 */
#include "core/witness_state.h"
#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/decide.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/request.h"
#include "core/snapshot.h"

#define ASK_MS 500u       /* no answer: it is asked again */
#define WRITE_MS 4000u    /* a write that takes longer is taken for lost, and tried again */
#define PAUSE_MS 1000u    /* between two writes that nobody waits for, and after one that failed */
#define GIVE_UP_MS 10000u /* so long a command waits for a witness that cannot be written */

/* The other one of the pair was started after all, and has on its disk that it was removed. */
static bool removed_knows(const struct hf_core *core)
{
    bool knows = false;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        knows = knows || (core->acked[n] >= core->vote_index && !core->state.spec.nodes[n].name[0]);
    return knows && core->vote_index;
}

/*
 * The node that is left of two, when the other one was removed: corosync here counts the witness's
 * vote until it has the new list, and the one that is gone would go on with that vote if the
 * witness did not know of its removal.
 */
bool hf_witness_outlives_pair(const struct hf_core *core)
{
    return core->state.spec.cluster.witness_disk[0] && core->quorum.expected > 1 &&
           core->config.node < HF_WITNESS_HOLDERS &&
           hf_state_voters(&core->state) == hf_bit(core->config.node) && !removed_knows(core) &&
           !HF_PLANTED(PAIR_LEFT_EARLY);
}

bool hf_on_witness(const struct hf_core *core)
{
    return hf_state_on_witness(&core->state) || hf_witness_outlives_pair(core);
}

/* ---- reading ---- */

/* The other one of the pair, which was removed, says what it holds: with this node's that is what
 * any quorum had, whatever stands on the witness. */
static bool removed_says(const struct hf_core *core)
{
    uint64_t others = core->membership.members & ~hf_bit(core->config.node);
    bool heard = false;
    for (; others; others &= others - 1)
        heard = heard || core->hellos[__builtin_ctzll(others)].heard;
    return heard && hf_witness_outlives_pair(core);
}

/*
 * The other node may have had the vote before, and may have decided what never came here. Its
 * computer may be back and make a quorum with this one, but has nothing to say without its daemon.
 */
static bool is_alone(const struct hf_core *core)
{
    if (!hf_on_witness(core) || removed_says(core))
        return false;
    bool goes_on = !core->sure && hf_up_nodes(core) == hf_bit(core->config.node) &&
                   !HF_PLANTED(WITNESS_NOT_ASKED);
    return goes_on || hf_count_bits(core->quorum.nodes & hf_state_voters(&core->state)) < 2;
}

bool hf_witness_unread(const struct hf_core *core)
{
    return !core->witness.known && is_alone(core);
}

static bool to_be_read(const struct hf_core *core)
{
    if (core->witness.known || !hf_on_witness(core) || !hf_in_quorate_ring(core))
        return false;
    return is_alone(core) || (core->sync == HF_SYNC_HELLO && hf_hello_lacks_nodes(core));
}

void hf_witness_forget(struct hf_core *core)
{
    core->witness.known = false;
    core->witness.asked = core->witness.asked_ms = 0;
}

/* Of this use of the disk, and newer than what this node has. */
static bool worth_taking(const struct hf_core *core, const struct hf_message *message)
{
    struct hf_message copy = *message;
    struct hf_reader_buf item;
    struct hf_record record;
    struct hf_meta meta;
    if (!hf_message_next(&copy, &item) || !hf_record_open(&item, &record) ||
        record.kind != HF_RECORD_META || !hf_message_read(&item, &hf_table_meta, &meta))
        return false;
    const struct hf_state *own = &core->state;
    bool newer = meta.epoch != own->epoch ? meta.epoch > own->epoch : meta.index > own->index;
    return newer && meta.witness == own->witness && !HF_PLANTED(WITNESS_NOT_LOOKED_AT);
}

/* This node begins anew with it, as if it had been on its own disk, and the others with it. */
static void begin_anew(struct hf_core *core)
{
    hf_history_begin(core);
    if (core->sync == HF_SYNC_REGIME)
        core->connections++; /* what it says now is news to all */
    core->synced_self = false;
    hf_snapshot_persist(core);
    hf_hello_again(core);
    HF_ASSERT(!core->synced_self); /* nothing is decided before the others have it, too */
}

/* One message of the state that stands there; the first one says whether it is of use. */
static void found(struct hf_core *core, const struct hf_event_witness *event)
{
    struct hf_witness_part *part = &core->witness;
    struct hf_message message;
    if (!to_be_read(core))
        return;
    part->unreadable = !hf_message_open(&message, event->bytes, event->length) ||
                       message.type != HF_MESSAGE_SNAPSHOT;
    if (part->unreadable)
        return;
    message.items.format = core->config.speaks;
    if (hf_snapshot_has(&message, HF_RECORD_META))
        part->taking = worth_taking(core, &message);
    if (!part->taking)
        return;
    bool last = hf_snapshot_has(&message, HF_RECORD_END);
    part->unreadable = !hf_snapshot_install(core, &message);
    part->taking = !part->unreadable && !last;
    if (!part->unreadable && last)
        begin_anew(core);
}

/* All that stands there was given. */
static void read_to_end(struct hf_core *core, const struct hf_event_witness *event)
{
    bool whole = !core->witness.unreadable && !core->witness.taking;
    core->witness.unreadable = core->witness.taking = false;
    if (!whole || !to_be_read(core) || event->mark != core->witness.asked)
        return; /* it is asked again */
    core->witness.known = true;
    core->witness.term = event->term;
    hf_hello_repeat(core);
}

static void read_on(struct hf_core *core)
{
    struct hf_witness_part *part = &core->witness;
    if (!to_be_read(core))
        return;
    if (!part->asked || core->now_ms >= part->asked_ms + ASK_MS) {
        struct hf_action *action = hf_emit(core, HF_ACTION_WITNESS_READ);
        part->asked = part->asked ? part->asked : ++core->next_id;
        part->asked_ms = core->now_ms;
        action->id = part->asked;
        action->place = hf_epoch_term(core);
    }
    hf_wake_at(core, part->asked_ms + ASK_MS);
}

/* ---- writing ---- */

/* The last decision that it has, of what this node holds. */
static uint64_t written_index(const struct hf_core *core)
{
    return hf_mark_index(core, core->witness.written);
}

bool hf_witness_takes_part(const struct hf_core *core)
{
    const struct hf_witness_part *part = &core->witness;
    return hf_on_witness(core) &&
           (is_alone(core) ? part->known : written_index(core) && !part->failing_ms);
}

bool hf_witness_has_all(const struct hf_core *core)
{
    return written_index(core) == core->state.index && !core->witness.failing_ms;
}

bool hf_witness_fails(const struct hf_core *core)
{
    return core->witness.failing_ms && core->now_ms >= core->witness.failing_ms + WRITE_MS;
}

static void written(struct hf_core *core, uint64_t mark)
{
    struct hf_witness_part *part = &core->witness;
    part->writing_ms = part->failing_ms = 0;
    part->next_ms = core->now_ms + PAUSE_MS;
    part->written = mark;
    HF_ASSERT(written_index(core) <= core->state.index);
    if (!written_index(core) || core->sync != HF_SYNC_REGIME || part->acked >= core->ack_wanted)
        return;
    struct hf_head head = hf_head_empty();
    head.epoch = core->state.epoch;
    head.index = written_index(core);
    head.flags = HF_HEAD_WITNESS;
    hf_emit_plain(core, HF_MESSAGE_ACK, &head);
}

static void failed(struct hf_core *core)
{
    struct hf_witness_part *part = &core->witness;
    part->writing_ms = 0;
    part->next_ms = core->now_ms + PAUSE_MS;
    if (!part->failing_ms)
        part->failing_ms = core->now_ms ? core->now_ms : 1;
}

/* With one node left nobody else can make durable what a command waits for. */
static void give_up(struct hf_core *core)
{
    uint64_t since = core->witness.failing_ms;
    if (!since || !hf_on_witness(core) || core->ack_wanted <= core->witness.acked ||
        hf_count_bits(hf_up_nodes(core)) > 1)
        return;
    if (core->now_ms >= since + GIVE_UP_MS)
        hf_requests_interrupted(core, true);
    else
        hf_wake_at(core, since + GIVE_UP_MS);
}

/* What its own disk does not have yet may be gone with this node, and must not stand there. */
static bool to_be_written(const struct hf_core *core)
{
    return hf_core_witness_disk(core) && core->config.node < HF_WITNESS_HOLDERS &&
           hf_has_quorum(core) && core->synced_self && hf_coordinator(core) == core->config.node &&
           core->state.index != written_index(core) &&
           (core->persisted_index >= core->state.index || HF_PLANTED(WITNESS_BEFORE_DISK));
}

static void write_on(struct hf_core *core)
{
    struct hf_witness_part *part = &core->witness;
    if (part->writing_ms && core->now_ms >= part->writing_ms + WRITE_MS)
        failed(core);
    give_up(core);
    if (!to_be_written(core))
        return;
    bool awaited = core->ack_wanted > written_index(core) && !part->failing_ms;
    uint64_t from = part->writing_ms ? part->writing_ms + WRITE_MS : awaited ? 0 : part->next_ms;
    if (core->now_ms < from) {
        hf_wake_at(core, from);
        return;
    }
    HF_ASSERT(core->synced_self && hf_marks_hold(core));
    part->writing_ms = core->now_ms ? core->now_ms : 1;
    hf_emit(core, HF_ACTION_WITNESS_WRITE)->id = hf_core_mark(core);
}

bool hf_witness_awaited(const struct hf_core *core)
{
    return hf_on_witness(core) && hf_count_bits(hf_up_nodes(core)) < 2 &&
           core->ack_wanted > core->witness.acked;
}

void hf_witness_event(struct hf_core *core, const struct hf_event_witness *event)
{
    switch ((enum hf_news)event->news) {
    case HF_NEWS_FOUND:
        found(core, event);
        return;
    case HF_NEWS_READ:
        read_to_end(core, event);
        return;
    case HF_NEWS_HOLDS:
        written(core, event->mark);
        return;
    case HF_NEWS_FAILED:
        failed(core);
        return;
    case HF_NEWS_KINDS:
        return;
    }
}

void hf_witness_run(struct hf_core *core)
{
    read_on(core);
    write_on(core);
}
