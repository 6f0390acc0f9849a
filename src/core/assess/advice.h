/* advice.h - the request that restores service, or the reason to wait (I17). */
#ifndef HF_CORE_ASSESS_ADVICE_H
#define HF_CORE_ASSESS_ADVICE_H

#include "core/assess/assess.h"

struct hf_advice {
    enum hf_verb verb; /* HF_VERB_NONE = no command helps now */
    uint16_t instance; /* without a verb: the member that the advice is about, or none */
    uint8_t node;      /* of HF_VERB_RESUME */
    bool waits;        /* the cluster is restoring service automatically */
};

/* For a running primary that does not commit, and for a vacancy. */
struct hf_advice hf_advise(const struct hf_assessment *a);
/* The step towards another primary, for an administrator who does not want to wait. */
struct hf_advice hf_advise_promotion(const struct hf_assessment *a);
/* For an instance or a primary that no node runs. */
struct hf_advice hf_advise_start(const struct hf_assessment *a, uint16_t i);
/* For a replica that does not recover: erase and rebuild it, if its data is not needed. */
struct hf_advice hf_advise_rebuild(const struct hf_assessment *a, uint16_t replica);

/* The retained member that commits wait for, or would wait for without this replica; or
 * HF_INSTANCE_NONE. */
uint16_t hf_retained_substitute(const struct hf_assessment *a, uint16_t replica);

/* Whether the core would accept the advice now, with any loss confirmed. It changes nothing. */
bool hf_advice_is_accepted(const struct hf_core *core, const struct hf_advice *advice);
/* Why the core would refuse the command now without --force, or HF_REASON_NONE. */
struct hf_reason hf_advice_refusal(const struct hf_core *core, const struct hf_advice *advice);

/* candidate.c */
/* Whether the member is known to have every acknowledged commit, so that it needs no --lose. */
bool hf_member_is_lossless(const struct hf_state *state, uint16_t member);
/* Whether its promotion would now skip acknowledged changes, or log that it has lost. */
bool hf_member_lacks_changes(const struct hf_assessment *a, uint16_t member);
/* Whether the member is a former primary whose data is unchanged since it lost that role. */
bool hf_member_is_superseded(const struct hf_state *state, uint16_t member);
/* Whether the member's data is more complete than the other's, as far as the cluster knows. */
bool hf_member_is_ahead(const struct hf_assessment *a, uint16_t member, uint16_t other);
/* The best member to promote while no primary serves, or HF_INSTANCE_NONE. */
uint16_t hf_promotion_candidate(const struct hf_assessment *a);

#endif
