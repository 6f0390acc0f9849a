/* disk_paths.h - which paths from this node to the cluster's disks are down, for `status`. */
#ifndef HF_DAEMON_DISK_PATHS_H
#define HF_DAEMON_DISK_PATHS_H

#include <stdbool.h>

#include <jansson.h>

#include "core/spec.h"

/* All 0 at first; hf_disk_paths_end frees it. */
struct hf_disk_paths {
    unsigned next;
    /* By device, of those that lack some: {"of": instance, "" = the witness; "count": paths that it
     * has had; "working"; "down": "sdb, sdf"}. */
    json_t *lacking;
    json_t *most; /* by device */
};

/* Looks at the next few disks: only the kernel is asked. Returns whether `lacking` has changed. */
bool hf_disk_paths_follow(struct hf_disk_paths *paths, const struct hf_spec *spec);
void hf_disk_paths_end(struct hf_disk_paths *paths);

#endif
