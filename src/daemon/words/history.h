/*
 * history.h - what history and replay say of a decision, and of the steps of a takeover.
 */
#ifndef HF_DAEMON_HISTORY_H
#define HF_DAEMON_HISTORY_H

#include <jansson.h>

#include "core/state.h"

/* What happened, without the instance's name and the reason: "stopping on db1". */
void hf_record_text(const struct hf_state *state, const struct hf_history_record *record,
                    char *text, size_t room);

/* The name of the instance or member that the n-th record concerns, or "". */
const char *hf_history_subject(const struct hf_state *state, uint64_t n);

/* The newest count records, oldest first; instance: HF_INSTANCE_NONE = all. */
json_t *hf_history_json(const struct hf_state *state, uint16_t instance, uint32_t count);

/* What modules/audit keeps of an address that was gone and was put back: {"index","time_ms","by"},
 * with by "INSTANCE NODE". Becomes a record of that answer, where its time puts it. instance: "" =
 * all.
 */
void hf_history_add_address(json_t *history, const json_t *kept, const char *instance,
                            uint32_t count);

/* The time without service, from the last sign of life until commits were possible. */
struct hf_outage {
    uint64_t ms;         /* 0 = unknown */
    uint64_t detect_ms;  /* the part before the failure was detected */
    uint64_t blocked_ms; /* the part after the instance came online, while commits waited for a
                            replica */
    bool blocked;        /* that wait has not ended, and ms does not include it */
    bool failed;         /* it took more than one takeover */
    bool undated;        /* it began at a time that nobody has kept: ms is 0 */
    uint64_t wanted_ms;  /* wall clock: it was to be offline until then; 0 = it was not */
};

/* The steps of a completed takeover, as in a drill's report: [{"name","at_ms","took_ms"}]. at_ms
 * counts from the beginning of the outage. */
json_t *hf_phases_json(const uint32_t timings[HF_TIMINGS], const struct hf_outage *outage);

/* How long a failure with this cause lasts before the cluster notices it. */
uint64_t hf_detection_ms(const struct hf_state *state, const struct hf_reason *cause);

/* The outage that ended with the n-th record of history, and the newest one of an instance. */
struct hf_outage hf_history_outage(const struct hf_state *state, uint64_t n);
struct hf_outage hf_last_outage(const struct hf_state *state, uint16_t instance);

/* Of the newest outage of an instance, also one that lasts: the takeover with which it began, if
 * that was none that people asked for, and its node could not serve it either. Else NULL. */
const struct hf_history_record *hf_history_failed_takeover(const struct hf_state *state,
                                                           uint16_t instance);

/* Whether the n-th record tells what happened while nothing could be decided. */
bool hf_history_late(const struct hf_state *state, uint64_t n);

/* Whether service ended at a time that is not known: by a cause, by the n-th record. */
bool hf_reason_undated(uint16_t code);
bool hf_history_undated(const struct hf_state *state, uint64_t n);
/* Whether the n-th record is about the loss of a node that has been absent since a cold start. */
bool hf_history_missed_cold_start(const struct hf_state *state, uint64_t n);

/* Why that node; as hf_reason_text. No order has chosen the target of a move. */
void hf_choice_text(const struct hf_reason *choice, const struct hf_reason *cause,
                    const struct hf_spec *spec, char *text, size_t room);

/* Whether the cause is a wish of people, not a failure. */
bool hf_reason_planned(uint16_t code);

/* Whether it was down, for that reason, until it was started: it left no node. */
bool hf_reason_was_down(uint16_t code);

/* Why something was started, when what kept it down has passed; as hf_reason_text and
 * hf_json_reason. */
void hf_cause_text(const struct hf_reason *cause, const struct hf_spec *spec, char *text,
                   size_t room);
json_t *hf_json_cause(const struct hf_reason *cause, const struct hf_spec *spec);

/* What somebody did that no decision has: the kind of its record. */
#define HF_DEED_TOKEN "token-made"
#define HF_DEED_TRIAL "disks-tried"
#define HF_DEED_PATH_DOWN "path-down" /* by: the node */
#define HF_DEED_PATH_BACK "path-back"
#define HF_DEED_KEY "key-begun"
#define HF_DEED_KEY_NEW "key-renewed"
#define HF_DEED_KEY_OLD "key-kept"

/* The same of one of these, kept with "INSTANCE WHO" or "- WHO"; of any other code nothing. */
void hf_history_add_deed(json_t *history, const json_t *kept, const char *instance, uint32_t count);

/* What HF_DEED_TOKEN has in the place of an instance. node: "" = any. */
void hf_history_token_about(const char *node, uint32_t ttl_s, char ret[HF_NAME_MAX]);

#endif
