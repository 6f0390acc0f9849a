/* databases.h - the table of `status` with each database's version, TLS and last backup. */
#ifndef HF_CLI_SHOW_DATABASES_H
#define HF_CLI_SHOW_DATABASES_H

#include <jansson.h>

#include "cli/output/terminal.h"

void hf_show_databases(const json_t *status, const struct hf_terminal *terminal,
                       struct hf_strbuf *out);

#endif
