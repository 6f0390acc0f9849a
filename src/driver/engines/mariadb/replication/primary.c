/*
 * primary.c - the stream of a primary: its commits wait as the commit rule says.
 *
 * Happy path: the server is told. That the replicas are waited for is *seen*: only they
 * acknowledge, a commit of our own has come through, and none went unacknowledged meanwhile. An
 * acknowledgement is of all log before it, too. If the rule has slack, that commit does not show
 * who has it, so each replica confirms it (copy_gate.h).
 * Failure modes: commits wait -> see lag.c. A setting was changed, it fell back to
 * asynchronous, or another replica acknowledges -> defied. No answer -> nothing is said.
 */
#include "driver/engines/mariadb/replication/primary.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/replication/observer.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/replication/observer.h"
#include "driver/process/renewal.h"
#include "driver/ship/ship.h"

#define ASK_MS 2000u
#define BRIEF_MS 40U     /* for a statement whose answer a later poll can collect */
#define STRANGER_MS 300u /* the sender of a copy that has come back ends in that time */
#define FINDS_S 5u       /* after its start its copy has to find it first */
#define FULL_BYTES (1U << 20)
#define TELL_MS 1000u
#define LOWER_MS 10000U /* for the remaining replicas to receive the waiting commits */
#define PURGE_MS 10000u
#define RESET_MS 3000u /* a connected replica notices a reset of the binary log in that time */

#define STATUS(name) "SUM(IF(VARIABLE_NAME =" name ", VARIABLE_VALUE, 0)), "
#define SEMI(name) STATUS(HF_SQL_COUNTER(name))

/* clang-format off */
static const char question[] =
    "SELECT CONCAT_WS(' ', @@log_bin + 0," HF_SQL_ENCRYPTS "+ 0," HF_SQL_WAITS "+ 0,"
    HF_SQL_SEMI_SYNC("@@", "wait_point") "= 'AFTER_SYNC' AND"
    HF_SQL("@@rpl_semi_sync_master_wait_no_slave", "@@rpl_semi_sync_source_wait_no_replica") "AND"
    HF_SQL_SEMI_SYNC("@@", "timeout") ">=" HF_SQL_FOR_EVER "AND @@sync_binlog = 1,"
    HF_SQL("0", "@@rpl_semi_sync_source_wait_for_replica_count") ", "
    "SUM(VARIABLE_NAME =" HF_SQL_COUNTER("STATUS") "AND VARIABLE_VALUE = 'ON'), "
    SEMI("CLIENTS") SEMI("WAIT_SESSIONS") SEMI("YES_TX") SEMI("NO_TX") STATUS("'UPTIME'")
    "IS_USED_LOCK(IF(" HF_SQL("@@rpl_semi_sync_master_enabled", "FALSE") ", "
    HF_MARIADB_HELD_BACKUP_LOCK ", " HF_MARIADB_BACKUP_LOCK ")) IS NOT NULL OR "
    "IS_USED_LOCK(" HF_MARIADB_UNHELD_BACKUP_LOCK ") IS NOT NULL, "
    "@@port," HF_SQL("@@extra_port", "@@admin_port") ") FROM" HF_SQL_STATUS
    "WHERE VARIABLE_NAME LIKE 'RPL_SEMI_SYNC%' OR VARIABLE_NAME = 'UPTIME'";
/* clang-format on */

static const char skipped_text[] =
    "a commit succeeded without waiting for the replica, for example after KILL QUERY";

static bool ask(struct lead *lead, const char *statement)
{
    return hf_mariadb_do(&lead->main, lead->request, statement, hf_monotonic_ms() + ASK_MS);
}

static void take_cell(void *user, const char *column, const char *value)
{
    struct lead *lead = user;
    if (!strcmp(column, "Binlog_Do_DB") || !strcmp(column, "Binlog_Ignore_DB"))
        lead->filters |= value[0] != '\0';
    else if (!strcmp(column, "log_index"))
        lead->index = hf_ship_path("%s", value);
    for (unsigned k = 0; !strcmp(column, "Host") && k < lead->copy->count; k++)
        lead->of[k].streams |= lead->replicas >> k & 1 && !strcmp(value, lead->copy->members[k]);
}

