/* translate.h - rewrites a cluster.yaml with the manual's key names or with the released ones. */
#ifndef HF_CONFIG_TRANSLATE_H
#define HF_CONFIG_TRANSLATE_H

#include "base/strbuf.h"

enum hf_key_names {
    HF_NAMES_MANUAL = 1,
    HF_NAMES_RELEASED, /* all releases read them, and programs rely on them */
};

/* Appends a valid configuration in the layout of hf_config_write. Every stated value is kept, even
 * a default. Only comments that start a line are kept. A text that is not YAML is appended as it
 * is. Without memory, `out` fails. */
void hf_config_translate(const char *text, enum hf_key_names names, struct hf_strbuf *out);

#endif
