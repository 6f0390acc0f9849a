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
#include "core/actions.h"
#include "core/decision.h"
#include "core/inside.h"
#include "core/maintenance.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/request.h"

struct hf_family hf_family_of(struct hf_core *core, uint16_t i, struct hf_proposal *proposal)
{
    struct hf_family f = {.core = core, .proposal = proposal};
    f.count = hf_copy_members(&core->state, i, f.members);
    f.leader = hf_copy_leader(&core->state, i);
    f.replicated = hf_copy_is_replicated(&core->state, i);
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

bool hf_family_is_durable(const struct hf_family *f)
{
    return (f->replicated ? hf_group_is_recorded : hf_is_durable)(f->core, f->root->order);
}

bool hf_family_waited(const struct hf_family *f, enum hf_family_wait what, uint32_t ms)
{
    struct hf_gave_way *wait = &f->core->gave_way[f->members[0]];
    uint64_t key = f->root->order << 2 | what;
    if (wait->wait_key != key || wait->wait_ms < f->core->quorum_since_ms)
        wait->wait_ms = f->core->now_ms;
    wait->wait_key = key;
    wait->waiting = true;
    if (f->core->now_ms < wait->wait_ms + ms)
        hf_wake_at(f->core, wait->wait_ms + ms);
    return f->core->now_ms >= wait->wait_ms + ms;
}

const struct hf_report *hf_family_report(const struct hf_family *f, uint16_t i)
{
    return hf_member_report(f->core, i);
}

const struct hf_report *hf_member_report(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_report *report = &core->reports[i];
    bool told = state->owner != HF_NODE_NONE && core->report_node[i] == state->owner &&
                hf_up_nodes(core) & hf_bit(state->owner);
    return told && report->generation == state->generation && report->attempt == state->attempt
               ? report
               : NULL;
}

uint64_t hf_family_copy_says(const struct hf_family *f, uint16_t i)
{
    const struct hf_copy_state *copy = &f->core->state.instances[i].copy;
    const struct hf_report *report = hf_family_report(f, i);
    bool current = report && copy->role == HF_COPY_FOLLOWS &&
                   report->copy_order == hf_copy_subject(&f->core->state, i);
    return current ? report->copy_said : 0;
}

static bool keep(const struct hf_family *f, uint16_t i, enum hf_reason_code code)
{
    struct hf_change change = hf_family_change(i, HF_COPY_KEEP, code, f->leader);
    if (hf_family_report(f, i))
        memcpy(change.text, hf_family_report(f, i)->text, sizeof(change.text));
    return hf_family_propose(f, &change, true);
}

/* Whether the primary was restored after this replica was built. An edition begins with its time.
 */
static bool predates_restore(const struct hf_family *f, const struct hf_copy_state *copy)
{
    return f->lead->stamp.older_ms > copy->edition >> 16;
}

static bool rewind_member(const struct hf_family *f, uint16_t i)
{
    struct hf_change change = hf_family_change(i, HF_COPY_REWIND, HF_REASON_COPY_REWIND, f->leader);
    return hf_family_propose(f, &change, true);
}

static bool decide_on_former(const struct hf_family *f)
{
    uint16_t i = hf_copy_rejoiner(&f->core->state, f->leader);
    return i != HF_INSTANCE_NONE && hf_member_runs(f->core, f->leader) &&
           hf_family_report(f, f->leader)->copy_said & HF_SAID_FORMER_BACK &&
           !predates_restore(f, &f->core->state.instances[i].copy) && rewind_member(f, i);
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
    if (said & HF_SAID_FORKED && (!(copy->forked || f->replicated) || predates_restore(f, copy)))
        return keep(f, i, HF_REASON_COPY_FORKED);
    if (!(said & (HF_SAID_FORKED | HF_SAID_LOG_GONE | HF_SAID_AHEAD)))
        return false;
    if (said & HF_SAID_FORKED && f->core->state.format >= HF_FORMAT_THIRD)
        return rewind_member(f, i);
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

/* A survey, a build or a rewind cannot switch to another primary, so it starts again. A replica
 * on a drained node stops once no commit waits for it. */
static bool stop_member(const struct hf_family *f, uint16_t i)
{
    struct hf_case v = hf_case_of(f->core, i, f->proposal);
    const struct hf_report *report = hf_family_report(f, i);
    if (!report || v.state->goal != HF_GOAL_RUN || v.state->copy.role != HF_COPY_FOLLOWS)
        return false;
    bool outdated = !v.state->copy.made && report->phase == HF_RECOVERING &&
                    report->copy_order != hf_copy_subject(&f->core->state, i);
    bool drained =
        f->core->state.nodes[v.state->owner].drained && v.state->copy.stand == HF_STAND_OUT;
    struct hf_reason why =
        hf_reason_node(drained ? HF_REASON_DRAINED : HF_REASON_WAITS_FOR, v.state->owner);
    why.instance = f->members[0];
    if (outdated || drained)
        hf_case_stop(&v, &why, HF_NODE_NONE, 0);
    return outdated || drained;
}

/* Data is discarded, and the synchronous set shrinks, only while the primary serves. */
static bool decide_replicated(const struct hf_family *f)
{
    bool vacant = f->lead->copy.role != HF_COPY_PRIMARY;
    if (vacant ? hf_decide_election(f) : hf_decide_vacancy(f))
        return true;
    bool serves = !vacant && hf_member_runs(f->core, f->leader);
    for (unsigned k = 1; k < f->count; k++) {
        uint16_t i = f->members[k];
        const struct hf_copy_state *copy = &f->core->state.instances[i].copy;
        if (!vacant && copy->role == HF_COPY_FOLLOWS && copy->made && predates_restore(f, copy))
            return keep(f, i, HF_REASON_COPY_FORKED);
        if (stop_member(f, i) || (serves && decide_on_copy(f, i)))
            return true;
    }
    return serves && (hf_decide_safe_set(f) || hf_decide_switchover(f));
}

/* Roles and data stay as they are, but commits must not wait for a replica that was stopped. */
static bool decide_in_maintenance(const struct hf_family *f)
{
    for (unsigned k = 1; f->replicated && k < f->count; k++) {
        if (stop_member(f, f->members[k]))
            return true;
    }
    return decide_on_site(f) || (f->lead->copy.role == HF_COPY_PRIMARY &&
                                 hf_member_runs(f->core, f->leader) && hf_decide_safe_set(f));
}

static bool decide(const struct hf_family *f)
{
    if (decide_to_doubt(f))
        return true;
    if (f->lead->copy.turn != HF_TURN_NONE)
        return hf_decide_turn(f);
    if (hf_in_maintenance(&f->core->state, f->leader))
        return decide_in_maintenance(f);
    if (f->replicated)
        return decide_replicated(f);
    if (decide_on_site(f) || is_alone(f) || decide_on_former(f))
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
        core->gave_way[i].waiting = false;
        any |= decide(&f);
        if (!core->gave_way[i].waiting)
            core->gave_way[i].wait_key = 0;
    }
    return any;
}

uint16_t hf_copy_waits_for(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *copy = &state->instances[i].copy;
    uint16_t leader = hf_copy_leader(state, i);
    if (hf_copy_is_vacant(state, i))
        return copy->made || copy->data == HF_DATA_SURVEY ? (uint16_t)HF_INSTANCE_NONE
                                                          : hf_copy_root(state, i);
    if (hf_copy_is_replicated(state, i) && copy->turn == HF_TURN_PROMOTED)
        return hf_copy_root(state, i);
    bool needs = copy->role == HF_COPY_FOLLOWS && (!copy->made || copy->data == HF_DATA_ADOPT);
    return needs && leader != i && state->instances[leader].phase != HF_ONLINE
               ? leader
               : (uint16_t)HF_INSTANCE_NONE;
}
