/*
 * state.h - the replicated state, and the operations that change it.
 *
 * Every member applies the same decisions in the same order, so every member holds the same
 * hf_state (invariant I3). A decision is a list of hf_change made by the coordinator;
 * hf_state_apply is the only function that changes an hf_state, and it is deterministic: all
 * inputs, the time included, are in the decision. A hash over all entities is kept up to date and
 * compared.
 */
#ifndef HF_CORE_STATE_H
#define HF_CORE_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/format.h"
#include "core/lifecycle.h"
#include "core/operation/operation.h"
#include "core/patch.h"
#include "core/reason.h"
#include "core/replication/group.h"
#include "core/spec.h"
#include "core/stamp.h"
#include "core/versions.h"

enum hf_goal { HF_GOAL_RUN, HF_GOAL_STOP };

/* Steps of a takeover whose durations are kept, in their order. */
enum hf_timing {
    HF_TIMING_ACQUIRE, /* reservation taken: the fence */
    HF_TIMING_MOUNT,
    HF_TIMING_ADDRESS,
    HF_TIMING_ENGINE, /* process started until it accepts clients: recovery */
    HF_TIMING_STOP,   /* a planned stop on the node it came from */
    HF_TIMING_TOTAL,  /* from the decision until online */
    HF_TIMINGS
};

/* The last change of owner, for `why` and history. Times are wall clock, ms since 1970. */
struct hf_takeover {
    struct hf_reason cause;  /* why it left where it was */
    struct hf_reason choice; /* why this node */
    uint8_t from;            /* node it left, or HF_NODE_NONE */
    uint8_t to;
    uint64_t noticed_ms; /* when the coordinator noticed the cause */
    uint64_t decided_ms;
    uint64_t online_ms; /* 0 = not yet */
    uint32_t timings[HF_TIMINGS];
    uint64_t preempted_key; /* the reservation key that was taken away, 0 = none was held */
    uint8_t rejection_count;
    struct hf_rejection rejections[HF_REJECTIONS_MAX];
};

struct hf_instance_state {
    uint32_t generation;     /* the fencing token; only grows */
    uint8_t owner;           /* node slot or HF_NODE_NONE */
    uint8_t goal;            /* enum hf_goal: what the owner is to do */
    bool wanted;             /* the administrator wants it online */
    uint8_t phase;           /* enum hf_phase as last reported and decided */
    uint8_t target;          /* where a move goes, or HF_NODE_NONE */
    uint8_t last_owner;      /* who ran it last, or HF_NODE_NONE */
    uint32_t attempt;        /* counts restarts in place of this generation */
    uint64_t excluded;       /* nodes where it failed; cleared when it is online or on request */
    uint64_t since_ms;       /* wall clock: in this phase since */
    uint64_t retry_ms;       /* wall clock: a failed or stranded one is tried again then; 0 = no */
    struct hf_reason reason; /* why it is in this phase */
    uint8_t restart_count;
    uint64_t restarts[HF_RESTARTS_KEPT]; /* wall clock of the latest restarts in place */
    uint8_t failover_count;
    uint64_t failovers[HF_FAILOVERS_KEPT]; /* wall clock of the latest failovers it caused */
    struct hf_takeover takeover;
    char detail[HF_PATH_MAX];        /* what the driver said of the last failure, "" = nothing */
    uint32_t owners_had;             /* how often it got an owner; only in HF_FORMAT_PLANNED */
    uint64_t measured[HF_RESOURCES]; /* what it needs, where nothing is stated; 0 = not known */
    uint8_t companions_down;         /* set of its companions that do not run where it is */
    uint8_t heir;   /* may take it over before that is decided, or HF_NODE_NONE (early_power.c) */
    bool heir_over; /* no more; but it has yet to say that it holds nothing of it */
    uint64_t heir_order;    /* names the permission: index of the decision that gave it */
    uint8_t patch_home;     /* where a patch run brings it back to: the node + 1, 0 = nowhere */
    uint16_t patch_outages; /* in the newest patch run */
    uint32_t patch_outage_ms, patch_longest_ms;
    struct hf_copy_state copy; /* since format 2 */
    struct hf_stamp_state stamp;
    uint8_t maintenance; /* enum hf_maintenance; since format 3 */
    struct hf_part part; /* in an operation; since format 4 */
};

