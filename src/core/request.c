/*
 * request.c - administrators' commands, from the control socket to the durable decision.
 *
 * Happy path: the command is multicast, queued by every member, decided by the coordinator, and
 * answered where it came from once a majority of the configured nodes has the decision on disk; of
 * two nodes and the witness disk, two of the three.
 * Failure modes: no quorum, not synced, too few nodes - refused before anything is sent; the
 * membership changes - every member still has it queued, so the next coordinator decides it; the
 * node that asked loses the group - refused, and what was decided is seen in history.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/asked.h"
#include "core/decide_format.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/request.h"
#include "core/stage.h"
#include "core/witness_state.h"

static struct hf_waiting *find_waiting(struct hf_core *core, uint64_t id)
{
    for (unsigned w = 0; w < HF_REQUESTS_MAX; w++) {
        if (core->waiting[w].id == id)
            return &core->waiting[w];
    }
    return NULL;
}

static unsigned majority(const struct hf_core *core)
{
    if (HF_PLANTED(ONE_COPY_ENOUGH))
        return 1;
    return hf_count_bits(hf_state_voters(&core->state)) / 2 + 1 + hf_witness_outlives_pair(core);
}

static void refuse(struct hf_core *core, uint64_t id, struct hf_reason reason)
{
    HF_ASSERT(reason.code != HF_REASON_NONE); /* people are told why */
    hf_emit_reply(core, id, false, &reason);
}

/* A node that is down comes in its own place: that changes nothing in the state. */
static bool in_place(const struct hf_core *core, const struct hf_event_request *request)
{
    uint8_t known = hf_spec_find_node(&core->state.spec, request->text);
    return request->verb == HF_VERB_JOIN && known != HF_NODE_NONE &&
           !(hf_up_nodes(core) & hf_bit(known));
}

/* Whether a command can be taken at all here and now. */
static struct hf_reason check_now(const struct hf_core *core,
                                  const struct hf_event_request *request)
{
    if (!hf_has_quorum(core))
        return hf_reason_make(HF_REASON_NO_QUORUM);
    if (!core->synced_self)
        return hf_reason_make(HF_REASON_NOT_SYNCED);
    unsigned up = hf_count_bits(hf_up_nodes(core));
    if (up + hf_witness_takes_part(core) < majority(core) && !request->force &&
        !in_place(core, request)) {
        struct hf_reason reason = hf_reason_make(HF_REASON_NOT_ENOUGH_NODES);
        reason.number = up;
        return reason;
    }
    if (request->verb == HF_VERB_APPLY && core->outgoing.active)
        return hf_reason_make(HF_REASON_CONFIG_BUSY);
    if (request->verb == HF_VERB_APPLY)
        return hf_format_hinders(core, hf_spec_format(request->spec));
    if (request->verb >= HF_VERB_FAILOVER && core->state.format < HF_FORMAT_FOURTH)
        return hf_reason_make(HF_REASON_UPGRADE_UNFINISHED);
    if (request->verb >= HF_VERB_MAINTENANCE_ON && request->verb <= HF_VERB_RESTART &&
        core->state.format < HF_FORMAT_THIRD)
        return hf_reason_make(HF_REASON_UPGRADE_UNFINISHED);
    return hf_reason_make(HF_REASON_NONE);
}

/* New votes: whoever says that it holds the new list has given it to its corosync before. A node
 * that joins by this very command is not there to hold it. */
static unsigned needed_to_count(const struct hf_core *core, const struct hf_event_request *request)
{
    /* One that has lost its disk, or was removed as the power went, may be a voter still. */
    uint64_t voters = hf_state_voters(&core->state);
    uint8_t joiner = hf_spec_find_node(&core->state.spec, request->text);
    if (request->verb == HF_VERB_JOIN)
        return hf_count_bits(joiner == HF_NODE_NONE ? voters : voters & ~hf_bit(joiner));
    const struct hf_cluster_spec *to = &request->spec->cluster;
    return to->witness_disk[0] || to->witness_host[0] ? hf_count_bits(voters) : majority(core);
}

static struct hf_head head_of(const struct hf_event_request *request)
{
    struct hf_head head = hf_head_empty();
    head.id = request->id;
    head.verb = request->verb;
    head.instance = request->instance;
    head.node = request->node;
    head.number = request->config_version;
    head.flags = request->force ? HF_HEAD_FORCE : 0;
    memcpy(head.text, request->text, sizeof(head.text));
    memcpy(head.address, request->address, sizeof(head.address));
    memcpy(head.address2, request->address2, sizeof(head.address2));
    return head;
}

