/*
 * primary.c - watches a primary under one commit rule.
 *
 * Normal sequence: write and reload synchronous_standby_names. Then poll the server, check the rule
 * (rule.c), measure the replicas (lag.c), and maintain their logins and slots once a second.
 * Failure mode: the server does not answer -> nothing is reported.
 */
#include "driver/engines/postgresql/replication/primary.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/postgresql/replication/observer.h"
#include "driver/engines/server/pace.h"
#include "driver/process/renewal.h"

#define TELL_MS 1000U
#define ACCESS_MS 5000U
#define CLAIMED_MS 2500U /* longer than the pause between two claims of a slot */

/* The system identifier and WAITS. A setting for our own role or database hides the server's value,
 * which then has to be read from the command line or the files. */
static const char settings_question[] =
    "PREPARE settings AS SELECT concat_ws(' ', system_identifier::numeric + CASE WHEN "
    "system_identifier < 0 THEN "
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

static const char *name_of(const struct hf_driver_copy *copy, unsigned k)
{
    return k == HF_SITE_INDEX(copy->replicated) ? HF_COPY_SITE
           : k < copy->count                    ? copy->members[k]
                                                : "";
}

/* One row, however many follow. What one that is away has, its slot knows. */
static void compose(struct primary *primary)
{
    const struct hf_driver_copy *copy = &primary->request->copy;
    char awaited[HF_AWAITED_MAX];
    hf_postgresql_awaited(copy, awaited);
    hf_strbuf_addf(
        &primary->question,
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
        hf_strbuf_addf(&primary->question, "%s'%s'", k ? ", " : "", name_of(copy, k));
    hf_strbuf_add(
        &primary->question,
        "]) WITH ORDINALITY m(name, k) LEFT JOIN pg_get_replication_slots() s ON "
        "s.slot_name = m.name LEFT JOIN pg_stat_get_wal_senders() r ON r.pid = s.active_pid "
        "AND (r.replay_lsn IS NOT NULL OR (SELECT application_name FROM "
        "pg_stat_get_activity(r.pid)) <> 'holdfast')))"); /* which only copies WAL */
    hf_strbuf_addf(&primary->question, "; %s; PREPARE grant_claims AS %s", settings_question,
                   hf_postgresql_grant_claims_sql);
}

bool hf_pg_primary_query(struct primary *primary, const char *statement)
{
    if (!primary->main.pg)
        return false;
    enum hf_answer answer =
        hf_connection_ask(&primary->main, statement, hf_monotonic_ms() + ASK_MS);
    if (answer == HF_ANSWER_YES)
        return true;
    hf_cut(primary->reply.text, sizeof(primary->reply.text), "%s",
           answer == HF_ANSWER_ERROR ? primary->main.text : "the server is not responding");
    hf_connection_close(&primary->main);
    return false;
}

/* The test commit of an earlier rule would wait for as long as its replica is away. */
static bool connect_to(struct primary *primary)
{
    struct hf_error error;
    int changed = hf_postgresql_copies_write(primary->request, NULL, &error);
    if (changed < 0) {
        hf_cut(primary->reply.text, sizeof(primary->reply.text), "%s", error.text);
        return false;
    }
    /* Commits may be waiting for this, and have every connection: a session may be none. */
    bool reloads = !changed || hf_postgresql_signal(primary->request, SIGHUP);
    if (!hf_postgresql_own_session(primary->request, &primary->main, hf_monotonic_ms() + ASK_MS)) {
        const char *refusal = hf_postgresql_refusal(&primary->main);
        if (refusal)
            hf_cut(primary->reply.text, sizeof(primary->reply.text),
                   "Holdfast cannot log in to the primary to manage its replicas: %s", refusal);
        return false;
    }
    primary->main.polls = true;
    primary->reloaded_ms = 0;
    hf_postgresql_limits_tell(&primary->main, primary->raised, sizeof(primary->raised));
    return primary->main.pg &&
           (reloads || hf_pg_primary_query(primary, "SELECT pg_reload_conf()")) &&
           hf_pg_primary_query(
               primary, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE "
                        "application_name = 'holdfast' AND wait_event = 'SyncRep'") &&
           hf_pg_primary_query(primary, primary->question.data);
}

bool hf_pg_primary_poll(struct primary *primary, bool all)
{
    struct hf_strbuf HF_STRBUF_CLEANUP row; /* too long for main.value */
    char statement[96];
    hf_strbuf_init(&row);
    if (all && (!hf_pg_primary_query(primary,
                                     "SET LOCAL synchronous_commit TO DEFAULT; EXECUTE settings") ||
                sscanf(primary->main.value, "%" SCNu64 " %" SCNu64, &primary->facts[SYSTEM],
                       &primary->facts[WAITS]) != 2))
        return false;
    (void)snprintf(statement, sizeof(statement), "EXECUTE look(%" PRIu64 ", %" PRIu64 ")",
                   primary->facts[SYSTEM], primary->facts[WAITS]);
    primary->main.rows = &row;
    bool answered = hf_pg_primary_query(primary, statement) && hf_strbuf_ok(&row) && row.length;
    primary->main.rows = NULL;
    if (!answered)
        return false;
    row.data[row.length - 1] = '\0';
    return hf_pace_numbers(row.data, primary->facts, FIRST_REPLICA + EACH * HF_MEMBERS_MAX);
}

bool hf_pg_primary_commit_waits(struct primary *primary)
{
    return hf_pg_primary_query(
               primary,
               "SELECT 1 FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep' LIMIT 1") &&
           primary->main.value[0];
}

static void grant_claims(struct primary *primary, uint64_t said, bool all)
{
    bool due = false;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        due |= facts_of(primary, k)[SENDER] && (all || said & HF_SAID_SILENT(k));
    if (due && hf_pg_primary_query(primary, "EXECUTE grant_claims") &&
        primary->main.value[0] != '0')
        primary->claimed_ms = hf_monotonic_ms();
}

/* Whether too few replicas respond, and a WAL sender is to blame: it is stopped, or it still runs
 * after its replica has claimed the slot. */
static bool sender_hangs(const struct primary *primary, uint64_t said, uint64_t now_ms)
{
    unsigned silent = 0, hung = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        pid_t sender = (pid_t)facts_of(primary, k)[SENDER];
        if (!(said & HF_SAID_SILENT(k)))
            continue;
        silent++;
        hung +=
            sender && (now_ms < primary->claimed_ms + CLAIMED_MS || hf_server_is_stopped(sender));
    }
    return hung && silent > primary->request->copy.slack;
}

