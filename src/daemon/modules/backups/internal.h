/* internal.h - shared by the files of the backups module. */
#ifndef HF_DAEMON_MODULES_BACKUPS_INTERNAL_H
#define HF_DAEMON_MODULES_BACKUPS_INTERNAL_H

#include "daemon/module/module.h"
#include "daemon/modules/backups/backups.h"

/* Receives each line, borrowed, and then NULL when the job has ended. */
typedef void hf_backup_output_fn(void *user, json_t *line);

struct hf_backup_job {
    struct hf_task *task;
    hf_backup_output_fn *output;
    void *user;
};

struct hf_restore_points;

struct hf_restore_points *hf_restore_points_new(struct hf_host *host);
void hf_restore_points_free(struct hf_restore_points *points);
void hf_restore_points_tick(struct hf_restore_points *points);
void hf_restore_points_message(struct hf_restore_points *points, json_t *message);
void hf_restore_points_create(struct hf_restore_points *points, uint64_t connection,
                              const struct hf_control_request *request);

/* Sends a message to all nodes and consumes it. */
bool hf_backups_send(struct hf_host *host, json_t *message);

/* Runs `holdfast-ship WORD` and consumes input. */
void hf_backups_run(struct hf_host *host, struct hf_backup_job *job, const char *word,
                    json_t *input, uint64_t timeout_ms, hf_backup_output_fn *output, void *user);
json_t *hf_backups_input(struct hf_host *host, uint16_t instance);

#define HF_BACKUPS_NO_RESPONSE                                                                     \
    "holdfast-ship did not respond: it hung, was killed, or is not installed"

#endif
