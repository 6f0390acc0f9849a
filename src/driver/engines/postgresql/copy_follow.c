/*
 * copy_follow.c - the stream of a copy: does it follow, and if not, can it?
 *
 * Happy path: its server streams by itself, and finds a source that has moved. Failure modes: it
 * stands still while its source answers -> it gets a slot if it has none, and the source is asked
 * for the log from there: that is gone, or of another history, or it is another database
 * altogether. Its source has started anew, and ended its recovery before what this copy had got by
 * then -> it is ahead: only what is flushed is ever sent. Its login is tried now and then, as the
 * file has it by then.
 */
#include "driver/engines/postgresql/copy_follow.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/postgresql/replication/observer.h"
#include "driver/engines/server/pace.h"

#define ASK_MS 2000u
#define LOOK_MS 100u
#define TELL_MS 1000u
#define STILL_MS 2000u
#define READY_LAG_MS 3000U
#define SWITCHING_MS 10000U /* a leader looks often for this long after it last streamed */

/* A switchover between sites cannot be rolled back, so nothing may hold up replay. */
#define UNBLOCK_SQL                                                                                \
    "SELECT pg_wal_replay_resume(); " HF_END_READERS_SQL " AND " HF_REPLAY_WAIT_SQL " = 2"

#define MS(time) "coalesce((extract(epoch FROM " time ") * 1000)::bigint, 0)"

/* clang-format off */
static const char question[] =
    "PREPARE look AS SELECT concat_ws(' ', coalesce(w.pid, 0), "
    "coalesce(greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0', 0), "
    "coalesce(pg_last_wal_replay_lsn() - '0/0', 0), coalesce(received_tli, 0), "
    "coalesce(latest_end_lsn - '0/0', 0), "
    MS("least(last_msg_send_time, last_msg_receipt_time)") ", "
    MS("pg_last_xact_replay_timestamp()") ", txid_snapshot_xmax(txid_current_snapshot()), "
    "CASE WHEN pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn() THEN " HF_REPLAY_WAIT_SQL
    " ELSE 0 END) "
    "FROM (SELECT WHERE pg_is_in_recovery()) copy LEFT JOIN pg_stat_wal_receiver w "
    "ON status = 'streaming'";
/* clang-format on */

/* No row: it waits for its delay, and asks for no log before that is over. */
static const char timeline_question[] =
    "SELECT greatest(timeline_id, min_recovery_end_timeline) FROM pg_control_checkpoint(), "
    "pg_control_recovery() WHERE NOT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = "
    "'RecoveryApplyDelay')";

static bool ask(struct follow *f, const char *statement)
{
    enum hf_answer answer = hf_connection_ask(&f->main, statement, hf_monotonic_ms() + ASK_MS);
    if (answer == HF_ANSWER_YES)
        return true;
    f->reply.copies.streams &= answer != HF_ANSWER_NOT_YET; /* a hung server must get no readers */
    hf_connection_close(&f->main);
    return false;
}

void hf_follow_write_settings(struct follow *f)
{
    struct hf_error error;
    if (hf_postgresql_copies_write(f->request, NULL, &error) > 0)
        (void)hf_postgresql_signal(f->request, SIGHUP);
}

static bool connect_to(struct follow *f)
{
    struct hf_postgresql_control control;
    if (hf_postgresql_ask_control(&f->request->engine, &control) == 0)
        f->system = control.system;
    if (!hf_postgresql_own_session(f->request, &f->main, hf_monotonic_ms() + ASK_MS))
        return false;
    f->main.polls = true;
    hf_postgresql_unmark_rewind(f->request); /* if the daemon was restarted during the start */
    hf_postgresql_limits_tell(&f->main, f->raised, sizeof(f->raised));
    hf_site_date_data(f->request, &f->main, &f->reply.copies);
    return f->main.pg && ask(f, question);
}

void hf_follow_conclude(struct follow *f, uint64_t verdict, const char *text)
{
    f->verdict = verdict;
    if (verdict)
        hf_cut(f->reply.text, sizeof(f->reply.text), "%s", text);
}

