/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_ALERTS_INTERNAL_H
#define HF_DAEMON_MODULES_ALERTS_INTERNAL_H

#include "daemon/module/module.h"
#include "daemon/modules/alerts/letter.h"
#include "daemon/modules/alerts/voice.h"

#define HF_ALERT_WAY_CODE "alerts-way"
#define HF_ALERT_JOBS 3U /* for each destination: a delivery, a check and a test */

struct hf_alerting;
typedef void (*hf_alert_job_fn)(struct hf_alerting *alerting, unsigned way, bool ok,
                                const char *text);

struct hf_alert_job {
    struct hf_alerting *alerting;
    struct hf_task *task;
    hf_alert_job_fn done;
    unsigned way;
};

struct hf_alert_test {
    uint64_t connection; /* 0 = none is under way */
    unsigned left;       /* ways */
    json_t *results;     /* by way */
};

/* What this node has found of a way without using it. */
struct hf_alert_look {
    char fault[256]; /* "" = none */
    uint64_t of;     /* the configuration, as a hash */
    uint64_t again_ms;
    bool running;
};

struct hf_alerting {
    struct hf_host *host;
    struct hf_voice *voice;
    struct hf_desk desks[HF_BOOKS];
    struct hf_sight sight;
    char path[1100];

    json_t *looped; /* what it said while there is no group: it hears that itself */
    uint64_t looked_ms, looked_index;
    uint64_t leave_by_ms; /* 0 = the daemon goes on */
    struct hf_alert_job jobs[HF_WAYS][HF_ALERT_JOBS];
    uint64_t keep_by_ms;   /* the voice is told by then; 0 = it does not wait */
    int keep_failed;       /* it could not begin: a negative errno */
    bool failing[HF_WAYS]; /* as logged */
    struct hf_alert_test test;
    struct hf_alert_look looks[HF_WAYS];
    json_t *untold; /* as of the last scene: hf_letter_untold */
};

struct alerts {
    struct hf_host *host;
    struct hf_alerting *active; /* NULL unless alerts are configured */
    bool writing, regrouped;
};

unsigned hf_alerting_ways(struct hf_host *host);
void hf_alerting_desk(struct hf_host *host, struct hf_desk *ret);
void hf_alerting_begin(struct hf_host *host);
json_t *hf_alerting_answer(struct hf_host *host);
void hf_alerting_warn(const struct hf_alerting *alerting, json_t *warnings);
void hf_alerting_signs(const struct hf_alerting *alerting, json_t *warnings);
void hf_alerting_test(struct hf_host *host, uint64_t connection);
void hf_alert_job_carry(struct hf_alerting *alerting, unsigned way, const json_t *letter,
                        hf_alert_job_fn done);
void hf_alert_jobs_cancel(struct hf_alerting *alerting);
void hf_alert_ways_follow(struct hf_alerting *alerting, unsigned ways, uint64_t now_ms);
void hf_alert_ways_own(const struct hf_alerting *alerting, json_t *warnings);
void hf_alert_ways_warn(const struct hf_alerting *alerting, json_t *warnings);

#endif
