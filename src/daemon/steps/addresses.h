/* addresses.h - copies the addresses of an instance into a driver request. */
#ifndef HF_DAEMON_STEPS_ADDRESSES_H
#define HF_DAEMON_STEPS_ADDRESSES_H

#include "core/spec.h"
#include "driver/driver.h"

/* Sets the virtual IP addresses that the step acts on: those of first, then those of second.
 * Either can be NULL. */
void hf_request_set_addresses(struct hf_driver_request *request,
                              const struct hf_instance_spec *first,
                              const struct hf_instance_spec *second);

/* Makes the engine listen on all addresses of the instance when it runs on node. */
void hf_request_add_listeners(struct hf_driver_request *request,
                              const struct hf_instance_spec *instance,
                              const struct hf_node_spec *node);

#endif
