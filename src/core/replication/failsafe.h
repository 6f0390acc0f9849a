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
struct hf_state;

/* Whether the member on this node may run without quorum now. */
bool hf_failsafe_has_proof(const struct hf_core *core, uint16_t i);
/* Whether it has run on that proof since quorum was lost. */
bool hf_failsafe_has_served(const struct hf_core *core, uint16_t i);
/* How much longer than other instances a member that cannot commit may run without quorum. */
uint32_t hf_failsafe_wait_ms(const struct hf_state *state);
/* For a node without quorum: the time from which timings.quorum_loss_stop counts for the instance,
 * or UINT64_MAX while it has the proof. */
uint64_t hf_failsafe_duty_since(struct hf_core *core, uint16_t i);
/* Releases the addresses of a member that runs without quorum or a proof, and restores them. */
void hf_failsafe_run(struct hf_core *core, uint16_t i);
/* For the coordinator: whether the member keeps its role although its node is lost. */
bool hf_failsafe_spares(struct hf_core *core, uint16_t i);
/* Whether the member on this node can only be a replica, so that no failover depends on its stop.
 */
bool hf_failsafe_is_replica(const struct hf_core *core, uint16_t i);

#endif
