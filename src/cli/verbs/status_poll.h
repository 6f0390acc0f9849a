/* status_poll.h - for commands that wait until the status shows a result. */
#ifndef HF_CLI_VERBS_STATUS_POLL_H
#define HF_CLI_VERBS_STATUS_POLL_H

#include <stdint.h>

#include <jansson.h>

/* Replaces *servers with the status of every instance and member, by name. Returns an exit code;
 * a failure has been reported. */
int hf_status_servers(json_t **servers);

/* The same after a short pause. Returns HF_EXIT_TIMED_OUT, without a message, once the monotonic
 * clock has passed until_ms. */
int hf_status_poll(json_t **servers, uint64_t until_ms);

#endif
