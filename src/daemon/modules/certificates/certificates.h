/* certificates.h - lets the settings module renew and report the servers' certificates. */
#ifndef HF_DAEMON_MODULES_CERTIFICATES_CERTIFICATES_H
#define HF_DAEMON_MODULES_CERTIFICATES_CERTIFICATES_H

#include "daemon/module/module.h"

/* Changes whenever the server needs another HF_OP_ENGINE_RELOAD. */
uint64_t hf_certificates_round(struct hf_host *host, uint16_t instance);

/* Takes the result of that operation. */
void hf_certificates_note(struct hf_host *host, uint16_t instance,
                          const struct hf_driver_served *served);

/* The fingerprints (tls/pin.h) that verify the nodes' consoles, separated by spaces: the cluster's
 * authority, and as many others as fit. */
void hf_console_pins(struct hf_host *host, char *ret, size_t size);

#endif
