/* drainer.h - finds out whether this node was drained by its own shutdown. */
#ifndef HF_DAEMON_MODULES_SHUTDOWN_DRAINER_H
#define HF_DAEMON_MODULES_SHUTDOWN_DRAINER_H

#include "daemon/module/module.h"
#include "daemon/modules/shutdown/undo.h"

enum hf_drainer { HF_DRAINER_OTHER, HF_DRAINER_SHUTDOWN, HF_DRAINER_PROBABLY_SHUTDOWN };

enum hf_drainer hf_shutdown_drainer(struct hf_host *host, const struct hf_shutdown_undo *undo);

#endif
