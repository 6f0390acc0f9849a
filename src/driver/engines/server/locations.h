/*
 * locations.h - the directories of a database, and the moves that exchange their files.
 *
 * A database has locations: its data directory, tablespaces and log directories. They keep their
 * paths, and only their entries move. The new files are built in STEM.holdfast-new/ROLE, and the
 * previous files move to STEM.before-ACTION-TIME/ROLE, on the same file system as the location.
 * Previous files that another member or the backup preserves move to STEM.holdfast-old instead.
 */
#ifndef HF_DRIVER_SERVER_LOCATIONS_H
#define HF_DRIVER_SERVER_LOCATIONS_H

#include "driver/engines/server/replacing.h"
#include "driver/process/process.h"
#include "driver/ship/layout.h"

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

/* Adds a location, whose description is borrowed. A check omits one that does not exist yet. */
int hf_replace_add(struct hf_replacement *job, const char *role, const json_t *about);

/* Adds the locations of the current data. With `other`, also those of the data that replaces it. */
int hf_replace_locate(struct hf_replacement *job, const json_t *request, json_t *other);

/* The entries of a location that match a pattern and may move; NULL with errno. */
json_t *hf_replace_entries(const struct hf_replacement *job, const struct hf_location *at,
                           const char *pattern);

/* before-ACTION-TIME */
struct hf_ship_path hf_replace_suffix(const char *action, uint64_t time_ms);

/* Creates STEM.SUFFIX for all locations. */
int hf_replace_prepare(struct hf_replacement *job, const char *suffix);
void hf_replace_prune(const struct hf_replacement *job, const char *suffix); /* if it is empty */

/* Lists the moves that install STEM.SOURCE and keep the current files in STEM.KEPT. */
json_t *hf_replace_plan(struct hf_replacement *job, const char *source, const char *kept);

/* Performs those moves, or the rest of an interrupted job's, if any. The instance cannot start
 * while HF_REPLACE_JOURNAL exists. */
int hf_replace_complete(struct hf_replacement *job, json_t *journal);
int hf_replace_finish_moves(struct hf_replacement *job);

/* Deletes the files in STEM.SUFFIX. Must run as the engine's user. */
void hf_replace_empty(const struct hf_replacement *job, const char *suffix);

int hf_replace_sync(const struct hf_replacement *job);

#endif
