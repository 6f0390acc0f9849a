/*
 * operation.h - commands whose work the cluster does as a long operation.
 *
 * Functions that return int return an exit code, and have reported any failure.
 */
#ifndef HF_CLI_OPERATION_OPERATION_H
#define HF_CLI_OPERATION_OPERATION_H

#include <stdbool.h>

#include <jansson.h>

#define HF_OPERATIONS_UNSUPPORTED (-2) /* instead of an exit code: a node runs an older version */

/* ---- follow.c ---- */

struct hf_following {
    const char *verb;
    bool quiet;        /* prints no progress */
    bool plain;        /* prints the jobs' messages to standard output, and no steps */
    bool interrupted;  /* Ctrl-C aborts the operation, and does not just leave it */
    json_t *operation; /* its latest description; the caller releases it */

    size_t steps, messages; /* printed so far */
};

/* Sends operation-start, which it consumes. Can return HF_OPERATIONS_UNSUPPORTED, without a
 * message. */
int hf_operation_start(struct hf_following *following, json_t *request);

/* Sets following->operation to the newest operation on the instance if it is of that kind, and
 * either open or, with `or_unreported`, lately done without a command that reported it. */
bool hf_operation_repeats(struct hf_following *following, const char *kind, const char *instance,
                          bool or_unreported);

/* Waits for the end of following->operation, also through a restart of holdfastd. */
int hf_operation_follow(struct hf_following *following);

/* ---- job.c ---- */

/* `order` has "job", "kind", "instance", "options" and the arguments as "request". */
typedef int hf_job_fn(const json_t *order, json_t *output);

/* Runs a job whose order is on standard input. What it prints becomes the error if it fails. */
int hf_operation_job(hf_job_fn *run);
bool hf_operation_is_job(void);
/* Passes {"progress"} or a message {"text"} to the commands that follow, and consumes it. */
void hf_operation_say(json_t *line);

/* ../verbs/restart.c and create.c, and ../backup/rolling.c */
hf_job_fn hf_restart_job, hf_create_job, hf_rolling_job;

#endif
