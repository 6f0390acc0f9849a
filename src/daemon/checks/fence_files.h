/*
 * fence_files.h - the options of fence agents on this node, looked at when a configuration that
 * names them is applied: two nodes with one outlet, and the wrong one is switched off.
 */
#ifndef HF_DAEMON_CHECKS_FENCE_FILES_H
#define HF_DAEMON_CHECKS_FENCE_FILES_H

#include <jansson.h>

#include "core/spec.h"

/* The answer that refuses the configuration; NULL = nothing is wrong, or a file is not here yet,
 * which validate tells. */
json_t *hf_fence_files_refuse(const struct hf_spec *spec);

#endif
