/* storage.h - free space and disk paths on this node. */
#ifndef HF_DAEMON_MODULES_STORAGE_STORAGE_H
#define HF_DAEMON_MODULES_STORAGE_STORAGE_H

#include "daemon/module/module.h"

/* Whether a disk that had paths has lost all of them. */
bool hf_storage_pathless(struct hf_host *host, const char *device);

#endif
