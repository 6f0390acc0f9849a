/*
 * copy_start.c - what has to be before a member of a family is started.
 *
 * A replica: its data is described to the gate, and each verdict is carried out or answered with
 * the missing measurement. Nothing is moved or removed before the source has answered and can read
 * its files. A primary: it is whole. Failure modes: the gate retains the data -> hf_data_said; a
 * source that does not answer, or refuses -> it waits, and says why.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/disk/stamp.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_catch_up.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/copy_previous.h"
#include "driver/engines/server/places.h"

#define AGAIN_MS 1000u

struct start {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    struct hf_driver_reply *reply;
    struct hf_source source;
    struct hf_error error;
    bool from_unmanaged; /* it has copied a server that Holdfast does not manage */
    struct hf_data_case data;
    unsigned compared;        /* the source's timeline at a standby's comparison; 0 = none */
    struct hf_error cause;    /* how the data has diverged */
    struct hf_base_copy base; /* of the source, once the space is measured */
};

static struct hf_catch_up catch_up;

static bool fail(struct start *start, uint64_t said, const char *text)
{
    hf_reply_fail(start->reply, HF_DRV_FAILED, 0, "%s", text);
    start->reply->copies.said = said;
    return false;
}

/* Whether the member starts with its present data, because a new copy has no source. */
static bool is_without_source(const struct start *start)
{
    return start->data.source_silent && hf_data_judge(&start->data).action == HF_VERDICT_FOLLOW;
}

static bool awaits_promotion(struct start *start)
{
    struct hf_source *source = &start->source;
    /* Without an identity, only a later timeline shows that the other site has been promoted. */
    bool follows = source->site.id ? source->site.role == HF_SITE_STANDBY
                                   : source->timeline <=
                                         hf_postgresql_timelines(&start->request->engine).written;
    start->data.source_follows =
        follows && !source->serves && source->role == HF_SOURCE_STANDBY_LEADER;
    bool waits =
        start->data.source_follows && hf_data_judge(&start->data).action == HF_VERDICT_WAIT;
    if (waits)
        (void)snprintf(source->text, sizeof(source->text),
                       "the other site is not promoted, and this data may be newer");
    return waits;
}

/* The other site can be restored at any time, so compare() repeats the proof for a rewind. */
static enum hf_copy_data unproved_order(const struct hf_driver_request *request)
{
    const struct hf_driver_copy *copy = &request->copy;
    bool doubted = (copy->standby || copy->leads) && copy->data == HF_DATA_REWIND &&
                   !hf_postgresql_is_rewinding(request);
    return doubted ? HF_DATA_COMPARE : copy->data;
}

static void expire_comparison(struct start *start)
{
    if (!start->compared || start->compared == start->source.timeline)
        return;
    start->compared = 0;
    start->data.relation = HF_RELATION_UNKNOWN;
    start->data.order = unproved_order(start->request);
}

/* Another node would fare no better, and a file that is put right counts at once. */
static bool wait_for_source(struct start *start, bool new_slot)
{
    struct hf_driver_reply reply = {.more = true, .finding = HF_FINDING_CONNECTING};
    hf_reply_fail(&reply, HF_DRV_RECOVERS, 0, "connecting to the primary");
    while (start->send(start->user, &reply) >= 0) {
        hf_source_init(&start->source, start->request, start->request->copy.source);
        bool answers = hf_source_look(&start->source, UINT64_MAX) == HF_ANSWER_YES;
        start->data.source_silent = !answers && start->request->copy.leads;
        if (is_without_source(start))
            return false;
        if (answers)
            expire_comparison(start);
        if (answers && !awaits_promotion(start) &&
            (!new_slot || hf_source_is_readable(&start->source, false)) &&
            hf_source_slot(&start->source, new_slot)) {
            start->data.source_skipped = start->data.relation != HF_RELATION_CONTAINED &&
                                         hf_postgresql_promotion_lost_wal(&start->source);
            if (start->source.connection.pg)
                return true;
        }
        hf_source_close(&start->source);
        reply.finding = HF_FINDING_START_BLOCKED;
        hf_reply_fail(&reply, HF_DRV_RECOVERS, 0, "waiting for the primary: %s",
                      start->source.text);
        uint64_t again_ms = hf_monotonic_ms() + AGAIN_MS;
        hf_source_request_sender(&start->source);
        hf_process_sleep(again_ms);
    }
    return fail(start, 0, "the start was cancelled");
}

