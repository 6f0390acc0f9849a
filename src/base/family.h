/* family.h - the words that core and drivers share of an instance and its copies
 * (core/replication/group.h). */
#ifndef HF_BASE_FAMILY_H
#define HF_BASE_FAMILY_H

#include <stdint.h>

#define HF_MEMBERS_MAX 8u

/* The other times of failure detection derive from these three. */
#define HF_SILENT_MS 500U /* without progress, an awaited replica is silent */
#define HF_CONTACT_MS                                                                              \
    800U                  /* without a sign of life, a replication connection is out of contact    \
                           */
#define HF_STALL_MS 5000U /* without commits, a primary that shows a symptom has stalled */

enum hf_copy_role {
    HF_COPY_NONE, /* it has no copies, and is none */
    HF_COPY_PRIMARY,
    HF_COPY_FOLLOWS,
    HF_COPY_KEPT,  /* superseded, or it cannot follow: its data stays until a person decides */
    HF_COPY_GROUP, /* a replicated instance as configured: only its members run */
    HF_COPY_ROLES
};

/* What a start as a copy may do with data that it finds, and that is no copy. */
enum hf_copy_data {
    HF_DATA_SPARE,
    HF_DATA_ADOPT,   /* it follows with it, if the source has all of it */
    HF_DATA_DISCARD, /* a person said so */
    HF_DATA_REWIND,  /* undo what the primary lacks; copy everything if that fails */
    HF_DATA_SURVEY,  /* start nothing, and report HF_SAID_HOLDS_* until cancelled */
    HF_DATA_CREATE,  /* of a primary: create a database if the directory is empty */
    /* Follow with data that the primary contains, and build an empty or half-built directory. If it
       has diverged, change nothing and report HF_SAID_FORKED. Since format 4. */
    HF_DATA_COMPARE,
    /* An administrator gave up this data: rewind it if possible, and otherwise replace it. Since
       format 4. */
    HF_DATA_REJOIN,
    /* The replica has drifted: set its data aside, and build a new copy. If the cluster counts on
       the data again, follow with it. Since format 5. */
    HF_DATA_SET_ASIDE,
    HF_DATA_WAYS
};

/* What drivers say of a member (hf_event_step.found), and its owner to all. k: a member's number.
 */
#define HF_SAID_OF(k) (UINT64_C(1) << ((k) % 4 + (k) / 4 * 32)) /* releases know four members */
#define HF_SAID_NEAR(k) HF_SAID_OF(k)                           /* it streams, and keeps up */
#define HF_SAID_PROVED(k)                                                                          \
    (HF_SAID_OF(k) << 4)                       /* it is seen to be waited for, and has all before  \
                                                */
#define HF_SAID_SILENT(k) (HF_SAID_OF(k) << 8) /* it is awaited, behind, and makes no progress */
#define HF_SAID_IN_FORCE (UINT64_C(1) << 12)   /* the server waits for exactly those it was told */
#define HF_SAID_DEFIED (UINT64_C(1) << 13)     /* a setting of its own keeps it from waiting */
#define HF_SAID_OTHER_SITE (UINT64_C(1) << 14) /* it serves, and this one must not */
#define HF_SAID_CRASH_UNSAFE (UINT64_C(1) << 15) /* it has tables that can lose rows in a crash */
#define HF_SAID_LOG_GONE                                                                           \
    (UINT64_C(1) << 16)                       /* of a copy: its source no longer has what it needs \
                                               */
#define HF_SAID_FORKED (UINT64_C(1) << 17)    /* it has what its source does not */
#define HF_SAID_AHEAD (UINT64_C(1) << 18)     /* which its source had, and lost in a crash */
#define HF_SAID_FOREIGN (UINT64_C(1) << 19)   /* its disk holds what is no copy of its source */
#define HF_SAID_NO_REPLAY (UINT64_C(1) << 24) /* it cannot apply the log that it has received */
#define HF_SAID_SOURCE_GONE (UINT64_C(1) << 20) /* the primary's disk does not answer its node */
#define HF_SAID_VERIFIES (UINT64_C(1) << 21)    /* its daemon reports positions in a switchover */
#define HF_SAID_NO_DUMP (UINT64_C(1) << 22)     /* a dump cannot copy all of the primary's tables */
#define HF_SAID_DETACHED                                                                           \
    (UINT64_C(1) << 25) /* it receives no more log, and its position is final */
#define HF_SAID_HOLDS_NOTHING                                                                      \
    (UINT64_C(1) << 26) /* survey: the data directory is empty or missing */
#define HF_SAID_HOLDS_PRIMARY                                                                      \
    (UINT64_C(1) << 27) /* survey: a stopped database that is not a replica */
#define HF_SAID_HOLDS_REPLICA (UINT64_C(1) << 28) /* survey: a stopped replica */
#define HF_SAID_FORMER_BACK                                                                        \
    (UINT64_C(1) << 29)                         /* the disk of the former primary responds again   \
                                                 */
#define HF_SAID_INTERRUPTED (UINT64_C(1) << 30) /* set by the core: HF_SAID_IN_FORCE has lapsed */
#define HF_SAID_LAGS(k) (UINT64_C(1) << (44 + (k))) /* it makes progress, but does not keep up */
/* Replicated storage. The replica is attached, and its primary answered within HF_CONTACT_MS. */
#define HF_SAID_PRIMARY_ANSWERS (UINT64_C(1) << 52)
/* Replicated storage. As far as this replica can see, its primary has been unable to serve commits
 * for HF_STALL_MS, while the replica's own server and disk worked. */
