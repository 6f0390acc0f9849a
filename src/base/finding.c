/* finding.c - the severity of each finding code. */
#include "base/finding.h"

enum hf_finding_severity hf_finding_severity(enum hf_finding_code code)
{
    static const enum hf_finding_severity severities[] = {
#define HF_FINDING(id, name, severity, ...) HF_FINDING_IS_##severity,
#include "base/findings.def"
#undef HF_FINDING
    };
    return code < HF_FINDING_CODES ? severities[code] : HF_FINDING_IS_ERROR;
}
