/* engine_kinds.h - the engine types that each node supports. */
#ifndef HF_DAEMON_MODULES_ENGINE_KINDS_ENGINE_KINDS_H
#define HF_DAEMON_MODULES_ENGINE_KINDS_ENGINE_KINDS_H

#include "daemon/module/module.h"

/* The refusal to change the configuration, or NULL. force ignores nodes that are down. */
json_t *hf_kinds_refuse(struct hf_host *host, const struct hf_spec *from, const struct hf_spec *to,
                        uint8_t self, bool force);

#endif