/* While replay waits for more WAL, the unapplied rest is an incomplete record. */
static void measure_replay(struct follow *f, uint64_t now_ms)
{
    struct hf_driver_copies *copies = &f->reply.copies;
    bool level = f->facts[WAIT] == HF_WAIT_WAL || f->facts[REPLAYED] >= f->facts[RECEIVED];
    if (f->facts[REPLAYED] >= f->facts[RECEIVED] || copies->applied != f->facts[REPLAYED] ||
        f->facts[WAIT] == HF_WAIT_READERS || f->request->copy.delay_ms)
        f->replays_ms = now_ms;
    copies->applied = f->facts[REPLAYED];
    copies->unapplied = level ? 0 : f->facts[RECEIVED] - copies->applied;
    copies->apply_lag_ms =
        hf_apply_lag_ms(&f->timer, copies->applied + copies->unapplied, copies->applied, now_ms);
    copies->readers_block = f->facts[WAIT] == HF_WAIT_READERS;
    copies->backlog_ms =
        hf_apply_backlog_ms(&f->replay, copies->apply_lag_ms, copies->applied + copies->unapplied,
                            copies->applied, now_ms);
    if (copies->readers_block && copies->unapplied <= HF_COPY_BLOCKED_BYTES) {
        copies->backlog_ms = 0;
        f->replay = (struct hf_advance){0};
    }
    if (copies->readers_block && f->request->copy.switchover)
        (void)hf_postgresql_own_ask(&f->main, HF_END_READERS_SQL, now_ms + ASK_MS);
}

/* A replica that has diverged within one WAL file requests its old timeline again and again, with
 * the same receiver. */
static bool is_on_dead_timeline(const struct follow *f, uint64_t now_ms)
{
    return f->source_timeline > f->facts[TIMELINE] && now_ms >= f->received_ms + STILL_MS;
}

/* One that is turned away is there for a moment, too: it counts from the second look on. */
static bool look(struct follow *f, uint64_t now_ms)
{
    struct hf_driver_copies *copies = &f->reply.copies;
    uint64_t receiver = f->facts[RECEIVER], replayed = f->facts[REPLAYED];
    uint64_t received = f->facts[RECEIVED];
    if ((!f->main.pg && !connect_to(f)) || !ask(f, "EXECUTE look"))
        return false;
    if (!f->main.value[0])
        hf_follow_conclude(f, f->request->copy.replicated ? HF_SAID_FORKED : HF_SAID_UNMANAGED,
                           HF_PROMOTED_BY_HAND_TEXT);
    if (!hf_pace_numbers(f->main.value, f->facts, FACTS))
        return false;
    if (received != f->facts[RECEIVED])
        f->received_ms = now_ms;
    copies->streams = receiver && receiver == f->facts[RECEIVER] && !is_on_dead_timeline(f, now_ms);
    if (copies->streams || replayed != f->facts[REPLAYED] || !f->moved_ms)
        f->moved_ms = now_ms;
    if (f->receiver && f->receiver == f->facts[RECEIVER])
        f->got = f->facts[RECEIVED];
    measure_replay(f, now_ms);
    copies->position = f->facts[RECEIVED];
    copies->transactions = f->facts[XID];
    if (copies->applied_ms < f->facts[APPLIED_MS])
        copies->applied_ms = f->facts[APPLIED_MS];
    if (!copies->streams)
        return true;
    f->streamed_ms = now_ms;
    f->timeline = f->facts[TIMELINE];
    if (copies->source_position < f->facts[SOURCE_END])
        copies->source_position = f->facts[SOURCE_END];
    /* A keepalive message lowers SOURCE_END to the position that was sent. */
    if (f->facts[RECEIVED] >= copies->source_position &&
        (!f->request->copy.leads || f->verified == f->facts[RECEIVER]))
        copies->heard_ms = f->facts[HEARD_MS];
    return true;
}

