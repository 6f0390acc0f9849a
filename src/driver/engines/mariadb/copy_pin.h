/*
 * copy_pin.h - notices that a server has discarded its binary or relay logs.
 *
 * MariaDB updates a log index in place, and creates a new one only when it discards all logs. Two
 * hard links beside the index reveal that at any later time. A copy of the directory that does not
 * preserve hard links separates the two, and so counts as not pinned.
 */
#ifndef HF_DRIVER_MARIADB_COPY_PIN_H
#define HF_DRIVER_MARIADB_COPY_PIN_H

#include <stdbool.h>

enum hf_pin { HF_PIN_NONE, HF_PIN_HOLDS, HF_PIN_REPLACED };

/* All paths are absolute, and are accessed as `user`. */
enum hf_pin hf_pin_check(const char *user, const char *index);
void hf_pin_set(const char *user, const char *index);
void hf_pin_remove(const char *user, const char *index);

/* Makes `to` a hard link to `from`, and replaces any file of that name. */
bool hf_pin_link(const char *user, const char *from, const char *to);
bool hf_pin_is_same(const char *user, const char *one, const char *other);

#endif
