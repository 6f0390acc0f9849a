/* tolerance.h - whether the cluster would tolerate one more node failure, as `holdfast plan`
 * computes it. */
#ifndef HF_DAEMON_MODULES_TOLERANCE_TOLERANCE_H
#define HF_DAEMON_MODULES_TOLERANCE_TOLERANCE_H

#include "daemon/module/module.h"

/* Whether the answer for the current layout is still missing. */
bool hf_tolerance_pending(struct hf_host *host);

#endif