#define HF_SAID_PRIMARY_STALLED (UINT64_C(1) << 53)
/* Replicated storage. The primary heard from this attached replica within HF_CONTACT_MS. */
#define HF_SAID_ATTACHED(k) (UINT64_C(1) << (54 + (k)))
/* Replicated storage. A replica is silent, and no other host has used the primary's port for
 * HF_STALL_MS. */
#define HF_SAID_UNREACHED (UINT64_C(1) << 23)
/* Replicated storage. TCP is retransmitting to an awaited replica, and the other attached replicas
 * cannot meet the commit rule. */
#define HF_SAID_UNDELIVERED (UINT64_C(1) << 31)
/* Replicated storage. A replica is silent, and the primary's own port and disk have not passed a
 * test since then. Member 0 has no server, so this bit is free. */
#define HF_SAID_UNTESTED HF_SAID_ATTACHED(0)
/* It has diverged with commits that Holdfast did not control, so no promotion justifies a rewind.
 */
#define HF_SAID_UNMANAGED (HF_SAID_FORKED | HF_SAID_FOREIGN)
/* These four are about a replica, and reuse bits that describe only primaries. */
/* The other site has offered the primary role, and this leader has applied all its log. */
#define HF_SAID_HANDED_OVER HF_SAID_IN_FORCE
/* With HF_SAID_FORKED: the other site's promotions since the fork kept every acknowledged commit.
 */
#define HF_SAID_FORK_PROVED HF_SAID_DEFIED
/* Its start waits for something, and makes no progress. With HF_SAID_FORKED: it has ended, because
 * there is no space to set the data aside. */
#define HF_SAID_BLOCKED HF_SAID_NO_DUMP
/* With HF_SAID_DETACHED: it is still applying its relay log, and could yet meet a conflict. */
#define HF_SAID_APPLYING HF_SAID_UNDELIVERED
/* A replica cannot connect to the port of replica k. The core keeps this through an election. */
#define HF_SAID_CANNOT_REACH(k) HF_SAID_LAGS(k)
#define HF_SAID_CANNOT_REACH_ANY (HF_SAID_LAGS(0) * UINT8_MAX)
/* The following reuse bits of the survey, which ends before the first primary is chosen. */
/* With HF_SAID_DETACHED: its rows conflict with that log, so its promotion would skip changes. */
#define HF_SAID_CONFLICT HF_SAID_HOLDS_PRIMARY
/* The replica has already skipped changes, so it lacks commits that it has acknowledged. */
#define HF_SAID_SKIPPED (HF_SAID_CONFLICT | HF_SAID_NO_REPLAY)
/* Someone else is shutting the primary down, which acknowledges its waiting commits. */
#define HF_SAID_SHUTS_DOWN HF_SAID_HOLDS_REPLICA
/* A primary cannot connect to the port of any replica. */
#define HF_SAID_REACHES_NONE HF_SAID_HOLDS_NOTHING
/* A replica's own server has left a query of its node unanswered. */
#define HF_SAID_HANGS HF_SAID_HOLDS_NOTHING
/* Replicated storage. The primary refuses the session in which this replica would see a hung disk,
 * while the replica's own server and disk work. Member 0 has no server, so this bit is free. */
#define HF_SAID_SESSION_REFUSED HF_SAID_PROVED(0)
/* These four accompany a replica's HF_SAID_NO_REPLAY, and reuse bits that describe primaries. */
/* The cause is in its data, so a new copy would remove it. The other three need this one. */
#define HF_SAID_DRIFTED HF_SAID_NEAR(0)
/* A new copy does not fit beside its data. */
#define HF_SAID_NO_SPACE HF_SAID_NEAR(1)
/* Its disk still has the data that an earlier HF_DATA_SET_ASIDE has set aside. */
#define HF_SAID_RELAPSED HF_SAID_NEAR(2)
/* It cannot reconnect although the primary answers, so it acknowledges no commit. */
#define HF_SAID_CANNOT_RECEIVE HF_SAID_NEAR(3)
/* These three are about a replica too. */
/* With HF_SAID_PRIMARY_STALLED: no connection reaches the primary's port. The core keeps this
 * through an election. */
#define HF_SAID_PRIMARY_UNREACHED HF_SAID_NEAR(4)
/* With HF_SAID_DETACHED: it has given up damaged log, so it may have acknowledged more than its
 * position. */
#define HF_SAID_LOST_LOG HF_SAID_NEAR(5)
/* With HF_SAID_SESSION_REFUSED: no commit has arrived for HF_STALL_MS either. */
#define HF_SAID_NO_COMMITS HF_SAID_NEAR(6)
#define HF_SAID_OF_DRIFT                                                                           \
    (HF_SAID_DRIFTED | HF_SAID_NO_SPACE | HF_SAID_RELAPSED | HF_SAID_CANNOT_RECEIVE)
_Static_assert(HF_MEMBERS_MAX <= 8, "a set of members is one byte");

/* The daemon adds this to the observations of a replica whose replay is paused. */
#define HF_SAID_REPLAY_PAUSED (UINT64_C(1) << 62)
/* It adds this for a primary with commits that succeed without a replica. The core removes it. */
#define HF_SAID_UNPROTECTED HF_SAID_SOURCE_GONE
/* It adds this for a primary with logical failover slots, and for a replica that could serve them
 * all. A primary keeps it while its stream is renewed, so it is no sign of a current report. */
#define HF_SAID_HAS_SLOTS (UINT64_C(1) << 63)

/* The final log position of a primary that did not shut down cleanly. No replica reaches it. */
#define HF_POSITION_UNKNOWN UINT64_MAX

#endif