enum hf_maintenance {
    HF_MAINTENANCE_OFF,
    HF_MAINTENANCE_ON,
    HF_MAINTENANCE_CLUSTER, /* on, by a command for the whole cluster */
    HF_MAINTENANCE_ENDING,  /* the owner is checking the server */
    HF_MAINTENANCE_MODES
};

struct hf_node_state {
    bool up; /* in the regime: a member with the same state */
    bool drained;
    bool quarantined;
    bool fenced;             /* it can no longer write: a person said so, or a power switch did */
    bool watchdog;           /* said that a watchdog guards it */
    uint64_t joined_epoch;   /* regime in which it became a member: seniority */
    uint64_t since_ms;       /* up, or down, since */
    struct hf_reason reason; /* why it is up or down; number: see hf_watchdog_ms */
    uint8_t failure_count;
    uint64_t failures[HF_RESTARTS_KEPT];
    uint16_t speaks; /* the newest format that its daemon speaks, as it said when it came up */
    uint64_t measured[HF_RESOURCES]; /* what it has, where nothing is stated; 0 = not known */
    uint8_t power;                   /* enum hf_power */
    uint8_t power_level;             /* the level whose agent is tried, and more: core/path.h */
    uint8_t power_by;                /* the node that runs the agent, or HF_NODE_NONE */
    uint64_t power_order;         /* names the attempt: index of the decision that asked for it */
    uint64_t power_tried;         /* set of the nodes on which this agent failed */
    uint64_t power_retry_ms;      /* wall clock: all failed, tried again then; 0 = they did not */
    char power_text[HF_PATH_MAX]; /* what the agent said of the last failure, "" = nothing */
};

/* What is done about the power of a node that is lost, or was. */
enum hf_power {
    HF_POWER_LEFT,
    HF_POWER_OFF, /* it is switched off, and seen to be */
    HF_POWER_ON,  /* it was, and is switched on again */
    HF_POWERS
};

enum hf_change_type {
    HF_CHANGE_NONE,
    HF_CHANGE_REGIME,   /* number = set of members; node = coordinator; key = epoch */
    HF_CHANGE_CLUSTER,  /* text = cluster name: the first thing a new cluster decides */
    HF_CHANGE_NODE_ADD, /* node, text = name, address, address2 */
    HF_CHANGE_NODE_UP,  /* node; flags: watchdog; number = newest format it speaks, 0 = the first */
    HF_CHANGE_NODE_LOST,
    HF_CHANGE_NODE_FLAGS,  /* flags: drained, quarantined, fenced, watchdog as given */
    HF_CHANGE_ASSIGN,      /* instance, node = new owner, generation */
    HF_CHANGE_GOAL_STOP,   /* instance: the owner is to stop it; node = target or none */
    HF_CHANGE_CLEARED,     /* instance: nothing of it runs, no owner */
    HF_CHANGE_PHASE,       /* instance, generation, phase, timings, key */
    HF_CHANGE_RESTART,     /* instance: start the engine again in place */
    HF_CHANGE_EXCLUDE,     /* instance, node: it failed there */
    HF_CHANGE_WANTED,      /* instance: flags = online */
    HF_CHANGE_CONFIG,      /* node, number = transaction: the staged specification takes effect */
    HF_CHANGE_REFUSED,     /* a command was refused: reason */
    HF_CHANGE_NOTED,       /* a command was accepted and changed nothing: reason */
    HF_CHANGE_FORMAT,      /* number = the format in use from now on */
    HF_CHANGE_MEASURED,    /* instance, or HF_INSTANCE_NONE and node; measured */
    HF_CHANGE_COMPANION,   /* instance, generation, number = the set of those that are down now */
    HF_CHANGE_POWER,       /* node; phase = enum hf_power; generation = level; number = who does it;
                              key = who failed; noticed_ms = when again; flags: fenced; text */
    HF_CHANGE_HEIR,        /* instance; flags on: node is its heir, or nobody; off: no more */
    HF_CHANGE_NODE_REMOVE, /* node; text = who asked */
    HF_CHANGE_FORCE, /* node; number = the lost nodes; generation = mark; text = who: force.h */
    HF_CHANGE_PATCH, /* key = enum hf_patch_op, which says what else */
    HF_CHANGE_COPY,  /* instance; phase = enum hf_copy_change */
    HF_CHANGE_STAMP, /* instance, generation; number = its data stamp; since format 3 */
    /* phase = ON or ENDING for a group or the cluster, OFF for one instance; since format 3 */
    HF_CHANGE_MAINTENANCE,
    HF_CHANGE_OPERATION, /* key = enum hf_operation_change; since format 4 */
    HF_CHANGE_TYPES
};

