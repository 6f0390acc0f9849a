/*
 * operation.h - long operations in the replicated state, since format 4. README.md explains them.
 *
 * An operation is a position in the table of steps for its kind (kinds.c). Each instance records
 * the operation that it belongs to and its part in it.
 */
#ifndef HF_CORE_OPERATION_OPERATION_H
#define HF_CORE_OPERATION_OPERATION_H

#include <stdbool.h>
#include <stdint.h>

#include "core/limits.h"
#include "core/reason.h"

#define HF_OPERATION_INSTANCES_MAX 96U /* a decision has one change for each */
#define HF_OPERATION_ARGUMENTS_MAX 512U
#define HF_OPERATION_DETAIL_MAX 763U
#define HF_OPERATION_WAIT_MS 60000U /* for a server that is neither running nor making progress */

enum hf_operation_kind {
    HF_OPERATION_NONE,
    HF_OPERATION_BACKUP,
    HF_OPERATION_RESTART,
    HF_OPERATION_RESTORE,
    HF_OPERATION_UPGRADE,
    HF_OPERATION_ROLLBACK,
    HF_OPERATION_CREATE,
    HF_OPERATION_ADOPT,
    HF_OPERATION_KINDS
};

enum hf_operation_state {
    HF_OPERATION_RUNNING,
    HF_OPERATION_UNDOING,
    HF_OPERATION_DONE,
    HF_OPERATION_UNDONE,
    HF_OPERATION_FAILED, /* after its point of no return, or with nothing to undo */
    HF_OPERATION_STATES
};

/* Options. They select steps, and come from the command or from the result of a job. */
#define HF_WITH_STOP_FIRST 1U      /* nothing is built while the instance serves */
#define HF_WITH_KEEPER 2U          /* one replica keeps its data as the way back */
#define HF_WITH_REQUIRED_LIFTED 4U /* commits do not wait for replicas that are being rebuilt */
#define HF_WITH_REPLICAS_FIRST 8U  /* restart: before the primary */
#define HF_WITH_REPLICAS_LAST 16U
#define HF_WITH_REVERT 64U                /* the new data did not start; since format 5 */
#define HF_WITH_SERVERS_SHIFT 8U          /* restart: the set of members, above the options */
#define HF_WITH_PARTIAL_REVERT (1U << 16) /* other instances stay on the new data */
/* In the result of a primary's job `replace`: its previous data is kept, and lacks no commit. */
#define HF_WITH_PREVIOUS_COMPLETE (1U << 17)

struct hf_operation {
    uint32_t id;
    uint8_t kind, state, step;
    uint8_t node;      /* runs the jobs that belong to no member */
    uint16_t instance; /* the one that the command named first, or HF_INSTANCE_NONE */
    uint32_t options;
    uint32_t skipped;            /* set of the optional steps that failed */
    bool done;                   /* the node's job of this step has succeeded */
    bool seen;                   /* a command has reported the result */
    uint64_t order;              /* index of the decision that began the step */
    uint64_t begun_ms, since_ms; /* wall clock: of the operation, and of its step or its end */
    struct hf_reason reason;     /* why it did not finish */
    char who[HF_NAME_MAX];
    char arguments[HF_OPERATION_ARGUMENTS_MAX]; /* JSON for the jobs; opaque to the core */
    char detail[HF_OPERATION_DETAIL_MAX];       /* the error of the job that failed */
};

/* A member's part in replacing the data. Steps name sets of these. */
enum hf_part_role {
    HF_PART_NONE,
    HF_PART_SOURCE = 1,  /* builds the new data */
    HF_PART_REPLICA = 2, /* receives it */
    HF_PART_KEEPER = 4,  /* keeps the old data */
};

#define HF_PART_HELD 1U      /* its disks stay mounted, and its server is stopped */
#define HF_PART_DONE 2U      /* its job of this step has succeeded */
#define HF_PART_CLEANS 4U    /* the cleanup job is due, even after the operation has ended */
#define HF_PART_KEEPS 8U     /* format 4 only: release 0.3.0 keeps the previous data */
#define HF_PART_OFFLINE 16U  /* it was offline, and is again after an undo */
#define HF_PART_FROZEN 32U   /* root: no replication decision is made for the group */
#define HF_PART_OUTDATED 64U /* it has the previous data, and is rebuilt after its cleanup */

/* What the cluster knows about the data that a member had when the last replacement began. */
enum hf_previous {
    HF_PREVIOUS_UNPROVED,  /* it may have commits that exist nowhere else */
    HF_PREVIOUS_FOLLOWED,  /* it was replicating from the serving primary */
    HF_PREVIOUS_CONTAINED, /* it was, and that primary's data is HF_PREVIOUS_COMPLETE */
    HF_PREVIOUS_SERVED,    /* it was the serving primary's */
    HF_PREVIOUS_COMPLETE,  /* it was, and has been kept intact */
    HF_PREVIOUS_KINDS
};

struct hf_part {
    uint8_t operation; /* slot + 1; 0 = none */
    uint8_t role, flags;
    uint8_t previous; /* enum hf_previous; it outlasts the operation. Since format 5. */
    uint32_t term;    /* root: the group's term at the start */
};

enum hf_operation_action {
    HF_DO_NODE_JOB,   /* on the operation's node */
    HF_DO_MEMBER_JOB, /* on the owners of the members with these roles */
    HF_DO_LEADER_JOB, /* on the owner of the current primary */
    HF_DO_HOLD,       /* stops the servers with these roles; HF_PART_NONE = all */
    HF_DO_REPLACE,    /* a member job, and then the switch to the new data */
    HF_DO_START,      /* ends the holds, and waits for a primary */
    HF_DO_REBUILD,    /* waits for the replicas that did not receive the new data */
};

