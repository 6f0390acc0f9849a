/* trial_array.h - inside a trial (trial.h): what differs from one array, and its cabling, to the
 * next. */
#ifndef HF_DRIVER_TRIAL_ARRAY_H
#define HF_DRIVER_TRIAL_ARRAY_H

#include "driver/disk/trial.h"

/* The node has registered: tries each of its paths, and says how the step REGISTER went. */
void hf_trial_tell_paths(struct hf_trial *trial);

/* It has taken the disk from that node: says how the step PREEMPT went, and which fencing fits. */
void hf_trial_tell_preempt(struct hf_trial *trial, const char *from);

#endif
