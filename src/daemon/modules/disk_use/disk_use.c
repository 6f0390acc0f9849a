/*
 * disk_use.c - checks, one instance at a time, what else uses its disks on this node.
 *
 * A worker checks each instance about three times a minute (round.h). A disk in use and an instance
 * that cannot start anywhere are checked every few seconds, because someone might be working on
 * them. A hung worker blocks further checks until its deadline.
 *
 * The node report gets "uses": {INSTANCE: {"here","text"}} and "versions": {INSTANCE: 15}.
 * "holders": {INSTANCE: {"id","generation","read","since"}} lists reservations that are this
 * node's, or not the last owner's.
 */
#include "daemon/modules/disk_use/disk_use.h"

#include <stdio.h>
#include <string.h>

#include "base/finding_wire.h"
#include "daemon/module/round.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/reply.h"

#define ROUND_S 18u
#define RECHECK_S 3u
#define DEADLINE_MS 10000u
#define HOLDERS_MAX 64u

struct entry {
    char name[HF_NAME_MAX]; /* detects reuse of the slot */
    bool here, written;
    bool incomplete; /* a volume group lacks a LUN; only the next check can find it */
    enum hf_finding_code finding;
    char text[HF_DRIVER_TEXT_MAX];
    uint16_t version; /* data version from the node that mounts it; 0 = unknown */
    bool settled;     /* version was read here, and the server has been online since */
    uint32_t checked; /* the generation that had no owner when the last check began, or 0 */
    uint16_t holder;  /* Corosync ID of the node with the reservation, 0 = none */
    uint32_t since;   /* the generation in which that node was last seen to have it */
    uint32_t failed;  /* the generation whose start last failed here */
    bool holder_known, holder_read; /* the latter: from the disk, since the last owner left */
    uint32_t reported;              /* the generation in "holders", or 0 */
};

struct disk_use {
    struct hf_host *host;
    unsigned seconds;
    uint16_t next, again; /* last instance of the regular and of the urgent checks */
    bool checking;
    struct entry of[HF_INSTANCES_MAX];
};

static const struct hf_spec *spec_of(const struct disk_use *use)
{
    return &hf_core_state(use->host->core)->spec;
}

static bool is_current(const struct disk_use *use, uint16_t i)
{
    const char *name = spec_of(use)->instances[i].name;
    return name[0] && use->of[i].text[0] && strcmp(use->of[i].name, name) == 0;
}

/* Whether this node owns, mounts or runs the instance. */
static bool is_here(const struct disk_use *use, uint16_t i)
{
    const struct hf_core *core = use->host->core;
    struct hf_local_view here;
    hf_core_local_view(core, i, &here);
    return here.mounted || here.engine_up ||
           hf_core_state(core)->instances[i].owner == hf_core_self(core);
}

static bool serves_here(const struct disk_use *use, uint16_t i)
{
    struct hf_local_view here;
    hf_core_local_view(use->host->core, i, &here);
    return here.phase == HF_ONLINE && here.engine_up;
}

static uint32_t unowned_generation(const struct disk_use *use, uint16_t i)
{
    const struct hf_instance_state *now = &hf_core_state(use->host->core)->instances[i];
    return now->owner == HF_NODE_NONE ? now->generation : 0;
}

static void start_check(struct disk_use *use, uint16_t i)
{
    struct hf_driver_request request;
    struct hf_action action = {.id = hf_module_id(use->host, &hf_disk_use_module) | i,
                               .type = HF_ACTION_STEP,
                               .step = HF_STEP_INSPECT,
                               .instance = i,
                               .deadline_ms = DEADLINE_MS};
    hf_host_request(use->host, &action, &request);
    request.op = HF_OP_USES;
    request.reserve &= unowned_generation(use, i) != 0; /* otherwise the holder is known */
    request.here = use->of[i].here = is_here(use, i);
    request.glance = use->of[i].settled;
    use->of[i].checked = unowned_generation(use, i);
    use->checking = true;
    hf_host_driver_start(use->host, &request);
}

static bool is_urgent(const struct disk_use *use, uint16_t i)
{
    return is_current(use, i) || use->of[i].incomplete ||
           use->of[i].checked < unowned_generation(use, i) ||
           hf_core_state(use->host->core)->instances[i].retry_ms;
}

