/*
 * dead_end.h - what corosync sends over a network that this node has lost vanishes, as on a cut
 * cable; sending it does not fail.
 *
 * libknet (1.25) sends a packet over one link after the other, and leaves it at the first error: on
 * a node whose private interface is down, or has lost its address, nothing goes out over the public
 * network either until the link is given up, which takes longer than the others wait for the node.
 * So there is a last route for corosync's packets, taken only where no other fits, that ends on
 * this node; and the address counts as the node's own when it stands on no interface. Both last
 * until they are removed, or the node is booted.
 */
#ifndef HF_DRIVER_DEAD_END_H
#define HF_DRIVER_DEAD_END_H

#include <stdbool.h>

#include "driver/network/address.h"

/* own: of this node, from which corosync sends. Returns 0, also when it is there already, or a
 * negative errno. */
int hf_dead_end_make(const struct hf_address *own);

/* Discards all of Corosync's packets from `own` by giving that route priority, or undoes this.
 * Returns 0, also if nothing had to change, or a negative errno. */
int hf_dead_end_mute(const struct hf_address *own, bool mute);

/* Discards only those to `peer`. Returns 0 or a negative errno. */
int hf_dead_end_ignore(const struct hf_address *own, const struct hf_address *peer);

/* Undoes hf_dead_end_ignore for all peers. */
void hf_dead_end_ignore_nobody(const struct hf_address *own);

/* Of this address; what is not there is no error. */
void hf_dead_end_remove(const struct hf_address *own);

#endif