#define HF_FLAG_ON 1u /* HF_CHANGE_WANTED: online; HF_CHANGE_POWER: the node is up */
#define HF_FLAG_DRAINED 2u
#define HF_FLAG_QUARANTINED 4u
#define HF_FLAG_FENCED 8u
#define HF_FLAG_WATCHDOG 16u
#define HF_FLAG_FAILOVER 32u /* HF_CHANGE_ASSIGN: counts as a failover the instance caused */
#define HF_FLAG_REPEATED 64u /* HF_CHANGE_ASSIGN: same takeover, new generation */

struct hf_change {
    uint8_t type; /* enum hf_change_type */
    uint16_t instance;
    uint8_t node;
    uint8_t phase;
    uint32_t flags;
    uint32_t generation;
    uint64_t number;
    uint64_t noticed_ms;
    struct hf_reason reason; /* why */
    struct hf_reason choice; /* HF_CHANGE_ASSIGN: why this node */
    uint32_t timings[HF_TIMINGS];
    uint64_t key;
    uint64_t measured[HF_RESOURCES];
    uint8_t rejection_count;
    struct hf_rejection rejections[HF_REJECTIONS_MAX];
    uint8_t origin;   /* node whose administrator asked, or HF_NODE_NONE */
    uint64_t request; /* the command's id there */
    char text[HF_PATH_MAX];
    char address[HF_ADDRESS_MAX];
    char address2[HF_ADDRESS_MAX];
};

/* One line of history: an operation as it was applied. */
struct hf_history_record {
    uint64_t index; /* of the decision */
    uint64_t wall_ms;
    uint8_t type; /* enum hf_change_type */
    uint16_t instance;
    uint8_t node;
    uint8_t node2; /* ASSIGN: the node it left */
    uint8_t phase;
    uint32_t generation;
    uint64_t number; /* PHASE online: outage of the takeover in ms, noticed until online */
    struct hf_reason reason;
    struct hf_reason choice;
    uint32_t timings[HF_TIMINGS]; /* PHASE online: what the takeover took */
    /* Since format 5, the settings that an outage's length depends on. detection_ms is 0 before. */
    uint32_t detection_ms;
    uint8_t required;
};

/* About 5 MiB, most of it never touched. */
struct hf_state {
    uint64_t epoch;          /* of the regime; decide.c says what it is made of */
    uint64_t index;          /* decisions applied so far */
    uint64_t config_version; /* raised by each HF_CHANGE_CONFIG, _CLUSTER and _NODE_ADD */
    uint64_t nodes_version;  /* raised when the list of nodes, the token or the witness changes */
    uint64_t members;        /* set of nodes of the regime */
    uint64_t witness;        /* names the use of the witness disk: another one whenever it is set */
    uint64_t identity;       /* tells clusters apart: the time at which format 4 came into use */
    uint8_t coordinator;
    uint16_t format; /* in use: what newer fields there are is empty (format.h) */
    uint16_t
        forced; /* the mark of the last forced quorum (base/mark.h), 0 = none; since format 2 */
    uint64_t wall_ms;       /* time of the newest decision */
    uint64_t hash;          /* over all entities */
    uint64_t history_count; /* records ever written; the newest is at (count - 1) % max */
    uint16_t instance_end;  /* from here on no slot was ever used: loops of every step end here */
    uint8_t node_end;
    struct hf_patch_run patch;
    struct hf_operation operations[HF_OPERATIONS_MAX];
    struct hf_spec spec;
    struct hf_node_state nodes[HF_NODES_MAX];
    struct hf_instance_state instances[HF_INSTANCES_MAX];
    struct hf_history_record history[HF_HISTORY_MAX];
    struct hf_versions versions; /* earlier ones of spec; not in the hash */
};

/* The record at that age, where 0 is the newest; NULL if history no longer has it. */
static inline const struct hf_history_record *hf_history_at(const struct hf_state *state,
                                                            uint64_t age)
{
    return age < state->history_count && age < HF_HISTORY_MAX
               ? &state->history[(state->history_count - 1 - age) % HF_HISTORY_MAX]
               : NULL;
}

const char *hf_change_word(enum hf_change_type type);

