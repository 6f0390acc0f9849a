/*
 * What happened, by history. That keeps only its newest records, so a count of them would fall: the
 * tally adds each decision once, when it is first seen.
 *
 * The tally: {"since_ms", "index": the newest decision that was counted, and for each counter
 * {instance: {reason: count}}}.
 */
#include "web/metrics_text.h"

static const char *reason_of(const json_t *record)
{
    return hf_json_text(json_object_get(record, "reason"), "code");
}

/* Another node gets it, and nobody wished that. Not what moves for another instance's sake, and not
 * the start of the whole cluster. */
static bool is_failover(const json_t *record)
{
    const json_t *reason = json_object_get(record, "reason");
    const char *from = hf_json_text(record, "from");
    if (json_is_false(json_object_get(json_object_get(record, "promotion"), "planned")))
        return true;
    return hf_json_is(record, "kind", "assign") &&
           json_is_false(json_object_get(record, "planned")) && from[0] &&
           !hf_json_is(record, "node", from) && !hf_json_is(reason, "code", "cold-start") &&
           !hf_json_is(reason, "code", "moves-along") && !hf_json_is(reason, "code", "makes-room");
}

static bool is_restart(const json_t *record)
{
    return hf_json_is(record, "kind", "restart") && !hf_json_bool(record, "replica") &&
           !hf_json_bool(record, "planned");
}

static bool ends_outage(const json_t *record)
{
    return json_is_integer(json_object_get(record, "outage_ms"));
}

/* One whose length is not known has no series, and no older one stands for it. */
static void drop_unknown(json_t *outages)
{
    for (size_t k = json_array_size(outages); k-- > 0;)
        if (hf_json_int(json_array_get(outages, k), "outage_ms") == 0)
            (void)json_array_remove(outages, k);
}

/* ---- Counters ---- */

static const struct counter {
    const char *metric, *help;
    bool (*counts)(const json_t *record);
    const char *label; /* of the reason; NULL: it is always the same */
    /* Reasons that have a series from the start: increase() misses what begins at 1. */
    const char *usual[4];
} counters[] = {
    {"instance_failovers_total",
     "Failovers and unplanned promotions of the instance since this holdfast-web started.",
     is_failover,
     "reason",
     {"node-lost", "heartbeat-stopped", "promoted"}},
    {"instance_restarts_total",
     "Restarts of the instance on the same node since this holdfast-web started.",
     is_restart,
     NULL,
     {""}},
};
#define COUNTERS (sizeof(counters) / sizeof(counters[0]))

json_t *hf_web_tally_new(uint64_t wall_ms)
{
    return json_pack("{s:I, s:I}", "since_ms", (json_int_t)wall_ms, "index", (json_int_t)0);
}

static json_t *object_in(json_t *parent, const char *key)
{
    if (!json_object_get(parent, key))
        (void)json_object_set_new(parent, key, json_object());
    return json_object_get(parent, key);
}

static void count_record(json_t *tally, const json_t *record)
{
    for (size_t c = 0; c < COUNTERS; c++) {
        if (!counters[c].counts(record))
            continue;
        json_t *reasons =
            object_in(object_in(tally, counters[c].metric), hf_json_text(record, "instance"));
        const char *reason = counters[c].label ? reason_of(record) : "";
        (void)json_object_set_new(reasons, reason, json_integer(hf_json_int(reasons, reason) + 1));
    }
}

/* The index may fall: in a cluster that was made anew. */
static void count_new(json_t *tally, const json_t *history)
{
    json_int_t counted = hf_json_int(tally, "index"), newest = 0;
    const json_t *record = NULL;
    HF_METRICS_EACH(record, json_object_get(history, "records"))
    {
        json_int_t index = hf_json_int(record, "index");
        if (index > counted && hf_json_int(record, "time_ms") >= hf_json_int(tally, "since_ms"))
            count_record(tally, record);
        newest = index > newest ? index : newest;
    }
    if (newest)
        (void)json_integer_set(json_object_get(tally, "index"), newest);
}

void hf_metrics_counters(struct hf_metrics *m)
{
    json_t *tally = m->picture->tally, *count = NULL;
    const json_t *one = NULL;
    const char *reason = NULL;
    if (!tally)
        return;
    if (hf_json_bool(json_object_get(m->picture->status, "cluster"), "current"))
        count_new(tally, m->picture->history);
    for (size_t c = 0; c < COUNTERS; c++) {
        hf_metrics_family(m, counters[c].metric, counters[c].help);
        HF_METRICS_EACH(one, m->instances)
        {
            const char *name = hf_json_text(one, "name");
            json_t *reasons = object_in(object_in(tally, counters[c].metric), name);
            for (const char *const *usual = counters[c].usual; *usual; usual++)
                if (!json_object_get(reasons, *usual))
                    (void)json_object_set_new(reasons, *usual, json_integer(0));
            json_object_foreach(reasons, reason, count)
            {
                hf_metrics_known(m, count, 1, "observer", m->self, "name", name, counters[c].label,
                                 reason, NULL);
            }
        }
    }
}

