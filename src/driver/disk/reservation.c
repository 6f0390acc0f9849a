/*
 * reservation.c - take the disks of an instance, give them up.
 *
 * Happy path of acquire, per disk: read keys and reservation, register our key, preempt and abort
 * the old owner's (or reserve, when nobody holds the disk), read back: only our key is registered
 * and it holds the reservation. From then on the array refuses the old owner's writes.
 * reservation_rules.h has the decision; each step is atomic in the array.
 *
 * Failure modes: a later generation has the disk -> HF_DRV_NEWER; another cluster's key ->
 * HF_DRV_FOREIGN; another instance of this cluster has it, by whatever name -> HF_DRV_TAKEN, and
 * its key stays; this node still holds the disk from an earlier ownership (its old writes would get
 * through again) -> HF_DRV_BUSY; the disk is gone -> HF_DRV_NO_DEVICE; it cannot do persistent
 * reservations -> HF_DRV_UNSUPPORTED; it answers with errors -> HF_DRV_IO; others keep changing it
 * -> HF_DRV_FAILED. After a failure no registration that this acquire made is left on any disk; the
 * one exception, a disk that no longer answers, is named in the text.
 *
 * Where another fence stands before the takeover (request->reserve is false) a disk needs no
 * reservations: nothing of it may be left on this node, and keys that are left on it go.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "driver/disk/disk.h"
#include "driver/disk/owned.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/reservation_rules.h"
#include "driver/disk/storage.h"
#include "driver/disk/uses.h"
#include "driver/driver.h"

/* Steps per disk: one per leftover key, and some for others that change the disk meanwhile. */
#define STEPS_MAX (HF_RESERVATION_KEYS_MAX + 32u)

/* One disk on its way to be ours. */
struct taking {
    const struct hf_driver_request *request;
    const struct hf_member *member;
    const char *device; /* of the member */
    int fd;             /* of its LUN */
    uint64_t ours;
    uint64_t preempted; /* holder that was displaced, 0 = none */
    uint64_t nobodys;   /* a key that was found to be no other instance's; 0 = none yet */
    bool registered;
    struct hf_paths_keeper paths;
};

static uint64_t key_of(const struct hf_driver_request *request)
{
    return hf_key_make(request->cluster_tag, request->node, request->generation);
}

static void refuse(const struct taking *disk, struct hf_reservation_move move,
                   struct hf_driver_reply *reply)
{
    bool foreign = move.step == HF_STEP_FOREIGN;
    HF_ASSERT(foreign || move.step == HF_STEP_NEWER);
    reply->acquire.key = move.key;
    reply->acquire.generation = foreign ? 0 : hf_key_generation(move.key);
    if (foreign)
        hf_reply_fail(reply, HF_DRV_FOREIGN, 0,
                      "%s: reservation key 0x%016llx does not belong to this cluster", disk->device,
                      (unsigned long long)move.key);
    else
        hf_reply_fail(reply, HF_DRV_NEWER, 0,
                      "cannot take over %s: node %u has already reserved it to run the instance "
                      "(generation %u; this node has %u)",
                      disk->device, hf_key_node(move.key), hf_key_generation(move.key),
                      hf_key_generation(disk->ours));
}

static bool refuse_taken(const struct taking *disk, const struct hf_owned *other,
                         struct hf_driver_reply *reply)
{
    hf_reply_fail(
        reply, HF_DRV_TAKEN, 0,
        "instance %s already uses this disk on %s; correct the device in cluster.yaml (%s)",
        other->instance, other->where, disk->device);
    return false;
}

/* Is no key there that another instance of this cluster needs? Ours may look like one before it is
 * registered. */
static bool nobody_has_it(struct taking *disk, const struct hf_reservation_state *state,
                          struct hf_driver_reply *reply)
{
    struct hf_owned other;
    uint64_t holder = state->type ? state->holder : 0;
    if (!disk->registered && hf_owned_first(disk->request, disk->device, &other))
        return refuse_taken(disk, &other, reply);
    for (uint32_t i = 0; i <= state->key_count; i++) {
        uint64_t key = i < state->key_count ? state->keys[i] : holder;
        if (key == 0 || key == disk->nobodys || (disk->registered && key == disk->ours))
            continue;
        if (hf_owned_key(disk->request, disk->device, key, &other))
            return refuse_taken(disk, &other, reply);
        disk->nobodys = key;
    }
    return true;
}

