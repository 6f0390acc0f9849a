/* copy_follow.h - the state of a replica's stream, for copy_follow.c and copy_upkeep.c only. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_FOLLOW_H
#define HF_DRIVER_POSTGRESQL_COPY_FOLLOW_H

#include "driver/engines/postgresql/copy_catch_up.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/postgresql/copy_login.h"

#define STUCK_MS 10000U

enum { RECEIVER, RECEIVED, REPLAYED, TIMELINE, SOURCE_END, HEARD_MS, APPLIED_MS, XID, WAIT, FACTS };

struct follow {
    const struct hf_driver_request *request;
    struct hf_connection main;
    struct hf_source source;
    struct hf_driver_reply reply;
    struct hf_audit audit;
    struct hf_sync sync;
    struct hf_link link;
    struct hf_catch_up catch_up;
    struct hf_apply_timer timer;
    struct hf_advance replay;
    uint64_t replays_ms;      /* replay last advanced, or had a reason not to */
    uint64_t receiver_ms;     /* the WAL receiver was last seen to run */
    uint64_t saved, relinked; /* positions at which those two steps last ran */
    uint64_t settings_ms;     /* next check for settings that override ours */
    uint64_t facts[FACTS];
    uint64_t system, timeline;
    uint64_t source_timeline, received_ms; /* as last answered; its received WAL last advanced */
    uint64_t moved_ms, source_ms;          /* its replay advanced; the source is asked next */
    uint64_t streamed_ms, access_ms;
    uint64_t unfed_ms; /* it has not streamed since then; 0 = it streams */
    uint64_t asked_ms; /* wall clock: the last look at the source began */
    /* The last receiver whose source's start is known, that start (0: before it had copies), and
     * what it had got. */
    uint64_t receiver, began, got;
    uint64_t verdict;
    /* A leader's WAL receiver also connects to a site that has another history. `verified` is the
     * last one that was seen to follow the current history, by a look that began at `asked_at`. */
    uint64_t verified, asked_at;
    uint64_t of_site; /* a leader's observations of the other site */
    bool announced;   /* the connection to the other site is named HF_SITE_READY */
    bool outsider;    /* the other site has another standby */
    bool unmanaged;   /* Holdfast does not manage the server at the other site */
    bool moved;       /* the other site has a new leader, to which this one must attach */
    bool tried_tls;   /* the connections were reopened because the primary offers TLS */
    struct hf_login_check login;
    char of_source[HF_DRIVER_TEXT_MAX], raised[HF_DRIVER_TEXT_MAX]; /* for people */
};

/* copy_follow.c */
void hf_follow_write_settings(struct follow *f);
/* Sets the HF_SAID_* bits that end the polling, or clears them with 0. */
void hf_follow_conclude(struct follow *f, uint64_t verdict, const char *text);
/* Returns those bits, or 0 if the source does not answer. */
uint64_t hf_follow_confirm_log_gone(struct follow *f);

/* copy_upkeep.c. Call before each report. */
void hf_follow_maintain(struct follow *f, uint64_t now_ms);
bool hf_follow_is_stalled(const struct follow *f);

#endif
