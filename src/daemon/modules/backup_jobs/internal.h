/* internal.h - shared by the files of the backup_jobs module. */
#ifndef HF_DAEMON_MODULES_BACKUP_JOBS_INTERNAL_H
#define HF_DAEMON_MODULES_BACKUP_JOBS_INTERNAL_H

#include "daemon/module/module.h"

/* ---- backup_key.c ---- */

struct hf_backup_key {
    struct hf_host *host;
    struct hf_task *task;
    json_t *record;            /* as stored */
    char path[HF_PATH_MAX];    /* of the key file */
    uint64_t file, removal;    /* the file's metadata and the last removal, when it was read */
    uint64_t retry_ms;         /* 0 = the last read has succeeded */
    char id[HF_NAME_MAX];      /* of the encrypting key */
    char exposed[HF_NAME_MAX]; /* a removed node that has the encrypting key, or "" */
};

void hf_backup_key_open(struct hf_host *host, struct hf_backup_key *key);
/* Call once a second. Returns whether `exposed` is up to date. */
bool hf_backup_key_tick(struct hf_backup_key *key);
void hf_backup_key_report(const struct hf_backup_key *key, json_t *report);
void hf_backup_key_reported(struct hf_backup_key *key, const json_t *report);
void hf_backup_key_warn(struct hf_host *host, json_t *warnings);

/* ---- configuration.c ---- */

struct hf_saved_configuration {
    struct hf_task *task;
    json_t *basis; /* all that the last save has depended on; NULL = save again */
    uint64_t due_ms;
    bool failed;
};

void hf_saved_configuration_tick(struct hf_host *host, struct hf_saved_configuration *saved,
                                 const struct hf_backup_key *key);
void hf_saved_configuration_forget(struct hf_saved_configuration *saved);

#endif
