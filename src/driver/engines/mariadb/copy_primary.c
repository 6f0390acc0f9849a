/*
 * copy_primary.c - the stream of a primary: its commits wait for its copy, or for nobody.
 *
 * Happy path: the server is told. That its copy is waited for is *seen*: that is the only replica
 * which acknowledges, a commit of our own has come through, and none went unacknowledged meanwhile.
 * An acknowledgement is of all log before it, too.
 * Failure modes: commits wait for half a second -> the replica lags if it is still receiving, and
 * is otherwise silent. A setting was changed, it fell back to asynchronous, or another replica
 * acknowledges -> defied. No answer -> nothing is said.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_receipt.h"
#include "driver/engines/server/copy_observer.h"
#include "driver/engines/server/copy_progress.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/engines/server/pace.h"
#include "driver/ship/ship.h"

#define ASK_MS 2000u
#define SILENT_MS 500u
#define NEAR_MS 1000u
#define STRANGER_MS 300u /* the sender of a copy that has come back ends in that time */
#define FINDS_S 5u       /* after its start its copy has to find it first */
#define TELL_MS 1000u
#define PURGE_MS 10000u
#define RESET_MS 3000u /* a connected replica notices a reset of the binary log in that time */
#define HEARTBEAT_BYTES 1024u /* the host of a frozen replica still accepts heartbeats */

/* BACKUP, HELD_BACKUP: a replica requests one. LEVEL: the newest sender that has sent all; 0 =
 * none. REPEATS: the CLIENTS that only repeat an acknowledgement (copy_receipt.c). */
enum {
    LOGS,
    ENCRYPTS,
    ENABLED,
    STRICT,
    ON,
    CLIENTS,
    WAITING,
    ACKED,
    UNACKED,
    UP_S,
    BACKUP,
    HELD_BACKUP,
    LEVEL,
    REPEATS,
    FACTS
};

#define STATUS(name) "SUM(IF(VARIABLE_NAME = '" name "', VARIABLE_VALUE, 0)), "
#define SEMI(name) STATUS("RPL_SEMI_SYNC_MASTER_" name)

/* clang-format off */
static const char question[] =
    "SELECT CONCAT_WS(' ', @@log_bin + 0, @@encrypt_binlog + 0, @@rpl_semi_sync_master_enabled + 0, "
    "@@rpl_semi_sync_master_wait_point = 'AFTER_SYNC' AND @@rpl_semi_sync_master_wait_no_slave AND "
    "@@rpl_semi_sync_master_timeout >= " HF_MARIADB_FOR_EVER " AND @@sync_binlog = 1, "
    "SUM(VARIABLE_NAME = 'RPL_SEMI_SYNC_MASTER_STATUS' AND VARIABLE_VALUE = 'ON'), "
    SEMI("CLIENTS") SEMI("WAIT_SESSIONS") SEMI("YES_TX") SEMI("NO_TX") STATUS("UPTIME")
    "IS_USED_LOCK(" HF_MARIADB_BACKUP_LOCK ") IS NOT NULL, "
    "IS_USED_LOCK(" HF_MARIADB_HELD_BACKUP_LOCK ") IS NOT NULL, "
    "(SELECT CONCAT_WS(' ', IFNULL(MAX(IF(STATE LIKE '%has sent all binlog%', ID, 0)), 0), "
    "IFNULL(SUM(DB = '" HF_MARIADB_RECEIPT_DB "'), 0)) FROM information_schema.PROCESSLIST "
    "WHERE COMMAND = 'Binlog Dump')) FROM information_schema.GLOBAL_STATUS "
    "WHERE VARIABLE_NAME LIKE 'RPL_SEMI_SYNC_MASTER%' OR VARIABLE_NAME = 'UPTIME'";
/* clang-format on */

static const char skipped_text[] =
    "a commit succeeded without waiting for the replica, for example after KILL QUERY";

struct lead {
    const struct hf_driver_request *request;
    struct hf_mariadb main, probe;
    struct hf_mariadb_schema schema;
    struct hf_driver_reply reply;
    struct hf_mariadb_upkeep account;
    uint64_t facts[FACTS];
    unsigned other;                /* which member its copy is */
    bool told, streams, filters;   /* the server was; its copy does; the binary log does */
    bool looked, proved, answered; /* at its filters; the copy is; the commit of the proof was */
    uint64_t acked, unacked;       /* commits: at the last look; when the proof began */
    uint64_t unacked_before;       /* UNACKED at the previous check; UINT64_MAX = none */
    bool skipped;                  /* a commit succeeded without an acknowledgement */
    uint64_t sender;               /* the last one that was level while commits came through */
    uint64_t moved_ms, level_ms, alone_ms, purge_ms;
    uint64_t delivered, delivered_ms; /* bytes sent to the replica, and when they last grew */
    uint64_t report;                  /* the query id of the replica's latest progress report */
    struct hf_copy_slowness slowness;
    struct hf_ship_path index; /* of the binary log */
    uint64_t distrust_ms;      /* until then, the replica may be from before a reset */
    bool was_only;             /* at the previous check, only our replica was acknowledging */
};

