/*
 * stop.c - the rungs of the stopping ladder (engines/server/stop.h) of a PostgreSQL server.
 *
 * A CHECKPOINT while clients are still served, so that the one after the fast stop is short;
 * SIGINT, which ends the sessions and shuts down. No connection or a slow checkpoint -> SIGINT; it
 * hangs -> SIGQUIT (immediate, recovery at the next start). Where poolers hold the clients, that
 * CHECKPOINT is an operation of its own, before they do.
 */
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/engines/postgresql/connection.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/stop.h"
#include "driver/process/process.h"

static const char long_transactions[] =
    "SELECT pg_catalog.string_agg(pid || ':' || age || ' ', '') FROM (SELECT pid, "
    "EXTRACT(epoch FROM pg_catalog.clock_timestamp() - xact_start)::pg_catalog.int8 AS age "
    "FROM pg_catalog.pg_stat_activity WHERE client_addr IS NOT NULL "
    "AND xact_start < pg_catalog.clock_timestamp() - '1 s'::pg_catalog.interval "
    "ORDER BY xact_start LIMIT 14) AS oldest";

/* reply: gets the long transactions; NULL = nobody asks. */
static enum hf_answer ask_checkpoint(const struct hf_driver_engine *engine, const char *directory,
                                     uint64_t until_ms, struct hf_driver_reply *reply)
{
    struct hf_connection connection;
    hf_connection_init(&connection);
    enum hf_answer answer =
        hf_connection_open(&connection, directory, engine->port, engine->user, until_ms);
    if (answer == HF_ANSWER_YES)
        answer = hf_connection_ask(&connection, "CHECKPOINT", until_ms);
    if (answer == HF_ANSWER_YES && reply &&
        hf_connection_ask(&connection, long_transactions, until_ms) == HF_ANSWER_YES)
        (void)snprintf(reply->text, sizeof(reply->text), "%.255s", connection.value);
    hf_connection_close(&connection);
    return answer;
}

/* Peer authentication wants the engine's user. Whatever fails here, the next rung does. */
static bool checkpoint(const struct hf_driver_request *request, uint64_t until_ms,
                       struct hf_driver_reply *reply)
{
    char directory[HF_DRIVER_PATH_MAX];
    struct hf_process_user user;
    if (hf_process_find_user(request->engine.user, &user) < 0 ||
        hf_server_directory(request->instance, directory, sizeof(directory)) < 0)
        return false;
    if (hf_process_borrow(&user) < 0)
        return false;
    enum hf_answer answer = ask_checkpoint(&request->engine, directory, until_ms, reply);
    hf_process_give_back();
    return answer == HF_ANSWER_YES;
}

void hf_postgresql_settle(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    if (!checkpoint(request, hf_driver_eighths(request, hf_monotonic_ms(), 8), reply))
        hf_reply_fail(reply, HF_DRV_NO_ANSWER, 0, "it made no checkpoint in time");
}

static const char *rungs(const struct hf_server_stop *stop)
{
    bool checkpointed =
        stop->request->settled || checkpoint(stop->request, hf_server_stop_eighths(stop, 3), NULL);
    if (hf_server_stop_signal(stop, SIGINT, 6))
        return checkpointed ? "fast stop after a checkpoint" : "fast stop without a checkpoint";
    return hf_server_stop_signal(stop, SIGQUIT, 7) ? "immediate stop: the fast stop took too long"
                                                   : "killed: the immediate stop took too long";
}

void hf_postgresql_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    /* A kill asks neither the disk nor the user database: both may hang. */
    pid_t pid = request->stop_mode == HF_STOP_KILL
                    ? hf_server_main_process(request->instance, 0)
                    : hf_postgresql_find_pid(&request->engine, request->instance);
    hf_server_stop(request, pid, rungs, reply);
}
