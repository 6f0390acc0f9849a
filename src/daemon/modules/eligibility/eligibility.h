/* eligibility.h - tells the core what this node lacks to run each instance. */
#ifndef HF_DAEMON_MODULES_ELIGIBILITY_ELIGIBILITY_H
#define HF_DAEMON_MODULES_ELIGIBILITY_ELIGIBILITY_H

#include "daemon/module/module.h"

/* Records whether an instance that runs here would start again. */
void hf_eligibility_restart(struct hf_host *host, uint16_t i, bool possible);

/* Records whether clients accept the certificate of a member that runs here (HF_LACKS_TRUST). */
void hf_eligibility_trust(struct hf_host *host, uint16_t i, bool trusted);

/* Forgets a failed start, because an administrator wants to try again. */
void hf_eligibility_reset(struct hf_host *host, uint16_t i);

#endif
