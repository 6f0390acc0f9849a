/*
 * storage_activate.c - activates and deactivates the layers of an instance.
 *
 * Normal sequence: open the encrypted devices that have no mount point, because they can contain
 * physical volumes; then activate the other disks. Deactivation removes mappings from the top down.
 * Failure modes: a mapping that stays open is HF_DRV_BUSY. Each layer reports its own failures.
 */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/disk/disk.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/layers/layer.h"
#include "driver/disk/owned.h"
#include "driver/disk/uses.h"

#define RETRY_MS 10
#define PROBE_MS 200U /* udev briefly opens a device after a change */
#define BUSY_MS 2000U

/* One pass over the mappings of an instance. */
struct sweep {
    const struct hf_driver_request *request;
    void (*release)(void *user, const char *device);
    void *user;
    bool removed;
    struct hf_mapping busy; /* number 0: none is left */
};

static bool has_mappings(const struct hf_driver_request *request)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const struct hf_layer *layer = NULL;
        for (unsigned next = 0; (layer = hf_layer_next(&request->disks[d], &next)) != NULL;)
            if (layer->owns)
                return true;
    }
    return false;
}

static bool is_owned(const struct sweep *sweep, dev_t number, struct hf_mapping *ret)
{
    if (!hf_mapping_read(number, "", ret))
        return false;
    for (uint32_t d = 0; d < sweep->request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        if (hf_layer_owns(&sweep->request->disks[d], ret))
            return true;
    return false;
}

static bool find_any(void *user, dev_t number)
{
    struct hf_mapping mapping;
    return is_owned(user, number, &mapping);
}

static bool find_mounted(void *user, dev_t number)
{
    return find_any(user, number) && hf_uses_has_filesystem(number);
}

bool hf_storage_is_active(const struct hf_driver_request *request)
{
    struct sweep sweep = {.request = request};
    return has_mappings(request) && hf_block_find(0, find_any, &sweep);
}

static bool remove_one(void *user, dev_t number)
{
    struct sweep *sweep = user;
    struct hf_mapping mapping;
    char device[HF_DRIVER_PATH_MAX];
    if (!is_owned(sweep, number, &mapping) || hf_block_find(number, find_any, sweep))
        return false;
    int r = hf_mapping_remove(&mapping);
    if (r == -EBUSY && sweep->release && hf_block_path(number, device)) {
        sweep->release(sweep->user, device);
        r = hf_mapping_remove(&mapping);
    }
    if (r == 0)
        sweep->removed = true;
    else
        sweep->busy = mapping;
    return false;
}

/* Returns whether none is left. The kernel sends no notification when a device is closed. */
static bool remove_all(struct sweep *sweep, uint32_t wait_ms)
{
    uint64_t until_ms = hf_monotonic_ms() + wait_ms;
    for (;;) {
        sweep->removed = false;
        sweep->busy.number = 0;
        (void)hf_block_find(0, remove_one, sweep);
        if (sweep->removed)
            continue;
        if (!sweep->busy.number || hf_monotonic_ms() >= until_ms)
            return !sweep->busy.number;
        (void)poll(NULL, 0, RETRY_MS);
    }
}

bool hf_storage_drop_idle(const struct hf_driver_request *request)
{
    struct sweep sweep = {.request = request};
    return !hf_storage_is_active(request) ||
           (!hf_block_find(0, find_mounted, &sweep) && remove_all(&sweep, BUSY_MS));
}

static void deactivate_orderly(const struct hf_driver_request *request)
{
    uint64_t until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 2);
    for (uint32_t d = request->disk_count; d-- > 0;) {
        const struct hf_layer *stack[HF_LAYERS + 1];
        unsigned count = 0;
        for (unsigned next = 0; (stack[count] = hf_layer_next(&request->disks[d], &next)) != NULL;)
            count++;
        while (count-- > 0)
            if (stack[count]->down)
                stack[count]->down(&request->disks[d], until_ms);
    }
}

