/*
 * copy_primary.c - the stream of a primary: its commits wait as the commit rule says.
 *
 * Happy path: the server is told. That the replicas are waited for is *seen*: only they
 * acknowledge, a commit of our own has come through, and none went unacknowledged meanwhile. An
 * acknowledgement is of all log before it, too. If the rule has slack, that commit does not show
 * who has it, so each replica confirms it (copy_gate.h).
 * Failure modes: commits wait for half a second -> a replica lags if it is still receiving, and is
 * otherwise silent. A setting was changed, it fell back to asynchronous, or another replica
 * acknowledges -> defied. No answer -> nothing is said.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/copy_lineage.h"
#include "driver/engines/mariadb/copy_senders.h"
#include "driver/engines/server/copy_observer.h"
#include "driver/engines/server/copy_progress.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/engines/server/pace.h"
#include "driver/ship/ship.h"

#define ASK_MS 2000u
#define SILENT_MS 500u
#define UNHEARD_MS 1500u /* three heartbeats */
#define ENTER_MS 2000u   /* for a replica to reconnect with the login that acknowledges */
#define NEAR_MS 1000u
#define STRANGER_MS 300u /* the sender of a copy that has come back ends in that time */
#define FINDS_S 5u       /* after its start its copy has to find it first */
#define TELL_MS 1000u
#define LOWER_MS 10000U /* for the remaining replicas to receive the waiting commits */
#define PURGE_MS 10000u
#define RESET_MS 3000u /* a connected replica notices a reset of the binary log in that time */
#define HEARTBEAT_BYTES 1024u /* the host of a frozen replica still accepts heartbeats */

/* BACKUP: a replica requests one. COUNT: the acknowledgements that a commit waits for. */
enum {
    LOGS,
    ENCRYPTS,
    ENABLED,
    STRICT,
    COUNT,
    ON,
    CLIENTS,
    WAITING,
    ACKED,
    UNACKED,
    UP_S,
    BACKUP,
    PORT,
    RESERVED_PORT,
    FACTS
};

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

struct replica {
    bool streams;
    bool was_steady;      /* at the previous check, it streamed in the way that it should */
    bool confirms;        /* it holds the lock "has" now */
    bool confirmed;       /* it has held that lock since the proof */
    uint64_t sender;      /* the last one that was level while commits came through */
    uint64_t complete_ms; /* it last held the lock "level" */
    uint64_t level_ms, entered_ms;
    uint64_t delivered, delivered_ms; /* bytes sent to it, and when it last made progress */
    uint64_t measured_ms, heard_ms;   /* those bytes were read; they last grew at all */
    struct hf_copy_slowness slowness;
};

struct lead {
    const struct hf_driver_request *request;
    const struct hf_driver_copy *copy;
    struct hf_mariadb main, probe, donor;
    struct hf_mariadb_schema schema;
    struct hf_driver_reply reply;
    struct hf_mariadb_upkeep account;
    uint64_t facts[FACTS];
    struct hf_senders senders;
    struct replica of[HF_MEMBERS_MAX];
    uint8_t replicas;              /* a set of members */
    unsigned needed;               /* acknowledgements */
    bool gated;                    /* copy_gate.h */
    bool told, filters;            /* the server was; the binary log does */
    bool looked, proved, answered; /* at its filters; the rule is; the commit of the proof was */
    uint64_t acked, unacked;       /* commits: at the last look; when the proof began */
    uint64_t unacked_before;       /* UNACKED at the previous check; UINT64_MAX = none */
    bool skipped;                  /* a commit succeeded without an acknowledgement */
    uint64_t began_ms, moved_ms, alone_ms, purge_ms;
    struct hf_ship_path index; /* of the binary log */
    uint64_t distrust_ms;      /* until then, the replica may be from before a reset */
};

#define EACH_REPLICA(lead, k)                                                                      \
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)                                                  \
        if ((lead)->replicas >> k & 1)

