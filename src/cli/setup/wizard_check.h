/*
 * wizard_check.h - an answer is judged at its question, as apply would judge it after the last one.
 */
#ifndef HF_CLI_WIZARD_CHECK_H
#define HF_CLI_WIZARD_CHECK_H

#include <stdbool.h>
#include <stddef.h>

#include "core/spec.h"

/* Whether the specification says nothing wrong about name, an instance or "witness"; if it does,
 * why, in at most room bytes. What is wrong elsewhere in it counts for nothing. */
bool hf_wizard_fits(const struct hf_spec *spec, const char *name, char *why, size_t room);

/* A check of hf_ask: names of nodes or instances, with blanks or commas between. */
bool hf_wizard_are_names(void *user, const char *value, char *why, size_t room);

#endif