bool hf_storage_down(const struct hf_driver_request *request,
                     void (*release)(void *user, const char *device), void *user,
                     struct hf_driver_reply *reply)
{
    struct sweep sweep = {.request = request, .user = user};
    char users[HF_DRIVER_TEXT_MAX];
    if (!hf_storage_is_active(request))
        return true;
    if (request->stop_mode != HF_STOP_KILL)
        deactivate_orderly(request);
    if (remove_all(&sweep, PROBE_MS))
        return true;
    sweep.release = release;
    if (remove_all(&sweep, BUSY_MS))
        return true;
    hf_uses_tell(sweep.busy.number, users, sizeof(users));
    hf_reply_fail(reply, HF_DRV_BUSY, EBUSY, "cannot deactivate %.60s: %s", sweep.busy.name, users);
    return false;
}

static bool activate(const struct hf_driver_request *request, bool containers,
                     struct hf_driver_reply *reply)
{
    for (uint32_t d = 0; d < request->disk_count; d++) {
        const struct hf_driver_disk *disk = &request->disks[d];
        const struct hf_layer *layer = NULL;
        if (containers != (disk->key_file[0] && !disk->mount[0]))
            continue;
        for (unsigned next = 0; (layer = hf_layer_next(disk, &next)) != NULL;)
            if (layer->up && !layer->up(request, disk, reply))
                return false;
    }
    return true;
}

/* Metadata inside an encrypted device can name unencrypted LUNs that the acquire step missed. */
static bool reserve_revealed(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_driver_reply acquired = {0};
    bool enclosed = false;
    for (uint32_t d = 0; d < request->disk_count; d++)
        enclosed |= request->disks[d].enclosed;
    if (enclosed && request->reserve)
        (void)hf_reservation_extend(request, NULL, &acquired);
    if (acquired.status != HF_DRV_OK)
        hf_reply_fail(reply, HF_DRV_FAILED, acquired.error, "%s", acquired.text);
    return acquired.status == HF_DRV_OK;
}

bool hf_storage_up(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    (void)hf_storage_drop_idle(request);
    return activate(request, true, reply) && reserve_revealed(request, reply) &&
           activate(request, false, reply);
}

int hf_storage_lock(const struct hf_driver_request *request, bool wait)
{
    char path[sizeof(HF_LAYER_RUN "/.lock") + HF_DRIVER_NAME_MAX];
    if (!has_mappings(request) || hf_mount_make_place(HF_LAYER_RUN) < 0)
        return -1;
    (void)snprintf(path, sizeof(path), HF_LAYER_RUN "/%s.lock", request->instance);
    int fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || flock(fd, wait ? LOCK_EX : LOCK_EX | LOCK_NB) == 0)
        return fd;
    (void)close(fd);
    return -1;
}

bool hf_storage_repair(const struct hf_driver_request *request)
{
    bool tried = false;
    int lock = hf_storage_lock(request, false);
    if (lock < 0)
        return false;
    for (uint32_t d = 0; d < request->disk_count; d++) {
        const struct hf_layer *layer = NULL;
        for (unsigned next = 0; (layer = hf_layer_next(&request->disks[d], &next)) != NULL;)
            tried |= layer->repair && layer->repair(request, &request->disks[d]);
    }
    (void)close(lock);
    return tried;
}

static void drop_on_standby(const struct hf_driver_request *request)
{
    bool mounts = false;
    /* A takeover may have begun since the request. Only its mount shows that a mapping is needed.
     */
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        mounts |= request->disks[d].mount[0] != '\0';
    int lock = mounts && hf_storage_is_active(request) ? hf_storage_lock(request, false) : -1;
    if (lock < 0)
        return;
    if (hf_owned_elsewhere(request))
        (void)hf_storage_drop_idle(request);
    (void)close(lock);
}

bool hf_storage_refresh(const struct hf_driver_request *request)
{
    struct hf_members members;
    if (request->barred || request->here)
        return true;
    drop_on_standby(request);
    return hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CURRENT, &members,
                              NULL) &&
           members.redundancy != HF_REDUNDANCY_UNPROVEN;
}
