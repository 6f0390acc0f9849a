/*
 * guard.h - who may put an instance's address back on this node.
 *
 * The daemon says it, in memory that its workers share, before it asks for the address to be taken
 * away. Whoever puts it back, or takes it away, holds the guard meanwhile; who comes to put it back
 * is turned away when that is no longer allowed. So it never comes up again behind a stop.
 * Failure modes: a worker that dies in between leaves the guard to the next one; before anybody
 * opened it (tests, tools) it lets everybody in.
 */
#ifndef HF_DRIVER_GUARD_H
#define HF_DRIVER_GUARD_H

#include "driver/network/address.h"

#define HF_GUARD_MAX 1024u

/* Before the workers are forked. 0 or a negative errno. */
int hf_guard_open(void);

/* The daemon: from now on the instance in that slot has its address here, or has not. */
void hf_guard_allow(unsigned slot, bool allowed);

/* For workers. Returns an array with the interface on which each address was seen, or announced,
 * last; index 0 = none since it is allowed. NULL: it is not allowed, and nothing is held. */
struct hf_address_link *hf_guard_enter(unsigned slot);

/* Holds it whatever is allowed. */
void hf_guard_hold(unsigned slot);
void hf_guard_leave(unsigned slot);

#endif