static void compare_starts(struct follow *f)
{
    const struct hf_source *source = &f->source;
    char text[128];
    if (!source->began_whole)
        return;
    if (source->began != f->began && source->resumed && f->got > source->resumed) {
        (void)snprintf(text, sizeof(text),
                       "the replica has %" PRIu64 " bytes of WAL that the primary lost in a crash",
                       f->got - source->resumed);
        hf_follow_conclude(f, HF_SAID_AHEAD, text);
    }
    f->began = source->began;
    f->receiver = f->reply.copies.streams ? f->facts[RECEIVER] : 0;
    f->got = f->receiver ? f->facts[RECEIVED] : 0;
}

/* The core erases the replica after this verdict, including WAL that is not replayed yet. */
uint64_t hf_follow_confirm_log_gone(struct follow *f)
{
    struct hf_error error;
    struct hf_ship_path refusal = hf_ship_path("%s", f->source.text);
    if (hf_source_look(&f->source, UINT64_MAX) != HF_ANSWER_YES)
        return 0;
    int r = hf_postgresql_compare(&f->source, &error);
    if (r == -EAGAIN)
        return 0;
    uint64_t said =
        r == 0 ? HF_SAID_LOG_GONE
               : hf_unmanaged_verdict(f->request, &error) | hf_postgresql_fork_proof(&f->source);
    hf_cut(f->source.text, sizeof(f->source.text), "%s", r == 0 ? refusal.text : error.text);
    return said;
}

/* Returns 0 if the source does not answer, because a verdict without proof retains the data. */
static uint64_t with_proof(struct follow *f)
{
    struct hf_ship_path refusal = hf_ship_path("%s", f->source.text);
    if (!f->request->copy.standby && !f->request->copy.leads)
        return HF_SAID_FORKED;
    if (hf_source_look(&f->source, UINT64_MAX) != HF_ANSWER_YES)
        return 0;
    hf_cut(f->source.text, sizeof(f->source.text), "%s", refusal.text);
    return HF_SAID_FORKED | hf_postgresql_fork_proof(&f->source);
}

static bool is_out_of_wal(struct follow *f)
{
    uint64_t wait = 0;
    return ask(f, "SELECT " HF_REPLAY_WAIT_SQL) && hf_pace_numbers(f->main.value, &wait, 1) &&
           wait == HF_WAIT_WAL && hf_catch_up_has_failed(&f->catch_up, f->moved_ms);
}

/* A source that is a copy itself may only be behind. */
static void find_out(struct follow *f)
{
    uint64_t timeline;
    if (!hf_source_slot(&f->source, false) || !ask(f, timeline_question) ||
        !hf_pace_numbers(f->main.value, &timeline, 1))
        return;
    if (f->request->copy.replicated) /* pg_control lags behind a timeline switch */
        timeline = hf_postgresql_timelines(&f->request->engine).written;
    timeline = hf_postgresql_next_timeline(
        &f->source, (uint32_t)(timeline > f->timeline ? timeline : f->timeline),
        f->facts[REPLAYED]);
    uint64_t said = hf_source_would_send(&f->source, f->facts[REPLAYED], timeline);
    if (said == HF_SAID_LOG_GONE && !is_out_of_wal(f)) {
        f->source.text[0] = '\0';
        return;
    }
    if (said == HF_SAID_LOG_GONE)
        said = hf_follow_confirm_log_gone(f);
    if (said == HF_SAID_FORKED && hf_source_can_reject(&f->source))
        said = with_proof(f);
    if (hf_source_can_reject(&f->source) || (said == HF_SAID_LOG_GONE && !f->request->copy.leads))
        hf_follow_conclude(f, said, f->source.text);
    if (!said && f->source.serves && hf_monotonic_ms() >= f->moved_ms + STUCK_MS)
        hf_cut(f->source.text, sizeof(f->source.text), "%s",
               "replication does not resume although the primary has the required WAL; check the "
               "replica's server log");
}

