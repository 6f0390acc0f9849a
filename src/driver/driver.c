/*
 * driver.c - one door to all operations: names, and who does what.
 *
 * Happy path: a request comes in, the driver that knows the thing runs, its replies go out with the
 * request's id, its operation and the time taken.
 * Failure modes: an operation that is not known -> HF_DRV_FAILED; a stream that ends by itself
 * without a last reply gets one, HF_DRV_FAILED, for the daemon waits for it.
 */
#include "driver/driver.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/theirs.h"
#include "driver/disk/disk.h"
#include "driver/disk/owned.h"
#include "driver/disk/paths_keep.h"
#include "driver/disk/paths_send.h"
#include "driver/disk/stamp.h"
#include "driver/disk/storage.h"
#include "driver/engines/kind.h"
#include "driver/engines/server/copy_previous.h"
#include "driver/engines/server/manual.h"
#include "driver/engines/server/replacing.h"
#include "driver/engines/server/speed.h"
#include "driver/engines/server/tls.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"

#define DEADLINE_DEFAULT_MS 60000u

const char *hf_driver_op_name(enum hf_driver_op op)
{
    switch (op) {
    case HF_OP_ACQUIRE:
        return "acquire";
    case HF_OP_RELEASE:
        return "release";
    case HF_OP_KEY_WATCH:
        return "key-watch";
    case HF_OP_MOUNT:
        return "mount";
    case HF_OP_UNMOUNT:
        return "unmount";
    case HF_OP_ADDRESS_UP:
        return "address-up";
    case HF_OP_ADDRESS_DOWN:
        return "address-down";
    case HF_OP_ANNOUNCE:
        return "announce";
    case HF_OP_ADDRESS_KEEP:
        return "address-keep";
    case HF_OP_ENGINE_START:
        return "engine-start";
    case HF_OP_ENGINE_STOP:
        return "engine-stop";
    case HF_OP_ENGINE_PROBE:
        return "engine-probe";
    case HF_OP_ENGINE_RESIZE:
        return "engine-resize";
    case HF_OP_DISK_CHECK:
        return "disk-check";
    case HF_OP_NETWORK:
        return "network";
    case HF_OP_CLIENTS:
        return "clients";
    case HF_OP_HEARTBEAT:
        return "heartbeat";
    case HF_OP_HEARTBEAT_WATCH:
        return "heartbeat-watch";
    case HF_OP_POWER_OFF:
        return "power-off";
    case HF_OP_POWER_ON:
        return "power-on";
    case HF_OP_WRITERS:
        return "writers";
    case HF_OP_ROOM:
        return "room";
    case HF_OP_USES:
        return "uses";
    case HF_OP_ENGINE_RECHECK:
        return "engine-recheck";
    case HF_OP_ENGINE_LOOK:
        return "engine-look";
    case HF_OP_ENGINE_PACE:
        return "engine-pace";
    case HF_OP_ENGINE_REMEMBER:
        return "engine-remember";
    case HF_OP_ENGINE_WARM:
        return "engine-warm";
    case HF_OP_STORAGE_SPEED:
        return "storage-speed";
    case HF_OP_ENGINE_COPIES:
        return "engine-copies";
    case HF_OP_ENGINE_SITE:
        return "engine-site";
    case HF_OP_ENGINE_PROMOTE:
        return "engine-promote";
    case HF_OP_DISK_ANSWERS:
        return "disk-answers";
    case HF_OP_ENGINE_SETTLE:
        return "engine-settle";
    case HF_OP_ENGINE_RELOAD:
        return "engine-reload";
    case HF_OP_ENGINE_MANUAL:
        return "engine-manual";
    case HF_OP_STAMP:
        return "stamp";
    case HF_OP_INSPECT:
        return "inspect";
    case HF_OP_COMPANIONS:
        return "companions";
    case HF_OP_COMPANIONS_STOP:
        return "companions-stop";
    }
    return "unknown";
}

uint64_t hf_driver_eighths(const struct hf_driver_request *request, uint64_t began_ms,
                           unsigned count)
{
    uint32_t deadline_ms = request->deadline_ms ? request->deadline_ms : DEADLINE_DEFAULT_MS;
    return began_ms + (uint64_t)(deadline_ms - deadline_ms / 20) * count / 8u;
}

