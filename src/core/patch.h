/*
 * patch.h - a patch run: the nodes are updated one by one, as a part of the replicated state.
 *
 * The coordinator takes a node through its steps (decide_patch.c). Four of them are work on that
 * node, done outside the core: its daemon asks hf_core_patch_deed what is due, and tells how it
 * ended by a request. src/core/PROTOCOL.md, "A patch run".
 */
#ifndef HF_CORE_PATCH_H
#define HF_CORE_PATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "core/limits.h"
#include "core/reason.h"

#define HF_PATCH_COMMAND_MAX 250u /* bytes of one command */
#define HF_PATCH_WORDS_MAX 763u   /* three of them, a line each: update, before, after */
#define HF_PATCH_DETAIL_MAX 255u
#define HF_PATCH_REBOOT_S 900u
#define HF_PATCH_UPDATE_S 3600u

enum hf_patch_state {
    HF_PATCH_NEVER,
    HF_PATCH_RUNNING,
    HF_PATCH_FAILED,
    HF_PATCH_DONE,
    HF_PATCH_ABORTED,
    HF_PATCH_STATES
};

/* Of a node, in their order. */
enum hf_patch_step {
    HF_PATCH_OUTSIDE, /* no part of the run */
    HF_PATCH_WAITING,
    HF_PATCH_JUDGING, /* work: the verdict without it, and what validate says beforehand */
    HF_PATCH_DRAINING,
    HF_PATCH_UPDATING,  /* work */
    HF_PATCH_REBOOTING, /* work */
    HF_PATCH_CHECKING,  /* work: validate */
    HF_PATCH_TRYING,    /* one instance, the canary, is moved onto it */
    HF_PATCH_SERVING,   /* and watched there */
    HF_PATCH_RETURNING, /* instances go home */
    HF_PATCH_PATCHED,
    HF_PATCH_STEPS
};

enum hf_patch_outcome {
    HF_PATCH_UNDER_WAY,
    HF_PATCH_WENT_WELL,
    HF_PATCH_WANTS_REBOOT, /* it went well, and what was installed asks for one */
    HF_PATCH_WENT_WRONG,
    HF_PATCH_CUT_OFF, /* it was begun, never ended, and does not run any more */
    HF_PATCH_OUTCOMES
};

enum hf_patch_reboot { HF_REBOOT_AUTO, HF_REBOOT_NEVER, HF_REBOOT_ALWAYS, HF_REBOOTS };

/* What does not stop the run. */
enum hf_patch_despite {
    HF_DESPITE_NOTHING,
    HF_DESPITE_VERDICT, /* one more failure is not carried; what is down when it is given */
    HF_DESPITE_RULE,    /* policy.survive, too */
    HF_DESPITES
};

/* The key of HF_CHANGE_PATCH; up to SAY they are asked for by HF_VERB_PATCH. */
enum hf_patch_op {
    HF_PATCH_OP_START, /* timings = the terms; text = who asked */
    HF_PATCH_OP_PAUSE,
    HF_PATCH_OP_RESUME, /* number = enum hf_patch_despite, if that is more than it was */
    HF_PATCH_OP_ABORT,
    HF_PATCH_OP_SAY,      /* number = outcome of the work */
    HF_PATCH_OP_COMMANDS, /* text, at the place number */
    HF_PATCH_OP_DETAIL,   /* likewise */
    HF_PATCH_OP_STEP,     /* node; number = step */
    HF_PATCH_OP_CANARY,   /* instance */
    HF_PATCH_OP_KEEP,     /* the node is an administrator's drain from now on */
    HF_PATCH_OP_FAIL,
    HF_PATCH_OP_END,
    HF_PATCH_OPS
};

struct hf_patch_terms {
    uint8_t reboot;            /* enum hf_patch_reboot */
    uint8_t despite;           /* enum hf_patch_despite */
    uint16_t from_min, to_min; /* a node is begun between these, local time; alike = any time */
    uint32_t reboot_s;         /* for a reboot, and for whatever else is waited for */
    uint32_t update_s;
};

