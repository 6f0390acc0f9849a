#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "cli/output/time_text.h"
#include "cli/show/show.h"

/* "recovering on db3 (generation 18)" */
static void phase_text(const json_t *event, char *text, size_t room)
{
    const char *phase = hf_json_text(event, "phase");
    const char *owner = hf_json_text(event, "owner");
    bool acquiring = strcmp(phase, "acquiring") == 0;
    char generation[40] = "";
    if (acquiring)
        (void)snprintf(generation, sizeof(generation), " (generation %u)",
                       (unsigned)hf_json_int(event, "generation"));
    (void)snprintf(text, room, "%s%s%s%s", phase, owner[0] ? " on " : "", owner, generation);
}

void hf_show_event(const json_t *event, int64_t start_ms, const struct hf_terminal *terminal,
                   struct hf_strbuf *out)
{
    if (!hf_json_is(event, "event", "instance") && !hf_json_is(event, "event", "progress"))
        return;
    char phase[200];
    char text[1600];
    const char *word = hf_json_text(event, "phase");
    /* A member never moves, so it is not a fault that no other node can run it. */
    if (strcmp(word, "stranded") == 0 && strchr(hf_json_text(event, "name"), '@'))
        return;
    bool bad = strcmp(word, "failed") == 0 || strcmp(word, "stranded") == 0;
    const char *reason = hf_json_text(json_object_get(event, "reason"), "text");
    int64_t elapsed_ms = hf_json_int(event, "time_ms") - start_ms;
    if (word[0])
        phase_text(event, phase, sizeof(phase));
    else
        (void)snprintf(phase, sizeof(phase), "%.199s", hf_json_text(event, "text"));
    (void)snprintf(text, sizeof(text), "%s  %s%s%s", hf_json_text(event, "name"), phase,
                   bad && reason[0] ? ": " : "", bad ? reason : "");
    hf_strbuf_addf(out, "%9s  ", hf_time_took(elapsed_ms).text);
    hf_terminal_wrap(terminal, out, 11, 13, text);
}

void hf_show_done(const json_t *data, struct hf_strbuf *out)
{
    const char *text = hf_json_text(data, "text");
    int64_t outage_ms = hf_json_int(data, "outage_ms");
    hf_strbuf_addf(out, "%s%s%s\n", text[0] ? text : "done", outage_ms ? " in " : "",
                   outage_ms ? hf_time_seconds(outage_ms).text : "");
}
