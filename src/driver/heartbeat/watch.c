/*
 * watch.c - is the owner of an instance dead? Asked by whoever is next in line.
 *
 * Happy path: the owner's block is read from the raw disk when a write is expected; one watch asks
 * the owner now and then whether it answers at all, so that its silence will mean something. When
 * the heartbeat stands still, both are done many times an interval, and the rules (rules.h) say
 * when the owner is dead: HF_DRV_NO_ANSWER, again at each look while that lasts. One that may live
 * and writes nothing to a disk that answers here is told of each interval: HF_DRV_SLOW with
 * silent_ms. HF_DRV_OK says that the heartbeat was found. Failure modes: the disk
 * cannot be read, or has no such block there -> no verdict, told once after ten seconds
 * (HF_DRV_SLOW without silent_ms); reads fail where it was found -> HF_DRV_IO each second; no
 * socket, no address -> HF_DRV_FAILED, and the stream ends.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "driver/disk/direct.h"
#include "driver/disk/disk.h"
#include "driver/driver.h"
#include "driver/heartbeat/block.h"
#include "driver/heartbeat/heartbeat.h"
#include "driver/heartbeat/locate.h"
#include "driver/heartbeat/ping.h"
#include "driver/heartbeat/rules.h"
#include "driver/process/turns.h"

#define INTERVAL_DEFAULT_MS 100u
#define PATIENCE_MS 10000u
#define FAILS_MS 1000u
#define OWNERS 256u
#define PAUSE_LATE_MS 10u /* at least, between two looks */

struct watch {
    const struct hf_driver_request *request;
    char lun[HF_DRIVER_PATH_MAX]; /* with the owner's block; "" = not found on this node */
    uint64_t offset;
    uint64_t resolved_ms;
    struct hf_heartbeat_judge judge;
    struct hf_ping ping;                /* the owner's addresses, then those of the others */
    unsigned owners;                    /* so many are the owner's */
    uint8_t other[HF_PING_TARGETS_MAX]; /* which of the others an address is of */
    uint32_t owed;                      /* set of the addresses that were asked, and are silent */
    int fd, beside_fd; /* of the disk, and of that with our own heartbeat; -1 = to be opened */
    uint64_t begun_ms;
    uint64_t still_ms;        /* when it was told last that nothing is written; 0 = something is */
    bool found, missed, dead; /* what was told */
    uint64_t fails_ms;        /* when it was told last that reads fail */
    uint64_t listens_ms;      /* since the end of the last look; 0 = there was none */
    uint64_t began_ms;        /* the look under way */
    bool reads;               /* it does not go by the lead alone */
    struct hf_direct read;    /* of the owner's block, */
    uint8_t *block;           /* into this */
    hf_driver_reply_fn send;
    void *user;
};

/* For all watches of this process, by owner. */
static pthread_mutex_t leads_lock = PTHREAD_MUTEX_INITIALIZER;
static struct owner {
    struct hf_heartbeat_lead lead;
    _Atomic uint64_t greeted_ms, answered_ms;
} owners[OWNERS];

static struct owner *owner_of(const struct watch *watch)
{
    return &owners[watch->request->owner % OWNERS];
}

static bool is_open(const char *device, int *fd)
{
    if (*fd < 0)
        *fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
    return *fd >= 0;
}

/* A read has ended with n; a disk that fails is opened anew next time. */
static bool take_read(int *fd, ssize_t n, const uint8_t *block, struct hf_heartbeat *ret)
{
    hf_disk_turn_end(*fd);
    if (n == HF_HEARTBEAT_BLOCK)
        return hf_heartbeat_get(block, ret);
    (void)close(*fd);
    *fd = -1;
    return false;
}

/* The heartbeat at a place. */
static bool read_place(const char *device, uint64_t place, int *fd, struct hf_heartbeat *ret)
{
    _Alignas(HF_HEARTBEAT_BLOCK) uint8_t block[HF_HEARTBEAT_BLOCK];
    if (!is_open(device, fd))
        return false;
    hf_disk_read_begin(*fd);
    ssize_t n = pread(*fd, block, sizeof(block), (off_t)hf_heartbeat_offset(place));
    return take_read(fd, n, block, ret);
}

/* Whether a read of the owner's block is under way now. The first look opens the disk. */
static bool begin_read(struct watch *watch)
{
    watch->began_ms = hf_monotonic_ms();
    pthread_mutex_lock(&leads_lock);
    watch->reads = hf_heartbeat_follow(&watch->judge, watch->began_ms, &owner_of(watch)->lead);
    pthread_mutex_unlock(&leads_lock);
    if (!watch->reads || watch->fd < 0)
        return false;
    hf_disk_read_begin(watch->fd);
    return hf_direct_read(&watch->read, watch->fd, watch->block, HF_HEARTBEAT_BLOCK, watch->offset);
}

/* Device names can change while a LUN is away, so this is repeated while it cannot be read. */
static void resolve(struct watch *watch)
{
    const struct hf_driver_request *request = watch->request;
    watch->resolved_ms = hf_monotonic_ms();
    if (!hf_heartbeat_resolve(&request->disks[hf_heartbeat_disk(request->place)], request->place,
                              HF_LOOKUP_CURRENT, watch->lun, &watch->offset))
        watch->lun[0] = '\0';
}