/* A leader keeps its connection for as long as it could take over, which the primary sees. */
static bool is_ready(const struct follow *f)
{
    const struct hf_driver_copies *copies = &f->reply.copies;
    return f->request->copy.leads && f->request->copy.may_take_over && copies->streams &&
           !copies->replay_paused && copies->apply_lag_ms < READY_LAG_MS && !f->verdict &&
           !f->outsider && hf_site_daemon_listens();
}

static void begin_look(struct follow *f)
{
    f->asked_ms = hf_wall_ms();
    f->asked_at = f->facts[RECEIVED];
    if (!f->facts[RECEIVER])
        hf_follow_write_settings(f);
    if (f->source.connection.pg)
        return;
    hf_site_await_restart(f->request, f->facts[RECEIVED]);
    hf_source_init(&f->source, f->request, f->request->copy.source);
    f->announced = is_ready(f);
    size_t used = strlen(f->source.conninfo);
    if (f->announced && used)
        hf_cut(f->source.conninfo + used, sizeof(f->source.conninfo) - used,
               " application_name=" HF_SITE_READY);
}

static void note_site(struct follow *f, bool answered)
{
    const struct hf_source *source = &f->source;
    struct hf_driver_copies *copies = &f->reply.copies;
    f->of_site = 0;
    f->unmanaged = answered ? hf_site_is_unmanaged(source) : f->unmanaged;
    copies->source_stopped = f->unmanaged && !answered && !f->facts[RECEIVER] &&
                             hf_site_ends_with_shutdown(f->request, f->facts[RECEIVED]);
    if (answered && source->serves && f->request->copy.offered)
        f->of_site = HF_SAID_OTHER_SITE;
    else if (answered && hf_site_hands_over(source, f->facts[REPLAYED]))
        f->of_site = HF_SAID_HANDED_OVER;
    if (!answered)
        return;
    bool current = source->timeline == f->timeline && source->position >= f->asked_at;
    f->verified = current && copies->streams ? f->facts[RECEIVER] : 0;
    /* A member that replaced the demoted primary as the leader can lack the last records. */
    if (!source->serves && copies->source_position < source->demoted_at)
        copies->source_position = source->demoted_at;
    /* Positions on different timelines cannot be compared. */
    if (source->timeline > hf_postgresql_timelines(&f->request->engine).written &&
        copies->source_position <= f->facts[RECEIVED])
        copies->source_position = f->facts[RECEIVED] + 1;
    if (source->offers && f->request->copy.may_take_over)
        (void)hf_postgresql_own_ask(&f->main, UNBLOCK_SQL, hf_monotonic_ms() + ASK_MS);
}

/* The other site has a new leader. */
static bool has_moved(const struct follow *f)
{
    return f->request->copy.leads && f->request->copy.replicated && !f->verdict &&
           !hf_postgresql_is_attached(f->request);
}

/* A standby's leader was promoted. This replica confirms no commit until its replay has reached the
 * new timeline. */
static bool is_held_back(const struct follow *f)
{
    const struct hf_driver_copy *copy = &f->request->copy;
    const struct hf_driver_copies *copies = &f->reply.copies;
    return copy->replicated && !copy->leads && !copy->delay_ms && copies->source_serves &&
           !copies->streams && f->source.timeline > f->timeline &&
           (copies->readers_block || copies->replay_paused);
}

