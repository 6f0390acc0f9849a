/*
 * local_health.c - is what runs here well?
 *
 * Three streams look at an instance that is online: the key watch (is the disk ours and does it
 * answer), the probe (does the engine answer, can it spare a connection, do the administrator's
 * checks pass) and the disk check (can it be written). Each level of health counts more of what
 * they say than the one below; hf_counts_from is the table.
 *
 * What is no answer, and what is a bad answer, is a failure only after the whole of health.timeout;
 * an error of the disk, or a file system that refuses writes, is one at once. Slow is not dead: a
 * silence in which the engine advances is no silence, up to SLOW_TIMEOUTS times the timeout.
 */
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/actions.h"
#include "core/heartbeat.h"
#include "core/inside.h"
#include "core/local.h"
#include "core/local_companion.h"
#include "core/local_health.h"
#include "core/maintenance.h"
#include "core/replication/blame.h"
#include "core/replication/local.h"
#include "core/times.h"

/* A key watch that is silent so long has lost its disk: an array may take 10 s to change its
 * controller, and the node some more to log in again. */
#define KEY_SILENCE_MS (HF_PLANTED(CONTROLLER_IS_LOSS) ? 10000u : 15000u)
#define SLOW_TIMEOUTS 10u   /* so many timeouts progress excuses an engine's silence */
#define KEY_ANSWER_MS 1000U /* a key watch that is running answers within this time */
#define WRITE_HANGS_MS 5000u
#define PAUSE_MS (HF_TILT_GAP_MS + 1u)
#define NEVER 6u

/* The least level at which it is a failure. */
static unsigned counts_from(uint8_t status)
{
    switch ((enum hf_step_status)status) {
    case HF_STEP_ENGINE_EXIT:
        return 1;
    case HF_STEP_NO_ANSWER:
        return 2;
    case HF_STEP_DISK_IO:
    case HF_STEP_DISK_MISSING:
    case HF_STEP_DISK_FULL:
    case HF_STEP_READ_ONLY:
    case HF_STEP_UNWELL:
        return 3;
    case HF_STEP_EXHAUSTED:
        return 4;
    case HF_STEP_CHECK_FAILED:
        return 5;
    case HF_STEP_OK:
    case HF_STEP_TIMEOUT:
    case HF_STEP_NO_RESERVATIONS:
    case HF_STEP_NEWER:
    case HF_STEP_FOREIGN:
    case HF_STEP_KEY_LOST:
    case HF_STEP_FS_WRONG:
    case HF_STEP_FS_CORRUPT:
    case HF_STEP_BUSY:
    case HF_STEP_ADDRESS:
    case HF_STEP_ENGINE_STUCK:
    case HF_STEP_FAILED:
    case HF_STEP_SLOW:
    case HF_STEP_OFF_ALREADY:
    case HF_STEP_STILL_ON:
    case HF_STEP_FABRIC:
    case HF_STEP_TAKEN:
    case HF_STEP_DATA_OLDER:
    case HF_STEP_STATUSES:
        break;
    }
    return NEVER;
}

static bool counts(const struct hf_core *core, uint16_t i, uint8_t status)
{
    return HF_PLANTED(LEVELS_COUNT_ALL)
               ? counts_from(status) < NEVER
               : core->state.spec.instances[i].health.level >= counts_from(status);
}

/* Whether a synchronized member, which has its own disk, could replace this primary. */
static bool has_successor(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    if (!hf_copy_is_replicated(state, i) || state->instances[i].copy.role != HF_COPY_PRIMARY)
        return false;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const struct hf_instance_state *other = &state->instances[members[k]];
        if (other->copy.stand == HF_STAND_SAFE && other->phase == HF_ONLINE)
            return true;
    }
    return false;
}

/* A full disk goes along in every move. A new start may free some of it: what is left of broken
 * queries is removed. When that was the last thing done about it, it is better left to serve what
 * it can. */
static bool acting_helps(const struct hf_core *core, uint16_t i, uint8_t status)
{
    const struct hf_instance_state *state = &core->state.instances[i];
    const struct hf_failure_spec *failure = &core->state.spec.instances[i].failure;
    if (status != HF_STEP_DISK_FULL || HF_PLANTED(FULL_DISK_RESTARTED) ||
        (has_successor(&core->state, i) && !HF_PLANTED(FULL_PRIMARY_KEPT)))
        return true;
    return state->takeover.cause.code != HF_REASON_DISK_FULL &&
           hf_count_within(state->restarts, state->restart_count, core->wall_ms,
                           failure->restart_period_ms) < failure->restarts;
}

