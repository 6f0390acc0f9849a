/* node_report.c - sends this node's report, which modules fill through their `report` hook, and
 * keeps the latest report of each member. */
#include "daemon/modules/node_report/node_report.h"

#define NEW_S 8U       /* a new member has reported by then, if its version can */
#define SETTLE_S 3U    /* other messages are more urgent after a membership change */
#define PAUSE_MS 3000U /* between two ticks, which are due every second */

struct reports {
    struct hf_host *host;
    uint64_t boot_ms, ticked_ms, members;
    unsigned seconds;
    unsigned send_in_s; /* 0 = nothing has changed */
    bool throttled;     /* one long report a second, so that the core's messages are not delayed */
    bool outdated;      /* after a pause, until a report of this node has come back */
    bool stops;         /* this node is shutting down */
    json_t *unseen;     /* hf_status_unseen_json at the last tick */
    json_t *of[HF_NODES_MAX];
    unsigned joined_s[HF_NODES_MAX];
    struct hf_past past;
};

/* If an entry were dropped instead, the other nodes would keep using its outdated list. */
static void clear_needs(json_t *engines)
{
    for (void *at = json_object_iter(engines); at; at = json_object_iter_next(engines, at))
        (void)json_array_clear(json_object_get(json_object_iter_value(at), "needs"));
}

static void halve_largest(json_t *report)
{
    const char *key = NULL;
    json_t *section = NULL;
    json_t *largest = NULL;
    size_t most = 0;
    json_object_foreach(report, key, section)
    {
        size_t bytes = json_dumpb(section, NULL, 0, JSON_COMPACT);
        if (bytes > most) {
            most = bytes;
            largest = section;
        }
    }
    for (size_t left = (json_array_size(largest) + 1) / 2; left; left--)
        (void)json_array_remove(largest, json_array_size(largest) - 1);
    for (size_t left = (json_object_size(largest) + 1) / 2; left; left--)
        (void)json_object_del(largest, json_object_iter_key(json_object_iter(largest)));
}

/* Version 0.1.0 cannot read a split report, so a long one is followed by a shortened copy. Newer
 * nodes use that copy only if the whole report could not be sent. */
void hf_report_send(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    if (reports->throttled) {
        hf_report_changed(host);
        return;
    }
    json_auto_t *report = json_pack("{s:I, s:b, s:O*}", "boot_ms", (json_int_t)reports->boot_ms,
                                    "stops", reports->stops, "unseen", reports->unseen);
    HF_NOTIFY(host, report, host, report);
    bool sent = hf_message_send(host, &hf_node_report_module, json_incref(report));
    if (hf_message_fits(report))
        return;
    reports->throttled = true;
    json_t *shortened = json_deep_copy(report);
    (void)json_object_set_new(shortened, "duplicate", json_boolean(sent));
    clear_needs(json_object_get(shortened, "engines"));
    while (!hf_message_fits(shortened))
        halve_largest(shortened);
    (void)hf_message_send(host, &hf_node_report_module, shortened);
}

void hf_report_changed(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    if (!reports->send_in_s)
        reports->send_in_s = 1;
}

void hf_report_stop(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    reports->stops = true;
    reports->throttled = false;
    hf_report_send(host);
}

json_t *const *hf_report_all(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    return reports->of;
}

const struct hf_past *hf_report_past(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    return &reports->past;
}

bool hf_report_stops(struct hf_host *host, unsigned node)
{
    return node < HF_NODES_MAX && hf_json_bool(hf_report_all(host)[node], "stops");
}

bool hf_report_may_have(struct hf_host *host, unsigned node, const char *section)
{
    struct reports *reports = HF_STATE(host, node_report);
    if (node >= HF_NODES_MAX || !(host->members >> node & 1))
        return false;
    return reports->of[node] ? json_object_get(reports->of[node], section) != NULL
                             : reports->seconds < reports->joined_s[node] + NEW_S;
}

/* Corosync needs a timeout to find that the other nodes have gone on without a paused one. */
static bool is_outdated(const struct reports *reports)
{
    uint64_t least_ms = hf_spec_detection_ms(&hf_core_state(reports->host->core)->spec.cluster);
    uint64_t gap_ms = reports->ticked_ms ? hf_host_now_ms(reports->host) - reports->ticked_ms : 0;
    return reports->outdated || (gap_ms >= PAUSE_MS && gap_ms >= least_ms);
}

static void on_tick(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    json_t *unseen = hf_status_unseen_json(&input);
    if ((json_object_size(unseen) || json_object_size(reports->unseen)) &&
        !json_equal(unseen, reports->unseen))
        hf_report_changed(host);
    json_decref(reports->unseen);
    reports->unseen = unseen;
    reports->seconds++;
    reports->throttled = false;
    reports->outdated = is_outdated(reports);
    reports->ticked_ms = hf_host_now_ms(host);
    if ((reports->send_in_s && --reports->send_in_s == 0) || reports->outdated)
        hf_report_send(host);
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct reports *reports = HF_STATE(host, node_report);
    if (!json_is_object(json) || hf_json_bool(json, "duplicate"))
        return;
    reports->outdated &= node != hf_core_self(host->core);
    json_decref(reports->of[node]);
    reports->of[node] = json_incref(json);
    hf_past_hear(&reports->past, hf_core_state(host->core), (uint8_t)node, json);
    HF_NOTIFY(host, reported, host, (uint8_t)node, json);
}

static void on_members(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(reports->members >> n & 1))
            reports->joined_s[n] = reports->seconds;
        if (host->members >> n & 1) {
            reports->past.left_ms[n] = 0;
            continue;
        }
        if (!reports->past.left_ms[n])
            reports->past.left_ms[n] = hf_host_now_ms(host);
        json_decref(reports->of[n]);
        reports->of[n] = NULL;
    }
    reports->members = host->members;
    if (host->members && !reports->send_in_s)
        reports->send_in_s = SETTLE_S;
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct reports *reports = HF_STATE(host, node_report);
    input->notes = reports->of;
    input->outdated = is_outdated(reports);
    input->past = &reports->past;
}

static int on_open(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    reports->boot_ms = hf_host_wall_ms(host) - hf_host_now_ms(host);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct reports *reports = HF_STATE(host, node_report);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(reports->of[n]);
    json_decref(reports->unseen);
}

const struct hf_module hf_node_report_module = {
    .size = sizeof(struct reports),
    .tag = "HFSO",
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .members = on_members,
    .message = on_message,
    .describe = on_describe,
};
