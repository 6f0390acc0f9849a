/*
 * copy_start.c - what has to be before and after the server of a member is started.
 *
 * A replica's data is described to the gate, and the dialect compares, rewinds or rebuilds it as
 * the verdict says. No data is moved or removed before the primary has responded. A primary that
 * was a replica until now is started as a replica and then promoted. Failure modes: the gate
 * retains the data -> hf_data_said; a source that does not answer, refuses, or cannot be copied as
 * it is -> it waits, and says why.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/copy_start.h"
#include "driver/engines/mariadb/replication/observer.h"
#include "driver/engines/mariadb/upgrade.h"
#include "driver/engines/server/copy_member.h"
#include "driver/engines/server/copy_previous.h"
#include "driver/engines/server/copy_unmanaged.h"
#include "driver/ship/ship.h"

#define AGAIN_MS 1000u

bool hf_start_fail(struct hf_mariadb_start *start, uint64_t said, const char *text)
{
    hf_error_set(&start->error, "%s", text);
    start->said = said;
    return false;
}

bool hf_start_fetch_config(struct hf_mariadb_start *start, MYSQL *source)
{
    json_decref(start->config);
    start->config = hf_mysqld_inherit(start->request, source, &start->error);
    return start->config &&
           (hf_mysqld_override(
                start->config,
                hf_mariadb_source_pairs(source, hf_dialect(start->request)->file_options)) ||
            hf_start_fail(start, 0, mysql_error(source)));
}

/* Another node would fare no better, and a file that is put right counts at once. */
bool hf_start_wait(struct hf_mariadb_start *start, bool (*attempt)(struct hf_mariadb_start *start))
{
    struct hf_driver_reply *waiting = &start->backup.waiting;
    *waiting = (struct hf_driver_reply){.status = HF_DRV_RECOVERS,
                                        .more = true,
                                        .finding = HF_FINDING_CONNECTING,
                                        .text = "connecting to the primary"};
    while (start->send(start->user, waiting) >= 0) {
        if (attempt(start))
            return true;
        waiting->finding = HF_FINDING_START_BLOCKED;
        hf_cut(waiting->text, sizeof(waiting->text), "waiting for the primary: %s",
               start->error.text);
        hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
    }
    return hf_start_fail(start, 0, "the start was cancelled");
}

/* What would be written elsewhere would fill this node's own disk. */
static bool is_on_its_disk(struct hf_mariadb_start *start)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    struct hf_server_places places;
    hf_strbuf_init(&out);
    if (hf_server_places_begin(&places, start->request, &out, &start->error) < 0)
        return false;
    if (out.length)
        out.data[strcspn(out.data, "\n")] = '\0';
    return !out.length || hf_start_fail(start, 0, out.data);
}

static bool find_owner(struct hf_mariadb_start *start)
{
    return hf_process_find_user(start->request->engine.user, &start->owner) >= 0 ||
           hf_start_fail(start, 0,
                         "the operating system user (engine.user) does not exist on this node");
}

static bool create(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    return find_owner(start) &&
           hf_copy_data_begin(request, hf_copy_judge_unused(request), "", &start->owner,
                              &start->error) == 0 &&
           hf_dialect(request)->install(start) && hf_copy_data_end(request, &start->error) == 0 &&
           (hf_copy_data_promoted(request) == 0 ||
            hf_start_fail(start, 0, "the data directory is not writable"));
}

bool hf_mariadb_create(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user,
                       struct hf_error *error)
{
    struct hf_mariadb_start start = {.request = request, .send = send, .user = user};
    bool created = create(&start);
    *error = start.error;
    return created;
}

/* A failed rewind or copy leaves incomplete data. */
static enum hf_data_action judge(struct hf_mariadb_start *start)
{
    if (hf_copy_data_look(start->request) == HF_FOUND_HALF)
        start->data.contents = HF_CONTENTS_NONE;
    start->verdict = hf_data_judge(&start->data);
    return start->verdict.action;
}

