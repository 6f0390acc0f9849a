/*
 * disk_use.c - looks, one instance after the other, at who has its disks in hand on this node.
 *
 * Happy path: nobody has; each instance is looked at about thrice a minute (round.h), by a worker,
 * which may hang. What was found is looked at again within seconds, for a person may be ending it;
 * so is what could start nowhere, for a person may begin to repair it. Failure modes: while a
 * worker hangs nothing more is looked at; its deadline ends that.
 */
#include "daemon/modules/disk_use/disk_use.h"

#include <stdio.h>
#include <string.h>

#include "base/finding_wire.h"
#include "daemon/module/round.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/reply.h"

#define ROUND_S 18u
#define AGAIN_S 3u
#define DEADLINE_MS 10000u

struct seen {
    char name[HF_NAME_MAX]; /* another instance's when the name is */
    bool here, written;
    enum hf_finding_code finding;
    char text[HF_DRIVER_TEXT_MAX];
    uint16_t version; /* of its data, as who has it mounted tells; 0 = not known */
    bool settled;     /* it was read here, and its engine has served ever since */
};

struct hf_uses_seen {
    struct hf_host *host;
    unsigned seconds;
    uint16_t next, again; /* the last one of the round, and of those that cannot wait for it */
    bool looking;
    struct seen of[HF_INSTANCES_MAX];
};

static const struct hf_spec *spec_of(const struct hf_uses_seen *seen)
{
    return &hf_core_state(seen->host->core)->spec;
}

static bool is_current(const struct hf_uses_seen *seen, uint16_t i)
{
    const char *name = spec_of(seen)->instances[i].name;
    return name[0] && seen->of[i].text[0] && strcmp(seen->of[i].name, name) == 0;
}

/* Whether this node has anything of it, rightly. */
static bool is_here(const struct hf_uses_seen *seen, uint16_t i)
{
    const struct hf_core *core = seen->host->core;
    struct hf_local_view here;
    hf_core_local_view(core, i, &here);
    return here.mounted || here.engine_up ||
           hf_core_state(core)->instances[i].owner == hf_core_self(core);
}

static bool serves_here(const struct hf_uses_seen *seen, uint16_t i)
{
    struct hf_local_view here;
    hf_core_local_view(seen->host->core, i, &here);
    return here.phase == HF_ONLINE && here.engine_up;
}

static void look(struct hf_uses_seen *seen, uint16_t i)
{
    struct hf_driver_request request;
    struct hf_action action = {.id = hf_module_id(seen->host, &hf_disk_use_module) | i,
                               .type = HF_ACTION_STEP,
                               .step = HF_STEP_INSPECT,
                               .instance = i,
                               .deadline_ms = DEADLINE_MS};
    hf_host_request(seen->host, &action, &request);
    request.op = HF_OP_USES;
    request.here = seen->of[i].here = is_here(seen, i);
    request.glance = seen->of[i].settled;
    seen->looking = true;
    hf_host_driver_start(seen->host, &request);
}

static bool cannot_wait(const struct hf_uses_seen *seen, uint16_t i)
{
    return is_current(seen, i) || hf_core_state(seen->host->core)->instances[i].retry_ms;
}

/* The next one after the last, of those with a disk. urgent: of those that cannot wait. */
static uint16_t choose(struct hf_uses_seen *seen, bool urgent)
{
    uint16_t *last = urgent ? &seen->again : &seen->next;
    unsigned end = hf_core_state(seen->host->core)->instance_end;
    for (unsigned k = 1; k <= end; k++) {
        uint16_t i = (uint16_t)((*last + k) % end);
        const struct hf_instance_spec *spec = &spec_of(seen)->instances[i];
        if (spec->name[0] && spec->disk_count && (!urgent || cannot_wait(seen, i)))
            return *last = i;
    }
    return HF_INSTANCE_NONE;
}

static bool is_wanted(const struct hf_uses_seen *seen, uint16_t i)
{
    return hf_core_state(seen->host->core)->instances[i].wanted;
}

