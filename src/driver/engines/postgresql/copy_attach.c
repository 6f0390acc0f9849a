/*
 * copy_attach.c - detaches a running member from its primary, and attaches it to the next one.
 *
 * Normal sequence: clear primary_conninfo, end the WAL receiver and find the end of the WAL. In an
 * election, report that position. Otherwise check that the source has all of this WAL, and only
 * then set primary_conninfo: a diverged standby would confirm positions whose records it does not
 * have. Failure modes: the server or the source does not answer -> retry; the member has diverged
 * -> HF_SAID_FORKED; the source is another database -> HF_SAID_FOREIGN.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_fetch.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/replication/observer.h"

#define ASK_MS 2000U
#define POLL_MIN_MS 2U
#define POLL_MAX_MS 500U
#define REPORT_MS 1000U
#define PAUSE_CHECK_MS 200U
#define QUICK_READ_BYTES (UINT64_C(16) << 20)

enum { STANDBY, CONFIGURED, RECEIVER, WAIT, RECEIVED, REPLAYED, FACTS };

/* The positions come last, so that they are not older than the state of the processes. */
static const char question[] =
    "SELECT concat_ws(' ', pg_is_in_recovery()::int, "
    "(current_setting('primary_conninfo') <> '')::int, "
    "coalesce((SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'walreceiver'), "
    "0), " HF_REPLAY_WAIT_SQL ", coalesce(pg_last_wal_receive_lsn() - '0/0', 0), "
    "coalesce(pg_last_wal_replay_lsn() - '0/0', 0))";

struct retarget {
    const struct hf_driver_request *request;
    struct hf_driver_reply *reply;
    struct hf_connection own;
    struct hf_source source;
    uint64_t least, most; /* bounds for the end of the last complete record */
    uint64_t pause_check_ms;
    unsigned quiet_polls; /* consecutive polls without a WAL receiver */
    uint64_t received;    /* when the bounds were found */
    bool needs_exact;     /* the fork lies between the bounds */
    bool written;
};

static bool report(struct retarget *r, uint64_t said, const char *text)
{
    r->reply->copies.said = said;
    hf_cut(r->reply->text, sizeof(r->reply->text), "%s", text);
    return false;
}

static bool write_settings(struct retarget *r, bool attach)
{
    struct hf_error error;
    if (hf_postgresql_attach(r->request, attach, &error) < 0)
        return report(r, 0, error.text);
    return hf_postgresql_signal(r->request, SIGHUP);
}

/* A standby that restarts during a transaction with many subtransactions accepts no session. */
static bool measure_files(struct retarget *r)
{
    char title[HF_POSTGRESQL_TITLE_MAX];
    uint64_t unused = 0;
    if (hf_postgresql_is_rewinding(r->request))
        return report(r, HF_SAID_FORKED, "the primary changed before the rewind was complete");
    const char *refusal = hf_postgresql_refusal(&r->own);
    if (refusal)
        return report(r, 0, hf_ship_path(HF_LOCKED_OUT_TEXT "%s", refusal).text);
    if (strcmp(r->own.sqlstate, "57P03") != 0 ||
        !hf_postgresql_has_file(&r->request->engine, HF_STANDBY_SIGNAL) ||
        !hf_postgresql_find_title(r->request->instance, ": startup ", title) ||
        hf_postgresql_find_title(r->request->instance, ": walreceiver", title))
        return report(r, 0, r->own.text);
    if (r->quiet_polls < 2)
        r->least = r->most = hf_postgresql_wal_end(r->request, &unused);
    return r->most != 0;
}

