/*
 * operations.h - runs long operations in a world of replicated.h, or on one shared disk.
 *
 * operation_jobs.c stands in for each daemon's job runner and checks what the jobs find.
 * operations.c strikes each kind of operation at each of its decisions.
 * operation_data.c prepares the conditions under which a restore could lose rows.
 */
#ifndef HF_SIM_OPERATIONS_H
#define HF_SIM_OPERATIONS_H

#include "replicated.h"

struct sim_job {
    const char *name; /* NULL = none */
    uint64_t order, incarnation;
    uint64_t ends_us, expires_us, reported_us;
    bool finished, failed;
};

/* What the jobs keep on a member's disk. */
struct sim_staging {
    struct sim_log log;
    struct sim_member previous; /* as it was before the installation */
    unsigned aside;             /* its place in family->aside, plus one */
    bool staged, installed, reverted;
    bool parked;   /* the previous data waits for the cleanup's verdict */
    bool complete; /* the result of the primary's installation */
};

/* The state of the data when an operation begins. */
enum sim_condition {
    SIM_HEALTHY,
    SIM_REPLICA_AHEAD,   /* the primary's data is lost; only an absent replica has the last rows */
    SIM_PRIMARY_EMPTIED, /* while it ran, so that this shows only after its stop */
    SIM_REBUILDING,      /* an administrator has just started the rebuild of a replica */
    SIM_CONDITIONS
};

struct sim_operation {
    uint8_t kind;
    uint64_t last_request;
    struct sim_job job[SIM_NODES][HF_MEMBERS_MAX + 1]; /* the last one is the node's */
    struct sim_staging staging[HF_MEMBERS_MAX];
    struct sim_log new_data; /* ends with a row that the old data never has */
    bool replaced;           /* on some member */
    bool demoted;            /* its site has followed the other one since then */
    bool reverted;           /* likewise */
    struct sim_log promised; /* the rows that were acknowledged before the replacement */
    uint8_t condition, start_fault;
    bool archive_stopped;
    bool latest, built_held; /* its target; whether the source had stopped for the last build */
    bool verified, provisioned, configured, restarted;
    bool slow;            /* the first job outlasts a failover */
    unsigned failing_job; /* so many jobs finish, and the next one fails; 0 = none */
};

/* operation_jobs.c */
void sim_operation_ask(struct sim_world *world, struct sim_operation *operation, uint8_t n,
                       uint16_t instance, struct hf_operation_wish wish);
void sim_operation_pass(struct sim_world *world, struct sim_operation *operation, uint64_t us);

/* operation_data.c */
void sim_operation_prepare(struct sim_world *world, struct sim_operation *operation);
/* Lets the archive catch up, and empties a primary that has stopped. */
void sim_operation_tend(struct sim_world *world, struct sim_operation *operation);

/* The events of `run` strike a node at a decision; the operation's first decision is 1. */
struct sim_operation_plan {
    struct sim_replicated_plan run;
    uint8_t kind, condition, start_fault;
    bool archive_stopped;
    uint32_t options;
    uint32_t stop_s; /* that each checkpoint and each stop takes */
};

/* operations.c. Runs every single strike, and returns how many runs went wrong. */
unsigned sim_operations(struct sim_world *world);
/* Replaces data under each condition and with each fault of the start, with a sample of strikes. */
unsigned sim_restores(struct sim_world *world);
/* Draws several strikes. */
void sim_operation_draw(void *plan, uint64_t seed);

#endif
