/*
 * copy_rewind.c - makes a diverged data directory follow the primary again, with pg_rewind.
 *
 * Normal sequence: compare the histories, and stop if nothing has diverged; save the WAL that will
 * be discarded; force a checkpoint on the primary, because pg_rewind reads its timeline from
 * pg_control; set the marker; finish crash recovery; run pg_rewind; fetch the WAL from the fork to
 * the point of consistency, so that the server can start even if the source is then lost.
 * Failure modes: an interruption -> the next call continues (copy_rewind_resume.c); any other
 * failure -> the caller copies everything.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/advance.h"
#include "base/clock.h"
#include "driver/disk/stamp.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/copy_rewind.h"
#include "driver/engines/postgresql/wal.h"

#define AGAIN_MS 1000U
#define FLUSH_POLL_MS 50U
#define STARTS_MAX 3U

struct rewind {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    struct hf_error *error;
    struct hf_rewind_state state;
    struct hf_fetch fetch;
    struct hf_advance advance;
    uint32_t timeline; /* this and `began` are the source's */
    uint64_t began;
    uint64_t fork;
};

static int refuse(struct hf_error *error, const char *why)
{
    hf_error_set(error, "cannot rewind: %s", why);
    return -EINVAL;
}

/* Checked before crash recovery, which would record the present wal_log_hints instead. */
static bool logs_hint_bits(const struct hf_driver_engine *engine)
{
    char text[8192];
    if (!hf_postgresql_controldata(engine, text, sizeof(text)))
        return false;
    const char *hints = strstr(text, "wal_log_hints setting:");
    const char *checksums = strstr(text, "Data page checksum version:");
    return (hints && strncmp(strchrnul(hints, '\n') - 3, " on", 3) == 0) ||
           (checksums && strtoul(strchrnul(checksums, ':') + 1, NULL, 10) != 0);
}

/* pg_rewind gives a new tablespace the primary's path, which on shared storage is its disk. */
static int prepare_tablespaces(const struct rewind *r, json_t *tablespaces)
{
    const char *oid = NULL;
    json_t *location = NULL;
    json_object_foreach(tablespaces, oid, location)
    {
        if (hf_postgresql_has_file(&r->request->engine, hf_ship_path("pg_tblspc/%s", oid).text))
            continue;
        if (!r->request->copy.replicated)
            return refuse(r->error, "the primary has a new tablespace");
        if (hf_postgresql_make_directory(r->request, json_string_value(location), r->error) < 0)
            return -EACCES;
    }
    return 0;
}

/* pg_rewind can do this itself, but its checkpoint would recycle the WAL that it then needs. */
static int finish_recovery(const struct rewind *r)
{
    static const struct hf_copy_task task = {.doing = "recovering before the rewind",
                                             .verb = "recover before the rewind"};
    const struct hf_driver_request *request = r->request;
    struct hf_server_command server, single = {0};
    struct hf_postgresql_control control;
    struct hf_process_user user;
    (void)hf_postgresql_remove_file(&request->engine, "postmaster.pid");
    (void)hf_postgresql_remove_file(&request->engine, HF_STANDBY_SIGNAL);
    if (hf_postgresql_ask_control(&request->engine, &control) == 0 && control.stopped)
        return 0;
    if (hf_process_find_user(request->engine.user, &user) < 0 ||
        hf_postgresql_profile_write(request, &user, r->error) < 0 ||
        hf_postgresql_command(request, hf_postgresql_data_version(request), &server, r->error) < 0)
        return -EINVAL;
    bool fits = hf_server_add(&single, "%s", server.argv[0]) && hf_server_add(&single, "--single");
    for (size_t a = 1; a < server.count; a++)
        fits = fits && hf_server_add(&single, "%s", server.argv[a]);
    if (!fits || !hf_server_add(&single, "--wal_keep_size=1TB") ||
        !hf_server_add(&single, "template1"))
        return refuse(r->error, "the server command line is too long");
    int result = hf_copy_run_task(request, &single, &task, r->send, r->user, r->error);
    if (result < 0 && hf_postgresql_config_fetch(request))
        result = hf_copy_run_task(request, &single, &task, r->send, r->user, r->error);
    return result;
}

