/* lacks.h - what a node would need to run an instance, and does not have: its disks, its server. */
#ifndef HF_CORE_LACKS_H
#define HF_CORE_LACKS_H

#include "core/event.h"
#include "core/message.h"
#include "core/reason.h"

struct hf_core;

/* This node's daemon has looked. */
void hf_lacks_event(struct hf_core *core, const struct hf_event_lacks *lacks);
/* Of a report of this node: its flags, and whether the others are to hear of them. */
uint32_t hf_lacks_flags(const struct hf_core *core, uint16_t instance);
bool hf_lacks_news(const struct hf_core *core, uint16_t instance);
/* Another node says so, or is gone. */
void hf_lacks_told(struct hf_core *core, uint8_t node, const struct hf_report *report);
void hf_lacks_forget(struct hf_core *core, uint8_t node);
/* One that has what it lacked since this was asked last, or HF_NODE_NONE. */
uint8_t hf_lacks_mended(struct hf_core *core, uint16_t instance);

/* Of what is down, and was not just asked for: where somebody writes to its disks, or HF_NODE_NONE.
 */
uint8_t hf_lacks_repair(const struct hf_core *core, uint16_t instance);

/* Its owner says that it would not start again, or has not looked yet. */
bool hf_lacks_restart(const struct hf_core *core, uint16_t instance);

/* Clients that verify this member's certificate would reject it, and accept another member's. */
bool hf_lacks_trust(const struct hf_core *core, uint16_t instance);

/* A start would most likely fail there. That may be wrong or old, so it is the last one to be
 * tried. */
bool hf_lacks_unfit(const struct hf_core *core, uint16_t instance, uint8_t node);

/* What no start can do without. HF_REASON_NONE: nothing, as far as is known. */
enum hf_reason_code hf_lacks(const struct hf_core *core, uint16_t instance, uint8_t node);

#endif