/* MySQL's replicas notice a reset by the GTIDs alone (engines/mysql/history.c). */
static bool watch_resets(struct lead *lead)
{
    bool reset = false;
    if (!lead->facts[LOGS] || lead->copy->role != HF_COPY_PRIMARY ||
        hf_dialect(lead->request) != &hf_mariadb_dialect)
        return true;
    if ((!lead->index.text[0] && !ask(lead, "SELECT @@log_bin_index AS log_index")) ||
        !hf_mariadb_watch_resets(&lead->main, lead->request, lead->index.text, &reset))
        return false;
    if (reset)
        lead->distrust_ms = hf_monotonic_ms() + RESET_MS;
    return true;
}

static void add_hold(struct hf_strbuf *sql, const char *name)
{
    hf_strbuf_addf(sql, ", IS_USED_LOCK(%s) <=> CONNECTION_ID() OR GET_LOCK(%s, 0)", name, name);
}

static bool all_are_near(const struct lead *lead)
{
    EACH_REPLICA(lead, k)
    {
        if (!(lead->reply.copies.said & HF_SAID_NEAR(k)))
            return false;
    }
    return true;
}

/* Holds this side's locks, and reads those of the replicas. */
static bool exchange_signals(struct lead *lead, uint64_t now_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_add(&sql, "SELECT CONCAT(''");
    EACH_REPLICA(lead, k)
    {
        hf_strbuf_addf(&sql,
                       ", IS_USED_LOCK('%s') IS NOT NULL, "
                       "IS_USED_LOCK(CONCAT('%s_', CONNECTION_ID())) IS NOT NULL, "
                       "IS_USED_LOCK(CONCAT('%s_', CONNECTION_ID())) IS NOT NULL",
                       hf_gate_name(lead->copy, k, "progress").text,
                       hf_gate_name(lead->copy, k, "level").text,
                       hf_gate_name(lead->copy, k, "has").text);
    }
    hf_strbuf_add(&sql, ")");
    add_hold(&sql, HF_GATE_RULE);
    if (all_are_near(lead))
        add_hold(&sql, HF_GATE_NEAR);
    else
        hf_strbuf_add(&sql, ", RELEASE_LOCK(" HF_GATE_NEAR ")");
    if (lead->gated && lead->proved)
        add_hold(&sql, HF_GATE_PROVED);
    EACH_REPLICA(lead, k)
    {
        if (lead->gated && is_admitted(lead, k))
            add_hold(&sql, hf_ship_path("'%s'", hf_gate_name(lead->copy, k, "admit").text).text);
    }
    if (!hf_strbuf_ok(&sql) || !ask(lead, sql.data))
        return false;
    const char *digit = lead->main.value;
    EACH_REPLICA(lead, k)
    {
        struct replica *one = &lead->of[k];
        one->delivered_ms = *digit++ == '1' ? now_ms : one->delivered_ms;
        if (*digit++ == '1')
            one->complete_ms = one->delivered_ms = now_ms;
        one->confirms = *digit++ == '1';
        one->confirmed |= one->confirms && lead->proved;
    }
    return true;
}

/* A new session has another token, so an earlier confirmation cannot count again. */
static void forget_proof(struct lead *lead)
{
    if (lead->gated && lead->proved)
        hf_mariadb_close(&lead->main);
    lead->proved = lead->answered = false;
    hf_mariadb_close(&lead->probe);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        lead->of[k].confirmed = false;
}

static bool look(struct lead *lead)
{
    if (!lead->told) {
        uint64_t began_ms = hf_monotonic_ms();
        if (!hf_mariadb_await(&lead->main, lead->request, began_ms + ASK_MS))
            return false;
        hf_lead_discount(lead, began_ms);
    }
    lead->told = true;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        lead->of[k].streams = false;
    if (!ask(lead, "SHOW" HF_SQL("SLAVE HOSTS", "REPLICAS")) || !ask(lead, question) ||
        !hf_pace_numbers(lead->main.value, lead->facts, FACTS) ||
        !hf_senders_list(&lead->main, lead->request, &lead->senders))
        return false;
    if (lead->senders.forbidden) { /* somebody has unlocked a login */
        forget_proof(lead);
        lead->told = false;
    }
    return exchange_signals(lead, hf_monotonic_ms()) && watch_resets(lead);
}

