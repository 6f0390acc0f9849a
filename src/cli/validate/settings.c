#include "cli/validate/settings.h"

#include <stdio.h>

#include "base/child.h"
#include "cli/exits.h"

static int ask(const char *text, size_t length)
{
    const struct hf_child_spec spec = {.program = "/proc/self/exe",
                                       .argv = HF_ARGV("holdfast", "inspect", "settings", "-"),
                                       .input = length ? text : "",
                                       .input_length = length,
                                       .err = HF_CHILD_MEMORY,
                                       .flags = HF_CHILD_INHERIT | HF_CHILD_CONFIRM};
    struct hf_strbuf HF_STRBUF_CLEANUP messages;
    hf_strbuf_init(&messages);
    int status = hf_child_run(&spec, HF_CHILD_FOREVER, &messages);
    (void)fputs(messages.data, stderr); /* through our stream, so that a JSON error has them */
    return status;
}

void hf_settings_tell(const char *verb, const char *text, size_t length)
{
    if (ask(text, length) == HF_EXIT_CHECK_FAILED)
        (void)fprintf(stderr,
                      "%s will refuse these settings on any node with the same database server "
                      "version as this host.\n",
                      verb);
}

int hf_settings_try(const char *verb, const char *text, size_t length)
{
    int status = ask(text, length);
    if (status == HF_EXIT_REFUSED) { /* a fence agent; it has said why */
        (void)fprintf(stderr, "holdfast %s: nothing was changed.\n", verb);
        return HF_EXIT_FILE;
    }
    if (status != HF_EXIT_CHECK_FAILED)
        return HF_EXIT_OK;
    (void)fprintf(
        stderr,
        "holdfast %s: nothing was changed: the server would not start with these settings.\n"
        "  Correct the settings in the file.\n",
        verb);
    return HF_EXIT_FILE;
}
