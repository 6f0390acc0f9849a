/* copy_follow.h - the state of a replica's stream, for the files copy_follow*.c only. */
#ifndef HF_DRIVER_MARIADB_COPY_FOLLOW_H
#define HF_DRIVER_MARIADB_COPY_FOLLOW_H

#include "base/cut.h"
#include "driver/engines/mariadb/copy_applier.h"
#include "driver/engines/mariadb/copy_receipt.h"

#define LOOK_MS 250U
#define TELL_MS 1000U
#define AGAIN_MS 2000U
#define REPAIR_MS 5000U /* replication is restarted twice before an apply error counts */
#define BRIEF_S 1U
#define BEHIND_MS 500U /* a replica that needs longer to receive a sample is behind */

/* Times are monotonic, and 0 means never. */
struct follow_drift {
    uint64_t error_ms;   /* the latest apply error, if its cause is in the replica's data */
    uint64_t stopped_ms; /* since then the receiver is stopped although the primary answers */
    uint64_t reached_ms; /* the primary was last tried for that */
    uint64_t check_ms;   /* of the next check of the disk */
    uint64_t disk;       /* the HF_SAID_* bits from the last one */
    json_t *set_aside;   /* hf_previous_list; owned */
};

struct follow {
    const struct hf_driver_request *request;
    const struct hf_mariadb_dialect *dialect;
    struct hf_mariadb own;
    struct hf_driver_reply reply;
    uint64_t again_ms, purge_ms, login_ms, events_ms, readers_ms, drift_ms;
    const char *skipped; /* hf_drift_warning */
    uint64_t began_ms;
    uint64_t failed_ms;  /* since then an error has kept it from applying anything; 0 = none */
    uint64_t lost_ms;    /* since then it is known to have lost relay log; 0 = it has not */
    uint64_t lineage_ms; /* of the next comparison while it streams */
    struct hf_mariadb_upkeep account;
    struct hf_apply_timer timer;
    struct hf_advance replay;
    MYSQL *source;          /* NULL = not connected */
    struct hf_gtids sample; /* the primary's position at sampled_ms */
    uint64_t sampled_ms;    /* wall clock; 0 = no sample is waiting to be received */
    uint64_t asked_ms;      /* monotonic time of the latest sample; 0 = take the next one now */
    unsigned misses;        /* polls at which the replica had not received that sample */
    bool catches_up;        /* see copy_catchup.c */
    uint64_t caught_up_ms;  /* when that mode last ended */
    uint64_t informed_ms;   /* the replica last had a session on the primary, or did not stream */
    struct hf_mariadb_receipt receipt;
    struct hf_applier_vote vote;
    struct follow_drift drift;
    bool barred, admitted;     /* it uses the common login; its own is unlocked (copy_gate.h) */
    uint64_t token, confirmed; /* of the primary's proof: at that sample; in the lock "has" */
    unsigned logins_left;      /* for hf_follow_reconnect, in this outage */
    bool donates;              /* it holds the lock "donor" */
    bool unlogged;             /* MariaDB: hf_mariadb_is_incomparable */
    char events[32];           /* checksum of the events and their status */
};

static inline uint64_t say(struct follow *f, uint64_t verdict, const char *text)
{
    hf_cut(f->reply.text, sizeof(f->reply.text), "%s", text);
    return verdict;
}

/* A function that returns uint64_t returns a verdict: 0, or HF_SAID_* bits with the reply's text.
 */

/* ---- copy_follow_history.c ---- */

/* Whether the primary will not send its log from the replica's position. */
bool hf_follow_is_refused(const struct hf_replica *replica);
uint64_t hf_follow_judge_refusal(struct follow *f, const char *text);
uint64_t hf_follow_check_history(struct follow *f);
uint64_t hf_follow_check_skipped_rows(struct follow *f, uint64_t verdict);

/* ---- copy_follow_source.c ---- */

/* Closes the previous session on the primary. `source` may be NULL. */
void hf_follow_set_source(struct follow *f, MYSQL *source);
/* Opens a new session, and compares the settings and events with the primary's. */
uint64_t hf_follow_check_source(struct follow *f, uint64_t now_ms);
/* Whether events have changed, or an alignment is requested. */
bool hf_follow_needs_check(struct follow *f, uint64_t now_ms);
/* Sets `admitted`. Returns the token of the primary's proof, or 0. */
uint64_t hf_follow_read_signals(struct follow *f);
/* Holds the lock "has" with that token, or with none for 0. */
void hf_follow_confirm_proof(struct follow *f, uint64_t token);
bool hf_follow_measure_lag(struct follow *f, const struct hf_replica *replica, uint64_t now_ms);

/* ---- copy_follow_drift.c ---- */

/* Call at every poll while the replica should follow, after `failed_ms` is updated. */
void hf_follow_note_drift(struct follow *f, const struct hf_replica *replica, uint64_t now_ms);
/* Returns the bits of HF_SAID_OF_DRIFT that apply. */
uint64_t hf_follow_describe_drift(struct follow *f, uint64_t now_ms);

/* ---- copy_follow_mode.c ---- */

/* `level` is the result of hf_follow_measure_lag. */
void hf_follow_choose_mode(struct follow *f, const struct hf_replica *replica, bool level,
                           uint64_t now_ms);
void hf_follow_end_catch_up(struct follow *f, const struct hf_replica *replica);
void hf_follow_acknowledge(struct follow *f, const struct hf_replica *replica);

/* ---- copy_follow_wake.c ---- */

/* Call at every poll while replication is set up correctly. */
void hf_follow_reconnect(struct follow *f, const struct hf_replica *replica);

/* ---- copy_follow_donor.c ---- */

/* Holds or releases the lock "donor". */
void hf_follow_offer_log(struct follow *f, bool offers);
/* Fetches the log that the primary has purged from another replica, and sends progress reports.
 * Returns false if the replica needs a full copy. Otherwise the caller tries the primary again. */
bool hf_follow_use_donor(struct follow *f, hf_driver_reply_fn send, void *user);

#endif
