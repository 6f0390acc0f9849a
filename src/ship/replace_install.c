/* replace_install.c - exchanges a stopped member's data for the new data, and cleans up after it.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/disk/stamp.h"
#include "ship/replace.h"

#define UNPROVED "it may have commits that neither the archive nor another member has"

static struct hf_ship_path suffix_for(const struct hf_replacement *job, const char *action)
{
    return hf_replace_suffix(action, hf_json_uint(job->ship->order, "begun_ms"));
}

static void report_previous(struct hf_replacement *job, const char *kept)
{
    json_t *all = json_array();
    for (size_t n = 0; n < job->count; n++) {
        struct hf_ship_path path = hf_location_sibling(&job->locations[n], kept);
        if (job->locations[n].parent != job->locations->parent && !hf_json_contains(all, path.text))
            hf_ship_add(all, "%s", path.text);
    }
    hf_ship_set_text(job->result, "previous", hf_location_files(job->locations, kept).text);
    (void)json_object_set_new(job->result, "previous_elsewhere", all);
    (void)json_object_set(job->result, "node", json_object_get(job->ship->order, "node"));
}

/* Linked files change with the new data, so only a member without them can keep its old data. */
static bool is_linked(const struct hf_replacement *job)
{
    return hf_json_is(job->record, "kind", "upgrade") &&
           (hf_json_is(job->request, "mode", "link") ||
            !hf_json_is(job->ship->order, "role", "source"));
}

/* Another member's job may already have configured the new data's bindir. */
static int write_origin(struct hf_replacement *job, const char *kept)
{
    const json_t *order = job->ship->order;
    const json_t *bindir = json_object_get(job->record, "previous_bindir");
    json_auto_t *origin = json_pack(
        "{s:s, s:O, s:I, s:b, s:s*}", "bindir",
        bindir ? hf_json_text(job->record, "previous_bindir") : hf_json_text(order, "bindir"),
        "locations", job->described, "begun_ms", (json_int_t)hf_json_int(order, "begun_ms"),
        "linked", is_linked(job), "cause",
        strstr(kept, "before-") == kept && !strstr(kept, "rebuild") ? NULL : UNPROVED);
    return hf_ship_write(origin, hf_location_sibling(job->locations, kept).text, HF_REPLACE_ORIGIN,
                         true, &job->ship->error);
}

/* The new data gets the member's current configuration files and the record. A member that only
 * sets its data aside is left with just these, and is then rebuilt. */
static int get_ready(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    const char *source = hf_json_text(job->record, "source");
    if (hf_json_is(job->record, "state", "emptied")) {
        hf_ship_set_number(job->request, "bytes", 0);
        if (hf_replace_begin_work(job) < 0)
            return -EIO;
    }
    if (write_origin(job, hf_json_text(job->record, "aside")) < 0 ||
        (strcmp(source, HF_REPLACE_NEW) == 0 && job->shipper->keep_settings(ship) < 0))
        return -EIO;
    (void)json_object_set(job->record, "result", job->result);
    return hf_ship_write(job->record, hf_location_files(job->locations, source).text,
                         HF_REPLACE_RECORD, true, &ship->error);
}

static int locate(struct hf_replacement *job, json_t *locations)
{
    json_auto_t *request = json_pack("{s:s}", "action", "replace");
    return hf_replace_locate(job, request, locations);
}

static int exchange(struct hf_replacement *job, const char *kept)
{
    hf_ship_set_text(job->record, "aside", kept);
    if (hf_replace_prepare(job, kept) < 0 || hf_replace_prepare(job, HF_REPLACE_NEW) < 0)
        return -EIO;
    if (strcmp(kept, HF_REPLACE_OLD) != 0)
        report_previous(job, kept);
    json_auto_t *journal = hf_replace_as_user(job, get_ready) < 0
                               ? NULL
                               : hf_replace_plan(job, hf_json_text(job->record, "source"), kept);
    return journal ? hf_replace_complete(job, journal) : -EIO;
}

static int set_aside(struct hf_replacement *job, const char *kept)
{
    (void)json_object_update_new(job->record,
                                 json_pack("{s:s, s:s, s:s}", "operation",
                                           hf_json_text(job->ship->order, "operation"), "state",
                                           "emptied", "source", HF_REPLACE_NEW));
    return exchange(job, kept);
}

/* The primary archives the rest of its log. Its data is "complete" if no commit can be missing from
 * it or from the archive. An upgrade has converted all of it. */
static int close_history(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    bool complete = hf_json_is(job->record, "kind", "upgrade");
    if (!complete && hf_json_bool(ship->order, "archives") && job->shipper->archive_rest(ship) < 0)
        hf_ship_warn(
            ship, "log-unarchived",
            "the last changes of the previous data are only in that data, not in the archive: %s",
            ship->error.text);
    else
        complete |= job->shipper->classify(ship, ship->data) == HF_SHIP_CLEAN;
    return json_object_set(job->result, "complete", json_boolean(complete));
}

/* The source's and the primary's data is the way back. Data that the cleanup will probably delete
 * waits in HF_REPLACE_OLD. All other data is named like that of a rebuild, which `status` warns
 * about, unless a rollback has to find it. */
static struct hf_ship_path choose_suffix(const struct hf_replacement *job)
{
    const json_t *order = job->ship->order;
    bool way_back = hf_json_is(order, "role", "source") || hf_json_bool(order, "leads");
    bool contained = is_linked(job) || hf_json_is(order, "previous", "followed") ||
                     hf_json_bool(job->result, "complete");
    bool unproved = hf_replace_judge(hf_replace_has_data(job), contained, HF_SPACE_BESIDE).action ==
                    HF_VERDICT_SET_ASIDE;
    if (unproved && (!way_back || hf_json_is(order, "kind", "restore")))
        return suffix_for(job, "rebuild");
    return way_back && !is_linked(job) ? suffix_for(job, hf_json_text(order, "kind"))
                                       : hf_ship_path(HF_REPLACE_OLD);
}

