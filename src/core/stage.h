/* stage.h - a specification on its way to all members, in parts, before it is decided. */
#ifndef HF_CORE_STAGE_H
#define HF_CORE_STAGE_H

#include "core/message.h"

struct hf_core;

void hf_stage_message(struct hf_core *core, uint8_t node, struct hf_message *message);
/* Whether a change switches to a staged copy of which this member could not read a part. */
bool hf_stage_unreadable(const struct hf_core *core, const struct hf_change *change);
void hf_stage_drop(struct hf_core *core);
void hf_stage_decided(struct hf_core *core, uint8_t origin, uint64_t id);
void hf_stage_send_more(struct hf_core *core);
struct hf_reason hf_stage_check(const struct hf_core *core, uint8_t origin, uint64_t id);
/* HF_REASON_CONFIG_RUNNING, of the first instance that must be offline for it; else CONFIGURED. */
struct hf_reason hf_spec_against_running(const struct hf_state *state, const struct hf_spec *to);

#endif
