/* files.h - the files by which holdfastd and the work of a patch run speak (README.md). */
#ifndef HF_DAEMON_PATCH_FILES_H
#define HF_DAEMON_PATCH_FILES_H

#include <stdbool.h>

#include <jansson.h>

#define HF_PATCH_STATE_DIR "/var/lib/holdfast"
#define HF_PATCH_UNIT "holdfast-patch.service"
#define HF_PATCH_LOG "/var/log/holdfast/patch.log"
#define HF_PATCH_BOOT_MARK "/run/holdfast-patch.reboots" /* a reboot takes it away */

/* The object in a file; NULL = there is none. The caller owns it. */
json_t *hf_patch_file_read(const char *state_dir, const char *name);
/* Takes over object. The file is the old or the new one, whole; durable: also after a power cut.
 * 0 or a negative errno. */
int hf_patch_file_write(const char *state_dir, const char *name, json_t *object, bool durable);
void hf_patch_file_remove(const char *state_dir, const char *name);

/* The lock, until the descriptor is closed; -EAGAIN: other work has it. */
int hf_patch_lock(const char *state_dir);
/* Asks without taking it. */
bool hf_patch_is_locked(const char *state_dir);

#endif
