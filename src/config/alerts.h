/* alerts.h - the keys under `alerts:`. */
#ifndef HF_CONFIG_ALERTS_H
#define HF_CONFIG_ALERTS_H

#include "config/reader.h"

extern const struct hf_key hf_alerts_keys[];

/* What belongs to a way stands only beside that way. */
void hf_check_alerts(struct hf_reader *r);

#endif
