/*
 * trial.h - whether the reservations of a disk really work, tried by all its nodes side by side.
 *
 * The nodes meet at the disk itself: each says by its reservation key how far it is, so nothing
 * else has to carry their steps, and whoever is left can clean up after who died.
 *
 *   each     the disk is not in use here, and nobody else has it       FREE
 *            registers on each path; is it kept over a power cut?      REGISTER, PERSIST
 *   first    once all have registered: reserves                        RESERVE
 *   others   reserve as well, and must be refused                      CONFLICT
 *   second   throws the first out and takes its reservation            PREEMPT
 *   first    sees its key gone, tries to write, and must be refused    FENCED
 *   each     takes its key back, and sees that the disk is as it was   LEFT
 *
 * The disk of an instance that ran once stays reserved for its last owner, so that nobody older
 * writes to it (docs/how-to/fencing.md). Then the last owner is the first, and the reservation is
 * passed from hand to hand and back, and never given up: if the last owner dies in the middle,
 * another node keeps it, with a key of the same generation.
 *
 * Keys of a trial have the instance's generation: an instance that is started meanwhile has a later
 * one and displaces them as it does those of an old owner, and the trial gives way. A registration
 * never replaces a key of somebody else, a preemption names a key of a trial, and the write is one
 * that cannot change the disk: a trial harms nobody who takes the disk at the same moment.
 *
 * Failure modes: whoever does not come, or stops answering, is waited for until a deadline; what
 * then was not tried is said to be so, and keys it left are removed by those that are still there.
 */
#ifndef HF_DRIVER_TRIAL_H
#define HF_DRIVER_TRIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "driver/disk/reservation_device.h"

#define HF_TRIAL_JOIN_MS 10000u /* until all have registered: a daemon may be busy */
#define HF_TRIAL_STEP_MS 5000u  /* for the step of another node */
#define HF_TRIAL_LONGEST_MS 45000u
#define HF_TRIAL_ROUNDS 63u

enum hf_trial_step {
    HF_TRIAL_FREE,
    HF_TRIAL_REGISTER,
    HF_TRIAL_PERSIST,
    HF_TRIAL_RESERVE,
    HF_TRIAL_CONFLICT,
    HF_TRIAL_PREEMPT,
    HF_TRIAL_FENCED,
    HF_TRIAL_LEFT,
    HF_TRIAL_STEPS
};

/* SKIPPED: it could not be tried, or is another node's part. */
enum hf_trial_result { HF_TRIAL_SKIPPED, HF_TRIAL_OK, HF_TRIAL_FAILED };

struct hf_trial_said {
    enum hf_trial_result result;
    char text[160]; /* "" = nothing to say: another node's part */
};

/* What is done to the disk, as reservation_device.h has it; a test has a disk of its own. */
struct hf_trial_disk {
    int (*in_use)(void *user); /* on this node: 1, 0, or a negative errno */
    int (*read)(void *user, struct hf_reservation_state *ret);
    int (*change)(void *user, uint64_t from, uint64_t to); /* registration; 0 = none */
    int (*reserve)(void *user, uint64_t key);
    int (*release)(void *user, uint64_t key);
    int (*preempt)(void *user, uint64_t ours, uint64_t theirs);
    int (*preempt_only)(void *user, uint64_t ours, uint64_t theirs);
    /* NULL: it has one. */
    int (*paths)(void *user, uint64_t key, struct hf_pr_paths *ret);
    int (*persists)(void *user); /* registrations outlive a power cut: 1, 0, negative: not known */
    int (*write)(void *user);    /* HF_PR_CONFLICT: refused; 0: it would have been let through */
    void *user;
};

enum hf_trial_phase {
    HF_TRIAL_GATHERS, /* until all have registered */
    HF_TRIAL_HOLDS,   /* first: until its key is gone */
    HF_TRIAL_LOOKS,   /* others: until the first holds the disk */
    HF_TRIAL_TAKES,   /* second: until the others have looked */
    HF_TRIAL_SEES,    /* second: until the first has tried to write */
    HF_TRIAL_STANDS, /* the others: until the second has taken it; the first: until it gave it up */
    HF_TRIAL_LEAVES,
    HF_TRIAL_WATCHES, /* until nothing of the trial is left */
    HF_TRIAL_OVER
};

struct hf_trial {
    struct hf_trial_disk disk;
    const char *(*name)(unsigned node); /* of a node id, for the texts */
    uint16_t cluster_tag;
    uint32_t generation; /* of the instance, which is offline */
    uint8_t self;        /* node id, 1 to 64 */
    uint8_t round;  /* 1 to HF_TRIAL_ROUNDS: tells the keys of one trial from those of another */
    bool no_abort;  /* cluster.yaml knows that the array lacks PREEMPT AND ABORT */
    uint64_t nodes; /* who takes part; bit = id - 1 */
    struct hf_trial_said said[HF_TRIAL_STEPS];
    /* Its own: */
    enum hf_trial_phase phase;
    uint64_t key;  /* registered; 0 = none */
    uint64_t home; /* to be registered afterwards: the key of the last owner; 0 = none */
    uint8_t first; /* node id */
    bool kept;     /* the disk is reserved for its last owner, who is the first */
    uint64_t since_ms;
    uint64_t changed_ms; /* what stands on the disk has been the same since */
    uint64_t seen;       /* a sum of it */
    bool swept;
    bool abortless; /* the array was seen to lack it */
};

/* The first step: looks and registers. */
void hf_trial_begin(struct hf_trial *trial, uint64_t now_ms);

/* Looks at the disk once and does what is next; to be called again and again. False: it is over,
 * and `said` complete. */
bool hf_trial_go(struct hf_trial *trial, uint64_t now_ms);

/* The disk cannot even be opened: nothing is tried. */
void hf_trial_refuse(struct hf_trial *trial, int error);

/* "free", "register", ... */
const char *hf_trial_step_word(enum hf_trial_step step);
const char *hf_trial_result_word(enum hf_trial_result result);

/* Tries a disk of this machine; returns when it is over. */
void hf_trial_run(struct hf_trial *trial, const char *device);

#endif
