/*
 * timings.h - which timings corosync.conf gets: those of the configuration, once corosync has said
 * that it takes them. Until it has answered, those that the file has; in the place of one that it
 * refuses, the default. So the list of nodes never waits, and a good file is never made a bad one.
 */
#ifndef HF_DAEMON_TIMINGS_H
#define HF_DAEMON_TIMINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "group/corosync_judge.h"

struct hf_daemon;
struct hf_group_child;

struct hf_timings {
    struct hf_group_child *child;
    uint32_t token_ms, consensus_ms; /* that were asked about last */
    bool judged;
    uint64_t again_ms; /* corosync gave no answer: when it is asked anew */
    enum hf_corosync_verdict verdict;
    bool news;               /* a verdict came: whoever writes the file takes this back */
    struct hf_error refusal; /* for `status`; "" = none */
};

/* Asks corosync when the configuration has other timings than before. Never waits. */
void hf_timings_follow(struct hf_daemon *daemon);

void hf_timings_usable(const struct hf_daemon *daemon, uint32_t *ret_token_ms,
                       uint32_t *ret_consensus_ms);

void hf_timings_end(struct hf_timings *timings);

#endif
