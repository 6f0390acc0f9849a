/*
 * note.h - a process that records an imminent watchdog reset. A hung or killed daemon cannot do
 * that, and a software watchdog keeps no record.
 */
#ifndef HF_DAEMON_MODULES_WATCHDOG_NOTE_H
#define HF_DAEMON_MODULES_WATCHDOG_NOTE_H

#include <stdint.h>

/*
 * The file has two lines, the boot ID and the reason, and is removed when feeding resumes. Returns
 * a negative errno, or a descriptor that ends the process when it is closed.
 */
int hf_watchdog_note_start(const char *path, const char *boot);

/* Reports a feed without blocking. The file is written after silence_ms without one (0: never). */
void hf_watchdog_note_fed(int fd, uint32_t silence_ms);

#endif
