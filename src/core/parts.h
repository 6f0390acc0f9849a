/*
 * parts.h - what a core remembers of one thing each: of an instance that runs here, of another
 * node's power, of a command under way. struct hf_core (inside.h) is made of these.
 */
#ifndef HF_CORE_PARTS_H
#define HF_CORE_PARTS_H

#include <string.h>

#include "core/event.h"
#include "core/message.h"
#include "core/state.h"

#define HF_QUEUE_MAX 64u /* commands delivered and not yet decided */

/* Steps of a start, in hf_local.done. */
#define HF_DONE_ACQUIRE 1u
#define HF_DONE_MOUNT 2u
#define HF_DONE_ADDRESS 4u
#define HF_DONE_ENGINE 8u
#define HF_DONE_ALL 15u

/* Keeps what a driver said, NULL = nothing, as far as there is room. What is behind it is 0: images
 * of a core are compared byte by byte. */
static inline void hf_keep_text(char to[HF_PATH_MAX], const char *text)
{
    size_t length = text ? strlen(text) : 0;
    if (length >= HF_PATH_MAX)
        length = HF_PATH_MAX - 1;
    memset(to, 0, HF_PATH_MAX);
    if (length)
        memcpy(to, text, length);
}

/* Driver steps under way for an instance: one that matters, and the address beside it. */
struct hf_lane {
    uint64_t id; /* 0 = nothing under way */
    uint8_t step;
    uint64_t since_ms;
};

/* What is wrong with something that does answer. */
struct hf_symptom {
    uint8_t status;    /* enum hf_step_status, HF_STEP_OK = nothing */
    uint64_t since_ms; /* without a break */
    char text[HF_PATH_MAX];
};

/* The watch over another owner's heartbeat: what it was begun for. */
struct hf_heir_watch {
    uint64_t id; /* 0 = none */
    uint8_t owner;
    uint32_t generation;
    uint64_t place, version;
    uint64_t beside; /* core->beside when it was begun */
    uint64_t retry_ms;
    uint64_t dead_ms;         /* it was found dead by all signs, last; 0 = not yet */
    uint64_t order, named_ms; /* the state names this node its heir, since */
    uint64_t yielded;         /* by which permission it holds nothing, as it was told */
};

/* What this node does about the power of a dead owner before that is decided (early_power.c). */
struct hf_shot {
    uint64_t id;      /* the agent runs; 0 = it does not */
    uint64_t seen_ms; /* the last sign of its death */
    uint64_t rest_ms; /* not again before then */
    uint32_t silent_ms;
    uint8_t level, status;
    bool again; /* an earlier one was stopped, or failed */
    bool done, report, gone;
};

/* What a node said of that. */
struct hf_cut {
    bool said;
    uint8_t node, status, level;
};

/* A takeover that was begun here before it was decided. */
struct hf_early {
    uint32_t generation;            /* 0 = none */
    uint32_t tried;                 /* the newest that was ever begun so: not again */
    uint8_t from;                   /* the owner that was found dead */
    uint64_t noticed_ms, online_ms; /* wall clock */
    uint32_t silent_ms;
    bool no_path; /* not dead: it lost its path to the disk */
};

/* What failsafe.c has done with the addresses of a running member. */
enum hf_member_addresses {
    HF_ADDRESSES_HELD,
    HF_ADDRESSES_WITHDRAWN,
    HF_ADDRESSES_UNKNOWN, /* an earlier daemon may have withdrawn them, or their restore has not
                             succeeded */
};

