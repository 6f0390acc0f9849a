/* witness.h - this node's use of a witness disk or host. */
#ifndef HF_DAEMON_MODULES_WITNESS_WITNESS_H
#define HF_DAEMON_MODULES_WITNESS_WITNESS_H

#include "daemon/module/module.h"

/* Whether the witness votes for this node's partition. */
bool hf_witness_is_voting(struct hf_host *host);

#endif
