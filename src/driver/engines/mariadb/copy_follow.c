/*
 * copy_follow.c - the stream of a copy: it is made to follow, and says if it cannot.
 *
 * Happy path: its server finds a source that has moved by itself. Failure modes: a thread of it has
 * ended, or its login is refused -> it begins again. Its source will not send from where it is ->
 * the log is gone, or it has what its source has not.
 */
#include <stdlib.h>
#include <string.h>

#include <mysqld_error.h>

#include "base/clock.h"
#include "base/copy_differences.h"
#include "base/cut.h"
#include "base/json.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_applier.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mariadb/copy_receipt.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/engines/server/replication/observer.h"
#include "driver/ship/ship.h"

#define LOOK_MS 250u
#define TELL_MS 1000u
#define AGAIN_MS 2000u
#define READERS_MS 100u
#define BRIEF_S 1u
#define REPAIR_MS 5000u /* replication is restarted twice before an apply error counts */
#define PURGE_MS 10000u
#define CATCH_UP_LOOK_MS 50U
#define BEHIND_MS 500U    /* a replica that needs longer to receive a sample is behind */
#define BLIND_MS 5000U    /* without a session on the primary, the catch-up mode ends after that */
#define SETTLE_MS 5000U   /* for the small backlog that arises until commits wait */
#define RESPITE_MS 30000U /* limits the reconnections of an overloaded asynchronous replica */
#define TOO_OLD "slave state is too old"

/* The first digit shows whether the replica still has the settings that keep its acknowledged
 * commits durable and in order. The second digit shows the catch-up mode. */
static const char in_order[] =
    "SELECT CONCAT((@@sync_relay_log = 1 OR " HF_MARIADB_CATCHES_UP ") AND @@sync_binlog = 1 AND "
    "@@innodb_flush_log_at_trx_commit = 1 AND" HF_SQL(
        "@@slave_parallel_threads <= 1",
        "@@replica_preserve_commit_order") ", " HF_MARIADB_CATCHES_UP ")";

struct follow {
    const struct hf_driver_request *request;
    const struct hf_mariadb_dialect *dialect;
    struct hf_mariadb own;
    struct hf_driver_reply reply;
    uint64_t again_ms, purge_ms, login_ms, events_ms, readers_ms, drift_ms;
    const char *skipped; /* hf_drift_warning */
    uint64_t began_ms;
    uint64_t failed_ms;  /* since then an error has kept it from applying anything; 0 = none */
    uint64_t lost_ms;    /* since then it is known to have lost relay log; 0 = it has not */
    uint64_t lineage_ms; /* of the next comparison while it streams */
    struct hf_mariadb_upkeep account;
    struct hf_apply_timer timer;
    struct hf_advance replay;
    MYSQL *source;          /* NULL = not connected */
    struct hf_gtids sample; /* the primary's position at sampled_ms */
    uint64_t sampled_ms;    /* wall clock; 0 = no sample is waiting to be received */
    uint64_t asked_ms;      /* monotonic time of the latest sample; 0 = take the next one now */
    unsigned misses;        /* polls at which the replica had not received that sample */
    bool catches_up;        /* see copy_catchup.c */
    uint64_t caught_up_ms;  /* when that mode last ended */
    uint64_t informed_ms;   /* the replica last had a session on the primary, or did not stream */
    struct hf_mariadb_receipt receipt;
    struct hf_applier_vote vote;
    bool barred, admitted;     /* it uses the common login; its own is unlocked (copy_gate.h) */
    uint64_t token, confirmed; /* of the primary's proof: at that sample; in the lock "has" */
    bool unlogged;             /* MariaDB: hf_mariadb_is_incomparable */
    char events[32];           /* checksum of the events and their status */
};

/* One number stands for all that a source refuses; these words of it are not translated. */
static bool is_refused(const struct hf_replica *replica)
{
    const char *text = replica->receive_text;
    return replica->receive_error == ER_MASTER_FATAL_ERROR_READING_BINLOG && !replica->receives &&
           (strstr(text, TOO_OLD) || strstr(text, "not in the master's binlog") ||
            strstr(text, "is missing the GTID"));
}

