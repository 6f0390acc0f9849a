/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_WATCHDOG_INTERNAL_H
#define HF_DAEMON_MODULES_WATCHDOG_INTERNAL_H

#include "daemon/module/module.h"
#include "driver/power/watchdog.h"

#define BOOT_SIZE 40

struct hf_last_end {
    struct hf_host *host;
    const struct hf_watchdog *device;
    char path[HF_PATH_MAX];
    char note_path[HF_PATH_MAX];
    int note; /* to who writes that; below 0: nobody does */
    char boot[BOOT_SIZE];
    char how[64];   /* "" = there is nothing to tell */
    uint64_t up_ms; /* wall clock: the computer runs since */
    unsigned seconds;
    bool unfed;
};

void hf_last_end_open(struct hf_last_end *last, const char *state_dir);
void hf_last_end_close(struct hf_last_end *last);
void hf_last_end_unfed(struct hf_last_end *last, const char *why);
void hf_last_end_fed(struct hf_last_end *last);
void hf_last_end_follow(struct hf_last_end *last);

#endif
