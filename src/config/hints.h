/* hints.h - advice for keys that cluster.yaml does not have. */
#ifndef HF_CONFIG_HINTS_H
#define HF_CONFIG_HINTS_H

#include "config/reader.h"

/* What to write instead of the unknown key `name` in the map at `path`, or NULL. */
const char *hf_hint_for_key(const char *path, const char *name);

/* Adds one error and returns true if the whole file is a Patroni configuration. */
bool hf_refuse_patroni(struct hf_reader *r);

#endif
