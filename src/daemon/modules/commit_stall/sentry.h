/* sentry.h - suspends isolated primaries while holdfastd cannot. Private to commit_stall. */
#ifndef HF_DAEMON_COMMIT_STALL_SENTRY_H
#define HF_DAEMON_COMMIT_STALL_SENTRY_H

#include <stdatomic.h>

#include "core/replication/rule.h"
#include "daemon/module/module.h"

#define HF_SENTRY_POLL_MS 100U

/* Shared by holdfastd, the sentry and the next holdfastd. Times are monotonic. A different layout
 * needs a different file name. */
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
        uint64_t closed_ms[HF_MEMBERS_MAX]; /* when a sentry first found it closed; 0 = it is not */
        uint64_t birth;                     /* tells the server from a later process with its ID */
        char user[sizeof(((struct hf_driver_engine *)0)->user)];
        char data[sizeof(((struct hf_driver_engine *)0)->data)];
    } of[HF_INSTANCES_MAX];
};

/* What the sentry remembers of its earlier polls of a server. Starts zeroed. */
struct hf_sentry_polls {
    uint64_t attended_ms;
    unsigned grace;         /* polls until holdfastd counts as absent */
    uint8_t retransmitting; /* set of replicas */
};

/* Maps the records of the previous holdfastd, or empty ones. NULL if memory ran out. */
struct hf_sentry *hf_sentry_open(const struct hf_host *host);
void hf_sentry_close(struct hf_sentry *sentry);

/* Starts the process unless it is running, or in place of the running one. */
void hf_sentry_keep(struct hf_sentry *sentry, const struct hf_host *host, bool replace);

void hf_sentry_identify(struct hf_sentry_server *server, pid_t pid,
                        const struct hf_instance_spec *spec);

/* Suspends or resumes the server if necessary. Returns whether it still needs the sentry. */
bool hf_sentry_poll(struct hf_sentry_server *server, struct hf_sentry_polls *polls,
                    uint64_t now_ms);

/* Both return whether they have changed the server's state. */
bool hf_sentry_suspend(struct hf_sentry_server *server);
bool hf_sentry_resume(struct hf_sentry_server *server);

#endif
