/*
 * local.c - manages a member of a replication group on this node.
 *
 * A primary has one driver stream, which receives each new commit rule and observes the replicas. A
 * replica has one that observes replication, and on shared disks one that watches the primary's
 * disk. A stream that ends is restarted, and counts as observing nothing until then. A replica is
 * promoted in place and then gets the virtual IP address; if that fails, it restarts as the
 * primary.
 */
#include "core/replication/local.h"

#include "base/planted.h"
#include "core/actions.h"
#include "core/assess/assess.h"
#include "core/decide.h"
#include "core/early.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/membership.h"
#include "core/node_set.h"
#include "core/replication/blame.h"
#include "core/replication/rule.h"

#define RETRY_MS 500U
#define LOOK_MS 50U          /* polling interval for replicas */
#define SOURCE_LOOK_MS 100U  /* for the primary's disk */
#define FORMER_LOOK_MS 2000U /* for the former primary's disk */
#define TROUBLES                                                                                   \
    (HF_SAID_OTHER_SITE | HF_SAID_LOG_GONE | HF_SAID_FORKED | HF_SAID_AHEAD | HF_SAID_FOREIGN |    \
     HF_SAID_NO_REPLAY)

static const struct hf_copy_state *root_of(const struct hf_core *core, uint16_t i)
{
    return &core->state.instances[hf_copy_root(&core->state, i)].copy;
}

/* Corosync also counts nodes whose daemons are down, so a daemon can have quorum with an old state.
 */
static bool may_be_outdated(const struct hf_core *core, uint16_t i)
{
    return !hf_enough_nodes(hf_up_nodes(core), hf_state_voters(&core->state)) &&
           !hf_epoch_of_ring(core) && !HF_PLANTED(FEW_TRUST_STATE) &&
           core->local[hf_copy_root(&core->state, i)].copy.forced_epoch != core->state.epoch;
}

/* A primary that may have missed decisions waits for every replica that could be a voter. */
static struct hf_commit_rule rule_at_start(const struct hf_core *core, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    struct hf_commit_rule rule = hf_rule_for_commits(&core->state, i);
    if (HF_PLANTED(START_WAITS_FOR_NONE))
        return (struct hf_commit_rule){0};
    bool early = hf_early(core, i) && !HF_PLANTED(EARLY_TRUSTS_STATE);
    if (!hf_copy_wanted(&core->state, i) || !(early || may_be_outdated(core, i)))
        return rule;
    for (unsigned k = 0, count = hf_copy_members(&core->state, i, members); k < count; k++) {
        if (members[k] != i && hf_copy_may_be_awaited(&core->state, members[k]) &&
            !hf_spec_is_group(&core->state.spec.instances[members[k]]))
            rule.members |= (uint8_t)(1U << k);
    }
    rule.needed = (uint8_t)hf_count_bits(rule.members);
    return rule;
}

/* What observations refer to: the group's order for a primary, and its data and source for a
 * replica. */
static uint64_t subject(const struct hf_core *core, uint16_t i, uint8_t role)
{
    return role == HF_COPY_PRIMARY ? root_of(core, i)->order : hf_copy_subject(&core->state, i);
}

/* A driver may replicate differently once a replicated instance has a third member. */
static bool has_several_replicas(const struct hf_core *core, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    return hf_copy_is_replicated(&core->state, i) && hf_copy_members(&core->state, i, members) > 3;
}

static void say(struct hf_local *local, uint64_t said)
{
    local->report |= local->copy.said != said;
    local->copy.said = said;
}

/* A detached replica checks no ports, so the election uses its last result. */
static uint64_t kept_for_election(const struct hf_core *core, uint16_t i)
{
    const struct hf_local_copy *copy = &core->local[i].copy;
    bool votes = copy->role == HF_COPY_FOLLOWS && hf_copy_is_vacant(&core->state, i) &&
                 hf_copy_leader(&core->state, i) != i;
    return votes ? copy->said & (HF_SAID_CANNOT_REACH_ANY | HF_SAID_PRIMARY_UNREACHED) : 0;
}

