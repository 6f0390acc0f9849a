/* audit.h - adds to history who ran each command, and details that the state does not hold. */
#ifndef HF_DAEMON_MODULES_AUDIT_AUDIT_H
#define HF_DAEMON_MODULES_AUDIT_AUDIT_H

#include "daemon/module/module.h"

/* Names the user of a command. after is the index of the last decision before the command. */
void hf_audit_decided(struct hf_host *host, const struct hf_reason *reason, uint16_t instance,
                      uint64_t after, const char *by);

/* Adds a user, or a cause, to a known history record. */
void hf_audit_annotate(struct hf_host *host, const struct hf_history_record *record,
                       const char *by);

/* Records that a virtual IP address was restored on this node. */
void hf_audit_address(struct hf_host *host, uint16_t instance);

/* Records an action that changes no state. deed is an HF_DEED_*; instance and by can be "". */
void hf_audit_deed(struct hf_host *host, const char *deed, const char *instance, const char *by);

/* Adds "would not start again" to the latest stop. Returns false if none is later than after. */
bool hf_audit_note_stop(struct hf_host *host, uint16_t instance, uint64_t after);

/* These add a driver's text: the processes ended to free a disk, the cause of a failure, and how a
 * stop was forced. */
void hf_audit_ended(struct hf_host *host, uint16_t instance, const char *text);
void hf_audit_cause(struct hf_host *host, const struct hf_history_record *record, const char *text);
void hf_audit_forced(struct hf_host *host, uint16_t instance, const char *text);

/* Whether the node was drained by its own shutdown, and will therefore resume automatically. */
bool hf_audit_stopped(struct hf_host *host, uint8_t node);

/* These add the annotations, and the actions that changed no state, to an answer to `history`. */
void hf_audit_sign(struct hf_host *host, json_t *history);
void hf_audit_add_undecided(struct hf_host *host, json_t *history,
                            const struct hf_control_request *request);

#endif
