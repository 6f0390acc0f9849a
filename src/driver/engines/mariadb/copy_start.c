/*
 * copy_start.c - what has to be before and after the server of a member is started.
 *
 * The dialect builds a replica without data, and compares other data with the primary. No data is
 * removed before the primary has responded. A primary that was a replica until now is started as a
 * replica and then promoted.
 * Failure modes: data that is nobody's to remove -> HF_SAID_FOREIGN; a source that does not answer,
 * refuses, or cannot be copied as it is -> it waits, and says why.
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
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/copy_start.h"
#include "driver/engines/mariadb/upgrade.h"
#include "driver/engines/server/copy_member.h"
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
    start->config = hf_mariadb_config_fetch(source);
    return start->config || hf_start_fail(start, 0, mysql_error(source));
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
    return find_owner(start) && hf_copy_data_begin(request, &start->owner, &start->error) == 0 &&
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

/* Why the data must stay as it is, or 0. A start that is no comparison adds HF_SAID_FOREIGN,
 * because the core could otherwise answer with a rewind. */
static uint64_t objection(const struct hf_mariadb_start *start)
{
    uint8_t data = start->request->copy.data;
    uint64_t forked = data == HF_DATA_COMPARE ? HF_SAID_FORKED : HF_SAID_FORKED | HF_SAID_FOREIGN;
    switch (start->history) {
    case HF_BINLOG_UNRELATED:
        return HF_SAID_FOREIGN;
    case HF_BINLOG_UNKNOWN:
        return data == HF_DATA_COMPARE ? HF_SAID_FORKED : HF_SAID_FOREIGN;
    case HF_BINLOG_DIVERGED:
        return data == HF_DATA_REWIND ? 0 : forked;
    case HF_BINLOG_UNMANAGED:
        return HF_SAID_UNMANAGED;
    case HF_BINLOG_CONTAINED:
        break;
    }
    return 0;
}

static bool can_keep_data(const struct hf_mariadb_start *start)
{
    const struct hf_driver_copy *copy = &start->request->copy;
    return (copy->data == HF_DATA_COMPARE || start->adopts ||
            (copy->replicated && copy->data == HF_DATA_REWIND)) &&
           start->history == HF_BINLOG_CONTAINED &&
           hf_mariadb_is_crash_safe(&start->request->engine);
}

static bool rebuild(struct hf_mariadb_start *start)
{
    if (start->request->copy.made)
        return hf_start_fail(start, HF_SAID_LOG_GONE, HF_COPY_NOT_THERE);
    start->loads = true;
    if (!find_owner(start) || !is_on_its_disk(start) || !hf_dialect(start->request)->build(start))
        return false;
    hf_unmanaged_clear(start->request);
    return true;
}

static bool rejoin(struct hf_mariadb_start *start)
{
    const struct hf_mariadb_dialect *dialect = hf_dialect(start->request);
    if (!hf_start_wait(start, dialect->compare))
        return false;
    start->said = objection(start);
    if (start->said)
        return false;
    hf_unmanaged_clear(start->request);
    return can_keep_data(start) || dialect->rewind(start)
               ? hf_copy_data_note(start->request, &start->error) == 0
               : rebuild(start);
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

static bool prepare(struct hf_mariadb_start *start)
{
    const struct hf_driver_request *request = start->request;
    bool member = request->copy.replicated;
    if (member && !claim_directory(start))
        return false;
    enum hf_copy_found found = look(request);
    bool has_data = found != HF_FOUND_NOTHING && found != HF_FOUND_HALF;
    bool is_copy = found == HF_FOUND_COPY || found == HF_FOUND_OTHER;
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
    if (found == HF_FOUND_COPY)
        return true;
    /* A start would commit the waiting transactions, which rules out a rewind. */
    if (member && request->copy.data == HF_DATA_ADOPT && found == HF_FOUND_OWN &&
        hf_mariadb_is_superseded(request, &start->error)) {
        start->said = HF_SAID_FORKED;
        return false;
    }
    if (request->copy.data == HF_DATA_ADOPT && has_data)
        return hf_copy_data_note(request, &start->error) == 0;
    if (member && has_data && request->copy.made)
        return hf_start_fail(start, HF_SAID_FORKED, "the data directory was replaced");
    start->adopts = member && request->copy.data == HF_DATA_SPARE && found == HF_FOUND_OWN &&
                    hf_dialect(request) == &hf_mysql_dialect &&
                    hf_dialect(request)->is_replica(&request->engine);
    if ((request->copy.data == HF_DATA_REWIND && has_data && !request->copy.made) ||
        (request->copy.data == HF_DATA_COMPARE && has_data) ||
        (request->copy.data == HF_DATA_SPARE && is_copy) || start->adopts)
        return rejoin(start);
    if (found == HF_FOUND_OWN && request->copy.data != HF_DATA_DISCARD)
        return hf_start_fail(start, HF_SAID_FOREIGN,
                             "the data directory is not empty and does not contain a replica");
    return rebuild(start);
}

/* The last reply of the server's start is held back. What is left to do is done after that start
 * has closed its socket for news: a server whose news nobody reads stands still. */
static int pass_on(void *user, const struct hf_driver_reply *reply)
{
    struct hf_mariadb_start *start = user;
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
    if (!hf_dialect(start->request)->started(start) || !hf_mariadb_upgrade_data(start))
        hf_reply_fail(&start->last, HF_DRV_FAILED, 0, "%s", start->error.text);
    else if (start->promotes)
        hf_mariadb_promote(start->request, &promoted);
    if (promoted.status != HF_DRV_OK)
        hf_reply_fail(&start->last, HF_DRV_FAILED, 0, "%s", promoted.text);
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
        (void)send(user, &refused);
    }
    json_decref(start.config);
    hf_strbuf_release(&start.state);
    hf_strbuf_release(&start.backup.state);
}
