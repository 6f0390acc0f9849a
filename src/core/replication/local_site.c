/*
 * local_site.c - watches the other site from this node, and applies the verdicts of site.c.
 *
 * The leader's node has a driver stream that asks every address of the other site, and states this
 * site's term to it. Neither the stream nor the stop of a superseded primary needs quorum.
 */
#include "base/planted.h"
#include "core/actions.h"
#include "core/hash.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/operation/decide.h"
#include "core/replication/decide.h"
#include "core/replication/local.h"

#define RETRY_MS 500U
#define ASK_MS 1000U
#define FRESH_MS 5000U     /* a working stream reports every second */
#define FAILOVER_MS 10000U /* a start after a shorter pause waits for no answer */

static bool has_site(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[hf_copy_root(state, i)].copies.site[0] &&
           state->instances[i].copy.role != HF_COPY_NONE;
}

static bool is_primary(const struct hf_state *state, uint16_t i)
{
    return has_site(state, i) && state->instances[i].copy.role == HF_COPY_PRIMARY;
}

static struct hf_site_view current_view(const struct hf_core *core, uint16_t i)
{
    const struct hf_local_site *site = &core->local[i].site;
    return core->now_ms < site->view_ms + FRESH_MS ? site->view : (struct hf_site_view){0};
}

/* The other members watch only while their leader has no contact. At a primary site they state that
 * it serves, so they must know that. */
static bool should_watch(struct hf_core *core, uint16_t i)
{
    uint8_t phase = core->local[i].phase;
    if (!has_site(&core->state, i) || core->state.instances[i].copy.role == HF_COPY_KEPT ||
        hf_copy_is_vacant(&core->state, i) ||
        (phase != HF_RECOVERING && phase != HF_ONLINE && phase != HF_FAILED))
        return false;
    uint16_t leader = hf_copy_leader(&core->state, i);
    if (leader == i || !hf_copy_is_replicated(&core->state, i))
        return leader == i;
    bool cut_off = hf_site_is_cut_off(core, leader);
    if (hf_copy_is_standby(&core->state, i))
        return cut_off;
    if (HF_PLANTED(SITE_ONLY_LEADERS))
        return false;
    /* A primary can serve without a daemon or without quorum, and then reports nothing. */
    if (!hf_may_act(core) || !hf_member_report(core, leader))
        return core->local[i].copy.said & HF_SAID_PRIMARY_ANSWERS && !HF_PLANTED(SITE_NEEDS_DAEMON);
    if (!hf_member_runs(core, leader))
        return false;
    /* The leader that answers may be a former one. The present one would also connect. */
    const struct hf_site_view *view = &hf_member_report(core, leader)->site;
    return cut_off ||
           (view->site.id && view->facts & HF_SITE_ASKED && !(view->facts & HF_SITE_TOLD));
}

struct hf_site hf_site_stated(const struct hf_state *state, uint16_t i)
{
    struct hf_site own = hf_copy_site(state, i);
    if (own.role == HF_SITE_PRIMARY && hf_copy_leader(state, i) != i)
        own.role = HF_SITE_SERVES;
    return own;
}

uint64_t hf_site_statement(const struct hf_state *state, uint16_t i)
{
    struct hf_site own = hf_copy_site(state, i);
    const uint64_t parts[] = {own.id, own.term,
                              state->instances[hf_copy_root(state, i)].copy.site_partner};
    return hf_hash(own.role, parts, sizeof(parts));
}

bool hf_site_yields(const struct hf_core *core, uint16_t i)
{
    const struct hf_local_site *site = &core->local[i].site;
    return site->view.facts & HF_SITE_YIELDS && is_primary(&core->state, i) &&
           site->yielded_term == hf_copy_site(&core->state, i).term;
}

static enum hf_site_situation running_situation(const struct hf_state *state, uint16_t i)
{
    bool followed = state->instances[hf_copy_root(state, i)].copy.site_followed ||
                    HF_PLANTED(SITE_UNFOLLOWED_YIELDS);
    return followed ? HF_SITE_RUNNING : HF_SITE_UNFOLLOWED;
}

bool hf_site_shows_successor(const struct hf_state *state, uint16_t i,
                             const struct hf_site_view *view)
{
    struct hf_site own = hf_copy_site(state, i);
    return own.role == HF_SITE_PRIMARY &&
           hf_site_judge(&own, view, running_situation(state, i)) == HF_SITE_YIELD;
}

