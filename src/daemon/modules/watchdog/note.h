/*
 * note.h - a process that writes down that the watchdog is about to fire. A daemon that
 * hangs or was killed cannot, and a software watchdog remembers nothing.
 */
#ifndef HF_DAEMON_MODULES_WATCHDOG_NOTE_H
#define HF_DAEMON_MODULES_WATCHDOG_NOTE_H

#include <stdint.h>

/* Starts it. The file has two lines, boot and why, and goes when the watchdog is fed again. Returns
 * a descriptor, with whose closing the process ends, or a negative errno. */
int hf_watchdog_note_start(const char *path, const char *boot);

/* The watchdog was fed; after so long without that it is written down. 0: never. Does not block. */
void hf_watchdog_note_fed(int fd, uint32_t silence_ms);

#endif
