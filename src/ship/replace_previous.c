/*
 * replace_previous.c - decides about a member's previous data, and deletes it or sets it aside.
 *
 * Only the gate (core/replication/gate.h) allows a deletion. Its proof is either the cluster's, in
 * the order's "previous", or an upgrade's, whose new data has every commit of the linked files.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/theirs.h"
#include "ship/replace.h"

struct previous {
    struct hf_replacement *job;
    const char *suffix;
};

struct hf_data_verdict hf_replace_judge(bool has_data, bool contained, enum hf_data_space space)
{
    return hf_data_judge(&(struct hf_data_case){
        .contents = has_data ? HF_CONTENTS_EARLIER : HF_CONTENTS_NONE,
        .relation = contained ? HF_RELATION_CONTAINED : HF_RELATION_INCOMPARABLE,
        .space = space,
        .unusable = true});
}

/* Data that was set aside leaves the member's configuration files and the record behind. */
bool hf_replace_has_data(const struct hf_replacement *job)
{
    struct hf_ship *ship = job->ship;
    json_auto_t *entries = hf_replace_entries(job, job->locations, "*");
    json_auto_t *installed =
        hf_ship_read(ship->user, hf_ship_path("%s/" HF_REPLACE_RECORD, ship->data).text);
    if (hf_json_is(installed, "state", "emptied"))
        return job->shipper->classify(ship, ship->data) != HF_SHIP_NO_DATABASE;
    return !entries || json_array_size(entries);
}

json_t *hf_replace_origin(const struct hf_replacement *job, const char *suffix)
{
    return hf_ship_read(
        job->ship->user,
        hf_ship_path("%s/" HF_REPLACE_ORIGIN, hf_location_sibling(job->locations, suffix).text)
            .text);
}

static bool has_old_files(const struct hf_replacement *job)
{
    for (size_t n = 0; n < job->count; n++) {
        json_auto_t *names = hf_ship_names(
            job->ship->user, hf_location_files(&job->locations[n], HF_REPLACE_OLD).text);
        if (names ? json_array_size(names) > 0 : errno != ENOENT && errno != ENOTDIR)
            return true;
    }
    return false;
}

/* The origin goes last, because a repeated job needs it for the same verdict. */
static int remove_files(void *argument)
{
    const struct hf_replacement *job = argument;
    for (size_t n = 0; n < job->count; n++)
        (void)hf_ship_remove(hf_location_files(&job->locations[n], HF_REPLACE_OLD).text);
    hf_replace_empty(job, HF_REPLACE_OLD);
    return 0;
}

static void discard_old(struct hf_replacement *job, struct hf_data_verdict verdict)
{
    HF_ASSERT(verdict.action == HF_VERDICT_REBUILD || verdict.action == HF_VERDICT_ERASE);
    (void)hf_theirs_do(job->ship->user, remove_files, job);
}

/* The links to the WAL directory and the tablespaces must follow the renamed directories. */
static int update_links(void *argument)
{
    const struct previous *previous = argument;
    const struct hf_replacement *job = previous->job;
    for (size_t n = 1; n < job->count; n++) {
        const struct hf_location *at = &job->locations[n];
        struct hf_ship_path link =
            hf_ship_path("%s/%s", hf_location_files(job->locations, HF_REPLACE_OLD).text,
                         hf_json_text(at->about, "link"));
        struct hf_ship_path draft = hf_ship_path("%s.new", link.text);
        struct stat found;
        if (!hf_json_text(at->about, "link")[0] || lstat(link.text, &found) < 0 ||
            !S_ISLNK(found.st_mode))
            continue;
        (void)unlink(draft.text);
        if (symlink(hf_location_files(at, previous->suffix).text, draft.text) < 0 ||
            rename(draft.text, link.text) < 0)
            return -1;
    }
    return 0;
}

/* The data directory's files go last, so that a repeated job finds the same name in the origin. */
static int keep_old(struct hf_replacement *job, const json_t *origin)
{
    uint64_t begun_ms = hf_json_uint(origin, "begun_ms");
    struct hf_ship_path suffix = hf_replace_suffix("rebuild", begun_ms ? begun_ms : hf_wall_ms());
    int r = hf_theirs_do(job->ship->user, update_links, &(struct previous){job, suffix.text});
    for (size_t n = job->count; r == 0 && n-- > 0;) {
        const struct hf_location *at = &job->locations[n];
        struct hf_ship_path from = hf_location_sibling(at, HF_REPLACE_OLD);
        struct hf_ship_path to = hf_location_sibling(at, suffix.text);
        if ((!n || at->parent != job->locations->parent) &&
            renameat(at->parent, basename(from.text), at->parent, basename(to.text)) < 0 &&
            errno != ENOENT)
            r = -1;
    }
    return r < 0 ? hf_ship_fail(job->ship, "cannot set %s aside: %s",
                                hf_location_sibling(job->locations, HF_REPLACE_OLD).text,
                                strerror(errno))
                 : hf_replace_sync(job);
}

int hf_replace_settle_old(struct hf_replacement *job, bool contained)
{
    json_auto_t *origin = hf_replace_origin(job, HF_REPLACE_OLD);
    struct hf_data_verdict verdict = hf_replace_judge(
        has_old_files(job), contained || hf_json_bool(origin, "linked"), HF_SPACE_BESIDE);
    if (verdict.action == HF_VERDICT_SET_ASIDE)
        return keep_old(job, origin);
    discard_old(job, verdict);
    return 0;
}
