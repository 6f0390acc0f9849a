/*
 * address_agent.c - a virtual IP address that an OCF agent moves.
 *
 * Up calls `start`, then adds the address to this node unless the agent did. Keep calls `monitor`,
 * and `start` again if that fails or the other nodes cannot reach the address. Down calls `stop`
 * and removes the address.
 *
 * The agent runs in a cgroup of its own, so a process that it leaves running survives restarts of
 * the engine and of the daemon. The cgroup also records that this node has called `start`.
 *
 * Failure modes:
 *   the agent is missing, or `start` fails or times out -> HF_DRV_FAILED; the core then runs down
 *   `stop` fails or times out -> HF_DRV_OK with a text. The address does not protect the data, and
 *                                the next owner's `start` must cope with a dead owner anyway.
 */
#include "driver/address_agent.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/ocf/agent.h"
#include "driver/network/guard.h"
#include "driver/process/cgroup.h"

#define ACTION_MS 20000U /* for `monitor` and `stop` */
#define KILL_MS 500U

struct run {
    const struct hf_driver_request *request;
    const struct hf_driver_address_agent *spec;
    char name[HF_DRIVER_NAME_MAX];
    uint64_t until_ms;
    struct hf_driver_reply *reply;
};

/* Instance names have no dots. Agents would take a colon for the start of a clone number. */
static void resource_name(const char *ip, char ret[HF_DRIVER_NAME_MAX])
{
    (void)snprintf(ret, HF_DRIVER_NAME_MAX, "address-%.47s", ip);
    for (char *colon = strchr(ret, ':'); colon; colon = strchr(colon, ':'))
        *colon = '.';
}

bool hf_address_agent_is_started(const char *ip)
{
    char name[HF_DRIVER_NAME_MAX];
    bool populated;
    resource_name(ip, name);
    return hf_cgroup_populated(name, &populated) == 0;
}

/* Describes a failure in reply. */
static bool call(const struct run *run, const char *action, uint64_t until_ms,
                 struct hf_driver_reply *reply)
{
    static struct hf_driver_request resource;
    struct hf_ocf_agent agent;
    struct hf_error error = {""};
    (void)snprintf(resource.instance, sizeof(resource.instance), "%s", run->name);
    (void)snprintf(resource.engine.unit, sizeof(resource.engine.unit), "%s", run->spec->agent);
    (void)snprintf(resource.engine.settings, sizeof(resource.engine.settings), "%s",
                   run->spec->settings);
    if (hf_ocf_agent_init(&agent, &resource, &error) == 0) {
        struct hf_child child;
        /* A monitor without an interval is a probe, in which agents check other things. */
        uint32_t interval_ms = strcmp(action, "monitor") == 0 ? run->request->interval_ms : 0;
        int code = hf_ocf_begin(&agent, action, interval_ms, until_ms, &child);
        if (code >= 0)
            code = hf_child_finish(&child, until_ms, NULL);
        if (code == HF_OCF_SUCCESS || code == HF_OCF_DEGRADED)
            return true;
        hf_ocf_explain(&agent, action, code, error.text, sizeof(error.text));
    }
    hf_reply_fail(reply, HF_DRV_FAILED, 0, "agent %s: %s", run->spec->agent, error.text);
    return false;
}

/* Leaves at least half of the remaining time for the next action. */
static uint64_t short_deadline(const struct run *run)
{
    uint64_t half_ms = (uint64_t)hf_left_ms(run->until_ms) / 2;
    return hf_monotonic_ms() + (half_ms < ACTION_MS ? half_ms : ACTION_MS);
}

static bool make_cgroup(const struct run *run)
{
    int rc = hf_cgroup_make(run->name);
    if (rc < 0)
        hf_reply_fail(run->reply, HF_DRV_FAILED, -rc, "cannot create the cgroup for agent %s: %s",
                      run->spec->agent, strerror(-rc));
    return rc == 0;
}

static void down(const struct run *run)
{
    struct hf_driver_reply stopped = {0};
    hf_guard_hold(run->request->slot); /* waits for a keep that is creating the cgroup */
    bool started = hf_address_agent_is_started(run->spec->ip);
    hf_guard_leave(run->request->slot);
    if (started) {
        (void)call(run, "stop", short_deadline(run), &stopped);
        (void)hf_cgroup_kill(run->name, KILL_MS);
        (void)hf_cgroup_remove(run->name);
    }
    hf_address_down(run->request, run->reply);
    if (run->reply->status == HF_DRV_OK)
        memcpy(run->reply->text, stopped.text, sizeof(stopped.text));
}

static bool restore_address(const struct run *run)
{
    bool present = false;
    if (hf_address_is_up(run->spec->ip, &present) < 0 || !present) {
        hf_address_up(run->request, run->reply);
        run->reply->address_keep.put_back = true;
    }
    return run->reply->status == HF_DRV_OK;
}

static bool if_allowed(const struct run *run, bool (*step)(const struct run *))
{
    if (!hf_guard_enter(run->request->slot)) {
        hf_reply_fail(run->reply, HF_DRV_FAILED, 0,
                      "this node is no longer allowed to hold the virtual IP address");
        return false;
    }
    bool done = step(run);
    hf_guard_leave(run->request->slot);
    return done;
}

/* The agent runs outside the guard, so that it cannot delay a stop. Down kills it by its cgroup. */
static void keep(const struct run *run)
{
    struct hf_driver_reply monitored = {0};
    if (!if_allowed(run, make_cgroup))
        return;
    bool lost = strcmp(run->request->addresses.unreachable, run->spec->ip) == 0;
    if (lost)
        hf_reply_fail(&monitored, HF_DRV_FAILED, 0, "the other nodes could not reach it");
    else
        lost = !call(run, "monitor", short_deadline(run), &monitored);
    if (lost && !(if_allowed(run, make_cgroup) && call(run, "start", run->until_ms, run->reply)))
        return;
    if (if_allowed(run, restore_address) && lost) {
        run->reply->address_keep.put_back = true;
        memcpy(run->reply->text, monitored.text, sizeof(monitored.text));
    }
}

void hf_address_agent_run(const struct hf_driver_request *request,
                          const struct hf_driver_address_agent *spec, uint64_t until_ms,
                          struct hf_driver_reply *reply)
{
    struct run run = {.request = request, .spec = spec, .until_ms = until_ms, .reply = reply};
    resource_name(spec->ip, run.name);
    if (request->op == HF_OP_ADDRESS_DOWN)
        down(&run);
    else if (request->op == HF_OP_ADDRESS_KEEP)
        keep(&run);
    else if (request->op == HF_OP_ANNOUNCE)
        hf_address_announce(request, reply);
    else if (make_cgroup(&run) && call(&run, "start", until_ms, reply))
        hf_address_up(request, reply);
}
