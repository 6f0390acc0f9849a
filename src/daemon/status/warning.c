#include "daemon/status/warning.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/error.h"
#include "base/json.h"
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

void hf_warning_check(const struct hf_status_input *input, json_t *warning, struct hf_advice advice)
{
    char text[HF_ERROR_TEXT_MAX];
    if (!input->core || advice.verb == HF_VERB_NONE)
        return;
    const struct hf_reason refusal = hf_advice_refusal(input->core, &advice);
    if (refusal.code == HF_REASON_NONE)
        return;
    (void)hf_reason_text(&refusal, &input->state->spec, text, sizeof(text));
    (void)json_object_set_new(
        warning, "hint",
        json_sprintf("The cluster would refuse the following command now: %s. %s", text,
                     hf_json_text(warning, "hint")));
}

void hf_warning_advise(const struct hf_status_input *input, json_t *warning,
                       const struct hf_reason *reason, uint16_t instance)
{
    char hint[HF_ERROR_TEXT_MAX];
    if (!hf_hint_text(reason, &input->state->spec, instance, hint, sizeof(hint)))
        return;
    hf_warning_hint(warning, hint);
    hf_warning_check(input, warning, hf_hint_command(reason, instance));
}
