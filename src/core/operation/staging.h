/*
 * staging.h - a restore to `latest` in two passes; since format 5.
 *
 * The first pass builds and sends the data while the instance serves. The operation then gets
 * HF_WITH_STOP_FIRST and begins again, so that the same jobs add the last commits.
 */
#ifndef HF_CORE_OPERATION_STAGING_H
#define HF_CORE_OPERATION_STAGING_H

#include "core/operation/operation.h"

#define HF_WITH_STAGING 128U

_Static_assert(HF_WITH_STAGING == HF_WITH_REVERT << 1U, "it follows the other options");

/* Whether the operation is in the first pass. */
static inline bool hf_operation_stages(const struct hf_operation *operation)
{
    return (operation->options & (HF_WITH_STAGING | HF_WITH_STOP_FIRST)) == HF_WITH_STAGING;
}

#endif
