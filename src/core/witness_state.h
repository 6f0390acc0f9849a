/* witness_state.h - the replicated state on the witness disk. */
#ifndef HF_CORE_WITNESS_STATE_H
#define HF_CORE_WITNESS_STATE_H

#include "core/event.h"

struct hf_core;

void hf_witness_event(struct hf_core *core, const struct hf_event_witness *event);
void hf_witness_run(struct hf_core *core);
/* The ring, the group or the vote has changed: what was read may not be all. */
void hf_witness_forget(struct hf_core *core);
/* It is the third holder of the state, beside two nodes or the one that is left of them. */
bool hf_on_witness(const struct hf_core *core);
/* One of two nodes was removed, and the witness's vote counts still. */
bool hf_witness_outlives_pair(const struct hf_core *core);
/* This node may have to believe what stands there, and does not know it yet. */
bool hf_witness_unread(const struct hf_core *core);
/* It can hold what is decided now. */
bool hf_witness_takes_part(const struct hf_core *core);
/* It has all that was decided: it took a write since this ring was made. */
bool hf_witness_has_all(const struct hf_core *core);
/* It takes no writes, and not only for the moment that an array needs after a power cut. */
bool hf_witness_fails(const struct hf_core *core);
/* Something waits until it holds it. */
bool hf_witness_awaited(const struct hf_core *core);

#endif
