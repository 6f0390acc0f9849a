/*
 * outage.c - how long an instance was not served, by history.
 *
 * Happy path: one takeover made good for it, and its own time is the answer. Otherwise one that
 * failed, or nobody who could begin one, came before it: then it counts from the first loss. While
 * people want it to be offline nobody waits for it. Where its beginning is not known (late.c) none
 * is stated: it would be too short.
 */
#include "daemon/words/group.h"
#include "daemon/words/history.h"
#include "daemon/words/json.h"
#include "daemon/words/promotion.h"

struct past {
    uint64_t lost_ms, wanted_ms; /* wall clock; wanted_ms 0 = it was all the time */
    uint64_t undated_ms;         /* the newest decision on a stop whose time is not known */
    struct hf_reason cause;      /* of the first interruption */
    bool undated;
    unsigned starts;
    bool offline;         /* people wanted that, until wanted_ms */
    bool gave_up, served; /* served: before that */
};

static bool is_start(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_ASSIGN || record->type == HF_CHANGE_RESTART;
}

/* One record before the one that was looked at last. Returns false where the outage began. */
static bool look_back(const struct hf_history_record *record, struct past *past)
{
    bool phase = record->type == HF_CHANGE_PHASE;
    bool online = phase && record->phase == HF_ONLINE;
    bool wanted = record->type == HF_CHANGE_WANTED;
    if (record->type == HF_CHANGE_COPY && record->phase == HF_COPY_PROMOTE && past->starts) {
        past->undated = true; /* how long it was down as a copy says nothing of its clients */
        past->undated_ms = record->wall_ms;
        return false;
    }
    if (record->type == HF_CHANGE_COPY && record->phase == HF_COPY_ADOPT) {
        past->served = false; /* older records in this slot can be those of a removed instance */
        return false;
    }
    bool offline = wanted && record->reason.code == HF_REASON_REQUESTED_OFFLINE;
    if (offline && past->wanted_ms)
        past->lost_ms = past->wanted_ms;
    /* The oldest record counts: history may have lost that of a stop long ago. */
    past->offline = offline || (wanted && record->reason.code == HF_REASON_REQUESTED_ONLINE);
    past->served = online || offline;
    if (past->served)
        return false;
    if (wanted)
        past->wanted_ms = record->wall_ms;
    past->starts += is_start(record);
    past->gave_up |= phase && (record->phase == HF_STRANDED ||
                               record->reason.code == HF_REASON_TOO_MANY_FAILOVERS);
    /* The start that follows counts from itself. */
    past->gave_up |=
        record->type == HF_CHANGE_CLEARED && record->reason.code == HF_REASON_NODE_LOST;
    if (phase || is_start(record) || record->type == HF_CHANGE_GOAL_STOP ||
        record->type == HF_CHANGE_CLEARED) {
        past->lost_ms = record->wall_ms;
        if (!hf_reason_was_down(record->reason.code))
            past->cause = record->reason;
    }
    return true;
}

uint64_t hf_detection_ms(const struct hf_state *state, const struct hf_reason *cause)
{
    if (cause->code == HF_REASON_NODE_LOST)
        return hf_spec_detection_ms(&state->spec.cluster);
    bool timed =
        cause->code == HF_REASON_HEARTBEAT_STOPPED || cause->code == HF_REASON_ENGINE_SILENT;
    return timed ? cause->number : 0;
}

static uint64_t past_detection_ms(const struct hf_state *state,
                                  const struct hf_history_record *online,
                                  const struct hf_reason *cause)
{
    return cause->code == HF_REASON_NODE_LOST && online->detection_ms
               ? online->detection_ms
               : hf_detection_ms(state, cause);
}

/* In failsafe mode, a primary serves after the loss of its node until its replicas lose contact. */
static bool outlived_node(const struct hf_state *state, const struct hf_promotion *promotion,
                          uint64_t noticed_ms)
{
    const struct hf_history_record *record;
    for (uint64_t age = state->history_count - promotion->record;
         (record = hf_history_at(state, age)) != NULL; age++) {
        if (record->node == promotion->from &&
            (record->type == HF_CHANGE_NODE_LOST || record->type == HF_CHANGE_NODE_UP))
            return hf_is_member(state, promotion->former) && record->type == HF_CHANGE_NODE_LOST &&
                   record->wall_ms < noticed_ms;
    }
    return false;
}

