/* wizard_storage.h - the storage questions of `holdfast setup`. Nothing here writes to a disk. */
#ifndef HF_CLI_SETUP_WIZARD_STORAGE_H
#define HF_CLI_SETUP_WIZARD_STORAGE_H

#include "cli/setup/ask.h"
#include "cli/setup/disks.h"

struct hf_wizard_storage {
    struct hf_ask *ask;
    const struct hf_spec *spec;
    struct hf_found_disk *disks; /* unassigned and visible on all nodes; see hf_disks_free */
    size_t count;
    const char *witness; /* a small blank disk, or NULL */
    bool shared;         /* the nodes share a disk that is or could be an instance's */
};

/* Functions that return int return an exit code. */
int hf_wizard_find_storage(struct hf_ask *ask, const struct hf_validate_input *input,
                           const struct hf_spec *spec, struct hf_wizard_storage *ret);

/* Prints the choices, and returns the number of instances to propose. */
size_t hf_wizard_show_storage(const struct hf_wizard_storage *storage);

/* Asks for a list of devices and NFS exports, or `replicated`. */
int hf_wizard_ask_devices(const struct hf_wizard_storage *storage,
                          struct hf_instance_spec *instance);

/* Asks for key files, mount points, unknown file system types and the data directory. */
int hf_wizard_ask_paths(const struct hf_wizard_storage *storage, struct hf_instance_spec *instance);

/* Returns false, with the reason, if this node finds a signature on the device. */
bool hf_wizard_is_blank(const char *device, char *why, size_t room);

#endif
