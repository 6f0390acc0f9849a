/* decide.h - the coordinator: compares all that is known with all that should be. */
#ifndef HF_CORE_DECIDE_H
#define HF_CORE_DECIDE_H

#include <stdint.h>

struct hf_core;

struct hf_proposal;

void hf_decide(struct hf_core *core);
/* What follows from the configuration alone: order, weights, relations. */
void hf_order_instances(struct hf_core *core);
/* The part of an epoch that orders rings and terms: what this node knows to be taken. */
uint64_t hf_epoch_term(const struct hf_core *core);
/* Whether the regime in force is above all that were opened in earlier rings. */
bool hf_epoch_of_ring(const struct hf_core *core);
/* decide_instance.c */
void hf_decide_instance(struct hf_core *core, uint16_t instance, struct hf_proposal *proposal);

#endif
