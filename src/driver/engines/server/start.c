#include "driver/engines/server/start.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/disk/ballast.h"
#include "driver/engines/server/manual.h"
#include "driver/engines/server/pace.h"
#include "driver/process/cgroup.h"

#define DEADLINE_DEFAULT_MS 60000u
#define TELL_MS 5000u /* between two words about how far it is */

enum hf_driver_status hf_server_refuse(struct hf_server_start *start, enum hf_driver_status status,
                                       int error, const char *format, ...)
{
    va_list args;
    start->reply.status = status;
    start->reply.error = error;
    va_start(args, format);
    hf_vcut(start->reply.text, sizeof(start->reply.text), format, args);
    va_end(args);
    return status;
}

enum hf_driver_status hf_server_fail(struct hf_server_start *start, int r)
{
    return hf_server_refuse(start, HF_DRV_FAILED, -r, "%.*s", (int)HF_DRIVER_TEXT_MAX - 1,
                            start->error.text);
}

static enum hf_driver_status find_user(struct hf_server_start *start)
{
    const char *name = start->request->engine.user;
    int r = hf_process_find_user(name, &start->user);
    if (r < 0)
        return hf_server_refuse(start, HF_DRV_FAILED, -r, "cannot look up user %s: %s", name,
                                r == -ENOENT ? "no such user" : strerror(-r));
    return HF_DRV_OK;
}

static enum hf_driver_status clear_cgroup(struct hf_server_start *start)
{
    int r = hf_server_clear(start->request->instance, &start->error);
    return r == -ETIMEDOUT ? hf_server_refuse(start, HF_DRV_BUSY, -r, "%.*s",
                                              (int)HF_DRIVER_TEXT_MAX - 1, start->error.text)
           : r < 0         ? hf_server_fail(start, r)
                           : HF_DRV_OK;
}

static enum hf_driver_status launch(struct hf_server_start *start)
{
    const struct hf_engine *engine = hf_engine(hf_engine_find(start->request->engine.type));
    const struct hf_process_spec spec = {.instance = start->request->instance,
                                         .user = &start->user,
                                         .log = start->log,
                                         .argv = start->command.argv,
                                         .more = start->more,
                                         .view = &start->view,
                                         .rlimits = engine->rlimits,
                                         .oom_score_adj = HF_SERVER_OOM_SCORE};
    struct stat log;
    char list[HF_DRIVER_LISTEN_MAX], *rest = list;
    (void)hf_driver_listen_list(start->request, list);
    while (rest && *rest)
        hf_server_allow_early_bind(strsep(&rest, ","));
    start->log_offset = stat(start->log, &log) == 0 ? log.st_size : 0;
    hf_manual_reset(start->request);
    int r = hf_process_start(&spec, &start->pid, &start->pidfd, &start->error);
    hf_view_release(&start->view);
    if (r < 0)
        return hf_server_fail(start, r);
    start->reply.pid = start->pid;
    return HF_DRV_OK;
}

static void trim_ballast(const struct hf_driver_request *request, uid_t user)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        if (request->disks[d].mount[0])
            hf_ballast_trim(request->disks[d].mount, user);
    }
}

/* Its data directory first: behind a link it may look like one of another instance, or like none.
 */
static enum hf_driver_status find(struct hf_server_start *start, const struct hf_server_kind *kind)
{
    struct hf_server_places places;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int r = hf_server_places_begin(&places, start->request, &out, &start->error);
    if (r < 0)
        return hf_server_fail(start, r);
    const char *data = start->request->engine.data, *user = start->user.name;
    if (!out.length && hf_theirs_access(user, data, R_OK | X_OK) < 0 && errno == EACCES)
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, EACCES,
                                "user %s cannot read data directory %s; check the owner and "
                                "permissions of each path component with namei -l",
                                user, data);
    enum hf_driver_status status = out.length ? HF_DRV_OK : kind->find(start);
    if (status == HF_DRV_OK && !out.length)
        kind->places(start, &places);
    if (out.length)
        return hf_server_refuse(start, HF_DRV_FAILED, 0, "%.*s", (int)strcspn(out.data, "\n"),
                                out.data);
    return status;
}

