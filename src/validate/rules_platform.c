/* rules_platform.c - checks the settings of SELinux, NetworkManager and dnf-automatic. */
#include "base/json.h"
#include "validate/platform.h"

void hf_rule_selinux(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *selinux = hf_fact(facts, "platform.selinux");
    if (hf_json_is(selinux, "mode", "permissive") && hf_json_is(selinux, "configured", "enforcing"))
        hf_saw(
            run, HF_RESULT_WARNING, hf_node_name(run, n),
            "SELinux is permissive, but /etc/selinux/config makes it enforcing at the next boot");
    else
        hf_saw(run, hf_json_is(selinux, "mode", "enforcing") ? HF_RESULT_WARNING : HF_RESULT_PASS,
               hf_node_name(run, n), "SELinux is %s", hf_json_text(selinux, "mode"));
}

/* Returns the profile's "ADDRESS/PREFIX", or NULL. */
static const char *profile_address(const json_t *device, const char *address)
{
    const json_t *addresses = json_object_get(device, "addresses");
    size_t length = strlen(address);
    for (size_t i = 0; length && i < json_array_size(addresses); i++) {
        const char *text = json_string_value(json_array_get(addresses, i));
        if (text && strncmp(text, address, length) == 0 && text[length] == '/')
            return text;
    }
    return NULL;
}

static void check_node_address(struct hf_run *run, unsigned n, const json_t *facts,
                               const char *address)
{
    const json_t *entry = NULL;
    const char *name = hf_json_text(hf_fact_interface(facts, address, &entry), "name");
    const json_t *device = hf_json_named(hf_fact(facts, "platform.network_manager"), name);
    const char *node = hf_node_name(run, n), *uuid = hf_json_text(device, "uuid");
    if (!device)
        return;
    if (!hf_json_bool(device, "ignore_carrier")) {
        hf_saw(run, HF_RESULT_WARNING, node, "NetworkManager removes %s when %s loses its carrier",
               address, name);
        hf_advise(run, "Set `ignore-carrier=*` under [main] in a file in "
                       "/etc/NetworkManager/conf.d, and run `systemctl reload NetworkManager`.");
    }
    if (!hf_json_bool(device, "autoconnect")) {
        hf_saw(run, HF_RESULT_WARNING, node, "NetworkManager does not bring up %s on %s at boot",
               address, name);
        hf_advise(run, "On %s, run `nmcli connection modify %s connection.autoconnect yes`.", node,
                  uuid);
    }
    if (!hf_json_bool(entry, "dynamic") && !profile_address(device, address)) {
        hf_saw(run, HF_RESULT_WARNING, node,
               "%s is not in the NetworkManager profile of %s, and is lost when the profile is "
               "activated again",
               address, name);
        hf_advise(run, "On %s, run `nmcli connection modify %s +ipv%d.addresses %s/%d`.", node,
                  uuid, strchr(address, ':') ? 6 : 4, address, (int)hf_json_int(entry, "prefix"));
    }
}

static void check_virtual_address(struct hf_run *run, unsigned n, const json_t *devices,
                                  const char *instance, const char *address)
{
    for (size_t d = 0; d < json_array_size(devices); d++) {
        const json_t *device = json_array_get(devices, d);
        const char *listed = profile_address(device, address);
        if (!listed)
            continue;
        hf_saw(
            run, HF_RESULT_FAIL, hf_node_name(run, n),
            "the NetworkManager profile of %s contains %s, the virtual IP address of instance %s",
            hf_json_text(device, "name"), address, instance);
        hf_advise(run, "On %s, run `nmcli connection modify %s -ipv%d.addresses %s`.",
                  hf_node_name(run, n), hf_json_text(device, "uuid"), strchr(address, ':') ? 6 : 4,
                  listed);
    }
}

void hf_rule_network_manager(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *devices = hf_fact(facts, "platform.network_manager");
    size_t before = run->out->n_seen;
    check_node_address(run, n, facts, run->spec->nodes[n].public_address);
    check_node_address(run, n, facts, run->spec->nodes[n].private_address);
    HF_EACH_INSTANCE(run, i, instance)
    {
        for (unsigned a = 0; hf_spec_address(instance, a); a++)
            check_virtual_address(run, n, devices, instance->name, hf_spec_address(instance, a));
        check_virtual_address(run, n, devices, instance->name, instance->copies.reader);
    }
    if (run->out->n_seen == before)
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n), "NetworkManager %s",
               json_array_size(devices) ? "has no conflicting settings" : "manages no interface");
}

void hf_rule_dnf_automatic(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *packages = hf_fact(facts, "platform.dnf_automatic");
    for (size_t i = 0; i < json_array_size(packages); i++)
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n), "dnf-automatic may upgrade %s",
               hf_fact_text(json_array_get(packages, i), ""));
    if (!json_array_size(packages))
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n),
               "dnf-automatic does not upgrade cluster packages");
}
