/*
 * start.c - what is PostgreSQL's own in the start of a server (engines/server/start.h).
 *
 * The program is that of the data directory's version. A postmaster.pid found here is stale for
 * certain: the disk's reservation is ours and the cgroup is empty. It must go, for the pid in it
 * may by chance belong to a process of this node, and PostgreSQL would refuse to start. inotify
 * tells when the server writes into its own that it accepts connections: nothing polls, and nothing
 * here is a shell or pg_ctl.
 *
 * The server binds to the virtual address only, since other instances may use the same port on
 * this node, and it may start before the address is up: ip_nonlocal_bind is switched on for that.
 */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/kind.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/preload.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/tls.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/manual.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/start.h"

#define ADMIT_MS 4000u /* for a standby to accept the session that promotes it */

/* As the last server left it. */
struct control {
    struct hf_postgresql_collected collected; /* as it was before */
    struct hf_postgresql_control before;
    bool known;
    bool fetched;       /* it has the primary's configuration files, on trial */
    bool promote;       /* it begins as a copy */
    bool bad_module;    /* the server could not load holdfast_commit */
    uint64_t signal_ms; /* when to promote by signal */
    struct hf_wal wal;  /* of a standby: what it has to replay */
    struct hf_copy_raised raised;
    const char *prepared; /* for the log: what was done to the data */
    char began[48];       /* what a primary tells its copies of this start */
};

/* Which program goes with the data directory? */
static enum hf_driver_status choose_version(struct hf_server_start *start, unsigned *ret)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    int r = hf_postgresql_read_version(engine, ret);
    if (r < 0)
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, -r,
                                "%s is not a PostgreSQL data directory: cannot read PG_VERSION: %s",
                                engine->data, strerror(-r));
    if (engine->version != 0 && engine->version != *ret)
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, 0,
                                "%s was created by PostgreSQL %u, but engine.version is %u; run "
                                "pg_upgrade or correct engine.version",
                                engine->data, *ret, engine->version);
    struct hf_program server = hf_postgresql_program(engine, *ret, NULL);
    if (!server.installed)
        return hf_server_refuse(
            start, HF_DRV_NO_ENGINE, ENOENT,
            "PostgreSQL %u is not installed on this node: %s: not found%s", *ret, server.path,
            engine->bindir[0] ? "; check engine.bindir"
                              : ", nor in another package layout; install it or set engine.bindir");
    const char *obstacle = *ret > hf_engine(HF_ENGINE_POSTGRESQL)->newest[0]
                               ? hf_postgresql_unknown_format(engine)
                               : NULL;
    if (obstacle)
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, EPROTONOSUPPORT,
                                "cannot manage PostgreSQL %u safely: %s; upgrade Holdfast", *ret,
                                obstacle);
    return HF_DRV_OK;
}

/* A promotion by signal has no session in which to check the replayed position afterwards. */
static int prepare_standby(struct hf_server_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct control *control = start->own;
    uint64_t received = hf_postgresql_received(request);
    hf_postgresql_config_undo(request);
    hf_postgresql_drop_partial_switch(request);
    int r = hf_postgresql_read_ahead(request, &control->wal, &start->error);
    if (r < 0) {
        start->reply.copies.said = HF_SAID_NO_REPLAY;
        return r;
    }
    if (control->promote && control->wal.next && control->wal.next < received &&
        control->wal.stopped <= received &&
        hf_postgresql_has_file(&request->engine, "standby.signal")) {
        hf_postgresql_note_damage(request);
        hf_error_set(&start->error, HF_WAL_DAMAGED_TEXT);
        return -EBADMSG;
    }
    return hf_postgresql_disinherit(request, &start->command, &start->error);
}