static uint64_t say(struct follow *f, uint64_t verdict, const char *text)
{
    hf_cut(f->reply.text, sizeof(f->reply.text), "%s", text);
    return verdict;
}

static uint64_t check_history(struct follow *f)
{
    struct hf_error error;
    f->lineage_ms = hf_monotonic_ms() + TELL_MS;
    uint64_t verdict = f->dialect->check(&f->own, f->request, f->source, &error);
    return verdict ? say(f, verdict, error.text) : 0;
}

static void set_source(struct follow *f, MYSQL *source)
{
    mysql_close(f->source);
    f->source = source;
    f->confirmed = f->token = 0;
}

/* The core may erase the replica after a verdict, so the logs are compared first. */
static uint64_t confirm(struct follow *f, const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    struct hf_error error;
    hf_strbuf_init(&state);
    if (!hf_mariadb_fetch_state(f->request, &state, &error))
        return say(f, 0, error.text);
    enum hf_lineage lineage = hf_mariadb_compare_lineage(f->request, NULL, &error);
    if (lineage == HF_LINEAGE_UNKNOWN || lineage == HF_LINEAGE_RESET)
        return say(f, lineage == HF_LINEAGE_RESET ? HF_SAID_FOREIGN : 0, error.text);
    enum hf_mariadb_history history = hf_mariadb_compare_history(f->request, state.data, &error);
    /* A primary that has lost transactions may have reused their GTIDs since it refused. */
    if (history == HF_BINLOG_CONTAINED)
        return say(f, strstr(text, TOO_OLD) ? HF_SAID_LOG_GONE : HF_SAID_AHEAD, text);
    bool retains = history == HF_BINLOG_UNMANAGED || lineage == HF_LINEAGE_INCOMPLETE;
    return say(f, retains ? HF_SAID_UNMANAGED : HF_SAID_FORKED, error.text);
}

/* The replica may have rows that the primary has skipped, whatever else keeps it from following. */
static uint64_t check_skipped_rows(struct follow *f, uint64_t verdict)
{
    struct hf_error error;
    MYSQL *source = NULL;
    bool differs =
        hf_mariadb_source_open(f->request, BRIEF_S, BRIEF_S, &source, &error) == HF_SOURCE_ADMITS &&
        hf_drift_differs(&f->own, f->request, source);
    mysql_close(source);
    return differs ? say(f, HF_SAID_UNMANAGED, HF_DRIFT_PRIMARY_SKIPPED) : verdict;
}

static uint64_t check_source(struct follow *f, uint64_t now_ms)
{
    struct hf_error error;
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    MYSQL *source;
    hf_strbuf_init(&names);
    f->login_ms = now_ms + HF_COPY_LOGIN_MS;
    f->reply.text[0] = '\0';
    enum hf_source_said said =
        hf_mariadb_source_open(f->request, BRIEF_S, BRIEF_S, &source, &error);
    if (said == HF_SOURCE_ADMITS && hf_drift_differs(&f->own, f->request, source)) {
        mysql_close(source);
        (void)hf_mariadb_replica_stop(&f->own, f->request, "");
        return say(f, HF_SAID_UNMANAGED, HF_DRIFT_PRIMARY_SKIPPED);
    }
    if (said == HF_SOURCE_ADMITS) {
        hf_mariadb_events_sync(&f->own, f->request, source);
        hf_mariadb_config_compare(&f->own, f->request, source, &names);
        /* This ends the session if the replica's node fails. */
        (void)mysql_query(source, "SET wait_timeout = 60");
        set_source(f, source);
    } else {
        mysql_close(source);
        f->login_ms = said == HF_SOURCE_SILENT ? now_ms + AGAIN_MS : f->login_ms;
    }
    if (said == HF_SOURCE_REFUSES)
        hf_cut(f->reply.text, sizeof(f->reply.text), HF_COPY_LOCKED_OUT "%s", error.text);
    else if (f->skipped)
        (void)say(f, 0, f->skipped);
    else if (names.length)
        hf_cut(f->reply.text, sizeof(f->reply.text), HF_COPY_DIFFERENCES "%s", names.data);
    return 0;
}

