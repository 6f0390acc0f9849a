/*
 * addresses.c - while an instance has its address on this node, it stays there.
 *
 * Happy path: the kernel tells that an address is gone; a worker puts it back, unless somebody else
 * has it by now (driver/network/keep.c), and history says so. Whether this node may have it is
 * known after each step of the core, and told to the workers before they are asked to take it away
 * (driver/network/guard.h): what is stopped, moved or given up, or runs without quorum, is not put
 * back.
 * The neighbours are told more than once: a switch may not pass on what comes first. No start waits
 * for it, but soon after one, and now and then, others are asked whether they have the address,
 * too. Failure modes: it cannot be put back: `status` says why, and it is tried again when an
 * interface or address changes, and every RETRY_S; something takes it away again and again:
 * `status` says that, and it is put back after a pause that grows; the kernel's news were lost: all
 * are looked at.
 */
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/module/system.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/routes/routes.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"
#include "driver/network/guard.h"
#include "driver/network/news.h"

#define DEADLINE_MS 5000u
#define RETRY_S 3u
#define AT_ONCE 3u      /* looks; the other spare workers are there for starts */
#define REPEAT_S 32u    /* so long the neighbours are told again, after 1, 2, 4 ... s */
#define ASK_FIRST_S 10u /* by then a last owner that was cut off has given it up */
#define ASK_S 600u
#define OFTEN 3u /* put back more often, with less than CALM_S in between: it waits first */
#define CALM_S 60u
#define PAUSE_MAX 3u /* doublings: 4 s */
#define TOLD_MAX 64u /* a node that lost its network has one cause to tell, not a thousand */

_Static_assert(HF_INSTANCES_MAX <= HF_GUARD_MAX, "each has a slot");

/* Times are those of hf_addresses.seconds. */
struct kept {
    bool here;                    /* it belongs on this node */
    bool reader;                  /* the reader address belongs on this instance */
    bool looking;                 /* a worker does */
    bool due;                     /* as soon as one is free */
    bool again;                   /* the neighbours are told then, whatever they know */
    bool used;                    /* another computer has it */
    bool removed;                 /* something takes it away again and again */
    uint32_t interface;           /* where it stood last */
    unsigned told_s;              /* the neighbours heard news of it */
    unsigned back_s, times;       /* it was put back, and how often without a calm between */
    unsigned next_s;              /* it is not looked at before */
    unsigned ask_s;               /* others are asked whether they have it */
    char why[HF_DRIVER_TEXT_MAX]; /* clients may not reach it; "" = they do */
};

struct hf_addresses {
    struct hf_host *host;
    struct hf_address_news *news;
    unsigned seconds, looks, turn;
    uint16_t end; /* behind the last that was looked at */
    struct kept of[HF_INSTANCES_MAX];
};

static const struct hf_state *state_of(const struct hf_addresses *addresses)
{
    return hf_core_state(addresses->host->core);
}

static void look(struct hf_addresses *addresses, uint16_t i)
{
    struct kept *kept = &addresses->of[i];
    struct hf_driver_request request;
    const struct hf_action action = {.id = hf_module_id(addresses->host, &hf_addresses_module) | i,
                                     .type = HF_ACTION_STEP,
                                     .step = HF_STEP_ADDRESS_UP,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .deadline_ms = DEADLINE_MS};
    hf_host_request(addresses->host, &action, &request);
    request.op = HF_OP_ADDRESS_KEEP;
    request.again = kept->again;
    kept->looking = true;
    kept->due = kept->again = false;
    addresses->looks++;
    hf_host_driver_start(addresses->host, &request);
}

/* Each in its turn. */
static void look_at_due(struct hf_addresses *addresses)
{
    for (uint16_t n = 0; n < addresses->end && addresses->looks < AT_ONCE; n++) {
        uint16_t i = (uint16_t)(addresses->turn++ % addresses->end);
        const struct kept *kept = &addresses->of[i];
        if (kept->here && kept->due && !kept->looking && addresses->seconds >= kept->next_s)
            look(addresses, i);
    }
}

/* ---- What may be kept ---- */

static bool belongs_here(const struct hf_addresses *addresses, uint16_t i)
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
           (now->copy.role == HF_COPY_NONE || now->phase == HF_ONLINE); /* not amid a promotion */
}

static void on_decided(struct hf_host *host)
{
    struct hf_addresses *addresses = HF_STATE(host, addresses);
    struct hf_core_view view;
    hf_core_view(host->core, &view);
    bool acts = view.condition == HF_CORE_MEMBER && !view.tilted;
    uint16_t end = state_of(addresses)->instance_end, last = addresses->end;
    addresses->end = end;
    for (uint16_t i = 0; i < end || i < last; i++) {
        struct kept *kept = &addresses->of[i];
        bool here = acts && belongs_here(addresses, i);
        bool reader = here && hf_family_reader(state_of(addresses), i) == i;
        if (here == kept->here && reader == kept->reader)
            continue;
        hf_guard_allow(i, here);
        if (kept->why[0])
            hf_report_changed(host);
        *kept = (struct kept){.here = here,
                              .reader = reader,
                              .told_s = reader ? addresses->seconds : 0,
                              .due = here,
                              .looking = kept->looking,
                              .ask_s = addresses->seconds + ASK_FIRST_S};
    }
}

/* ---- What happens to them ---- */

