/* recovery_work.h - what a crash recovery would have to do now, and how fast the storage is. */
#ifndef HF_DAEMON_MODULES_RECOVERY_WORK_RECOVERY_WORK_H
#define HF_DAEMON_MODULES_RECOVERY_WORK_RECOVERY_WORK_H

#include "daemon/module/module.h"

/* Replaces the replay rate of the estimate by a calculated one, if the contents of the log and the
 * speed of the storage are known. */
void hf_recovery_work_apply(struct hf_host *host, uint16_t instance,
                            struct hf_recovery_estimate *estimate);

#endif