static const char *step_name(enum hf_reservation_step step)
{
    switch (step) {
    case HF_STEP_DONE:
        return "verify";
    case HF_STEP_REGISTER:
        return "register";
    case HF_STEP_RESERVE:
        return "reserve";
    case HF_STEP_RELEASE:
        return "release";
    case HF_STEP_PREEMPT:
        return "preempt and abort";
    case HF_STEP_NEWER:
    case HF_STEP_FOREIGN:
        break;
    }
    return "refuse";
}

static void command_failed(const struct taking *disk, const char *command, int error,
                           struct hf_driver_reply *reply)
{
    enum hf_driver_status status = hf_disk_status(error);
    if (error == -EOPNOTSUPP && strcmp(command, step_name(HF_STEP_REGISTER)) == 0) {
        hf_reply_fail(reply, status, error,
                      "%s: the array does not keep reservations after a power loss; enable APTPL "
                      "for this LUN",
                      disk->device);
        return;
    }
    hf_reply_fail(
        reply, status, error, "%s: %s failed: %s%s", disk->device, command,
        hf_disk_error_text(error),
        status == HF_DRV_UNSUPPORTED
            ? "; the disk must support persistent reservations with APTPL and PREEMPT AND ABORT"
            : "");
}

/* Does one step. Returns 0, HF_PR_CONFLICT (look again) or a negative errno. */
static int do_step(struct taking *disk, struct hf_reservation_move move, bool held_by_other)
{
    int r = -EINVAL;
    HF_ASSERT(disk->registered || move.step == HF_STEP_REGISTER);
    HF_ASSERT(move.step != HF_STEP_PREEMPT || move.key != disk->ours);
    switch (move.step) {
    case HF_STEP_REGISTER:
        disk->registered = true; /* also when the answer got lost */
        return hf_pr_register(disk->fd, disk->ours, &disk->paths);
    case HF_STEP_RESERVE:
        return hf_pr_reserve(disk->fd, disk->ours);
    case HF_STEP_RELEASE:
        return hf_pr_release(disk->fd, disk->ours);
    case HF_STEP_PREEMPT:
        r = disk->request->no_abort ? hf_pr_preempt_only(disk->fd, disk->ours, move.key)
                                    : hf_pr_preempt(disk->fd, disk->ours, move.key);
        if (r == 0 && held_by_other)
            disk->preempted = move.key;
        return r;
    case HF_STEP_DONE:
    case HF_STEP_NEWER:
    case HF_STEP_FOREIGN:
        break;
    }
    return r;
}

/* Takes the registration back; the reservation goes with it. */
static void undo(struct taking *disk, struct hf_driver_reply *reply)
{
    if (!disk->registered)
        return;
    HF_ASSERT(disk->fd >= 0);
    (void)hf_pr_release(disk->fd, disk->ours);
    int r = hf_pr_unregister(disk->fd, disk->ours);
    disk->registered = false;
    size_t used = strlen(reply->text);
    if (r < 0 && r != -EOPNOTSUPP) /* who does not know the command has registered nothing */
        (void)snprintf(reply->text + used, sizeof(reply->text) - used,
                       "; this node's reservation key may remain on %s: %s", disk->device,
                       hf_disk_error_text(r));
}