struct hf_copy_step hf_local_copy_step(struct hf_core *core, uint16_t i, enum hf_step step)
{
    struct hf_local *local = &core->local[i];
    struct hf_copy_step ret = {.role = (uint8_t)hf_copy_acts_as(&core->state, i)};
    /* A member can be retained just before its server starts, and is stopped only afterwards. */
    if (ret.role == HF_COPY_KEPT && step == HF_STEP_ENGINE_START && !HF_PLANTED(RETAINED_STARTS))
        ret.role = HF_COPY_FOLLOWS;
    if (step == HF_STEP_ENGINE_KILL && hf_site_yields(core, i))
        ret.role = HF_COPY_KEPT;
    if (step == HF_STEP_ADDRESS_UP)
        local->copy.addressed = ret.role;
    if (step == HF_STEP_ENGINE_START) {
        /* A primary's bits would have other meanings in a replica's report. */
        if (local->copy.role == HF_COPY_PRIMARY)
            say(local, local->copy.said & HF_SAID_HAS_SLOTS);
        local->copy.role = ret.role;
        local->copy.archives = local->copy.found_primary = false;
        local->copy.backlog_ms = 0;
    }
    if (step == HF_STEP_ENGINE_START || step == HF_STEP_PROMOTE)
        local->copy.began_ms = core->now_ms;
    if (ret.role == HF_COPY_NONE)
        return ret;
    /* A server that runs in a surveyed directory is not ours to shut down. */
    local->kill |=
        step == HF_STEP_ENGINE_START && core->state.instances[i].copy.data == HF_DATA_SURVEY;
    if (step == HF_STEP_ANNOUNCE)
        ret.role = local->copy.addressed;
    ret.silence = step == HF_STEP_ADDRESS_DOWN && local->kill && local->engine_up;
    if (step == HF_STEP_ENGINE_START || step == HF_STEP_COPIES) {
        local->copy.subject = subject(core, i, ret.role);
        local->copy.switchover = hf_copy_switchover(&core->state, i);
        local->copy.among_several = has_several_replicas(core, i);
        local->copy.statement = hf_site_statement(&core->state, i);
        local->copy.position = local->copy.answered_ms = 0;
        /* A failback must not overlook the slots while a primary's stream is renewed. */
        say(local, ret.role == HF_COPY_PRIMARY ? local->copy.said & HF_SAID_HAS_SLOTS
                                               : kept_for_election(core, i));
    }
    bool begins =
        step == HF_STEP_ENGINE_START || (step == HF_STEP_PROMOTE && may_be_outdated(core, i));
    if (ret.role == HF_COPY_PRIMARY) {
        struct hf_commit_rule rule =
            begins ? rule_at_start(core, i) : hf_rule_for_commits(&core->state, i);
        ret.awaited = rule.members;
        ret.slack = hf_rule_slack(rule);
    }
    return ret;
}

static bool may_begin(struct hf_core *core, const struct hf_local *local)
{
    if (core->now_ms < local->copy.retry_ms)
        hf_wake_at(core, local->copy.retry_ms);
    return core->now_ms >= local->copy.retry_ms;
}

static void watch_copies(struct hf_core *core, uint16_t i, uint8_t role)
{
    struct hf_local *local = &core->local[i];
    if (role == HF_COPY_PRIMARY && may_be_outdated(core, i))
        return; /* the commit rule must not be relaxed */
    /* The decision that ends this wait is not synced, so the server may already be the primary.
     * With a replica's settings it would acknowledge commits alone. */
    if (role == HF_COPY_FOLLOWS && core->state.instances[i].copy.turn == HF_TURN_PROMOTED &&
        !HF_PLANTED(PROMOTED_FOLLOWS)) {
        hf_emit_cancel(core, &local->copy.id);
        return;
    }
    bool outdated = local->copy.subject != subject(core, i, role) || role == HF_COPY_NONE ||
                    local->copy.switchover != hf_copy_switchover(&core->state, i) ||
                    local->copy.among_several != has_several_replicas(core, i) ||
                    local->copy.statement != hf_site_statement(&core->state, i);
    /* A replica's stream can be blocked on its former source, and has nothing to remember. */
    if (outdated && (role != HF_COPY_PRIMARY || HF_PLANTED(OBSERVER_RESTARTS)))
        hf_emit_cancel(core, &local->copy.id);
    if (local->copy.id ? outdated : role != HF_COPY_NONE && may_begin(core, local))
        local->copy.id = hf_emit_step(core, HF_STEP_COPIES, i, 0, LOOK_MS);
}