static bool end_read(struct watch *watch, struct hf_heartbeat *ret)
{
    if (watch->fd < 0 && (!watch->resolved_ms || watch->began_ms >= watch->resolved_ms + FAILS_MS))
        resolve(watch);
    if (!watch->read.under_way)
        return read_place(watch->lun, watch->offset, &watch->fd, ret);
    return take_read(&watch->fd, hf_direct_end(&watch->read, true), watch->block, ret);
}

/* Whether the owner's block is there. */
static bool read_block(struct watch *watch, struct hf_heartbeat *ret)
{
    const struct hf_driver_request *request = watch->request;
    struct hf_heartbeat heartbeat;
    unsigned disk = hf_heartbeat_disk(request->place);
    if (disk >= request->disk_count || disk >= HF_DRIVER_DISKS_MAX ||
        !end_read(watch, &heartbeat) || heartbeat.cluster_tag != request->cluster_tag ||
        heartbeat.node != request->owner || heartbeat.generation != request->generation)
        return false;
    hf_heartbeat_told(&watch->judge, heartbeat.pause_ms);
    *ret = heartbeat;
    return true;
}

/* One that cannot be read stands still. */
static void look_beside(struct watch *watch)
{
    const struct hf_driver_request *request = watch->request;
    struct hf_heartbeat heartbeat = {0};
    if (!request->beside_device[0])
        return;
    bool ours =
        read_place(request->beside_device, request->beside_place, &watch->beside_fd, &heartbeat) &&
        heartbeat.node == request->node && heartbeat.cluster_tag == request->cluster_tag;
    hf_heartbeat_look_beside(&watch->judge, hf_monotonic_ms(), ours ? heartbeat.counter : 0);
}

/* Whether the owner has answered since the last look, and who else has. When is not known: the
 * earliest time is taken, for an old answer is less of a reason to act than a new one. */
static void hear(struct watch *watch)
{
    uint64_t answered_ms = owner_of(watch)->answered_ms; /* any watch */
    if (answered_ms > watch->judge.answered_ms)
        hf_heartbeat_answered(&watch->judge, answered_ms);
    if (!watch->owed)
        return;
    for (int from; (from = hf_ping_hear(&watch->ping, 0)) >= 0;) {
        HF_ASSERT(from < (int)watch->ping.count);
        watch->owed &= ~(1u << from);
        if (from >= (int)watch->owners)
            hf_heartbeat_heard(&watch->judge, watch->other[from]);
        else
            hf_heartbeat_answered(&watch->judge, watch->listens_ms);
    }
    if (watch->judge.answered_ms > answered_ms)
        owner_of(watch)->answered_ms = watch->judge.answered_ms;
}

/* What came twice, or very late, is dropped first: it is no answer to this question. */
static void ask(struct watch *watch, unsigned count)
{
    while (!watch->owed && hf_ping_hear(&watch->ping, 0) >= 0) {
    }
    hf_ping_ask(&watch->ping, count);
    watch->owed |= (1u << count) - 1;
}

/* Returns when that had ended. */
static uint64_t look_at_disk(struct watch *watch)
{
    struct hf_heartbeat heartbeat = {.counter = watch->judge.counter,
                                     .rest_ms = watch->judge.rest_ms};
    bool found = !watch->reads || read_block(watch, &heartbeat);
    uint64_t now_ms = hf_monotonic_ms();
    hf_heartbeat_waited(&watch->judge, now_ms, now_ms - watch->began_ms);
    hf_heartbeat_look(&watch->judge, now_ms, found, heartbeat.counter);
    pthread_mutex_lock(&leads_lock);
    hf_heartbeat_lead(&watch->judge, heartbeat.rest_ms, watch->request->slot,
                      &owner_of(watch)->lead);
    pthread_mutex_unlock(&leads_lock);
    return now_ms;
}

/* One greeting is enough for all watches of an owner: they have each other's answers. */
static bool greets(const struct watch *watch, uint64_t now_ms)
{
    struct owner *owner = owner_of(watch);
    if (now_ms < hf_turns_next(owner->greeted_ms, HF_HEARTBEAT_GREETING_MS))
        return false;
    owner->greeted_ms = now_ms;
    return true;
}

/* Returns when the next one is due. */
static uint64_t look(struct watch *watch)
{
    uint64_t now_ms = look_at_disk(watch), interval_ms = watch->judge.interval_ms;
    bool late = hf_heartbeat_is_late(&watch->judge, now_ms);
    if (late)
        look_beside(watch);
    if (late || !watch->listens_ms || greets(watch, now_ms)) {
        ask(watch, late ? watch->ping.count : watch->owners);
        hf_heartbeat_asked(&watch->judge, now_ms);
    }
    uint32_t pause_ms = (uint32_t)(late ? interval_ms / 8 : interval_ms / 2);
    pause_ms = pause_ms > PAUSE_LATE_MS ? pause_ms : PAUSE_LATE_MS;
    watch->listens_ms = now_ms;
    /* With the other watches, and between the writes of an owner that has the same clock. */
    return late ? now_ms + pause_ms : hf_turns_next(now_ms + pause_ms / 2, pause_ms) - pause_ms / 2;
}