/* How many replicas stream, of all or of those that may acknowledge. */
static unsigned count_streaming(const struct lead *lead, bool admitted)
{
    unsigned count = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        count += lead->of[k].streams && (!admitted || is_admitted(lead, k));
    return count;
}

/* KILL QUERY ends the wait of a whole commit group, and the server reports success to its clients.
 * The replica can count as synchronized before this stream has a proof, for example after the
 * primary has moved. The finding holds until the cluster reacts with a new rule.
 * If the cluster fails over instead, the record keeps a rejoin from discarding those commits. */
static bool skipped_wait(struct lead *lead)
{
    uint64_t unacked = lead->facts[UNACKED];
    struct hf_error error;
    lead->skipped |=
        unacked > lead->unacked_before || (lead->proved && unacked && unacked != lead->unacked);
    if (lead->skipped && !hf_unmanaged_read(lead->request).cause[0])
        (void)hf_unmanaged_record(lead->request, HF_UNMANAGED_KILLED, &error);
    /* Commits that were under way when the wait was turned on count as unacknowledged too. */
    lead->unacked_before =
        lead->facts[WAITING] || !count_streaming(lead, true) ? unacked : UINT64_MAX;
    return lead->skipped;
}

/* When a third member is added, the first replica still acknowledges with the common login. */
static unsigned count_known_clients(const struct lead *lead)
{
    unsigned count = (lead->gated ? lead->senders.syncing : 0) + lead->senders.repeats;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        count += lead->of[k].streams && is_admitted(lead, k) && !lead->senders.of[k].syncs;
    return count;
}

static const char *defiance(struct lead *lead, uint64_t now_ms)
{
    const uint64_t *facts = lead->facts;
    if (facts[CLIENTS] <= count_known_clients(lead) || !lead->alone_ms)
        lead->alone_ms = now_ms;
    if (!facts[LOGS])
        return "the primary was started without a binary log; restart it";
    if (facts[ENCRYPTS] || lead->filters)
        return "replication needs a complete, unencrypted binary log; remove encrypt_binlog, "
               "binlog_encryption, binlog_do_db and binlog_ignore_db";
    if (now_ms >= lead->alone_ms + STRANGER_MS)
        return "a replica that Holdfast does not manage is acknowledging commits; turn off "
               "semi-synchronous replication on that replica";
    if (!lead->needed)
        return facts[ENABLED] ? "semi-synchronous replication was turned on manually, but Holdfast "
                                "manages this setting"
                              : NULL;
    if (!facts[ENABLED] || !facts[STRICT] || !facts[ON] ||
        (facts[COUNT] && facts[COUNT] < lead->needed))
        return "commits are not guaranteed to wait for the replica; do not change "
               "rpl_semi_sync_* or sync_binlog";
    if (skipped_wait(lead))
        return skipped_text;
    return NULL;
}

/* A statement that is logged, and changes nothing. It counts at the look after its answer. */
static void prove(struct lead *lead, uint64_t until_ms)
{
    if (lead->answered) {
        lead->proved = lead->facts[UNACKED] == lead->unacked && lead->facts[ACKED];
        lead->answered = false;
        return;
    }
    if (lead->probe.state == HF_MARIADB_CLOSED) {
        lead->unacked = lead->facts[UNACKED];
        if (!hf_mariadb_do(&lead->probe, lead->request,
                           "SET sql_log_bin = 1, @held = GET_LOCK(" HF_MARIADB_ROTATION_LOCK
                           ", 0.1)",
                           until_ms + ASK_MS))
            return;
    }
    enum hf_answer answer =
        hf_mariadb_ask(&lead->probe, hf_dialect(lead->request)->proof, until_ms);
    lead->answered = answer == HF_ANSWER_YES;
    if (answer == HF_ANSWER_ERROR)
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", lead->probe.text);
    if (answer != HF_ANSWER_NOT_YET)
        hf_mariadb_close(&lead->probe);
}

