/*
 * shutdown.c - moves instances away before the daemon stops, and resumes the node at its next
 * start.
 *
 * On SIGTERM, systemd's job list shows whether this is a stop. If so, the node drains itself and
 * exits once its instances have moved. On a restart, or if systemd does not respond, the daemon
 * exits immediately and the next one adopts the running servers.
 *
 * Without quorum, the core stops the instances (core/local.c). If a resource cannot be stopped, the
 * daemon exits with the watchdog armed. Each change to the cluster is first recorded on disk
 * (undo.h), so it is also undone after a crash.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/planted.h"
#include "daemon/modules/alerts/alerts.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/modules/restart_check/restart_check.h"
#include "daemon/modules/shutdown/drainer.h"
#include "daemon/modules/shutdown/systemd_jobs.h"
#include "daemon/modules/shutdown/undo.h"
#include "daemon/modules/watchdog/watchdog.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "driver/engines/service/unit_order.h"

#define ASK_MS 10000u
#define WRITE_S 10u    /* a stalled system disk must not prevent the handover */
#define AUDIT_S 8u     /* for the audit records to arrive after a membership change */
#define MOVES_S 10u    /* for another node to make room */
#define ARRIVES_S 60u  /* for moved instances to start */
#define VOTE_S 20u     /* for the other nodes to begin their shutdown too */
#define UNCLEAN_S 60u  /* for resources that failed to stop */
#define AWAY_S 5u      /* without membership; longer than a ring change */
#define IDLE_S 120u    /* longest wait once nothing runs here */
#define PREPARE_S 600U /* for a replica's backlog to shrink */
#define LIMIT_S 840u   /* without progress */
#define UNIT_S 900U    /* TimeoutStopSec */

struct shutdown {
    struct hf_host *host;
    struct hf_shutdown_undo undo;
    char path[HF_PATH_MAX];
    char by[128];
    struct hf_task *systemctl;
    unsigned writes, writing_s; /* unfinished writes of the undo file, and their duration */
    bool drain_saved;
    uint16_t stop_saved; /* instance that is in the file but not yet submitted */
    bool signalled, active, host_stops;
    bool busy, refused; /* a request is pending; one was refused since the last tick */
    bool ever_refused;
    bool unsafe;  /* the last request for an instance might not be on a majority of disks */
    bool exiting; /* waiting only for alerts to be sent */
    bool waits_logged, core_told;
    uint64_t least_wait_ms; /* of the backlogs that switchovers wait for */
    unsigned seconds;       /* since the last progress */
    unsigned stalled_s, away_s, idle_s, unclean_s, member_s;
    uint64_t
        owned[(HF_INSTANCES_MAX + 63) / 64]; /* instances that were here when the shutdown began */
};

static const struct hf_state *state_of(const struct shutdown *shutdown)
{
    return hf_core_state(shutdown->host->core);
}

static uint8_t self_of(const struct shutdown *shutdown)
{
    return hf_core_self(shutdown->host->core);
}

static void schedule(struct hf_host *host);

static void saved(void *user, int rc)
{
    struct shutdown *shutdown = user;
    if (rc < 0)
        hf_log_warning("cannot write %s: %s; if this node stays drained, run: holdfast resume %s",
                       shutdown->path, uv_strerror(rc), shutdown->host->node.name);
    shutdown->writes--;
    schedule(shutdown->host);
}

static void save_undo(struct shutdown *shutdown)
{
    char *text = hf_shutdown_undo_text(&shutdown->undo);
    shutdown->writes++;
    hf_host_persist(shutdown->host, shutdown->path, text, 0600, saved, shutdown);
    free(text);
}

static void request_ended(struct shutdown *shutdown, bool ok)
{
    shutdown->busy = false;
    shutdown->refused = !ok;
    shutdown->ever_refused |= !ok;
}

