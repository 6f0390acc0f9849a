/*
 * blame.h - decides whose fault it is when commits stop: the primary's, a replica's or nobody's.
 *
 * Each side reports only symptoms. A primary without its disk or its network finds its replicas
 * silent, just when one of them has to take over, and a replica that is dropped can no longer do
 * that. README.md has the rules.
 */
#ifndef HF_CORE_REPLICATION_BLAME_H
#define HF_CORE_REPLICATION_BLAME_H

#include "core/replication/decide.h"

/* For the replicas to withdraw a report after their network has returned. */
#define HF_CONFIRM_MS (2 * HF_SILENT_MS)

enum hf_blame_level {
    HF_BLAME_NONE,
    HF_BLAME_SUSPECTED, /* its voters must stay, because they may have to replace it */
    HF_BLAME_FAILED,
};

struct hf_blame {
    enum hf_blame_level primary;
    bool futile;         /* the voters see a stall, but no member could follow one of them */
    uint64_t stalled_ms; /* how long a stall has lasted, or 0; some voters may be yet to see it */
    /* The primary's observations. HF_SAID_SILENT remains only for the replicas that are to blame.
     */
    uint64_t said;
    uint8_t excused; /* the other silent replicas */
    uint8_t spared;  /* the silent replicas that an election may yet need */
    bool cut_off;    /* one stays spared, and commits wait, until the primary's network returns */
    uint8_t lasting; /* the silent replicas that are not expected to return soon */
    uint64_t review_ms; /* the verdict can change then without a report; UINT64_MAX = never */
};

/* Changes nothing, and gives the same verdict on every node that has had the same reports. */
struct hf_blame hf_blame(const struct hf_replication *g);

/* Whether i is a primary that could be replaced, but whose hung disk a voter would not see. Its own
 * test writes then take the place of the voters' reports. */
bool hf_blame_needs_test_writes(struct hf_core *core, uint16_t i);

/* Whether a replica reports a stall that an answer from the primary's port does not refute. */
bool hf_stall_is_behind_port(uint64_t said);

/* Call with every report. Records since when each symptom has lasted. */
void hf_blame_note(struct hf_core *core, uint8_t node, const struct hf_report *report);
/* Call when the reports of the node that runs instance i are discarded. */
void hf_blame_forget(struct hf_core *core, uint16_t i);

/* What this node may report of its driver's observations. A coordinator from before format 5 does
 * not know HF_SAID_UNTESTED, so the node applies that rule for it. */
uint64_t hf_blame_for_format(struct hf_core *core, uint16_t i, uint64_t said);

#endif