/* `offline --force` releases the commits even if the replica is offline already. */
bool hf_request_would_act(const struct hf_core *core, const struct hf_event_request *request)
{
    struct hf_head head = head_of(request);
    if (check_now(core, request).code != HF_REASON_NONE)
        return false;
    uint8_t type = hf_request_foresee(core, &head).type;
    return type == HF_CHANGE_NOTED ? request->force && request->verb == HF_VERB_OFFLINE
                                   : type != HF_CHANGE_REFUSED;
}

struct hf_reason hf_request_refusal(const struct hf_core *core,
                                    const struct hf_event_request *request)
{
    struct hf_head head = head_of(request);
    struct hf_reason reason = check_now(core, request);
    if (reason.code != HF_REASON_NONE)
        return reason;
    struct hf_change change = hf_request_foresee(core, &head);
    return change.type == HF_CHANGE_REFUSED ? change.reason : reason;
}

void hf_request_event(struct hf_core *core, const struct hf_event_request *request)
{
    HF_ASSERT(request->id != 0 && !find_waiting(core, request->id));
    HF_ASSERT(request->verb != HF_VERB_APPLY || request->spec);
    struct hf_reason reason = check_now(core, request);
    struct hf_waiting *waiting = find_waiting(core, 0);
    if (reason.code == HF_REASON_NONE && !waiting)
        reason = hf_reason_make(HF_REASON_TOO_MANY_REQUESTS);
    if (reason.code != HF_REASON_NONE) {
        refuse(core, request->id, reason);
        return;
    }
    *waiting = (struct hf_waiting){.id = request->id, .force = request->force};
    bool votes = request->verb == HF_VERB_APPLY &&
                 hf_spec_other_witness(&request->spec->cluster, &core->state.spec.cluster);
    if ((request->verb == HF_VERB_JOIN || votes) && !HF_PLANTED(JOIN_NOT_KNOWN)) {
        waiting->needed = needed_to_count(core, request);
        waiting->durable = true;
    }
    struct hf_head head = head_of(request);
    if (hf_verb_has_words(request->verb)) {
        hf_asked_send(core, &head, request);
        return;
    }
    if (request->verb != HF_VERB_APPLY) {
        hf_emit_plain(core, HF_MESSAGE_REQUEST, &head);
        return;
    }
    core->outgoing.active = true;
    core->outgoing.in_flight = false;
    core->outgoing.id = request->id;
    core->outgoing.cursor = 0;
    core->outgoing.request = head;
    hf_spec_assign(&core->outgoing.spec, request->spec);
    hf_stage_send_more(core);
}

void hf_request_message(struct hf_core *core, uint8_t node, const struct hf_head *head)
{
    HF_ASSERT(core->queue_count <= HF_QUEUE_MAX);
    if (core->queue_count < HF_QUEUE_MAX) {
        core->queue[core->queue_count++] = (struct hf_queued){node, *head, core->now_ms};
        return;
    }
    hf_stage_decided(core, node, head->id); /* what came with it is in nobody's way */
    if (node != core->config.node)
        return;
    struct hf_waiting *waiting = find_waiting(core, head->id);
    if (!waiting)
        return;
    refuse(core, waiting->id, hf_reason_make(HF_REASON_TOO_MANY_REQUESTS));
    waiting->id = 0;
}

void hf_request_unqueue(struct hf_core *core, uint8_t origin, uint64_t id)
{
    for (unsigned q = 0; q < core->queue_count; q++) {
        if (core->queue[q].origin != origin || core->queue[q].head.id != id)
            continue;
        core->queue_count--;
        memmove(&core->queue[q], &core->queue[q + 1],
                (core->queue_count - q) * sizeof(core->queue[0]));
        return;
    }
}

