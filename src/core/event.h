/*
 * event.h - what the core is told, and what it asks for.
 *
 * Events carry their time: now_ms (monotonic, for waiting) and wall_ms (wall clock, ms since 1970,
 * for people and for periods of hours). Pointers in an event are valid during the step only.
 */
#ifndef HF_CORE_EVENT_H
#define HF_CORE_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/limits.h"
#include "core/operation/operation.h"
#include "core/patch.h"
#include "core/reason.h"
#include "core/replication/group.h"
#include "core/spec.h"

/* A configuration of the ring, as corosync names it. */
struct hf_ring {
    uint32_t node;
    uint64_t seq;
};

enum hf_event_type {
    HF_EVENT_TICK,       /* time passed */
    HF_EVENT_GROUP_UP,   /* the group communication works */
    HF_EVENT_GROUP_DOWN, /* it was lost: no membership, no quorum */
    HF_EVENT_MEMBERSHIP,
    HF_EVENT_QUORUM,
    HF_EVENT_MESSAGE,
    HF_EVENT_STEP,      /* a driver step answered */
    HF_EVENT_EXITED,    /* an engine process ended */
    HF_EVENT_REQUEST,   /* an administrator's command, from this node's control socket */
    HF_EVENT_PERSISTED, /* everything up to persisted.mark is synced on this node's disk */
    HF_EVENT_MEASURED,  /* what this node has, or what an instance that runs here needs */
    HF_EVENT_WITNESS,   /* of the state on the witness disk */
    HF_EVENT_LACKS,     /* what an instance would need on this node, and is not there */
    HF_EVENT_PATIENCE,  /* how long this node may stand still with an instance (patience.h) */
    HF_EVENT_SHUTDOWN,  /* this node stops its replicas, and ends failsafe mode */
    HF_EVENT_TYPES
};

struct hf_event_membership {
    uint64_t members;      /* set of node slots in the group, this node included */
    uint64_t left_down;    /* gone with their computer or its network */
    uint64_t left_process; /* the daemon ended; the computer is still in the ring */
    struct hf_ring ring;
    bool settled; /* ring is the one these members are in */
};

struct hf_event_quorum {
    bool quorate;
    struct hf_ring ring;
    uint32_t votes, expected;
    uint64_t nodes; /* set of the computers in the ring, with a daemon or without */
};

struct hf_event_message {
    uint8_t node;
    const uint8_t *bytes;
    size_t length;
};

/* How a step ended, in the core's words; the daemon maps the drivers' status to it. */
enum hf_step_status {
    HF_STEP_OK,
    HF_STEP_TIMEOUT,
    HF_STEP_DISK_MISSING,
    HF_STEP_DISK_IO,
    HF_STEP_NO_RESERVATIONS,
    HF_STEP_NEWER,
    HF_STEP_FOREIGN,
    HF_STEP_KEY_LOST,
    HF_STEP_FS_WRONG,
    HF_STEP_FS_CORRUPT,
    HF_STEP_BUSY,
    HF_STEP_ADDRESS,
    HF_STEP_ENGINE_EXIT,
    HF_STEP_ENGINE_STUCK,
    HF_STEP_NO_ANSWER,
    HF_STEP_FAILED,
    HF_STEP_SLOW,         /* a stream: no answer, but what was asked makes progress */
    HF_STEP_DISK_FULL,    /* a stream: it lives and has no room to write */
    HF_STEP_READ_ONLY,    /* a stream: the file system refuses writes */
    HF_STEP_EXHAUSTED,    /* a stream: it lives, without connections or memory to spare */
    HF_STEP_CHECK_FAILED, /* a stream: an administrator's check says no */
    HF_STEP_OFF_ALREADY,  /* power off: it was, before anybody asked for it */
    HF_STEP_STILL_ON,     /* power off: the switch took the command, and it is on */
    HF_STEP_TAKEN,        /* another instance of this cluster has the disk */
    HF_STEP_FABRIC,       /* power off: the agent would shut a path instead; nothing was done */
    HF_STEP_UNWELL,       /* a stream: it reports an error of its own, which its level counts */
    HF_STEP_DATA_OLDER,   /* never from a driver: the mounted data has too low a stamp */
    HF_STEP_STATUSES
};

