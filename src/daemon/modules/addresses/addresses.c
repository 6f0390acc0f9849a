/*
 * addresses.c - restores virtual IP addresses that disappear from this node.
 *
 * When the kernel reports a removal, a worker adds the address again unless another host has it
 * (driver/network/keep.c), and history records that. After each core step, the workers learn which
 * addresses are allowed before they get any request to remove one (driver/network/guard.h). So
 * nothing is restored after a stop or a move, or without quorum.
 *
 * Announcements are repeated, because a switch can drop the first. Duplicate address detection runs
 * soon after a start, without delaying it, and then periodically.
 *
 * A failed restore is retried on each network change and every RETRY_S. Repeated removals cause a
 * growing delay. `status` shows both. If netlink events are lost, all addresses are checked.
 */
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "daemon/module/system.h"
#include "daemon/modules/addresses/reach.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/routes/routes.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"
#include "driver/network/guard.h"
#include "driver/network/news.h"

#define MONITOR_S 10u     /* for an address that an agent moves */
#define AGENT_PROBE_S 60u /* some agents check their route only in a probe */
#define REROUTE_S 20u     /* for the other nodes to notice a repaired route */
#define REROUTES_MAX 2u   /* successful starts; each can interrupt clients that still get through */
#define RETRY_S 3u
#define CHECKS_MAX 3u     /* concurrent checks; leaves spare workers for starts */
#define REPEAT_S 32u      /* announcements repeat after 1, 2, 4 ... s, up to this */
#define FIRST_PROBE_S 10u /* an isolated former owner has released the address by then */
#define PROBE_S 600u
#define RESTORES_MAX 3u /* restores less than CALM_S apart before the delay begins */
#define CALM_S 60u
#define PAUSE_MAX 3u     /* doublings: 4 s */
#define REPORTED_MAX 64u /* limits the report of a node that has lost its network */

_Static_assert(HF_INSTANCES_MAX <= HF_GUARD_MAX, "each has a slot");

/* Times are values of addresses.seconds. */
struct address {
    bool here;                     /* the address belongs on this node */
    bool reader;                   /* the reader address belongs on this instance */
    bool checking;                 /* a worker is checking it */
    bool due;                      /* check when a worker is free */
    bool again;                    /* the next check always announces it */
    bool used;                     /* another host has it */
    bool removed;                  /* it is being removed repeatedly */
    uint32_t interface;            /* last known interface */
    unsigned announced_s;          /* start of the announcements */
    unsigned restored_s, restores; /* last restore, and restores in a row */
    unsigned next_s;               /* earliest next check */
    unsigned probe_s;              /* next duplicate address detection */
    unsigned agent_probe_s;        /* next probe by the agent */
    bool probing, rerouting;       /* what the last check asked of the agent */
    unsigned reroute_s, reroutes;  /* next start for an unreachable address, and starts so far */
    char ip[HF_ADDRESS_MAX];       /* the address that the last check reported on */
    char why[HF_DRIVER_TEXT_MAX];  /* why it might be unreachable, or "" */
};

struct addresses {
    struct hf_host *host;
    struct hf_address_news *monitor;
    struct hf_reach reach;
    unsigned seconds, checks, turn;
    uint16_t end; /* instance_end at the last core step */
    struct address of[HF_INSTANCES_MAX];
};

static const struct hf_state *state_of(const struct addresses *addresses)
{
    return hf_core_state(addresses->host->core);
}

/* Replaces the agent's usual monitor with a probe or a start when one is due. */
static void choose_agent_action(struct addresses *addresses, uint16_t i,
                                struct hf_driver_request *request)
{
    struct address *address = &addresses->of[i];
    const char *lost = hf_reach_lost(addresses->host, i);
    address->probing = addresses->seconds >= address->agent_probe_s;
    address->rerouting =
        lost && address->reroutes < REROUTES_MAX && addresses->seconds >= address->reroute_s;
    if (address->probing)
        request->interval_ms = 0;
    if (!lost)
        address->reroutes = 0;
    else if (address->rerouting)
        (void)snprintf(request->addresses.unreachable, sizeof(request->addresses.unreachable), "%s",
                       lost);
}

static void start_check(struct addresses *addresses, uint16_t i)
{
    struct address *address = &addresses->of[i];
    struct hf_driver_request request;
    const struct hf_action action = {.id = hf_module_id(addresses->host, &hf_addresses_module) | i,
                                     .type = HF_ACTION_STEP,
                                     .step = HF_STEP_ADDRESS_UP,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .interval_ms = MONITOR_S * 1000,
                                     .deadline_ms =
                                         hf_spec_address_timeout_ms(&state_of(addresses)->spec, i)};
    hf_host_request(addresses->host, &action, &request);
    request.op = HF_OP_ADDRESS_KEEP;
    request.again = address->again;
    if (request.addresses.agent_count)
        choose_agent_action(addresses, i, &request);
    address->checking = true;
    address->due = address->again = false;
    addresses->checks++;
    hf_host_driver_start(addresses->host, &request);
}

