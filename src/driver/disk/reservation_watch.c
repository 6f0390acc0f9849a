/*
 * reservation_watch.c - is our key still on the disks?
 *
 * Happy path: every interval the keys of each disk are read, which also is the sign that its path
 * works; HF_DRV_OK goes out on the first look and then twice a second; every 2 s, and
 * saying so, where no reservation fences: nobody acts on a short silence there.
 * Failure modes: our key is gone, or another key holds the reservation -> HF_DRV_KEY_LOST at once,
 * and again twice a second while that lasts; a disk answers with errors or is gone -> HF_DRV_IO,
 * and the watch goes on. A disk that does not answer at all keeps this stream waiting: the signs of
 * life stop, and the daemon judges their absence. Where disks are not taken by reservation, a block
 * is read past the cache in place of the keys, unless a heartbeat has just arrived there. Of
 * several paths one is enough; those that come back are registered from here (paths_keep.h).
 * A LUN that joins a volume group is reserved from here, and one that leaves is released.
 * An optional LUN, such as a leg of a mirror, may fail or hang while the volumes stay complete.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/pages.h"
#include "driver/disk/board.h"
#include "driver/disk/direct.h"
#include "driver/disk/disk.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/reservation_rules.h"
#include "driver/disk/storage_follow.h"
#include "driver/driver.h"
#include "driver/process/turns.h"

#define BLOCK 4096u
#define READ_MS 5u /* by then reads have ended: to wait for each is to be woken for each */
#define SIGN_OF_LIFE_MS 500u
#define SELDOM_SIGN_MS 2000u
#define INTERVAL_MS_DEFAULT 250u
#define RECHECK_MS 200u  /* to learn whether a failing LUN has left its volume group */
#define OPTIONAL_MS 100u /* to wait for an optional LUN */

struct watch;

struct watched {
    struct hf_member member;
    bool joining; /* pooled, and not yet seen with our reservation */
    int fd;       /* -1 = to be opened */
    bool confirmed;
    uint32_t changes; /* of the last time the reservation was confirmed */
    struct hf_paths_keeper paths;
    bool written; /* a disk without keys: that stands for this look; else */
    struct hf_direct read;
    bool listed;     /* in the last list of members */
    bool failed;     /* since it last had our reservation */
    bool unreserved; /* joining, and it answered the last check */
    bool pending;    /* the thread is checking it, and owns fd, confirmed, changes and result */
    pthread_t thread;
    const struct watch *watch;
    int result;
};

struct watch {
    bool reserve;
    bool errors_count; /* as a failure of the instance */
    uint64_t ours;
    uint32_t slot, count;
    struct watched *disks; /* HF_LUNS_MAX; an empty member.lun marks a free entry */
    const struct hf_driver_request *request;
    struct hf_follower *follower;
    bool may_join;     /* limits attempts to one for each list from the follower */
    bool newly_failed; /* a LUN began to fail in the last check */
    bool undecided;    /* no LUN confirmed the key in the last check, but one still can */
    enum hf_driver_status sent;
    uint64_t sent_ms;
    bool ever_sent;
    uint32_t interval_ms;
    uint32_t sign_ms; /* between two that all is well */
    uint64_t looked_ms;
    enum { BEGINS, LOOKS, TELLS } next; /* what the next turn does */
    void *block;                        /* what is read goes there; nobody looks at it */
    hf_driver_reply_fn send;
    void *user;
};

/* Reads one disk: 0, HF_PR_CONFLICT when it is not ours, or a negative errno. */
static int look(struct watched *disk, uint64_t ours)
{
    struct hf_reservation_state state = {0};
    HF_ASSERT(ours);
    int r = disk->fd < 0 ? hf_disk_open(disk->member.lun, &disk->fd) : 0;
    if (r == 0)
        r = hf_pr_read_keys(disk->fd, &state);
    if (r < 0)
        return r;
    if (!hf_reservation_registered(&state, ours))
        return HF_PR_CONFLICT;
    /* While nobody registered or preempted, a registrants only reservation stays where it is. */
    if (disk->confirmed && state.changes == disk->changes)
        return 0;
    r = hf_pr_read(disk->fd, &state);
    if (r < 0)
        return r;
    disk->confirmed = state.type != 0 && state.holder == ours;
    disk->changes = state.changes;
    return disk->confirmed ? 0 : HF_PR_CONFLICT;
}

