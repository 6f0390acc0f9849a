/*
 * primary.c - makes a primary enforce the commit rule, and reports on its replicas.
 *
 * Normal sequence: write and reload synchronous_standby_names, then observe that it is in effect.
 * A commit must be seen waiting, because none waits until the checkpointer has read the setting.
 * Each WAL sender must be past its last use of the old setting. A replica that has flushed all WAL
 * up to that moment is HF_SAID_PROVED.
 * Failure modes: an awaited replica is behind and does not advance -> HF_SAID_SILENT; it advances
 * too slowly -> HF_SAID_LAGS; the setting is overridden or synchronous_commit is off ->
 * HF_SAID_DEFIED; the server does not answer -> nothing is reported.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/postgresql/replication/observer.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/replication/progress.h"

#define ASK_MS 2000u
#define SILENT_MS 500u
#define STEADY_MS 300u /* it has kept up for so long before it is called near */
#define TAKES_MS 3000u /* a reload */
#define TELL_MS 1000u
#define PROMOTED_MS 3000u /* for replicas to attach to a new primary */
#define ACCESS_MS 5000u
#define CLAIMED_MS 2500u /* longer than the pause between two claims of a slot */
#define STALL_MS 30000u  /* a connected replica keeps its slot through a stall of this length */

enum { POSITION, TRANSACTIONS, SYSTEM, INCLUDED, IN_FORCE, WAITS, RUNS_MS, FIRST_OTHER };
enum { SENDER, STREAMS, SENT, WRITTEN, FLUSHED, REPLAYED, SLOT, PRIORITY, EACH };
enum { FOR_NOTHING, FOR_FLUSH, FOR_REPLAY }; /* values of WAITS */

struct other {
    struct hf_copy_progress received;
    struct hf_copy_progress confirmed; /* the position that commits wait for */
    struct hf_copy_slowness slowness;
    uint64_t sender, sender_ms; /* its WAL sender, and when that was first seen */
    uint64_t steady_ms;         /* it keeps up since; 0 = it does not */
};

struct proof {
    bool caught, released;         /* a commit was seen waiting; our own has then returned */
    uint64_t sent[HF_MEMBERS_MAX]; /* by each WAL sender, after it was told to reload */
    uint8_t reloaded;              /* members whose WAL sender cannot use an older rule */
    uint64_t position;             /* no later commit is acknowledged under an older rule */
    uint8_t members;               /* those that have flushed up to there */
};

struct lead {
    const struct hf_driver_request *request;
    struct hf_connection main, probe;
    struct hf_audit audit;
    struct hf_driver_reply reply;
    struct hf_strbuf question;
    uint64_t facts[FIRST_OTHER + EACH * HF_MEMBERS_MAX];
    struct other other[HF_MEMBERS_MAX];
    uint64_t reloaded_ms, access_ms, claimed_ms;
    bool was_in_force;
    bool changed; /* this stream has given the server another set to wait for */
    char raised[HF_DRIVER_TEXT_MAX], unreadable[HF_DRIVER_TEXT_MAX];
    struct proof proof;
};

/* The system identifier and WAITS. A setting for our own role or database hides the server's value,
 * which then has to be read from the command line or the files. */
static const char settings_question[] =
    "SET LOCAL synchronous_commit TO DEFAULT; "
    "SELECT concat_ws(' ', system_identifier::numeric + CASE WHEN system_identifier < 0 THEN "
    "2::numeric ^ 64 ELSE 0 END::numeric(21), CASE WHEN level !~* '^(on|true|yes|1|remote_apply)$' "
    "THEN 0 WHEN level ~* 'apply' OR EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) "
    "line "
    "WHERE line ~* '^synchronous_commit=remote_apply') THEN 2 ELSE 1 END) "
    "FROM pg_control_system(), (SELECT coalesce((SELECT split_part(line, '=', 2) FROM "
    "pg_db_role_setting, unnest(setconfig) line WHERE setrole = 0 AND setdatabase = 0 AND "
    "line ~* '^synchronous_commit='), CASE WHEN source !~ 'user|database|global' THEN setting END, "
    "substring(pg_read_file('postmaster.opts') FROM '(?i).*synchronous.commit=([a-z_01]+)'), "
    "(SELECT f.setting FROM pg_file_settings f WHERE lower(f.name) = s.name AND error IS NULL "
    "ORDER BY seqno DESC LIMIT 1), boot_val) FROM pg_settings s "
    "WHERE name = 'synchronous_commit' OFFSET 0) server(level)";

