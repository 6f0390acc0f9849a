/*
 * jobs.h - what holdfast-ship does. Each takes an order (daemon/words/orders.h) and fills its last
 * line; it returns 0, or a negative errno with a sentence in ship->error.
 */
#ifndef HF_CLI_SHIP_JOBS_H
#define HF_CLI_SHIP_JOBS_H

#include "driver/ship/ship.h"

#define HF_SHIP_MARKS "holdfast.marks" /* in the cluster's part of the folder, NAME.json each */
#define HF_SHIP_BASE "holdfast.json"   /* in a base backup */

/* Of an instance that runs here. */
int hf_job_look(struct hf_ship *ship, json_t *ret);
int hf_job_tidy(struct hf_ship *ship, json_t *ret);
int hf_job_part(struct hf_ship *ship, json_t *ret);

/* Of the cluster. Record: "mark" is written. List: the one named "mark", or the newest "count". */
int hf_job_record(struct hf_ship *ship, json_t *ret);
int hf_job_list(struct hf_ship *ship, json_t *ret);
int hf_job_drill(struct hf_ship *ship, json_t *ret);

/* "mark", "into", and as wished "only" (a list), "queries" (a list), "port", "progress". When some
 * instances fail it fails, and ret has all the same what came of each. */
int hf_job_restore(struct hf_ship *ship, json_t *ret);

/* ---- store.c; what returns JSON is the caller's, or NULL with ship->error ---- */

/* A line before the last. */
void hf_job_say(const json_t *line);

/* What the order's engine does; NULL with ship->error. */
const struct hf_shipper *hf_store_shipper(struct hf_ship *ship);

/* Whether Holdfast takes its base backups. */
bool hf_store_has_bases(const struct hf_ship *ship);

/* What tells a point's base backups from others'. */
json_t *hf_store_history(const json_t *point);

/* Makes a folder that is not there, and syncs the one above. */
int hf_store_make(struct hf_ship *ship, const char *path, mode_t mode);

/* The oldest first. home: the cluster's part of the folder. A mark that cannot be read fails it,
 * unless unread is given, which gets the file's name then. */
json_t *hf_store_marks(struct hf_ship *ship, const char *home, json_t *unread);
json_t *hf_store_mark(struct hf_ship *ship, const char *name);

/* The instance's, the oldest first, each with its "path". */
json_t *hf_store_bases(struct hf_ship *ship);

/* Of the log in the folder from a base backup up to a point. */
struct hf_store_log {
    char missing[64]; /* the first file that is; "" = none */
    bool gap;         /* a later one is there, so it will not come */
    uint64_t bytes;
};

int hf_store_log(struct hf_ship *ship, const json_t *base, const json_t *point,
                 struct hf_store_log *ret);

/* ---- retention.c, pure ---- */

/* The newest base backup from which the cut can be reached; borrowed, NULL = none. */
json_t *hf_base_for(const json_t *bases, const json_t *cut);

/* Sets "kept" in the base backups that are needed to reach any time since since_ms, or one of the
 * cuts. Returns the spans of log that are: objects with "first", and "last" unless it is open. */
json_t *hf_retention(json_t *bases, const json_t *cuts, uint64_t since_ms);

/* Whether a log file is in one of the spans, or must stay for another reason. */
bool hf_retention_keeps(const struct hf_shipper *shipper, const json_t *spans, const char *file);

#endif