/* Reads one block of a disk without keys: 0 or a negative errno. */
static int read_block(struct watched *disk, void *block)
{
    if (disk->written)
        return 0;
    if (disk->read.under_way) {
        ssize_t n = hf_direct_end(&disk->read, true);
        return n < 0 ? (int)n : 0;
    }
    if (disk->fd < 0)
        disk->fd = open(disk->member.lun, O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (disk->fd < 0 || pread(disk->fd, block, BLOCK, 0) < 0)
        return -errno;
    return 0;
}

/* A disk that fails is opened anew next time: it may have come back under another number. */
static void give_up(struct watched *disk)
{
    if (disk->fd >= 0)
        (void)close(disk->fd);
    disk->fd = -1;
    disk->confirmed = false;
}

static void *check_now(void *argument)
{
    struct watched *disk = argument;
    const struct watch *watch = disk->watch;
    disk->result = watch->reserve ? look(disk, watch->ours) : read_block(disk, watch->block);
    return NULL;
}

/* Returns whether disk->result is ready. An optional LUN that hangs must not silence the watch. */
static bool check(struct watched *disk)
{
    uint64_t until_ms = hf_monotonic_ms() + (disk->pending ? 0 : OPTIONAL_MS);
    struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
    if (disk->pending ||
        (disk->member.optional && hf_turns_thread(check_now, disk, &disk->thread) == 0))
        disk->pending = pthread_clockjoin_np(disk->thread, NULL, CLOCK_MONOTONIC,
                                             disk->member.optional ? &until : NULL) != 0;
    else
        (void)check_now(disk);
    return !disk->pending;
}

static void note_failure(const struct watch *watch, struct watched *disk,
                         struct hf_driver_reply *reply)
{
    dev_t number;
    hf_reply_fail(reply, HF_DRV_IO, disk->result, "%s: %s", disk->member.lun,
                  hf_disk_error_text(disk->result));
    give_up(disk);
    if ((watch->errors_count || disk->member.optional) &&
        hf_disk_number(disk->member.lun, &number) == 0)
        hf_paths_give_up(number);
    disk->failed |= disk->member.optional;
    disk->joining |= disk->failed && watch->reserve; /* it can return without our key */
}

static bool is_complete(const struct hf_driver_request *request)
{
    struct hf_members members;
    return hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CACHED, &members,
                              NULL);
}

/* A lost key outweighs an error of another disk. */
static void look_at_all(struct watch *watch, struct hf_driver_reply *reply)
{
    struct hf_driver_reply optional = {.more = true};
    bool holds = false, waits = false, pending = false;
    *reply = (struct hf_driver_reply){.more = true};
    watch->newly_failed = watch->undecided = false;
    for (uint32_t i = 0; i < watch->count; i++) {
        struct watched *disk = &watch->disks[i];
        disk->unreserved = false;
        if (!disk->member.lun[0] || !check(disk)) {
            pending |= disk->pending;
            continue;
        }
        int r = disk->result;
        holds |= r == 0;
        disk->joining &= r != 0;
        disk->failed &= r != 0;
        if (disk->joining && (r == HF_PR_CONFLICT || hf_disk_status(r) == HF_DRV_UNSUPPORTED)) {
            waits = disk->unreserved = true;
            continue;
        }
        if (r == HF_PR_CONFLICT) {
            hf_reply_fail(reply, HF_DRV_KEY_LOST, 0, "%s: this node's reservation key was removed",
                          disk->member.lun);
            return;
        }
        watch->newly_failed |= r < 0 && !disk->failed;
        if (r < 0)
            note_failure(watch, disk, disk->member.optional ? &optional : reply);
    }
    if (reply->status != HF_DRV_OK)
        return;
    if (!holds && pending)
        watch->undecided = true;
    else if (optional.status != HF_DRV_OK && (!holds || !is_complete(watch->request)))
        *reply = optional;
    else if (waits && !holds)
        hf_reply_fail(reply, HF_DRV_KEY_LOST, 0, "%s: this node's reservation key was removed",
                      hf_storage_source(&watch->request->disks[0]));
}