/* Round robin. */
static void start_due_checks(struct addresses *addresses)
{
    for (uint16_t n = 0; n < addresses->end && addresses->checks < CHECKS_MAX; n++) {
        uint16_t i = (uint16_t)(addresses->turn++ % addresses->end);
        const struct address *address = &addresses->of[i];
        if (address->here && address->due && !address->checking &&
            addresses->seconds >= address->next_s)
            start_check(addresses, i);
    }
}

/* ---- Allowed addresses ---- */

static bool belongs_here(const struct addresses *addresses, uint16_t i)
{
    const struct hf_state *state = state_of(addresses);
    const struct hf_instance_state *now = &state->instances[i];
    struct hf_local_view here;
    if (now->owner != hf_core_self(addresses->host->core) || now->goal != HF_GOAL_RUN ||
        (!hf_family_address(state, i)[0] &&
         !state->spec.instances[hf_copy_root(state, i)].copies.reader[0]))
        return false;
    hf_core_local_view(addresses->host->core, i, &here);
    return (here.phase == HF_RECOVERING || here.phase == HF_ONLINE) && here.address_up &&
           here.generation == now->generation &&
           (now->copy.role == HF_COPY_NONE || now->phase == HF_ONLINE); /* not during a promotion */
}

static void on_decided(struct hf_host *host)
{
    struct addresses *addresses = HF_STATE(host, addresses);
    struct hf_core_view view;
    hf_core_view(host->core, &view);
    bool acts = view.condition == HF_CORE_MEMBER && !view.tilted;
    uint16_t end = state_of(addresses)->instance_end, last = addresses->end;
    addresses->end = end;
    for (uint16_t i = 0; i < end || i < last; i++) {
        struct address *address = &addresses->of[i];
        bool here = acts && belongs_here(addresses, i);
        bool reader = here && hf_family_reader(state_of(addresses), i) == i;
        if (here == address->here && reader == address->reader)
            continue;
        /* An election does not wait until the old primary has stopped answering ARP. */
        bool elected = here && hf_copy_is_replicated(state_of(addresses), i);
        hf_guard_allow(i, here);
        if (address->why[0])
            hf_report_changed(host);
        *address = (struct address){.here = here,
                                    .reader = reader,
                                    .announced_s = reader || elected ? addresses->seconds : 0,
                                    .due = here,
                                    .agent_probe_s = addresses->seconds + FIRST_PROBE_S,
                                    .checking = address->checking,
                                    .probe_s = addresses->seconds + FIRST_PROBE_S};
    }
}

/* ---- Scheduling checks ---- */

static bool is_affected(const struct addresses *addresses, uint16_t i, unsigned what,
                        const struct hf_address_row *row)
{
    const struct address *address = &addresses->of[i];
    struct hf_address own;
    const struct hf_instance_spec *spec = &state_of(addresses)->spec.instances[i];
    if (what != RTM_NEWADDR &&
        (address->reader || spec->copies.follows || spec->addresses.more_count))
        return true; /* the instance can have several addresses, on several interfaces */
    if (what == RTM_DELADDR)
        return hf_address_parse(spec->address, &own) == 0 &&
               hf_address_same_network(&own, &row->address, own.length * 8u);
    return address->why[0] || address->checking || what == 0 ||
           (what != RTM_NEWADDR && row->index == address->interface);
}

static void changed(void *user, unsigned what, const struct hf_address_row *row)
{
    struct addresses *addresses = user;
    hf_routes_refresh(addresses->host);
    for (uint16_t i = 0; i < addresses->end; i++)
        if (addresses->of[i].here && is_affected(addresses, i, what, row))
            addresses->of[i].due = true;
    start_due_checks(addresses);
}

static void on_tick(struct hf_host *host)
{
    struct addresses *addresses = HF_STATE(host, addresses);
    bool retry = ++addresses->seconds % RETRY_S == 0;
    hf_reach_tick(&addresses->reach, host);
    for (uint16_t i = 0; i < addresses->end; i++) {
        struct address *address = &addresses->of[i];
        unsigned since = addresses->seconds - address->announced_s;
        if (address->announced_s && since <= REPEAT_S && (since & (since - 1)) == 0)
            address->due = address->again = true;
        if (address->here && addresses->seconds >= address->probe_s) {
            address->due = address->again = true;
            address->probe_s = addresses->seconds + PROBE_S;
        }
        address->due |= address->here && addresses->seconds % MONITOR_S == 0 &&
                        hf_spec_uses_address_agent(&state_of(addresses)->spec, i);
        address->due |= retry && address->why[0];
        address->again |= retry && address->used;
    }
    start_due_checks(addresses);
}