/* A replica repeats a lost acknowledgement only while its node has a current holdfastd, so another
 * commit follows each reconnection. */
static bool needs_commit(const struct lead *lead, uint64_t now_ms)
{
    bool reconnected = false;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        uint64_t level = lead->senders.of[k].level;
        reconnected |= is_awaited(lead, k) && level && level != lead->of[k].sender;
    }
    return !lead->proved || lead->answered || lead->probe.state != HF_MARIADB_CLOSED ||
           (reconnected && now_ms >= lead->moved_ms + HF_SILENT_MS);
}

/* MySQL keeps the last acknowledgement of a replica that has left the rule. With a lower number,
 * that would release commits that the remaining replicas lack. */
static void finish_rule(struct lead *lead, uint64_t now_ms)
{
    unsigned complete = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        complete += is_awaited(lead, k) && lead->of[k].complete_ms;
    bool safe = lead->proved || complete >= lead->needed;
    if (safe || now_ms >= lead->began_ms + LOWER_MS)
        hf_mariadb_lower_needed(&lead->main, lead->request, !safe, now_ms + ASK_MS);
}

static void judge_rule(struct lead *lead, uint64_t now_ms)
{
    uint64_t clients = lead->facts[CLIENTS];
    unsigned known = lead->gated ? lead->senders.syncing : count_streaming(lead, false);
    if (lead->needed && lead->facts[COUNT] > lead->needed)
        finish_rule(lead, now_ms);
    if (clients > known)
        forget_proof(lead);
    else if (lead->needed && clients >= lead->needed && lead->looked && needs_commit(lead, now_ms))
        prove(lead, now_ms + BRIEF_MS);
}

static uint64_t judge_replicas(struct lead *lead, uint64_t now_ms)
{
    const uint64_t *facts = lead->facts;
    uint64_t said = 0;
    if (!facts[WAITING] || facts[ACKED] != lead->acked || !lead->moved_ms || facts[UP_S] < FINDS_S)
        lead->moved_ms = now_ms;
    lead->acked = facts[ACKED];
    judge_rule(lead, now_ms);
    EACH_REPLICA(lead, k)
    {
        said |= hf_lead_judge_replica(lead, k, now_ms);
    }
    return said;
}

/* Behind commits that wait, whatever asks for the binary log waits, too. */
static void tend(struct lead *lead, uint64_t said, uint64_t now_ms)
{
    struct hf_gtids all = {0};
    uint8_t far = 0;
    if (hf_mariadb_position(&lead->main, lead->request, &all, now_ms + ASK_MS))
        lead->reply.copies.transactions = hf_gtids_sum(&all);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        far |= (uint8_t)(said & HF_SAID_NEAR(k) ? 0 : lead->replicas & 1U << k);
    if (lead->facts[LOGS] && !lead->facts[WAITING])
        hf_mariadb_repair_logs(lead->request);
    bool may_wait = __builtin_popcount(lead->copy->awaited & far) > lead->copy->slack ||
                    (!(said & HF_SAID_DEFIED) && lead->moved_ms != now_ms);
    if (now_ms < lead->purge_ms || !lead->facts[LOGS] || may_wait)
        return;
    lead->purge_ms = now_ms + PURGE_MS;
    uint64_t bytes = hf_mariadb_purge(lead->request, far);
    hf_lead_discount(lead, now_ms);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        lead->reply.copies.of[k].kept = far >> k & 1 ? bytes : 0;
}

static void hold_while(struct lead *lead, const char *lock, bool *held, bool wanted)
{
    char statement[128];
    if (wanted)
        hf_cut(statement, sizeof(statement), "DO IFNULL(IS_USED_LOCK(%s), GET_LOCK(%s, 0))", lock,
               lock);
    else
        hf_cut(statement, sizeof(statement), "DO RELEASE_LOCK(%s)", lock);
    if ((wanted || *held) && ask(lead, statement))
        *held = wanted;
}

