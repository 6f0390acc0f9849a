/* family.h - the words that core and drivers share of an instance and its copies (core/copy.h). */
#ifndef HF_BASE_FAMILY_H
#define HF_BASE_FAMILY_H

#include <stdint.h>

#define HF_MEMBERS_MAX 4u

enum hf_copy_role {
    HF_COPY_NONE, /* it has no copies, and is none */
    HF_COPY_PRIMARY,
    HF_COPY_FOLLOWS,
    HF_COPY_KEPT, /* superseded, or it cannot follow: its data stays until a person decides */
    HF_COPY_ROLES
};

/* What a start as a copy may do with data that it finds, and that is no copy. */
enum hf_copy_data {
    HF_DATA_SPARE,
    HF_DATA_ADOPT,   /* it follows with it, if the source has all of it */
    HF_DATA_DISCARD, /* a person said so */
    HF_DATA_WAYS
};

/* What drivers say of a member (hf_event_step.found), and its owner to all. k: a member's number.
 */
#define HF_SAID_NEAR(k) (1u << (k))         /* it streams, and keeps up */
#define HF_SAID_PROVED(k) (1u << (4 + (k))) /* it is seen to be waited for, and has all before */
#define HF_SAID_SILENT(k) (1u << (8 + (k))) /* commits wait for it in vain */
#define HF_SAID_IN_FORCE (1u << 12)         /* the server waits for exactly those it was told */
#define HF_SAID_DEFIED (1u << 13)           /* a setting of its own keeps it from waiting */
#define HF_SAID_OTHER_SITE (1u << 14)       /* that one was promoted, and serves */
#define HF_SAID_CRASH_UNSAFE (1u << 15)     /* it has tables that can lose rows in a crash */
#define HF_SAID_LOG_GONE (1u << 16)         /* of a copy: its source no longer has what it needs */
#define HF_SAID_FORKED (1u << 17)           /* it has what its source does not */
#define HF_SAID_AHEAD (1u << 18)            /* which its source had, and lost in a crash */
#define HF_SAID_FOREIGN (1u << 19)          /* its disk holds what is no copy of its source */
#define HF_SAID_NO_REPLAY (1u << 24)        /* it cannot apply the log that it has received */
#define HF_SAID_SOURCE_GONE (1u << 20)      /* the primary's disk does not answer its node */
#define HF_SAID_VERIFIES (1u << 21)         /* its daemon reports positions in a switchover */
#define HF_SAID_NO_DUMP (1u << 22)          /* a dump cannot copy all of the primary's tables */
_Static_assert(HF_MEMBERS_MAX <= 4, "four bits for each thing that is said of members");

/* The final log position of a primary that did not shut down cleanly. No replica reaches it. */
#define HF_POSITION_UNKNOWN UINT64_MAX

#endif