#define HF_TRAIT_COMMITS 1U  /* the point of no return: the operation is not undone from here on */
#define HF_TRAIT_OPTIONAL 2U /* a failure is only reported */
#define HF_TRAIT_SERVES 4U   /* the source's job runs until the other members have finished */

struct hf_operation_step {
    const char *name; /* also of its job; NULL ends a table */
    const char *text;
    uint8_t action, roles, traits;
    uint8_t only, unless; /* options that select or omit the step */
};

struct hf_operation_type {
    const char *word;
    const struct hf_operation_step *steps;
    bool replaces; /* the data, so that conflicting commands are refused */
    bool local;    /* its jobs need the node on which it was started, and can be undone there */
};

/* The key of HF_CHANGE_OPERATION, whose generation is the slot. Up to SEEN they can be requested.
 */
enum hf_operation_change {
    HF_OPERATION_START,      /* phase = kind; number = options; instance; node; text = who */
    HF_OPERATION_ABORT,      /* a request only */
    HF_OPERATION_SUCCEEDED,  /* instance, or none for the node's job; number = further options */
    HF_OPERATION_JOB_FAILED, /* a request only */
    HF_OPERATION_CLEANED,    /* instance */
    HF_OPERATION_SEEN,
    HF_OPERATION_ARGUMENTS, /* text, at the offset in number */
    HF_OPERATION_DETAIL,    /* likewise */
    /* instance; number = sets of the source, the replicas, the keeper, the members that replicate
     * and the serving primary */
    HF_OPERATION_JOIN,
    HF_OPERATION_STEP, /* number; flags on: the previous step failed */
    HF_OPERATION_NODE,
    HF_OPERATION_HOLD,
    HF_OPERATION_DROP,   /* instance: it takes no further part */
    HF_OPERATION_SWITCH, /* instance = the primary; number = the set with the new data */
    HF_OPERATION_RELEASE,
    HF_OPERATION_CLEAN, /* instance */
    HF_OPERATION_UNDO,
    HF_OPERATION_END,    /* number = state */
    HF_OPERATION_ANSWER, /* to the request that caused the changes before it */
    /* Since format 5. */
    HF_OPERATION_LEAVE,  /* instance: its group stays on the new data; flags on: it serves */
    HF_OPERATION_REVERT, /* the remaining groups return to their previous data */
    HF_OPERATION_CHANGES
};

/* A request of HF_VERB_OPERATION. Its words are the arguments, or the error of a job. */
struct hf_operation_wish {
    uint8_t what; /* enum hf_operation_change */
    uint8_t kind;
    uint32_t id, options;
    uint64_t order; /* of the step that a job belongs to */
    uint8_t count;
    uint16_t instances[HF_OPERATION_INSTANCES_MAX];
};

#define HF_JOB_CLEANUP "cleanup"
#define HF_JOB_UNDO "undo"

static inline bool hf_part_has_served(const struct hf_part *part)
{
    return part->previous >= HF_PREVIOUS_SERVED;
}

static inline bool hf_operation_reverts(const struct hf_operation *operation)
{
    return operation->options & HF_WITH_REVERT;
}

struct hf_job {
    const char *name;
    const struct hf_operation *operation; /* NULL for a cleanup */
    uint64_t order;
    bool serves; /* it reports no result, and is cancelled when its step ends */
};

struct hf_change;
struct hf_core;
struct hf_spec;
struct hf_state;

/* kinds.c */
extern const struct hf_operation_type hf_operation_types[HF_OPERATION_KINDS];
const char *hf_operation_state_word(uint8_t state);
const struct hf_operation_step *hf_operation_step(const struct hf_operation *operation);
/* The first step from `step` on that the options select, or the index of the table's end. */
uint8_t hf_operation_next(const struct hf_operation *operation, uint8_t step);
bool hf_operation_is_open(const struct hf_operation *operation);
bool hf_operation_is_committed(const struct hf_operation *operation);
bool hf_operation_valid(const struct hf_operation *operation);
const struct hf_operation *hf_operation_find(const struct hf_state *state, uint32_t id);
const struct hf_operation *hf_operation_of(const struct hf_state *state, uint16_t instance);
/* The operation that is replacing the instance's data and has not started the new data, or NULL. */
const struct hf_operation *hf_operation_locking(const struct hf_state *state, uint16_t instance);
bool hf_is_held(const struct hf_state *state, uint16_t instance);
/* The member of the instance's group that has this role, or HF_INSTANCE_NONE. */
uint16_t hf_operation_member(const struct hf_state *state, uint16_t instance, uint8_t role);

/* Identifies what a cleanup job has to do, so that an outdated result is ignored. */
uint64_t hf_cleanup_order(const struct hf_state *state, uint16_t instance);

/* apply.c */
bool hf_operation_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);
/* Ends all operations after a forced quorum. The caller updates the hash. */
void hf_operations_forced(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);

/* request.c: refuses a configuration that changes the members of an operation's instance. */
struct hf_reason hf_operations_check_config(const struct hf_state *state, const struct hf_spec *to);

/* local.c: whether a job is to run on this node now, for a member or for the operation in a slot.
 * It must be cancelled as soon as that is no longer so. */
bool hf_core_member_job(const struct hf_core *core, uint16_t instance, struct hf_job *ret);
bool hf_core_node_job(const struct hf_core *core, unsigned slot, struct hf_job *ret);

#endif
