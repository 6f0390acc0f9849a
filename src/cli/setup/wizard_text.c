#include <errno.h>
#include <string.h>

#include "cli/setup/wizard.h"
#include "config/config.h"
#include "config/translate.h"

/* Before the line that begins with key. */
static const struct {
    const char *key, *comment;
} comments[] = {
    {"cluster:",
     "# Written by `holdfast setup`. After editing this file, run holdfast apply FILE.\n"
     "# For all available keys, see holdfast sample --all and cluster.yaml(5).\n"},
    {"networks:", "\n# Clients use the public network. Cluster traffic uses every network.\n"},
    {"witness:", "\n# The witness provides a tie-breaking quorum vote (docs/how-to/witness.md).\n"},
    {"nodes:", "\n# A passive node is a spare that stays empty until a failover needs it.\n"
               "# Add and remove nodes with `holdfast node add` and `holdfast node remove`.\n"},
    {"instances:", "\n# An instance is a database server with its disk and virtual IP address. "
                   "Preferred owners are tried in order.\n"
                   "# Useful optional keys: databases (for connection strings), demand (measured "
                   "by default), priority.\n"},
};

static void add_comment(const char *line, struct hf_strbuf *out)
{
    for (size_t c = 0; c < sizeof(comments) / sizeof(comments[0]); c++) {
        if (strncmp(line, comments[c].key, strlen(comments[c].key)) == 0)
            hf_strbuf_add(out, comments[c].comment);
    }
}

int hf_wizard_text(const struct hf_spec *spec, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP plain;
    struct hf_strbuf HF_STRBUF_CLEANUP released;
    hf_strbuf_init(&plain);
    hf_strbuf_init(&released);
    if (hf_config_write(spec, &released) < 0)
        return -ENOMEM;
    hf_config_translate(released.data, HF_NAMES_MANUAL, &plain);
    out->failed |= !hf_strbuf_ok(&plain);
    for (const char *line = plain.data; *line;) {
        const char *end = strchr(line, '\n');
        size_t length = end ? (size_t)(end - line) + 1 : strlen(line);
        add_comment(line, out);
        hf_strbuf_add_bytes(out, line, length);
        line += length;
    }
    return hf_strbuf_ok(out) ? 0 : -ENOMEM;
}
