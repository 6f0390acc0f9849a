/*
 * pauses.h - the note of an instance's pause: what is owed to the poolers, and how it went.
 *
 *   instance    as in a task: it may be gone from the configuration when the pause is ended
 *   stamp, turn which pause, and how often the note was changed
 *   held        {pooler: [databases]}: there, all that leads to the instance is ours to resume, but
 *               for these, which somebody else had paused
 *   open        no release has ended yet
 *   owed        a finding: why one could not be resumed
 *   planned, poolers, waited_ms, findings, generation      for people
 *
 * A note is never changed: each function returns a new one. NULL is "no note". answers: those of
 * driver/pooler/pooler.h.
 */
#ifndef HF_DAEMON_POOLERS_PAUSES_H
#define HF_DAEMON_POOLERS_PAUSES_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

/* By the answers of a look; what was owed before is owed still. Takes over instance. */
json_t *hf_pause_begin(const json_t *before, json_t *instance, const json_t *answers,
                       uint64_t wall_ms);
/* Of a start that no pause has preceded. Takes over instance. */
json_t *hf_pause_none(const json_t *before, json_t *instance, uint64_t wall_ms);
/* With what a task found, and how long clients waited. */
json_t *hf_pause_noted(const json_t *note, const json_t *answers);
/* After a release at all poolers that are stated: nothing is owed to any other. */
json_t *hf_pause_released(const json_t *note, const json_t *answers, uint32_t generation);

/* Marks in a task what is ours; only: drops the poolers where nothing is. */
void hf_pause_into_task(const json_t *note, json_t *task, bool only);

bool hf_pause_is_open(const json_t *note);
bool hf_pause_is_owed(const json_t *note); /* open, or something is held */
bool hf_pause_is_newer(const json_t *note, const json_t *than);
bool hf_pause_is_same_pause(const json_t *note, const json_t *other);
const char *hf_pause_instance(const json_t *note); /* NULL = it is no note */

/* For `why` and the end of a command; NULL = there is nothing to say. */
json_t *hf_pause_told(const json_t *note);

/* The first finding that keeps a pause from being gentle; NULL = none does. Borrowed. */
const json_t *hf_pause_obstacle(const json_t *answers);
/* Whether any pooler leads to the instance, or may. */
bool hf_pause_concerns(const json_t *answers);

/* Of a planned move, at which something stood in the way of a pooler's pause. */
bool hf_pause_has_missed(const json_t *note);

#endif
