/* copy.h - what a driver is told of a member of a family, and what it tells of one. */
#ifndef HF_DRIVER_COPY_H
#define HF_DRIVER_COPY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/advance.h"
#include "base/family.h"
#include "core/replication/site.h"
#include "driver/engines/server/replication/socket.h"

#define HF_COPY_PREFIX "holdfast_" /* of the name by which its source knows a copy */
#define HF_COPY_SITE HF_COPY_PREFIX "site"

/* The other site's place among the members. Released nodes expect it after those on shared disks.
 * With replicated storage, member 0 has no server. */
#define HF_SHARED_MEMBERS_MAX 4u
#define HF_SITE_INDEX(replicated) ((replicated) ? 0U : HF_SHARED_MEMBERS_MAX)
#define HF_COPY_ADDRESSES_MAX 336U /* bytes of addresses that are separated by commas */

struct hf_driver_copy {
    uint8_t role;                 /* enum hf_copy_role; HF_COPY_NONE: all else is empty */
    uint8_t data;                 /* enum hf_copy_data */
    uint8_t count, self, awaited; /* members; which it is; set of those that commits wait for */
    uint8_t slack;                /* a commit waits for all but this many of the awaited members */
    char members[HF_MEMBERS_MAX][64]; /* a-z, 0-9 and _ */
    uint64_t edition;                 /* of a copy: what its disk is to hold */
    uint32_t delay_ms;
    char source[HF_COPY_ADDRESSES_MAX]; /* the address that a copy follows; `site`, if it leads */
    char site[HF_COPY_ADDRESSES_MAX];   /* the other site's addresses; "" = there is none */
    uint16_t site_port;                 /* 0 = engine.port */
    bool standby; /* replicated storage: the leader replicates from the other site */
    bool proved;  /* a promotion keeps every acknowledged commit */
    bool forked;  /* a standby's leader has every commit that this member acknowledged */
    bool offered; /* this and demoted_at are as in hf_copy_state */
    uint64_t demoted_at;
    uint64_t leadership, partner; /* as in hf_site_answer */
    bool may_take_over;           /* a leader would accept the primary role from the other site */
    bool leads;
    bool made;      /* the state takes its disk to hold a copy: it must hear that none is there */
    bool contested; /* see hf_data_case */
    struct hf_site own_site;
    char credentials[128]; /* "" = copies log in as the engine's user */
    char listens[2][48];   /* its own address, and the one that it has while it leads */
    char reader[48];       /* the group's reader address; "" = none, or leave it alone */
    bool has_reader;       /* the reader address belongs on this member now */
    char former[64];       /* who led before: its clients are told, too */
    bool silence;          /* address down: its engine gets the kill first */
    /* This replica is the target of a switchover: its stream ends readers that block replay, and
     * reports every change of `applied` at once. */
    bool switchover;
    bool gives_way;    /* this primary stops for a switchover */
    bool needed_back;  /* after that, clients would wait until it runs again */
    uint8_t successor; /* the target of that switchover, as a set of members */
    /* Of `storage: replicated`. Member 0 is the group, which has no server and the name "". */
    bool replicated;
    bool detach;    /* an election: follow nobody, and report HF_SAID_DETACHED and `position` */
    char group[64]; /* name of the configured instance */
    char nodes[HF_MEMBERS_MAX][48]; /* address of each member's node */
    char mounts[4 * 16][128];       /* mount points of all members; "" = unused */
};

/* Whether an administrator has given up the member's data. */
static inline bool hf_copy_is_given_up(const struct hf_driver_copy *copy)
{
    return copy->data == HF_DATA_DISCARD || copy->data == HF_DATA_REJOIN;
}

/* HF_SAID_UNDELIVERED, given the sets of replicas that are attached and that TCP retransmits to. */
static inline bool hf_copy_is_undelivered(const struct hf_driver_copy *copy, unsigned attached,
                                          unsigned retransmitting)
{
    unsigned lacking = copy->awaited & (~attached | retransmitting);
    return copy->awaited & retransmitting && __builtin_popcount(lacking) > copy->slack;
}

/* A copy that streams tries its login so often: it needs it at its source's next takeover. */
#define HF_COPY_LOGIN_MS 15000u
#define HF_COPY_LOCKED_OUT "the replica cannot open a new connection to its primary: "

#define HF_COPY_HELD_MS 100u
#define HF_COPY_HELD_MOST_MS 2000u

/* Whether a wait of commits for a copy is worth telling: by then corosync has lost a silent node.
 */
static inline bool hf_copy_is_held(uint64_t since_ms, uint64_t now_ms)
{
    return now_ms >= since_ms + HF_COPY_HELD_MS && now_ms < since_ms + HF_COPY_HELD_MOST_MS;
}

#define HF_COPY_SWITCHOVER_LOOK_MS 5u
#define HF_COPY_BLOCKED_BYTES                                                                      \
    (UINT64_C(64) << 20) /* are applied quickly once readers are ended                             \
                          */
#define HF_COPY_LIST_MAX 160u

/* Measures how long received log waits until it is applied. Starts zeroed. */
struct hf_apply_timer {
    uint64_t position, since_ms, last_ms;
};

/* Call at every poll, with the result of hf_apply_lag_ms. Returns backlog_ms. After a burst of
 * writes, the log's age says little about the time that it still needs. Neither does the rate of a
 * replay that has only just begun. */