int hf_replace_install(struct hf_replacement *job)
{
    const json_t *order = job->ship->order;
    struct hf_ship_path kept = suffix_for(job, hf_json_text(order, "kind"));
    json_auto_t *installed = hf_replace_read(job, job->ship->data);
    if (installed)
        return json_object_update(job->result, json_object_get(installed, "result"));
    if (hf_json_is(order, "role", "keeper"))
        return locate(job, NULL) < 0 ? -EIO : set_aside(job, kept.text);
    json_auto_t *record = hf_replace_read(job, job->work.text);
    json_auto_t *locations = json_deep_copy(json_object_get(record, "locations"));
    if (!hf_json_is(record, "state", "built"))
        return hf_ship_fail(job->ship, "the new data in %s has gone", job->work.text);
    (void)json_object_update(job->record, record);
    (void)json_object_update(job->result, json_object_get(record, "result"));
    hf_ship_set_text(job->record, "kept", kept.text);
    if (locate(job, locations) < 0 || hf_replace_settle_old(job, false) < 0 ||
        (hf_json_bool(order, "leads") && hf_replace_as_user(job, close_history) < 0))
        return -EIO;
    return exchange(job, choose_suffix(job).text);
}

/* After a failure the logs stay, in case the message was not enough. */
static int remove_work(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *installed =
        hf_ship_read(NULL, hf_ship_path("%s/" HF_REPLACE_RECORD, ship->data).text);
    const char *source = hf_json_text(installed, "source");
    bool finished = hf_json_is(installed, "operation", hf_json_text(job->record, "operation"));
    if (hf_replace_collect(job) < 0)
        return -EIO;
    (void)rename(hf_ship_path("%s/data/pg_upgrade_output.d", ship->into).text,
                 hf_ship_path("%s/pg_upgrade_output.d", ship->into).text);
    for (size_t n = 0; n < job->count; n++) {
        (void)hf_ship_remove(hf_location_files(&job->locations[n], HF_REPLACE_NEW).text);
        (void)unlink(
            hf_ship_path("%s/" HF_STAMP_FILE, hf_location_files(&job->locations[n], source).text)
                .text);
        if (rmdir(hf_location_files(&job->locations[n], source).text) == 0 && !n)
            (void)unlink(hf_ship_path("%s/" HF_REPLACE_ORIGIN,
                                      hf_location_sibling(job->locations, source).text)
                             .text);
    }
    (void)unlink(hf_ship_path("%s/" HF_REPLACE_RECORD, ship->into).text);
    if (finished || (access(hf_ship_path("%s/log", ship->into).text, F_OK) < 0 &&
                     access(hf_ship_path("%s/pg_upgrade_output.d", ship->into).text, F_OK) < 0))
        hf_replace_empty(job, HF_REPLACE_NEW);
    hf_ship_set_text(job->record, "source", source);
    return 0;
}

static int tidy(struct hf_replacement *job, const json_t *record)
{
    (void)json_object_set(job->record, "operation", json_object_get(record, "operation"));
    if (hf_replace_as_user(job, remove_work) < 0)
        return -EIO;
    const char *source = hf_json_text(job->record, "source");
    hf_replace_prune(job, HF_REPLACE_NEW);
    hf_replace_prune(job, HF_REPLACE_OLD);
    if (strstr(source, "before-") == source && !strchr(source, '/'))
        hf_replace_prune(job, source);
    return 0;
}

/* An outdated member is rebuilt after this job has succeeded, which deletes its data. The new copy
 * is assumed to be as large as that data. */
static int release_outdated(struct hf_replacement *job, const json_t *record, bool contained)
{
    bool has_data = hf_replace_has_data(job);
    enum hf_data_space space = HF_SPACE_UNMEASURED;
    if (has_data && !contained)
        space = hf_replace_as_user(job, hf_replace_check_space) < 0 ? HF_SPACE_INSTEAD
                                                                    : HF_SPACE_BESIDE;
    struct hf_data_verdict verdict = hf_replace_judge(has_data, contained, space);
    if (verdict.action != HF_VERDICT_SET_ASIDE)
        return hf_verdict_builds(verdict) ? 0 : -ENOSPC;
    return set_aside(job, hf_replace_suffix("rebuild", hf_wall_ms()).text) < 0 ? -EIO
                                                                               : tidy(job, record);
}

int hf_replace_clean(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *record =
        hf_ship_read(ship->user, hf_ship_path("%s/" HF_REPLACE_RECORD, job->work.text).text);
    json_auto_t *origin = hf_replace_origin(job, HF_REPLACE_OLD);
    json_auto_t *locations = json_deep_copy(json_object_get(record ? record : origin, "locations"));
    json_auto_t *request =
        json_pack("{s:s, s:i}", "action",
                  hf_json_is(record, "kind", "upgrade") && hf_json_is(record, "state", "prepared")
                      ? "upgrade"
                      : "replace",
                  "version", (int)hf_json_int(json_object_get(record, "request"), "version"));
    bool contained = hf_json_is(ship->order, "previous", "contained");
    bool outdated = hf_json_bool(ship->order, "outdated");
    /* The cluster's proof is about an outdated member's present data, not about older remains. */
    if (hf_replace_locate(job, request, locations) < 0 ||
        hf_replace_settle_old(job, contained && !outdated) < 0 || tidy(job, record) < 0)
        return -EIO;
    return outdated ? release_outdated(job, record, contained) : 0;
}
