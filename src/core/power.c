/*
 * power.c - what this node does about the power of others.
 *
 * The state says who has whom switched off or on, and by which agent (decide_power.c decides it).
 * That node runs the agent and tells all how it ended; the coordinator makes it part of the state.
 * An attempt is named by the decision that asked for it: what was said of an earlier one is of an
 * earlier loss. Without quorum, and when the other one is back, the agent is stopped at once.
 */
#include <string.h>

#include "base/assert.h"
#include "core/actions.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/path.h"
#include "core/power.h"
#include "core/shot.h"

static bool is_mine(const struct hf_core *core, uint8_t n)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    if (state->power == HF_POWER_LEFT || state->power_by != core->config.node || !hf_may_act(core))
        return false;
    /* The path of one that is back: it opens it itself, or was clean when it failed at that. */
    bool opens = state->power == HF_POWER_ON && hf_path_meant(&core->state, n) &&
                 (n == core->config.node || state->power_tried & hf_bit(n));
    return opens || state->up || !(hf_up_nodes(core) & hf_bit(n));
}

/* Nothing here would write to a disk if it could. */
static bool is_clean(const struct hf_core *core)
{
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        const struct hf_instance_spec *spec = &core->state.spec.instances[i];
        bool known = spec->name[0];
        if ((known && !core->local[i].inspected) ||
            ((!known || spec->disk_count) && hf_local_holds_disk(&core->local[i])))
            return HF_PLANTED(PATH_OPENED_UNCLEAN);
    }
    return true;
}

/* Of two that would switch each other off at the same moment, one goes first. */
static bool must_wait(struct hf_core *core, uint8_t n, const struct hf_agent_spec *agent)
{
    uint64_t until = core->power_work[n].since_ms + agent->delay_ms;
    if (core->state.nodes[n].power != HF_POWER_OFF || core->config.node < n ||
        core->now_ms >= until)
        return false;
    hf_wake_at(core, until);
    return true;
}

static void begin(struct hf_core *core, uint8_t n)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    const struct hf_agent_spec *agent =
        hf_spec_agent(&core->state.spec.cluster, hf_level_tried(state));
    struct hf_power_work *work = &core->power_work[n];
    HF_ASSERT(hf_may_act(core)); /* nobody is switched off without quorum */
    if (!agent) {                /* the configuration was changed meanwhile */
        work->done = work->report = true;
        work->status = HF_STEP_FAILED;
        return;
    }
    bool off = state->power == HF_POWER_OFF;
    /* It may have been asked for long ago, before this node was without quorum itself. */
    if (must_wait(core, n, agent) || (off && hf_power_spared(core, n)))
        return;
    if (n == core->config.node && !is_clean(core))
        return;
    if (off && hf_shot_adopt(core, n, work))
        return;
    struct hf_action *action = hf_emit(core, HF_ACTION_STEP);
    action->step = off ? HF_STEP_POWER_OFF : HF_STEP_POWER_ON;
    action->generation = hf_level_tried(state);
    action->path = hf_path_meant(&core->state, n);
    action->deadline_ms = agent->timeout_ms;
    action->id = work->id = ++core->next_id << 16 | HF_INSTANCE_NONE;
    action->reason = hf_reason_node(off ? HF_REASON_POWER_BEGINS : HF_REASON_POWER_ON_AGAIN, n);
    action->reason.node2 = core->config.node;
    work->again = off && work->begun == work->order;
    if (off)
        work->begun = work->order;
}

static void run(struct hf_core *core, uint8_t n)
{
    struct hf_power_work *work = &core->power_work[n];
    uint64_t order = is_mine(core, n) ? core->state.nodes[n].power_order : 0;
    if (work->order != order) {
        hf_emit_cancel(core, &work->id);
        *work =
            (struct hf_power_work){.order = order, .since_ms = core->now_ms, .begun = work->begun};
    }
    if (order && !work->id && !work->done)
        begin(core, n);
}