static const uint64_t *facts_of(const struct lead *lead, unsigned k)
{
    return &lead->facts[FIRST_OTHER + EACH * k];
}

static const char *name_of(const struct hf_driver_copy *copy, unsigned k)
{
    return k == HF_SITE_INDEX(copy->replicated) ? HF_COPY_SITE
           : k < copy->count                    ? copy->members[k]
                                                : "";
}

/* One row, however many follow. What one that is away has, its slot knows. */
static void compose(struct lead *lead)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    char awaited[HF_AWAITED_MAX];
    hf_postgresql_awaited(copy, awaited);
    hf_strbuf_addf(
        &lead->question,
        "PREPARE look AS SELECT concat_ws(' ', pg_current_wal_flush_lsn() - '0/0', "
        "txid_snapshot_xmax(txid_current_snapshot()), $1::numeric, "
        "(current_setting('holdfast.promoted', true) <> '' IS TRUE)::int, "
        "(current_setting('synchronous_standby_names') = '%s')::int, $2::int, (extract(epoch FROM "
        "now() - greatest(pg_postmaster_start_time(), to_timestamp(nullif(split_part("
        "current_setting('holdfast.began', true), ' ', 1), '')::float8 / 1000))) * 1000)::bigint & "
        "2147483647, (SELECT string_agg("
        "concat_ws(' ', coalesce(r.pid, 0), (r.state = 'streaming' IS TRUE)::int, "
        "coalesce(r.sent_lsn - '0/0', 0), coalesce(r.write_lsn - '0/0', 0), "
        "coalesce(r.flush_lsn - '0/0', 0), coalesce(r.replay_lsn - '0/0', 0), "
        "coalesce(s.restart_lsn - '0/0', 0), coalesce(r.sync_priority, 0)), ' ' ORDER BY k) FROM "
        "unnest(ARRAY[",
        awaited);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        hf_strbuf_addf(&lead->question, "%s'%s'", k ? ", " : "", name_of(copy, k));
    hf_strbuf_add(
        &lead->question,
        "]) WITH ORDINALITY m(name, k) LEFT JOIN pg_get_replication_slots() s ON "
        "s.slot_name = m.name LEFT JOIN pg_stat_get_wal_senders() r ON r.pid = s.active_pid))");
    hf_strbuf_addf(&lead->question, "; PREPARE grant_claims AS %s", hf_postgresql_grant_claims_sql);
}

static bool ask(struct lead *lead, const char *statement)
{
    if (!lead->main.pg)
        return false;
    enum hf_answer answer = hf_connection_ask(&lead->main, statement, hf_monotonic_ms() + ASK_MS);
    if (answer == HF_ANSWER_YES)
        return true;
    hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s",
           answer == HF_ANSWER_ERROR ? lead->main.text : "the server is not responding");
    hf_connection_close(&lead->main);
    return false;
}

/* The commit of a stream before this one would wait for as long as its copy is away. */
static bool connect_to(struct lead *lead)
{
    struct hf_error error;
    int changed = hf_postgresql_copies_write(lead->request, NULL, &error);
    if (changed < 0) {
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", error.text);
        return false;
    }
    lead->changed = changed;
    /* Commits may be waiting for this, and have every connection: a session may be none. */
    bool reloads = !changed || hf_postgresql_signal(lead->request, SIGHUP);
    if (!hf_postgresql_own_session(lead->request, &lead->main, hf_monotonic_ms() + ASK_MS)) {
        const char *refusal = hf_postgresql_refusal(&lead->main);
        if (refusal)
            hf_cut(lead->reply.text, sizeof(lead->reply.text),
                   "Holdfast cannot log in to the primary to manage its replicas: %s", refusal);
        return false;
    }
    lead->reloaded_ms = 0;
    hf_postgresql_limits_tell(&lead->main, lead->raised, sizeof(lead->raised));
    return lead->main.pg && (reloads || ask(lead, "SELECT pg_reload_conf()")) &&
           ask(lead, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE "
                     "application_name = 'holdfast' AND wait_event = 'SyncRep'") &&
           ask(lead, lead->question.data);
}

