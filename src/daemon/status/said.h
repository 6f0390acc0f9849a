/*
 * said.h - what an owner's driver said of a failure, or of a stop that had to use force. History
 * has no room for that: it stands beside its record, in a row of daemon/modules/audit.
 */
#ifndef HF_DAEMON_STATUS_SAID_H
#define HF_DAEMON_STATUS_SAID_H

#include "daemon/status/status.h"

/* Codes of rows; of the name of an instance, for one decision may be about many. */
#define HF_SAID_CAUSE "cause %.40s"
#define HF_SAID_FORCED "force %.40s"

/* Whether that is a failure of an engine that served, and not of its node or its disk. */
bool hf_said_is_engines(uint16_t reason);

/* Whether by this record an instance has failed on its owner, and is restarted or given up there.
 */
bool hf_said_is_failure(const struct hf_history_record *record);

/* Of the failure that led to how the instance is now; "" = there was none, or nothing is known. */
const char *hf_said_cause(const struct hf_status_input *input, uint16_t instance);

/* notes.c: what was said of its last failure, unless that is only a node's other version and
 * another node has failed, too: then of that. "" = nothing. */
const char *hf_said_detail(const struct hf_status_input *input, uint16_t instance);

/* engines.c: what a node lacks for the instance by its notes, as "detail" of a refusal. */
void hf_said_add_lacks(const json_t *notes, const char *instance, json_t *error);

/* Its last stop, if that was decided later than after and had to use force: a sentence. */
bool hf_said_forced(const struct hf_status_input *input, uint16_t instance, uint64_t after,
                    char *ret, size_t size);

/* engine-failed: it is served again, after a failure of its engine a short while ago. */
void hf_warn_engine_failed(const struct hf_status_input *input, json_t *list, uint16_t instance);

#endif
