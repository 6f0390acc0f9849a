/* copy_senders.h - assigns the replication sessions of a primary to its members. */
#ifndef HF_DRIVER_MARIADB_COPY_SENDERS_H
#define HF_DRIVER_MARIADB_COPY_SENDERS_H

#include "driver/engines/mariadb/copy_gate.h"

struct hf_sender {
    uint64_t id;    /* of its newest session; 0 = none */
    uint64_t level; /* the newest session that has sent all log; 0 = none */
    uint16_t port;  /* on the replica's side */
    bool syncs;     /* with the login that acknowledges (copy_gate.h) */
};

/* Starts zeroed. */
struct hf_senders {
    struct hf_sender of[HF_MEMBERS_MAX];
    unsigned syncing; /* sessions with such a login, including old ones */
    unsigned repeats; /* sessions that only repeat an acknowledgement (copy_receipt.h) */
    bool forbidden;   /* a login that should be locked has a session */
};

bool hf_senders_list(struct hf_mariadb *own, const struct hf_driver_request *request,
                     struct hf_senders *senders);

/* The replicas, as a set of members. */
uint8_t hf_senders_expected(const struct hf_driver_copy *copy);

#endif