/* What hardly changes is asked once a second. */
static bool look(struct lead *lead, bool all)
{
    struct hf_strbuf HF_STRBUF_CLEANUP row; /* too long for main.value */
    char statement[96];
    hf_strbuf_init(&row);
    if (all &&
        (!ask(lead, settings_question) || sscanf(lead->main.value, "%" SCNu64 " %" SCNu64,
                                                 &lead->facts[SYSTEM], &lead->facts[WAITS]) != 2))
        return false;
    (void)snprintf(statement, sizeof(statement), "EXECUTE look(%" PRIu64 ", %" PRIu64 ")",
                   lead->facts[SYSTEM], lead->facts[WAITS]);
    lead->main.rows = &row;
    bool answered = ask(lead, statement) && hf_strbuf_ok(&row) && row.length;
    lead->main.rows = NULL;
    if (!answered)
        return false;
    row.data[row.length - 1] = '\0';
    return hf_pace_numbers(row.data, lead->facts, FIRST_OTHER + EACH * HF_MEMBERS_MAX);
}

static const char *defiance(const struct lead *lead)
{
    if (!lead->facts[INCLUDED])
        return "the server was started before replicas were configured; restart it";
    if (!lead->facts[IN_FORCE])
        return "commits might not wait for replicas, because synchronous_standby_names overrides "
               "the "
               "value that Holdfast sets; remove it with ALTER SYSTEM RESET";
    return lead->facts[WAITS]
               ? NULL
               : "commits do not wait for replicas; set synchronous_commit to on or remote_apply";
}

/* No reload ends these. Each HF_SAID_DEFIED starts a new stream, so the message cannot wait for it.
 */
static bool stays_defied(struct lead *lead)
{
    return !lead->facts[WAITS] ||
           (ask(lead, "SELECT 1 FROM pg_settings WHERE name = 'synchronous_standby_names' AND "
                      "sourcefile LIKE '%/postgresql.auto.conf'") &&
            lead->main.value[0]);
}

static uint64_t judge_setting(struct lead *lead, uint64_t now_ms, bool all)
{
    const char *why = defiance(lead);
    bool alone = lead->request->copy.count == 1;
    if (!why) {
        lead->was_in_force = true;
        return HF_SAID_IN_FORCE;
    }
    lead->proof = (struct proof){0};
    hf_connection_close(&lead->probe);
    if (!lead->reloaded_ms && !lead->was_in_force && ask(lead, "SELECT pg_reload_conf()"))
        lead->reloaded_ms = now_ms;
    bool certain = lead->was_in_force || now_ms >= lead->reloaded_ms + TAKES_MS;
    if (!alone && (certain || (all && lead->request->copy.awaited && stays_defied(lead))))
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", why);
    return certain ? HF_SAID_DEFIED : 0;
}

static bool commit_waits(struct lead *lead)
{
    return ask(lead,
               "SELECT 1 FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep' LIMIT 1") &&
           lead->main.value[0];
}

/* The flushed WAL can end within a record, which no replica can replay yet. */
static uint64_t replayable(struct lead *lead)
{
    uint64_t furthest = 0, position = lead->facts[POSITION];
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        if (facts_of(lead, k)[REPLAYED] > furthest)
            furthest = facts_of(lead, k)[REPLAYED];
    }
    return furthest && furthest < position && !commit_waits(lead) ? furthest : position;
}

/* A new WAL receiver begins at the start of a segment, so it can advance below the flushed
 * position. That is progress unless the receiver keeps failing and beginning again. */
