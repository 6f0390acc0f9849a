/*
 * stop.c - the rungs of the stopping ladder (engines/server/stop.h) of a PostgreSQL server.
 *
 * A CHECKPOINT while clients are still served, so that the one after the fast stop is short;
 * SIGINT, which ends the sessions and shuts down. No connection or a slow checkpoint -> SIGINT; it
 * hangs -> SIGQUIT (immediate, recovery at the next start). Where poolers hold the clients, that
 * CHECKPOINT is an operation of its own, before they do.
 *
 * Clients are refused during the shutdown, so a stuck archiver or WAL consumer is not waited for.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/stop.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"

#define POLL_MS 500u
#define SENDER_MS 3000u
#define ARCHIVER_MS 5000u /* for one WAL segment, */
#define RETRY_MS 1000u    /* unless it was already stuck before the stop */

static const char long_transactions[] =
    "SELECT pg_catalog.string_agg(pid || ':' || age || ' ', '') FROM (SELECT pid, "
    "EXTRACT(epoch FROM pg_catalog.clock_timestamp() - xact_start)::pg_catalog.int8 AS age "
    "FROM pg_catalog.pg_stat_activity WHERE client_addr IS NOT NULL "
    "AND xact_start < pg_catalog.clock_timestamp() - '1 s'::pg_catalog.interval "
    "ORDER BY xact_start LIMIT 14) AS oldest";

/* Its last attempt has failed, or it has archived nothing for 5 s although a file was ready. */
static const char archiver_fails[] =
    "SELECT last_failed_time > done OR EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name "
    "LIKE '%.ready' AND greatest(modification, done) < now() - interval '5 s') "
    "FROM pg_stat_archiver, coalesce(last_archived_time, '-infinity') AS done";

/* reply: gets the long transactions; NULL = nobody asks. */
static enum hf_answer ask_checkpoint(const struct hf_driver_engine *engine, const char *directory,
                                     uint64_t until_ms, struct hf_driver_reply *reply)
{
    struct hf_connection connection;
    hf_connection_init(&connection);
    connection.reserved = true;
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
    hf_postgresql_sync_wait(request);
    if (!checkpoint(request, hf_driver_eighths(request, hf_monotonic_ms(), 8), reply))
        hf_reply_fail(reply, HF_DRV_NO_ANSWER, 0, "the checkpoint failed or timed out");
}

struct shutdown {
    struct hf_strbuf consumers;
    struct hf_senders replicas;
    uint64_t senders_ms, archiver_ms;      /* they have been waited for since then */
    char segment[HF_POSTGRESQL_TITLE_MAX]; /* from the archiver's title */
    bool archiver_fails;
};

/* `consumers` gets a line "PID NAME" for each WAL sender that does not serve one of Holdfast's
 * replicas. */
static void list_consumers(const struct hf_driver_request *request, struct shutdown *state)
{
    uint64_t until_ms = hf_monotonic_ms() + POLL_MS;
    struct hf_connection own;
    hf_connection_init(&own);
    (void)hf_postgresql_own_session(request, &own, until_ms);
    (void)hf_postgresql_own_ask(&own, archiver_fails, until_ms);
    state->archiver_fails = strcmp(own.value, "t") == 0;
    own.rows = &state->consumers;
    (void)hf_postgresql_own_ask(
        &own,
        "SELECT pid || ' ' || application_name FROM pg_stat_get_activity(NULL) WHERE backend_type "
        "= 'walsender' AND application_name !~ '^" HF_COPY_PREFIX "'",
        until_ms);
    hf_postgresql_list_senders(request, &own, &state->replicas);
    hf_connection_close(&own);
}

bool hf_postgresql_terminate(const char *instance, pid_t pid)
{
    int pidfd = hf_process_pidfd(pid);
    bool ours = false;
    if (pidfd < 0)
        return false;
    bool sent = hf_cgroup_contains(instance, pid, &ours) == 0 && ours &&
                hf_process_signal(pidfd, SIGTERM) == 0;
    if (sent) /* a stopped process would never handle the signal */
        (void)hf_process_signal(pidfd, SIGCONT);
    (void)close(pidfd);
    return sent;
}

static void end_consumers(const struct hf_server_stop *stop, const char *lines,
                          char how[HF_DRIVER_TEXT_MAX])
{
    for (const char *end; (end = strchr(lines, '\n')) != NULL; lines = end + 1) {
        if (!hf_postgresql_terminate(stop->request->instance, (pid_t)strtol(lines, NULL, 10)))
            continue;
        stop->reply->finding = HF_FINDING_FORCED_STOP;
        (void)snprintf(how, HF_DRIVER_TEXT_MAX,
                       "killed a WAL sender that blocked the shutdown: pid %.*s",
                       (int)(end - lines), lines);
    }
}

/* Finds a process of the instance by a part of its title. */
bool hf_postgresql_find_title(const char *instance, const char *part,
                              char ret[HF_POSTGRESQL_TITLE_MAX])
{
    char pids[4096];
    char *rest = hf_cgroup_read(instance, "cgroup.procs", pids, sizeof(pids)) > 0 ? pids : NULL;
    while (rest && *rest) {
        hf_server_title((pid_t)strtol(strsep(&rest, "\n"), NULL, 10), ret, HF_POSTGRESQL_TITLE_MAX);
        if (strstr(ret, part))
            return true;
    }
    return false;
}

