/*
 * stall.h - decides from a replica's observations whether its primary can serve commits.
 *
 * The functions make no system calls. Times are monotonic and never 0.
 */
#ifndef HF_DRIVER_SERVER_REPLICATION_STALL_H
#define HF_DRIVER_SERVER_REPLICATION_STALL_H

#include <stdbool.h>
#include <stdint.h>

#include "driver/engines/server/replication/progress.h"

enum hf_stall_cause {
    HF_STALL_NONE,
    HF_STALL_PORT,     /* new connections get no answer, not even a rejection */
    HF_STALL_QUERIES,  /* the host receives a query, but the server does not answer it */
    HF_STALL_LOG,      /* sessions wait for the log, which does not advance */
    HF_STALL_REPEATED, /* the log advances only for moments between such waits */
    HF_STALL_REFUSES,  /* the server reports that it admits nobody */
    HF_STALL_SENDER,   /* the server reports that it cannot send its log to the replicas */
    HF_STALL_FULL,     /* the server reports that its disk is full */
};

/* The state of the primary's transaction log. */
struct hf_log_sample {
    bool waits;         /* a session waits for a log write, rather than for a lock or a replica */
    uint64_t position;  /* changes when such a write completes; in bytes if possible */
    uint64_t needed_ms; /* how long a large transaction may legitimately take to be written */
    enum hf_stall_cause reported; /* by the server itself */
};

/* Starts zeroed. */
struct hf_stall {
    /* The caller keeps these current. 0 = never, or not at present. */
    uint64_t commit_ms;     /* a commit last arrived from the primary */
    uint64_t unreached_ms;  /* new connections have had no answer since then */
    uint64_t unanswered_ms; /* queries have had no answer since then */
    uint64_t refused_ms;    /* the primary has refused a session since then */
    uint64_t tested_ms;     /* start of the last test that this node's server and disk passed */
    uint64_t testing_ms;    /* start of the first such test since then */

    uint64_t judged_ms;
    uint64_t paused_ms;  /* the end of this node's last pause */
    uint64_t excused_ms; /* until then, this node was paused or no better than the primary */
    enum hf_stall_cause reported;
    uint64_t reported_ms; /* the start of such reports, or of the wait that they continue */
    struct hf_log_sample wait;
    uint64_t wait_ms, sampled_ms;      /* the first and the latest sample of the current wait */
    uint64_t series_ms, series_end_ms; /* a series of long waits */
    bool repeated;                     /* that series has more than one */
    struct hf_copy_slowness slowness;  /* `slow`: commits wait for the log most of the time */
};

void hf_stall_note_log(struct hf_stall *stall, const struct hf_log_sample *sample, uint64_t now_ms);

/* Whether the log should be sampled at every poll. */
bool hf_stall_wants_samples(const struct hf_stall *stall, uint64_t now_ms);

/* Whether this node should test its own server and disk, as every verdict requires. */
bool hf_stall_is_suspected(const struct hf_stall *stall, uint64_t now_ms);

/* Call several times a second. A longer interval counts as a pause of this node. */
enum hf_stall_cause hf_stall_judge(struct hf_stall *stall, uint64_t now_ms);

/* The HF_SAID_* bits that report a verdict. `connects` means that the primary's host has accepted
 * a connection since the last answer: the server hangs, and a restart will cure that. */
uint64_t hf_stall_said(enum hf_stall_cause cause, bool connects);

/* Whether HF_STALL_PORT holds, whatever the state of this node's own server and disk. That is
 * enough for status, but not for a failover. Call after hf_stall_judge. */
bool hf_stall_is_unreached(const struct hf_stall *stall, uint64_t now_ms);

/* HF_SAID_SESSION_REFUSED and HF_SAID_NO_COMMITS, if they hold. Call after hf_stall_judge. */
uint64_t hf_stall_said_refused(const struct hf_stall *stall, uint64_t now_ms);

const char *hf_stall_text(enum hf_stall_cause cause);

#endif
