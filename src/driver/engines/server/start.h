/*
 * start.h - how a database server is started, whatever its kind.
 *
 * Happy path: the kind finds its data directory and program; what a dead server left in the cgroup
 * is killed; the kind takes away its stale files; the server is started in the instance's cgroup as
 * its user, and a first reply tells its pid. The last one ends the operation once it serves;
 * in between, every few seconds, HF_DRV_RECOVERS has what the server says of how far it is.
 * Failure modes:
 *   something that it writes for good is elsewhere -> HF_DRV_FAILED, text = what, and what to do
 *   no data directory, no program, another version -> HF_DRV_NO_ENGINE, from the kind
 *   stale processes that cannot be killed          -> HF_DRV_BUSY
 *   bad settings, no user, no log, no exec         -> HF_DRV_FAILED
 *   it ends before it serves                       -> HF_DRV_ENGINE_EXIT, text = its last words
 *   its recovery stands still                      -> killed, HF_DRV_ENGINE_STUCK
 * The deadline is the time within which something must advance, not the time for the whole
 * recovery: a crashed database is left alone while it says, reads or writes something new.
 */
#ifndef HF_DRIVER_SERVER_START_H
#define HF_DRIVER_SERVER_START_H

#include <limits.h>

#include "driver/engines/server/places.h"
#include "driver/engines/server/server.h"

struct hf_server_start {
    const struct hf_driver_request *request;
    struct hf_driver_reply reply;
    struct hf_process_user user;
    struct hf_server_command command; /* the kind's find makes it */
    const char *const *more;          /* its environment beside the usual one; ends with NULL */
    int news;                         /* readable when the server says something; -1 = never */
    struct hf_view view;              /* the kind's prepare may make one; released for it */
    char note[HF_DRIVER_TEXT_MAX];    /* for the daemon's log, once it serves */
    struct hf_error error;
    uint64_t began_ms;
    uint32_t deadline_ms;
    char log[PATH_MAX];
    off_t log_offset; /* where this start's lines begin */
    pid_t pid;
    int pidfd;
    hf_driver_reply_fn send;
    void *listener;
    uint64_t tell_ms; /* when it says next how far it is */
    void *own;        /* the kind's */
};

struct hf_server_kind {
    const char *name; /* as in the log's name */

    /* Data directory, program, command line. */
    enum hf_driver_status (*find)(struct hf_server_start *start);

    /* Looks at each place that the server writes for good, besides its data directory. */
    void (*places)(const struct hf_server_start *start, struct hf_server_places *places);

    /* All that must stand before the server is started, after whatever ran was killed. Opens news,
     * which is closed for it. */
    enum hf_driver_status (*prepare)(struct hf_server_start *start);

    /* Whether it serves. Asked first, after all news, and every look_ms (0 = only then). */
    bool (*serves)(struct hf_server_start *start);
    uint32_t look_ms;

    /* How far it says that its recovery is; NULL = as ps shows it. */
    const char *(*progress)(const struct hf_server_start *start);

    /* Whether it has advanced since this was last asked; NULL = by hf_server_progress_made. */
    bool (*advances)(struct hf_server_start *start);

    /* It serves for the first time. True: the kind has changed what only a new start takes, and has
     * asked it to end; it is prepared and started once more, and the last reply has that pid. NULL
     * = never. */
    bool (*again)(struct hf_server_start *start);

    /* It has ended before it served. True: the kind has changed the command, and it is prepared and
     * started once more. NULL = never. */
    bool (*mend)(struct hf_server_start *start);

    /* It serves: how much log was replayed, into the reply. NULL = it does not say. */
    void (*replayed)(struct hf_server_start *start);

    /* Why it ended, by what it wrote since this start; "" when there is no word of it. */
    void (*reason)(const struct hf_server_start *start, char *ret, size_t size);
};

void hf_server_start(const struct hf_driver_request *request, const struct hf_server_kind *kind,
                     void *own, hf_driver_reply_fn send, void *user);

/* For find and prepare: what to answer, and return. */
__attribute__((format(printf, 4, 5))) enum hf_driver_status
hf_server_refuse(struct hf_server_start *start, enum hf_driver_status status, int error,
                 const char *format, ...);

/* The same with the text in start->error; r is a negative errno. */
enum hf_driver_status hf_server_fail(struct hf_server_start *start, int r);

#endif
