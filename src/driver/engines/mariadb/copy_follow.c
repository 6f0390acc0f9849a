/*
 * copy_follow.c - the stream of a replica: it keeps replication running, and reports its state.
 *
 * Normal sequence: each poll reads the replica's status, and then votes in an election, prepares a
 * switchover, or checks that the replica follows the primary.
 * Failure modes: a thread has stopped, or the login is refused -> replication is restarted. The
 * primary refuses the replica's position -> its log is gone, or the replica has diverged.
 */
#include "driver/engines/mariadb/copy_follow.h"

#include <string.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_drain.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/engines/server/replication/observer.h"

#define READERS_MS 100u
#define PURGE_MS 10000u
#define CATCH_UP_LOOK_MS 50U

/* The first digit shows whether the replica still has the settings that keep its acknowledged
 * commits durable and in order. The second digit shows the catch-up mode. */
static const char in_order[] =
    "SELECT CONCAT((@@sync_relay_log = 1 OR " HF_MARIADB_CATCHES_UP ") AND @@sync_binlog = 1 AND "
    "@@innodb_flush_log_at_trx_commit = 1 AND" HF_SQL(
        "@@slave_parallel_threads <= 1",
        "@@replica_preserve_commit_order") ", " HF_MARIADB_CATCHES_UP ")";

