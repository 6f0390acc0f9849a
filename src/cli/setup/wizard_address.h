/* wizard_address.h - the question of `holdfast setup` for an instance's addresses. */
#ifndef HF_CLI_SETUP_WIZARD_ADDRESS_H
#define HF_CLI_SETUP_WIZARD_ADDRESS_H

#include "cli/setup/ask.h"
#include "validate/validate.h"

/* Gives an instance without a virtual IP address a port that no other such instance has. */
void hf_wizard_choose_port(const struct hf_spec *spec, struct hf_instance_spec *instance);

/* Stores the answer in instance, which is part of spec. Returns an exit code. */
int hf_wizard_ask_address(struct hf_ask *ask, const struct hf_validate_input *input,
                          const struct hf_spec *spec, struct hf_instance_spec *instance);

#endif
