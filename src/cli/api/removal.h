/* removal.h - the secrets that a removed node still has, according to the configuration. */
#ifndef HF_CLI_API_REMOVAL_H
#define HF_CLI_API_REMOVAL_H

#include <jansson.h>

#include "base/strbuf.h"
#include "core/spec.h"

/* A list of {"kind", "where", "text", "rotate"}, in the order in which to rotate them. It contains
 * no secret. spec: from before the removal; NULL if it is unknown. */
json_t *hf_removal_secrets(const struct hf_spec *spec, const char *node);

/* The same for this node's cluster. */
json_t *hf_removal_secrets_now(const char *node);

void hf_removal_show(const json_t *secrets, const char *node, struct hf_strbuf *out);

#endif
