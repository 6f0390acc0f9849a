/* admit_layout.h - refuses a new PostgreSQL instance whose disk has data but no configuration. */
#ifndef HF_CLI_ADMIT_LAYOUT_H
#define HF_CLI_ADMIT_LAYOUT_H

#include "cli/plan/admit_tried.h"

/* Returns an exit code. A disk that this process cannot read is accepted. */
int hf_admit_layout(const struct hf_admit_text *file, const struct hf_spec *before,
                    const struct hf_spec *after);

#endif
