/* local_companion.h - the services beside an instance that this node runs. */
#ifndef HF_CORE_LOCAL_COMPANION_H
#define HF_CORE_LOCAL_COMPANION_H

#include "core/event.h"

struct hf_core;

/* serves: the server has the role that the state gives it. */
void hf_local_companions(struct hf_core *core, uint16_t instance, bool serves);
void hf_local_companions_seen(struct hf_core *core, uint16_t instance,
                              const struct hf_event_step *step);
void hf_local_companions_leave(struct hf_core *core, uint16_t instance);
bool hf_local_companions_stop(struct hf_core *core, uint16_t instance, uint32_t budget_ms);
bool hf_local_companions_stopped(struct hf_core *core, uint16_t instance, bool ok);

#endif
