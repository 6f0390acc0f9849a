/* pooling_impl.h - what the files of pooling.h share. Times are of hf_monotonic_ms. */
#ifndef HF_DAEMON_POOLING_IMPL_H
#define HF_DAEMON_POOLING_IMPL_H

#include "daemon/daemon.h"
#include "daemon/poolers/pauses.h"
#include "daemon/poolers/task.h"

#define HF_POOLING_FOLDER "paused" /* in the state's: a note an instance, of who pauses */

struct hf_pooling_run;
struct hf_pooling_asking;

enum hf_hold_stage {
    HF_HOLD_NONE,
    HF_HOLD_SETTLES,
    HF_HOLD_LOOKS,
    HF_HOLD_LOOKED, /* the command's other instances may not be so far */
    HF_HOLD_TELLS,  /* the note is on its way to all nodes */
    HF_HOLD_PAUSES,
    HF_HOLD_BACKS, /* the pause did not end in time: clients go on until the next try */
    HF_HOLD_HELD,
};

struct hf_hold {
    enum hf_hold_stage stage;
    uint16_t instance, face;
    uint64_t until_ms; /* then it is given up, or the stop goes on */
    uint64_t command;  /* that asked for it, 0 = none */
    uint8_t asker;     /* and its node */
    bool strict;       /* an obstacle refuses the command */
    bool hurry;        /* somebody waits for the stop, whatever is found */
    unsigned tries;
    uint64_t settle_id, settled_ms;
    json_t *looked;                 /* the answers of the look */
    struct hf_driver_request *stop; /* that waits */
    uint64_t stop_ms;               /* since */
};

/* An instance whose address has to do with poolers; by name, for a pause may outlive it. */
struct hf_pooled {
    struct hf_pooled *next;
    struct hf_pooling *pooling;
    char name[HF_NAME_MAX];
    json_t *note;
    json_t *missed;      /* the newest note of a patch run by which not all clients were held */
    uint64_t heard_ms;   /* of this pause, first */
    uint64_t due_ms;     /* no release before */
    uint64_t awaited_ms; /* a command's end waits for the release since; 0 = none does */
    unsigned failures;   /* of releases here */
    bool anew;           /* its address has come to be served here, and poolers do not know */
    struct hf_pooling_run *run;
    struct hf_hold hold;
};

struct hf_pooling {
    struct hf_daemon *daemon;
    struct hf_pooled *pooled;
    struct hf_pooling_run *runs, *watch;
    unsigned run_count;
    struct hf_pooling_asking *asking;
    uint64_t settles;
    uint16_t served[HF_INSTANCES_MAX]; /* here: its face, plus one; 0 = it is not */
    bool seen[HF_INSTANCES_MAX];       /* it was started here, or seen to run */
    bool starts[HF_INSTANCES_MAX];     /* it was started here, and has not served since */
    bool following;                    /* served is up to date */
    uint64_t watch_ms, watch_version;  /* when next; of the configuration, at the last */
    uint64_t notes_taken, notes_watched;
    uint64_t lent_ms; /* until then server_login_retry stays short */
    json_t *troubles[HF_NODES_MAX];
    json_t *wait_next, *wait_now; /* [node, command] of who waits for the next watch, or this */
};

static inline const struct hf_state *hf_pooling_state(const struct hf_pooling *pooling)
{
    return hf_core_state(pooling->daemon->core);
}

/* pooling.c. Poolers know an address. The one place that says whose the address is at which an
 * instance serves, HF_INSTANCE_NONE = no pooler could lead there; and who serves at an instance's.
 */
uint16_t hf_pooling_face(const struct hf_state *state, uint16_t instance);
uint16_t hf_pooling_server(const struct hf_state *state, const char *face);

/* find: NULL = there is none; get: makes it, NULL = out of memory. */
struct hf_pooled *hf_pooled_find(const struct hf_pooling *pooling, const char *name);
struct hf_pooled *hf_pooled_get(struct hf_pooling *pooling, const char *name);
/* Both take over what they are given. False: it was not sent. */
bool hf_pooling_tell(struct hf_pooling *pooling, json_t *message);
bool hf_pooled_note(struct hf_pooled *pooled, json_t *note);
/* With the note's instance and what is ours, unless instance is given, which it takes over. */
json_t *hf_pooled_task(const struct hf_pooled *pooled, const char *what, uint64_t within_ms,
                       json_t *instance);
void hf_pooled_path(const struct hf_pooled *pooled, char *ret, size_t size);
void hf_pooled_consider(struct hf_pooled *pooled); /* whether a release is due */

/* pooling_run.c: takes over task. *slot is the run until done is called, which may be at once;
 * there are always answers. */
typedef void hf_pooling_done_fn(void *user, const json_t *answers);
void hf_pooling_run(struct hf_pooling *pooling, struct hf_pooling_run **slot, json_t *task,
                    hf_pooling_done_fn *done, void *user);
void hf_pooling_abandon(struct hf_pooling_run **slot);
void hf_pooling_runs_free(struct hf_pooling *pooling);

/* pooling_hold.c */
void hf_hold_asked(struct hf_pooling *pooling, uint8_t node, const json_t *message);
void hf_hold_decided(struct hf_pooling *pooling, uint8_t node, const json_t *message);
void hf_hold_told(struct hf_pooled *pooled); /* its note has reached all nodes */
void hf_hold_follow(struct hf_pooled *pooled);
void hf_hold_end(struct hf_pooled *pooled); /* what is paused is owed then */

/* The answer to an ask. name: of what was asked about; obstacle: NULL = there is none. */
void hf_pooling_answer(struct hf_pooling *pooling, const char *name, uint8_t to, uint64_t command,
                       bool paused, const json_t *obstacle);

/* pooling_ask.c */
void hf_asking_answered(struct hf_pooling *pooling, uint8_t node, const json_t *message);
void hf_asking_follow(struct hf_pooling *pooling);
void hf_asking_members(struct hf_pooling *pooling);
void hf_asking_free(struct hf_pooling *pooling);

/* pooling_watch.c */
void hf_pooling_watch_follow(struct hf_pooling *pooling);
void hf_pooling_watch_asked(struct hf_pooling *pooling, uint8_t node, const json_t *message);
void hf_pooling_watch_members(struct hf_pooling *pooling);

#endif
