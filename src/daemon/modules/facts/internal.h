/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_FACTS_INTERNAL_H
#define HF_DAEMON_MODULES_FACTS_INTERNAL_H

#include <stdint.h>

char *hf_facts_trial_task(void *user, const char *instance, uint64_t members, unsigned round,
                          const char **ret_why);

#endif