static int tell(struct watch *watch, const struct hf_driver_reply *reply)
{
    struct hf_driver_reply sent = *reply;
    HF_ASSERT(reply->more); /* a watch has no last answer */
    sent.key_watch.rest_ms = watch->sign_ms - SIGN_OF_LIFE_MS;
    watch->ever_sent = true;
    watch->sent = reply->status;
    watch->sent_ms = hf_monotonic_ms();
    return watch->send(watch->user, &sent);
}

static bool sign_is_due(const struct watch *watch)
{
    uint32_t every_ms = watch->sent == HF_DRV_OK ? watch->sign_ms : SIGN_OF_LIFE_MS;
    return hf_monotonic_ms() >= hf_turns_next(watch->sent_ms, every_ms);
}

/* To take a path up needs six commands: of a slow array, more than the daemon bears in silence. */
static void path_answered(void *user)
{
    struct watch *watch = user;
    if (sign_is_due(watch))
        (void)tell(watch, &(struct hf_driver_reply){.more = true});
}

static void add_member(struct watch *watch, const struct hf_member *member)
{
    uint32_t at = watch->count;
    for (uint32_t i = 0; i < watch->count; i++) {
        if (strcmp(watch->disks[i].member.lun, member->lun) == 0) {
            watch->disks[i].member.optional = member->optional;
            return;
        }
        at = watch->disks[i].member.lun[0] ? at : i;
    }
    if (at == HF_LUNS_MAX)
        return;
    watch->count += at == watch->count;
    watch->disks[at] = (struct watched){.member = *member,
                                        .watch = watch,
                                        .listed = true,
                                        .joining = member->pooled && watch->reserve,
                                        .fd = -1,
                                        .paths = {.answered = path_answered, .user = watch}};
}

static void set_members(struct watch *watch, const struct hf_members *members)
{
    for (uint32_t i = 0; i < watch->count; i++) {
        struct watched *disk = &watch->disks[i];
        bool used = false;
        disk->listed = hf_members_have_lun(members, disk->member.lun);
        if (!disk->member.pooled || disk->listed)
            continue;
        disk->member.optional = true;
        /* Whatever the list says, a LUN stays reserved while a mapping uses it, or while it might
         * only be unreachable. */
        if (disk->pending || (!disk->joining && !disk->failed &&
                              (members->redundancy >= HF_REDUNDANCY_MISSING ||
                               (hf_disk_in_use(disk->member.device, &used) == 0 && used))))
            continue;
        if (watch->reserve && !disk->joining)
            hf_reservation_remove(watch->request, &disk->member);
        give_up(disk);
        hf_direct_close(&disk->read);
        *disk = (struct watched){.fd = -1};
    }
    for (uint32_t m = 0; m < members->count; m++)
        if (members->list[m].pooled)
            add_member(watch, &members->list[m]);
    watch->may_join = true;
}

/* Returns whether there was a new list. */
static bool follow_members(struct watch *watch, uint32_t wait_ms)
{
    struct hf_members members;
    bool fresh = hf_follower_take(watch->follower, wait_ms, &members);
    if (fresh)
        set_members(watch, &members);
    return fresh;
}

/* Only directly after the key was seen on the other LUNs. A failure does not stop the database:
 * the other nodes report the LUN in their failover check. */
static void reserve_joining(struct watch *watch)
{
    for (uint32_t i = 0; i < watch->count && watch->may_join; i++) {
        struct watched *disk = &watch->disks[i];
        struct hf_driver_reply result = {0};
        if (disk->unreserved && disk->listed)
            (void)hf_reservation_add(watch->request, &disk->member, &result);
        if (disk->failed && result.status == HF_DRV_NEWER)
            disk->joining = false; /* taken over meanwhile: the next check reports the lost key */
    }
    watch->may_join = false;
}

/* Whether any is under way. */
static bool begin_reads(struct watch *watch)
{
    bool any = false;
    for (uint32_t i = 0; i < watch->count && !watch->reserve; i++) {
        struct watched *disk = &watch->disks[i];
        if (disk->member.optional || disk->pending)
            continue;
        uint64_t written_ms =
            disk->member.pooled ? 0 : hf_board_arrived_ms(watch->slot, disk->member.disk);
        disk->written = written_ms && watch->looked_ms <= written_ms + HF_BOARD_FRESH_MS;
        any |= !disk->written && disk->fd >= 0 &&
               hf_direct_read(&disk->read, disk->fd, watch->block, BLOCK, 0);
    }
    return any;
}

