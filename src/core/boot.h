/* boot.h - limited waits for nodes and disks that are not ready yet after a boot. */
#ifndef HF_CORE_BOOT_H
#define HF_CORE_BOOT_H

#include <stdbool.h>
#include <stdint.h>

struct hf_core;

/* `phase` of the first HF_CHANGE_REGIME after a cold start. The history keeps it for nodes that
 * join later, because one of those can become the coordinator. */
#define HF_REGIME_COLD 1U

/* Finds the time of the last cold start. Called after each new regime. */
void hf_boot_note_regime(struct hf_core *core);

/* Whether the coordinator should postpone placing an instance that has no owner. If so, the core is
 * woken when the wait ends. */
bool hf_boot_delays_start(struct hf_core *core, uint16_t instance);

/* Whether an instance was stopped in order before a recent cold start, and waits for a node. */
bool hf_boot_was_shut_down(const struct hf_core *core, uint16_t instance);

/* Whether the owner should retry a step that found a disk missing, instead of failing the start. */
bool hf_boot_expects_disk(const struct hf_core *core, uint16_t instance);

#endif