/* Returns the token of the primary's proof, or 0. */
static uint64_t read_signals(struct follow *f)
{
    const struct hf_driver_copy *copy = &f->request->copy;
    if (!hf_gate_applies(copy))
        return 0;
    json_auto_t *locks = hf_mariadb_source_pairs(
        f->source, hf_ship_path("SELECT 'admit', IS_USED_LOCK('%s') UNION ALL "
                                "SELECT 'token', IS_USED_LOCK(" HF_GATE_PROVED ")",
                                hf_gate_name(copy, copy->self, "admit").text)
                       .text);
    f->admitted = json_object_get(locks, "admit") != NULL;
    return strtoull(hf_json_text(locks, "token"), NULL, 10);
}

/* Holds the lock "has" with that token, or with none for 0. */
static void confirm_proof(struct follow *f, uint64_t token)
{
    struct hf_gate_name name = hf_gate_name(&f->request->copy, f->request->copy.self, "has");
    if (!f->source || token == f->confirmed)
        return;
    struct hf_ship_path sql = hf_ship_path(
        "DO RELEASE_LOCK('%s_%llu'), %d AND GET_LOCK('%s_%llu', 0)", name.text,
        (unsigned long long)f->confirmed, token != 0, name.text, (unsigned long long)token);
    f->confirmed = mysql_query(f->source, sql.text) == 0 ? token : 0;
}

static void sample_source(struct follow *f, uint64_t now_ms)
{
    uint64_t wall_ms = hf_wall_ms();
    f->token = read_signals(f); /* first, so that the position includes the proof */
    json_auto_t *answer = hf_mariadb_source_pairs(f->source, "SELECT 'at'," HF_SQL_POSITION);
    const char *position = json_string_value(json_object_get(answer, "at"));
    f->asked_ms = hf_monotonic_ms();
    f->misses = 0;
    f->sample.count = 0;
    if (position && hf_gtids_add(&f->sample, position)) {
        f->sampled_ms = wall_ms;
        return;
    }
    set_source(f, NULL);
    f->login_ms = now_ms + AGAIN_MS;
}

/* heard_ms bounds the loss of a forced promotion. Seconds_Behind_Master cannot supply it, because
 * it is 0 whenever the relay log is applied, however much the replica has yet to receive.
 * Returns true when the replica has received a sample promptly. */
static bool measure_lag(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    if (!f->reply.copies.streams)
        f->sampled_ms = 0;
    else if (f->source && !f->sampled_ms && (f->catches_up || now_ms >= f->asked_ms + TELL_MS))
        sample_source(f, now_ms);
    if (!f->sampled_ms || !hf_gtids_cover(&replica->received, &f->sample)) {
        f->misses++;
        return false;
    }
    f->reply.copies.heard_ms = f->sampled_ms;
    confirm_proof(f, f->catches_up ? 0 : f->token);
    f->sampled_ms = 0;
    if (f->lost_ms && hf_copy_data_remove(f->request, HF_MARIADB_LOST) == 0)
        f->lost_ms = f->login_ms = 0; /* the next check of the primary renews the text */
    return f->misses <= 1 || now_ms < f->asked_ms + BEHIND_MS;
}

/* A loss ends when the replica has received a position that was sampled after it. */
static void note_loss(struct follow *f, bool again, uint64_t now_ms)
{
    if (!again && (f->lost_ms || !hf_mariadb_has_file(&f->request->engine, HF_MARIADB_LOST)))
        return;
    f->lost_ms = now_ms;
    f->sampled_ms = f->asked_ms = 0;
}

static bool events_changed(struct follow *f, uint64_t now_ms)
{
    static const char checksum[] = "SELECT SUM(CRC32(CONCAT(" HF_SQL(
        "db, name, status, modified))) FROM mysql.event",
        "event_schema, event_name, status, last_altered))) FROM information_schema.events");
    if (now_ms < f->events_ms)
        return false;
    f->events_ms = now_ms + TELL_MS;
    if (!hf_mariadb_do(&f->own, f->request, checksum, now_ms + AGAIN_MS) ||
        !strcmp(f->events, f->own.value))
        return false;
    hf_cut(f->events, sizeof(f->events), "%s", f->own.value);
    return true;
}

