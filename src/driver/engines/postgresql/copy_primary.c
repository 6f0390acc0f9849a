/*
 * copy_primary.c - the stream of a primary: its server waits for exactly the stated copies.
 *
 * Happy path: the setting is written and reloaded. That a copy is waited for is *seen*, not
 * assumed: the server has the setting, and each sender its place in it; a commit is caught waiting
 * (until the checkpointer has taken the setting in, none does, which may be seconds); two more are
 * released, so that every sender has been round its loop; then the copy has all log up to there.
 * Failure modes: a copy has not got within half a second what was on the disk -> it is silent. The
 * setting does not take, or synchronous_commit is off -> defied. No answer -> nothing is said.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/server/pace.h"

#define ASK_MS 2000u
#define SILENT_MS 500u
#define STEADY_MS 300u /* it has kept up for so long before it is called near */
#define TAKES_MS 3000u /* a reload */
#define TELL_MS 1000u
#define SITE_MS 2000u
#define PROMOTED_MS 3000u /* for replicas to attach to a new primary */
#define ACCESS_MS 5000u

enum { POSITION, TRANSACTIONS, SYSTEM, INCLUDED, IN_FORCE, WAITS, RUNS_MS, FIRST_OTHER };
enum { STREAMS, FLUSHED, PRIORITY, EACH };

struct other {
    uint64_t due, due_ms; /* it is to have so much, since then */
    uint64_t steady_ms;   /* it keeps up since; 0 = it does not */
    bool cut_off;
};

struct lead {
    const struct hf_driver_request *request;
    struct hf_connection main, probe;
    struct hf_source site;
    struct hf_audit audit;
    struct hf_driver_reply reply;
    struct hf_strbuf question;
    uint64_t facts[FIRST_OTHER + EACH * HF_MEMBERS_MAX];
    struct other other[HF_MEMBERS_MAX];
    uint64_t reloaded_ms, site_ms, access_ms;
    bool was_in_force, caught, superseded;
    bool changed; /* this stream has given the server another set to wait for */
    char raised[HF_DRIVER_TEXT_MAX];
    unsigned released;
    uint64_t proved_from; /* who has the log up to here has all that was ever acknowledged */
};

static const char *name_of(const struct hf_driver_copy *copy, unsigned k)
{
    return k < copy->count ? copy->members[k] : k == HF_SITE_INDEX ? HF_COPY_SITE : "";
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
        "concat_ws(' ', (r.state = 'streaming' IS TRUE)::int, coalesce(greatest(r.flush_lsn, "
        "s.restart_lsn) - '0/0', 0), coalesce(r.sync_priority, 0)), ' ' ORDER BY k) FROM "
        "unnest(ARRAY[",
        awaited);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        hf_strbuf_addf(&lead->question, "%s'%s'", k ? ", " : "", name_of(copy, k));
    hf_strbuf_add(
        &lead->question,
        "]) WITH ORDINALITY m(name, k) LEFT JOIN pg_get_replication_slots() s ON "
        "s.slot_name = m.name LEFT JOIN pg_stat_get_wal_senders() r ON r.pid = s.active_pid))");
}

static bool ask(struct lead *lead, const char *statement)
{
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
    if (!hf_postgresql_own_session(lead->request, &lead->main, hf_monotonic_ms() + ASK_MS))
        return false;
    if (changed || lead->facts[WAITS])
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
    char statement[96];
    if (all && (!ask(lead, "SELECT concat_ws(' ', system_identifier::numeric + CASE WHEN "
                           "system_identifier < 0 THEN 2::numeric ^ 64 ELSE 0 END::numeric(21), "
                           "(reset_val IN ('on', 'remote_apply'))::int) FROM pg_control_system(), "
                           "pg_settings WHERE name = 'synchronous_commit'") ||
                sscanf(lead->main.value, "%" SCNu64 " %" SCNu64, &lead->facts[SYSTEM],
                       &lead->facts[WAITS]) != 2))
        return false;
    (void)snprintf(statement, sizeof(statement), "EXECUTE look(%" PRIu64 ", %" PRIu64 ")",
                   lead->facts[SYSTEM], lead->facts[WAITS]);
    return ask(lead, statement) &&
           hf_pace_numbers(lead->main.value, lead->facts, FIRST_OTHER + EACH * HF_MEMBERS_MAX);
}

static const char *defiance(const struct lead *lead)
{
    if (!lead->facts[INCLUDED])
        return "the server was started before replicas were configured; restart it with `holdfast "
               "move`";
    if (!lead->facts[IN_FORCE])
        return "synchronous_standby_names overrides the value that Holdfast sets; remove it with "
               "ALTER SYSTEM RESET";
    return lead->facts[WAITS]
               ? NULL
               : "commits do not wait for replicas; set synchronous_commit to on or remote_apply";
}

