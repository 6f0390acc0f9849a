/* mute.h - discards the packets that this node's Corosync sends. */
#ifndef HF_DRIVER_NETWORK_MUTE_H
#define HF_DRIVER_NETWORK_MUTE_H

#include <stdbool.h>

#include "driver/network/address.h"

/* Makes the route of hf_dead_end_make the first choice for Corosync's packets from `own`, or the
 * last choice again. Returns 0, also if nothing had to change, or a negative errno. */
int hf_dead_end_mute(const struct hf_address *own, bool mute);

#endif