/* Picks the next instance that has a disk, round robin. */
static uint16_t choose(struct disk_use *use, bool urgent)
{
    uint16_t *last = urgent ? &use->again : &use->next;
    unsigned end = hf_core_state(use->host->core)->instance_end;
    for (unsigned k = 1; k <= end; k++) {
        uint16_t i = (uint16_t)((*last + k) % end);
        const struct hf_instance_spec *spec = &spec_of(use)->instances[i];
        if (spec->name[0] && spec->disk_count && (!urgent || is_urgent(use, i)))
            return *last = i;
    }
    return HF_INSTANCE_NONE;
}

static bool is_wanted(const struct disk_use *use, uint16_t i)
{
    return hf_core_state(use->host->core)->instances[i].wanted;
}

static void on_tick(struct hf_host *host)
{
    struct disk_use *use = HF_STATE(host, disk_use);
    unsigned count = 0;
    for (uint16_t i = 0; i < hf_core_state(host->core)->instance_end; i++) {
        count += spec_of(use)->instances[i].name[0] != '\0';
        if (!is_wanted(use, i)) /* the data can be upgraded or replaced while offline */
            use->of[i].version = 0;
        use->of[i].settled = use->of[i].settled && use->of[i].version && serves_here(use, i);
    }
    bool turn = hf_round_has_turn(++use->seconds, count, hf_round_s(count, ROUND_S));
    bool again = use->seconds % RECHECK_S == 1; /* leaves turns for the regular checks */
    uint16_t i = again ? choose(use, true) : HF_INSTANCE_NONE;
    if (i == HF_INSTANCE_NONE && turn)
        i = choose(use, false);
    if (i != HF_INSTANCE_NONE && !use->checking)
        start_check(use, i);
}

static bool set_text(struct entry *entry, const char *text)
{
    if (strcmp(entry->text, text) == 0)
        return false;
    (void)snprintf(entry->text, sizeof(entry->text), "%s", text);
    hf_log_at(hf_warning_if(text[0]), "%s: the disk is %s outside this instance on this node%s%s",
              entry->name, text[0] ? "in use" : "no longer in use", text[0] ? ": " : "", text);
    return true;
}

static bool set_version(struct entry *entry, uint16_t version)
{
    if (!version || version == entry->version)
        return false;
    entry->version = version;
    return true;
}

/* Resets the entry if another instance has taken the slot. */
static struct entry *entry_of(struct disk_use *use, uint16_t i)
{
    struct entry *entry = &use->of[i];
    const char *name = spec_of(use)->instances[i].name;
    if (strcmp(entry->name, name) != 0) {
        entry->text[0] = '\0';
        entry->version = 0;
        entry->failed = 0;
        entry->settled = entry->holder_known = false;
        (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
    }
    return entry;
}

static void set_holder(struct entry *entry, uint8_t node, uint32_t generation)
{
    entry->holder = (uint16_t)(node + 1);
    entry->since = generation;
    entry->holder_known = true;
}

/* Until the disk is read, the holder is the last node that got as far as mounting. If a start fails
 * quickly, only its own node knows how far it got. */
static void follow_holders(struct hf_host *host)
{
    struct disk_use *use = HF_STATE(host, disk_use);
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_state *now = &state->instances[i];
        if (!state->spec.instances[i].disk_count)
            continue;
        struct entry *entry = entry_of(use, i);
        entry->holder_read &= now->owner == HF_NODE_NONE;
        if (now->owner != HF_NODE_NONE && now->phase >= HF_MOUNTING && now->phase <= HF_ONLINE)
            set_holder(entry, now->owner, now->generation);
        bool news = entry->holder_known && (entry->holder != now->last_owner + 1 ||
                                            entry->holder == hf_core_self(host->core) + 1);
        uint32_t generation = news ? unowned_generation(use, i) : 0;
        if (entry->holder_known && entry->failed == now->generation)
            generation = now->generation;
        if (generation != entry->reported)
            hf_report_changed(host);
        entry->reported = generation;
    }
}

