/*
 * local.h - what this node itself runs, brought to where the state wants it: local.c says what is
 * next, local_steps.c takes in how it ended, local_stop.c stops, local_size.c resizes.
 */
#ifndef HF_CORE_LOCAL_H
#define HF_CORE_LOCAL_H

#include "core/event.h"
#include "core/lifecycle.h"
#include "core/state.h"

#define HF_CLEAN_RETRY_MS 2000u /* between attempts to remove what could not be removed */
#define HF_ANNOUNCE_MS 200u     /* the address is announced again after this time, doubling */
#define HF_ANNOUNCES 5u

struct hf_core;
struct hf_lane;
struct hf_local;

void hf_local_run(struct hf_core *core);
/* An assignment was decided. When it names this node, this daemon may start it. */
void hf_local_assigned(struct hf_core *core, const struct hf_change *change);
/* Quorum and regime are back: what was not begun before they went may be somebody else's now. */
void hf_local_back(struct hf_core *core);
/* One step on in its life (lifecycle.h); the table must know the trigger in its phase. */
void hf_local_move(struct hf_core *core, uint16_t instance, enum hf_trigger trigger);
/* Whether all is done that its phase stands on. */
bool hf_local_in_order(const struct hf_local *local);
/* It failed here: nothing when its phase cannot fail. */
void hf_local_fail(struct hf_core *core, uint16_t instance, uint8_t status, const char *text);
/* lane: one of this instance, with nothing under way. */
void hf_local_submit(struct hf_core *core, uint16_t instance, struct hf_lane *lane,
                     enum hf_step step, uint32_t deadline_ms);
/* Whether anything of it may be here; on its disk. */
bool hf_local_holds(const struct hf_local *local);
bool hf_local_holds_disk(const struct hf_local *local);
/* Of any instance; what was not inspected yet counts. */
bool hf_local_may_hold(const struct hf_core *core);

/* When what runs here begins to stop for want of quorum. */
uint64_t hf_local_duty_starts(const struct hf_core *core);

/* local_inspect.c */
/* Whether it is known what of it is here, or has been taken for known; if not, it is asked. */
bool hf_local_inspected(struct hf_core *core, uint16_t instance);
void hf_local_found(struct hf_core *core, uint16_t instance, const struct hf_event_step *step);

/* local_steps.c */
void hf_local_step_event(struct hf_core *core, const struct hf_event_step *step);
void hf_local_exited(struct hf_core *core, uint16_t instance, uint32_t generation);

/* local_stop.c */
/* A part of the stop: to be called again until nothing is held. budget_ms: for each step. */
void hf_local_stop(struct hf_core *core, uint16_t instance, bool keep_address, uint32_t budget_ms);
/* Gives up an address that was kept for the next owner, when that has it. */
void hf_local_handover(struct hf_core *core, uint16_t instance);

/* local_size.c */
void hf_local_size(struct hf_core *core, uint16_t instance);
void hf_local_resized(struct hf_core *core, uint16_t instance, const struct hf_event_step *step);

#endif