/* Reads, decides and does until the disk is ours or must not be. */
static bool take(struct taking *disk, struct hf_driver_reply *reply)
{
    struct hf_reservation_state state = {0};
    HF_ASSERT(disk->fd >= 0 && !disk->registered);
    for (unsigned i = 0; i < STEPS_MAX; i++) {
        int r = hf_pr_read(disk->fd, &state);
        if (r < 0) {
            command_failed(disk, "reading the reservation", r, reply);
            return false;
        }
        if (!nobody_has_it(disk, &state, reply))
            return false;
        struct hf_reservation_move move = hf_reservation_next(&state, disk->ours, disk->registered);
        if (move.step == HF_STEP_DONE) {
            HF_ASSERT(disk->registered && state.holder == disk->ours); /* this is the fence */
            return true;
        }
        if (move.step == HF_STEP_NEWER || move.step == HF_STEP_FOREIGN) {
            refuse(disk, move, reply);
            return false;
        }
        struct hf_owned other;
        if (move.step == HF_STEP_PREEMPT &&
            hf_owned_alike(disk->request, disk->device, move.key, &other))
            return refuse_taken(disk, &other, reply);
        r = do_step(disk, move, move.key == state.holder);
        if (r < 0 && move.step == HF_STEP_PREEMPT && !disk->request->no_abort &&
            (r == -EINVAL || r == -EOPNOTSUPP)) {
            hf_reply_fail(reply, HF_DRV_UNSUPPORTED, r,
                          "the array does not support PREEMPT AND ABORT; set `fencing: [preempt, "
                          "{agent: ...}]` in cluster.yaml (%s)",
                          disk->device);
            return false;
        }
        if (r < 0) {
            command_failed(disk, step_name(move.step), r, reply);
            return false;
        }
    }
    hf_reply_fail(reply, HF_DRV_FAILED, EAGAIN,
                  "cannot reserve %s: other nodes keep changing its reservation keys",
                  disk->device);
    return false;
}

/* Is any key of this node registered, so that nobody has fenced it since? */
static bool never_fenced(const struct taking *disk)
{
    struct hf_reservation_state state = {0};
    if (hf_pr_read_keys(disk->fd, &state) < 0)
        return false;
    for (uint32_t i = 0; i < state.key_count; i++) {
        if (hf_key_cluster(state.keys[i]) == hf_key_cluster(disk->ours) &&
            hf_key_node(state.keys[i]) == hf_key_node(disk->ours) &&
            hf_key_generation(state.keys[i])) /* 0: a path's, for a moment (paths_keep.h) */
            return true;
    }
    return false;
}

/* A LUN that was added to a running instance is in use before the key watch reserves it. */
static bool is_newcomer(const struct taking *disks, uint32_t count, const struct taking *disk)
{
    struct hf_reservation_state state = {0};
    if (!disk->member->pooled || hf_pr_read_keys(disk->fd, &state) < 0 || state.key_count)
        return false;
    for (uint32_t i = 0; i < count; i++)
        if (never_fenced(&disks[i]))
            return true;
    return false;
}

static void refuse_used(const struct taking *disk, struct hf_driver_reply *reply)
{
    char who[HF_DRIVER_TEXT_MAX];
    hf_uses_explain(disk->request, disk->device, who, sizeof(who));
    hf_reply_fail(reply, HF_DRV_BUSY, EBUSY, "%.60s is in use on this node: %s", disk->device, who);
}

/* Checking the members is not enough: a stale mapping can point to a LUN that has left the group.
 */
static bool drop_mappings(const struct taking *disk, struct hf_driver_reply *reply)
{
    if (hf_storage_drop_idle(disk->request))
        return true;
    hf_reply_fail(
        reply, HF_DRV_BUSY, EBUSY,
        "a volume of %s is mounted or open on this node, and its mapping may be outdated; "
        "find it with `dmsetup info -c` and close it",
        disk->request->instance);
    return false;
}

/*
 * A file system of an earlier ownership that still lives on this node would write again as soon as
 * the key is back: it must be gone. Blocks it left in the cache are dropped while the array still
 * refuses to store them. An instance that is adopted has its key and its mount: that is fine.
 */
static bool drop_past(const struct taking *disk, struct hf_driver_reply *reply)
{
    bool in_use = false;
    HF_ASSERT(!disk->registered); /* the array still refuses what the cache holds */
    if (never_fenced(disk))
        return true;
    if (!drop_mappings(disk, reply))
        return false;
    int r = hf_disk_in_use(disk->device, &in_use);
    if (r == 0 && !in_use) {
        (void)hf_disk_flush(disk->fd);
        return true;
    }
    if (r == 0)
        refuse_used(disk, reply);
    else
        command_failed(disk, "open", r, reply);
    return false;
}