static bool has_majority(const struct hf_host *host)
{
    const struct hf_state *state = hf_core_state(host->core);
    unsigned up = hf_state_has_witness(state), all = up;
    for (uint64_t voters = hf_state_voters(state); voters; voters &= voters - 1, all++)
        up += host->members & voters & -voters && state->nodes[__builtin_ctzll(voters)].up;
    return 2 * up > all;
}

static void answered(struct hf_host *host, const struct hf_command *command,
                     const struct hf_action *action)
{
    struct shutdown *shutdown = HF_STATE(host, shutdown);
    hf_audit_decided(host, &action->reason, command->follow.instance, command->after, shutdown->by);
    if (command->follow.instance != HF_INSTANCE_NONE)
        shutdown->unsafe = !action->ok || !has_majority(host);
    request_ended(shutdown, action->ok);
}

static void submit(struct shutdown *shutdown, enum hf_verb verb, uint16_t instance)
{
    struct hf_command *command = hf_command_new(shutdown->host, 0);
    if (!command) {
        request_ended(shutdown, false);
        return;
    }
    /* Taking only one member offline would let the primary commit without it. */
    instance = hf_group_of(state_of(shutdown), instance);
    uint8_t node = instance == HF_INSTANCE_NONE ? self_of(shutdown) : HF_NODE_NONE;
    struct hf_event_request request = {
        .verb = (uint8_t)verb, .force = true, .instance = instance, .node = node};
    if (verb == HF_VERB_ONLINE) /* only an administrator may accept older data */
        memcpy(request.text, HF_STAMP_REFUSE_OLDER, sizeof(HF_STAMP_REFUSE_OLDER));
    command->answered = answered;
    command->follow.instance = instance;
    shutdown->busy = true;
    hf_command_submit(shutdown->host, command, &request);
}

static void explain(struct shutdown *shutdown, const char *when)
{
    const char *what = shutdown->undo.what[0] ? shutdown->undo.what : HF_SHUTDOWN_DAEMON_ONLY;
    (void)snprintf(shutdown->by, sizeof(shutdown->by), "%s %s %s", when, what,
                   shutdown->host->node.name);
}

static uint8_t who_needs_vote(const struct shutdown *shutdown);

/* Whether this is a replica that the cluster has not released, and whose primary keeps serving. The
 * replica outlives the daemon, or stops with the host. */
static bool is_left_behind(const struct shutdown *shutdown, uint16_t i)
{
    const struct hf_state *state = state_of(shutdown);
    const struct hf_instance_state *now = &state->instances[i];
    if (now->owner != self_of(shutdown) || !hf_is_replica_member(state, i) ||
        now->goal != HF_GOAL_RUN || !now->wanted || shutdown->stalled_s < MOVES_S ||
        hf_copy_is_vacant(state, i))
        return false;
    uint8_t primary = state->instances[hf_copy_leader(state, i)].owner;
    return primary != HF_NODE_NONE && !hf_report_stops(shutdown->host, primary) &&
           who_needs_vote(shutdown) == HF_NODE_NONE;
}

enum held { HELD_NOTHING, HELD_UNCLEAN, HELD_SOMETHING };

/* An instance that was not inspected might be here. With a hung disk, that never changes. */
static enum held held(const struct shutdown *shutdown)
{
    const struct hf_state *state = state_of(shutdown);
    enum held most = HELD_NOTHING;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_local_view view;
        hf_core_local_view(shutdown->host->core, i, &view);
        bool unknown = state->spec.instances[i].name[0] && !view.inspected;
        bool here = view.engine_up || view.mounted || view.address_up || view.acquired;
        if (view.phase == HF_ONLINE && !shutdown->host_stops && is_left_behind(shutdown, i))
            continue;
        if (here && !view.unclean)
            return HELD_SOMETHING;
        if (here || unknown)
            most = HELD_UNCLEAN;
    }
    return most;
}

static void exit_now(struct shutdown *shutdown)
{
    hf_restart_check_leave(shutdown->host);
    hf_watchdog_exit(shutdown->host,
                     shutdown->active ? "shutdown finished" : "received a stop request");
    hf_host_stop(shutdown->host);
}

