/* redact.h - removes secrets from a report. `known` is a JSON object whose keys are secrets. */
#ifndef HF_CLI_DIAGNOSE_REDACT_H
#define HF_CLI_DIAGNOSE_REDACT_H

#include <jansson.h>

#include "base/strbuf.h"
#include "core/spec.h"

/* Adds the secrets of a configuration, and of this node's password files that it names. */
void hf_redact_learn(json_t *known, const struct hf_spec *spec);

/* Returns where the first apparent secret in a line starts, or NULL. That is the end of the line if
 * the secret can follow on the next one. */
const char *hf_redact_find(const char *line);

/* Hides known secrets, and the rest of a line from an apparent secret on. */
void hf_redact_text(json_t *known, const char *text, struct hf_strbuf *out);

/* The same for every string, in place. key is the name of the value, or "". */
void hf_redact_json(json_t *known, const char *key, json_t *value);

#endif
