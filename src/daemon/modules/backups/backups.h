/* backups.h - the interface of the backups module. */
#ifndef HF_DAEMON_MODULES_BACKUPS_BACKUPS_H
#define HF_DAEMON_MODULES_BACKUPS_BACKUPS_H

#include "daemon/module/host.h"

/* Reads the backups of an instance that runs here again, so that `status` shows a new one. */
void hf_backups_refresh(struct hf_host *host, const char *name);

#endif
