/* zones.h - the default and the rules of replicas.cross_site. */
#ifndef HF_CONFIG_ZONES_H
#define HF_CONFIG_ZONES_H

#include "core/spec.h"

struct hf_reader;

/* Whether the node of any synchronous member has a site label. */
bool hf_zones_are_labelled(const struct hf_spec *spec, const struct hf_instance_spec *group);
/* The members' nodes that have no site label. */
uint64_t hf_zones_unlabelled(const struct hf_spec *spec, const struct hf_instance_spec *group);
/* The default of replicas.required unless cross_site is off. */
bool hf_zones_default_required(const struct hf_spec *spec, const struct hf_instance_spec *group);

/* `before` is instance i in the current configuration, or NULL if it is not replicated there. */
uint8_t hf_zones_default(const struct hf_reader *r, unsigned i,
                         const struct hf_instance_spec *before);
void hf_check_zones(struct hf_reader *r, unsigned i, const struct hf_instance_spec *before);

#endif
