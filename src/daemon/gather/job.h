/*
 * job.h - a program beside the daemon's loop with which it talks in lines of JSON.
 *
 * It is in a process group of its own, which is killed at its deadline. One that waits inside the
 * kernel cannot be: it has not ended until it comes out.
 */
#ifndef HF_DAEMON_GATHER_JOB_H
#define HF_DAEMON_GATHER_JOB_H

#include <stdint.h>

#include <jansson.h>
#include <uv.h>

struct hf_job;

/* line: borrowed; NULL = it has ended, and the job is gone. It may cancel the job otherwise. */
typedef void (*hf_job_fn)(void *user, json_t *line);

/* Runs `program word`, whose first line is order, which is taken over. NULL: it could not be
 * started, and nothing is called. */
struct hf_job *hf_job_start(uv_loop_t *loop, const char *program, const char *word, json_t *order,
                            uint64_t timeout_ms, hf_job_fn fn, void *user);

/* One more line. */
void hf_job_tell(struct hf_job *job, const char *line);

/* Kills it; nothing is called any more. NULL is fine. */
void hf_job_cancel(struct hf_job *job);

/* The same, for a loop that ends: the process is not waited for. */
void hf_job_abandon(struct hf_job *job);

#endif
