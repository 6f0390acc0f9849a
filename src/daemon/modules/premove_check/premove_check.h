/* premove_check.h - checks that a database would start again before a command stops it. */
#ifndef HF_DAEMON_MODULES_PREMOVE_CHECK_PREMOVE_CHECK_H
#define HF_DAEMON_MODULES_PREMOVE_CHECK_PREMOVE_CHECK_H

#include <jansson.h>

#include "core/state.h"
#include "daemon/control/parse.h"

/* The databases that a command would stop, with their nodes: {"main":2}. */
json_t *hf_stopped_by(const struct hf_state *state, const struct hf_control_request *request);

#endif