static bool ask(struct lead *lead, const char *statement)
{
    return hf_mariadb_do(&lead->main, lead->request, statement, hf_monotonic_ms() + ASK_MS);
}

static bool is_awaited(const struct lead *lead, unsigned k)
{
    return lead->copy->awaited >> k & 1;
}

static bool is_admitted(const struct lead *lead, unsigned k)
{
    return !lead->gated || hf_gate_admitted(lead->request) >> k & 1;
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
    if (!lead->told && !hf_mariadb_await(&lead->main, lead->request, hf_monotonic_ms() + ASK_MS))
        return false;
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
        if (!hf_mariadb_do(&lead->probe, lead->request, "SET sql_log_bin = 1", until_ms + ASK_MS))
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
           (reconnected && now_ms >= lead->moved_ms + SILENT_MS);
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
        prove(lead, now_ms + 40);
}

/* A replica acknowledges only whole transactions. TCP shows progress even within one event. */
static void measure_delivery(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    uint16_t port = lead->senders.of[k].port;
    if (!port)
        return;
    hf_observer_note_port(k, port);
    uint64_t bytes = hf_copy_delivered_bytes((uint16_t)lead->facts[PORT], port);
    if (!bytes && lead->facts[RESERVED_PORT])
        bytes = hf_copy_delivered_bytes((uint16_t)lead->facts[RESERVED_PORT], port);
    /* An older reading may be from before the wait. */
    if (now_ms < one->measured_ms + SILENT_MS && one->delivered &&
        bytes > one->delivered + HEARTBEAT_BYTES)
        one->delivered_ms = now_ms;
    one->heard_ms = bytes != one->delivered ? now_ms : one->heard_ms;
    one->delivered = bytes;
    one->measured_ms = now_ms;
}

/* With slack, commits continue without a replica that an election would still need. */
static bool has_dropped_out(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    if (lead->senders.of[k].syncs && now_ms >= one->measured_ms + SILENT_MS)
        measure_delivery(lead, k, now_ms);
    return now_ms >= lead->began_ms + UNHEARD_MS && now_ms >= one->heard_ms + UNHEARD_MS;
}

/* Returns HF_SAID_SILENT, HF_SAID_LAGS or 0 for an awaited replica. */
static uint64_t judge_wait(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    uint64_t waited_ms = now_ms - lead->moved_ms;
    if (!is_admitted(lead, k))
        return one->streams || now_ms < lead->began_ms + SILENT_MS ? 0 : HF_SAID_SILENT(k);
    if (lead->gated && one->streams && !lead->senders.of[k].syncs && !one->entered_ms)
        one->entered_ms = now_ms + ENTER_MS;
    if (!lead->senders.of[k].syncs && now_ms < one->entered_ms)
        one->delivered_ms = one->heard_ms = now_ms;
    if (waited_ms && one->streams)
        measure_delivery(lead, k, now_ms);
    uint64_t since_ms = one->delivered_ms > lead->moved_ms ? one->delivered_ms : lead->moved_ms;
    bool silent = now_ms >= since_ms + SILENT_MS;
    lead->reply.copies.held |= (uint8_t)(hf_copy_is_held(since_ms, now_ms) << k);
    if (hf_copy_slowness_note(&one->slowness, waited_ms && !silent, now_ms))
        hf_cut(lead->reply.text, sizeof(lead->reply.text), HF_COPY_SLOW_TEXT,
               lead->copy->members[k]);
    if (silent || (lead->copy->slack && has_dropped_out(lead, k, now_ms)))
        return HF_SAID_SILENT(k);
    return waited_ms >= SILENT_MS && now_ms >= one->complete_ms + SILENT_MS ? HF_SAID_LAGS(k) : 0;
}

/* Whether it fetches a backlog, and does not acknowledge although it may (copy_catchup.c). */
static bool catches_up(const struct lead *lead, unsigned k)
{
    if (!lead->gated)
        return lead->facts[CLIENTS] < lead->of[k].streams;
    return lead->senders.of[k].syncs && lead->facts[CLIENTS] < lead->senders.syncing &&
           !lead->of[k].confirms;
}