static bool become_copy(struct start *start)
{
    hf_postgresql_forget_received(start->request);
    (void)hf_postgresql_remove_file(&start->request->engine, HF_CLAIMED_FILE);
    int r = hf_copy_data_touch(start->request, HF_STANDBY_SIGNAL);
    if (r < 0)
        hf_error_set(&start->error, "%s/" HF_STANDBY_SIGNAL ": %s", start->request->engine.data,
                     strerror(-r));
    return (r == 0 && hf_copy_data_note(start->request, &start->error) == 0) ||
           fail(start, 0, start->error.text);
}

/* What would be written elsewhere would fill this node's own disk. */
static bool is_on_its_disk(struct start *start)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_server_places places;
    hf_strbuf_init(&out);
    if (hf_server_places_begin(&places, start->request, &out, &start->error) < 0)
        return fail(start, 0, start->error.text);
    if (out.length)
        out.data[strcspn(out.data, "\n")] = '\0';
    return !out.length || fail(start, 0, out.data);
}

static bool is_other_database(const struct start *start)
{
    struct hf_postgresql_control control;
    return hf_postgresql_ask_control(&start->request->engine, &control) == 0 &&
           control.system != start->source.system;
}

/* A member keeps its own link pg_wal. Without one, it gets the primary's. */
static struct hf_ship_path wal_directory(struct start *start)
{
    struct hf_connection *primary = &start->source.connection;
    if (!start->request->copy.replicated)
        return (struct hf_ship_path){""};
    struct hf_ship_path own = hf_postgresql_wal_directory(&start->request->engine);
    if (own.text[0] || !hf_postgresql_own_ask(primary, "SHOW holdfast.wal_directory",
                                              hf_monotonic_ms() + 10 * AGAIN_MS))
        return own;
    return hf_ship_path("%s", primary->value);
}

/* The marker of a rewind says that the files are incomplete, not whose they are. */
static bool may_be_other_database(const struct start *start)
{
    return start->data.contents == HF_CONTENTS_EARLIER ||
           hf_postgresql_is_rewinding(start->request);
}

/* Waits until the source is ready for a copy, and measures where that would fit. */
static bool measure(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    if (!is_on_its_disk(start) || !wait_for_source(start, true))
        return false;
    start->base.version = PQserverVersion(start->source.connection.pg) / 10000;
    if (request->copy.leads && request->engine.version &&
        request->engine.version != (unsigned)start->base.version) {
        hf_error_set(&start->error,
                     "cannot copy the other site, which runs PostgreSQL %d; set engine.version, "
                     "and any engine.bindir, to that version",
                     start->base.version);
        return fail(start, 0, start->error.text);
    }
    start->from_unmanaged = hf_site_is_unmanaged(&start->source);
    start->base.wal = wal_directory(start);
    json_auto_t *sizes = json_object();
    (void)hf_copy_tell(start->send, start->user, "waiting for a checkpoint on the primary");
    if (!hf_source_tablespaces(&start->source, start->base.tablespaces, sizes))
        return fail(start, 0, start->source.text);
    struct hf_program program =
        hf_postgresql_program(&request->engine, (unsigned)start->base.version, "pg_basebackup");
    if (hf_theirs_access(request->engine.user, program.path, X_OK) < 0) {
        hf_error_set(&start->error, "cannot build the replica: %s is not installed", program.path);
        return fail(start, 0, start->error.text);
    }
    if (may_be_other_database(start) && is_other_database(start))
        start->data.relation = HF_RELATION_UNRELATED;
    bool has_data = hf_postgresql_data_version(request) != 0;
    if (has_data && !hf_postgresql_can_erase(request, &start->error))
        return fail(start, 0, start->error.text);
    start->data.space =
        has_data ? hf_postgresql_copy_space(request, start->base.tablespaces, sizes, &start->error)
                 : HF_SPACE_INSTEAD;
    return true;
}

