/*
 * owned.h - which disks the other instances of this cluster have.
 *
 * A key on a disk says which node put it there, and with which generation, and not for which
 * instance. Who has which generation where is the cluster's state: the daemon tells it here, in
 * memory that its workers share, and a worker that finds a key knows whether it is another
 * instance's. So a disk that two instances are configured with, by whatever names, stays with the
 * one that has it.
 */
#ifndef HF_DRIVER_DISK_OWNED_H
#define HF_DRIVER_DISK_OWNED_H

#include "driver/driver.h"

#define HF_OWNED_MAX 1024u

struct hf_owned {
    uint16_t node; /* that has the instance, as in its keys; 0 = none, and the rest but its name */
    bool begun;    /* it has its disks; else it is about to take them */
    uint32_t generation;
    uint64_t since_ms; /* the node has it since then; a wall clock, the same on all nodes */
    char instance[HF_DRIVER_NAME_MAX];
    char where[HF_DRIVER_NAME_MAX];                        /* name of the node */
    char devices[HF_DRIVER_DISKS_MAX][HF_DRIVER_PATH_MAX]; /* "" = no more */
};

/* Before the workers are forked. 0 or a negative errno. */
int hf_owned_open(void);

/* The daemon: what is so from now on of the instance in a slot. The whole struct counts: clear it
 * first. */
void hf_owned_tell(unsigned slot, const struct hf_owned *owned);

/* For workers. Another instance than the request's has that disk: *ret says which. Before anybody
 * told anything, none has. */

/* The key, which stands on the disk, is another instance's. */
bool hf_owned_key(const struct hf_driver_request *request, const char *device, uint64_t key,
                  struct hf_owned *ret);

/* The same of a disk that only tells the same number: it is the other's when the key that the
 * request has just registered stands on the other's, too. */
bool hf_owned_alike(const struct hf_driver_request *request, const char *device, uint64_t key,
                    struct hf_owned *ret);

/* Where keys cannot tell, because none are used, both have the same one, or the other one is still
 * to put its own there: another instance was first. */
bool hf_owned_first(const struct hf_driver_request *request, const char *device,
                    struct hf_owned *ret);

/* Whether another node owns the request's own instance. */
bool hf_owned_elsewhere(const struct hf_driver_request *request);

/* The configuration has an instance of that name. */
bool hf_owned_is_known(const char *instance);

/* Another instance has it on this node, or is about to. */
bool hf_owned_here(const struct hf_driver_request *request, const char *device,
                   struct hf_owned *ret);

/* The request without the disks that another instance has on this node, and that are not mounted
 * for this one: nothing there is its own, to be found, or to be ended. A copy is made in *room. */
const struct hf_driver_request *hf_owned_leave(const struct hf_driver_request *request,
                                               struct hf_driver_request *room);

#endif