static void ask_source(struct follow *f, uint64_t now_ms)
{
    struct hf_driver_copies *copies = &f->reply.copies;
    bool known = copies->streams && f->receiver == f->facts[RECEIVER];
    if (now_ms < f->source_ms)
        return;
    if (!f->source.until_ms)
        begin_look(f);
    unsigned wait_ms = f->request->copy.leads ? LOOK_MS : LOOK_MS / 2;
    enum hf_answer answer = hf_source_look(&f->source, now_ms + wait_ms);
    if (answer == HF_ANSWER_NOT_YET)
        return;
    bool answered = answer == HF_ANSWER_YES, foreign = f->system && f->source.system != f->system;
    if (answered) /* a working connection is given up only for a login that works */
        hf_follow_write_settings(f);
    copies->source_serves = answered && f->source.serves;
    f->outsider = answered ? f->request->copy.leads && hf_site_excludes(&f->source) : f->outsider;
    copies->source_rests = answered && !f->source.serves && !foreign && !f->outsider;
    copies->rested_ms = copies->source_rests && f->request->copy.leads ? f->asked_ms : 0;
    if (answered && foreign) {
        hf_follow_conclude(f, HF_SAID_FOREIGN, HF_OTHER_SYSTEM_TEXT);
    } else if (answered) {
        copies->source_position = f->source.position;
        f->source_timeline = f->source.timeline;
        compare_starts(f);
    }
    if (f->request->copy.leads)
        note_site(f, answered && !foreign);
    if (is_held_back(f))
        (void)hf_postgresql_own_ask(&f->main, UNBLOCK_SQL, hf_monotonic_ms() + ASK_MS);
    if (answered && has_moved(f)) {
        f->moved = true;
        hf_source_close(&f->source);
        return;
    }
    if (f->of_site & HF_SAID_HANDED_OVER & ~copies->said)
        return; /* neither site accepts writes until this is reported */
    if (copies->streams && hf_source_is_upstream(&f->source) && answered && !f->verdict)
        hf_unmanaged_clear(f->request);
    if (answered && !f->verdict && !copies->streams && now_ms >= f->moved_ms + STILL_MS)
        find_out(f);
    else if (answered && !f->verdict && !copies->streams)
        (void)hf_source_slot(&f->source, false);
    else if (!copies->streams)
        hf_source_request_sender(&f->source);
    bool locked_out = copies->streams && f->source.refuses;
    hf_cut(f->of_source, sizeof(f->of_source), "%s%s", locked_out ? HF_COPY_LOCKED_OUT : "",
           locked_out || !copies->streams ? f->source.text : "");
    if (!f->announced || !is_ready(f))
        hf_source_close(&f->source);
    if (f->request->copy.leads && now_ms < f->streamed_ms + SWITCHING_MS && !known)
        f->source_ms = now_ms + LOOK_MS;
    else if (known && !f->request->copy.leads)
        f->source_ms = now_ms + HF_COPY_LOGIN_MS;
    else
        f->source_ms = now_ms + (known || locked_out || !copies->streams ? TELL_MS : LOOK_MS);
}

static void compare_with_primary(struct follow *f)
{
    struct hf_driver_copies *copies = &f->reply.copies;
    if (copies->streams)
        hf_postgresql_sync(f->request, &f->main, &f->sync, f->audit.slots);
    else if (f->sync.primary.pg) /* a half-open connection would delay the primary's shutdown */
        hf_connection_close(&f->sync.primary);
    hf_cut(copies->sync_error, sizeof(copies->sync_error), "%s", f->sync.error);
    hf_cut(copies->failover_slots, sizeof(copies->failover_slots), "%s", f->sync.missing_slots);
    copies->slots_ready = f->sync.slots_ready;
    f->audit.compared = f->sync.compared;
    if (!f->request->copy.switchover)
        hf_postgresql_audit(f->request, &f->main, &f->audit, copies);
}

static bool attach(struct follow *f, hf_driver_reply_fn send, void *user)
{
    hf_catch_up_end(&f->catch_up);
    f->moved = f->reply.copies.streams = false;
    f->reply.copies.said = f->of_site = 0;
    if (!hf_postgresql_retarget(f->request, &f->reply, send, user))
        return false;
    f->verdict = f->reply.copies.said;
    f->moved_ms = f->source_timeline = 0;
    /* Commits may be waiting for the new WAL receiver, so these checks come later. */
    f->source_ms = f->audit.next_ms = f->audit.next_scan_ms = hf_monotonic_ms() + TELL_MS / 2;
    return true;
}