static int clear(struct start *start, struct hf_data_verdict verdict)
{
    const struct hf_driver_request *request = start->request;
    struct hf_process_user user;
    if (hf_process_find_user(request->engine.user, &user) < 0) {
        hf_error_set(&start->error, "the account in engine.user does not exist on this node");
        return -ENOENT;
    }
    hf_postgresql_abandon_rewind(request);
    hf_postgresql_make_space_to_erase(&request->engine, verdict);
    hf_postgresql_set_aside(request, false);
    return request->copy.replicated
               ? hf_postgresql_clear_member(request, verdict, start->cause.text,
                                            start->base.tablespaces, start->base.wal.text,
                                            &start->error)
               : hf_postgresql_clear_data(request, verdict, start->cause.text, &user,
                                          &start->error);
}

static bool build(struct start *start, struct hf_data_verdict verdict)
{
    const struct hf_driver_request *request = start->request;
    bool built =
        clear(start, verdict) == 0 && hf_postgresql_copy_base(request, &start->base, start->send,
                                                              start->user, &start->error) == 0;
    if (built) /* syncing the copy and deleting the previous data can take minutes */
        hf_catch_up_begin(&catch_up, request);
    built = built && hf_copy_data_end(request, &start->error) == 0;
    if (built) {
        hf_unmanaged_clear(request);
        hf_postgresql_restore_files(request);
        hf_postgresql_unmark_rewind(request);
    }
    built = built ? become_copy(start) : fail(start, 0, start->error.text);
    if (!built)
        hf_catch_up_end(&catch_up);
    if (hf_previous_settle(request, &start->error) < 0 && built)
        return fail(start, 0, start->error.text);
    return built;
}

/* False if the start was cancelled. Leaves the connection open. */
static bool connect_to_source(struct start *start)
{
    if (!wait_for_source(start, false))
        return false;
    if (is_other_database(start))
        start->data.relation = HF_RELATION_UNRELATED;
    return true;
}

/* The gate lets half-rewound data be erased. Completing the rewind discards less. */
static bool rewinds(const struct start *start, struct hf_data_verdict verdict)
{
    const struct hf_data_case *data = &start->data;
    return verdict.action == HF_VERDICT_REWIND ||
           (verdict.action == HF_VERDICT_ERASE && data->order != HF_DATA_DISCARD &&
            !data->unusable && data->relation != HF_RELATION_UNRELATED &&
            hf_postgresql_can_resume_rewind(start->request));
}

/* Sets *ret_done if the data can follow. The reply's text goes to the daemon's log when the server
 * has started. */
static bool rewind_data(struct start *start, bool *ret_done)
{
    int r = -EAGAIN;
    while (r == -EAGAIN) {
        if (!is_on_its_disk(start) || !connect_to_source(start))
            return false;
        struct hf_data_verdict verdict = hf_data_judge(&start->data);
        if (!rewinds(start, verdict))
            return true;
        hf_unmanaged_clear(start->request);
        hf_postgresql_free_wal(start->request);
        r = hf_postgresql_rewind(&start->source, verdict, start->send, start->user, &start->error);
        hf_source_close(&start->source);
        if (r < 0 && hf_postgresql_is_rewinding(start->request))
            start->data.contents = HF_CONTENTS_NONE;
        if (r == -EAGAIN)
            hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
    }
    *ret_done = r == 0;
    start->data.unusable = r < 0;
    if (r == -EBUSY && hf_postgresql_has_foreign_server(start->request, &start->error))
        return fail(start, 0, start->error.text);
    if (r == -EBUSY) {
        start->data.contents = HF_CONTENTS_DATABASE;
        start->data.relation = HF_RELATION_INCOMPARABLE;
        start->data.unmanaged = true;
        start->cause = start->error;
    }
    if (r < 0)
        hf_reply_fail(start->reply, HF_DRV_OK, 0, "made a full copy: %s", start->error.text);
    else if (hf_postgresql_is_rewinding(start->request))
        hf_reply_fail(start->reply, HF_DRV_OK, 0, "rewound with pg_rewind");
    return true;
}

