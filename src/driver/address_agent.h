/* address_agent.h - a virtual IP address that an OCF agent moves. */
#ifndef HF_DRIVER_ADDRESS_AGENT_H
#define HF_DRIVER_ADDRESS_AGENT_H

#include "driver/driver.h"

/* Runs the request's address operation for request->address. until_ms is a monotonic deadline. */
void hf_address_agent_run(const struct hf_driver_request *request,
                          const struct hf_driver_address_agent *spec, uint64_t until_ms,
                          struct hf_driver_reply *reply);

/* Whether an agent was started for the address on this node, and has not been stopped since. */
bool hf_address_agent_is_started(const char *ip);

#endif
