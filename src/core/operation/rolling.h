/*
 * rolling.h - the rolling upgrade, a restart that takes the servers to another release series.
 *
 * It replaces no data, so failovers continue throughout. Administrators see it as an upgrade.
 */
#ifndef HF_CORE_OPERATION_ROLLING_H
#define HF_CORE_OPERATION_ROLLING_H

#include "core/operation/operation.h"

#define HF_WITH_NEW_SERIES 32U /* selects its steps in the table of a restart */

_Static_assert(HF_WITH_NEW_SERIES == HF_WITH_REPLICAS_LAST << 1U, "it follows the other options");

/* `operation` may be NULL. */
bool hf_operation_is_rolling(const struct hf_operation *operation);

/* The kind that the operation has in the history, in JSON and for roles. */
uint8_t hf_operation_shown_kind(const struct hf_operation *operation);

#endif