static json_t *holders_json(const struct disk_use *use)
{
    json_t *all = json_object();
    for (uint16_t i = 0; i < hf_core_state(use->host->core)->instance_end; i++) {
        const struct entry *entry = &use->of[i];
        if (entry->reported && json_object_size(all) < HOLDERS_MAX)
            (void)json_object_set_new(all, entry->name,
                                      json_pack("{s:i, s:I, s:b, s:I}", "id", (int)entry->holder,
                                                "generation", (json_int_t)entry->reported, "read",
                                                entry->holder_read, "since",
                                                (json_int_t)entry->since));
    }
    return all;
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct disk_use *use = HF_STATE(host, disk_use);
    struct hf_local_view view;

    use->checking = false;
    struct entry *entry = entry_of(use, i);
    if (reply->status != HF_DRV_OK || entry->here != is_here(use, i)) /* it is moving */
        return;
    hf_core_local_view(host->core, i, &view);
    bool changed = set_text(entry, reply->text);
    entry->finding = reply->finding;
    entry->written = reply->uses.written;
    entry->incomplete = reply->uses.incomplete;
    if (reply->uses.keys_read && entry->checked && entry->checked == unowned_generation(use, i)) {
        changed |= entry->holder != reply->uses.holder || (entry->reported && !entry->holder_read);
        entry->holder = reply->uses.holder;
        entry->holder_known = entry->holder_read = true;
        follow_holders(host);
    }
    /* If the disk is not mounted, the directory can belong to another server. */
    changed |= view.mounted && set_version(entry, reply->uses.data_version);
    if (changed)
        hf_report_changed(host);
    entry->settled |= reply->uses.data_version && serves_here(use, i);
}

uint8_t hf_disk_use_obstacles(struct hf_host *host, uint16_t instance)
{
    struct disk_use *use = HF_STATE(host, disk_use);
    if (!is_current(use, instance) || use->of[instance].here)
        return 0;
    return HF_LACKS_FREE | (use->of[instance].written ? HF_LACKS_REST : 0);
}

uint16_t hf_disk_use_data_version(struct hf_host *host, uint16_t instance)
{
    struct disk_use *use = HF_STATE(host, disk_use);
    return entry_of(use, instance)->version;
}

static json_t *versions_json(const struct disk_use *use)
{
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (use->of[i].here && use->of[i].version)
            (void)json_object_set_new(all, use->of[i].name,
                                      json_integer((json_int_t)use->of[i].version));
    return all;
}

/* failures.c then sends the report before the start fails, so `offline` has it when it answers. */
static void follow_start(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct entry *entry = entry_of(HF_STATE(host, disk_use), i);
    struct hf_local_view here;
    hf_core_local_view(host->core, i, &here);
    if (reply->op == HF_OP_ACQUIRE && reply->status == HF_DRV_OK)
        set_holder(entry, hf_core_self(host->core), here.generation);
    if (reply->op == HF_OP_ENGINE_START && reply->status == HF_DRV_OK)
        entry->failed = 0;
    if (reply->status == HF_DRV_OK || reply->status == HF_DRV_RECOVERS ||
        reply->status == HF_DRV_NEWER)
        return;
    entry->failed = here.generation;
    follow_holders(host);
}

static void on_observe(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct disk_use *use = HF_STATE(host, disk_use);
    if (reply->op == HF_OP_INSPECT && reply->inspect.incomplete)
        use->of[i].incomplete = true;
    if (reply->op == HF_OP_ACQUIRE || reply->op == HF_OP_MOUNT || reply->op == HF_OP_ADDRESS_UP ||
        reply->op == HF_OP_ENGINE_START)
        follow_start(host, i, reply);
}

static void on_reported(struct hf_host *host, uint8_t node, const json_t *report)
{
    (void)node;
    struct disk_use *use = HF_STATE(host, disk_use);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const char *name = spec_of(use)->instances[i].name;
        json_int_t version =
            json_integer_value(json_object_get(json_object_get(report, "versions"), name));
        if (name[0] && version > 0 && version <= UINT16_MAX && is_wanted(use, i) &&
            !is_here(use, i))
            (void)set_version(entry_of(use, i), (uint16_t)version);
    }
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct disk_use *use = HF_STATE(host, disk_use);
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (is_current(use, i))
            (void)json_object_set_new(
                all, use->of[i].name,
                hf_finding_attach(json_pack("{s:b, s:o}", "here", use->of[i].here, "text",
                                            hf_control_text(use->of[i].text)),
                                  "text", use->of[i].finding));
    (void)json_object_set_new(report, "uses", all);
    (void)json_object_set_new(report, "versions", versions_json(use));
    (void)json_object_set_new(report, "holders", holders_json(use));
}

const struct hf_module hf_disk_use_module = {
    .size = sizeof(struct disk_use),
    .tick = on_tick,
    .decided = follow_holders,
    .observe = on_observe,
    .reply = on_reply,
    .report = on_report,
    .reported = on_reported,
};