static void exit_after_alerts(struct shutdown *shutdown)
{
    shutdown->exiting = true;
    if (hf_alerts_leave(shutdown->host))
        exit_now(shutdown);
}

/* ---- Handing over ---- */

/* The first call saves the intention. The next one, after the write, submits the request. */
static void drain(struct shutdown *shutdown)
{
    if (shutdown->drain_saved) {
        shutdown->drain_saved = false;
        submit(shutdown, HF_VERB_DRAIN, HF_INSTANCE_NONE);
        return;
    }
    shutdown->undo.drained = shutdown->drain_saved = true;
    shutdown->undo.after = state_of(shutdown)->index;
    save_undo(shutdown);
}

/* An instance that an administrator took offline during the write must stay offline. */
static void drop_superseded(struct shutdown *shutdown)
{
    const struct hf_state *state = state_of(shutdown);
    uint16_t i = shutdown->stop_saved;
    if (i != HF_INSTANCE_NONE && !state->instances[i].wanted) {
        shutdown->stop_saved = HF_INSTANCE_NONE;
        hf_shutdown_undo_drop(&shutdown->undo, state->spec.instances[i].name);
        save_undo(shutdown);
    }
}

/* The core automatically stops a replica on a drained node, unless commits need it. */
static bool may_still_leave(const struct shutdown *shutdown, uint16_t i)
{
    const struct hf_state *state = state_of(shutdown);
    if (!hf_is_member(state, i))
        return hf_core_next(shutdown->host->core, i) != HF_NODE_NONE &&
               shutdown->stalled_s < MOVES_S;
    bool released =
        hf_is_replica_member(state, i) && state->instances[i].copy.stand == HF_STAND_OUT;
    return shutdown->stalled_s < (released ? ARRIVES_S : MOVES_S);
}

/* Takes an instance offline if no other node can run it, and sets it online again once the stop is
 * decided, so that the first eligible node starts it. Returns true while that is in progress. */
static bool stop_if_stranded(struct shutdown *shutdown, uint16_t i)
{
    const struct hf_state *state = state_of(shutdown);
    const struct hf_instance_state *now = &state->instances[i];
    const char *name = state->spec.instances[i].name;
    bool recorded = hf_shutdown_undo_has(&shutdown->undo, name);
    bool leaves = now->owner != self_of(shutdown) || now->goal == HF_GOAL_STOP;
    if (recorded && !now->wanted) {
        if (leaves)
            submit(shutdown, HF_VERB_ONLINE, i);
        return true;
    }
    if (recorded && leaves && !shutdown->unsafe) {
        hf_shutdown_undo_drop(&shutdown->undo, name);
        save_undo(shutdown);
    }
    if (leaves || !now->wanted)
        return false;
    if (may_still_leave(shutdown, i) || is_left_behind(shutdown, i))
        return false;
    if (recorded) {
        shutdown->stop_saved = HF_INSTANCE_NONE;
        submit(shutdown, HF_VERB_OFFLINE, i);
        return true;
    }
    hf_log_warning("%s: stopping the instance because no other node can take over", name);
    hf_shutdown_undo_add(&shutdown->undo, name);
    shutdown->stop_saved = i;
    save_undo(shutdown);
    return true;
}

static bool stop_stranded(struct shutdown *shutdown)
{
    const struct hf_state *state = state_of(shutdown);
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (state->spec.instances[i].name[0] && stop_if_stranded(shutdown, i))
            return true;
    return false;
}