static bool all_written(const struct watch *watch)
{
    bool all = true;
    for (uint32_t i = 0; i < watch->count; i++)
        all &= watch->disks[i].written;
    return all;
}

static uint64_t end_look(struct watch *watch, const struct hf_driver_reply *reply, bool told)
{
    watch->next = BEGINS;
    if (told && tell(watch, reply) != 0)
        return HF_TURNS_OVER;
    for (uint32_t i = 0; i < watch->count && watch->reserve && reply->status == HF_DRV_OK; i++)
        if (!watch->disks[i].pending && watch->disks[i].confirmed)
            hf_paths_keep(&watch->disks[i].paths, watch->disks[i].fd, watch->ours);
    if (reply->status == HF_DRV_OK)
        reserve_joining(watch);
    return hf_turns_next(watch->looked_ms,
                         all_written(watch) ? SIGN_OF_LIFE_MS : watch->interval_ms);
}

/* What changed is sent at once, what stays the same in its time. The other watches come between
 * the steps: all reads are waited for together, and the daemon hears at once that all are well. */
static uint64_t turn(void *argument)
{
    struct watch *watch = argument;
    struct hf_driver_reply reply = {.more = true};
    if (watch->next == TELLS)
        return end_look(watch, &reply, true);
    if (watch->next == BEGINS) {
        watch->looked_ms = hf_monotonic_ms();
        watch->next = LOOKS;
        (void)follow_members(watch, 0);
        if (begin_reads(watch))
            return hf_turns_next(watch->looked_ms, READ_MS);
    }
    look_at_all(watch, &reply);
    if ((reply.status == HF_DRV_IO || watch->newly_failed) && follow_members(watch, RECHECK_MS))
        look_at_all(watch, &reply);
    if (watch->undecided) {
        watch->next = BEGINS;
        return hf_turns_next(watch->looked_ms, watch->interval_ms);
    }
    bool same = watch->ever_sent && watch->sent == reply.status;
    bool due = sign_is_due(watch);
    if (!same || !due || reply.status != HF_DRV_OK)
        return end_look(watch, &reply, !same || due);
    watch->next = TELLS;
    return 0;
}

static void watch_init(struct watch *watch, const struct hf_driver_request *request,
                       struct watched *disks)
{
    struct hf_members members;
    *watch = (struct watch){
        .request = request,
        .disks = disks,
        .follower = hf_follower_start(request),
        .slot = request->slot,
        .reserve = request->reserve,
        .sign_ms = request->no_abort ? SELDOM_SIGN_MS : SIGN_OF_LIFE_MS,
        .errors_count = request->health_level >= 3,
        .ours = hf_key_make(request->cluster_tag, request->node, request->generation)};
    (void)hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CACHED, &members, NULL);
    for (uint32_t m = 0; m < members.count; m++)
        add_member(watch, &members.list[m]);
}

void hf_reservation_watch(const struct hf_driver_request *request, hf_driver_reply_fn send,
                          void *user)
{
    _Alignas(BLOCK) char block[BLOCK];
    struct watch watch;
    struct watched disks[HF_LUNS_MAX];
    uint32_t interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_MS_DEFAULT;
    watch_init(&watch, request, disks);
    hf_pages_trim(disks, sizeof(disks)); /* stack probes have touched the unused entries */
    watch.interval_ms = interval_ms < SIGN_OF_LIFE_MS ? interval_ms : SIGN_OF_LIFE_MS;
    watch.block = block;
    watch.send = send;
    watch.user = user;
    hf_turns_take(turn, &watch, 0);
    hf_follower_stop(watch.follower);
    for (uint32_t i = 0; i < watch.count; i++)
        if (watch.disks[i].pending)
            (void)pthread_join(watch.disks[i].thread, NULL);
    for (uint32_t i = 0; i < watch.count; i++)
        give_up(&watch.disks[i]);
    for (uint32_t i = 0; i < watch.count; i++)
        hf_direct_close(&watch.disks[i].read);
}
