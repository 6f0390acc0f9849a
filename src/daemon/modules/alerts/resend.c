/*
 * resend.c - repeats the open incidents for Alertmanager, which expires an alert that is not
 * repeated and forgets all alerts when it restarts. A repetition bypasses the queue.
 */
#include "config/alerts.h"
#include "daemon/modules/alerts/internal.h"

#define INTERVAL_MS 60000U

static bool is_needed(const struct hf_alerting *alerting)
{
    return hf_core_state(alerting->host->core)->spec.cluster.alerts.format == HF_ALERT_ALERTMANAGER;
}

/* The queue drops a message once it is delivered, but a repetition should have the same text. */
void hf_alert_resend_remember(struct hf_alerting *alerting)
{
    if (!is_needed(alerting))
        return;
    json_t *latest = json_object();
    for (enum hf_book_kind b = 0; b < HF_BOOKS; b++) {
        const struct hf_book *book = hf_voice_book(alerting->voice, b);
        for (unsigned t = 0; t < book->trouble_count; t++) {
            const char *id = hf_json_text(book->troubles[t].head, "trouble");
            (void)json_object_set(latest, id, json_object_get(alerting->latest, id));
        }
        for (unsigned l = 0; l < book->letter_count; l++)
            (void)json_object_set(latest, hf_json_text(book->letters[l].body, "trouble"),
                                  book->letters[l].body);
    }
    json_decref(alerting->latest);
    alerting->latest = latest;
}

/* After a restart of the daemon, only the incident's summary is known. */
static json_t *message_of(const struct hf_alerting *alerting, const struct hf_trouble *incident)
{
    json_t *latest = json_object_get(alerting->latest, hf_json_text(incident->head, "trouble"));
    json_t *message = json_copy(latest ? latest : incident->head);
    (void)json_object_update_missing_new(
        message,
        json_pack("{s:s, s:s, s:I}", "severity", incident->grave ? "critical" : "warning", "node",
                  alerting->host->node.name, "time_ms", (json_int_t)incident->number));
    return message;
}

static void resent(struct hf_alerting *alerting, unsigned way, bool ok, const char *text)
{
    if (!ok && !alerting->failing[way])
        hf_log_warning("cannot repeat the open alerts to Alertmanager: %s; will retry", text);
    alerting->failing[way] = !ok;
}

void hf_alert_resend_tick(struct hf_alerting *alerting, bool quorate, uint64_t now_ms)
{
    if (!is_needed(alerting) || now_ms < alerting->resend_ms ||
        (quorate && !hf_voice_writes(alerting->voice)))
        return;
    const struct hf_book *book =
        hf_voice_book(alerting->voice, quorate ? HF_BOOK_CLUSTER : HF_BOOK_QUORUM);
    json_auto_t *batch = json_pack("{s:[]}", "open");
    json_t *open = json_object_get(batch, "open");
    alerting->resend_ms = now_ms + INTERVAL_MS;
    for (unsigned t = 0; t < book->trouble_count; t++)
        if (!book->troubles[t].quiet)
            (void)json_array_append_new(open, message_of(alerting, &book->troubles[t]));
    if (json_array_size(open))
        hf_alert_job_start(alerting, HF_WAY_WEBHOOK, batch, resent);
}