static bool retain(struct hf_mariadb_start *start)
{
    const struct hf_data_case *data = &start->data;
    start->said = hf_data_said(data);
    if (data->contents == HF_CONTENTS_NONE)
        return hf_start_fail(start, start->said, HF_COPY_NOT_THERE);
    if (data->relation == HF_RELATION_UNKNOWN && !start->cause.text[0])
        return hf_start_fail(start, start->said,
                             start->said == HF_SAID_FOREIGN
                                 ? "the data directory is not empty and does not contain a replica"
                                 : "the data directory was replaced");
    hf_previous_explain(data, start->cause.text, &start->error);
    return false;
}

bool hf_start_measure(struct hf_mariadb_start *start, MYSQL *source)
{
    start->data.space = hf_mariadb_copy_space(start->request, source, &start->error);
    return judge(start) != HF_VERDICT_WAIT;
}

bool hf_start_clear(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    if (!hf_verdict_builds(start->verdict))
        return retain(start);
    return hf_mysqld_save_config(request, request->copy.edition, &start->error) &&
           hf_copy_data_begin(request, start->verdict, start->cause.text, &start->owner,
                              &start->error) == 0;
}

static bool rebuild(struct hf_mariadb_start *start)
{
    start->loads = true;
    if (!find_owner(start) || !is_on_its_disk(start) || !hf_dialect(start->request)->build(start))
        return false;
    hf_unmanaged_clear(start->request);
    return true;
}

static bool ask_about_skips(struct hf_mariadb_start *start)
{
    MYSQL *source = NULL;
    bool answers =
        hf_mariadb_source_reach(start->request, &source, &start->error) == HF_SOURCE_ADMITS;
    start->data.source_skipped = answers && hf_mariadb_source_skipped(source);
    if (answers && mysql_errno(source)) /* a slow answer is no reason for a full copy */
        answers = hf_start_fail(start, 0, mysql_error(source));
    mysql_close(source);
    return answers;
}

/* A comparison or a rewind starts a server, whose failure would count against the data. */
static bool await_space(struct hf_mariadb_start *start)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    struct hf_driver_reply waiting = {
        .status = HF_DRV_RECOVERS, .more = true, .finding = HF_FINDING_START_BLOCKED};
    hf_cut(waiting.text, sizeof(waiting.text), "the disk is full; waiting for free space in %s",
           engine->data);
    while (hf_mariadb_disk_is_full(engine)) {
        if (start->send(start->user, &waiting) < 0)
            return hf_start_fail(start, 0, "the start was cancelled");
        hf_process_sleep(hf_monotonic_ms() + AGAIN_MS);
    }
    return true;
}

static bool compare_with_space(struct hf_mariadb_start *start)
{
    return await_space(start) && hf_dialect(start->request)->compare(start);
}

static bool compare(struct hf_mariadb_start *start)
{
    static const enum hf_data_relation relations[] = {
        [HF_BINLOG_CONTAINED] = HF_RELATION_CONTAINED,
        [HF_BINLOG_DIVERGED] = HF_RELATION_DIVERGED,
        [HF_BINLOG_UNMANAGED] = HF_RELATION_DIVERGED,
        [HF_BINLOG_UNKNOWN] = HF_RELATION_INCOMPARABLE,
        [HF_BINLOG_UNRELATED] = HF_RELATION_UNRELATED};
    if (!hf_start_wait(start, compare_with_space))
        return false;
    start->data.relation = relations[start->history];
    start->data.unmanaged |= start->history == HF_BINLOG_UNMANAGED;
    start->data.unusable = !hf_mariadb_is_crash_safe(&start->request->engine);
    if (start->history == HF_BINLOG_CONTAINED)
        hf_error_set(&start->error, "the primary has skipped changes that this data may have");
    start->cause = start->error;
    if (start->history == HF_BINLOG_CONTAINED)
        hf_unmanaged_clear(start->request);
    return true;
}

/* A rewind begins with a comparison, which can change the verdict. On shared disks even contained
 * data is rewound, as a trial of its recovery. */
