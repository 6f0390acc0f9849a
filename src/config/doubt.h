/* doubt.h - values that are valid, but are probably mistakes. */
#ifndef HF_CONFIG_DOUBT_H
#define HF_CONFIG_DOUBT_H

#include "config/config.h"

/* Appends "holdfast VERB: warning: ...\n  what to do\n" for each. Omits those that also apply to
 * `before`, which may be NULL. */
void hf_config_doubts(const char *verb, const struct hf_spec *before, const struct hf_spec *spec,
                      struct hf_strbuf *out);

#endif