/* Says what is new; that the owner is dead, each time. */
static int tell(struct watch *watch, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply reply = {.more = true};
    uint64_t now_ms = hf_monotonic_ms();
    uint32_t silent_ms = hf_heartbeat_dead(&watch->judge, now_ms);
    uint32_t still_ms = hf_heartbeat_still(&watch->judge, now_ms);
    bool news = false;
    if (silent_ms) {
        reply.status = HF_DRV_NO_ANSWER;
        reply.heartbeat_watch.silent_ms = silent_ms;
        reply.heartbeat_watch.others = (uint32_t)__builtin_popcount(watch->judge.others);
        if (!watch->dead)
            (void)snprintf(reply.text, sizeof(reply.text),
                           "node %u has not written its disk heartbeat for %u ms and has not "
                           "answered %u pings",
                           watch->request->owner, silent_ms, watch->judge.unheard);
        news = true;
    } else if (still_ms && now_ms >= watch->still_ms + watch->judge.interval_ms) {
        reply.status = HF_DRV_SLOW;
        reply.heartbeat_watch.silent_ms = still_ms;
        watch->still_ms = now_ms;
        news = true;
    } else if (watch->judge.beats && !watch->found) {
        watch->found = news = true;
        reply.status = HF_DRV_OK;
    } else if (watch->found && watch->fd < 0 && now_ms >= watch->fails_ms + FAILS_MS) {
        watch->fails_ms = now_ms;
        reply.status = HF_DRV_IO;
        news = true;
    } else if (!watch->found && !watch->missed && now_ms > watch->begun_ms + PATIENCE_MS) {
        watch->missed = news = true;
        reply.status = HF_DRV_SLOW;
        (void)snprintf(reply.text, sizeof(reply.text),
                       "no disk heartbeat from node %u was found; only Corosync can detect a "
                       "failure of that node",
                       watch->request->owner);
    }
    watch->dead = silent_ms > 0;
    watch->still_ms = still_ms ? watch->still_ms : 0;
    return news ? send(user, &reply) : 0;
}

static uint64_t turn(void *argument)
{
    struct watch *watch = argument;
    if (watch->read.under_way)
        return look(watch);
    if (watch->listens_ms) {
        hear(watch);
        if (tell(watch, watch->send, watch->user) != 0)
            return HF_TURNS_OVER;
    }
    return begin_read(watch) ? 0 : look(watch); /* first the other watches begin theirs */
}

static void add_target(struct watch *watch, const char *address, unsigned other)
{
    unsigned at = watch->ping.count;
    if (at >= HF_PING_TARGETS_MAX || hf_address_parse(address, &watch->ping.targets[at]) != 0)
        return;
    watch->other[at] = (uint8_t)other;
    watch->ping.count++;
}

static int begin(struct watch *watch)
{
    const struct hf_driver_request *request = watch->request;
    for (uint32_t p = 0; p < request->peer_count && p < HF_DRIVER_PEERS_MAX; p++)
        add_target(watch, request->peers[p], 0);
    watch->owners = watch->ping.count;
    for (uint32_t o = 0; o < request->other_count && o < HF_DRIVER_OTHERS_MAX; o++) {
        add_target(watch, request->others[o][0], o);
        add_target(watch, request->others[o][1], o);
    }
    hf_heartbeat_begin(&watch->judge,
                       request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS);
    watch->begun_ms = hf_monotonic_ms();
    HF_ASSERT(watch->owners <= watch->ping.count);
    return watch->owners ? hf_ping_open(&watch->ping) : -EDESTADDRREQ;
}

void hf_heartbeat_watch(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    _Alignas(HF_HEARTBEAT_BLOCK) uint8_t block[HF_HEARTBEAT_BLOCK];
    struct watch watch = {.request = request,
                          .fd = -1,
                          .beside_fd = -1,
                          .ping = {.fd4 = -1, .fd6 = -1},
                          .block = block,
                          .send = send,
                          .user = user};
    int r = begin(&watch);
    hf_heartbeat_hurry();
    if (r < 0) {
        struct hf_driver_reply reply = {0};
        hf_reply_fail(&reply, HF_DRV_FAILED, r, "cannot ping node %u: %s", request->owner,
                      strerror(-r));
        (void)send(user, &reply);
    }
    if (r == 0)
        hf_turns_take(turn, &watch, 0);
    if (watch.read.under_way) /* a preempt of this node waits for it */
        (void)hf_direct_end(&watch.read, true);
    hf_heartbeat_unhurry();
    hf_ping_close(&watch.ping);
    if (watch.fd >= 0)
        (void)close(watch.fd);
    if (watch.beside_fd >= 0)
        (void)close(watch.beside_fd);
    hf_direct_close(&watch.read);
}