/* Every node tracks this, because any of them may be the coordinator at the next loss. */
static void track_late_off(struct hf_core *core, uint8_t n)
{
    const struct hf_node_state *state = &core->state.nodes[n];
    struct hf_late_off *late = &core->late_off[n];
    if (state->up && late->timeout_ms && !HF_PLANTED(CANCELLED_OFF_FORGOTTEN))
        late->until_ms = core->now_ms + late->timeout_ms;
    if (state->fenced || state->power_retry_ms || hf_path_shut(state))
        late->until_ms = 0;
    late->timeout_ms = 0;
    if (state->power != HF_POWER_OFF || hf_path_meant(&core->state, n))
        return;
    const struct hf_agent_spec *agent =
        hf_spec_agent(&core->state.spec.cluster, hf_level_tried(state));
    if (agent && !agent->leave_off)
        late->timeout_ms = agent->timeout_ms;
}

void hf_power_run(struct hf_core *core)
{
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        track_late_off(core, n);
        if (n != core->config.node)
            run(core, n);
    }
}

void hf_power_own(struct hf_core *core)
{
    run(core, core->config.node);
}

void hf_power_seen(struct hf_core *core, const struct hf_event_step *step)
{
    hf_shot_seen(core, step);
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        struct hf_power_work *work = &core->power_work[n];
        if (!work->id || work->id != step->id || step->more)
            continue;
        work->id = 0;
        work->done = work->report = true;
        /* The agent that was stopped may have switched it off all the same. */
        bool ours = work->again && step->status == HF_STEP_OFF_ALREADY;
        work->status = ours ? HF_STEP_OK : step->status;
        hf_keep_text(work->text, step->text);
    }
}

static void tell(struct hf_core *core, const struct hf_report *report)
{
    uint8_t bytes[1024];
    struct hf_writer_buf out;
    struct hf_head head = hf_head_empty();
    hf_message_begin(&out, bytes, sizeof(bytes), HF_MESSAGE_REPORT, &head);
    hf_message_item(&out, &hf_table_report, report);
    hf_emit_multicast(core, bytes, hf_message_end(&out));
}

void hf_power_tell(struct hf_core *core)
{
    for (uint8_t n = 0; n < core->state.node_end; n++) {
        struct hf_power_work *work = &core->power_work[n];
        struct hf_report early;
        if (hf_arena_room(core) < 2 * HF_MESSAGE_MAX)
            return;
        if (hf_shot_tell(core, n, &early))
            tell(core, &early);
        if (!work->report || hf_arena_room(core) < 2 * HF_MESSAGE_MAX)
            continue;
        struct hf_report report = {.instance = HF_INSTANCE_NONE,
                                   .flags = HF_REPORT_POWER,
                                   .attempt = n,
                                   .key = work->order,
                                   .status = work->status};
        memcpy(report.text, work->text, sizeof(report.text));
        work->report = false;
        tell(core, &report);
    }
}

void hf_power_told(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    if (report->attempt >= HF_NODES_MAX)
        return;
    if (!report->key) {
        hf_shot_told(core, node, report);
        return;
    }
    struct hf_power_said *said = &core->power_said[report->attempt];
    said->order = report->key;
    said->node = node;
    said->status = report->status;
    memcpy(said->text, report->text, sizeof(said->text));
}

void hf_power_forget(struct hf_core *core, uint8_t node)
{
    HF_ASSERT(node < HF_NODES_MAX);
    memset(&core->power_said[node], 0, sizeof(core->power_said[node]));
}

void hf_power_renew(struct hf_core *core)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        hf_power_forget(core, n);
        /* Who takes part is on: what was said of it is of a loss that nobody decided. */
        if (hf_up_nodes(core) & hf_bit(n))
            core->cut[n].said = false;
        core->power_work[n].report = core->power_work[n].done;
        core->shot[n].report = core->shot[n].done;
    }
}
