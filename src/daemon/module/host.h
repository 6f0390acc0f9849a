/*
 * host.h - what a module can see and do. holdfastd and the simulator both implement it.
 *
 * Callbacks always come from the event loop, never from inside the call that asked for them.
 */
#ifndef HF_DAEMON_MODULE_HOST_H
#define HF_DAEMON_MODULE_HOST_H

#include <jansson.h>

#include "base/child.h"
#include "base/systemd.h"
#include "core/core.h"
#include "daemon/control/control.h"
#include "daemon/join/node_file.h"
#include "driver/driver.h"

/* Modules only read these fields. In a set of nodes, bit n is the node with Corosync ID n + 1. */
struct hf_host {
    const struct hf_core *core;
    struct hf_control *control;
    struct hf_node_file node;
    const char *state_dir, *socket_path;
    uint64_t members;    /* nodes whose daemons are in the group */
    uint64_t ring_nodes; /* nodes in Corosync's ring, with or without a daemon */
    bool is_virtual;
    bool leaving; /* this node was removed from the cluster */
    bool stopping;

    /* Private to this directory. */
    const struct hf_module *const *modules;
    void **states;
    uint64_t history_count;
    struct hf_strbuf parts[HF_NODES_MAX];
};

__attribute__((format(printf, 2, 3))) void hf_log_at(enum hf_log_level level, const char *format,
                                                     ...);
#define hf_log(...) hf_log_at(HF_LEVEL_INFO, __VA_ARGS__)
#define hf_log_warning(...) hf_log_at(HF_LEVEL_WARNING, __VA_ARGS__)
#define hf_log_error(...) hf_log_at(HF_LEVEL_ERROR, __VA_ARGS__)

static inline enum hf_log_level hf_warning_if(bool problem)
{
    return problem ? HF_LEVEL_WARNING : HF_LEVEL_INFO;
}

/* Time since boot, and the wall clock with sudden jumps filtered out. */
uint64_t hf_host_now_ms(const struct hf_host *host);
uint64_t hf_host_wall_ms(struct hf_host *host);

/* Calls fn(user) once. A second call with the same fn and user replaces the first. */
#define HF_TIMER_OFF UINT64_MAX
void hf_host_timer(struct hf_host *host, void (*fn)(void *user), void *user, uint64_t in_ms);

/* Multicasts bytes, as hf_group_send. Modules use message.h. */
int hf_host_send(struct hf_host *host, const void *data, size_t length);

/* Makes Corosync reload its configuration on all nodes, as hf_group_reload. */
int hf_host_reload(struct hf_host *host);

/* Runs one step of the core. This is the only way to change the cluster state. */
void hf_host_submit(struct hf_host *host, struct hf_event *event);

/* Ends the daemon. */
void hf_host_stop(struct hf_host *host);

/* Driver operations, as in driver/worker.h. hf_host_request fills a request from the state. */
void hf_host_request(struct hf_host *host, const struct hf_action *action,
                     struct hf_driver_request *ret);
void hf_host_driver_start(struct hf_host *host, const struct hf_driver_request *request);
void hf_host_driver_cancel(struct hf_host *host, uint64_t id);
bool hf_host_driver_hangs(struct hf_host *host, uint64_t id);

/* A program or a function that runs in a child process. */
struct hf_task;
struct hf_task_options {
    const char *const *argv; /* Holdfast's own programs are found by their bare names */
    /* Instead of argv. Returns the exit status. The child does not inherit the core's memory. */
    int (*function)(void *user);
    json_t *input;       /* consumed; written to standard input as one line */
    uint64_t timeout_ms; /* 0 = none */
    /* Receives each line of JSON output, borrowed. Standard input then stays open. */
    void (*line)(void *user, json_t *line);
    /* Called once. status is the exit status or a negative errno. output is never NULL. */
    void (*done)(void *user, int status, const char *output);
    void *user;
};

/* *slot is set until the process has gone. That is before done, unless the task timed out: a
 * process can be stuck in the kernel. A task with `line` is done only when it has gone. */
void hf_host_run(struct hf_host *host, struct hf_task **slot,
                 const struct hf_task_options *options);
void hf_task_write(struct hf_task *task, const char *line);
void hf_task_cancel(struct hf_task **slot); /* kills it without a callback; *slot can be NULL */

/* The output of a task as JSON, or NULL if it failed. */
static inline json_t *hf_task_json(int status, const char *output)
{
    return status == 0 ? json_loads(output, 0, NULL) : NULL;
}

/* The path of one of Holdfast's programs. Valid until the next call. */
const char *hf_host_program(const char *name);

/* Replaces a file atomically and durably, or removes it if text is NULL. Writes complete in order,
 * and before a clean exit. done is optional and gets 0 or a negative errno. */
void hf_host_persist(struct hf_host *host, const char *path, const char *text, mode_t mode,
                     void (*done)(void *user, int rc), void *user);

/* Sends the final answer to a command and consumes it. */
static inline void hf_host_answer(const struct hf_host *host, uint64_t connection, json_t *answer)
{
    (void)hf_control_reply(host->control, connection, answer, true);
}

#endif
