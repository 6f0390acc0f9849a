/* local_copy.h - what this node does for a member of a family (copy.h). */
#ifndef HF_CORE_LOCAL_COPY_H
#define HF_CORE_LOCAL_COPY_H

#include "core/event.h"
#include "core/message.h"

struct hf_core;

/* A step is asked for: as what, which is noted. */
struct hf_copy_step hf_local_copy_step(struct hf_core *core, uint16_t i, enum hf_step step);
/* Of what is online here, and is to be. False: it is not yet what the state says. */
bool hf_local_copy_run(struct hf_core *core, uint16_t i);
void hf_local_copy_unwatch(struct hf_core *core, uint16_t i);
/* It was found running; it was promoted in place; its start has ended. */
void hf_local_copy_adopted(struct hf_core *core, uint16_t i);
void hf_local_promoted(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
void hf_local_copy_started(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
/* Records the final log position after a planned stop. */
void hf_local_copy_stopped(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
/* An answer that may be of one of its streams. */
void hf_local_copy_said(struct hf_core *core, uint16_t i, const struct hf_event_step *step);

/* It runs here as a primary, and is none. */
bool hf_local_copy_usurps(const struct hf_core *core, uint16_t i);
/* It gives way, and not in order: nobody is to reach it any more, at once. */
bool hf_local_copy_silenced(const struct hf_core *core, uint16_t i);

void hf_local_copy_report(const struct hf_core *core, uint16_t i, struct hf_report *report);
void hf_local_copy_told(struct hf_core *core, uint8_t node, const struct hf_report *report);
/* A change of its family was applied. */
void hf_local_copy_decided(struct hf_core *core, const struct hf_change *change);

#endif