/* Whether an instance is still here or, with `arrives`, is still starting on its new node. */
static bool is_moving(const struct shutdown *shutdown, bool arrives)
{
    const struct hf_state *state = state_of(shutdown);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_state *now = &state->instances[i];
        bool owned = shutdown->owned[i / 64] >> (i % 64) & 1;
        /* A switchover needs this daemon to report the old primary's final position. */
        const struct hf_instance_state *next =
            &state->instances[hf_copy_is_replicated(state, i) ? hf_copy_leader(state, i) : i];
        bool starts = (next->owner != HF_NODE_NONE && next->phase != HF_ONLINE) ||
                      (hf_is_member(state, i) && next->copy.turn != HF_TURN_NONE);
        if ((now->owner == self_of(shutdown) && !is_left_behind(shutdown, i)) ||
            (arrives && owned && starts))
            return true;
    }
    return false;
}

/* Finds a node that runs instances and needs this host's vote. A node that is also shutting down
 * always counts, so that it does not depend on how soon a witness votes. */
static uint8_t who_needs_vote(const struct shutdown *shutdown)
{
    const struct hf_state *state = state_of(shutdown);
    struct hf_status_input input;
    hf_modules_describe(shutdown->host, &input);
    bool enough = input.view.votes > input.view.expected / 2 + 1;
    uint8_t found = HF_NODE_NONE;
    for (uint16_t i = 0; i < state->instance_end && shutdown->host_stops; i++) {
        uint8_t owner = state->instances[i].owner;
        if (owner == HF_NODE_NONE || !state->nodes[owner].up)
            continue;
        found = enough ? HF_NODE_NONE : owner;
        if (hf_report_stops(shutdown->host, owner))
            return owner;
    }
    return found;
}

/* When all hosts shut down together, the last one needs quorum to stop its instances cleanly. */
static bool vote_is_needed(struct shutdown *shutdown)
{
    uint8_t node = who_needs_vote(shutdown);
    if (node == HF_NODE_NONE ||
        (!hf_report_stops(shutdown->host, node) && shutdown->idle_s >= VOTE_S))
        return false;
    if (!shutdown->waits_logged)
        hf_log("delaying shutdown: without this node, %s could lose quorum before its instances "
               "have stopped cleanly",
               hf_name_node(&state_of(shutdown)->spec, node));
    shutdown->waits_logged = true;
    return true;
}

static bool is_member(const struct shutdown *shutdown)
{
    return hf_core_condition(shutdown->host->core) == HF_CORE_MEMBER;
}

static bool is_finished(struct shutdown *shutdown)
{
    enum held here = held(shutdown);
    if (here != HELD_NOTHING)
        return (here == HELD_UNCLEAN && shutdown->unclean_s >= UNCLEAN_S) ||
               HF_PLANTED(EXIT_BEFORE_HANDOVER);
    if (!is_member(shutdown))
        return shutdown->away_s >= AWAY_S;
    return !is_moving(shutdown, shutdown->idle_s < ARRIVES_S) && !vote_is_needed(shutdown);
}

/* No decision stops a member in failsafe mode, or a replica that is left behind. */
static void stop_remaining(struct shutdown *shutdown)
{
    for (uint16_t i = 0; i < state_of(shutdown)->instance_end && !shutdown->core_told; i++) {
        struct hf_local_view view;
        hf_core_local_view(shutdown->host->core, i, &view);
        shutdown->core_told = is_left_behind(shutdown, i)
                                  ? shutdown->host_stops || view.phase != HF_ONLINE
                                  : view.failsafe && shutdown->away_s > MOVES_S;
        if (shutdown->core_told)
            hf_host_submit(shutdown->host, &(struct hf_event){.type = HF_EVENT_SHUTDOWN});
    }
}

static void hand_over(struct shutdown *shutdown)
{
    bool member = is_member(shutdown);
    if (shutdown->seconds >= LIMIT_S || shutdown->idle_s >= IDLE_S) {
        exit_now(shutdown);
        return;
    }
    drop_superseded(shutdown);
    stop_remaining(shutdown);
    bool writing =
        shutdown->writes && shutdown->writing_s < WRITE_S && !HF_PLANTED(DRAIN_BEFORE_SAVED);
    if (member && (shutdown->busy || shutdown->refused || writing))
        return;
    /* A node that is joining or was removed cannot be drained. */
    bool idle = held(shutdown) == HELD_NOTHING && !is_moving(shutdown, false);
    if (member && !state_of(shutdown)->nodes[self_of(shutdown)].drained &&
        !(idle && shutdown->ever_refused))
        drain(shutdown);
    else if ((!member || !stop_stranded(shutdown)) && is_finished(shutdown))
        exit_after_alerts(shutdown);
}