/* Whether the replica turned out, on its first connection after promotion n, to need a repair. */
static bool could_not_follow(const struct hf_state *state, uint64_t n, uint16_t replica,
                             uint64_t online_ms)
{
    while (++n < state->history_count) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        if (record->wall_ms > online_ms + HF_STALL_MS)
            break;
        if (record->type != HF_CHANGE_COPY ||
            hf_group_of(state, record->instance) != hf_group_of(state, replica))
            continue;
        if (record->phase == HF_COPY_VACATE || record->phase == HF_COPY_GIVE_WAY)
            break;
        if (record->instance == replica && record->reason.code != HF_REASON_REQUESTED_ANEW &&
            (record->phase == HF_COPY_COMPARE || record->phase == HF_COPY_REWIND ||
             record->phase == HF_COPY_ANEW || record->phase == HF_COPY_SET_ASIDE ||
             record->phase == HF_COPY_KEEP))
            return true;
    }
    return false;
}

/* How many required replicas a promotion left unsynchronized. History does not show when a
 * never-promoted replica has caught up, so such a replica counts as ready. */
static unsigned replicas_missing(const struct hf_state *state, uint64_t n,
                                 const struct hf_history_record *online)
{
    const struct hf_history_record *promoted = &state->history[n % HF_HISTORY_MAX];
    uint16_t members[HF_MEMBERS_MAX];
    unsigned ready = (unsigned)__builtin_popcount((uint8_t)promoted->number), voters = 0;
    if (!hf_is_member(state, promoted->instance))
        return 0;
    for (unsigned k = 1, count = hf_copy_members(state, promoted->instance, members); k < count;
         k++) {
        ready -=
            promoted->number >> k & 1 && could_not_follow(state, n, members[k], online->wall_ms);
        voters += members[k] != promoted->instance && hf_copy_may_vote(state, members[k]);
        ready += hf_copy_may_be_awaited(state, members[k]) && !hf_copy_may_vote(state, members[k]);
    }
    unsigned required =
        online->detection_ms ? online->required : state->spec.instances[members[0]].copies.required;
    return required > ready && required - ready <= voters ? required - ready : 0;
}

/* How long after `online` the last of the replicas that promotion n left synchronized caught up. */
static uint64_t late_replica_ms(const struct hf_state *state, uint64_t n,
                                const struct hf_history_record *online)
{
    uint64_t late_ms = 0;
    while (++n < state->history_count) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        if (record->type != HF_CHANGE_COPY ||
            hf_group_of(state, record->instance) != hf_group_of(state, online->instance))
            continue;
        if (record->phase == HF_COPY_VACATE || record->phase == HF_COPY_GIVE_WAY)
            break;
        if (record->phase == HF_COPY_FOLLOWED && record->wall_ms > online->wall_ms)
            late_ms = record->wall_ms - online->wall_ms;
    }
    return late_ms;
}

/* A new primary commits once its required replicas have caught up, or one is taken offline. */
static void add_commit_wait(const struct hf_state *state, uint64_t n,
                            const struct hf_history_record *online, struct hf_outage *outage)
{
    unsigned missing = replicas_missing(state, n, online);
    uint64_t late_ms = outage->ms ? late_replica_ms(state, n, online) : 0;
    while (missing && ++n < state->history_count) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        bool replication = record->type == HF_CHANGE_COPY;
        if (record->type == HF_CHANGE_CONFIG) /* it may have lowered replicas.required */
            missing = 0;
        else if (hf_group_of(state, record->instance) != hf_group_of(state, online->instance))
            continue;
        if (replication && (record->phase == HF_COPY_VACATE || record->phase == HF_COPY_GIVE_WAY))
            break;
        missing -=
            (replication && record->phase == HF_COPY_STAND && record->number == HF_STAND_SAFE) ||
            (record->type == HF_CHANGE_WANTED &&
             record->reason.code == HF_REASON_REQUESTED_OFFLINE);
        if (!missing && outage->ms && record->wall_ms > online->wall_ms)
            outage->blocked_ms = record->wall_ms - online->wall_ms;
    }
    outage->blocked = missing != 0;
    outage->blocked_ms = late_ms > outage->blocked_ms ? late_ms : outage->blocked_ms;
    outage->ms += outage->blocked_ms;
}

/* The record counts from the former primary's last takeover, which may be an earlier, completed one
 * or the last of several failed ones. */