static bool site_streams(const struct primary *primary)
{
    return primary->reply.copies.of[HF_SITE_INDEX(primary->request->copy.replicated)].streams;
}

static void maintain_access(struct primary *primary, uint64_t now_ms)
{
    struct hf_error error;
    bool all_stream = !primary->request->copy.site[0] || site_streams(primary);
    for (unsigned k = primary->request->copy.replicated; k < primary->request->copy.count; k++)
        all_stream &= k == primary->request->copy.self || primary->reply.copies.of[k].streams;
    if (all_stream && now_ms < primary->access_ms)
        return;
    if (!all_stream)
        hf_postgresql_grant_requests(&primary->main, primary->request->copy.awaited &&
                                                         !hf_pg_primary_can_commit(primary));
    hf_postgresql_check_readable(primary->request, primary->unreadable);
    if (hf_postgresql_maintain_access(primary->request, &primary->main, &error) == 0)
        primary->access_ms = now_ms + ACCESS_MS;
    else
        hf_cut(primary->reply.text, sizeof(primary->reply.text), "%s", error.text);
}

static uint64_t one_round(struct primary *primary, bool all)
{
    const struct hf_driver_copy *copy = &primary->request->copy;
    all |= !primary->main.pg;
    primary->reply.copies.held = 0;
    uint64_t began_ms = hf_monotonic_ms();
    bool answered = (primary->main.pg || connect_to(primary)) && hf_pg_primary_poll(primary, all);
    hf_observer_note_poll(answered, began_ms);
    if (!answered)
        return 0;
    uint64_t now_ms = hf_monotonic_ms();
    uint64_t said = hf_pg_primary_check_rule(primary, now_ms, all);
    primary->reply.copies.position = primary->facts[POSITION];
    primary->reply.copies.transactions = primary->facts[TRANSACTIONS];
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        said |= k == copy->self ? 0 : hf_pg_primary_measure_replica(primary, k, now_ms);
    grant_claims(primary, said, all);
    hf_pg_primary_warn_of_slowness(primary, said, now_ms);
    primary->reply.copies.held = hf_pg_primary_find_held(primary, now_ms);
    /* Otherwise a server that defies each new rule would have it named and dropped for ever. */
    for (unsigned k = 0; k < HF_MEMBERS_MAX && !(said & HF_SAID_IN_FORCE); k++)
        said &= ~HF_SAID_NEAR(k);
    if (hf_renewal_is_due()) /* commits may be waiting for the next rule */
        return said;
    if (said & HF_SAID_IN_FORCE && !primary->proof.position && hf_pg_primary_can_commit(primary))
        hf_pg_primary_prove_rule(primary, now_ms + 40);
    if (all && primary->main.pg && copy->replicated)
        hf_postgresql_report_stall(primary->request, &primary->main,
                                   sender_hangs(primary, said, now_ms));
    if (all && primary->main.pg)
        maintain_access(primary, now_ms);
    if (all && primary->main.pg)
        hf_postgresql_tend_slots(primary->request, &primary->main, copy->site[0],
                                 hf_pg_primary_slots_to_keep(primary, now_ms), &primary->reply);
    hf_postgresql_audit(primary->request, &primary->main, &primary->audit, &primary->reply.copies);
    if (!primary->reply.text[0])
        hf_cut(primary->reply.text, sizeof(primary->reply.text), "%s",
               primary->unreadable[0] ? primary->unreadable
               : primary->raised[0]   ? primary->raised
                                      : primary->audit.stale);
    if (all)
        primary->reply.copies.site_ready = site_streams(primary) &&
                                           hf_pg_primary_query(primary, HF_SITE_READY_SQL) &&
                                           primary->main.value[0];
    return said;
}

