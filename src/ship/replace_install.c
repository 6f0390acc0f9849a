/* replace_install.c - exchanges a stopped member's data for the new data, and cleans up after it.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/disk/stamp.h"
#include "ship/replace.h"

static struct hf_ship_path kept_suffix(const struct hf_replacement *job)
{
    return hf_replace_suffix(hf_json_text(job->ship->order, "kind"),
                             hf_json_uint(job->ship->order, "begun_ms"));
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

/* The new data gets the member's current configuration files and the record. A member that only
 * sets its data aside is left with just these, and is then rebuilt. */
static int get_ready(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    const char *kept = hf_json_text(job->record, "aside");
    const char *source = hf_json_text(job->record, "source");
    json_auto_t *origin = json_pack("{s:s, s:O}", "bindir", hf_json_text(ship->order, "bindir"),
                                    "locations", job->described);
    if (hf_json_is(job->record, "state", "emptied")) {
        hf_ship_set_number(job->request, "bytes", 0);
        if (hf_replace_begin_work(job) < 0)
            return -EIO;
    } else if (hf_json_bool(ship->order, "archives") &&
               !hf_json_is(job->record, "kind", "upgrade") &&
               job->shipper->archive_rest(ship) < 0) {
        hf_ship_warn(
            ship, "log-unarchived",
            "the last changes of the previous data are only in that data, not in the archive: %s",
            ship->error.text);
    }
    if (strcmp(kept, HF_REPLACE_OLD) == 0)
        hf_replace_empty(job, HF_REPLACE_OLD);
    else if (hf_ship_write(origin, hf_location_sibling(job->locations, kept).text,
                           HF_REPLACE_ORIGIN, true, &ship->error) < 0)
        return -EIO;
    if (strcmp(source, HF_REPLACE_NEW) == 0 && job->shipper->keep_settings(ship) < 0)
        return -EIO;
    (void)json_object_set(job->record, "result", job->result);
    return hf_ship_write(job->record, hf_location_files(job->locations, source).text,
                         HF_REPLACE_RECORD, true, &ship->error);
}

static int exchange(struct hf_replacement *job, json_t *locations, const char *kept)
{
    json_auto_t *request = json_pack("{s:s}", "action", "replace");
    hf_ship_set_text(job->record, "aside", kept);
    if (hf_replace_locate(job, request, locations) < 0 || hf_replace_prepare(job, kept) < 0 ||
        hf_replace_prepare(job, HF_REPLACE_NEW) < 0)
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
    return exchange(job, NULL, kept);
}

/* Linked files change with the new data, so only a member without them can keep its old data. */
int hf_replace_install(struct hf_replacement *job)
{
    const json_t *order = job->ship->order;
    struct hf_ship_path kept = kept_suffix(job);
    json_auto_t *installed = hf_replace_read(job, job->ship->data);
    if (installed)
        return json_object_update(job->result, json_object_get(installed, "result"));
    if (hf_json_is(order, "role", "keeper"))
        return set_aside(job, kept.text);
    json_auto_t *record = hf_replace_read(job, job->work.text);
    json_auto_t *locations = json_deep_copy(json_object_get(record, "locations"));
    if (!hf_json_is(record, "state", "built"))
        return hf_ship_fail(job->ship, "the new data in %s has gone", job->work.text);
    (void)json_object_update(job->record, record);
    (void)json_object_update(job->result, json_object_get(record, "result"));
    hf_ship_set_text(job->record, "kept", kept.text);
    bool linked =
        hf_json_is(record, "kind", "upgrade") &&
        (hf_json_is(job->request, "mode", "link") || !hf_json_is(order, "role", "source"));
    return exchange(job, locations,
                    hf_json_bool(order, "keeps") && !linked ? kept.text : HF_REPLACE_OLD);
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
    hf_replace_empty(job, HF_REPLACE_OLD);
    if (finished || (access(hf_ship_path("%s/log", ship->into).text, F_OK) < 0 &&
                     access(hf_ship_path("%s/pg_upgrade_output.d", ship->into).text, F_OK) < 0))
        hf_replace_empty(job, HF_REPLACE_NEW);
    hf_ship_set_text(job->record, "source", source);
    return 0;
}

/* An outdated member is about to be rebuilt, which would delete data that it has to keep. */
int hf_replace_clean(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *record =
        hf_ship_read(ship->user, hf_ship_path("%s/" HF_REPLACE_RECORD, job->work.text).text);
    json_auto_t *installed =
        hf_ship_read(ship->user, hf_ship_path("%s/" HF_REPLACE_RECORD, ship->data).text);
    json_auto_t *entries = hf_replace_entries(job, job->locations, "*");
    json_auto_t *locations = json_deep_copy(json_object_get(record, "locations"));
    json_auto_t *request =
        json_pack("{s:s, s:i}", "action",
                  hf_json_is(record, "kind", "upgrade") && hf_json_is(record, "state", "prepared")
                      ? "upgrade"
                      : "replace",
                  "version", (int)hf_json_int(json_object_get(record, "request"), "version"));
    bool has_data = json_array_size(entries) && !hf_json_is(installed, "state", "emptied");
    int r = hf_json_bool(ship->order, "outdated") && hf_json_bool(ship->order, "keeps") && has_data
                ? set_aside(job, hf_replace_suffix("rebuild", hf_wall_ms()).text)
                : hf_replace_locate(job, request, locations);
    (void)json_object_set(job->record, "operation", json_object_get(record, "operation"));
    if (r < 0 || hf_replace_as_user(job, remove_work) < 0)
        return -EIO;
    hf_replace_prune(job, HF_REPLACE_NEW);
    hf_replace_prune(job, HF_REPLACE_OLD);
    if (strncmp(hf_json_text(job->record, "source"), "before-", strlen("before-")) == 0 &&
        !strchr(hf_json_text(job->record, "source"), '/'))
        hf_replace_prune(job, hf_json_text(job->record, "source"));
    return 0;
}