static bool waits_for_lock(struct follow *f, uint64_t now_ms)
{
    static const char query[] = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE" HF_SQL(
        "COMMAND IN ('Slave_SQL', 'Slave_worker')",
        "USER = 'system user'") "AND STATE LIKE 'Waiting for% lock%'";
    return hf_mariadb_do(&f->own, f->request, query, now_ms + AGAIN_MS) && f->own.value[0] != '0';
}

static void note_progress(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    struct hf_driver_copies *copies = &f->reply.copies;
    hf_applier_note(replica, copies);
    if (copies->applied != hf_gtids_position(&replica->applied))
        f->failed_ms = 0;
    if (!f->failed_ms && !replica->applies && replica->apply_text[0])
        f->failed_ms = now_ms;
    copies->transactions = hf_gtids_sum(&replica->applied);
    copies->applied = hf_gtids_position(&replica->applied);
    uint64_t received = hf_gtids_position(&replica->received);
    copies->received = received > copies->applied ? received : copies->applied;
    copies->apply_lag_ms = hf_apply_lag_ms(&f->timer, received, copies->applied, now_ms);
    copies->readers_block =
        !hf_gtids_cover(&replica->applied, &replica->received) && waits_for_lock(f, now_ms);
    hf_mariadb_measure_backlog(&f->own, f->request, &f->replay, copies);
}

/* The SQL thread's state does not show a wait for a row lock, so lag counts as well. */
static void hurry(struct follow *f, uint64_t now_ms)
{
    const struct hf_driver_copies *copies = &f->reply.copies;
    if (now_ms < f->readers_ms || (!copies->readers_block && copies->apply_lag_ms < TELL_MS))
        return;
    hf_mariadb_end_readers(&f->own, f->request);
    f->readers_ms = now_ms + READERS_MS;
}

static uint64_t detach(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    struct hf_driver_copies *copies = &f->reply.copies;
    copies->streams = copies->source_serves = false;
    if (!copies->said)
        f->vote.position = 0;
    if (!hf_applier_vote(&f->own, f->request, replica, &f->vote))
        return say(f, replica->reset || f->lost_ms || f->skipped ? HF_SAID_NO_REPLAY : 0,
                   f->own.text);
    copies->position = f->vote.position;
    note_loss(f, false, now_ms);
    if (f->lost_ms)
        return say(f, HF_SAID_NO_REPLAY, HF_MARIADB_LOST_TEXT);
    uint64_t said = hf_applier_said(f->request, &f->vote);
    if (said & HF_SAID_APPLYING && now_ms >= f->readers_ms) {
        if (f->readers_ms)
            hf_mariadb_end_readers(&f->own, f->request);
        f->readers_ms = now_ms + TELL_MS;
    }
    if (f->skipped && !(said & HF_SAID_NO_REPLAY))
        return say(f, HF_SAID_DETACHED | HF_SAID_SKIPPED, f->skipped);
    return say(f, HF_SAID_DETACHED | said, f->vote.stuck_at ? f->vote.error.text : "");
}

/* With several replicas, commits can wait for this one as soon as a new primary is promoted. */
static uint64_t restart(struct follow *f)
{
    uint64_t verdict = 0;
    confirm_proof(f, 0);
    bool begun = f->dialect->begin(&f->own, f->request, &verdict);
    if (!begun && (verdict || !f->reply.copies.apply_fails))
        (void)say(f, 0, f->own.text);
    f->again_ms = hf_monotonic_ms() + (hf_gate_applies(&f->request->copy) ? LOOK_MS : AGAIN_MS);
    f->sampled_ms = 0;
    f->admitted = false;
    return verdict;
}

