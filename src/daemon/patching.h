/* patching.h - this node's part in a patch run (core/patch.h): its work, and what people ask. */
#ifndef HF_DAEMON_PATCHING_H
#define HF_DAEMON_PATCHING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "core/limits.h"
#include "daemon/control/parse.h"

struct hf_daemon;
struct hf_gather_program;

/* All zero at first. */
struct hf_patching {
    struct hf_gather_program *starter; /* systemctl */
    bool no_order;                     /* none lies there for the work */
    unsigned rest_s;                   /* nothing is begun for so long */
    uint64_t order;                    /* that was begun last, */
    unsigned refusals;                 /* and how often systemd would not start it */
    uint64_t told_epoch;               /* in which this node told its packages last */
    json_t *packages[HF_NODES_MAX];    /* as each told; NULL = it has not */
};

/* patching.c: once a second; a message of the group, false when it is none of ours; at the end. */
void hf_patching_follow(struct hf_daemon *daemon);
bool hf_patching_message(struct hf_patching *patching, unsigned node, const void *data,
                         size_t length);
void hf_patching_end(struct hf_patching *patching);

/* commands_patch.c: the verbs patch and patch-*. */
void hf_command_patch(struct hf_daemon *daemon, uint64_t connection,
                      const struct hf_control_request *request);

#endif