struct hf_event_step {
    uint64_t id;    /* of the action */
    uint8_t status; /* enum hf_step_status */
    bool more;      /* the step goes on and will answer again */
    uint32_t took_ms;
    union {
        uint32_t generation; /* HF_STEP_NEWER: found on the disk; inspect: in our key */
        uint32_t backlog_ms; /* copies: a replica needs this long to apply the log that it has */
    };
    union {                      /* what else the step was to find out; 0 = nothing */
        uint64_t found;          /* whichever it is: event logs keep one number */
        uint64_t preempted;      /* acquire: the key that was taken away */
        uint64_t companions_up;  /* inspect: whether some may run */
        uint64_t companions_bad; /* companions: the set of those that are down, and 8 bits further
                                    up of those that keep failing */
        uint64_t stamp;          /* mount: the lowest data stamp; stamp: the one written */
        uint64_t recovers;       /* probe: the server is in a crash recovery that makes progress */
        uint64_t place;          /* heartbeat: where it stands on the disk */
        uint64_t silent_ms; /* heartbeat watch: see enum hf_step; key watch: it rests so long */
    };
    union {
        uint64_t position;  /* copies: log applied by a replica; engine stop: the final position */
        uint64_t unstamped; /* mount: number of locations without a data stamp */
        uint64_t needs_restart; /* inspect: the server was started manually with other options */
    };
    bool mounted, address_up, engine_running, key_held; /* inspect */
    const char *text;                                   /* what the driver said, or NULL */
};

enum hf_verb {
    HF_VERB_NONE,
    HF_VERB_ONLINE,
    HF_VERB_OFFLINE,
    HF_VERB_MOVE, /* node = target or HF_NODE_NONE: the best other one */
    HF_VERB_DRAIN,
    HF_VERB_RESUME,
    HF_VERB_CONFIRM_FENCED,
    HF_VERB_JOIN,   /* text = name, address = public, address2 = private */
    HF_VERB_APPLY,  /* spec: nodes and instances as wanted; version it is based on; text = who asks,
                       address2 = the name of what is applied */
    HF_VERB_REMOVE, /* node: it leaves the cluster for good; text = who asks */
    HF_VERB_PATCH,  /* patch, words; text = who asks */
    HF_VERB_PROMOTE, /* instance; text = the loss that a person has accepted, "" = none */
    HF_VERB_DEMOTE,
    HF_VERB_RECOPY,
    HF_VERB_MAINTENANCE_ON, /* instance, or HF_INSTANCE_NONE for all */
    HF_VERB_MAINTENANCE_OFF,
    HF_VERB_RESTART,
    HF_VERB_FAILOVER,  /* instance = a synchronized replica, or a replicated instance; format 4 */
    HF_VERB_OPERATION, /* operation, words; instance = a job's member; text = who asks; format 4 */
    HF_VERB_HAND_OVER, /* demotes the primary, and the other site takes over; format 4 */
    HF_VERBS
};

static inline bool hf_verb_has_words(uint8_t verb)
{
    return verb == HF_VERB_PATCH || verb == HF_VERB_OPERATION;
}

struct hf_event_request {
    uint64_t id;  /* unique at this node; the reply carries it */
    uint8_t verb; /* enum hf_verb */
    bool force;   /* also without a majority of the configured nodes */
    uint16_t instance;
    uint8_t node;
    char text[HF_NAME_MAX];
    char address[HF_ADDRESS_MAX];
    char address2[HF_ADDRESS_MAX];
    uint64_t config_version; /* HF_VERB_APPLY */
    const struct hf_spec *spec;
    struct hf_patch_wish patch;
    struct hf_operation_wish operation;
    const char *words; /* NULL = none */
};

