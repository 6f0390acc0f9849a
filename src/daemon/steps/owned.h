/* owned.h - the drivers are told which disks each instance has where. */
#ifndef HF_DAEMON_STEPS_OWNED_H
#define HF_DAEMON_STEPS_OWNED_H

#include "core/state.h"

/* Before each request; costs nothing while the state is the same. */
void hf_daemon_tell_owned(const struct hf_state *state);

#endif
