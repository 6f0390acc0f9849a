/*
 * forced.h - the daemon's part in a forced quorum (core/force.h): a node that was given up finds
 * that out, from the keys on a disk or from a survivor, and has no quorum from then on; a survivor
 * tells whoever asks.
 */
#ifndef HF_DAEMON_FORCED_H
#define HF_DAEMON_FORCED_H

#include <jansson.h>

#include "core/event.h"
#include "driver/reply.h"

struct hf_daemon;
struct hf_forced;

/* NULL: no memory. */
struct hf_forced *hf_forced_new(struct hf_daemon *daemon);
void hf_forced_free(struct hf_forced *forced);

/* Once a second. */
void hf_forced_follow(struct hf_forced *forced);

/* What corosync says, before the core hears of it: it may be taken back. */
void hf_forced_quorum(struct hf_forced *forced, struct hf_event_quorum *quorum);

/* Of every reply about an instance, before the core has it. */
void hf_forced_replied(struct hf_forced *forced, const struct hf_driver_reply *reply);

/* Adds to the data of a status: a warning, and without quorum what `holdfast force-quorum` needs.
 */
void hf_forced_tell(const struct hf_forced *forced, json_t *status);

#endif
