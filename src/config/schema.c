#include "config/schema.h"

#include <stdio.h>
#include <string.h>

#include "base/name.h"

const struct hf_key *hf_key_find(const struct hf_key *keys, const char *name)
{
    for (const struct hf_key *key = keys; key->name; key++)
        if (strcmp(key->name, name) == 0 || (key->former && strcmp(key->former, name) == 0) ||
            (key->also && strcmp(key->also, name) == 0))
            return key;
    return NULL;
}

const struct hf_key *hf_key_nearest(const struct hf_key *keys, const char *name)
{
    const struct hf_key *nearest = NULL;
    unsigned least = 1 + (unsigned)strnlen(name, 64) / 3;
    for (const struct hf_key *key = keys; key->name; key++) {
        unsigned distance = hf_name_distance(key->name, name);
        const char *other = key->former ? key->former : key->also;
        if (other && hf_name_distance(other, name) < distance)
            distance = hf_name_distance(other, name);
        if (hf_key_is_in(key, HF_NAMES_MANUAL) && distance <= least &&
            (!nearest || distance < least)) {
            nearest = key;
            least = distance;
        }
    }
    return nearest;
}

const struct hf_key *hf_key_manual_path(const struct hf_key *keys, const char *path, char *ret,
                                        size_t size)
{
    char parts[HF_PATH_MAX];
    const struct hf_key *key = NULL;
    bool moved = false;
    (void)snprintf(parts, sizeof(parts), "%s", path);
    ret[0] = '\0';
    for (char *rest = parts; rest;) {
        const char *part = strsep(&rest, ".");
        size_t used = strlen(ret);
        key = keys ? hf_key_find(keys, part) : NULL;
        (void)snprintf(ret + used, size - used, "%s%s", used ? "." : "", key ? key->name : part);
        keys = key ? key->keys : NULL;
        moved |= key && !hf_key_is_in(key, HF_NAMES_MANUAL);
    }
    if (moved && key && key->twin)
        (void)snprintf(ret, size, "%s", key->twin);
    return key;
}
