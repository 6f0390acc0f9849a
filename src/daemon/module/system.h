/* system.h - for modules that wrap a device, a socket or the journal. Only holdfastd implements
 * these, so such a module cannot run in the simulator. */
#ifndef HF_DAEMON_MODULE_SYSTEM_H
#define HF_DAEMON_MODULE_SYSTEM_H

#include <uv.h>

#include "daemon/module/host.h"

uv_loop_t *hf_host_loop(struct hf_host *host);

/* Both are NULL while the modules open. */
struct hf_group *hf_host_group(struct hf_host *host);
struct hf_journal *hf_host_journal(struct hf_host *host);

/* The main process of a server that runs on this node, or 0. */
pid_t hf_host_server_pid(struct hf_host *host, uint16_t instance);

#endif
