/* family.h - who is a copy of whom, by the file alone (core/replication/group.h). */
#ifndef HF_VALIDATE_FAMILY_H
#define HF_VALIDATE_FAMILY_H

#include "core/spec.h"

/* Of one that is no copy: itself. */
static inline const struct hf_instance_spec *hf_source_of(const struct hf_spec *spec,
                                                          const struct hf_instance_spec *instance)
{
    return instance->copies.follows ? &spec->instances[instance->copies.follows - 1] : instance;
}

static inline bool hf_are_kin(const struct hf_spec *spec, const struct hf_instance_spec *one,
                              const struct hf_instance_spec *other)
{
    return one != other && other->name[0] && hf_source_of(spec, one) == hf_source_of(spec, other);
}

#endif