/* Of a member of a family (replication/local.c). */
struct hf_local_copy {
    uint8_t role, addressed; /* enum hf_copy_role: of its engine; by which it has its addresses */
    uint64_t said;
    uint64_t subject; /* what that is said of */
    uint64_t id, source_id, retry_ms;
    uint64_t source_ok_ms; /* the primary's disk answered */
    uint64_t forced_epoch; /* of the root: in it a person has done without a majority */
    uint64_t switchover;   /* turn_order of the switchover that position belongs to; 0 = none */
    uint64_t position;     /* see hf_report.copy_position */
    uint64_t proof_ms;     /* until then it was allowed to run without quorum (failsafe.c) */
    uint64_t waits_ms; /* until then it could not commit, and so was allowed to wait for quorum */
    uint64_t enforced; /* the order whose rule the server applies to every commit; 0 = none */
    uint64_t answered_ms; /* its primary last answered then; 0 = it still does, or never did */
    uint64_t began_ms;    /* its server's last start or promotion began then */
    uint64_t untested_ms; /* its driver has reported HF_SAID_UNTESTED since then; 0 = it does not */
    uint32_t backlog_ms;  /* see hf_report */
    bool source_fails, source_gone, former_back;
    bool archives;      /* its stop has reached the final position, and only archives log */
    uint8_t addresses;  /* enum hf_member_addresses */
    bool found_primary; /* it was adopted as the primary, and is not confirmed in that role yet */
    bool among_several; /* its stream began in a group with more than one replica */
    uint64_t statement; /* hf_site_statement, which that stream makes the server publish */
};

/* The stream that watches the other site (replication/local_site.c). */
struct hf_local_site {
    uint64_t id, subject, retry_ms;
    struct hf_site_view view;
    uint64_t view_ms;
    uint64_t yielded_term; /* with HF_SITE_YIELDS: the term of this site that is superseded */
};

/* Who has said that nothing of a leader that gives way serves there. */
struct hf_gave_way {
    uint64_t order, nodes;
    uint64_t position, position_ms; /* final log position (0 = none), and when it was reported */
    bool unverifiable;              /* an older daemon, or the engine, cannot report positions */
    bool waiting;
    uint64_t wait_key, wait_ms; /* what the coordinator waits for in this group, and since when */
    uint64_t contact_ms;        /* until then the member replicated without its node (failsafe.c) */
    uint64_t reported_ms;       /* its owner's last report arrived then */
    uint64_t voted_ms;          /* the same for the report that it has detached */
    uint64_t silent_ms;         /* its primary has reported it silent since then; 0 = it does not */
    uint64_t online_ms;         /* it has reported that it is online since then; 0 = it does not */
    uint64_t stalled_ms; /* it has reported its primary stalled since then; 0 = it does not */
    uint64_t applied_ms; /* it last reported a higher position then */
    bool reaches_none;   /* its latest report has HF_SAID_REACHES_NONE or HF_SAID_CANNOT_REACH */
};

/* The preparation of a planned stop (preparation.c). Times are monotonic, and 0 means never. */
struct hf_preparation {
    uint64_t asks_until_ms;  /* this node asks for it */
    uint64_t askers;         /* set of the nodes whose reports do */
    uint64_t interrupted_ms; /* the instance did not serve while it was asked for */
    uint64_t id, done_ms;    /* on the owner: the step that runs, and the end of the last one */
    bool advanced;           /* on the owner: see HF_REPORT_ADVANCES */
};

/* What this node has seen of an instance that has another site (other_site.c). */
struct hf_service {
    uint64_t served_ms; /* until then the instance served; UINT64_MAX = it does, 0 = unknown */
    uint64_t active_ms; /* the same, but a failover that is in progress counts too */
    uint64_t absent_ms; /* this node's last loss of quorum became an outage of the site then */
    bool chosen;        /* an administrator has promoted this site, which has not served since */
};

