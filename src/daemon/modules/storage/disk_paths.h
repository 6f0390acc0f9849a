/* disk_paths.h - which paths from this node to the cluster's disks are down, for `status`. */
#ifndef HF_DAEMON_MODULES_STORAGE_DISK_PATHS_H
#define HF_DAEMON_MODULES_STORAGE_DISK_PATHS_H

#include <jansson.h>
#include <stdbool.h>

#include "core/spec.h"

/* All 0 at first; hf_disk_paths_end frees it. */
struct hf_disk_paths {
    json_t
        *volumes; /* by device: true if it is on a logical volume that Holdfast cannot activate */
    json_t *degraded; /* by device: "rebuilding", "missing" or "unproven" (enum hf_redundancy) */
    unsigned next;
    /* By device, of those that lack some, or have only one: {"of": instance, "" = the witness;
     * "count": paths that it has had; "working"; "down": "sdb, sdf"}. */
    json_t *lacking;
    json_t *most;     /* by device */
    unsigned highest; /* count of paths of any disk */
    bool down;        /* as history was told */
    unsigned rest_s;  /* until it may be told that again */
};

/* Looks at the next few disks: only the kernel is asked. Returns whether `lacking` has changed. */
bool hf_disk_paths_follow(struct hf_disk_paths *paths, const struct hf_spec *spec);

/* Whether that disk had paths, and has none now. */
bool hf_disk_paths_none(const struct hf_disk_paths *paths, const char *device);

/* Once a second: HF_DEED_* for history, or NULL. A cable that flaps is told of once a minute. */
const char *hf_disk_paths_deed(struct hf_disk_paths *paths);
void hf_disk_paths_end(struct hf_disk_paths *paths);

#endif
