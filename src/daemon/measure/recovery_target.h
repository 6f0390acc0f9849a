/*
 * recovery_target.h - how much log an engine may have, so that its expected outage
 * (recovery_model.h) stays within a target; when it is told so, and what that costs.
 *
 * budget   the log that is replayed in what the target leaves beside noticing, takeover and start;
 *          in a third of the target at least, for no checkpoint shortens those. Where the
 *          patience follows the recovery, log counts twice, and that third is for both.
 * limit    what the engine is told: from when its log has grown by a quarter of the budget, until
 *          it has been quiet for HF_TARGET_QUIET_MS. A stated target has the budget. The default
 *          has more while the budget would cost too much. By a guessed rate a stated target has
 *          only half; for the default that margin is too dear.
 * cost     an estimate, of a computer that is fully used: the processors' time for the pages that
 *          checkpoints write (each goes into the log, or InnoDB's doublewrite buffer, once more),
 *          counted in the log where the engine does, and the time in which they wait for the disk;
 * less the share that the engine's own limit would cause.
 *
 * Pure. Times in milliseconds, log in bytes.
 */
#ifndef HF_DAEMON_RECOVERY_TARGET_H
#define HF_DAEMON_RECOVERY_TARGET_H

#include "core/patience.h"
#include "daemon/measure/recovery_model.h"

#define HF_TARGET_DEFAULT_MS 3000u
#define HF_TARGET_COST_PERMILLE 50u  /* of the default; twice that for widely spread writes */
#define HF_TARGET_DISK_PERMILLE 350u /* of the disk's time, for the default's page writes */
#define HF_TARGET_QUIET_MS 300000u
#define HF_TARGET_WINDOW_MS 10000u /* over which the cost is taken */
#define HF_TARGET_SETTLE_MS 20000u /* after the limit began: the log is still of before */

struct hf_target_ask {
    uint32_t within_ms;
    bool stated;
    bool guessed;      /* the rate of replay: neither calculated nor measured */
    uint64_t spare_ms; /* of the failover delay in expected.detect_ms: it can be given up */
    bool twice;        /* more log is also more patience */
    unsigned processors;
    struct hf_recovery_estimate expected;
};

/* What the engine said. The counters begin anew with it, or when somebody resets them. */
struct hf_target_look {
    uint64_t at_ms;
    uint64_t log_bytes;
    uint64_t position, written, waited_ms; /* counters */
    uint64_t records,
        recorded;   /* the same, of its log: how many, in how many bytes; 0 = not told */
    uint64_t pages; /* the same: bytes of the whole pages in it, were none compressed */
    uint64_t own_limit;
    uint64_t least; /* log that it may have under any limit */
    bool ours;      /* the limit makes it write more than it would */
};

/* All zero at first. */
struct hf_target {
    bool holds;
    uint64_t rest_bytes; /* while it does not: the least log since it did */
    uint64_t affordable; /* the least limit that the default's cost allows */
    uint64_t since_ms;
    struct hf_target_look last, window, busy; /* at_ms 0 = none */
    uint64_t rate;                            /* bytes of log a second */
    uint64_t mean_rate, steady_rate;          /* of a replay: see hf_target_steady */
    uint32_t peaks_ms[2]; /* the longest expected outage in this window and the previous one */
    bool short_delay;     /* page writes are costly, so the log gets time from the failover delay */
    bool cost_known;
    uint32_t cost_permille, disk_permille;
    uint16_t over; /* a bit for each of the newest looks: the target was passed */
};

enum hf_target_miss {
    HF_TARGET_KEPT,
    HF_TARGET_SHORT,  /* too much of it passes before any log is replayed */
    HF_TARGET_COSTLY, /* the default gives way */
    HF_TARGET_LEAST,  /* the engine takes no limit that low */
    HF_TARGET_DISK,   /* checkpoints do not keep up */
};

/* ask->expected.detect_ms has the patience for the log of this moment: the budget would shrink as
 * the log grows. This puts in the patience of the most log that keeps the target, and returns that.
 * of: with the cost of a takeover that has no log. */
uint16_t hf_target_await(struct hf_target_ask *ask, const struct hf_patience_case *of);

/* The longest failover delay that keeps the outage within the target, with the log as it is now. */
uint64_t hf_target_delay_ms(uint32_t within_ms, const struct hf_recovery_estimate *expected);

/* Call once a second. The calculated replay rate varies between two checkpoints, and each new limit
 * is a reload. This sets steady_rate to an average that changes in steps. */
void hf_target_steady(struct hf_target *target, const struct hf_recovery_estimate *expected);

uint64_t hf_target_budget(const struct hf_target_ask *ask);

/* The limit for the engine now, by ask->expected.log_bytes; 0 = none. */
uint64_t hf_target_limit(struct hf_target *target, const struct hf_target_ask *ask,
                         uint64_t now_ms);

/* The engine has answered to a limit. */
void hf_target_looked(struct hf_target *target, const struct hf_target_ask *ask,
                      const struct hf_target_look *look);

/* The estimated loss of throughput in thousandths: processor or disk time, whichever is more. */
uint32_t hf_target_cost(const struct hf_target *target);

/* Whether its log neither grows nor is too much: until that changes, it need not be looked at. */
bool hf_target_rests(const struct hf_target *target, const struct hf_target_ask *ask);

enum hf_target_miss hf_target_miss(const struct hf_target *target, const struct hf_target_ask *ask);

#endif