/* In the units of spec.h, by enum hf_resource; 0 = not known. */
struct hf_event_measured {
    uint16_t instance; /* HF_INSTANCE_NONE: this node */
    uint64_t amount[HF_RESOURCES];
};

#define HF_LACKS_DISK 1u     /* one of its disks */
#define HF_LACKS_SERVER 2u   /* the program of its server */
#define HF_LACKS_FREE 4u     /* a disk that nobody else uses there */
#define HF_LACKS_OTHER 8u    /* its user, its mount point, a file: a start would most likely fail */
#define HF_LACKS_KINDS 4u    /* these; then, of what runs there: */
#define HF_LACKS_RESTART 16u /* files with which it would start again; or nobody has looked */
#define HF_LACKS_REST 32u    /* of what runs nowhere: somebody there writes to its disks */
#define HF_LACKS_TRUST 64U   /* of a member: a certificate that clients accept, which another has */

struct hf_event_lacks {
    uint16_t instance;
    uint8_t what; /* set of HF_LACKS_* */
};

struct hf_event_patience {
    uint16_t instance, ms;
};

enum hf_news {
    HF_NEWS_FOUND,  /* bytes: the next message of the newest state that stands there */
    HF_NEWS_READ,   /* that was all; nothing, when none stands there */
    HF_NEWS_HOLDS,  /* what was to be written with this mark stands there */
    HF_NEWS_FAILED, /* it could not be written */
    HF_NEWS_KINDS
};

struct hf_event_witness {
    uint8_t news;  /* enum hf_news */
    uint64_t mark; /* READ, HOLDS: of the action */
    uint64_t term; /* READ: stands there as this node's, above all others */
    const uint8_t *bytes;
    size_t length;
};

struct hf_event {
    uint8_t type; /* enum hf_event_type */
    uint64_t now_ms;
    uint64_t wall_ms;
    int32_t utc_offset_s; /* local time is wall_ms and so much more */
    union {
        struct hf_event_membership membership;
        struct hf_event_quorum quorum;
        struct hf_event_message message;
        struct hf_event_step step;
        struct {
            uint16_t instance;
            uint32_t generation;
        } exited;
        struct hf_event_request request;
        struct {
            uint64_t mark; /* as the action said */
        } persisted;
        struct hf_event_measured measured;
        struct hf_event_witness witness;
        struct hf_event_lacks lacks;
        struct hf_event_patience patience;
    };
};

/* HF_STEP_SITE uses the general fields, which event logs keep. */
static inline void hf_site_view_put(const struct hf_site_view *view, struct hf_event_step *step)
{
    step->found = view->site.id;
    step->position = view->site.term;
    step->generation = (uint32_t)view->site.role << 8 | view->facts;
}

static inline struct hf_site_view hf_site_view_of(const struct hf_event_step *step)
{
    return (struct hf_site_view){{step->found, step->position, (uint8_t)(step->generation >> 8), 0},
                                 (uint8_t)step->generation};
}

enum hf_step {
    HF_STEP_INSPECT,
    HF_STEP_ACQUIRE,
    HF_STEP_RELEASE,
    HF_STEP_KEY_WATCH,
    HF_STEP_MOUNT,
    HF_STEP_UNMOUNT,
    HF_STEP_ADDRESS_UP,
    HF_STEP_ADDRESS_DOWN,
    HF_STEP_ANNOUNCE,
    HF_STEP_ENGINE_START,
    HF_STEP_ENGINE_STOP, /* checkpoint, fast, immediate, kill */
    HF_STEP_ENGINE_KILL, /* kill at once */
    HF_STEP_PROBE,
    HF_STEP_RESIZE,     /* a running engine takes its degraded profile, or gives it back */
    HF_STEP_DISK_CHECK, /* a stream: can it be written? */
    HF_STEP_NETWORK,    /* a stream, of no instance: has this node the public network? */
    HF_STEP_COMPANIONS, /* a stream: starts its companions, again and again, and says which are down
                         */
    HF_STEP_COMPANIONS_STOP,
    HF_STEP_HEARTBEAT,       /* a stream: writes a sign of life on the disk; OK: place */
    HF_STEP_HEARTBEAT_WATCH, /* a stream: reads another node's; NO_ANSWER: it is dead by all signs,
                                for silent_ms; SLOW with silent_ms: none is written for so long, and
                                the disk answers here all the time */
    HF_STEP_POWER_OFF,       /* of no instance; reason: node = whose power; generation = level */
    HF_STEP_POWER_ON,
    HF_STEP_COPIES,      /* a stream, of a member of a family: found = HF_SAID_* */
    HF_STEP_SOURCE_DISK, /* a stream, of a copy: does the primary's disk answer here? */
    HF_STEP_PROMOTE,     /* a copy that runs takes writes from now on */
    HF_STEP_STAMP,       /* advances the data stamp (stamp.h) */
    HF_STEP_SITE,        /* a stream: asks the other site (hf_site_view_of) */
    HF_STEP_PREPARE,     /* the slow work of a planned stop (preparation.h) */
    HF_STEPS
};

