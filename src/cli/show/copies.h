/* copies.h - families, in status and why. */
#ifndef HF_CLI_SHOW_COPIES_H
#define HF_CLI_SHOW_COPIES_H

#include <jansson.h>

#include "cli/output/terminal.h"

/* Of the data of status: a table, if any instance has copies or is one. */
void hf_show_copies(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out);

/* Of the same: the directories with data from before a rebuild, a restore or an upgrade. */
void hf_show_set_aside(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out);

/* Of the data of why. */
void hf_show_copy_story(const json_t *data, const struct hf_terminal *terminal,
                        struct hf_strbuf *out);

/* The table of members of replicated instances. Appends nothing for an empty list. */
void hf_show_members(const json_t *members, const struct hf_terminal *terminal,
                     struct hf_strbuf *out);

#endif
