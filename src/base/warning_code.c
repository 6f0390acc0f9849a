/* warning_code.c - converts between warning codes and their names. */
#include "base/warning_code.h"

#include <string.h>

static const char *const names[] = {
    "",
#define HF_WARNING(id, name, ...) name,
#include "base/warnings.def"
#undef HF_WARNING
};

const char *hf_warning_name(enum hf_warning_code code)
{
    return names[code];
}

enum hf_warning_code hf_warning_find(const char *name)
{
    enum hf_warning_code code = HF_WARNING_CODES - 1;
    while (code != HF_WARNING_NONE && strcmp(names[code], name) != 0)
        code--;
    return code;
}

bool hf_warning_is(const json_t *warning, enum hf_warning_code code)
{
    const char *name = json_string_value(json_object_get(warning, "code"));
    return name && strcmp(name, names[code]) == 0;
}
