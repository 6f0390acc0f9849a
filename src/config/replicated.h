/* replicated.h - the defaults of `storage: replicated`, which depend on the number of members. */
#ifndef HF_CONFIG_REPLICATED_H
#define HF_CONFIG_REPLICATED_H

#include "core/spec.h"

/* Sets the defaults that differ from those of other instances. */
void hf_replicated_defaults(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                            struct hf_instance_spec *defaults);

bool hf_replicated_allows_quorum(const struct hf_instance_spec *instance);

#endif
