/* evidence.h - what is known about the servers of one instance, beside the cluster state. */
#ifndef HF_CORE_ASSESS_EVIDENCE_H
#define HF_CORE_ASSESS_EVIDENCE_H

#include "core/core.h"

struct hf_member_evidence {
    /* From the reports that the decisions use. */
    bool runs;     /* its node reports the server as online */
    bool seen;     /* its node has done so, and its daemon may only be restarting */
    bool detaches; /* it runs during a vacancy, and has not stopped receiving yet */
    bool old_rule; /* a primary has not reported under the current commit rule */
    bool backlog;  /* it needs long to apply the log that it has */
    bool rejoins; /* it has restarted while synchronized, and a switchover to it is still refused */
    uint64_t said; /* HF_SAID_*, under the current commit rule and primary */
    /* From the statistics and health checks, which the caller adds. */
    bool measured; /* its statistics are current */
    bool streams;
    bool blocked, advances; /* its start waits for something; it reports progress */
    bool catches_up;        /* it receives old log, and confirms no commit yet */
    bool unanswered;        /* a replica's new connections to the primary get no answer */
    bool faulty;            /* it cannot serve, because of its own server or disk */
    bool unusable;     /* clients cannot use it, although another server might fare no better */
    bool unpromotable; /* its data could not start as a primary */
    bool locked_out;   /* its server rejects Holdfast's login */
    bool apply_fails;
    bool port_silent; /* a primary's port has stopped answering another node */
    /* Set of the replicas that it cannot log in to. A primary without an attached replica includes
     * itself while no other host sends anything to its port. */
    uint8_t unreached;
    uint64_t position, received, heard_ms; /* as last reported; 0 = not known */
};

struct hf_evidence {
    struct hf_member_evidence of[HF_MEMBERS_MAX]; /* in the order of hf_copy_members */
    uint64_t voted_ago_ms; /* since the latest vote of an election; UINT64_MAX = none */
    uint64_t wall_ms;      /* now, by the clock of the decisions */
    uint8_t outranked;     /* set of a standby's members that would not lead next */
    uint8_t excused; /* set of silent replicas, while the primary does not pass its own test */
    bool paused;     /* the leader's node is silent, and its failover delay has not expired */
    bool outdated;   /* the caller sets this: its node was paused, and may have missed decisions */
    bool may_serve;  /* the leader may have been promoted, although the state lacks that record */
    bool futile;     /* a failover would not end the stall that the voters report */
    bool tiebreak;   /* this node may be about to earn the right to record decisions alone */
    bool recording;  /* too few nodes have written the group's latest decision so far */
    bool unrecorded; /* too few nodes can write the cluster state */
    uint64_t
        unheard; /* set of members' nodes that run without a daemon, and may have a newer state */
};

/* Sets the fields that come from the core, and leaves the others. wall_ms must be this node's time,
 * which it converts. i is any member. */
void hf_evidence_collect(const struct hf_core *core, uint16_t i, struct hf_evidence *evidence);

#endif
