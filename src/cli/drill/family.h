/* family.h - who is drilled under a name, and with whom it can swap; by the data of status. */
#ifndef HF_CLI_DRILL_FAMILY_H
#define HF_CLI_DRILL_FAMILY_H

#include "base/json.h"

/* The instance of that name; for a source, whoever serves in its place. NULL = there is none. */
static inline const json_t *hf_drill_meant(const json_t *status, const char *name)
{
    const json_t *all = json_object_get(status, "instances"), *one = hf_json_named(all, name);
    const json_t *copy = json_object_get(one, "copy");
    bool root = name[0] && hf_json_is(copy, "source", name);
    return root ? hf_json_named(all, hf_json_text(copy, "leader")) : one;
}

/* A copy of that primary which is safe and runs; wanted: only this one, NULL = any. "" = none. */
static inline const char *hf_drill_safe_copy(const json_t *status, const char *primary,
                                             const char *wanted)
{
    const json_t *all = json_object_get(status, "instances");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i), *copy = json_object_get(one, "copy");
        if (hf_json_bool(copy, "safe") && hf_json_is(copy, "leader", primary) &&
            hf_json_is(one, "phase", "online") && (!wanted || hf_json_is(one, "name", wanted)))
            return hf_json_text(one, "name");
    }
    return "";
}

#endif
