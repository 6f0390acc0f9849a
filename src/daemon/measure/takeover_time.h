/*
 * takeover_time.h - what a takeover tells of the next one, for recovery_model.h. Pure.
 *
 * Its outage, less the engine's start. The wait for a watchdog or a power switch comes again, and
 * counts. A wait for a quorum or for a person may last a night, and does not.
 */
#ifndef HF_DAEMON_TAKEOVER_TIME_H
#define HF_DAEMON_TAKEOVER_TIME_H

#include "core/state.h"
#include "daemon/measure/recovery_model.h"

#define HF_TAKEOVER_DECIDING_MS 1000u /* a longer wait for the decision was one for something */

/* Of the instance's last takeover, which has ended after outage_ms. HF_RECOVERY_UNKNOWN: no node
 * was lost; other takeovers have no fence to wait for, or wait for a stop as well. */
uint64_t hf_takeover_time_ms(const struct hf_state *state, uint16_t instance, uint64_t outage_ms);

#endif
