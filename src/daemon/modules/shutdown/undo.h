/* undo.h - the file that lists the changes of a shutdown, which the next start undoes. */
#ifndef HF_DAEMON_MODULES_SHUTDOWN_UNDO_H
#define HF_DAEMON_MODULES_SHUTDOWN_UNDO_H

#include <stdbool.h>
#include <stdint.h>

#include "core/limits.h"

struct hf_shutdown_undo {
    bool drained;           /* by the shutdown, not by an administrator */
    uint64_t after;         /* index of the last decision before the drain */
    char what[48];          /* from hf_shutdown_kind; "" if unknown */
    unsigned stopped_count; /* instances to set online again */
    char stopped[HF_INSTANCES_MAX][HF_NAME_MAX];
};

/* Returns 0, -ENOENT if there is no file, or -EINVAL if it is damaged. On error, *ret is empty. */
int hf_shutdown_undo_read(const char *path, struct hf_shutdown_undo *ret);

/* Returns the file's content, which the caller frees, or NULL if there is nothing to undo. */
char *hf_shutdown_undo_text(const struct hf_shutdown_undo *undo);

bool hf_shutdown_undo_has(const struct hf_shutdown_undo *undo, const char *instance);
void hf_shutdown_undo_add(struct hf_shutdown_undo *undo, const char *instance);
void hf_shutdown_undo_drop(struct hf_shutdown_undo *undo, const char *instance);

#endif
