/*
 * stop.c - the rungs of the stopping ladder (engines/server/stop.h) of a PostgreSQL server.
 *
 * A CHECKPOINT while clients are still served, so that the one after the fast stop is short;
 * SIGINT, which ends the sessions and shuts down. No connection or a slow checkpoint -> SIGINT; it
 * hangs -> SIGQUIT (immediate, recovery at the next start).
 */
#include <signal.h>
#include <unistd.h>

#include "driver/engines/postgresql/connection.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/stop.h"
#include "driver/process/process.h"

static enum hf_answer ask_checkpoint(const struct hf_server_stop *stop, const char *directory,
                                     uint64_t until_ms)
{
    struct hf_connection connection;
    const struct hf_driver_engine *engine = &stop->request->engine;
    hf_connection_init(&connection);
    enum hf_answer answer =
        hf_connection_open(&connection, directory, engine->port, engine->user, until_ms);
    if (answer == HF_ANSWER_YES)
        answer = hf_connection_ask(&connection, "CHECKPOINT", until_ms);
    hf_connection_close(&connection);
    return answer;
}

/* Peer authentication wants the engine's user. Whatever fails here, the next rung does. */
static bool checkpoint(const struct hf_server_stop *stop)
{
    char directory[HF_DRIVER_PATH_MAX];
    struct hf_process_user user;
    if (hf_process_find_user(stop->request->engine.user, &user) < 0 ||
        hf_server_directory(stop->request->instance, directory, sizeof(directory)) < 0)
        return false;
    if (hf_process_borrow(&user) < 0)
        return false;
    enum hf_answer answer = ask_checkpoint(stop, directory, hf_server_stop_eighths(stop, 3));
    hf_process_give_back();
    return answer == HF_ANSWER_YES;
}

static const char *rungs(const struct hf_server_stop *stop)
{
    bool checkpointed = checkpoint(stop);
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
