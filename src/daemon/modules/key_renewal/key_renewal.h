/* key_renewal.h - the progress of `holdfast key renew`, for other modules. */
#ifndef HF_DAEMON_MODULES_KEY_RENEWAL_KEY_RENEWAL_H
#define HF_DAEMON_MODULES_KEY_RENEWAL_KEY_RENEWAL_H

#include "daemon/module/module.h"

/* Whether Corosync is about to switch keys, or is doing so. Each node drops the old key without
 * waiting for the others, so a node that reloads a few milliseconds late loses its membership
 * until it has switched too. That must not cause a failover. */
bool hf_key_renewal_switching(struct hf_host *host);

/* Whether this node has two keys, or is storing the second. */
bool hf_key_renewal_unfinished(struct hf_host *host);

#endif
