/* local_health.h - whether what runs here is well: its engine, its disks, its key. */
#ifndef HF_CORE_LOCAL_HEALTH_H
#define HF_CORE_LOCAL_HEALTH_H

#include "core/event.h"

struct hf_core;

void hf_local_watch(struct hf_core *core, uint16_t instance);
void hf_local_unwatch(struct hf_core *core, uint16_t instance);
void hf_local_health(struct hf_core *core, uint16_t instance);
void hf_local_probed(struct hf_core *core, uint16_t instance, const struct hf_event_step *step);
void hf_local_written(struct hf_core *core, uint16_t instance, const struct hf_event_step *step);
bool hf_local_disk_hangs(const struct hf_core *core, uint16_t instance);
/* This node stood still: silence in that time says nothing. */
void hf_local_tilted(struct hf_core *core);

#endif
