/* core.c - the one function, and the views. */
#include "core/core.h"

#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/asked.h"
#include "core/await.h"
#include "core/decide.h"
#include "core/decide_format.h"
#include "core/decision.h"
#include "core/heir.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/local.h"
#include "core/local_health.h"
#include "core/measured.h"
#include "core/membership.h"
#include "core/network.h"
#include "core/node_set.h"
#include "core/power.h"
#include "core/remove.h"
#include "core/replication/failsafe.h"
#include "core/replication/local.h"
#include "core/report.h"
#include "core/request.h"
#include "core/shot.h"
#include "core/snapshot.h"
#include "core/stage.h"
#include "core/stuck.h"
#include "core/witness_state.h"

#define TILT_REST_MS 1000u /* a node that stood still then only observes, so long */

size_t hf_core_size(void)
{
    return sizeof(struct hf_core);
}

void hf_core_init(struct hf_core *core, const struct hf_core_config *config, uint64_t now_ms,
                  uint64_t wall_ms)
{
    HF_ASSERT(config->node < HF_NODES_MAX);
    memset(core, 0, offsetof(struct hf_core, state));
    size_t after = offsetof(struct hf_core, state) + sizeof(core->state);
    memset((uint8_t *)core + after, 0, offsetof(struct hf_core, state_made) - after);
    hf_state_empty(&core->state, &core->state_made);
    core->stage.active = false;
    memset(&core->outgoing, 0, offsetof(struct hf_outgoing, spec));
    core->order_version = core->order_count = 0;
    for (unsigned a = 0; a < 6; a++)
        core->arrange.answers[a / 2][a % 2].known = false;
    core->config = *config;
    if (!core->config.speaks)
        core->config.speaks = HF_FORMAT_NEWEST;
    HF_ASSERT(core->config.speaks <= HF_FORMAT_PLANNED);
    core->now_ms = now_ms;
    core->wall_ms = wall_ms;
    core->started_ms = now_ms;
    core->due_ms = UINT64_MAX;
    memset(core->report_node, HF_NODE_NONE, sizeof(core->report_node));
    memset(core->heir, HF_NODE_NONE, sizeof(core->heir));
}

/* Reads what this daemon's formats have, and nothing newer. */
static bool open_message(const struct hf_core *core, struct hf_message *message,
                         const uint8_t *bytes, size_t length)
{
    bool opened = hf_message_open(message, bytes, length);
    message->items.format = core->config.speaks;
    return opened;
}

bool hf_core_restore_snapshot(struct hf_core *core, const uint8_t *bytes, size_t length)
{
    struct hf_message message;
    return open_message(core, &message, bytes, length) && message.type == HF_MESSAGE_SNAPSHOT &&
           hf_snapshot_install(core, &message);
}

bool hf_core_restore_decision(struct hf_core *core, const uint8_t *bytes, size_t length)
{
    struct hf_message message;
    if (!open_message(core, &message, bytes, length) || message.type != HF_MESSAGE_DECISION)
        return false;
    const struct hf_head *head = &message.head;
    if (head->epoch != core->state.epoch || head->index != core->state.index ||
        head->hash != core->state.hash)
        return false;
    return hf_decision_apply(core, &message);
}

/*
 * Time in which this node did not look, or that only its clock knows of, counts for what it
 * promised and not for what it waits for from others: these may have had less of it.
 */
static void wait_longer(struct hf_core *core, uint64_t gap)
{
    if (HF_PLANTED(CLOCK_AHEAD_SHORTENS))
        return;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        core->away[n].since_ms += gap;
    if (core->quorum_since_ms)
        core->quorum_since_ms += gap;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        core->stop_since_ms[i] += gap;
}

/*
 * A wake-up that comes far too late: the node stood still. A clock that went back: a virtual
 * machine that was moved, or put back. First look, then act. What was promised by then is not put
 * off: the core's own time only grows.
 */
