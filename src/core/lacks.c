/*
 * lacks.c - who could not run an instance now, before anything has failed.
 *
 * Each node's daemon looks whether the disks of what it may own are there, and its server's
 * program. What is missing is soft knowledge, like every report: such a node is given nothing,
 * named as the next owner by nobody, and counts again as soon as it says so. Of what it runs a node
 * says whether that would start again: if not, it is not sent back to a better preferred owner.
 * Of what is down it says whether somebody writes to the disks: a start would undo that repair.
 */
#include "core/lacks.h"
#include "base/planted.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"

/* By the bits of HF_LACKS_*. */
static const struct kind {
    uint32_t flag; /* of a report */
    enum hf_reason_code reason;
} kinds[HF_LACKS_KINDS] = {
    {HF_REPORT_NO_DISK, HF_REASON_NODE_NO_DISK},
    {HF_REPORT_NO_SERVER, HF_REASON_NODE_NO_SERVER},
    {HF_REPORT_DISK_USED, HF_REASON_NODE_DISK_USED},
    {HF_REPORT_UNFIT, HF_REASON_NODE_UNFIT},
};
#define UNFIT (HF_LACKS_KINDS - 1)

void hf_lacks_event(struct hf_core *core, const struct hf_event_lacks *lacks)
{
    if (lacks->instance >= HF_INSTANCES_MAX)
        return;
    struct hf_local *local = &core->local[lacks->instance];
    local->report |= local->lacks != lacks->what;
    local->lacks = lacks->what;
}

uint32_t hf_lacks_flags(const struct hf_core *core, uint16_t i)
{
    uint32_t flags = 0;
    for (unsigned k = 0; k < HF_LACKS_KINDS; k++)
        flags |= core->local[i].lacks >> k & 1 ? kinds[k].flag : 0;
    flags |= core->local[i].lacks & HF_LACKS_REST ? HF_REPORT_REPAIR : 0;
    flags |= core->local[i].lacks & HF_LACKS_TRUST ? HF_REPORT_UNTRUSTED : 0;
    return flags | (core->local[i].lacks & HF_LACKS_RESTART ? HF_REPORT_NO_RESTART : 0);
}

/* What is missing, for whoever has come since; and that nothing is any more. */
bool hf_lacks_news(const struct hf_core *core, uint16_t i)
{
    uint64_t told = core->repairs[i];
    for (unsigned k = 0; k < HF_LACKS_KINDS; k++)
        told |= core->lacks[k][i];
    return core->local[i].lacks || told & hf_bit(core->config.node);
}

void hf_lacks_told(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    bool before = false, now = false;
    for (unsigned k = 0; k < HF_LACKS_KINDS; k++) {
        uint64_t *who = &core->lacks[k][report->instance];
        bool lacks = report->flags & kinds[k].flag;
        before |= *who & hf_bit(node);
        now |= lacks;
        *who = lacks ? *who | hf_bit(node) : *who & ~hf_bit(node);
    }
    if (before && !now)
        core->mended[report->instance] |= hf_bit(node);
    core->repairs[report->instance] &= ~hf_bit(node);
    core->repairs[report->instance] |= report->flags & HF_REPORT_REPAIR ? hf_bit(node) : 0;
}

uint8_t hf_lacks_mended(struct hf_core *core, uint16_t i)
{
    uint64_t who = core->mended[i] & hf_up_nodes(core);
    core->mended[i] = 0;
    return who && !HF_PLANTED(MENDED_IGNORED) ? (uint8_t)__builtin_ctzll(who) : HF_NODE_NONE;
}

void hf_lacks_forget(struct hf_core *core, uint8_t node)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        for (unsigned k = 0; k < HF_LACKS_KINDS; k++)
            core->lacks[k][i] &= ~hf_bit(node);
        core->mended[i] &= ~hf_bit(node);
        core->repairs[i] &= ~hf_bit(node);
    }
}

uint8_t hf_lacks_repair(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    bool waits = (state->phase == HF_STRANDED || state->phase == HF_FAILED) &&
                 state->reason.code != HF_REASON_REQUESTED_ONLINE;
    uint64_t who = waits ? core->repairs[i] & hf_up_nodes(core) : 0;
    return who && !HF_PLANTED(REPAIR_IGNORED) ? (uint8_t)__builtin_ctzll(who) : HF_NODE_NONE;
}

bool hf_lacks_restart(const struct hf_core *core, uint16_t i)
{
    return core->report_node[i] != HF_NODE_NONE &&
           core->report_node[i] == core->state.instances[i].owner &&
           core->reports[i].flags & HF_REPORT_NO_RESTART && !HF_PLANTED(SLIP_IGNORED);
}

bool hf_lacks_trust(const struct hf_core *core, uint16_t i)
{
    return core->report_node[i] != HF_NODE_NONE &&
           core->report_node[i] == core->state.instances[i].owner &&
           core->reports[i].flags & HF_REPORT_UNTRUSTED;
}

bool hf_lacks_unfit(const struct hf_core *core, uint16_t i, uint8_t node)
{
    return core->lacks[UNFIT][i] & hf_bit(node) && core->state.instances[i].owner != node;
}

enum hf_reason_code hf_lacks(const struct hf_core *core, uint16_t i, uint8_t node)
{
    if (core->state.instances[i].owner == node || HF_PLANTED(LACKS_IGNORED))
        return HF_REASON_NONE;
    for (unsigned k = 0; k < UNFIT; k++) {
        if (core->lacks[k][i] & hf_bit(node))
            return kinds[k].reason;
    }
    return HF_REASON_NONE;
}