static bool is_source_readable(const struct rewind *r, struct hf_source *source)
{
    struct hf_driver_reply reply = {.more = true, .finding = HF_FINDING_START_BLOCKED};
    while (source->connection.pg) {
        if (hf_source_is_readable(source, true))
            return true;
        hf_reply_fail(&reply, HF_DRV_RECOVERS, 0, "%s", source->text);
        if (r->send(r->user, &reply) < 0)
            break;
        hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
    }
    return false;
}

static int run_pg_rewind(const struct rewind *r)
{
    static const struct hf_copy_task task = {
        .doing = "rewinding", .verb = "rewind", .progress = hf_postgresql_progress};
    const struct hf_driver_request *request = r->request;
    struct hf_server_command command = {0};
    (void)hf_server_add(
        &command, "%s",
        hf_postgresql_program(&request->engine, hf_postgresql_data_version(request), "pg_rewind")
            .path);
    (void)hf_server_add(&command,
                        "--source-server=host=" HF_SERVER_RUN "/%s port=" HF_REWIND_RELAY_PORT,
                        request->instance);
    (void)hf_server_add(&command, "--target-pgdata=%s", request->engine.data);
    (void)hf_server_add(&command, "--no-ensure-shutdown");
    (void)hf_server_add(&command, "--progress");
    for (uint64_t until_ms = hf_monotonic_ms() + request->deadline_ms / 4;;) {
        struct hf_child relay;
        int result = hf_rewind_relay_begin(request, &relay);
        if (result < 0)
            return refuse(r->error, strerror(-result));
        result = hf_copy_run_task(request, &command, &task, r->send, r->user, r->error);
        if (result < 0 && result != -EIO)
            hf_child_kill(&relay);
        enum hf_relay_end end = hf_rewind_relay_end(request, &relay);
        if (result == -ETIMEDOUT || end == HF_RELAY_LOST)
            return -EAGAIN;
        if (end != HF_RELAY_FULL || hf_monotonic_ms() >= until_ms)
            return result;
        hf_postgresql_request_session(request);
    }
}

/* ---- The WAL to replay ---- */

static bool tell_progress(void *argument, uint64_t position)
{
    struct rewind *r = argument;
    const struct hf_fetch_state *state = r->fetch.state;
    char amount[96];
    if (hf_monotonic_ms() < r->advance.sampled_ms + AGAIN_MS)
        return true;
    hf_advance_note(&r->advance, position - state->first, state->goal - state->first,
                    hf_monotonic_ms());
    hf_advance_text(&r->advance, amount, sizeof(amount));
    return hf_copy_tell(r->send, r->user, "rewinding: fetching WAL: %s",
                        state->awaits_file ? state->error.text : amount) >= 0;
}

/* Waits until the same source answers, and has flushed the WAL up to the goal. */
static bool reconnect(struct rewind *r, struct hf_source *source)
{
    uint64_t until_ms = hf_monotonic_ms() + UINT64_C(10) * r->request->deadline_ms;
    while (hf_left_ms(until_ms) && tell_progress(r, r->fetch.state->next)) {
        if (!source->connection.pg)
            hf_source_init(source, r->request, r->request->copy.source);
        bool answers = hf_source_look(source, UINT64_MAX) == HF_ANSWER_YES;
        if (answers && (source->timeline != r->timeline || source->began != r->began))
            return false;
        if (answers && source->position >= r->fetch.state->goal)
            return true;
        hf_source_request_sender(source);
        hf_process_sleep(hf_monotonic_ms() + (answers ? FLUSH_POLL_MS : AGAIN_MS));
    }
    return false;
}

static bool has_segment(const struct hf_fetch *fetch, uint64_t segment)
{
    return hf_postgresql_has_file(
        &fetch->request->engine,
        hf_ship_path("pg_wal/%s", hf_fetch_name(fetch, segment).text).text);
}

