/* warmth.h - what the databases that run here have in memory is noted, and read after a start. */
#ifndef HF_DAEMON_WARMTH_H
#define HF_DAEMON_WARMTH_H

#include "driver/reply.h"

struct hf_daemon;
struct hf_warmth;

/* NULL when memory ran out. */
struct hf_warmth *hf_warmth_new(struct hf_daemon *daemon);
void hf_warmth_free(struct hf_warmth *warmth);

/* Once a second. */
void hf_warmth_follow(struct hf_warmth *warmth);

/* Sees every answer of a driver; true: it was for this. */
bool hf_warmth_replied(struct hf_warmth *warmth, const struct hf_driver_reply *reply);

/* Its engine is about to be stopped: no worker of this may keep its disks. */
void hf_warmth_end(struct hf_warmth *warmth, uint16_t instance);

#endif
