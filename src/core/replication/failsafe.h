/*
 * failsafe.h - keeps a replicated instance running when only the cluster layer fails (I7, I15).
 *
 * The commit rule already prevents two writers. These rules limit how long a deposed primary keeps
 * its virtual IP address and answers reads.
 */
#ifndef HF_CORE_REPLICATION_FAILSAFE_H
#define HF_CORE_REPLICATION_FAILSAFE_H

#include <stdbool.h>
#include <stdint.h>

struct hf_core;

/* Whether the member on this node may run without quorum now. */
bool hf_failsafe_has_proof(const struct hf_core *core, uint16_t i);
/* For a node without quorum: the time since which the instance has had neither quorum nor that
 * proof, or UINT64_MAX while it has the proof. */
uint64_t hf_failsafe_unproved_since(struct hf_core *core, uint16_t i);
/* For the coordinator: whether the member keeps its role although its node is lost. */
bool hf_failsafe_spares(struct hf_core *core, uint16_t i);
/* Whether the member on this node can only be a replica, so that no failover depends on its stop.
 */
bool hf_failsafe_is_replica(const struct hf_core *core, uint16_t i);

#endif