/* Nothing waits for a delayed member, and an administrator may have paused it to rescue data. */
static void unblock_replay(struct retarget *r, uint64_t wait, uint64_t until_ms)
{
    if (r->request->copy.delay_ms)
        return;
    if (wait == HF_WAIT_READERS)
        (void)hf_postgresql_own_ask(&r->own, HF_END_READERS_SQL, until_ms);
    if (wait != HF_WAIT_OTHER || hf_monotonic_ms() < r->pause_check_ms)
        return;
    r->pause_check_ms = hf_monotonic_ms() + PAUSE_CHECK_MS;
    if (hf_postgresql_limits_watch(r->request, &r->own) == HF_REPLAY_PAUSED)
        (void)hf_postgresql_own_ask(&r->own, "SELECT pg_wal_replay_resume()", until_ms);
}

/* Replay may be delayed, blocked or frozen, so the end is read from the files. `received` can lie
 * inside a record, and is 0 if the server has not streamed since its start. */
static bool find_end(struct retarget *r, uint64_t replayed, uint64_t received)
{
    struct hf_wal wal;
    if (r->quiet_polls && r->received == received && r->least == r->most && replayed <= r->most)
        return true;
    r->least = replayed;
    r->most = r->received = received;
    bool fetched = hf_postgresql_has_file(&r->request->engine, HF_FETCH_MARKER);
    if (!fetched &&
        (received == replayed || (received > replayed + QUICK_READ_BYTES && !r->needs_exact)))
        return true;
    hf_postgresql_drop_partial_switch(r->request);
    if (hf_postgresql_read_from(&r->request->engine, replayed, &wal) < 0)
        return report(r, 0, "cannot read the replica's WAL");
    /* Damage must not lower the position, because the member has confirmed that WAL. */
    bool damaged = wal.next < received && wal.stopped <= received;
    r->least = r->most = damaged ? received : hf_wal_end(&wal);
    if (fetched) /* a promotion must reach the reported position */
        hf_postgresql_note_received(r->request, wal.timeline, r->most);
    return true;
}

/* Returns true if the server receives nothing and the bounds are known. */
static bool measure(struct retarget *r)
{
    uint64_t facts[FACTS], until_ms = hf_monotonic_ms() + ASK_MS;
    if (!r->own.pg && !hf_postgresql_own_session(r->request, &r->own, until_ms))
        return measure_files(r);
    if (!hf_postgresql_own_ask(&r->own, question, until_ms) ||
        !hf_pace_numbers(r->own.value, facts, FACTS))
        return false;
    if (!facts[STANDBY])
        return report(r, HF_SAID_FORKED, HF_PROMOTED_BY_HAND_TEXT);
    if (facts[CONFIGURED]) {
        (void)hf_postgresql_disinherit_running(r->request, &r->own);
        return false;
    }
    /* The server ends the receiver, and starts the next one, only when replay has caught up. */
    unblock_replay(r, facts[WAIT], until_ms);
    if (facts[RECEIVER]) {
        (void)hf_postgresql_terminate(r->request->instance, (pid_t)facts[RECEIVER]);
        return false;
    }
    r->reply->copies.applied = facts[REPLAYED];
    return find_end(r, facts[REPLAYED], facts[RECEIVED]);
}

/* Without a promotion in between, the timeline history cannot show a divergence. */
static bool has_same_records(struct retarget *r)
{
    struct hf_error error;
    if (hf_postgresql_timelines(&r->request->engine).written != r->source.timeline ||
        hf_postgresql_has_file(&r->request->engine, HF_WAL_DAMAGED_FILE))
        return true;
    int result = hf_postgresql_compare(&r->source, &error);
    return result == -ERANGE ? report(r, HF_SAID_FORKED, error.text) : result == 0;
}