enum hf_action_type {
    HF_ACTION_MULTICAST, /* bytes: send to the group, us included, in agreed order */
    HF_ACTION_STEP,
    HF_ACTION_CANCEL,   /* of the step with this id; no further answer is wanted */
    HF_ACTION_REPLY,    /* to the administrator's command with this id */
    HF_ACTION_PERSIST,  /* bytes: append this decision to the journal; answer HF_EVENT_PERSISTED */
    HF_ACTION_SNAPSHOT, /* write the whole state (hf_core_snapshot) in place of the journal */
    HF_ACTION_HALT,     /* this node must not go on: reason; the daemon stops loudly */
    /* The state on the witness disk: when that votes for this ring, a term above place is written
     * there, then the newest state is read. Asked for again with the same id while it is wanted. */
    HF_ACTION_WITNESS_READ,
    HF_ACTION_WITNESS_WRITE, /* the whole state, as it is now, to the witness disk */
    HF_ACTION_TYPES
};

/*
 * Ordering rules the executor keeps and the simulator checks: actions of one step are carried out
 * in their order; a MOUNT is asked for only after the ACQUIRE of the same generation answered OK;
 * an ENGINE_START only after MOUNT and ADDRESS_UP of it did.
 */
struct hf_action {
    uint8_t type; /* enum hf_action_type */
    uint8_t step; /* enum hf_step */
    uint16_t instance;
    uint32_t generation;
    uint32_t deadline_ms; /* of the step; 0 = none (streams; an engine's recovery) */
    uint32_t interval_ms; /* of a stream */
    uint64_t id;   /* step, request; PERSIST, SNAPSHOT, WITNESS_WRITE: mark of what is written */
    bool ok;       /* REPLY: accepted */
    bool sync;     /* PERSIST: sync it at once, somebody waits; else within a second */
    bool degraded; /* ENGINE_START, RESIZE: with the settings of its degraded profile */
    bool kill;     /* UNMOUNT: as after a power cut, nothing more is to be written */
    bool path;     /* POWER_OFF, POWER_ON: it is known that this shuts or opens a path */
    uint8_t node;  /* HEARTBEAT_WATCH: whose */
    union {
        uint64_t place;  /* and where it stands */
        uint64_t stamp;  /* MOUNT: the expected data stamp, 0 = none; STAMP: the least to write */
        uint64_t renews; /* COPIES: the stream that this one continues and replaces; 0 = none */
    };
    struct hf_copy_step copy;
    struct hf_reason reason;
    uint32_t offset, length; /* bytes: in the arena of hf_actions */
};

#define HF_ACTIONS_MAX 4096u
#define HF_ARENA_MAX (8u * HF_MESSAGE_MAX)

struct hf_actions {
    uint32_t count;
    uint32_t used;
    uint64_t wake_ms; /* monotonic: step again at the latest then; UINT64_MAX = not needed */
    struct hf_action list[HF_ACTIONS_MAX];
    uint8_t arena[HF_ARENA_MAX];
};

#endif
