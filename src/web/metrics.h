/*
 * metrics.h - the cluster in Prometheus's text format (0.0.4), from the daemon's answers.
 *
 * Pure. What is not known has no series: a node without the cluster's state says only what it sees
 * itself, and such series have the label `observer`. All others are the same on every node. An
 * instance's label is `name`, because Prometheus keeps `instance` for the target that it asked.
 */
#ifndef HF_WEB_METRICS_H
#define HF_WEB_METRICS_H

#include <stdint.h>

#include <jansson.h>

#include "base/strbuf.h"

/* The `data` of the answers; each NULL when it could not be had. */
struct hf_web_picture {
    const json_t *status;  /* NULL: the daemon does not answer */
    const json_t *history; /* all that is kept */
    const json_t *plan;    /* of `holdfast api`: singles, brief */
    json_t *tally;         /* the same one at every call, and changed by it; NULL: no counters */
};

/* Where counters are kept, for history forgets. They begin at nothing, and count what happens from
 * wall_ms on. The caller's; NULL when memory ran out. */
json_t *hf_web_tally_new(uint64_t wall_ms);

void hf_web_metrics(const struct hf_web_picture *picture, struct hf_strbuf *out);

#endif