/* Where replies go: stamped, then to the real sender. */
struct stamp {
    const struct hf_driver_request *request;
    uint64_t start_ms;
    hf_driver_reply_fn send;
    void *user;
    bool open;   /* a reply is to come: there was none, or the last one said that more follow */
    bool failed; /* nobody listens any more */
};

static int send_stamped(void *user, const struct hf_driver_reply *reply)
{
    struct stamp *stamp = user;
    struct hf_driver_reply copy = *reply;
    HF_ASSERT(stamp->open); /* nothing follows the last reply */
    copy.id = stamp->request->id;
    copy.op = stamp->request->op;
    /* That a member was copied, or waited for its source, says nothing of its server's start. */
    bool own = copy.op == HF_OP_ENGINE_START && stamp->request->copy.role && copy.took_ms;
    copy.took_ms = own ? copy.took_ms : (uint32_t)(hf_monotonic_ms() - stamp->start_ms);
    copy.spent = !copy.more && hf_paths_left_behind();
    stamp->open = copy.more;
    int r = stamp->send(stamp->user, &copy);
    stamp->failed = r < 0;
    return r;
}

static _Thread_local struct stamp *single; /* of the operation that hf_driver_advanced extends */

bool hf_driver_advanced(const char *text, uint64_t position)
{
    struct hf_driver_reply reply = {.more = true, .copies.applied = position};
    if (!single || single->request->urgent)
        return false;
    hf_reply_fail(&reply, HF_DRV_RECOVERS, 0, "%s", text);
    return send_stamped(single, &reply) == 0;
}

bool hf_driver_can_advance(enum hf_driver_op op)
{
    return op == HF_OP_ENGINE_STOP || op == HF_OP_ENGINE_SETTLE || op == HF_OP_ENGINE_PROMOTE;
}

/* The engine's own operations, by its kind. */
static void run_engine(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    if (request->op == HF_OP_ENGINE_RELOAD)
        hf_tls_trust(request);
    const struct hf_engine_driver *engine = hf_engine_driver_find(request->engine.type);
    if (!engine)
        hf_reply_fail(reply, HF_DRV_NO_ENGINE, 0,
                      "this version of Holdfast does not support the engine type %s",
                      request->engine.type);
    else if (request->op == HF_OP_ENGINE_STOP)
        engine->stop(request, reply);
    else if (request->op == HF_OP_ENGINE_RESIZE && engine->resize)
        engine->resize(request, reply);
    else if (request->op == HF_OP_ENGINE_PACE && engine->pace)
        engine->pace(request, reply);
    else if (request->op == HF_OP_ENGINE_REMEMBER && engine->remember)
        engine->remember(request, reply);
    else if (request->op == HF_OP_ENGINE_WARM && engine->warm)
        engine->warm(request, reply);
    else if (request->op == HF_OP_ENGINE_PROMOTE && engine->promote)
        engine->promote(request, reply);
    else if (request->op == HF_OP_ENGINE_SETTLE && engine->settle)
        engine->settle(request, reply);
    else if (request->op == HF_OP_ENGINE_RELOAD && engine->reload)
        engine->reload(request, reply);
}

/* A rebuild deletes the journal with the rest of the data. */
static bool is_partly_replaced(const struct hf_driver_request *request)
{
    char path[HF_DRIVER_PATH_MAX + sizeof("/" HF_REPLACE_JOURNAL)];
    (void)snprintf(path, sizeof(path), "%s/" HF_REPLACE_JOURNAL, request->engine.data);
    bool rebuilds = request->copy.role != HF_COPY_PRIMARY && hf_copy_is_given_up(&request->copy);
    return request->engine.data[0] && !rebuilds &&
           hf_theirs_access(request->engine.user, path, F_OK) == 0;
}

