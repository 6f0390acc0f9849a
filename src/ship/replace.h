/*
 * replace.h - replaces a primary's data with restored, upgraded or earlier data.
 *
 * A database has locations: its data directory, tablespaces and log directories. They keep their
 * paths, and only their entries move. The new files are built in STEM.holdfast-new/ROLE, and the
 * previous files move to STEM.before-ACTION-TIME/ROLE, on the same file system as the location.
 * Previous files that another member or the backup preserves move to STEM.holdfast-old instead.
 * Only these two directories of Holdfast's own are ever deleted. README.md describes the jobs.
 */
#ifndef HF_SHIP_REPLACE_H
#define HF_SHIP_REPLACE_H

#include "driver/engines/server/replacing.h"
#include "driver/process/process.h"
#include "driver/ship/layout.h"
#include "ship/jobs.h"

#define HF_REPLACE_OLD "holdfast-old"
#define HF_REPLACE_RECORD "holdfast.operation" /* in the work directory, and then in the data */
#define HF_REPLACE_ORIGIN "origin.json"        /* beside the previous data */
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
    json_t *record;           /* what the jobs of one operation pass on to each other */
    struct hf_ship_path work; /* the data directory's STEM.holdfast-new */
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

/* Creates STEM.SUFFIX for all locations. */
int hf_replace_prepare(struct hf_replacement *job, const char *suffix);
void hf_replace_prune(const struct hf_replacement *job, const char *suffix); /* if it is empty */

/* Lists the moves that install STEM.SOURCE and keep the current files in STEM.KEPT. */
json_t *hf_replace_plan(struct hf_replacement *job, const char *source, const char *kept);

/* Performs or continues them. The instance cannot start until the caller deletes
 * HF_REPLACE_JOURNAL.
 */
int hf_replace_move(struct hf_replacement *job, json_t *journal);

int hf_replace_sync(const struct hf_replacement *job);

/* ---- replace_work.c ---- */

typedef int hf_replace_fn(struct hf_replacement *job);

/* Runs a function as the engine's user in a child, which passes job->result and job->record back.
 */
int hf_replace_as_user(struct hf_replacement *job, hf_replace_fn *work);

/* Adds the locations of the current data. With `other`, also those of the data that replaces it. */
int hf_replace_locate(struct hf_replacement *job, const json_t *request, json_t *other);

/* Empties the work directories, checks the free space and creates a directory for each role. */
int hf_replace_begin_work(struct hf_replacement *job);
void hf_replace_empty(const struct hf_replacement *job, const char *suffix);

/* The record in a directory if it belongs to this operation; otherwise NULL. */
json_t *hf_replace_read(const struct hf_replacement *job, const char *directory);
/* Syncs the new files, and then stores job->record with this state in the work directory. */
int hf_replace_save(struct hf_replacement *job, const char *state);

/* ---- replace_build.c: checks, and the jobs that make the new data on the source ---- */

int hf_replace_check(struct hf_replacement *job);
int hf_replace_build(struct hf_replacement *job); /* also `prepare` */
int hf_replace_convert(struct hf_replacement *job);
/* Moves what a conversion has written to the locations into their work directories. */
int hf_replace_collect(struct hf_replacement *job);

/* ---- replace_rollback.c ---- */

/* Finds the way back from the last upgrade. Sets "kept" (a suffix) or "target_ms" in job->result,
 * or neither if the upgrade has already been rolled back. For "kept", adds its locations. */
int hf_replace_find_rollback(struct hf_replacement *job);

/* ---- replace_links.c, as the engine's user ---- */

/* Lists each role's files in the work directory: in ROLE.links those that the old data has under
 * the same name, and in ROLE.files the rest. Unless `shared`, the new data then gets its own
 * copies. */
int hf_links_list(struct hf_replacement *job, bool shared);
/* Links the files of a received list from this member's old data. */
int hf_links_make(struct hf_replacement *job, const struct hf_location *at);
bool hf_links_can_clone(const struct hf_replacement *job);

/* ---- replace_transfer.c: the jobs `connect` and `send` ---- */

int hf_replace_serve(struct hf_replacement *job); /* runs until it is killed */
int hf_replace_receive(struct hf_replacement *job);

/* ---- replace_install.c ---- */

int hf_replace_finish_moves(struct hf_replacement *job); /* of an interrupted job, if any */
int hf_replace_install(struct hf_replacement *job);
int hf_replace_clean(struct hf_replacement *job);

#endif
