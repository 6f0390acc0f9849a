/* alerting_impl.h - what the files of alerting.h share. */
#ifndef HF_DAEMON_ALERTING_IMPL_H
#define HF_DAEMON_ALERTING_IMPL_H

#include "daemon/alerts/letter.h"
#include "daemon/alerts/voice.h"
#include "daemon/daemon.h"

struct hf_alert_job;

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
    struct hf_daemon *daemon;
    struct hf_voice *voice;
    struct hf_desk desks[HF_BOOKS];
    struct hf_sight sight;
    char path[1100];
    struct hf_strbuf begun[HF_NODES_MAX];
    json_t *looped; /* what it said while there is no group: it hears that itself */
    uint64_t looked_ms, looked_index;
    uint64_t leave_by_ms; /* 0 = the daemon goes on */
    struct hf_alert_job *jobs;
    struct hf_group_child *keeper;
    char *keeping;         /* the text that it writes */
    uint64_t keep_by_ms;   /* the voice is told by then; 0 = it does not wait */
    int keep_failed;       /* it could not begin: a negative errno */
    bool failing[HF_WAYS]; /* as logged */
    struct hf_alert_test test;
    struct hf_alert_look looks[HF_WAYS];
    json_t *untold; /* as of the last scene: hf_letter_untold */
};

/* alerting.c */
unsigned hf_alerting_ways(const struct hf_daemon *daemon);
void hf_alerting_begin(struct hf_daemon *daemon); /* if there are ways, and it has not */
void hf_alerting_desk(struct hf_daemon *daemon, struct hf_desk *ret);

/* alerting_ask.c: adds those of hf_alerting_warn that are signs, but for what nodes say themselves.
 */
void hf_alerting_signs(const struct hf_alerting *alerting, json_t *warnings);

/* alerting_ways.c: once a second; this node's warnings of its ways; those of all nodes. */
void hf_alert_ways_follow(struct hf_alerting *alerting, unsigned ways, uint64_t now_ms);
void hf_alert_ways_own(const struct hf_alerting *alerting, json_t *warnings);
void hf_alert_ways_warn(const struct hf_alerting *alerting, json_t *warnings);

/* alerting_jobs.c: runs of holdfast-alert. text is for people; valid during the call. */
typedef void (*hf_alert_job_fn)(struct hf_alerting *alerting, unsigned tag, bool ok,
                                const char *text);
/* done is called once, and never from inside these. Without a letter the way is only looked at. */
void hf_alert_job_carry(struct hf_alerting *alerting, unsigned way, const json_t *letter,
                        hf_alert_job_fn done);
/* Once a second. */
void hf_alert_jobs_follow(struct hf_alerting *alerting);
void hf_alert_jobs_cancel(struct hf_alerting *alerting);

#endif