static void notice_time(struct hf_core *core, const struct hf_event *event)
{
    uint64_t now = event->now_ms + core->behind_ms, gap = 0;
    if (core->due_ms != UINT64_MAX && now > core->due_ms + HF_TILT_GAP_MS)
        gap = now - core->due_ms;
    if (core->due_ms != UINT64_MAX && now > core->due_ms + HF_LATE_MS)
        core->late_ms = now;
    if (gap)
        wait_longer(core, gap);
    if (now < core->now_ms && !HF_PLANTED(CLOCK_BACK_PUTS_OFF)) {
        gap = core->now_ms - now;
        core->behind_ms += gap;
        now = core->now_ms;
    }
    core->now_ms = now;
    core->wall_ms = event->wall_ms;
    core->utc_offset_s = event->utc_offset_s;
    if (!gap)
        return;
    core->tilt_gap_ms = gap;
    core->tilt_until_ms = core->now_ms + TILT_REST_MS;
    hf_local_tilted(core);
}

static void take_message(struct hf_core *core, const struct hf_event_message *event)
{
    struct hf_message message;
    if (event->node >= HF_NODES_MAX || !open_message(core, &message, event->bytes, event->length))
        return;
    switch ((enum hf_message_type)message.type) {
    case HF_MESSAGE_HELLO:
        hf_hello_message(core, event->node, &message.head);
        return;
    case HF_MESSAGE_NEED:
        hf_need_message(core, event->node, &message.head);
        return;
    case HF_MESSAGE_SYNCED:
        hf_synced_message(core, event->node, &message.head);
        return;
    case HF_MESSAGE_SNAPSHOT:
        hf_snapshot_message(core, event->node, &message);
        return;
    case HF_MESSAGE_REPORT:
        hf_report_message(core, event->node, &message);
        return;
    case HF_MESSAGE_REQUEST:
        hf_asked_message(core, event->node, &message);
        hf_request_message(core, event->node, &message.head);
        return;
    case HF_MESSAGE_PART:
        hf_stage_message(core, event->node, &message);
        return;
    case HF_MESSAGE_DECISION:
        hf_decision_message(core, event->node, &message, event->bytes, event->length);
        return;
    case HF_MESSAGE_ACK:
        hf_ack_message(core, event->node, &message.head);
        return;
    case HF_MESSAGE_GO:
        hf_go_message(core, event->node, &message.head);
        return;
    case HF_MESSAGE_MEASURED:
        hf_measured_message(core, event->node, &message);
        return;
    }
}

static void take(struct hf_core *core, const struct hf_event *event)
{
    switch ((enum hf_event_type)event->type) {
    case HF_EVENT_TICK:
        return;
    case HF_EVENT_GROUP_UP:
        core->group_up = true;
        return;
    case HF_EVENT_GROUP_DOWN:
        hf_group_down(core);
        return;
    case HF_EVENT_MEMBERSHIP:
        hf_membership_event(core, &event->membership);
        return;
    case HF_EVENT_QUORUM:
        hf_quorum_event(core, &event->quorum);
        return;
    case HF_EVENT_MESSAGE:
        take_message(core, &event->message);
        return;
    case HF_EVENT_STEP:
        hf_local_step_event(core, &event->step);
        return;
    case HF_EVENT_EXITED:
        hf_local_exited(core, event->exited.instance, event->exited.generation);
        return;
    case HF_EVENT_REQUEST:
        hf_request_event(core, &event->request);
        return;
    case HF_EVENT_PERSISTED:
        hf_persisted(core, event->persisted.mark);
        return;
    case HF_EVENT_MEASURED:
        hf_measured_event(core, &event->measured);
        return;
    case HF_EVENT_WITNESS:
        hf_witness_event(core, &event->witness);
        return;
    case HF_EVENT_LACKS:
        hf_lacks_event(core, &event->lacks);
        return;
    case HF_EVENT_PATIENCE:
        hf_await_event(core, &event->patience);
        return;
    case HF_EVENT_SHUTDOWN:
        core->shutting_down = true;
        return;
    case HF_EVENT_TYPES:
        return;
    }
}

/*
 * Others may have had the quorum before this ring formed. More than half of the nodes that said
 * HELLO share one with those, and so does the witness disk beside two nodes. Else the coordinator
 * looks at what would be wrong then (decide.c).
 */
