/*
 * recovery_model.h - how long an instance would not be served if its node failed now.
 *
 *     detect + takeover + start + log / rate
 *
 * detect    corosync's token and consensus (corosync.conf(5)): nobody can measure it, since nobody
 *           knows when the power went.
 * takeover  from the loss being noticed until the instance is online, less its engine's start:
 *           decision, fence, mount, address. Median of earlier ones (takeover_time.h).
 * start     of the engine, with little log to replay. Median.
 * log       bytes written since the engine's newest checkpoint: crash recovery begins at that
 *           checkpoint's redo position and ends where the log ends (PostgreSQL 15 documentation,
 *           30.5 "WAL Configuration"), and is one process that reads it once.
 * rate      bytes of log replayed per second. hf_recovery_calculate derives it from the contents of
 *           the log and the speed of the storage. Until those are known, it is the median of
 *           earlier recoveries.
 *
 * Each median is over the newest HF_RECOVERY_NEWEST measurements of this instance; when there is
 * none, over those of its engine (takeovers: of those fenced alike); before any, the default
 * below stands in. Medians, since one start on a busy machine must not spoil the answer.
 *
 * Pure. Times in milliseconds, log in bytes.
 */
#ifndef HF_DAEMON_RECOVERY_MODEL_H
#define HF_DAEMON_RECOVERY_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/recovery_work.h"
#include "core/limits.h"

#define HF_RECOVERY_NEWEST 9u
#define HF_RECOVERY_KEPT 512u /* measurements a node keeps */

/* Up to LITTLE a start is one of the engine alone; from ENOUGH on it tells a rate. */
#define HF_RECOVERY_LITTLE (UINT64_C(1) << 20)
#define HF_RECOVERY_ENOUGH (UINT64_C(16) << 20)

/* A segment that was switched early (archive_timeout) counts whole, and is next to no work: a
 * quicker recovery tells nothing, and no higher rate is believed. */
#define HF_RECOVERY_ENOUGH_MS 300u
#define HF_RECOVERY_RATE_MOST (UINT64_C(400) << 20)

/* Before anything was measured. */
#define HF_RECOVERY_TAKEOVER_MS 300u
#define HF_RECOVERY_START_MS 200u
#define HF_RECOVERY_RATE (UINT64_C(50) << 20)

#define HF_RECOVERY_UNKNOWN UINT64_MAX

/* What one takeover or start took. */
struct hf_recovery_sample {
    char instance[HF_NAME_MAX];
    uint64_t wall_ms;       /* when it was online */
    uint64_t log_bytes;     /* replayed; HF_RECOVERY_UNKNOWN: then engine_ms tells nothing */
    uint64_t engine_ms;     /* from the engine's start until it served */
    uint64_t takeover_ms;   /* as above; HF_RECOVERY_UNKNOWN: it was no takeover of that kind */
    uint64_t calculated_ms; /* replay time by the previous owner's calculated_rate; 0 = none */
};

struct hf_recovery_estimate {
    uint64_t total_ms;
    uint64_t log_bytes;
    uint64_t rate; /* bytes a second */
    uint64_t detect_ms, takeover_ms, start_ms;
    uint16_t patience_ms, others_ms; /* of detect_ms; of that, what only other instances ask for */
    /* Measurements behind each; 0 = the default. */
    unsigned rate_samples, takeover_samples, start_samples;
    unsigned correction_percent; /* measured replay times relative to calculated ones; 0 = none */
    uint64_t calculated_rate;    /* before that correction; 0 = the inputs below are unknown */
    struct hf_recovery_work work;
    struct hf_storage_speed speed;
    double spread; /* see log_history.h */
};

struct hf_recovery_past {
    const struct hf_recovery_sample *samples; /* the newest last */
    size_t count;
    /* Whether a takeover of the other instance tells of one of this; NULL = of any. */
    bool (*fenced_alike)(const void *user, const char *instance, const char *other);
    /* The same of its starts and replays. */
    bool (*same_engine)(const void *user, const char *instance, const char *other);
    const void *user;
};

void hf_recovery_expect(const struct hf_recovery_past *past, const char *instance,
                        uint64_t log_bytes, uint64_t detect_ms, struct hf_recovery_estimate *ret);

/* Whether it had log enough, and took long enough. */
bool hf_recovery_tells_rate(const struct hf_recovery_sample *sample);

/* Puts a rate that another node has measured (replays.h) in the place of this one's. */
void hf_recovery_measured(struct hf_recovery_estimate *estimate, uint64_t rate, unsigned samples);

/* Sets the rate from work, speed, spread and correction_percent. */
void hf_recovery_calculate(struct hf_recovery_estimate *estimate);

/* Whether it leans on a rate that was not measured, for log enough to matter. */
bool hf_recovery_is_assumed(const struct hf_recovery_estimate *estimate);

/* Whether others should hear that the log, which may be HF_RECOVERY_UNKNOWN, went from one to the
 * other. */
bool hf_recovery_has_moved(uint64_t from, uint64_t to);

#endif
