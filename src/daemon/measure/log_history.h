/*
 * log_history.h - recent samples of a server's counters, from which the contents of its transaction
 * log since the last checkpoint follow. Pure.
 */
#ifndef HF_DAEMON_LOG_HISTORY_H
#define HF_DAEMON_LOG_HISTORY_H

#include <stdbool.h>

#include "base/recovery_work.h"

#define HF_LOG_HISTORY_POINTS 32u

/* All zero at first. */
struct hf_log_history {
    unsigned count;
    struct hf_recovery_work totals[HF_LOG_HISTORY_POINTS]; /* the newest last */
};

/* Samples are thinned so that the history covers about three times log_bytes, the size of the log
 * to replay now. A reset of the counters empties the history. */
void hf_log_history_add(struct hf_log_history *history, const struct hf_recovery_work *totals,
                        uint64_t log_bytes);

/* The contents of the newest log_bytes, extrapolated if the history is shorter. Returns false if
 * too little log has been sampled. */
bool hf_log_history_work(const struct hf_log_history *history, uint64_t log_bytes,
                         struct hf_recovery_work *ret);

/*
 * How much the number of changed pages still grows just before a checkpoint, relative to its
 * average growth. It is near 0 if the load keeps changing the same pages, and near 1 if the
 * database is so large that each change hits a new page. Returns 0 if it is unknown.
 */
double hf_log_history_spread(const struct hf_log_history *history);

#endif