static void watch_others(struct hf_core *core)
{
    if (!hf_in_quorate_ring(core)) {
        core->sure = false;
        core->doubted = 0;
    } else if (!core->sure && hf_up_nodes(core) & hf_bit(core->config.node)) {
        core->sure = core->witness.known || hf_most_heard(core);
    }
}

/* From when on this node is without quorum or regime; its duty to stop counts from here. After a
 * start that is the first event: a slow one would take its time from an instance that runs on. */
static void watch_quorum(struct hf_core *core)
{
    bool part = hf_has_quorum(core) && core->synced_self;
    if (!hf_has_quorum(core))
        core->quorum_since_ms = 0;
    else if (!core->quorum_since_ms)
        core->quorum_since_ms = core->now_ms ? core->now_ms : 1;
    if (part && core->quorum_lost_ms)
        hf_local_back(core);
    if (part)
        core->quorum_lost_ms = 0;
    else if (!core->quorum_lost_ms)
        core->quorum_lost_ms = core->now_ms ? core->now_ms : 1;
    hf_tiebreak_run(core);
}

/* A node that is cut off for good, or was removed meanwhile, hears no more of what it asked. */
static void answer_without_quorum(struct hf_core *core)
{
    uint64_t until = core->quorum_lost_ms + core->state.spec.cluster.quorum_loss_stop_ms;
    if (!core->quorum_lost_ms)
        return;
    if (core->now_ms < until) {
        hf_wake_at(core, until);
        return;
    }
    hf_requests_interrupted(core, false);
    hf_requests_interrupted(core, true);
}

/* An address that was kept for a new owner goes at once; with the last of it ends this daemon. */
static void leave(struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++)
        core->local[i].handover_ms = 0;
    hf_local_run(core);
    if (!hf_local_may_hold(core))
        hf_halt(core, hf_reason_node(HF_REASON_NODE_REMOVED, core->config.node));
}

/* It may be the only one that the decision has reached: then the others get it from here. */
static void tell_of_removal(struct hf_core *core)
{
    hf_membership_tick(core);
    hf_local_run(core);
    hf_decide(core);
}

static void act(struct hf_core *core)
{
    hf_membership_tick(core);
    hf_await_run(core);
    hf_network_watch(core);
    hf_power_run(core);
    hf_shots_run(core);
    hf_local_run(core);
    hf_power_own(core);
    hf_reports_send(core);
    hf_measured_send(core);
    hf_heirs_run(core);
    hf_stage_send_more(core);
    hf_decide(core);
    hf_witness_run(core);
}

void hf_core_step(struct hf_core *core, const struct hf_event *event, struct hf_actions *actions)
{
    HF_ASSERT(!core->out); /* a step ends before the next one begins */
    actions->count = actions->used = 0;
    actions->wake_ms = UINT64_MAX;
    core->out = actions;
    notice_time(core, event);
    if (core->too_new)
        hf_format_halt(core, core->too_new); /* found while its journal was read */
    else
        take(core, event);
    if (core->halted) {
        core->out = NULL;
        return;
    }
    watch_others(core);
    hf_site_watch(core); /* before the time without quorum is forgotten */
    watch_quorum(core);
    answer_without_quorum(core);
    if (!hf_was_removed(core))
        act(core);
    else if (hf_removal_known(core))
        leave(core);
    else
        tell_of_removal(core);
    if (core->now_ms < core->tilt_until_ms)
        hf_wake_at(core, core->tilt_until_ms);
    core->due_ms = actions->wake_ms;
    if (actions->wake_ms != UINT64_MAX)
        actions->wake_ms -= actions->wake_ms < core->behind_ms ? actions->wake_ms : core->behind_ms;
    core->out = NULL;
}

const struct hf_state *hf_core_state(const struct hf_core *core)
{
    return &core->state;
}

uint8_t hf_core_self(const struct hf_core *core)
{
    return core->config.node;
}

enum hf_core_condition hf_core_condition(const struct hf_core *core)
{
    if (!core->group_up)
        return HF_CORE_NO_GROUP;
    if (!hf_has_quorum(core))
        return HF_CORE_NO_QUORUM;
    return core->synced_self ? HF_CORE_MEMBER : HF_CORE_JOINING;
}

