/*
 * readiness.h - what a cluster lacks for production use.
 *
 * Readiness is separate from the checks: a cluster without backups works, so no check fails and the
 * exit code stays 0. docs/reference/validation.md lists the codes.
 */
#ifndef HF_VALIDATE_READINESS_H
#define HF_VALIDATE_READINESS_H

#include "validate/validate.h"

/* Returns {"ready", "missing", "notes"}, or NULL without memory. Each element of the two lists has
 * "code", "instance" (or null), "text" and "fix". A note names something that Holdfast cannot
 * check, and does not affect "ready". outcomes must hold the results of all checks. */
json_t *hf_readiness(const struct hf_validate_input *input, const struct hf_outcome *outcomes,
                     size_t count);

#endif
