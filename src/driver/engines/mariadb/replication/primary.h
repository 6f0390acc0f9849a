/* primary.h - the state of a primary's stream, for primary.c and lag.c only. */
#ifndef HF_DRIVER_MARIADB_REPLICATION_PRIMARY_H
#define HF_DRIVER_MARIADB_REPLICATION_PRIMARY_H

#include "driver/engines/mariadb/copy_senders.h"
#include "driver/engines/server/replication/idle.h"
#include "driver/engines/server/replication/progress.h"

#define ENTER_MS 2000U /* for a replica to reconnect with the login that acknowledges */

/* BACKUP: a replica requests one. COUNT: the acknowledgements that a commit waits for. */
enum {
    LOGS,
    ENCRYPTS,
    ENABLED,
    STRICT,
    COUNT,
    ON,
    CLIENTS,
    WAITING,
    ACKED,
    UNACKED,
    UP_S,
    BACKUP,
    PORT,
    RESERVED_PORT,
    FACTS
};

struct replica {
    bool streams;
    bool was_steady;      /* at the previous check, it streamed in the way that it should */
    bool confirms;        /* it holds the lock "has" now */
    bool confirmed;       /* it has held that lock since the proof */
    uint64_t sender;      /* the last one that was level while commits came through */
    uint64_t complete_ms; /* it last held the lock "level" */
    bool silent;          /* at the previous check */
    uint64_t judged_ms;   /* its silence counts from then at the earliest */
    uint64_t level_ms, entered_ms;
    uint64_t delivered, delivered_ms; /* bytes sent to it, and when it last made progress */
    uint64_t measured_ms, heard_ms;   /* those bytes were read; they last grew at all */
    uint64_t fetches_ms;              /* it has fetched a backlog since then; 0 = it does not */
    uint64_t inspected_ms;            /* by hf_lead_end_dead_sender */
    struct hf_copy_slowness slowness;
};

struct lead {
    const struct hf_driver_request *request;
    const struct hf_driver_copy *copy;
    struct hf_mariadb main, probe, donor, status;
    struct hf_mariadb_schema schema;
    struct hf_driver_reply reply;
    struct hf_mariadb_upkeep account;
    uint64_t facts[FACTS];
    struct hf_senders senders;
    struct replica of[HF_MEMBERS_MAX];
    bool closed, full;             /* it holds HF_MARIADB_CLOSED_LOCK; HF_MARIADB_FULL_LOCK */
    uint8_t replicas;              /* a set of members */
    uint8_t admitted;              /* those of them that may acknowledge */
    unsigned needed;               /* acknowledgements */
    bool gated;                    /* copy_gate.h */
    bool told, filters;            /* the server was; the binary log does */
    bool looked, proved, answered; /* at its filters; the rule is; the commit of the proof was */
    uint64_t acked, unacked;       /* commits: at the last look; when the proof began */
    uint64_t unacked_before;       /* UNACKED at the previous check; UINT64_MAX = none */
    bool skipped;                  /* a commit succeeded without an acknowledgement */
    uint64_t began_ms, moved_ms, alone_ms, purge_ms;
    struct hf_ship_path index; /* of the binary log */
    struct hf_idle idle;
    uint64_t distrust_ms; /* until then, the replica may be from before a reset */
};

#define EACH_REPLICA(lead, k)                                                                      \
    for (unsigned(k) = 0; (k) < HF_MEMBERS_MAX; (k)++)                                             \
        if ((lead)->replicas >> (k)&1)

static inline bool is_awaited(const struct lead *lead, unsigned k)
{
    return lead->copy->awaited >> k & 1;
}

static inline bool is_admitted(const struct lead *lead, unsigned k)
{
    return !lead->gated || lead->admitted >> k & 1;
}

/* Takes over what was measured under the previous commit rule. `before` may be NULL. */
void hf_lead_resume(struct lead *lead, const struct lead *before);

/* Call after other work that began then. If it was slow, the replicas get their full time again. */
void hf_lead_discount(struct lead *lead, uint64_t began_ms);

/* Reads how much the replica's node has acknowledged on its replication connection. */
void hf_lead_measure_delivery(struct lead *lead, unsigned k, uint64_t now_ms);

/* Call at every poll. Ends the sender of a connection that the replica has given up. */
void hf_lead_end_dead_sender(struct lead *lead, unsigned k, uint64_t now_ms);

/* Call at every poll. Returns the HF_SAID_* bits of replica k. */
uint64_t hf_lead_judge_replica(struct lead *lead, unsigned k, uint64_t now_ms);

#endif
