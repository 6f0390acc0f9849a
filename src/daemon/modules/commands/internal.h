/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_COMMANDS_INTERNAL_H
#define HF_DAEMON_MODULES_COMMANDS_INTERNAL_H

#include <jansson.h>
#include <sys/types.h>

#include "core/state.h"
#include "daemon/control/parse.h"

json_t *hf_working_directory_refuse(const struct hf_state *state, uint8_t self, pid_t client,
                                    const struct hf_control_request *request);

#endif