/* Returns whether the slot is in use for that. */
static bool catch_up(struct follow *f, uint64_t now_ms)
{
    bool streams = f->reply.copies.streams;
    if (streams || f->verdict || f->outsider || f->request->copy.switchover) {
        hf_catch_up_end(&f->catch_up);
        if (streams && f->unfed_ms)
            (void)hf_postgresql_remove_file(&f->request->engine, HF_FETCH_MARKER);
        f->unfed_ms = 0;
    } else if (!f->unfed_ms) {
        f->unfed_ms = now_ms;
    } else if (now_ms >= f->unfed_ms + TELL_MS / 2) {
        hf_catch_up_begin(&f->catch_up, f->request);
    }
    return hf_catch_up_poll(&f->catch_up, f->facts[REPLAYED]);
}

/* When the next poll is due if no WAL arrives, or 0 if the replica needs attention. */
static uint64_t idle_until(const struct follow *f, uint64_t report_ms)
{
    const struct hf_driver_copy *copy = &f->request->copy;
    if (copy->leads || copy->switchover || !f->reply.copies.streams || f->reply.copies.unapplied)
        return 0;
    return hf_idle_sooner(hf_idle_sooner(report_ms, f->source_ms),
                          hf_idle_sooner(f->sync.next_ms, f->audit.next_scan_ms));
}

void hf_postgresql_follow(const struct hf_driver_request *request, hf_driver_reply_fn send,
                          void *user)
{
    static struct follow f;
    struct hf_idle idle = hf_postgresql_idle(request);
    uint64_t told_ms = 0, commits = 0;
    bool switchover = request->copy.switchover;
    f = (struct follow){.request = request, .reply.more = true};
    hf_connection_init(&f.main);
    f.login.next_ms = hf_monotonic_ms() + STILL_MS;
    hf_postgresql_free_wal(request);
    f.moved = request->copy.replicated;
    hf_source_init(&f.source, request, request->copy.source);
    for (bool heard = true; heard && (!f.moved || attach(&f, send, user));) {
        uint64_t now_ms = hf_monotonic_ms();
        uint64_t rested_ms = f.reply.copies.rested_ms, applied = f.reply.copies.applied;
        uint64_t xid = f.facts[XID];
        bool streamed = f.reply.copies.streams;
        if (!f.verdict && look(&f, now_ms) && !switchover)
            ask_source(&f, now_ms);
        /* Other WAL is no evidence of commits, but only replay can tell the difference. */
        if (f.reply.copies.unapplied || f.facts[XID] != xid)
            commits = f.facts[RECEIVED];
        hf_observer_note_replica(f.facts[RECEIVER] && f.main.pg && !f.verdict, commits);
        if (!f.verdict)
            compare_with_primary(&f);
        bool no_claim =
            catch_up(&f, now_ms) || f.facts[RECEIVER] || !f.main.pg || f.verdict || f.outsider;
        hf_postgresql_link_poll(request, &f.main, &f.link, no_claim, &f.reply.copies);
        if (streamed != f.reply.copies.streams)
            f.source_ms = 0;
        if (now_ms >= told_ms + TELL_MS ||
            (f.verdict | f.of_site) != (f.reply.copies.said & ~HF_SAID_NO_REPLAY) ||
            rested_ms != f.reply.copies.rested_ms ||
            (switchover && applied != f.reply.copies.applied)) {
            if (!f.verdict && !switchover)
                hf_follow_maintain(&f, now_ms);
            f.reply.copies.said =
                f.verdict | f.of_site |
                (hf_follow_is_stalled(&f) || f.login.lock_out[0] ? HF_SAID_NO_REPLAY : 0);
            heard = send(user, &f.reply) >= 0;
            told_ms = now_ms;
        }
        (void)hf_idle_sleep(&idle, now_ms + (switchover ? HF_COPY_SWITCHOVER_LOOK_MS : LOOK_MS),
                            idle_until(&f, told_ms + TELL_MS));
    }
    hf_idle_close(&idle);
    hf_connection_close(&f.main);
    hf_connection_close(&f.sync.primary);
    hf_connection_close(&f.audit.scan);
    hf_source_close(&f.source);
    hf_source_close(&f.link.claim);
    hf_catch_up_end(&f.catch_up);
}