static enum hf_driver_status run(struct hf_server_start *start, const struct hf_server_kind *kind)
{
    enum hf_driver_status status = clear_cgroup(start);
    if (status == HF_DRV_OK) {
        hf_pace_forget(start->request->instance);
        trim_ballast(start->request, start->user.uid);
        status = kind->prepare(start);
    }
    if (status == HF_DRV_OK)
        return launch(start);
    hf_view_release(&start->view);
    return status;
}

static enum hf_driver_status begin(struct hf_server_start *start, const struct hf_server_kind *kind)
{
    enum hf_driver_status status = find_user(start);
    if (status == HF_DRV_OK)
        status = find(start, kind);
    return status == HF_DRV_OK ? run(start, kind) : status;
}

/* ---- Waiting ---- */

static void look(const struct hf_server_start *start, const struct hf_server_kind *kind,
                 struct hf_server_progress *ret)
{
    hf_server_progress_look(start->request, ret);
    if (kind->progress)
        hf_cut(ret->title, sizeof(ret->title), "%s", kind->progress(start));
}

/* Only for people: whether anybody takes it changes nothing. */
static void tell_progress(struct hf_server_start *start, const struct hf_server_kind *kind)
{
    struct hf_server_progress now;
    struct hf_driver_reply reply = {.id = start->reply.id, .op = start->reply.op, .more = true};
    start->tell_ms = hf_monotonic_ms() + TELL_MS;
    look(start, kind, &now);
    hf_reply_fail(&reply, HF_DRV_RECOVERS, 0, "%s", now.title);
    if (now.title[0])
        (void)start->send(start->listener, &reply);
}

/* HF_DRV_OK: it serves. HF_DRV_ENGINE_EXIT: it ended. HF_DRV_TIMEOUT: neither by then. */
static enum hf_driver_status wait_serving(struct hf_server_start *start,
                                          const struct hf_server_kind *kind, uint64_t until_ms)
{
    struct pollfd wait[] = {{.fd = start->news, .events = POLLIN},
                            {.fd = start->pidfd, .events = POLLIN}};
    for (;;) {
        if (kind->serves(start))
            return HF_DRV_OK;
        uint64_t now_ms = hf_monotonic_ms();
        if (now_ms >= until_ms)
            return HF_DRV_TIMEOUT;
        if (now_ms >= start->tell_ms)
            tell_progress(start, kind);
        uint64_t wake_ms = start->tell_ms < until_ms ? start->tell_ms : until_ms;
        bool looks = kind->look_ms && now_ms + kind->look_ms < wake_ms;
        (void)poll(wait, 2, hf_left_ms(looks ? now_ms + kind->look_ms : wake_ms));
        if (wait[1].revents != 0)
            return HF_DRV_ENGINE_EXIT;
    }
}

static enum hf_driver_status ended(struct hf_server_start *start, const struct hf_server_kind *kind)
{
    char reason[HF_DRIVER_TEXT_MAX], taken[HF_DRIVER_TEXT_MAX];
    kind->reason(start, reason, sizeof(reason));
    (void)hf_cgroup_kill(start->request->instance, HF_SERVER_KILL_MS);
    if (hf_server_port_taken(start->request, taken, sizeof(taken)))
        return hf_server_refuse(start, HF_DRV_ENGINE_EXIT, EADDRINUSE, "%s%s%.*s", taken,
                                reason[0] ? "; " : "", (int)(sizeof(taken) - strlen(taken)),
                                reason);
    return hf_server_refuse(start, HF_DRV_ENGINE_EXIT, 0, "%s",
                            reason[0] ? reason : "the server exited without logging an error");
}