/* A source that has not been promoted yet may still catch up, so only a primary can reject us. */
static bool can_follow(struct retarget *r)
{
    struct hf_source *source = &r->source;
    struct hf_postgresql_control control;
    uint64_t fork = 0;
    if (!source->connection.pg)
        hf_source_init(source, r->request, r->request->copy.source);
    if (hf_source_look(source, UINT64_MAX) != HF_ANSWER_YES) {
        hf_source_request_sender(source);
        r->reply->copies.source_serves = r->reply->copies.source_rests = false;
        return report(r, 0, source->text);
    }
    if (r->request->copy.leads) {
        r->reply->copies.source_serves = source->serves;
        r->reply->copies.source_rests = !source->serves && !hf_site_excludes(source);
    }
    if (hf_postgresql_ask_control(&r->request->engine, &control) == 0 &&
        control.system != source->system)
        return report(r, HF_SAID_FOREIGN, HF_OTHER_SYSTEM_TEXT);
    enum hf_lineage lineage = hf_postgresql_lineage(source, &fork);
    if (lineage == HF_LINEAGE_ANCESTOR && r->most <= fork) {
        (void)hf_source_slot(source, false);
        return !source->serves || has_same_records(r);
    }
    r->needs_exact = hf_source_can_reject(source);
    if (!r->needs_exact || lineage == HF_LINEAGE_UNKNOWN ||
        (lineage == HF_LINEAGE_ANCESTOR && r->least <= fork))
        return false;
    return report(r, HF_SAID_FORKED | hf_postgresql_fork_proof(source),
                  "the replica has WAL that the primary does not have");
}

/* A paused server would not connect to the new primary, whose commits may be waiting for it. */
static bool attach(struct retarget *r)
{
    r->pause_check_ms = 0;
    if (r->own.pg)
        unblock_replay(r, HF_WAIT_OTHER, hf_monotonic_ms() + ASK_MS);
    return write_settings(r, true);
}

/* Returns true when the member is attached, or cannot be. */
static bool advance(struct retarget *r)
{
    (void)report(r, 0, "");
    r->written = r->written || write_settings(r, false);
    uint64_t began_ms = hf_monotonic_ms();
    r->quiet_polls = r->written && measure(r) ? r->quiet_polls + 1 : 0;
    hf_observer_note_poll(r->quiet_polls || r->own.pg, began_ms);
    bool final = r->quiet_polls >= 2; /* a receiver may have been starting at the first poll */
    if (r->quiet_polls == 2)
        hf_postgresql_drop_partial_switch(r->request);
    if (final)
        r->reply->copies.position = r->most;
    if (!r->request->copy.detach)
        return (final && can_follow(r) && attach(r)) || r->reply->copies.said;
    if (hf_postgresql_has_file(&r->request->engine, HF_WAL_DAMAGED_FILE))
        return report(r, HF_SAID_NO_REPLAY, HF_WAL_DAMAGED_TEXT);
    uint64_t lost = final && hf_postgresql_lost_received(r->request) ? HF_SAID_LOST_LOG : 0;
    return final && report(r, HF_SAID_DETACHED | lost, "");
}

bool hf_postgresql_retarget(const struct hf_driver_request *request, struct hf_driver_reply *reply,
                            hf_driver_reply_fn send, void *user)
{
    uint64_t began_ms = hf_monotonic_ms(), sent_ms = began_ms, said = 0, progress = 0;
    struct retarget r = {
        .request = request, .reply = reply, .pause_check_ms = began_ms + PAUSE_CHECK_MS};
    bool heard = true;
    if (hf_postgresql_is_attached(request))
        return true;
    while (heard && !advance(&r)) {
        uint64_t now_ms = hf_monotonic_ms(), pause_ms = POLL_MIN_MS + (now_ms - began_ms) / 8;
        /* A reply starts the observer, and the next poll can wait seconds for the source. */
        bool asks_source = r.quiet_polls == 1 && !request->copy.detach && sent_ms == began_ms;
        if (asks_source || said != reply->copies.said ||
            (said && progress < reply->copies.position) || now_ms >= sent_ms + REPORT_MS) {
            said = reply->copies.said;
            progress = reply->copies.position;
            sent_ms = now_ms;
            hf_site_date_data(request, &r.own, &reply->copies);
            heard = send(user, reply) >= 0;
        }
        hf_process_sleep(now_ms + (pause_ms < POLL_MAX_MS && !said ? pause_ms : POLL_MAX_MS));
    }
    hf_connection_close(&r.own);
    hf_source_close(&r.source);
    return heard;
}
