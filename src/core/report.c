/*
 * report.c - what the nodes tell each other of their instances.
 *
 * Reports do not change the replicated state: they are what the coordinator decides from. Every
 * member keeps the latest, so that the next coordinator has them; after a new regime every node
 * says again what it holds.
 */
#include <string.h>

#include "base/planted.h"
#include "core/actions.h"
#include "core/early.h"
#include "core/inside.h"
#include "core/lacks.h"
#include "core/local.h"
#include "core/network.h"
#include "core/node_set.h"
#include "core/operation/decide.h"
#include "core/power.h"
#include "core/preparation.h"
#include "core/replication/blame.h"
#include "core/replication/local.h"
#include "core/report.h"

#define REPORT_DELAY_MS 150u /* steps of a start are told together */

void hf_reports_forget(struct hf_core *core, uint8_t node)
{
    /* Of all: a node that joins hears reports before it knows any instance. */
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (core->report_node[i] == node) {
            core->report_node[i] = HF_NODE_NONE;
            hf_blame_forget(core, (uint16_t)i);
        }
        core->unclean[i] &= ~hf_bit(node);
        core->gave_way[i].nodes &= ~hf_bit(node);
        core->preparation[i].askers &= ~hf_bit(node);
        if (core->ahead[i].node == node)
            core->ahead[i].generation = 0;
    }
    hf_lacks_forget(core, node);
    core->heirs_stale = true;
    hf_network_told(core, node, HF_NETWORK_UNKNOWN);
}

void hf_reports_renew(struct hf_core *core)
{
    core->network_report |= core->network_own != HF_NETWORK_UNKNOWN;
    hf_power_renew(core);
    for (unsigned i = 0; i < core->state.instance_end; i++) {
        if (core->state.spec.instances[i].name[0])
            core->local[i].report = true;
    }
}

/* A patience follows the log of a busy database, as does what is said of copies; neither changes
 * anybody's place: who is next in line must not be put off by it again and again. */
static bool only_patience_differs(const struct hf_core *core, uint8_t node,
                                  const struct hf_report *report)
{
    const struct hf_report *before = &core->reports[report->instance];
    struct hf_report same;
    memcpy(&same, report, sizeof(same));
    same.patience_ms = before->patience_ms;
    same.copy_said = before->copy_said;
    same.copy_order = before->copy_order;
    same.stamp = before->stamp;
    same.backlog_ms = before->backlog_ms;
    memcpy(&same.site, &before->site, sizeof(same.site));
    bool other = report->patience_ms != same.patience_ms || report->copy_said != same.copy_said ||
                 report->copy_order != same.copy_order || report->stamp != same.stamp ||
                 report->site.facts != same.site.facts || report->backlog_ms != same.backlog_ms;
    return core->report_node[report->instance] == node && other &&
           memcmp(&same, before, sizeof(same)) == 0;
}

static void take_in(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    uint16_t i = report->instance;
    if (i == HF_INSTANCE_NONE && report->flags & HF_REPORT_NODE)
        hf_network_told(core, node, report->status);
    if (i == HF_INSTANCE_NONE && report->flags & HF_REPORT_POWER)
        hf_power_told(core, node, report);
    if (i >= HF_INSTANCES_MAX || report->phase >= HF_PHASE_COUNT)
        return;
    hf_ahead_told(core, node, report);
    hf_lacks_told(core, node, report);
    hf_local_copy_told(core, node, report);
    hf_preparation_told(core, node, report);
    if (node == core->state.instances[i].heir)
        core->yields[i] = report->yields;
    core->heirs_stale |= !only_patience_differs(core, node, report);
    bool early = report->flags & HF_REPORT_EARLY && core->state.instances[i].owner != node;
    if (report->flags & HF_REPORT_CLEAN || early)
        core->unclean[i] &= ~hf_bit(node);
    else
        core->unclean[i] |= hf_bit(node);
    if (core->state.instances[i].owner != node)
        return;
    if (report->copy_said & ~core->reports[i].copy_said & HF_SAID_DETACHED)
        core->gave_way[i].voted_ms = core->now_ms;
    memcpy(&core->reports[i], report, sizeof(*report));
    core->report_node[i] = node;
    core->gave_way[i].reported_ms = core->now_ms;
}

void hf_report_message(struct hf_core *core, uint8_t node, struct hf_message *message)
{
    struct hf_reader_buf item;
    struct hf_report report;
    while (hf_message_next(message, &item)) {
        if (hf_message_read(&item, &hf_table_report, &report))
            take_in(core, node, &report);
    }
}

/* Released: whatever still runs here cannot write any more. */
static uint32_t report_flags(const struct hf_local *local)
{
    uint32_t flags = local->reinspection;
    if (local->inspected && !hf_local_holds_disk(local))
        flags |= HF_REPORT_CLEAN;
    if (local->address_up)
        flags |= HF_REPORT_ADDRESS;
    if (local->was_online)
        flags |= HF_REPORT_WAS_ONLINE;
    if (local->duty)
        flags |= HF_REPORT_QUORUM;
    if (local->companions_known)
        flags |= HF_REPORT_COMPANIONS;
    if (local->unclean && !local->acquired)
        flags |= HF_REPORT_RELEASED;
    bool runs = local->phase == HF_ACQUIRING || local->phase == HF_MOUNTING ||
                local->phase == HF_RECOVERING || local->phase == HF_ONLINE;
    bool early = runs && local->early.generation && local->early.generation == local->generation;
    if (early)
        flags |= HF_REPORT_EARLY;
    if (early && local->early.no_path)
        flags |= HF_REPORT_PATH_LOST;
    if (local->no_path)
        flags |= HF_REPORT_NO_PATH;
    return flags;
}

