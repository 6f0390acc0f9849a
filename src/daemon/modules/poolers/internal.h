/* internal.h - state of the poolers module. Times are from hf_host_now_ms. */
#ifndef HF_DAEMON_MODULES_POOLERS_INTERNAL_H
#define HF_DAEMON_MODULES_POOLERS_INTERNAL_H

#include "daemon/modules/poolers/poolers.h"
#include "daemon/modules/poolers/record.h"
#include "daemon/poolers/task.h"

#define HF_PAUSE_DIRECTORY "paused" /* in the state directory; one record per instance */

typedef void hf_pooler_done_fn(void *user, const json_t *answers);

struct hf_pooler_run {
    struct hf_task *task;
    json_t *input;
    hf_pooler_done_fn *done;
    void *user;
};

struct hf_pooler_command;

enum hf_hold_stage {
    HF_HOLD_NONE,
    HF_HOLD_CHECKPOINTING,
    HF_HOLD_CHECKING,
    HF_HOLD_CHECKED,    /* waiting for the command's other instances */
    HF_HOLD_ANNOUNCING, /* the record is being sent to all nodes */
    HF_HOLD_PAUSING,
    HF_HOLD_BACKING_OFF, /* PAUSE timed out; clients continue until the next attempt */
    HF_HOLD_PAUSED,
};

struct hf_hold {
    enum hf_hold_stage stage;
    uint16_t instance, address_owner;
    uint64_t until_ms; /* deadline to give up, or to start the stop regardless */
    uint64_t command;  /* ID of the requesting command, or 0 */
    uint8_t asker;     /* the command's node */
    bool strict;       /* an obstacle refuses the command */
    bool hurry;        /* use short timeouts */
    bool announced;    /* waiting only for quorum or for `writes` */
    unsigned tries;
    uint64_t checkpoint_id, checkpoint_ms;
    json_t *checked;                /* results of the check */
    struct hf_driver_request *stop; /* the delayed stop, or NULL */
    uint64_t stop_ms;               /* when the core requested it */
};

/* An address that poolers connect to. Identified by name, because a pause can outlive its instance.
 */
struct hf_pooler_target {
    struct hf_pooler_target *next;
    struct hf_poolers *poolers;
    char name[HF_NAME_MAX];
    json_t *record;
    json_t *own_pause;    /* record of the PAUSE that this node sent, until it is resumed */
    bool interrupted;     /* another node might have resumed before that PAUSE */
    json_t *missed;       /* latest record of a patch run in which clients were not paused */
    uint64_t received_ms; /* when this pause became known here */
    uint64_t due_ms;      /* earliest time to resume */
    uint64_t awaited_ms;  /* since when a command's answer waits for the resume, or 0 */
    unsigned failures;    /* attempts to resume from this node */
    bool new_server;      /* the server started here and the poolers must reconnect */
    bool on_disk;         /* this node has a record file */
    struct hf_pooler_run run;
    struct hf_hold hold;
};

struct hf_poolers {
    struct hf_host *host;
    struct hf_pooler_target *targets;
    struct hf_pooler_run watch;
    unsigned writes; /* of record files, in progress */
    struct hf_pooler_command *pending;
    uint64_t checkpoints, members;
    uint16_t served[HF_INSTANCES_MAX]; /* 1 + the instance whose address it serves here, or 0 */
    bool seen[HF_INSTANCES_MAX];       /* started here, or seen online */
    bool starts[HF_INSTANCES_MAX];     /* started here, but not online yet */
    bool following;                    /* `served` is current */
    uint64_t watch_ms, watch_version;  /* next check; configuration version at the last one */
    uint64_t records_stored, records_checked;
    uint64_t fast_retry_ms; /* server_login_retry stays lowered until then */
    json_t *problems[HF_NODES_MAX];
    json_t *wait_next, *wait_now; /* [node, command] pairs waiting for the next or current check */
};

static inline const struct hf_state *hf_poolers_state(const struct hf_poolers *poolers)
{
    return hf_core_state(poolers->host->core);
}

static inline uint64_t hf_poolers_left_ms(const struct hf_poolers *poolers, uint64_t until_ms)
{
    uint64_t now_ms = hf_host_now_ms(poolers->host);
    return until_ms > now_ms ? until_ms - now_ms : 0;
}

/* poolers.c. Returns the instance whose configured address this instance serves, or
 * HF_INSTANCE_NONE if no pooler can connect to it. */
uint16_t hf_poolers_address_owner(const struct hf_state *state, uint16_t instance);

/* Finds or creates a target. Returns NULL if memory ran out. */
struct hf_pooler_target *hf_poolers_get(struct hf_poolers *poolers, const char *name);
/* Both consume their argument, and return false if it was not sent. */
bool hf_poolers_send(struct hf_poolers *poolers, json_t *message);
bool hf_poolers_publish(struct hf_pooler_target *target, json_t *record);
/* Builds the input of holdfast-pooler. Consumes instance; NULL selects the record's instance. */
json_t *hf_poolers_task(const struct hf_pooler_target *target, const char *what, uint64_t within_ms,
                        json_t *instance);
void hf_poolers_record_path(const struct hf_pooler_target *target, char *ret, size_t size);
bool hf_poolers_finish(struct hf_host *host, const struct hf_command *command, json_t *end);
void hf_poolers_resume_if_due(struct hf_pooler_target *target);

/* run.c. Cancels the previous run and consumes input. */
void hf_pooler_run(struct hf_poolers *poolers, struct hf_pooler_run *run, json_t *input,
                   hf_pooler_done_fn *done, void *user);
void hf_pooler_cancel(struct hf_pooler_run *run);

/* pause.c */
bool hf_hold_delay_stop(struct hf_host *host, const struct hf_action *action,
                        struct hf_driver_request *request);
void hf_hold_checkpointed(struct hf_host *host, uint16_t instance,
                          const struct hf_driver_reply *reply);
void hf_hold_cancelled(struct hf_poolers *poolers, uint64_t id);
void hf_hold_requested(struct hf_poolers *poolers, uint8_t node, const json_t *message);
void hf_hold_decided(struct hf_poolers *poolers, uint8_t node, const json_t *message);
void hf_hold_announced(struct hf_pooler_target *target); /* all nodes have the record */
void hf_hold_tick(struct hf_pooler_target *target);
void hf_hold_end(
    struct hf_pooler_target *target); /* starts the delayed stop; poolers stay paused */

/* Answers a request about the named instance or node. obstacle can be NULL. */
void hf_poolers_answer(struct hf_poolers *poolers, const char *name, uint8_t to, uint64_t command,
                       bool paused, const json_t *obstacle);

/* commands.c */
void hf_pooler_commands_decided(struct hf_poolers *poolers, uint64_t command, bool ok);
void hf_pooler_commands_answered(struct hf_poolers *poolers, uint8_t node, const json_t *message);
void hf_pooler_commands_tick(struct hf_poolers *poolers);
void hf_pooler_commands_advanced(struct hf_poolers *poolers, const json_t *message);
void hf_pooler_commands_members(struct hf_poolers *poolers);
void hf_pooler_commands_free(struct hf_poolers *poolers);

/* monitor.c */
void hf_poolers_warn(struct hf_host *host, json_t *warnings);
void hf_pooler_monitor_tick(struct hf_poolers *poolers);
void hf_pooler_monitor_requested(struct hf_poolers *poolers, uint8_t node, const json_t *message);
void hf_pooler_monitor_members(struct hf_poolers *poolers);

#endif
