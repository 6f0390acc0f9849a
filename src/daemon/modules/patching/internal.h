/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_PATCHING_INTERNAL_H
#define HF_DAEMON_MODULES_PATCHING_INTERNAL_H

#include "daemon/module/module.h"

struct hf_patching {
    struct hf_host *host;
    struct hf_task *starter;        /* systemctl */
    bool no_order;                  /* none lies there for the work */
    unsigned rest_s;                /* nothing is begun for so long */
    uint64_t order;                 /* that was begun last, */
    unsigned refusals;              /* and how often systemd would not start it */
    uint64_t told_epoch;            /* in which this node told its packages last */
    json_t *packages[HF_NODES_MAX]; /* as each told; NULL = it has not */
};

void hf_command_patch(struct hf_host *host, uint64_t connection,
                      const struct hf_control_request *request);

#endif
