/*
 * A CIB from anywhere: it is refused with a reason, or something comes of it that is YAML, whatever
 * stood in the CIB: what the configuration then says against it is about values, and an instance
 * that was found is there.
 */
#include <stdlib.h>
#include <string.h>

#include "config/config.h"
#include "import/pacemaker.h"
#include "target.h"

/* None of these is about a value: the text would not be what was meant. */
static const char *const never[] = {"unknown key",  "YAML alias",      "tags (",
                                    "stands twice", "second document", "not well-formed"};

static void check_text(const struct hf_strbuf *text)
{
    static struct hf_spec spec;
    static struct hf_config_errors errors;
    int r = hf_config_parse("x", text->data, text->length, NULL, &spec, &errors);
    HF_ASSERT(r == 0 || r == HF_CONFIG_INVALID);
    for (unsigned e = 0; r > 0 && e < errors.count; e++)
        for (size_t k = 0; k < sizeof(never) / sizeof(never[0]); k++)
            HF_ASSERT(!strstr(errors.items[e].text, never[k]));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_import import;
    struct hf_error error = {""};
    int r = hf_import_pacemaker((const char *)data, size, NULL, &import, &error);
    HF_ASSERT(r == 0 || (r == -EINVAL && error.text[0]));
    if (r < 0)
        return 0;
    check_text(&import.text);
    hf_import_release(&import);
    return 0;
}