static bool obey_gate(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    enum hf_data_action action = judge(start);
    bool compares = action == HF_VERDICT_COMPARE || action == HF_VERDICT_REWIND;
    if (compares && !hf_start_wait(start, ask_about_skips))
        return false;
    (void)judge(start);
    struct hf_data_verdict first = start->verdict;
    if (compares) {
        if (!compare(start))
            return false;
        action = judge(start);
    }
    if (action == HF_VERDICT_REWIND || (action == HF_VERDICT_FOLLOW && !request->copy.replicated &&
                                        first.action == HF_VERDICT_REWIND)) {
        start->verdict = first;
        start->data.unusable = !hf_dialect(request)->rewind(start);
        action = start->data.unusable ? judge(start) : HF_VERDICT_FOLLOW;
    }
    if (action == HF_VERDICT_FOLLOW)
        return start->data.contents == HF_CONTENTS_CURRENT ||
               hf_copy_data_note(request, &start->error) == 0;
    return action == HF_VERDICT_RETAIN ? retain(start) : rebuild(start);
}

/* They are not synced, and after a crash may name a relay log that is gone. */
static void forget_positions(const struct hf_driver_engine *engine)
{
    static const char *const names[] = {"master.info", "relay-log.info"};
    char path[HF_DRIVER_PATH_MAX + 32];
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++) {
        (void)snprintf(path, sizeof(path), "%s/%s", engine->data, names[n]);
        (void)hf_theirs_unlink(engine->user, path);
    }
}

/* A member whose database files were deleted is rebuilt like an incomplete replica. */
static enum hf_copy_found look(const struct hf_driver_request *request)
{
    enum hf_copy_found found = hf_copy_data_look(request);
    bool emptied = request->copy.replicated &&
                   (found == HF_FOUND_COPY || found == HF_FOUND_OTHER) &&
                   !hf_mariadb_has_database(&request->engine) && errno == ENOENT;
    return emptied ? HF_FOUND_HALF : found;
}

static bool claim_directory(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    if (request->copy.data == HF_DATA_SURVEY) {
        hf_member_survey(request, hf_mariadb_classify, start->send, start->user);
        return hf_start_fail(start, 0, "the start was cancelled");
    }
    hf_copy_remove_lost_found(request);
    return !hf_mariadb_has_foreign_server(request, &start->error) &&
           hf_server_clear(request->instance, &start->error) == 0;
}

static enum hf_data_contents contents_of(const struct hf_mariadb_start *start,
                                         enum hf_copy_found found)
{
    const struct hf_driver_copy *copy = &start->request->copy;
    if (found == HF_FOUND_NOTHING || found == HF_FOUND_HALF)
        return HF_CONTENTS_NONE;
    if (found != HF_FOUND_OWN)
        return found == HF_FOUND_COPY ? HF_CONTENTS_CURRENT : HF_CONTENTS_EARLIER;
    if (!copy->replicated && copy->made && copy->data != HF_DATA_ADOPT)
        return HF_CONTENTS_FILES; /* someone else has put it on a replica's shared disk */
    return start->adopts ? HF_CONTENTS_STANDBY : HF_CONTENTS_DATABASE;
}

static bool prepare(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    bool member = request->copy.replicated;
    if (member && !claim_directory(start))
        return false;
    enum hf_copy_found found = look(request);
    bool has_data = found != HF_FOUND_NOTHING && found != HF_FOUND_HALF;
    bool is_copy = found == HF_FOUND_COPY || found == HF_FOUND_OTHER;
    /* The gate would retain data that merely cannot be read for now. */
    if (member && has_data && hf_mariadb_directory_is_closed(&request->engine))
        return hf_start_fail(start, 0, "the server has no access to its data directory");
    if (has_data && request->copy.data != HF_DATA_DISCARD &&
        hf_unmanaged_record(request, hf_mariadb_unmanaged_cause(request), &start->error) < 0)
        return false;
    if (request->copy.role == HF_COPY_PRIMARY) {
        if (request->copy.data == HF_DATA_CREATE && !has_data)
            return hf_ship_check_unused(request->engine.backups, &start->error) == 0 &&
                   create(start);
        start->promotes = is_copy;
        return found != HF_FOUND_HALF ||
               hf_start_fail(start, 0,
                             "cannot start as primary: the replica was not completely built");
    }
    if (found == HF_FOUND_COPY && hf_mariadb_may_have_lost_rows(&request->engine, &start->error)) {
        start->said = HF_SAID_FOREIGN | HF_SAID_CRASH_UNSAFE;
        return false;
    }
    /* A start would commit the waiting transactions, which rules out a rewind. */
    if (member && request->copy.data == HF_DATA_ADOPT && found == HF_FOUND_OWN &&
        hf_mariadb_is_superseded(request, &start->error)) {
        start->said = HF_SAID_FORKED;
        return false;
    }
    start->adopts = member && request->copy.data == HF_DATA_SPARE && found == HF_FOUND_OWN &&
                    hf_dialect(request) == &hf_mysql_dialect &&
                    hf_dialect(request)->is_replica(&request->engine);
    start->data = hf_copy_data_case(request, contents_of(start, found));
    if (request->copy.data == HF_DATA_SET_ASIDE)
        hf_error_set(&start->cause, HF_DRIFT_SET_ASIDE);
    return obey_gate(start);
}

