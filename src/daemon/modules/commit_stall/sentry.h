/* sentry.h - the process that suspends isolated primaries. Private to commit_stall. */
#ifndef HF_DAEMON_COMMIT_STALL_SENTRY_H
#define HF_DAEMON_COMMIT_STALL_SENTRY_H

#include <stdatomic.h>

#include "core/replication/suspension.h"
#include "daemon/module/module.h"

/* Shared by holdfastd, the sentry and the next holdfastd. Times are monotonic. That daemon can be
 * of another release, so fields may only be appended. */
struct hf_sentry {
    _Atomic uint64_t generation; /* the sentry of any other generation exits */
    _Atomic uint64_t sentry_ms;  /* its latest poll */
    _Atomic bool exited;         /* holdfastd has exited cleanly */
    struct hf_sentry_server {
        _Atomic pid_t pid;
        _Atomic pid_t recorder; /* the holdfastd whose driver records killed commits; 0 = none */
        _Atomic bool watched;   /* it has a synchronized replica */
        _Atomic bool suspended;
        _Atomic uint64_t attended_ms; /* when a member of the cluster last supervised the server */
        struct hf_commit_rule rule;
        struct hf_socket links[HF_MEMBERS_MAX]; /* the latest connection to each replica, if any */
        uint64_t reserved[HF_MEMBERS_MAX];
        uint64_t birth; /* tells the server from a later process with its ID */
        char user[sizeof(((struct hf_driver_engine *)0)->user)];
        char data[sizeof(((struct hf_driver_engine *)0)->data)];
    } of[HF_INSTANCES_MAX];
    _Atomic uint32_t news;      /* a futex; it changes when the sentry should poll at once */
    struct hf_sentry_evidence { /* as in hf_suspension_facts */
        _Atomic uint64_t doubted_ms, confirmed_ms;
        _Atomic uint8_t unheard;
        char name[sizeof(((struct hf_instance_spec *)0)->name)]; /* for the log */
    } evidence[HF_INSTANCES_MAX];
};

/* Maps the records of the previous holdfastd, or empty ones. NULL if memory ran out. */
struct hf_sentry *hf_sentry_open(const struct hf_host *host);
void hf_sentry_close(struct hf_sentry *sentry);

/* Starts the process unless it is running, or in place of the running one. */
void hf_sentry_keep(struct hf_sentry *sentry, const struct hf_host *host, bool replace);

void hf_sentry_identify(struct hf_sentry *sentry, uint16_t i, pid_t pid,
                        const struct hf_instance_spec *spec);

/* The daemon's evidence that this node is isolated, and that it is not. */
void hf_sentry_doubt(struct hf_sentry *sentry, uint16_t i, uint64_t at_ms, uint8_t unheard);
void hf_sentry_confirm(struct hf_sentry *sentry, uint16_t i, uint64_t sent_ms);

/* Ends the watch. Without `resume`, a suspended server stays so until it is killed. */
void hf_sentry_release(struct hf_sentry *sentry, uint16_t i, bool resume);

/* In the sentry: suspends or resumes the server. Returns whether it still needs the sentry. */
bool hf_sentry_poll(struct hf_sentry *sentry, uint16_t i, struct hf_suspension *suspension,
                    uint64_t now_ms);

#endif