static void set_view(struct hf_core *core, uint16_t i, struct hf_site_view view)
{
    struct hf_local *local = &core->local[i];
    const struct hf_site_view *was = &local->site.view;
    local->report |= was->facts != view.facts || was->site.id != view.site.id ||
                     was->site.term != view.site.term || was->site.role != view.site.role;
    local->site.view = view;
}

void hf_site_run(struct hf_core *core, uint16_t i)
{
    struct hf_local_site *site = &core->local[i].site;
    const struct hf_state *state = &core->state;
    bool watches = should_watch(core, i);
    if (!watches && !site->id && !site->view.facts)
        return;
    uint64_t subject = hf_site_statement(state, i) + (state->config_version << 32) +
                       state->instances[i].copy.edition + hf_site_stated(state, i).role;
    if (!watches || site->subject != subject)
        hf_emit_cancel(core, &site->id);
    if (!hf_site_yields(core, i) && (!site->id || site->view.facts & HF_SITE_YIELDS))
        set_view(core, i, (struct hf_site_view){0});
    if (hf_local_is_stopped(core, i)) /* the operation waits for the same verdict as a start */
        (void)hf_site_holds(core, i, false);
    if (!watches || site->id)
        return;
    if (core->now_ms < site->retry_ms) {
        hf_wake_at(core, site->retry_ms);
        return;
    }
    site->subject = subject;
    site->id = hf_emit_step(core, HF_STEP_SITE, i, 0, ASK_MS);
}

void hf_site_said(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    struct hf_site own = hf_copy_site(&core->state, i);
    struct hf_site_view view = hf_site_view_of(step);
    if (!step->more) {
        local->site.id = 0;
        local->site.retry_ms = core->now_ms + RETRY_MS;
    }
    if (step->status != HF_STEP_OK || hf_site_yields(core, i))
        return;
    enum hf_site_situation situation =
        local->engine_up ? running_situation(&core->state, i) : HF_SITE_STARTING;
    bool stays = HF_PLANTED(SITE_FAILSAFE_STAYS) && !hf_may_act(core);
    if (is_primary(&core->state, i) && !stays &&
        hf_site_judge(&own, &view, situation) == HF_SITE_YIELD) {
        view.facts |= HF_SITE_YIELDS;
        local->site.yielded_term = own.term;
    }
    if (local->phase == HF_RECOVERING || local->copy.role != HF_COPY_PRIMARY)
        view.facts |= local->site.view.facts & HF_SITE_WAITS;
    local->site.view_ms = core->now_ms;
    set_view(core, i, view);
}

/* A server that a restarted daemon has adopted is promoted again, and must not wait for that. If
 * the site is unsure, the coordinator restarts a replica instead of promoting it. */
static enum hf_site_situation situation_of(const struct hf_core *core, uint16_t i, bool in_place)
{
    uint16_t root = hf_copy_root(&core->state, i);
    uint64_t served_ms = core->service[root].served_ms;
    if (core->state.instances[root].copy.unsure && !in_place)
        return HF_SITE_UNSURE;
    bool recent = served_ms == UINT64_MAX || (served_ms && core->now_ms < served_ms + FAILOVER_MS);
    return recent || (in_place && !served_ms) ? HF_SITE_RUNNING : HF_SITE_STARTING;
}

bool hf_site_holds(struct hf_core *core, uint16_t i, bool in_place)
{
    if (!is_primary(&core->state, i))
        return false;
    struct hf_site own = hf_copy_site(&core->state, i);
    struct hf_site_view view = current_view(core, i), shown = core->local[i].site.view;
    enum hf_site_verdict verdict = hf_site_judge(&own, &view, situation_of(core, i, in_place));
    bool holds = verdict == HF_SITE_WAIT || hf_site_yields(core, i);
    shown.facts &= (uint8_t)~HF_SITE_WAITS;
    shown.facts |= holds && shown.facts & HF_SITE_ASKED ? HF_SITE_WAITS : 0;
    set_view(core, i, shown);
    return holds;
}

/* A coordinator of version 0.3.0 understands only HF_SAID_OTHER_SITE. */
void hf_site_report(const struct hf_core *core, uint16_t i, struct hf_report *report)
{
    report->site = core->local[i].site.view;
    if (!hf_site_yields(core, i))
        return;
    report->copy_said |= HF_SAID_OTHER_SITE;
    report->copy_order = core->state.instances[hf_copy_root(&core->state, i)].copy.order;
}
