/* replicated.h - the defaults of `storage: replicated`, which depend on the members. */
#ifndef HF_CONFIG_REPLICATED_H
#define HF_CONFIG_REPLICATED_H

#include "core/spec.h"

/* Sets the defaults that differ from those of other instances. */
void hf_replicated_defaults(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                            struct hf_instance_spec *defaults);

/* What cluster.yaml states under `members` for a member, which may be NULL: only the fields of
 * hf_member_keys, without the values that follow from others. */
void hf_member_stated(const struct hf_spec *spec, const struct hf_instance_spec *member,
                      struct hf_instance_spec *ret);

/* The member of a replicated instance on that node, or NULL. */
const struct hf_instance_spec *hf_member_find(const struct hf_spec *spec,
                                              const struct hf_instance_spec *group, unsigned node);

#endif
