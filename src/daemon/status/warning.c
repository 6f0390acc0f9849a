#include "daemon/status/warning.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/error.h"
#include "daemon/words/hint.h"
#include "daemon/words/reply.h"

json_t *hf_warning_named(json_t *list, const char *code, const char *format, ...)
{
    char text[HF_ERROR_TEXT_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    json_t *warning = json_pack("{s:s, s:o}", "code", code, "text", hf_control_text(text));
    (void)json_array_append_new(list, warning);
    return warning;
}

void hf_warning_hint(json_t *warning, const char *hint)
{
    (void)json_object_set_new(warning, "hint", hf_control_text(hint));
}

void hf_warning_advise(json_t *warning, const struct hf_reason *reason, const struct hf_spec *spec,
                       uint16_t instance)
{
    char hint[HF_ERROR_TEXT_MAX];
    if (hf_hint_text(reason, spec, instance, hint, sizeof(hint)))
        hf_warning_hint(warning, hint);
}
