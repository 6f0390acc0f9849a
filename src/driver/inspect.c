/*
 * inspect.c - what of an instance is on this node now?
 *
 * Happy path: the daemon asks this when it starts, to adopt what runs; nothing is changed. The
 * first answer has what the kernel knows without a disk: cgroup, address, and what may be mounted.
 * The last one has the registrations on its disks too, and whose mounts those are.
 * Failure modes: a part that cannot be read counts as not there, and the text says so; a disk that
 * does not answer keeps the last answer back, until the core gives up.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "driver/disk/disk.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/kin.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/reservation_rules.h"
#include "driver/disk/storage.h"
#include "driver/driver.h"
#include "driver/engines/kind.h"

/* A name may mean a disk of this node alone, which is nobody's to unmount: on the shared one stands
 * a key of the cluster. Without reservations nothing tells but who may run the instance. */
static bool is_shared(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
                      bool asks)
{
    if (request->reserve && !asks)
        return true; /* it may be */
    struct hf_reservation_state state = {0};
    bool found = !request->reserve && !request->barred;
    int fd = -1;
    struct hf_members members;
    (void)hf_storage_members(disk, request->reserve ? 1 : 0, HF_LOOKUP_CURRENT, &members, NULL);
    if (members.count && hf_disk_open(members.list[0].lun, &fd) == 0 &&
        hf_pr_read_keys(fd, &state) == 0)
        for (uint32_t i = 0; i < state.key_count; i++)
            found |= hf_key_cluster(state.keys[i]) == request->cluster_tag;
    if (fd >= 0)
        (void)close(fd);
    return found;
}

/* By its number, however the path is spelled. Of an instance that nobody wants served only what is
 * at its own place counts: the rest may be a person at work on the disk. */
static bool is_mounted(const struct hf_driver_request *request, const struct hf_driver_disk *disk,
                       const struct hf_mounts *mounts, bool asks)
{
    char place[PATH_MAX];
    dev_t number;
    bool there = false, elsewhere = false;
    if (hf_storage_is_remote(disk))
        return !request->barred && hf_storage_number(disk, &number) == 0;
    hf_mount_place(disk->mount, place, sizeof(place));
    if (hf_disk_number(disk->device, &number) < 0)
        return !request->barred && hf_mounts_at(mounts, place) != NULL;
    for (size_t i = 0; i < mounts->count; i++) {
        bool own = strcmp(mounts->list[i].path, place) == 0;
        there |= own && mounts->list[i].number == number;
        elsewhere |= !own && mounts->list[i].number == number;
    }
    if (there && !request->barred)
        return true;
    if (there || (elsewhere && request->wanted))
        return is_shared(request, disk, asks);
    return false;
}

/* At its place by one path, while its name leads to the other one by now: there is no multipath. */
static bool is_other_path(const struct hf_driver_disk *disk, const struct hf_mounts *mounts)
{
    char place[PATH_MAX];
    dev_t number;
    hf_mount_place(disk->mount, place, sizeof(place));
    const struct hf_mount *there = hf_mounts_at(mounts, place);
    return there && hf_disk_number(disk->device, &number) == 0 &&
           hf_kin_alike(there->number, number);
}

/* asks: the disks, where only they can tell. */
static bool any_mounted(const struct hf_driver_request *request, bool asks)
{
    struct hf_mounts mounts;
    bool found = false;
    (void)hf_mounts_read(0, &mounts);
    for (uint32_t i = 0; i < request->disk_count && !found; i++)
        found =
            request->disks[i].mount[0] && (is_mounted(request, &request->disks[i], &mounts, asks) ||
                                           is_other_path(&request->disks[i], &mounts));
    hf_mounts_free(&mounts);
    return found;
}

/* Without reservations also a mount counts that the kernel has not come to the end of. */
static bool any_held(const struct hf_driver_request *request)
{
    for (uint32_t i = 0; i < request->disk_count; i++) {
        bool held = false;
        if (hf_disk_in_use(request->disks[i].device, &held) == 0 && held)
            return true;
    }
    return request->wanted && hf_storage_is_active(request); /* a pvmove writes without a mount */
}

