/*
 * delivery.c - runs holdfast-alert (src/alert), which can block and links the HTTP library. Its
 * input, including secrets, goes to standard input. An attempt fails if the program is missing,
 * returns no result or times out.
 */

#include "config/alerts.h"
#include "daemon/modules/alerts/internal.h"

#define NAME "holdfast-alert"

static void ended(void *user, int status, const char *output)
{
    struct hf_alert_job *job = user;
    json_auto_t *answer = hf_task_json(status, output);
    const char *text = json_string_value(json_object_get(answer, "text"));
    const char *failure = status == HF_CHILD_NOT_RUN ? NAME " cannot be started"
                                                     : NAME " timed out or returned no result";
    job->done(job->alerting, job->way, text && hf_json_bool(answer, "ok"), text ? text : failure);
}

void hf_alert_job_start(struct hf_alerting *alerting, unsigned way, const json_t *letter,
                        hf_alert_job_fn done)
{
    const struct hf_alerts_spec *spec = &hf_core_state(alerting->host->core)->spec.cluster.alerts;
    json_t *order =
        way == HF_WAY_WEBHOOK ? json_pack("{s:s, s:s, s:s}", "url", spec->webhook, "header",
                                          spec->header, "ca_file", spec->ca_file)
        : way == HF_WAY_MAIL
            ? json_pack("{s:s, s:s, s:s}", "to", spec->mail, "from", spec->from, "user", spec->user)
            : json_pack("{s:s, s:s}", "program", spec->command, "user", spec->user);
    if (way == HF_WAY_WEBHOOK && spec->format && spec->format < HF_ALERT_FORMATS)
        (void)json_object_update_new(order, json_pack("{s:s, s:s}", "format",
                                                      hf_alert_formats[spec->format], "routing_key",
                                                      spec->routing_key));
    (void)json_object_set(order, letter ? "letter" : "look",
                          letter ? (json_t *)letter : json_true());
    struct hf_alert_job *job = alerting->jobs[way];
    while (job->done && job->done != done)
        job++;
    hf_task_cancel(&job->task); /* it has timed out and is stuck */
    *job = (struct hf_alert_job){alerting, NULL, done, way};
    hf_host_run(alerting->host, &job->task,
                &(struct hf_task_options){.argv = HF_ARGV(NAME, hf_way_word(way)),
                                          .input = order,
                                          .timeout_ms = HF_VOICE_CARRY_MS,
                                          .done = ended,
                                          .user = job});
}

void hf_alert_jobs_cancel(struct hf_alerting *alerting)
{
    for (unsigned way = 0; way < HF_WAYS; way++)
        for (unsigned j = 0; j < HF_ALERT_JOBS; j++)
            hf_task_cancel(&alerting->jobs[way][j].task);
}