/* The same error can stop every replica, and commits would block without their receivers. */
static uint64_t repair(struct follow *f, const struct hf_replica *replica, bool receiver_is_right)
{
    if (hf_applier_give_up(f->request, replica))
        return say(f, HF_SAID_UNMANAGED, HF_DRIFT_CONFLICTS);
    if (!receiver_is_right || f->catches_up || !hf_applier_fails_alone(replica))
        return restart(f);
    f->again_ms = hf_monotonic_ms() + AGAIN_MS;
    (void)hf_mariadb_do(&f->own, f->request, "START" HF_SQL_REPLICA "SQL_THREAD", f->again_ms);
    return 0;
}

/* The primary needs a moment to record a reset, which would explain its refusal. */
static uint64_t judge_refusal(struct follow *f, const char *text)
{
    if (!f->unlogged)
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    return confirm(f, text);
}

static uint64_t judge_replay(struct follow *f, uint64_t now_ms)
{
    if (f->skipped)
        return HF_SAID_SKIPPED;
    if (f->failed_ms && now_ms >= f->failed_ms + REPAIR_MS)
        return HF_SAID_NO_REPLAY;
    return f->lost_ms && now_ms >= f->lost_ms + REPAIR_MS
               ? say(f, HF_SAID_NO_REPLAY, HF_MARIADB_LOST_TEXT)
               : 0;
}

static void acknowledge(struct follow *f, const struct hf_replica *replica)
{
    if (!f->catches_up && f->source)
        hf_mariadb_acknowledge(&f->receipt, f->request, replica, f->source);
}

static bool set_catch_up(struct follow *f, bool on)
{
    confirm_proof(f, 0);
    bool done = hf_mariadb_set_catch_up(&f->own, f->request, f->source, on);
    f->caught_up_ms = hf_monotonic_ms();
    f->catches_up = on || !done;
    if (!done)
        (void)say(f, 0, f->own.text);
    return done;
}

/* The server does not acknowledge what it received in that mode, so the driver does that next. */
static void end_catch_up(struct follow *f, const struct hf_replica *replica)
{
    if (!f->barred && set_catch_up(f, false))
        f->receipt = (struct hf_mariadb_receipt){.offset = replica->offset, .waited = true};
}

static bool has_backlog(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    if (!f->source || !f->sampled_ms || now_ms < f->asked_ms + BEHIND_MS ||
        now_ms < f->caught_up_ms + SETTLE_MS)
        return false;
    enum hf_backlog backlog = hf_mariadb_find_backlog(f->source, &replica->received, &f->sample);
    return backlog == HF_BACKLOG_BLOCKING ||
           (backlog == HF_BACKLOG_FOUND && now_ms >= f->caught_up_ms + RESPITE_MS);
}

static void choose_mode(struct follow *f, const struct hf_replica *replica, bool level,
                        uint64_t now_ms)
{
    if (f->catches_up && (level || now_ms >= f->informed_ms + BLIND_MS))
        end_catch_up(f, replica);
    else if (!f->catches_up && has_backlog(f, replica, now_ms))
        (void)set_catch_up(f, true);
}

/* A replica must not acknowledge with the common login, nor keep its own when it has no other. */
static bool has_right_login(const struct follow *f, const struct hf_replica *replica)
{
    const struct hf_driver_copy *copy = &f->request->copy;
    if (hf_mariadb_is_denied(replica->receive_error))
        return false;
    if (f->barred)
        return f->catches_up && !f->admitted;
    return hf_gate_applies(copy) ||
           strcmp(replica->login, hf_gate_name(copy, copy->self, HF_GATE_LOGIN).text) != 0;
}

static bool receives_as_requested(const struct follow *f, const struct hf_replica *replica)
{
    return !replica->delayed && !replica->filtered &&
           !strcmp(replica->source, f->request->copy.source) &&
           (replica->receives || replica->connects) && has_right_login(f, replica) &&
           !hf_mariadb_needs_other_port(f->request, replica) &&
           !hf_mariadb_tls_is_outdated(f->request, replica);
}

