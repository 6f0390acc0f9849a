/* zones.h - how replicas.cross_site appears in the status. */
#ifndef HF_DAEMON_STATUS_ZONES_H
#define HF_DAEMON_STATUS_ZONES_H

#include <jansson.h>

#include "daemon/status/status.h"

/* The fields that the commit rule has unless cross_site is off. i is any member of the group. */
json_t *hf_zones_rule_json(const struct hf_state *state, uint16_t i);
/* Adds commits-one-site to the list, and returns true, if that applies to this serving primary. */
bool hf_warn_one_site(const struct hf_status_input *input, json_t *list, uint16_t primary);
/* Replaces the hint of commits-wait with one that names every replica to take offline. */
void hf_zones_advise_wait(const struct hf_state *state, json_t *warning, uint16_t primary,
                          bool may_stop);

#endif
