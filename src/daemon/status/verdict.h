/* verdict.h - the health verdict that every interface reports. Pure. */
#ifndef HF_DAEMON_STATUS_VERDICT_H
#define HF_DAEMON_STATUS_VERDICT_H

#include "base/warning_code.h"
#include "daemon/status/status.h"

#define HF_HEALTH_NOTE "health" /* key in a node's notes; see daemon/modules/health */

enum hf_severity { HF_SEVERITY_OK, HF_SEVERITY_WARNING, HF_SEVERITY_CRITICAL };

/* From warnings.def. An unlisted code is a warning. */
enum hf_severity hf_code_severity(const char *code);

/* The severity of its code, except that the outage of a replica is only a warning. */
enum hf_severity hf_warning_severity(const struct hf_state *state, const json_t *warning);

/* What works again when a warning has cleared, or NULL for an unlisted code. */
const char *hf_warning_resolved(const char *code);

/* Whether the list has that code, for the named instance or, with NULL, at all. */
bool hf_warnings_have(const json_t *warnings, enum hf_warning_code code, const char *instance);

/* Appends the warnings that follow from the nodes' health notes. */
void hf_warn_health(const struct hf_status_input *input, json_t *warnings);

/* Whether a running replica rejects Holdfast's login, and so cannot be promoted. */
bool hf_health_is_locked_out(const struct hf_status_input *input, uint16_t i);
/* Whether it cannot serve, because of its own server or disk. */
bool hf_health_is_faulty(const struct hf_status_input *input, uint16_t i);
/* Whether its health check finds that clients cannot use it, for any cause. */
bool hf_health_stops_clients(const struct hf_status_input *input, uint16_t i);
/* Whether its health check gets no answer or no new connection. */
bool hf_health_refuses_clients(const struct hf_status_input *input, uint16_t i);

/* Adds "health" to a status and its instances, and "severity" to its warnings. Call it after the
 * last warning was added. */
void hf_verdict_status(const struct hf_status_input *input, json_t *status);

/* Adds the same verdict to the answer to `serving`, and the usable replicas on this node. */
void hf_verdict_serving(const struct hf_status_input *input, const json_t *warnings,
                        json_t *serving);
/* Whether the server of an instance in maintenance mode has stopped. */
bool hf_health_is_stopped(const struct hf_status_input *input, uint16_t i);

#endif
