/*
 * copy_rewind.c - makes a diverged data directory follow the primary again, with pg_rewind.
 *
 * Normal sequence: compare the histories, and stop if nothing has diverged; save the WAL that will
 * be discarded; force a checkpoint on the primary, because pg_rewind reads its timeline from
 * pg_control; set the marker; finish crash recovery; run pg_rewind; check that the WAL to replay is
 * there. Failure modes: the caller copies everything, also if a later start finds the marker.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "driver/disk/stamp.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/wal.h"

#define AGAIN_MS 1000U

struct rewind {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    struct hf_error *error;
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

/* pg_rewind changes nothing before it has connected. These are libpq's untranslated words. */
static bool was_refused(const struct hf_error *error)
{
    return strstr(error->text, "connection to server at ") && !strstr(error->text, "pg_hba.conf");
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
    char conninfo[HF_SESSION_CONNINFO_MAX];
    if (hf_postgresql_session_conninfo(request, conninfo, r->error) < 0)
        return -EINVAL;
    (void)hf_server_add(
        &command, "%s",
        hf_postgresql_program(&request->engine, hf_postgresql_data_version(request), "pg_rewind")
            .path);
    (void)hf_server_add(&command, "--source-server=%s " HF_TRANSFER_OPTIONS, conninfo);
    (void)hf_server_add(&command, "--target-pgdata=%s", request->engine.data);
    (void)hf_server_add(&command, "--no-ensure-shutdown");
    (void)hf_server_add(&command, "--no-sync"); /* the server syncs before it recovers */
    (void)hf_server_add(&command, "--progress");
    hf_postgresql_set_aside(request, true);
    for (uint64_t until_ms = hf_monotonic_ms() + request->deadline_ms / 4;;) {
        int result = hf_copy_run_task(request, &command, &task, r->send, r->user, r->error);
        if (result != -EIO || !was_refused(r->error) || hf_monotonic_ms() >= until_ms)
            return result;
        hf_postgresql_request_session(request);
    }
}

/* The source's timelines. */
struct history {
    const struct hf_driver_engine *engine;
    const char *text;
    uint32_t current;
};

/* pg_rewind keeps some segments of a timeline that it has undone. They would count as local WAL. */
static bool drop_if_abandoned(void *argument, const char *name)
{
    const struct history *history = argument;
    uint32_t timeline = (uint32_t)strtoul(hf_ship_path("%.8s", name).text, NULL, 16);
    if (hf_postgresql_is_segment(name) && timeline != history->current &&
        !hf_postgresql_timeline_end(history->text, timeline))
        (void)hf_postgresql_remove_file(history->engine, hf_ship_path("pg_wal/%s", name).text);
    return true;
}

/* A segment with a switch point is complete only on the later timeline. */
static uint32_t timeline_before(const struct history *history, uint64_t position)
{
    uint32_t timeline = 1;
    while (timeline < history->current &&
           hf_postgresql_timeline_end(history->text, timeline) < position)
        timeline++;
    return timeline;
}

/* With a gap, the server would wait for WAL for ever. */
static int check_wal(const struct rewind *r, const struct hf_source *source, uint64_t segment_bytes)
{
    const struct hf_driver_engine *engine = &r->request->engine;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (source->timeline > 1 &&
        hf_copy_data_read(r->request, hf_ship_path("pg_wal/%08X.history", source->timeline).text,
                          &text) < 0)
        return refuse(r->error, "the primary has no timeline history");
    struct history history = {engine, text.data, source->timeline};
    char label[256] = "", name[HF_WAL_NAME_MAX];
    (void)hf_server_read_file(engine->user, engine->data, "backup_label", label, sizeof(label));
    char *rest = strchr(label, ':'); /* START WAL LOCATION: X/X */
    if (!rest || !strchr(rest, '/'))
        return refuse(r->error, "pg_rewind did not find where the timelines diverged");
    uint64_t at = strtoull(rest + 1, &rest, 16) << 32;
    at |= strtoull(rest + 1, NULL, 16);
    (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_wal", engine->data).text,
                                   drop_if_abandoned, &history);
    for (at -= at % segment_bytes; at < source->position; at += segment_bytes) {
        hf_wal_name(timeline_before(&history, at + segment_bytes), at, segment_bytes, name);
        if (!hf_postgresql_has_file(engine, hf_ship_path("pg_wal/%s", name).text))
            return refuse(r->error, "the primary no longer has the required WAL");
    }
    return 0;
}

int hf_postgresql_rewind(struct hf_source *source, struct hf_data_verdict verdict,
                         hf_driver_reply_fn send, void *user, struct hf_error *error)
{
    const struct hf_driver_request *request = source->request;
    const struct hf_driver_engine *engine = &request->engine;
    const struct rewind r = {request, send, user, error};
    json_auto_t *tablespaces = json_object();
    HF_ASSERT(verdict.action == HF_VERDICT_REWIND);
    hf_postgresql_drop_partial_switch(request);
    uint64_t segment_bytes = 0, fork = 0, end = hf_postgresql_wal_end(request, &segment_bytes);
    if (!end || hf_postgresql_has_file(engine, HF_WAL_DAMAGED_FILE) ||
        hf_postgresql_has_file(engine, "backup_label"))
        return refuse(error, "the local WAL is damaged or incomplete");
    hf_postgresql_forget_timelines(engine);
    enum hf_lineage lineage =
        hf_source_is_upstream(source) ? hf_postgresql_lineage(source, &fork) : HF_LINEAGE_UNKNOWN;
    if (lineage == HF_LINEAGE_UNKNOWN)
        return -EAGAIN;
    bool same_timeline = hf_postgresql_timelines(engine).written == source->timeline;
    if (lineage == HF_LINEAGE_ANCESTOR && end <= fork &&
        (!same_timeline || hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL)))
        return 0;
    hf_postgresql_save_files(request, fork < end ? fork : end - 1, end, segment_bytes);
    if (lineage == HF_LINEAGE_AMBIGUOUS || same_timeline)
        return refuse(error, "the timeline history does not show where the servers diverged");
    if (lineage == HF_LINEAGE_ANCESTOR && hf_postgresql_can_truncate(request, fork)) {
        hf_postgresql_restore_files(request);
        return hf_postgresql_truncate_wal(request, verdict, fork, segment_bytes, error);
    }
    struct hf_ship_path kept = hf_postgresql_find_kept(engine, true);
    if (kept.text[0])
        return refuse(error, hf_ship_path("pg_rewind would delete %s", kept.text).text);
    if (!logs_hint_bits(engine))
        return refuse(error, "the server ran without data checksums and wal_log_hints");
    if (!is_source_readable(&r, source) ||
        hf_copy_tell(send, user, "rewinding: waiting for a checkpoint on the primary") < 0 ||
        !hf_source_tablespaces(source, tablespaces, NULL))
        return -EAGAIN;
    if (prepare_tablespaces(&r, tablespaces) < 0 || hf_postgresql_mark_rewind(request, error) < 0 ||
        finish_recovery(&r) < 0 || run_pg_rewind(&r) < 0 ||
        check_wal(&r, source, segment_bytes) < 0)
        return -EIO;
    (void)hf_postgresql_remove_file(engine, HF_STAMP_FILE);
    hf_postgresql_restore_files(request);
    return 0;
}
