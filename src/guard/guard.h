/*
 * guard.h - the program as a whole, and its verbs. Each of those returns an exit status.
 */
#ifndef HF_GUARD_GUARD_H
#define HF_GUARD_GUARD_H

#include "guard/follow.h"
#include "guard/haproxy.h"
#include "guard/systemd.h"

struct hf_guard_options {
    const char *file, *state, *run; /* a file, two folders */
    bool json, file_only;
    const char *instance, *nodes, *port, *certificates; /* of setup; NULL = not given */
    bool trust_nodes;
};

/* Of a unit, beside its rule and what decide.c has. */
struct hf_guard_work {
    struct hf_guard_job job;
    bool resets;                  /* the job is the first half of a recycling */
    json_t *resume;               /* that belongs to the pause that was made */
    char user[HF_GUARD_TEXT_MAX]; /* likewise */
    char last[HF_ERROR_TEXT_MAX]; /* said of it */
    int64_t last_ms;              /* wall clock */
};

struct hf_guard_routing {
    json_t *proxies;   /* the latest (proxies.h); NULL until the cluster has answered */
    int64_t due_ms;    /* when to compare HAProxy with them again */
    uint64_t reloaded; /* the stamp for which HAProxy was last reloaded */
    bool applied;      /* HAProxy has confirmed them */
    struct hf_guard_probe probes[HF_GUARD_PROBES_MAX];
    struct hf_error problem;
};

struct hf_guard {
    const struct hf_guard_options *options;
    struct hf_guard_settings settings; /* with a rule that needs nothing for each unit that is held,
                                          and no longer in the file */
    struct hf_guard_follow follow;
    struct hf_guard_world world;
    struct hf_guard_routing routing;
    struct hf_guard_shown shown[HF_GUARD_UNITS_MAX];
    struct hf_guard_work work[HF_GUARD_UNITS_MAX];
    json_t *remembered, *published; /* what the two files hold */
    json_t *said;                   /* the last words, by what they were about */
};

/* follows: false = resume all, and end. */
int hf_guard_run(struct hf_guard *guard, bool follows);
int hf_guard_status(struct hf_guard *guard);
int hf_guard_check(struct hf_guard *guard);
int hf_guard_setup(struct hf_guard *guard);

/* route.c. Steers HAProxy if anything is due, and returns when to call it again. */
int64_t hf_guard_route(struct hf_guard *guard);

/* check.c. Whether HAProxy could listen on the route's ports. */
bool hf_guard_ports_check(const struct hf_guard *guard, const struct hf_guard_route *route,
                          struct hf_error *error);

/* memory.c. Recall: 0; -EBADMSG when it is damaged, -E2BIG when not all that is held has room
 * beside the rules, or why it cannot be read. Remember: writes if anything has changed. */
int hf_guard_recall(struct hf_guard *guard);
int hf_guard_remember(struct hf_guard *guard);

/* report.c. Lock: a descriptor; -EAGAIN when another guard has it; a negative errno. */
int hf_guard_lock(const struct hf_guard_options *options);
int hf_guard_publish(struct hf_guard *guard);

#endif
