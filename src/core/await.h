/* await.h - an owner that stands still is waited for, as long as it has asked. */
#ifndef HF_CORE_AWAIT_H
#define HF_CORE_AWAIT_H

#include "core/core.h"

/* This node's daemon says what patience an instance would need here. */
void hf_await_event(struct hf_core *core, const struct hf_event_patience *patience);

/* Whether so long a silence of an instance's owner may still be a pause. */
bool hf_await_bears(const struct hf_core *core, uint16_t i, uint64_t silent_ms);

/* How long a node that has left the ring is waited for from then on, for what it runs now. */
uint32_t hf_await_ms(const struct hf_core *core, uint8_t node);

/* Ends the waiting for those that have nothing left to wait for. */
void hf_await_run(struct hf_core *core);

/* Whether it has left the ring, and its time is not over. */
bool hf_awaited(const struct hf_core *core, uint8_t node);

/* Up, or awaited: what it runs is its own, and the next in line watches it. */
bool hf_owner_stands(const struct hf_core *core, uint8_t node);

#endif