/* With a gap, the server would wait for WAL for ever. */
static int fetch_wal(struct rewind *r, struct hf_source *source)
{
    const struct hf_driver_engine *engine = &r->request->engine;
    struct hf_fetch *fetch = &r->fetch;
    struct hf_fetch_state *state = fetch->state;
    char label[256] = "";
    (void)hf_server_read_file(engine->user, engine->data, "backup_label", label, sizeof(label));
    uint64_t redo = hf_postgresql_lsn_after(label, "START WAL LOCATION:");
    state->goal = hf_postgresql_consistent_at(engine);
    if (!redo || !state->goal)
        return refuse(r->error, "pg_rewind did not find where the timelines diverged");
    state->first = state->next = redo - redo % fetch->segment_bytes;
    if (!reconnect(r, source))
        return -EAGAIN;
    hf_error_set(&state->error, "cannot change the files in pg_wal");
    int result = hf_rewind_clear_wal(r->request);
    result = result < 0 ? result : hf_fetch_prepare(fetch, source);
    result = result < 0 ? result : hf_rewind_restore_wal(fetch, r->fork);
    while (result == 0 && has_segment(fetch, state->next))
        state->first = state->next += fetch->segment_bytes;
    state->goal = source->position;
    uint64_t until_ms = hf_monotonic_ms() + HF_FETCH_GIVE_UP_MS;
    while (result == 0 && state->next < state->goal) {
        uint64_t before = state->next;
        if (!source->connection.pg && !reconnect(r, source))
            return -EAGAIN;
        result = hf_fetch_some(fetch, source, state->goal);
        if (!state->awaits_file || state->next > before)
            until_ms = hf_monotonic_ms() + HF_FETCH_GIVE_UP_MS;
        if (!hf_left_ms(until_ms))
            return refuse(r->error, state->error.text);
        if (result == -EAGAIN) {
            hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
            result = 0;
        }
    }
    if (result == 0 || result == -EAGAIN)
        return result;
    return refuse(r->error, result == -ENOENT ? "the primary no longer has the required WAL"
                                              : state->error.text);
}

/* ---- The phases ---- */

static int cannot_record(const struct rewind *r, int result)
{
    return refuse(r->error,
                  hf_ship_path("cannot keep the state in %s: %s",
                               hf_rewind_path(&r->request->engine, "").text, strerror(-result))
                      .text);
}

static int enter(struct rewind *r, enum hf_rewind_phase phase)
{
    bool repeated = r->state.phase == phase && r->state.timeline == r->timeline;
    r->state =
        (struct hf_rewind_state){phase, r->fork, r->timeline, repeated ? r->state.starts + 1 : 1};
    int result = hf_rewind_store(r->request, r->state);
    return result < 0 ? cannot_record(r, result) : 0;
}

static void clean_up(const struct hf_driver_request *request)
{
    hf_rewind_drop_links(request);
    (void)hf_postgresql_remove_file(&request->engine, HF_STAMP_FILE);
    hf_postgresql_restore_files(request);
}

static int begin_copying(struct rewind *r)
{
    bool again = r->state.phase == HF_REWIND_COPYING;
    if (r->state.phase == HF_REWIND_NONE)
        hf_postgresql_abandon_rewind(r->request);
    if (!again) {
        if (hf_postgresql_mark_rewind(r->request, r->error) < 0 ||
            enter(r, HF_REWIND_RECOVERING) < 0 || finish_recovery(r) < 0)
            return -EIO;
        hf_postgresql_set_aside(r->request, true);
    }
    int result = hf_rewind_record(r->request, again);
    return result < 0 ? cannot_record(r, result) : enter(r, HF_REWIND_COPYING);
}

static int disturbed(const struct rewind *r)
{
    hf_error_set(r->error, "a server was started outside Holdfast during the rewind");
    return -EBUSY;
}

static int rewind_and_fetch(struct rewind *r, struct hf_source *source)
{
    int result = begin_copying(r) < 0 ? -EIO : run_pg_rewind(r);
    if (result < 0)
        return result;
    hf_strbuf_init(&r->fetch.history);
    r->fetch.state = hf_fetch_state_new(-1);
    result = r->fetch.state ? fetch_wal(r, source) : -EAGAIN;
    hf_fetch_state_free(r->fetch.state);
    hf_strbuf_release(&r->fetch.history);
    return result;
}

static int copy_changes(struct rewind *r, struct hf_source *source)
{
    json_auto_t *tablespaces = json_object();
    if (!is_source_readable(r, source) ||
        hf_copy_tell(r->send, r->user, "rewinding: waiting for a checkpoint on the primary") < 0 ||
        !hf_source_tablespaces(source, tablespaces, NULL))
        return -EAGAIN;
    if (prepare_tablespaces(r, tablespaces) < 0)
        return -EIO;
    struct hf_rewind_watch watch = hf_rewind_watch_begin(&r->request->engine);
    int result = rewind_and_fetch(r, source);
    if (hf_rewind_watch_end(&r->request->engine, &watch))
        return disturbed(r);
    result = result < 0 ? result : enter(r, HF_REWIND_REPLAYING);
    if (result == 0)
        clean_up(r->request);
    return result;
}

