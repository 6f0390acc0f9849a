/* family.h - what drivers are told of an instance that has copies, or is one
 * (core/replication/group.h). */
#ifndef HF_DAEMON_STEPS_FAMILY_H
#define HF_DAEMON_STEPS_FAMILY_H

#include "core/event.h"
#include "core/state.h"
#include "driver/driver.h"

/* Adds that to a request, and puts its addresses right. self: this node. */
void hf_family_request(const struct hf_state *state, uint8_t self, const struct hf_action *action,
                       struct hf_driver_request *request);

#endif
