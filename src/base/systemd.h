/* systemd.h - what a service reports to systemd: readiness and the priority of log lines. */
#ifndef HF_BASE_SYSTEMD_H
#define HF_BASE_SYSTEMD_H

#include <stdbool.h>

/* The values are those of syslog. */
enum hf_log_level { HF_LEVEL_ERROR = 3, HF_LEVEL_WARNING = 4, HF_LEVEL_INFO = 6 };

/* Whether standard error is connected to the journal. */
bool hf_systemd_has_journal(void);

/* The prefix of a line on standard error: "<3>" and so on for the journal, otherwise "". */
const char *hf_systemd_prefix(enum hf_log_level level);

/* Takes NOTIFY_SOCKET out of the environment. Call it before starting any child process. */
void hf_systemd_init(void);

/* Reports that start-up is complete. Returns 0, also without systemd, or a negative errno. */
int hf_systemd_ready(void);

/* Asks for so much more time, counted from now, to finish a stop. Returns as above. */
int hf_systemd_extend(unsigned seconds);

#endif