static uint64_t judge_setting(struct lead *lead, uint64_t now_ms)
{
    const char *why = defiance(lead);
    bool alone = lead->request->copy.count == 1;
    if (!why) {
        lead->was_in_force = true;
        return HF_SAID_IN_FORCE;
    }
    lead->caught = false;
    lead->released = 0;
    lead->proved_from = 0;
    if (!lead->reloaded_ms && !lead->was_in_force && ask(lead, "SELECT pg_reload_conf()"))
        lead->reloaded_ms = now_ms;
    if (!lead->was_in_force && now_ms < lead->reloaded_ms + TAKES_MS)
        return 0;
    if (!alone)
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", why);
    return HF_SAID_DEFIED;
}

/* The sender of a copy whose node died would keep its slot from the next one. */
static void cut_off(struct lead *lead, unsigned k)
{
    char statement[192];
    (void)snprintf(statement, sizeof(statement),
                   "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE "
                   "slot_name = '%s'",
                   name_of(&lead->request->copy, k));
    lead->other[k].cut_off = lead->main.pg && ask(lead, statement);
}

static uint64_t judge_other(struct lead *lead, unsigned k, uint64_t now_ms)
{
    const uint64_t *facts = &lead->facts[FIRST_OTHER + EACH * k];
    struct other *other = &lead->other[k];
    uint64_t position = lead->facts[POSITION];
    bool awaited = lead->request->copy.awaited >> k & 1;
    lead->reply.copies.of[k].streams = facts[STREAMS];
    lead->reply.copies.of[k].behind =
        facts[FLUSHED] && facts[FLUSHED] < position ? position - facts[FLUSHED] : 0;
    if (facts[FLUSHED] >= other->due) {
        /* Each new set begins another stream: one that is gone has had its time in the last. Not so
         * in the first after a start, however long the recovery was. */
        bool gone = lead->changed && !other->due_ms && !facts[STREAMS] && facts[FLUSHED] < position;
        other->due = position;
        other->due_ms = gone ? now_ms - SILENT_MS : now_ms;
        other->cut_off = false;
    }
    /* After its start they have to find it first. */
    uint64_t grace_ms = lead->request->copy.replicated ? PROMOTED_MS : 3 * SILENT_MS;
    bool late = now_ms >= other->due_ms + SILENT_MS && lead->facts[RUNS_MS] > grace_ms;
    if (late || !facts[STREAMS])
        other->steady_ms = 0;
    else if (!other->steady_ms)
        other->steady_ms = now_ms;
    if (k >= lead->request->copy.count)
        return 0;
    if (awaited && hf_copy_is_held(other->due_ms, now_ms))
        lead->reply.copies.held |= (uint8_t)(1u << k);
    if (late && awaited && !other->cut_off)
        cut_off(lead, k);
    bool proved = awaited && lead->proved_from && facts[FLUSHED] >= lead->proved_from;
    return (other->steady_ms && now_ms >= other->steady_ms + STEADY_MS ? HF_SAID_NEAR(k) : 0) |
           (late && awaited ? HF_SAID_SILENT(k) : 0) | (proved ? HF_SAID_PROVED(k) : 0);
}

static bool all_in_place(const struct lead *lead)
{
    uint8_t awaited = lead->request->copy.awaited;
    for (unsigned k = 0, place = 0; k < HF_MEMBERS_MAX; k++) {
        const uint64_t *facts = &lead->facts[FIRST_OTHER + EACH * k];
        if (awaited >> k & 1 && (!facts[STREAMS] || facts[PRIORITY] != ++place))
            return false;
    }
    return awaited;
}

/* Commits of its own that write a little log, and leave nothing. */
static void prove(struct lead *lead, uint64_t until_ms)
{
    static const char commit[] = "BEGIN READ WRITE; SET LOCAL synchronous_commit = on; "
                                 "SELECT lo_unlink(lo_create(0)); COMMIT";
    if (!lead->probe.pg &&
        !hf_postgresql_own_session(lead->request, &lead->probe, until_ms + ASK_MS))
        return;
    while (lead->released < 3 && lead->main.pg && hf_monotonic_ms() < until_ms) {
        enum hf_answer answer =
            hf_connection_ask(&lead->probe, commit, lead->caught ? until_ms : 0);
        if (answer == HF_ANSWER_ERROR) {
            hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", lead->probe.text);
            hf_connection_close(&lead->probe);
            return;
        }
        lead->released += lead->caught && answer == HF_ANSWER_YES;
        if (!lead->caught && answer == HF_ANSWER_NOT_YET)
            lead->caught = ask(lead, "SELECT 1 FROM pg_stat_get_activity(NULL) WHERE wait_event = "
                                     "'SyncRep' LIMIT 1") &&
                           lead->main.value[0];
    }
    if (lead->released < 3 || !lead->main.pg ||
        !ask(lead, "SELECT pg_current_wal_flush_lsn() - '0/0'"))
        return;
    (void)hf_pace_numbers(lead->main.value, &lead->proved_from, 1);
    hf_connection_close(&lead->probe);
}

