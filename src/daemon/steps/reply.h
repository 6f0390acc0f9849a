/* reply.h - passes a driver's reply to the core. */
#ifndef HF_DAEMON_STEPS_REPLY_H
#define HF_DAEMON_STEPS_REPLY_H

#include "daemon/module/module.h"

void hf_step_replied(struct hf_host *host, const struct hf_driver_reply *reply);

#endif