static void undo_shutdown(struct shutdown *shutdown)
{
    const struct hf_state *state = state_of(shutdown);
    struct hf_shutdown_undo *undo = &shutdown->undo;
    if (shutdown->busy || shutdown->refused || !is_member(shutdown))
        return;
    /* A quarantined node stays drained, because resuming would also end the quarantine. */
    const struct hf_node_state *node = &state->nodes[self_of(shutdown)];
    enum hf_drainer drainer = node->drained && !node->quarantined
                                  ? hf_shutdown_drainer(shutdown->host, undo)
                                  : HF_DRAINER_OTHER;
    if (drainer != HF_DRAINER_OTHER) {
        if (drainer == HF_DRAINER_SHUTDOWN || shutdown->member_s >= AUDIT_S)
            submit(shutdown, HF_VERB_RESUME, HF_INSTANCE_NONE);
        return;
    }
    if (!undo->drained && !undo->stopped_count)
        return;
    undo->drained = false;
    while (undo->stopped_count) {
        uint16_t i = hf_spec_find_instance(&state->spec, undo->stopped[0]);
        if (i != HF_INSTANCE_NONE && !state->instances[i].wanted) {
            submit(shutdown, HF_VERB_ONLINE, i);
            return;
        }
        hf_shutdown_undo_drop(undo, undo->stopped[0]);
    }
    save_undo(shutdown);
}

static void advance(void *user)
{
    struct shutdown *shutdown = user;
    if (shutdown->host->stopping)
        return;
    if (shutdown->active)
        hand_over(shutdown);
    else
        undo_shutdown(shutdown);
}

static void schedule(struct hf_host *host)
{
    struct shutdown *shutdown = HF_STATE(host, shutdown);
    if (host->stopping)
        return;
    if (shutdown->active || shutdown->undo.drained || shutdown->undo.stopped_count ||
        state_of(shutdown)->nodes[self_of(shutdown)].drained)
        hf_host_timer(host, advance, shutdown, 0);
}

/* Progress starts the time limits again, including that of systemd (I20). */
static void note_progress(struct shutdown *shutdown)
{
    const struct hf_state *state = state_of(shutdown);
    uint64_t total_ms = 0;
    bool advances = false;
    for (uint16_t i = 0; i < state->instance_end && is_member(shutdown); i++) {
        if (state->instances[i].owner != self_of(shutdown))
            continue;
        uint32_t ms = hf_core_stop_waits_ms(shutdown->host->core, i);
        advances |= ms == 0;
        total_ms += ms == HF_STOP_NOT_COMING ? 0 : ms;
    }
    if (total_ms && (!shutdown->least_wait_ms || total_ms < shutdown->least_wait_ms)) {
        shutdown->least_wait_ms = total_ms;
        advances = true;
    }
    if (advances && !HF_PLANTED(SLOW_STOP_ABORTED)) {
        shutdown->seconds = 0;
        (void)hf_systemd_extend(UNIT_S);
    }
}

