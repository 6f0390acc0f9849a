/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_WATCHDOG_INTERNAL_H
#define HF_DAEMON_MODULES_WATCHDOG_INTERNAL_H

#include "daemon/module/module.h"
#include "driver/power/watchdog.h"

#define BOOT_SIZE 40

struct hf_last_boot {
    struct hf_host *host;
    const struct hf_watchdog *device;
    char path[HF_PATH_MAX];
    char note_path[HF_PATH_MAX];
    int note; /* socket to the process of note.h; negative = none */
    int hang; /* the same for hang.h */
    char boot[BOOT_SIZE];
    char how[64];   /* how the last boot ended; "" = nothing to report */
    uint64_t up_ms; /* wall clock at boot */
    unsigned seconds;
    bool unfed;
};

void hf_last_boot_open(struct hf_last_boot *last, const char *state_dir);
void hf_last_boot_close(struct hf_last_boot *last);
void hf_last_boot_unfed(struct hf_last_boot *last, const char *why);
void hf_last_boot_fed(struct hf_last_boot *last);
void hf_last_boot_tick(struct hf_last_boot *last);

#endif