/* Leaves the connection open. For a standby, the source's timeline history can be the proof that
 * the cluster lacks. It proves nothing about a replica that has just been added. */
static bool compare(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_data_case *data = &start->data;
    int r = -EAGAIN;
    while (r == -EAGAIN) {
        if (!connect_to_source(start))
            return false;
        if (data->relation == HF_RELATION_UNRELATED)
            return true;
        hf_postgresql_drop_partial_switch(request);
        hf_postgresql_forget_timelines(&request->engine);
        r = hf_postgresql_compare(&start->source, &start->error);
        if (r == -EAGAIN) {
            hf_source_close(&start->source);
            hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
        }
    }
    data->relation = r == 0 ? HF_RELATION_CONTAINED : HF_RELATION_DIVERGED;
    start->compared = request->copy.standby || request->copy.leads ? start->source.timeline : 0;
    if (r == 0) {
        data->source_skipped = false;
        hf_unmanaged_clear(request);
        return true;
    }
    (void)hf_unmanaged_verdict(request, &start->error);
    start->cause = start->error;
    if (request->copy.standby || request->copy.leads)
        data->contested |=
            hf_postgresql_timelines(&request->engine).written >= start->source.timeline;
    bool added = data->order == HF_DATA_SPARE && data->contents == HF_CONTENTS_STANDBY;
    if (!added && (request->copy.forked || hf_postgresql_fork_proof(&start->source)))
        data->order = HF_DATA_REWIND;
    return true;
}

/* The data may come from a server that was set up without Holdfast. */
static bool adopt(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    if (start->data.contents == HF_CONTENTS_CURRENT)
        return true;
    if (start->data.contents == HF_CONTENTS_EARLIER || start->data.order == HF_DATA_ADOPT ||
        !request->copy.replicated)
        return become_copy(start);
    if (hf_postgresql_import_config(request, &start->error) < 0)
        return fail(start, 0, start->error.text);
    if (hf_postgresql_has_file(&request->engine, HF_STANDBY_SIGNAL))
        hf_postgresql_drop_former_slot(request, &start->source);
    return become_copy(start);
}

static enum hf_copy_found look(const struct hf_driver_request *request)
{
    return hf_postgresql_is_rewinding(request) ? HF_FOUND_HALF : hf_copy_data_look(request);
}

/* What is left of a member whose files were deleted while it ran. */
static bool is_remnant(const struct hf_driver_engine *engine)
{
    return hf_postgresql_has_file(engine, HF_COPY_NOTE) ||
           hf_postgresql_has_file(engine, HF_STAMP_FILE) ||
           hf_postgresql_has_file(engine, HF_RECEIVED_FILE);
}

/* Only a directory that is marked as a replica is rebuilt without an administrator. */
static bool ensure_space(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    hf_postgresql_free_wal(request);
    if (request->copy.detach || !hf_postgresql_has_no_space(&request->engine) ||
        !hf_postgresql_is_full_of_wal(request))
        return true;
    if (!connect_to_source(start))
        return false;
    if (start->data.relation == HF_RELATION_UNRELATED)
        return true;
    int r = hf_postgresql_compare(&start->source, &start->error);
    if (r == -ERANGE)
        return fail(start, hf_unmanaged_verdict(request, &start->error), start->error.text);
    bool marked = hf_postgresql_has_file(&request->engine, HF_COPY_NOTE) &&
                  hf_postgresql_has_file(&request->engine, HF_STANDBY_SIGNAL);
    if (r == 0 && marked && hf_source_is_upstream(&start->source))
        return fail(start, HF_SAID_LOG_GONE, HF_FULL_OF_WAL_TEXT);
    return fail(start, 0, HF_FULL_OF_WAL_TEXT "; free some space");
}

