/*
 * gather.h - the facts of all nodes, for `holdfast validate` (docs/reference/validation.md).
 *
 * Who is asked multicasts ASK. Every daemon, this one as well, says at once that it HEARD, what its
 * clock says, and which of its readings will be the answer; has its facts read by a program
 * (program.h), and multicasts them in parts; who asked puts them together. Nothing of it
 * reaches the core. A node that does not answer in time, leaves, or cannot, is told with the why.
 *
 * The disks of an instance are tried in the same way (driver/disk/trial.h): TRY instead of ASK,
 * another program, and what it prints is the answer. It begins everywhere at once, because the
 * nodes wait for each other at the disk; while one is under way no other is heard.
 *
 * With a text the facts are those for another configuration, as if it were applied: `apply` asks
 * so, before it is.
 *
 * Bounded: HF_GATHER_ASKS questions of a node at a time; one reading at a time, which serves
 * everybody who asked the same before it began; one part of a node on its way at a time, so that
 * what the core has to say never waits behind more than that.
 */
#ifndef HF_DAEMON_MODULES_FACTS_H
#define HF_DAEMON_MODULES_FACTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>
#include <uv.h>

#define HF_GATHER_ASKS 4u
#define HF_GATHER_WAIT_MS 40000u  /* for the facts of a node */
#define HF_GATHER_HEARD_MS 10000u /* for its word that it was asked */
#define HF_GATHER_TELL_MS 1000u   /* between two events while nothing comes */
#define HF_GATHER_TRY_MS 50000u   /* for the program that tries a disk; who asked waits 5 s more */

struct hf_gather;

struct hf_gather_options {
    const char *const *argv; /* the program that reads the facts; copied as pointers */
    unsigned self;           /* this node: corosync's id - 1 */
    uint32_t wait_ms;        /* 0: HF_GATHER_WAIT_MS */
    uint32_t heard_ms;       /* 0: HF_GATHER_HEARD_MS */
    uint32_t tell_ms;        /* 0: HF_GATHER_TELL_MS */
    uint32_t program_ms;     /* for the own program; 0: HF_GATHER_PROGRAM_MS */

    /* Multicasts to all members, this one included, copying data: 0 or a negative errno. Never
     * calls back. */
    int (*send)(void *user, const void *data, size_t length);

    /* What the program reads: this text of a configuration, "" = of the one in force, and what this
     * node knows besides. Owned by the caller (free); NULL: there is none yet. */
    char *(*configuration)(void *user, const char *text);

    /* The program that tries disks, and what it reads: text owned by the caller (free), or NULL
     * with a reason why this node does not try them. round: 1 to 63, the same at all nodes. */
    const char *const *try_argv;
    char *(*trial)(void *user, const char *instance, uint64_t members, unsigned round,
                   const char **ret_why);

    /* Answers a connection; takes over message. last: nothing follows. */
    void (*answer)(void *user, uint64_t connection, json_t *message, bool last);

    /* Name of a node by its bit; never NULL. */
    const char *(*name)(void *user, unsigned node);
    void *user;
};

int hf_gather_new(uv_loop_t *loop, const struct hf_gather_options *options, struct hf_gather **ret);

/* The memory goes with the close callbacks: run the loop once more. NULL is fine. */
void hf_gather_free(struct hf_gather *gather);

/*
 * Asks these members (bit = corosync's id - 1) for a connection; text: the configuration that is
 * meant, at most HF_GATHER_TEXT_MAX long, NULL = the one in force. Events follow: for each node
 * that answered or will not, and each second,
 *     {"event":"facts","heard":1,"of":3,"waiting":["db3"]}
 * with "node" and "facts", or "node" and "why", when it is about a node; then the end,
 *     {"ok":true,"data":{"heard":2,"missing":[{"node":"db3","why":"..."}]}}
 * or at once a refusal. To each node's facts is added
 *     "gathered": {"node":"db1","asked_ms":...,"heard_ms":...,"clock_ms":...}
 * : when it was asked and heard by the clock of who asked, and what its own clock said in between.
 */
void hf_gather_ask(struct hf_gather *gather, uint64_t connection, uint64_t members,
                   const char *text);

/* The same, for what comes of trying the disks of an instance on these members. */
void hf_gather_try(struct hf_gather *gather, uint64_t connection, uint64_t members,
                   const char *instance);

/* A message of the group. False: it is none of ours. node: bit of its sender. */
bool hf_gather_message(struct hf_gather *gather, unsigned node, const void *data, size_t length);

/* Who is in the group now; 0: corosync is lost. Who left is waited for no longer. */
void hf_gather_members(struct hf_gather *gather, uint64_t members);

/* The connection has gone: its question is forgotten. */
void hf_gather_closed(struct hf_gather *gather, uint64_t connection);

#endif
