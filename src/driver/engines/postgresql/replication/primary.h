/* primary.h - the state of a primary's watcher, for primary.c, rule.c and lag.c only. */
#ifndef HF_DRIVER_POSTGRESQL_REPLICATION_PRIMARY_H
#define HF_DRIVER_POSTGRESQL_REPLICATION_PRIMARY_H

#include "driver/engines/postgresql/copy.h"
#include "driver/engines/server/replication/progress.h"

#define ASK_MS 2000U

enum { POSITION, TRANSACTIONS, SYSTEM, INCLUDED, IN_FORCE, WAITS, RUNS_MS, FIRST_REPLICA };
enum { SENDER, STREAMS, SENT, WRITTEN, FLUSHED, REPLAYED, SLOT, PRIORITY, EACH };
enum { FOR_NOTHING, FOR_FLUSH, FOR_REPLAY }; /* values of WAITS */

struct replica {
    struct hf_copy_progress received;
    struct hf_copy_progress confirmed; /* the position that commits wait for */
    struct hf_copy_slowness slowness;
    uint64_t sender, sender_ms; /* its WAL sender, and when that was first seen */
    uint64_t flushed;           /* the last position that counts as an acknowledgement */
    uint64_t steady_ms;         /* it keeps up since; 0 = it does not */
};

struct proof {
    bool caught, released;         /* a commit was seen waiting; our own has then returned */
    uint64_t sent[HF_MEMBERS_MAX]; /* by each WAL sender, after it was told to reload */
    uint8_t reloaded;              /* members whose WAL sender cannot use an older rule */
    uint64_t position;             /* no later commit is acknowledged under an older rule */
    uint8_t members;               /* those that have flushed up to there */
};

struct primary {
    const struct hf_driver_request *request;
    struct hf_connection main, probe;
    struct hf_audit audit;
    struct hf_driver_reply reply;
    struct hf_strbuf question;
    uint64_t facts[FIRST_REPLICA + EACH * HF_MEMBERS_MAX];
    struct replica *replicas; /* one for each member; these outlast the commit rule */
    uint64_t reloaded_ms, access_ms, claimed_ms;
    bool was_in_force;
    char raised[HF_DRIVER_TEXT_MAX], unreadable[HF_DRIVER_TEXT_MAX];
    struct proof proof;
};

static inline const uint64_t *facts_of(const struct primary *primary, unsigned k)
{
    return &primary->facts[FIRST_REPLICA + EACH * k];
}

/* ---- primary.c ---- */

bool hf_pg_primary_query(struct primary *primary, const char *statement);
/* What hardly changes is asked once a second. */
bool hf_pg_primary_poll(struct primary *primary, bool all);
bool hf_pg_primary_commit_waits(struct primary *primary);

/* ---- rule.c ---- */

uint64_t hf_pg_primary_check_rule(struct primary *primary, uint64_t now_ms, bool all);
bool hf_pg_primary_can_commit(const struct primary *primary);
/* The postmaster has signalled all WAL senders by the time it accepts the probe's connection. */
void hf_pg_primary_prove_rule(struct primary *primary, uint64_t until_ms);

/* ---- lag.c ---- */

uint64_t hf_pg_primary_measure_replica(struct primary *primary, unsigned k, uint64_t now_ms);
/* The members that have recently stopped, if the rule cannot be met without them. */
uint8_t hf_pg_primary_find_held(struct primary *primary, uint64_t now_ms);
void hf_pg_primary_warn_of_slowness(struct primary *primary, uint64_t said, uint64_t now_ms);
/* The members whose slots must stay. One that advances but is not needed for commits loses its slot
 * only to prevent a full disk: when its WAL takes twice the space that is left. */
uint8_t hf_pg_primary_slots_to_keep(const struct primary *primary, uint64_t now_ms);

#endif