/* The server keeps running, but fails every statement that needs another file or more space. */
static void report_directory(struct lead *lead)
{
    const struct hf_driver_engine *engine = &lead->request->engine;
    struct hf_file_room room;
    hf_theirs_glance(true);
    bool full = hf_theirs_room(engine->user, engine->data, &room) == 0 && room.free < FULL_BYTES;
    hf_theirs_glance(false);
    hold_while(lead, HF_MARIADB_FULL_LOCK, &lead->full, full);
    hold_while(lead, HF_MARIADB_CLOSED_LOCK, &lead->closed, hf_mariadb_directory_is_closed(engine));
}

static void check_schema(struct lead *lead)
{
    struct hf_driver_reply *reply = &lead->reply;
    hf_mariadb_schema_poll(&lead->schema, lead->request);
    memcpy(reply->copies.unprotected, lead->schema.unprotected, sizeof(reply->copies.unprotected));
    memcpy(reply->copies.not_replicated, lead->schema.not_replicated,
           sizeof(reply->copies.not_replicated));
    if (!reply->text[0])
        hf_cut(reply->text, sizeof(reply->text), "%s", lead->schema.advice);
}

/* The answer can wait behind commits, and the main session must keep polling meanwhile. */
static void read_filters(struct lead *lead, uint64_t now_ms)
{
    struct hf_mariadb *session = &lead->status;
    bool begins = session->state == HF_MARIADB_CLOSED;
    if (begins && !hf_mariadb_do(session, lead->request, "DO 0", now_ms + ASK_MS))
        return;
    enum hf_answer answer = hf_mariadb_ask(session, hf_dialect_log_status(session->client),
                                           hf_monotonic_ms() + (begins ? BRIEF_MS : 1));
    lead->looked = answer == HF_ANSWER_YES;
    if (answer != HF_ANSWER_NOT_YET)
        hf_mariadb_close(session);
}

static void serve_replicas(struct lead *lead, uint64_t now_ms)
{
    const uint64_t *facts = lead->facts;
    bool blocked = facts[WAITING] && facts[CLIENTS] < lead->needed && lead->moved_ms &&
                   now_ms >= lead->moved_ms + ENTER_MS;
    if (hf_dialect(lead->request)->donate(&lead->donor, lead->request, facts[BACKUP], blocked))
        forget_proof(lead);
    if (!lead->looked && (!facts[WAITING] || count_streaming(lead, false)))
        read_filters(lead, now_ms);
    EACH_REPLICA(lead, k)
    {
        lead->reply.copies.of[k].streams = lead->of[k].streams;
        if (lead->of[k].streams && hf_observer_needs_port(k))
            hf_lead_measure_delivery(lead, k, now_ms);
        hf_lead_end_dead_sender(lead, k, now_ms);
    }
}

static uint64_t one_round(struct lead *lead, bool all)
{
    lead->reply.copies.held = 0;
    uint64_t began_ms = hf_monotonic_ms();
    bool answered = look(lead);
    hf_observer_note_poll(answered, began_ms);
    if (!answered) {
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", lead->main.text);
        return hf_mariadb_note_shutdown(lead->request);
    }
    uint64_t now_ms = hf_monotonic_ms();
    if (!lead->replicas)
        return HF_SAID_IN_FORCE;
    if (!lead->told || hf_renewal_is_due())
        return 0;
    serve_replicas(lead, now_ms);
    const char *why = defiance(lead, now_ms);
    if (why) {
        forget_proof(lead);
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", why);
    }
    uint64_t said = why ? HF_SAID_DEFIED : HF_SAID_IN_FORCE | judge_replicas(lead, now_ms);
    if (why == skipped_text)
        said |= HF_SAID_IN_FORCE;
    if (all) {
        report_directory(lead);
        tend(lead, said, now_ms);
    }
    check_schema(lead);
    return said | (lead->schema.unprotected[0] ? HF_SAID_CRASH_UNSAFE : 0) |
           (lead->schema.no_dump ? HF_SAID_NO_DUMP : 0);
}

/* Polls cost throughput, so they are rarer while all replicas are level, and one can be spared.
 * MariaDB's stay frequent, because an isolated primary must be suspended before a client's KILL. */