static enum hf_driver_status find(struct hf_server_start *start)
{
    const struct control *control = start->own;
    unsigned version = 0;
    enum hf_driver_status status = choose_version(start, &version);
    if (status != HF_DRV_OK)
        return status;
    hf_postgresql_relink_tablespaces(start->request);
    int r = hf_postgresql_command(start->request, version, &start->command, &start->error);
    if (r == 0 && (start->request->copy.role == HF_COPY_FOLLOWS || control->promote))
        r = prepare_standby(start);
    else if (r == 0 && start->request->copy.replicated)
        r = hf_postgresql_disinherit(start->request, &start->command, &start->error);
    (void)snprintf(start->note, sizeof(start->note), "%s", control->prepared);
    (void)hf_manual_capture(start->request, hf_postgresql_driver.programs);
    return r < 0 ? hf_server_fail(start, r) : HF_DRV_OK;
}

static enum hf_driver_status clear_sockets(struct hf_server_start *start)
{
    char socket[32];
    char lock[40];
    int fd = hf_server_open_directory(start->request->instance, &start->user);
    if (fd < 0)
        return hf_server_refuse(start, HF_DRV_FAILED, -fd, "cannot open socket directory %s/%s: %s",
                                HF_SERVER_RUN, start->request->instance, strerror(-fd));
    (void)snprintf(socket, sizeof(socket), ".s.PGSQL.%u", start->request->engine.port);
    (void)snprintf(lock, sizeof(lock), "%s.lock", socket);
    (void)unlinkat(fd, socket, 0);
    (void)unlinkat(fd, lock, 0);
    (void)close(fd);
    return HF_DRV_OK;
}

static enum hf_driver_status clear_pidfile(struct hf_server_start *start)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/postmaster.pid", start->request->engine.data);
    if (hf_theirs_unlink(start->user.name, path) < 0 && errno != ENOENT)
        return hf_server_refuse(start, HF_DRV_FAILED, errno, "cannot remove stale %s: %s", path,
                                strerror(errno));
    return HF_DRV_OK;
}

static int add_watch(void *argument)
{
    const struct hf_server_start *start = argument;
    return inotify_add_watch(start->news, start->request->engine.data,
                             IN_MODIFY | IN_CLOSE_WRITE | IN_MOVED_TO);
}

/* The watch stands before the server does, so that no write is missed. */
static enum hf_driver_status watch_data(struct hf_server_start *start)
{
    start->news = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (start->news < 0 || hf_theirs_do(start->user.name, add_watch, start) < 0)
        return hf_server_refuse(start, HF_DRV_FAILED, errno, "cannot watch %s with inotify: %s",
                                start->request->engine.data, strerror(errno));
    return HF_DRV_OK;
}

static enum hf_driver_status prepare(struct hf_server_start *start)
{
    /* The server's children are killed before the server itself when memory runs out. */
    static const char *const more[] = {"PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj",
                                       "PG_OOM_ADJUST_VALUE=0", NULL};
    struct control *control = start->own;
    enum hf_driver_status status = clear_sockets(start);
    if (status == HF_DRV_OK)
        status = clear_pidfile(start);
    if (status != HF_DRV_OK)
        return status;
    (void)hf_postgresql_tls_provide(start->request, &(struct hf_driver_served){0});
    int r = hf_postgresql_profile_write(start->request, &start->user, &start->error);
    if (r < 0)
        return hf_server_fail(start, r);
    (void)snprintf(control->began, sizeof(control->began), "%" PRIu64, hf_wall_ms());
    r = hf_postgresql_copies_write(start->request, control->began, &start->error);
    if (r < 0 && start->request->copy.role != HF_COPY_NONE)
        return hf_server_fail(start, r);
    if (start->request->engine.paced) /* without it the log is limited by commands */
        (void)hf_pace_write(start->request, "");
    if (!control->bad_module)
        hf_postgresql_preload(start->request, &start->user, &start->command);
    const struct hf_driver_engine *engine = &start->request->engine;
    if (engine->ship[0] && !hf_postgresql_has_file(engine, "standby.signal"))
        hf_postgresql_queue_history(engine->user, engine->data);
    hf_postgresql_make_temporary(start->request, &start->user);
    hf_postgresql_find_collected(&start->request->engine, &control->collected);
    /* For what recoveries take (daemon/modules/recovery): without it that is not measured, no more.
     */
    control->known = hf_postgresql_ask_control(&start->request->engine, &control->before) == 0;
    control->signal_ms = hf_monotonic_ms() + ADMIT_MS;
    start->more = more;
    return watch_data(start);
}

