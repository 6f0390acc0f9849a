/* patience.h - how long owners may stand still, in `status` and in `why`. Each adds to out. */
#ifndef HF_CLI_SHOW_PATIENCE_H
#define HF_CLI_SHOW_PATIENCE_H

#include "cli/show/show.h"

/* data of the reply to status: one line, where any has some. */
void hf_show_patiences(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out);

/* data of the reply to why. */
void hf_show_patience(const json_t *data, const struct hf_terminal *terminal,
                      struct hf_strbuf *out);

#endif
