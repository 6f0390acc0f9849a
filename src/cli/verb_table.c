/* verb_table.c - looks up the commands that verbs.def defines. */
#include "cli/verbs.h"

#include <string.h>

#include "base/name.h"
#include "cli/verb_options.h"

static const struct hf_verb verbs[] = {
#define VERB(word, function, program, ...) {.name = (word), .run = (function), __VA_ARGS__},
#include "cli/verbs.def"
#undef VERB
};

const struct hf_verb *hf_verbs(size_t *ret_count)
{
    *ret_count = sizeof(verbs) / sizeof(verbs[0]);
    return verbs;
}

const struct hf_verb *hf_verbs_nearest(const char *name)
{
    const struct hf_verb *nearest = NULL;
    unsigned least = 1 + (unsigned)strlen(name) / 3;
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        unsigned distance = hf_name_distance(verbs[i].name, name);
        if (distance <= least && (!nearest || distance < least)) {
            nearest = &verbs[i];
            least = distance;
        }
    }
    return nearest && nearest->alias_of ? hf_verbs_find(nearest->alias_of) : nearest;
}

const struct hf_verb *hf_verbs_find(const char *name)
{
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        if (strcmp(verbs[i].name, name) == 0)
            return &verbs[i];
    return NULL;
}