struct hf_local {
    uint8_t phase; /* enum hf_phase */
    uint32_t generation;
    uint32_t ordered;     /* generation of the assignment this daemon saw being made */
    uint64_t ordered_ms;  /* when it saw that */
    uint64_t added_epoch; /* in which this daemon saw the instance being added; 0 = it did not */
    uint32_t attempt;
    bool inspected;
    bool glimpsed;     /* before that: the kernel has said what is here, the disks have not yet */
    bool unseen;       /* not even that: all is taken to be here, until it is removed */
    uint64_t asked_ms; /* when it was first to be inspected; */
    uint64_t
        patient_ms; /* the same, but for the time that this node stood still, or looked at others */
    uint64_t turn_ms; /* when another's inspection last answered before this one; 0 = none */
    bool doubt;       /* the others know that it may be here, and are to hear when it is not */
    bool acquired, mounted, address_up, engine_up; /* what may be held: true when in doubt */
    bool address_before; /* it was up when it was last asked for: it was kept after a move */
    bool mount_late;     /* a mount was given up, and the kernel may still have come to its end */
    bool was_online;
    bool duty;      /* stopped for want of quorum */
    bool fenced;    /* our key is gone: kill, do not stop */
    bool unclean;   /* a removal failed; tried again at retry_ms */
    bool inherited; /* the last daemon left it, and it is of the owner's generation */
    bool kill;      /* the gentle stop failed or time is up */
    uint8_t done;   /* set of HF_DONE_*: what is surely there, in this generation */
    struct hf_lane main, side;
    uint64_t watch_id, probe_id, disk_id;

    uint32_t reinspection; /* HF_REPORT_SUPERVISED, HF_REPORT_NEEDS_RESTART or 0 */

    bool companions_up;                          /* some of its companions may run here */
    bool companions_known;                       /* their stream has said how they are */
    bool companions_asked;                       /* to stop, in this stop */
    uint8_t companions_down, companions_failing; /* sets, as their stream says */
    uint64_t companion_id, companion_retry_ms;
    uint64_t beat_id;          /* the stream that writes the heartbeat */
    uint64_t beat_retry_ms;    /* it ended by itself: not before then */
    uint64_t place;            /* of the heartbeat on the disks, 0 = none is written */
    bool no_path;              /* the disk has not answered this node for a while */
    uint16_t patience_ms;      /* as the daemon said last */
    struct hf_heir_watch heir; /* another node runs it, and this one is next */
    struct hf_early early;
    struct hf_local_copy copy;
    struct hf_local_site site;
    struct hf_local_stamp stamp;
    uint64_t resize_id;        /* the engine is being told its size */
    uint64_t resize_ms;        /* not before then, 0 = at once */
    uint64_t size_hash;        /* the state for which size is right, 0 = not known */
    uint32_t size, size_asked; /* hf_size_number that it was told, 0 = not known; is being told */
    uint64_t key_ok_ms, probe_ok_ms, write_ok_ms;
    uint32_t write_timeout_ms; /* for which the disk check was started */
    uint64_t slow_since_ms;    /* no answer since, but progress; 0 = it answers */
    uint64_t unanswered_ms;    /* no answer since, with or without progress; 0 = it answers */
    uint64_t recovers_ms;      /* the same, once a crash recovery has made progress */
    struct hf_symptom engine_sick, disk_sick;
    uint64_t watched_version; /* configuration that probe and disk check were begun with */
    uint64_t stop_by_ms;      /* the promise: stopped by then, 0 = none */
    uint64_t retry_ms;
    uint64_t handover_ms; /* keep the address until then, 0 = do not keep it */
    uint64_t announce_ms; /* next announcement, 0 = none */
    uint8_t announces;
    uint8_t status; /* enum hf_step_status of what failed */
    uint32_t found_generation;
    uint64_t key;
    uint64_t event_wall_ms;
    uint32_t timings[HF_TIMINGS];
    char text[HF_PATH_MAX];
    uint8_t lacks;      /* set of HF_LACKS_*: it could not run here now */
    bool report;        /* something to tell the coordinator */
    uint64_t report_ms; /* not before then, 0 = at once */
};