/* The last reply of the server's start is held back. What is left to do is done after that start
 * has closed its socket for news: a server whose news nobody reads stands still. */
static int pass_on(void *user, const struct hf_driver_reply *reply)
{
    struct hf_mariadb_start *start = user;
    if (!reply->more && hf_mysqld_end_alignment(start->request, reply->status == HF_DRV_OK)) {
        struct hf_driver_reply undone = *reply;
        hf_cut(undone.text, sizeof(undone.text), "the alignment was undone: %s", reply->text);
        return start->send(start->user, &undone);
    }
    if (!reply->more && reply->status == HF_DRV_OK)
        hf_mariadb_watch_starts(start->request);
    if (reply->more || reply->status != HF_DRV_OK)
        return start->send(start->user, reply);
    start->last = *reply;
    start->serves = true;
    return 0;
}

static void finish(struct hf_mariadb_start *start)
{
    struct hf_driver_reply promoted = {0};
    if (!hf_dialect(start->request)->started(start) ||
        hf_previous_settle(start->request, &start->error) < 0 || !hf_mariadb_upgrade_data(start))
        hf_reply_fail(&start->last, HF_DRV_FAILED, 0, "%s", start->error.text);
    else if (start->promotes)
        hf_mariadb_promote(start->request, &promoted);
    if (promoted.status != HF_DRV_OK)
        hf_reply_fail(&start->last, HF_DRV_FAILED, 0, "%s", promoted.text);
    struct hf_mariadb own = {0};
    if (start->last.status == HF_DRV_OK && !start->promotes)
        (void)hf_mysqld_publish(&own, start->request, NULL, "");
    hf_mariadb_close(&own);
    (void)start->send(start->user, &start->last);
}

void hf_mariadb_start_member(const struct hf_driver_request *request, hf_driver_reply_fn send,
                             void *user)
{
    struct hf_mariadb_start start = {
        .request = request, .send = send, .user = user, .backup = {.send = send, .user = user}};
    struct hf_driver_reply refused = {0};
    hf_strbuf_init(&start.state);
    hf_strbuf_init(&start.backup.state);
    if (request->copy.role == HF_COPY_NONE || prepare(&start)) {
        if (request->copy.role != HF_COPY_NONE)
            hf_mariadb_record_owner(request);
        if (request->copy.role == HF_COPY_FOLLOWS || start.promotes)
            forget_positions(&request->engine);
        if (request->copy.role == HF_COPY_FOLLOWS &&
            (start.loads || !hf_mariadb_has_unrecorded_reset(request, &start.error)))
            hf_mariadb_unpin_log(request);
        hf_mariadb_unwatch_starts(request);
        hf_mariadb_start(request, pass_on, &start);
        if (start.serves)
            finish(&start);
    } else {
        hf_reply_fail(&refused, HF_DRV_FAILED, 0, "%s", start.error.text);
        refused.copies.said = start.said;
        (void)hf_previous_settle(request, &start.error);
        (void)send(user, &refused);
    }
    json_decref(start.config);
    hf_strbuf_release(&start.state);
    hf_strbuf_release(&start.backup.state);
}
