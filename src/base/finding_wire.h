/*
 * finding_wire.h - findings in node reports and facts, in a form that released nodes can also read.
 *
 * A field holds a line, or a list of lines, with the marker that released nodes search for. The
 * code is stored beside it under "FIELD.INDEX", with the original text if that differs:
 *
 *   {"settings": ["doubtful: x"], "findings": {"settings.0": {"code": "doubtful", "text": "x"}}}
 */
#ifndef HF_BASE_FINDING_WIRE_H
#define HF_BASE_FINDING_WIRE_H

#include <stdbool.h>

#include <jansson.h>

#include "base/finding.h"

/* Gives a code to the text in object[key], or to its last text if it is a list. Returns object. */
json_t *hf_finding_attach(json_t *object, const char *key, enum hf_finding_code code);

/* Reads a finding from a node of any version. index is 0 unless object[key] is a list. */
struct hf_finding hf_finding_get(const json_t *object, const char *key, size_t index);

/* Tests a line, or NULL, for a marker. Only for stored formats that have no field for a code. */
bool hf_finding_stored_is(const char *line, enum hf_finding_code code);

#endif
