/* poolers.h - the keys of an entry of `poolers:`. */
#ifndef HF_CONFIG_POOLERS_H
#define HF_CONFIG_POOLERS_H

#include "config/reader.h"

extern const struct hf_key hf_pooler_keys[];

/* A pooler is stated once, and does not move with an instance. */
void hf_check_poolers(struct hf_reader *r);

#endif