static uint64_t written_by(struct other *other, const uint64_t *facts, uint64_t flushed,
                           uint64_t now_ms)
{
    if (other->sender != facts[SENDER])
        other->sender_ms = now_ms;
    other->sender = facts[SENDER];
    bool lasts = other->sender && now_ms >= other->sender_ms + STEADY_MS;
    return facts[WRITTEN] > flushed || (lasts && facts[WRITTEN]) ? facts[WRITTEN] : flushed;
}

static void track(struct lead *lead, unsigned k, uint64_t now_ms)
{
    const uint64_t *facts = facts_of(lead, k);
    struct other *other = &lead->other[k];
    uint64_t position = lead->facts[POSITION];
    uint64_t flushed = facts[FLUSHED] ? facts[FLUSHED] : facts[SLOT];
    /* Each new rule begins another stream. A replica that is gone has had its time in the last. */
    bool gone = lead->changed && !other->received.polled_ms && !facts[SENDER] && flushed < position;
    lead->reply.copies.of[k].streams = facts[STREAMS];
    lead->reply.copies.of[k].behind = flushed && flushed < position ? position - flushed : 0;
    hf_copy_progress_note(&other->received, position, flushed,
                          written_by(other, facts, flushed, now_ms) + flushed,
                          gone ? now_ms - SILENT_MS : now_ms);
    if (lead->facts[WAITS] == FOR_REPLAY && facts[SENDER])
        hf_copy_progress_note(&other->confirmed,
                              lead->request->copy.awaited >> k & 1 ? replayable(lead) : position,
                              facts[REPLAYED], facts[REPLAYED], now_ms);
    else
        other->confirmed = other->received;
    if (!facts[STREAMS] || !facts[FLUSHED] || other->received.lag_ms >= SILENT_MS)
        other->steady_ms = 0;
    else if (!other->steady_ms)
        other->steady_ms = now_ms;
}

static void note_port(struct lead *lead, unsigned k)
{
    char query[96];
    uint64_t port;
    (void)snprintf(query, sizeof(query),
                   "SELECT client_port FROM pg_stat_get_activity(%" PRIu64 ")",
                   facts_of(lead, k)[SENDER]);
    if (ask(lead, query) && hf_pace_numbers(lead->main.value, &port, 1))
        hf_observer_note_port(k, (uint16_t)port);
}

static uint64_t judge_other(struct lead *lead, unsigned k, uint64_t now_ms)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    const struct other *other = &lead->other[k];
    const uint64_t *facts = facts_of(lead, k);
    track(lead, k, now_ms);
    if (k >= copy->count || k == HF_SITE_INDEX(copy->replicated))
        return 0;
    if (facts[FLUSHED] && hf_observer_needs_port(k))
        note_port(lead, k);
    bool awaited = copy->awaited >> k & 1;
    /* After a start, the replicas have to find the primary first. */
    bool found = lead->facts[RUNS_MS] > (copy->replicated ? PROMOTED_MS : 3 * SILENT_MS);
    bool silent = awaited && found && now_ms >= other->confirmed.moved_ms + SILENT_MS;
    bool lags = facts[SENDER] && other->confirmed.lag_ms >= SILENT_MS;
    bool near = other->steady_ms && now_ms >= other->steady_ms + STEADY_MS &&
                other->received.measured && (other->confirmed.measured || lags);
    if (awaited && lead->proof.position && facts[FLUSHED] >= lead->proof.position)
        lead->proof.members |= (uint8_t)(1U << k);
    uint64_t said = lead->proof.members >> k & 1 ? HF_SAID_PROVED(k) : 0;
    if (silent)
        return said | HF_SAID_SILENT(k);
    return said | (near ? HF_SAID_NEAR(k) : 0) | (lags ? HF_SAID_LAGS(k) : 0);
}