void hf_inspect_engine(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    const struct hf_engine_driver *engine = hf_engine_driver_find(request->engine.type);
    if (engine)
        engine->inspect(request, reply);
    else
        (void)snprintf(reply->text, sizeof(reply->text),
                       "this version of Holdfast does not support the engine type %s",
                       request->engine.type);
    if (engine && engine->check_manual && request->capture)
        engine->check_manual(request, reply);
}

/* Our key on a disk: this node's of the latest generation; 0 = none. */
static uint64_t own_key(const struct hf_driver_request *request,
                        const struct hf_reservation_state *state)
{
    uint64_t found = 0;
    for (uint32_t i = 0; i < state->key_count; i++) {
        uint64_t key = state->keys[i];
        if (hf_key_cluster(key) == request->cluster_tag && hf_key_node(key) == request->node &&
            key > found)
            found = key;
    }
    return found;
}

/* Returns our key on the disk; *held = the reservation is ours. */
static uint64_t inspect_disk(const struct hf_driver_request *request, const char *device,
                             bool *held, struct hf_driver_reply *reply)
{
    struct hf_reservation_state state = {0};
    int fd = -1;
    *held = false;
    int r = hf_disk_open(device, &fd);
    if (r == 0)
        r = hf_pr_read(fd, &state);
    if (fd >= 0)
        (void)close(fd);
    if (r < 0) {
        /* That the key of what runs cannot be read does not say that it is gone. */
        if ((hf_disk_status(r) == HF_DRV_IO || r == -ENXIO || r == -ENODEV) &&
            (reply->inspect.mounted || reply->inspect.engine_running))
            reply->status = HF_DRV_IO;
        (void)snprintf(reply->text, sizeof(reply->text), "%s: %s", device, hf_disk_error_text(r));
        return 0;
    }
    for (uint32_t i = 0; i < state.key_count; i++) {
        if (hf_key_cluster(state.keys[i]) != request->cluster_tag &&
            hf_key_generation(state.keys[i]) > hf_key_generation(reply->inspect.other_key))
            reply->inspect.other_key = state.keys[i];
    }
    uint64_t key = own_key(request, &state);
    *held = key && state.type != 0 && state.holder == key;
    return key;
}

static void inspect_keys(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_driver_found *found = &reply->inspect;
    uint64_t newest = 0;
    struct hf_members members;
    found->incomplete =
        !hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CURRENT, &members, NULL);
    if (found->incomplete)
        (void)hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CACHED, &members,
                                 NULL);
    found->key_on_all_disks = true;
    uint64_t keys[HF_LUNS_MAX];
    bool held[HF_LUNS_MAX];
    for (uint32_t i = 0; i < members.count; i++) {
        keys[i] = inspect_disk(request, members.list[i].lun, &held[i], reply);
        if (!newest || hf_key_generation(keys[i]) > hf_key_generation(newest))
            newest = keys[i];
    }
    for (uint32_t i = 0; i < members.count; i++) {
        /* The key watch reserves a LUN that was added, or that returned, while no daemon ran. */
        bool joins =
            keys[i] ? members.list[i].optional && keys[i] != newest : members.list[i].pooled;
        found->key_on_all_disks &= joins || (held[i] && keys[i] == newest);
    }
    found->key_generation = hf_key_generation(newest);
    found->key_on_all_disks &= newest != 0;
}

void hf_inspect(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply reply = {.status = HF_DRV_OK};
    if (request->disk_count > HF_DRIVER_DISKS_MAX) {
        hf_reply_fail(&reply, HF_DRV_FAILED, EINVAL, "the instance has too many disks: %u",
                      request->disk_count);
        (void)send(user, &reply);
        return;
    }
    reply.inspect.mounted =
        any_mounted(request, false) ||
        ((!request->reserve || request->no_abort) && !request->barred && any_held(request));
    reply.inspect.address_up = hf_any_address_is_up(request);
    hf_inspect_engine(request, &reply);
    reply.inspect.mounted |= request->copy.replicated && reply.inspect.engine_running;
    reply.inspect.companions_may_run = hf_companions_may_run(request->instance);
    reply.more = request->reserve;
    if (send(user, &reply) < 0 || !reply.more)
        return;
    reply.more = false;
    reply.inspect.mounted = any_mounted(request, true);
    inspect_keys(request, &reply);
    (void)send(user, &reply);
}
