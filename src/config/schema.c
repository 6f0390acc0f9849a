#include "config/schema.h"

#include <string.h>

#include "base/name.h"

const struct hf_key *hf_key_find(const struct hf_key *keys, const char *name)
{
    for (const struct hf_key *key = keys; key->name; key++)
        if (strcmp(key->name, name) == 0 || (key->former && strcmp(key->former, name) == 0))
            return key;
    return NULL;
}

const struct hf_key *hf_key_nearest(const struct hf_key *keys, const char *name)
{
    const struct hf_key *nearest = NULL;
    unsigned least = 1 + (unsigned)strnlen(name, 64) / 3;
    for (const struct hf_key *key = keys; key->name; key++) {
        unsigned distance = hf_name_distance(key->name, name);
        if (key->former && hf_name_distance(key->former, name) < distance)
            distance = hf_name_distance(key->former, name);
        if (distance <= least && (!nearest || distance < least)) {
            nearest = key;
            least = distance;
        }
    }
    return nearest;
}

void hf_key_describe(const struct hf_key *key, struct hf_strbuf *out)
{
    hf_strbuf_add(out, key->doc);
    if (key->former)
        hf_strbuf_addf(out, ". Also accepted, and written by holdfast export, as `%s`",
                       key->former);
}