static uint64_t judge_replica(struct lead *lead, unsigned k, uint64_t now_ms)
{
    struct replica *one = &lead->of[k];
    const struct hf_sender *sender = &lead->senders.of[k];
    if (sender->level && lead->moved_ms == now_ms)
        one->sender = sender->level;
    uint64_t late = is_awaited(lead, k) ? judge_wait(lead, k, now_ms) : 0;
    if (!late && catches_up(lead, k))
        late = HF_SAID_LAGS(k);
    bool steady = one->streams && (lead->gated || lead->facts[CLIENTS] == 1);
    /* A replica that has diverged is also listed, for the moment until it is refused. */
    if (steady && one->was_steady && sender->level)
        one->level_ms = now_ms;
    one->was_steady = steady;
    bool near = steady && !late && one->level_ms && now_ms < one->level_ms + NEAR_MS;
    bool proved = lead->proved && is_awaited(lead, k) && (!lead->copy->slack || one->confirmed);
    if (now_ms < lead->distrust_ms)
        return late;
    return (near ? HF_SAID_NEAR(k) : 0) | late | (proved ? HF_SAID_PROVED(k) : 0);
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
        said |= judge_replica(lead, k, now_ms);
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
    bool may_wait = __builtin_popcount(lead->copy->awaited & far) > lead->copy->slack;
    if (now_ms < lead->purge_ms || !lead->facts[LOGS] || may_wait)
        return;
    lead->purge_ms = now_ms + PURGE_MS;
    uint64_t bytes = hf_mariadb_purge(lead->request, far);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        lead->reply.copies.of[k].kept = far >> k & 1 ? bytes : 0;
}

static void check_schema(struct lead *lead)
{
    struct hf_driver_reply *reply = &lead->reply;
    hf_mariadb_schema_poll(&lead->schema, lead->request);
    memcpy(reply->copies.unprotected, lead->schema.unprotected, sizeof(reply->copies.unprotected));
    if (!reply->text[0])
        hf_cut(reply->text, sizeof(reply->text), "%s", lead->schema.advice);
}

static void serve_replicas(struct lead *lead, uint64_t now_ms)
{
    const uint64_t *facts = lead->facts;
    bool blocked = facts[WAITING] && facts[CLIENTS] < lead->needed && lead->moved_ms &&
                   now_ms >= lead->moved_ms + ENTER_MS;
    if (hf_dialect(lead->request)->donate(&lead->donor, lead->request, facts[BACKUP], blocked))
        forget_proof(lead);
    if (!lead->looked && (!facts[WAITING] || count_streaming(lead, false)))
        lead->looked = ask(lead, "DO 0") && ask(lead, hf_dialect_log_status(lead->main.client));
    EACH_REPLICA(lead, k)
    {
        lead->reply.copies.of[k].streams = lead->of[k].streams;
        if (lead->of[k].streams && hf_observer_needs_port(k))
            measure_delivery(lead, k, now_ms);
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
    if (!lead->told)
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
    if (all)
        tend(lead, said, now_ms);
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

void hf_mariadb_lead(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct lead lead = {.request = request,
                        .copy = &request->copy,
                        .reply.more = true,
                        .replicas = hf_senders_expected(&request->copy),
                        .needed = hf_gate_needed(&request->copy),
                        .gated = hf_gate_applies(&request->copy),
                        .began_ms = hf_monotonic_ms(),
                        .unacked_before = UINT64_MAX};
    uint64_t told_ms = 0;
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
        hf_process_sleep(now_ms + intervals_to_rest(&lead, now_ms) * request->interval_ms);
    }
    hf_mariadb_close(&lead.main);
    hf_mariadb_close(&lead.probe);
    hf_mariadb_close(&lead.donor);
    hf_mariadb_close(&lead.schema.connection);
}
