/* commands.c - `holdfast alerts`, `holdfast alerts test`, and warnings about delivery. */
#include <stdio.h>

#include "config/config.h"
#include "daemon/modules/alerts/internal.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define FAILS_MS 30000u /* before the other destinations report a failing one */

/* Undelivered alerts of a destination. */
struct backlog {
    unsigned count;
    uint64_t since_ms, dropped;
    unsigned node; /* with the most failures, or HF_NODE_NONE */
    const char *why;
};

static struct backlog backlog_of(const struct hf_alerting *alerting, unsigned way)
{
    struct backlog backlog = {.node = HF_NODE_NONE};
    uint64_t most = 0;
    for (enum hf_book_kind b = 0; alerting && b < HF_BOOKS; b++) {
        const struct hf_book *book = hf_voice_book(alerting->voice, b);
        for (const struct hf_letter *l = book->letters; l < book->letters + book->letter_count;
             l++) {
            uint64_t at_ms = hf_json_uint(l->body, "time_ms");
            if (!(hf_voice_waits(alerting->voice, b, l) >> way & 1))
                continue;
            if (!backlog.count++ || at_ms < backlog.since_ms)
                backlog.since_ms = at_ms;
            backlog.dropped += l->dropped;
        }
    }
    for (unsigned n = 0; backlog.count && n < HF_NODES_MAX; n++) {
        const struct hf_word *word = hf_voice_word(alerting->voice, n);
        if (!word || word->ways[way].failures <= most)
            continue;
        most = word->ways[way].failures;
        backlog.node = n;
        backlog.why = word->ways[way].why;
    }
    return backlog;
}

/* Hides secrets from every role. */
static json_t *target_json(struct hf_host *host, unsigned way)
{
    struct hf_alerts_spec shown = hf_core_state(host->core)->spec.cluster.alerts;
    (void)hf_config_hide_alerts(&shown);
    return hf_control_text(way == HF_WAY_WEBHOOK ? shown.webhook
                           : way == HF_WAY_MAIL  ? shown.mail
                                                 : shown.command);
}

static json_t *way_json(struct hf_host *host, unsigned way)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    struct backlog backlog = backlog_of(alerts->active, way);
    json_t *failure =
        backlog.why
            ? json_pack("{s:o, s:o}", "node",
                        hf_json_node(&hf_core_state(host->core)->spec, (uint8_t)backlog.node),
                        "text", hf_control_text(backlog.why))
            : json_null();
    return json_pack("{s:s, s:o, s:i, s:I, s:o, s:o}", "way", hf_way_word(way), "to",
                     target_json(host, way), "waiting", (int)backlog.count, "dropped",
                     (json_int_t)backlog.dropped, "failure", failure, "tests",
                     hf_alert_tests_json(host, way));
}

static void add_incidents(const struct hf_book *book, json_t *list)
{
    for (const struct hf_trouble *t = book->troubles; t < book->troubles + book->trouble_count;
         t++) {
        json_t *one = hf_letter_shown(t->head);
        (void)json_object_set_new(one, "severity",
                                  json_string(t->quiet   ? "planned"
                                              : t->grave ? "critical"
                                                         : "warning"));
        if (t->quiet)
            (void)json_object_set_new(one, "tell_ms",
                                      json_integer((json_int_t)(t->number + HF_RULE_PLANNED_MS)));
        (void)json_array_append_new(list, one);
    }
}

static void add_waiting(const struct hf_voice *voice, enum hf_book_kind kind, json_t *list)
{
    const struct hf_book *book = hf_voice_book(voice, kind);
    for (const struct hf_letter *l = book->letters; l < book->letters + book->letter_count; l++) {
        unsigned waits = hf_voice_waits(voice, kind, l);
        json_int_t at_ms = hf_json_int(l->body, "time_ms");
        size_t at = json_array_size(list);
        if (!waits)
            continue;
        json_t *one = json_copy(l->body), *ways = json_array();
        for (unsigned way = 0; way < HF_WAYS; way++)
            if (waits >> way & 1)
                (void)json_array_append_new(ways, json_string(hf_way_word(way)));
        (void)json_object_set_new(one, "ways", ways);
        while (kind != HF_BOOK_CLUSTER && at &&
               json_integer_value(json_object_get(json_array_get(list, at - 1), "time_ms")) > at_ms)
            at--;
        (void)json_array_insert_new(list, at, one);
    }
}

json_t *hf_alerting_answer(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    struct hf_status_input input;
    json_t *ways = json_array(), *troubles = json_array(), *waiting = json_array();
    hf_modules_describe(host, &input);
    hf_alerting_begin(host);
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (hf_alerting_destinations(host) >> way & 1)
            (void)json_array_append_new(ways, way_json(host, way));
    for (enum hf_book_kind b = 0; alerts->active && b < HF_BOOKS; b++) {
        add_incidents(hf_voice_book(alerts->active->voice, b), troubles);
        add_waiting(alerts->active->voice, b, waiting);
    }
    json_t *unreported = alerts->active ? json_incref(alerts->active->unreported) : NULL;
    return hf_control_ok(json_pack("{s:I, s:b, s:o, s:o, s:o, s:o}", "time_ms",
                                   (json_int_t)input.wall_ms, "current", hf_status_current(&input),
                                   "ways", ways, "troubles", troubles, "waiting", waiting, "untold",
                                   unreported ? unreported : json_array()));
}