static unsigned intervals_to_rest(const struct lead *lead, uint64_t polled_ms)
{
    bool rests = lead->proved && lead->moved_ms >= polled_ms && lead->copy->slack &&
                 hf_dialect(lead->request) == &hf_mysql_dialect;
    EACH_REPLICA(lead, k)
    {
        rests &= lead->of[k].level_ms >= polled_ms;
    }
    if (rests)
        return 5;
    if (!lead->copy->awaited)
        return 4;
    return lead->facts[WAITING] ? 1 : 2;
}

/* Whether only a commit can change what the next poll would find. */
static bool is_settled(struct lead *lead, uint64_t said, uint64_t polled_ms)
{
    bool settled = said & HF_SAID_IN_FORCE && (lead->proved || !lead->needed) && !lead->answered &&
                   lead->probe.state == HF_MARIADB_CLOSED && !lead->facts[WAITING] &&
                   lead->alone_ms >= polled_ms;
    EACH_REPLICA(lead, k)
    {
        settled &= said & HF_SAID_NEAR(k) && lead->of[k].level_ms >= polled_ms &&
                   (!is_awaited(lead, k) || said & HF_SAID_PROVED(k));
    }
    if (settled && !lead->idle.directory.text[0] &&
        ask(lead, "SELECT LEFT(@@log_bin_basename, CHAR_LENGTH(@@log_bin_basename) - "
                  "LOCATE('/', REVERSE(@@log_bin_basename)))"))
        lead->idle.directory = hf_ship_path("%s", lead->main.value);
    return settled;
}

static void sleep_after_poll(struct lead *lead, uint64_t said, uint64_t polled_ms,
                             uint64_t report_ms)
{
    uint64_t soon_ms = polled_ms + intervals_to_rest(lead, polled_ms) * lead->request->interval_ms;
    uint64_t late_ms = hf_idle_sooner(report_ms, lead->schema.due_ms);
    if (!hf_idle_sleep(&lead->idle, soon_ms, is_settled(lead, said, polled_ms) ? late_ms : 0))
        return;
    /* While the server was idle, no commit waited and no replica fell behind. */
    lead->moved_ms = lead->alone_ms = hf_monotonic_ms();
    EACH_REPLICA(lead, k)
    {
        lead->of[k].level_ms = lead->moved_ms;
    }
}

void hf_mariadb_lead(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    static struct lead before;
    struct lead lead = {.request = request,
                        .copy = &request->copy,
                        .reply.more = true,
                        .replicas = hf_senders_expected(&request->copy),
                        .admitted = hf_gate_admitted(request),
                        .needed = hf_gate_needed(&request->copy),
                        .gated = hf_gate_applies(&request->copy),
                        .idle.user = request->engine.user,
                        .began_ms = hf_monotonic_ms(),
                        .unacked_before = UINT64_MAX};
    uint64_t told_ms = 0;
    lead.main.each = lead.status.each = take_cell;
    lead.main.user = lead.status.user = &lead;
    hf_lead_resume(&lead, hf_observer_continues() ? &before : NULL);
    for (bool heard = true; heard && !hf_renewal_is_due();) {
        uint64_t now_ms = hf_monotonic_ms();
        bool due = now_ms >= told_ms + TELL_MS;
        uint64_t said = one_round(&lead, due);
        if (hf_renewal_is_due()) /* commits may be waiting for the next rule */
            break;
        if (due || said != lead.reply.copies.said || lead.reply.copies.held) {
            lead.reply.copies.said = said;
            heard = send(user, &lead.reply) >= 0;
            lead.reply.text[0] = '\0';
            told_ms = due ? now_ms : told_ms;
        }
        if (due)
            hf_mariadb_admit(&lead.main, request, &lead.account, &lead.reply);
        sleep_after_poll(&lead, said, now_ms, told_ms + TELL_MS);
    }
    hf_idle_close(&lead.idle);
    hf_mariadb_close(&lead.main);
    hf_mariadb_close(&lead.probe);
    hf_mariadb_close(&lead.donor);
    hf_mariadb_close(&lead.status);
    hf_mariadb_close(&lead.schema.connection);
    before = lead;
}