static uint32_t patience_ms(const struct hf_core *core, uint16_t i)
{
    uint32_t stated = core->state.spec.instances[hf_copy_root(&core->state, i)].copies.patience_ms;
    return stated ? stated : core->state.spec.cluster.disk_silence_ms;
}

/* An I/O error counts immediately, unless copies.patience is set. */
static void judge_source(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint32_t limit = patience_ms(core, i);
    bool stated = core->state.spec.instances[hf_copy_root(&core->state, i)].copies.patience_ms;
    uint64_t at = local->copy.source_ok_ms + limit;
    bool gone = local->copy.source_id &&
                ((local->copy.source_fails && !stated) || (limit && core->now_ms >= at));
    if (local->copy.source_id && !gone && limit)
        hf_wake_at(core, at);
    local->report |= gone != local->copy.source_gone;
    local->copy.source_gone = gone;
}

static void watch_source(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint16_t leader = hf_copy_leader(&core->state, i);
    uint16_t watched = leader == i ? hf_copy_rejoiner(&core->state, i) : leader;
    const struct hf_spec *spec = &core->state.spec;
    bool shared = watched != HF_INSTANCE_NONE && !hf_copy_is_replicated(&core->state, i);
    uint64_t possible = shared ? hf_spec_possible(spec, &spec->instances[watched]) : 0;
    bool wanted = core->state.instances[i].copy.stand != HF_STAND_OUT || leader == i ||
                  HF_PLANTED(ANY_COPY_PROMOTED);
    if (!wanted || !(possible & hf_bit(core->config.node))) {
        hf_emit_cancel(core, &local->copy.source_id);
        local->copy.former_back = false;
    } else if (!local->copy.source_id && may_begin(core, local)) {
        local->copy.source_id = hf_emit_step(core, HF_STEP_SOURCE_DISK, i, 0,
                                             leader == i ? FORMER_LOOK_MS : SOURCE_LOOK_MS);
        local->copy.source_ok_ms = core->now_ms;
        local->copy.source_fails = false;
    }
    if (leader != i)
        judge_source(core, i);
}

/* The server gets the virtual IP address only after it accepts writes. */
static bool become(struct hf_core *core, uint16_t i, uint8_t role)
{
    struct hf_local *local = &core->local[i];
    if (role == HF_COPY_PRIMARY && local->copy.role == HF_COPY_FOLLOWS) {
        hf_local_copy_unwatch(core, i);
        if (!local->main.id && !hf_site_holds(core, i, true))
            hf_local_submit(core, i, &local->main, HF_STEP_PROMOTE,
                            core->state.spec.instances[i].start_timeout_ms);
        return false;
    }
    if (role == HF_COPY_PRIMARY && local->copy.addressed == HF_COPY_FOLLOWS && !local->side.id) {
        local->address_before = local->address_up;
        local->address_up = true;
        local->copy.addresses = HF_ADDRESSES_HELD;
        hf_local_submit(core, i, &local->side, HF_STEP_ADDRESS_UP,
                        hf_spec_address_timeout_ms(&core->state.spec, i));
    }
    local->copy.role = role;
    return role != HF_COPY_PRIMARY || (local->copy.addressed != HF_COPY_FOLLOWS &&
                                       !(local->side.id && local->side.step == HF_STEP_ADDRESS_UP));
}

