/*
 * paths_send.h - reservation commands over several paths, none of which is waited for.
 *
 * A path that has just died says nothing, and the kernel keeps a command on it for seconds or
 * minutes. So each command has a thread of its own, which is left behind when it takes too long;
 * until it is back its path gets no other one. A command that was left behind may still arrive.
 */
#ifndef HF_DRIVER_DISK_PATHS_SEND_H
#define HF_DRIVER_DISK_PATHS_SEND_H

#include <stdint.h>

#include "driver/disk/paths.h"
#include "driver/disk/pr.h"

/* Beside another path that answers, one is waited for so long. */
#define HF_PATH_PATIENCE_MS 200u

/* Of a path, beside those of pr.h: it was down or silent. */
#define HF_PATH_SILENT (-ETIMEDOUT)

/* Until one has done it: the next is asked when one fails, refuses, or is slow. While no path
 * answers and one may yet, it waits. Returns as pr.h does. */
int hf_paths_send_any(const struct hf_paths *paths, const struct hf_pr_command *command,
                      struct hf_pr_answer *ret);

/* On all at once; results: of each path. Returns 0 when one has done it, else as pr.h does. */
int hf_paths_send_all(const struct hf_paths *paths, const struct hf_pr_command *command,
                      int results[HF_PATHS_MAX]);

/* On that one, which has so long. ret may be NULL. */
int hf_path_send(const struct hf_path *path, const struct hf_pr_command *command,
                 uint32_t patience_ms, struct hf_pr_answer *ret);

/* Whether this process has left a command behind: then it should not be given other work. */
bool hf_paths_left_behind(void);

#endif