static void note(const struct hf_core *core, struct hf_symptom *sick,
                 const struct hf_event_step *step)
{
    HF_ASSERT(step->status != HF_STEP_OK);
    if (!sick->status)
        sick->since_ms = core->now_ms;
    sick->status = step->status;
    hf_keep_text(sick->text, step->text);
}

/* Whether it has failed of it now; if not yet, it is looked at again in time. */
static bool failed_of(struct hf_core *core, uint16_t i, const struct hf_symptom *sick)
{
    uint64_t at = sick->since_ms + core->state.spec.instances[i].health.timeout_ms;
    HF_ASSERT(core->local[i].phase == HF_ONLINE);
    if (!sick->status || !acting_helps(core, i, sick->status))
        return false;
    if (core->now_ms < at) {
        hf_wake_at(core, at);
        return false;
    }
    hf_local_fail(core, i, sick->status, sick->text);
    return true;
}

static bool silent(struct hf_core *core, uint16_t i, uint8_t status, uint64_t at, const char *text)
{
    if (!counts(core, i, status))
        return false;
    if (core->now_ms < at) {
        /* The earlier timer reveals a pause of this node that ends just after the deadline. */
        hf_wake_at(core, core->now_ms + PAUSE_MS < at ? at - PAUSE_MS : at);
        return false;
    }
    hf_local_fail(core, i, status, text);
    HF_ASSERT(core->local[i].phase == HF_FAILED); /* whoever asked is done with it */
    return true;
}

/* After a pause of the daemon, an answer may only be unread, so the key watch gets time to answer
 * again. The delay is limited, because a daemon that is always late must still report a loss. */
static uint64_t after_pause(const struct hf_core *core, uint64_t at)
{
    uint64_t wanted = core->late_ms + KEY_ANSWER_MS, limit = at + HF_TILT_GAP_MS + KEY_ANSWER_MS;
    if (wanted <= at || HF_PLANTED(PAUSE_IS_NO_PATH))
        return at;
    return wanted < limit || HF_PLANTED(PAUSES_HIDE_NO_PATH) ? wanted : limit;
}

/* The disk does not answer. Whether that is the disk or this node's path to it only another node
 * can know: whoever is next in line acts on it when the disk answers there (early.c). */
static void watch_path(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint32_t silence_ms = core->state.spec.cluster.disk_silence_ms;
    uint64_t at = local->key_ok_ms + silence_ms;
    bool watched =
        silence_ms && core->state.spec.instances[i].disk_count && counts(core, i, HF_STEP_DISK_IO);
    if (watched && !local->no_path)
        at = after_pause(core, at);
    bool no_path = watched && core->now_ms >= at;
    /* The earlier timer reveals a pause that ends just after the deadline. */
    uint64_t lead_ms = watched ? 2 * HF_LATE_MS : 0;
    if (core->now_ms < at)
        hf_wake_at(core, core->now_ms + lead_ms < at ? at - lead_ms : at);
    local->report |= no_path != local->no_path;
    local->no_path = no_path;
}

/* NFS has no key watch to notice a loss first. If the test write is late too, its timeout decides,
 * because a restart in place would hang. */
static bool waits_for_nfs(const struct hf_core *core, uint16_t i)
{
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    return core->local[i].disk_id && hf_spec_uses_nfs(spec) &&
           core->now_ms > core->local[i].write_ok_ms + spec->health.timeout_ms / 2 &&
           !HF_PLANTED(HUNG_NFS_RESTARTED);
}

/* A write begins at most a third of this time after the last, so it has hung for HF_STALL_MS. */
static uint32_t write_timeout_ms(struct hf_core *core, uint16_t i)
{
    const struct hf_cluster_spec *cluster = &core->state.spec.cluster;
    uint32_t usual_ms = core->state.spec.instances[i].health.timeout_ms;
    uint32_t stall_ms =
        (HF_STALL_MS + (cluster->patience_stated ? cluster->patience_ms : 0U)) * 3 / 2;
    return stall_ms < usual_ms && hf_blame_needs_test_writes(core, i) ? stall_ms : usual_ms;
}