/* The members that have recently stopped, if the rule cannot be met without them. */
static uint8_t find_held(struct lead *lead, uint64_t now_ms)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    unsigned stopped = 0, held = 0;
    for (unsigned k = 0; k < copy->count; k++) {
        uint64_t moved_ms = lead->other[k].confirmed.moved_ms;
        if (!(copy->awaited >> k & 1))
            continue;
        stopped += now_ms >= moved_ms + HF_COPY_HELD_MS;
        held |= (unsigned)hf_copy_is_held(moved_ms, now_ms) << k;
    }
    return held && stopped > copy->slack && commit_waits(lead) ? (uint8_t)held : 0;
}

static void warn_of_slowness(struct lead *lead, uint64_t said, uint64_t now_ms)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    unsigned late = 0;
    for (unsigned k = 0; k < copy->count; k++)
        late |= (unsigned)(lead->other[k].confirmed.lag_ms >= HF_COPY_HELD_MS) << k & copy->awaited;
    if (__builtin_popcount(late) <= copy->slack || !commit_waits(lead))
        late = 0;
    for (unsigned k = 0; k < copy->count; k++) {
        bool delays = late >> k & 1 && !(said & HF_SAID_SILENT(k));
        if (hf_copy_slowness_note(&lead->other[k].slowness, delays, now_ms) && !lead->reply.text[0])
            hf_cut(lead->reply.text, sizeof(lead->reply.text), HF_COPY_SLOW_TEXT, copy->members[k]);
    }
}

/* The members whose slots must stay. One that advances but is not needed for commits loses its slot
 * only to prevent a full disk: when its WAL takes twice the space that is left. */
static uint8_t find_spared(const struct lead *lead, uint64_t now_ms)
{
    const struct hf_driver_request *request = lead->request;
    struct hf_file_room room;
    unsigned steady = 0, advancing = 0, awaited = request->copy.awaited;
    if (hf_theirs_room(request->engine.user, hf_ship_path("%s/pg_wal", request->engine.data).text,
                       &room) < 0)
        return UINT8_MAX;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        const struct other *other = &lead->other[k];
        steady |= (unsigned)(other->steady_ms != 0) << k;
        if (facts_of(lead, k)[SENDER] && now_ms < other->received.moved_ms + STALL_MS &&
            lead->reply.copies.of[k].behind / 2 < room.free)
            advancing |= 1U << k;
    }
    bool needed = __builtin_popcount(awaited & ~steady) > request->copy.slack;
    return (uint8_t)(steady | advancing | (needed ? awaited : 0));
}

static void grant_claims(struct lead *lead, uint64_t said, bool all)
{
    bool due = false;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        due |= facts_of(lead, k)[SENDER] && (all || said & HF_SAID_SILENT(k));
    if (due && ask(lead, "EXECUTE grant_claims") && lead->main.value[0] != '0')
        lead->claimed_ms = hf_monotonic_ms();
}

/* Whether too few replicas respond, and a WAL sender is to blame: it is stopped, or it still runs
 * after its replica has claimed the slot. */
static bool sender_hangs(const struct lead *lead, uint64_t said, uint64_t now_ms)
{
    unsigned silent = 0, hung = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        pid_t sender = (pid_t)facts_of(lead, k)[SENDER];
        if (!(said & HF_SAID_SILENT(k)))
            continue;
        silent++;
        hung += sender && (now_ms < lead->claimed_ms + CLAIMED_MS || hf_server_is_stopped(sender));
    }
    return hung && silent > lead->request->copy.slack;
}

static bool can_commit(const struct lead *lead)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    unsigned missing = 0;
    for (unsigned k = 0; k < copy->count; k++)
        missing += copy->awaited >> k & 1 && !facts_of(lead, k)[STREAMS];
    return copy->awaited && missing <= copy->slack;
}

