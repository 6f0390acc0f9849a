/*
 * observer.h - adds HF_SAID_PRIMARY_ANSWERS, HF_SAID_PRIMARY_STALLED and HF_SAID_ATTACHED to
 * the replication stream of a member of a replicated instance.
 *
 * An engine's watcher can block for seconds on a server or a disk. These observations must change
 * on time, so a thread that never blocks makes them, and repeats the watcher's last reply with
 * them.
 */
#ifndef HF_DRIVER_SERVER_REPLICATION_OBSERVER_H
#define HF_DRIVER_SERVER_REPLICATION_OBSERVER_H

#include <poll.h>

#include "driver/engines/server/credentials.h"
#include "driver/engines/server/replication/stall.h"

enum hf_contact {
    HF_CONTACT_PENDING, /* call again when hf_channel.wait is ready, or earlier */
    HF_CONTACT_ANSWERED,
    HF_CONTACT_REJECTED, /* the server answered with an error */
    HF_CONTACT_FAILED,   /* the connection was refused or lost */
};

/* A connection to a member's client port. */
struct hf_channel {
    const struct hf_driver_request *request;
    int done_fd; /* if not -1, the check continues when this is readable, and not on `wait` */
    const char *host;
    uint16_t port;
    const struct hf_credentials *login;
    void *state;                  /* the engine's; zeroed before each connection */
    struct pollfd wait;           /* set by the engine; fd is -1 before each connection */
    char error[HF_COPY_LIST_MAX]; /* why `check_login` has failed */
};

/* Except for `login` and `find_link`, these run in the observer's thread and must not block. */
struct hf_observer_kind {
    size_t state_size;
    const char *log_directory; /* relative to the data directory */
    bool heartbeats;           /* idle replication has traffic within every HF_CONTACT_MS */
    int (*login)(const struct hf_driver_request *request, struct hf_credentials *ret,
                 struct hf_error *error);
    /* Asks the local server and changes nothing. On a primary, returns the client port of member
     * k's replication connection. On a replica, returns 1 if it receives from its source. 0 = no
     * link. */
    uint16_t (*find_link)(const struct hf_driver_request *request, unsigned k);
    /* The cheapest proof that the server handles new connections. */
    enum hf_contact (*check_port)(struct hf_channel *channel);
    /* Connects as a replica would, with the same login and verification of the certificate. A
     * refusal is HF_CONTACT_FAILED, unless the server is only starting or full. */
    enum hf_contact (*check_login)(struct hf_channel *channel);
    /* Logs in if necessary, and reads the state of the log. */
    enum hf_contact (*sample)(struct hf_channel *channel, struct hf_log_sample *ret);
    /* A round trip that the server does not log. Follows a successful sample. */
    enum hf_contact (*ping)(struct hf_channel *channel);
    void (*close)(struct hf_channel *channel);
};

/* An engine's watcher. A primary's returns when a renewal is due (driver/process/renewal.h). */
typedef void (*hf_watcher_fn)(const struct hf_driver_request *request, hf_driver_reply_fn send,
                              void *user);

/* Runs `watch` in the calling thread, once for each commit rule. Both threads call `send`, but
 * never at the same time. A request without a polling interval only observes, and does not run
 * `watch`. */
void hf_observer_run(const struct hf_driver_request *request, const struct hf_observer_kind *kind,
                     hf_watcher_fn watch, hf_driver_reply_fn send, void *user);

/* Whether the watcher's previous run had the same server and members, so that its measurements of
 * the replicas still hold. Its proofs never do. */
bool hf_observer_continues(void);

/* The watcher calls the following at every poll. They do nothing on shared storage. */

/* On a replica. `commits` is any number that changes when a commit arrives. */
void hf_observer_note_replica(bool attached, uint64_t commits);

/* After reading the server's replication status. began_ms is monotonic. */
void hf_observer_note_poll(bool succeeded, uint64_t began_ms);

/* On a primary: whether member k has no known, working replication connection. If the member
 * streams, the watcher then passes the client port of that connection. */
bool hf_observer_needs_port(unsigned k);
void hf_observer_note_port(unsigned k, uint16_t port);

/* A descriptor that is readable while any replica needs its port, or -1. Do not read it. */
int hf_observer_unlinked_fd(void);

#endif
