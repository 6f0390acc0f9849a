/* target_time.h - parses the time of a point-in-time recovery. */
#ifndef HF_CLI_BACKUP_TARGET_TIME_H
#define HF_CLI_BACKUP_TARGET_TIME_H

#include <stdint.h>

#include "cli/output/time_text.h"

/* Reads "YYYY-MM-DD HH:MM[:SS[.fff]] [ZONE]", in local time if it has no zone. Returns NULL, or the
 * reason why the text does not identify exactly one moment. */
const char *hf_target_time_parse(const char *text, int64_t *ret_ms);

/* Local time with its UTC offset, which hf_target_time_parse reads back. */
struct hf_time_text hf_target_time_text(int64_t time_ms);

#endif
