/* time_parse.h - parses a point in time from the command line. */
#ifndef HF_CLI_TIME_PARSE_H
#define HF_CLI_TIME_PARSE_H

#include <stdint.h>

#include "base/error.h"

/* Also accept a date alone (midnight), a time alone (the latest such time), "today", "yesterday"
 * and a duration without "ago". */
#define HF_TIME_LOOSE 1U

/* Accepts "2026-11-23 14:03[:07[.912]][ZONE]", the output of date(1), "10min ago" and
 * "@UNIX_SECONDS". ZONE is an offset, a name such as Europe/Berlin, or an abbreviation that is
 * local or unambiguous; the default is local time. Digits below a millisecond are dropped. Returns
 * 0, or -EINVAL with the reason if the text is invalid or ambiguous. */
int hf_time_parse(const char *text, int64_t now_ms, unsigned flags, int64_t *ret_ms,
                  struct hf_error *error);

#endif
