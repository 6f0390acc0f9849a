/* layer.h - the interface of a storage layer, and helpers for implementing one. */
#ifndef HF_DRIVER_DISK_LAYERS_LAYER_H
#define HF_DRIVER_DISK_LAYERS_LAYER_H

#include "driver/disk/layers/mapper.h"
#include "driver/disk/storage.h"

#define HF_LAYER_RUN "/run/holdfast/.storage"
#define HF_LAYER_CHECK_MS 8000U /* for a program that examine runs */

/* Only name and applies are required. */
struct hf_layer {
    const char *name;

    /* Whether the disk has this layer. Never blocks. */
    bool (*applies)(const struct hf_driver_disk *disk);

    /* For a layer that pools devices: passes each one to hf_layer_add_member. */
    bool (*members)(const struct hf_driver_disk *disk, enum hf_lookup lookup,
                    struct hf_members *ret, struct hf_driver_reply *reply);

    /* Returns a value that changes when a command on this node may have changed a pool. */
    uint64_t (*revision)(void);

    /* Sets lun and start_bytes if the member is a part of a LUN. Called for every member. */
    void (*locate)(struct hf_member *member);

    /* Activates the layer. Succeeds if it is already active. */
    bool (*up)(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
               struct hf_driver_reply *reply);

    /* Puts returned members of an active layer back in use. Returns whether it ran a command. */
    bool (*repair)(const struct hf_driver_request *request, const struct hf_driver_disk *disk);

    /* Attempts an orderly deactivation. The caller removes any mappings that remain. */
    void (*down)(const struct hf_driver_disk *disk, uint64_t until_ms);

    /* Whether the mapping must be removed when the instance stops. */
    bool (*owns)(const struct hf_driver_disk *disk, const struct hf_mapping *mapping);

    void (*examine)(const struct hf_driver_disk *disk, bool thorough, struct hf_strbuf *out);

    /* For a file system without a block device. number finds it while it exists on this node. */
    bool (*mount)(const struct hf_driver_disk *disk, struct hf_driver_reply *reply);
    int (*number)(const struct hf_driver_disk *disk, dev_t *ret);
};

#define HF_LAYER(name) extern const struct hf_layer hf_##name##_layer;
#include "driver/disk/layers/layers.def"
#undef HF_LAYER

enum {
#define HF_LAYER(name) HF_LAYER_##name,
#include "driver/disk/layers/layers.def"
#undef HF_LAYER
    HF_LAYERS
};

/* Iterates over the disk's layers; *next starts at 0. Returns NULL after the last. */
const struct hf_layer *hf_layer_next(const struct hf_driver_disk *disk, unsigned *next);

/* The layer that mounts the disk, or NULL for a block device. */
const struct hf_layer *hf_layer_remote(const struct hf_driver_disk *disk);

bool hf_layer_owns(const struct hf_driver_disk *disk, const struct hf_mapping *mapping);
void hf_layer_locate(const char *device, struct hf_member *ret);

/* Ignores a device that is already listed. Returns false if the list is full. */
bool hf_layer_add_member(struct hf_members *members, const struct hf_member *added);

/* ---- tool.c ---- */

/* Runs a storage tool and returns its status (base/child.h). output receives the end of what it
 * printed, on one line. prepare can be NULL. */
int hf_layer_run(const char *const *argv, const char *(*prepare)(void *user), uint64_t until_ms,
                 char output[HF_DRIVER_TEXT_MAX]);

/* The same for a tool that must finish even if the worker is killed. */
int hf_layer_run_to_end(const char *const *argv, char output[HF_DRIVER_TEXT_MAX]);

/* Returns whether the program is installed, and appends a line if not. */
bool hf_layer_require(const char *program, const char *package, struct hf_strbuf *out);

/* Small files in HF_LAYER_RUN, which survive a restart of the daemon but not of the node. */
bool hf_layer_recall(const char *kind, const char *name, char *ret, size_t size);
void hf_layer_remember(const char *kind, const char *name, const char *text);

/* The value is part of device names, so it must stay the same in every version. */
uint64_t hf_layer_hash(const char *text);

#endif