bool hf_local_copy_run(struct hf_core *core, uint16_t i)
{
    const struct hf_copy_state *copy = &core->state.instances[i].copy;
    uint8_t role = (uint8_t)hf_copy_acts_as(&core->state, i);
    if (role == HF_COPY_NONE && core->local[i].copy.role == HF_COPY_NONE)
        return true;
    /* An older state could have a weaker commit rule than elections rely on. */
    if (!hf_may_act(core) || hf_early(core, i))
        return role == core->local[i].copy.role && copy->turn != HF_TURN_PROMOTED;
    bool is = become(core, i, role);
    if (core->local[i].copy.role == role) {
        watch_copies(core, i, role);
        watch_source(core, i);
    }
    return is && copy->turn != HF_TURN_PROMOTED;
}

void hf_local_copy_unwatch(struct hf_core *core, uint16_t i)
{
    struct hf_local_copy *copy = &core->local[i].copy;
    hf_emit_cancel(core, &copy->id);
    hf_emit_cancel(core, &copy->source_id);
    copy->source_gone = copy->former_back = false;
}

/* A promotion may have been interrupted, and repeating it is harmless. */
void hf_local_copy_adopted(struct hf_core *core, uint16_t i)
{
    struct hf_local_copy *copy = &core->local[i].copy;
    bool member = core->state.instances[i].copy.role != HF_COPY_NONE;
    copy->role = copy->addressed = member ? HF_COPY_FOLLOWS : HF_COPY_NONE;
    copy->found_primary = core->state.instances[i].copy.role == HF_COPY_PRIMARY &&
                          core->state.instances[i].maintenance == HF_MAINTENANCE_OFF &&
                          !HF_PLANTED(DEPOSED_SHUT_DOWN);
    /* No promotion is in progress in maintenance mode, and the server may be stopped. */
    if (core->state.instances[i].maintenance != HF_MAINTENANCE_OFF)
        copy->role = copy->addressed = (uint8_t)hf_copy_acts_as(&core->state, i);
}

void hf_local_promoted(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    local->timings[HF_TIMING_ACQUIRE] = local->timings[HF_TIMING_MOUNT] = 0;
    local->timings[HF_TIMING_ENGINE] = step->took_ms;
    local->copy.found_primary = false;
    if (step->status == HF_STEP_OK)
        local->copy.role = HF_COPY_PRIMARY;
    else
        hf_local_fail(core, i, HF_STEP_ENGINE_EXIT, step->text);
    if (local->probe_id) { /* the probe of a replica does not check commits */
        hf_emit_cancel(core, &local->probe_id);
        local->probe_id = hf_emit_step(core, HF_STEP_PROBE, i, 0,
                                       core->state.spec.instances[i].health.timeout_ms / 3);
        local->probe_ok_ms = core->now_ms;
    }
}

void hf_local_copy_started(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    const struct hf_copy_state *copy = &core->state.instances[i].copy;
    bool blocks = copy->role == HF_COPY_FOLLOWS && !copy->made &&
                  (step->found | core->local[i].copy.said) & HF_SAID_BLOCKED;
    bool news = step->more ? copy->data == HF_DATA_SURVEY || blocks : step->status != HF_STEP_OK;
    if (news && core->local[i].copy.role != HF_COPY_NONE)
        say(&core->local[i], step->found);
}

void hf_local_copy_stopped(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    core->local[i].copy.switchover = core->state.instances[i].copy.turn_order;
    core->local[i].copy.position = step->position;
    core->local[i].copy.archives |= step->more;
}

/* In maintenance mode, a primary that stops confirming its rule may have been restarted by hand. */
static uint64_t with_interruption(const struct hf_core *core, uint16_t i, uint64_t said)
{
    uint64_t before = core->local[i].copy.said;
    bool interrupted = before & HF_SAID_INTERRUPTED || before & ~said & HF_SAID_IN_FORCE;
    bool watched = core->state.format >= HF_FORMAT_FOURTH &&
                   core->state.instances[i].maintenance != HF_MAINTENANCE_OFF;
    return interrupted && watched ? said | HF_SAID_INTERRUPTED : said;
}