static inline uint32_t hf_apply_backlog_ms(struct hf_advance *replay, uint64_t lag_ms,
                                           uint64_t received, uint64_t applied, uint64_t now_ms)
{
    if (applied >= received)
        *replay = (struct hf_advance){0};
    else
        hf_advance_note(replay, applied, received, now_ms);
    bool has_rate = lag_ms >= HF_SILENT_MS && now_ms >= replay->older.at_ms + HF_STALL_MS / 2;
    uint64_t left_ms = has_rate ? hf_advance_left_ms(replay) : lag_ms;
    left_ms = left_ms == HF_ADVANCE_UNKNOWN ? lag_ms : left_ms;
    return left_ms < UINT32_MAX ? (uint32_t)left_ms : UINT32_MAX;
}

/* Call at every poll; returns apply_lag_ms. */
static inline uint64_t hf_apply_lag_ms(struct hf_apply_timer *timer, uint64_t received,
                                       uint64_t applied, uint64_t now_ms)
{
    uint64_t waited_ms = timer->position ? now_ms - timer->since_ms : 0;
    if (applied >= received) {
        *timer = (struct hf_apply_timer){0};
        return 0;
    }
    if (applied >= timer->position)
        *timer = (struct hf_apply_timer){received, now_ms, waited_ms};
    return waited_ms > timer->last_ms ? waited_ms : timer->last_ms;
}

/* HF_OP_ENGINE_COPIES: when `said` has changed, at each look while one is `held`, and every second.
 * The text says what is amiss. */
struct hf_driver_copies {
    uint64_t said;            /* HF_SAID_*; also of a start that failed */
    uint8_t held;             /* of a primary: set of the members for which commits wait just now */
    bool streams;             /* of a copy: it gets its source's log now */
    bool source_serves;       /* it answers, as a primary; */
    bool source_rests;        /* or as none */
    bool source_stopped;      /* the last record received is from its clean shutdown */
    bool site_ready;          /* primary: the other site could take over now */
    uint64_t rested_ms;       /* wall clock: then it was asked, and said so */
    uint64_t position;        /* bytes of log on its disk */
    uint64_t source_position; /* the same of its source, as last heard; 0 = not known */
    uint64_t transactions; /* that have written, so far; of a copy: as far as it has applied them */
    uint64_t applied_ms; /* of a copy, wall clock of its source: the last commit that it applied */
    uint64_t heard_ms;   /* wall clock: it last had all that its source had; 0 = not known */
    /* Replica: how far the log is applied, in a unit of the engine's choice that only grows.
     * HF_OP_ENGINE_STOP of a primary: the value that a replica reaches with the last record, or
     * HF_POSITION_UNKNOWN. 0 = the engine does not report it. */
    uint64_t applied;
    uint64_t received;     /* replica without a byte position: in the unit of `applied` */
    uint64_t unapplied;    /* replica: bytes received and not yet applied */
    uint64_t apply_lag_ms; /* replica: how long received log waits until it is applied */
    uint32_t backlog_ms;   /* replica: how long a promotion would need to apply that log */
    bool lacks_log;        /* replica without a byte position: it is slow to receive the log */
    bool readers_block;    /* replica: replay waits for readers, which a switchover ends */
    bool apply_fails;      /* replica: it cannot apply a transaction, and might not reconnect */
    bool apply_stuck;      /* replica: a promotion could not override that error */
    bool replay_paused;    /* replica: an administrator has paused replay */
    /* Set of the replicas that this member cannot log in to for replication. A primary without an
     * attached replica includes itself while no other host sends anything to its port. */
    uint8_t unreached;
    char login_error[HF_COPY_LIST_MAX]; /* of the first of those replicas; "" = no answer */
    bool unanswered; /* replica: hf_stall_is_unreached; primary: the last poll timed out */
    uint64_t rules_sum, settings_sum; /* checksums of access rules and settings; 0 = not known */
    uint64_t prepared_ms; /* primary: age of the oldest prepared transaction; 0 = none is known */
    /* Primary: lists such as "database app (synchronous_commit=local)"; "" = none. */
    char unprotected[HF_COPY_LIST_MAX];     /* a promotion can lose their commits: a warning */
    char not_replicated[HF_COPY_LIST_MAX];  /* never reach a replica, by design: a note */
    char local_slots[HF_COPY_LIST_MAX];     /* logical slots that a switchover leaves behind */
    char differences[2 * HF_COPY_LIST_MAX]; /* replica: settings unlike the primary's */
    /* Primary: its logical failover slots. Replica: those of them that it could not serve. */
    char failover_slots[HF_COPY_LIST_MAX];
    bool slots_ready; /* the primary has such slots, and this server could serve them all */
    struct hf_socket links[HF_MEMBERS_MAX]; /* primary: each replica's replication connection */
    struct hf_site_view other_site;         /* HF_OP_ENGINE_SITE */
    char sync_error[256]; /* replica: why it lacks its primary's configuration; "" = it has it */
    struct {
        bool streams;
        uint64_t behind;  /* bytes of log that it lacks, */
        uint64_t kept;    /* and that are kept here for it */
    } of[HF_MEMBERS_MAX]; /* who follows it: by member, or HF_SITE_INDEX */
};

#endif
