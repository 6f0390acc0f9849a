/*
 * stop.c - the rungs of the stopping ladder (engines/server/stop.h) of a PostgreSQL server.
 *
 * Normal sequence: a CHECKPOINT while clients are still served, which is short after settle.c; then
 * SIGINT, which ends the sessions and shuts down.
 * Failure modes: no connection or a stalled checkpoint -> SIGINT; the shutdown makes no progress ->
 * SIGQUIT, with a recovery at the next start.
 *
 * Clients are refused during the shutdown, so they never wait long for the archiver or for a WAL
 * consumer.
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
#include "driver/engines/server/watch.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"

#define ASK_MS 500U
#define POLL_MS 100U
#define PAUSE_MS 300U /* for the archiver, while clients wait and no file would be lost */
#define SENDER_MS 3000u
#define ARCHIVER_MS 5000u /* for one WAL segment, */
#define RETRY_MS 1000u    /* unless it was already stuck before the stop */

/* Its last attempt has failed, or it has archived nothing for 5 s although a file was ready. */
static const char archiver_fails[] =
    "SELECT last_failed_time > done OR EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name "
    "LIKE '%.ready' AND greatest(modification, done) < now() - interval '5 s') "
    "FROM pg_stat_archiver, coalesce(last_archived_time, '-infinity') AS done";

struct shutdown {
    struct hf_strbuf consumers;
    struct hf_senders replicas;
    uint64_t senders_ms, archiver_ms;      /* they have been waited for since then */
    char segment[HF_POSTGRESQL_TITLE_MAX]; /* from the archiver's title */
    uint64_t alone_ms;                     /* only the archiver has been left since then */
    bool archiver_fails;
};

/* `consumers` gets a line "PID NAME" for each WAL sender that does not serve one of Holdfast's
 * replicas. */
static void list_consumers(const struct hf_driver_request *request, struct shutdown *state)
{
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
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

pid_t hf_postgresql_find_title(const char *instance, const char *part,
                               char ret[HF_POSTGRESQL_TITLE_MAX])
{
    char pids[4096];
    char *rest = hf_cgroup_read(instance, "cgroup.procs", pids, sizeof(pids)) > 0 ? pids : NULL;
    while (rest && *rest) {
        pid_t pid = (pid_t)strtol(strsep(&rest, "\n"), NULL, 10);
        hf_server_title(pid, ret, HF_POSTGRESQL_TITLE_MAX);
        if (strstr(ret, part))
            return pid;
    }
    return 0;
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

/* After a switchover, the members supply Holdfast's repository (ship_received.c). No server would
 * run the administrator's own archive_command for the remaining files. */
static bool is_sole_archiver(const struct hf_server_stop *stop)
{
    return stop->request->copy.gives_way && !stop->request->engine.ship[0];
}

/* The archiver's title ends with its segment, also between two attempts. */
static bool is_archiver_overdue(struct hf_server_stop *stop, struct shutdown *state,
                                const char *segment, uint64_t position)
{
    const struct hf_driver_request *request = stop->request;
    uint64_t now_ms = hf_monotonic_ms();
    bool released = request->copy.gives_way && !request->copy.needed_back;
    bool outlives = released && is_sole_archiver(stop);
    state->alone_ms = state->alone_ms ? state->alone_ms : now_ms;
    if (strcmp(segment, state->segment) != 0) {
        if ((released || !request->resumes) &&
            hf_driver_advanced("archiving the remaining WAL", released ? position : 0))
            stop->began_ms = now_ms;
        state->archiver_fails &= !state->segment[0];
        (void)snprintf(state->segment, sizeof(state->segment), "%s", segment);
        state->archiver_ms = now_ms;
    }
    if (request->resumes && !is_sole_archiver(stop) &&
        now_ms >= state->alone_ms + (released ? ARCHIVER_MS : PAUSE_MS))
        return true;
    uint64_t limit_ms = outlives ? request->deadline_ms / 2 : ARCHIVER_MS;
    return now_ms >=
           state->archiver_ms + (state->archiver_fails && !outlives ? RETRY_MS : limit_ms);
}

/* The time of the shutdown checkpoint counts against nobody. After it, SIGQUIT loses nothing. */
static void unblock(struct hf_server_stop *stop, struct shutdown *state,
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
    char sender[HF_POSTGRESQL_TITLE_MAX];
    if (!hf_postgresql_find_title(instance, ": walsender ", sender) &&
        is_archiver_overdue(stop, state, strrchr(title, ' '), control.redo + 1) &&
        hf_process_signal(stop->pidfd, SIGQUIT) == 0) {
        const char *text = "killed the archiver: archive_command blocked the shutdown";
        bool harmless = stop->request->resumes && !state->archiver_fails && !is_sole_archiver(stop);
        (void)snprintf(how, HF_DRIVER_TEXT_MAX, "%s",
                       harmless ? text : hf_server_stop_forced(stop, text));
    }
}

static bool stop_fast(struct hf_server_stop *stop, char how[HF_DRIVER_TEXT_MAX])
{
    struct shutdown state = {0};
    struct hf_server_watch watch = {.request = stop->request,
                                    .what = "writing the shutdown checkpoint"};
    char title[HF_POSTGRESQL_TITLE_MAX];
    uint64_t until_ms = hf_server_stop_eighths(stop, 6);
    hf_strbuf_init(&state.consumers);
    if (hf_monotonic_ms() + SENDER_MS < until_ms)
        list_consumers(stop->request, &state);
    state.senders_ms = hf_monotonic_ms();
    bool ended = hf_server_stop_signal(stop, SIGINT, 0);
    hf_postgresql_end_stalled_senders(stop->request->instance, &state.replicas, state.senders_ms);
    while (!ended && hf_left_ms(hf_server_stop_eighths(stop, 6))) {
        ended = hf_process_wait(stop->pidfd, hf_monotonic_ms() + POLL_MS) == 0;
        if (ended)
            break;
        if (!watch.pid)
            watch.pid = hf_postgresql_find_title(stop->request->instance, ": checkpointer", title);
        stop->began_ms += hf_server_watch(&watch, 0, 0);
        unblock(stop, &state, how);
    }
    hf_strbuf_release(&state.consumers);
    return ended;
}

static const char *rungs(struct hf_server_stop *stop)
{
    static char how[HF_DRIVER_TEXT_MAX];
    hf_postgresql_sync_wait(stop->request);
    uint64_t until_ms = hf_server_stop_eighths(stop, 3);
    bool checkpointed =
        stop->request->settled || hf_postgresql_checkpoint(stop->request, &until_ms);
    stop->began_ms += until_ms - hf_server_stop_eighths(stop, 3);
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
