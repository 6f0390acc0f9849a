/*
 * replace.h - replaces a primary's data with restored, upgraded or earlier data.
 *
 * A database has locations: its data directory, tablespaces and log directories. They keep their
 * paths, and only their entries move. The new files are built in STEM.holdfast-new/ROLE, and the
 * previous files move to STEM.before-ACTION-TIME/ROLE, on the same file system as the location.
 * Only STEM.holdfast-new is ever deleted, and it never holds production data.
 */
#ifndef HF_SHIP_REPLACE_H
#define HF_SHIP_REPLACE_H

#include "driver/process/process.h"
#include "driver/ship/layout.h"
#include "ship/jobs.h"

#define HF_REPLACE_NEW "holdfast-new"
#define HF_REPLACE_UNSUPPORTED                                                                     \
    "%s, which this command does not support. The manual's restore and upgrade guides have the "   \
    "steps for this case"

struct hf_location {
    const char *role;
    const json_t *about;            /* see hf_data_layout.locations */
    struct hf_ship_path path, stem; /* without symbolic links */
    dev_t device;
    int parent; /* of the stem; root acts only relative to it */
};

struct hf_replacement {
    struct hf_ship *ship;
    const struct hf_shipper *shipper;
    const struct hf_data_layout *layout;
    json_t *request, *result, *described;
    bool check;
    struct hf_process_user user;
    struct hf_location *locations; /* the data directory is the first */
    size_t count;
};

/* STEM.SUFFIX, and the location's files in it. */
static inline struct hf_ship_path hf_location_sibling(const struct hf_location *at,
                                                      const char *suffix)
{
    return hf_ship_path("%s.%s", at->stem.text, suffix);
}

static inline struct hf_ship_path hf_location_files(const struct hf_location *at,
                                                    const char *suffix)
{
    return hf_ship_path("%s.%s/%s", at->stem.text, suffix, at->role);
}

static inline unsigned hf_replace_version(const struct hf_replacement *job, const char *data)
{
    return job->shipper->version ? job->shipper->version(job->ship, data) : 0;
}

/* ---- replace.c ---- */

/* Adds a location, whose description is borrowed. A check omits one that does not exist yet. */
int hf_replace_add(struct hf_replacement *job, const char *role, const json_t *about);

/* The entries of a location that match a pattern and may move; NULL with errno. */
json_t *hf_replace_entries(const struct hf_replacement *job, const struct hf_location *at,
                           const char *pattern);

/* Creates STEM.SUFFIX for all locations and locks the first until the process exits. */
int hf_replace_prepare(struct hf_replacement *job, const char *suffix);
void hf_replace_prune(const struct hf_replacement *job, const char *suffix); /* if it is empty */

/* Lists the moves that install STEM.SOURCE and keep the current files in STEM.KEPT. */
json_t *hf_replace_plan(struct hf_replacement *job, const char *source, const char *kept);

/* Performs or continues them. The instance cannot start until the caller deletes HF_HOLD_JOURNAL.
 */
int hf_replace_move(struct hf_replacement *job, json_t *journal);

/* ---- replace_build.c ---- */

/* Fills STEM.holdfast-new, or checks that this is possible. */
int hf_replace_build(struct hf_replacement *job);
void hf_replace_discard(struct hf_replacement *job);

#endif
