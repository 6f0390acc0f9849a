/*
 * provision.h - prepares the disks and the data directory of an instance that does not exist yet.
 *
 * A function that returns false has set job->error, unless its name asks a question.
 */
#ifndef HF_DRIVER_PROVISION_H
#define HF_DRIVER_PROVISION_H

#include "driver/engines/server/copy_member.h"
#include "driver/ship/ship.h"

#define HF_ADOPTED_SUFFIX ".adopted"
#define HF_PROVISION_COMMAND "/var/lib/holdfast/provision-%s.command.json" /* by instance */

enum hf_provision_mode {
    HF_PROVISION_CREATE,
    HF_PROVISION_COPY,     /* adopt a copy of the original */
    HF_PROVISION_IN_PLACE, /* adopt what is in engine.data */
    HF_PROVISION_REPLICA,  /* prepare only the disks */
};

struct hf_provision {
    const struct hf_provisioner *engine;
    enum hf_provision_mode mode;
    struct hf_driver_request target;
    struct hf_driver_request original; /* the same, with the data directory to adopt */
    const char *waldir, *config;       /* "" = not given */
    bool format, dry_run;
    void (*step)(void *user, const char *code, const char *text);
    hf_driver_reply_fn progress; /* a negative result cancels the job */
    void *user;
    struct hf_error error;

    /* The remaining fields are internal. */
    json_t *links; /* by path in the data directory: the external directory that it links to */
    struct hf_strbuf settings;       /* what the engine found out about the configuration */
    char unit[HF_DRIVER_PATH_MAX];   /* the original's systemd service, or "" */
    uint64_t bytes;                  /* to copy */
    uint32_t token;                  /* identifies this job's file systems and reservation */
    bool blank[HF_DRIVER_DISKS_MAX]; /* still to be formatted */
    bool acquired, mounted;
};

struct hf_application {
    const char *database, *user, *hash;
};

struct hf_provisioner {
    const char *vital_file; /* the server cannot start if it cannot open or create this file */
    int stop_signal;
    bool (*create)(struct hf_provision *job);
    /* Checks that the original can be adopted. Changes nothing. */
    bool (*inspect)(struct hf_provision *job);
    /* The original's server process, or 0. */
    pid_t (*server)(const struct hf_provision *job);
    /* Checks the state in which that server left its data. */
    bool (*check_stopped)(struct hf_provision *job);
    /* Empties the target and marks it as incomplete. */
    bool (*clear)(struct hf_provision *job);
    bool (*import_config)(struct hf_provision *job);

    /* The application's login. The first appends the form in which the server stores a password,
     * or nothing after a failure. The second is connected to the primary. It sets "user",
     * "database" and "grant" in ret to whether each was missing, and adds them unless hash is "".
     */
    void (*hash_password)(const char *password, struct hf_strbuf *out);
    int (*add_login)(struct hf_ship *ship, const struct hf_application *wanted, json_t *ret);
};

/* Leaves the data ready for the first start, and the disks unmounted. */
bool hf_provision_run(struct hf_provision *job);
/* After a run was killed: closes its disks, and unlocks the original unless the copy is complete.
 */
void hf_provision_undo(struct hf_provision *job);
/* Call when the instance exists. No later run can then resume this job. */
void hf_provision_forget(const char *instance);

__attribute__((format(printf, 2, 3))) bool hf_provision_fail(struct hf_provision *job,
                                                             const char *format, ...);
/* Announces a step, and returns whether to perform it: false in a dry run. */
__attribute__((format(printf, 3, 4))) bool
hf_provision_step(const struct hf_provision *job, const char *code, const char *format, ...);
bool hf_provision_progress(struct hf_provision *job, uint64_t done, uint64_t total);
/* Runs a program as root. Ctrl-C does not reach it. */
bool hf_provision_command(struct hf_provision *job, const char *const *argv);

/* ---- disks.c ---- */

bool hf_provision_is_mounted(const struct hf_driver_disk *disk);
bool hf_provision_check_disks(struct hf_provision *job);
bool hf_provision_open_disks(struct hf_provision *job);
bool hf_provision_close_disks(struct hf_provision *job);

/* ---- original.c ---- */

/* The name of the instance that has adopted the original, or "". */
struct hf_ship_path hf_provision_adopter(const struct hf_provision *job);
bool hf_provision_stop(struct hf_provision *job);
bool hf_provision_lock(struct hf_provision *job);
bool hf_provision_unlock(struct hf_provision *job); /* sets no error */
void hf_provision_disable_service(struct hf_provision *job);

/* ---- tree.c ---- */

/* Sets job->bytes, and checks that the database user can read every file. */
bool hf_provision_measure(struct hf_provision *job);
/* Copies the original to HF_COPY_MAKING. The copy has no links other than job->links. */
bool hf_provision_copy(struct hf_provision *job);

#endif