static enum hf_data_contents contents_of(const struct hf_driver_request *request)
{
    const struct hf_driver_engine *engine = &request->engine;
    const struct hf_driver_copy *copy = &request->copy;
    enum hf_copy_found found = look(request);
    bool database = hf_postgresql_has_file(engine, "global/pg_control");
    bool missing = !database && errno == ENOENT;
    if (found == HF_FOUND_NOTHING || found == HF_FOUND_HALF ||
        (copy->replicated && missing && is_remnant(engine)))
        return HF_CONTENTS_NONE;
    bool standby = hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL);
    if (standby && found == HF_FOUND_COPY)
        return HF_CONTENTS_CURRENT;
    if (standby && found == HF_FOUND_OTHER)
        return missing ? HF_CONTENTS_NONE : HF_CONTENTS_EARLIER;
    bool placed = !copy->replicated && copy->made && copy->data != HF_DATA_ADOPT &&
                  found == HF_FOUND_OWN; /* on a replica's shared disk, by someone else */
    if (!database || placed)
        return HF_CONTENTS_FILES;
    return standby && copy->replicated ? HF_CONTENTS_STANDBY : HF_CONTENTS_DATABASE;
}

static bool retain(struct start *start)
{
    const struct hf_data_case *data = &start->data;
    uint64_t said = hf_data_said(data);
    if (data->relation == HF_RELATION_UNRELATED)
        return fail(start, said, "the data directory contains a different database");
    if (data->contents == HF_CONTENTS_NONE)
        return fail(start, said, HF_COPY_NOT_THERE);
    if (said == HF_SAID_FOREIGN)
        return fail(start, said, "the data directory is not empty and does not contain a replica");
    if (data->relation == HF_RELATION_UNKNOWN)
        return fail(start, said, "the data directory was replaced, or promoted outside Holdfast");
    hf_previous_explain(data, start->cause.text, &start->error);
    return fail(start, said, start->error.text);
}

/* Each pass ends the start, or adds a fact to start->data. */
static bool obey_gate(struct start *start)
{
    for (bool going = true, rewound = false; going;) {
        if (rewound)
            return become_copy(start);
        struct hf_data_verdict verdict = hf_data_judge(&start->data);
        if (verdict.action == HF_VERDICT_FOLLOW)
            return adopt(start);
        hf_source_close(&start->source);
        if (verdict.action == HF_VERDICT_RETAIN)
            return retain(start);
        if (verdict.action == HF_VERDICT_WAIT)
            return fail(start, 0,
                        hf_ship_path("cannot rebuild the replica: %s", start->error.text).text);
        if (hf_verdict_builds(verdict) && start->data.space != HF_SPACE_UNMEASURED)
            return build(start, verdict);
        going = verdict.action == HF_VERDICT_COMPARE ? compare(start)
                : rewinds(start, verdict)            ? rewind_data(start, &rewound)
                                                     : measure(start);
    }
    return false;
}

static bool prepare_copy(struct start *start)
{
    const struct hf_driver_copy *copy = &start->request->copy;
    start->data = hf_copy_data_case(start->request, contents_of(start->request));
    start->data.order = unproved_order(start->request);
    bool expected = start->data.contents == HF_CONTENTS_CURRENT || copy->data == HF_DATA_ADOPT;
    json_auto_t *tablespaces = json_object();
    start->base.tablespaces = tablespaces;
    return ((!expected || ensure_space(start)) && obey_gate(start)) ||
           (is_without_source(start) && become_copy(start));
}

static bool prepare_primary(struct start *start, bool *ret_promote)
{
    const struct hf_driver_request *request = start->request;
    enum hf_copy_found found = hf_copy_data_look(request);
    if (request->copy.data == HF_DATA_CREATE &&
        (found == HF_FOUND_NOTHING || found == HF_FOUND_HALF))
        return (hf_ship_check_unused(request->engine.backups, &start->error) == 0 &&
                hf_postgresql_create(request, "", start->send, start->user, &start->error) == 0) ||
               fail(start, 0, start->error.text);
    *ret_promote =
        found == HF_FOUND_COPY || found == HF_FOUND_OTHER ||
        (request->copy.replicated && hf_postgresql_has_file(&request->engine, HF_STANDBY_SIGNAL));
    if (request->copy.replicated && found == HF_FOUND_OWN &&
        hf_postgresql_import_config(request, &start->error) < 0)
        return fail(start, 0, start->error.text);
    if (found == HF_FOUND_HALF)
        return fail(start, 0,
                    "cannot start as the primary: the replica's initial copy is incomplete");
    if (*ret_promote) {
        (void)hf_postgresql_remove_file(&request->engine, HF_CLAIMED_FILE);
        hf_postgresql_forget_branches(request);
    }
    if (*ret_promote && hf_postgresql_has_file(&request->engine, HF_WAL_DAMAGED_FILE))
        return fail(start, 0, HF_WAL_DAMAGED_TEXT);
    return true;
}