/* The postmaster waits up to authentication_timeout for a client that connected
 * during the shutdown and sends nothing. The logger and the checkpointer ignore SIGTERM. */
static void end_silent_clients(const char *instance)
{
    char pids[4096];
    pid_t postmaster = hf_server_main_process(instance, 0);
    char *rest = hf_cgroup_read(instance, "cgroup.procs", pids, sizeof(pids)) > 0 ? pids : NULL;
    while (rest && strchr(rest, '\n')) {
        pid_t pid = (pid_t)strtol(strsep(&rest, "\n"), NULL, 10);
        if (pid != postmaster)
            (void)hf_postgresql_terminate(instance, pid);
    }
}

/* The time of the shutdown checkpoint counts against nobody. After it, SIGQUIT loses nothing. */
static void unblock(const struct hf_server_stop *stop, struct shutdown *state,
                    char how[HF_DRIVER_TEXT_MAX])
{
    const char *instance = stop->request->instance;
    struct hf_postgresql_control control = {0};
    uint64_t now_ms = hf_monotonic_ms();
    char title[HF_POSTGRESQL_TITLE_MAX];
    (void)hf_postgresql_ask_control(&stop->request->engine, &control);
    if (!control.running && !control.stopped)
        state->senders_ms = now_ms;
    if (state->consumers.length && now_ms >= state->senders_ms + SENDER_MS)
        end_consumers(stop, state->consumers.data, how);
    hf_postgresql_end_stalled_senders(instance, &state->replicas, state->senders_ms);
    if (!control.stopped)
        return;
    if (!hf_postgresql_find_title(instance, ": archiver ", title)) {
        if (!hf_postgresql_find_title(instance, ": walsender ", title))
            end_silent_clients(instance);
        return;
    }
    /* The title ends with the segment, also between two attempts to archive it. */
    const char *segment = strrchr(title, ' ');
    if (strcmp(segment, state->segment) != 0) {
        state->archiver_fails &= !state->segment[0];
        (void)snprintf(state->segment, sizeof(state->segment), "%s", segment);
        state->archiver_ms = now_ms;
    }
    if (now_ms >= state->archiver_ms + (state->archiver_fails ? RETRY_MS : ARCHIVER_MS) &&
        !hf_postgresql_find_title(instance, ": walsender ", title) &&
        hf_process_signal(stop->pidfd, SIGQUIT) == 0)
        (void)snprintf(how, HF_DRIVER_TEXT_MAX, "%s",
                       hf_server_stop_forced(
                           stop, "killed the archiver: archive_command blocked the shutdown"));
}

static bool stop_fast(const struct hf_server_stop *stop, char how[HF_DRIVER_TEXT_MAX])
{
    struct shutdown state = {0};
    uint64_t until_ms = hf_server_stop_eighths(stop, 6);
    hf_strbuf_init(&state.consumers);
    if (hf_monotonic_ms() + SENDER_MS < until_ms)
        list_consumers(stop->request, &state);
    state.senders_ms = hf_monotonic_ms();
    bool ended = hf_server_stop_signal(stop, SIGINT, 0);
    hf_postgresql_end_stalled_senders(stop->request->instance, &state.replicas, state.senders_ms);
    while (!ended && hf_monotonic_ms() < until_ms) {
        uint64_t next_ms = hf_monotonic_ms() + POLL_MS;
        ended = hf_process_wait(stop->pidfd, next_ms < until_ms ? next_ms : until_ms) == 0;
        if (!ended)
            unblock(stop, &state, how);
    }
    hf_strbuf_release(&state.consumers);
    return ended;
}

static const char *rungs(const struct hf_server_stop *stop)
{
    static char how[HF_DRIVER_TEXT_MAX];
    hf_postgresql_sync_wait(stop->request);
    bool checkpointed =
        stop->request->settled || checkpoint(stop->request, hf_server_stop_eighths(stop, 3), NULL);
    (void)snprintf(how, sizeof(how), "fast stop %s a checkpoint",
                   checkpointed ? "after" : "without");
    if (stop_fast(stop, how))
        return how;
    stop->reply->finding = HF_FINDING_FORCED_STOP;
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
    /* Without this file, `pg_ctl restart` cannot make retained data serve the clients again. */
    char profile[HF_DRIVER_PATH_MAX];
    if (request->copy.role == HF_COPY_KEPT &&
        hf_postgresql_profile_path(request->instance, profile, sizeof(profile)) == 0)
        (void)hf_theirs_unlink("root", profile);
    if (request->stop_mode == HF_STOP_KILL || request->copy.role != HF_COPY_PRIMARY)
        return;
    /* The shutdown checkpoint is the last record, and it starts at its own redo position. */
    struct hf_postgresql_control control;
    bool clean = hf_postgresql_ask_control(&request->engine, &control) == 0 && control.stopped;
    reply->copies.applied = clean ? control.redo + 1 : HF_POSITION_UNKNOWN;
}