/* Whether only a commit can change what the next poll would find. */
static bool is_settled(const struct primary *primary, uint64_t said)
{
    const struct hf_driver_copy *copy = &primary->request->copy;
    bool settled = said & HF_SAID_IN_FORCE;
    for (unsigned k = copy->replicated; k < copy->count; k++) {
        uint64_t wanted = HF_SAID_NEAR(k) | (copy->awaited >> k & 1 ? HF_SAID_PROVED(k) : 0);
        settled &=
            k == copy->self || ((said & wanted) == wanted && !primary->reply.copies.of[k].behind &&
                                !primary->replicas[k].confirmed.lag_ms);
    }
    return settled;
}

void hf_postgresql_lead(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    static struct primary primary;
    struct hf_idle idle = hf_postgresql_idle(request);
    uint64_t told_ms = 0;
    static struct replica replicas[HF_MEMBERS_MAX];
    if (!hf_observer_continues())
        memset(replicas, 0, sizeof(replicas));
    primary = (struct primary){.request = request, .reply.more = true, .replicas = replicas};
    hf_connection_init(&primary.main);
    hf_connection_init(&primary.probe);
    hf_strbuf_init(&primary.question);
    compose(&primary);
    for (bool heard = hf_strbuf_ok(&primary.question); heard && !hf_renewal_is_due();) {
        uint64_t now_ms = hf_monotonic_ms();
        bool due = now_ms >= told_ms + TELL_MS;
        uint64_t said = one_round(&primary, due);
        if (hf_renewal_is_due())
            break;
        if (due || said != primary.reply.copies.said || primary.reply.copies.held) {
            primary.reply.copies.said = said;
            heard = send(user, &primary.reply) >= 0;
            primary.reply.text[0] = '\0';
            told_ms = due ? now_ms : told_ms;
        }
        bool watches = request->copy.awaited || !primary.was_in_force;
        uint64_t late_ms = hf_idle_sooner(told_ms + TELL_MS, primary.audit.next_scan_ms);
        (void)hf_idle_sleep(&idle, now_ms + (watches ? 1 : 4) * request->interval_ms,
                            is_settled(&primary, said) ? late_ms : 0);
    }
    hf_idle_close(&idle);
    hf_connection_close(&primary.main);
    hf_connection_close(&primary.probe);
    hf_connection_close(&primary.audit.scan);
    hf_strbuf_release(&primary.question);
}