/* The empty state. */
void hf_state_init(struct hf_state *state);
void hf_node_state_init(struct hf_node_state *node);
/* Prepares a slot for another instance. The caller updates the hash. */
void hf_instance_state_clear(struct hf_state *state, uint16_t instance);

/* The same without touching unused slots. Unless *made, the state must be zeroed. Sets *made. */
void hf_state_empty(struct hf_state *state, bool *made);

/* Applies one operation; wall_ms is the decision's time. Returns false when the operation has no
 * meaning in this state (it is then ignored by every member alike). staged is the specification
 * that HF_CHANGE_CONFIG switches to; may be NULL otherwise. */
bool hf_state_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms,
                    const struct hf_spec *staged);

/* remove.c: HF_CHANGE_NODE_REMOVE. Whether no instance needs the node; takes it out of all that is
 * specified, and notes what it replaces (versions.h). */
bool hf_node_removable(const struct hf_state *state, uint8_t node);
void hf_node_forget(struct hf_state *state, uint8_t node);
/* Where a node of that name goes: where it was before, else where none was; beside a witness
 * disk rather where none was. HF_NODE_NONE = full. */
uint8_t hf_node_free_slot(const struct hf_state *state, const char *name);

/* measured.c: HF_CHANGE_MEASURED. */
bool hf_measured_apply(struct hf_state *state, const struct hf_change *change);

/* Into history, as it is applied. number: what people ask for, see hf_history_record. */
void hf_state_remember(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms,
                       uint8_t node2, uint64_t number);

/* state_instance.c: a change of one instance, between taking its old hash out and putting the new
 * one in. */
bool hf_instance_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);

/* state_takeover.c */
void hf_takeover_start(struct hf_takeover *takeover, const struct hf_change *change, uint8_t from,
                       uint64_t wall_ms);
void hf_takeover_timings(struct hf_takeover *takeover, const struct hf_change *change);
/* It had begun before it was decided (early.c): its owner's own times count. */
void hf_takeover_early(struct hf_takeover *takeover, const struct hf_change *change);
/* It ended; returns its outage, which is what people ask for. */
uint64_t hf_takeover_online(struct hf_instance_state *instance, uint64_t wall_ms);

/* state_power.c: HF_CHANGE_POWER, and whether it belongs into history. */
bool hf_power_apply(struct hf_state *state, const struct hf_change *change, bool *ret_news);
/* Nothing is done about its power any more. */
void hf_power_left(struct hf_node_state *node);

/* So long the watchdog of a node may take to reset it; 0 = none guards it. One that cannot do short
 * times has its shortest, in seconds, in the number of the node's reason. */
uint32_t hf_watchdog_ms(const struct hf_state *state, uint8_t node);

/* state_heir.c: HF_CHANGE_HEIR. */
bool hf_heir_apply(struct hf_state *state, const struct hf_change *change);
/* Its heir may not begin any more, and has to say that it did not. */
void hf_heir_ends(struct hf_instance_state *instance);

/* Notes that a slot is in use: to be called by whoever writes its specification. */
void hf_state_used(struct hf_state *state, uint16_t instance);
void hf_state_node_used(struct hf_state *state, uint8_t node);

/* to: an initialised state. Copies what is in use of from, and nothing else. */
void hf_state_copy(struct hf_state *to, const struct hf_state *from);

/* Set of the nodes whose votes count: those that were members once. corosync.conf gives the others
 * no vote (daemon/modules/corosync), so every majority is one of these. Before the first of them:
 * all nodes that are configured. */
uint64_t hf_state_voters(const struct hf_state *state);
/* Whether a witness has a vote: a disk or a host is stated, and there is more than one node. */
bool hf_state_has_witness(const struct hf_state *state);
/* The same, and it is a disk: that one holds the state as well. A host has nothing but a vote. */
bool hf_state_has_witness_disk(const struct hf_state *state);
/* Whether it holds the state, as one of three with two nodes: they must have a place on it. */
#define HF_WITNESS_HOLDERS 8u
bool hf_state_on_witness(const struct hf_state *state);
/* Before a configuration is switched to: another disk, or none, is another use. */
void hf_state_witness_set(struct hf_state *state, const struct hf_cluster_spec *to,
                          uint64_t wall_ms);

/* Recomputes the hash from scratch; equals state->hash at all times. */
uint64_t hf_state_hash(const struct hf_state *state);

/* Members that have the newest state, in order of seniority, choose the coordinator by this. */
uint8_t hf_state_senior(const struct hf_state *state, uint64_t members);

#endif
