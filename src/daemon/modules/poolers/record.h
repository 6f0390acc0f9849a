/*
 * record.h - the JSON record of an instance's latest pause.
 *
 *   instance     as in a task, because the instance might be deleted before the pause ends
 *   stamp, turn  identify the pause and the revision of its record
 *   held         {pooler: [databases]}: the poolers to resume, each with the databases that
 *                an administrator paused and that must stay paused
 *   follows      stamps of the earlier pauses that `held` accounts for; absent in version 0.1.0
 *   open         no attempt to resume has finished yet
 *   owed         the finding that explains why a pooler could not be resumed
 *   planned, poolers, waited_ms, findings, generation: for display
 *
 * Records are immutable, and NULL means that there is none. driver/pooler/pooler.h describes
 * `answers`.
 */
#ifndef HF_DAEMON_MODULES_POOLERS_RECORD_H
#define HF_DAEMON_MODULES_POOLERS_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

/* Starts a pause from the results of a check. Keeps unresumed poolers. Consumes instance. */
json_t *hf_pause_begin(const json_t *before, json_t *instance, const json_t *answers,
                       uint64_t wall_ms);
/* The record of a start that no pause preceded. Consumes instance. */
json_t *hf_pause_unplanned(const json_t *before, json_t *instance, uint64_t wall_ms);
/* Adds a task's findings and the time that clients waited. */
json_t *hf_pause_updated(const json_t *record, const json_t *answers);
/* Applies the results of resuming. Drops poolers that are no longer configured. */
json_t *hf_pause_released(const json_t *record, const json_t *answers, uint32_t generation);

/* Returns a successor of `newer` that also has the poolers of `older` to resume. */
json_t *hf_pause_combine(const json_t *newer, const json_t *older);

/* Combines two records if the newer one was made without knowing of the older, whose poolers
 * would otherwise never be resumed. Returns NULL if the newer one is sufficient. */
json_t *hf_pause_merge(const json_t *one, const json_t *other);

/* Marks the poolers that Holdfast paused in a task. With `only`, removes the others. */
void hf_pause_into_task(const json_t *record, json_t *task, bool only);

bool hf_pause_is_open(const json_t *record);
bool hf_pause_needs_resume(const json_t *record);
bool hf_pause_is_newer(const json_t *record, const json_t *than);
bool hf_pause_is_same_pause(const json_t *record, const json_t *other);
const char *hf_pause_instance(const json_t *record); /* NULL if the record is invalid */

/* For `why` and the result of a command. NULL if there is nothing to report. */
json_t *hf_pause_summary(const json_t *record);

/* The first finding that prevents a clean pause, or NULL. Borrowed. */
const json_t *hf_pause_obstacle(const json_t *answers);
/* Whether any pooler connects to the instance, or might. */
bool hf_pause_is_needed(const json_t *answers);

/* Whether a planned move could not pause all clients. */
bool hf_pause_has_missed(const json_t *record);

#endif