static bool ask(struct lead *lead, const char *statement)
{
    return hf_mariadb_do(&lead->main, lead->request, statement, hf_monotonic_ms() + ASK_MS);
}

static void take_cell(void *user, const char *column, const char *value)
{
    struct lead *lead = user;
    if (!strcmp(column, "Host"))
        lead->streams |= !strcmp(value, lead->request->copy.members[lead->other]);
    else if (!strcmp(column, "Binlog_Do_DB") || !strcmp(column, "Binlog_Ignore_DB"))
        lead->filters |= value[0] != '\0';
    else if (!strcmp(column, "log_index"))
        lead->index = hf_ship_path("%s", value);
}

static bool watch_resets(struct lead *lead)
{
    bool reset = false;
    if (!lead->facts[LOGS] || lead->request->copy.role != HF_COPY_PRIMARY)
        return true;
    if ((!lead->index.text[0] && !ask(lead, "SELECT @@log_bin_index AS log_index")) ||
        !hf_mariadb_watch_resets(&lead->main, lead->request, lead->index.text, &reset))
        return false;
    if (reset)
        lead->distrust_ms = hf_monotonic_ms() + RESET_MS;
    return true;
}

static bool look(struct lead *lead)
{
    if (!lead->told && !hf_mariadb_await(&lead->main, lead->request, hf_monotonic_ms() + ASK_MS))
        return false;
    lead->told = true;
    lead->streams = false;
    return ask(lead, "SHOW SLAVE HOSTS") && ask(lead, question) &&
           hf_pace_numbers(lead->main.value, lead->facts, FACTS) && watch_resets(lead);
}

/* KILL QUERY ends the wait of a whole commit group, and the server reports success to its clients.
 * The replica can count as synchronized before this stream has a proof, for example after the
 * primary has moved. The finding holds until the cluster reacts, which restarts the stream.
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
    lead->unacked_before = lead->facts[WAITING] || !lead->streams ? unacked : UINT64_MAX;
    return lead->skipped;
}

static const char *defiance(struct lead *lead, uint64_t now_ms)
{
    const uint64_t *facts = lead->facts;
    if (facts[CLIENTS] <= lead->streams + facts[REPEATS] || !lead->alone_ms)
        lead->alone_ms = now_ms;
    if (!facts[LOGS])
        return "the primary was started without a binary log; restart it, for example with "
               "holdfast move";
    if (facts[ENCRYPTS] || lead->filters)
        return "replication needs a complete, unencrypted binary log; remove encrypt_binlog, "
               "binlog_do_db and binlog_ignore_db";
    if (now_ms >= lead->alone_ms + STRANGER_MS)
        return "a replica that Holdfast does not manage is acknowledging commits; turn off "
               "rpl_semi_sync_slave_enabled on that replica";
    if (!lead->request->copy.awaited)
        return facts[ENABLED] ? "rpl_semi_sync_master_enabled was turned on manually, but Holdfast "
                                "manages this setting"
                              : NULL;
    if (!facts[ENABLED] || !facts[STRICT] || !facts[ON])
        return "commits are not guaranteed to wait for the replica; do not change "
               "rpl_semi_sync_master_* or sync_binlog";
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
        if (!hf_mariadb_do(&lead->probe, lead->request, "SET sql_log_bin = 1", until_ms + ASK_MS))
            return;
    }
    enum hf_answer answer = hf_mariadb_ask(&lead->probe, HF_MARIADB_PROOF, until_ms);
    lead->answered = answer == HF_ANSWER_YES;
    if (answer == HF_ANSWER_ERROR)
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", lead->probe.text);
    if (answer != HF_ANSWER_NOT_YET)
        hf_mariadb_close(&lead->probe);
}

static void forget_proof(struct lead *lead)
{
    lead->proved = lead->answered = false;
    hf_mariadb_close(&lead->probe);
}

/* A replica on a 0.2.0 node does not repeat a lost acknowledgement, so another commit follows each
 * reconnection. */
static bool needs_commit(const struct lead *lead, bool silent)
{
    uint64_t level = lead->facts[LEVEL];
    return !lead->proved || lead->answered || lead->probe.state != HF_MARIADB_CLOSED ||
           (silent && level && level != lead->sender);
}