/* ---- Warnings ---- */

static void warn_way(const struct hf_alerting *alerting, const struct hf_spec *spec, unsigned way,
                     json_t *warnings)
{
    struct backlog backlog = backlog_of(alerting, way);
    char dropped[64] = "";
    if (!backlog.why)
        return;
    if (backlog.dropped)
        (void)snprintf(dropped, sizeof(dropped), " (%llu older alerts were discarded)",
                       (unsigned long long)backlog.dropped);
    json_t *warning = hf_warning(
        warnings, HF_WARNING_ALERTS_WAIT, "%u alert%s for delivery by %s%s; last error on %s: %s",
        backlog.count, backlog.count == 1 ? " is queued" : "s are queued", hf_way_word(way),
        dropped, hf_name_node(spec, (uint8_t)backlog.node), backlog.why);
    hf_warning_hint(warning,
                    "The nodes retry in turn and will deliver the alerts in order. Run `holdfast "
                    "alerts` for details, or `holdfast alerts test` to test delivery.");
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)backlog.since_ms));
    (void)json_object_set_new(warning, "way", json_string(hf_way_word(way)));
}

static void warn_unsaved(const struct hf_alerting *alerting, const struct hf_spec *spec,
                         json_t *warnings)
{
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_word *word = hf_voice_word(alerting->voice, n);
        if (!word || !word->unkept[0])
            continue;
        json_t *warning = hf_warning(warnings, HF_WARNING_ALERTS_NOT_KEPT, "%s cannot write %s: %s",
                                     hf_name_node(spec, n), alerting->path, word->unkept);
        hf_warning_hint(warning, "Alerts are still sent, and the other nodes store the queue. Free "
                                 "some space or repair that file system.");
        (void)json_object_set_new(warning, "node", hf_json_node(spec, n));
    }
}

void hf_alerting_warn(const struct hf_alerting *alerting, json_t *warnings)
{
    if (!alerting)
        return;
    const struct hf_spec *spec = &hf_core_state(alerting->host->core)->spec;
    for (unsigned way = 0; way < HF_WAYS; way++)
        warn_way(alerting, spec, way, warnings);
    warn_unsaved(alerting, spec, warnings);
    hf_alert_checks_warn(alerting, warnings);
}

/* Delivery warnings that can be sent as alerts. A failing destination needs a second one. */
void hf_alerting_problems(const struct hf_alerting *alerting, json_t *warnings)
{
    const struct hf_spec *spec = &hf_core_state(alerting->host->core)->spec;
    unsigned ways = hf_alerting_destinations(alerting->host);
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (ways & ~(1u << way) &&
            backlog_of(alerting, way).since_ms + FAILS_MS <= hf_host_wall_ms(alerting->host))
            warn_way(alerting, spec, way, warnings);
    warn_unsaved(alerting, spec, warnings);
}

/* ---- Test alerts ---- */

static void tested(struct hf_alerting *alerting, unsigned way, bool ok, const char *text)
{
    struct hf_host *host = alerting->host;
    struct hf_alert_test *test = &alerting->test;
    (void)json_object_update_new(json_object_get(test->results, hf_way_word(way)),
                                 json_pack("{s:b, s:o}", "ok", ok, "text", hf_control_text(text)));
    hf_alert_tests_record(host, way, test->of[way], ok, text);
    alerting->checks[way].again_ms = 0;
    if (--test->left)
        return;
    json_t *ways = json_array();
    uint64_t connection = test->connection;
    for (unsigned w = 0; w < HF_WAYS; w++)
        (void)json_array_append(ways, json_object_get(test->results, hf_way_word(w)));
    json_decref(test->results);
    *test = (struct hf_alert_test){0};
    hf_host_answer(host, connection,
                   hf_control_ok(json_pack("{s:s, s:o}", "node", host->node.name, "ways", ways)));
}

/* Sends a test alert from this node, bypassing the queue. */
void hf_alerting_test(struct hf_host *host, uint64_t connection)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    hf_alerting_begin(host);
    struct hf_alerting *alerting = alerts->active;
    unsigned ways = hf_alerting_destinations(host);
    struct hf_desk desk;
    if (!alerting || !ways || alerting->test.connection) {
        hf_host_answer(
            host, connection,
            ways ? hf_control_error("busy", "an alert test is already running on this node",
                                    "Try again in 20 s.")
                 : hf_control_error("no-alerts", "no alert destination is configured",
                                    "Add one to cluster.yaml and apply it, for example alerts: "
                                    "{mail: dba@example.org}. See man holdfast-alerts."));
        return;
    }
    hf_alerting_desk(host, &desk);
    json_t *letter = hf_letter_test(&desk, hf_control_user(host->control, connection));
    alerting->test =
        (struct hf_alert_test){connection, (unsigned)__builtin_popcount(ways), json_object(), {0}};
    for (unsigned way = 0; way < HF_WAYS; way++) {
        if (!(ways >> way & 1))
            continue;
        (void)json_object_set_new(
            alerting->test.results, hf_way_word(way),
            json_pack("{s:s, s:o}", "way", hf_way_word(way), "to", target_json(host, way)));
        alerting->test.of[way] = hf_alert_settings_hash(host, way);
        hf_alert_job_start(alerting, way, letter, tested);
    }
    json_decref(letter);
}