static struct hf_outage promotion_outage(const struct hf_state *state, uint64_t n,
                                         const struct hf_promotion *promotion)
{
    const struct hf_history_record *online = &state->history[n % HF_HISTORY_MAX];
    struct hf_outage outage = {.undated = promotion->undated};
    uint64_t noticed_ms = online->wall_ms - online->number;
    if (noticed_ms <= promotion->served_ms || noticed_ms > promotion->lost_ms)
        noticed_ms = promotion->lost_ms;
    if (!outage.undated && online->wall_ms > noticed_ms) {
        bool failsafe = promotion->cause.code != HF_REASON_PRIMARY_STALLED &&
                        outlived_node(state, promotion, noticed_ms);
        if (!promotion->planned)
            outage.detect_ms =
                failsafe ? HF_CONTACT_MS : past_detection_ms(state, online, &promotion->cause);
        outage.ms = outage.detect_ms + online->wall_ms - noticed_ms;
    }
    add_commit_wait(state, promotion->record, online, &outage);
    return outage;
}

struct hf_outage hf_history_outage(const struct hf_state *state, uint64_t n)
{
    const struct hf_history_record *online = &state->history[n % HF_HISTORY_MAX];
    uint64_t oldest =
        state->history_count > HF_HISTORY_MAX ? state->history_count - HF_HISTORY_MAX : 0;
    struct past past = {.lost_ms = online->wall_ms, .served = oldest > 0};
    bool more = online->number > 0;
    struct hf_promotion promotion;
    if (more && hf_promotion_before(state, online->instance, n, &promotion))
        return promotion_outage(state, n, &promotion);
    while (more && n-- > oldest) {
        const struct hf_history_record *record = &state->history[n % HF_HISTORY_MAX];
        if (record->instance != online->instance)
            continue;
        more = look_back(record, &past);
        if (!past.undated && hf_history_undated(state, n)) {
            past.undated = true;
            past.undated_ms = record->wall_ms;
        }
    }
    uint64_t since_ms = online->wall_ms > past.lost_ms ? online->wall_ms - past.lost_ms : 0;
    struct hf_outage outage = {.ms = online->number,
                               .failed = past.served && (past.gave_up || past.starts > 1)};
    if (outage.failed && since_ms > outage.ms)
        outage.ms = since_ms;
    if (past.offline && past.wanted_ms && past.wanted_ms < online->wall_ms) {
        uint64_t waited_ms = online->wall_ms - past.wanted_ms;
        outage.wanted_ms = past.wanted_ms;
        outage.ms = waited_ms < outage.ms ? waited_ms : outage.ms;
    }
    outage.undated = past.undated && past.undated_ms >= outage.wanted_ms;
    if (outage.undated)
        outage.ms = 0;
    /* An early failover reports its cause after the assignment. */
    const struct hf_takeover *takeover =
        online->instance < HF_INSTANCES_MAX ? &state->instances[online->instance].takeover : NULL;
    if (takeover && !outage.failed && takeover->cause.code == HF_REASON_HEARTBEAT_STOPPED &&
        takeover->online_ms - takeover->noticed_ms == online->number)
        past.cause = takeover->cause;
    if (outage.ms && !outage.wanted_ms)
        outage.detect_ms = past_detection_ms(state, online, &past.cause);
    outage.ms += outage.detect_ms;
    return outage;
}

struct hf_outage hf_last_outage(const struct hf_state *state, uint16_t instance)
{
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    for (uint64_t n = state->history_count; n > state->history_count - kept; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        if (record->instance == instance && record->type == HF_CHANGE_PHASE &&
            record->phase == HF_ONLINE && record->number)
            return hf_history_outage(state, n - 1);
    }
    return (struct hf_outage){0};
}

static bool is_online(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_PHASE && record->phase == HF_ONLINE;
}

static bool is_takeover(const struct hf_history_record *record)
{
    return record->type == HF_CHANGE_ASSIGN && record->node != record->node2 &&
           !hf_reason_planned(record->reason.code) && !hf_reason_was_down(record->reason.code);
}

/* What people have asked for since is the newer reason. */
const struct hf_history_record *hf_history_failed_takeover(const struct hf_state *state,
                                                           uint16_t instance)
{
    const struct hf_history_record *first = NULL;
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    bool newest = state->instances[instance].phase == HF_ONLINE, failed = false,
         first_failed = false;
    for (uint64_t n = state->history_count; n > state->history_count - kept; n--) {
        const struct hf_history_record *record = &state->history[(n - 1) % HF_HISTORY_MAX];
        if (record->instance != instance || (record->type != HF_CHANGE_PHASE &&
                                             record->type != HF_CHANGE_WANTED && !is_start(record)))
            continue;
        if (is_online(record) && !newest)
            return first_failed && is_takeover(first) ? first : NULL;
        if (record->type == HF_CHANGE_WANTED)
            return NULL;
        newest = false;
        failed |= record->type == HF_CHANGE_PHASE && record->phase == HF_FAILED;
        if (is_start(record)) {
            first = record;
            first_failed = failed;
            failed = false;
        }
    }
    return NULL;
}
