/* alerts.h - sends alerts (docs/how-to/monitor.md). */
#ifndef HF_DAEMON_MODULES_ALERTS_ALERTS_H
#define HF_DAEMON_MODULES_ALERTS_ALERTS_H

#include "daemon/module/module.h"

#define HF_ALERTING_FILE "alerts.json" /* in the state directory */
#define HF_ALERT_TESTS_FILE "alert-tests.json"

/* Whether the daemon can exit. It waits up to HF_VOICE_CARRY_MS for an alert that is being
 * delivered, which would otherwise be sent twice. Ask again each second. */
bool hf_alerts_leave(struct hf_host *host);

/* The refusal to change the configuration, or NULL. told is hf_report_all. */
json_t *hf_alerts_refuse(const struct hf_spec *from, const struct hf_spec *to, uint8_t self,
                         json_t *const *told);

#endif