/* A replica can need many seconds to sync what its host has already received. */
static void read_report(struct lead *lead, const char *login, uint64_t now_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP query;
    uint64_t report;
    hf_strbuf_init(&query);
    hf_strbuf_add(&query, "SELECT MAX(QUERY_ID) FROM information_schema.PROCESSLIST WHERE DB = "
                          "'" HF_MARIADB_RECEIPT_DB "' AND USER = ");
    hf_mariadb_quote(login, &query);
    if (hf_strbuf_ok(&query) && ask(lead, query.data) &&
        hf_pace_numbers(lead->main.value, &report, 1) && report > lead->report) {
        lead->report = report;
        lead->delivered_ms = now_ms;
    }
}

/* A replica acknowledges only whole transactions. TCP shows progress even within one event. */
static void measure_delivery(struct lead *lead, uint64_t now_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP query;
    struct hf_credentials login;
    struct hf_error error;
    uint64_t ports[3];
    hf_strbuf_init(&query);
    if (hf_mariadb_copy_login(lead->request, &login, &error) < 0)
        return;
    hf_strbuf_add(
        &query, "SELECT CONCAT_WS(' ', @@port, SUBSTRING_INDEX(HOST, ':', -1), @@extra_port) FROM "
                "information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump' AND USER = ");
    hf_mariadb_quote(login.login, &query);
    hf_strbuf_add(&query, " AND DB IS NULL ORDER BY ID DESC LIMIT 1");
    read_report(lead, login.login, now_ms);
    explicit_bzero(&login, sizeof(login));
    if (!hf_strbuf_ok(&query) || !ask(lead, query.data) ||
        !hf_pace_numbers(lead->main.value, ports, 3))
        return;
    hf_observer_note_port(lead->other, (uint16_t)ports[1]);
    uint64_t bytes = hf_copy_delivered_bytes((uint16_t)ports[0], (uint16_t)ports[1]);
    if (!bytes && ports[2])
        bytes = hf_copy_delivered_bytes((uint16_t)ports[2], (uint16_t)ports[1]);
    if (lead->delivered && bytes > lead->delivered + HEARTBEAT_BYTES)
        lead->delivered_ms = now_ms;
    lead->delivered = bytes;
}

/* Returns HF_SAID_SILENT, HF_SAID_LAGS or 0 for an awaited replica. */
static uint64_t judge_wait(struct lead *lead, uint64_t now_ms)
{
    unsigned k = lead->other;
    uint64_t waited_ms = now_ms - lead->moved_ms;
    if (waited_ms && lead->streams)
        measure_delivery(lead, now_ms);
    else
        lead->delivered = 0;
    uint64_t since_ms = lead->delivered_ms > lead->moved_ms ? lead->delivered_ms : lead->moved_ms;
    bool silent = now_ms >= since_ms + SILENT_MS;
    lead->reply.copies.held = (uint8_t)(hf_copy_is_held(since_ms, now_ms) << k);
    if (hf_copy_slowness_note(&lead->slowness, waited_ms && !silent, now_ms))
        hf_cut(lead->reply.text, sizeof(lead->reply.text), HF_COPY_SLOW_TEXT,
               lead->request->copy.members[k]);
    if (silent)
        return HF_SAID_SILENT(k);
    return waited_ms >= SILENT_MS ? HF_SAID_LAGS(k) : 0;
}

static uint64_t judge_copy(struct lead *lead, uint64_t now_ms)
{
    const uint64_t *facts = lead->facts;
    unsigned k = lead->other;
    bool awaited = lead->request->copy.awaited;
    if (!facts[WAITING] || facts[ACKED] != lead->acked || !lead->moved_ms || facts[UP_S] < FINDS_S)
        lead->moved_ms = now_ms;
    lead->acked = facts[ACKED];
    if (facts[LEVEL] && lead->moved_ms == now_ms)
        lead->sender = facts[LEVEL];
    uint64_t late = awaited ? judge_wait(lead, now_ms) : 0;
    bool silent = late & HF_SAID_SILENT(k);
    bool only = lead->streams && facts[CLIENTS] == 1;
    /* A replica that has diverged is also listed, for the moment until it is refused. */
    if (only && lead->was_only && facts[LEVEL])
        lead->level_ms = now_ms;
    lead->was_only = only;
    if (facts[CLIENTS] > lead->streams)
        forget_proof(lead);
    else if (awaited && only && lead->looked && needs_commit(lead, silent))
        prove(lead, now_ms + 40);
    if (!late && facts[CLIENTS] < (uint64_t)lead->streams)
        late = HF_SAID_LAGS(k); /* it streams without acknowledging: see copy_catchup.c */
    bool near = only && !late && lead->level_ms && now_ms < lead->level_ms + NEAR_MS;
    return (near ? HF_SAID_NEAR(k) : 0) | late | (lead->proved ? HF_SAID_PROVED(k) : 0);
}

