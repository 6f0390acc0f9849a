/*
 * replace.h - replaces a primary's data with restored, upgraded or earlier data.
 *
 * driver/engines/server/locations.h has the directories and the moves. README.md describes the
 * jobs.
 */
#ifndef HF_SHIP_REPLACE_H
#define HF_SHIP_REPLACE_H

#include "core/replication/gate.h"
#include "driver/engines/server/locations.h"
#include "ship/jobs.h"

static inline unsigned hf_replace_version(const struct hf_replacement *job, const char *data)
{
    return job->shipper->version ? job->shipper->version(job->ship, data) : 0;
}

/* ---- replace_work.c ---- */

typedef int hf_replace_fn(struct hf_replacement *job);

/* Runs a function as the engine's user in a child, which passes job->result and job->record back.
 */
int hf_replace_as_user(struct hf_replacement *job, hf_replace_fn *work);

/* Fails unless the new files fit beside the present ones. */
int hf_replace_check_space(struct hf_replacement *job);

/* Empties the work directories, checks the free space and creates a directory for each role. */
int hf_replace_begin_work(struct hf_replacement *job);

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

/* ---- replace_stage.c, as the engine's user ---- */

/* Whether the record is from the first pass of a restore, and this job belongs to the second. */
bool hf_stage_is_outdated(const struct hf_replacement *job, const json_t *record);
/* Both take the order for hf_restore_into. The second also works without the first. */
int hf_stage_build(struct hf_replacement *job, json_t *order);
int hf_stage_finish(struct hf_replacement *job, json_t *order);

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
/* Describes the staged files. For a "resumed" record, those take the place of the old data, and a
 * replica has moved them to hf_links_staged. */
int hf_links_note_staged(struct hf_replacement *job);
struct hf_ship_path hf_links_staged(const struct hf_location *at);
bool hf_links_can_clone(const struct hf_replacement *job);

/* ---- replace_transfer.c: the jobs `connect` and `send` ---- */

int hf_replace_serve(struct hf_replacement *job); /* runs until it is killed */
int hf_replace_receive(struct hf_replacement *job);

/* ---- replace_previous.c ---- */

/* The gate's verdict on data that the new data makes unusable. `contained`: each of its commits is
 * in data that stays. */
struct hf_data_verdict hf_replace_judge(bool has_data, bool contained, enum hf_data_space space);

/* Whether the data directory has anything that could hold commits. */
bool hf_replace_has_data(const struct hf_replacement *job);

/* The description of the previous data in STEM.SUFFIX, or NULL. */
json_t *hf_replace_origin(const struct hf_replacement *job, const char *suffix);

/* Deletes STEM.holdfast-old if the gate allows that, and otherwise sets it aside. */
int hf_replace_settle_old(struct hf_replacement *job, bool contained);

/* ---- replace_revert.c: the jobs `inspect` and `revert` ---- */

int hf_replace_inspect(struct hf_replacement *job);
int hf_replace_revert(struct hf_replacement *job);

/* ---- replace_install.c ---- */

int hf_replace_install(struct hf_replacement *job);
int hf_replace_clean(struct hf_replacement *job);

#endif