/* Its old owner was fenced otherwise. A reservation that is left would refuse our writes. */
static bool take_without(struct taking *disk, struct hf_driver_reply *reply)
{
    struct hf_reservation_state state = {0};
    struct hf_owned other;
    bool in_use = false;
    HF_ASSERT(!disk->request->reserve); /* another fence stands already */
    if (hf_owned_first(disk->request, disk->device, &other))
        return refuse_taken(disk, &other, reply);
    if (!drop_mappings(disk, reply))
        return false;
    int r = hf_disk_in_use(disk->device, &in_use);
    if (r < 0)
        hf_reply_fail(reply, hf_disk_status(r), r, "%s: %s", disk->device, hf_disk_error_text(r));
    else if (in_use)
        refuse_used(disk, reply);
    if (r < 0 || in_use)
        return false;
    (void)hf_disk_flush(disk->fd);
    if (hf_pr_read(disk->fd, &state) < 0 || state.key_count == 0)
        return true;
    if (!take(disk, reply))
        return false;
    undo(disk, reply);
    HF_ASSERT(!disk->registered);
    return true;
}

static bool open_disk(struct taking *disk, struct hf_driver_reply *reply)
{
    dev_t number;
    HF_ASSERT(disk->fd < 0 && disk->ours);
    int r = hf_disk_open(disk->member->lun, &disk->fd);
    if (r < 0) {
        hf_reply_fail(reply, hf_disk_status(r), r, "%s: %s", disk->device, hf_disk_error_text(r));
        return false;
    }
    bool known = hf_disk_number(disk->member->lun, &number) == 0;
    if (known && hf_paths_is_claimed(number)) {
        hf_reply_fail(
            reply, HF_DRV_NO_DEVICE, 0,
            "%s is a single path of a multipath device; use the device that `multipath -ll` shows",
            disk->device);
        return false;
    }
    return true;
}

static struct taking taking_of(const struct hf_driver_request *request,
                               const struct hf_member *member)
{
    return (struct taking){.request = request,
                           .member = member,
                           .device = member->device,
                           .fd = -1,
                           .ours = key_of(request)};
}

static void close_disks(const struct taking *disks, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (disks[i].fd >= 0)
            (void)close(disks[i].fd);
    }
}

bool hf_reservation_add(const struct hf_driver_request *request, const struct hf_member *member,
                        struct hf_driver_reply *reply)
{
    struct taking disk = taking_of(request, member);
    bool taken = open_disk(&disk, reply) && take(&disk, reply);
    if (taken)
        hf_paths_keep(&disk.paths, disk.fd, disk.ours);
    else
        undo(&disk, reply);
    close_disks(&disk, 1);
    return taken;
}

/* *ret is 0 without a reservation. Returns false if the LUN does not answer. */
static bool read_holder(const struct hf_member *member, uint64_t *ret)
{
    struct hf_reservation_state state = {0};
    int fd = -1;
    bool done = hf_disk_open(member->lun, &fd) == 0 && hf_pr_read(fd, &state) == 0;
    if (fd >= 0)
        (void)close(fd);
    *ret = state.type ? state.holder : 0;
    return done;
}

bool hf_reservation_is_held(const struct hf_driver_request *request, const struct hf_member *member)
{
    uint64_t key = 0;
    return read_holder(member, &key) && key == key_of(request);
}

bool hf_reservation_holder(const struct hf_driver_request *request, uint16_t *ret_node)
{
    struct hf_members members;
    uint64_t newest = 0;
    bool answered = false;
    (void)hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CACHED, &members, NULL);
    for (uint32_t m = 0; m < members.count; m++) {
        uint64_t key = 0;
        answered |= hf_disk_is_seen(members.list[m].lun) && read_holder(&members.list[m], &key);
        if (hf_key_cluster(key) == request->cluster_tag &&
            hf_key_generation(key) > hf_key_generation(newest))
            newest = key;
    }
    *ret_node = hf_key_node(newest);
    return answered;
}

bool hf_reservation_extend(const struct hf_driver_request *request, const struct hf_members *held,
                           struct hf_driver_reply *reply)
{
    struct hf_members now;
    bool good =
        hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CURRENT, &now, reply);
    for (uint32_t m = 0; good && m < now.count; m++)
        if (now.list[m].pooled && !(held && hf_members_have_lun(held, now.list[m].lun)))
            good = hf_reservation_add(request, &now.list[m], reply);
    return good;
}

