/* power.h - switching other nodes off and on. */
#ifndef HF_CORE_POWER_H
#define HF_CORE_POWER_H

#include "core/event.h"
#include "core/message.h"

#define HF_POWER_RETRY_MS 30000u /* after every fence agent failed on every node */

struct hf_core;

struct hf_proposal;

void hf_power_run(struct hf_core *core);
/* Its own path to the disks: after what runs here was seen to. */
void hf_power_own(struct hf_core *core);
void hf_power_seen(struct hf_core *core, const struct hf_event_step *step);
void hf_power_told(struct hf_core *core, uint8_t node, const struct hf_report *report);
void hf_power_tell(struct hf_core *core);
/* A new attempt, or a new regime: what was said before counts no more. */
void hf_power_forget(struct hf_core *core, uint8_t node);
void hf_power_renew(struct hf_core *core);

/* decide_power.c */
void hf_propose_power(struct hf_core *core, struct hf_proposal *proposal);
/* by: the reason's second node. Nobody is to run an agent, and the level is 0. */
struct hf_change hf_power_change(uint8_t node, enum hf_power power, enum hf_reason_code code,
                                 uint8_t by);
/* The coordinator, else the first node that is not in the set; HF_NODE_NONE = nobody is left. */
uint8_t hf_power_runner(const struct hf_core *core, uint64_t tried);
/* Whether all have failed at it just now. */
bool hf_power_rests(struct hf_core *core, uint8_t node);
/* The level of the fence agent that comes first for a node; HF_FENCING_MAX = none does. */
uint8_t hf_power_level(const struct hf_core *core, uint8_t node);
/* Whether by could have it switched off without waiting, and the quorum does not need it. */
bool hf_power_at_once(const struct hf_core *core, uint8_t node, uint8_t by);
/* Whether a computer in the ring has time to start its daemon, or is needed for the quorum. */
bool hf_power_spared(struct hf_core *core, uint8_t node);
/* Whether an agent may still switch it off: none has failed everywhere. */
bool hf_power_pending(const struct hf_core *core, uint8_t node);

#endif
