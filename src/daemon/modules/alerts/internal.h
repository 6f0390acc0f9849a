/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_ALERTS_INTERNAL_H
#define HF_DAEMON_MODULES_ALERTS_INTERNAL_H

#include "daemon/module/module.h"
#include "daemon/modules/alerts/letter.h"
#include "daemon/modules/alerts/outages.h"
#include "daemon/modules/alerts/voice.h"

#define HF_ALERT_JOBS 4U /* for each destination: a delivery, a check, a test and a resend */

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
    uint64_t connection;  /* 0 = no test is running */
    unsigned left;        /* destinations still pending */
    json_t *results;      /* by destination */
    uint64_t of[HF_WAYS]; /* hf_alert_settings_hash when the test began */
};

/* The last check of a destination on this node. */
struct hf_alert_check {
    char fault[256]; /* "" = none */
    uint64_t of;     /* hash of the checked configuration */
    uint64_t again_ms;
    bool running;
};

struct hf_alerting {
    struct hf_host *host;
    struct hf_voice *voice;
    struct hf_desk desks[HF_BOOKS];
    struct hf_sight sight;
    char path[1100];
    json_t *looped; /* own messages to deliver locally while Corosync is down */
    uint64_t checked_ms, checked_index;
    uint64_t leave_by_ms; /* 0 = the daemon is not exiting */
    struct hf_alert_job jobs[HF_WAYS][HF_ALERT_JOBS];
    uint64_t save_by_ms;   /* deadline of the pending write; 0 = none */
    int save_error;        /* negative errno if the write could not start */
    bool failing[HF_WAYS]; /* as logged */
    struct hf_alert_test test;
    struct hf_alert_check checks[HF_WAYS];
    json_t *unreported; /* hf_letter_untold at the last check */
    json_t *latest;     /* for resending: the latest message of each open incident, by its ID */
    uint64_t resend_ms;
    struct hf_outage_watch outages;
};

struct alerts {
    struct hf_host *host;
    struct hf_alerting *active; /* NULL unless alerts are configured */
    json_t *tests;              /* the last test from this node, by destination (tests.c) */
    bool writing, regrouped;
};

unsigned hf_alerting_destinations(struct hf_host *host);
void hf_alerting_desk(struct hf_host *host, struct hf_desk *ret);
void hf_alerting_begin(struct hf_host *host);
json_t *hf_alerting_answer(struct hf_host *host);
void hf_alerting_warn(const struct hf_alerting *alerting, json_t *warnings);
void hf_alerting_problems(const struct hf_alerting *alerting, json_t *warnings);
void hf_alerting_test(struct hf_host *host, uint64_t connection);
void hf_alert_job_start(struct hf_alerting *alerting, unsigned way, const json_t *letter,
                        hf_alert_job_fn done);
void hf_alert_jobs_cancel(struct hf_alerting *alerting);
void hf_alert_resend_remember(struct hf_alerting *alerting);
void hf_alert_resend_tick(struct hf_alerting *alerting, bool quorate, uint64_t now_ms);
void hf_alert_checks_tick(struct hf_alerting *alerting, unsigned ways, uint64_t now_ms);
void hf_alert_checks_local(const struct hf_alerting *alerting, json_t *warnings);
void hf_alert_checks_warn(const struct hf_alerting *alerting, json_t *warnings);

uint64_t hf_alert_settings_hash(struct hf_host *host, unsigned way);
void hf_alert_tests_load(struct hf_host *host);
void hf_alert_tests_record(struct hf_host *host, unsigned way, uint64_t of, bool ok,
                           const char *text);
/* A delivered alert supersedes a failed test from this node. */
void hf_alert_tests_delivered(struct hf_host *host, unsigned way, const char *text);
/* By node: {"ok", "text", "time_ms"}, or null if the node has not tested the current settings. A
 * node that is down or runs an older version is left out. */
json_t *hf_alert_tests_json(struct hf_host *host, unsigned way);

#endif