static void run_engine_stream(const struct hf_driver_request *request, struct stamp *stamp)
{
    const struct hf_engine_driver *engine = hf_engine_driver_find(request->engine.type);
    struct hf_driver_reply none = {0};
    struct hf_error error;
    if (engine && engine->layout && request->op == HF_OP_ENGINE_START &&
        hf_previous_settle(request, &error) < 0) {
        hf_reply_fail(&none, HF_DRV_FAILED, 0, "cannot end an interrupted rebuild: %s", error.text);
        (void)send_stamped(stamp, &none);
    } else if (request->op == HF_OP_ENGINE_START && is_partly_replaced(request)) {
        hf_reply_fail(&none, HF_DRV_FAILED, 0,
                      "a restore or upgrade was interrupted; repeat the command");
        (void)send_stamped(stamp, &none);
    } else if (engine && request->op == HF_OP_ENGINE_START) {
        hf_tls_trust(request);
        engine->start(request, send_stamped, stamp);
    } else if (engine && request->op == HF_OP_ENGINE_COPIES && engine->copies) {
        engine->copies(request, send_stamped, stamp);
    } else if (engine && request->op == HF_OP_ENGINE_SITE && engine->watch_site) {
        engine->watch_site(request, send_stamped, stamp);
    } else if (engine && request->op == HF_OP_ENGINE_PROBE) {
        engine->probe(request, send_stamped, stamp);
    } else {
        hf_reply_fail(&none, HF_DRV_NO_ENGINE, 0,
                      "this version of Holdfast does not support the engine type %s",
                      request->engine.type);
        (void)send_stamped(stamp, &none);
    }
}

static void look_at_uses(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    const struct hf_engine_driver *engine = hf_engine_driver_find(request->engine.type);
    hf_disk_uses(request, reply);
    hf_theirs_glance(true);
    if (request->here && !request->glance && engine && engine->data_version)
        reply->uses.data_version = engine->data_version(request);
    hf_theirs_glance(false);
    reply->uses.written = !request->here && reply->text[0] && hf_disk_is_written(request);
}

static void with_each_disk(const struct hf_driver_request *request, void (*does)(dev_t number))
{
    dev_t number;
    struct hf_members members;
    (void)hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CACHED, &members, NULL);
    for (uint32_t m = 0; m < members.count; m++)
        if (hf_disk_number(members.list[m].lun, &number) == 0)
            does(number);
}

static void unmount(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    hf_filesystem_unmount(request, reply);
    if (reply->status == HF_DRV_OK)
        with_each_disk(request, hf_paths_let_go);
}

/* Runs an operation that answers once. Returns false when op is one that answers often. */
static bool run_single(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    static struct hf_driver_request own;
    if (request->stop_mode == HF_STOP_KILL)
        with_each_disk(request, hf_paths_give_up);
    switch ((enum hf_driver_op)request->op) {
    case HF_OP_ACQUIRE:
        hf_reservation_acquire(request, reply);
        return true;
    case HF_OP_WRITERS:
        hf_disk_writers(request, reply);
        return true;
    case HF_OP_ROOM:
        hf_disk_room(request, reply);
        return true;
    case HF_OP_USES:
        look_at_uses(request, reply);
        return true;
    case HF_OP_ENGINE_RECHECK:
        hf_engine_recheck(request, reply);
        return true;
    case HF_OP_RELEASE:
        hf_reservation_release(request, reply);
        return true;
    case HF_OP_MOUNT:
        hf_filesystem_mount(request, reply);
        return true;
    case HF_OP_STAMP:
        hf_disk_stamp_write(request, reply);
        return true;
    case HF_OP_UNMOUNT:
        unmount(hf_owned_leave(request, &own), reply);
        return true;
    case HF_OP_ADDRESS_UP:
        hf_each_address(request, hf_address_up, reply);
        return true;
    case HF_OP_ADDRESS_DOWN:
        hf_each_address(request, hf_address_down, reply);
        return true;
    case HF_OP_ANNOUNCE:
        hf_each_address(request, hf_address_announce, reply);
        return true;
    case HF_OP_ADDRESS_KEEP:
        hf_each_address(request, hf_address_keep, reply);
        return true;
    case HF_OP_ENGINE_STOP:
    case HF_OP_ENGINE_RESIZE:
    case HF_OP_ENGINE_PACE:
    case HF_OP_ENGINE_REMEMBER:
    case HF_OP_ENGINE_WARM:
    case HF_OP_ENGINE_PROMOTE:
    case HF_OP_ENGINE_SETTLE:
    case HF_OP_ENGINE_RELOAD:
        run_engine(request, reply);
        return true;
    case HF_OP_STORAGE_SPEED:
        hf_server_measure_storage(request, reply);
        return true;
    case HF_OP_ENGINE_MANUAL:
        hf_inspect_engine(request, reply);
        return true;
    case HF_OP_POWER_OFF:
        hf_power_off(request, reply);
        return true;
    case HF_OP_POWER_ON:
        hf_power_on(request, reply);
        return true;
    case HF_OP_COMPANIONS_STOP:
        hf_companions_stop(request, reply);
        return true;
    case HF_OP_INSPECT:
    case HF_OP_KEY_WATCH:
    case HF_OP_ENGINE_START:
    case HF_OP_ENGINE_PROBE:
    case HF_OP_ENGINE_LOOK:
    case HF_OP_DISK_CHECK:
    case HF_OP_NETWORK:
    case HF_OP_CLIENTS:
    case HF_OP_COMPANIONS:
    case HF_OP_HEARTBEAT:
    case HF_OP_HEARTBEAT_WATCH:
    case HF_OP_ENGINE_COPIES:
    case HF_OP_ENGINE_SITE:
    case HF_OP_DISK_ANSWERS:
        return false;
    }
    hf_reply_fail(reply, HF_DRV_FAILED, EINVAL, "unknown driver operation %u", request->op);
    return true;
}