/* Finds the end of the local WAL, after undoing what an interruption has left. */
static int inspect(struct rewind *r, uint64_t *ret_end)
{
    const struct hf_driver_engine *engine = &r->request->engine;
    int result = r->state.phase == HF_REWIND_COPYING ? hf_rewind_reset(r->request) : 0;
    if (result < 0)
        return cannot_record(r, result);
    if (r->state.phase == HF_REWIND_REPLAYING) {
        clean_up(r->request);
        if (r->state.timeline == r->timeline && r->state.starts >= STARTS_MAX)
            return refuse(r->error, "the rewound server does not become consistent");
    }
    hf_postgresql_drop_partial_switch(r->request);
    *ret_end = hf_postgresql_wal_end(r->request, &r->fetch.segment_bytes);
    if (!*ret_end || hf_postgresql_has_file(engine, HF_WAL_DAMAGED_FILE) ||
        (r->state.phase == HF_REWIND_NONE && hf_postgresql_has_file(engine, "backup_label")))
        return refuse(r->error, "the local WAL is damaged or incomplete");
    hf_postgresql_forget_timelines(engine);
    return 0;
}

int hf_postgresql_rewind(struct hf_source *source, struct hf_data_verdict verdict,
                         hf_driver_reply_fn send, void *user, struct hf_error *error)
{
    const struct hf_driver_request *request = source->request;
    const struct hf_driver_engine *engine = &request->engine;
    struct rewind r = {.request = request,
                       .send = send,
                       .user = user,
                       .error = error,
                       .state = hf_rewind_load(request),
                       .timeline = source->timeline,
                       .began = source->began,
                       .fetch = {.request = request, .on_progress = tell_progress, .user = &r}};
    bool fresh = r.state.phase == HF_REWIND_NONE, rewound = r.state.phase == HF_REWIND_REPLAYING;
    uint64_t fork = 0, end = 0;
    HF_ASSERT(verdict.action == HF_VERDICT_REWIND || verdict.action == HF_VERDICT_ERASE);
    if (fresh && verdict.action == HF_VERDICT_ERASE)
        return refuse(error, "the state of the interrupted rewind is lost");
    if (hf_rewind_was_disturbed(request, r.state.phase))
        return disturbed(&r);
    if (inspect(&r, &end) < 0)
        return -EINVAL;
    enum hf_lineage lineage =
        hf_source_is_upstream(source) ? hf_postgresql_lineage(source, &fork) : HF_LINEAGE_UNKNOWN;
    if (lineage == HF_LINEAGE_UNKNOWN || !hf_postgresql_common_end(source, &r.fork))
        return -EAGAIN;
    bool same_timeline = hf_postgresql_timelines(engine).written == source->timeline;
    bool contained = lineage == HF_LINEAGE_ANCESTOR && end <= fork;
    if (contained && rewound)
        return enter(&r, HF_REWIND_REPLAYING);
    if (contained && fresh && (!same_timeline || hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL)))
        return 0;
    if (fresh || rewound)
        hf_postgresql_save_files(request, fork < end ? fork : end - 1, end, r.fetch.segment_bytes);
    else if (r.fork > r.state.fork)
        return refuse(error, "the primary has WAL that the interrupted rewind began to undo");
    if (lineage == HF_LINEAGE_AMBIGUOUS || same_timeline)
        return refuse(error, "the timeline history does not show where the servers diverged");
    if (fresh && lineage == HF_LINEAGE_ANCESTOR && hf_postgresql_can_truncate(request, fork)) {
        hf_postgresql_restore_files(request);
        return hf_postgresql_truncate_wal(request, verdict, fork, r.fetch.segment_bytes, error);
    }
    struct hf_ship_path kept = hf_postgresql_find_kept(engine, true);
    if (kept.text[0])
        return refuse(error, hf_ship_path("pg_rewind would delete %s", kept.text).text);
    if (!logs_hint_bits(engine))
        return refuse(error, "the server ran without data checksums and wal_log_hints");
    return copy_changes(&r, source);
}
