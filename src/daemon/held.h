/* held.h - commits wait for a copy: is its node gone? Then corosync need not wait long for it. */
#ifndef HF_DAEMON_HELD_H
#define HF_DAEMON_HELD_H

#include "driver/driver.h"

struct hf_daemon;
struct hf_held;

struct hf_held *hf_held_new(struct hf_daemon *daemon);
void hf_held_free(struct hf_held *held);

/* Any reply of an instance's step. */
void hf_held_replied(struct hf_held *held, uint16_t instance, const struct hf_driver_reply *reply);

#endif
