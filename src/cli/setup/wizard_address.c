/* wizard_address.c - asks for a list of virtual IP addresses, or none, and checks the answer. */
#include "cli/setup/wizard_address.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "cli/setup/wizard_check.h"
#include "config/config.h"
#include "validate/virtual_network.h"

#define SEPARATORS " \t,[]\"'"

struct answer {
    struct hf_validate_input input;
    struct hf_instance_spec *instance;
};

void hf_wizard_choose_port(const struct hf_spec *spec, struct hf_instance_spec *instance)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *other = &spec->instances[i];
        uint16_t port = hf_config_engine_port(&other->engine);
        if (other != instance && other->name[0] &&
            (!other->address[0] || hf_spec_listens_on_node(other)) &&
            port >= hf_config_engine_port(&instance->engine))
            instance->engine.port = (uint16_t)(port + 1);
    }
}

static bool store_list(const char *value, struct hf_instance_spec *instance)
{
    struct hf_addresses_spec *addresses = &instance->addresses;
    for (value += strspn(value, SEPARATORS); *value; value += strspn(value, SEPARATORS)) {
        int length = (int)strcspn(value, SEPARATORS);
        if (addresses->more_count == HF_ADDRESSES_MAX - 1)
            return false;
        (void)snprintf(instance->address[0] ? addresses->more[addresses->more_count++].ip
                                            : instance->address,
                       HF_ADDRESS_MAX, "%.*s", length, value);
        value += length;
    }
    return instance->address[0] != '\0';
}

static bool check(void *user, const char *value, char *why, size_t room)
{
    const struct answer *answer = user;
    struct hf_instance_spec *instance = answer->instance;
    instance->address[0] = '\0';
    instance->engine.port = 0;
    instance->addresses = (struct hf_addresses_spec){.on_node = strcasecmp(value, "none") == 0};
    if (hf_spec_listens_on_node(instance))
        hf_wizard_choose_port(answer->input.spec, instance);
    if (!instance->addresses.on_node && !store_list(value, instance)) {
        (void)snprintf(why, room, "enter 1 to %u IP addresses, or none", HF_ADDRESSES_MAX);
        return false;
    }
    bool fits = hf_wizard_fits(answer->input.spec, instance->name, why, room);
    for (unsigned k = 0; fits && hf_spec_address(instance, k); k++)
        fits = hf_virtual_network_fits(&answer->input, instance, hf_spec_address(instance, k), why,
                                       room);
    return fits;
}

int hf_wizard_ask_address(struct hf_ask *ask, const struct hf_validate_input *input,
                          const struct hf_spec *spec, struct hf_instance_spec *instance)
{
    char name[96], text[200], fallback[HF_ADDRESS_MAX], value[HF_ASK_VALUE_MAX];
    struct answer answer = {*input, instance};
    answer.input.spec = spec;
    if (!hf_config_free_address(spec, fallback))
        (void)snprintf(fallback, sizeof(fallback), "%s",
                       spec->cluster.public_subnet[0] ? "" : "none");
    (void)snprintf(name, sizeof(name), "%s.address", instance->name);
    (void)snprintf(text, sizeof(text), "%s: virtual IP address for clients", instance->name);
    const struct hf_ask_question question = {
        .name = name, .text = text, .fallback = fallback, .check = check, .user = &answer};
    return hf_ask(ask, &question, value);
}