/* Commits a transaction that writes a little WAL and leaves nothing, until one is seen to wait. */
static void probe(struct lead *lead, uint64_t until_ms)
{
    static const char commit[] = "BEGIN READ WRITE; SET LOCAL synchronous_commit = on; "
                                 "SELECT lo_unlink(lo_create(0)); COMMIT";
    struct proof *proof = &lead->proof;
    if (!lead->probe.pg &&
        !hf_postgresql_own_session(lead->request, &lead->probe, until_ms + ASK_MS))
        return;
    while (!proof->released && lead->main.pg && hf_monotonic_ms() < until_ms) {
        enum hf_answer answer =
            hf_connection_ask(&lead->probe, commit, proof->caught ? until_ms : 0);
        if (answer == HF_ANSWER_ERROR) {
            hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", lead->probe.text);
            hf_connection_close(&lead->probe);
            return;
        }
        proof->released = proof->caught && answer == HF_ANSWER_YES;
        if (!proof->caught && answer == HF_ANSWER_NOT_YET)
            proof->caught = commit_waits(lead);
    }
}

/* Each WAL sender with a priority releases commits by its own copy of the setting. Its loop
 * reloads, reads confirmations, sends and sleeps. Once it has been signalled and then sends or
 * sleeps, it therefore reloads before the next confirmation. That needs no answer from its replica.
 */
static bool has_reloaded(struct lead *lead, unsigned k)
{
    const uint64_t *facts = facts_of(lead, k);
    struct proof *proof = &lead->proof;
    char sleeps[128];
    (void)snprintf(sleeps, sizeof(sleeps),
                   "SELECT 1 FROM pg_stat_get_activity(%" PRIu64
                   ") WHERE wait_event = 'WalSenderMain'",
                   facts[SENDER]);
    if (!facts[PRIORITY] || (proof->sent[k] && proof->sent[k] != facts[SENT]) ||
        (ask(lead, sleeps) && lead->main.value[0]))
        proof->reloaded |= (uint8_t)(1U << k);
    proof->sent[k] = facts[SENT];
    return proof->reloaded >> k & 1;
}

/* The postmaster has signalled all WAL senders by the time it accepts the probe's connection. */
static void prove(struct lead *lead, uint64_t until_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP position;
    bool reloaded = true;
    hf_strbuf_init(&position);
    probe(lead, until_ms);
    if (!lead->proof.released || !look(lead, false))
        return;
    /* A WAL sender that belongs to no member must not count at all. */
    hf_strbuf_add(&position, "SELECT pg_current_wal_flush_lsn() - '0/0' WHERE NOT EXISTS (SELECT "
                             "FROM pg_stat_get_wal_senders() WHERE sync_priority > 0");
    for (unsigned k = 0; k < lead->request->copy.count; k++) {
        reloaded &= has_reloaded(lead, k);
        hf_strbuf_addf(&position, " AND pid <> %" PRIu64, facts_of(lead, k)[SENDER]);
    }
    hf_strbuf_add(&position, ")");
    if (reloaded && hf_strbuf_ok(&position) && ask(lead, position.data) &&
        hf_pace_numbers(lead->main.value, &lead->proof.position, 1))
        hf_connection_close(&lead->probe);
}

static bool site_streams(const struct lead *lead)
{
    return lead->reply.copies.of[HF_SITE_INDEX(lead->request->copy.replicated)].streams;
}

static void maintain_access(struct lead *lead, uint64_t now_ms)
{
    struct hf_error error;
    bool all_stream = !lead->request->copy.site[0] || site_streams(lead);
    for (unsigned k = lead->request->copy.replicated; k < lead->request->copy.count; k++)
        all_stream &= k == lead->request->copy.self || lead->reply.copies.of[k].streams;
    if (all_stream && now_ms < lead->access_ms)
        return;
    if (!all_stream)
        hf_postgresql_grant_requests(&lead->main, lead->request->copy.awaited && !can_commit(lead));
    hf_postgresql_check_readable(lead->request, lead->unreadable);
    if (hf_postgresql_maintain_access(lead->request, &lead->main, &error) == 0)
        lead->access_ms = now_ms + ACCESS_MS;
    else
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", error.text);
}

