/* platform.h - facts and checks for the firewall, SELinux, NetworkManager and dnf-automatic. */
#ifndef HF_VALIDATE_PLATFORM_H
#define HF_VALIDATE_PLATFORM_H

#include "validate/rules.h"

/*
 * Returns a new object with these members:
 *   selinux: {"mode", "configured"}, each "enforcing", "permissive" or "disabled"
 *   network_manager: [{"name", "uuid", "autoconnect", "ignore_carrier", "addresses"}] for the
 *     interfaces that it manages; absent if it runs but does not answer
 *   dnf_automatic: the cluster packages that it would upgrade
 */
json_t *hf_facts_platform(const struct hf_facts_source *source);

hf_node_fn hf_rule_selinux, hf_rule_network_manager, hf_rule_dnf_automatic;
hf_node_fn hf_rule_firewall_corosync;
hf_owner_fn hf_rule_firewall_engine;

#endif