/* The previous stream may have ended between stopping and starting the receiver. */
static bool resume(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    return replica->applies && !replica->receive_error && has_right_login(f, replica) &&
           strcmp(replica->source, f->request->copy.source) == 0 &&
           hf_mariadb_do(&f->own, f->request, "START" HF_SQL_REPLICA "IO_THREAD",
                         now_ms + AGAIN_MS);
}

/* The primary stops only when no commit waits. A replica that has just restarted must connect for
 * that, and may have to repeat an acknowledgement. A normal switchover ends before that check. */
static uint64_t take_over(struct follow *f, const struct hf_replica *replica, bool runs,
                          uint64_t now_ms)
{
    struct hf_error error;
    hurry(f, now_ms);
    (void)say(f, 0, replica->apply_text);
    bool stopped = !replica->receives && !replica->connects && !resume(f, replica, now_ms);
    if (f->barred && f->source)
        (void)read_signals(f);
    if ((stopped || (f->barred && f->admitted)) && !is_refused(replica) && !f->unlogged &&
        now_ms >= f->again_ms)
        return restart(f);
    if (runs && f->reply.copies.streams && f->catches_up)
        end_catch_up(f, replica);
    if (!runs || !f->reply.copies.streams || now_ms < f->began_ms + TELL_MS)
        return 0;
    if (!f->source && now_ms >= f->login_ms) {
        MYSQL *source;
        f->login_ms = now_ms + AGAIN_MS;
        if (hf_mariadb_source_open(f->request, BRIEF_S, BRIEF_S, &source, &error) ==
            HF_SOURCE_ADMITS)
            set_source(f, source);
        else
            mysql_close(source);
    }
    acknowledge(f, replica);
    return 0;
}

/* Each election and switchover starts a new stream, and so a new check. */
static void note_skips(struct follow *f, const struct hf_replica *replica, bool streamed,
                       uint64_t now_ms)
{
    if (now_ms >= f->drift_ms) {
        hf_drift_check(&f->own, f->request);
        f->drift_ms = now_ms + AGAIN_MS;
    }
    if (streamed && !replica->applies && !replica->receives && !replica->connects &&
        !hf_gtids_cover(&replica->logged, &replica->applied))
        hf_drift_check_position(f->request, replica);
    const char *warning = hf_drift_warning(f->request);
    f->login_ms = warning == f->skipped ? f->login_ms : 0; /* that check renews the text */
    f->skipped = warning;
}

static uint64_t one_round(struct follow *f, uint64_t now_ms)
{
    struct hf_driver_copies *copies = &f->reply.copies;
    struct hf_replica replica;
    bool streamed = copies->streams, lost = false;
    copies->streams = copies->source_serves = false;
    bool answered = f->dialect->look(&f->own, f->request, &replica, &lost);
    hf_observer_note_poll(answered, now_ms);
    if (!answered)
        return say(f, 0, f->own.text);
    note_loss(f, lost, now_ms);
    note_skips(f, &replica, streamed, now_ms);
    if (!hf_mariadb_do(&f->own, f->request, in_order, now_ms + AGAIN_MS))
        return say(f, 0, f->own.text);
    f->catches_up = f->own.value[1] == '1';
    f->barred = hf_gate_bars(f->request, &replica);
    bool right = f->own.value[0] == '1' && receives_as_requested(f, &replica);
    bool runs = right && replica.applies;
    copies->streams = copies->source_serves = replica.receives && replica.applies;
    hf_observer_note_replica(replica.receives && !strcmp(replica.source, f->request->copy.source),
                             hf_gtids_position(&replica.received));
    note_progress(f, &replica, now_ms);
    if (f->request->copy.detach)
        return detach(f, &replica, now_ms);
    if (f->request->copy.switchover)
        return f->skipped ? say(f, HF_SAID_SKIPPED, f->skipped)
                          : take_over(f, &replica, runs, now_ms);
    if (is_refused(&replica) || f->unlogged)
        return judge_refusal(f, replica.receive_text);
    if (copies->streams && streamed)
        hf_unmanaged_clear(f->request);
    uint64_t verdict = 0;
    if (copies->streams &&
        (!streamed || replica.filtered || now_ms >= f->login_ms || events_changed(f, now_ms)))
        verdict = check_source(f, now_ms);
    else if (copies->apply_fails && !replica.applies)
        hf_cut(f->reply.text, sizeof(f->reply.text), HF_APPLIER_TEXT, replica.apply_text);
    else if (!copies->streams && replica.receive_text[0])
        (void)say(f, 0, replica.receive_text);
    bool due = replica.receives && f->source && (!streamed || now_ms >= f->lineage_ms);
    if (due && !verdict)
        verdict = check_history(f);
    if (verdict)
        return verdict;
    if (f->barred && f->source && f->sampled_ms)
        (void)read_signals(f);
    bool level = measure_lag(f, &replica, now_ms);
    if (f->source || !streamed)
        f->informed_ms = now_ms;
    if (runs && copies->streams) {
        choose_mode(f, &replica, level, now_ms);
        acknowledge(f, &replica);
    }
    verdict = !runs && now_ms >= f->again_ms ? repair(f, &replica, right) : 0;
    if (verdict)
        return verdict;
    if (copies->streams && now_ms >= f->purge_ms) {
        hf_mariadb_repair_logs(f->request);
        (void)hf_mariadb_purge(f->request, false);
        f->purge_ms = now_ms + PURGE_MS;
    }
    return judge_replay(f, now_ms);
}