static enum hf_driver_status stuck(struct hf_server_start *start, const char *title)
{
    int r = hf_cgroup_kill(start->request->instance, HF_SERVER_KILL_MS);
    return hf_server_refuse(start, HF_DRV_ENGINE_STUCK, r < 0 ? -r : 0,
                            "recovery made no progress for %u ms%s%s%s", start->deadline_ms,
                            title[0] ? ": " : "", title,
                            r < 0 ? "; cannot kill the server's processes" : "");
}

static enum hf_driver_status await(struct hf_server_start *start, const struct hf_server_kind *kind)
{
    struct hf_server_progress before;
    struct hf_server_progress now;
    look(start, kind, &before);
    for (;;) {
        uint64_t until_ms = hf_monotonic_ms() + start->deadline_ms;
        enum hf_driver_status status = wait_serving(start, kind, until_ms);
        if (status == HF_DRV_ENGINE_EXIT)
            return ended(start, kind);
        if (status == HF_DRV_OK) {
            if (kind->replayed)
                kind->replayed(start);
            return HF_DRV_OK;
        }
        bool advances = kind->advances && kind->advances(start);
        look(start, kind, &now);
        if (kind->advances ? !advances
                           : !hf_server_progress_made(&before, &now, start->deadline_ms))
            return stuck(start, now.title);
        before = now;
    }
}

static void close_all(struct hf_server_start *start)
{
    if (start->news >= 0)
        (void)close(start->news);
    if (start->pidfd >= 0)
        (void)close(start->pidfd);
    start->news = start->pidfd = -1;
}

static enum hf_driver_status once_more(struct hf_server_start *start,
                                       const struct hf_server_kind *kind)
{
    close_all(start);
    enum hf_driver_status status = run(start, kind);
    return status == HF_DRV_OK ? await(start, kind) : status;
}

static void see_through(struct hf_server_start *start, const struct hf_server_kind *kind)
{
    enum hf_driver_status status = await(start, kind);
    while (status == HF_DRV_ENGINE_EXIT && kind->mend && kind->mend(start))
        status = once_more(start, kind);
    if (status == HF_DRV_OK && kind->again && kind->again(start))
        status = once_more(start, kind);
    if (status == HF_DRV_OK)
        (void)hf_server_refuse(start, HF_DRV_OK, 0, "%s", start->note);
}

/* A file system that takes no writes any more is of this node, whoever found it first. */
static void blame_disk(struct hf_server_start *start)
{
    struct hf_file_room room;
    const struct hf_driver_engine *engine = &start->request->engine;
    enum hf_driver_status status = start->reply.status;
    if ((status == HF_DRV_FAILED || status == HF_DRV_ENGINE_EXIT) &&
        hf_theirs_room(engine->user, engine->data, &room) == 0 && room.read_only)
        start->reply.status = HF_DRV_READ_ONLY;
}

static int answer(struct hf_server_start *start, bool more, hf_driver_reply_fn send, void *user)
{
    if (!more)
        blame_disk(start);
    start->reply.more = more;
    start->reply.took_ms = (uint32_t)(hf_monotonic_ms() - start->began_ms);
    return send(user, &start->reply);
}

void hf_server_start(const struct hf_driver_request *request, const struct hf_server_kind *kind,
                     void *own, hf_driver_reply_fn send, void *user)
{
    struct hf_server_start start = {.request = request, .own = own, .news = -1, .pidfd = -1};
    start.reply.id = request->id;
    start.reply.op = request->op;
    start.began_ms = hf_monotonic_ms();
    start.send = send;
    start.listener = user;
    start.tell_ms = start.began_ms + TELL_MS;
    start.deadline_ms = request->deadline_ms ? request->deadline_ms : DEADLINE_DEFAULT_MS;
    (void)hf_server_log(request->instance, kind->name, start.log, sizeof(start.log));
    enum hf_driver_status status = begin(&start, kind);
    /* When nobody listens any more the server goes on; who comes next adopts or stops it. */
    if (status != HF_DRV_OK || answer(&start, true, send, user) == 0) {
        if (status == HF_DRV_OK)
            see_through(&start, kind);
        (void)answer(&start, false, send, user);
    }
    close_all(&start);
}
