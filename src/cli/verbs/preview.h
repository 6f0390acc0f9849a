/* preview.h - --dry-run and --if-needed for commands that send one request to holdfastd. */
#ifndef HF_CLI_PREVIEW_H
#define HF_CLI_PREVIEW_H

#include <jansson.h>

#include "cli/options.h"

/* Checks the request and prints its effect instead of sending it. Takes ownership of request and
 * returns an exit code. */
int hf_preview(json_t *request, const struct hf_options *options);

/* Whether the cluster is already in the state that the request asks for. False if that is unknown
 * or the caller lacks the role, so that the request itself reports the error. */
bool hf_preview_satisfied(const json_t *request);

/* Prints that there is nothing to change, and returns an exit code. */
int hf_preview_unchanged(const struct hf_options *options);

#endif
