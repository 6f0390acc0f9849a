/* members_json.h - finds the members of replicated instances in the "instances" of a status. */
#ifndef HF_BASE_MEMBERS_JSON_H
#define HF_BASE_MEMBERS_JSON_H

#include "base/json.h"

/* Returns the instance or member with that name, or NULL. */
static inline json_t *hf_json_instance_or_member(const json_t *instances, const char *name)
{
    json_t *found = hf_json_named(instances, name);
    for (size_t i = 0; !found && i < json_array_size(instances); i++)
        found = hf_json_named(json_object_get(json_array_get(instances, i), "members"), name);
    return found;
}

/* Returns a new array in which each replicated instance is replaced by its members. */
static inline json_t *hf_json_servers(const json_t *instances)
{
    json_t *servers = json_array();
    for (size_t i = 0; i < json_array_size(instances); i++) {
        json_t *instance = json_array_get(instances, i);
        if (json_array_extend(servers, json_object_get(instance, "members")) < 0)
            (void)json_array_append(servers, instance);
    }
    return servers;
}

/* Whether the role in a member or `copy` object lets a replica become synchronized. Older daemons
 * report only the delay. */
static inline bool hf_json_is_candidate(const json_t *role)
{
    return !hf_json_int(role, "delay_ms") && !json_is_false(json_object_get(role, "synchronous")) &&
           !json_is_false(json_object_get(role, "promote"));
}

#endif
