/* admit_timings.h - a configuration whose timings corosync would not start with is refused. */
#ifndef HF_CLI_ADMIT_TIMINGS_H
#define HF_CLI_ADMIT_TIMINGS_H

#include <stddef.h>

/* Asks this node's corosync. HF_EXIT_OK, also when it cannot be asked or the text has other
 * faults; HF_EXIT_FILE after telling why on standard error. name: of the file. */
int hf_admit_timings(const char *verb, const char *name, const char *text, size_t length);

#endif
