/* replace_revert.c - puts a member's previous data back after the new data has failed to start. */
#include <string.h>

#include "ship/replace.h"

/* The member was the primary before the operation. */
static bool has_served(const struct hf_replacement *job)
{
    return hf_json_is(job->ship->order, "previous", "served");
}

/* Takes the record of the installed data, whose paths the engine's user could have edited. */
static int read_installed(struct hf_replacement *job)
{
    json_auto_t *installed = hf_replace_read(job, job->ship->data);
    (void)json_object_update(job->record, installed);
    if (!hf_json_is(installed, "state", "built") || strchr(hf_json_text(installed, "aside"), '/') ||
        strchr(hf_json_text(installed, "source"), '/'))
        return hf_ship_fail(job->ship, "%s does not contain the data of this operation",
                            job->ship->data);
    return 0;
}

/* A server that has run on linked files has changed the previous data too. */
static int check_previous(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    const char *aside = hf_json_text(job->record, "aside");
    struct hf_ship_path previous = hf_location_files(job->locations, aside);
    json_auto_t *origin = hf_replace_origin(job, aside);
    json_auto_t *now = json_object();
    if (!origin || job->shipper->classify(ship, previous.text) == HF_SHIP_NO_DATABASE)
        return hf_ship_fail(ship, "the new data does not start, and %s has no previous data",
                            previous.text);
    if (hf_json_bool(origin, "linked") &&
        (!has_served(job) || job->shipper->classify(ship, ship->data) != HF_SHIP_CLEAN ||
         job->shipper->fingerprint(ship, ship->data, now) < 0 ||
         !json_equal(now, json_object_get(job->record, "fingerprint"))))
        return hf_ship_fail(ship, "the new data does not start, and the previous data shares its "
                                  "files; to go back, run `holdfast upgrade --rollback`");
    return 0;
}

static int inspect(struct hf_replacement *job)
{
    if (!job->shipper->has_no_commits(job->ship, json_object_get(job->record, "fingerprint")))
        return hf_ship_fail(job->ship,
                            "the new data does not start, but it stays, because %s may have "
                            "accepted commits on it",
                            hf_json_text(job->ship->order, "serves"));
    return has_served(job) ? check_previous(job) : 0;
}

int hf_replace_inspect(struct hf_replacement *job)
{
    return read_installed(job) < 0 ? -EIO : hf_replace_as_user(job, inspect);
}

/* The previous data's record gets the result for a repeated job, and names the directory that the
 * cleanup removes. The former primary's result puts the previous version into the configuration. */
static int mark_previous(struct hf_replacement *job)
{
    const char *aside = hf_json_text(job->record, "aside");
    struct hf_ship_path previous = hf_location_files(job->locations, aside);
    json_auto_t *origin = hf_replace_origin(job, aside);
    json_auto_t *record =
        hf_ship_read(NULL, hf_ship_path("%s/" HF_REPLACE_RECORD, previous.text).text);
    if (check_previous(job) < 0)
        return -EIO;
    if (has_served(job)) {
        hf_ship_set_number(job->result, "version", hf_replace_version(job, previous.text));
        hf_ship_set_text(job->result, "bindir", hf_json_text(origin, "bindir"));
    }
    json_auto_t *marked =
        json_pack("{s:s, s:{s:O, s:O}}", "source", aside, "reverted", "operation",
                  json_object_get(job->record, "operation"), "result", job->result);
    (void)json_object_update_missing(marked, record);
    return hf_ship_write(marked, previous.text, HF_REPLACE_RECORD, true, &job->ship->error);
}

/* The new data returns to where it came from, which for a rollback is no work directory. */
int hf_replace_revert(struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *present =
        hf_ship_read(ship->user, hf_ship_path("%s/" HF_REPLACE_RECORD, ship->data).text);
    const json_t *reverted = json_object_get(present, "reverted");
    if (hf_json_is(reverted, "operation", hf_json_text(ship->order, "operation")))
        return json_object_update(job->result, json_object_get(reverted, "result"));
    if (read_installed(job) < 0)
        return -EIO;
    struct hf_ship_path aside = hf_ship_path("%s", hf_json_text(job->record, "aside"));
    struct hf_ship_path source = hf_ship_path("%s", hf_json_text(job->record, "source"));
    json_auto_t *request = json_pack("{s:s}", "action", "replace");
    json_auto_t *origin = hf_replace_origin(job, aside.text);
    json_t *locations = json_object_get(origin, "locations");
    for (void *at = json_object_iter(locations); at; at = json_object_iter_next(locations, at))
        (void)json_object_del(json_object_iter_value(at), "abandoned");
    if (hf_replace_locate(job, request, locations) < 0 ||
        hf_replace_prepare(job, source.text) < 0 || hf_replace_prepare(job, HF_REPLACE_NEW) < 0 ||
        hf_replace_as_user(job, mark_previous) < 0)
        return -EIO;
    json_auto_t *journal = hf_replace_plan(job, aside.text, source.text);
    return journal ? hf_replace_complete(job, journal) : -EIO;
}
