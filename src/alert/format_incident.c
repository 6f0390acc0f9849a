/* format_incident.c - alerts for PagerDuty and Alertmanager, which track whether one is open. */
#include <time.h>

#include "alert/alert.h"
#include "base/clock.h"
#include "base/json.h"

#define OPEN_MS 900000  /* holdfastd repeats an open alert every minute */
#define BRIEF_MS 300000 /* longer than the usual group_wait, or nobody would be notified */
#define WORSE "-worse"

static json_t *timestamp(int64_t wall_ms)
{
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm utc;
    char text[40];
    return gmtime_r(&seconds, &utc) && strftime(text, sizeof(text), "%FT%TZ", &utc)
               ? json_string(text)
               : NULL;
}

/* No later message will resolve these. */
static bool is_brief(const json_t *message)
{
    return hf_json_is(message, "kind", "past") || hf_json_is(message, "kind", "test");
}

static const char *severity_of(const json_t *message)
{
    return hf_json_is(message, "severity", "ok") ? "info" : hf_json_text(message, "severity");
}

static json_t *pagerduty_event(const json_t *order, const json_t *message, const char *action,
                               const char *suffix, json_t *payload)
{
    return json_pack("{s:s, s:s, s:s+, s:o*}", "routing_key", hf_json_text(order, "routing_key"),
                     "event_action", action, "dedup_key", hf_json_text(message, "trouble"), suffix,
                     "payload", payload);
}

/* PagerDuty only logs a trigger for an open alert, so `worse` needs its own key to notify anyone.
 */
json_t *hf_alert_pagerduty(const json_t *order, const json_t *message)
{
    if (hf_json_is(message, "kind", "over"))
        return json_pack("[o, o]", pagerduty_event(order, message, "resolve", "", NULL),
                         pagerduty_event(order, message, "resolve", WORSE, NULL));
    json_t *payload =
        json_pack("{s:s, s:s, s:s, s:o, s:s, s:O}", "summary", hf_json_text(message, "subject"),
                  "source", hf_json_text(message, "cluster"), "severity", severity_of(message),
                  "timestamp", timestamp(hf_json_int(message, "since_ms")), "class",
                  hf_json_text(message, "code"), "custom_details", message);
    json_t *resolution = NULL;
    if (is_brief(message))
        resolution = pagerduty_event(order, message, "resolve", "", NULL);
    else if (hf_json_is(message, "kind", "eased"))
        resolution = pagerduty_event(order, message, "resolve", WORSE, NULL);
    const char *suffix = hf_json_is(message, "kind", "worse") ? WORSE : "";
    return json_pack("[o, o*]", pagerduty_event(order, message, "trigger", suffix, payload),
                     resolution);
}

/* The labels identify an alert, so they contain nothing that depends on the sending node. */
static void add_alert(json_t *alerts, const json_t *message, const char *severity, int64_t lasts_ms)
{
    int64_t now_ms = (int64_t)hf_wall_ms(), since_ms = hf_json_int(message, "since_ms");
    json_t *labels =
        json_pack("{s:s, s:s, s:s, s:s, s:s}", "alertname", "HoldfastIncident", "cluster",
                  hf_json_text(message, "cluster"), "code", hf_json_text(message, "code"),
                  "incident", hf_json_text(message, "trouble"), "severity", severity);
    (void)json_array_append_new(alerts, json_pack("{s:o, s:{s:s, s:s}, s:o, s:o}", "labels", labels,
                                                  "annotations", "summary",
                                                  hf_json_text(message, "subject"), "description",
                                                  hf_json_text(message, "text"), "startsAt",
                                                  timestamp(since_ms < now_ms ? since_ms : now_ms),
                                                  "endsAt", timestamp(now_ms + lasts_ms)));
}

/* A message with "open" is a batch of repetitions. A closing message lacks the former severity. */
json_t *hf_alert_alertmanager(const json_t *order, const json_t *message)
{
    (void)order;
    const json_t *open = json_object_get(message, "open");
    bool over = hf_json_is(message, "kind", "over");
    json_t *alerts = json_array();
    for (size_t k = 0; k < json_array_size(open); k++) {
        json_t *one = json_array_get(open, k);
        if (hf_alert_add_words(one))
            add_alert(alerts, one, severity_of(one), OPEN_MS);
    }
    if (over || hf_json_is(message, "kind", "eased"))
        add_alert(alerts, message, "critical", 0);
    if (over)
        add_alert(alerts, message, "warning", 0);
    else if (!open)
        add_alert(alerts, message, severity_of(message), is_brief(message) ? BRIEF_MS : OPEN_MS);
    return json_pack("[o]", alerts);
}