/* ---- Results ---- */

static void record_restore(struct addresses *addresses, uint16_t i)
{
    struct address *address = &addresses->of[i];
    unsigned now_s = addresses->seconds;
    address->restores = now_s - address->restored_s < CALM_S ? address->restores + 1 : 1;
    address->restored_s = now_s;
    unsigned more = address->restores > RESTORES_MAX ? address->restores - RESTORES_MAX : 0;
    address->next_s = now_s + (1u << (more < PAUSE_MAX ? more : PAUSE_MAX)) / 2;
    hf_audit_address(addresses->host, i);
}

static void record_success(struct addresses *addresses, uint16_t i,
                           const struct hf_driver_reply *reply)
{
    const struct hf_instance_spec *spec = &state_of(addresses)->spec.instances[i];
    struct address *address = &addresses->of[i];
    address->interface = reply->address_keep.interface;
    address->reroutes += address->rerouting;
    if (address->probing)
        address->agent_probe_s = addresses->seconds + AGENT_PROBE_S;
    if (reply->address_keep.put_back) {
        address->reroute_s = addresses->seconds + REROUTE_S;
        record_restore(addresses, i);
    }
    if (!reply->text[0])
        return;
    address->announced_s = addresses->seconds;
    hf_log_warning("%s: virtual IP address %s %s: %s", spec->name, address->ip,
                   reply->address_keep.put_back ? "disappeared from this node and was restored"
                                                : "is reachable on this node again",
                   reply->text);
}

static const char *problem_of(const struct address *address, const struct hf_driver_reply *reply)
{
    if (reply->status == HF_DRV_OK)
        return address->removed ? "another program keeps removing the address" : "";
    /* The text of a timeout identifies the worker, so it changes each time. */
    return reply->text[0] && reply->status != HF_DRV_TIMEOUT
               ? reply->text
               : hf_driver_status_text((enum hf_driver_status)reply->status);
}

static void update_problem(struct addresses *addresses, uint16_t i,
                           const struct hf_driver_reply *reply)
{
    const struct hf_instance_spec *spec = &state_of(addresses)->spec.instances[i];
    struct address *address = &addresses->of[i];
    address->used = reply->status == HF_DRV_ADDRESS_USED;
    address->removed = reply->status == HF_DRV_OK && address->restores > RESTORES_MAX &&
                       addresses->seconds - address->restored_s < CALM_S;
    const char *why = problem_of(address, reply);
    const char *lost = hf_reach_lost(addresses->host, i);
    if (!why[0] && lost && address->reroutes >= REROUTES_MAX) {
        why = "the other nodes get no answer to ping from it, although its agent reports success";
        (void)snprintf(address->ip, sizeof(address->ip), "%s", lost);
    }
    if (strcmp(address->why, why) == 0)
        return;
    (void)snprintf(address->why, sizeof(address->why), "%s", why);
    if (why[0])
        hf_log_warning("%s: virtual IP address %s might be unreachable on this node: %s; retrying",
                       spec->name, address->ip, why);
    hf_report_changed(addresses->host);
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct addresses *addresses = HF_STATE(host, addresses);
    struct address *address = &addresses->of[i];
    address->checking = false;
    addresses->checks--;
    (void)snprintf(address->ip, sizeof(address->ip), "%s",
                   reply->address_keep.address[0] ? reply->address_keep.address
                                                  : hf_family_address(state_of(addresses), i));
    if (address->here && reply->status == HF_DRV_OK)
        record_success(addresses, i, reply);
    if (address->here)
        update_problem(addresses, i, reply);
    start_due_checks(addresses);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct addresses *addresses = HF_STATE(host, addresses);
    json_t *all = json_object();
    for (uint16_t i = 0; i < addresses->end && json_object_size(all) < REPORTED_MAX; i++) {
        const struct address *address = &addresses->of[i];
        if (address->here && address->why[0])
            (void)json_object_set_new(all, state_of(addresses)->spec.instances[i].name,
                                      json_pack("{s:s, s:o, s:b, s:b}", "address", address->ip,
                                                "text", hf_control_text(address->why), "used",
                                                address->used, "removed", address->removed));
    }
    (void)json_object_set_new(report, "addresses", all);
    hf_reach_report(&addresses->reach, report);
}

static int on_open(struct hf_host *host)
{
    struct addresses *addresses = HF_STATE(host, addresses);
    return hf_address_news_new(hf_host_loop(host), changed, addresses, &addresses->monitor);
}

static void on_close(struct hf_host *host)
{
    struct addresses *addresses = HF_STATE(host, addresses);
    hf_reach_close(&addresses->reach);
    hf_address_news_free(addresses->monitor);
}

const struct hf_module hf_addresses_module = {
    .size = sizeof(struct addresses),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .decided = on_decided,
    .reply = on_reply,
    .report = on_report,
};
