/* copy_applier.h - a replica whose SQL thread has stopped with an error, in both dialects. */
#ifndef HF_DRIVER_MARIADB_COPY_APPLIER_H
#define HF_DRIVER_MARIADB_COPY_APPLIER_H

#include "driver/engines/mariadb/copy.h"

#define HF_APPLIER_TEXT "cannot apply the relay log: %s"

#define HF_APPLIER_LOOK_MS 10U

/* Whether a promotion can override that error, in the server's idempotent mode. */
bool hf_applier_is_conflict(unsigned error);

/* Whether the SQL thread can be restarted alone, so that the replica keeps acknowledging. */
bool hf_applier_fails_alone(const struct hf_replica *replica);

/* Whether it has stopped with an error that a new copy of the data would remove. */
bool hf_applier_has_drifted(const struct hf_replica *replica);

/* Whether a conflict keeps the replica from following a new primary. Records that durably. */
bool hf_applier_give_up(const struct hf_driver_request *request, const struct hf_replica *replica);

/* Updates apply_fails and apply_stuck. Call it before updating the applied position. */
void hf_applier_note(const struct hf_replica *replica, struct hf_driver_copies *copies);

/* A replica's part in an election. Starts zeroed. */
struct hf_applier_vote {
    uint64_t position; /* 0 = not detached */
    struct hf_relay relay;
    bool finished;     /* it has applied that log */
    uint64_t stuck_at; /* the applied position at which it has met an error; 0 = none */
    bool conflicts;    /* that error is a conflict */
    uint64_t retry_ms;
    struct hf_error error;
};

/* Detaches the replica if necessary. Call it at every poll. Returns false with own->text. */
bool hf_applier_vote(struct hf_mariadb *own, const struct hf_driver_request *request,
                     const struct hf_replica *replica, struct hf_applier_vote *vote);
/* Returns what the replica reports beside HF_SAID_DETACHED, and records a conflict durably. */
uint64_t hf_applier_said(const struct hf_driver_request *request,
                         const struct hf_applier_vote *vote);

#endif
