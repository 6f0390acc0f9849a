/* alerts.h - the keys under `alerts:`. */
#ifndef HF_CONFIG_ALERTS_H
#define HF_CONFIG_ALERTS_H

#include "config/reader.h"

/* The numbers are stored. */
enum hf_alert_format {
    HF_ALERT_HOLDFAST,
    HF_ALERT_SLACK,
    HF_ALERT_TEAMS,
    HF_ALERT_DISCORD,
    HF_ALERT_PAGERDUTY,
    HF_ALERT_ALERTMANAGER,
    HF_ALERT_FORMATS
};

extern const char *const hf_alert_formats[HF_ALERT_FORMATS + 1];
extern const struct hf_key hf_alerts_keys[];

/* What belongs to a way stands only beside that way. */
void hf_check_alerts(struct hf_reader *r);

#endif