/* A check whose write is late is not restarted, so that the time keeps counting. */
static uint32_t adapt_disk_check(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint32_t wanted_ms = write_timeout_ms(core, i);
    if (local->disk_id && wanted_ms != local->write_timeout_ms && !local->disk_sick.status &&
        core->now_ms <= local->write_ok_ms + local->write_timeout_ms / 3) {
        hf_emit_cancel(core, &local->disk_id);
        hf_local_watch(core, i);
    }
    return wanted_ms > local->write_timeout_ms ? wanted_ms : local->write_timeout_ms;
}

void hf_local_health(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    uint32_t timeout_ms = spec->health.timeout_ms;
    HF_ASSERT(local->phase == HF_ONLINE);
    if (local->watched_version != core->state.config_version) {
        hf_local_unwatch(core, i);
        hf_local_watch(core, i);
        if (local->copy.role != HF_COPY_NONE) /* its own streams */
            hf_wake_at(core, core->now_ms);
    }
    hf_heartbeat_run(core, i);
    if (hf_local_unsupervised(core, i))
        return;
    watch_path(core, i);
    if (!waits_for_nfs(core, i) &&
        silent(core, i, HF_STEP_NO_ANSWER, local->probe_ok_ms + timeout_ms,
               local->engine_sick.text)) {
        if (local->recovers_ms) /* the recovery has stalled */
            local->event_wall_ms -= local->probe_ok_ms - local->recovers_ms;
        return;
    }
    if (spec->disk_count && silent(core, i, HF_STEP_DISK_IO, local->key_ok_ms + KEY_SILENCE_MS,
                                   "the disk is not responding")) {
        local->event_wall_ms -= KEY_SILENCE_MS;
        return;
    }
    timeout_ms = adapt_disk_check(core, i);
    if (local->disk_id && silent(core, i, HF_STEP_DISK_IO, local->write_ok_ms + timeout_ms,
                                 "a test write to the disk timed out")) {
        local->event_wall_ms -= timeout_ms - timeout_ms / 6; /* halfway between two test writes */
        return;
    }
    if (!failed_of(core, i, &local->engine_sick))
        (void)failed_of(core, i, &local->disk_sick);
}

void hf_local_watch(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    const struct hf_instance_spec *spec = &core->state.spec.instances[i];
    HF_ASSERT(local->inspected);
    if (!local->watch_id && spec->disk_count) {
        local->watch_id =
            hf_emit_step(core, HF_STEP_KEY_WATCH, i, 0, core->state.spec.cluster.key_watch_ms);
        local->key_ok_ms = core->now_ms;
    }
    if (local->phase != HF_ONLINE)
        return;
    local->watched_version = core->state.config_version;
    if (!local->probe_id) {
        local->probe_id = hf_emit_step(core, HF_STEP_PROBE, i, 0, spec->health.timeout_ms / 3);
        local->probe_ok_ms = core->now_ms;
        local->slow_since_ms = local->unanswered_ms = local->recovers_ms = 0;
        memset(&local->engine_sick, 0, sizeof(local->engine_sick));
    }
    if (!local->disk_id && hf_spec_has_data(spec) && counts(core, i, HF_STEP_DISK_IO)) {
        local->write_timeout_ms = write_timeout_ms(core, i);
        local->disk_id = hf_emit_step(core, HF_STEP_DISK_CHECK, i, 0, local->write_timeout_ms / 3);
        local->write_ok_ms = core->now_ms;
        memset(&local->disk_sick, 0, sizeof(local->disk_sick));
    }
    HF_ASSERT(local->probe_id &&
              (local->watch_id || !spec->disk_count)); /* or nobody would notice */
}

/* It has failed, or is to stop: only whether the disk is ours is still of interest. */
void hf_local_unwatch(struct hf_core *core, uint16_t i)
{
    hf_emit_cancel(core, &core->local[i].probe_id);
    hf_emit_cancel(core, &core->local[i].disk_id);
    hf_emit_cancel(core, &core->local[i].stamp.id);
    hf_local_companions_leave(core, i);
    hf_local_copy_unwatch(core, i);
    hf_heartbeat_end(core, i);
    core->local[i].no_path = false;
}

/* Silent, and yet at work. Not for ever: what admits nobody new may still serve those it has. */
static void seen_slow(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint64_t patience_ms =
        (uint64_t)SLOW_TIMEOUTS * core->state.spec.instances[i].health.timeout_ms;
    if (HF_PLANTED(PROGRESS_IGNORED))
        return;
    if (!local->slow_since_ms)
        local->slow_since_ms = core->now_ms;
    if (core->now_ms < local->slow_since_ms + patience_ms)
        local->probe_ok_ms = core->now_ms;
}