static void drain(int inotify)
{
    char events[4096];
    while (read(inotify, events, sizeof(events)) > 0)
        continue;
}

/* A standby that restarts during a transaction with over 64 subtransactions accepts no session
 * until that transaction ends. As with pg_ctl promote, it replays all its WAL first. */
static void promote_by_signal(struct hf_server_start *start)
{
    struct control *control = start->own;
    if (!control->promote || hf_monotonic_ms() < control->signal_ms)
        return;
    control->signal_ms = hf_monotonic_ms() + ADMIT_MS;
    hf_postgresql_tag_timeline(start->request);
    if (hf_copy_data_touch(start->request, "promote") == 0)
        (void)hf_process_signal(start->pidfd, SIGUSR1);
}

/* Without its primary, such a standby would wait forever. It counts as started when replay has
 * reached its last segment, because only a started replica is promoted automatically. */
static bool waits_for_lost_primary(struct hf_server_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct control *control = start->own;
    struct hf_server_progress progress;
    struct hf_source primary;
    char last[HF_WAL_NAME_MAX];
    bool detached = request->copy.replicated && !hf_postgresql_is_attached(request);
    if (request->copy.role != HF_COPY_FOLLOWS || !(request->copy.made || detached) ||
        !control->wal.next || hf_monotonic_ms() < control->signal_ms)
        return false;
    control->signal_ms = hf_monotonic_ms() + ADMIT_MS;
    hf_server_progress_look(request, &progress);
    hf_wal_name(control->wal.timeline, control->wal.next, control->wal.file_bytes, last);
    if (!strstr(progress.title, last) && !strstr(progress.title, "waiting for"))
        return false;
    if (detached)
        return true;
    hf_source_init(&primary, request, request->copy.source);
    bool lost = hf_source_look(&primary, UINT64_MAX) != HF_ANSWER_YES && !primary.refuses;
    hf_source_close(&primary);
    return lost;
}

static bool serves(struct hf_server_start *start)
{
    const struct control *control = start->own;
    struct hf_postgresql_pidfile file;
    struct hf_driver_reply promoted = {0};
    drain(start->news);
    if (hf_postgresql_read_pidfile(&start->request->engine, &file) < 0 || file.pid != start->pid)
        return false;
    if (!file.serving) {
        promote_by_signal(start);
        return waits_for_lost_primary(start);
    }
    if (start->request->copy.role == HF_COPY_FOLLOWS)
        hf_postgresql_unmark_rewind(start->request);
    if (start->request->copy.replicated)
        hf_postgresql_member_started(start->request);
    else if (start->request->copy.role == HF_COPY_PRIMARY && !control->promote)
        hf_postgresql_make_slots_at_start(start->request);
    if (control->promote)
        hf_postgresql_promote(start->request, &promoted);
    return promoted.status == HF_DRV_OK;
}

/* A copy that has more than was found knows that the disk has lost it. */
static void tell_copies(struct hf_server_start *start, uint64_t resumed)
{
    const struct control *control = start->own;
    char began[96];
    (void)snprintf(began, sizeof(began), "%s %" PRIu64, control->began, resumed);
    if (hf_postgresql_copies_write(start->request, began, &start->error) > 0)
        (void)hf_process_signal(start->pidfd, SIGHUP);
}

static void places(const struct hf_server_start *start, struct hf_server_places *ret)
{
    (void)start;
    hf_postgresql_places(ret);
}

/* A recovery ends with a checkpoint, whose redo position is where the log ended. */
static void note_replayed(struct hf_server_start *start)
{
    const struct control *control = start->own;
    const struct hf_postgresql_control *before = &control->before;
    struct hf_postgresql_control now;
    bool known = control->known && (before->stopped || before->crashed) &&
                 hf_postgresql_ask_control(&start->request->engine, &now) == 0 &&
                 now.redo >= before->redo;
    hf_postgresql_relink_tablespaces(start->request);
    if (control->fetched)
        hf_postgresql_config_keep(start->request);
    start->reply.log_known = known;
    start->reply.log_bytes = known && before->crashed ? now.redo - before->redo : 0;
    if (start->request->copy.role == HF_COPY_PRIMARY)
        tell_copies(start, known && before->crashed && !control->promote ? now.redo : 0);
}

