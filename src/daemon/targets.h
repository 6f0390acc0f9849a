/* targets.h - keeps the databases that run here within their recovery time, and tells how. */
#ifndef HF_DAEMON_TARGETS_H
#define HF_DAEMON_TARGETS_H

#include <jansson.h>

#include "driver/reply.h"

struct hf_daemon;
struct hf_targets;

/* NULL when memory ran out. */
struct hf_targets *hf_targets_new(struct hf_daemon *daemon);
void hf_targets_free(struct hf_targets *targets);

/* Once a second. */
void hf_targets_follow(struct hf_targets *targets);

/* Sees every answer of a driver; true: it was for this. */
bool hf_targets_replied(struct hf_targets *targets, const struct hf_driver_reply *reply);

/* Its engine is about to be stopped. */
void hf_targets_end(struct hf_targets *targets, uint16_t instance);

/* By instance, where there is something to say: {"by"?,"how"?,"limit_bytes"?,"cost_permille"?,
 * "miss"?}; brief: only what is missed. For status/target.c. */
json_t *hf_targets_json(const struct hf_targets *targets, bool brief);

#endif