/* One that follows does not serve. */
static uint64_t ask_site(struct lead *lead, uint64_t now_ms)
{
    bool follows = lead->reply.copies.of[HF_SITE_INDEX].streams;
    if (lead->request->copy.site[0] && !follows && now_ms >= lead->site_ms) {
        if (lead->site.refuses)
            hf_source_init(&lead->site, lead->request, lead->request->copy.site);
        enum hf_answer answer = hf_source_look(&lead->site, now_ms + 5);
        if (answer == HF_ANSWER_YES)
            lead->superseded = hf_source_supersedes(&lead->site, lead->facts[SYSTEM]);
        if (answer != HF_ANSWER_NOT_YET) {
            hf_source_close(&lead->site);
            lead->site_ms = now_ms + SITE_MS;
        }
    }
    return lead->superseded ? HF_SAID_OTHER_SITE : 0;
}

static void maintain_access(struct lead *lead, uint64_t now_ms)
{
    struct hf_error error;
    bool all_stream = true;
    for (unsigned k = 1; k < lead->request->copy.count; k++)
        all_stream &= k == lead->request->copy.self || lead->reply.copies.of[k].streams;
    if (all_stream && now_ms < lead->access_ms)
        return;
    if (hf_postgresql_maintain_access(lead->request, &lead->main, &error) == 0)
        lead->access_ms = now_ms + ACCESS_MS;
    else
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", error.text);
}

static uint64_t one_round(struct lead *lead, bool all)
{
    const struct hf_driver_copy *copy = &lead->request->copy;
    uint8_t spared = 0;
    /* A session keeps the synchronous_commit of its role or database even after a RESET. */
    if (!lead->facts[WAITS] && (all || !(lead->reply.copies.said & HF_SAID_DEFIED)))
        hf_connection_close(&lead->main);
    all |= !lead->main.pg;
    lead->reply.copies.held = 0;
    if ((!lead->main.pg && !connect_to(lead)) || !look(lead, all))
        return 0;
    uint64_t now_ms = hf_monotonic_ms();
    uint64_t said = judge_setting(lead, now_ms);
    lead->reply.copies.position = lead->facts[POSITION];
    lead->reply.copies.transactions = lead->facts[TRANSACTIONS];
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        said |= k == copy->self ? 0 : judge_other(lead, k, now_ms);
        spared |= (uint8_t)((copy->awaited >> k & 1 && lead->other[k].steady_ms) << k);
    }
    /* Else it would be named, and let go, for ever: each time a new stream begins to judge. */
    for (unsigned k = 0; k < HF_MEMBERS_MAX && !(said & HF_SAID_IN_FORCE); k++)
        said &= ~HF_SAID_NEAR(k);
    if (said & HF_SAID_IN_FORCE && !lead->proved_from && all_in_place(lead))
        prove(lead, now_ms + 40);
    if (all && lead->main.pg && copy->replicated)
        maintain_access(lead, now_ms);
    if (all && lead->main.pg)
        hf_postgresql_tend_slots(lead->request, &lead->main, copy->site[0], spared, &lead->reply);
    hf_postgresql_audit(lead->request, &lead->main, &lead->audit, &lead->reply.copies);
    if (!lead->reply.text[0])
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", lead->raised);
    return said | ask_site(lead, now_ms);
}

void hf_postgresql_lead(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    static struct lead lead;
    uint64_t told_ms = 0;
    lead = (struct lead){.request = request, .reply.more = true};
    hf_connection_init(&lead.main);
    hf_connection_init(&lead.probe);
    hf_strbuf_init(&lead.question);
    if (request->copy.site[0])
        hf_source_init(&lead.site, request, request->copy.site);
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
        hf_process_sleep(now_ms + (watches ? 1 : 4) * request->interval_ms);
    }
    hf_connection_close(&lead.main);
    hf_connection_close(&lead.probe);
    hf_connection_close(&lead.audit.scan);
    hf_source_close(&lead.site);
    hf_strbuf_release(&lead.question);
}
