/* copy_link.h - decides when a replication connection is dead rather than slow. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_LINK_H
#define HF_DRIVER_POSTGRESQL_COPY_LINK_H

#include "driver/engines/postgresql/copy.h"

/* ---- copy_link.c ---- */

/* A replica's side. Starts zeroed; the caller closes `claim` at the end. */
struct hf_link {
    struct hf_source claim;
    uint64_t claim_ms;   /* when to open or close the claim */
    uint64_t backlog_ms; /* when replay was last behind */
    bool timeout_known, long_timeout;
    bool was_unreachable;
};

/* Call at every poll. no_claim: for example, a WAL receiver is connected or the server is silent.
 */
void hf_postgresql_link_poll(const struct hf_driver_request *request, struct hf_connection *own,
                             struct hf_link *link, bool no_claim,
                             const struct hf_driver_copies *copies);
/* Like hf_source_init. While this connection is open, the primary frees the replica's slot. */
void hf_postgresql_claim_init(struct hf_source *claim, const struct hf_driver_request *request);
/* On a primary: ends the WAL senders whose replicas have claimed their slots. */
extern const char hf_postgresql_grant_claims_sql[];

/* copy_settings.c. Chooses wal_receiver_timeout. Returns the same as hf_postgresql_copies_write. */
int hf_postgresql_set_long_timeout(const struct hf_driver_request *request, bool on,
                                   struct hf_error *error);

/* ---- copy_senders.c: the replicas' WAL senders during a shutdown of the primary ---- */

struct hf_senders {
    unsigned count;
    struct hf_sender {
        pid_t pid;
        uint64_t confirmed, due, moved_ms;
        bool awaited, stalled, succeeds;
        char title[HF_POSTGRESQL_TITLE_MAX];
    } of[HF_MEMBERS_MAX];
};

/* Waits until the replicas have the current WAL, or until the core must know that one lags. */
void hf_postgresql_await_senders(struct hf_connection *own);
/* Call before the shutdown. Takes half a second if a replica lags. */
void hf_postgresql_list_senders(const struct hf_driver_request *request, struct hf_connection *own,
                                struct hf_senders *ret);
/* Call repeatedly during the shutdown. since_ms: the server has waited for them since then. */
void hf_postgresql_end_stalled_senders(const char *instance, struct hf_senders *senders,
                                       uint64_t since_ms);

#endif
