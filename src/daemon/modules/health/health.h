/* health.h - answers `status` with the warnings of all modules and the health verdict. */
#ifndef HF_DAEMON_MODULES_HEALTH_HEALTH_H
#define HF_DAEMON_MODULES_HEALTH_HEALTH_H

#include "daemon/module/module.h"

/* All warnings, except those about alert delivery and forced quorum. The caller owns them. */
json_t *hf_health_warnings(struct hf_host *host, const struct hf_status_input *input);

#endif