static bool try_primarys_files(struct hf_server_start *start)
{
    struct control *control = start->own;
    if (control->fetched || !hf_postgresql_config_fetch(start->request)) {
        hf_postgresql_config_undo(start->request);
        start->reply.copies.said = HF_SAID_NO_REPLAY;
        return false;
    }
    control->fetched = true;
    (void)snprintf(start->note, sizeof(start->note),
                   "fetched the primary's configuration files after a failed start");
    return true;
}

/* Libraries are loaded before the server opens a log of its own. */
static bool drop_bad_module(struct hf_server_start *start)
{
    struct control *control = start->own;
    char why[HF_DRIVER_TEXT_MAX];
    hf_postgresql_log_reason(start->log, start->log_offset, why, sizeof(why));
    if (!strstr(why, HF_MODULE ".so") || !hf_postgresql_unload(&start->command))
        return false;
    control->bad_module = true;
    (void)snprintf(start->note, sizeof(start->note), "started without " HF_MODULE ": %.180s", why);
    return true;
}

/* Restored data can have more prepared transactions than the current settings allow. */
static bool fit_prepared(struct hf_server_start *start)
{
    struct control *control = start->own;
    const struct hf_driver_engine *engine = &start->request->engine;
    json_auto_t *prepared =
        hf_ship_names(engine->user, hf_ship_path("%s/pg_twophase", engine->data).text);
    if (!json_array_size(prepared) ||
        !hf_postgresql_limits_raise(engine, &start->command, &control->raised))
        return false;
    (void)snprintf(start->note, sizeof(start->note),
                   "settings raised to recover prepared transactions: %s", control->raised.text);
    return true;
}

static bool mend(struct hf_server_start *start)
{
    struct control *control = start->own;
    /* With pg_ctl restart, another server can take the port or the data directory first. */
    if (hf_manual_capture(start->request, hf_postgresql_driver.programs) || drop_bad_module(start))
        return true;
    /* Until its first checkpoint, a promoted replica can replay CREATE TABLESPACE again. */
    if (start->request->copy.role != HF_COPY_NONE &&
        hf_postgresql_read_ahead(start->request, &control->wal, &start->error) > 0)
        return true;
    if (start->request->copy.role != HF_COPY_FOLLOWS && !control->promote)
        return fit_prepared(start);
    if (!hf_postgresql_limits_raise(&start->request->engine, &start->command, &control->raised))
        return try_primarys_files(start);
    (void)snprintf(start->note, sizeof(start->note), "settings raised to match the primary: %s",
                   control->raised.text);
    return true;
}

static void reason(const struct hf_server_start *start, char *ret, size_t size)
{
    const struct control *control = start->own;
    hf_postgresql_collected_reason(start->request, &control->collected, &start->user, ret, size);
    if (!ret[0])
        hf_postgresql_log_reason(start->log, start->log_offset, ret, size);
}

void hf_postgresql_start(const struct hf_driver_request *request, hf_driver_reply_fn send,
                         void *user)
{
    static const struct hf_server_kind kind = {.name = "postgresql",
                                               .find = find,
                                               .places = places,
                                               .prepare = prepare,
                                               .serves = serves,
                                               .mend = mend,
                                               .replayed = note_replayed,
                                               .reason = reason};
    struct hf_driver_reply refused = {0};
    struct control control = {.prepared = refused.text};
    hf_postgresql_report_reading(send, user);
    if (hf_postgresql_copy_prepare(request, send, user, &control.promote, &refused))
        hf_server_start(request, &kind, &control, send, user);
    else
        (void)send(user, &refused);
    hf_postgresql_report_reading(NULL, NULL);
    hf_postgresql_copy_started();
}