static bool take_all(const struct hf_driver_request *request, const struct hf_members *members,
                     struct taking *disks, struct hf_driver_reply *reply)
{
    uint32_t count = members->count;
    bool pooled = false;
    for (uint32_t i = 0; i < count; i++) {
        if (!open_disk(&disks[i], reply))
            return false;
    }
    for (uint32_t i = 0; i < count && !request->reserve; i++) {
        if (!take_without(&disks[i], reply))
            return false;
    }
    for (uint32_t i = 0; i < count && request->reserve; i++) {
        if (!is_newcomer(disks, count, &disks[i]) && !drop_past(&disks[i], reply))
            return false;
    }
    for (uint32_t i = 0; i < count && request->reserve; i++) {
        if (!disks[i].member->repeated && !take(&disks[i], reply))
            return false;
        pooled |= disks[i].member->pooled;
    }
    for (uint32_t i = 0; i < count; i++)
        if (disks[i].registered)
            hf_paths_keep(&disks[i].paths, disks[i].fd, disks[i].ours);
    /* The previous owner could add a LUN until it was fenced just now. */
    return !pooled || hf_reservation_extend(request, members, reply);
}

static bool request_ok(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    if (request->disk_count <= HF_DRIVER_DISKS_MAX && key_of(request) != 0)
        return true;
    hf_reply_fail(reply, HF_DRV_FAILED, EINVAL,
                  "internal error: invalid disk reservation request (%u disks, key 0x%016llx)",
                  request->disk_count, (unsigned long long)key_of(request));
    return false;
}

void hf_reservation_acquire(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_members members;
    struct taking disks[HF_LUNS_MAX];
    reply->status = HF_DRV_OK;
    if (!request_ok(request, reply) || !hf_storage_members(request->disks, request->disk_count,
                                                           HF_LOOKUP_CURRENT, &members, reply))
        return;
    for (uint32_t i = 0; i < members.count; i++)
        disks[i] = taking_of(request, &members.list[i]);
    if (take_all(request, &members, disks, reply)) {
        uint64_t key = members.count ? disks[0].preempted : 0;
        reply->acquire.key = key;
        reply->acquire.generation = hf_key_generation(key);
        if (key)
            (void)snprintf(reply->text, sizeof(reply->text),
                           "reservation taken from node %u, generation %u", hf_key_node(key),
                           hf_key_generation(key));
    } else {
        HF_ASSERT(reply->status != HF_DRV_OK);
        for (uint32_t i = members.count; i-- > 0;)
            undo(&disks[i], reply);
    }
    close_disks(disks, members.count);
}

/* A key of this node that this request may take back: not one of a later acquire. */
static bool is_releasable(uint64_t key, uint64_t ours)
{
    HF_ASSERT(ours); /* else any key without a cluster would be */
    return hf_key_cluster(key) == hf_key_cluster(ours) && hf_key_node(key) == hf_key_node(ours) &&
           hf_key_generation(key) <= hf_key_generation(ours);
}

/* Returns 0 when no releasable key is left, else a negative errno. */
static int release_disk(const struct hf_driver_request *request, const char *device)
{
    struct hf_reservation_state state = {0};
    struct hf_owned other;
    uint64_t ours = key_of(request);
    int fd;
    int r = hf_disk_open(device, &fd);
    if (r < 0)
        return r;
    r = hf_pr_read_keys(fd, &state);
    for (uint32_t i = 0; r == 0 && i < state.key_count; i++) {
        if (!is_releasable(state.keys[i], ours) ||
            hf_owned_key(request, device, state.keys[i], &other))
            continue;
        (void)hf_pr_release(fd, state.keys[i]);
        int removed = hf_pr_unregister(fd, state.keys[i]);
        r = removed < 0 ? removed : 0; /* a conflict: another path's, or preempted meanwhile */
    }
    (void)close(fd);
    return r;
}

void hf_reservation_remove(const struct hf_driver_request *request, const struct hf_member *member)
{
    (void)release_disk(request, member->lun);
}

void hf_reservation_release(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    reply->status = HF_DRV_OK;
    if (!request_ok(request, reply))
        return;
    struct hf_members members;
    (void)hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CACHED, &members, NULL);
    for (uint32_t i = members.count; i-- > 0;) {
        const char *device = members.list[i].lun;
        int r = release_disk(request, device);
        if (r < 0)
            hf_reply_fail(reply, hf_disk_status(r), r, "cannot release the reservation on %s: %s",
                          device, hf_disk_error_text(r));
    }
}
