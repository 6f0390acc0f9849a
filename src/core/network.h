/* network.h - the public network, over which clients come: of this node, and as others told. */
#ifndef HF_CORE_NETWORK_H
#define HF_CORE_NETWORK_H

#include "core/event.h"

struct hf_core;

void hf_network_watch(struct hf_core *core);
void hf_network_seen(struct hf_core *core, const struct hf_event_step *step);
void hf_network_told(struct hf_core *core, uint8_t node, uint8_t level);
/* Whether the loss of it is a failure of the instance. */
bool hf_network_matters(const struct hf_core *core, uint16_t instance);
/* Whether node has less of it than another one that may run the instance. */
bool hf_network_worse(const struct hf_core *core, uint16_t instance, uint8_t node);
/* Whether what runs is to leave its owner for that now. */
bool hf_network_leaves(struct hf_core *core, uint16_t instance);

#endif