/* Rounding keeps the reports rare. A detached replica keeps its last measurement. */
static void note_backlog(struct hf_local *local, const struct hf_event_step *step)
{
    uint32_t rounded_ms = 0;
    for (uint64_t ms = HF_SILENT_MS; ms <= step->backlog_ms; ms *= 2)
        rounded_ms = (uint32_t)ms;
    if (!rounded_ms && !(step->found & HF_SAID_PRIMARY_ANSWERS) && !step->position)
        return;
    if (!rounded_ms && step->found & HF_SAID_DETACHED)
        return;
    local->report |= local->copy.backlog_ms != rounded_ms;
    local->copy.backlog_ms = rounded_ms;
}

void hf_local_copy_said(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    uint64_t *id = step->id == local->copy.id ? &local->copy.id : &local->copy.source_id;
    bool ok = step->status == HF_STEP_OK;
    if (step->id != *id)
        return;
    if (id == &local->copy.id) {
        if (step->found & HF_SAID_PRIMARY_ANSWERS || !ok || !step->more)
            local->copy.answered_ms = 0;
        else if (local->copy.said & HF_SAID_PRIMARY_ANSWERS && core->now_ms > HF_CONTACT_MS)
            local->copy.answered_ms = core->now_ms - HF_CONTACT_MS;
        uint64_t said = ok && step->more ? step->found & ~HF_SAID_UNPROTECTED : 0;
        say(local, with_interruption(core, i, hf_blame_for_format(core, i, said)) |
                       kept_for_election(core, i));
        if (local->copy.role == HF_COPY_PRIMARY &&
            local->copy.said & (HF_SAID_IN_FORCE | HF_SAID_DEFIED))
            local->copy.enforced =
                step->found & (HF_SAID_DEFIED | HF_SAID_UNPROTECTED) ? 0 : local->copy.subject;
        bool compared = local->copy.switchover || local->copy.said & HF_SAID_DETACHED;
        if (ok && compared && step->position > local->copy.position) {
            local->copy.position = step->position;
            local->report = true;
        }
        if (ok && local->copy.role == HF_COPY_FOLLOWS)
            note_backlog(local, step);
        if (ok && step->found & TROUBLES)
            hf_keep_text(local->text, step->text);
    } else if (local->copy.role == HF_COPY_PRIMARY) {
        local->report |= local->copy.former_back != ok;
        local->copy.former_back = ok;
    } else {
        local->copy.source_fails = !ok && step->more;
        local->copy.source_ok_ms = ok ? core->now_ms : local->copy.source_ok_ms;
    }
    if (!step->more) {
        *id = 0;
        local->copy.retry_ms = core->now_ms + RETRY_MS;
    }
}

bool hf_local_copy_usurps(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    uint8_t role = core->state.instances[i].copy.role;
    bool was = (local->engine_up && local->copy.role == HF_COPY_PRIMARY && !local->copy.archives) ||
               (local->address_up && local->copy.addressed == HF_COPY_PRIMARY);
    return was && role != HF_COPY_PRIMARY && role != HF_COPY_NONE && local->phase != HF_OFFLINE;
}

/* A former primary finishes its archiving only while no client waits for its next start. */
static bool may_archive(const struct hf_state *state, uint16_t i)
{
    const struct hf_copy_state *copy = &state->instances[i].copy;
    return copy->turn == HF_TURN_GIVES_WAY ||
           (hf_copy_leader(state, i) != i && !hf_copy_is_vacant(state, i) &&
            !hf_member_is_needed(state, i));
}