/* ---- The newest of each instance ---- */

/* A list, in the order of the instances that there are now. */
static json_t *newest_of(const struct hf_metrics *m, bool (*is_one)(const json_t *record))
{
    json_t *by_name = json_object(), *list = json_array(), *one = NULL;
    HF_METRICS_EACH(one, json_object_get(m->picture->history, "records"))
    {
        if (is_one(one))
            (void)json_object_set(by_name, hf_json_text(one, "instance"), one);
    }
    HF_METRICS_EACH(one, m->instances)
    {
        json_t *record = json_object_get(by_name, hf_json_text(one, "name"));
        if (record)
            (void)json_array_append(list, record);
    }
    json_decref(by_name);
    return list;
}

static void put_failovers(struct hf_metrics *m, const json_t *records)
{
    const json_t *one = NULL;
    hf_metrics_family(m, "instance_last_failover_timestamp_seconds",
                      "Time of the last failover or unplanned promotion in the cluster history.");
    HF_METRICS_EACH(one, records)
    {
        const json_t *promotion = json_object_get(one, "promotion"),
                     *nodes = promotion ? promotion : one;
        hf_metrics_known(m, json_object_get(one, "time_ms"), 1000, "name",
                         hf_json_text(one, "instance"), "reason", reason_of(one), "from",
                         hf_json_text(nodes, "from"), "to", hf_json_text(nodes, "node"), NULL);
    }
}

static void put_outages(struct hf_metrics *m, const json_t *records, const char *key)
{
    const json_t *one = NULL;
    HF_METRICS_EACH(one, records)
    {
        hf_metrics_known(m, json_object_get(one, key), 1000, "name", hf_json_text(one, "instance"),
                         "planned", hf_json_bool(one, "planned") ? "true" : "false", NULL);
    }
}

/* The time before the decision is no step in history, unless a stop filled it. */
static void put_phases(struct hf_metrics *m, const json_t *record)
{
    static const char *const words[][2] = {{"stopped", "stop"},
                                           {"reservation taken", "reservation"},
                                           {"mounted", "mount"},
                                           {"address up", "address"},
                                           {"recovered", "recovery"}};
    const char *name = hf_json_text(record, "instance");
    const json_t *phase = NULL;
    json_int_t stop_ms = 0, detect_ms = 0;
    HF_METRICS_EACH(phase, json_object_get(record, "phases"))
    {
        if (hf_json_is(phase, "name", "noticed") && hf_json_int(phase, "at_ms")) {
            detect_ms = hf_json_int(phase, "at_ms");
            hf_metrics_put(m, (double)detect_ms / 1000, "name", name, "phase", "detection", NULL);
        }
        if (hf_json_is(phase, "name", "stopped"))
            stop_ms = hf_json_int(phase, "took_ms");
        if (hf_json_is(phase, "name", "decided"))
            hf_metrics_put(m, (double)(hf_json_int(phase, "at_ms") - stop_ms - detect_ms) / 1000,
                           "name", name, "phase", "decision", NULL);
        for (size_t w = 0; w < sizeof(words) / sizeof(words[0]); w++)
            if (hf_json_is(phase, "name", words[w][0]))
                hf_metrics_known(m, json_object_get(phase, "took_ms"), 1000, "name", name, "phase",
                                 words[w][1], NULL);
    }
}

void hf_metrics_newest(struct hf_metrics *m)
{
    json_t *failovers = newest_of(m, is_failover), *outages = newest_of(m, ends_outage);
    drop_unknown(outages);
    const json_t *one = NULL;
    put_failovers(m, failovers);
    hf_metrics_family(
        m, "instance_last_outage_seconds",
        "Duration of the last outage in the cluster history, from the last sign of life.");
    put_outages(m, outages, "outage_ms");
    hf_metrics_family(m, "instance_last_outage_end_timestamp_seconds",
                      "Time when the last outage ended.");
    put_outages(m, outages, "time_ms");
    hf_metrics_family(m, "instance_last_outage_phase_seconds",
                      "Duration of each phase of the last outage. Disks are mounted and the "
                      "virtual IP address is added in parallel.");
    HF_METRICS_EACH(one, outages)
    {
        put_phases(m, one);
    }
    json_decref(failovers);
    json_decref(outages);
}