static uint64_t one_round(struct lead *lead, bool all)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    all |= !lead->main.pg;
    lead->reply.copies.held = 0;
    uint64_t began_ms = hf_monotonic_ms();
    bool answered = (lead->main.pg || connect_to(lead)) && look(lead, all);
    hf_observer_note_poll(answered, began_ms);
    if (!answered)
        return 0;
    uint64_t now_ms = hf_monotonic_ms();
    uint64_t said = judge_setting(lead, now_ms, all);
    lead->reply.copies.position = lead->facts[POSITION];
    lead->reply.copies.transactions = lead->facts[TRANSACTIONS];
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        said |= k == copy->self ? 0 : judge_other(lead, k, now_ms);
    grant_claims(lead, said, all);
    warn_of_slowness(lead, said, now_ms);
    lead->reply.copies.held = find_held(lead, now_ms);
    /* Else it would be named, and let go, for ever: each time a new stream begins to judge. */
    for (unsigned k = 0; k < HF_MEMBERS_MAX && !(said & HF_SAID_IN_FORCE); k++)
        said &= ~HF_SAID_NEAR(k);
    if (said & HF_SAID_IN_FORCE && !lead->proof.position && can_commit(lead))
        prove(lead, now_ms + 40);
    if (all && lead->main.pg && copy->replicated)
        hf_postgresql_report_stall(lead->request, &lead->main, sender_hangs(lead, said, now_ms));
    if (all && lead->main.pg)
        maintain_access(lead, now_ms);
    if (all && lead->main.pg)
        hf_postgresql_tend_slots(lead->request, &lead->main, copy->site[0],
                                 find_spared(lead, now_ms), &lead->reply);
    hf_postgresql_audit(lead->request, &lead->main, &lead->audit, &lead->reply.copies);
    if (!lead->reply.text[0])
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s",
               lead->unreadable[0] ? lead->unreadable
               : lead->raised[0]   ? lead->raised
                                   : lead->audit.stale);
    if (all)
        lead->reply.copies.site_ready =
            site_streams(lead) && ask(lead, HF_SITE_READY_SQL) && lead->main.value[0];
    return said;
}

/* Whether only a commit can change what the next poll would find. */
static bool is_settled(const struct lead *lead, uint64_t said)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    bool settled = said & HF_SAID_IN_FORCE;
    for (unsigned k = copy->replicated; k < copy->count; k++) {
        uint64_t wanted = HF_SAID_NEAR(k) | (copy->awaited >> k & 1 ? HF_SAID_PROVED(k) : 0);
        settled &=
            k == copy->self || ((said & wanted) == wanted && !lead->reply.copies.of[k].behind &&
                                !lead->other[k].confirmed.lag_ms);
    }
    return settled;
}

void hf_postgresql_lead(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    static struct lead lead;
    struct hf_idle idle = hf_postgresql_idle(request);
    uint64_t told_ms = 0;
    lead = (struct lead){.request = request, .reply.more = true};
    hf_connection_init(&lead.main);
    hf_connection_init(&lead.probe);
    hf_strbuf_init(&lead.question);
    compose(&lead);
    for (bool heard = hf_strbuf_ok(&lead.question); heard;) {
        uint64_t now_ms = hf_monotonic_ms();
        bool due = now_ms >= told_ms + TELL_MS;
        uint64_t said = one_round(&lead, due);
        if (due || said != lead.reply.copies.said || lead.reply.copies.held) {
            lead.reply.copies.said = said;
            heard = send(user, &lead.reply) >= 0;
            lead.reply.text[0] = '\0';
            told_ms = due ? now_ms : told_ms;
        }
        bool watches = request->copy.awaited || !lead.was_in_force;
        uint64_t late_ms = hf_idle_sooner(told_ms + TELL_MS, lead.audit.next_scan_ms);
        (void)hf_idle_sleep(&idle, now_ms + (watches ? 1 : 4) * request->interval_ms,
                            is_settled(&lead, said) ? late_ms : 0);
    }
    hf_idle_close(&idle);
    hf_connection_close(&lead.main);
    hf_connection_close(&lead.probe);
    hf_connection_close(&lead.audit.scan);
    hf_strbuf_release(&lead.question);
}
