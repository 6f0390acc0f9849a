/*
 * decide_copy.c - what should happen to a family now? One thing at a time:
 *
 * there was a cold start    -> the other site has to be asked
 * a promotion is under way  -> its next step (decide_promotion.c)
 * the other site serves     -> the primary here is superseded
 * a copy cannot follow      -> it is made anew; or kept, if it may hold what nobody else does
 * the primary's disk is lost -> a promotion begins
 * else                      -> the safe set (decide_safe_set.c)
 */
#include "core/decide_copy.h"

#include <string.h>

#include "base/planted.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/membership.h"
#include "core/node_set.h"

struct hf_family hf_family_of(struct hf_core *core, uint16_t i, struct hf_proposal *proposal)
{
    struct hf_family f = {.core = core, .proposal = proposal};
    f.count = hf_copy_members(&core->state, i, f.members);
    f.leader = hf_copy_leader(&core->state, i);
    f.spec = &core->state.spec.instances[f.members[0]].copies;
    f.root = &core->state.instances[f.members[0]].copy;
    f.lead = &core->state.instances[f.leader];
    return f;
}

struct hf_change hf_family_change(uint16_t i, enum hf_copy_change what, enum hf_reason_code code,
                                  uint16_t other)
{
    struct hf_change change = hf_change_make(HF_CHANGE_COPY, code);
    change.instance = i;
    change.phase = (uint8_t)what;
    change.reason.instance = other;
    return change;
}

bool hf_family_propose(const struct hf_family *f, const struct hf_change *change, bool stop)
{
    struct hf_case v = hf_case_of(f->core, change->instance, f->proposal);
    hf_propose(f->proposal, change);
    if (stop && v.state->owner != HF_NODE_NONE)
        hf_case_stop(&v, &change->reason, HF_NODE_NONE, change->noticed_ms);
    return true;
}

const struct hf_report *hf_family_report(const struct hf_family *f, uint16_t i)
{
    const struct hf_instance_state *state = &f->core->state.instances[i];
    const struct hf_report *report = &f->core->reports[i];
    bool told = state->owner != HF_NODE_NONE && f->core->report_node[i] == state->owner &&
                hf_up_nodes(f->core) & hf_bit(state->owner);
    return told && report->generation == state->generation && report->attempt == state->attempt
               ? report
               : NULL;
}

uint64_t hf_family_copy_says(const struct hf_family *f, uint16_t i)
{
    const struct hf_copy_state *copy = &f->core->state.instances[i].copy;
    const struct hf_report *report = hf_family_report(f, i);
    bool current = report && copy->role == HF_COPY_FOLLOWS &&
                   report->copy_order == copy->edition + f->root->term;
    return current ? report->copy_said : 0;
}

static bool keep(const struct hf_family *f, uint16_t i, enum hf_reason_code code)
{
    struct hf_change change = hf_family_change(i, HF_COPY_KEEP, code, f->leader);
    memcpy(change.text, hf_family_report(f, i)->text, sizeof(change.text));
    return hf_family_propose(f, &change, true);
}

/* Whether the primary was restored after this replica was built. An edition begins with its time.
 */
static bool predates_restore(const struct hf_family *f, const struct hf_copy_state *copy)
{
    return f->lead->stamp.older_ms > copy->edition >> 16;
}