void hf_mariadb_follow(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct follow f = {.request = request,
                       .dialect = hf_dialect(request),
                       .reply.more = true,
                       .began_ms = hf_monotonic_ms(),
                       .unlogged = hf_dialect(request) == &hf_mariadb_dialect &&
                                   hf_mariadb_is_incomparable(request)};
    uint64_t told_ms = 0;
    bool switchover = request->copy.switchover;
    enum hf_copy_found found = hf_copy_data_look(request);
    struct hf_child progress = {0};
    if (!request->copy.detach)
        hf_mariadb_report_progress(request, &progress);
    hf_mariadb_init(&f.own);
    /* The start that made it was cut short, and its server went on. */
    if (found == HF_FOUND_HALF)
        f.reply.copies.said = say(&f, HF_SAID_LOG_GONE, "the replica's initial copy is incomplete");
    /* Ending the sessions of a deposed primary would release its waiting commits. */
    if (request->copy.replicated && found == HF_FOUND_OWN)
        f.reply.copies.said = say(&f, HF_SAID_FORKED, "the server is running as a primary");
    for (bool heard = true; heard;) {
        uint64_t now_ms = hf_monotonic_ms(), applied = f.reply.copies.applied;
        uint64_t said = f.reply.copies.said;
        if (!(said & ~(HF_SAID_SKIPPED | HF_SAID_DETACHED | HF_SAID_APPLYING))) {
            uint64_t verdict = one_round(&f, now_ms);
            bool ends = verdict & (HF_SAID_LOG_GONE | HF_SAID_FORKED | HF_SAID_AHEAD) &&
                        verdict != HF_SAID_UNMANAGED;
            f.reply.copies.said = ends ? check_skipped_rows(&f, verdict) : verdict;
        }
        if (now_ms >= told_ms + TELL_MS || said != f.reply.copies.said ||
            (switchover && applied != f.reply.copies.applied)) {
            heard = send(user, &f.reply) >= 0;
            told_ms = now_ms;
            if (!switchover && !request->copy.detach)
                hf_mariadb_admit(&f.own, request, &f.account, &f.reply);
        }
        unsigned look_ms = f.catches_up && f.reply.copies.streams ? CATCH_UP_LOOK_MS : LOOK_MS;
        if (f.reply.copies.said & HF_SAID_APPLYING)
            look_ms = now_ms < f.began_ms + TELL_MS ? HF_APPLIER_LOOK_MS : CATCH_UP_LOOK_MS;
        hf_process_sleep(now_ms + (switchover ? HF_COPY_SWITCHOVER_LOOK_MS : look_ms));
    }
    (void)hf_child_stop(&progress);
    mysql_close(f.source);
    hf_mariadb_close(&f.own);
}
