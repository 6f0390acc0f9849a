/*
 * fence_kind.h - what a fence agent is, by what it says to `action=metadata`.
 *
 * "Off" means another thing to each kind. One that tells nothing is somebody's own: a power agent
 * that knows status, off and on.
 */
#ifndef HF_DRIVER_FENCE_KIND_H
#define HF_DRIVER_FENCE_KIND_H

#include <stdbool.h>

enum hf_agent_kind {
    HF_AGENT_POWER,       /* off: the node has stopped, and begins anew */
    HF_AGENT_FABRIC,      /* off: its path to the disks is shut, and it runs on */
    HF_AGENT_RESERVATION, /* off: a key is not on a disk, which it may never have been */
    HF_AGENT_HELPER       /* it goes with another agent, and succeeds without fencing anything */
};

struct hf_agent_traits {
    enum hf_agent_kind kind;
    bool status, off, on, reboot; /* the actions that it has */
    bool unreadable;              /* libxml2 failed, so the other fields are guesses */
};

/* program: its name or path. metadata: all that it said; "" = it was not asked. */
struct hf_agent_traits hf_agent_traits_of(const char *program, const char *metadata);

/* "power", "fabric", "reservation", "helper". */
const char *hf_agent_kind_word(enum hf_agent_kind kind);

/* Why it is no fence, to follow its name in a sentence; NULL = it is one. */
const char *hf_agent_refusal(const struct hf_agent_traits *traits);

#endif