/* An owner that was told to run it before its daemon started says for that generation that it is
 * offline, or cannot be removed. */
static uint32_t report_generation(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    const struct hf_instance_state *state = &core->state.instances[i];
    bool idle = local->phase == HF_OFFLINE && !hf_local_holds(local);
    bool stuck = local->unclean && !local->acquired;
    if ((idle || stuck) && state->owner == core->config.node && local->ordered != state->generation)
        return state->generation;
    return local->generation;
}

static struct hf_report make_report(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    struct hf_report report = {
        .instance = i,
        .generation = report_generation(core, i),
        .attempt = local->attempt,
        .phase = local->phase,
        .status = local->status,
        .flags = report_flags(local) | hf_lacks_flags(core, i) | hf_preparation_flags(core, i) |
                 (hf_local_is_stopped(core, i) ? HF_REPORT_HELD : 0),
        .found_generation = local->found_generation,
        .key = local->key,
        .wall_ms = local->event_wall_ms,
        .companions_down = local->companions_down,
        .companions_failing = local->companions_failing,
        .place = local->place,
        .yields = hf_heir_yields(core, i),
        .patience_ms = local->phase == HF_ONLINE ? local->patience_ms : 0,
    };
    if (report.flags & HF_REPORT_EARLY) {
        report.noticed_ms = local->early.noticed_ms;
        report.silent_ms = local->early.silent_ms;
        report.wall_ms = report.phase == HF_ONLINE ? local->early.online_ms : report.wall_ms;
    }
    if (local->stamp.generation == report.generation) {
        report.stamp = local->stamp.value;
        report.stamp_older = local->stamp.older;
    }
    hf_local_copy_report(core, i, &report);
    memcpy(report.timings, local->timings, sizeof(report.timings));
    memcpy(report.text, local->text, sizeof(report.text));
    return report;
}

static bool worth_telling(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    if (!local->inspected || local->doubt)
        return local->doubt;
    return local->generation || core->state.instances[i].owner == core->config.node ||
           hf_local_holds(local) || hf_heir_yields(core, i) || hf_lacks_news(core, i) ||
           core->preparation[i].asks_until_ms ||
           core->preparation[i].askers & hf_bit(core->config.node) ||
           core->state.instances[i].copy.turn == HF_TURN_GIVES_WAY;
}

/* The steps of a start are told a little later, together: each report costs the node that starts an
 * engine a round of messages, and nobody decides anything on them. */
static bool due(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    bool starting = local->phase == HF_ACQUIRING || local->phase == HF_MOUNTING ||
                    local->phase == HF_RECOVERING;
    if (!starting || hf_local_is_stopped(core, i))
        return true;
    if (!local->report_ms)
        local->report_ms = core->now_ms + REPORT_DELAY_MS;
    if (core->now_ms >= local->report_ms)
        return true;
    hf_wake_at(core, local->report_ms);
    return false;
}

static void tell_network(struct hf_core *core)
{
    uint8_t bytes[256];
    struct hf_writer_buf out;
    struct hf_head head = hf_head_empty();
    struct hf_report report = {
        .instance = HF_INSTANCE_NONE, .flags = HF_REPORT_NODE, .status = core->network_own};
    core->network_report = false;
    hf_message_begin(&out, bytes, sizeof(bytes), HF_MESSAGE_REPORT, &head);
    hf_message_item(&out, &hf_table_report, &report);
    hf_emit_multicast(core, bytes, hf_message_end(&out));
}

void hf_reports_send(struct hf_core *core)
{
    if (!core->synced_self || hf_arena_room(core) < 2 * HF_MESSAGE_MAX)
        return;
    if (core->network_report)
        tell_network(core);
    hf_power_tell(core);
    uint8_t bytes[HF_MESSAGE_MAX];
    struct hf_writer_buf out;
    unsigned count = 0;
    for (uint16_t i = 0; i < core->state.instance_end; i++) {
        if (!core->local[i].report || !core->state.spec.instances[i].name[0])
            continue;
        if (count && out.length > sizeof(bytes) - 1024) {
            hf_wake_at(core, core->now_ms);
            break;
        }
        if (!(core->local[i].inspected || core->local[i].doubt) || !due(core, i))
            continue;
        core->local[i].report = false;
        core->local[i].report_ms = 0;
        if (!worth_telling(core, i))
            continue;
        struct hf_report report = make_report(core, i);
        core->preparation[i].advanced = false;
        core->local[i].doubt = !(report.flags & HF_REPORT_CLEAN) &&
                               !(core->local[i].inspected && HF_PLANTED(CLEAN_NOT_TOLD));
        if (!count) {
            struct hf_head head = hf_head_empty();
            hf_message_begin(&out, bytes, sizeof(bytes), HF_MESSAGE_REPORT, &head);
        }
        hf_message_item(&out, &hf_table_report, &report);
        count++;
    }
    if (count)
        hf_emit_multicast(core, bytes, hf_message_end(&out));
}
