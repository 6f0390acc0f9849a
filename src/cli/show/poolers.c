/* What poolers did for the clients of an instance, in `why` and at the end of a move. */
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/show/show.h"

void hf_show_poolers(const json_t *told, const char *lead, const struct hf_terminal *terminal,
                     struct hf_strbuf *out)
{
    char text[300];
    (void)snprintf(text, sizeof(text), "%.70s: %.200s", lead, hf_json_text(told, "text"));
    hf_terminal_wrap(terminal, out, 0, 2, text);
    hf_show_notes(json_object_get(told, "findings"), "  ", terminal, out);
}

void hf_show_notes(const json_t *findings, const char *lead, const struct hf_terminal *terminal,
                   struct hf_strbuf *out)
{
    char text[1800];
    for (size_t f = 0; f < json_array_size(findings); f++) {
        const json_t *finding = json_array_get(findings, f);
        (void)snprintf(text, sizeof(text), "%.900s. %.700s", hf_json_text(finding, "text"),
                       hf_json_text(finding, "hint"));
        hf_strbuf_add(out, lead);
        hf_terminal_wrap(terminal, out, (int)strlen(lead), 4, text);
    }
}
