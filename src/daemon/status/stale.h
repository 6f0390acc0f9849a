/* stale.h - warnings and answers about older data, and about storage that can expose it. */
#ifndef HF_DAEMON_STATUS_STALE_H
#define HF_DAEMON_STATUS_STALE_H

#include "daemon/status/status.h"

/* Appends the warnings data-older and disk-lvm for instance i. */
void hf_warn_stale(const struct hf_status_input *input, json_t *list, uint16_t i);

/* Adds "data_older" to the final answer of `online` if older data was refused, or was accepted
 * after generation `before`. Returns the answer, which may be NULL. */
json_t *hf_stale_annotate(const struct hf_state *state, uint16_t i, uint32_t before,
                          json_t *answer);

/* The node whose reservation is on the disks of an offline instance, or HF_NODE_NONE. */
uint8_t hf_reservation_node(const struct hf_status_input *input, uint16_t i);

#endif
