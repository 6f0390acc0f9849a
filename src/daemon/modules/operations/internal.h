/* internal.h - the state of the operations module. core/operation/README.md explains operations. */
#ifndef HF_DAEMON_MODULES_OPERATIONS_INTERNAL_H
#define HF_DAEMON_MODULES_OPERATIONS_INTERNAL_H

#include "core/operation/rolling.h"
#include "daemon/modules/requests/requests.h"

/* The job of one member, or of one operation on its node. */
struct hf_operation_job {
    struct hf_host *host;
    struct hf_task *task;
    const char *name; /* NULL = none is due */
    uint64_t order;
    uint32_t id;     /* of its operation; 0 for a cleanup */
    uint16_t member; /* HF_INSTANCE_NONE for a node's job */
    unsigned tries;
    bool serves;
    bool configures; /* it has yet to put the version of new data into the configuration */
    json_t *output;  /* its last line, once it has ended */
    uint64_t due_ms; /* of its next start, or of the next report of its result */
    uint64_t ended_ms;
};

/* What the jobs of one operation have said, on any node. A daemon that restarts loses it. */
struct hf_operation_notes {
    uint32_t id;
    uint64_t order;   /* of the step that `progress` belongs to */
    json_t *progress; /* a text, or NULL */
    json_t *messages; /* lines that a command prints */
    json_t *outputs;  /* by member, or by "" for the node's jobs */
};

struct hf_follower {
    uint64_t connection; /* 0 = free */
    uint32_t id;
    json_t *sent;
};

struct hf_operations {
    struct hf_host *host;
    bool busy; /* something may be due or running */
    struct hf_operation_job members[HF_INSTANCES_MAX], nodes[HF_OPERATIONS_MAX];
    struct hf_operation_notes notes[HF_OPERATIONS_MAX];
    json_t *cleanup_errors[HF_INSTANCES_MAX]; /* of each member's last cleanup job, or NULL */
    struct hf_follower followers[HF_COMMANDS_MAX];
};

/* operations.c: brings the jobs and the followers up to date; a timer function. */
void hf_operations_look(void *user);

/* jobs.c: starts, cancels and reports jobs as the state requires. Returns whether any is left. */
bool hf_operation_jobs_run(struct hf_operations *all);
void hf_operation_jobs_close(struct hf_operations *all);

/* describe.c */
json_t *hf_operation_json(struct hf_host *host, const struct hf_operation *operation, bool outputs);
/* Newest first. With `current`, only those that are open or need attention. */
json_t *hf_operations_json(struct hf_host *host, bool current, bool outputs);
void hf_operations_warn(struct hf_host *host, json_t *warnings);

/* commands.c */
void hf_operations_command(struct hf_host *host, uint64_t connection,
                           const struct hf_control_request *request);
bool hf_operations_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                             const struct hf_control_request *request);
void hf_operations_hangup(struct hf_host *host, uint64_t connection);
void hf_operations_tell_followers(struct hf_operations *all);

#endif