void hf_core_view(const struct hf_core *core, struct hf_core_view *ret)
{
    *ret = (struct hf_core_view){
        .condition = hf_core_condition(core),
        .coordinator = hf_coordinator(core) == core->config.node,
        .members = core->membership.members,
        .votes = core->quorum.votes,
        .expected = core->quorum.expected,
        .unrecorded = hf_is_unrecorded(core),
        .tilted = core->now_ms < core->tilt_until_ms,
        .tilt = hf_reason_make(HF_REASON_NONE),
    };
    if (ret->tilted) {
        ret->tilt = hf_reason_node(HF_REASON_CLOCK_JUMPED, core->config.node);
        ret->tilt.number = core->tilt_gap_ms;
    }
}

void hf_core_local_view(const struct hf_core *core, uint16_t instance, struct hf_local_view *ret)
{
    const struct hf_local *local = &core->local[instance];
    *ret = (struct hf_local_view){
        .phase = (enum hf_phase)local->phase,
        .generation = local->generation,
        .inspected = local->inspected,
        .glimpsed = local->glimpsed,
        .unseen = local->unseen,
        .asked_ms = local->asked_ms - core->behind_ms,
        .acquired = local->acquired,
        .mounted = local->mounted,
        .address_up = local->address_up,
        .engine_up = local->engine_up,
        .unclean = local->unclean,
        .disk_hangs = hf_local_disk_hangs(core, instance),
        .failsafe = local->phase == HF_ONLINE && hf_failsafe_has_served(core, instance) &&
                    local->copy.addresses != HF_ADDRESSES_WITHDRAWN,
        .replica = hf_failsafe_is_replica(core, instance),
        .patience_ms = local->patience_ms,
    };
}

/* What was not looked at yet counts. */
static bool may_serve(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    bool writes = local->mounted && (local->acquired || !hf_spec_reserves(&core->state.spec, i));
    bool unknown = core->state.spec.instances[i].name[0] && !local->inspected;
    if ((unknown || local->unseen) && HF_PLANTED(UNSEEN_FEEDS_WATCHDOG))
        return false;
    if (hf_failsafe_is_replica(core, i) || hf_failsafe_has_proof(core, i))
        return false;
    /* Removing the address has also sent the kill, and no other node uses a member's data. */
    if (!unknown && hf_spec_is_member(&core->state.spec.instances[i]))
        return local->address_up || (local->engine_up && !local->kill);
    return unknown || local->engine_up || local->address_up || writes;
}

static bool serves_only_in_failsafe_mode(const struct hf_core *core)
{
    bool any = false;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (may_serve(core, i))
            return false;
        any |= hf_failsafe_has_proof(core, i);
    }
    return any && !HF_PLANTED(FAILSAFE_PROMISE_EXPIRES);
}

uint64_t hf_core_promise_ms(const struct hf_core *core, uint64_t now_ms)
{
    bool renews = (hf_has_quorum(core) && core->synced_self) || serves_only_in_failsafe_mode(core);
    return renews ? now_ms + core->state.spec.cluster.quorum_loss_stop_ms : 0;
}

bool hf_core_may_feed_watchdog(const struct hf_core *core, uint64_t now_ms, uint64_t promised_ms)
{
    bool owed = promised_ms && now_ms > promised_ms && core->quorum_lost_ms && !core->running &&
                !HF_PLANTED(RESTART_PUTS_OFF);
    now_ms += core->behind_ms;
    uint64_t duty_ms = core->quorum_lost_ms + core->state.spec.cluster.quorum_loss_stop_ms;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_local *local = &core->local[i];
        uint64_t by_ms = !local->inspected && core->quorum_lost_ms ? duty_ms : local->stop_by_ms;
        bool stuck =
            local->phase == HF_STOPPING && now_ms > hf_stuck_deadline(core, i, core->config.node);
        if ((owed || (by_ms && now_ms > by_ms) || stuck) && may_serve(core, i))
            return false;
    }
    return true;
}