void hf_local_probed(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    bool sick = step->status == HF_STEP_EXHAUSTED || step->status == HF_STEP_CHECK_FAILED ||
                step->status == HF_STEP_UNWELL;
    HF_ASSERT(local->phase == HF_ONLINE); /* its probe ends before it leaves that */
    if (!step->more)
        local->probe_id = 0;
    if (step->status == HF_STEP_SLOW)
        seen_slow(core, i);
    /* Of an engine without a main process only the probe knows that it has ended. */
    if (step->status == HF_STEP_ENGINE_EXIT && counts(core, i, step->status))
        hf_local_fail(core, i, step->status, step->text);
    if (step->status == HF_STEP_NO_ANSWER && !local->engine_sick.status)
        hf_keep_text(local->engine_sick.text, step->text); /* for when it has lasted long enough */
    uint64_t since_ms = local->unanswered_ms ? local->unanswered_ms : core->now_ms;
    if (step->status != HF_STEP_OK && !sick) {
        local->unanswered_ms = since_ms;
        return;
    }
    /* A recovery that makes progress is healthy, but the server serves nobody. */
    bool recovers = step->recovers && !HF_PLANTED(RECOVERY_IS_NO_OUTAGE);
    local->probe_ok_ms = core->now_ms;
    local->slow_since_ms = 0;
    local->unanswered_ms = local->recovers_ms = recovers ? since_ms : 0;
    if (sick && counts(core, i, step->status))
        note(core, &local->engine_sick, step);
    else
        memset(&local->engine_sick, 0, sizeof(local->engine_sick));
}

/* Replicas without a session cannot see a full disk either. The primary then fails at the first
 * test write that finds it full after HF_STALL_MS, and that time is part of the outage. */
static void judge_full_disk(struct hf_core *core, uint16_t i)
{
    struct hf_local *local = &core->local[i];
    uint32_t usual_ms = core->state.spec.instances[i].health.timeout_ms;
    uint32_t write_ms = write_timeout_ms(core, i);
    uint64_t full_ms = core->now_ms - local->disk_sick.since_ms;
    if (write_ms == usual_ms || full_ms < write_ms * 2 / 3 || HF_PLANTED(UNOBSERVED_DISK_FILLS) ||
        !acting_helps(core, i, HF_STEP_DISK_FULL))
        return;
    hf_local_fail(core, i, HF_STEP_DISK_FULL, local->disk_sick.text);
    if (local->phase == HF_FAILED && !HF_PLANTED(FULL_DISK_IS_NO_OUTAGE))
        local->event_wall_ms -= full_ms < usual_ms ? full_ms : usual_ms;
}

void hf_local_written(struct hf_core *core, uint16_t i, const struct hf_event_step *step)
{
    struct hf_local *local = &core->local[i];
    HF_ASSERT(local->phase == HF_ONLINE); /* the same */
    if (!step->more)
        local->disk_id = 0;
    if (step->status == HF_STEP_OK || step->status == HF_STEP_SLOW ||
        step->status == HF_STEP_DISK_FULL)
        local->write_ok_ms = core->now_ms;
    if (step->status == HF_STEP_OK)
        memset(&local->disk_sick, 0, sizeof(local->disk_sick));
    if (!counts(core, i, step->status))
        return;
    if (step->status != HF_STEP_DISK_FULL) {
        hf_local_fail(core, i, step->status, step->text);
        return;
    }
    note(core, &local->disk_sick, step);
    judge_full_disk(core, i);
}

bool hf_local_disk_hangs(const struct hf_core *core, uint16_t i)
{
    const struct hf_local *local = &core->local[i];
    uint64_t due_ms = local->write_ok_ms + local->write_timeout_ms / 3;
    return local->disk_id && core->now_ms > due_ms + WRITE_HANGS_MS;
}

/* The node stood still: silence of that time says nothing. */
void hf_local_tilted(struct hf_core *core)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_local *local = &core->local[i];
        local->key_ok_ms = local->probe_ok_ms = local->write_ok_ms = core->now_ms;
        local->copy.source_ok_ms = core->now_ms;
        local->engine_sick.since_ms = local->disk_sick.since_ms = core->now_ms;
        if (local->slow_since_ms)
            local->slow_since_ms = core->now_ms;
        if (local->asked_ms && !local->inspected)
            local->patient_ms = core->now_ms;
    }
}