/* Behind commits that wait, whatever asks for the binary log waits, too. */
static void tend(struct lead *lead, uint64_t said, uint64_t now_ms)
{
    struct hf_gtids all = {0};
    if (ask(lead, "SELECT @@gtid_binlog_pos") && hf_gtids_add(&all, lead->main.value))
        lead->reply.copies.transactions = hf_gtids_sum(&all);
    bool near = said & HF_SAID_NEAR(lead->other);
    if (lead->facts[LOGS] && !lead->facts[WAITING])
        hf_mariadb_repair_logs(lead->request);
    if (now_ms < lead->purge_ms || !lead->facts[LOGS] || (lead->request->copy.awaited && !near))
        return;
    lead->purge_ms = now_ms + PURGE_MS;
    uint64_t bytes = hf_mariadb_purge(lead->request, !near);
    lead->reply.copies.of[lead->other].kept = near ? 0 : bytes;
}

static void check_schema(struct lead *lead)
{
    struct hf_driver_reply *reply = &lead->reply;
    hf_mariadb_schema_poll(&lead->schema, lead->request);
    memcpy(reply->copies.unprotected, lead->schema.unprotected, sizeof(reply->copies.unprotected));
    if (!reply->text[0])
        hf_cut(reply->text, sizeof(reply->text), "%s", lead->schema.advice);
}

static uint64_t one_round(struct lead *lead, bool all)
{
    lead->reply.copies.held = 0;
    uint64_t began_ms = hf_monotonic_ms();
    bool answered = look(lead);
    hf_observer_note_poll(answered, began_ms);
    if (!answered) {
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", lead->main.text);
        return 0;
    }
    uint64_t now_ms = hf_monotonic_ms();
    if (lead->other >= lead->request->copy.count)
        return HF_SAID_IN_FORCE;
    if (lead->facts[lead->facts[ENABLED] ? HELD_BACKUP : BACKUP])
        hf_mariadb_backup_offer(lead->request, lead->facts[ENABLED]);
    if (!lead->looked && (!lead->facts[WAITING] || lead->streams))
        lead->looked = ask(lead, "SHOW MASTER STATUS");
    lead->reply.copies.of[lead->other].streams = lead->streams;
    if (lead->streams && hf_observer_needs_port(lead->other))
        measure_delivery(lead, now_ms);
    const char *why = defiance(lead, now_ms);
    if (why) {
        forget_proof(lead);
        hf_cut(lead->reply.text, sizeof(lead->reply.text), "%s", why);
    }
    uint64_t said = why ? HF_SAID_DEFIED : HF_SAID_IN_FORCE | judge_copy(lead, now_ms);
    if (now_ms < lead->distrust_ms)
        said &= ~(HF_SAID_NEAR(lead->other) | HF_SAID_PROVED(lead->other));
    if (why == skipped_text)
        said |= HF_SAID_IN_FORCE;
    if (all)
        tend(lead, said, now_ms);
    check_schema(lead);
    return said | (lead->schema.unprotected[0] ? HF_SAID_CRASH_UNSAFE : 0) |
           (lead->schema.no_dump ? HF_SAID_NO_DUMP : 0);
}

/* Member 0 of a replicated instance is the group, which has no server. */
static unsigned other_member(const struct hf_driver_copy *copy)
{
    unsigned first = copy->replicated ? 1 : 0;
    return copy->self == first ? first + 1 : first;
}

void hf_mariadb_lead(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct lead lead = {.request = request,
                        .reply.more = true,
                        .other = other_member(&request->copy),
                        .unacked_before = UINT64_MAX};
    uint64_t told_ms = 0;
    hf_mariadb_init(&lead.main);
    hf_mariadb_init(&lead.probe);
    lead.main.each = take_cell;
    lead.main.user = &lead;
    for (bool heard = true; heard;) {
        uint64_t now_ms = hf_monotonic_ms();
        bool due = now_ms >= told_ms + TELL_MS;
        uint64_t said = one_round(&lead, due);
        if (due || said != lead.reply.copies.said || lead.reply.copies.held) {
            lead.reply.copies.said = said;
            heard = send(user, &lead.reply) >= 0;
            lead.reply.text[0] = '\0';
            told_ms = due ? now_ms : told_ms;
        }
        if (due)
            hf_mariadb_admit(&lead.main, request, &lead.account, &lead.reply);
        unsigned intervals = lead.facts[WAITING] ? 1 : 2;
        hf_process_sleep(now_ms + (request->copy.awaited ? intervals : 4) * request->interval_ms);
    }
    hf_mariadb_close(&lead.main);
    hf_mariadb_close(&lead.probe);
    hf_mariadb_close(&lead.schema.connection);
}
