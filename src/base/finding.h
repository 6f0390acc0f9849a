/*
 * finding.h - a problem that a driver found: a code for decisions, and a text for users.
 *
 * The code travels beside the text: as the tag of a line in a string buffer, in the "finding" field
 * of a driver reply, and in JSON (finding_wire.h).
 */
#ifndef HF_BASE_FINDING_H
#define HF_BASE_FINDING_H

/* The numbers are neither sent to other nodes nor stored. 0 is HF_FINDING_OTHER. */
enum hf_finding_code {
#define HF_FINDING(id, ...) HF_FINDING_##id,
#include "base/findings.def"
#undef HF_FINDING
    HF_FINDING_CODES
};

enum hf_finding_severity {
    HF_FINDING_IS_ERROR,
    HF_FINDING_IS_WARNING,     /* the instance works despite the problem */
    HF_FINDING_IS_NOT_CHECKED, /* the check could not run */
    HF_FINDING_IS_DATA_LOSS,   /* a move would leave data behind */
};

struct hf_finding {
    enum hf_finding_code code;
    const char *text; /* borrowed, never NULL; "" = nothing was found */
};

enum hf_finding_severity hf_finding_severity(enum hf_finding_code code);

#endif
