/* recovery.h - estimates how long a failover would take. */
#ifndef HF_DAEMON_MODULES_RECOVERY_RECOVERY_H
#define HF_DAEMON_MODULES_RECOVERY_RECOVERY_H

#include "daemon/module/module.h"

/* Measurements of a server that runs on this node. */
struct hf_recovery_now {
    uint32_t generation; /* of its start, 0 = none seen */
    uint64_t replayed;   /* log bytes at that start, or HF_RECOVERY_UNKNOWN */
    uint64_t engine_ms;  /* duration of that start */
    uint64_t log_bytes;  /* to replay now, or HF_RECOVERY_UNKNOWN */
};

/* The caller can update these with better measurements. */
struct hf_recovery_now *hf_recovery_of(struct hf_host *host, uint16_t instance);

/* Sets the longest failover delay of the instances on this node. */
void hf_recovery_set_delay(struct hf_host *host, uint16_t longest_ms);

/* Returns false unless the instance is online here and its log size is known. */
bool hf_recovery_now(struct hf_host *host, uint16_t instance, struct hf_recovery_estimate *ret);

/* Whether the instance fails over only together with everything else on its node. */
bool hf_recovery_waits_for_all(const struct hf_spec *spec, uint16_t instance);

#endif
