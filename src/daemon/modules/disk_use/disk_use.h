/* disk_use.h - finds other users of the instances' disks on this node. */
#ifndef HF_DAEMON_MODULES_DISK_USE_DISK_USE_H
#define HF_DAEMON_MODULES_DISK_USE_DISK_USE_H

#include "daemon/module/module.h"

/* HF_LACKS_FREE if something else uses the instance's disk here, with HF_LACKS_REST if it can
 * write. Otherwise 0. */
uint8_t hf_disk_use_obstacles(struct hf_host *host, uint16_t instance);

/* The major server version that the instance's data requires, or 0 if it is unknown. */
uint16_t hf_disk_use_data_version(struct hf_host *host, uint16_t instance);

#endif
