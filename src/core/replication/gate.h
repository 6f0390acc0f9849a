/*
 * gate.h - the one decision about a member's data: follow, rewind, rebuild, set aside or retain.
 *
 * The coordinator asks with what the member has reported, and records the answer as an order. The
 * member's node asks again with what it finds on the disk, just before it acts. Every function that
 * erases, rewinds or truncates a database takes the verdict as an argument (I16).
 *
 * This header depends only on base, because drivers include it.
 */
#ifndef HF_CORE_REPLICATION_GATE_H
#define HF_CORE_REPLICATION_GATE_H

#include <stdbool.h>

#include "base/assert.h"
#include "base/family.h"

enum hf_data_contents {
    HF_CONTENTS_NONE,     /* nothing, or an incomplete copy */
    HF_CONTENTS_CURRENT,  /* a replica of the expected edition */
    HF_CONTENTS_EARLIER,  /* a replica of another edition */
    HF_CONTENTS_STANDBY,  /* a replica that Holdfast did not build */
    HF_CONTENTS_DATABASE, /* a database that is no replica */
    HF_CONTENTS_FILES,    /* anything else that Holdfast did not put there */
    HF_CONTENTS_KINDS
};

/* To the source, which is the data that the member is to follow or receive. */
enum hf_data_relation {
    HF_RELATION_UNKNOWN,      /* not compared yet */
    HF_RELATION_CONTAINED,    /* the source has every commit of this data */
    HF_RELATION_DIVERGED,     /* the source lacks some */
    HF_RELATION_INCOMPARABLE, /* the same database, but the comparison has no result */
    HF_RELATION_AHEAD,        /* the source had those commits, and lost them */
    HF_RELATION_UNRELATED,    /* a different database */
    HF_RELATIONS
};

/* For a new copy. */
enum hf_data_space {
    HF_SPACE_UNMEASURED,
    HF_SPACE_BESIDE,  /* it fits beside the present data, and leaves a reserve */
    HF_SPACE_INSTEAD, /* it fits once the present data is erased */
    HF_SPACE_NONE,
    HF_SPACES
};

struct hf_data_case {
    /* What is on the disk. */
    enum hf_data_contents contents;
    enum hf_data_relation relation;
    enum hf_data_space space;
    bool unmanaged; /* it may have acknowledged commits outside the commit rule */
    bool unusable;  /* it can neither follow nor be rewound, for example without the needed log */
    bool harmless;  /* the commits that the source lacks change no rows, like FLUSH */
    bool source_skipped; /* the source has skipped changes, so its log proves nothing */
    bool source_silent;  /* the source is the other site, and does not answer */
    bool source_follows; /* the source is the other site, which is still this one's standby */
    /* What the cluster knows. */
    enum hf_copy_data order; /* HF_DATA_REWIND is a proof; DISCARD and REJOIN are consent */
    bool counted;            /* the cluster relies on this data, and must hear of a change first */
    bool contested;          /* no promotion explains a divergence, so the source may be at fault */
    bool queued;             /* another member has to be built before this one is erased */
};

enum hf_data_action {
    HF_VERDICT_RETAIN,    /* change nothing, and stay stopped */
    HF_VERDICT_WAIT,      /* change nothing, and ask again */
    HF_VERDICT_COMPARE,   /* find the relation, and ask again */
    HF_VERDICT_FOLLOW,    /* replicate with this data */
    HF_VERDICT_REWIND,    /* undo what the source lacks */
    HF_VERDICT_SET_ASIDE, /* build a new copy, and keep the present data beside it */
    HF_VERDICT_REBUILD,   /* build a new copy, and then delete the present data */
    HF_VERDICT_ERASE,     /* delete the present data, and then build a new copy */
};

/* Only hf_data_judge makes one, which tools/static-checks enforces. */
struct hf_data_verdict {
    enum hf_data_action action;
};

struct hf_data_verdict hf_data_judge(const struct hf_data_case *data);

/* The HF_SAID_* observations with which a node reports data that it retains. */
uint64_t hf_data_said(const struct hf_data_case *data);

static inline bool hf_verdict_discards(struct hf_data_verdict verdict)
{
    return verdict.action >= HF_VERDICT_REWIND;
}

static inline bool hf_verdict_builds(struct hf_data_verdict verdict)
{
    return verdict.action >= HF_VERDICT_SET_ASIDE;
}

#endif