bool hf_local_copy_silenced(const struct hf_core *core, uint16_t i)
{
    const struct hf_copy_state *copy = &core->state.instances[i].copy;
    bool overdue = core->local[i].duty && core->local[i].kill;
    /* An adopted primary counts as a replica until this step succeeds. The step begins only with
     * quorum, and a hung server never ends it. */
    bool promotes = core->local[i].main.id && core->local[i].main.step == HF_STEP_PROMOTE;
    bool found = core->local[i].copy.found_primary && core->local[i].engine_up &&
                 !core->local[i].copy.archives;
    bool unconfirmed = (promotes || found) && copy->role != HF_COPY_PRIMARY;
    bool deposed = hf_copy_is_replicated(&core->state, i) &&
                   (overdue || unconfirmed || hf_local_copy_usurps(core, i));
    if (core->local[i].copy.archives && core->local[i].engine_up && !may_archive(&core->state, i))
        return true;
    return deposed || (copy->turn == HF_TURN_GIVES_WAY && !copy->planned);
}

static bool has_given_way(const struct hf_local *local)
{
    bool rests = local->phase == HF_OFFLINE || local->phase == HF_STOPPING;
    return local->inspected && rests && !local->address_up && !local->side.id &&
           (!local->engine_up || local->kill || local->copy.archives);
}

void hf_local_copy_report(const struct hf_core *core, uint16_t i, struct hf_report *report)
{
    const struct hf_local *local = &core->local[i];
    const struct hf_copy_state *copy = &core->state.instances[i].copy;
    if (copy->role == HF_COPY_NONE)
        return;
    report->copy_order = local->copy.subject;
    report->copy_said = local->copy.said | (local->copy.source_gone ? HF_SAID_SOURCE_GONE : 0);
    report->copy_said |= local->copy.former_back ? HF_SAID_FORMER_BACK : 0;
    hf_site_report(core, i, report);
    if (local->copy.source_gone && !(report->flags & HF_REPORT_EARLY))
        report->noticed_ms = core->wall_ms;
    if (copy->turn == HF_TURN_GIVES_WAY && has_given_way(local)) {
        bool stopped_here = local->copy.switchover == copy->turn_order;
        report->gave_way = copy->turn_order;
        report->copy_position = stopped_here ? local->copy.position : HF_POSITION_UNKNOWN;
    } else if (copy->role == HF_COPY_FOLLOWS) {
        report->copy_said |= HF_SAID_VERIFIES;
        report->backlog_ms = local->copy.backlog_ms;
        if (local->copy.answered_ms)
            report->silent_ms = (uint32_t)(core->now_ms - local->copy.answered_ms);
        bool compared = local->copy.switchover || local->copy.said & HF_SAID_DETACHED;
        report->copy_position = compared ? local->copy.position : 0;
    }
}

void hf_local_copy_told(struct hf_core *core, uint8_t node, const struct hf_report *report)
{
    struct hf_gave_way *gave = &core->gave_way[report->instance];
    if (report->gave_way && report->gave_way != gave->order)
        *gave = (struct hf_gave_way){.order = report->gave_way, .reported_ms = gave->reported_ms};
    hf_blame_note(core, node, report);
    if (node == core->state.instances[report->instance].owner &&
        report->copy_position > core->reports[report->instance].copy_position)
        gave->applied_ms = core->now_ms;
    gave->nodes = report->gave_way ? gave->nodes | hf_bit(node) : gave->nodes & ~hf_bit(node);
    if (!report->gave_way || report->copy_position == HF_POSITION_UNKNOWN)
        return;
    gave->unverifiable |= !report->copy_position;
    if (report->copy_position > gave->position) {
        gave->position = report->copy_position;
        gave->position_ms = core->now_ms;
    }
}

void hf_local_copy_decided(struct hf_core *core, const struct hf_change *change)
{
    uint16_t i = change->instance;
    hf_site_decided(core, change);
    if (change->flags & HF_FLAG_FORCED)
        core->local[hf_copy_root(&core->state, i)].copy.forced_epoch = core->state.epoch;
    if (change->flags & HF_FLAG_FORCED && hf_copy_is_replicated(&core->state, i))
        hf_tiebreak_grant(core);
    core->local[i].report |= core->state.instances[i].copy.turn == HF_TURN_GIVES_WAY;
}
