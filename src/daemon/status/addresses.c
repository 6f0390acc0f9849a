/* addresses.c - the warning of an address that its owner lost and cannot put back, as that one told
 * (daemon/modules/addresses). */
#include <stdio.h>

#include "base/error.h"
#include "base/json.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

static const json_t *note_of(const struct hf_status_input *input, uint16_t instance)
{
    const json_t *report = hf_status_notes_of(input, input->state->instances[instance].owner);
    return json_object_get(json_object_get(report, "addresses"),
                           input->state->spec.instances[instance].name);
}

bool hf_address_is_lost(const struct hf_status_input *input, uint16_t instance)
{
    return json_is_string(json_object_get(note_of(input, instance), "text"));
}

void hf_warn_address(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    const struct hf_spec *spec = &input->state->spec;
    const struct hf_instance_spec *own = &spec->instances[instance];
    uint8_t owner = input->state->instances[instance].owner;
    const json_t *one = note_of(input, instance);
    const char *why = json_string_value(json_object_get(one, "text"));
    char hint[HF_ERROR_TEXT_MAX];
    if (!why)
        return;
    const char *node = hf_name_node(spec, owner);
    const char *address =
        json_object_get(one, "address") ? hf_json_text(one, "address") : own->address;
    bool removed = hf_json_bool(one, "removed"), used = hf_json_bool(one, "used");
    json_t *warning = hf_warning(list, HF_WARNING_ADDRESS_LOST,
                                 "%s: clients cannot %s the instance: %s %s %s: %s", own->name,
                                 removed || used ? "reliably reach" : "reach", address,
                                 used      ? "is also used by"
                                 : removed ? "keeps disappearing from"
                                           : "cannot be restored on",
                                 used ? "another host" : node, why);
    if (used)
        (void)snprintf(hint, sizeof(hint),
                       "Find the other host (on %s: arping %s) and remove the address from it. The "
                       "instance recovers the address within seconds.",
                       node, address);
    else if (hf_spec_address_agent(&spec->instances[hf_copy_root(input->state, instance)],
                                   address) ||
             hf_spec_address_agent(own, address))
        (void)snprintf(hint, sizeof(hint),
                       "Check the agent's output in /var/log/holdfast/address-*-ocf.log on %s. Or "
                       "run: holdfast move %s",
                       node, own->name);
    else if (removed)
        (void)snprintf(hint, sizeof(hint),
                       "Check journalctl on %s for the program that removes the address, usually a "
                       "network manager or another cluster manager. Configure it to ignore %s.",
                       node, address);
    else
        (void)snprintf(
            hint, sizeof(hint),
            "Bring up the public interface of %s with the node's own address (check with `ip "
            "address`); Holdfast then restores the virtual IP address. Or run: holdfast move %s",
            node, own->name);
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, instance));
    (void)json_object_set_new(warning, "node", hf_json_node(spec, owner));
}