static void on_tick(struct hf_host *host)
{
    struct hf_uses_seen *seen = HF_STATE(host, disk_use);
    unsigned count = 0;
    for (uint16_t i = 0; i < hf_core_state(host->core)->instance_end; i++) {
        count += spec_of(seen)->instances[i].name[0] != '\0';
        if (!is_wanted(seen, i)) /* while it is offline its data may be made that of another one */
            seen->of[i].version = 0;
        seen->of[i].settled = seen->of[i].settled && seen->of[i].version && serves_here(seen, i);
    }
    bool turn = hf_round_has_turn(++seen->seconds, count, hf_round_s(count, ROUND_S));
    bool again = seen->seconds % AGAIN_S == 1; /* not at every turn of the round */
    uint16_t i = again ? choose(seen, true) : HF_INSTANCE_NONE;
    if (i == HF_INSTANCE_NONE && turn)
        i = choose(seen, false);
    if (i != HF_INSTANCE_NONE && !seen->looking)
        look(seen, i);
}

static bool note_text(struct seen *one, const char *text)
{
    if (strcmp(one->text, text) == 0)
        return false;
    (void)snprintf(one->text, sizeof(one->text), "%s", text);
    hf_log("%s: the disk is %s outside this instance on this node%s%s", one->name,
           text[0] ? "in use" : "no longer in use", text[0] ? ": " : "", text);
    return true;
}

static bool note_version(struct seen *one, uint16_t version)
{
    if (!version || version == one->version)
        return false;
    one->version = version;
    return true;
}

/* What is noted of an instance; nothing when its place was another one's. */
static struct seen *entry_of(struct hf_uses_seen *seen, uint16_t i)
{
    struct seen *one = &seen->of[i];
    const char *name = spec_of(seen)->instances[i].name;
    if (strcmp(one->name, name) != 0) {
        one->text[0] = '\0';
        one->version = 0;
        one->settled = false;
        (void)snprintf(one->name, sizeof(one->name), "%s", name);
    }
    return one;
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct hf_uses_seen *seen = HF_STATE(host, disk_use);
    struct hf_local_view view;

    seen->looking = false;
    struct seen *one = entry_of(seen, i);
    if (reply->status != HF_DRV_OK || one->here != is_here(seen, i)) /* it comes, or goes */
        return;
    hf_core_local_view(host->core, i, &view);
    bool changed = note_text(one, reply->text);
    one->finding = reply->finding;
    one->written = reply->uses.written;
    /* Where nothing is mounted, the folder may be that of another server. */
    changed |= view.mounted && note_version(one, reply->uses.data_version);
    if (changed)
        hf_report_changed(host);
    one->settled |= reply->uses.data_version && serves_here(seen, i);
}

uint8_t hf_disk_use_obstacles(struct hf_host *host, uint16_t instance)
{
    struct hf_uses_seen *seen = HF_STATE(host, disk_use);
    if (!is_current(seen, instance) || seen->of[instance].here)
        return 0;
    return HF_LACKS_FREE | (seen->of[instance].written ? HF_LACKS_REST : 0);
}

uint16_t hf_disk_use_data_version(struct hf_host *host, uint16_t instance)
{
    struct hf_uses_seen *seen = HF_STATE(host, disk_use);
    return entry_of(seen, instance)->version;
}

static json_t *versions_json(const struct hf_uses_seen *seen)
{
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (seen->of[i].here && seen->of[i].version)
            (void)json_object_set_new(all, seen->of[i].name,
                                      json_integer((json_int_t)seen->of[i].version));
    return all;
}

static void on_reported(struct hf_host *host, uint8_t node, const json_t *report)
{
    (void)node;
    struct hf_uses_seen *seen = HF_STATE(host, disk_use);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const char *name = spec_of(seen)->instances[i].name;
        json_int_t version =
            json_integer_value(json_object_get(json_object_get(report, "versions"), name));
        if (name[0] && version > 0 && version <= UINT16_MAX && is_wanted(seen, i) &&
            !is_here(seen, i))
            (void)note_version(entry_of(seen, i), (uint16_t)version);
    }
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_uses_seen *seen = HF_STATE(host, disk_use);
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        if (is_current(seen, i))
            (void)json_object_set_new(
                all, seen->of[i].name,
                hf_finding_attach(json_pack("{s:b, s:o}", "here", seen->of[i].here, "text",
                                            hf_control_text(seen->of[i].text)),
                                  "text", seen->of[i].finding));
    (void)json_object_set_new(report, "uses", all);
    (void)json_object_set_new(report, "versions", versions_json(seen));
}

const struct hf_module hf_disk_use_module = {
    .size = sizeof(struct hf_uses_seen),
    .tick = on_tick,
    .reply = on_reply,
    .report = on_report,
    .reported = on_reported,
};
