/*
 * settle.c - prepares a planned stop of PostgreSQL while the server still serves its clients.
 *
 * Normal sequence: wait for an archive backlog that the stop could not leave behind; write
 * checkpoints until one is short, or they stop getting shorter; list the long transactions; wait
 * briefly for the replicas, so that the core knows which of them lag.
 * The target of a switchover instead applies the WAL that it has received.
 * Failure modes: no connection, or no progress within the deadline -> HF_DRV_NO_ANSWER.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/family.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/watch.h"

#define POLL_MS 250U
#define SHORT_MS                                                                                   \
    HF_SILENT_MS /* the shutdown checkpoint takes at most about as long as the last                \
                  */

static const char long_transactions[] =
    "SELECT pg_catalog.string_agg(pid || ':' || age || ' ', '') FROM (SELECT pid, "
    "EXTRACT(epoch FROM pg_catalog.clock_timestamp() - xact_start)::pg_catalog.int8 AS age "
    "FROM pg_catalog.pg_stat_activity WHERE client_addr IS NOT NULL "
    "AND xact_start < pg_catalog.clock_timestamp() - '1 s'::pg_catalog.interval "
    "ORDER BY xact_start LIMIT 14) AS oldest";

static uint64_t next_deadline(const struct hf_driver_request *request)
{
    return hf_driver_eighths(request, hf_monotonic_ms(), 7);
}

/* Progress moves the deadline forward. */
static bool watch_checkpoint(const struct hf_driver_request *request, struct hf_connection *own,
                             uint64_t *until_ms)
{
    char title[HF_POSTGRESQL_TITLE_MAX];
    struct hf_server_watch watch = {.request = request, .what = "writing a checkpoint"};
    enum hf_answer answer = HF_ANSWER_NOT_YET;
    while (hf_left_ms(*until_ms)) {
        answer = hf_connection_ask(own, "CHECKPOINT", hf_monotonic_ms() + POLL_MS);
        if (answer != HF_ANSWER_NOT_YET)
            break;
        if (!watch.pid)
            watch.pid = hf_postgresql_find_title(request->instance, ": checkpointer", title);
        *until_ms += hf_server_watch(&watch, 0, 0);
    }
    return answer == HF_ANSWER_YES;
}

bool hf_postgresql_checkpoint(const struct hf_driver_request *request, uint64_t *until_ms)
{
    struct hf_connection own;
    hf_connection_init(&own);
    bool done = hf_postgresql_own_session(request, &own, *until_ms) &&
                watch_checkpoint(request, &own, until_ms);
    hf_connection_close(&own);
    return done;
}

/* Clients change further pages during each checkpoint. */
static bool write_checkpoints(const struct hf_driver_request *request, struct hf_connection *own)
{
    for (uint64_t before_ms = UINT64_MAX;;) {
        uint64_t began_ms = hf_monotonic_ms(), until_ms = next_deadline(request);
        if (!watch_checkpoint(request, own, &until_ms))
            return false;
        uint64_t took_ms = hf_monotonic_ms() - began_ms;
        if (took_ms < SHORT_MS || took_ms > before_ms / 10 * 9)
            return true;
        before_ms = took_ms;
    }
}

/* Only this server would ever run the administrator's archive_command for these files. */
static void await_archiver(const struct hf_driver_request *request, struct hf_connection *own)
{
    static const char question[] =
        "SELECT count(*) FROM pg_ls_archive_statusdir(), pg_stat_archiver WHERE name LIKE "
        "'%.ready' AND current_setting('archive_mode') <> 'off' AND (last_failed_time > "
        "coalesce(last_archived_time, '-infinity')) IS NOT TRUE";
    struct hf_server_watch watch = {.request = request, .what = "archiving WAL", .counts = true};
    uint64_t first = 0, least = UINT64_MAX;
    for (uint64_t until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 2);
         hf_left_ms(until_ms) && hf_connection_ask(own, question, until_ms) == HF_ANSWER_YES;) {
        uint64_t ready = strtoull(own->value, NULL, 10);
        if (!ready)
            break;
        first = first ? first : ready;
        least = ready < least ? ready : least;
        until_ms += hf_server_watch(&watch, first - least, first);
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    }
    if (first)
        (void)hf_driver_advanced(watch.what, 0);
}

/* The switchover itself ends the readers that block replay. */
static bool has_applied(void *user, bool first, uint64_t until_ms)
{
    static char received[32];
    struct hf_connection *own = user;
    char question[1024];
    if (first && hf_connection_ask(own, "SELECT coalesce(pg_last_wal_receive_lsn(), '0/0')",
                                   until_ms) == HF_ANSWER_YES)
        (void)snprintf(received, sizeof(received), "%.31s", own->value);
    (void)snprintf(question, sizeof(question),
                   "SELECT 1 WHERE pg_last_wal_replay_lsn() < '%s' AND %s NOT IN (%d, %d)",
                   received, HF_REPLAY_WAIT_SQL, HF_WAIT_WAL, HF_WAIT_READERS);
    return own->state != HF_CONNECTION_IDLE ||
           hf_connection_ask(own, question, until_ms) != HF_ANSWER_YES || !own->value[0];
}

static void settle_replica(const struct hf_driver_request *request)
{
    struct hf_connection own;
    hf_connection_init(&own);
    if (hf_postgresql_own_session(request, &own, hf_monotonic_ms() + HF_STALL_MS))
        hf_server_catch_up(has_applied, &own);
    hf_connection_close(&own);
}

void hf_postgresql_settle(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_connection own;
    if (request->copy.role == HF_COPY_FOLLOWS) {
        settle_replica(request);
        return;
    }
    hf_postgresql_sync_wait(request);
    hf_connection_init(&own);
    bool open = hf_postgresql_own_session(request, &own, next_deadline(request));
    if (open && request->copy.needed_back && !request->engine.ship[0])
        await_archiver(request, &own);
    if (!open || own.state != HF_CONNECTION_IDLE || !write_checkpoints(request, &own))
        hf_reply_fail(reply, HF_DRV_NO_ANSWER, 0, "the checkpoint failed or made no progress");
    else if (hf_connection_ask(&own, long_transactions, next_deadline(request)) == HF_ANSWER_YES)
        (void)snprintf(reply->text, sizeof(reply->text), "%.255s", own.value);
    if (hf_server_awaits_replicas(request) && own.state == HF_CONNECTION_IDLE)
        hf_postgresql_await_senders(&own);
    hf_connection_close(&own);
}
