/* reach.h - checks from the other nodes that an address with an agent is routed to its owner. */
#ifndef HF_DAEMON_MODULES_ADDRESSES_REACH_H
#define HF_DAEMON_MODULES_ADDRESSES_REACH_H

#include "daemon/module/module.h"

#define HF_REACH_MAX 64U

/* Starts as all zeros. */
struct hf_reach {
    unsigned seconds;
    struct hf_reach_target *targets[HF_REACH_MAX];
};

/* Called once a second. Never blocks. */
void hf_reach_tick(struct hf_reach *reach, struct hf_host *host);
void hf_reach_report(const struct hf_reach *reach, json_t *report);
void hf_reach_close(struct hf_reach *reach);

/* An address of the instance that some node no longer reaches and no node does, or NULL. */
const char *hf_reach_lost(struct hf_host *host, uint16_t i);

#endif
