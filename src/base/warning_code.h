/* warning_code.h - the codes of the warnings in `status`, generated from warnings.def. */
#ifndef HF_BASE_WARNING_CODE_H
#define HF_BASE_WARNING_CODE_H

#include <stdbool.h>

#include <jansson.h>

/* Only the names are sent and stored. */
enum hf_warning_code {
    HF_WARNING_NONE, /* also stands for a code that only a newer version knows */
#define HF_WARNING(id, ...) HF_WARNING_##id,
#include "base/warnings.def"
#undef HF_WARNING
    HF_WARNING_CODES
};

const char *hf_warning_name(enum hf_warning_code code);
enum hf_warning_code hf_warning_find(const char *name);

/* Tests the "code" field of a warning. */
bool hf_warning_is(const json_t *warning, enum hf_warning_code code);

#endif
