/*
 * versions.h - earlier versions of the configuration on the control socket: what `holdfast config
 * history` lists, and the text of one, as it was or as it can be applied now.
 */
#ifndef HF_DAEMON_MODULES_CONFIGURATION_VERSIONS_H
#define HF_DAEMON_MODULES_CONFIGURATION_VERSIONS_H

#include <jansson.h>

#include "core/state.h"
#include "daemon/control/parse.h"

/* The answers to `versions` and `export`; NULL when memory ran out. */
json_t *hf_versions_answer(const struct hf_state *state, uint32_t count);
/* hide: secrets among the settings (base/secret.h). */
json_t *hf_export_answer(const struct hf_state *state, const struct hf_control_request *request,
                         uint8_t self, bool hide);

#endif