/* What this node does about the power of another one. */
struct hf_power_work {
    uint64_t order; /* of the attempt, as the state names it; 0 = none */
    uint64_t id;    /* of the step under way */
    uint64_t since_ms;
    uint64_t begun; /* the newest attempt whose agent was started to switch off */
    bool again;     /* it was started before in this attempt, and stopped: quorum was away */
    bool done, report;
    uint8_t status; /* enum hf_step_status */
    char text[HF_PATH_MAX];
};

/* A power-off is cancelled when the node rejoins, but the fence device may still carry it out. */
struct hf_late_off {
    uint64_t until_ms;   /* a loss of the node before this time may be that power-off */
    uint32_t timeout_ms; /* of the power-off in progress; 0 = none that a power-on follows */
};

/* How an attempt ended, as the node that made it told all. */
struct hf_power_said {
    uint64_t order;
    uint8_t node, status;
    char text[HF_PATH_MAX];
};

/* What was measured, in the units of spec.h. */
struct hf_measured {
    bool known;
    uint8_t node; /* who said so */
    uint64_t amount[HF_RESOURCES];
};

/* What a node says that it began before it was decided. */
struct hf_ahead {
    uint32_t generation; /* 0 = nothing */
    uint8_t node, phase;
    uint64_t noticed_ms;
    uint32_t silent_ms;
    bool no_path; /* of its owner: that is why */
};

struct hf_hello {
    bool heard;
    uint64_t incarnation, since_ms; /* this daemon first heard that incarnation then */
    uint64_t epoch, index, hash;
    uint64_t configured; /* set of voters its state knows */
    uint16_t speaks;     /* newest format; 0 = it has not said so since it came */
    uint16_t format;     /* in use in its state */
    bool watchdog;
    uint8_t watchdog_s;
    bool opens;   /* it can open its own path to the disks */
    bool running; /* it was in a regime since its daemon started */
    bool witness; /* it has read what stands on the witness disk */
    bool third;   /* by its state that disk holds the state beside two nodes */
    bool out;     /* it can take the witness out while a minority is down */
};

struct hf_away {
    bool away, down;
    uint64_t since_ms, wall_ms;
    uint32_t await_ms; /* it may only stand still: not lost for so long (await.c) */
};

/* A command that was delivered and waits for the coordinator. */
struct hf_queued {
    uint8_t origin;
    struct hf_head head;
    uint64_t since_ms;
};

/* A command of this node's administrator. */
struct hf_waiting {
    uint64_t id; /* 0 = free */
    bool force;
    unsigned needed; /* durable: nodes that must hold the decision on disk; else a majority must */
    bool durable;    /* also what changes nothing is answered when all that was decided is held */
    uint64_t index;  /* decided; waiting until durable up to here; 0 = not decided */
    struct hf_reason reason;
};

/* A specification that arrives in parts. */
struct hf_stage {
    bool active;
    uint8_t origin;
    uint64_t id;
    uint64_t config_version;
    bool broken;
    uint16_t instance_end; /* above it spec is empty */
    struct hf_spec spec;
};

/* Our own specification on its way out. */
struct hf_outgoing {
    bool active;
    uint64_t id;
    uint32_t cursor; /* next entity to look at */
    bool in_flight;
    struct hf_head request;
    struct hf_spec spec;
};

/* What this node knows of the witness disk, and does about it (witness_state.c). */
struct hf_witness_part {
    bool known;              /* it was read in this ring, with these members */
    bool taking, unreadable; /* of what is being read */
    uint64_t term;           /* of this node, when it was read */
    uint64_t asked;          /* names the reading that is wanted; 0 = none since the last change */
    uint64_t asked_ms;       /* when it was asked for last */
    uint64_t written;        /* mark of what this node wrote last */
    uint64_t writing_ms;     /* it writes since, 0 = it does not */
    uint64_t next_ms;        /* not before then */
    uint64_t failing_ms;     /* no write succeeded since, 0 = the last one did */
    uint64_t acked;          /* it has everything up to here, as its writer told all */
};

#endif
