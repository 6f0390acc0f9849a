/* internal.h - shared by the files of the backup_jobs module. */
#ifndef HF_DAEMON_MODULES_BACKUP_JOBS_INTERNAL_H
#define HF_DAEMON_MODULES_BACKUP_JOBS_INTERNAL_H

#include "daemon/module/module.h"

struct hf_saved_configuration {
    struct hf_task *task;
    uint64_t version, due_ms;
    bool failed;
};

void hf_saved_configuration_tick(struct hf_host *host, struct hf_saved_configuration *saved);

#endif