/* The crash recovery before a rewind has removed a replica's standby.signal. */
static bool withdraw_rewind(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    if (hf_postgresql_is_half_rewound(request))
        return fail(start, 0,
                    "cannot start as the primary: a rewind of this data was interrupted; promote "
                    "another member");
    if (hf_copy_data_look(request) != HF_FOUND_OWN &&
        hf_copy_data_touch(request, HF_STANDBY_SIGNAL) < 0)
        return fail(start, 0, "cannot create " HF_STANDBY_SIGNAL " in the data directory");
    hf_postgresql_unmark_rewind(request);
    return true;
}

/* A failure would make the next member copy the database too, with the same result. */
static bool wait_for_config(struct start *start)
{
    struct hf_driver_reply reply = {.more = true, .finding = HF_FINDING_START_BLOCKED};
    while (hf_postgresql_import_site_config(start->request, start->from_unmanaged, &start->error) <
           0) {
        hf_reply_fail(&reply, HF_DRV_RECOVERS, 0, "%s", start->error.text);
        if (start->send(start->user, &reply) < 0)
            return fail(start, 0, "the start was cancelled");
        hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
    }
    return true;
}

/* Starting the server destroys the evidence, so the start fails if it cannot be recorded. */
static bool record_evidence(struct start *start)
{
    const struct hf_driver_request *request = start->request;
    if (hf_copy_is_given_up(&request->copy) || look(request) == HF_FOUND_HALF)
        return true;
    return hf_unmanaged_record(request, hf_postgresql_unmanaged_cause(request), &start->error) ==
               0 ||
           fail(start, 0, start->error.text);
}

bool hf_postgresql_copy_prepare(const struct hf_driver_request *request, hf_driver_reply_fn send,
                                void *user, bool *ret_promote, struct hf_driver_reply *reply)
{
    static struct start start;
    start = (struct start){.request = request, .send = send, .user = user, .reply = reply};
    *ret_promote = false;
    hf_catch_up_end(&catch_up);
    if (request->copy.data == HF_DATA_SURVEY) {
        hf_member_survey(request, hf_postgresql_classify, send, user);
        return fail(&start, 0, "the start was cancelled");
    }
    if (request->copy.replicated && (hf_postgresql_has_foreign_server(request, &start.error) ||
                                     hf_server_clear(request->instance, &start.error) < 0))
        return fail(&start, 0, start.error.text);
    if (request->copy.role == HF_COPY_PRIMARY && request->copy.data != HF_DATA_CREATE &&
        hf_postgresql_is_rewinding(request) && !withdraw_rewind(&start))
        return false;
    if (request->copy.role == HF_COPY_NONE)
        return true;
    /* The gate would take unreadable files for someone else's, and retain the member. */
    bool had_data = request->copy.made || request->copy.data == HF_DATA_REWIND ||
                    request->copy.data == HF_DATA_COMPARE;
    if (request->copy.role == HF_COPY_FOLLOWS && had_data &&
        !hf_postgresql_has_file(&request->engine, "global/pg_control") && errno == EACCES)
        return fail(
            &start, 0,
            "engine.user cannot read the data directory; correct its owner and permissions");
    if (!record_evidence(&start))
        return false;
    if (request->copy.role == HF_COPY_PRIMARY)
        return prepare_primary(&start, ret_promote);
    bool prepared = prepare_copy(&start);
    hf_source_close(&start.source);
    if (!prepared || (request->copy.leads && !wait_for_config(&start)))
        return false;
    if (request->engine.ship[0])
        hf_postgresql_save_unarchived(&request->engine);
    if (!request->copy.detach && request->copy.source[0])
        hf_catch_up_begin(&catch_up, request);
    return true;
}

void hf_postgresql_copy_started(void)
{
    hf_catch_up_end(&catch_up);
}