/* What a promotion of a safe copy left out was told to nobody. Anything else may have been. */
static bool decide_on_copy(const struct hf_family *f, uint16_t i)
{
    const struct hf_copy_state *copy = &f->core->state.instances[i].copy;
    uint64_t said = hf_family_copy_says(f, i);
    if (said & HF_SAID_AHEAD && !HF_PLANTED(AHEAD_MADE_ANEW))
        return keep(f, i, predates_restore(f, copy) ? HF_REASON_COPY_FORKED : HF_REASON_COPY_AHEAD);
    /* Retaining it would release the commits that wait for it, which only an administrator may do.
     */
    if (said & HF_SAID_CRASH_UNSAFE && f->spec->required && copy->stand != HF_STAND_OUT &&
        !HF_PLANTED(CRASH_RELEASES))
        return false;
    if (said & HF_SAID_FOREIGN)
        return keep(f, i, HF_REASON_COPY_FOREIGN);
    if (said & HF_SAID_FORKED && (!copy->forked || predates_restore(f, copy)))
        return keep(f, i, HF_REASON_COPY_FORKED);
    if (!(said & (HF_SAID_FORKED | HF_SAID_LOG_GONE | HF_SAID_AHEAD)))
        return false;
    struct hf_change change = hf_family_change(i, HF_COPY_ANEW, HF_REASON_COPY_ANEW, f->leader);
    return hf_family_propose(f, &change, true);
}

/* After a cold start the other site may have been promoted, and has to say that it was not. */
static bool decide_to_doubt(const struct hf_family *f)
{
    const struct hf_core *core = f->core;
    if (!f->spec->site[0])
        return false;
    if (core->cold) /* its time is known when the regime is */
        return f->proposal->count;
    struct hf_change change =
        hf_family_change(f->leader, HF_COPY_DOUBT, HF_REASON_NONE, HF_INSTANCE_NONE);
    change.number = core->cold_ms;
    return core->cold_ms && core->cold_ms != f->root->cold_ms && !HF_PLANTED(SITE_NOT_ASKED) &&
           hf_family_propose(f, &change, false);
}

static bool decide_on_site(const struct hf_family *f)
{
    const struct hf_report *report = hf_family_report(f, f->leader);
    if (!f->spec->site[0] || f->lead->copy.role != HF_COPY_PRIMARY || !report)
        return false;
    if (report->copy_said & HF_SAID_OTHER_SITE && report->copy_order == f->root->order)
        return keep(f, f->leader, HF_REASON_OTHER_SITE_SERVES);
    struct hf_change change =
        hf_family_change(f->leader, HF_COPY_SURE, HF_REASON_NONE, HF_INSTANCE_NONE);
    return f->root->unsure && report->phase == HF_ONLINE && hf_family_propose(f, &change, false);
}

static bool is_alone(const struct hf_family *f)
{
    const struct hf_report *report = hf_family_report(f, f->leader);
    if (f->count > 1 || f->spec->site[0] || !report || report->copy_order != f->root->order ||
        !(report->copy_said & (HF_SAID_IN_FORCE | HF_SAID_DEFIED)))
        return false;
    struct hf_change change =
        hf_family_change(f->leader, HF_COPY_ALONE, HF_REASON_NONE, HF_INSTANCE_NONE);
    return hf_family_propose(f, &change, false);
}

static bool decide(const struct hf_family *f)
{
    if (decide_to_doubt(f))
        return true;
    if (f->lead->copy.turn != HF_TURN_NONE)
        return hf_decide_turn(f);
    if (decide_on_site(f) || is_alone(f))
        return true;
    for (unsigned k = 0; k < f->count; k++) {
        if (decide_on_copy(f, f->members[k]))
            return true;
    }
    return hf_decide_promotion(f) || hf_decide_safe_set(f);
}

bool hf_propose_copies(struct hf_core *core, struct hf_proposal *proposal)
{
    bool any = false;
    for (uint16_t i = 0; i < core->state.instance_end && proposal->count < 100; i++) {
        if (core->state.instances[i].copy.role == HF_COPY_NONE ||
            core->state.spec.instances[i].copies.follows)
            continue;
        struct hf_family f = hf_family_of(core, i, proposal);
        any |= decide(&f);
    }
    return any;
}

uint16_t hf_copy_waits_for(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *copy = &state->instances[i].copy;
    uint16_t leader = hf_copy_leader(state, i);
    bool needs = copy->role == HF_COPY_FOLLOWS && (!copy->made || copy->data == HF_DATA_ADOPT);
    return needs && leader != i && state->instances[leader].phase != HF_ONLINE
               ? leader
               : (uint16_t)HF_INSTANCE_NONE;
}