static void tick(struct hf_host *host)
{
    struct shutdown *shutdown = HF_STATE(host, shutdown);
    shutdown->refused = false;
    shutdown->member_s = is_member(shutdown) ? shutdown->member_s + 1 : 0;
    /* A handover checks again in hand_over, because an instance might have started meanwhile. */
    if (shutdown->exiting && !shutdown->active && !host->stopping)
        exit_after_alerts(shutdown);
    if (shutdown->active) {
        enum held here = held(shutdown);
        bool moves = false;
        for (uint16_t i = 0; i < state_of(shutdown)->instance_end; i++)
            moves |= state_of(shutdown)->instances[i].owner == self_of(shutdown) &&
                     (state_of(shutdown)->instances[i].goal == HF_GOAL_STOP ||
                      (shutdown->seconds < PREPARE_S && hf_core_stop_is_coming(host->core, i)));
        shutdown->seconds++;
        note_progress(shutdown);
        shutdown->writing_s = shutdown->writes ? shutdown->writing_s + 1 : 0;
        shutdown->stalled_s = moves ? 0 : shutdown->stalled_s + 1;
        shutdown->away_s = is_member(shutdown) ? 0 : shutdown->away_s + 1;
        shutdown->unclean_s = here == HELD_UNCLEAN ? shutdown->unclean_s + 1 : 0;
        shutdown->idle_s = here == HELD_NOTHING ? shutdown->idle_s + 1 : 0;
    }
    schedule(shutdown->host);
}

static void members_changed(struct hf_host *host)
{
    struct shutdown *shutdown = HF_STATE(host, shutdown);
    shutdown->member_s = 0;
}

/* ---- Signals ---- */

static void begin(struct shutdown *shutdown, const char *what)
{
    const struct hf_state *state = state_of(shutdown);
    for (uint16_t i = 0; i < state->instance_end; i++)
        if (state->instances[i].owner == self_of(shutdown))
            shutdown->owned[i / 64] |= UINT64_C(1) << (i % 64);
    (void)snprintf(shutdown->undo.what, sizeof(shutdown->undo.what), "%s", what);
    explain(shutdown, "for"); /* with "the ..." this encodes HF_FINDING_NODE_SHUTDOWN */
    shutdown->active = true;
    shutdown->host_stops = strcmp(what, HF_SHUTDOWN_DAEMON_ONLY) != 0;
    hf_log("received a stop request; moving instances to other nodes %s", shutdown->by);
    hf_restart_check_stop(shutdown->host);
    hf_report_stop(shutdown->host);
    hf_unit_order_ends(true);
    schedule(shutdown->host);
}

static void jobs_listed(void *user, int status, const char *output)
{
    struct shutdown *shutdown = user;
    const char *what = "";
    if (status != 0 && status != 127) /* 127: the host has no systemd */
        hf_log_warning(
            "cannot determine from systemd whether this is a stop or a restart; instances will "
            "not be moved");
    if (status == 0 && hf_shutdown_kind(output, &what) == HF_SHUTDOWN_STOP)
        begin(shutdown, what);
    else
        exit_after_alerts(shutdown);
}

/* A second signal ends the daemon immediately. */
static void terminate(struct hf_host *host)
{
    struct shutdown *shutdown = HF_STATE(host, shutdown);
    static const char *const jobs[] = {"systemctl", "list-jobs", "--no-legend", "--no-pager", NULL};
    if (shutdown->signalled || shutdown->host->leaving) {
        exit_now(shutdown);
        return;
    }
    shutdown->signalled = true;
    struct hf_task_options options = {
        .argv = jobs, .timeout_ms = ASK_MS, .done = jobs_listed, .user = shutdown};
    hf_host_run(host, &shutdown->systemctl, &options);
}

static int open_module(struct hf_host *host)
{
    struct shutdown *shutdown = HF_STATE(host, shutdown);
    shutdown->stop_saved = HF_INSTANCE_NONE;
    (void)snprintf(shutdown->path, sizeof(shutdown->path), "%s/stopped", host->state_dir);
    int rc = hf_shutdown_undo_read(shutdown->path, &shutdown->undo);
    if (rc == -EINVAL)
        hf_log_warning("cannot read %s; if this node is drained, run: holdfast resume %s",
                       shutdown->path, host->node.name);
    explain(shutdown, "after");
    hf_unit_order_ends(false);
    return 0;
}

const struct hf_module hf_shutdown_module = {
    .size = sizeof(struct shutdown),
    .open = open_module,
    .tick = tick,
    .terminate = terminate,
    .stepped = schedule,
    .members = members_changed,
};
