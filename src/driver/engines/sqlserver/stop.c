/*
 * stop.c - the rungs of the stopping ladder (engines/server/stop.h) of SQL Server.
 *
 * Each user database gets a CHECKPOINT while clients are still served, so that little is left for
 * the stop itself; SIGTERM ends the sessions, writes the rest and shuts down. A database in which
 * the login may not do that is left to the second rung, and named in the server's log.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "driver/engines/server/stop.h"
#include "driver/engines/sqlserver/sqlserver.h"

#define PROCESSES_MAX 64

static const char writable[] = "SELECT name FROM sys.databases WHERE state_desc = 'ONLINE' AND "
                               "is_read_only = 0 AND database_id > 4";

/* The first of its two processes only watches the other, and may end before it. */
bool hf_sqlserver_end(const char *instance, uint64_t until_ms)
{
    pid_t pids[PROCESSES_MAX];
    int pidfds[PROCESSES_MAX];
    int count = hf_server_processes(instance, pids, PROCESSES_MAX);
    bool ended = count >= 0;
    for (int p = 0; p < count; p++)
        if ((pidfds[p] = hf_process_pidfd(pids[p])) >= 0)
            (void)hf_process_signal(pidfds[p], SIGTERM);
    for (int p = 0; p < count; p++) {
        if (pidfds[p] < 0)
            continue;
        ended &= hf_process_wait(pidfds[p], until_ms) == 0;
        (void)close(pidfds[p]);
    }
    return ended;
}

static bool checkpoint(const struct hf_driver_request *request, struct hf_sqlserver *connection,
                       const char *database, uint64_t until_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP statement;
    char text[HF_DRIVER_TEXT_MAX + HF_SQLSERVER_VALUE_MAX];
    hf_strbuf_init(&statement);
    hf_strbuf_add(&statement, "USE ");
    hf_sqlserver_add_name(&statement, database);
    hf_strbuf_add(&statement, "; CHECKPOINT");
    enum hf_answer answer = hf_sqlserver_ask(
        connection, hf_strbuf_ok(&statement) ? statement.data : "", until_ms, NULL);
    if (answer == HF_ANSWER_YES)
        return true;
    (void)snprintf(text, sizeof(text), "cannot checkpoint database %s before shutdown: %s",
                   database, answer == HF_ANSWER_ERROR ? connection->text : "timed out");
    hf_sqlserver_log_note(request, text);
    return false;
}

/* What to say of the stop that follows. Whatever fails here, the next rung does. */
static const char *prepare(const struct hf_server_stop *stop)
{
    struct hf_sqlserver connection;
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    const char *name;
    unsigned wanted = 0, done = 0;
    uint64_t until_ms = hf_server_stop_eighths(stop, 3);
    hf_strbuf_init(&names);
    hf_sqlserver_init(&connection);
    bool listed = hf_sqlserver_open(&connection, stop->request, until_ms) == HF_ANSWER_YES &&
                  hf_sqlserver_ask(&connection, writable, until_ms, &names) == HF_ANSWER_YES;
    char *rest = listed && names.length ? names.data : NULL;
    while ((name = strsep(&rest, "\n")) != NULL && name[0]) {
        wanted++;
        if (connection.state == HF_SQLSERVER_IDLE)
            done += checkpoint(stop->request, &connection, name, until_ms);
    }
    hf_sqlserver_close(&connection);
    return done == 0       ? "stopped without a prior checkpoint"
           : done < wanted ? "stopped after a checkpoint of some databases"
                           : "stopped after a checkpoint";
}

static const char *rungs(struct hf_server_stop *stop)
{
    const char *how = prepare(stop);
    return hf_sqlserver_end(stop->request->instance, hf_server_stop_eighths(stop, 7))
               ? how
               : hf_server_stop_forced(stop, "killed: the server did not shut down in time");
}

void hf_sqlserver_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    hf_server_stop(request, hf_server_main_process(request->instance, 0), rungs, reply);
}
