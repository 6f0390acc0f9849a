/* daemon.h - the state of holdfastd's event loop. Modules see only its first member. */
#ifndef HF_DAEMON_HOST_DAEMON_H
#define HF_DAEMON_HOST_DAEMON_H

#include <uv.h>

#include "base/clock.h"
#include "daemon/module/module.h"

struct hf_daemon {
    struct hf_host host; /* first: each converts to the other */
    uv_loop_t loop;
    uv_timer_t wake, feed;
    uv_signal_t term, interrupt;
    struct hf_kept_clock clock;
    struct hf_core *core;
    struct hf_actions *actions;
    struct hf_group *group;
    struct hf_pool *pool;
    struct hf_journal *journal;
    struct hf_events *events; /* NULL = events are not recorded */
    struct hf_timer *timers;
    struct hf_task *tasks, *writer;
    struct hf_write *writes; /* oldest first */
    struct hf_server_watch *watches[HF_INSTANCES_MAX];
    uint64_t synced_mark; /* the latest that the journal has confirmed */
    unsigned leaving_s;   /* since this node was removed */
    bool vote_needed;     /* the ring would lose quorum without this node */
    bool too_old;         /* for the cluster's state */
};

static inline struct hf_daemon *hf_daemon_of(struct hf_host *host)
{
    return (struct hf_daemon *)host;
}

/* These cancel what modules have left. Pending writes continue until the loop is empty. */
void hf_timers_close(struct hf_daemon *daemon);
void hf_tasks_close(struct hf_daemon *daemon);

/* Tells the core as soon as the main process of an instance's server exits. */
void hf_server_watch_start(struct hf_host *host, uint16_t instance, pid_t pid);
void hf_server_watch_stop(struct hf_host *host, uint16_t instance);

/* Once a second: returns unused pages to the kernel. The core has space for the largest cluster,
 * and touches all of it when a configuration or a snapshot arrives. */
void hf_memory_trim(struct hf_core *core);

#endif
