/* marks.h - marks, a restore's report, and what `status` says of log shipping. */
#ifndef HF_CLI_SHOW_MARKS_H
#define HF_CLI_SHOW_MARKS_H

#include <jansson.h>

#include "cli/output/terminal.h"

void hf_show_shipping(const json_t *status, const struct hf_terminal *terminal,
                      struct hf_strbuf *out);
void hf_show_marks(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out);
void hf_show_mark(const json_t *mark, bool by_hand, struct hf_strbuf *out);
void hf_show_restore(const json_t *report, struct hf_strbuf *out);

#endif