struct hf_patch_wish {
    uint8_t op;      /* enum hf_patch_op */
    uint8_t outcome; /* SAY */
    uint64_t order;  /* SAY */
    struct hf_patch_terms terms;
};

struct hf_patch_run {
    uint8_t state;     /* enum hf_patch_state */
    bool paused;       /* no further node is begun */
    uint64_t begun_ms; /* wall clock; names the run */
    uint64_t ended_ms;
    char who[HF_NAME_MAX];
    struct hf_patch_terms terms;
    char commands[HF_PATCH_WORDS_MAX];
    uint64_t absent; /* set of nodes that may be down meanwhile */

    uint8_t node;      /* under work, or HF_NODE_NONE */
    uint64_t order;    /* names its step: index of the decision that began it */
    uint64_t since_ms; /* wall clock */
    uint8_t outcome;   /* enum hf_patch_outcome, of that step */
    bool drained;      /* by the run, which ends that again */
    bool touched;      /* its update may have begun */
    uint16_t canary;   /* or HF_INSTANCE_NONE */
    bool arrived;      /* the canary was given to it */

    struct hf_reason reason; /* why it failed */
    char detail[HF_PATCH_DETAIL_MAX];

    uint8_t steps[HF_NODES_MAX];   /* enum hf_patch_step */
    uint16_t served[HF_NODES_MAX]; /* the canary that served there + 1, 0 = none */
    uint64_t rebooted;             /* set of nodes */
};

/* What a node's own disk has of the newest work that was begun there. */
struct hf_patch_seen {
    uint64_t run, order; /* begun_ms and order; 0 = none */
    uint64_t epoch;      /* in which it was begun */
    uint8_t outcome;
    bool running;  /* some work is, whichever */
    bool rebooted; /* since */
    bool fresh;    /* the computer has only just started: not all of it may be up yet */
};

enum hf_patch_deed { HF_PATCH_WAIT, HF_PATCH_BEGIN, HF_PATCH_TELL };

struct hf_change;
struct hf_core;
struct hf_state;

/* patch.c */
const char *hf_patch_state_word(uint8_t state);
const char *hf_patch_step_word(uint8_t step);
const char *hf_patch_reboot_word(uint8_t reboot);
/* Running or failed: it may go on. */
bool hf_patch_is_open(const struct hf_patch_run *run);
/* Of the node under work; HF_PATCH_OUTSIDE = there is none. */
enum hf_patch_step hf_patch_step_now(const struct hf_patch_run *run);
/* Whether work on this node is awaited. */
bool hf_patch_awaits(const struct hf_state *state, uint8_t node);
/* Why node cannot be taken out while these are up; HF_REASON_NONE = it can. */
struct hf_reason hf_patch_hinders(const struct hf_state *state, uint8_t node, uint64_t up);
/* The first instance that should serve and does not; HF_INSTANCE_NONE = all do. */
uint16_t hf_patch_unsettled(const struct hf_state *state, uint64_t up);
/* How long until its window opens; 0 = it is open. */
uint64_t hf_patch_window_ms(const struct hf_patch_terms *terms, uint64_t local_ms);

/* patch_node.c: what this node is to do about its work now. ret_outcome: what to tell. */
enum hf_patch_deed hf_core_patch_deed(const struct hf_core *core, const struct hf_patch_seen *seen,
                                      uint8_t *ret_outcome);

/* state_patch.c */
void hf_patch_init(struct hf_patch_run *run);
bool hf_patch_terms_valid(const struct hf_patch_terms *terms);
bool hf_patch_valid(const struct hf_patch_run *run);
bool hf_patch_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);
/* What another change, just applied, means for a run that is open. */
void hf_patch_follow(struct hf_state *state, const struct hf_change *change);

#endif