void hf_request_decided(struct hf_core *core, const struct hf_change *change, uint64_t index)
{
    if (!change->request || change->origin == HF_NODE_NONE)
        return;
    hf_request_unqueue(core, change->origin, change->request);
    hf_stage_decided(core, change->origin, change->request);
    if (change->origin != core->config.node)
        return;
    struct hf_waiting *waiting = find_waiting(core, change->request);
    if (!waiting)
        return;
    waiting->index = HF_PLANTED(ANSWER_BEFORE_DURABLE) ? 1 : index;
    waiting->reason = change->reason;
    /* A removal that was asked for again is told when it is settled. */
    bool noted = change->type == HF_CHANGE_NOTED && !waiting->durable &&
                 change->reason.code != HF_REASON_NODE_REMOVED;
    if (change->type == HF_CHANGE_REFUSED || noted) {
        hf_emit_reply(core, waiting->id, noted, &change->reason);
        waiting->id = 0;
    }
}

unsigned hf_nodes_holding(const struct hf_core *core, uint64_t index)
{
    uint64_t set = 0;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        if (core->acked[n] >= index && core->membership.members & hf_bit(n))
            set |= hf_bit(n);
    }
    return hf_count_bits(set & hf_state_voters(&core->state));
}

/* By the voters of now: one may have been removed since it was asked, or have got its vote, and is
 * counted among those who hold it. */
static unsigned needed_now(const struct hf_core *core, const struct hf_waiting *waiting)
{
    unsigned voters = hf_count_bits(hf_state_voters(&core->state));
    if (!waiting->durable)
        return majority(core);
    return voters < waiting->needed ? voters : waiting->needed;
}

unsigned hf_holders(const struct hf_core *core, uint64_t index)
{
    bool witness = core->witness.acked >= index || HF_PLANTED(WITNESS_COUNTS_EARLY);
    return hf_nodes_holding(core, index) + (witness && hf_on_witness(core));
}

bool hf_is_durable(const struct hf_core *core, uint64_t index)
{
    return hf_holders(core, index) >= majority(core);
}

bool hf_can_be_durable(const struct hf_core *core)
{
    return hf_count_bits(hf_up_nodes(core)) + hf_witness_takes_part(core) >= majority(core);
}

/* The nodes do not report other decisions as written. */
bool hf_is_unrecorded(const struct hf_core *core)
{
    const struct hf_state *state = &core->state;
    for (uint64_t n = state->history_count; n && state->history_count - n < HF_HISTORY_MAX; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        bool acknowledged = record->type == HF_CHANGE_COPY || record->type == HF_CHANGE_REGIME;
        if (acknowledged && record->wall_ms + HF_RECORD_MS <= core->wall_ms)
            return hf_can_be_durable(core) && !hf_is_durable(core, record->index);
    }
    return false;
}

void hf_requests_check(struct hf_core *core)
{
    for (unsigned w = 0; w < HF_REQUESTS_MAX; w++) {
        struct hf_waiting *waiting = &core->waiting[w];
        if (!waiting->id || !waiting->index)
            continue;
        HF_ASSERT(waiting->index <= core->state.index); /* decided in this history */
        unsigned needed = needed_now(core, waiting);
        unsigned up = hf_count_bits(hf_up_nodes(core)) + hf_witness_outlives_pair(core);
        if (waiting->force && up < needed)
            needed = up;
        /* Of new votes each node itself must know. */
        unsigned holders = waiting->durable ? hf_nodes_holding(core, waiting->index)
                                            : hf_holders(core, waiting->index);
        if (holders < needed)
            continue;
        hf_emit_reply(core, waiting->id, true, &waiting->reason);
        waiting->id = 0;
    }
}

/* Commands that the membership's change caught: those not yet decided, or (decided) those whose
 * decision may belong to a history that did not last. */
void hf_requests_interrupted(struct hf_core *core, bool decided)
{
    for (unsigned w = 0; w < HF_REQUESTS_MAX && !HF_PLANTED(REQUEST_FORGOTTEN); w++) {
        struct hf_waiting *waiting = &core->waiting[w];
        if (!waiting->id || (waiting->index != 0) != decided)
            continue;
        refuse(core, waiting->id, hf_reason_make(HF_REASON_INTERRUPTED));
        waiting->id = 0;
    }
}

/* Everything under way at this node is refused: the group was lost. */
void hf_requests_refuse(struct hf_core *core, enum hf_reason_code code)
{
    for (unsigned w = 0; w < HF_REQUESTS_MAX; w++) {
        if (core->waiting[w].id)
            refuse(core, core->waiting[w].id, hf_reason_make(code));
        core->waiting[w].id = 0;
    }
    core->outgoing.active = false;
}
