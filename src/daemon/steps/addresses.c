/* addresses.c - copies the addresses of an instance into a driver request. */
#include "daemon/steps/addresses.h"

#include <stdio.h>
#include <string.h>

#define SET(to, from) (void)snprintf(to, sizeof(to), "%s", from)

_Static_assert(2 * HF_ADDRESSES_MAX <= HF_DRIVER_ADDRESSES_MAX, "two instances fit in a request");
_Static_assert(2 * HF_ADDRESS_AGENTS_MAX <= HF_DRIVER_ADDRESS_AGENTS_MAX, "their agents fit too");

static void add(struct hf_driver_request *request, const struct hf_instance_spec *instance)
{
    struct hf_driver_addresses *to = &request->addresses;
    const char *ip;
    if (!request->address[0])
        request->prefix = instance->prefix;
    for (unsigned k = 0; (ip = hf_spec_address(instance, k)) != NULL; k++)
        (void)snprintf(request->address[0] ? to->more[to->more_count++] : request->address,
                       HF_DRIVER_ADDRESS_MAX, "%s", ip);
    for (unsigned k = 0; k < instance->addresses.agent_count; k++) {
        const struct hf_address_agent_spec *from = &instance->addresses.agents[k];
        struct hf_driver_address_agent *agent = &to->agents[to->agent_count++];
        SET(agent->ip, from->ip);
        SET(agent->agent, from->agent);
        SET(agent->settings, from->settings);
    }
}

void hf_request_set_addresses(struct hf_driver_request *request,
                              const struct hf_instance_spec *first,
                              const struct hf_instance_spec *second)
{
    request->address[0] = '\0';
    request->addresses.more_count = request->addresses.agent_count = 0;
    if (first)
        add(request, first);
    if (second)
        add(request, second);
}

void hf_request_add_listeners(struct hf_driver_request *request,
                              const struct hf_instance_spec *instance,
                              const struct hf_node_spec *node)
{
    struct hf_driver_addresses *to = &request->addresses;
    for (unsigned k = 0; k < instance->addresses.more_count; k++) {
        size_t used = strlen(to->listen);
        (void)snprintf(to->listen + used, sizeof(to->listen) - used, ",%s",
                       instance->addresses.more[k].ip);
    }
    if (hf_spec_listens_on_node(instance))
        SET(to->node, node->public_address);
}
