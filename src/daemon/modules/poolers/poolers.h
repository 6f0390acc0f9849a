/*
 * poolers.h - pauses connection poolers while an instance moves, so that clients see no errors.
 *
 * For a command, the pause happens before the core gets the request, so an obstacle can refuse it.
 * Any other planned stop is delayed for a limited time. No start ever waits for a pooler.
 */
#ifndef HF_DAEMON_MODULES_POOLERS_POOLERS_H
#define HF_DAEMON_MODULES_POOLERS_POOLERS_H

#include "daemon/modules/requests/requests.h"

/* Submits a command once the poolers of the instances that it stops are paused, or refuses it. */
void hf_poolers_submit(struct hf_host *host, struct hf_command *command,
                       const struct hf_control_request *request,
                       const struct hf_event_request *event);

/* Answers whether a pooler would prevent a patch run. */
void hf_poolers_foresee(struct hf_host *host, uint64_t connection,
                        const struct hf_control_request *request);

/* Adds the instance's latest pause to the output of `why`. */
void hf_poolers_why(struct hf_host *host, uint16_t instance, json_t *why);

/* Adds the instances whose clients were not all paused during the latest patch run. */
void hf_poolers_report(struct hf_host *host, json_t *report);

#endif