/* A loss ends when the replica has received a position that was sampled after it. */
static void note_loss(struct follow *f, bool again, uint64_t now_ms)
{
    if (!again && (f->lost_ms || !hf_mariadb_has_file(&f->request->engine, HF_MARIADB_LOST)))
        return;
    f->lost_ms = now_ms;
    f->sampled_ms = f->asked_ms = 0;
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
    hf_follow_confirm_proof(f, 0);
    bool begun = f->dialect->begin(&f->own, f->request, NULL, &verdict);
    if (!begun && (verdict || !f->reply.copies.apply_fails))
        (void)say(f, 0, f->own.text);
    f->again_ms = hf_monotonic_ms() + (hf_gate_applies(&f->request->copy) ? LOOK_MS : AGAIN_MS);
    f->sampled_ms = 0;
    f->admitted = false;
    f->logins_left = 0;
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

static uint64_t judge_replay(struct follow *f, uint64_t now_ms)
{
    if (f->skipped)
        return HF_SAID_SKIPPED | hf_follow_describe_drift(f, now_ms);
    if (f->failed_ms && now_ms >= f->failed_ms + REPAIR_MS)
        return HF_SAID_NO_REPLAY | hf_follow_describe_drift(f, now_ms);
    return f->lost_ms && now_ms >= f->lost_ms + REPAIR_MS
               ? say(f, HF_SAID_NO_REPLAY, HF_MARIADB_LOST_TEXT)
               : 0;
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

/* The refusal of a donor or of a former primary says nothing about this primary. */
static bool is_refused(const struct follow *f, const struct hf_replica *replica)
{
    return hf_follow_is_refused(replica) && strcmp(replica->source, f->request->copy.source) == 0;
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
        (void)hf_follow_read_signals(f);
    if ((stopped || (f->barred && f->admitted)) && !is_refused(f, replica) && !f->unlogged &&
        now_ms >= f->again_ms)
        return restart(f);
    if (runs && f->reply.copies.streams && f->catches_up)
        hf_follow_end_catch_up(f, replica);
    if (!runs || !f->reply.copies.streams || now_ms < f->began_ms + TELL_MS)
        return 0;
    if (!f->source && now_ms >= f->login_ms) {
        MYSQL *source;
        f->login_ms = now_ms + AGAIN_MS;
        if (hf_mariadb_source_open(f->request, BRIEF_S, BRIEF_S, &source, &error) ==
            HF_SOURCE_ADMITS)
            hf_follow_set_source(f, source);
        else
            mysql_close(source);
    }
    hf_follow_acknowledge(f, replica);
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
    if (is_refused(f, &replica) || f->unlogged)
        return hf_follow_judge_refusal(f, replica.receive_text);
    hf_follow_note_drift(f, &replica, now_ms);
    if (copies->streams && streamed)
        hf_unmanaged_clear(f->request);
    uint64_t verdict = 0;
    if (copies->streams && (!streamed || replica.filtered || now_ms >= f->login_ms ||
                            hf_follow_needs_check(f, now_ms)))
        verdict = hf_follow_check_source(f, now_ms);
    else if (copies->apply_fails && !replica.applies)
        hf_cut(f->reply.text, sizeof(f->reply.text), HF_APPLIER_TEXT, replica.apply_text);
    else if (!copies->streams && replica.receive_text[0])
        (void)say(f, 0, replica.receive_text);
    bool due = replica.receives && f->source && (!streamed || now_ms >= f->lineage_ms);
    if (due && !verdict)
        verdict = hf_follow_check_history(f);
    if (verdict)
        return verdict;
    if (replica.receives || f->skipped || replica.errant) /* otherwise the primary may be lost */
        hf_follow_offer_log(f, runs && !f->skipped && !f->lost_ms && !replica.errant);
    if (f->barred && f->source && f->sampled_ms)
        (void)hf_follow_read_signals(f);
    bool level = hf_follow_measure_lag(f, &replica, now_ms);
    copies->lacks_log = f->sampled_ms && now_ms >= f->asked_ms + TELL_MS;
    if (f->source || !streamed)
        f->informed_ms = now_ms;
    if (runs)
        hf_follow_reconnect(f, &replica);
    if (runs && copies->streams) {
        hf_follow_choose_mode(f, &replica, level, now_ms);
        hf_follow_acknowledge(f, &replica);
    }
    verdict = !runs && now_ms >= f->again_ms ? repair(f, &replica, right) : 0;
    if (verdict)
        return verdict;
    if (copies->streams && now_ms >= f->purge_ms) {
        hf_mariadb_repair_logs(f->request);
        (void)hf_mariadb_purge(f->request, hf_mariadb_logs_are_needed(f->request, f->source));
        f->purge_ms = now_ms + PURGE_MS;
    }
    return judge_replay(f, now_ms);
}

static uint64_t confirm_verdict(struct follow *f, uint64_t verdict, hf_driver_reply_fn send,
                                void *user)
{
    if (verdict)
        hf_follow_offer_log(f, false);
    if (verdict & (HF_SAID_LOG_GONE | HF_SAID_FORKED | HF_SAID_AHEAD) &&
        verdict != HF_SAID_UNMANAGED)
        verdict = hf_follow_check_skipped_rows(f, verdict);
    return verdict == HF_SAID_LOG_GONE && hf_follow_use_donor(f, send, user) ? 0 : verdict;
}

struct reporter {
    const struct hf_driver_reply *last;
    hf_driver_reply_fn send;
    void *user;
};

/* A new connection discards the relay log, so `restart` blocks until the replica has applied it. */
static void report_drain(void *user, const struct hf_advance *advance)
{
    const struct reporter *to = user;
    struct hf_driver_reply reply = *to->last;
    char amount[96];
    if (reply.copies.apply_fails && !advance->done)
        return;
    hf_advance_share_text(advance, amount, sizeof(amount));
    hf_cut(reply.text, sizeof(reply.text), "applying the relay log before it connects: %s", amount);
    reply.copies.streams = reply.copies.source_serves = false;
    reply.copies.said &= ~HF_SAID_OF_DRIFT; /* the error may have been fixed */
    if (hf_left_ms(hf_advance_due_ms(advance, HF_STALL_MS)))
        reply.copies.said |= HF_SAID_APPLYING;
    (void)to->send(to->user, &reply);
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
    struct reporter reporter = {&f.reply, send, user};
    if (!request->copy.detach) {
        hf_mariadb_report_progress(request, &progress);
        hf_drain_listen(report_drain, &reporter);
    }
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
        if (!(said & ~(HF_SAID_SKIPPED | HF_SAID_DETACHED | HF_SAID_APPLYING | HF_SAID_OF_DRIFT)))
            f.reply.copies.said = confirm_verdict(&f, one_round(&f, now_ms), send, user);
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
    hf_drain_listen(NULL, NULL);
    (void)hf_child_stop(&progress);
    json_decref(f.drift.set_aside);
    mysql_close(f.source);
    hf_mariadb_close(&f.own);
}
