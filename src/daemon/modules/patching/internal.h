/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_PATCHING_INTERNAL_H
#define HF_DAEMON_MODULES_PATCHING_INTERNAL_H

#include "daemon/module/module.h"

struct hf_patching {
    struct hf_host *host;
    struct hf_task *starter;        /* systemctl */
    bool no_order;                  /* the order file has been removed */
    unsigned retry_in_s;            /* seconds until the next attempt */
    uint64_t order;                 /* the order last started */
    unsigned refusals;              /* failed attempts to start it */
    uint64_t sent_epoch;            /* when this node last sent its packages */
    json_t *packages[HF_NODES_MAX]; /* by node; NULL = not reported */
};

void hf_command_patch(struct hf_host *host, uint64_t connection,
                      const struct hf_control_request *request);

#endif
