/*
 * replays.h - whose rate of replay counts. A recovery is measured by the node that takes over, and
 * the log is limited by the owner: after a failback these are two. So each tells what it measured,
 *
 *     "replays": {"of": {INSTANCE: [rate, measurements, correction_percent]},
 *                 "engines": {ENGINE: the slowest of those}}
 *
 * and the owner goes by the next in line, which would do the replay; else by the slowest of all.
 * What any node knows of the instance itself comes before what is known of its engine.
 *
 * Pure. Rates are those of recovery_model.h.
 */
#ifndef HF_DAEMON_REPLAYS_H
#define HF_DAEMON_REPLAYS_H

#include <jansson.h>

#include "daemon/measure/recovery_model.h"

#define HF_REPLAYS_NOTE "replays"

/* The word for the engine of an instance; NULL = there is no such instance. */
typedef const char *(*hf_replays_engine_fn)(const void *user, const char *instance);

/* What a node tells; the caller's. engine_of is given past->user. */
json_t *hf_replays_json(const struct hf_recovery_past *past, hf_replays_engine_fn engine_of);

/* Puts the rate that counts into the estimate, if any node has told one. told has the notes of each
 * node, or NULL; they may be of another version. next may be HF_NODE_NONE. */
void hf_replays_choose(json_t *const told[HF_NODES_MAX], unsigned next, const char *instance,
                       const char *engine, struct hf_recovery_estimate *estimate);

#endif