static void run_stream(const struct hf_driver_request *request, struct stamp *stamp)
{
    struct hf_driver_reply end = {0};
    static struct hf_driver_request own;
    if (request->op == HF_OP_INSPECT)
        hf_inspect(hf_owned_leave(request, &own), send_stamped, stamp);
    else if (request->op == HF_OP_KEY_WATCH)
        hf_reservation_watch(request, send_stamped, stamp);
    else if (request->op == HF_OP_ENGINE_LOOK)
        hf_engine_look(request, send_stamped, stamp);
    else if (request->op == HF_OP_DISK_CHECK)
        hf_disk_check(request, send_stamped, stamp);
    else if (request->op == HF_OP_DISK_ANSWERS)
        hf_disk_answers(request, send_stamped, stamp);
    else if (request->op == HF_OP_NETWORK)
        hf_neighbours_watch(request, send_stamped, stamp);
    else if (request->op == HF_OP_CLIENTS)
        hf_clients_watch(request, send_stamped, stamp);
    else if (request->op == HF_OP_COMPANIONS)
        hf_companions_keep(request, send_stamped, stamp);
    else if (request->op == HF_OP_HEARTBEAT)
        hf_heartbeat_write(request, send_stamped, stamp);
    else if (request->op == HF_OP_HEARTBEAT_WATCH)
        hf_heartbeat_watch(request, send_stamped, stamp);
    else
        run_engine_stream(request, stamp);
    if (!stamp->open || stamp->failed)
        return;
    hf_reply_fail(&end, HF_DRV_FAILED, 0, "operation %s ended unexpectedly",
                  hf_driver_op_name((enum hf_driver_op)request->op));
    (void)send_stamped(stamp, &end);
}

void hf_driver_run(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct stamp stamp = {.request = request,
                          .start_ms = hf_monotonic_ms(),
                          .send = send,
                          .user = user,
                          .open = true};
    struct hf_driver_reply reply = {0};
    const struct hf_engine_driver *engine = hf_engine_driver_find(request->engine.type);
    if (engine && hf_manual_capture(request, engine->programs) && request->op == HF_OP_ENGINE_START)
        (void)hf_cgroup_kill(request->instance, HF_SERVER_KILL_MS);
    single = &stamp;
    bool answered = run_single(request, &reply);
    single = NULL;
    if (answered)
        (void)send_stamped(&stamp, &reply);
    else
        run_stream(request, &stamp);
}

void hf_driver_warm_up(void)
{
    /* The name services bring libraries of their own. Everybody has this user. */
    struct hf_process_user user;
    (void)hf_process_find_user("root", &user);
}