static bool is_about(const struct hf_addresses *addresses, uint16_t i, unsigned what,
                     const struct hf_address_row *row)
{
    const struct kept *kept = &addresses->of[i];
    struct hf_address own;
    if (what == RTM_DELADDR &&
        (kept->reader || state_of(addresses)->spec.instances[i].copies.follows))
        return true; /* it may have two */
    if (what == RTM_DELADDR)
        return hf_address_parse(state_of(addresses)->spec.instances[i].address, &own) == 0 &&
               hf_address_same_network(&own, &row->address, own.length * 8u);
    return kept->why[0] || kept->looking || what == 0 ||
           (what != RTM_NEWADDR && row->index == kept->interface);
}

static void changed(void *user, unsigned what, const struct hf_address_row *row)
{
    struct hf_addresses *addresses = user;
    hf_routes_refresh(addresses->host);
    for (uint16_t i = 0; i < addresses->end; i++)
        if (addresses->of[i].here && is_about(addresses, i, what, row))
            addresses->of[i].due = true;
    look_at_due(addresses);
}

static void on_tick(struct hf_host *host)
{
    struct hf_addresses *addresses = HF_STATE(host, addresses);
    bool retry = ++addresses->seconds % RETRY_S == 0;
    for (uint16_t i = 0; i < addresses->end; i++) {
        struct kept *kept = &addresses->of[i];
        unsigned since = addresses->seconds - kept->told_s;
        if (kept->told_s && since <= REPEAT_S && (since & (since - 1)) == 0)
            kept->due = kept->again = true;
        if (kept->here && addresses->seconds >= kept->ask_s) {
            kept->due = kept->again = true;
            kept->ask_s = addresses->seconds + ASK_S;
        }
        kept->due |= retry && kept->why[0];
        kept->again |= retry && kept->used;
    }
    look_at_due(addresses);
}

/* ---- What the workers found ---- */

static void was_gone(struct hf_addresses *addresses, uint16_t i)
{
    struct kept *kept = &addresses->of[i];
    unsigned now_s = addresses->seconds;
    kept->times = now_s - kept->back_s < CALM_S ? kept->times + 1 : 1;
    kept->back_s = now_s;
    unsigned more = kept->times > OFTEN ? kept->times - OFTEN : 0;
    kept->next_s = now_s + (1u << (more < PAUSE_MAX ? more : PAUSE_MAX)) / 2;
    hf_audit_address(addresses->host, i);
}

static void is_there(struct hf_addresses *addresses, uint16_t i,
                     const struct hf_driver_reply *reply)
{
    const struct hf_instance_spec *spec = &state_of(addresses)->spec.instances[i];
    struct kept *kept = &addresses->of[i];
    kept->interface = reply->address_keep.interface;
    if (reply->address_keep.put_back)
        was_gone(addresses, i);
    if (!reply->text[0])
        return;
    kept->told_s = addresses->seconds;
    hf_log("%s: virtual IP address %s %s: %s", spec->name,
           hf_family_address(state_of(addresses), i),
           reply->address_keep.put_back ? "disappeared from this node and was restored"
                                        : "is reachable on this node again",
           reply->text);
}

static const char *trouble(const struct kept *kept, const struct hf_driver_reply *reply)
{
    if (reply->status == HF_DRV_OK)
        return kept->removed ? "another program keeps removing the address" : "";
    /* The text of a timeout has the worker's number. */
    return reply->text[0] && reply->status != HF_DRV_TIMEOUT
               ? reply->text
               : hf_driver_status_text((enum hf_driver_status)reply->status);
}

static void judge(struct hf_addresses *addresses, uint16_t i, const struct hf_driver_reply *reply)
{
    const struct hf_instance_spec *spec = &state_of(addresses)->spec.instances[i];
    struct kept *kept = &addresses->of[i];
    kept->used = reply->status == HF_DRV_ADDRESS_USED;
    kept->removed = reply->status == HF_DRV_OK && kept->times > OFTEN &&
                    addresses->seconds - kept->back_s < CALM_S;
    const char *why = trouble(kept, reply);
    if (strcmp(kept->why, why) == 0)
        return;
    (void)snprintf(kept->why, sizeof(kept->why), "%s", why);
    if (why[0])
        hf_log("%s: virtual IP address %s might be unreachable on this node: %s; retrying",
               spec->name, hf_family_address(state_of(addresses), i), why);
    hf_report_changed(addresses->host);
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct hf_addresses *addresses = HF_STATE(host, addresses);

    struct kept *kept = &addresses->of[i];
    kept->looking = false;
    addresses->looks--;
    if (kept->here && reply->status == HF_DRV_OK)
        is_there(addresses, i, reply);
    if (kept->here)
        judge(addresses, i, reply);
    look_at_due(addresses);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_addresses *addresses = HF_STATE(host, addresses);
    json_t *all = json_object();
    for (uint16_t i = 0; i < addresses->end && json_object_size(all) < TOLD_MAX; i++) {
        const struct kept *kept = &addresses->of[i];
        if (kept->here && kept->why[0])
            (void)json_object_set_new(all, state_of(addresses)->spec.instances[i].name,
                                      json_pack("{s:o, s:b, s:b}", "text",
                                                hf_control_text(kept->why), "used", kept->used,
                                                "removed", kept->removed));
    }
    (void)json_object_set_new(report, "addresses", all);
}

static int on_open(struct hf_host *host)
{
    struct hf_addresses *addresses = HF_STATE(host, addresses);
    return hf_address_news_new(hf_host_loop(host), changed, addresses, &addresses->news);
}

static void on_close(struct hf_host *host)
{
    struct hf_addresses *addresses = HF_STATE(host, addresses);
    hf_address_news_free(addresses->news);
}

const struct hf_module hf_addresses_module = {
    .size = sizeof(struct hf_addresses),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .decided = on_decided,
    .reply = on_reply,
    .report = on_report,
};
