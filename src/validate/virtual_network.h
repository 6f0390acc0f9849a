/* virtual_network.h - checks that a virtual IP address works on every node that can hold it. */
#ifndef HF_VALIDATE_VIRTUAL_NETWORK_H
#define HF_VALIDATE_VIRTUAL_NETWORK_H

#include "validate/validate.h"

/* Returns false with the reason in why. Ignores nodes whose facts are missing. */
bool hf_virtual_network_fits(const struct hf_validate_input *input,
                             const struct hf_instance_spec *instance, const char *ip, char *why,
                             size_t room);

/* The check network.virtual-network. */
struct hf_run;
void hf_rule_virtual_network(struct hf_run *run);

#endif
